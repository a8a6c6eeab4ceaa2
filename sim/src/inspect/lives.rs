//! Checks that a topic that is deleted and created again has no message from before the deletion, and all messages from
//! after it.

use std::collections::BTreeSet;

use crate::checkers::Violation;
use crate::history::Message;
use crate::world::Verdict;

/// The messages sent to a topic before and after its last deletion.
#[derive(Default)]
pub struct Lives {
    living: BTreeSet<Message>,
    /// The delayed and timed messages accepted since the last deletion. The topic may be deleted before they are due.
    waiting: BTreeSet<Message>,
    dead: BTreeSet<Message>,
}

impl Lives {
    /// Records that a message was acknowledged.
    pub fn stored(&mut self, message: Message) {
        self.living.insert(message);
    }

    /// Records that a delayed or timed message was accepted.
    pub fn scheduled(&mut self, message: Message) {
        self.waiting.insert(message);
    }

    /// Records that the topic was deleted.
    pub fn deleted(&mut self) {
        self.dead.append(&mut self.living);
        self.dead.append(&mut self.waiting);
    }

    /// Checks the messages `found` by a read of the whole topic.
    ///
    /// # Errors
    /// If the topic has a message from before its last deletion, or lacks one that was acknowledged since.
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

    /// In `story`, a digit is an acknowledged message, a letter a delayed one, and `|` deletes the topic. `found` lists
    /// the messages that are read.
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
