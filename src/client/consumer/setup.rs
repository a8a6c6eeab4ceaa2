//! Starts a consumer from its builder's options, and manages its subscriptions.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use ractor::Actor;
use tokio::sync::oneshot;

use super::concurrent::PendingBatches;
use super::core::{Core, Handler, Settings};
use super::health::LastFailure;
use super::info::{Counters, Member};
use super::listener_calls::ListenerCalls;
use super::locks;
use super::offsets::{LocalOffsets, Offsets};
use super::rebalance::{RebalanceActor, RebalanceMessage};
use super::stop::StopOnDrop;
use crate::client::error::{ConnectionFailure, Error};
use crate::client::remote::ANSWER_LIMIT;
use crate::client::{Client, MessageQueue};
use crate::env::spawn;
use crate::proto::body::{CheckClientRequestBody, to_vec};
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::message::names::{NameFault, retry_topic, validate_group, validate_topic};
use crate::proto::remoting::{Command, request};

/// The group name in the pulls of readers that have no group.
pub(super) const NO_GROUP: &str = crate::proto::message::system::TOOLS_GROUP;

/// The options that the builders of push and pull consumers collect.
pub(super) struct Setup {
    pub client: Client,
    /// The consumer group. `None` for a reader, which commits no offsets.
    pub group: Option<String>,
    pub settings: Settings,
    pub subscriptions: Vec<(String, ExpressionType, String)>,
    pub assigned: Option<Vec<MessageQueue>>,
    pub broadcasting: bool,
    pub local_offsets: PathBuf,
    /// Of the options that only some consumers use, the names of those that the application has set.
    pub given: BTreeSet<&'static str>,
}

impl Setup {
    pub fn new(client: Client, group: Option<String>) -> Setup {
        // The Java client's default folder. It suits only one broadcasting member of a group on each machine.
        let home = std::env::var_os("HOME").map(PathBuf::from).unwrap_or_default();
        let address = client.env().net.own_address();
        Setup {
            client,
            group,
            settings: Settings::default(),
            subscriptions: Vec::new(),
            assigned: None,
            broadcasting: false,
            local_offsets: home.join(".rocketmq_offsets").join(format!("{address}@DEFAULT")),
            given: BTreeSet::new(),
        }
    }

    /// Starts the consumer. Returns after its first rebalance and, for a group member, its first heartbeat.
    pub async fn start(self, handler: Handler) -> Result<StopOnDrop, Error> {
        let group = self.group.clone().unwrap_or_else(|| NO_GROUP.to_owned());
        validate_group(&group).map_err(|error| Error::Invalid(error.to_string()))?;
        self.settings.check()?;
        self.refuse_unused_options(&handler)?;
        let mut subscriptions = self.compiled()?;
        let shared = &self.client.shared;
        for subscription in subscriptions.values() {
            self.check_expression(&group, subscription).await?;
        }
        let member = self.group.is_some() && self.assigned.is_none();
        let retries = member && !self.broadcasting && !handler.is_pull_consumer();
        if retries {
            let topic = retry_topic(&group);
            let subscription = self.subscription(&topic, ExpressionType::Tag, "*")?;
            subscriptions.insert(topic, subscription);
        }
        let offsets = match (&self.group, self.broadcasting) {
            (None, _) => Offsets::Nowhere,
            (Some(_), false) => Offsets::Brokers,
            (Some(group), true) => Offsets::Local(LocalOffsets::open(&shared.env, &self.local_offsets, group)?),
        };
        let topics: Vec<String> = subscriptions.keys().cloned().collect();
        let filtered = self.assigned.is_some() || subscriptions.values().any(|one| one.sub_string != "*");
        let mut settings = self.settings;
        if matches!(handler, Handler::Orderly(_)) && !self.given.contains("flow_control") {
            settings.limits.span = None;
        }
        let core = Arc::new(Core {
            client: Arc::clone(shared),
            group,
            handler,
            broadcasting: self.broadcasting,
            offsets,
            subscriptions: Mutex::new(subscriptions),
            assigned: Mutex::new(self.assigned),
            owned: Mutex::default(),
            leaving: Mutex::default(),
            listener_calls: ListenerCalls::new(settings.concurrency),
            pending_batches: PendingBatches::default(),
            actor: OnceLock::new(),
            membership: OnceLock::new(),
            paused: AtomicBool::new(false),
            paused_queues: Mutex::default(),
            rebalance_failure: LastFailure::default(),
            outage: Mutex::default(),
            rebalance_pending: AtomicBool::new(false),
            counters: Counters::default(),
            started_at: shared.env.clock.now(),
            settings,
        });
        core.record_setup(filtered, false);
        // From here on, a failed or cancelled start drops `consumer`, and that stops it.
        let consumer = StopOnDrop(core);
        if member {
            let membership =
                shared.join_consumers(&consumer.group, Arc::new(Member(Arc::downgrade(&consumer.0)))).await?;
            let _ = consumer.membership.set(membership);
        }
        consumer.begin(topics, member).await?;
        Ok(consumer)
    }

