//! Tracks the commit log records that a run is allowed to lose, in the election of a new master or through a failing
//! disk. Checkers exempt only these records, and the requests that wrote them (docs/limits.md, "Lost copies").

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use metaq::proto::message::properties::REAL_TOPIC;

use crate::client::LOCK_TRUST;
use crate::history::{Event, Message, Queue, Timed};
use crate::ledger::Record;
use crate::plan::{Plan, broker_name};
use crate::world::World;

/// A commit log record that was lost, for example because a newly elected master does not have it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LostRecord {
    pub message: Message,
    pub topic: String,
    /// The destination topic of a delayed, timed or half message.
    pub real_topic: Option<String>,
    pub queue: u32,
    pub offset: u64,
    pub position: u64,
    pub written_at: Duration,
}

impl From<&Record> for LostRecord {
    fn from(record: &Record) -> LostRecord {
        LostRecord {
            message: record.message,
            topic: record.topic.clone(),
            real_topic: record.property(REAL_TOPIC).map(str::to_owned),
            queue: record.queue_id,
            offset: record.offset,
            position: record.position,
            written_at: record.written_at,
        }
    }
}

/// The commit log records that one election of a master was allowed to lose. That is allowed if an operator forced the
/// election, or if faults had destroyed records at every member of the in-sync set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Loss {
    pub broker: usize,
    pub elected_at: Duration,
    pub records: Vec<LostRecord>,
    /// The time at which the elected master had left the in-sync set, if it was outside the set. It may lack the
    /// changes of topics, groups and other metadata that were made after that time.
    pub left_set_at: Option<Duration>,
}

/// The allowed losses of a run so far, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Losses(pub Vec<Loss>);

impl Losses {
    /// The unsynced records that were destroyed when a failed fsync reverted their writes. Pulls skip these records.
    pub fn of_undone_writes(plan: &Plan, world: &World, history: &[Event]) -> Losses {
        let nodes = world.nodes_by_name();
        let undone = (0..plan.brokers).filter_map(|broker| {
            let disk = world.disk(*nodes.get(&broker_name(broker))?);
            let records =
                disk.has_undone_writes().then(|| disk.ledger().records.iter().map(LostRecord::from).collect())?;
            Some(Loss { broker, records, ..Loss::default() })
        });
        Losses(undone.collect()).never_read(history)
    }

