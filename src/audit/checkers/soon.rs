//! Checks that sends complete within a time limit.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Violation;
use crate::audit::history::{Event, Timed};

/// Checks that every send completes within `limit`, whether it succeeds, fails or times out.
pub fn sends_end(history: &[Timed], limit: Duration) -> Result<(), Violation> {
    let ended = history.last().map_or(Duration::ZERO, |(at, _)| *at);
    let mut running: BTreeMap<u64, Duration> = BTreeMap::new();
    let late = |message: u64| {
        Err(Violation::new(
            "sends end",
            format!("the send of {message} had not completed after {:.3} s", limit.as_secs_f64()),
        ))
    };
    for (at, event) in history {
        let message = match event {
            Event::Sending(message) => {
                running.insert(*message, *at);
                continue;
            }
            Event::Acknowledged(message, _) | Event::Scheduled(message, _) | Event::TimedFor(message, _) => message,
            Event::Refused(message) | Event::Unknown(message) => message,
            _ => continue,
        };
        if running.remove(message).is_some_and(|began| began + limit < *at) {
            return late(*message);
        }
    }
    match running.iter().find(|(_, began)| **began + limit < ended) {
        Some((message, _)) => late(*message),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects};
    use super::*;

    const LIMIT: Duration = Duration::from_secs(2);

    fn end(history: &[Timed]) -> Result<(), Violation> {
        sends_end(history, LIMIT)
    }

    #[test]
    fn rejects_endless_sends() {
        rejects(
            end,
            &[
                ("send 1, at 3, ack 1 q0:0", "answered late"),
                ("send 1, at 3, got g 1 q0:0", "never"),
                ("send 1, send 2, ack 2 q0:0, at 3, unknown 1", "one of two"),
                ("send 1, at 5, refused 1", "refused late"),
                ("at 1, send 1, at 2, send 2, ack 1 q0:0, at 9, later 2 5", "scheduled late"),
            ],
        );
    }

    #[test]
    fn accepts_sends_that_end() {
        accepts(
            end,
            &[
                ("", "nothing happened"),
                ("send 1, at 2, ack 1 q0:0", "in time"),
                ("send 1, at 1, unknown 1, at 9, got g 1 q0:0", "without an answer"),
                ("send 1, refused 1, send 2, at 1, later 2 30", "refused and scheduled"),
                ("at 8, send 1, at 9, got g 1 q0:0", "the history ends too early to tell"),
                ("send 1, send 2, send 3, at 1, ack 3 q0:0, ack 1 q0:1, unknown 2", "three at once"),
            ],
        );
    }
}
