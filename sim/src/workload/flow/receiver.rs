//! A flow's POP consumers. At random, they acknowledge a message, fail it, ignore it, extend its lease, or acknowledge
//! it too late.

use std::time::Duration;

use futures::future::join_all;
use metaq::proto::grpc::{NotifyClientTerminationRequest, Resource};

use super::content::always_fails;
use super::leases::{Action, Lease, Leases};
use super::{ATTEMPTS, App, Link, PAUSE};
use crate::kit::calls;
use crate::plan::{Consumes, Phase, Via};
use crate::random::Stream;
use crate::sometimes;

const POLL_MS: u64 = 3_000;
const HEARTBEAT_EVERY: Duration = Duration::from_secs(10);
/// How long a slow push consumer works on one message. It is longer than a lease that is not renewed.
const SLOW_WORK_MS: u64 = 65_000;
/// The invisible time that a slow push consumer sets after a failure. It is longer than the interval between lease
/// renewals.
const LONG_BACKOFF_MS: u64 = 30_000;

/// Consumes from all brokers until the flow ends.
pub(super) async fn receive(app: &App) {
    let receiver = |broker| {
        let mut random = app.random(&format!("habits {broker}"));
        let link = app.link(app.flow.consumes_via);
        let batch_size = *random.pick(&[1, 4, 32]);
        let invisible_ms = (!app.flow.consumes.is_push()).then(|| *random.pick(&[3_000, 5_000]));
        let leases = Leases { app, link, broker, batch_size, invisible_ms, failed_attempt: None };
        Receiver { leases, random, agenda: Vec::new(), next_heartbeat: Duration::ZERO, is_settled: false }.run()
    };
    join_all((0..app.stage.members.len()).map(receiver)).await;
}

struct Receiver<'a> {
    leases: Leases<'a>,
    random: Stream,
    /// The planned acks and other actions on received messages, sorted by the time at which each is due.
    agenda: Vec<(Duration, Lease, Action)>,
    next_heartbeat: Duration,
    /// Whether this push consumer is past the point at which it may restart itself. That point comes once, after the
    /// servers have recovered from the last fault.
    is_settled: bool,
}

impl Receiver<'_> {
    async fn run(mut self) {
        let app = self.leases.app;
        if let Link::Grpc(sdk) = &mut self.leases.link {
            sdk.name += &format!("/{}", self.leases.broker);
        }
        while !app.is_over() {
            self.keep_alive().await;
            let idle = self.agenda.first().map_or(Duration::MAX, |(at, ..)| at.saturating_sub(app.now()));
            if idle.as_millis() == 0 {
                let (_, lease, action) = self.agenda[0].clone();
                match self.leases.apply(&lease, action).await {
                    true => drop(self.agenda.remove(0)),
                    false => app.sleep(PAUSE).await,
                }
                continue;
            }
            // Mix in short polls. The checkers know only that a message's invisible time began after its receive was
            // sent, so the longer a receive waits, the less exactly they can detect an early redelivery.
            let poll_ms = (*self.random.pick(&[POLL_MS / 3, POLL_MS])).min(idle.as_millis().min(POLL_MS.into()) as u64);
            let asked = app.now();
            match self.leases.receive(poll_ms).await {
                Some(batch) if batch.is_empty() => app.sleep((asked + idle.min(PAUSE)).saturating_sub(app.now())).await,
                Some(batch) => batch.iter().for_each(|lease| self.plan(lease)),
                None => app.sleep(idle.min(PAUSE)).await,
            }
        }
    }

    /// Sends a push consumer's heartbeat when it is due, and may restart the consumer once after the faults. Does
    /// nothing for other consumers.
    async fn keep_alive(&mut self) {
        let app = self.leases.app;
        let group = &self.leases.app.flow.topic;
        let (Link::Grpc(sdk), true) = (&mut self.leases.link, app.flow.consumes.is_push()) else { return };
        if !self.is_settled && app.stage.phase() == Phase::Settled && self.agenda.is_empty() {
            // A broker does not notice if a receive's response is lost behind a proxy, and keeps renewing the leases of
            // the messages in it. They stay invisible for 3 h (docs/pop.md) or until their consumer shuts
            // down, so restart the consumer once.
            if app.flow.consumes_via == Via::Proxy || app.random("restarts").chance(500) {
                if !sdk.is_ok(&NotifyClientTerminationRequest { group: Resource::named(group) }).await {
                    return;
                }
                sdk.name = format!("{}/again", sdk.name);
                self.leases.failed_attempt = None;
                self.next_heartbeat = Duration::ZERO;
            }
            self.is_settled = true;
        }
        if self.next_heartbeat <= app.now() {
            self.next_heartbeat = app.now() + HEARTBEAT_EVERY;
            sdk.call(&calls::heartbeat(Some(group))).await;
        }
    }

    fn plan(&mut self, lease: &Lease) {
        let now = self.leases.app.now();
        for (after_ms, action) in self.actions(lease) {
            self.agenda.push((now + Duration::from_millis(after_ms), lease.clone(), action));
        }
        self.agenda.sort_by_key(|(at, ..)| *at);
    }

    /// Chooses what to do with a received message. Returns each action with its delay in milliseconds.
    fn actions(&mut self, lease: &Lease) -> Vec<(u64, Action)> {
        let app = self.leases.app;
        let random = &mut self.random;
        let fail = Action::Hide { ms: random.between(100, 2_000) };
        if always_fails(lease.message) {
            let gives_up = app.flow.consumes == Consumes::Fifo && app.flow.consumes_via != Via::Remoting;
            return vec![(0, if gives_up && lease.attempts == ATTEMPTS { Action::GiveUp } else { fail })];
        }
        let mut shared = app.shared();
        if app.flow.consumes == Consumes::SlowPush && self.is_settled && shared.slow_tasks < 2 {
            shared.slow_tasks += 1;
            if shared.slow_tasks == 2 {
                return vec![(0, Action::Hide { ms: LONG_BACKOFF_MS })];
            }
            sometimes!("a push consumer worked for longer than a lease");
            let delivery = &mut shared.seen[self.leases.broker].deliveries[lease.delivery];
            delivery.invisible = Duration::from_millis(2 * SLOW_WORK_MS);
            return vec![(SLOW_WORK_MS, Action::Ack)];
        }
        // Acknowledge retries and old messages at once, so that a backlog drains in time, above all in a FIFO queue.
        let is_busy = lease.attempts > 1 || shared.book.life(lease.message).sent_at + 10 * PAUSE < app.now();
        match (if is_busy { u64::MAX } else { random.below(16) }, self.leases.invisible_ms) {
            (0, Some(_)) => Vec::new(),
            (1, Some(ms)) => vec![(200, Action::Hide { ms: ms + 2_000 }), (ms + 300, Action::Ack)],
            (2, Some(ms)) => vec![(ms + 100, Action::Ack)],
            (3, _) => vec![(0, Action::Hide { ms: 1 }), (300, *random.pick(&[Action::Ack, fail]))],
            (4 | 5, _) => vec![(random.below(300), fail)],
            (6..=9, _) => vec![(random.below(1_500), Action::Ack)],
            _ => vec![(0, Action::Ack)],
        }
    }
}
