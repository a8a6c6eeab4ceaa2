//! Receives from any master of a topic that has messages, as a [`Search`] directs.

use std::pin::pin;

use super::rules::Source;
use super::rules::search::{Command, Event, Search, Target};
use super::{Receive, one_master, watch, while_wanted};
use crate::env::Canary;
use crate::frontend::grpc::calls::Call;
use crate::frontend::grpc::exchange::Responder;
use crate::frontend::grpc::places::{self, ConsumeKind, Holder};
use crate::ops::pop::ReceiveRequest;
use crate::proto::body::TopicRouteData;
use crate::proto::grpc::Status;

/// The number of brokers with readable queues of a topic; 0 without a route.
pub(super) async fn count_brokers(call: &Call, topic: &str) -> usize {
    if call.node().env.canary(Canary::ReceiveWaitsAtOneMaster) {
        return 1;
    }
    places::route(call.backend(), topic).await.map_or(0, |route| readable(&route).len())
}

fn readable(route: &TopicRouteData) -> Vec<Holder<'_>> {
    let mut holders = places::holders(route);
    holders.retain(|holder| holder.readable() > 0);
    holders
}

/// `named` is the source at the broker that the request names.
pub(super) async fn receive(receive: &Receive<'_>, named: Source, responder: &mut Responder) -> Result<(), Status> {
    let call = receive.call;
    let clock = &call.node().env.clock;
    let receives = &call.client.receives;
    let mut search = Search::new(named, receive.kind, receive.pop.wait_ms, clock.monotonic());
    let mut notifications_seen = 0;
    let mut event = Event::Began;
    loop {
        let step = search.on(event, &mut receives.sources.lock(), clock.monotonic());
        for target in step.watch {
            watch::start(receive, target)?;
        }
        event = match step.command {
            Command::ReadRoute => {
                // A notification that ends during the round must cut the round's wait short.
                notifications_seen = receives.notifications.count();
                read_route(receive).await?
            }
            Command::Poll(target) => Event::Polled(poll(receive, &target, responder).await),
            Command::Wait(limit) => {
                let notified = pin!(receives.notifications.since(notifications_seen));
                while_wanted(call, responder, clock.timeout(limit, notified)).await?;
                Event::Woken
            }
            Command::LongPoll { target, wait_ms } => {
                let pop = ReceiveRequest { wait_ms, ..receive.pop.clone() };
                return one_master::receive(&Receive { pop, ..*receive }, &target, responder).await;
            }
            Command::Finish(result) => return result,
        };
    }
}

async fn read_route(receive: &Receive<'_>) -> Result<Event, Status> {
    let Receive { call, pop, .. } = receive;
    let route = places::route(call.backend(), pop.topic).await?;
    let holders = readable(&route);
    let masters = places::masters(&holders, call.node())
        .into_iter()
        .map(|(name, place)| Target { source: Source::new(pop.group, pop.topic, &name), place });
    Ok(Event::RouteRead { masters: masters.collect(), brokers: holders.len() })
}

/// Receives at one master without waiting, by the group's settings there.
async fn poll(receive: &Receive<'_>, target: &Target, responder: &mut Responder) -> Result<(), Status> {
    let kind = match receive.kind {
        ConsumeKind::Lite => ConsumeKind::Lite,
        ConsumeKind::Plain | ConsumeKind::Fifo => {
            places::consume_kind(receive.call, &target.place, receive.pop.group).await?
        }
    };
    let pop = ReceiveRequest { wait_ms: 0, is_ordered: kind != ConsumeKind::Plain, ..receive.pop.clone() };
    one_master::receive(&Receive { call: receive.call, pop, kind }, target, responder).await
}
