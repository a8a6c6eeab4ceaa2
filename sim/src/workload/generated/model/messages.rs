//! The model's rules for the content of queues. A message *may* be in its queue from its send request on, and *must* be
//! there from its acknowledgement on, until its topic is deleted.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::{Call, Fact, Model, Name, Outcome, exactly};
use crate::checkers::Violation;
use crate::history::Message;
use crate::world::Verdict;

/// The name of the checker for messages that must not be in a queue.
pub(crate) const SHOWN: &str = "a queue shows only what was sent to it, is due, and was not taken back or deleted";
/// The name of the checker for lost or moved messages. A delayed or timed message must be there [`LATE`] after its due
/// time, or after the last fault.
pub(crate) const KEPT: &str = "a queue shows all that was acknowledged, each at its one offset";

pub(crate) const TOLD: &str = "what `message explain` and the lag say does not contradict what has happened";

/// How late a delayed or timed message may be. The timer has a resolution of a second, and retries a refused delivery
/// after a pause.
const LATE: Duration = Duration::from_secs(6);
/// Two machines' clocks differ by this much at most.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);

/// The tag of a message, which is derived from its number.
pub(in super::super) fn tag_of(message: Message) -> &'static str {
    ["red", "green", "blue"][message as usize % 3]
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub broker: usize,
    pub queue: u32,
    pub offset: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    Plain,
    /// A message whose producer retries after a failure, so that it may be stored more than once.
    Retried,
    /// A message with a delay level of this duration.
    Delayed(Duration),
    /// A timed message that is due after this duration.
    Timed(Duration),
    /// A half message, which is invisible until its transaction is committed.
    Half,
}

/// The model's record of a message that was sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sent {
    pub call: usize,
    pub kind: Kind,
    /// The index of the broker that the message was sent to. `None` if the client library or a gRPC server chose it,
    /// and it is not known yet.
    pub broker: Option<usize>,
    pub queue: Option<u32>,
    /// The queues and offsets at which responses have shown the message.
    pub places: Vec<Place>,
    /// The message's position in the commit log, if a remoting acknowledgement gave it.
    pub position: Option<u64>,
    pub acknowledged_offset: u64,
    /// The recall handle of a timed message, or the transaction id of a half message sent over gRPC.
    pub handle: String,
}

/// The response to a pull.
pub(crate) struct Pulled {
    pub queue: u32,
    /// The range of offsets that the pull covered. It ends at `u64::MAX` if the broker reported the end of the queue.
    pub passed: std::ops::Range<u64>,
    pub tag: Option<&'static str>,
    pub messages: Vec<(u64, Message)>,
}

impl Model {
    /// The messages that were sent to the named topic, at any broker.
    pub fn sent_to(&self, topic: &'static str) -> impl Iterator<Item = (Message, &Sent)> {
        self.messages.range((topic, 0)..=(topic, Message::MAX)).map(|((_, number), sent)| (*number, sent))
    }

