//! Renews the leases that a push consumer has at other brokers.
//!
//! The first renewal tells a metaq master that the consumer has the message, and later ones tell its successor. The ledger
//! refuses them once the consumer has changed the lease. Apache's broker takes each for a change of the invisible time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::acks::{Consuming, new_receipt};
use super::client::Client;
use super::links::WRITE_LIMIT_MS;
use super::places::{self, Master, Place};
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Millis;
use crate::net::Charge;
use crate::proto::grpc::code;
use crate::proto::message::receipt::{Origin, Receipt, epoch_of};
use crate::proto::remoting::requests::ChangeOptions;

const SCAN_INTERVAL: Duration = Duration::from_secs(2);
/// The delay of the first renewal, before which most messages are acknowledged. From then on, the lease outlives this
/// broker.
const FIRST_AFTER_MS: i64 = 2_000;
/// The renewal interval: a third of the lease, so that the lease survives a master's restart.
const RENEW_AFTER_MS: i64 = HELD_AFTER_LOSS_MS as i64 / 3;
/// The longest time for which a lease is renewed.
const HELD_MS_MAX: u64 = 3 * 3_600_000;
/// Maximum number of concurrent renewal requests of one client.
const AT_ONCE: usize = 64;
/// Approximate memory of an entry, besides its names.
const ENTRY_BYTES: usize = 512;

/// Group, topic, broker name, origin, queue, lite topic and offset.
type Key = (String, String, String, Origin, i32, Option<Arc<str>>, u64);

struct Held {
    /// The POP time in the handle that the client has.
    pop_time: i64,
    /// The receipt of the last renewal. Apache's broker accepts no older one.
    receipt: Receipt,
    master: Master,
    received: Millis,
    attempt_id: Option<String>,
    /// The time of the next renewal; `None` until the client is known to have the message.
    due: Option<Millis>,
    _charge: Charge,
}

#[derive(Default)]
pub(super) struct Renewals {
    held: Mutex<BTreeMap<Key, Held>>,
    added: Notify,
}

fn key(of: Consuming<'_>, receipt: &Receipt) -> Key {
    (
        of.group.to_owned(),
        of.topic.to_owned(),
        receipt.broker_name.clone(),
        receipt.origin,
        receipt.queue_id,
        receipt.lite_topic.clone(),
        receipt.offset,
    )
}

impl Renewals {
    pub(super) fn begin(
        &self,
        client: &Client,
        of: Consuming<'_>,
        master: &Master,
        receipt: &Receipt,
        attempt_id: Option<&str>,
    ) {
        let attempt_id = attempt_id.filter(|id| !id.is_empty()).map(str::to_owned);
        let bytes = ENTRY_BYTES + of.group.len() + of.topic.len() + attempt_id.as_ref().map_or(0, String::len);
        let now = client.backend.node.now();
        let _charge = client.backend.grpc.kept.charge(bytes);
        let pop_time = receipt.pop_time;
        let master = master.clone();
        let held = Held { pop_time, receipt: receipt.clone(), master, received: now, attempt_id, due: None, _charge };
        self.held.lock().insert(key(of, receipt), held);
        self.added.notify_one();
    }

    /// Schedules the first renewal, once the response with this message has reached the client.
    pub(super) fn confirm(&self, of: Consuming<'_>, receipt: &Receipt) {
        if let Some(held) = self.held.lock().get_mut(&key(of, receipt)).filter(|held| held.pop_time == receipt.pop_time)
        {
            // Apache's broker loses an ack that races with a renewal, so its first renewal comes later.
            let is_apaches = epoch_of(receipt.revive_queue) < 0;
            held.due = Some(held.received.plus(if is_apaches { RENEW_AFTER_MS } else { FIRST_AFTER_MS }));
        }
    }

    /// Stops renewing the leases of an attempt that the client repeats, since it never got those messages. A new master
    /// may not know the id, so the leases must expire. If the master delivers them again, their renewal starts anew.
    pub(super) fn end_attempt(&self, of: Consuming<'_>, broker_name: &str, attempt_id: &str) {
        let is_source =
            |(group, topic, broker, ..): &Key| group == of.group && topic == of.topic && broker == broker_name;
        self.held.lock().retain(|key, held| !(is_source(key) && held.attempt_id.as_deref() == Some(attempt_id)));
    }

