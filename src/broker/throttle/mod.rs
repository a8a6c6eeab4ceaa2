//! The rules by which a broker holds the pulls and receives of a consumer group that is paused, or limited to a rate.
//!
//! Both are attributes of the group, so they are stored and replicated with its settings. A rate counts for the whole
//! cluster: [`Sharing`] divides it among the brokers, and at each a [`Throttle`] spends that broker's share.

mod sharing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::sharing::Sharing;
use super::QueueKey;
use crate::env::Millis;
use crate::proto::body::SubscriptionGroupConfig;

/// The group attribute that pauses a group. Its only value is `true`.
pub(crate) const PAUSED: &str = "paused";
/// The group attribute that limits a group to this many messages a second.
pub(crate) const RATE: &str = "rate";
pub(crate) const RATE_MAX: u32 = 100_000_000;

/// Credit that is not used is kept for at most this many seconds of the share.
const BURST_SECONDS: f64 = 1.0;
/// One response has at most this many seconds of the share, so that queues and members take turns.
const PORTION_SECONDS: f64 = 0.1;
/// After a notification, the next turn is kept this long for the receive that follows it.
const RESERVATION_MS: i64 = 100;
/// A broker whose requests do not wait asks for this multiple of what it delivers, so that the next ones need not wait.
const HEADROOM: f64 = 1.1;

/// What a group's settings say about its pace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Limit {
    pub is_paused: bool,
    /// Messages a second, over all brokers.
    pub rate: Option<u32>,
}

impl Limit {
    pub(crate) fn of(config: &SubscriptionGroupConfig) -> Limit {
        let rate = config.attributes.get(RATE).and_then(|rate| rate.parse().ok());
        Limit {
            is_paused: config.attributes.get(PAUSED).is_some_and(|value| value == "true"),
            rate: rate.filter(|rate| *rate > 0),
        }
    }

    #[inline]
    pub(crate) fn is_set(self) -> bool {
        self.is_paused || self.rate.is_some()
    }
}

/// A pull or receive for which the broker has messages.
#[derive(Clone, Debug)]
pub(crate) struct Wish {
    /// The queue id is -1 for a receive from all queues of the topic.
    pub queue: QueueKey,
    /// When the request reached the broker, in monotonic time.
    pub arrived: Millis,
    /// The most messages that it takes. A notification takes none.
    pub messages: u32,
    /// The number of messages that wait for it.
    pub backlog: u64,
}

/// A request's place in the waiting line. The queue that was served longest ago comes first. The order of arrival alone
/// would starve queues, because a long poll that times out comes back at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket {
    last_turn: u64,
    arrived: Millis,
    number: u64,
}

/// What a request in the line has to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// Read up to this many messages, and then call [`Throttle::on_read`].
    Read(u32),
    /// Ask again at this time.
    WaitUntil(Millis),
    /// Ask again on becoming the first in the line, or when the share has changed.
    Wait,
}

/// A token bucket with a waiting line: one broker's share of one group's rate.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Messages a second.
    share: f64,
    /// In messages. A request may read whenever it is not negative, and so can overdraw it by one portion.
    credit: f64,
    refilled_at: Millis,
    line: BTreeSet<Ticket>,
    tickets: u64,
    /// The number of each queue's last turn.
    last_turns: BTreeMap<QueueKey, u64>,
    turns: u64,
    /// The queue for which the next turn is kept, and until when.
    reservation: Option<(QueueKey, Millis)>,
    meter: Meter,
    asked_at: Millis,
    held_at: Option<Millis>,
}

/// Measures how many messages a second a broker could deliver to a group.
#[derive(Debug)]
struct Meter {
    since: Millis,
    delivered: u64,
    /// The largest backlog of a request that had to wait.
    held_backlog: u64,
    /// A moving average of the deliveries in a second.
    per_second: f64,
}

impl Throttle {
    pub(crate) fn new(share: f64, now: Millis) -> Throttle {
        Throttle {
            share,
            credit: 0.0,
            refilled_at: now,
            line: BTreeSet::new(),
            tickets: 0,
            last_turns: BTreeMap::new(),
            turns: 0,
            reservation: None,
            meter: Meter { since: now, delivered: 0, held_backlog: 0, per_second: 0.0 },
            asked_at: now,
            held_at: None,
        }
    }

