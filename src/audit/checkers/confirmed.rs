//! Checks that no consumer read a message that a crash later removed.

use std::collections::BTreeMap;

use super::Violation;
use crate::audit::history::{Event, Place};

/// The name under which this checker reports violations.
///
/// The simulator tolerates some lost messages. Under ASYNC_FLUSH, it tolerates those that were not on the device at a
/// power cut or a failed fsync. With automatic failover, it tolerates those lost in an election that an operator
/// forced, and those that injected faults removed from every member of the in-sync set.
/// INV-CQ-2.
const NAME: &str = "nothing is read above the confirmed position";

/// Checks that every consumed message is still at the same offset at the end of the run. If one is not, a consumer read
/// it while a crash could still remove it.
///
/// The guarantee always holds under SYNC_FLUSH, and under ASYNC_FLUSH as long as no machine loses power.
pub fn nothing_read_early(history: &[Event]) -> Result<(), Violation> {
    let mut found: BTreeMap<&Place, u64> = BTreeMap::new();
    for event in history {
        if let Event::Found(message, place) = event {
            found.insert(place, *message);
        }
    }
    for event in history {
        let Event::Consumed(group, message, place) = event else { continue };
        let (queue, offset) = place;
        match found.get(place) {
            Some(there) if there == message => {}
            Some(there) => {
                let finding =
                    format!("{group} received {message} at offset {offset} of {queue}, which now holds {there}");
                return Err(Violation::new(NAME, finding));
            }
            None => {
                let finding =
                    format!("{group} received {message} at offset {offset} of {queue}, but it is no longer stored");
                return Err(Violation::new(NAME, finding));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    #[test]
    fn rejects_early_reads() {
        rejects(
            untimed(nothing_read_early),
            &[
                ("send 1, got g 1 q0:0, unknown 1", "read, then lost"),
                ("got g 1 q0:0, found 2 q0:0", "read, then overwritten"),
                ("got g 1 q0:0, found 1 q0:1", "read, then moved"),
                ("got g 1 q0:0, got g 2 q0:1, found 1 q0:0", "the second was read too early"),
                ("got g 1 q0:0, got h 2 q0:0, found 1 q0:0", "the other group saw something else"),
            ],
        );
    }

    #[test]
    fn accepts_safe_reads() {
        accepts(
            untimed(nothing_read_early),
            &[
                ("", "nothing happened"),
                ("send 1, ack 1 q0:0, got g 1 q0:0, found 1 q0:0", "read after the acknowledgement"),
                ("send 1, got g 1 q0:0, ack 1 q0:0, found 1 q0:0", "read before its sender heard"),
                ("send 1, got g 1 q0:0, unknown 1, found 1 q0:0", "read, its sender never heard"),
                ("send 1, unknown 1, found 1 q0:0", "never read"),
                ("got g 1 q0:0, got h 1 q0:0, got g 1 q0:0, found 1 q0:0", "read by all"),
            ],
        );
    }
}
