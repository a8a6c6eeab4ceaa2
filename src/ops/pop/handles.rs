//! The operations on a receipt handle: acknowledge, change the invisible time, and renew. When an async one returns,
//! its change is as durable as an acknowledged send.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::{PopContext, in_range};
use crate::actors::broker::role::lease::is_still_master;
use crate::broker::pop::{Handle, Holder, INVISIBLE_MS_MAX, Token, Validity};
use crate::broker::{BrokerError, QueueKey};
use crate::env::Canary;
use crate::proto::message::receipt::{Receipt, epoch_of};
use crate::store::epoch::Epochs;

/// How soon the messages of a consumer that terminates become visible.
pub(crate) const HIDDEN_AFTER_TERMINATION_MS: u64 = 1_000;

/// The id used for a lite topic that has expired, in place of the id of its current lifetime (incarnation). No POP
/// state has this id, so every receipt handle for that lite topic is stale.
const NO_INCARNATION: u64 = u64::MAX;

/// The kind of change to a message's invisible time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hiding {
    Change,
    /// Changes the invisible time, and does not count the current delivery towards the message's delivery attempts.
    Suspend,
}

/// Returns the hash under which an attempt id is stored. That is the id by which a client marks retries of the same POP
/// receive. `None` for a missing or empty id.
pub(super) fn attempt_of(attempt_id: Option<&str>) -> Option<u64> {
    let mut hasher = DefaultHasher::new();
    attempt_id.filter(|id| !id.is_empty())?.hash(&mut hasher);
    Some(hasher.finish())
}

/// Resolves a receipt handle to the delivery that it identifies, for a group that consumes `topic`.
pub(crate) fn handle_of(pop_context: PopContext<'_>, group: &str, topic: &str, receipt: &Receipt) -> Handle {
    let incarnation = |name: &str| {
        pop_context.log.store.lite.incarnation(topic, name).map_or(NO_INCARNATION, |incarnation| incarnation.id)
    };
    Handle {
        queue: QueueKey::new(receipt.origin.topic(group, topic), receipt.queue_id),
        incarnation: receipt.lite_topic.as_deref().map(incarnation),
        offset: receipt.offset,
        token: Token { pop_time: receipt.pop_time, epoch: epoch_of(receipt.revive_queue) },
    }
}

/// Fails if a receipt handle's `epoch` is that of a later master. An error makes consumers retry the call, whereas a
/// "stale handle" result does not.
pub(crate) fn check_epoch(PopContext { node, tables, .. }: PopContext<'_>, epoch: i32) -> Result<(), BrokerError> {
    let is_later = |own| own < epoch && Epochs::are_related(own, epoch);
    match node.member().is_some() && tables.ledgers.read(|book| is_later(book.epoch())) == Some(true) {
        true => Err(BrokerError::PopMasterInDoubt),
        false => Ok(()),
    }
}

/// Fails unless this broker is certainly still the master, and so can declare a handle stale. A newer master may have
/// issued the handle, or extended its lease.
pub(crate) async fn confirm_stale(pop_context: PopContext<'_>, handle: &Handle) -> Result<(), BrokerError> {
    let PopContext { node, tables, replication, .. } = pop_context;
    check_epoch(pop_context, handle.token.epoch)?;
    // Boxed, so that the future of every ack stays small.
    match node.member().is_none() || Box::pin(is_still_master(node, tables, replication)).await {
        true => Ok(()),
        false => {
            crate::sometimes!("a master in doubt did not call a handle stale");
            Err(BrokerError::PopMasterInDoubt)
        }
    }
}

/// Acknowledges messages, each for the group that is named with it.
pub(crate) async fn ack(pop_context: PopContext<'_>, handles: &[(&str, Handle)]) -> Result<Vec<Validity>, BrokerError> {
    let PopContext { node, tables, .. } = pop_context;
    pop_context.check_journal()?;
    let now = node.now();
    let results: Vec<_> =
        tables.ledgers.change(|book| handles.iter().map(|(group, handle)| book.ack(group, handle, now)).collect())?;
    // Wait for the save even if these are repeated acks, because the original ack may not be stored yet.
    let early = if results.contains(&Validity::Valid) { Canary::PopAckEarly } else { Canary::PopRepeatedAckEarly };
    crate::sometimes!(results.contains(&Validity::Done), "an ack named a message that was done");
    if results.iter().any(|result| *result != Validity::Stale) && !node.env.canary(early) {
        tables.ledgers.saved().await?;
    }
    let stale = handles.iter().zip(&results).filter(|(_, result)| **result == Validity::Stale);
    let newest = stale.map(|((_, handle), _)| handle).max_by_key(|handle| handle.token.epoch);
    if let Some(handle) = newest {
        confirm_stale(pop_context, handle).await?;
    }
    Ok(results)
}

