//! The [`Book`]: a record of what the clients of a flow (a simulated application) sent and received, and the checks
//! that run on it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::checkers::Violation;
use crate::history::Message;
use crate::world::Verdict;

/// The name of the checker of a topic's final content. A message whose request got no response may be stored or not.
pub(crate) const STORED: &str = "a topic holds what was sent, committed and not recalled, once";
/// The name of the checker of message keys. A key may move to another queue once its topic is resized, or, with several
/// replica groups, from the first fault on.
pub(crate) const KEYED: &str = "a key keeps its queue and its order";
/// The name of the checker that a group gets no message before it is due, and none that its filter excludes. A timed
/// message may come early if it was pending at a master that had started with its clock days ahead.
pub(crate) const DELIVERED: &str = "a group gets only what is due and matches";
/// The name of the checker of the reported consumer lag. A lag that is too high is allowed until the end of the run.
pub(crate) const TRUE_LAG: &str = "the lag counts every message that is owed";

/// The location of a message: the broker's index, the queue id and the offset.
pub(super) type Place = (usize, u32, u64);

/// Whether a message has to be in its topic in the end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Fate {
    /// The message may be in the topic or not: its send or recall got no clear response, or its transaction is
    /// undecided.
    #[default]
    Open,
    Required,
    /// The message must not be in the topic, because it was rolled back or recalled.
    Withdrawn,
}

/// Everything that a flow's clients know about one message.
#[derive(Clone, Debug, Default)]
pub(super) struct MessageState {
    pub fate: Fate,
    pub sent_at: Duration,
    pub is_filtered_out: bool,
    pub key: Option<u64>,
    /// The queue offset in the acknowledgement of the send.
    pub offset: Option<u64>,
    /// The earliest time at which the message may be delivered: its due time, or when its transaction was decided.
    pub not_before: Duration,
    pub was_checked: bool,
    /// The time from which the message was certainly in its queue.
    pub queued_at: Option<Duration>,
    pub delivered_at: Option<Duration>,
    /// When a consumer first began to acknowledge the message, commit past it, or send it back for a retry.
    pub finishing_at: Option<Duration>,
    pub is_consumed: bool,
    /// If the message was recalled: the time from the recall request to its acknowledgement.
    pub recalled: Option<Range<Duration>>,
    /// Whether the log record of the send was lost in a way that the configuration permits.
    pub may_be_gone: bool,
    /// Whether a pull consumer sent the message back, and its retry was lost in a way that the configuration permits.
    pub has_lost_retry: bool,
}

impl MessageState {
    /// Whether the group still has to consume the message, provided that it is in the topic and is not a dead letter.
    pub fn is_awaited(&self) -> bool {
        !(self.is_filtered_out || self.is_consumed || self.has_lost_retry)
    }
}

/// The consumer lag that the brokers reported, with the times of the first request and the last response.
pub(super) struct Lag {
    pub asked: Duration,
    pub answered: Duration,
    pub messages: i64,
}

#[derive(Default)]
pub(super) struct Book {
    pub messages_sent: BTreeMap<Message, MessageState>,
    pub lags: Vec<Lag>,
    /// The messages in the topic, as last read. `dead` has those in the dead-letter queue.
    pub stored: BTreeMap<Place, Message>,
    pub dead: BTreeMap<Place, Message>,
    /// The periods, by broker index, in which a master's clock was far ahead, so that it may have delivered timed
    /// messages early.
    pub wrong_clocks: Vec<(usize, Range<Duration>)>,
}

impl Book {
    pub fn life(&mut self, message: Message) -> &mut MessageState {
        self.messages_sent.entry(message).or_default()
    }

    /// Returns a message that is still outstanding: missing from the topic although it must be there, or stored but
    /// neither consumed nor dead-lettered.
    pub fn unfinished(&self) -> Option<Message> {
        let is_unfinished = |(message, life): &(&Message, &MessageState)| {
            let is_stored = self.stored.values().any(|stored| stored == *message);
            let is_done = !life.is_awaited() || self.is_dead(**message);
            let is_required = !life.may_be_gone && (life.fate == Fate::Required || life.delivered_at.is_some());
            if is_stored { !is_done } else { is_required }
        };
        self.messages_sent.iter().find(is_unfinished).map(|(message, _)| *message)
    }

