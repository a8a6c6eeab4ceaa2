//! Corrupts records in a machine's commit log, at bytes where a checksum or another copy can detect it.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use metaq::env::{Disk, OpenMode};
use metaq::proto::message::parse;
use metaq::proto::message::record::{BodyCrc, Parsed, BODY_CRC_AT, MAGIC_AT, PHYSICAL_OFFSET_AT, TOTAL_SIZE_AT};

use crate::disk::disk_of;
use crate::payload::message_of;
use crate::random::Stream;
use crate::well_known::LOG;
use crate::world::{NodeId, World};

/// Flips one bit in each of a few records within `part` of a machine's commit log, and returns the numbers of their
/// messages. `in_queues` says that the slaves already have these records in their consume queues, so the size field may
/// be corrupted too.
pub fn flip(
    world: &World,
    victim: NodeId,
    (part, in_queues): (Range<u64>, bool),
    random: &mut Stream,
) -> BTreeSet<u64> {
    // The disk handle in `World::env` fails while the machine is down, so use one that does not.
    let disk = disk_of(world, victim);
    let mut records = Vec::new();
    for entry in disk.read_dir(Path::new(LOG)).unwrap_or_default() {
        let path = Path::new(LOG).join(&entry.name);
        let base = entry.name.parse().unwrap_or(0_u64);
        let Ok(file) = disk.open(&path, OpenMode::Read) else { continue };
        let mut bytes = vec![0; file.len().unwrap_or(0) as usize];
        if file.read_at(0, &mut bytes).is_err() {
            continue;
        }
        let mut at = 0;
        while let Ok(Parsed::Record(record)) = parse(&bytes[at..], BodyCrc::Verify) {
            let len = record.bytes().len();
            let begins = base + at as u64;
            if let Some(message) = message_of(&record).ok().filter(|_| part.contains(&begins)) {
                let behind_body = record.topic_bytes().len() + 1 + record.properties_bytes().len() + 2;
                let body = len - behind_body - record.body().len();
                let is_whole = begins + len as u64 <= part.end;
                records.extend(is_whole.then(|| (path.clone(), at, body, record.body().len(), message)));
            }
            at += len;
        }
    }
    let mut hit = BTreeSet::new();
    for _ in 0..random.between(1, 4) {
        if records.is_empty() {
            break;
        }
        let (path, record, body, len, message) = random.pick(&records).clone();
        if !hit.insert(message) {
            continue;
        }
        // Pick a byte whose corruption can be detected: in the magic, the checksum, the physical offset or the body, or
        // with `in_queues` in the size.
        let byte = match random.below(if in_queues { 7 } else { 6 }) {
            0 => MAGIC_AT,
            1 => BODY_CRC_AT + random.below(4) as usize,
            2 => PHYSICAL_OFFSET_AT + 7,
            6 => TOTAL_SIZE_AT + 2,
            _ => body + random.below(len as u64) as usize,
        };
        let _ = world.disk(victim).flip_bit(&path, (record + byte) as u64, random.below(7) as u8);
    }
    hit
}
