//! Picks each message's queue among those of the whole cluster.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::avoided::Health;
use super::calls::Call;
use super::keys;
use super::links::Link;
use super::places::{Holder, Place};
use crate::access::shown;
use crate::env::{Canary, spawn};
use crate::proto::body::TopicRouteData;
use crate::proto::grpc::{Status, code};

/// A master that takes longer for a send counts as unresponsive. That must be known before the client's next attempt.
const SILENT_AFTER_MS: u64 = 1_000;

/// The link to a master, or `None` if that is this broker.
type Way = Result<Option<Arc<Link>>, Status>;

/// The writable queues of one master.
struct Target<'a> {
    broker_name: &'a str,
    place: Place,
    queues: usize,
    health: Health,
}

/// The masters that can take one send, by name.
pub(super) struct Targets<'a> {
    call: &'a Call,
    topic: &'a str,
    route: &'a TopicRouteData,
    all: Vec<Target<'a>>,
}

impl<'a> Targets<'a> {
    pub(super) fn of(
        call: &'a Call,
        topic: &'a str,
        route: &'a TopicRouteData,
        holders: &[Holder<'a>],
    ) -> Result<Targets<'a>, Status> {
        let node = call.node();
        let mut all = Vec::new();
        let has_choice = holders.len() > 1 && !node.env.canary(Canary::SendsKeepSilentMaster);
        for holder in holders.iter().filter(|holder| holder.writable() > 0) {
            let (Some(place), broker_name) = (holder.place(node), &*holder.queues.broker_name) else { continue };
            let health = if has_choice { health(call, topic, broker_name, &place) } else { Health::Well };
            all.push(Target { broker_name, place, queues: holder.writable() as usize, health });
        }
        if !all.is_empty() {
            Ok(Targets { call, topic, route, all })
        } else if holders.iter().any(|holder| holder.awaits_election(node)) {
            Err(Status::refusal(code::HA_NOT_AVAILABLE, format!("the brokers of topic `{topic}` have no master")))
        } else {
            Err(Status::refusal(code::FORBIDDEN, format!("topic `{topic}` has no writable queue")))
        }
    }

    /// Picks a message's master and queue, and returns the link to it unless that is this broker. A message group keeps
    /// its queue whatever state its master is in.
    pub(super) async fn pick(&self, group_hash: Option<i32>, turn: usize) -> (&'a str, i32, Way) {
        let Some((broker_name, queue_id)) = group_hash.and_then(|hash| keys::queue_of(self.route, hash)) else {
            return self.pick_in_turn(turn).await;
        };
        let way = match self.all.iter().find(|target| target.broker_name == broker_name) {
            Some(target) => {
                crate::sometimes!(target.health != Health::Well, "a FIFO send stayed with a master that others avoid");
                self.way_to(target).await
            }
            None => {
                crate::sometimes!("a FIFO send failed because its replica group takes no sends");
                let why = format!(
                    "the message group's queue is at broker `{}`, which takes no sends now",
                    shown(broker_name)
                );
                Err(Status::refusal(code::HA_NOT_AVAILABLE, why))
            }
        };
        (broker_name, queue_id, way)
    }

    /// Picks a queue round-robin among the healthiest masters, and falls back to any reachable one.
    async fn pick_in_turn(&self, turn: usize) -> (&'a str, i32, Way) {
        let best = self.all.iter().map(|target| target.health).min();
        crate::sometimes!(
            self.all.iter().any(|target| Some(target.health) != best),
            "a gRPC send avoided a master that had failed"
        );
        let usable = |target: &Target<'_>| if Some(target.health) == best { target.queues } else { 0 };
        let mut at = 0;
        let mut index = turn % self.all.iter().map(usable).sum::<usize>();
        while index >= usable(&self.all[at]) {
            (at, index) = (at + 1, index - usable(&self.all[at]));
        }
        let mut others = self.all.len() - 1;
        loop {
            let target = &self.all[at % self.all.len()];
            let way = self.way_to(target).await;
            if way.is_ok() || others == 0 {
                return (target.broker_name, (index % target.queues) as i32, way);
            }
            at += 1;
            others -= 1;
        }
    }

    async fn way_to(&self, target: &Target<'_>) -> Way {
        match &target.place {
            Place::Here => Ok(None),
            Place::There(master) => Box::pin(self.call.client.link(master)).await.map(Some),
        }
    }

    /// Whether the caller has limits. A master that enforces them is healthy, and other clients must not avoid it.
    fn is_limited(&self) -> bool {
        let limits = self.call.caller().map(|caller| caller.limits()).unwrap_or_default();
        limits.send_rate.or(limits.connections).is_some()
    }

    /// Awaits a send, and makes later sends avoid its master if it is slow.
    pub(super) async fn watch<T>(&self, broker_name: &str, mut send: impl Future<Output = T> + Unpin) -> T {
        if self.all.len() == 1 || self.is_limited() {
            return send.await;
        }
        let node = self.call.node();
        let avoided = &self.call.backend().grpc.avoided;
        let half_ms = self.call.deadline.map_or(u64::MAX, |deadline| deadline.since(node.now()) / 2);
        // One client with a very short deadline must not make all clients avoid a master.
        let patience = Duration::from_millis(half_ms.clamp(SILENT_AFTER_MS / 4, SILENT_AFTER_MS));
        match node.env.clock.timeout(patience, &mut send).await {
            Some(outcome) => outcome,
            None => {
                crate::sometimes!("a gRPC send met a silent master");
                avoided.on_silence(broker_name, node.now());
                // The master may respond to probes, and still not store messages.
                avoided.on_refusal(broker_name, self.topic, node.now());
                send.await
            }
        }
    }

    /// Counts a refusal against the master, unless the message or its sender is the cause. A timeout was already
    /// counted in [`Targets::watch`], and the master may be back by now.
    pub(super) fn on_result(&self, broker_name: &str, status: &Status) {
        use code::{FORBIDDEN, INTERNAL_SERVER_ERROR, TOO_MANY_REQUESTS, TOPIC_NOT_FOUND};
        if self.all.len() > 1
            && status.code != code::PROXY_TIMEOUT
            && !(status.code == TOO_MANY_REQUESTS && self.is_limited())
            && matches!(status.code, FORBIDDEN | TOPIC_NOT_FOUND | TOO_MANY_REQUESTS | INTERNAL_SERVER_ERROR..)
        {
            self.call.backend().grpc.avoided.on_refusal(broker_name, self.topic, self.call.node().now());
        }
    }
}

/// A master's health for `topic`. An unresponsive one is probed in the background, so that no send has to find out
/// whether it is back.
fn health(call: &Call, topic: &str, broker_name: &str, place: &Place) -> Health {
    let avoided = &call.backend().grpc.avoided;
    let now = call.node().now();
    match place {
        Place::Here => avoided.on_life(broker_name),
        Place::There(master) if avoided.is_time_to_ask(broker_name, now) => {
            let client = Arc::clone(&call.client);
            let master = master.clone();
            spawn(async move {
                let Ok(link) = client.link(&master).await else { return };
                if link.shows_life(&client.backend).await {
                    client.backend.grpc.avoided.on_life(&master.name);
                }
            });
        }
        Place::There(_) => {}
    }
    avoided.health(broker_name, topic, now)
}
