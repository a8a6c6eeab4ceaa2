//! Finds the master that serves a gRPC call, this broker or another, and fetches its settings of a topic or consumer
//! group.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::calls::Call;
use super::links::{SHORT_LIMIT_MS, unreadable};
use crate::access::shown;
use crate::actors::failover::Standing;
use crate::actors::state::Node;
use crate::actors::state::options::boot_options;
use crate::broker::BrokerError;
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::broker::topics::hide_switched_off;
use crate::env::{Canary, Millis, Retry};
use crate::frontend::Backend;
use crate::frontend::remoting::relay::{HOLD, Handling};
use crate::ops::admin::changes::find_or_create_group;
use crate::proto::body::{
    BrokerData, QueueData, SubscriptionGroupConfig, TopicConfig, TopicRouteData, from_slice, permission,
};
use crate::proto::grpc::kinds::message_type;
use crate::proto::grpc::{Status, code};
use crate::proto::key_queues;
use crate::proto::remoting::requests::{GetSubscriptionGroupConfig, GetTopicConfig, OrderlyGroup};
use crate::proto::remoting::{Command, request};

/// How long a topic's or group's setting that was fetched from another broker is cached.
const CACHED_MS: u64 = 5_000;
/// Maximum number of cached settings.
const CACHED_MAX: usize = 10_000;

/// How often a call that waits for the master of this broker's group checks for one.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How often a call that waits for another group's master checks that the routes still name it.
const ROUTES_EVERY: Duration = Duration::from_secs(1);

/// The master of another broker name, or of this one's if this is a slave.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Master {
    pub name: String,
    pub address: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Here,
    There(Master),
}

/// One broker name of a route.
#[derive(Clone, Copy)]
pub(super) struct Holder<'a> {
    pub queues: &'a QueueData,
    pub brokers: &'a BrokerData,
}

impl Holder<'_> {
    /// Where this broker name's master is; `None` while it has none.
    pub(super) fn place(&self, node: &Node) -> Option<Place> {
        let name = &self.brokers.broker_name;
        if is_here(node, name) {
            return Some(Place::Here);
        }
        let address = match handling(node, name) {
            Some(Handling::Relay(master)) => master.address,
            Some(Handling::Hold) => return None,
            Some(Handling::Serve) | None => self.brokers.broker_addrs.get(&0)?.clone(),
        };
        Some(Place::There(Master { name: name.clone(), address }))
    }

    /// Whether this is the broker's own replica group, and its new master does not accept sends yet.
    pub(super) fn awaits_election(&self, node: &Node) -> bool {
        let is_routed = self.brokers.broker_addrs.contains_key(&0);
        handling(node, &self.brokers.broker_name).is_some_and(|handling| handling == Handling::Hold || !is_routed)
    }

    pub(super) fn readable(&self) -> i32 {
        if permission::is_readable(self.queues.perm) { self.queues.read_queue_nums.max(0) } else { 0 }
    }

    pub(super) fn writable(&self) -> i32 {
        if permission::is_writable(self.queues.perm) { self.queues.write_queue_nums.max(0) } else { 0 }
    }
}

fn is_here(node: &Node, broker_name: &str) -> bool {
    node.role.takes_writes()
        && node.settings().config.broker_name == broker_name
        && matches!(handling(node, broker_name), None | Some(Handling::Serve))
}

/// How this broker handles requests for `broker_name`, if that is its own name and it has failover. It then knows its
/// master sooner than any route does.
fn handling(node: &Node, broker_name: &str) -> Option<Handling> {
    let failover = node.failover.as_ref()?;
    if node.settings().config.broker_name != broker_name {
        return None;
    }
    Some(Handling::of(&failover.standing(), &node.route_address()))
}

/// Completes once `master` is known to be the master no longer.
pub(super) async fn replaced(backend: &Backend, master: &Master) {
    let node = &backend.node;
    if node.env.canary(Canary::ForwardOutlivesMaster) {
        return std::future::pending().await;
    }
    let is_own_group = node.settings().config.broker_name == master.name;
    let own_failover = if is_own_group { node.member() } else { None };
    if let Some(failover) = own_failover {
        let epoch = failover.standing().epoch();
        let has_changed = |standing: &Standing| {
            let elected = standing.group.as_ref().and_then(|group| group.master_member());
            (standing.epoch() != epoch || elected.is_none_or(|it| it.address != master.address)).then_some(())
        };
        return failover.watch().wait_for(has_changed).await;
    }
    loop {
        node.env.clock.sleep(ROUTES_EVERY).await;
        if backend.routes.master_of(node, &master.name).await.is_some_and(|named| named != master.address) {
            return;
        }
    }
}

