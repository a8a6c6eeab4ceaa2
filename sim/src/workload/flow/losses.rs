//! Exempts a flow's messages from checks when their log records were lost in a way that the configuration permits.

use std::collections::BTreeSet;

use metaq::proto::message::system::{TIMER_TOPIC, TRANS_HALF_TOPIC};

use super::App;
use super::book::{Book, Fate};
use crate::exemptions::Losses;
use crate::plan::Sends;
use crate::stage::kept::POP_JOURNAL;
use crate::workload::pop::seen::{Call, Delivery, Seen};

impl App {
    /// Flags each of the flow's messages that a permitted data loss, such as that of a forced election, may have
    /// affected, so that the checks exempt it.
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
            for (message, life) in &mut book.messages_sent {
                life.has_lost_retry = losses.took_retry_of(*message);
            }
        }
    }
}

/// Flags the messages whose send or recall a permitted data loss may have undone. `first_topic` is the topic in which a
/// send is first stored, such as the timer topic. If only a later copy of a message was lost, the message must still be
/// delivered.
fn excuse_sends(book: &mut Book, first_topic: &str, losses: &Losses) {
    for (message, life) in &mut book.messages_sent {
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

/// Whether a data loss may have undone `call`, which is a receive, an ack or a change of the invisible time.
pub(super) fn may_undo(losses: &Losses, broker: usize, call: &Call) -> bool {
    losses.may_undo(broker, POP_JOURNAL, call.asked..call.end())
}

/// Returns the recorded POP calls and deliveries (`seen`) for the POP checkers, without the messages for which a data
/// loss may have undone a call. The flow's final check still requires that those messages are consumed or
/// dead-lettered.
pub(super) fn without_undone(seen: &Seen, broker: usize, losses: &Losses) -> Seen {
    let is_undone = |delivery: &&Delivery| {
        let mut calls = delivery.uses.iter().map(|it| &it.call).chain([&delivery.call]);
        calls.any(|call| may_undo(losses, broker, call))
    };
    let mut undone = BTreeSet::from_iter(seen.deliveries.iter().filter(is_undone).map(|it| it.message));
    // A FIFO batch is redelivered as a whole, so exempt all its messages if one is exempt.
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
            book.life(1).fate = Fate::Required;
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
