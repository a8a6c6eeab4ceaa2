//! A record of a POP group's requests and responses, and the conclusions that can safely be drawn from it.
//!
//! A client knows when it sent a request and when the response came, but not when the broker acted. The response to an
//! ack does not even say whether the ack took effect. So the checkers rely only on what holds for every moment in
//! between.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::history::Message;
use crate::world::NodeId;

/// The tolerance for the end of a lease: brokers measure time in whole milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);
/// The most by which two machines' clocks differ, and so by which a lease may end early at another broker.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);

/// One request to a broker, with its times as the client saw them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub broker: NodeId,
    pub asked: Duration,
    /// When the response came. `None` after an error or a timeout: the request may then take effect at any later time,
    /// or never.
    pub answered: Option<Duration>,
    /// A number that identifies the broker process that responded, if that is known. It changes with each restart.
    pub life: Option<u64>,
    /// Whether the request's effect is certainly on a slave: a SYNC_MASTER responded, and reported no missing slave
    /// meanwhile.
    pub is_replicated: bool,
}

impl Call {
    /// The latest time at which the request can have taken effect.
    pub fn end(&self) -> Duration {
        self.answered.unwrap_or(Duration::MAX)
    }
}

/// A use of a receipt handle: a change of the invisible time to `hide`, or an ack if that is `None`.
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
    /// The index of the receive request in [`Seen::receives`].
    pub receive: usize,
    pub message: Message,
    pub queue: u32,
    pub offset: u64,
    /// The number of this delivery attempt, starting at 1.
    pub attempts: u32,
    /// The key that sorts a message's deliveries from first to last: whether a promoted broker made this one, then the
    /// `reviveQid` and the `popTime` of its receipt handle.
    pub token: (bool, i64, i64),
    pub invisible: Duration,
    /// The acks and changes of the invisible time that were sent with this delivery's handle.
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

/// The settings of a POP group and its cluster that decide which guarantees the checkers apply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub is_ordered: bool,
    /// Whether the group has a tag filter, which matches every eighth message.
    pub is_filtered: bool,
    pub attempts_max: u32,
    /// Whether a broker's POP journal, its log of leases and acks, survives every crash and restart of the run. If not,
    /// [`Seen::harmed_until`] may limit the loss.
    pub keeps_journal: bool,
    pub is_sync_master: bool,
    /// Whether the run has no faults, a fast network and a steady disk, so that the latency of long polling can be
    /// checked.
    pub is_calm: bool,
    /// Whether controllers elect the masters, without data loss. The checkers treat all masters as one broker whose
    /// clock may jump.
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
    /// The group's offsets that brokers returned, as (request, queue id, offset).
    pub published: Vec<(Call, u32, u64)>,
    /// The old master, if a slave was promoted in its place.
    pub replaced: Option<NodeId>,
    /// By queue id, the offset to which the group was reset.
    pub starts: BTreeMap<u32, u64>,
    /// When each send was acknowledged.
    pub sent: BTreeMap<Message, Duration>,
    /// The messages stored at the end of the run, by queue id and offset. Expired ones are missing.
    pub stored: BTreeMap<(u32, u64), Message>,
    /// Each queue's minimum offset at the end of the run.
    pub expired_below: BTreeMap<u32, u64>,
    pub dead_letters: Vec<Message>,
    /// The periods in which the master ran with its clock days ahead, so that any lease may have ended early.
    pub wrong_clocks: Vec<Range<Duration>>,
    /// The last moment at which a fault may have taken records of the journal, if that is known.
    pub harmed_until: Option<Duration>,
}

impl Seen {
    /// Sets `wrong_clocks` to the periods in `terms` that belong to `broker`.
    pub fn take_wrong_clocks(&mut self, broker: usize, terms: Vec<(usize, Range<Duration>)>) {
        self.wrong_clocks = terms.into_iter().filter(|(of, _)| *of == broker).map(|(_, term)| term).collect();
    }

    /// Whether the journal record of a request survives every crash and restart of its broker.
    pub fn keeps_record(&self, call: &Call) -> bool {
        self.terms.keeps_journal || self.harmed_until.is_some_and(|until| until < call.asked)
    }

    /// Whether the broker process that served `later` must know the effect of `earlier`, despite any restart or
    /// promotion between them.
    pub fn binds(&self, earlier: &Call, later: &Call) -> bool {
        match earlier.broker == later.broker {
            true => self.keeps_record(earlier) || earlier.life.is_some() && earlier.life == later.life,
            false => earlier.is_replicated && self.replaced == Some(earlier.broker),
        }
    }

    /// Whether a request's effect must survive until the end of the run.
    pub fn lasts(&self, call: &Call) -> bool {
        self.keeps_record(call) && (call.is_replicated || self.replaced != Some(call.broker))
    }

    /// The time before which a delivery's lease cannot have expired at the broker that served `observer`.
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

    /// Like [`Seen::leased_until`], but no later than the start of the delivery's first ack.
    pub fn held_until(&self, delivery: &Delivery, observer: &Call) -> Duration {
        delivery.acks().map(|ack| ack.call.asked).fold(self.leased_until(delivery, observer), Duration::min)
    }

    /// The acks of a delivery that certainly took effect, because they were accepted before its lease could expire.
    pub fn sure_acks<'a>(&'a self, delivery: &'a Delivery) -> impl Iterator<Item = &'a Call> {
        let in_time = |ack: &&Call| self.binds(&delivery.call, ack) && ack.end() < self.leased_until(delivery, ack);
        delivery.acks().filter(|ack| ack.is_accepted).map(|ack| &ack.call).filter(in_time)
    }

    /// Whether an ack was sent after the lease had certainly expired. False after a restart or a change of the
    /// invisible time, which may extend a lease.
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

    /// Groups the deliveries into batches: the messages of one queue in one response.
    pub fn batches(&self) -> impl Iterator<Item = &[Delivery]> {
        self.deliveries.chunk_by(|one, next| (one.receive, one.queue) == (next.receive, next.queue))
    }

    /// The number of receives sent before `before` that got no response. Each may have leased messages that no consumer
    /// saw.
    pub fn unclear_receives(&self, before: Duration) -> u32 {
        self.receives.iter().filter(|call| call.answered.is_none() && call.asked < before).count() as u32
    }

    /// Whether the group must receive this message: it matches the filter, and is not below the offset of a reset.
    pub fn is_wanted(&self, (queue, offset): (u32, u64), message: Message) -> bool {
        self.starts.get(&queue).is_none_or(|start| offset >= *start)
            && (!self.terms.is_filtered || message.is_multiple_of(8))
    }

    pub fn is_stored(&self, delivery: &Delivery) -> bool {
        self.stored.get(&(delivery.queue, delivery.offset)) == Some(&delivery.message)
    }
}