/// A topic's route from the NameServers, with this broker's own queues added if they do not know of those.
pub(super) async fn route(backend: &Backend, topic: &str) -> Result<Arc<TopicRouteData>, Status> {
    let node = &backend.node;
    let settings = backend.node.settings();
    let name = &settings.config.broker_name;
    let is_alone = settings.config.name_servers().next().is_none();
    // Without failover, a slave has only the routes to find its master by.
    let can_place = is_alone || node.role.takes_writes() || node.member().is_some();
    let own_topic = if can_place { backend.tables.topic_directory.get(topic) } else { None };
    let Some(view) = own_topic else {
        return if is_alone {
            Err(BrokerError::TopicNotExist { topic: topic.into() }.into())
        } else {
            Ok(backend.routes.of(node, topic).await?)
        };
    };
    let routed = if is_alone { Arc::default() } else { backend.routes.of_own(node, topic).await };
    // The NameServers know this master. Use their permissions, where an operator can remove the write permission.
    if routed.broker_datas.iter().any(|brokers| brokers.broker_name == *name && brokers.broker_addrs.contains_key(&0)) {
        return Ok(routed);
    }
    let (queues, brokers) = own_entry(node, view.config())?;
    let mut route = Arc::unwrap_or_clone(routed);
    route.queue_datas.retain(|other| other.broker_name != *name);
    route.broker_datas.retain(|other| other.broker_name != *name);
    route.queue_datas.push(queues);
    route.broker_datas.push(brokers);
    if route.order_topic_conf.is_none() && !is_alone {
        // Without the list, this broker would take over the keys of replica groups that are missing from the route.
        route.order_topic_conf = view.config().attributes.get(key_queues::ATTRIBUTE).cloned();
    }
    Ok(Arc::new(route))
}

/// This broker's entry in a topic's route, as a NameServer would give it once this broker and its master have
/// registered.
fn own_entry(node: &Node, topic: &TopicConfig) -> Result<(QueueData, BrokerData), BrokerError> {
    let config = &node.settings().config;
    let name = &topic.topic_name;
    let mut shown = BTreeMap::from([(name.clone(), topic.clone())]);
    hide_switched_off(&mut shown, &boot_options(config));
    let topic = shown.get(name).ok_or_else(|| BrokerError::TopicNotExist { topic: name.clone() })?;
    let queues = QueueData {
        broker_name: config.broker_name.clone(),
        perm: topic.perm & config.route_permission(),
        read_queue_nums: topic.read_queue_nums,
        write_queue_nums: topic.write_queue_nums,
        ..QueueData::default()
    };
    let mut broker_addrs = BTreeMap::from([(node.role.broker_id() as i64, node.route_address())]);
    if let Some(Handling::Relay(master)) = handling(node, &config.broker_name) {
        broker_addrs.insert(0, master.address);
    }
    Ok((queues, BrokerData { broker_name: config.broker_name.clone(), broker_addrs, ..BrokerData::default() }))
}

/// Like [`route`], but waits up to [`HOLD`] for this broker's group to elect a master. If another group accepts sends,
/// only ordered messages wait.
pub(super) async fn route_to_send(
    backend: &Backend,
    topic: &str,
    is_ordered: bool,
) -> Result<Arc<TopicRouteData>, Status> {
    let node = &backend.node;
    let mut retry = None;
    loop {
        let route = route(backend, topic).await?;
        let holders = if node.failover.is_some() { holders(&route) } else { Vec::new() };
        let takes_sends = |holder: &Holder<'_>| holder.writable() > 0 && holder.place(node).is_some();
        let waits = holders.iter().any(|holder| holder.awaits_election(node))
            && (is_ordered || !holders.iter().any(takes_sends));
        if !waits {
            return Ok(route);
        }
        let retry = retry.get_or_insert_with(|| Retry::every(&node.env.clock, POLL_INTERVAL).within(HOLD));
        if retry.is_over() {
            return Ok(route);
        }
        retry.pause().await;
    }
}

