//! Tracks each machine's files for the trace: their paths, and the position of each message in the commit log.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use metaq::broker::transaction::named_by_op;
use metaq::proto::message::record::{self, BodyCrc, RecordView};
use metaq::proto::message::system::{TRANS_HALF_TOPIC, TRANS_OP_HALF_TOPIC};
use metaq::store::timer::{UNIT_SIZE, Unit};

use super::{Phrase, excerpt, message_in};
use crate::history::Message;
use crate::trace::{Noted, What};
use crate::world::NodeId;

/// The size of a consume queue entry, which begins with its record's physical offset.
const QUEUE_ENTRY_BYTES: usize = 20;
const TIMER_LOG: &str = "/timer/";

/// The tracked files and records of each machine's disk.
#[derive(Default)]
pub(super) struct Storage(BTreeMap<NodeId, Disk>);

#[derive(Default)]
struct Disk {
    /// The files, by inode.
    files: BTreeMap<u64, File>,
    /// The records, by position in the commit log.
    records: BTreeMap<u64, Record>,
    /// Half messages by queue offset, which is how an op record names them.
    halves: BTreeMap<u64, Message>,
    /// The messages that each entry of a consume queue or of the timer log refers to, by path and offset in the file.
    entries: BTreeMap<String, BTreeMap<u64, Vec<Message>>>,
    /// The messages in the timer log, by the second at which they are due.
    timers: BTreeMap<i64, Vec<Message>>,
}

#[derive(Default)]
struct File {
    path: String,
    /// The writes that no fsync has covered yet, each with its sequence number and its messages.
    unsynced: Vec<(u64, Vec<Message>)>,
}

struct Record {
    /// The position at which the record's segment begins.
    segment: u64,
    end: u64,
    messages: Vec<Message>,
}

/// Shortens a path for the trace: relative to the store's root, and with `000…32768` for a name of twenty digits.
pub(super) fn short(path: &str) -> String {
    let path = path.strip_prefix("/data/store/").or(path.strip_prefix("/data/")).unwrap_or(path);
    match path.rsplit_once('/').and_then(|(directory, name)| Some((directory, numbered(name)?))) {
        Some((directory, number)) => format!("{directory}/000…{number}"),
        None => path.to_owned(),
    }
}

fn numbered(name: &str) -> Option<u64> {
    name.parse().ok().filter(|_| name.len() == 20)
}

/// The position of a commit log segment's first byte, or `None` for the path of any other file.
fn segment_of(path: &str) -> Option<u64> {
    numbered(path.split_once("/commitlog/")?.1)
}

/// The entry size of a consume queue or timer log file, or `None` for any other file.
fn entry_size(path: &str) -> Option<usize> {
    numbered(path.rsplit('/').next()?)?;
    let sizes = [("/consumequeue/", QUEUE_ENTRY_BYTES), (TIMER_LOG, UNIT_SIZE)];
    sizes.into_iter().find(|(directory, _)| path.contains(directory)).map(|(_, size)| size)
}

impl Storage {
    /// Records the path by which a process opened an inode. This corrects the path after a crash has undone a rename,
    /// or disks were swapped.
    pub(super) fn opened(&mut self, node: NodeId, file: u64, path: String) {
        self.0.entry(node).or_default().files.entry(file).or_default().path = path;
    }

    pub(super) fn name(&self, node: NodeId, file: u64) -> String {
        let known = self.0.get(&node).and_then(|disk| disk.files.get(&file));
        known.map_or_else(|| format!("inode {file}"), |file| short(&file.path))
    }

    /// The messages of the records that overlap these positions of a machine's commit log.
    pub(super) fn carried(&self, node: NodeId, positions: Range<u64>) -> Vec<Message> {
        self.0.get(&node).map_or(Vec::new(), |disk| disk.carried(positions))
    }

