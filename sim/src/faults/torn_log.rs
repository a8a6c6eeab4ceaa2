//! A power cut that loses exactly the last record of a commit log, which randomly torn writes seldom do.

use std::path::{Path, PathBuf};

use metaq::env::{Disk, OpenMode};
use metaq::proto::message::{BodyCrc, Parsed, parse};

use crate::disk::{Choose, Drive, disk_of};
use crate::well_known::STORE;
use crate::world::{NodeId, World};

struct KeepAll;

impl Choose for KeepAll {
    fn choose(&mut self, count: u64) -> u64 {
        count - 1
    }
}

/// Cuts the power. Every unsynced write reaches the device except the last record of the log. True if that one was unsynced.
pub(super) fn cut(world: &World, node: NodeId) -> bool {
    let drive = world.disk(node);
    let lost = unsynced_last_record(&drive);
    world.power_cut_by(node, &mut KeepAll);
    drive.kill();
    let Some((path, at, before)) = lost else { return false };
    let restored = disk_of(world, node).open(&path, OpenMode::Write).and_then(|file| file.write_at(at, &before));
    drive.settle();
    restored.is_ok()
}

/// The segment and position of the last record, and what the device has there instead of it.
fn unsynced_last_record(drive: &Drive) -> Option<(PathBuf, u64, Vec<u8>)> {
    let log = Path::new(STORE).join("commitlog");
    let (path, at, record) = drive.peek_names(&log).into_iter().rev().find_map(|name| {
        let path = log.join(name);
        let bytes = drive.peek_cached(&path, 0, usize::MAX)?;
        let mut last = 0..0;
        while let Ok(Parsed::Record(view)) = parse(&bytes[last.end..], BodyCrc::Verify) {
            last = last.end..last.end + view.bytes().len();
        }
        (!last.is_empty()).then(|| (path, last.start as u64, bytes[last].to_vec()))
    })?;
    let mut before = drive.peek_durable(&path, at, record.len()).unwrap_or_default();
    before.resize(record.len(), 0);
    (before != record).then_some((path, at, before))
}
