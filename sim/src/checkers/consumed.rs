//! Checks that a group of the client library consumes every acknowledged message, and never commits past an unconsumed
//! one.

use std::collections::BTreeSet;

use super::Violation;
use metaq::audit::history::{Event, Message, Place};

/// Checks that `group` consumed every acknowledged message, from its queue or from the retry queue. The simulator
/// allows the group 5 s for this after queues have moved between its consumers, and 180 s after a period of injected
/// faults.
pub fn everything_consumed(history: &[Event], group: &str) -> Result<(), Violation> {
    let consumed: BTreeSet<Message> = consumed_by(history, group).map(|(message, _)| message).collect();
    match acknowledged(history).find(|(message, _)| !consumed.contains(message)) {
        Some((message, (queue, offset))) => Err(Violation::new(
            "a group consumes everything",
            format!("{message} at offset {offset} of {queue} was never consumed"),
        )),
        None => Ok(()),
    }
}

/// Checks that whenever a broker returned a committed offset of `group`, the group had consumed every acknowledged
/// message below that offset.
///
/// The group must start at the beginning of each queue and send nothing back for a retry, because the committed offset
/// moves past a message that waits in the retry queue.
/// INV-CLI-1.
pub fn commits_consumed(history: &[Event], group: &str) -> Result<(), Violation> {
    let mut open: BTreeSet<(&Place, Message)> =
        acknowledged(history).map(|(message, place)| (place, message)).collect();
    for event in history {
        match event {
            Event::Consumed(by, message, place) if **by == *group => drop(open.remove(&(place, *message))),
            Event::Offset(of, queue, Some(offset)) if **of == *group => {
                if let Some(((_, at), message)) = open.iter().find(|((its, at), _)| its == queue && at < offset) {
                    let finding = format!(
                        "the committed offset passed {message} at offset {at} of {queue} before it was consumed"
                    );
                    return Err(Violation::new("only what is consumed is committed", finding));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn acknowledged(history: &[Event]) -> impl Iterator<Item = (Message, &Place)> {
    history.iter().filter_map(|event| match event {
        Event::Acknowledged(message, place) => Some((*message, place)),
        _ => None,
    })
}

fn consumed_by<'a>(history: &'a [Event], group: &'a str) -> impl Iterator<Item = (Message, &'a Place)> {
    history.iter().filter_map(move |event| match event {
        Event::Consumed(by, message, place) if **by == *group => Some((*message, place)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    #[test]
    fn a_group_consumes_everything() {
        let check = || untimed(|history| everything_consumed(history, "g"));
        rejects(
            check(),
            &[
                ("ack 1 q0:0", "nothing came"),
                ("ack 1 q0:0, ack 2 q0:1, got g 1 q0:0", "the last one did not come"),
                ("ack 1 q0:0, ack 2 q0:1, got g 2 q0:1, got g 2 q0:1", "one was passed over"),
                ("ack 1 q0:0, got h 1 q0:0", "another group got it"),
                ("ack 1 q0:0, ack 2 q1:0, got g 1 q0:0", "a queue was forgotten"),
            ],
        );
        accepts(
            check(),
            &[
                ("ack 1 q0:0, ack 2 q0:1, got g 2 q0:1, got g 1 q0:0", "out of order"),
                ("send 1, got g 1 q0:0, ack 1 q0:0", "before its sender heard"),
                ("ack 1 q0:0, got g 1 r0:0", "from the retry queue"),
                ("send 1, unknown 1, send 2, refused 2", "nothing was promised"),
                ("ack 1 q0:0, got g 1 q0:0, got g 1 q0:0", "twice"),
            ],
        );
    }

    #[test]
    fn only_what_is_consumed_is_committed() {
        let check = || untimed(|history| commits_consumed(history, "g"));
        rejects(
            check(),
            &[
                ("ack 1 q0:0, offset g q0 1", "never consumed"),
                ("ack 1 q0:0, offset g q0 1, got g 1 q0:0", "consumed afterwards"),
                ("ack 1 q0:0, ack 2 q0:1, got g 2 q0:1, offset g q0 2", "a slow call was overtaken"),
                ("ack 1 q0:0, got h 1 q0:0, offset g q0 1", "consumed by another group"),
                ("send 1, offset g q0 1, ack 1 q0:0", "passed before its sender heard"),
            ],
        );
        accepts(
            check(),
            &[
                ("ack 1 q0:0, ack 2 q0:1, got g 2 q0:1, offset g q0 0", "it waits for the slow call"),
                ("ack 1 q0:0, ack 2 q0:1, got g 2 q0:1, got g 1 q0:0, offset g q0 2", "both are done"),
                ("ack 1 q0:0, offset h q0 1", "another group's offset"),
                ("ack 1 q1:0, offset g q0 1, offset g q1 none", "another queue's"),
                ("send 1, got g 1 q0:0, offset g q0 1, ack 1 q0:0", "all before its sender heard"),
            ],
        );
    }
}
