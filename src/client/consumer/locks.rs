//! Acquires, renews and releases an orderly consumer's queue locks (LOCK_BATCH_MQ, UNLOCK_BATCH_MQ).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::join_all;

use super::core::Core;
use super::owned::OwnedQueue;
use super::rebalance::RebalanceMessage;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::Clock;
use crate::proto::body::{LockBatchRequestBody, LockBatchResponseBody, to_vec};
use crate::proto::remoting::{Command, request};

/// How long a granted lock is relied on; the broker keeps it twice as long.
const LEASE: Duration = Duration::from_secs(30);
/// How often locks are renewed.
const RENEWAL: Duration = Duration::from_secs(10);
/// The timeout of a lock or unlock request.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// Renews a consumer's locks until it has shut down. This is a separate task, so that a slow rebalance cannot let them
/// expire.
pub(super) async fn keep(core: Weak<Core>, clock: Arc<dyn Clock>) {
    loop {
        clock.sleep(RENEWAL).await;
        let Some(core) = core.upgrade().filter(|core| !core.listener_calls.has_ended()) else { return };
        let owned: Vec<_> = core.owned().values().cloned().collect();
        let leaving: Vec<_> = core.leaving().values().map(|leaving| Arc::clone(&leaving.owned)).collect();
        core.renew(owned.into_iter().chain(leaving).collect()).await;
    }
}

impl Core {
    /// Requests the locks of `queues` from their masters. Returns, for each broker, the requested queues and the
    /// result.
    pub async fn lock(&self, queues: &[MessageQueue]) -> Vec<(BTreeSet<MessageQueue>, Result<Granted, Error>)> {
        let mut by_broker: BTreeMap<&str, BTreeSet<MessageQueue>> = BTreeMap::new();
        for queue in queues {
            by_broker.entry(&queue.broker_name).or_default().insert(queue.clone());
        }
        let asked = by_broker.into_iter().map(|(broker, queues)| async move {
            let answer = self.lock_at(broker, &queues).await;
            (queues, answer)
        });
        join_all(asked).await
    }

    async fn lock_at(&self, broker: &str, queues: &BTreeSet<MessageQueue>) -> Result<Granted, Error> {
        let address = self.client.master(broker)?;
        let asked_at = self.now();
        let command = Command::request(request::LOCK_BATCH_MQ).with_body(self.lock_body(queues.clone()));
        let answer = self.client.ask(&address, command, ANSWER_LIMIT).await?;
        let granted = read_body::<LockBatchResponseBody>(&answer)?.lock_ok_mq_set;
        Ok(Granted { queues: granted, until: asked_at + LEASE })
    }

    /// Releases the locks of `queues`. If that fails, they expire at the broker.
    pub async fn unlock(&self, queues: &[MessageQueue]) {
        let mut by_broker: BTreeMap<&str, BTreeSet<MessageQueue>> = BTreeMap::new();
        for queue in queues {
            by_broker.entry(&queue.broker_name).or_default().insert(queue.clone());
        }
        let unlocks = by_broker.into_iter().map(|(broker, queues)| async move {
            let address = self.client.master(broker)?;
            let command = Command::request(request::UNLOCK_BATCH_MQ).with_body(self.lock_body(queues));
            self.client.ask(&address, command, ANSWER_LIMIT).await
        });
        for error in join_all(unlocks).await.into_iter().filter_map(Result::err) {
            tracing::debug!(%error, "queue locks were not released; they will expire");
        }
    }

    fn lock_body(&self, mq_set: BTreeSet<MessageQueue>) -> Vec<u8> {
        to_vec(&LockBatchRequestBody {
            client_id: self.client.id.clone(),
            consumer_group: self.group.clone(),
            mq_set,
            only_this_broker: false,
        })
    }

    /// Renews the locks of these queues. A refused lock is lost at once. If a broker does not respond, its leases stay
    /// valid until they expire.
    pub async fn renew(&self, owned: Vec<Arc<OwnedQueue>>) {
        let queues: Vec<_> = owned.iter().map(|owned| owned.queue.clone()).collect();
        for (asked, answer) in self.lock(&queues).await {
            let granted = match answer {
                Ok(granted) => granted,
                Err(error) => {
                    tracing::debug!(%error, "queue locks were not renewed");
                    continue;
                }
            };
            for owned in owned.iter().filter(|owned| asked.contains(&owned.queue)) {
                // An expired lease is not extended: another member may have owned the queue in between.
                if granted.queues.contains(&owned.queue) && owned.is_locked(self.now()) {
                    owned.set_locked(Some(granted.until));
                } else {
                    crate::sometimes!("a client lost the lock of a queue");
                    tracing::warn!(queue = ?owned.queue, "lost the lock of a queue");
                    owned.set_locked(None);
                    self.tell(RebalanceMessage::LockLost { owned: Arc::clone(owned) });
                }
            }
        }
    }
}

/// The queues that a broker has locked for this consumer, and the monotonic time at which their lease ends.
pub(super) struct Granted {
    pub queues: BTreeSet<MessageQueue>,
    pub until: Duration,
}
