//! Checks that delayed messages are delivered, and never early.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Violation;
use crate::audit::history::{Event, Timed};

/// The name under which this checker reports violations. Under ASYNC_FLUSH, a crash may lose the delayed message
/// itself, which is no violation. If it loses only the copy that was delivered to the target queue, the broker must
/// deliver the message again.
const NAME: &str = "delayed messages are kept and on time";
/// The tolerance for an early delivery: brokers measure time in whole milliseconds.
const PRECISION: Duration = Duration::from_millis(1);

/// Checks that every acknowledged delayed message is in a queue at the end of the run, even if clocks jumped.
pub fn delayed_kept(history: &[Timed]) -> Result<(), Violation> {
    let mut missing = scheduled(history);
    for (_, event) in history {
        if let Event::Found(message, _) = event {
            missing.remove(message);
        }
    }
    match missing.first() {
        Some(message) => Err(Violation::new(NAME, format!("delayed message {message} was acknowledged and is lost"))),
        None => Ok(()),
    }
}

/// The delayed messages that a broker acknowledged.
fn scheduled(history: &[Timed]) -> BTreeSet<u64> {
    let events = history.iter().map(|(_, event)| event);
    events.filter(|event| matches!(event, Event::Scheduled(..))).filter_map(Event::message).collect()
}

/// Runs [`delayed_kept`], and checks that no message was consumed before its delay had passed, measured from the start
/// of its send.
pub fn delayed_on_time(history: &[Timed]) -> Result<(), Violation> {
    delayed_kept(history)?;
    let scheduled = scheduled(history);
    let mut sent: BTreeMap<u64, Duration> = BTreeMap::new();
    let mut consumed: BTreeMap<u64, Duration> = BTreeMap::new();
    for (at, event) in history {
        match event {
            Event::Sending(message) if scheduled.contains(message) => {
                sent.insert(*message, *at);
            }
            Event::Consumed(_, message, _) if scheduled.contains(message) => {
                consumed.entry(*message).or_insert(*at);
            }
            _ => {}
        }
    }
    for (_, event) in history {
        let Event::Scheduled(message, delay) = event else { continue };
        let due = sent.get(message).copied().unwrap_or_default() + *delay;
        if let Some(at) = consumed.get(message).filter(|at| **at + PRECISION <= due) {
            let at = at.as_secs_f64();
            let due = due.as_secs_f64();
            return Err(Violation::new(NAME, format!("{message} was delivered at {at:.3} s, due at {due:.3} s")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects};
    use super::*;

    #[test]
    fn rejects_lost_and_early_messages() {
        rejects(
            delayed_on_time,
            &[
                ("send 1, later 1 5", "lost"),
                ("send 1, later 1 5, at 4, got g 1 q0:0, found 1 q0:0", "a second early"),
                ("at 10, send 1, later 1 5, at 14, got g 1 q0:0, found 1 q0:0", "early, sent later"),
                ("send 1, send 2, later 1 5, later 2 5, at 5, got g 1 q0:0, found 1 q0:0", "the second is lost"),
                ("send 1, later 1 5, at 1, got h 1 q0:0, at 6, got g 1 q0:0, found 1 q0:0", "early for one group"),
            ],
        );
    }

    #[test]
    fn accepts_messages_on_time() {
        accepts(
            delayed_on_time,
            &[
                ("", "nothing happened"),
                ("send 1, later 1 5, at 5, got g 1 q0:0, found 1 q0:0", "to the second"),
                ("send 1, later 1 5, at 500, got g 1 q0:0, found 1 q0:0", "late"),
                ("send 1, later 1 5, at 9, found 1 q0:0", "stored, not consumed yet"),
                ("send 1, unknown 1, at 3, got g 1 q0:0, found 1 q0:0", "not known to be delayed"),
                ("at 3, send 1, at 4, later 1 5, at 8, got g 1 q0:0, at 9, got g 1 q0:0, found 1 q0:0", "twice"),
            ],
        );
    }
}
