//! Registers a client's producers and consumers with brokers by heartbeats, and unregisters them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;

use super::error::Error;
use super::instance::Shared;
use super::message::Received;
use super::remote::ANSWER_LIMIT;
use super::rules::memberships::{Membership, Memberships};
use crate::env::{BoxFuture, spawn};
use crate::proto::body::{
    ConsumeMessageDirectlyResult, ConsumerData, HeartbeatData, MessageQueue, ProducerData, to_vec,
};
use crate::proto::remoting::requests::UnregisterClient;
use crate::proto::remoting::{Command, request, response};

/// The producers and consumers of one client, by group.
#[derive(Default)]
pub(super) struct Members {
    pub producers: Memberships<Option<Checker>>,
    pub consumers: Memberships<Arc<dyn GroupMember>>,
    /// The addresses of all masters, since any of them may send a back-check. Empty without a transactional producer.
    pub back_check_masters: BTreeSet<String>,
    /// Whether the last heartbeats were denied. The warning is logged only when this becomes true.
    is_denied: bool,
}

/// Handles a back-check: returns the outcome of a half message's transaction, as END_TRANSACTION encodes it.
pub(super) type Checker = Arc<dyn Fn(Received) -> BoxFuture<'static, i32> + Send + Sync>;

/// The interface through which a consumer supplies its heartbeat and gets requests from brokers. No method may block.
pub(super) trait GroupMember: Send + Sync {
    /// Whether the consumer is stopping or was dropped, so that another one can soon join its group.
    fn is_ending(&self) -> bool;
    /// The consumer's entry in a heartbeat.
    fn heartbeat(&self) -> ConsumerData;
    /// Called when the group's members or a route have changed.
    fn members_changed(&self);
    /// Called when an operator has reset the group's offsets in `topic`.
    fn reset(&self, topic: &str, offsets: BTreeMap<MessageQueue, i64>);
    /// The consumed offset in each of the consumer's queues of `topic`.
    fn progress(&self, topic: &str) -> BTreeMap<MessageQueue, i64>;
    /// The JSON body of the response to GET_CONSUMER_RUNNING_INFO.
    fn running_info(&self) -> Vec<u8>;
    /// Passes a message to the listener out of order, for an operator's CONSUME_MESSAGE_DIRECTLY.
    fn consume_directly(&self, message: Received) -> BoxFuture<'static, ConsumeMessageDirectlyResult>;
}

impl Shared {
    /// Joins a producer group. `checker` handles the group's back-checks.
    pub fn join_producers(&self, group: &str, checker: Option<Checker>) -> Result<Membership, Error> {
        let membership = self.members().producers.take(group, checker);
        membership.ok_or_else(|| Error::Invalid(format!("this client already has a producer of the group `{group}`")))
    }

    /// The handler of a producer group's back-checks, if this client has one.
    pub fn checker(&self, group: &str) -> Option<Checker> {
        self.members().producers.get(group).cloned().flatten()
    }

    /// Joins a consumer group. If this client's previous consumer of the group is still stopping, waits for it. Brokers
    /// know both by the same client id, so they would attribute its last commits and unlocks to the new one.
    pub async fn join_consumers(&self, group: &str, member: Arc<dyn GroupMember>) -> Result<Membership, Error> {
        loop {
            // Subscribe before checking, so that no notification is missed.
            let left = self.consumer_left.notified();
            {
                let mut members = self.members();
                if let Some(membership) = members.consumers.take(group, Arc::clone(&member)) {
                    return Ok(membership);
                }
                if members.consumers.get(group).is_some_and(|other| !other.is_ending()) {
                    let what = format!("this client already has a consumer of the group `{group}`");
                    return Err(Error::Invalid(what));
                }
            }
            left.await;
        }
    }

    /// This client's consumer in `group`, if it has one.
    pub fn consumer(&self, group: &str) -> Option<Arc<dyn GroupMember>> {
        self.members().consumers.get(group).cloned()
    }

    /// Leaves a producer group, and unregisters from the brokers.
    pub async fn leave_producers(&self, group: &str, membership: Membership) {
        if self.members().producers.free(group, membership) {
            self.unregister(Some(group), None).await;
        }
    }

    /// Leaves a consumer group, and unregisters from the brokers.
    pub async fn leave_consumers(&self, group: &str, membership: Membership) {
        if self.members().consumers.vacate(group, membership) {
            self.unregister(None, Some(group)).await;
        }
        self.forget_consumer(group, membership);
    }

    /// Leaves a consumer group without notifying brokers. Use it if the consumer never registered, or has unregistered.
    pub fn forget_consumer(&self, group: &str, membership: Membership) {
        self.members().consumers.free(group, membership);
        self.consumer_left.notify_waiters();
    }

