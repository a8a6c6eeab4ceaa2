//! A reference model of a NameServer's route table.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metaq::config::nameserver::NameServerSettings;
use metaq::proto::body::permission::{READ, WRITE};
use metaq::proto::body::{BrokerData, ClusterInfo, DataVersion, QueueData, TopicRouteData};

/// Names in the model are constants of the scenario.
pub(super) type Name = &'static str;

/// What a broker process says when it registers.
#[derive(Clone, Debug)]
pub(super) struct Registration {
    pub cluster: Name,
    pub broker: Name,
    pub id: i64,
    pub address: Name,
    pub zone: Option<Name>,
    pub timeout_ms: Option<i64>,
    pub acting_master: Option<bool>,
    pub version: DataVersion,
    pub topics: BTreeMap<Name, QueueData>,
    /// The topics are all that it has.
    pub is_complete: bool,
}

/// The addresses in the response to a registration that was not refused.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Registered<'a> {
    pub master: Option<&'a str>,
    pub displaced: Option<&'a str>,
    pub outranked_by: Option<&'a str>,
}

#[derive(Debug)]
struct Member {
    address: Name,
    cluster: Name,
    /// Connections are numbered in the order in which they were accepted.
    connection: u64,
    heard_at: Duration,
    timeout: Duration,
    version: DataVersion,
}

#[derive(Debug, Default)]
struct Group {
    members: BTreeMap<i64, Member>,
    zone: Option<Name>,
    acting_master: bool,
    /// The queues as they were registered, and the permission that clients see.
    topics: BTreeMap<Name, (QueueData, i32)>,
}

/// What a NameServer must know.
#[derive(Debug)]
pub(super) struct RouteModel {
    pub settings: NameServerSettings,
    /// The kv namespace `ORDER_TOPIC_CONFIG`, once it exists.
    pub orders: Option<BTreeMap<String, String>>,
    /// Of the kv config, outside the namespace of ordered topics.
    pub other_entries: usize,
    groups: BTreeMap<Name, Group>,
}

impl RouteModel {
    pub fn new(settings: NameServerSettings) -> RouteModel {
        RouteModel { settings, orders: None, other_entries: 0, groups: BTreeMap::new() }
    }

