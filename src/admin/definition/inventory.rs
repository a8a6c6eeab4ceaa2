//! The topics, groups and users of one broker, without those that the broker creates for its own use.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, anyhow};

use crate::access::Policy;
use crate::admin::Cluster;
use crate::admin::each_broker::of_broker;
use crate::admin::rights::entries_in;
use crate::admin::topics::Kinds;
use crate::client::Error;
use crate::maps::CollectMap;
use crate::proto::body::access::UserLimits;
use crate::proto::body::topic::ATTRIBUTE_CREATOR;
use crate::proto::body::{BrokerData, SubscriptionGroupConfig, TopicConfig, permission};
use crate::proto::key_pause::{self, Pause};
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::names::{is_dlq_topic, is_retry_topic};
use crate::proto::message::system::is_system_group;
use crate::proto::remoting::response;

#[derive(Clone, Default)]
pub struct Inventory {
    /// The topics, including retry and dead-letter topics.
    pub topics: BTreeMap<String, TopicConfig>,
    pub groups: BTreeMap<String, Group>,
    /// Empty until [`users_of`] has filled it.
    pub users: BTreeMap<String, User>,
    /// The key queues of ordered topics. That attribute is removed from `topics`.
    pub key_queues: BTreeMap<String, KeyQueues>,
    /// The pause records of paused topics. That attribute is removed from `topics` too.
    pub pauses: BTreeMap<String, Pause>,
    /// The topics that the broker keeps for itself.
    pub system_topics: BTreeSet<String>,
    /// The number of topics, including system topics.
    pub all_topics: usize,
}

#[derive(Clone, Default)]
pub struct Group {
    pub config: SubscriptionGroupConfig,
    /// The topics that the group may not read.
    pub forbidden: BTreeSet<String>,
}

/// A user with its rights. It does not implement `Debug`, which would show the secret.
#[derive(Clone, Default)]
pub struct User {
    pub is_super: bool,
    pub enabled: bool,
    pub policy: Policy,
    pub limits: UserLimits,
    /// The user's secret. Only Apache's brokers return it.
    pub secret: Option<String>,
}

/// Whether a topic of an inventory is neither a retry topic nor a dead-letter topic.
pub fn is_application_topic(topic: &str) -> bool {
    !is_retry_topic(topic) && !is_dlq_topic(topic)
}

/// Whether this is the topic through which Apache's proxies share their clients' heartbeats, or the group that reads
/// it.
pub fn is_proxy_internal(name: &str) -> bool {
    name.strip_prefix("CID_").unwrap_or(name) == "DefaultHeartBeatSyncerTopic"
}

impl Inventory {
    pub async fn of(cluster: &Cluster, broker: &BrokerData) -> Result<Inventory> {
        let admin = &cluster.admin;
        let name = &broker.broker_name;
        let kinds = Kinds::of(cluster).await?;
        let mut topics = of_broker(name, admin.topics_on(broker).await)?;
        let all_topics = topics.len();
        let system_topics = of_broker(name, admin.system_topics_on(broker).await)?;
        topics.retain(|topic, _| {
            kinds.kind(topic) != "system" && !system_topics.contains(topic) && !is_proxy_internal(topic)
        });
        for topic in topics.values_mut() {
            topic.attributes.remove(ATTRIBUTE_CREATOR);
        }
        let lists = topics
            .iter_mut()
            .filter_map(|(name, topic)| Some((name.clone(), topic.attributes.remove(key_queues::ATTRIBUTE)?)));
        let key_queues = lists.map(|(name, list)| (name, key_queues::parse(&list))).collect_map();
        let pauses = topics
            .iter_mut()
            .filter_map(|(name, topic)| {
                Some((name.clone(), Pause::parse(&topic.attributes.remove(key_pause::ATTRIBUTE)?)?))
            })
            .collect_map();
        let mut table = of_broker(name, admin.read_with(broker, |address| admin.group_table(address)).await)?;
        let groups = table
            .subscription_group_table
            .into_iter()
            .filter(|(name, _)| !is_system_group(name) && !is_proxy_internal(name));
        let groups = groups.map(|(name, config)| {
            let bits = table.forbidden_table.remove(&name).unwrap_or_default();
            let forbidden =
                bits.into_iter().filter(|(_, bits)| bits & permission::READ != 0).map(|(topic, _)| topic).collect();
            (name, Group { config, forbidden })
        });
        Ok(Inventory {
            topics,
            groups: groups.collect_map(),
            users: BTreeMap::new(),
            key_queues,
            pauses,
            system_topics,
            all_topics,
        })
    }

    /// Returns the inventory with each paused topic as it was before its pause.
    pub fn before_pauses(mut self) -> Inventory {
        for (name, pause) in std::mem::take(&mut self.pauses) {
            self.topics.entry(name.clone()).and_modify(|topic| pause.restore(topic));
            if !pause.from.is_empty() {
                self.key_queues.insert(name, pause.from);
            }
        }
        self
    }

    pub fn application_topics(&self) -> impl Iterator<Item = &TopicConfig> {
        self.topics.values().filter(|topic| is_application_topic(&topic.topic_name))
    }
}

/// Fetches a broker's users with their rights. An Apache broker without ACL 2.0 refuses the request, and counts as
/// having none.
pub async fn users_of(cluster: &Cluster, broker: &BrokerData) -> Result<BTreeMap<String, User>> {
    let name = &broker.broker_name;
    let infos = match cluster.admin.users(broker).await {
        Err(error @ Error::Refused { code: response::SYSTEM_ERROR | response::REQUEST_CODE_NOT_SUPPORTED, .. }) => {
            // A former master refuses in the same way while it reopens its store.
            let is_deposed = match broker.broker_addrs.get(&0) {
                Some(master) => cluster.admin.is_no_living_master(name, master).await,
                None => false,
            };
            return if is_deposed { Err(error.into()) } else { Ok(BTreeMap::new()) };
        }
        infos => of_broker(name, infos)?,
    };
    let mut acls = if infos.is_empty() { Vec::new() } else { of_broker(name, cluster.admin.acls(broker).await)? };
    // Drop namespace entries: Apache stores them, but no request needs one.
    for policy in acls.iter_mut().flat_map(|acl| &mut acl.policies) {
        policy.entries.retain(|entry| !entry.resource.starts_with("Namespace:"));
    }
    let mut entries = BTreeMap::<_, Vec<_>>::new();
    for (user, entry) in entries_in(name, acls, None)? {
        entries.entry(user).or_default().push(entry);
    }
    let is = |text: &Option<String>, word: &str| text.as_deref().is_some_and(|text| text.eq_ignore_ascii_case(word));
    let mut users = BTreeMap::new();
    for info in infos {
        let name = info.username.unwrap_or_default();
        let policy = Policy::of(entries.remove(&name).unwrap_or_default()).map_err(|reason| anyhow!(reason))?;
        let is_super = is(&info.user_type, "Super");
        let enabled = !is(&info.user_status, "disable");
        users.insert(name, User { is_super, enabled, policy, limits: info.limits, secret: info.password });
    }
    Ok(users)
}