    /// Updates the tracked files for an event without a payload, and returns the messages that the event makes durable,
    /// removes or corrupts.
    pub(super) fn follow(&mut self, event: &Noted) -> Vec<Message> {
        if let (What::DisksSwapped, Some(other)) = (event.what, event.numbers.first()) {
            let other = NodeId(*other as u32);
            let disks = [(other, self.0.remove(&event.node)), (event.node, self.0.remove(&other))];
            self.0.extend(disks.map(|(node, disk)| (node, disk.unwrap_or_default())));
        }
        let disk = self.0.entry(event.node).or_default();
        let words = &*event.words;
        match (event.what, &event.numbers[..]) {
            (What::DiskCreate, &[file]) => {
                drop(disk.files.insert(file, File { path: words.to_owned(), unsynced: Vec::new() }))
            }
            (What::DiskRename, _) => {
                let (from, to) = words.split_once(' ').unwrap_or_default();
                for file in disk.files.values_mut() {
                    let rest = file.path.strip_prefix(from).filter(|rest| rest.is_empty() || rest.starts_with('/'));
                    if let Some(rest) = rest {
                        file.path = format!("{to}{rest}");
                    }
                }
            }
            (What::DiskSync, &[file, mark]) => {
                let unsynced =
                    disk.files.get_mut(&file).map(|file| file.unsynced.extract_if(.., |(write, _)| *write <= mark));
                return unsynced.into_iter().flatten().flat_map(|(_, messages)| messages).collect();
            }
            (What::DiskRemove | What::DiskLostAFile, _) => return disk.remove_segment(words),
            (What::DiskRots, &[offset, _]) | (What::DiskSectorBad, &[_, offset]) => {
                return segment_of(words).map_or(Vec::new(), |base| disk.carried(base + offset..base + offset + 1));
            }
            (What::PowerCut | What::OsCrash, _) => disk.files.values_mut().for_each(|file| file.unsynced.clear()),
            (What::DiskReplaced, _) => return std::mem::take(disk).carried(0..u64::MAX),
            _ => {}
        }
        Vec::new()
    }

    pub(super) fn written(&mut self, node: NodeId, file: u64, offset: u64, bytes: &[u8], mark: u64) -> Phrase {
        let mut head = format!("write {}", self.name(node, file));
        let mut tail = format!("offset={offset} bytes={}", bytes.len());
        let disk = self.0.entry(node).or_default();
        let path = disk.files.get(&file).map_or(String::new(), |file| file.path.clone());
        let messages = if let Some(segment) = segment_of(&path) {
            let erased = disk.erase(segment + offset..segment + offset + bytes.len() as u64);
            let (messages, topics) = disk.append(segment, offset, bytes);
            if !topics.is_empty() {
                tail.push_str(&format!(" topic={}", Vec::from_iter(topics).join(",")));
            } else if !erased.is_empty() {
                head.push_str(" erasing");
                return Phrase { head, messages: erased, tail };
            }
            messages
        } else if let Some(size) = entry_size(&path) {
            let mut all = Vec::new();
            for (at, entry) in (offset..).step_by(size).zip(bytes.chunks_exact(size)) {
                let messages = if path.contains(TIMER_LOG) { disk.timer_unit(entry) } else { disk.queue_entry(entry) };
                all.extend(&messages);
                disk.entries.entry(path.clone()).or_default().insert(at, messages);
            }
            all
        } else {
            tail.extend(excerpt(bytes).map(|text| format!(" {text}")));
            Vec::new()
        };
        if let Some(file) = disk.files.get_mut(&file).filter(|_| !messages.is_empty()) {
            file.unsynced.push((mark, messages.clone()));
        }
        Phrase { head, messages, tail }
    }

    /// Describes the messages that a crash has destroyed in these byte ranges of a file. Without ranges, the whole file
    /// is lost.
    pub(super) fn lost(&mut self, node: NodeId, path: &str, ranges: &[Range<u64>]) -> Phrase {
        let disk = self.0.entry(node).or_default();
        let (Some(first), Some(last)) = (ranges.first(), ranges.last()) else {
            let head = format!("LOST file {}", short(path));
            let messages = [disk.remove_segment(path), disk.erase_entries(path, &(0..u64::MAX))].concat();
            return Phrase { head, messages, tail: "(directory entry not synced)".into() };
        };
        let erase = |range: &Range<u64>| match segment_of(path) {
            Some(base) => disk.erase(base + range.start..base + range.end),
            None => disk.erase_entries(path, range),
        };
        let messages = ranges.iter().flat_map(erase).collect();
        let tail = format!("(not synced: offsets {}..{})", first.start, last.end);
        Phrase { head: format!("LOST writes to {}", short(path)), messages, tail }
    }
}

