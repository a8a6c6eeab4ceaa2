//! Everything but messages is a [`Fact`] with a number as its value. A read shows the value of any write that had begun, unless
//! a later write had surely replaced it.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::{Call, Model, Name, Outcome, DEFAULT_RETRIES};
use crate::checkers::Violation;
use crate::history::Message;
use crate::scenarios::Verdict;
use crate::world::NodeId;

/// INV-FO-8 among others. A request without a clear response may take effect at any later time.
pub(crate) const FACTS: &str = "a response shows the last acknowledged change, or one that is under way";
/// A refusal is judged only if the master itself sent it.
pub(crate) const VALID: &str = "exactly the invalid requests are refused";

/// The value of a fact that was never written, or is deleted.
pub(crate) const ABSENT: i64 = -1;
pub(crate) const PRESENT: Values = 0..=i64::MAX;
pub(crate) const ANY: Values = ABSENT..=i64::MAX;
/// A broker drops a member after 120 s without a heartbeat.
const MEMBERSHIP: Duration = Duration::from_secs(100);

/// One of these values.
pub(crate) type Values = RangeInclusive<i64>;

pub(crate) fn exactly(value: impl TryInto<i64>) -> Values {
    let value = value.try_into().unwrap_or(i64::MAX);
    value..=value
}