/// The broker names of a route, sorted.
pub(super) fn holders(route: &TopicRouteData) -> Vec<Holder<'_>> {
    let brokers = |name: &str| route.broker_datas.iter().find(|brokers| brokers.broker_name == name);
    let all =
        route.queue_datas.iter().filter_map(|queues| Some(Holder { queues, brokers: brokers(&queues.broker_name)? }));
    let mut holders: Vec<_> = all.collect();
    holders.sort_by_key(|holder| &holder.queues.broker_name);
    holders
}

/// The broker names and places of the `holders` that have a master.
pub(super) fn masters(holders: &[Holder<'_>], node: &Node) -> Vec<(String, Place)> {
    holders.iter().filter_map(|it| Some((it.queues.broker_name.clone(), it.place(node)?))).collect()
}

/// Finds the master of `broker_name` for `topic`. Only brokers in the topic's route are ever connected to.
pub(super) async fn place(backend: &Backend, topic: &str, broker_name: &str) -> Result<Place, Status> {
    if is_here(&backend.node, broker_name) {
        return Ok(Place::Here);
    }
    let node = &backend.node;
    let is_released = || handling(node, broker_name) != Some(Handling::Hold);
    Retry::every(&node.env.clock, POLL_INTERVAL).within(HOLD).until(is_released).await;
    let route = route(backend, topic).await?;
    let holder = holders(&route).into_iter().find(|holder| holder.queues.broker_name == broker_name);
    let unknown = || format!("broker `{}` is not in the route of topic `{topic}`", shown(broker_name));
    let holder = holder.ok_or_else(|| Status::refusal(code::BAD_REQUEST, unknown()))?;
    holder
        .place(&backend.node)
        .ok_or_else(|| Status::refusal(code::HA_NOT_AVAILABLE, format!("broker {broker_name} has no master")))
}

/// A cache of settings fetched from other brokers.
#[derive(Default)]
pub(super) struct RemoteSettings(Mutex<BTreeMap<Setting, (Millis, i32)>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Setting {
    TopicType(String),
    OrderlyGroup(String),
    ConsumeKind { broker_name: String, group: String },
}

impl RemoteSettings {
    fn get(&self, key: &Setting, now: Millis) -> Option<i32> {
        self.0.lock().get(key).filter(|(fetched, _)| now.since(*fetched) < CACHED_MS).map(|(_, value)| *value)
    }

    fn put(&self, key: Setting, now: Millis, value: i32) -> i32 {
        let mut cached = self.0.lock();
        if cached.len() >= CACHED_MAX {
            cached.clear();
        }
        cached.insert(key, (now, value));
        value
    }
}

/// The only message type that a topic takes; `None` if it takes all.
pub(super) async fn topic_type(call: &Call, topic: &str, holders: &[Holder<'_>]) -> Result<Option<i32>, Status> {
    let Backend { node, tables, grpc, .. } = call.backend();
    if !node.settings().config.enable_topic_message_type_check {
        return Ok(None);
    }
    if let Some(view) = tables.topic_directory.get(topic) {
        return Ok(message_type::of_attribute(view.message_type()));
    }
    let key = Setting::TopicType(topic.to_owned());
    let kind = match grpc.remote_settings.get(&key, node.now()) {
        Some(kind) => kind,
        None => {
            let response = topic_there(call, topic, holders, OrderlyGroup { exists: None }).await?;
            let config: TopicConfig = from_slice(&response.body).map_err(unreadable)?;
            let kind = config.attributes.get("message.type").and_then(|kind| message_type::of_attribute(kind));
            grpc.remote_settings.put(key, node.now(), kind.unwrap_or(0))
        }
    };
    Ok(Some(kind).filter(|kind| *kind != 0))
}

/// Whether an orderly group is there to consume a topic. Only a yes is cached, so that a new group counts at once.
pub(super) async fn has_orderly_group(call: &Call, topic: &str, holders: &[Holder<'_>]) -> Result<bool, Status> {
    let Backend { node, tables, grpc, .. } = call.backend();
    if tables.topic_directory.get(topic).is_some() {
        return Ok(tables.has_orderly_group(topic));
    }
    let key = Setting::OrderlyGroup(topic.to_owned());
    if grpc.remote_settings.get(&key, node.now()).is_some() {
        return Ok(true);
    }
    let response = topic_there(call, topic, holders, OrderlyGroup { exists: Some(true) }).await?;
    // A broker that does not know the question takes every message group.
    let exists = OrderlyGroup::of(&response).exists.unwrap_or(true);
    if exists {
        grpc.remote_settings.put(key, node.now(), 1);
    }
    Ok(exists)
}

/// The response to GET_TOPIC_CONFIG of the first master of a topic that gives one.
async fn topic_there(call: &Call, topic: &str, holders: &[Holder<'_>], also: OrderlyGroup) -> Result<Command, Status> {
    let Backend { node, grpc, .. } = call.backend();
    let mut found = Err(BrokerError::TopicNotExist { topic: topic.into() }.into());
    let mut holders = holders.to_vec();
    holders.sort_by_cached_key(|holder| grpc.avoided.health(&holder.queues.broker_name, topic, node.now()));
    for holder in holders {
        let (Err(_), Some(Place::There(master))) = (&found, holder.place(node)) else { continue };
        let header = GetTopicConfig { topic: topic.into(), logical: None };
        let command = Command::request(request::GET_TOPIC_CONFIG).with_ext(&header).with_ext(&also);
        found = call.forwarder().ask(&master, command, SHORT_LIMIT_MS).await;
    }
    found
}

async fn group_here(Backend { node, tables, .. }: &Backend, group: &str) -> Result<Arc<GroupView>, Status> {
    match tables.group_directory.get(group) {
        Some(view) => Ok(view),
        None if node.role.is_slave() => Err(BrokerError::GroupConfigMissing { group: group.to_owned() }.into()),
        None => Ok(find_or_create_group(node, tables, group).await?),
    }
}

async fn group_there(call: &Call, master: &Master, group: &str) -> Result<SubscriptionGroupConfig, Status> {
    let command = Command::request(request::GET_SUBSCRIPTIONGROUP_CONFIG)
        .with_ext(&GetSubscriptionGroupConfig { group: group.into() });
    from_slice(&call.forwarder().ask(master, command, SHORT_LIMIT_MS).await?.body).map_err(unreadable)
}

/// A group's settings at this broker if it serves `topic`, else at the first master of the topic that responds.
pub(super) async fn group_config(
    call: &Call,
    group: &str,
    topic: Option<&str>,
) -> Result<SubscriptionGroupConfig, Status> {
    let route = match topic {
        Some(topic) => route(call.backend(), topic).await.unwrap_or_default(),
        None => Arc::default(),
    };
    let places: Vec<_> = holders(&route).iter().filter_map(|holder| holder.place(call.node())).collect();
    if !places.iter().any(|place| matches!(place, Place::Here)) {
        for place in &places {
            let Place::There(master) = place else { continue };
            if let Ok(config) = group_there(call, master, group).await {
                return Ok(config);
            }
        }
    }
    Ok(group_here(call.backend(), group).await?.config().clone())
}

/// How a group consumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConsumeKind {
    Plain,
    Fifo,
    Lite,
}

impl ConsumeKind {
    const ALL: [ConsumeKind; 3] = [ConsumeKind::Plain, ConsumeKind::Fifo, ConsumeKind::Lite];

    fn of(group: &SubscriptionGroupConfig) -> ConsumeKind {
        match LiteGroup::of(group) {
            Some(_) => ConsumeKind::Lite,
            None if group.consume_message_orderly => ConsumeKind::Fifo,
            None => ConsumeKind::Plain,
        }
    }
}

/// How `group` consumes, according to its settings at the master in `place`.
pub(super) async fn consume_kind(call: &Call, place: &Place, group: &str) -> Result<ConsumeKind, Status> {
    let (Backend { node, grpc, .. }, Place::There(master)) = (call.backend(), place) else {
        return Ok(ConsumeKind::of(group_here(call.backend(), group).await?.config()));
    };
    let key = Setting::ConsumeKind { broker_name: master.name.clone(), group: group.to_owned() };
    if let Some(known) = grpc.remote_settings.get(&key, node.now()) {
        return Ok(ConsumeKind::ALL[known as usize]);
    }
    let consume_kind = ConsumeKind::of(&group_there(call, master, group).await?);
    grpc.remote_settings.put(key, node.now(), consume_kind as i32);
    Ok(consume_kind)
}
