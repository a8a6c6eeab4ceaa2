//! An [`Intent`] describes a request to the model: its preconditions and its effects.

use metaq::proto::remoting::response;

use super::model::{ABSENT, Fact, Hold, Name, PRESENT, Sent, Source, Values, exactly};
use crate::history::Message;

/// The values of a boolean fact that is false or was never written.
const NO: Values = ABSENT..=0;

/// The server to which a request is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum To {
    #[default]
    Master,
    /// The master or, with automatic failover, sometimes another member, which relays the request to the master.
    AnyMember,
    /// The master or sometimes a slave, with or without automatic failover.
    AnyReader,
    /// The master, over the connection that makes the client a member of a group.
    Session,
    NameServer(usize),
}

#[derive(Default)]
pub(super) struct Intent {
    pub to: To,
    /// Whether the request is signed by the ordinary user in place of the administrator.
    pub is_tenant: bool,
    /// The response codes besides SUCCESS that are normal results and not failures.
    pub answers: Vec<i32>,
    /// The necessary preconditions, each a piece of the model's state with the values that it needs. If one certainly
    /// has none of those values, the request must fail.
    pub needs: Vec<(Fact, Values)>,
    /// Further preconditions: if these and `needs` all hold, the request must succeed.
    pub assumes: Vec<(Fact, Values)>,
    /// The request need not succeed if one of these facts is written while it is in flight.
    pub constants: Vec<Fact>,
    /// Whether the request may fail even if all its preconditions hold.
    pub may_fail: bool,
    pub writes: Vec<(Fact, Values, Hold)>,
    pub sends: Vec<((&'static str, Message), Sent)>,
    pub receives: Option<Source>,
}

impl Intent {
    pub fn new() -> Intent {
        Intent::default()
    }

    pub fn to(self, to: To) -> Intent {
        Intent { to, ..self }
    }

    pub fn answered_by(mut self, codes: &[i32]) -> Intent {
        self.answers.extend(codes);
        self
    }

    pub fn needs(mut self, fact: Fact, values: Values) -> Intent {
        self.needs.push((fact, values));
        self
    }

    pub fn assumes(mut self, fact: Fact, values: Values) -> Intent {
        self.assumes.push((fact, values));
        self
    }

    /// Allows the request to fail while the topic is being deleted, because its name cannot be reused until then.
    pub fn assumes_no_deletion(mut self, topic: Name) -> Intent {
        self.constants.push(Fact::Deletion(topic));
        self
    }

    pub fn may_fail(self, may_fail: bool) -> Intent {
        Intent { may_fail: self.may_fail || may_fail, ..self }
    }

    /// Makes the preconditions sufficient instead of necessary: the request must succeed if they hold, and may succeed
    /// if they do not. For requests whose refusals the model cannot predict.
    pub fn lenient(mut self) -> Intent {
        self.assumes.append(&mut self.needs);
        self
    }

    pub fn writes(mut self, fact: Fact, values: Values, hold: Hold) -> Intent {
        self.writes.push((fact, values, hold));
        self
    }

    /// Adds an effect: the request sets `fact` to `value`, durably by the time of the response.
    pub fn sets(self, fact: Fact, value: impl TryInto<i64>) -> Intent {
        self.writes(fact, exactly(value), Hold::Saved)
    }

    pub fn may_set(self, fact: Fact, values: Values) -> Intent {
        self.writes(fact, values, Hold::Perhaps)
    }

    pub fn sends(mut self, topic: &'static str, number: Message, sent: Sent) -> Intent {
        self.sends.push(((topic, number), sent));
        self
    }

    pub fn receives(self, source: Source) -> Intent {
        Intent { receives: Some(source), ..self }
    }

    pub fn needs_topic(self, topic: Name) -> Intent {
        self.needs(Fact::Queues(topic), PRESENT)
    }

    pub fn assumes_queue(self, topic: Name, queue: u32) -> Intent {
        self.assumes(Fact::Queues(topic), i64::from(queue) + 1..=i64::MAX)
    }

    pub fn assumes_group(self, group: Name) -> Intent {
        self.assumes(Fact::Retries(group), PRESENT)
    }

    /// Adds the preconditions of a send: the topic exists and is writable, and its broker is not drained.
    pub fn needs_writable(self, topic: Name) -> Intent {
        self.needs_topic(topic).needs(Fact::RefusesSends(topic), NO).assumes(Fact::IsDrained(topic.broker), NO)
    }

    /// Adds the preconditions of a pull or a receive: the topic exists and is readable, and the group is neither
    /// disabled nor banned from it.
    pub fn needs_readable(self, topic: Name, group: Name) -> Intent {
        let of_topic = self.needs_topic(topic).needs(Fact::RefusesReads(topic), NO);
        of_topic.needs(Fact::IsDisabled(group), NO).needs(Fact::IsBanned(group, topic.name), NO)
    }

    pub fn by_tenant(self, topic: Name) -> Intent {
        Intent { is_tenant: true, to: To::Master, ..self }.needs(Fact::Right(topic), exactly(true))
    }
}

/// The remoting response codes which guarantee that a request had no effect.
pub(super) const REFUSALS: [i32; 5] = [
    response::NO_PERMISSION,
    response::TOPIC_NOT_EXIST,
    response::SUBSCRIPTION_GROUP_NOT_EXIST,
    response::INVALID_PARAMETER,
    response::MESSAGE_ILLEGAL,
];
