//! Flips bits in the records of a machine's commit log.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use metaq::env::{Disk, OpenMode};
use metaq::proto::message::record::{BodyCrc, MAGIC_AT, Parsed, TOTAL_SIZE_AT};
use metaq::proto::message::{parse, seal};

use crate::disk::disk_of;
use crate::payload::message_of;
use crate::random::Stream;
use crate::well_known::LOG;
use crate::world::{NodeId, World};

const SIZE_BYTE: Range<usize> = TOTAL_SIZE_AT + 2..TOTAL_SIZE_AT + 3;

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
        while let Ok(Parsed::Record(record)) = parse(&bytes[at..], BodyCrc::VerifyRecord) {
            let len = record.bytes().len();
            let begins = base + at as u64;
            if let Some(message) = message_of(&record).ok().filter(|_| part.contains(&begins)) {
                let behind_body = record.topic_bytes().len() + 1 + record.properties_bytes().len() + 2;
                let body = len - behind_body - record.body().len();
                let is_whole = begins + len as u64 <= part.end;
                records.extend(is_whole.then(|| (path.clone(), at, body..len - behind_body, len, message)));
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
        // The header, the body, the topic and the properties, the seal, or with `in_queues` the size.
        let parts = [MAGIC_AT..body.start, body.clone(), body.end..len, len - seal::SIZE..len, SIZE_BYTE];
        let part = random.pick(&parts[..parts.len() - usize::from(!in_queues)]);
        let byte = part.start + random.below(part.len() as u64) as usize;
        let _ = world.disk(victim).flip_bit(&path, (record + byte) as u64, random.below(8) as u8);
    }
    hit
}