    fn refuse_unused_options(&self, handler: &Handler) -> Result<(), Error> {
        let is_concurrent = matches!(handler, Handler::Concurrent(_));
        let is_scheduled = matches!(handler, Handler::Scheduled(_));
        let rules = [
            ("suspend", is_concurrent, "a concurrent consumer"),
            ("max_reconsume_times", is_concurrent && self.broadcasting, "a concurrent consumer that broadcasts"),
            ("local_offsets", !self.broadcasting, "a consumer that does not broadcast"),
            ("allocation", self.broadcasting, "a consumer that broadcasts"),
            ("allocation", self.assigned.is_some(), "a consumer with assigned queues"),
            ("auto_commit", self.group.is_none(), "a reader without a group"),
            // It has no call that commits.
            ("auto_commit(false)", is_scheduled && !self.settings.auto_commit, "a scheduled consumer"),
            ("flow_control", is_scheduled, "a scheduled consumer"),
        ];
        match rules.into_iter().find(|(option, is_unused, _)| *is_unused && self.given.contains(option)) {
            Some((option, _, consumer)) => Err(Error::Invalid(format!("`{option}` is of no use to {consumer}"))),
            None => Ok(()),
        }
    }

    fn compiled(&self) -> Result<BTreeMap<String, SubscriptionData>, Error> {
        let mut compiled = BTreeMap::new();
        for (topic, kind, expression) in &self.subscriptions {
            check_subscribed(topic)?;
            compiled.insert(topic.clone(), self.subscription(topic, kind.clone(), expression)?);
        }
        for queue in self.assigned.iter().flatten() {
            if !compiled.contains_key(&queue.topic) {
                compiled.insert(queue.topic.clone(), self.subscription(&queue.topic, ExpressionType::Tag, "*")?);
            }
        }
        if compiled.is_empty() && self.assigned.is_none() {
            return Err(Error::Invalid("a consumer must subscribe to at least one topic".into()));
        }
        Ok(compiled)
    }

    pub(super) fn subscription(
        &self,
        topic: &str,
        kind: ExpressionType,
        expression: &str,
    ) -> Result<SubscriptionData, Error> {
        let version = self.client.env().clock.now().0;
        SubscriptionData::new(topic, kind, expression, version).map_err(|error| Error::Invalid(error.to_string()))
    }

