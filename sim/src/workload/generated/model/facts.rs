//! Models all cluster state except messages as [`Fact`]s, each a register with a numeric value. A read may return the
//! value of any write that had begun, unless a later write had certainly replaced it.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::{Call, DEFAULT_RETRIES, Model, Name, Outcome};
use crate::checkers::Violation;
use crate::history::Message;
use crate::world::{NodeId, Verdict};

/// The name of the checker that a read of topics, groups, offsets or other state shows the last acknowledged change, or
/// one still in flight. This must also hold across elections (INV-FO-8). A request whose outcome is unknown may take
/// effect at any later time.
pub(crate) const FACTS: &str = "a response shows the last acknowledged change, or one that is under way";
/// The name of the checker of preconditions. A refusal is checked only if the master itself sent it.
pub(crate) const VALID: &str = "exactly the invalid requests are refused";

/// The value of a fact that was never written, or is deleted.
pub(crate) const ABSENT: i64 = -1;
pub(crate) const PRESENT: Values = 0..=i64::MAX;
pub(crate) const ANY: Values = ABSENT..=i64::MAX;
/// How long after a heartbeat a client is certainly still a group member. A broker drops a member after 120 s without
/// one.
const MEMBERSHIP: Duration = Duration::from_secs(100);

/// A range of values, one of which a fact has.
pub(crate) type Values = RangeInclusive<i64>;

pub(crate) fn exactly(value: impl TryInto<i64>) -> Values {
    let value = value.try_into().unwrap_or(i64::MAX);
    value..=value
}