/// Those that are true or false have the values 1 and 0.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fact {
    /// How many a topic has.
    Queues(Name),
    RefusesSends(Name),
    RefusesReads(Name),
    /// A topic's `reserve.time`; 0 without that attribute.
    Retention(Name),
    /// The checksum of the record at this queue and offset. The first read writes it.
    Record(Name, u32, u64),
    /// Each write drops the topic's messages.
    Deletion(Name),
    /// A group's `retryMaxTimes`.
    Retries(Name),
    IsDisabled(Name),
    /// Group and topic, as in the next four.
    IsBanned(Name, &'static str),
    Pops(Name, &'static str),
    Offset(Name, &'static str, u32),
    /// Each write may move a POP group past messages.
    Reset(Name, &'static str),
    /// Each write may end a POP group's leases, and undo its acks.
    Leases(Name, &'static str),
    /// Whether this member of a lite group has the name of this number in its set.
    Subscribed(Name, &'static str, u32),
    /// A producer's decision: 1 commits, and 0 rolls back.
    Decision(Message),
    Recall(Message),
    /// What is done with one of [`Model::deliveries`]: hidden for so many milliseconds, or acknowledged if `ABSENT`.
    Handle(usize),
    /// Whether a client asks for the lock of a queue, or gives it up.
    Claim(Name, u32, String),
    /// Whether the client of this id is a member, at this broker.
    Member(usize, String),
    /// Each write is a heartbeat with which such a member subscribes to the topic.
    Subscription(Name),
    IsDrained(usize),
    /// The one setting that is changed, at this broker's machine.
    Setting(NodeId),
    /// Whether the one ordinary user may use a topic.
    Right(Name),
    /// That user's send rate at a broker.
    SendRate(usize),
    /// Which of [`Model::users`] a broker has under this name.
    User(usize, String),
    /// The one key-value entry of this NameServer's machine.
    Entry(NodeId),
}

/// How long an acknowledged write holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    /// It may not have happened.
    Perhaps,
    /// A send has created the topic, if that was deleted before.
    Creation,
    /// For as long as the client's connection, which only a calm cluster keeps for certain.
    Connected,
    /// For as long as its master, unless that has saved it.
    Lazy,
    Saved,
}

pub(super) struct Write {
    call: usize,
    values: Values,
    hold: Hold,
}

impl Model {
    /// Enters what a call does to a fact. A second time, it replaces the first: responses can tell more than requests.
    pub fn write(&mut self, call: &Call, fact: Fact, values: Values, hold: Hold) {
        self.retract(call, &fact);
        self.facts.entry(fact).or_default().push(Write { call: call.id, values, hold });
    }

    /// The call has left this fact alone.
    pub fn retract(&mut self, call: &Call, fact: &Fact) {
        self.facts.get_mut(fact).into_iter().for_each(|writes| writes.retain(|write| write.call != call.id));
    }

    /// A fact is read back from now on, also if nobody writes it.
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
    pub fn writers(&self, fact: &Fact) -> impl Iterator<Item = (&Call, &Values)> {
        self.writes(fact).map(|(call, write)| (call, &write.values))
    }

    /// Whether a write of the fact can have taken effect between two times.
    pub fn may_change(&self, fact: &Fact, from: Duration, to: Duration) -> bool {
        self.writers(fact).any(|(call, _)| call.asked <= to && from <= call.ended)
    }

    /// The values that `read` may show.
    pub fn values(&self, fact: &Fact, read: &Call) -> Vec<Values> {
        let sure = self.writes(fact).filter(|(call, write)| binds(call, write.hold, read));
        let replaced_at = sure.map(|(call, _)| call.asked).max();
        let is_current = |call: &Call| call.asked <= read.answered && replaced_at.is_none_or(|at| at <= call.ended);
        let written = self.writers(fact).filter(|(call, _)| is_current(call)).map(|(_, values)| values.clone());
        written.chain(replaced_at.is_none().then(|| exactly(ABSENT))).collect()
    }

    pub fn can_be(&self, fact: &Fact, wanted: &Values, read: &Call) -> bool {
        self.values(fact, read).iter().any(|it| it.start() <= wanted.end() && wanted.start() <= it.end())
    }

    pub fn is_surely(&self, fact: &Fact, wanted: &Values, read: &Call) -> bool {
        self.values(fact, read).iter().all(|it| wanted.contains(it.start()) && wanted.contains(it.end()))
    }

    /// A response has shown this value.
    pub fn saw(&self, read: &Call, fact: &Fact, value: i64) -> Verdict {
        let may_be_unwritten = Some(value) == default_of(fact) && self.can_be(fact, &exactly(ABSENT), read);
        if may_be_unwritten || self.can_be(fact, &exactly(value), read) {
            return Ok(());
        }
        let finding = format!("{fact:?} is {}, and can only be {}", word(&exactly(value)), self.words(fact, read));
        Err(Violation::new(FACTS, finding))
    }

    /// A response has implied that the fact has one of these values.
    pub fn saw_one_of(&self, read: &Call, fact: &Fact, values: Values) -> Verdict {
        let finding = || format!("{fact:?} is said to be in {values:?}, and can only be {}", self.words(fact, read));
        self.can_be(fact, &values, read).then_some(()).ok_or_else(|| Violation::new(super::TOLD, finding()))
    }

    /// What a fact can be, for a finding.
    pub fn words(&self, fact: &Fact, read: &Call) -> String {
        let mut words = Vec::from_iter(self.values(fact, read).iter().map(word));
        words.dedup();
        words.join(" or ")
    }

    /// A slave was promoted by hand. It may lack the changes of tables that were acknowledged after `copied`.
    pub fn on_promotion_by_hand(&mut self, copied: Duration) {
        let is_in_log = |fact: &Fact| matches!(fact, Fact::Decision(_) | Fact::Recall(_));
        let writes = self.facts.iter_mut().filter(|(fact, _)| !is_in_log(fact)).flat_map(|(_, writes)| writes);
        writes
            .filter(|write| write.hold != Hold::Creation && self.calls[write.call].answered > copied)
            .for_each(|write| write.hold = Hold::Perhaps);
    }

    /// Whether a write that began after `after` has surely taken effect for `read`.
    pub(super) fn has_changed(&self, fact: &Fact, after: Duration, read: &Call) -> bool {
        self.writes(fact).any(|(call, write)| after < call.asked && binds(call, write.hold, read))
    }

    fn writes(&self, fact: &Fact) -> impl Iterator<Item = (&Call, &Write)> {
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

/// Whether `read` has to show a write, or a later one.
fn binds(write: &Call, hold: Hold, read: &Call) -> bool {
    let has_same_master = write.master.is_some() && write.master == read.master;
    let holds = match hold {
        Hold::Perhaps | Hold::Creation => false,
        Hold::Connected => {
            let stayed_calm = write.calm_since.is_some() && write.calm_since == read.calm_since;
            has_same_master && stayed_calm && read.answered < write.asked + MEMBERSHIP
        }
        Hold::Lazy => has_same_master || write.is_saved,
        Hold::Saved => true,
    };
    holds && write.outcome == Outcome::Done && write.answered < read.shows_from()
}

/// What a broker shows, or writes by itself, where nobody has written a fact.
fn default_of(fact: &Fact) -> Option<i64> {
    match fact {
        // The first request of a group creates it.
        Fact::Retries(_) => Some(DEFAULT_RETRIES),
        // A queue that is added gives its topic's groups the offset 0.
        Fact::Offset(..) | Fact::IsDisabled(_) | Fact::IsBanned(..) | Fact::Pops(..) | Fact::Right(_) => Some(0),
        Fact::IsDrained(_) => Some(0),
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
