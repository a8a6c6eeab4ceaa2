//! Which folders are refused because their log is missing or short.

use super::LogOwner::{Master, Slave};
use super::*;
use crate::proto::PhysicalOffset;
use Part::{Crashed, EmptySegment, Offset, Ours, Queue, Segment, Synced, Table};

const SEGMENT: u64 = 1024;

/// A file in a store's folder.
#[derive(Clone, Copy, Debug)]
enum Part {
    /// The first segment.
    Segment,
    /// The first segment, as an empty file.
    EmptySegment,
    /// The marker of an unclean exit.
    Crashed,
    /// A file that only metaq writes.
    Ours,
    /// A checkpoint that says that a record was fsynced.
    Synced,
    /// A queue table with this log end.
    Table(u64),
    /// A file in this folder below topic `T`, with an entry whose record ends at this position.
    Queue(&'static str, u64),
    /// A consumer group's offset.
    Offset(u64),
}

impl Part {
    fn file(self) -> (String, Vec<u8>) {
        let first = paths::file_name(0);
        match self {
            Segment => (format!("commitlog/{first}"), vec![0; SEGMENT as usize]),
            EmptySegment => (format!("commitlog/{first}"), Vec::new()),
            Crashed => ("abort".into(), Vec::new()),
            Ours => ("config/queueLocks.json".into(), Vec::new()),
            Synced => {
                let checkpoint = Checkpoint { physic_msg_timestamp: Millis(1), ..Checkpoint::default() };
                ("checkpoint".into(), checkpoint.encode().into())
            }
            Table(log_end) => ("queueTable".into(), QueueTable { log_end, ..QueueTable::default() }.encode().unwrap()),
            Queue(folder, end) => {
                let entry = QueueEntry { physical: PhysicalOffset(end - 100), size: 100, tags_code: 0 };
                (format!("consumequeue/T/{folder}/{first}"), entry.encode().into())
            }
            Offset(offset) => {
                let offsets = format!(r#"{{"offsetTable":{{"T@g":{{0:{offset}}}}}}}"#);
                ("config/consumerOffset.json".into(), offsets.into())
            }
        }
    }
}

fn refusal(owner: LogOwner, parts: &[Part]) -> Option<OpenError> {
    let root = tempfile::tempdir().unwrap();
    let disk = crate::env::real::env().disk;
    for (name, bytes) in parts.iter().map(|part| part.file()) {
        let path = root.path().join(name);
        disk.create_dir_all(path.parent().unwrap()).unwrap();
        disk.open(&path, OpenMode::CreateNew).unwrap().write_at(0, &bytes).unwrap();
    }
    check(&disk, &StoreOptions { segment_size: SEGMENT, ..StoreOptions::new(root.path()) }, owner).err()
}

#[test]
fn a_folder_that_had_a_log_is_refused_without_it() {
    for (owner, parts) in [
        (Master, &[Offset(1)][..]),
        (Master, &[Table(SEGMENT), Queue("0", 500), Queue("1", 1500)]),
        (Slave, &[Queue("0", 500)]),
        // An empty log is accepted if an interrupted recovery explains it: metaq used the folder, it crashed, the empty
        // segment exists, and no record was fsynced. Each case below lacks one of these four.
        (Master, &[Crashed, EmptySegment, Queue("0", 500)]),
        (Master, &[Ours, EmptySegment, Queue("0", 500)]),
        (Master, &[Ours, Crashed, Queue("0", 500)]),
        (Master, &[Ours, Crashed, EmptySegment, Synced, Queue("0", 500)]),
    ] {
        let refused = refusal(owner, parts);
        assert!(matches!(refused, Some(OpenError::LogMissing { .. })), "{owner:?} {parts:?}: {refused:?}");
    }
}

#[test]
fn a_closed_master_is_refused_if_its_table_or_any_queue_reaches_beyond_its_log() {
    for parts in [&[Segment, Table(1500)][..], &[Segment, Queue("0", 500), Queue("1", 1500)]] {
        let refused = refusal(Master, parts);
        let is_incomplete = matches!(refused, Some(OpenError::LogIncomplete { limit: SEGMENT, needed: 1500, .. }));
        assert!(is_incomplete, "{parts:?}: {refused:?}");
    }
}

#[test]
fn a_folder_that_has_lost_nothing_for_good_is_admitted() {
    for (why, owner, parts) in [
        ("nothing was consumed", Master, &[Offset(0)][..]),
        ("no record was ever synced", Master, &[Ours, Crashed, EmptySegment, Queue("0", 500)]),
        ("a slave was removing its expired log", Slave, &[Ours, Queue("0", 500)]),
        ("a slave copies the rest again", Slave, &[Segment, Queue("0", 1500)]),
        ("a copy of a queue is no queue", Master, &[Segment, Queue("0.bak", 1500)]),
        ("a folder is no queue file", Master, &[Segment, Queue("0/00000000000000000007", 1500)]),
    ] {
        let refused = refusal(owner, parts);
        assert!(refused.is_none(), "{why}: {refused:?}");
    }
}
