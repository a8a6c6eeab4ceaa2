//! What an allowed loss excuses in a flow, message by message.

use std::collections::BTreeSet;

use metaq::proto::message::system::{TIMER_TOPIC, TRANS_HALF_TOPIC};

use super::book::{Book, Fate};
use super::App;
use crate::exemptions::Losses;
use crate::stage::kept::POP_JOURNAL;
use crate::workload::pop::seen::{Call, Delivery, Seen};
use crate::workload::Sends;

impl App {
    /// Enters the losses so far into the book.
    pub(super) fn excuse_losses(&self) {
        let losses = self.stage.losses();
        let first_topic = match self.flow.sends {
            Sends::Plain | Sends::Ordered => self.flow.topic.as_str(),
            Sends::Timed => TIMER_TOPIC,
            Sends::Transactional => TRANS_HALF_TOPIC,
        };
        let book = &mut self.shared().book;
        excuse_sends(book, first_topic, &losses);
        if !self.flow.consumes.is_pop() {
            // Such a consumer is also beyond a message whose retry is lost.
            let passed = self.stage.at_lost_offsets();
            for (message, life) in &mut book.lives {
                life.may_be_passed |= passed.contains(message) || losses.took_copy_of(*message);
            }
        }
    }
}

/// Sends are stored in `first_topic`. A message that has only lost a later copy is still owed.
fn excuse_sends(book: &mut Book, first_topic: &str, losses: &Losses) {
    for (message, life) in &mut book.lives {
        life.may_be_gone = losses.took(first_topic, *message);
        if losses.took_copy_of(*message) {
            life.queued_at = None;
        }
        let Some(recall) = &life.recalled else { continue };
        if losses.0.iter().any(|loss| losses.may_undo(loss.broker, TIMER_TOPIC, recall.clone())) {
            life.fate = Fate::Open;
        }
    }
}

/// Whether a loss may have undone a receive, an ack or a change of the invisible time.
pub(super) fn may_undo(losses: &Losses, broker: usize, call: &Call) -> bool {
    losses.may_undo(broker, POP_JOURNAL, call.asked..call.end())
}

/// What the checkers of POP judge: all but the messages of such calls. The book still asks that those are finished.
pub(super) fn without_undone(seen: &Seen, broker: usize, losses: &Losses) -> Seen {
    let is_undone = |delivery: &&Delivery| {
        let mut calls = delivery.uses.iter().map(|it| &it.call).chain([&delivery.call]);
        calls.any(|call| may_undo(losses, broker, call))
    };
    let mut undone = BTreeSet::from_iter(seen.deliveries.iter().filter(is_undone).map(|it| it.message));
    // The messages of a FIFO batch come again together.
    while let Some(batch) = seen
        .batches()
        .filter(|_| seen.terms.is_ordered)
        .find(|batch| (1..batch.len()).contains(&batch.iter().filter(|it| undone.contains(&it.message)).count()))
    {
        undone.extend(batch.iter().map(|it| it.message));
    }
    let mut rest = seen.clone();
    rest.deliveries.retain(|it| !undone.contains(&it.message));
    rest.stored.retain(|_, message| !undone.contains(message));
    rest.dead_letters.retain(|message| !undone.contains(message));
    rest
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::world::NodeId;

    #[test]
    fn a_message_may_be_missing_only_if_the_record_of_its_send_is_lost() {
        for (topic, lost, is_excused) in [(TIMER_TOPIC, 1, true), (TIMER_TOPIC, 2, false), ("flow0", 1, false)] {
            let mut book = Book::default();
            book.life(1).fate = Fate::Owed;
            excuse_sends(&mut book, TIMER_TOPIC, &Losses::of_one(topic, lost, 0));
            assert_eq!(book.judge(Duration::MAX).is_ok(), is_excused, "#{lost} of {topic}");
            assert_eq!(book.unfinished().is_none(), is_excused, "#{lost} of {topic}");
            book.stored = [((0, 0, 0), 1), ((0, 0, 1), 1)].into();
            assert!(book.judge(Duration::MAX).is_err(), "no loss excuses a second copy");
        }
    }

    #[test]
    fn the_checkers_of_pop_keep_what_was_received_before_or_after_a_loss() {
        let received_at = |second: u64| {
            let asked = Duration::from_secs(second);
            Delivery {
                call: Call { broker: NodeId::WORLD, asked, answered: Some(asked), life: None, is_replicated: false },
                receive: second as usize,
                message: second,
                queue: 0,
                offset: second,
                attempts: 1,
                token: (false, 0, 0),
                invisible: Duration::ZERO,
                uses: Vec::new(),
            }
        };
        let seen = Seen { deliveries: [3, 6, 11].map(received_at).into(), ..Seen::default() };
        let losses = Losses::of_one(POP_JOURNAL, 0, 0);
        let judged =
            |broker| Vec::from_iter(without_undone(&seen, broker, &losses).deliveries.iter().map(|it| it.message));
        assert_eq!(judged(0), [3, 11]);
        assert_eq!(judged(1), [3, 6, 11]);
    }
}