    /// `None` if the registration is refused.
    pub fn register(&mut self, now: Duration, connection: u64, new: &Registration) -> Option<Registered<'static>> {
        if !self.admits(new) {
            self.hear(now, connection, new.broker, new.address);
            return None;
        }
        let group = self.groups.entry(new.broker).or_default();
        let master = |group: &Group| group.members.get(&0).filter(|_| new.id != 0).map(|master| master.address);
        let own = group.members.get_mut(&new.id).filter(|member| member.address == new.address);
        let newest = own.as_ref().map_or(connection, |own| own.connection.max(connection));
        if let Some(own) = own.filter(|own| own.has_said_newer(connection, new)) {
            crate::sometimes!("a late registration was ignored");
            own.heard_at = now;
            return Some(Registered { master: master(group), ..Registered::default() });
        }
        let is_promoted = new.id == 0 && group.members.values().any(|member| member.address == new.address);
        group.members.retain(|id, member| *id == new.id || member.address != new.address);
        let rival = group.members.get(&new.id).filter(|holder| holder.address != new.address);
        if let Some(rival) = rival.filter(|rival| rival.version.state_version > new.version.state_version) {
            return Some(Registered { outranked_by: Some(rival.address), ..Registered::default() });
        }
        let is_peer = |rival: &Member| rival.version.state_version == new.version.state_version;
        if !is_promoted && rival.is_some_and(|rival| is_peer(rival) && rival.connection != connection) {
            return None;
        }
        let displaced = rival.map(|rival| rival.address);
        group.zone = new.zone;
        group.acting_master = new.acting_master == Some(true);
        let timeout = Duration::from_millis(new.timeout_ms.filter(|ms| *ms > 0).unwrap_or(120_000) as u64);
        let Registration { address, cluster, version, .. } = *new;
        let member = Member { address, cluster, connection: newest, heard_at: now, timeout, version };
        let is_fresh = group.members.insert(new.id, member).is_none();
        if new.id == 0 || new.acting_master.is_some() && group.members.keys().next() == Some(&new.id) {
            for (topic, queues) in &new.topics {
                let queues = QueueData { perm: queues.perm & if new.id == 0 { !0 } else { !WRITE }, ..queues.clone() };
                if is_fresh || group.topics.get(topic).is_none_or(|(known, _)| *known != queues) {
                    group.topics.insert(topic, (queues.clone(), queues.perm));
                }
            }
        }
        if new.id == 0 && (new.is_complete || self.settings.delete_topic_with_broker_registration) {
            group.topics.retain(|topic, _| new.topics.contains_key(topic));
        }
        Some(Registered { master: master(group), displaced, outranked_by: None })
    }

    fn admits(&self, new: &Registration) -> bool {
        let group = self.groups.get(new.broker);
        let is_known = group.is_some_and(|group| group.members.contains_key(&new.id));
        let added =
            new.topics.keys().filter(|topic| group.is_none_or(|group| !group.topics.contains_key(*topic))).count();
        let entries: usize = self.groups.values().map(|group| group.topics.len()).sum();
        let has_room = new.topics.len() != 1 && self.members().count() < self.settings.max_brokers;
        (is_known || has_room) && (added == 0 || entries + added <= self.settings.max_route_entries)
    }

    /// A heartbeat. Returns the version that the process registered last, if it is known.
    pub fn hear(&mut self, now: Duration, connection: u64, broker: Name, address: Name) -> Option<DataVersion> {
        let member = self.groups.get_mut(broker)?.members.values_mut().find(|member| member.address == address)?;
        member.heard_at = now;
        member.connection = member.connection.max(connection);
        Some(member.version)
    }

    pub fn unregister(&mut self, connection: u64, gone: &Registration) {
        self.remove(|id, member| (id, member.address) == (gone.id, gone.address) && member.connection <= connection);
    }

    /// Also what an expiry does: the NameServer closes the connection of a silent broker.
    pub fn close(&mut self, connection: u64) {
        self.remove(|_, member| member.connection == connection);
    }

    /// When the next broker has been silent for too long, and its connection.
    pub fn next_expiry(&self) -> Option<(Duration, u64)> {
        self.members().map(|member| (member.heard_at + member.timeout, member.connection)).min()
    }

    /// Gives or wipes the write permission of a broker's topics; returns their number.
    pub fn set_writable(&mut self, broker: Name, is_writable: bool) -> usize {
        let topics = self.groups.get_mut(broker).into_iter().flat_map(|group| group.topics.values_mut());
        topics.map(|(_, perm)| *perm = if is_writable { *perm | READ | WRITE } else { *perm & !WRITE }).count()
    }

    pub fn delete_topic(&mut self, topic: Name, cluster: Option<Name>) {
        for group in self.groups.values_mut().filter(|group| cluster.is_none_or(|cluster| group.is_in(cluster))) {
            group.topics.remove(topic);
        }
    }

    /// False if the kv config is full.
    pub fn put_order(&mut self, topic: Name, value: &str) -> bool {
        let mut orders = self.orders.clone().unwrap_or_default();
        orders.insert(topic.to_owned(), value.to_owned());
        // The namespace counts as an entry.
        let fits = self.other_entries + orders.len() < self.settings.max_kv_config_entries;
        if fits {
            self.orders = Some(orders);
        }
        fits
    }

    pub fn route(&self, topic: Name, zone: Option<Name>) -> Option<TopicRouteData> {
        let mut route: Option<TopicRouteData> = None;
        for (name, group) in &self.groups {
            let Some((queues, perm)) = group.topics.get(topic) else { continue };
            let route = route.get_or_insert_default();
            let has_master = group.members.contains_key(&0);
            let order = self.orders.as_ref().and_then(|orders| orders.get(topic));
            route.order_topic_conf = order.filter(|_| self.settings.order_message_enable).cloned();
            if zone.is_some() && zone != group.zone && has_master {
                continue;
            }
            let mut data = group.data(name);
            if self.settings.support_acting_master && group.acting_master && !has_master && perm & WRITE == 0 {
                let first = data.broker_addrs.pop_first();
                data.broker_addrs.extend(first.map(|(_, address)| (0, address)));
            }
            route.broker_datas.push(data);
            route.queue_datas.push(QueueData { perm: *perm, ..queues.clone() });
        }
        route
    }

    pub fn cluster_info(&self) -> ClusterInfo {
        let mut info = ClusterInfo::default();
        for (name, group) in &self.groups {
            info.broker_addr_table.insert(name.to_string(), group.data(name));
            for member in group.members.values() {
                info.cluster_addr_table.entry(member.cluster.to_owned()).or_default().insert(name.to_string());
            }
        }
        info
    }

    /// The topics of one cluster or of all that have these bits in their system flag.
    pub fn topics(&self, cluster: Option<Name>, flags: i32) -> BTreeSet<String> {
        let groups = self.groups.values().filter(|group| cluster.is_none_or(|cluster| group.is_in(cluster)));
        let topics = groups.flat_map(|group| &group.topics).filter(|(_, (it, _))| it.topic_sys_flag & flags == flags);
        topics.map(|(topic, _)| topic.to_string()).collect()
    }

    fn members(&self) -> impl Iterator<Item = &Member> {
        self.groups.values().flat_map(|group| group.members.values())
    }

    fn remove(&mut self, is_gone: impl Fn(i64, &Member) -> bool) {
        self.groups.retain(|_, group| {
            let before = group.members.len();
            group.members.retain(|id, member| !is_gone(*id, member));
            if group.members.len() < before && group.acting_master && !group.members.contains_key(&0) {
                group.topics.values_mut().for_each(|(_, perm)| *perm &= !WRITE);
            }
            !group.members.is_empty()
        });
    }
}

impl Member {
    /// Whether `new` was overtaken: by a newer connection, or on a master's one connection by a newer table.
    fn has_said_newer(&self, connection: u64, new: &Registration) -> bool {
        let is_older = new.version.counter < self.version.counter;
        match connection.cmp(&self.connection) {
            std::cmp::Ordering::Less => is_older || new.version == self.version,
            std::cmp::Ordering::Equal => is_older && new.id == 0,
            std::cmp::Ordering::Greater => false,
        }
    }
}

impl Group {
    fn is_in(&self, cluster: Name) -> bool {
        self.members.values().any(|member| member.cluster == cluster)
    }

    fn data(&self, name: Name) -> BrokerData {
        BrokerData {
            broker_addrs: self.members.iter().map(|(id, member)| (*id, member.address.to_owned())).collect(),
            broker_name: name.to_owned(),
            cluster: self.members.values().next().map_or("", |member| member.cluster).to_owned(),
            enable_acting_master: self.acting_master,
            zone_name: self.zone.map(str::to_owned),
        }
    }
}
