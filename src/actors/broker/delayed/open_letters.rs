//! Keeps the dead letters that are neither redriven nor discarded: lists them for retention, and *rolls* them out of the
//! segments that it wants (INV-RET-4).
//!
//! A roll appends copies to the letters' own queue, and then a [mark](Roll) that replaces the originals by them. A crash
//! between the two leaves both open. A crash amid a roll may also leave the copy of a letter open that was redriven or
//! discarded during that roll. So a letter may show twice, and none is lost.

use std::ops::Range;
use std::sync::Arc;

use anyhow::{Context, Result};

use crate::actors::broker::parked::{self, entry_at};
use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::log_writer::Durability;
use crate::actors::state::{Log, Node, Tables};
use crate::env::{Millis, Point, pause_point};
use crate::proto::body::dead_letters::{DEAD_LETTER_MS, Roll, States};
use crate::proto::message::names::{group_of_dlq_topic, marks_topic};
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::system::TOOLS_GROUP;
use crate::proto::message::{NewRecord, RecordView, encode_record};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::retention::{Parked, Waiter};
use crate::store::{AppendBatch, ConsumeQueue, StoreError, SystemTopic, TagsCode};

/// The most bytes that a roll writes for a letter beside its record: a property, and its part of the mark.
const ROLL_BYTES: u64 = 64;
const EVERYTHING: PhysicalOffset = PhysicalOffset(u64::MAX);

/// A dead-letter queue with the states of its letters.
struct Letters {
    states: States,
    /// The offset in the marks' queue up to which `states` is read.
    marks_end: QueueOffset,
}

/// Adds the open letters to `parked`. Only the marks below `safe` count, which no crash or election takes back.
pub(super) fn add_open(
    parked: &mut Parked,
    log: &Log,
    tables: &Tables,
    safe: PhysicalOffset,
) -> Result<(), StoreError> {
    for (group, queue) in dead_queues(log) {
        let open = Vec::from_iter(Letters::read(log, tables, &group, &queue, safe)?.open());
        parked::add(parked, (log, &queue), &open, Waiter::DeadLetters, |size| size + ROLL_BYTES)?;
    }
    Ok(())
}

/// How many of the last `count` messages of a group's dead-letter queue are open letters, and no copies.
pub(crate) fn new_letters(
    log: &Log,
    tables: &Tables,
    group: &str,
    queue: &ConsumeQueue,
    count: u64,
) -> Result<i64, StoreError> {
    if count == 0 {
        return Ok(0);
    }
    let end = queue.max().0 as i64;
    let states = Letters::read(log, tables, group, queue, EVERYTHING)?.states;
    let recent = states.open().map(|open| open.start.max(end - count as i64)..open.end.min(end));
    let without_copies = |open| states.copies.gaps(&open).map(|new| new.end - new.start).sum::<i64>();
    Ok(recent.filter(|open| !open.is_empty()).map(without_copies).sum())
}

/// The dead-letter queues that have messages in the log, each with its group.
pub(super) fn dead_queues(log: &Log) -> Vec<(String, Arc<ConsumeQueue>)> {
    let mut queues = Vec::new();
    for topic in log.store.topics() {
        let Some(group) = group_of_dlq_topic(&topic) else { continue };
        let filled = log.store.queues_of(&topic).into_iter().filter(|queue| queue.min() < queue.stored_end());
        queues.extend(filled.map(|queue| (group.to_owned(), queue)));
    }
    queues
}

impl Letters {
    fn read(
        log: &Log,
        tables: &Tables,
        group: &str,
        queue: &ConsumeQueue,
        below: PhysicalOffset,
    ) -> Result<Letters, StoreError> {
        let id = queue.id() as i32;
        let marks_end = log.store.queue(&marks_topic(group), 0).map_or(QueueOffset(0), |marks| marks.stored_end());
        let redriven_to = tables.offsets().committed_offset(TOOLS_GROUP, queue.topic(), id).unwrap_or(0);
        let mut states = States::new(id, queue.min().0 as i64..queue.stored_end().0 as i64, redriven_to);
        if let Some(oldest) = entry_at(log, queue, queue.min().0)? {
            each_mark(log, group, QueueOffset(0)..marks_end, oldest.physical..below, |body| states.apply(body))?;
        }
        Ok(Letters { states, marks_end })
    }