/// One piece of cluster state that the model tracks, as a register with a numeric value. Booleans are 1 and 0.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fact {
    /// The number of queues of a topic.
    Queues(Name),
    RefusesSends(Name),
    RefusesReads(Name),
    /// A topic's `reserve.time`; 0 without that attribute.
    Retention(Name),
    /// The checksum of the record at this topic, queue and offset. The first read of the record sets it.
    Record(Name, u32, u64),
    /// Each write of this fact is a deletion of the topic, which drops its messages.
    Deletion(Name),
    /// A group's `retryMaxTimes`.
    Retries(Name),
    IsDisabled(Name),
    IsPaused(Name),
    /// A group's limit in messages a second; 0 without one.
    Rate(Name),
    /// Whether a group is forbidden to read a topic. Here and in the next four variants, the first two fields are the
    /// group and the topic.
    IsBanned(Name, &'static str),
    Pops(Name, &'static str),
    Offset(Name, &'static str, u32),
    /// Each write of this fact is an offset reset, which may move a POP group past messages of the topic.
    Reset(Name, &'static str),
    /// Each write of this fact is an event, such as a reset or a deletion, that may end a POP group's leases and undo
    /// its acks.
    Leases(Name, &'static str),
    /// Whether a member of a lite group subscribes to a lite topic. The fields are the group, the member and the lite
    /// topic's number.
    Subscribed(Name, &'static str, u32),
    /// The outcome of a half message's transaction: 1 for a commit, 0 for a rollback.
    Decision(Message),
    Recall(Message),
    /// What a client did with the receipt handle of the delivery at this index of [`Model::deliveries`]. The value is
    /// the new invisible time in milliseconds, or `ABSENT` for an ack.
    Handle(usize),
    /// Whether a client last requested (1) or released (0) the lock of a queue. The fields are the topic, the queue id
    /// and the client id.
    Claim(Name, u32, String),
    /// Whether the client with this id belongs to the consumer group named `members`, at the broker with this index.
    Member(usize, String),
    /// Each write of this fact is a heartbeat with which a client of the consumer group named `members` subscribes to
    /// the topic.
    Subscription(Name),
    IsDrained(usize),
    /// The value of `popOpenMax`, the one broker setting that the workload changes, on this machine.
    Setting(NodeId),
    /// Whether the workload's ordinary user may send to and consume a topic.
    Right(Name),
    /// The ordinary user's send rate limit at the broker with this index.
    SendRate(usize),
    /// The state of the named user at the broker with this index, as an index into [`Model::users`].
    User(usize, String),
    /// The value of the workload's one key-value entry at the NameServer on this machine.
    Entry(NodeId),
}

/// The durability of an acknowledged write of a fact: which later reads must see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    /// No read has to see the write, because it may not have taken effect.
    Perhaps,
    /// The write stands for a send that may have created its topic automatically. The model ignores it unless a client
    /// has tried to delete that topic, and no read has to see it.
    Creation,
    /// The write lasts as long as the client's connection, which is certain only while there are no faults.
    Connected,
    /// The write is in memory at first. It may be lost with the master's process, until the master has saved it.
    Lazy,
    Saved,
}

pub(super) struct Write {
    call: usize,
    values: Values,
    hold: Hold,
}

impl Model {
    /// Records that `call` writes one of `values` to a fact. A second write by the same call replaces the first,
    /// because the response may give more detail than the request.
    pub fn write(&mut self, call: &Call, fact: Fact, values: Values, hold: Hold) {
        self.retract(call, &fact);
        self.facts.entry(fact).or_default().push(Write { call: call.id, values, hold });
    }

    /// Removes the write of `fact` by `call`, once the response has shown that it did not happen.
    pub fn retract(&mut self, call: &Call, fact: &Fact) {
        self.facts.get_mut(fact).into_iter().for_each(|writes| writes.retain(|write| write.call != call.id));
    }

    /// Adds a fact to those that are compared with the servers' state, even if no request writes it.
    pub fn declare(&mut self, fact: Fact) {
        self.facts.entry(fact).or_default();
    }

    /// Whether a write of the fact was ever refused.
    pub(super) fn was_refused(&self, fact: &Fact) -> bool {
        self.facts.get(fact).into_iter().flatten().any(|write| self.calls[write.call].outcome == Outcome::Refused)
    }

    /// The facts that were ever written or declared.
    pub fn facts(&self) -> impl Iterator<Item = &Fact> {
        self.facts.keys()
    }

    /// The calls that have written a fact or may have, with their values.
    pub fn writers<'a>(&'a self, fact: &Fact) -> impl Iterator<Item = (&'a Call, &'a Values)> + use<'a> {
        self.writes(fact).map(|(call, write)| (call, &write.values))
    }

    /// Whether a write of the fact can have taken effect between two times.
    pub fn may_change(&self, fact: &Fact, from: Duration, to: Duration) -> bool {
        self.writers(fact).any(|(call, _)| call.requested_at <= to && from <= call.ended)
    }

    /// The values that `read` may show.
    pub fn values(&self, fact: &Fact, read: &Call) -> Vec<Values> {
        let sure = self.writes(fact).filter(|(call, write)| binds(call, write.hold, read));
        let replaced_at = sure.map(|(call, _)| call.requested_at).max();
        let is_current =
            |call: &Call| call.requested_at <= read.responded_at && replaced_at.is_none_or(|at| at <= call.ended);
        let written = self.writers(fact).filter(|(call, _)| is_current(call)).map(|(_, values)| values.clone());
        written.chain(replaced_at.is_none().then(|| exactly(ABSENT))).collect()
    }

    pub fn can_be(&self, fact: &Fact, expected: &Values, read: &Call) -> bool {
        self.values(fact, read).iter().any(|it| it.start() <= expected.end() && expected.start() <= it.end())
    }

    pub fn is_surely(&self, fact: &Fact, expected: &Values, read: &Call) -> bool {
        self.values(fact, read).iter().all(|it| expected.contains(it.start()) && expected.contains(it.end()))
    }

    /// Checks that the model allows `read` to return `value` for a fact.
    pub fn saw(&self, read: &Call, fact: &Fact, value: i64) -> Verdict {
        let is_default = match *fact {
            // Without any commit, a topic's groups get the first offset of a queue that is added or created again.
            Fact::Offset(group, name, queue) => {
                (0..=self.origin_max(Name { name, ..group }, queue, read) as i64).contains(&value)
            }
            _ => Some(value) == default_of(fact),
        };
        let may_be_unwritten = is_default && self.can_be(fact, &exactly(ABSENT), read);
        if may_be_unwritten || self.can_be(fact, &exactly(value), read) {
            return Ok(());
        }
        let finding = format!("{fact:?} is {}, and can only be {}", word(&exactly(value)), self.words(fact, read));
        Err(Violation::new(FACTS, finding))
    }

    /// Checks that the model allows at least one of `values` for a fact, when the response to `read` implies only that
    /// range.
    pub fn saw_one_of(&self, read: &Call, fact: &Fact, values: Values) -> Verdict {
        let finding = || format!("{fact:?} is said to be in {values:?}, and can only be {}", self.words(fact, read));
        self.can_be(fact, &values, read).then_some(()).ok_or_else(|| Violation::new(super::TOLD, finding()))
    }

    /// Describes the values that `read` may return for a fact, for a violation's text.
    pub fn words(&self, fact: &Fact, read: &Call) -> String {
        let mut words = Vec::from_iter(self.values(fact, read).iter().map(word));
        words.dedup();
        words.join(" or ")
    }

    /// Handles the manual promotion of a slave, which may lack the table changes acknowledged after `copied`. Those
    /// writes become uncertain.
    pub fn on_promotion_by_hand(&mut self, copied: Duration) {
        let is_in_log = |fact: &Fact| matches!(fact, Fact::Decision(_) | Fact::Recall(_));
        let writes = self.facts.iter_mut().filter(|(fact, _)| !is_in_log(fact)).flat_map(|(_, writes)| writes);
        writes
            .filter(|write| write.hold != Hold::Creation && self.calls[write.call].responded_at > copied)
            .for_each(|write| write.hold = Hold::Perhaps);
    }

    /// Whether `read` must see some write of `fact` that was requested later than the time `after`.
    pub(super) fn has_changed(&self, fact: &Fact, after: Duration, read: &Call) -> bool {
        self.writes(fact).any(|(call, write)| after < call.requested_at && binds(call, write.hold, read))
    }

    fn writes<'a>(&'a self, fact: &Fact) -> impl Iterator<Item = (&'a Call, &'a Write)> + use<'a> {
        let all = self.facts.get(fact).into_iter().flatten().map(|write| (&self.calls[write.call], write));
        let was_deleted = match *fact {
            Fact::Queues(topic) | Fact::RefusesSends(topic) | Fact::RefusesReads(topic) => {
                self.facts.contains_key(&Fact::Deletion(topic))
            }
            _ => false,
        };
        all.filter(move |(call, write)| {
            call.outcome != Outcome::Refused && (write.hold != Hold::Creation || was_deleted)
        })
    }
}

