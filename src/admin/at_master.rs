//! Makes a change at the master of one replica group, and repeats it while its outcome is unknown. A read that no slave
//! may serve is repeated during an election.

use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use futures::future::{Either, select};

use super::each_broker::only_master;
use super::failure::{is_transient, story};
use super::persist::FAILING_LIMIT;
use super::{Cluster, Failure, note};
use crate::client::Error;
use crate::env::Retry;
use crate::proto::body::BrokerData;
use crate::proto::remoting::response;

/// Enough for the controllers to elect a leader, and for the leader to elect a master.
pub(super) const ELECTION_LIMIT: Duration = Duration::from_secs(10);
/// How often the routes are read while a master has not responded.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

impl Cluster {
    /// Runs `change` at the master of `broker`, and again, also at a new master, until it is confirmed or refused.
    ///
    /// `change` must be idempotent. When it is repeated it has to write, even if the master shows the change already: only
    /// the response to a write says that the in-sync set has it.
    ///
    /// With failover, this gives up after [`FAILING_LIMIT`]. [`ELECTION_LIMIT`] applies instead if no controller leads,
    /// or if `can_defer` says that the group can catch up later. Without failover no new master comes, so `change` is
    /// repeated only once.
    pub async fn at_master<T>(
        &self,
        broker: &BrokerData,
        can_defer: impl Fn() -> bool,
        mut change: impl AsyncFnMut(&BrokerData, &str) -> Result<T>,
    ) -> Result<T> {
        let name = &broker.broker_name;
        let schedule = || Retry::every(&self.env.clock, Duration::from_millis(250));
        let mut retry = schedule().within(FAILING_LIMIT);
        let election = schedule().within(ELECTION_LIMIT);
        let mut routed = broker.clone();
        let mut is_repeat = false;
        loop {
            let master = self.admin.master(&routed)?;
            let mut error = match select(Box::pin(change(&routed, &master)), pin!(self.successor(name, &master))).await
            {
                Either::Left((Err(error), _)) if may_be_caused_by_election(&error) => error,
                Either::Left((outcome, _)) => return outcome,
                Either::Right(_) => replaced(name, &master),
            };
            loop {
                let Ok(known) = self.admin.known_groups().await else { return Err(error) };
                let Some(listed) = known.roster.get(name) else { return Err(error) };
                let has_failover = listed.managed.is_some();
                if !is_transient(&error) && has_failover && listed.routed_master() != Some(&master) {
                    error = replaced(name, &master);
                }
                let is_over = if !has_failover {
                    is_repeat
                } else if can_defer() || known.leader().is_none() {
                    election.is_over()
                } else {
                    retry.is_over()
                };
                if is_over || !is_transient(&error) {
                    return Err(error);
                }
                let Some(now) = &listed.routed else { return Err(error) };
                if has_failover && retry.is_new_reason(&story(&error)) {
                    note!(self, "note: repeating the change at {name}: {}", story(&error));
                }
                is_repeat = true;
                retry.pause().await;
                if listed.routed_master().is_some() {
                    routed.clone_from(now);
                    break;
                }
            }
        }
    }

    /// Runs `read` with the group's master and its address, and retries during an election. It never falls back to a
    /// slave.
    pub async fn read_master<T>(
        &self,
        broker: &BrokerData,
        mut read: impl AsyncFnMut(&BrokerData, &str) -> Result<T>,
    ) -> Result<T> {
        let name = &broker.broker_name;
        let mut election = self.admin.election_wait(name);
        let mut routed = only_master(broker);
        loop {
            let outcome = match routed.broker_addrs.get(&0) {
                Some(master) => {
                    match select(Box::pin(read(&routed, master.as_str())), pin!(self.successor(name, master))).await {
                        Either::Left((outcome, _)) => outcome,
                        Either::Right(_) => Err(replaced(name, master)),
                    }
                }
                None => Err(Failure::unreachable(format!("broker `{name}` has no master")).into()),
            };
            let may_be_transient = match (&outcome, routed.broker_addrs.get(&0)) {
                (Err(error), _) if is_transient(error) => true,
                (Err(error), Some(master)) if may_be_caused_by_election(error) => {
                    self.admin.is_no_living_master(name, master).await
                }
                _ => false,
            };
            if !may_be_transient || !election.pause().await {
                return outcome;
            }
            let brokers = self.admin.all_clusters().await.unwrap_or_default().broker_addr_table;
            let Some(now) = brokers.get(name) else { return outcome };
            routed = only_master(now);
        }
    }

    /// Completes when the routes show another master, so that a request to a hung host need not wait for its time-out.
    async fn successor(&self, name: &str, master: &str) {
        let mut retry = Retry::every(&self.env.clock, WATCH_INTERVAL);
        loop {
            retry.pause().await;
            let brokers = self.admin.all_clusters().await.unwrap_or_default().broker_addr_table;
            if brokers.get(name).and_then(|broker| broker.broker_addrs.get(&0)).is_some_and(|now| now != master) {
                return;
            }
        }
    }
}

fn replaced(name: &str, master: &str) -> anyhow::Error {
    Failure::unreachable(format!("{master} is no longer the master of {name}")).into()
}

/// A broker that is no longer the master refuses with SYSTEM_ERROR, as a master refuses an invalid change.
fn may_be_caused_by_election(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<Error>()
        .is_some_and(|cause| is_transient(error) || cause.code() == Some(response::SYSTEM_ERROR))
}
