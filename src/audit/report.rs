//! Selects the events that explain a violation: those of its messages, and the brokers' faults around them.

use std::collections::BTreeSet;

use super::checkers::Violation;
use super::history::{Event, Message};
use super::merge::{Merged, PROCESS_STEP};

/// The most events shown for one violation.
const EVENTS_MAX: usize = 12;

/// Returns the report lines that explain a violation: the events of the messages that it names, and the broker starts
/// and stops around them. Each line has the time in seconds, the process and the event.
pub fn matters(merged: &Merged, violation: &Violation) -> Vec<String> {
    let named = numbers(&violation.finding);
    let events: Vec<_> = merged.with_processes().collect();
    let about = |event: &Event| event.message().is_some_and(|message| named.contains(&message));
    let is_cluster_event = |event: &Event| matches!(event, Event::Up(_) | Event::Down(_) | Event::Healed);
    let message_events: Vec<usize> = (0..events.len()).filter(|at| about(&events[*at].1.1)).collect();
    let mut chosen: BTreeSet<usize> = BTreeSet::new();
    chosen.extend(message_events.iter().take(6));
    chosen.extend(message_events.iter().rev().take(3));
    // Add broker starts and stops: first those after the messages' first event, then the latest ones before it.
    let from = message_events.first().copied().unwrap_or(events.len());
    let cluster_events = (0..events.len()).filter(|at| is_cluster_event(&events[*at].1.1));
    let (before, after): (Vec<usize>, Vec<usize>) = cluster_events.partition(|at| *at < from);
    for at in after.into_iter().chain(before.into_iter().rev()) {
        if chosen.len() < EVENTS_MAX {
            chosen.insert(at);
        }
    }
    let line = |at: &usize| {
        let (process, (when, event)) = events[*at];
        format!("{:>12.6} {:<20} {event}", when.as_secs_f64(), merged.processes[process].name)
    };
    chosen.iter().map(line).collect()
}

/// Extracts the message numbers from a violation's text. Smaller numbers, such as offsets, are ignored.
fn numbers(text: &str) -> BTreeSet<Message> {
    let words = text.split(|c: char| !c.is_ascii_digit());
    words.filter_map(|word| word.parse().ok()).filter(|number| *number >= PROCESS_STEP).collect()
}

#[cfg(test)]
mod tests {
    use super::super::file::{Entry, Recorded};
    use super::super::history::Queue;
    use super::super::mark::number;
    use super::super::merge::merge;
    use super::*;

    #[test]
    fn a_message_s_life_and_what_befell_brokers_matter() {
        let mut events = vec![Event::Up("b".into()), Event::Sending(number(7, 1)), Event::Sending(number(7, 2))];
        events.extend((3..1_000).map(|count| Event::Unknown(number(7, count))));
        events.push(Event::Down("b".into()));
        events.push(Event::Acknowledged(number(7, 1), (Queue::new("b", "t", 0), 5)));
        let entries = events.into_iter().zip(0..).map(|(event, at)| Entry::Event(at, event)).collect();
        let recorded = Recorded { recorder: 7, name: "orders".into(), zero_us: 0, entries, cut_bytes: 0 };
        let merged = merge(&[recorded]);
        let lines = matters(&merged, &Violation::new("x", "10000000001 was acknowledged at 5 of b/t/0 and is lost"));
        let text = lines.join("\n");
        for needed in ["sending", "acknowledged", "up ", "down"] {
            assert!(text.contains(needed), "{needed} is missing in\n{text}");
        }
        assert!(!text.contains("unknown") && !text.contains("10000000002") && lines.len() == 4, "{text}");
    }
}
