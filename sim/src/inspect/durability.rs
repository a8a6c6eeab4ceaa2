//! Compares the responses that clients got with the [ledgers](crate::ledger) of the brokers' disk writes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metaq::proto::message::names::{dlq_topic, retry_topic};
use metaq::proto::message::properties::{REAL_TOPIC, TIMER_DEL_UNIQKEY, UNIQ_KEY};
use metaq::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC, is_system_topic};

use crate::checkers::Violation;
use crate::history::{Event, Message, Timed};
use crate::ledger::Record;
use crate::world::Verdict;

/// The checker of the SYNC_FLUSH guarantee. With slaves, a durable copy at any member is enough.
/// INV-LOG-1.
pub(crate) const DURABLE_FIRST: &str = "nothing is acknowledged or consumed before it is durable";
/// The checker that a topic's configuration is saved before its first message is acknowledged. Otherwise a crash could
/// lose the topic, and leave the message unreadable. The checker knows only the first save of each topic name on any
/// machine, so a scenario must not delete a topic while its first send is unanswered. Exempt: system topics, and a
/// store that runs without a broker, which saves no topics.
const TOPIC_FIRST: &str = "nothing is acknowledged before its topic is saved";

/// Commit log records by message number. A recall's record is listed under the message that it recalls.
pub(crate) struct Records<'a>(BTreeMap<Message, Vec<&'a Record>>);

impl<'a> Records<'a> {
    pub fn new(all: impl Iterator<Item = &'a Record>) -> Records<'a> {
        let mut records = BTreeMap::<_, Vec<_>>::new();
        let mut timed = BTreeMap::new();
        for record in all {
            let mut message = record.message;
            if let Some(key) = (record.topic == TIMER_TOPIC).then(|| record.property(UNIQ_KEY)).flatten() {
                message = if is_recall(record) { *timed.get(key).unwrap_or(&0) } else { message };
                timed.insert(key, message);
            }
            records.entry(message).or_default().push(record);
        }
        Records(records)
    }

    /// The log records that a client's event refers to, such as the record of an acknowledged send.
    fn behind(&self, event: &Event) -> Vec<&'a Record> {
        let about = |message: &Message, fits: &dyn Fn(&Record) -> bool| {
            self.0.get(message).into_iter().flatten().copied().filter(|record| fits(record)).collect()
        };
        match event {
            Event::Acknowledged(message, (queue, offset)) | Event::Consumed(_, message, (queue, offset)) => {
                about(message, &|record| {
                    (record.offset, record.queue_id, &*record.topic) == (*offset, queue.id, &*queue.topic)
                })
            }
            Event::Scheduled(message, _) | Event::TimedFor(message, _) => {
                about(message, &|record| record.waits() && record.origin.is_none() && !is_recall(record))
            }
            Event::Recalled(message) => about(message, &is_recall),
            Event::HandedBack(_, message) => about(message, &|record| record.topic == SCHEDULE_TOPIC),
            _ => Vec::new(),
        }
    }

    /// The topic of the message that this event acknowledges; `None` if the event is no acknowledgement or has no
    /// record.
    fn promised_topic(&self, (at, event): &Timed) -> Option<&'a str> {
        let copies = |message: &Message, topic: String| -> Vec<&'a Record> {
            self.0.get(message).into_iter().flatten().copied().filter(|record| real_topic(record) == topic).collect()
        };
        let records = match event {
            Event::Acknowledged(..) | Event::Scheduled(..) | Event::TimedFor(..) => self.behind(event),
            Event::HandedBack(group, message) => copies(message, retry_topic(group)),
            Event::GivenUp(group, message) => copies(message, dlq_topic(group)),
            _ => return None,
        };
        records.into_iter().find(|record| record.written_at <= *at).map(real_topic)
    }
}

/// The topic in which consumers get a record's message, now or after its delay.
fn real_topic(record: &Record) -> &str {
    if record.waits() { record.property(REAL_TOPIC).unwrap_or(&record.topic) } else { &record.topic }
}

