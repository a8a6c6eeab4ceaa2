//! A request whose effect an election was allowed to lose counts as one without a response. All others still bind.

use std::collections::BTreeSet;
use std::sync::Arc;

use metaq::proto::message::system::{TIMER_TOPIC, TRANS_OP_HALF_TOPIC};

use super::{exactly, Call, Delivery, Fact, Hold, Model, Outcome};
use crate::exemptions::{Loss, Losses};
use crate::stage::kept::POP_JOURNAL;

impl Model {
    /// Takes all losses of the run so far. Call it before each judgement: a response can arrive after the loss of its record.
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

    /// Whether a loss may have taken the lease of a delivery.
    pub(super) fn may_be_lost(&self, Delivery { call, group, .. }: &Delivery) -> bool {
        self.losses.may_undo(group.broker, POP_JOURNAL, call.asked..call.answered)
    }

    fn may_be_undone(&self, fact: &Fact, write: &Call) -> bool {
        let is_lost = |broker, journal| self.losses.may_undo(broker, journal, write.asked..write.ended);
        // A gRPC send does not tell its broker.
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
                broker.is_some_and(|broker| self.losses.may_undo_change(*broker, write.asked..write.ended))
            }
        }
    }

    /// An offset above its queue's new end falls to that end, where a lost record lay.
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
