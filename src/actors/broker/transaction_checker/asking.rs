//! Finds the producer that gets a back-check, and sends it. [`crate::broker::transaction::sender`] has the rule.

use super::State;
use crate::access::{Actions, Need};
use crate::actors::state::BackCheck;
use crate::broker::clients::Producer;
use crate::broker::delay::real_destination;
use crate::broker::transaction::TransactionId;
use crate::broker::transaction::sender::{Recipients, Sender};
use crate::env::{Canary, ConnectionId};
use crate::proto::grpc::handles::is_grpc_half;
use crate::proto::message::encode::patch_offsets;
use crate::proto::message::{NewRecord, RecordView, encode_record, properties};
use crate::proto::remoting::request;

impl State {
    /// Tells the open transactions of the responses that have left them open.
    pub(super) fn take_answers(&mut self) {
        let answered = self.half_messages.take_answered();
        let Some(ledger) = &mut self.ledger else { return };
        for half in answered {
            if let Some(attendance) = ledger.attendance(half) {
                attendance.on_answered();
            }
        }
    }

    /// Chooses who gets this round's back-check of the transaction whose current half message is `half`.
    pub(super) fn recipients(&mut self, half: &RecordView<'_>, id: &TransactionId) -> Recipients {
        let members = self.producers(id);
        if self.node.env.canary(Canary::AnyMemberAsked) {
            return Recipients::AnyOf(members.iter().map(|member| member.connection.id).collect());
        }
        let text = half.properties();
        let client = properties::find(&text, properties::TRANSACTION_SENDER);
        let address = half.born_host();
        let early = self.tables.clients().producers.early_sender(address);
        let owes_heartbeat = client.is_none() && early.is_some_and(|connection| self.peers.is_open(connection));
        let unique_key = properties::find(&text, properties::UNIQ_KEY).unwrap_or_default();
        let sender = Sender { client, unique_key, address, owes_heartbeat };

        let Some(ledger) = &mut self.ledger else { return Recipients::Later };
        let checks = ledger.checks_of(half.queue_offset());
        let is_last = checks.saturating_add(1) >= self.node.settings().config.transaction_check_max;
        let Some(attendance) = ledger.attendance(half.queue_offset()) else { return Recipients::Later };
        let recipients = attendance.choose(sender, &members, is_last, self.node.now());
        crate::sometimes!(recipients == Recipients::Later, "a back-check waited for its sender");
        recipients
    }

    /// The connected producers of a transaction's group that may publish to its topic. The permission matters because
    /// any user can join a producer group, and a back-check contains the message.
    fn producers(&self, id: &TransactionId) -> Vec<Producer> {
        let clients = self.tables.clients();
        let can_be_asked =
            |connection: ConnectionId| self.peers.is_open(connection) && self.may_publish(connection, id.real_topic());
        clients.producers.members(&id.group).filter(|member| can_be_asked(member.connection.id)).cloned().collect()
    }

    fn may_publish(&self, connection: ConnectionId, topic: &str) -> bool {
        if !self.node.access.is_on() {
            return true;
        }
        let rules = self.node.access.snapshot().rules;
        let need = Need::topic(topic, Actions::PUB);
        let caller = self.peers.caller(connection).and_then(|caller| rules.renew(&caller).ok());
        caller.is_some_and(|caller| rules.permit(&caller, request::END_TRANSACTION, &need).is_ok())
    }

    /// Sends a back-check to one of `recipients`, or to the next if its connection takes no more requests.
    /// Returns whether one took it.
    pub(super) fn send_back_check(
        &mut self,
        recipients: &Recipients,
        half: &RecordView<'_>,
        id: &TransactionId,
    ) -> bool {
        let producers = recipients.connections();
        let Some(message) = as_sent(half).filter(|_| !producers.is_empty()) else { return false };
        if self.node.env.canary(Canary::BackCheckNotSent) && self.node.env.rng.next_u64() & 1 == 0 {
            return true;
        }
        let settings = self.node.settings();
        let check = BackCheck { id: &id.key, half, message, broker_name: &settings.config.broker_name };
        let is_for_sender = matches!(recipients, Recipients::Sender(_));
        let random = (self.node.env.rng.next_u64() % producers.len() as u64) as usize;
        let first = if is_for_sender { 0 } else { random };
        let mut in_turn = producers[first..].iter().chain(&producers[..first]);
        let was_sent = in_turn.any(|producer| self.peers.check_transaction(*producer, &check).is_ok());

        // A gRPC producer may send no response while it does not know the outcome, so its silence says nothing.
        let owes_answer = is_for_sender && !(was_sent && is_grpc_half(&half.properties()));
        let attendance = self.ledger.as_mut().and_then(|ledger| ledger.attendance(half.queue_offset()));
        if let (true, Some(attendance)) = (owes_answer, attendance) {
            attendance.on_asked();
        }
        was_sent
    }
}

/// The record of a half message with the topic and queue that its producer chose.
fn as_sent(half: &RecordView<'_>) -> Option<Vec<u8>> {
    let text = half.properties();
    let to = real_destination(&text).ok()?;
    let message = NewRecord { queue_id: to.queue_id, ..NewRecord::copy_of(half, &to.topic, &text) };
    let mut record = Vec::new();
    encode_record(&mut record, &message).ok()?;
    patch_offsets(&mut record, half.queue_offset(), half.physical_offset(), half.store_timestamp());
    Some(record)
}