fn is_recall(record: &Record) -> bool {
    record.property(TIMER_DEL_UNIQKEY).is_some()
}

/// Checks that a record is durable before it is acknowledged or consumed, as SYNC_FLUSH requires.
pub(crate) fn durable_first(history: &[Timed], records: &Records<'_>) -> Verdict {
    for (at, event) in history {
        let behind = records.behind(event);
        let is_durable = behind.iter().any(|record| record.durable_at.is_some_and(|durable| durable <= *at));
        if let Some(record) = behind.first().filter(|_| !is_durable) {
            let durable = record.durable_at.map_or("never".to_owned(), |at| format!("at {at:.6?}"));
            let event = event.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
            return Err(Violation::new(
                DURABLE_FIRST,
                format!("`{event}` at {at:.6?}; {record} became durable {durable}"),
            ));
        }
    }
    Ok(())
}

/// Checks that no message is acknowledged before its topic is saved. `saved` has, for each broker, the time of each
/// topic's first save.
pub(super) fn topics_first(history: &[Timed], records: &Records<'_>, saved: &[&BTreeMap<String, Duration>]) -> Verdict {
    if saved.is_empty() {
        return Ok(());
    }
    for timed @ (at, event) in history {
        let Some(topic) = records.promised_topic(timed).filter(|topic| !is_system_topic(topic)) else { continue };
        let saved_at = saved.iter().filter_map(|topics| topics.get(topic)).min();
        if saved_at.is_none_or(|saved_at| saved_at > at) {
            let saved = saved_at.map_or("never".to_owned(), |at| format!("at {at:.6?}"));
            let event = event.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
            return Err(Violation::new(TOPIC_FIRST, format!("`{event}` at {at:.6?}; {topic} was saved {saved}")));
        }
    }
    Ok(())
}

/// The records that ASYNC_FLUSH may lose: those that were not durable at one of these `crashes` of their machine.
pub(crate) fn at_risk<'a>(records: &'a [Record], crashes: &'a [Duration]) -> impl Iterator<Item = &'a Record> {
    let last_crash = crashes.iter().max();
    records.iter().filter(move |record| record.durable_at.is_none() && last_crash >= Some(&record.written_at))
}

