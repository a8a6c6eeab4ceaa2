//! A store's folder in memory, which a test builds record by record and then damages, and the checks of a start on it.
//!
//! The queue under test is queue 0 of topic `T`. A *picture* shows its files, with a character for each entry:
//!
//! | | |
//! |---|---|
//! | `o` | the entry of the newest record with this number, which consumers get |
//! | `x` | the same, but the record has expired or is damaged |
//! | `-` | a filler |
//! | `.` | zeros |
//! | `_` | the file is missing |
//! | `?` | anything else |

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use metaq::env::{Disk, Millis, OpenMode};
use metaq::proto::message::encode::blank;
use metaq::proto::message::record::{BLANK_SIZE, MAGIC_AT, QUEUE_OFFSET_AT};
use metaq::proto::message::{encode_record, hash, patch_offsets};
use metaq::proto::{PhysicalOffset, QueueOffset};
use metaq::store::checkpoint::Checkpoint;
use metaq::store::{CQ_UNIT_SIZE, OpenError, Opened, QueueEntry, RecoveryReport, Repair, StoreOptions, open};

use super::support::{Faults, Running, START, TestClock, TestDisk, message};
use crate::mem_disk::{MemDisk, now};

const ROOT: &str = "/store";
const UNIT: u64 = CQ_UNIT_SIZE as u64;
pub const QUEUE: &str = "consumequeue/T/0";

/// Methods name a record by its index in the log, and a queue's file by its index in the queue.
pub struct Folder {
    pub disk: MemDisk,
    pub options: StoreOptions,
    records: Vec<Record>,
    end: u64,
    /// Files that no sync has covered, with their content.
    cached: Vec<(PathBuf, Vec<u8>)>,
    is_full: bool,
}

struct Record {
    topic: &'static str,
    number: u64,
    entry: QueueEntry,
}

/// What consumers find in the queue.
#[derive(Debug, PartialEq)]
pub struct Served {
    pub range: Range<u64>,
    pub messages: Vec<(PhysicalOffset, QueueOffset)>,
}

/// A start that has passed the checks.
pub struct Start {
    folder: Folder,
    pub served: Served,
    pub picture: String,
    report: RecoveryReport,
    /// See [`Faults::calls`].
    pub calls: usize,
}

/// Building the log.
impl Folder {
    /// Eight records fill a segment, and four entries a queue's file.
    pub fn new() -> Folder {
        Folder::sized(1024, 4)
    }

    pub fn sized(segment_size: u64, entries_per_file: u64) -> Folder {
        let queue_file_size = entries_per_file * UNIT;
        let options = StoreOptions { segment_size, queue_file_size, index_enabled: false, ..StoreOptions::new(ROOT) };
        Folder { disk: MemDisk::new(), options, records: Vec::new(), end: 0, cached: Vec::new(), is_full: false }
    }

    /// Appends records of the queue with these numbers. They get no entries.
    pub fn log(self, numbers: Range<u64>) -> Folder {
        numbers.fold(self, |folder, number| folder.record("T", number))
    }

    /// Appends records of another topic.
    pub fn others(self, count: u64) -> Folder {
        let next = self.records.iter().filter(|record| record.topic == "U").count() as u64;
        (next..next + count).fold(self, |folder, number| folder.record("U", number))
    }

    pub fn record(mut self, topic: &'static str, number: u64) -> Folder {
        let mut bytes = Vec::new();
        let size = encode_record(&mut bytes, &message(topic, 0, &[7; 21], "KEYS\u{1}k\u{2}TAGS\u{1}A\u{2}")).unwrap();
        let left = self.options.segment_size - self.end % self.options.segment_size;
        if left < (size + BLANK_SIZE) as u64 {
            self.write_log(self.end, &blank(left as u32));
            self.end += left;
        }
        let physical = PhysicalOffset(self.end);
        patch_offsets(&mut bytes, QueueOffset(number), physical, Millis(START + self.records.len() as i64));
        self.write_log(self.end, &bytes);
        self.end += size as u64;
        let entry = QueueEntry { physical, size: size as u32, tags_code: hash::tags_code("A") };
        self.records.push(Record { topic, number, entry });
        self
    }

    /// All segments so far expire. The queue's files stay.
    pub fn expire(mut self) -> Folder {
        self.end = self.end.next_multiple_of(self.options.segment_size);
        self.without("commitlog")
    }

    /// A broker starts and stops: all records have their entries, and the queue table says so.
    pub fn closed(self) -> Folder {
        now(self.open().close());
        self
    }

    /// A broker starts and is killed: all records have their entries, and the queue table is the old one.
    pub fn killed(self) -> Folder {
        drop(self.open());
        self
    }

    /// The folder is marked as not closed.
    pub fn crashed(self) -> Folder {
        self.disk.put(path("abort"), b"");
        self
    }

