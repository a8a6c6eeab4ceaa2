//! What a POP group's clients saw, and what follows from it for certain.
//!
//! A client knows when it asked and when the response came, but not when the broker acted. The response to an ack does not
//! even say whether it counted. So the checkers rely only on what holds for every moment in between.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::history::Message;
use crate::world::NodeId;

/// Brokers count in whole milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);
/// A deadline that one machine's clock fixed comes this much sooner by another's.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);

/// One request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub broker: NodeId,
    pub asked: Duration,
    /// `None` without a response or after an error: it may take effect at any later time, or never.
    pub answered: Option<Duration>,
    /// The broker's process that responded, if that is known.
    pub life: Option<u64>,
    /// A SYNC_MASTER responded, and counted no missing slave meanwhile.
    pub is_replicated: bool,
}

impl Call {
    /// The latest time at which it can have taken effect.
    pub fn end(&self) -> Duration {
        self.answered.unwrap_or(Duration::MAX)
    }
}

/// An ack, or a change of the invisible time to `hide`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Use {
    pub call: Call,
    pub hide: Option<Duration>,
    pub is_accepted: bool,
}

/// One message in the response to a receive.
#[derive(Clone, Debug)]
pub(crate) struct Delivery {
    pub call: Call,
    /// Index into [`Seen::receives`].
    pub receive: usize,
    pub message: Message,
    pub queue: u32,
    pub offset: u64,
    /// Counted from 1.
    pub attempts: u32,
    /// Whether a promoted broker made it, `reviveQid` and `popTime`. They give the order of a message's deliveries.
    pub token: (bool, i64, i64),
    pub invisible: Duration,
    /// What was done with its handle.
    pub uses: Vec<Use>,
}

impl Delivery {
    pub fn acks(&self) -> impl Iterator<Item = &Use> {
        self.uses.iter().filter(|it| it.hide.is_none())
    }
}

impl std::fmt::Display for Delivery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Delivery { message, queue, offset, attempts, call, .. } = self;
        write!(f, "{message} (offset {offset} of queue {queue}, attempt {attempts} at {:.3?})", call.end())
    }
}

/// How the group consumes, and what the configuration promises it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub is_ordered: bool,
    /// It subscribes to the tag of every eighth message.
    pub is_filtered: bool,
    pub attempts_max: u32,
    /// No fault takes journal records of a broker that starts again.
    pub keeps_journal: bool,
    pub is_sync_master: bool,
    /// No fault, a LAN and a steady disk: waiting receives are timed.
    pub is_calm: bool,
    /// Controllers elect its masters, which lose nothing. They count as one broker, whose clock changes.
    pub has_failover: bool,
}

