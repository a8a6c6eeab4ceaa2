//! A disk that is too small costs the oldest messages, and no others.

use std::collections::{BTreeMap, BTreeSet};

use crate::checkers::Violation;
use crate::history::{Event, Message};
use crate::scenarios::Verdict;

/// The promise. Only `disk_too_small` checks it.
pub const OLDEST_GO: &str = "only the oldest messages expire";

/// Of one broker: no acknowledged message is gone while one is kept that was acknowledged before it was sent, and not all
/// are gone.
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

    /// A small letter is sent and its capital acknowledged; the second text is what is found, `!` at the wrong place.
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