    /// Checks every message, the order per key, and every reported lag. Before `keys_stay_until` the topic's queues did
    /// not change, so no key may have moved to another queue.
    pub fn judge(&self, keys_stay_until: Duration) -> Verdict {
        self.messages_sent.iter().try_for_each(|(message, life)| self.judge_life(*message, life))?;
        self.keys_keep_their_order(keys_stay_until)?;
        self.lags.iter().try_for_each(|lag| self.is_true(lag))
    }

    fn is_dead(&self, message: Message) -> bool {
        self.dead.values().any(|dead| *dead == message)
    }

    fn had_wrong_clock(&self, broker: usize, from: Duration, to: Duration) -> bool {
        self.wrong_clocks.iter().any(|(wrong, term)| *wrong == broker && term.start <= to && from <= term.end)
    }

    fn places_of(&self, message: Message) -> Vec<Place> {
        self.stored.iter().filter(|(_, stored)| **stored == message).map(|(place, _)| *place).collect()
    }

    fn judge_life(&self, message: Message, life: &MessageState) -> Verdict {
        let (checker, finding) = match (&self.places_of(message)[..], life.fate, life.delivered_at) {
            ([], ..) if life.may_be_gone => return Ok(()),
            ([], Fate::Required, _) => (STORED, "is owed, and is not in its topic".to_owned()),
            ([], _, Some(_)) => (STORED, "was delivered, and is not in its topic".to_owned()),
            ([_, ..], Fate::Withdrawn, _) => (STORED, "was rolled back or recalled, and is in its topic".to_owned()),
            (places @ [_, _, ..], ..) => (STORED, format!("is stored at {places:?} (broker, queue, offset)")),
            ([(.., offset)], ..) if life.offset.is_some_and(|acknowledged| acknowledged != *offset) => {
                (STORED, format!("lies at offset {offset}, and was acknowledged at another"))
            }
            ([(broker, ..)], _, Some(at))
                if at < life.not_before && !self.had_wrong_clock(*broker, life.sent_at, at) =>
            {
                (DELIVERED, format!("came at {at:.3?}, before {:.3?}", life.not_before))
            }
            (.., Some(_)) if life.is_filtered_out => (DELIVERED, "came, and does not match".to_owned()),
            _ => return Ok(()),
        };
        Err(Violation::new(checker, format!("{message} {finding}")))
    }

    /// Checks that each key's messages are stored in send order, which is the order of their numbers, and in one queue
    /// until `keys_stay_until`.
    fn keys_keep_their_order(&self, keys_stay_until: Duration) -> Verdict {
        let mut last = BTreeMap::new();
        let mut keys = BTreeSet::new();
        for ((broker, queue, _), message) in &self.stored {
            let Some(MessageState { key: Some(key), fate: Fate::Required, queued_at, .. }) =
                self.messages_sent.get(message)
            else {
                continue;
            };
            let stays = queued_at.is_some_and(|at| at < keys_stay_until);
            let finding = match last.insert((broker, queue, key), message) {
                Some(before) if before > message => format!("{message} lies behind {before}"),
                None if stays && !keys.insert(key) => format!("{message} is in a second queue of its key"),
                _ => continue,
            };
            return Err(Violation::new(KEYED, finding));
        }
        Ok(())
    }