/// The history without the events that refer to `lost` records, which are among `all`. Their acknowledged sends become
/// sends with an unknown outcome.
pub(crate) fn without_lost(history: &[Timed], all: &Records<'_>, lost: &[&Record]) -> Vec<Timed> {
    let lost: BTreeSet<*const Record> = lost.iter().map(|record| std::ptr::from_ref(*record)).collect();
    let is_lost = |record: &&Record| lost.contains(&std::ptr::from_ref(*record));
    let amend = |(at, event): &Timed| {
        let behind = all.behind(event);
        let is_void = match event {
            // A retry is fsynced before its response (INV-ACC-5).
            Event::HandedBack(..) => false,
            _ => !behind.is_empty() && behind.iter().all(is_lost),
        };
        match event {
            _ if !is_void => Some((*at, event.clone())),
            Event::Acknowledged(message, _) | Event::Scheduled(message, _) | Event::TimedFor(message, _) => {
                Some((*at, Event::Unknown(*message)))
            }
            _ => None,
        }
    };
    history.iter().filter_map(amend).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Queue;
    use crate::inspect::judges;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn record(topic: &str, message: Message, properties: &str, durable_ms: Option<u64>) -> Record {
        let mut record = Record::default();
        record.topic = topic.to_owned();
        record.message = message;
        record.properties = properties.to_owned();
        record.written_at = ms(5);
        record.durable_at = durable_ms.map(ms);
        record
    }

    fn log() -> Vec<Record> {
        vec![
            record("orders", 1, "", Some(10)),
            record(SCHEDULE_TOPIC, 2, "", Some(10)),
            record(TIMER_TOPIC, 3, "UNIQ_KEY\u{1}k\u{2}", Some(10)),
            record(TIMER_TOPIC, 0, "UNIQ_KEY\u{1}k\u{2}TIMER_DEL_UNIQKEY\u{1}orders+k\u{2}", Some(20)),
            record("orders", 4, "", None),
        ]
    }

    fn acknowledged(message: Message) -> Event {
        Event::Acknowledged(message, (Queue::new("broker-0", "orders", 0), 0))
    }

    #[test]
    fn clients_hear_only_of_durable_records() {
        let log = log();
        let consumed = Event::Consumed("billing".into(), 1, (Queue::new("broker-0", "orders", 0), 0));
        judges(
            |timed: &Timed| durable_first(std::slice::from_ref(timed), &Records::new(log.iter())),
            &[
                ((ms(9), acknowledged(1)), "the response precedes the fsync"),
                ((ms(9), consumed.clone()), "the pull precedes the fsync"),
                ((ms(9), Event::Scheduled(2, ms(1_000))), "a delayed message needs its fsync too"),
                ((ms(15), Event::Recalled(3)), "the message is durable, but not its recall"),
                ((ms(99), acknowledged(4)), "it never became durable"),
            ],
            &[
                ((ms(10), acknowledged(1)), "the fsync has just ended"),
                ((ms(11), consumed), "it is durable"),
                ((ms(15), Event::TimedFor(3, ms(1_000))), "its recall does not count"),
                ((ms(20), Event::Recalled(3)), "the recall is durable"),
                ((ms(6), Event::Unknown(4)), "nothing was promised"),
            ],
        );
    }

    #[test]
    fn clients_hear_only_of_records_whose_topic_is_saved() {
        let log = [
            record("orders", 1, "", None),
            record(SCHEDULE_TOPIC, 1, "REAL_TOPIC\u{1}%RETRY%billing\u{2}", None),
            record("%DLQ%billing", 1, "", None),
            record(SCHEDULE_TOPIC, 2, "REAL_TOPIC\u{1}orders\u{2}", None),
            record(TIMER_TOPIC, 3, "REAL_TOPIC\u{1}later\u{2}", None),
        ];
        let master = BTreeMap::from([("orders".to_owned(), ms(10)), ("%RETRY%billing".to_owned(), ms(30))]);
        let slave = BTreeMap::from([("%RETRY%billing".to_owned(), ms(20))]);
        let handed_back = |group: &str| Event::HandedBack(group.into(), 1);
        judges(
            |timed: &Timed| topics_first(std::slice::from_ref(timed), &Records::new(log.iter()), &[&master, &slave]),
            &[
                ((ms(9), acknowledged(1)), "the response precedes the save"),
                ((ms(9), Event::Scheduled(2, ms(1_000))), "a delayed message needs its topic too"),
                ((ms(99), Event::TimedFor(3, ms(1_000))), "the topic was never saved"),
                ((ms(15), handed_back("billing")), "only the message's first topic is saved"),
                (
                    (ms(99), Event::GivenUp("billing".into(), 1)),
                    "the retry topic is saved, but not that of dead letters",
                ),
            ],
            &[
                ((ms(10), acknowledged(1)), "the save has just ended"),
                ((ms(20), handed_back("billing")), "one machine has saved the retry topic"),
                ((ms(15), handed_back("other")), "that group keeps no retries"),
                ((ms(4), handed_back("billing")), "the record is of a later request"),
                ((ms(6), Event::Unknown(1)), "nothing was promised"),
            ],
        );
    }

    #[test]
    fn only_what_was_unsynced_at_a_crash_is_excused() {
        let log = log();
        let history = [(ms(6), acknowledged(1)), (ms(6), acknowledged(4))];
        let amended = |crash_ms| {
            let crashes = [ms(crash_ms)];
            without_lost(&history, &Records::new(log.iter()), &at_risk(&log, &crashes).collect::<Vec<_>>())
        };
        assert_eq!(amended(4), history);
        assert_eq!(amended(30), [history[0].clone(), (ms(6), Event::Unknown(4))]);
    }
}
