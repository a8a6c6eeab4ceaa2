//! A start stores the timer log's newest units again, because the last process's fsync of them may have failed.

use std::io::{self, ErrorKind};
use std::path::Path;

use metaq::env::Disk;
use metaq::store::timer::{FILE_SIZE, TimerCheckpoint, TimerLog, UNIT_SIZE, Unit, UnitLog};

use crate::mem_disk::{MemDisk, Op, now};

fn open(disk: &MemDisk) -> io::Result<TimerLog> {
    now(TimerLog::open(disk.door(), Path::new("/store")))
}

/// A disk with a timer log of at least so many bytes, of which only the files' names are synced.
fn unsynced(bytes: u64) -> MemDisk {
    let disk = MemDisk::new();
    let mut log = open(&disk).unwrap();
    while log.end().0 < bytes {
        log.append(&Unit::Mark(TimerCheckpoint::default()));
    }
    log.write().unwrap();
    now(disk.sync_dir(Path::new("/store/timer"))).unwrap();
    disk
}

#[test]
fn a_start_writes_and_syncs_the_newest_timer_units_whichever_files_they_are_in() {
    let end = FILE_SIZE + UNIT_SIZE as u64;
    let disk = unsynced(end);
    let before = disk.ops().len();
    let mut log = open(&disk).unwrap();
    let written = |op: &Op| if let Op::Write { bytes, .. } = op { bytes.len() as u64 } else { 0 };
    assert!(disk.ops()[before..].iter().map(written).sum::<u64>() >= FILE_SIZE);
    let found = disk.power_cut(|| 0);
    assert_eq!(found.files().iter().map(|file| found.get(file).unwrap().len() as u64).sum::<u64>(), end);

    log.delete_first_file().unwrap();
    assert_eq!(open(&disk).unwrap().end().0, end);
}

#[test]
fn the_timer_log_opens_on_a_full_disk_but_not_if_a_write_or_sync_fails() {
    let disk = unsynced(1);
    disk.refuse(|op| matches!(op, Op::Write { .. }).then_some(ErrorKind::StorageFull));
    assert_eq!(open(&disk).unwrap().end().0, UNIT_SIZE as u64);
    disk.refuse(|op| matches!(op, Op::Write { .. }).then_some(ErrorKind::Other));
    assert!(open(&disk).is_err());
    disk.refuse(|op| matches!(op, Op::Sync { .. }).then_some(ErrorKind::Other));
    assert!(open(&disk).is_err());
}