    /// Checks that the reported lag is at least the number of messages that were certainly unconsumed. Dead letters are
    /// left out, because no client sees when a message is dead-lettered.
    fn is_true(&self, lag: &Lag) -> Verdict {
        let is_required = |(message, life): &(&Message, &MessageState)| {
            life.queued_at.is_some_and(|at| at < lag.asked)
                && life.finishing_at.is_none_or(|at| at > lag.answered)
                && !life.is_filtered_out
                && !life.has_lost_retry
                && !self.is_dead(**message)
        };
        let required: Vec<&Message> =
            self.messages_sent.iter().filter(is_required).map(|(message, _)| message).collect();
        match lag.messages < required.len() as i64 {
            true => Err(Violation::new(
                TRUE_LAG,
                format!("it is {} at {:.3?}, and {required:?} are owed", lag.messages, lag.asked),
            )),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Change = fn(&mut Book);

    const SECOND: Duration = Duration::from_secs(1);

    /// Builds a book in which messages 0 and 1 of one key were queued at 1 s and consumed at 3 s, then applies `change`
    /// to it.
    fn book(change: Change) -> Book {
        let mut book = Book::default();
        for message in [0, 1] {
            let queued_at = Some(SECOND);
            let at = Some(3 * SECOND);
            let life = MessageState {
                fate: Fate::Required,
                key: Some(7),
                queued_at,
                is_consumed: true,
                ..MessageState::default()
            };
            book.messages_sent.insert(message, MessageState { delivered_at: at, finishing_at: at, ..life });
            book.stored.insert((0, 0, message), message);
        }
        book.lags.push(Lag { asked: 2 * SECOND, answered: 2 * SECOND, messages: 2 });
        change(&mut book);
        book
    }

    #[test]
    fn each_broken_promise_has_its_checker() {
        let cases: &[(Change, Option<&str>)] = &[
            (|_| {}, None),
            (|book| book.life(2).fate = Fate::Open, None),
            (|book| book.life(2).fate = Fate::Withdrawn, None),
            (|book| book.lags[0].messages = 3, None),
            (|book| (book.lags[0].messages, book.lags[0].answered) = (0, 4 * SECOND), None),
            (|book| book.life(2).fate = Fate::Required, Some(STORED)),
            (|book| book.life(2).delivered_at = Some(SECOND), Some(STORED)),
            (|book| book.life(1).fate = Fate::Withdrawn, Some(STORED)),
            (|book| book.life(1).offset = Some(0), Some(STORED)),
            (|book| book.stored.extend([((1, 0, 0), 1)]), Some(STORED)),
            (|book| book.life(1).not_before = 4 * SECOND, Some(DELIVERED)),
            (|book| book.life(1).is_filtered_out = true, Some(DELIVERED)),
            (|book| book.stored = [((0, 0, 0), 1), ((0, 0, 1), 0)].into(), Some(KEYED)),
            (|book| book.stored = [((0, 0, 0), 0), ((0, 1, 0), 1)].into(), Some(KEYED)),
            (|book| book.lags[0].messages = 1, Some(TRUE_LAG)),
        ];
        for (index, (change, checker)) in cases.iter().enumerate() {
            assert_eq!(
                book(*change).judge(Duration::MAX).err().map(|violation| violation.checker),
                *checker,
                "case {index}"
            );
        }
    }

    #[test]
    fn a_wrong_clock_excuses_only_the_messages_that_waited_under_it() {
        // Sent to broker 0 at 2 s, delivered at 3 s, due at 9 s.
        let verdict = |broker, from_ms, to_ms| {
            let mut early = book(|book| (book.life(1).sent_at, book.life(1).not_before) = (2 * SECOND, 9 * SECOND));
            early.wrong_clocks.push((broker, Duration::from_millis(from_ms)..Duration::from_millis(to_ms)));
            early.judge(Duration::MAX).err().map(|violation| violation.checker)
        };
        assert_eq!(verdict(0, 1_000, 2_500), None);
        assert_eq!(verdict(0, 2_500, 8_000), None);
        assert_eq!(verdict(0, 1_000, 1_900), Some(DELIVERED));
        assert_eq!(verdict(0, 3_100, 8_000), Some(DELIVERED));
        assert_eq!(verdict(1, 1_000, 8_000), Some(DELIVERED));
    }

    #[test]
    fn a_key_moves_only_after_its_queues_may_have_changed() {
        let moved = book(|book| book.stored = [((0, 0, 0), 0), ((1, 0, 0), 1)].into());
        assert_eq!([SECOND / 2, 2 * SECOND].map(|until| moved.judge(until).is_ok()), [true, false]);
    }

    #[test]
    fn a_message_is_finished_once_it_is_consumed_or_dead() {
        assert_eq!(book(|_| {}).unfinished(), None);
        let mut open = book(|book| (book.life(1).is_consumed, book.life(1).fate) = (false, Fate::Open));
        assert_eq!(open.unfinished(), Some(1));
        open.dead.insert((0, 0, 0), 1);
        assert_eq!(open.unfinished(), None);
    }
}
