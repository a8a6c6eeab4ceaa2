//! Checks that messages reach the dead-letter queue when their retries are used up.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Violation;
use metaq::audit::history::Event;

/// The name under which violations are reported. Each attempt to send a message back may store one dead letter.
const NAME: &str = "failed messages end as dead letters";

#[derive(Default)]
struct RetryRecord {
    given_up: bool,
    attempts: usize,
    dead: usize,
    tried: u32,
}

/// Checks that every message that was sent back after its last retry is in its group's dead-letter queue. No message
/// may be there more often than it was sent back, or before it was retried `times` times. No message may be retried
/// more than `times` times.
pub fn dead_letters(history: &[Event], times: u32) -> Result<(), Violation> {
    let mut records: BTreeMap<(&Arc<str>, u64), RetryRecord> = BTreeMap::new();
    for event in history {
        match event {
            Event::Tried(group, message, tried) => {
                let record = records.entry((group, *message)).or_default();
                record.tried = record.tried.max(*tried);
            }
            Event::HandingBack(group, message) => records.entry((group, *message)).or_default().attempts += 1,
            Event::GivenUp(group, message) => records.entry((group, *message)).or_default().given_up = true,
            Event::DeadLetter(group, message) => records.entry((group, *message)).or_default().dead += 1,
            _ => {}
        }
    }
    for ((group, message), RetryRecord { given_up, attempts, dead, tried }) in records {
        let wrong = if given_up && dead == 0 {
            "was sent back after its last retry and is lost".to_owned()
        } else if dead > attempts {
            format!("was sent back {attempts} times and is in the dead-letter queue {dead} times")
        } else if dead > 0 && tried < times {
            format!("is in the dead-letter queue after {tried} of {times} retries")
        } else if tried > times {
            format!("was retried {tried} times, the limit is {times}")
        } else {
            continue;
        };
        return Err(Violation::new(NAME, format!("{message} of {group} {wrong}")));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    fn check(history: &[Event]) -> Result<(), Violation> {
        dead_letters(history, 2)
    }

    #[test]
    fn rejects_wrong_fates() {
        rejects(
            untimed(check),
            &[
                ("tried g 1 2, handing g 1, gave g 1", "lost at the end"),
                ("tried g 1 2, handing g 1, gave g 1, dead g 1, dead g 1", "two letters"),
                ("tried g 1 0, handing g 1, dead g 1", "too early"),
                ("tried g 1 1, tried g 1 2, tried g 1 3", "once too often"),
                ("tried g 1 2, dead g 1", "never handed back"),
                (
                    "tried g 1 2, handing g 1, gave g 1, tried h 1 2, handing h 1, gave h 1, dead h 1",
                    "one of two groups",
                ),
            ],
        );
    }

    #[test]
    fn accepts_right_fates() {
        accepts(
            untimed(check),
            &[
                ("", "nothing happened"),
                ("tried g 1 0, got g 1 q0:0", "consumed at once"),
                (
                    "tried g 1 0, handing g 1, back g 1, tried g 1 1, handing g 1, back g 1, tried g 1 2",
                    "consumed at last",
                ),
                ("tried g 1 2, handing g 1, gave g 1, dead g 1", "a dead letter"),
                ("tried g 1 2, handing g 1, handing g 1, gave g 1, dead g 1, dead g 1", "handed back twice"),
                ("tried g 1 2, handing g 1, dead g 1", "nobody was told"),
                ("tried g 1 2, handing g 1", "the request was lost"),
            ],
        );
    }
}