/// Whether `read` must see this write, or a later one.
fn binds(write: &Call, hold: Hold, read: &Call) -> bool {
    let has_same_master = write.master.is_some() && write.master == read.master;
    let holds = match hold {
        Hold::Perhaps | Hold::Creation => false,
        Hold::Connected => {
            let stayed_calm = write.calm_since.is_some() && write.calm_since == read.calm_since;
            has_same_master && stayed_calm && read.responded_at < write.requested_at + MEMBERSHIP
        }
        Hold::Lazy => has_same_master || write.is_saved,
        Hold::Saved => true,
    };
    holds && write.outcome == Outcome::Done && write.responded_at < read.shows_from()
}

/// The value that a broker may show for a fact that no client has written, if it has such a default.
fn default_of(fact: &Fact) -> Option<i64> {
    match fact {
        // A broker creates a consumer group, with default settings, at the group's first request.
        Fact::Retries(_) => Some(DEFAULT_RETRIES),
        Fact::IsDisabled(_) | Fact::IsBanned(..) | Fact::Pops(..) | Fact::Right(_) => Some(0),
        Fact::IsDrained(_) | Fact::IsPaused(_) | Fact::Rate(_) => Some(0),
        _ => None,
    }
}

fn word(values: &Values) -> String {
    match (*values.start(), *values.end()) {
        (ABSENT, ABSENT) => "absent".to_owned(),
        (_, i64::MAX) => "anything".to_owned(),
        (low, high) if low == high => low.to_string(),
        (low, high) => format!("{low} to {high}"),
    }
}
