//! Applies permitted data losses to the model. A request whose effect an election was allowed to lose is treated as one
//! without a response. All other requests keep their guarantees.

use std::collections::BTreeSet;
use std::sync::Arc;

use metaq::proto::message::system::{TIMER_TOPIC, TRANS_OP_HALF_TOPIC};

use super::{Call, Delivery, Fact, Hold, Model, Name, Outcome, exactly};
use crate::exemptions::{Loss, Losses};
use crate::history::Message;
use crate::stage::kept::POP_JOURNAL;

impl Model {
    /// Applies all data losses of the run so far. Call it before each check, because a response can arrive after its
    /// record was lost.
    pub fn take_losses(&mut self, losses: Arc<Losses>) {
        if losses.is_empty() {
            return;
        }
        losses.0[self.losses.0.len()..].iter().for_each(|loss| self.lower_offsets(loss));
        self.facts.retain(|fact, _| match *fact {
            Fact::Record(topic, queue, offset) => !losses.took_offset(topic.broker, topic.name, queue, offset),
            _ => true,
        });
        self.losses = losses;

        let mut undone = BTreeSet::new();
        for ((topic, number), sent) in &mut self.messages {
            if self.losses.took(topic, *number) {
                sent.places.clear();
                undone.insert(sent.call);
            }
        }
        for fact in self.facts() {
            undone
                .extend(self.writers(fact).filter(|(call, _)| self.may_be_undone(fact, call)).map(|(call, _)| call.id));
        }
        for id in undone {
            if self.calls[id].outcome == Outcome::Done {
                self.calls[id].outcome = Outcome::Unknown;
            }
        }
    }

    /// The skipped messages whose dead letters no data loss has removed, each with its group.
    pub fn required_dead_letters(&self) -> Vec<(Name, Message)> {
        let is_kept = |(group, number): &(Name, Message)| !self.losses.took(&format!("%DLQ%{}", group.name), *number);
        self.skipped.iter().copied().filter(is_kept).collect()
    }

    /// Whether a data loss may have removed the lease of a delivery.
    pub(super) fn may_be_lost(&self, Delivery { call, group, .. }: &Delivery) -> bool {
        self.losses.may_undo(group.broker, POP_JOURNAL, call.requested_at..call.responded_at)
    }

    fn may_be_undone(&self, fact: &Fact, write: &Call) -> bool {
        let is_lost = |broker, journal| self.losses.may_undo(broker, journal, write.requested_at..write.ended);
        // The broker of a gRPC send may be unknown. Then a loss at any broker can have affected the message.
        let is_lost_for = |number, journal| {
            let mut sends = self.messages.iter().filter(|((_, it), _)| *it == number);
            let own = sends.find_map(|(_, sent)| sent.broker);
            self.losses.0.iter().any(|loss| is_lost(own.unwrap_or(loss.broker), journal))
        };
        match *fact {
            Fact::Handle(index) => is_lost(self.deliveries[index].group.broker, POP_JOURNAL),
            Fact::Recall(number) => is_lost_for(number, TIMER_TOPIC),
            Fact::Decision(number) => self.losses.took_copy_of(number) || is_lost_for(number, TRANS_OP_HALF_TOPIC),
            _ => {
                let broker = self.brokers.get(&write.id);
                broker.is_some_and(|broker| self.losses.may_undo_change(*broker, write.requested_at..write.ended))
            }
        }
    }

    /// Allows a committed offset to fall to the offset of any lost record of its queue, since an offset beyond the
    /// queue's new end is lowered to that end.
    fn lower_offsets(&mut self, loss: &Loss) {
        for fact in Vec::from_iter(self.facts().cloned()) {
            let Fact::Offset(group, topic, queue) = fact else { continue };
            let lost =
                loss.records.iter().filter(|it| (loss.broker, &*it.topic, it.queue) == (group.broker, topic, queue));
            for record in lost {
                let election = Call { ended: loss.elected_at, ..self.begin(loss.elected_at) };
                self.calls[election.id] = election;
                self.write(&election, fact.clone(), exactly(record.offset), Hold::Perhaps);
            }
        }
    }
}