    /// Stops renewing a delivery, and returns its newest receipt.
    pub(super) fn end(&self, of: Consuming<'_>, receipt: &Receipt) -> Receipt {
        let mut held = self.held.lock();
        let key = key(of, receipt);
        let is_renewed = held.get(&key).is_some_and(|held| held.pop_time == receipt.pop_time);
        is_renewed.then(|| held.remove(&key)).flatten().map_or_else(|| receipt.clone(), |held| held.receipt)
    }
}

/// Renews the client's leases as they become due, for as long as the client exists.
pub(super) async fn renew(client: &Arc<Client>) {
    let Renewals { held, added } = &client.renewals;
    let node = &client.backend.node;
    loop {
        if held.lock().is_empty() {
            added.notified().await;
        }
        node.env.clock.sleep(SCAN_INTERVAL).await;
        let now = node.now();
        held.lock().retain(|_, held| now.since(held.received) < held.due.map_or(HELD_AFTER_LOSS_MS, |_| HELD_MS_MAX));
        let due: Vec<Key> = held
            .lock()
            .iter()
            .filter(|(_, held)| held.due.is_some_and(|due| now >= due))
            .map(|(key, _)| key.clone())
            .collect();
        futures::stream::iter(due).for_each_concurrent(AT_ONCE, |key| renew_one(client, key)).await;
    }
}

async fn renew_one(client: &Arc<Client>, key: Key) {
    let held = &client.renewals.held;
    let of = Consuming { group: &key.0, topic: &key.1 };
    let terms = |held: &Held| (held.master.clone(), held.receipt.clone(), held.attempt_id.clone());
    let Some((master, receipt, attempt_id)) = held.lock().get(&key).map(terms) else {
        return;
    };
    // A promotion moves the lease to another address.
    let master = match places::place(&client.backend, of.topic, &master.name).await {
        Ok(Place::There(current)) => {
            crate::sometimes!(current.address != master.address, "a renewal followed its lease to another master");
            current
        }
        Ok(Place::Here) => Master { address: client.backend.node.route_address(), ..master },
        Err(_) => master,
    };
    // The client may have changed the invisible time meanwhile, which a renewal at Apache's broker would undo.
    let is_held = |all: &BTreeMap<Key, Held>| all.get(&key).is_some_and(|held| held.receipt == receipt);
    if client.link(&master).await.is_err() || !is_held(&held.lock()) {
        return;
    }
    let command = of.command(&receipt, Some(HELD_AFTER_LOSS_MS as i64)).with_ext(&client.lease_holder());
    let options = ChangeOptions { attempt_id: attempt_id.as_deref().map(Into::into), ..ChangeOptions::default() };
    let command = command.with_ext(&options);
    let renewed =
        client.forwarder().ask(&master, command, WRITE_LIMIT_MS).await.and_then(|it| new_receipt(&receipt, &it));
    let mut all = held.lock();
    match (is_held(&all), renewed, all.get_mut(&key)) {
        (true, Ok(receipt), Some(held)) => {
            (held.receipt, held.due) = (receipt, Some(client.backend.node.now().plus(RENEW_AFTER_MS)))
        }
        (true, Err(status), _) if matches!(status.code, code::INVALID_RECEIPT_HANDLE | code::UNAUTHORIZED) => {
            drop(all.remove(&key))
        }
        // The next round tries again.
        _ => {}
    }
}

/// Makes the messages that the client holds at Apache's brokers visible in `hidden_ms`.
pub(super) async fn release_all(client: &Arc<Client>, hidden_ms: i64) {
    let all = std::mem::take(&mut *client.renewals.held.lock());
    let release = |((group, topic, ..), held): (Key, Held)| async move {
        let command = Consuming { group: &group, topic: &topic }.command(&held.receipt, Some(hidden_ms));
        // If this fails, the lease expires by itself.
        let _ = client.forwarder().ask(&held.master, command.with_ext(&client.lease_holder()), WRITE_LIMIT_MS).await;
    };
    futures::stream::iter(all).for_each_concurrent(AT_ONCE, release).await;
}