    /// Asks a broker to validate a filter that is not a tag expression (CHECK_CLIENT_CONFIG).
    pub(super) async fn check_expression(&self, group: &str, subscription: &SubscriptionData) -> Result<(), Error> {
        if subscription.expression_type == ExpressionType::Tag {
            return Ok(());
        }
        let shared = &self.client.shared;
        let route = shared.fetch_route(&subscription.topic).await?;
        let address = route.broker_datas.iter().find_map(|broker| broker.broker_addrs.values().next());
        let address = address.ok_or_else(|| Error::NoRoute { topic: subscription.topic.clone() })?;
        let body = CheckClientRequestBody {
            client_id: shared.id.clone(),
            group: group.to_owned(),
            namespace: None,
            subscription_data: subscription.clone(),
        };
        let command = Command::request(request::CHECK_CLIENT_CONFIG).with_body(to_vec(&body));
        shared.ask(address, command, ANSWER_LIMIT).await.map(drop)
    }
}

impl Core {
    async fn begin(self: &Arc<Core>, topics: Vec<String>, member: bool) -> Result<(), Error> {
        let spawned = Actor::spawn(None, RebalanceActor, Arc::clone(self)).await;
        let (actor, _) = spawned.map_err(|error| Error::Invalid(format!("the consumer cannot start: {error}")))?;
        let _ = self.actor.set(actor);
        if self.needs_locks() {
            spawn(locks::keep(Arc::downgrade(self), Arc::clone(&self.client.env.clock)));
        }
        for topic in &topics {
            // Each rebalance asks for a missing route again, but no retry makes a certificate trusted.
            if let Err(error) = self.client.fresh_route(topic).await
                && error.connection_failure() == Some(ConnectionFailure::Certificate)
            {
                return Err(error);
            }
        }
        if member && let Some(denial) = self.client.heartbeat_all().await {
            return Err(denial);
        }
        let (done, taken) = oneshot::channel();
        self.tell(RebalanceMessage::Assign { done });
        let _ = taken.await;
        Ok(())
    }

    /// Changes a subscription while the consumer runs, or removes it if `tags` is `None`. Returns after a heartbeat has
    /// announced the change to the brokers.
    pub async fn resubscribe(&self, topic: &str, tags: Option<&str>) -> Result<(), Error> {
        check_subscribed(topic)?;
        {
            let mut subscriptions = self.subscriptions();
            match tags {
                Some(tags) => {
                    // Brokers ignore a subscription unless its version is higher, even if the clock went back.
                    let before = subscriptions.get(topic).map_or(0, |subscription| subscription.sub_version);
                    let version = self.client.env.clock.now().0.max(before + 1);
                    let subscription = SubscriptionData::new(topic, ExpressionType::Tag, tags, version)
                        .map_err(|error| Error::Invalid(error.to_string()))?;
                    subscriptions.insert(topic.to_owned(), subscription);
                }
                None => drop(subscriptions.remove(topic)),
            }
        }
        self.record_setup(true, false);
        self.client.heartbeat_all().await;
        for owned in self.owned().values().filter(|owned| owned.queue.topic == topic) {
            owned.room.notify_one();
        }
        self.rebalance();
        Ok(())
    }

    /// Subscribes with `*` to the topics of `queues` that have no subscription yet.
    pub fn subscribe_to_all_of(&self, queues: &[MessageQueue]) {
        let mut subscriptions = self.subscriptions();
        for queue in queues.iter().filter(|queue| !queue.topic.is_empty()) {
            let all = SubscriptionData { topic: queue.topic.clone(), sub_string: "*".into(), ..Default::default() };
            subscriptions.entry(queue.topic.clone()).or_insert(all);
        }
    }

    /// The subscribed topics, including a push consumer's retry topic.
    pub fn topics(&self) -> BTreeSet<String> {
        self.subscriptions().keys().cloned().collect()
    }

    /// Whether auto-commit is on.
    pub fn auto_commits(&self) -> bool {
        self.settings.auto_commit
    }
}

/// Rejects only a blank topic name. The naming rules apply to new topics, and an older broker may have topics that
/// break them.
pub(in crate::client) fn check_subscribed(topic: &str) -> Result<(), Error> {
    match validate_topic(topic) {
        Err(error) if error.fault == NameFault::Blank => Err(Error::Invalid(error.to_string())),
        _ => Ok(()),
    }
}
