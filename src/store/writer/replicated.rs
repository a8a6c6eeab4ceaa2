//! Appends replicated bytes at a slave, at the same positions as at the master, and derives their consume queue
//! entries.
//!
//! Only whole records and whole batches are appended. So a slave never acknowledges half a batch, and has none when it
//! becomes the master.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::LogWriter;
use crate::env::invariant;
use crate::proto::PhysicalOffset;
use crate::proto::body::ExpiredQueues;
use crate::proto::message::record::{self, BodyCrc, OVERHEAD_V1, Parsed, RecordError, RecordView};
use crate::proto::message::system::{TIER_TOPIC, is_internal_topic};
use crate::proto::message::{lite, names, parse, properties, seal};
use crate::store::consume_queue::{ConsumeQueue, QueueEntry};
use crate::store::error::StoreError;
use crate::store::index::HashedRecord;
use crate::store::old_ends::OldEnd;
use crate::store::{derive, paths};

/// The highest queue offset whose byte position in the queue's files fits an `i64`.
const NUMBER_MAX: u64 = i64::MAX as u64 / 20;

/// Where a slave's log may end within a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Split {
    Nowhere,
    /// Only at this position, where the rest of a batch would never arrive.
    At(PhysicalOffset),
    /// After any record.
    Anywhere,
}

impl Split {
    /// Whether the log may end with `record`.
    fn allows_end(self, record: &RecordView<'_>) -> bool {
        let end = PhysicalOffset(record.physical_offset().0 + u64::from(record.total_size()));
        !seal::is_continued(record) || self == Split::Anywhere || self == Split::At(end)
    }
}