    /// The checkpoint has the time of the record `synced`, and says that the records before `confirmed` are confirmed.
    pub fn checkpoint(self, synced: i64, confirmed: usize) -> Folder {
        let checkpoint = Checkpoint {
            physic_msg_timestamp: Millis(START + synced),
            confirm_phy_offset: self.at(confirmed) as i64,
            ..Checkpoint::default()
        };
        self.disk.put(path("checkpoint"), &checkpoint.encode());
        self
    }

    /// Where a record begins.
    pub fn at(&self, record: usize) -> u64 {
        self.records[record].entry.physical.0
    }

    /// The entry of the newest record of the queue with this number.
    pub fn entry_of(&self, number: u64) -> Option<QueueEntry> {
        self.records.iter().rfind(|record| record.topic == "T" && record.number == number).map(|record| record.entry)
    }

    fn write_log(&self, at: u64, bytes: &[u8]) {
        self.write("commitlog", self.options.segment_size, at, bytes);
    }

    fn write(&self, directory: &str, file_size: u64, at: u64, bytes: &[u8]) {
        self.disk.create_dir_all(&path(directory)).unwrap();
        let name = path(&format!("{directory}/{:020}", at - at % file_size));
        let file = self.disk.open(&name, OpenMode::CreateOrOpen).unwrap();
        file.set_len(file_size).unwrap();
        file.write_at(at % file_size, bytes).unwrap();
    }
}

/// Damage.
impl Folder {
    /// Removes a file or a directory.
    pub fn without(self, relative: &str) -> Folder {
        self.disk.remove_dir_all(&path(relative)).unwrap();
        self
    }

    pub fn without_table(self) -> Folder {
        self.without("queueTable").without("queueTable.bak")
    }

    pub fn lose_file(self, file: u64) -> Folder {
        self.disk.remove_dir_all(&self.file(file)).unwrap();
        self
    }

    pub fn shorten_file(self, file: u64, bytes: u64) -> Folder {
        if let Ok(file) = self.disk.open(&self.file(file), OpenMode::Write) {
            file.set_len(bytes.min(file.len().unwrap())).unwrap();
        }
        self
    }

    /// The file and its name are in the page cache only.
    pub fn unsynced_file(mut self, file: u64) -> Folder {
        self.cached.push((self.file(file), self.disk.get(self.file(file)).unwrap()));
        self.lose_file(file)
    }

    pub fn entry(self, number: u64, entry: QueueEntry) -> Folder {
        self.write(QUEUE, self.options.queue_file_size, number * UNIT, &entry.encode());
        self
    }

    pub fn rot(self, record: usize) -> Folder {
        self.write_log(self.at(record) + MAGIC_AT as u64, &[1]);
        self
    }

    pub fn zero(self, record: usize) -> Folder {
        self.write_log(self.at(record), &vec![0; self.records[record].entry.size as usize]);
        self
    }

    pub fn renumber(self, record: usize, number: u64) -> Folder {
        self.write_log(self.at(record) + QUEUE_OFFSET_AT as u64, &number.to_be_bytes());
        self
    }

    /// A power cut takes the records from this one on.
    pub fn lose_from(mut self, record: usize) -> Folder {
        self = (record..self.records.len()).fold(self, Folder::zero);
        self.end = self.at(record);
        self.records.truncate(record);
        self
    }

    /// The disk has no room for entries until the store is open.
    pub fn full(self) -> Folder {
        Folder { is_full: true, ..self }
    }

    fn file(&self, file: u64) -> PathBuf {
        path(&format!("{QUEUE}/{:020}", file * self.options.queue_file_size))
    }
}

/// Starts.
impl Folder {
    pub fn open(&self) -> Running {
        self.open_on(&self.disk, 0).0.unwrap()
    }

    /// Opens the store while the call with this number fails, if it is not 0. Also tells how many calls were made.
    pub fn open_on(&self, disk: &MemDisk, failing_call: usize) -> (Result<Running, OpenError>, usize) {
        let disk = TestDisk::new(disk.door());
        let faults: Arc<Faults> = Arc::clone(&disk.faults);
        faults.failing_call.store(failing_call, Ordering::Relaxed);
        faults.queues_full.store(self.is_full, Ordering::Relaxed);
        let mut env = metaq::env::real::env();
        env.clock = Arc::new(TestClock(AtomicI64::new(START + 1000)));
        env.disk = Arc::new(disk);
        let opened = now(open(&env, self.options.clone()));
        faults.failing_call.store(0, Ordering::Relaxed);
        faults.queues_full.store(false, Ordering::Relaxed);
        let running = |Opened { store, writer, dispatcher, report }| Running { store, writer, dispatcher, report };
        (opened.map(running), faults.calls.load(Ordering::Relaxed))
    }