    /// Keeps only the records whose message was neither consumed nor found by the final read of all queues.
    fn never_read(mut self, history: &[Event]) -> Losses {
        let read = BTreeSet::from_iter(history.iter().filter_map(|event| match event {
            Event::Found(message, _) | Event::Consumed(_, message, _) => Some(*message),
            _ => None,
        }));
        self.0.iter_mut().for_each(|loss| loss.records.retain(|record| !read.contains(&record.message)));
        self
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The lost records of all replica groups.
    pub fn records(&self) -> impl Iterator<Item = &LostRecord> {
        self.0.iter().flat_map(|loss| &loss.records)
    }

    /// Whether a lost record of the message was in `topic`, or was a delayed, timed or half message destined for it.
    pub fn took(&self, topic: &str, message: Message) -> bool {
        let mut copies = self.records().filter(|it| it.message == message);
        copies.any(|it| it.topic == topic || it.real_topic.as_deref() == Some(topic))
    }

    /// Whether any record of the message was lost, be it a retry or a dead letter.
    pub fn took_copy_of(&self, message: Message) -> bool {
        self.records().any(|it| it.message == message)
    }

    /// Whether a lost record was a retry of the message, waiting or due, or its dead letter.
    pub fn took_retry_of(&self, message: Message) -> bool {
        let copies = self.records().filter(|it| it.message == message);
        let mut topics = copies.flat_map(|it| it.real_topic.iter().chain([&it.topic]));
        topics.any(|topic| topic.starts_with("%RETRY%") || topic.starts_with("%DLQ%"))
    }

    /// Whether a lost record had this queue offset. The broker then assigns the offset a second time.
    pub fn took_offset(&self, broker: usize, topic: &str, queue: u32, offset: u64) -> bool {
        let mut records = self.of(broker).flat_map(|loss| &loss.records);
        records.any(|it| (it.queue, it.offset) == (queue, offset) && it.topic == topic)
    }

    /// Whether a failover may have lost the effect of a request that writes a record to the system topic `journal`.
    /// `request` is the time from its sending to its response. Records do not identify their requests, so this is true
    /// of every request that overlaps the time from the first lost record of that topic to the election.
    pub fn may_undo(&self, broker: usize, journal: &str, request: Range<Duration>) -> bool {
        let later = self.of(broker).filter(|loss| request.start <= loss.elected_at);
        later.flat_map(|loss| &loss.records).any(|it| it.written_at <= request.end && it.topic == journal)
    }

    /// Whether a failover may have lost the effect of a request that changes metadata, such as topics or queue locks.
    /// `request` is the time from its sending to its response. True if that overlaps the time in which the new master
    /// was outside the in-sync set before its election.
    pub fn may_undo_change(&self, broker: usize, request: Range<Duration>) -> bool {
        let mut later = self.of(broker).filter(|loss| request.start <= loss.elected_at);
        later.any(|loss| loss.left_set_at.is_some_and(|left| left <= request.end))
    }

    /// Renumbers the offsets in the history, as if the queues had never had those of the lost records. Pulls pass over
    /// such a hole. An offset at which another message was found is no hole.
    pub fn without_holes(&self, mut history: Vec<Event>) -> Vec<Event> {
        let mut holes: BTreeMap<Queue, BTreeSet<u64>> = BTreeMap::new();
        for Loss { broker, records, .. } in &self.0 {
            for record in records {
                let queue = Queue::new(&broker_name(*broker), &record.topic, record.queue);
                holes.entry(queue).or_default().insert(record.offset);
            }
        }
        for event in &history {
            if let Event::Consumed(_, _, (queue, offset)) | Event::Found(_, (queue, offset)) = event {
                holes.get_mut(queue).map(|all| all.remove(offset));
            }
        }
        for event in &mut history {
            if let Event::Began(_, place) | Event::Consumed(_, _, place) | Event::Found(_, place) = event {
                let (queue, offset) = place;
                *offset -= holes.get(queue).map_or(0, |all| all.range(..*offset).count() as u64);
            }
        }
        history
    }

    /// Removes from the history the lock grants that a master elected by force may have missed.
    pub fn without_lost_locks(&self, mut history: Vec<Timed>) -> Vec<Timed> {
        history.retain(|(at, event)| {
            let Event::Locked(_, _, queue, until) = event else { return true };
            let mut here = self.0.iter().filter(|loss| broker_name(loss.broker) == *queue.broker);
            !here.any(|loss| self.may_undo_change(loss.broker, until.saturating_sub(LOCK_TRUST)..*at))
        });
        history
    }

    /// The commit log position of the first record that this replica group has lost. From there on, a position may have
    /// held two different records: the lost one, and one that was written later.
    pub fn fork(&self, broker: usize) -> Option<u64> {
        self.of(broker).flat_map(|loss| &loss.records).map(|record| record.position).min()
    }

    fn of(&self, broker: usize) -> impl Iterator<Item = &Loss> {
        self.0.iter().filter(move |loss| loss.broker == broker)
    }
}

#[cfg(test)]
impl Losses {
    /// A test fixture: at 10 s the first broker loses one record of queue 0, which it wrote at 5 s.
    pub fn of_one(topic: &str, message: Message, offset: u64) -> Losses {
        let written_at = Duration::from_secs(5);
        let record = LostRecord { message, topic: topic.to_owned(), offset, written_at, ..LostRecord::default() };
        Losses(vec![Loss { elected_at: Duration::from_secs(10), records: vec![record], ..Loss::default() }])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::{all_delivered, nothing_skipped, one_lock_holder};

    fn second(at: u64) -> Range<Duration> {
        Duration::from_secs(at)..Duration::from_secs(at + 1)
    }

    #[test]
    fn a_loss_undoes_only_requests_to_its_broker_and_topic_in_its_time() {
        let losses = Losses::of_one("journal", 0, 0);
        assert_eq!([3, 6, 11].map(|at| losses.may_undo(0, "journal", second(at))), [false, true, false]);
        assert!(!losses.may_undo(1, "journal", second(6)));
        assert!(!losses.may_undo(0, "other", second(6)));
    }

    #[test]
    fn only_a_master_from_outside_the_set_may_lack_a_change() {
        let mut losses = Losses::of_one("orders", 0, 0);
        assert!(!losses.may_undo_change(0, second(6)));
        losses.0[0].left_set_at = Some(Duration::from_secs(5));
        assert_eq!([3, 6, 11].map(|at| losses.may_undo_change(0, second(at))), [false, true, false]);
        assert!(!losses.may_undo_change(1, second(6)));
    }

    #[test]
    fn only_a_lock_that_the_forced_master_has_missed_may_get_a_second_holder() {
        let mut losses = Losses::of_one("orders", 0, 0);
        losses.0[0].left_set_at = Some(Duration::from_secs(5));
        for (broker, at, is_allowed) in [(0, 6, true), (0, 3, false), (0, 11, false), (1, 6, false)] {
            let history = [("first", at), ("second", 12)].map(|(client, at)| {
                let at = Duration::from_secs(at);
                let queue = Queue::new(&broker_name(broker), "orders", 0);
                (at, Event::Locked("group".into(), client.into(), queue, at + LOCK_TRUST))
            });
            assert_eq!(
                one_lock_holder(&losses.without_lost_locks(history.into())).is_ok(),
                is_allowed,
                "{broker} at {at}"
            );
        }
    }

    #[test]
    fn only_the_log_that_has_lost_a_record_forks() {
        let mut losses = Losses::of_one("orders", 0, 0);
        losses.0[0].records[0].position = 700;
        assert_eq!([losses.fork(0), losses.fork(1)], [Some(700), None]);
    }

    #[test]
    fn undone_writes_excuse_no_skip_of_a_message_that_is_still_there() {
        let place = |offset: u64| (Queue::new(&broker_name(0), "orders", 0), offset);
        for (found, is_allowed) in [(&[0, 2][..], true), (&[0, 1, 2], false)] {
            let got = [0, 2].map(|it| Event::Consumed("group".into(), it, place(it)));
            let history = Vec::from_iter(got.into_iter().chain(found.iter().map(|it| Event::Found(*it, place(*it)))));
            let history = Losses::of_one("orders", 1, 1).never_read(&history).without_holes(history);
            assert_eq!(nothing_skipped(&history).is_ok(), is_allowed, "{found:?}");
        }
    }

    #[test]
    fn a_consumer_may_not_skip_the_message_that_has_got_a_lost_offset() {
        let place = |offset: u64| (Queue::new(&broker_name(0), "orders", 0), offset);
        let got = [0, 2].map(|it| Event::Consumed("group".into(), it, place(it)));
        let history = got.into_iter().chain((0..3).map(|it| Event::Found(it, place(it)))).collect();
        let history = Losses::of_one("orders", 9, 1).without_holes(history);
        assert!(nothing_skipped(&history).is_err());
        assert!(all_delivered(&history, &["group"]).is_err());
    }

    #[test]
    fn only_a_lost_retry_or_dead_letter_keeps_a_failed_message_from_its_group() {
        assert!(Losses::of_one("%RETRY%group", 1, 0).took_retry_of(1));
        assert!(Losses::of_one("%DLQ%group", 1, 0).took_retry_of(1));
        assert!(!Losses::of_one("%RETRY%group", 2, 0).took_retry_of(1));
        assert!(!Losses::of_one("orders", 1, 0).took_retry_of(1));
    }
}