impl Disk {
    fn overlapping(&self, positions: Range<u64>) -> Vec<u64> {
        let before = self.records.range(..positions.end).rev().take_while(|(_, record)| record.end > positions.start);
        let mut starts: Vec<u64> = before.map(|(start, _)| *start).filter(|_| !positions.is_empty()).collect();
        starts.reverse();
        starts
    }

    fn carried(&self, positions: Range<u64>) -> Vec<Message> {
        self.overlapping(positions).iter().flat_map(|start| self.records[start].messages.clone()).collect()
    }

    fn erase(&mut self, positions: Range<u64>) -> Vec<Message> {
        let starts = self.overlapping(positions);
        starts.iter().filter_map(|start| self.records.remove(start)).flat_map(|record| record.messages).collect()
    }

    fn erase_entries(&mut self, path: &str, range: &Range<u64>) -> Vec<Message> {
        let (Some(size), Some(entries)) = (entry_size(path), self.entries.get_mut(path)) else { return Vec::new() };
        let overlapping = entries.range_mut(range.start.saturating_sub(size as u64 - 1)..range.end);
        overlapping.flat_map(|(_, messages)| std::mem::take(messages)).collect()
    }

    fn queue_entry(&self, entry: &[u8]) -> Vec<Message> {
        let position = entry.first_chunk().filter(|_| entry.iter().any(|byte| *byte != 0));
        let record = position.and_then(|position| self.records.get(&u64::from_be_bytes(*position)));
        record.map_or(Vec::new(), |record| record.messages.clone())
    }

    fn timer_unit(&mut self, unit: &[u8]) -> Vec<Message> {
        match unit.first_chunk().and_then(Unit::decode) {
            Some(Unit::Pending(pending)) => {
                let messages = self.carried(pending.record.0..pending.record.0 + 1);
                self.timers.entry(pending.second).or_default().extend(&messages);
                messages
            }
            Some(Unit::Done { second, .. }) => self.timers.get(&second).cloned().unwrap_or_default(),
            _ => Vec::new(),
        }
    }

    fn remove_segment(&mut self, path: &str) -> Vec<Message> {
        let Some(base) = segment_of(path) else { return Vec::new() };
        let last = self.records.range(base..).take_while(|(_, record)| record.segment == base).last();
        let end = last.map_or(base, |(_, record)| record.end);
        self.erase(base..end)
    }

    /// Indexes the records of a write to the commit log, and returns their messages and topics.
    fn append(&mut self, segment: u64, offset: u64, bytes: &[u8]) -> (Vec<Message>, BTreeSet<String>) {
        let mut all = Vec::new();
        let mut topics = BTreeSet::new();
        let mut position = segment + offset;
        for record in record::iterate(bytes, BodyCrc::Trust).map_while(Result::ok) {
            let messages = self.messages_of(&record);
            let end = position + u64::from(record.total_size());
            all.extend(&messages);
            topics.insert(record.topic().into_owned());
            self.records.insert(position, Record { segment, end, messages });
            position = end;
        }
        (all, topics)
    }

    fn messages_of(&mut self, record: &RecordView<'_>) -> Vec<Message> {
        if record.topic() == TRANS_OP_HALF_TOPIC {
            return named_by_op(record.body()).iter().filter_map(|half| self.halves.get(&half.0).copied()).collect();
        }
        let message = message_in(record.body());
        if record.topic() == TRANS_HALF_TOPIC {
            self.halves.extend(message.map(|message| (record.queue_offset().0, message)));
        }
        message.into_iter().collect()
    }
}