    fn open(&self) -> impl Iterator<Item = Range<u64>> {
        self.states.open().map(|offsets| offsets.start as u64..offsets.end as u64)
    }
}

/// Visits the bodies of a group's marks that have these `offsets`, and lie `within` this part of the log.
fn each_mark(
    log: &Log,
    group: &str,
    offsets: Range<QueueOffset>,
    within: Range<PhysicalOffset>,
    mut visit: impl FnMut(&[u8]),
) -> Result<(), StoreError> {
    let Some(queue) = log.store.queue(&marks_topic(group), 0) else { return Ok(()) };
    let mut marks = Vec::new();
    let count = offsets.end.0.saturating_sub(offsets.start.0) as usize;
    log.store.entries_unconfirmed_too(&queue, offsets.start, count, &mut marks)?;
    let mut bytes = Vec::new();
    for (_, mark) in marks.iter().filter(|(_, mark)| within.start <= mark.physical && mark.end() <= within.end) {
        match restore::read(log, mark.physical, &mut bytes) {
            Ok(record) => visit(record.body()),
            // The letters of a corrupt mark stay open.
            Err(Unmoved::Ever(_)) => {}
            Err(Unmoved::Now(error)) => return Err(error),
        }
    }
    Ok(())
}

/// Rolls the letters of one queue.
pub(super) struct Roller<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
    pub group: &'a str,
    pub queue: &'a Arc<ConsumeQueue>,
}

