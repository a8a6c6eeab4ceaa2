//! Checks that a group's offset is always one that was committed, and does not go back without cause.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::Violation;
use crate::audit::history::{Event, Queue, Timed};

/// The name under which violations are reported. Brokers save offsets only periodically, so the simulator allows a
/// crash to lose the commits of the last 5 or 10 s.
const NAME: &str = "offsets are what was committed";

#[derive(Default)]
struct Progress {
    /// The largest offset anybody tried to commit.
    tried: Option<u64>,
    /// The acknowledged commits, as (time, offset).
    committed: Vec<(Duration, u64)>,
    /// The lowest offset that the broker may return.
    floor: Option<u64>,
    /// Whether the broker went down since the last commit began. An acknowledgement that arrives now may be from the
    /// dead process, so it is ignored.
    interrupted: bool,
}

/// Checks the committed offsets of groups whose members commit only increasing offsets. The broker must never return an
/// offset above the highest that a member tried to commit. Nor may it return one below an acknowledged commit, unless
/// it went down less than `saved_within` after that commit.
pub fn offsets_committed(history: &[Timed], saved_within: Duration) -> Result<(), Violation> {
    let mut groups: BTreeMap<(&Arc<str>, &Queue), Progress> = BTreeMap::new();
    for (at, event) in history {
        match event {
            Event::Committing(group, (queue, offset)) => {
                let progress = groups.entry((group, queue)).or_default();
                progress.tried = progress.tried.max(Some(*offset));
                progress.interrupted = false;
            }
            Event::Committed(group, (queue, offset)) => {
                let progress = groups.entry((group, queue)).or_default();
                if !progress.interrupted {
                    progress.committed.push((*at, *offset));
                    progress.floor = progress.floor.max(Some(*offset));
                }
            }
            Event::Down(broker) => {
                for (_, progress) in groups.iter_mut().filter(|((_, queue), _)| queue.broker == *broker) {
                    let saved = |(when, _): &&(Duration, u64)| *when + saved_within <= *at;
                    progress.floor = progress.committed.iter().filter(saved).map(|(_, offset)| *offset).max();
                    let floor = progress.floor;
                    progress.committed.retain(|(_, offset)| Some(*offset) <= floor);
                    progress.interrupted = true;
                }
            }
            Event::Offset(group, queue, returned) => {
                let Some(progress) = groups.get(&(group, queue)) else { continue };
                if *returned < progress.floor {
                    let finding = format!(
                        "{group} committed {:?} in {queue}, but the broker returned {returned:?}",
                        progress.floor
                    );
                    return Err(Violation::new(NAME, finding));
                }
                if *returned > progress.tried && returned.is_some_and(|returned| returned > 0) {
                    let finding = format!(
                        "the broker returned {returned:?} for {group} in {queue}, but at most {:?} was committed",
                        progress.tried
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
    use super::super::testing::{accepts, rejects};
    use super::*;

    fn check(history: &[Timed]) -> Result<(), Violation> {
        offsets_committed(history, Duration::from_secs(10))
    }

    #[test]
    fn rejects_lost_and_invented_offsets() {
        rejects(
            check,
            &[
                ("committing g q0:5, committed g q0:5, offset g q0 3", "it went back"),
                ("committing g q0:5, committed g q0:5, offset g q0 -", "it is gone"),
                ("committing g q0:5, committed g q0:5, offset g q0 9", "nobody committed that"),
                ("committing g q0:5, committed g q0:5, at 20, down broker, at 25, offset g q0 0", "saved and lost"),
                (
                    "committing g q0:5, committed g q0:5, at 15, committing g q0:8, committed g q0:8, at 20, \
                     down broker, offset g q0 4",
                    "the older one was saved",
                ),
                ("committing g q0:5, committed g q0:5, at 20, down other, at 25, offset g q0 0", "another broker died"),
            ],
        );
    }

    #[test]
    fn accepts_what_may_be() {
        accepts(
            check,
            &[
                ("", "nothing happened"),
                ("committing g q0:5, committed g q0:5, offset g q0 5", "as committed"),
                ("committing g q0:5, offset g q0 5", "not acknowledged yet and done"),
                ("committing g q0:5, offset g q0 -", "not acknowledged and not done"),
                ("committing g q0:5, committed g q0:5, at 5, down broker, offset g q0 -", "not saved yet"),
                ("committing g q0:5, committed g q0:5, at 20, down broker, offset g q0 5", "saved"),
                ("committing g q0:5, down broker, committed g q0:5, offset g q0 -", "its answer was on the way"),
                ("offset g q0 0, committing h q0:5, committed h q0:5, offset h q1 -", "other groups and queues"),
                (
                    "committing g q0:5, committed g q0:5, at 11, committing g q0:7, committed g q0:7, at 12, \
                     down broker, offset g q0 6, committing g q0:6, committed g q0:6, offset g q0 7",
                    "something between",
                ),
            ],
        );
    }
}
