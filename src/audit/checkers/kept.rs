//! Checks durability: acknowledged messages stay at their offsets, and refused ones are not stored.

use std::collections::{BTreeMap, BTreeSet};

use super::Violation;
use crate::audit::history::{Event, Place};

/// The name under which this checker reports violations.
///
/// The simulator tolerates some lost messages. Under ASYNC_FLUSH, it tolerates exactly those that were not on the
/// device at a power cut or a failed fsync. It also tolerates losses after two disks of a SYNC_MASTER's replica group
/// are lost. With automatic failover, it tolerates those lost in an election that an operator forced, and those that
/// injected faults removed from every member of the in-sync set.
/// INV-LOG-3.
const NAME: &str = "acknowledged messages are kept";

/// Checks that every acknowledged message is stored at the acknowledged offset, and that no refused message is stored.
///
/// A message whose send had an unknown outcome may be stored or not.
pub fn acknowledged_kept(history: &[Event]) -> Result<(), Violation> {
    let found: BTreeMap<&Place, u64> = history.iter().filter_map(Event::found).collect();
    let stored: BTreeSet<u64> = found.values().copied().collect();
    for event in history {
        match event {
            Event::Acknowledged(message, place) => {
                let (queue, offset) = place;
                match found.get(place) {
                    Some(there) if there == message => {}
                    Some(there) => {
                        let finding = format!("{queue} holds {there} at {offset}, acknowledged as {message}");
                        return Err(Violation::new(NAME, finding));
                    }
                    None => {
                        let finding = format!("{message} was acknowledged at {offset} of {queue} and is lost");
                        return Err(Violation::new(NAME, finding));
                    }
                }
            }
            Event::Refused(message) if stored.contains(message) => {
                return Err(Violation::new(NAME, format!("{message} was refused but is stored")));
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    #[test]
    fn rejects_losses() {
        rejects(
            untimed(acknowledged_kept),
            &[
                ("send 1, ack 1 q0:0", "lost, nothing else there"),
                ("send 1, send 2, ack 1 q0:0, ack 2 q0:1, found 1 q0:0", "the tail is lost"),
                ("send 1, send 2, ack 1 q0:0, ack 2 q0:1, found 2 q0:1", "the head is lost"),
                ("send 1, send 2, ack 1 q0:0, unknown 2, found 2 q0:0", "another message took its place"),
                ("send 1, ack 1 q0:0, found 1 q0:1", "moved within its queue"),
                ("send 1, ack 1 q0:0, found 1 q1:0", "moved to another queue"),
                ("send 1, refused 1, found 1 q0:0", "refused and yet stored"),
            ],
        );
    }

    #[test]
    fn accepts_what_was_promised() {
        accepts(
            untimed(acknowledged_kept),
            &[
                ("", "nothing happened"),
                ("send 1, ack 1 q0:0, found 1 q0:0", "kept"),
                ("send 1, unknown 1", "never arrived"),
                ("send 1, unknown 1, found 1 q0:0", "arrived, the answer was lost"),
                ("send 1, refused 1", "refused"),
                ("send 1, send 2, ack 2 q0:0, ack 1 q0:1, found 1 q0:1, found 2 q0:0", "answers out of order"),
                ("send 1, send 2, ack 2 q1:0, unknown 1, found 2 q1:0, found 1 q0:0", "two queues at once"),
            ],
        );
    }
}