impl Roller<'_> {
    /// Rolls one batch of the open letters below `below`. Returns whether there were any.
    pub(super) async fn step(&self, below: PhysicalOffset) -> Result<bool> {
        let Roller { node, log, tables, group, queue } = *self;
        let letters = Letters::read(log, tables, group, queue, EVERYTHING)?;
        let (batch, originals) = self.copies(&letters, below)?;
        if originals.is_empty() {
            return Ok(false);
        }
        let mut roll = Roll { queue: queue.id() as i32, rolled: Vec::new(), newest: self.newest(&letters)?.0 };
        self.ensure_marks_topic().await?;
        let appended = log.writer.append_at(Point::Delivery, batch).await.ok();
        let results =
            appended.filter(|it| it.durability != Durability::SyncFailed).context("the log has failed")?.results;
        for (original, copy) in originals.iter().zip(&results) {
            copy.iter().for_each(|copy| roll.add(*original as i64, copy.queue_offset.0 as i64));
        }
        pause_point!(node.env, Delivery);
        if !roll.rolled.is_empty() && !queue.is_deleted() {
            crate::sometimes!("open dead letters were rolled");
            let offset = self.mark(&serde_json::to_vec(&roll)?).await?;
            // A mark that a command has stored meanwhile reaches the copies only if it follows the roll's mark.
            let mut overtaken = Vec::new();
            let anywhere = PhysicalOffset(0)..EVERYTHING;
            each_mark(log, group, letters.marks_end..offset, anywhere, |body| overtaken.push(body.to_vec()))?;
            for body in overtaken {
                self.mark(&body).await?;
            }
        }
        results.into_iter().try_for_each(|copy| copy.map(drop))?;
        Ok(true)
    }

    /// Builds a batch of copies, and lists the offsets of their originals.
    fn copies(&self, letters: &Letters, below: PhysicalOffset) -> Result<(AppendBatch, Vec<u64>)> {
        let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
        let mut originals = Vec::new();
        let mut bytes = Vec::new();
        for offset in letters.open().flatten() {
            let Some(entry) = entry_at(self.log, self.queue, offset)? else { continue };
            if entry.physical >= below || parked::is_full(self.log, &batch) {
                break;
            }
            let record = match restore::read_awaiting_repair(self.log, entry.physical, &mut bytes) {
                Ok(record) => record,
                Err(Unmoved::Ever(_)) => continue,
                Err(Unmoved::Now(error)) => return Err(error.into()),
            };
            let start = batch.bytes.len();
            self.encode_copy(&record, letters.states.copies.contains(&(offset as i64)), &mut batch.bytes)?;
            batch.push(start, Arc::clone(self.queue), TagsCode::Fixed(entry.tags_code));
            originals.push(offset);
        }
        Ok((batch, originals))
    }

    /// The first copy of a letter gets the original's store time as a property, if there is room for it.
    fn encode_copy(&self, record: &RecordView<'_>, is_copy: bool, out: &mut Vec<u8>) -> Result<()> {
        let text = record.properties();
        let stored = record.store_timestamp().0.to_string();
        let has_room = u64::from(record.total_size()) + ROLL_BYTES <= self.log.store.record_size_max()
            && text.len() as u64 + ROLL_BYTES <= i16::MAX as u64;
        let time = [Edit::Set(DEAD_LETTER_MS, &stored)];
        let copy = NewRecord {
            store_host: self.node.advertised,
            edits: if has_room && !is_copy { &time } else { &[] },
            ..NewRecord::copy_of(record, self.queue.topic(), &text)
        };
        encode_record(out, &copy)?;
        Ok(())
    }

    /// When the queue's newest letter became one.
    fn newest(&self, letters: &Letters) -> Result<Millis, StoreError> {
        let last = entry_at(self.log, self.queue, self.queue.stored_end().0.saturating_sub(1))?;
        let stored = || Some(restore::read(self.log, last?.physical, &mut Vec::new()).ok()?.store_timestamp());
        Ok(letters.states.newest_before_copies().or_else(stored).unwrap_or(self.node.wall()))
    }

    /// Commands find the marks only in a topic that is saved. Without a queue for them, each pass would repeat its copies.
    async fn ensure_marks_topic(&self) -> Result<()> {
        self.log.store.queue_or_create(&marks_topic(self.group), 0)?;
        let mut effects = Vec::new();
        let made = self.tables.topics().ensure(&marks_topic(self.group), 1, false, 0, self.node.wall(), &mut effects);
        self.tables.topics().ensure_saved(&mut effects);
        self.tables.apply(effects).await?;
        Ok(made.map(drop)?)
    }

    /// Appends a mark, and returns its offset.
    async fn mark(&self, body: &[u8]) -> Result<QueueOffset> {
        let topic = marks_topic(self.group);
        // A slave with a full disk copies the records that have this property.
        let text = format!("{}\u{1}{}\u{2}", properties::REAL_TOPIC, self.queue.topic());
        let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
        let marks = SystemTopic::open(&self.log.store, &topic, 0, self.node.advertised)?;
        marks.append_to(&mut batch, self.node.wall(), body, &text)?;
        let appended = self.log.writer.append_at(Point::Delivery, batch).await.ok();
        Ok(appended.and_then(|mut it| it.results.pop()).context("the log has failed")??.queue_offset)
    }
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::time::Duration;

    use futures::FutureExt;

    use super::*;
    use crate::frontend::Backend;
    use crate::proto::message::record::PROPERTIES_MAX;
    use crate::server::faults_for_tests::FaultyBroker;
    use crate::server::for_tests::until;

    const DEAD: &str = "%DLQ%g";
    const MARKS: &str = "%DLM%g";
    const DISCARD_FIRST: &[u8] = br#"{"queue":0,"state":"discarded","offsets":[[0,1]]}"#;
    const PATIENT: &str = "syncFlushTimeout=600000\n";

    /// Rolls one batch of all open letters.
    async fn roll(Backend { node, log, tables, .. }: &Backend) -> Result<bool> {
        let queue = log.queue(DEAD, 0).unwrap();
        let roller = Roller { node, log, tables, group: "g", queue: &queue };
        roller.step(log.store.end()).await
    }

    /// Rolls, and runs `meanwhile` between the copies and their mark.
    async fn roll_around(broker: &FaultyBroker, meanwhile: impl Future) {
        let before = broker.log.store.stored_end(DEAD, 0);
        let stall = broker.stall_syncs().await;
        let mut rolling = pin!(roll(broker));
        until(|| {
            assert!(rolling.as_mut().now_or_never().is_none());
            broker.log.store.stored_end(DEAD, 0) > before
        })
        .await;
        drop(stall);
        meanwhile.await;
        rolling.await.unwrap();
    }

    fn open(Backend { log, tables, .. }: &Backend) -> Vec<u64> {
        let letters = Letters::read(log, tables, "g", &log.queue(DEAD, 0).unwrap(), EVERYTHING).unwrap();
        letters.open().flatten().collect()
    }

    #[tokio::test]
    async fn a_mark_frees_a_letter_only_if_it_is_newer_and_durable() {
        let broker = FaultyBroker::start("").await;
        let held = |safe| {
            let mut parked = Parked::default();
            add_open(&mut parked, &broker.log, &broker.tables, PhysicalOffset(safe)).unwrap();
            parked.holds.len()
        };
        broker.put(MARKS, DISCARD_FIRST, "").await;
        let letter = broker.put(DEAD, b"letter", "").await;
        assert_eq!(held(letter.end.0), 1, "the mark is that of a deleted topic");
        let mark = broker.put(MARKS, DISCARD_FIRST, "").await;
        assert_eq!([mark.end.0 - 1, mark.end.0].map(held), [1, 0]);
    }

    #[tokio::test]
    async fn a_letter_that_is_discarded_during_its_roll_stays_discarded() {
        let broker = FaultyBroker::start(PATIENT).await;
        broker.append(&[broker.record(DEAD, b"letter", ""); 2]).await;
        roll_around(&broker, broker.put(MARKS, DISCARD_FIRST, "")).await;
        assert_eq!(open(&broker), [3]);
    }

    #[tokio::test]
    async fn a_roll_leaves_no_mark_if_its_topic_is_deleted_meanwhile() {
        let broker = FaultyBroker::start(PATIENT).await;
        broker.put(DEAD, b"letter", "").await;
        roll_around(&broker, async { broker.log.drop_queues(&[DEAD]).await.unwrap() }).await;
        assert_eq!(broker.log.store.stored_end(MARKS, 0), 0);
    }

    #[tokio::test]
    async fn a_roll_fails_without_a_copy_unless_it_can_store_that_and_its_mark() {
        let broker = FaultyBroker::start("").await;
        let store = &broker.log.store;
        broker.put(DEAD, b"letter", "").await;
        store.queues.set_max(0);
        assert!(roll(&broker).await.is_err());
        store.queues.set_max(usize::MAX);
        store.set_closing(true);
        assert!(roll(&broker).await.is_err());
        assert_eq!(open(&broker), [0]);
    }

    #[tokio::test]
    async fn rolls_save_the_topic_of_their_marks_and_keep_the_time_at_which_a_letter_died() {
        let broker = FaultyBroker::start("").await;
        let log = &*broker.log;
        let died = broker.put(DEAD, b"letter", "").await.store_time;
        for _ in 0..2 {
            broker.skip(Duration::from_secs(1));
            roll(&broker).await.unwrap();
            let topics = log.store.root().join("config/topics.json");
            let topics = broker.node.env.disk.read_to_end(&topics, 1 << 20).unwrap();
            assert!(String::from_utf8_lossy(&topics).contains(MARKS));
        }
        let entry = entry_at(log, &log.queue(DEAD, 0).unwrap(), 2).unwrap().unwrap();
        let mut bytes = Vec::new();
        let copy = restore::read(log, entry.physical, &mut bytes).unwrap();
        assert_eq!(properties::find_number::<i64>(&copy.properties(), DEAD_LETTER_MS), Some(died.0));
    }

    #[tokio::test]
    async fn letters_of_the_largest_size_or_with_the_longest_properties_are_rolled() {
        let broker = FaultyBroker::start("maxMessageSize=1024\n").await;
        let small = broker.put(DEAD, b"x", "").await;
        let overhead = small.end.0 - small.physical.0 - 1;
        broker.put(DEAD, &vec![b'x'; (broker.log.store.record_size_max() - overhead) as usize], "").await;
        broker.put(DEAD, b"x", &format!("K\u{1}{}\u{2}", "v".repeat(PROPERTIES_MAX - 3))).await;
        roll(&broker).await.unwrap();
        assert_eq!(open(&broker), [3, 4, 5]);
    }

    #[tokio::test]
    async fn one_step_of_a_roll_takes_only_a_part_of_a_segment() {
        let broker = FaultyBroker::start("").await;
        let body = vec![b'x'; broker.log.store.segment_size() as usize / 7];
        broker.append(&[broker.record(DEAD, &body, ""); 3]).await;
        roll(&broker).await.unwrap();
        assert_eq!(open(&broker), [2, 3, 4]);
    }
}
