//! Finds the periods of a history in which no send was acknowledged.

use serde::Serialize;

use crate::audit::file::{Entry, Recorded};
use crate::audit::history::Event;

/// A shorter time between two acknowledgements is a pause only if a send failed in it.
const PAUSE_MIN_US: i64 = 100_000;

/// An interval in which no producer got an acknowledgement.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Pause {
    /// The start of the pause, in milliseconds since 1970.
    pub from: i64,
    pub millis: i64,
    /// The number of messages whose send was refused during the pause, or ended with an unknown outcome.
    pub failed: usize,
}

/// The pauses from the first send to the last outcome, in order.
pub fn pauses(histories: &[Recorded]) -> Vec<Pause> {
    let mut sends: Vec<(i64, &Event)> = histories.iter().flat_map(sends_of).collect();
    sends.sort_by_key(|(at, _)| *at);
    let Some(&(mut from, _)) = sends.first() else { return Vec::new() };
    let mut pauses = Vec::new();
    let mut failed = 0;
    for (index, &(at, event)) in sends.iter().enumerate() {
        failed += usize::from(matches!(event, Event::Refused(_) | Event::Unknown(_)));
        if matches!(event, Event::Acknowledged(..) | Event::Scheduled(..)) || index + 1 == sends.len() {
            let micros = at.saturating_sub(from);
            if micros >= PAUSE_MIN_US || failed > 0 {
                pauses.push(Pause { from: from / 1_000, millis: micros / 1_000, failed });
            }
            from = at;
            failed = 0;
        }
    }
    pauses
}

/// The events of sends, with their wall-clock times in microseconds.
fn sends_of(history: &Recorded) -> impl Iterator<Item = (i64, &Event)> {
    use Event::{Acknowledged, Refused, Scheduled, Sending, Unknown};
    history.entries.iter().filter_map(|entry| match entry {
        Entry::Event(at, event @ (Sending(_) | Acknowledged(..) | Scheduled(..) | Refused(_) | Unknown(_))) => {
            Some((history.zero_us.saturating_add_unsigned(*at), event))
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::history::Queue;

    fn history(zero_ms: i64, events: Vec<(u64, Event)>) -> Recorded {
        let entries = events.into_iter().map(|(ms, event)| Entry::Event(ms * 1_000, event)).collect();
        Recorded { recorder: 0, name: String::new(), zero_us: zero_ms * 1_000, entries, cut_bytes: 0 }
    }

    #[test]
    fn any_producer_ends_a_pause_and_the_last_one_needs_no_end() {
        let ok = || Event::Acknowledged(0, (Queue::new("a", "T", 0), 0));
        let one = history(5_000, vec![(0, Event::Sending(0)), (10, ok()), (20, Event::Refused(0)), (30, ok())]);
        let other = history(6_000, vec![(0, ok()), (50, ok()), (3_050, Event::Unknown(0)), (9_000, Event::Healed)]);
        let found: Vec<_> = pauses(&[other, one]).iter().map(|it| (it.from, it.millis, it.failed)).collect();
        assert_eq!(found, [(5_010, 20, 1), (5_030, 970, 0), (6_050, 3_000, 1)]);
        assert_eq!(pauses(&[]), []);
    }
}
