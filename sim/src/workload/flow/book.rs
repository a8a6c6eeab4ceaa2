//! What a flow's clients did and saw, and the checkers of that.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::checkers::Violation;
use crate::history::Message;
use crate::scenarios::Verdict;

/// Requests without a response are exempt.
pub(crate) const STORED: &str = "a topic holds what was sent, committed and not recalled, once";
/// A key may move to another queue once its topic is resized, or with several replica groups from the first fault on.
pub(crate) const KEYED: &str = "a key keeps its queue and its order";
/// Exempt: a timed message that waited under a master which had started with its clock days ahead.
pub(crate) const DELIVERED: &str = "a group gets only what is due and matches";
/// The lag may be too high until the end.
pub(crate) const TRUE_LAG: &str = "the lag counts every message that is owed";

/// Broker, queue and offset.
pub(super) type Place = (usize, u32, u64);

/// Whether a message has to be in its topic in the end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Fate {
    /// Its send or its recall got no clear response, or its transaction is undecided.
    #[default]
    Open,
    Owed,
    /// Rolled back or recalled.
    Withdrawn,
}

/// The life of a message.
#[derive(Clone, Debug, Default)]
pub(super) struct Life {
    pub fate: Fate,
    pub sent_at: Duration,
    pub is_filtered_out: bool,
    pub key: Option<u64>,
    /// What the acknowledgement named.
    pub offset: Option<u64>,
    /// Its delivery time, or when its transaction was decided.
    pub not_before: Duration,
    pub was_checked: bool,
    /// From when on it was in its queue for certain.
    pub queued_at: Option<Duration>,
    pub delivered_at: Option<Duration>,
    /// When a consumer first began to acknowledge it, commit it or hand it back.
    pub finishing_at: Option<Duration>,
    pub is_consumed: bool,
    /// From the request of its recall to the acknowledgement.
    pub recalled: Option<Range<Duration>>,
    /// An allowed loss took the record of its send.
    pub may_be_gone: bool,
    /// After an allowed loss, its pulling consumer may be beyond it.
    pub may_be_passed: bool,
}

impl Life {
    /// Whether its group has yet to consume it, if it is in its topic and no dead letter.
    pub fn is_awaited(&self) -> bool {
        !(self.is_filtered_out || self.is_consumed || self.may_be_passed)
    }
}

/// The lag that the brokers told between two moments.
pub(super) struct Lag {
    pub asked: Duration,
    pub answered: Duration,
    pub messages: i64,
}

#[derive(Default)]
pub(super) struct Book {
    pub lives: BTreeMap<Message, Life>,
    pub lags: Vec<Lag>,
    /// The topic and the dead letters, as last read.
    pub stored: BTreeMap<Place, Message>,
    pub dead: BTreeMap<Place, Message>,
    /// At which broker and when a master may have taken waiting messages for due.
    pub wrong_clocks: Vec<(usize, Range<Duration>)>,
}

impl Book {
    pub fn life(&mut self, message: Message) -> &mut Life {
        self.lives.entry(message).or_default()
    }

    /// A message that the group is owed, and that is neither consumed nor a dead letter.
    pub fn unfinished(&self) -> Option<Message> {
        let is_unfinished = |(message, life): &(&Message, &Life)| {
            let is_stored = self.stored.values().any(|stored| stored == *message);
            let is_done = !life.is_awaited() || self.is_dead(**message);
            let is_owed = !life.may_be_gone && (life.fate == Fate::Owed || life.delivered_at.is_some());
            if is_stored {
                !is_done
            } else {
                is_owed
            }
        };
        self.lives.iter().find(is_unfinished).map(|(message, _)| *message)
    }

    /// The topic's list of queues has not changed before `keys_stay_until`.
    pub fn judge(&self, keys_stay_until: Duration) -> Verdict {
        self.lives.iter().try_for_each(|(message, life)| self.judge_life(*message, life))?;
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

    fn judge_life(&self, message: Message, life: &Life) -> Verdict {
        let (checker, finding) = match (&self.places_of(message)[..], life.fate, life.delivered_at) {
            ([], ..) if life.may_be_gone => return Ok(()),
            ([], Fate::Owed, _) => (STORED, "is owed, and is not in its topic".to_owned()),
            ([], _, Some(_)) => (STORED, "was delivered, and is not in its topic".to_owned()),
            ([_, ..], Fate::Withdrawn, _) => (STORED, "was rolled back or recalled, and is in its topic".to_owned()),
            (places @ [_, _, ..], ..) => (STORED, format!("is stored at {places:?} (broker, queue, offset)")),
            ([(.., offset)], ..) if life.offset.is_some_and(|told| told != *offset) => {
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

    /// Numbers grow in the order of the sends.
    fn keys_keep_their_order(&self, keys_stay_until: Duration) -> Verdict {
        let mut last = BTreeMap::new();
        let mut keys = BTreeSet::new();
        for ((broker, queue, _), message) in &self.stored {
            let Some(Life { key: Some(key), fate: Fate::Owed, queued_at, .. }) = self.lives.get(message) else {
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

    /// Nobody sees when a message becomes a dead letter, so those do not count.
    fn is_true(&self, lag: &Lag) -> Verdict {
        let is_owed = |(message, life): &(&Message, &Life)| {
            life.queued_at.is_some_and(|at| at < lag.asked)
                && life.finishing_at.is_none_or(|at| at > lag.answered)
                && !life.is_filtered_out
                && !life.may_be_passed
                && !self.is_dead(**message)
        };
        let owed: Vec<&Message> = self.lives.iter().filter(is_owed).map(|(message, _)| message).collect();
        match lag.messages < owed.len() as i64 {
            true => Err(Violation::new(
                TRUE_LAG,
                format!("it is {} at {:.3?}, and {owed:?} are owed", lag.messages, lag.asked),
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

    /// Messages 0 and 1 of one key were queued at 1 s and consumed at 3 s. Then comes the `change`.
    fn book(change: Change) -> Book {
        let mut book = Book::default();
        for message in [0, 1] {
            let queued_at = Some(SECOND);
            let at = Some(3 * SECOND);
            let life = Life { fate: Fate::Owed, key: Some(7), queued_at, is_consumed: true, ..Life::default() };
            book.lives.insert(message, Life { delivered_at: at, finishing_at: at, ..life });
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
            (|book| book.life(2).fate = Fate::Owed, Some(STORED)),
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
