//! Tells retention which messages are unread, delayed or undecided, so that it keeps their segments.
//! It also supplies the topics' retention times, and runs the tasks that accompany each retention pass, such as
//! expiring idle lite topics.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::open_letters::add_open;
use crate::actors::broker::transaction_checker::add_undecided;
use crate::actors::state::{Log, Node, Tables, UnreadLite, lite};
use crate::broker::role::Role;
use crate::maps::CollectMap;
use crate::proto::message::DelayLevels;
use crate::proto::message::system::{TRANS_CONSUMER_GROUP, TRANS_HALF_TOPIC};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::holds::{DelayProgress, Promises, Unread};
use crate::store::retention::{Hold, Parked};
use crate::store::{Store, StoreError};

struct BrokerPromises {
    role: Role,
    tables: Arc<Tables>,
    log: Weak<Log>,
    unread_lite: Mutex<UnreadLite>,
}

/// Lets retention query the pending delayed messages and half messages. A broker starts with retention blocked, until
/// the `TimerActor` unblocks it. Call this before that happens.
pub(super) fn register(node: &Node, log: &Arc<Log>, tables: &Arc<Tables>) {
    log.store.holds.set_promises(Box::new(BrokerPromises {
        role: node.role.clone(),
        tables: Arc::clone(tables),
        log: Arc::downgrade(log),
        unread_lite: Mutex::default(),
    }));
}

impl Promises for BrokerPromises {
    fn delay_progress(&self) -> Option<DelayProgress> {
        // A slave delivers nothing, so it reports no progress. It keeps the segments that its master keeps.
        if self.role.is_slave() {
            return None;
        }
        let delays = self.tables.delays();
        Some(delays.progress().map(|(level, offset)| (DelayLevels::queue_id(level) as u32, offset)).collect_map())
    }

    fn half_progress(&self) -> Option<QueueOffset> {
        let saved = self.tables.offsets().committed_offset(TRANS_CONSUMER_GROUP, TRANS_HALF_TOPIC, 0);
        (!self.role.is_slave()).then(|| QueueOffset(saved.unwrap_or(0).max(0) as u64))
    }

    fn reserve_times(&self) -> Vec<(Arc<str>, i64)> {
        self.tables.topics().reserve_times().clone().into_iter().collect()
    }

    fn unread(&self, store: &Store) -> Vec<Unread> {
        if self.role.is_slave() { Vec::new() } else { self.tables.unread(store) }
    }

    fn unread_lite(&self, store: &Store, below: PhysicalOffset, is_decisive: bool) -> Vec<Hold> {
        if self.role.is_slave() {
            return Vec::new();
        }
        self.unread_lite.lock().holds(&self.tables, store, below.0, is_decisive)
    }

    fn parked(&self) -> Result<Parked, StoreError> {
        let mut parked = Parked::default();
        if let Some(log) = self.log.upgrade().filter(|_| !self.role.is_slave()) {
            let safe = log.store.flushed().min(log.store.confirmed());
            add_open(&mut parked, &log, &self.tables, safe)?;
            add_undecided(&mut parked, &log, safe)?;
        }
        Ok(parked)
    }

    fn on_pass(&self) {
        let Some(log) = self.log.upgrade() else { return };
        if let Err(error) = log.keep_changes() {
            tracing::debug!(%error, "cannot keep the record of changes");
        }
        if let Err(error) = lite::expire(&log, &self.tables) {
            tracing::debug!(%error, "cannot end idle lite topics");
        }
    }

    fn on_deleted(&self, store: &Store) {
        self.on_pass();
        // Only a master counts the messages deleted before they were consumed: a slave's consumer offsets lag.
        if !self.role.is_slave() {
            self.tables.note_losses(store);
        }
    }
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::frontend::Backend;
    use crate::proto::body::SubscriptionGroupConfig;
    use crate::proto::message::system::TRANS_CHECK_MAX_TIME_TOPIC;
    use crate::server::faults_for_tests::FaultyBroker;

    fn promises(Backend { node, log, tables, .. }: &Backend) -> BrokerPromises {
        let (role, tables) = (node.role.clone(), Arc::clone(tables));
        BrokerPromises { role, tables, log: Arc::downgrade(log), unread_lite: Mutex::default() }
    }

    #[tokio::test]
    async fn neither_a_read_error_nor_an_unconfirmed_mark_frees_a_parked_message() {
        let broker = FaultyBroker::start("").await;
        let letters = broker.append(&[broker.record("%DLQ%g", b"letter", ""); 2]).await;
        let given_up = broker.put(TRANS_CHECK_MAX_TIME_TOPIC, b"undecided", "").await;
        let mark = broker.put("%DLM%g", br#"{"queue":0,"state":"discarded","offsets":[[0,1]]}"#, "").await;
        let promises = promises(&broker);
        let held = || promises.parked().map(|parked| Vec::from_iter(parked.holds.iter().map(|hold| hold.position)));
        broker.assert_right_or_failed(vec![letters[1].physical, given_up.physical], async || held()).await;

        broker.log.store.log.lower_confirmed(mark.physical.0);
        assert_eq!(held().unwrap(), [letters[0].physical, given_up.physical]);
    }

    #[tokio::test]
    async fn a_lite_group_holds_nothing_at_a_slave() {
        let broker = FaultyBroker::start("brokerRole=SLAVE\nbrokerId=1\n").await;
        let mut group = SubscriptionGroupConfig::new("web");
        group.attributes.insert("+lite.bind.topic".to_owned(), "Chat".to_owned());
        broker.tables.groups().update(vec![group], broker.node.wall(), &mut Vec::new()).unwrap();
        assert!(promises(&broker).unread_lite(&broker.log.store, PhysicalOffset(u64::MAX), true).is_empty());
    }
}
