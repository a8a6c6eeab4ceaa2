//! A topic that is deleted and made again has nothing of its former lives, and all of the present one.

use std::collections::BTreeSet;

use crate::checkers::Violation;
use crate::history::Message;
use crate::scenarios::Verdict;

/// What was sent to a topic in which of its lives.
#[derive(Default)]
pub struct Lives {
    living: BTreeSet<Message>,
    /// Accepted for later in the present life, which may end before their time.
    waiting: BTreeSet<Message>,
    dead: BTreeSet<Message>,
}

impl Lives {
    /// A message was acknowledged.
    pub fn stored(&mut self, message: Message) {
        self.living.insert(message);
    }

    /// One was accepted that comes after a delay or at a time.
    pub fn scheduled(&mut self, message: Message) {
        self.waiting.insert(message);
    }

    /// The topic is deleted.
    pub fn deleted(&mut self) {
        self.dead.append(&mut self.living);
        self.dead.append(&mut self.waiting);
    }

    /// The whole topic was read.
    ///
    /// # Errors
    /// If it has a message of a former life, or lacks one of the present life.
    pub fn read(&self, found: &BTreeSet<Message>) -> Verdict {
        if let Some(message) = found.intersection(&self.dead).next() {
            let finding = format!("{message} was acknowledged in a topic that was deleted, and is in the new one");
            return Err(Violation::new("what was deleted does not come back", finding));
        }
        self.living.difference(found).next().map_or(Ok(()), |message| {
            let finding = format!("{message} was acknowledged in the topic's present life and is lost");
            Err(Violation::new("acknowledged messages are kept", finding))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// A digit is stored, a letter scheduled, `|` deletes; the second text is what is read.
    fn check((story, found): &(&str, &str)) -> Verdict {
        let mut lives = Lives::default();
        for step in story.bytes() {
            match step {
                b'|' => lives.deleted(),
                b'0'..=b'9' => lives.stored(step.into()),
                _ => lives.scheduled(step.into()),
            }
        }
        lives.read(&found.bytes().map(Message::from).collect())
    }

    #[test]
    fn what_was_deleted_does_not_come_back() {
        judges(
            check,
            &[
                (("12|", "12"), "all is back"),
                (("1|2", "12"), "an old one lies before the new one"),
                (("1||2", "12"), "it is from two lives ago"),
                (("a|1", "1a"), "a delayed one came into the new topic"),
                (("1|23", "3"), "the deletion took a new one"),
            ],
            &[
                (("12|", ""), "it is empty"),
                (("1|2", "2"), "it has the new one"),
                (("1|2a", "2"), "a delayed one is not due"),
                (("b|2a", "2a"), "it is due"),
                (("1|2", "29"), "a send whose answer was lost is there"),
            ],
        );
    }
}
