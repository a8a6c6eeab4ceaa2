//! A request's rule: what has to hold for it to succeed, and what it changes.

use metaq::proto::remoting::response;

use super::model::{exactly, Fact, Hold, Name, Sent, Source, Values, ABSENT, PRESENT};
use crate::history::Message;

/// False, or never written.
const NO: Values = ABSENT..=0;

/// Who gets a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum To {
    #[default]
    Master,
    /// With failover, now and then another member, which relays it.
    AnyMember,
    /// A slave too, also without failover.
    AnyReader,
    /// The master, over the connection that makes the client a member of a group.
    Session,
    NameServer(usize),
}

#[derive(Default)]
pub(super) struct Intent {
    pub to: To,
    /// It is signed by the ordinary user.
    pub is_tenant: bool,
    /// Codes beside SUCCESS that are answers, not failures.
    pub answers: Vec<i32>,
    /// Without one of these it must not succeed.
    pub needs: Vec<(Fact, Values)>,
    /// With these too, it has to.
    pub assumes: Vec<(Fact, Values)>,
    /// And with no write of these meanwhile.
    pub constants: Vec<Fact>,
    /// It may fail whatever holds.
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

    /// A topic's name is not free while it is being deleted.
    pub fn assumes_no_deletion(mut self, topic: Name) -> Intent {
        self.constants.push(Fact::Deletion(topic));
        self
    }

    pub fn may_fail(self, may_fail: bool) -> Intent {
        Intent { may_fail: self.may_fail || may_fail, ..self }
    }

    /// Its needs become assumptions, for a request whose refusals the model does not know.
    pub fn lenient(mut self) -> Intent {
        self.assumes.append(&mut self.needs);
        self
    }

    pub fn writes(mut self, fact: Fact, values: Values, hold: Hold) -> Intent {
        self.writes.push((fact, values, hold));
        self
    }

    /// The value is saved when the response comes.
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

    /// What a send asks for.
    pub fn needs_writable(self, topic: Name) -> Intent {
        self.needs_topic(topic).needs(Fact::RefusesSends(topic), NO).assumes(Fact::IsDrained(topic.broker), NO)
    }

    /// What a pull or a receive asks for.
    pub fn needs_readable(self, topic: Name, group: Name) -> Intent {
        let of_topic = self.needs_topic(topic).needs(Fact::RefusesReads(topic), NO);
        of_topic.needs(Fact::IsDisabled(group), NO).needs(Fact::IsBanned(group, topic.name), NO)
    }

    pub fn by_tenant(self, topic: Name) -> Intent {
        Intent { is_tenant: true, to: To::Master, ..self }.needs(Fact::Right(topic), exactly(true))
    }
}

/// Codes that say that a request has had no effect.
pub(super) const REFUSALS: [i32; 5] = [
    response::NO_PERMISSION,
    response::TOPIC_NOT_EXIST,
    response::SUBSCRIPTION_GROUP_NOT_EXIST,
    response::INVALID_PARAMETER,
    response::MESSAGE_ILLEGAL,
];
