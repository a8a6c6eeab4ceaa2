//! Registers a client's producers and consumers with brokers by heartbeats, and unregisters them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;

use super::error::Error;
use super::instance::Shared;
use super::message::Received;
use super::remote::ANSWER_LIMIT;
use super::rules::memberships::{Membership, Memberships};
use crate::env::{spawn, BoxFuture};
use crate::proto::body::{
    to_vec, ConsumeMessageDirectlyResult, ConsumerData, HeartbeatData, MessageQueue, ProducerData,
};
use crate::proto::remoting::requests::UnregisterClient;
use crate::proto::remoting::{request, response, Command};

/// The groups of one client.
#[derive(Default)]
pub(super) struct Members {
    pub producers: Memberships<Option<Checker>>,
    pub consumers: Memberships<Arc<dyn GroupMember>>,
    /// Addresses of all masters, while a producer answers back-checks: any of them may have one.
    pub askers: BTreeSet<String>,
    /// The last heartbeats were refused, and the log says so.
    is_denied: bool,
}

/// Answers what became of the transaction of a message, as END_TRANSACTION says it.
pub(super) type Checker = Arc<dyn Fn(Received) -> BoxFuture<'static, i32> + Send + Sync>;

/// A consumer, as brokers and tools reach it. None of the calls may wait.
pub(super) trait GroupMember: Send + Sync {
    /// Whether it stops, or was dropped: another one may take its place soon.
    fn is_ending(&self) -> bool;
    /// What heartbeats say about it.
    fn heartbeat(&self) -> ConsumerData;
    /// Members came or went.
    fn members_changed(&self);
    /// A tool has set offsets.
    fn reset(&self, topic: &str, offsets: BTreeMap<MessageQueue, i64>);
    /// How far it is in its queues of a topic.
    fn progress(&self, topic: &str) -> BTreeMap<MessageQueue, i64>;
    /// What tools show about it, as JSON.
    fn running_info(&self) -> Vec<u8>;
    /// Consumes a message out of order, because a tool asks for it.
    fn consume_directly(&self, message: Received) -> BoxFuture<'static, ConsumeMessageDirectlyResult>;
}

impl Shared {
    /// Adds a producer group, with who answers its back-checks.
    pub fn join_producers(&self, group: &str, checker: Option<Checker>) -> Result<Membership, Error> {
        let membership = self.members().producers.take(group, checker);
        membership.ok_or_else(|| Error::Invalid(format!("this client already has a producer of the group `{group}`")))
    }

    /// Who answers back-checks of a producer group.
    pub fn checker(&self, group: &str) -> Option<Checker> {
        self.members().producers.get(group).cloned().flatten()
    }

    /// Adds a consumer group. A consumer that is ending is waited for: what it still commits and gives back would be the
    /// new one's, for brokers know both by the client's id.
    pub async fn join_consumers(&self, group: &str, member: Arc<dyn GroupMember>) -> Result<Membership, Error> {
        loop {
            // From here on no goodbye is missed.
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

    /// The consumer of a group.
    pub fn consumer(&self, group: &str) -> Option<Arc<dyn GroupMember>> {
        self.members().consumers.get(group).cloned()
    }

    /// Leaves a producer group and tells the brokers.
    pub async fn leave_producers(&self, group: &str, membership: Membership) {
        if self.members().producers.free(group, membership) {
            self.say_goodbye(Some(group), None).await;
        }
    }

    /// Leaves a consumer group and tells the brokers.
    pub async fn leave_consumers(&self, group: &str, membership: Membership) {
        if self.members().consumers.vacate(group, membership) {
            self.say_goodbye(None, Some(group)).await;
        }
        self.forget_consumer(group, membership);
    }

    /// Leaves a consumer group that no broker has heard of, or whose brokers were told.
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
            self.say_goodbye(Some(group), None).await;
        }
        for (group, _) in consumers.iter() {
            self.say_goodbye(None, Some(group)).await;
        }
    }

    /// Looks which brokers may ask about transactions, whatever this client has sent so far.
    pub async fn find_askers(&self) {
        if self.members().producers.iter().all(|(_, checker)| checker.is_none()) {
            return self.members().askers.clear();
        }
        match self.cluster_info().await {
            Ok(cluster) => {
                let masters =
                    cluster.broker_addr_table.into_values().filter_map(|mut data| data.broker_addrs.remove(&0));
                self.members().askers = masters.collect();
            }
            Err(error) => tracing::debug!(%error, "the brokers could not be looked up"),
        }
    }

    /// Tells every broker which groups this client is in. Returns a refusal for want of credentials or rights, if there is one.
    pub async fn heartbeat_all(&self) -> Option<Error> {
        let body = self.heartbeat_body()?;
        let beats = self.member_brokers().into_iter().map(|address| self.heartbeat_to(address, body.clone(), true));
        let denial = join_all(beats).await.into_iter().flatten().next();
        if let (false, Some(error)) = (std::mem::replace(&mut self.members().is_denied, denial.is_some()), &denial) {
            tracing::warn!("heartbeats are refused, retrying: {error}");
        }
        denial
    }

    /// A connection was made: a broker that has lost the last one has forgotten this client.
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

    /// With `again`, on a new connection if the old one is gone.
    async fn heartbeat_to(&self, address: String, body: Vec<u8>, again: bool) -> Option<Error> {
        let command = Command::request(request::HEART_BEAT).with_body(body);
        let answer = match self.ask(&address, command.clone(), ANSWER_LIMIT).await {
            // Only now does a quiet connection show that its broker has started again, and knows nobody.
            Err(Error::Disconnected { .. }) if again => self.ask(&address, command, ANSWER_LIMIT).await,
            answer => answer,
        };
        let error = answer.err()?;
        tracing::debug!(address, %error, "a heartbeat to a broker failed");
        Some(error).filter(|error| error.code() == Some(response::NO_PERMISSION))
    }

    /// `None` while this client is in no group.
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

    /// Addresses that want heartbeats: all masters, and slaves only where this client may read.
    fn member_brokers(&self) -> BTreeSet<String> {
        let consumes = self.members().consumers.iter().next().is_some();
        let askers = self.members().askers.clone();
        let routes = self.routes();
        let addresses = routes.brokers().values().flat_map(|addresses| addresses.iter());
        addresses.filter(|(id, _)| **id == 0 || consumes).map(|(_, address)| address.clone()).chain(askers).collect()
    }

    async fn say_goodbye(&self, producer: Option<&str>, consumer: Option<&str>) {
        let header = UnregisterClient {
            client_id: self.id.as_str().into(),
            producer_group: producer.map(Into::into),
            consumer_group: consumer.map(Into::into),
        };
        let command = Command::request(request::UNREGISTER_CLIENT).with_ext(&header);
        let brokers = self.member_brokers();
        let goodbyes = brokers.iter().map(|address| self.ask(address, command.clone(), ANSWER_LIMIT));
        for error in join_all(goodbyes).await.into_iter().filter_map(Result::err) {
            tracing::debug!(%error, "cannot unregister from a broker");
        }
    }

    pub fn members(&self) -> std::sync::MutexGuard<'_, Members> {
        self.members.lock().expect("no holder panics")
    }
}