    /// Returns the reason why `read` must not show a message, or `None` if it may.
    pub fn objection(&self, topic: Name, number: Message, sent: &Sent, read: &Call) -> Option<&'static str> {
        let stored_by = match self.stored_by(topic, number, sent, read) {
            Ok(time) => time,
            Err(why) => return Some(why),
        };
        self.has_changed(&Fact::Deletion(topic), stored_by, read).then_some("its topic was deleted since")
    }

    /// The time by which a message's send or commit has ended, or else why it can have no offset at the time of `read`.
    fn stored_by(&self, topic: Name, number: Message, sent: &Sent, read: &Call) -> Result<Duration, &'static str> {
        let send = &self.calls[sent.call];
        match sent.kind {
            _ if send.outcome == Outcome::Refused => return Err("its send was refused"),
            _ if sent.broker.is_some_and(|broker| broker != topic.broker) => return Err("it is another broker's"),
            Kind::Plain | Kind::Retried => {}
            Kind::Delayed(wait) | Kind::Timed(wait) if read.responded_at + CLOCKS_DIFFER < send.requested_at + wait => {
                return Err("it is not due");
            }
            Kind::Delayed(_) | Kind::Timed(_) => {
                if self.writers(&Fact::Recall(number)).any(|(call, _)| call.outcome == Outcome::Done) {
                    return Err("it was recalled");
                }
            }
            Kind::Half if self.decisions(number, false).any(|call| call.outcome == Outcome::Done) => {
                return Err("it was rolled back");
            }
            Kind::Half => {
                return self.decisions(number, true).map(|call| call.ended).max().ok_or("nobody has committed it");
            }
        }
        Ok(send.ended)
    }

    /// Whether `read` has to show a message, at one of the brokers that it may have gone to.
    pub fn must_show(&self, topic: Name, number: Message, sent: &Sent, read: &Call) -> bool {
        let send = &self.calls[sent.call];
        // A new master serves the messages that it inherited only once enough replicas have acknowledged them to it. So
        // a message must be visible only at the master that stored it, or after the cluster has recovered.
        let is_visible = |stored: &Call| {
            let is_confirmed = read.calm_since.is_some() || stored.master == read.master;
            stored.outcome == Outcome::Done && stored.responded_at < read.shows_from() && is_confirmed
        };
        let has_come = match sent.kind {
            Kind::Plain | Kind::Retried => is_visible(send),
            Kind::Half => self.decisions(number, true).any(is_visible),
            Kind::Delayed(wait) | Kind::Timed(wait) => {
                let is_recalled = self.writers(&Fact::Recall(number)).next().is_some();
                let is_overdue = |calm: Duration| calm.max(send.responded_at + wait) + LATE < read.shows_from();
                is_visible(send) && !is_recalled && read.calm_since.is_some_and(is_overdue)
            }
        };
        let is_here = sent.broker.is_none_or(|broker| broker == topic.broker);
        let is_kept = !self.losses.took(topic.name, number);
        has_come && is_here && is_kept && !self.may_change(&Fact::Deletion(topic), send.requested_at, read.responded_at)
    }

    /// The messages that `read` has to show of a topic at its broker.
    pub fn required<'a>(&'a self, topic: Name, read: &'a Call) -> impl Iterator<Item = (Message, &'a Sent)> {
        let at_this_broker = self.sent_to(topic.name).filter(move |(_, sent)| sent.broker == Some(topic.broker));
        at_this_broker.filter(move |(number, sent)| self.must_show(topic, *number, sent, read))
    }

    /// The time by which all delayed and timed messages so far must be in their queues, if the cluster has had no fault
    /// since `calm`.
    pub fn all_due_at(&self, calm: Duration) -> Duration {
        let due = |sent: &Sent| match (sent.kind, &self.calls[sent.call]) {
            (Kind::Delayed(wait) | Kind::Timed(wait), send) if send.outcome == Outcome::Done => {
                Some(calm.max(send.responded_at + wait) + LATE)
            }
            _ => None,
        };
        self.messages.values().filter_map(due).max().unwrap_or_default()
    }

    /// The range of end offsets that `read` may return for a queue.
    pub fn ends(&self, topic: Name, queue: u32, read: &Call) -> RangeInclusive<u64> {
        let places = self.required(topic, read).flat_map(|(_, sent)| &sent.places);
        let known = places.filter(|place| place.queue == queue && place.broker == topic.broker);
        let least = known.map(|place| place.offset + 1).max().unwrap_or(0);
        least..=self.most_stored(topic, queue, read, Duration::MAX)
    }

    /// The highest offset at which a queue can begin: a topic that is created again continues at its old ends.
    pub fn origin_max(&self, topic: Name, queue: u32, read: &Call) -> u64 {
        let deletions = self.writers(&Fact::Deletion(topic)).filter(|(call, _)| call.requested_at <= read.responded_at);
        deletions.map(|(call, _)| call.ended).max().map_or(0, |ended| self.most_stored(topic, queue, read, ended))
    }

    /// The most offsets of a queue that the messages sent by the time `until` can have taken.
    fn most_stored(&self, topic: Name, queue: u32, read: &Call, until: Duration) -> u64 {
        let may_be_stored = |(number, sent): &(Message, &Sent)| {
            sent.queue.is_none_or(|own| own == queue)
                && self.calls[sent.call].requested_at <= until
                && self.stored_by(topic, *number, sent, read).is_ok()
        };
        let copies = |(_, sent): (Message, &Sent)| if sent.kind == Kind::Retried { i64::MAX as u64 } else { 1 };
        self.sent_to(topic.name).filter(may_be_stored).map(copies).fold(0, u64::saturating_add).min(i64::MAX as u64)
    }

    /// Checks the offset that a response gave for a queue's first message.
    pub fn saw_origin(&self, read: &Call, topic: Name, queue: u32, origin: u64) -> Verdict {
        let kept = self.required(topic, read).flat_map(|(_, sent)| &sent.places);
        let kept = kept.filter(|place| place.queue == queue && place.broker == topic.broker).map(|place| place.offset);
        let most = kept.fold(self.origin_max(topic, queue, read), u64::min);
        match origin <= most {
            true => Ok(()),
            false => Err(Violation::new(KEPT, format!("queue {queue} of {topic:?} begins at {origin}, above {most}"))),
        }
    }

    /// Checks the end offset that a response gave for a queue.
    pub fn saw_end(&self, read: &Call, topic: Name, queue: u32, end: u64) -> Verdict {
        let ends = self.ends(topic, queue, read);
        let finding = format!("queue {queue} of {topic:?} ends at {end}");
        match end {
            _ if end < *ends.start() => Err(Violation::new(KEPT, format!("{finding}, below {}", ends.start()))),
            _ if end > *ends.end() => Err(Violation::new(SHOWN, format!("{finding}, above {}", ends.end()))),
            _ => Ok(()),
        }
    }

    /// Checks and records that a response showed or acknowledged a message at `place`.
    pub fn saw_message(&mut self, read: &Call, topic: &'static str, number: Message, place: Place) -> Verdict {
        let at = Name { broker: place.broker, name: topic };
        let seen = format!("#{number} is at offset {} of queue {} of {at:?}", place.offset, place.queue);
        let object = |checker, why: &str| Err(Violation::new(checker, format!("{seen}, but {why}")));
        let Some(sent) = self.messages.get(&(topic, number)) else { return object(SHOWN, "nobody sent it there") };
        if let Some(why) = self.objection(at, number, sent, read) {
            return object(SHOWN, why);
        }
        if sent.places.contains(&place) || self.losses.took(topic, number) {
            return Ok(());
        }
        if sent.queue.is_some_and(|queue| queue != place.queue) {
            return object(SHOWN, "it was sent to another queue");
        }
        if let Some(other) = sent.places.first().filter(|_| sent.kind != Kind::Retried) {
            return object(KEPT, &format!("it was at {other:?} before"));
        }
        let send = self.calls[sent.call];
        for (rival, theirs) in self.sent_to(topic) {
            let Some(other) = theirs.places.iter().find(|it| (it.broker, it.queue) == (place.broker, place.queue))
            else {
                continue;
            };
            let earlier = &self.calls[theirs.call];
            if self.may_change(&Fact::Deletion(at), send.requested_at.min(earlier.requested_at), read.responded_at) {
                continue;
            }
            let are_plain = sent.kind == Kind::Plain && theirs.kind == Kind::Plain;
            if other.offset == place.offset {
                return object(KEPT, &format!("so is #{rival}"));
            } else if are_plain && other.offset > place.offset && earlier.ended < send.requested_at {
                return object(KEPT, &format!("#{rival} was stored before it, at offset {}", other.offset));
            }
        }
        // Offsets have no gaps. So the offset must be below the largest number of messages that the queue can have held.
        let since_sent = Call { requested_at: send.requested_at, master: send.master.or(read.master), ..*read };
        let most = self.most_stored(at, place.queue, &since_sent, Duration::MAX);
        if place.offset >= most {
            return object(SHOWN, &format!("that queue has {most} messages at most"));
        }
        let may_repeat = sent.kind == Kind::Retried;
        let sent = self.messages.get_mut(&(topic, number)).expect("it was found above");
        sent.places.push(place);
        sent.broker = sent.broker.or((!may_repeat).then_some(place.broker));
        Ok(())
    }

    /// Checks a pull's response. The model must allow each returned message at its offset, and each must match the
    /// pull's tag. No matching message that has to be in the pulled range may be missing.
    pub fn saw_pull(&mut self, read: &Call, topic: Name, pulled: &Pulled) -> Verdict {
        let Pulled { queue, passed, tag, messages } = pulled;
        let matches = |number: Message| tag.is_none_or(|tag| tag == tag_of(number));
        for &(offset, number) in messages {
            self.saw_message(read, topic.name, number, Place { broker: topic.broker, queue: *queue, offset })?;
            if !matches(number) || !passed.contains(&offset) {
                let finding = format!("a pull of {passed:?} for the tag {tag:?} has #{number} at offset {offset}");
                return Err(Violation::new(SHOWN, finding));
            }
        }
        for (number, sent) in self.required(topic, read).filter(|(number, _)| matches(*number)) {
            let is_passed =
                |it: &&Place| it.broker == topic.broker && it.queue == *queue && passed.contains(&it.offset);
            if let Some(Place { offset, .. }) = sent.places.iter().find(is_passed)
                && !messages.contains(&(*offset, number))
            {
                let finding = format!("a pull of queue {queue} of {topic:?} lacks #{number} at offset {offset}");
                return Err(Violation::new(KEPT, finding));
            }
        }
        Ok(())
    }

    /// Checks a `state` that `metaq message explain` reported for a message, for any state but "stored".
    pub fn saw_state(&self, read: &Call, topic: Name, number: Message, sent: &Sent, state: &str) -> Verdict {
        let has_decision = |commits| self.decisions(number, commits).next().is_some();
        let is_over = |call: &Call| call.outcome == Outcome::Done && call.responded_at < read.shows_from();
        let is_recalled = self.writers(&Fact::Recall(number)).next().is_some();
        let is_possible = match (state, sent.kind) {
            _ if read.calm_since.is_some() && self.must_show(topic, number, sent, read) => false,
            ("waiting", Kind::Delayed(wait) | Kind::Timed(wait)) => {
                read.requested_at < self.calls[sent.call].responded_at + wait + LATE
            }
            ("due", Kind::Delayed(wait) | Kind::Timed(wait)) => {
                read.responded_at + CLOCKS_DIFFER >= self.calls[sent.call].requested_at + wait
            }
            ("recalled", Kind::Timed(_)) => is_recalled,
            ("rolledBack", Kind::Half) => has_decision(false),
            ("openTransaction", Kind::Half) => read.calm_since.is_none() || !self.decisions(number, false).any(is_over),
            ("givenUp", Kind::Half) => true,
            _ => false,
        };
        match is_possible {
            true => Ok(()),
            false => Err(Violation::new(
                TOLD,
                format!("#{number} of {topic:?}, sent as {:?}, is said to be {state}", sent.kind),
            )),
        }
    }

    /// Checks, after a commit or rollback was acknowledged, that it does not contradict an earlier outcome. The first
    /// one is final (INV-TXN-1).
    pub fn saw_decision(&self, number: Message) -> Verdict {
        let is_done = |commits| self.decisions(number, commits).any(|call| call.outcome == Outcome::Done);
        let was_seen = self.messages.iter().any(|((_, it), sent)| *it == number && !sent.places.is_empty());
        match is_done(false) && (is_done(true) || was_seen) {
            true => Err(Violation::new(SHOWN, format!("#{number} was both committed and rolled back"))),
            false => Ok(()),
        }
    }

    pub fn decisions(&self, number: Message, commits: bool) -> impl Iterator<Item = &Call> {
        let all = self.writers(&Fact::Decision(number)).filter(move |(_, value)| **value == exactly(commits));
        all.map(|(call, _)| call)
    }
}