    /// Opens and closes the store. After a power cut, a second start has to find nothing to do, serve the same, and give
    /// out the next number.
    #[track_caller]
    pub fn start(self) -> Start {
        let disk = self.copy();
        let (running, calls) = self.open_on(&disk, 0);
        let running = running.unwrap();
        let (served, report) = (Served::by(&running), running.report.clone());
        now(running.close());
        let picture = self.picture(&disk, &served);
        assert_eq!(picture.matches('o').count(), served.messages.len(), "{picture}: {served:?}");

        let mut second = self.open_on(&disk.power_cut(|| 0), 0).0.unwrap();
        assert_eq!((&second.report.repairs[..], second.report.records_read), (&[][..], 0), "the second start");
        assert_eq!(Served::by(&second), served, "the second start");
        assert_eq!(now(second.send("T", 0, b"next")).unwrap().queue_offset.0, served.range.end);
        Start { folder: self, served, picture, report, calls }
    }

    #[track_caller]
    pub fn opens_with(self, range: Range<u64>, picture: &str) -> Start {
        let start = self.start();
        assert_eq!((&start.served.range, &*start.picture), (&range, picture), "{:?}", start.report);
        start
    }

    fn copy(&self) -> MemDisk {
        let disk = self.disk.durable();
        self.cached.iter().for_each(|(path, bytes)| disk.put(path, bytes));
        disk
    }

    fn picture(&self, disk: &MemDisk, served: &Served) -> String {
        let per_file = self.options.queue_file_size / UNIT;
        let sign = |(number, bytes): (u64, &[u8])| match self.entry_of(number).filter(|entry| entry.encode() == bytes) {
            Some(entry) if served.messages.contains(&(entry.physical, QueueOffset(number))) => 'o',
            Some(_) => 'x',
            None if bytes == QueueEntry::FILLER.encode() => '-',
            None if bytes == [0; CQ_UNIT_SIZE] => '.',
            None => '?',
        };
        let names = disk.read_dir(&path(QUEUE)).unwrap_or_default();
        let count = names.last().map_or(0, |last| last.name.parse::<u64>().unwrap() / UNIT / per_file + 1);
        let files = (0..count).map(|file| match disk.get(self.file(file)) {
            Some(bytes) => (file * per_file..).zip(bytes.chunks(CQ_UNIT_SIZE)).map(sign).collect(),
            None => "_".repeat(per_file as usize),
        });
        files.collect::<Vec<String>>().join(" ")
    }

    /// A repair in few words, with records named by their indexes; `None` if it is of another queue, or of a segment's file.
    fn told(&self, repair: &Repair) -> Option<String> {
        let index = |at: &PhysicalOffset| self.records.iter().position(|record| record.entry.physical == *at).unwrap();
        let (queue, told) = match repair {
            Repair::TailCut { at, .. } => return Some(format!("log cut at {}", index(at))),
            Repair::Damage { at, resumed, .. } => return Some(format!("damage {}..{}", index(at), index(resumed))),
            Repair::QueueExtended { queue, was, is } => (queue, format!("extended {was} to {is}")),
            Repair::QueueCut { queue, was, is } => (queue, format!("cut {was} to {is}")),
            Repair::EntriesReplaced { queue, count } => (queue, format!("replaced {count}")),
            Repair::EntriesMissing { queue, from, to } => (queue, format!("missing {from}..{to}")),
            Repair::ImpossibleOffset { queue, found, .. } => (queue, format!("impossible {found}")),
            Repair::OffsetReused { queue, was, is } => (queue, format!("back from {was} to {is}")),
            _ => return None,
        };
        (&*queue.topic == "T").then_some(told)
    }
}

impl Served {
    pub fn by(running: &Running) -> Served {
        let (min, max) = running.range("T", 0);
        Served { range: min..max, messages: running.offsets("T", 0) }
    }
}

impl Start {
    #[track_caller]
    pub fn reports(self, repairs: &str) -> Start {
        let told: Vec<_> = self.report.repairs.iter().filter_map(|repair| self.folder.told(repair)).collect();
        assert_eq!(told.join(", "), repairs);
        self
    }

    #[track_caller]
    pub fn reads(self, records: u64) -> Start {
        assert_eq!(self.report.records_read, records);
        self
    }

    #[track_caller]
    pub fn whichever_call_fails(self) {
        for call in 1..=self.calls {
            self.if_call_fails(call);
        }
    }

    /// A start in which one call fails does and reports the same, or is refused and loses nothing.
    #[track_caller]
    pub fn if_call_fails(&self, call: usize) {
        let disk = self.folder.copy();
        match self.folder.open_on(&disk, call).0 {
            Ok(running) => {
                assert_eq!(Served::by(&running), self.served, "call {call}");
                assert_eq!(running.report, self.report, "call {call}");
                assert_eq!(self.folder.picture(&disk, &self.served), self.picture, "call {call}");
            }
            Err(_) => assert_eq!(Served::by(&self.folder.open_on(&disk, 0).0.unwrap()), self.served, "call {call}"),
        }
    }
}

fn path(relative: &str) -> PathBuf {
    Path::new(ROOT).join(relative)
}
