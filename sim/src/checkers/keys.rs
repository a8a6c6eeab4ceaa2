//! Checks that the messages of one key are consumed in the order in which they were sent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Violation;
use metaq::audit::history::{Event, Message};

/// The name under which this checker's violations are reported.
const NAME: &str = "messages of a key keep their order";

/// Checks the order per key: before a group first consumes a message, it must have consumed every message of the same
/// key that was acknowledged before that message's send started. `key_of` returns `None` for unordered messages.
///
/// A message whose send was never acknowledged need not be consumed before any other. Only a message's first delivery
/// to a group is checked: a retried send may be stored twice, so redeliveries may come in any order. The guarantee
/// holds for orderly consumer groups, if no acknowledged message may be lost.
pub fn keys_in_order(history: &[Event], key_of: impl Fn(Message) -> Option<u64>) -> Result<(), Violation> {
    let mut acknowledged: BTreeMap<u64, Vec<Message>> = BTreeMap::new();
    // For each message: its key, and how many messages of that key were acknowledged when its send started.
    let mut before: BTreeMap<Message, (u64, usize)> = BTreeMap::new();
    let mut consumed: BTreeSet<(&Arc<str>, Message)> = BTreeSet::new();
    for event in history {
        match event {
            Event::Sending(message) => {
                if let Some(key) = key_of(*message) {
                    before.insert(*message, (key, acknowledged.get(&key).map_or(0, Vec::len)));
                }
            }
            Event::Acknowledged(message, _) => {
                if let Some(key) = key_of(*message) {
                    acknowledged.entry(key).or_default().push(*message);
                }
            }
            Event::Consumed(group, message, (queue, offset)) => {
                let Some((key, count)) = before.get(message).filter(|_| consumed.insert((group, *message))) else {
                    continue;
                };
                let earlier = acknowledged.get(key).map_or(&[][..], |all| &all[..*count]);
                if let Some(missing) = earlier.iter().find(|earlier| !consumed.contains(&(group, **earlier))) {
                    let finding = format!(
                        "{group} received {message} at offset {offset} of {queue} before {missing}, which has the \
                             same key"
                    );
                    return Err(Violation::new(NAME, finding));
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

    /// Runs the checker with a message's last digit as its key. The digit 0 means no key.
    fn check(history: &[Event]) -> Result<(), Violation> {
        keys_in_order(history, |message| Some(message % 10).filter(|key| *key > 0))
    }

    #[test]
    fn rejects_overtaking() {
        rejects(
            untimed(check),
            &[
                ("send 1, ack 1 q0:0, send 11, ack 11 q0:1, got g 11 q0:1, got g 1 q0:0", "one queue"),
                (
                    "send 1, ack 1 q0:0, send 11, ack 11 q1:0, got g 11 q1:0",
                    "two queues, and the first is not there yet",
                ),
                ("send 1, ack 1 q0:0, send 11, unknown 11, got g 11 q0:1", "nobody knew that it is stored"),
                (
                    "send 1, ack 1 q0:0, send 11, ack 11 q0:1, got h 1 q0:0, got g 11 q0:1",
                    "another group got the first",
                ),
                (
                    "send 1, send 11, ack 11 q0:0, ack 1 q0:1, send 21, ack 21 q0:2, got g 1 q0:1, got g 21 q0:2",
                    "behind one of two at once",
                ),
            ],
        );
    }

    #[test]
    fn accepts_order() {
        accepts(
            untimed(check),
            &[
                ("", "nothing happened"),
                ("send 1, ack 1 q0:0, send 11, ack 11 q0:1, got g 1 q0:0, got g 11 q0:1", "in order"),
                ("send 1, ack 1 q0:0, send 2, ack 2 q1:0, got g 2 q1:0, got g 1 q0:0", "keys are apart"),
                ("send 1, send 11, ack 1 q0:1, ack 11 q0:0, got g 11 q0:0, got g 1 q0:1", "both at once"),
                ("send 1, unknown 1, send 11, ack 11 q0:0, got g 11 q0:0", "one that nobody promised"),
                (
                    "send 1, ack 1 q0:0, send 11, ack 11 q0:1, got g 1 q0:0, got g 11 q0:1, got g 1 q0:0",
                    "consumed again",
                ),
                ("send 10, ack 10 q0:0, send 20, ack 20 q1:0, got g 20 q1:0", "no key"),
            ],
        );
    }
}