impl Default for Terms {
    fn default() -> Terms {
        Terms {
            is_ordered: false,
            is_filtered: false,
            attempts_max: 17,
            keeps_journal: true,
            is_sync_master: false,
            is_calm: false,
            has_failover: false,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    pub terms: Terms,
    pub receives: Vec<Call>,
    pub deliveries: Vec<Delivery>,
    /// The group's offset in a queue, as a broker told it.
    pub published: Vec<(Call, u32, u64)>,
    /// The master whose place a slave has taken.
    pub replaced: Option<NodeId>,
    /// Where a reset has put the group in a queue.
    pub starts: BTreeMap<u32, u64>,
    /// When each send was acknowledged.
    pub sent: BTreeMap<Message, Duration>,
    /// The queues in the end, without what has expired.
    pub stored: BTreeMap<(u32, u64), Message>,
    /// The first offset of each queue in the end.
    pub expired_below: BTreeMap<u32, u64>,
    pub dead_letters: Vec<Message>,
    /// When the master had started with its clock days ahead, so that it may have ended any lease.
    pub wrong_clocks: Vec<Range<Duration>>,
}

impl Seen {
    /// Keeps those of the terms of all brokers that are this one's.
    pub fn take_wrong_clocks(&mut self, broker: usize, terms: Vec<(usize, Range<Duration>)>) {
        self.wrong_clocks = terms.into_iter().filter(|(of, _)| *of == broker).map(|(_, term)| term).collect();
    }

    /// Whether what `earlier` did was safe, as seen from the broker and the process that `later` reached.
    pub fn binds(&self, earlier: &Call, later: &Call) -> bool {
        match earlier.broker == later.broker {
            true => self.terms.keeps_journal || earlier.life.is_some() && earlier.life == later.life,
            false => earlier.is_replicated && self.replaced == Some(earlier.broker),
        }
    }

    /// Whether what a call did outlasts the run.
    pub fn lasts(&self, call: &Call) -> bool {
        self.terms.keeps_journal && (call.is_replicated || self.replaced != Some(call.broker))
    }

    /// The time before which a delivery's lease cannot have run out, for the broker that `observer` reached.
    pub fn leased_until(&self, delivery: &Delivery, observer: &Call) -> Duration {
        let mut end = delivery.call.asked + delivery.invisible;
        let mut latest = Duration::MAX;
        for Use { call, hide, is_accepted } in delivery.uses.iter().filter(|it| it.call.asked < observer.end()) {
            match *hide {
                Some(hide) if *is_accepted && call.end() < observer.end() && self.binds(call, observer) => {
                    end = call.asked + hide;
                }
                Some(hide) if *is_accepted || call.answered.is_none() => latest = latest.min(call.asked + hide),
                Some(_) | None => {}
            }
        }
        let wrong = self.wrong_clocks.iter().filter(|term| delivery.call.asked <= term.end);
        let latest = wrong.map(|term| term.start).fold(latest, Duration::min);
        let is_one_clock = delivery.call.broker == observer.broker && !self.terms.has_failover;
        end.min(latest).saturating_sub(if is_one_clock { ROUNDING } else { CLOCKS_DIFFER })
    }

    /// [`Seen::leased_until`], or until its consumer began to acknowledge it.
    pub fn held_until(&self, delivery: &Delivery, observer: &Call) -> Duration {
        delivery.acks().map(|ack| ack.call.asked).fold(self.leased_until(delivery, observer), Duration::min)
    }

    /// The acks that have counted for certain.
    pub fn sure_acks<'a>(&'a self, delivery: &'a Delivery) -> impl Iterator<Item = &'a Call> {
        let in_time = |ack: &&Call| self.binds(&delivery.call, ack) && ack.end() < self.leased_until(delivery, ack);
        delivery.acks().filter(|ack| ack.is_accepted).map(|ack| &ack.call).filter(in_time)
    }

    /// Whether an ack was sent after the lease had run out for certain. A restart or a change may make a lease longer.
    pub fn is_late(&self, delivery: &Delivery, ack: &Call) -> bool {
        let is_same_process =
            ack.broker == delivery.call.broker && ack.life.is_some() && ack.life == delivery.call.life;
        let is_unchanged = delivery.uses.iter().all(|it| it.hide.is_none() || it.call.asked > ack.end());
        is_same_process && is_unchanged && ack.asked > delivery.call.end() + delivery.invisible + ROUNDING
    }

    /// Each message's deliveries, in the order in which they were made.
    pub fn by_message(&self) -> BTreeMap<Message, Vec<&Delivery>> {
        let mut all: BTreeMap<Message, Vec<&Delivery>> = BTreeMap::new();
        self.deliveries.iter().for_each(|delivery| all.entry(delivery.message).or_default().push(delivery));
        all.values_mut().for_each(|deliveries| deliveries.sort_by_key(|it| (it.token, it.call.end())));
        all
    }

    /// What each response had of one queue.
    pub fn batches(&self) -> impl Iterator<Item = &[Delivery]> {
        self.deliveries.chunk_by(|one, next| (one.receive, one.queue) == (next.receive, next.queue))
    }

    /// How many receives may have leased messages before this time without anybody getting them.
    pub fn unclear_receives(&self, before: Duration) -> u32 {
        self.receives.iter().filter(|call| call.answered.is_none() && call.asked < before).count() as u32
    }

    /// Whether the group has to get the message at this place.
    pub fn is_wanted(&self, (queue, offset): (u32, u64), message: Message) -> bool {
        self.starts.get(&queue).is_none_or(|start| offset >= *start)
            && (!self.terms.is_filtered || message.is_multiple_of(8))
    }

    pub fn is_stored(&self, delivery: &Delivery) -> bool {
        self.stored.get(&(delivery.queue, delivery.offset)) == Some(&delivery.message)
    }
}
