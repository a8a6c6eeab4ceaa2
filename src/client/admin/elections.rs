//! Retries a read while a master is being elected, and gives up early if no election can succeed.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;

use parking_lot::MutexGuard;

use super::Admin;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::env::Retry;
use crate::proto::remoting::response;

const PAUSE: Duration = Duration::from_millis(200);
/// How long to wait for the controllers to elect their leader.
const LEADER_LIMIT: Duration = Duration::from_secs(5);
/// How long to wait in total, until the controllers' leader has also elected a master.
const MASTER_LIMIT: Duration = Duration::from_secs(10);

/// The pauses between the attempts of one read at one replica group.
pub(crate) struct ElectionWait<'a> {
    admin: &'a Admin,
    broker: &'a str,
    for_leader: Retry,
    for_master: Retry,
}

impl ElectionWait<'_> {
    /// Waits until the next attempt is due. Returns `false` at once if no other master can be expected.
    pub(crate) async fn pause(&mut self) -> bool {
        if self.for_master.is_over() {
            return false;
        }
        let Some(all) = self.admin.nearest_controllers().await else { return false };
        let has_leader = all.have_majority() || !all.overview.leads && all.overview.leader.is_some();
        if !all.can_elect(self.broker) || !has_leader && self.for_leader.is_over() {
            return false;
        }
        self.for_master.pause().await;
        true
    }
}

impl Admin {
    /// Starts the wait for an election in `broker`. Its timeouts count from now, so call this before the first attempt.
    pub(crate) fn election_wait<'a>(&'a self, broker: &'a str) -> ElectionWait<'a> {
        let within = |limit: Duration| Retry::every(&self.client.env.clock, PAUSE).within(limit);
        ElectionWait { admin: self, broker, for_leader: within(LEADER_LIMIT), for_master: within(MASTER_LIMIT) }
    }

    /// Runs `read`, a request to the broker of `queue`, and retries it with fresh routes during an election.
    pub(super) async fn read_queue<T, F>(&self, queue: &MessageQueue, read: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut election = self.election_wait(&queue.broker_name);
        loop {
            let error = match read().await {
                Err(error) if may_have_lost_master(&error) && self.client.has_failover(&queue.broker_name) => error,
                outcome => return outcome,
            };
            let is_final = match &error {
                Error::Refused { address, .. } => !self.is_no_living_master(&queue.broker_name, address).await,
                _ => false,
            };
            if is_final || !election.pause().await || self.client.fresh_route(&queue.topic).await.is_err() {
                return Err(error);
            }
        }
    }

    /// Whether the replica group has failover, and the controllers report that `address` is not its live master.
    pub(crate) async fn is_no_living_master(&self, broker: &str, address: &str) -> bool {
        if self.without_failover().contains(broker) {
            return false;
        }
        let controllers = self.nearest_controllers().await;
        let Some((all, (group, report))) = controllers.as_ref().and_then(|all| Some((all, all.managed(broker)?)))
        else {
            self.without_failover().insert(broker.to_owned());
            return false;
        };
        let is_alive = group.master.is_some_and(|id| report.living.contains_key(&id));
        // Routes at an outside port have different addresses from those that the controllers know, so do not compare
        // them.
        let is_master = all.is_outside || group.master_member().is_some_and(|master| master.address == address);
        !(is_alive && is_master)
    }

    fn without_failover(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.without_failover.lock()
    }
}

/// Whether an error may mean that the master is lost. A broker that is changing its role refuses with SYSTEM_ERROR.
pub(super) fn may_have_lost_master(error: &Error) -> bool {
    matches!(error, Error::Unreachable { .. } | Error::TimedOut { .. } | Error::Disconnected { .. })
        || matches!(error.code(), Some(response::SYSTEM_ERROR | response::SERVICE_NOT_AVAILABLE))
}
