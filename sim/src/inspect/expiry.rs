//! Checks that a broker whose disk is too small deletes its oldest messages, and no others.

use std::collections::{BTreeMap, BTreeSet};

use crate::checkers::Violation;
use crate::history::{Event, Message};
use crate::world::Verdict;

/// The name of the checker [`only_oldest_expire`]. Only the scenario `disk_too_small` applies it.
/// INV-LOG-2.
pub const OLDEST_GO: &str = "only the oldest messages expire";

/// Checks the history of one broker: an acknowledged message may be gone only if all messages that were acknowledged
/// before its send are gone too. At least one message has to remain.
pub fn only_oldest_expire(history: &[Event]) -> Verdict {
    let found = history.iter().filter(|event| matches!(event, Event::Found(..)));
    let found: BTreeSet<_> = found.map(|event| (event.message(), event.place())).collect();
    let mut began: BTreeMap<Message, Option<Message>> = BTreeMap::new();
    let mut first_kept = None;
    let mut last_gone = None;
    for event in history {
        match event {
            Event::Sending(message) => drop(began.insert(*message, first_kept)),
            Event::Acknowledged(message, place) if found.contains(&(Some(*message), Some(place))) => {
                first_kept.get_or_insert(*message);
            }
            Event::Acknowledged(message, _) => match began.get(message).copied().flatten() {
                Some(older) => return Err(Violation::new(OLDEST_GO, format!("{message} is gone, {older} is kept"))),
                None => last_gone = Some(message),
            },
            _ => {}
        }
    }
    match last_gone.filter(|_| first_kept.is_none()) {
        Some(message) => Err(Violation::new(OLDEST_GO, format!("all are gone, {message} too"))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;
    use crate::history::Queue;

    /// Each lower-case letter of `story` is a send, and the same letter in upper case its acknowledgement. `found`
    /// lists the stored messages; `!` is message `b` at a wrong offset.
    fn check((story, found): &(&str, &str)) -> Verdict {
        let place = |letter: u8| (Queue::new("b", "t", u32::from(letter % 2)), u64::from(letter));
        let story = story.bytes().map(|letter| match letter.to_ascii_lowercase() {
            small if small == letter => Event::Sending(small.into()),
            small => Event::Acknowledged(small.into(), place(small)),
        });
        let found = found.bytes().map(|letter| match letter {
            b'!' => Event::Found(b'b'.into(), place(b'z')),
            letter => Event::Found(letter.into(), place(letter)),
        });
        only_oldest_expire(&story.chain(found).collect::<Vec<_>>())
    }

    #[test]
    fn what_is_gone_is_older_than_what_is_kept() {
        judges(
            check,
            &[
                (("aAbBcC", "ac"), "one in the middle is gone"),
                (("aAbBcC", "ab"), "the last is gone"),
                (("aAbBcC", ""), "all are gone"),
                (("aAbB", "a!"), "one has moved"),
                (("aAbcCB", "ac"), "one of two that were sent at once is gone, and an older one kept"),
            ],
            &[
                (("aAbBcC", "abc"), "nothing is gone"),
                (("aAbBcC", "c"), "the oldest are gone"),
                (("abABcC", "ac"), "of two that were sent at once, either may lie first"),
                (("aAbcC", "ac"), "one was never acknowledged"),
                (("abBcCA", "c"), "the answer to an old one came late"),
            ],
        );
    }
}