    pub(crate) fn set_share(&mut self, share: f64, now: Millis) {
        self.refill(now);
        self.share = share;
    }

    pub(crate) fn join(&mut self, wish: &Wish) -> Ticket {
        self.tickets += 1;
        let is_reserved = self.reservation.as_ref().is_some_and(|(queue, _)| *queue == wish.queue);
        let last_turn = if is_reserved { None } else { self.last_turns.get(&wish.queue) };
        let ticket = Ticket { last_turn: last_turn.copied().unwrap_or(0), arrived: wish.arrived, number: self.tickets };
        self.line.insert(ticket);
        ticket
    }

    pub(crate) fn leave(&mut self, ticket: Ticket) {
        self.line.remove(&ticket);
    }

    pub(crate) fn first(&self) -> Option<Ticket> {
        self.line.first().copied()
    }

    /// Decides whether a request in the line may read now. If so, its portion is taken from the credit.
    pub(crate) fn on_ask(&mut self, ticket: Ticket, wish: &Wish, now: Millis) -> Admission {
        self.refill(now);
        self.asked_at = now;
        self.reservation.take_if(|(_, until)| *until <= now);
        if let Some(wait) = self.wait_of(ticket, wish, now) {
            self.held_at = Some(now);
            self.meter.held_backlog = self.meter.held_backlog.max(wish.backlog);
            return wait;
        }
        self.turns += 1;
        self.last_turns.insert(wish.queue.clone(), self.turns);
        self.reservation = (wish.messages == 0).then(|| (wish.queue.clone(), now.plus(RESERVATION_MS)));
        let portion = wish.messages.min((self.share * PORTION_SECONDS).max(1.0) as u32);
        self.credit -= f64::from(portion);
        Admission::Read(portion)
    }

    /// `None` if the request need not wait.
    fn wait_of(&self, ticket: Ticket, wish: &Wish, now: Millis) -> Option<Admission> {
        match &self.reservation {
            Some((queue, _)) if *queue == wish.queue => {}
            _ if self.first() != Some(ticket) => return Some(Admission::Wait),
            Some((_, until)) => return Some(Admission::WaitUntil(*until)),
            None => {}
        }
        if self.credit >= 0.0 {
            return None;
        }
        if self.share <= 0.0 {
            return Some(Admission::Wait);
        }
        let wait_ms = (-self.credit / self.share * 1000.0).ceil().min(f64::from(u32::MAX));
        Some(Admission::WaitUntil(now.plus(wait_ms as i64)))
    }

    /// Gives back the part of a portion that was not delivered.
    pub(crate) fn on_read(&mut self, portion: u32, delivered: u32) {
        self.credit += f64::from(portion) - f64::from(delivered);
        self.meter.delivered += u64::from(delivered);
    }

    /// Ends a period of measurement, and returns the messages a second that this broker asks for in the next one.
    pub(crate) fn demand(&mut self, now: Millis) -> u64 {
        self.refill(now);
        let seconds = now.since(self.meter.since).max(1_000) as f64 / 1000.0;
        let per_second = (self.meter.per_second + self.meter.delivered as f64 / seconds) / 2.0;
        let debt = (-self.credit).max(0.0);
        let demand = per_second * HEADROOM + debt + self.meter.held_backlog as f64;
        self.meter = Meter { since: now, delivered: 0, held_backlog: 0, per_second };
        // Any debt has to be paid off, but the average alone has to reach 0.
        (if debt > 0.0 { demand.ceil() } else { demand.round() }) as u64
    }

    /// The time since a request last asked for a turn.
    pub(crate) fn idle_ms(&self, now: Millis) -> u64 {
        now.since(self.asked_at)
    }

    /// The time since a request last had to wait, if any has.
    pub(crate) fn held_ms(&self, now: Millis) -> Option<u64> {
        self.held_at.map(|at| now.since(at))
    }

    fn refill(&mut self, now: Millis) {
        let earned = self.share * now.since(self.refilled_at) as f64 / 1000.0;
        self.credit = (self.credit + earned).min(self.share * BURST_SECONDS);
        self.refilled_at = now;
    }
}