    /// Leaves all groups.
    pub async fn leave_all(&self) {
        let (producers, consumers) = {
            let mut members = self.members();
            (std::mem::take(&mut members.producers), std::mem::take(&mut members.consumers))
        };
        self.consumer_left.notify_waiters();
        for (group, _) in producers.iter() {
            self.unregister(Some(group), None).await;
        }
        for (group, _) in consumers.iter() {
            self.unregister(None, Some(group)).await;
        }
    }

    /// Updates `Members::back_check_masters`. A back-check can come from any master, even one that this client has
    /// never sent to.
    pub async fn find_back_check_masters(&self) {
        if self.members().producers.iter().all(|(_, checker)| checker.is_none()) {
            return self.members().back_check_masters.clear();
        }
        match self.cluster_info().await {
            Ok(cluster) => {
                let masters =
                    cluster.broker_addr_table.into_values().filter_map(|mut data| data.broker_addrs.remove(&0));
                self.members().back_check_masters = masters.collect();
            }
            Err(error) => tracing::debug!(%error, "the brokers could not be looked up"),
        }
    }

    /// Sends a heartbeat with this client's groups to its brokers. Returns an error only if a broker denies it for lack
    /// of credentials or rights.
    pub async fn heartbeat_all(&self) -> Option<Error> {
        let body = self.heartbeat_body()?;
        let beats = self.member_brokers().into_iter().map(|address| self.heartbeat_to(address, body.clone(), true));
        let denial = join_all(beats).await.into_iter().flatten().next();
        if let (false, Some(error)) = (std::mem::replace(&mut self.members().is_denied, denial.is_some()), &denial) {
            tracing::warn!("heartbeats are refused, retrying: {error}");
        }
        denial
    }

    /// Sends a heartbeat on a new connection to a broker, which forgot this client when the previous connection closed.
    pub fn on_connected(self: &Arc<Self>, address: &str) {
        if !self.member_brokers().contains(address) {
            return;
        }
        let client = Arc::clone(self);
        let address = address.to_owned();
        spawn(async move {
            if let Some(body) = client.heartbeat_body() {
                client.heartbeat_to(address, body, false).await;
            }
        });
    }

    /// Sends one heartbeat, and returns the error if it is denied. `retries_once` repeats it after a broken connection.
    async fn heartbeat_to(&self, address: String, body: Vec<u8>, retries_once: bool) -> Option<Error> {
        let command = Command::request(request::HEART_BEAT).with_body(body);
        let answer = match self.ask(&address, command.clone(), ANSWER_LIMIT).await {
            // An idle connection reveals a broker's restart only when it is used. That broker must learn of this client
            // again.
            Err(Error::Disconnected { .. }) if retries_once => self.ask(&address, command, ANSWER_LIMIT).await,
            answer => answer,
        };
        let error = answer.err()?;
        tracing::debug!(address, %error, "a heartbeat to a broker failed");
        Some(error).filter(|error| error.code() == Some(response::NO_PERMISSION))
    }

    /// The encoded heartbeat. `None` while this client is in no group.
    fn heartbeat_body(&self) -> Option<Vec<u8>> {
        let members = self.members();
        if members.producers.iter().next().is_none() && members.consumers.iter().next().is_none() {
            return None;
        }
        let producers = members.producers.iter().map(|(group, _)| ProducerData { group_name: group.clone() });
        Some(to_vec(&HeartbeatData {
            client_id: self.id.clone(),
            consumer_data_set: members.consumers.iter().map(|(_, consumer)| consumer.heartbeat()).collect(),
            producer_data_set: producers.collect(),
            ..HeartbeatData::default()
        }))
    }

    /// The brokers that get heartbeats: all known masters, and also their slaves if this client has a consumer.
    fn member_brokers(&self) -> BTreeSet<String> {
        let consumes = self.members().consumers.iter().next().is_some();
        let back_check_masters = self.members().back_check_masters.clone();
        let routes = self.routes();
        let addresses = routes.brokers().values().flat_map(|addresses| addresses.iter());
        addresses
            .filter(|(id, _)| **id == 0 || consumes)
            .map(|(_, address)| address.clone())
            .chain(back_check_masters)
            .collect()
    }

    async fn unregister(&self, producer: Option<&str>, consumer: Option<&str>) {
        let header = UnregisterClient {
            client_id: self.id.as_str().into(),
            producer_group: producer.map(Into::into),
            consumer_group: consumer.map(Into::into),
        };
        let command = Command::request(request::UNREGISTER_CLIENT).with_ext(&header);
        let brokers = self.member_brokers();
        let requests = brokers.iter().map(|address| self.ask(address, command.clone(), ANSWER_LIMIT));
        for error in join_all(requests).await.into_iter().filter_map(Result::err) {
            tracing::debug!(%error, "cannot unregister from a broker");
        }
    }

    pub fn members(&self) -> parking_lot::MutexGuard<'_, Members> {
        self.members.lock()
    }
}
