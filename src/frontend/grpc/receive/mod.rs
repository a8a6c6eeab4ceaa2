//! ReceiveMessage: POP on all queues of one broker at a time. The response is a status, the messages, and a timestamp.
//!
//! [`rules`] decide where and when to receive. [`all_masters`] and [`one_master`] run a plan, [`local`] and
//! [`forwarded`] make one attempt, and [`response`] writes the result.

mod all_masters;
mod arrival;
mod forwarded;
mod local;
mod one_master;
mod response;
mod rules;
mod watch;

use std::future::{Future, pending, poll_fn};
use std::pin::pin;
use std::task::Poll;

use h2::RecvStream;
use parking_lot::Mutex;

use self::rules::lost_attempts::LostAttempts;
use self::rules::plan::{Command, Event, Named, Plan, Planner, Scope};
pub(super) use self::rules::request::POLL_MS_MAX;
use self::rules::request::Parameters;
use self::rules::search::Target;
use self::rules::sources::Sources;
use self::rules::{Source, no_message};
use super::acks::Consuming;
use super::calls::{self, Call};
use super::exchange::Responder;
use super::places::{self, ConsumeKind};
use super::{group_start, members};
use crate::env::Changes;
use crate::ops::pop::ReceiveRequest;
use crate::proto::grpc::{ReceiveMessageRequest, Status, code};

/// What all receives of one client share.
#[derive(Default)]
pub(super) struct Receives {
    lite_group: Mutex<String>,
    sources: Mutex<Sources>,
    lost_attempts: Mutex<LostAttempts>,
    /// Counts the notifications that have ended.
    notifications: Changes,
}

impl Receives {
    /// Whether `group` is known to be a lite group. If so, a receive does not depend on the broker that it names.
    pub(super) fn is_lite_group(&self, group: &str) -> bool {
        *self.lite_group.lock() == group
    }

    pub(super) fn note_lite_group(&self, group: &str) {
        group.clone_into(&mut self.lite_group.lock());
    }
}

/// A receive that has been validated and planned.
struct Receive<'a> {
    call: &'a Call,
    pop: ReceiveRequest<'a>,
    kind: ConsumeKind,
}

impl<'a> Receive<'a> {
    fn consuming(&self) -> Consuming<'a> {
        Consuming { group: self.pop.group, topic: self.pop.topic }
    }
}

/// The outcome of an attempt at one master, other than a status for the client.
enum Attempt {
    Delivered,
    /// The broker does not know the client's set of lite topics, as after a restart or an election.
    NotSubscribed,
}

pub(super) async fn receive(mut call: Call, body: &mut RecvStream, responder: &mut Responder) -> Result<(), Status> {
    let request = calls::read(&mut call, body, responder).await?;
    if let Err(status) = serve(&mut call, &request, responder).await {
        response::refuse(&call, status, responder);
    }
    Ok(())
}

async fn serve(call: &mut Call, request: &ReceiveMessageRequest, responder: &mut Responder) -> Result<(), Status> {
    let Some(queue) = &request.message_queue else {
        return Err(Status::refusal(code::ILLEGAL_TOPIC, "the request names no queue"));
    };
    let of = Consuming::of(call, &request.group, &queue.topic)?;
    let client = &call.client;
    let settings = call.node().settings();
    let invisible_range_ms =
        settings.config.min_invisible_time_mills_for_recv..=settings.config.max_invisible_time_mills;
    let parameters = Parameters::of(request, client.holder, invisible_range_ms)?;
    let broker_name = parameters.broker_name.unwrap_or(&settings.config.broker_name);
    if request.auto_renew {
        members::note_held(client, of.topic);
    }

    let planner = Planner {
        is_push: request.auto_renew,
        has_poll_time: parameters.poll_ms > 0,
        is_known_lite: client.receives.is_lite_group(of.group),
    };
    let Plan { kind, scope } = plan(call, planner, of, broker_name).await?;
    if kind == ConsumeKind::Lite {
        client.receives.note_lite_group(of.group);
    }

    let source = Source::new(of.group, of.topic, broker_name);
    let substitute = client.receives.lost_attempts.lock().substitute_of(&source, request.attempt_id());
    let left_ms = call.deadline.map_or(u64::MAX, |deadline| deadline.since(call.node().now()));
    let pop = ReceiveRequest {
        group: of.group,
        topic: of.topic,
        queue_id: None,
        messages_max: parameters.messages_max,
        hide: parameters.hide,
        wait_ms: parameters.wait_ms(left_ms),
        from_first: false,
        expression: parameters.expression,
        is_ordered: kind != ConsumeKind::Plain,
        attempt_id: substitute.as_deref().or(request.attempt_id.as_deref()),
        client_limit: None,
    };
    if let Some(attempt_id) = pop.attempt_id {
        client.renewals.end_attempt(of, broker_name, attempt_id);
    }
    let receive = Receive { call, pop, kind };
    match scope {
        Scope::NamedMaster(place) => one_master::receive(&receive, &Target { source, place }, responder).await,
        Scope::AllMasters => Box::pin(all_masters::receive(&receive, source, responder)).await,
    }
}

/// Looks up what the `planner` asks for, until it has a plan.
async fn plan(call: &Call, planner: Planner, of: Consuming<'_>, broker_name: &str) -> Result<Plan, Status> {
    let mut event = Event::Began;
    loop {
        event = match planner.on(event) {
            Command::FindGroup => {
                group_start::on_subscription(call, of).await;
                let place = places::place(call.backend(), of.topic, broker_name).await?;
                let kind = places::consume_kind(call, &place, of.group).await?;
                Event::GroupFound(Named { place, kind })
            }
            Command::CountBrokers(named) => {
                Event::BrokersCounted { named, brokers: all_masters::count_brokers(call, of.topic).await }
            }
            Command::Receive(plan) => return Ok(plan),
        };
    }
}

/// Runs `work` until the client cancels the call, leaves, or loses the right to it.
async fn while_wanted<T>(call: &Call, responder: &mut Responder, work: impl Future<Output = T>) -> Result<T, Status> {
    let access = &call.node().access;
    let mut revoked = pin!(async {
        match call.ticket.clone() {
            Some(mut ticket) => match ticket.renew(access) {
                Ok(()) => ticket.revoked(access).await,
                Err(denied) => denied,
            },
            None => pending().await,
        }
    });
    let mut left = pin!(call.client.until_receives_end());
    let mut work = pin!(work);
    poll_fn(|cx| {
        if let Poll::Ready(denied) = revoked.as_mut().poll(cx) {
            return Poll::Ready(Err(call.refuse(&denied)));
        }
        if left.as_mut().poll(cx).is_ready() || responder.poll_cancelled(cx).is_ready() {
            return Poll::Ready(Err(no_message()));
        }
        work.as_mut().poll(cx).map(Ok)
    })
    .await
}
