//! Checks that a crash takes only what was too young to be on the disk.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::audit::history::{Event, Place, Timed};

use super::Violation;

const SYNCED: &str = "what is old enough to be synced is kept";

/// Checks that acknowledged messages are kept, when a crash may lose data that was not fsynced. A message may be
/// missing only if its broker's machine went down between the start of the send and `unsynced_for` after the
/// acknowledgement.
pub fn synced_kept(history: &[Timed], unsynced_for: Duration) -> Result<(), Violation> {
    let found: BTreeMap<&Place, u64> = history.iter().filter_map(|(_, event)| event.found()).collect();
    let mut sent = BTreeMap::new();
    let mut downs = BTreeMap::<&str, Vec<Duration>>::new();
    for (at, event) in history {
        match event {
            Event::Sending(message) => drop(sent.insert(*message, *at)),
            Event::Down(machine) => downs.entry(machine).or_default().push(*at),
            _ => {}
        }
    }
    for (at, event) in history {
        let Event::Acknowledged(message, place) = event else { continue };
        let from = sent.get(message).copied().unwrap_or_default();
        let until = *at + unsynced_for;
        let taken = downs.get(&*place.0.broker).is_some_and(|downs| downs.iter().any(|at| (from..until).contains(at)));
        if !taken && found.get(place) != Some(message) {
            let (queue, offset) = place;
            let finding = format!("{message}, acknowledged at {offset} of {queue}, is lost, and no crash explains it");
            return Err(Violation::new(SYNCED, finding));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects};
    use super::*;

    #[test]
    fn a_crash_takes_only_what_is_young() {
        let check = |history: &[Timed]| synced_kept(history, Duration::from_secs(6));
        rejects(
            check,
            &[
                ("send 1, ack 1 q0:0", "nothing went down"),
                ("send 1, ack 1 q0:0, at 6, down broker", "old enough"),
                ("send 1, ack 1 q0:0, at 3, down other", "another machine"),
                ("at 1, down broker, at 2, send 1, ack 1 q0:0", "it went down before"),
                ("send 1, ack 1 q0:0, at 7, down broker, found 2 q0:0", "another one took its place"),
            ],
        );
        accepts(
            check,
            &[
                ("send 1, ack 1 q0:0, at 5, down broker", "young"),
                ("send 1, at 3, down broker, at 4, ack 1 q0:0", "its answer was on its way"),
                ("send 1, ack 1 q0:0, at 6, down broker, found 1 q0:0", "kept"),
                ("send 1, ack 1 q0:0, at 5, down broker, found 2 q0:0", "young, and another one took its place"),
                ("send 1, unknown 1", "nobody said that it is stored"),
            ],
        );
    }
}
