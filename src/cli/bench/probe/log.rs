//! The probe's log: whole records appended to one mapped file on the disk, and queue entries that point to them.

use std::collections::HashMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::cli::support::output::tell;
use crate::env::real::process;
use crate::env::{Disk, File, Mapping, Millis, OpenMode};
use crate::proto::message::record::{MAGIC_V1, OVERHEAD_V1};

/// Bytes of the fields before the body, with IPv4 addresses.
const BEFORE_BODY: usize = 88;
/// Pages are allocated and written back in steps of this size. A page fault for each page would cost more.
const STEP_BYTES: usize = 512 << 10;
/// The interval between fsyncs: a broker's default `flushIntervalCommitLog`.
const SYNC_EVERY: Duration = Duration::from_millis(500);

/// A consume queue entry: where a record is in the log.
#[derive(Clone, Copy)]
struct Entry {
    at: u64,
    size: u32,
    /// Unused. A real consume queue entry has it, but the probe does not filter.
    _tags_code: i64,
}

/// The probe's commit log and queues. When the log is full, it starts over with empty queues.
pub struct Log {
    file: Arc<dyn File>,
    mapping: Arc<dyn Mapping>,
    position: usize,
    /// The position up to which pages are allocated.
    prepared: usize,
    /// The position up to which write-back has been started.
    written: usize,
    topics: HashMap<Vec<u8>, usize>,
    queues: Vec<Vec<Entry>>,
}

/// The number of queues per topic.
const QUEUES: usize = 16;

/// A message to be stored.
pub struct Message<'a> {
    pub topic: &'a [u8],
    /// The queue's number within the topic.
    pub queue: i64,
    /// The born timestamp, set by the producer.
    pub born: i64,
    pub body: &'a [u8],
    pub properties: &'a [u8],
    /// The store timestamp.
    pub stored: Millis,
}

impl Log {
    /// Creates the log as a sparse file, and maps it.
    pub fn create(disk: &dyn Disk, path: &Path, bytes: u64) -> Result<Log> {
        let file = disk.open(path, OpenMode::Truncate).with_context(|| format!("cannot create {}", path.display()))?;
        let mapping = file.set_len(bytes).and_then(|()| file.map(bytes));
        let mapping = mapping.with_context(|| format!("cannot map {bytes} bytes of {}", path.display()))?;
        Ok(Log { file, mapping, position: 0, prepared: 0, written: 0, topics: HashMap::new(), queues: Vec::new() })
    }

    /// Starts a thread that fsyncs the file periodically. A failure ends the process, since a probe that loses data is
    /// no valid reference.
    pub(crate) fn keep_synced(&self) -> Result<()> {
        let file = Arc::clone(&self.file);
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        process::every(SYNC_EVERY, move || {
            if let Err(error) = runtime.block_on(file.sync()) {
                tell!("error: the probe cannot fsync its log: {error}");
                std::process::exit(1);
            }
        });
        Ok(())
    }

    /// Starts the write-back of the completed steps, and allocates the pages up to `end`.
    fn advance(&mut self, end: usize) -> io::Result<()> {
        let full = self.position / STEP_BYTES * STEP_BYTES;
        if full > self.written {
            self.mapping.write_back(self.written, full - self.written);
            self.written = full;
        }
        let len = end.next_multiple_of(STEP_BYTES).min(self.mapping.len()) - self.prepared;
        self.file.make_pages(self.prepared as u64, len as u64)?;
        self.mapping.prefault(self.prepared, len);
        self.prepared += len;
        Ok(())
    }

    /// The index of a topic's first queue, which its other queues follow. Adds the topic if it is new.
    pub fn topic(&mut self, topic: &[u8]) -> usize {
        if let Some(first) = self.topics.get(topic) {
            return *first;
        }
        let first = self.queues.len();
        self.queues.resize_with(first + QUEUES, Vec::new);
        self.topics.insert(topic.to_vec(), first);
        first
    }

    /// Appends a message of the topic whose first queue has the index `first`. Returns its log position and its queue
    /// offset.
    pub fn append(&mut self, first: usize, message: &Message<'_>) -> io::Result<(u64, u64)> {
        let Message { topic, body, properties, .. } = *message;
        let size = BEFORE_BODY + body.len() + 1 + topic.len() + 2 + properties.len();
        debug_assert_eq!(size - body.len() - topic.len() - properties.len(), OVERHEAD_V1);
        if self.position + size > self.mapping.len() {
            self.position = 0;
            self.prepared = 0;
            self.written = 0;
            for queue in &mut self.queues {
                queue.clear();
            }
        }
        let at = self.position;
        if at + size > self.prepared {
            self.advance(at + size).inspect_err(|error| tell!("error: the probe cannot write its log: {error}"))?;
        }
        let queue = &mut self.queues[first + message.queue.clamp(0, QUEUES as i64 - 1) as usize];
        let number = queue.len() as u64;
        let head = head(message, size as u32, at as u64, number);
        let mut position = at;
        for part in
            [&head[..], body, &[topic.len() as u8], topic, &(properties.len() as u16).to_be_bytes()[..], properties]
        {
            self.mapping.write(position, part);
            position += part.len();
        }
        self.position = position;
        queue.push(Entry { at: at as u64, size: size as u32, _tags_code: 2_598_919 });
        Ok((at as u64, number))
    }

    /// The number of messages in a queue.
    pub fn len(&self, queue: usize) -> u64 {
        self.queues[queue].len() as u64
    }

    /// Appends up to `count` records from number `from` on to `out`; returns how many.
    pub fn read(&self, queue: usize, from: u64, count: usize, out: &mut Vec<u8>) -> u64 {
        let entries = self.queues[queue].iter().skip(from as usize).take(count);
        let mut read = 0;
        for entry in entries {
            self.mapping.append_to(entry.at as usize, entry.size as usize, out);
            read += 1;
        }
        read
    }
}

/// Encodes a record's fields before the body.
fn head(message: &Message<'_>, size: u32, at: u64, number: u64) -> [u8; BEFORE_BODY] {
    let host = [127, 0, 0, 1, 0, 0, 0x2A, 0x9F];
    let mut head = [0; BEFORE_BODY];
    let mut put = |at: usize, bytes: &[u8]| head[at..at + bytes.len()].copy_from_slice(bytes);
    put(0, &size.to_be_bytes());
    put(4, &MAGIC_V1.to_be_bytes());
    put(8, &(crc32fast::hash(message.body) & 0x7FFF_FFFF).to_be_bytes());
    put(12, &(message.queue as u32).to_be_bytes());
    put(20, &number.to_be_bytes());
    put(28, &at.to_be_bytes());
    put(40, &message.born.to_be_bytes());
    put(48, &host);
    put(56, &message.stored.0.to_be_bytes());
    put(64, &host);
    put(84, &(message.body.len() as u32).to_be_bytes());
    head
}