/// Changes a message's invisible time, so that it becomes visible `hidden_ms` from now. Also returns that time measured
/// from the handle's `pop_time`, for the new receipt handle. The old handle stays valid, so the request can be retried.
pub(crate) async fn change(
    pop_context: PopContext<'_>,
    group: &str,
    handle: &Handle,
    hidden_ms: i64,
    hiding: Hiding,
) -> Result<(Validity, i64), BrokerError> {
    let PopContext { node, tables, .. } = pop_context;
    let hidden = in_range("the invisible time in ms", hidden_ms, 0, INVISIBLE_MS_MAX as i64)?;
    pop_context.check_journal()?;
    let validity = tables.ledgers.change(|book| match hiding {
        Hiding::Change => book.change(group, handle, hidden, node.now()),
        Hiding::Suspend => book.suspend(group, handle, hidden, node.now()),
    })?;
    let invisible_ms = node.wall().0.saturating_sub(handle.token.pop_time).max(0).saturating_add(hidden_ms);
    match validity {
        Validity::Stale => confirm_stale(pop_context, handle).await?,
        Validity::Valid | Validity::Done => tables.ledgers.saved().await?,
    }
    Ok((validity, invisible_ms))
}

/// Records that the client `holder` has a message whose lease is to be renewed automatically. Nothing is stored.
/// `attempt_id` tells a new master which receive delivered the message.
pub(crate) fn renew(
    pop_context: PopContext<'_>,
    group: &str,
    handle: &Handle,
    holder: Holder,
    attempt_id: Option<&str>,
) -> Result<Validity, BrokerError> {
    pop_context.check_journal()?;
    pop_context.tables.ledgers.change(|book| {
        let validity = book.renew(group, handle, holder, pop_context.node.now());
        if let (Validity::Valid, Some(attempt)) = (validity, attempt_of(attempt_id)) {
            book.learn_attempt(group, handle, attempt);
        }
        validity
    })
}

/// Makes a leased message visible again, because another broker received it on a client's behalf and could not pass it
/// on to that client. The delivery is not counted as an attempt.
pub(crate) fn take_back(
    pop_context: PopContext<'_>,
    group: &str,
    handle: &Handle,
    attempt_id: Option<&str>,
) -> Result<Validity, BrokerError> {
    pop_context.check_journal()?;
    pop_context
        .tables
        .ledgers
        .change(|book| book.take_back(group, handle, attempt_of(attempt_id), pop_context.node.now()))
}

/// Records that a client is alive, which extends its automatically renewed leases.
pub(crate) fn holder_seen(PopContext { node, tables, .. }: PopContext<'_>, holder: Holder) {
    if tables.ledgers.has_any() && node.role.takes_writes() {
        let _ = tables.ledgers.change(|book| book.on_holder_seen(holder, node.now()));
    }
}

/// Ends a terminated client's automatically renewed leases and its lite topic subscriptions.
pub(crate) fn holder_gone(PopContext { node, tables, .. }: PopContext<'_>, holder: Holder) {
    tables.ledgers.subscriptions().end_client(holder);
    if node.role.takes_writes() {
        let _ =
            tables.ledgers.change(|book| book.on_holder_terminated(holder, HIDDEN_AFTER_TERMINATION_MS, node.now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hash of a POP receive's attempt id is stored on disk, so it must never change. If a new Rust changes
    /// `DefaultHasher`, take SipHash-1-3 with a zero key from a crate.
    #[test]
    fn an_attempt_has_its_released_hash() {
        assert_eq!(attempt_of(Some("attempt-1")), Some(10_182_457_597_172_076_010));
    }
}