/// Why a master's bytes are not appended.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplicateError {
    /// The bytes are not a valid record for this position. They are corrupt in the master's log, or were corrupted in
    /// transit.
    #[error("the master's data at {} is not a valid record for that offset: {what}", .at.0)]
    Damaged {
        at: PhysicalOffset,
        /// Why the record is invalid.
        what: String,
    },
    /// The master's segments have a different size than this broker's.
    #[error(
        "a segment of the master ends at {}, but segments here have {segment_size} bytes: mappedFileSizeCommitLog \
         must be the same",
        .at.0
    )]
    FileSize {
        /// The position at which the segments disagree: one broker's segment ends there.
        at: PhysicalOffset,
        /// This broker's segment size.
        segment_size: u64,
    },
    /// The replicated bytes do not begin at this log's end.
    #[error("the master's data starts at {}, but this log ends at {}", .at.0, .end.0)]
    Elsewhere {
        /// The position of the bytes in the master's log.
        at: PhysicalOffset,
        /// The end of this broker's log.
        end: PhysicalOffset,
    },
    /// The master uses object storage, but this broker has no `tieredStoreUrl`. Once promoted, it would let consumer
    /// groups skip the messages in the bucket.
    #[error(
        "the master's log has a catalog of object storage: give this broker the master's tieredStoreUrl; if the master \
         has given its bucket up, that is `forget`"
    )]
    NeedsBucket,
    /// The store rejects writes, or a write has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl LogWriter {
    /// Switches the writer into or out of slave mode, in which it appends only records replicated from the master.
    pub fn set_following(&mut self, following: bool) {
        self.following = following;
    }

    /// Whether the writer is in slave mode, and appends only replicated records.
    pub fn is_following(&self) -> bool {
        self.following
    }

    /// Appends the complete records and batches at the start of `bytes`, and returns their length. `at` is their
    /// position at the master, and must be this log's end. The caller passes the remaining bytes again, with those that
    /// follow.
    ///
    /// # Errors
    /// On an invalid record, all records before its batch have already been appended.
    #[cfg(feature = "internals")]
    pub async fn append_replicated(&mut self, at: PhysicalOffset, bytes: &[u8]) -> Result<usize, ReplicateError> {
        self.append_split(at, bytes, Split::Nowhere).await
    }

    /// Like [`LogWriter::append_replicated`], but appends the first records of a batch where `split` allows that.
    pub(crate) async fn append_split(
        &mut self,
        at: PhysicalOffset,
        bytes: &[u8],
        split: Split,
    ) -> Result<usize, ReplicateError> {
        if !self.following || at.0 != self.position {
            return Err(ReplicateError::Elsewhere { at, end: self.end() });
        }
        let mut done = 0;
        while done < bytes.len() {
            let len = match self.store.state.refusal() {
                None => bytes.len() - done,
                Some(refusal) => self.len_accepted_despite(refusal, &bytes[done..])?,
            };
            self.make_segment().await?;
            let appended = self.append_in_segment(&bytes[done..][..len], split).await;
            self.publish();
            match appended? {
                0 => break,
                appended => done += appended,
            }
        }
        invariant!(self.position == at.0 + done as u64, "INV-HA-1: the master's bytes lie at another position here");
        Ok(done)
    }

    /// Returns how much of `bytes` a slave appends although its store rejects writes. On a full disk it still accepts
    /// the records that retention needs before it can delete segments, such as copies of undelivered messages. The
    /// master deletes segments only once those records are replicated, and its slaves' disks are often just as full.
    fn len_accepted_despite(&self, refusal: StoreError, bytes: &[u8]) -> Result<usize, StoreError> {
        if !super::append::is_disk_full(&refusal) {
            return Err(refusal);
        }
        let makes_room = |record: &RecordView<'_>| {
            is_internal_topic(&record.topic())
                || names::is_dlq_topic(&record.topic())
                || properties::find(&record.properties(), properties::REAL_TOPIC).is_some()
        };
        match parse(bytes, BodyCrc::Trust) {
            // Accept everything while retention waits to learn that the oldest segment is in object storage. The record
            // that says so may come after any other records.
            _ if self.store.waits_for_bucket() => Ok(bytes.len()),
            Ok(Parsed::Record(record)) if makes_room(&record) => {
                crate::sometimes!("a full slave copied a record that makes room");
                Ok(batch_len(bytes))
            }
            Ok(Parsed::Record(_)) => Err(refusal),
            Ok(Parsed::Blank { size }) => Ok(bytes.len().min(size as usize)),
            Err(_) => Ok(bytes.len()),
        }
    }

    /// Appends corrupt bytes from the master's log unchanged, so that replication can continue after them. They get no
    /// queue entry, and no consumer sees them.
    pub async fn take_damaged(&mut self, at: PhysicalOffset, bytes: &[u8]) -> Result<(), StoreError> {
        self.make_segment().await?;
        let segment = self.active.as_ref().filter(|segment| at.0 + bytes.len() as u64 <= segment.end());
        if segment.is_none() || !self.following || at.0 != self.position {
            return Err(StoreError::Malformed);
        }
        self.put("write to the commit log", bytes)?;
        crate::sometimes!("a slave copied corrupt bytes that nobody repaired");
        self.joinable = usize::MAX;
        self.publish();
        Ok(())
    }

    /// Ensures that the log's end is within an active segment with allocated space.
    async fn make_segment(&mut self) -> Result<(), StoreError> {
        while self.active.as_ref().is_none_or(|active| self.position == active.end()) {
            self.make_room().await?;
            let _ = self.roll()?;
        }
        if self.active.as_ref().is_some_and(|active| !active.is_allocated()) {
            self.make_room().await?;
        }
        Ok(())
    }

    /// Appends whole records and batches as far as the active segment goes.
    async fn append_in_segment(&mut self, bytes: &[u8], split: Split) -> Result<usize, ReplicateError> {
        let Some(segment) = self.active.clone() else { return Ok(0) };
        let base = self.position;
        let mut len = 0;
        let mut records = Vec::new();
        // The bytes and records up to the last place at which the log may end.
        let mut whole = (0, 0);
        let mut wrong = None;
        while base + (len as u64) < segment.end() {
            let at = PhysicalOffset(base + len as u64);
            match parse(&bytes[len..], BodyCrc::VerifyRecord) {
                Ok(Parsed::Record(record)) if record.physical_offset() == at => {
                    if at.0 + u64::from(record.total_size()) > segment.end() {
                        let segment_size = segment.end() - segment.base();
                        wrong = Some(ReplicateError::FileSize { at: PhysicalOffset(segment.end()), segment_size });
                        break;
                    }
                    if record.topic_bytes() == TIER_TOPIC.as_bytes() && self.store.tier.mode().is_none() {
                        wrong = Some(ReplicateError::NeedsBucket);
                        break;
                    }
                    len += record.bytes().len();
                    records.push(record);
                    if split.allows_end(&record) {
                        whole = (len, records.len());
                    }
                }
                Ok(Parsed::Record(_)) => {
                    wrong = Some(ReplicateError::Damaged {
                        at,
                        what: "its stored offset does not match its position".to_owned(),
                    });
                    break;
                }
                Ok(Parsed::Blank { size }) if at.0 + u64::from(size) != segment.end() => {
                    let at = PhysicalOffset(at.0 + u64::from(size));
                    let segment_size = segment.end() - segment.base();
                    wrong = Some(ReplicateError::FileSize { at, segment_size });
                    break;
                }
                Ok(Parsed::Blank { size }) => {
                    len += size as usize;
                    whole = (len, records.len());
                }
                Err(RecordError::Truncated { total_size, .. }) if at.0 + total_size as u64 > segment.end() => {
                    let what = format!(
                        "it has {total_size} bytes and extends past the end of the segment; check that the master has \
                         mappedFileSizeCommitLog={} too",
                        segment.end() - segment.base()
                    );
                    wrong = Some(ReplicateError::Damaged { at, what });
                    break;
                }
                Err(RecordError::Truncated { .. } | RecordError::TooShort { .. }) => break,
                Err(error) => {
                    wrong = Some(ReplicateError::Damaged { at, what: error.to_string() });
                    break;
                }
            }
        }
        crate::sometimes!(whole.0 < len, "a slave waited for the rest of a batch");
        let (len, count) = whole;
        self.append_run(&bytes[..len], &records[..count]).await?;
        wrong.map_or(Ok(len), |wrong| if len > 0 { Ok(len) } else { Err(wrong) })
    }

    /// Writes replicated `bytes` to the log, adds their `records` to the consume queues, and passes their keys to the
    /// index.
    async fn append_run(&mut self, bytes: &[u8], records: &[RecordView<'_>]) -> Result<(), StoreError> {
        if bytes.is_empty() {
            return Ok(());
        }
        // Create the lite index's folder first. This slave's topic table may lack the parent topic, so after a crash
        // only the folder would show that lite records exist.
        if !self.store.lite.is_used() && records.iter().any(|record| lite::is_marked(record.bytes())) {
            self.store
                .make_lite_folder()
                .await
                .map_err(StoreError::io_at("create the folder for lite topics", &self.store.options.root))?;
        }
        self.put("write to the commit log", bytes)?;
        let mut is_in_batch = false;
        let mut keys = Vec::with_capacity(records.len());
        let mut queue = None;
        let mut topic = Cow::Borrowed("");
        for record in records {
            // Track each record separately, because the master may confirm or truncate the log after any of them. A
            // batch becomes visible as a whole.
            if !std::mem::replace(&mut is_in_batch, seal::is_continued(record)) {
                self.joinable = self.unconfirmed.len();
            }
            let physical = record.physical_offset().0;
            let stored = record.store_timestamp();
            self.last_record = physical;
            self.set_last_store_time(stored.max(self.last_store_time));
            if record.topic_bytes() != topic.as_bytes() {
                topic = record.topic();
                queue = None;
            }
            let (code, hashes) = derive::tags_code_and_keys(record, &topic, &self.store.options.delay_levels);
            keys.push(HashedRecord { at: physical, end: physical + u64::from(record.total_size()), stored, hashes });
            let (true, Ok(id)) = (derive::has_entry(record.sys_flag()), u32::try_from(record.queue_id())) else {
                continue;
            };
            let number = record.queue_offset().0;
            let at = PhysicalOffset(physical);
            let entry = derive::entry(at, record.total_size(), code, stored);
            // Fast path: usually a record continues the previous record's queue.
            let goes_on = |last: &Arc<ConsumeQueue>| last.id() == id && last.next() == number && !last.is_deleted();
            let is_origin = seal::is_origin(record);
            if is_origin || !queue.as_ref().is_some_and(goes_on) {
                queue = self.queue_for((&topic, id), number, &entry, is_origin).await?;
            }
            if let Some(queue) = &queue {
                queue.set_next(number + 1);
                self.add_entries(queue, [(number, entry)]);
                if lite::is_marked(record.bytes()) {
                    let end = physical + u64::from(record.total_size());
                    self.lite_changes.extend(self.store.enter_lite(record).map(|change| (end, change)));
                }
            }
        }
        if let Some(index) = &self.store.index {
            index.feed.put(keys.into_iter());
        }
        let counters = &self.store.counters;
        counters.messages_appended.fetch_add(records.len() as u64, Ordering::Relaxed);
        counters.bytes_appended.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    /// Sets the next offsets of empty queues to the master's, for queues whose messages have all expired there.
    /// Otherwise they would begin lower after a promotion, and consumers would skip their first messages.
    ///
    /// # Errors
    /// If the store is at its limit of queues.
    pub fn number_on(&mut self, expired: &ExpiredQueues) -> Result<(), StoreError> {
        for (name, queues) in &expired.next {
            let deleted = name.strip_prefix(ExpiredQueues::DELETED);
            let topic = deleted.unwrap_or(name);
            for (id, next) in queues.iter().filter(|(_, next)| **next <= NUMBER_MAX && paths::is_directory_name(topic))
            {
                if deleted.is_some() {
                    self.store.adopt_end(topic, *id, *next);
                    continue;
                }
                let queue = self.store.queues.get_or_create(topic, *id)?;
                if queue.is_bare() && queue.next() != *next {
                    queue.begin_at(*next);
                    self.store.queues_changed.store(true, Ordering::Release);
                }
            }
        }
        Ok(())
    }

    /// Returns the queue for a replicated record, ready for its `entry` at offset `number`. `None` if the record gets no
    /// entry. `is_origin` says that it is the first of a queue that continues a deleted one.
    async fn queue_for(
        &mut self,
        (topic, id): (&str, u32),
        number: u64,
        entry: &QueueEntry,
        is_origin: bool,
    ) -> Result<Option<Arc<ConsumeQueue>>, StoreError> {
        // As in recovery, skip an impossible offset, a topic that is no valid directory name, and a deleted topic's
        // record.
        if number > NUMBER_MAX || !paths::is_directory_name(topic) || self.is_deleted(topic, id, number, entry).await {
            return Ok(None);
        }
        let mut queue = self.store.queues.get_or_create(topic, id)?;
        let has_older_topic = is_origin && queue.extent().last_end > 0;
        if has_older_topic || number < queue.next() && !queue.is_bare() {
            if number > 0 && !is_origin {
                tracing::warn!(
                    %topic,
                    id,
                    number,
                    next = queue.next(),
                    "a replicated message repeats a queue offset; it gets no queue entry"
                );
                return Ok(None);
            }
            // The master has deleted and recreated the topic. Apache's shows that only by a second record with offset 0.
            // The position of the deletion is not known yet. So delete the topic only up to this queue's last message,
            // since later messages in other queues may belong to the new topic.
            let old = PhysicalOffset(queue.extent().last_end);
            self.store.deleted_topics.lock().await.begun_anew.insert(topic.into());
            self.store.delete_topic_below(topic, old).await?;
            self.forget_deleted();
            // During the await, the master may have reported that the topic was deleted again, after this record.
            if self.is_deleted(topic, id, number, entry).await {
                return Ok(None);
            }
            queue = self.store.queues.get_or_create(topic, id)?;
        }
        if number < queue.next() {
            // The next offset of this empty queue came from an older topic of this name, or from a master whose log is
            // further ahead.
            self.upkeep.before_push(&queue);
            queue.begin_at(0);
            self.store.queues.forget_end(topic, id);
        }
        if !self.advance_queue_to(&queue, number, entry.physical) {
            return Ok(None);
        }
        if is_origin {
            queue.raise_origin(number);
            self.store.queues.note_end(topic, id, OldEnd { next: number, position: entry.physical.0 });
        }
        Ok(Some(queue))
    }

    /// Whether a replicated record belongs to a deleted topic. A new topic of that name then continues behind it.
    async fn is_deleted(&mut self, topic: &str, id: u32, number: u64, entry: &QueueEntry) -> bool {
        if entry.physical >= self.store.deleted_at(topic).await {
            return false;
        }
        self.store.queues.note_deleted_record(topic, id, number, entry);
        let empty = self.store.queues.listed(topic, id).filter(|queue| queue.is_bare());
        if let Some((queue, end)) = empty.zip(self.store.queues.end_of(topic, id)) {
            self.upkeep.before_push(&queue);
            queue.begin_at(end.next);
            queue.raise_origin(end.next);
        }
        true
    }

    /// Advances the queue to offset `number`, across records that this log lacks. Returns `false` if the log is too
    /// short for that many messages: the offset is then corrupt, which only a seal detects.
    fn advance_queue_to(&mut self, queue: &Arc<ConsumeQueue>, number: u64, at: PhysicalOffset) -> bool {
        let extent = queue.extent();
        let next = queue.next();
        if number - next > at.0.saturating_sub(extent.last_end) / OVERHEAD_V1 as u64 {
            tracing::warn!(
                topic = %queue.topic(),
                id = queue.id(),
                next,
                number,
                "a replicated message has an impossible queue offset; it gets no queue entry"
            );
            return false;
        }
        if queue.is_bare() {
            self.upkeep.before_push(queue);
            queue.begin_at(number);
        }
        for missing in queue.next()..number {
            self.add_filler(queue, missing);
        }
        true
    }

    fn add_filler(&mut self, queue: &Arc<ConsumeQueue>, number: u64) {
        self.upkeep.before_push(queue);
        if queue.push([(number, QueueEntry::FILLER)]) == (0, 1) {
            self.dirty.push_back(Arc::clone(queue));
        }
    }

    /// Drops the unconfirmed entries of deleted queues.
    fn forget_deleted(&mut self) {
        self.unconfirmed.retain(|next| !next.queue.is_deleted());
    }
}

/// The length of the single record or the batch at the start of `bytes`, or of all of them if its end is not there.
fn batch_len(bytes: &[u8]) -> usize {
    let mut len = 0;
    for record in record::iterate(bytes, BodyCrc::Trust).flatten() {
        len += record.bytes().len();
        if !seal::is_continued(&record) {
            return len;
        }
    }
    bytes.len()
}
