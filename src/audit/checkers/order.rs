//! Checks that each queue stores messages in the order in which they were sent.

use std::collections::BTreeMap;

use super::Violation;
use crate::audit::history::{Event, Queue};

/// The name under which violations are reported. Under ASYNC_FLUSH, the simulator exempts the records that were not on
/// the device at a power cut or a failed fsync.
const NAME: &str = "a queue keeps the order of its sends";

/// Checks that if a message was acknowledged before the send of another to the same queue started, the first has the
/// smaller offset.
///
/// A single log guarantees this across all producers, provided that no acknowledged message may be lost.
pub fn stored_in_order(history: &[Event]) -> Result<(), Violation> {
    // For each queue, the acknowledgements that raised its largest offset, as (event index, message, offset).
    let mut largest: BTreeMap<&Queue, Vec<(usize, u64, u64)>> = BTreeMap::new();
    let mut began: BTreeMap<u64, usize> = BTreeMap::new();
    for (now, event) in history.iter().enumerate() {
        match event {
            Event::Sending(message) => {
                began.insert(*message, now);
            }
            Event::Acknowledged(message, (queue, offset)) => {
                let largest = largest.entry(queue).or_default();
                let began = began.remove(message).unwrap_or(0);
                let before = &largest[..largest.partition_point(|(moment, ..)| *moment < began)];
                if let Some((_, first, at)) = before.last().filter(|(.., at)| at >= offset) {
                    let finding = format!("{message} got offset {offset} of {queue} after {first} got offset {at}");
                    return Err(Violation::new(NAME, finding));
                }
                if largest.last().is_none_or(|(.., at)| offset > at) {
                    largest.push((now, *message, *offset));
                }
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
    fn rejects_overtaking() {
        rejects(
            untimed(stored_in_order),
            &[
                ("send 1, ack 1 q0:5, send 2, ack 2 q0:4", "the later one came before"),
                ("send 1, ack 1 q0:5, send 2, ack 2 q0:5", "at the same place"),
                ("send 1, ack 1 q0:5, send 2, ack 2 q0:6, send 3, ack 3 q0:5", "the offset went back"),
                ("send 1, send 2, ack 2 q0:1, ack 1 q0:0, send 3, ack 3 q0:0", "behind two at once"),
                ("send 1, ack 1 q0:9, send 2, send 3, ack 3 q0:3, ack 2 q0:10", "one of two at once"),
            ],
        );
    }

    #[test]
    fn accepts_what_a_log_gives() {
        accepts(
            untimed(stored_in_order),
            &[
                ("", "nothing happened"),
                ("send 1, ack 1 q0:0, send 2, ack 2 q0:1", "one after the other"),
                ("send 1, send 2, ack 2 q0:0, ack 1 q0:1", "both at once, in any order"),
                ("send 1, ack 1 q0:5, send 2, ack 2 q1:0", "queues are apart"),
                ("send 1, unknown 1, send 2, ack 2 q0:0, found 2 q0:0, found 1 q0:1", "one that nobody was told of"),
                ("send 1, send 2, ack 1 q0:7, send 3, ack 3 q0:8, ack 2 q0:2", "one that took long"),
            ],
        );
    }
}
