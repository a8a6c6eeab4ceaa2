//! A broker process that exists only as what it tells a NameServer, so it can also say things late and out of order.

use metaq::nameserver::body_checksum;
use metaq::proto::body::{DataVersion, QueueData, RegisterBrokerBody, TopicConfig, TopicConfigSerializeWrapper};
use metaq::proto::remoting::requests::RegisterBroker;
use metaq::proto::remoting::{Command, request};

use super::route_model::{Name, Registration};
use crate::random::Stream;

pub(super) const TOPICS: [Name; 3] = ["parcels", "bills", "letters"];
pub(super) const ZONES: [Option<Name>; 3] = [None, Some("east"), Some("west")];

pub(super) struct Pretender {
    /// Its state.
    pub now: Registration,
    /// Its state before the last change.
    before: Registration,
    /// The numbers of its open connections, the newest last.
    pub connections: Vec<u64>,
}

impl Pretender {
    pub fn new((cluster, broker, id, address): (Name, Name, i64, Name), random: &mut Stream) -> Pretender {
        let now = Registration {
            cluster,
            broker,
            id,
            address,
            zone: *random.pick(&ZONES),
            timeout_ms: *random.pick(&[None, Some(0), Some(3_000), Some(8_000)]),
            acting_master: *random.pick(&[None, Some(false), Some(true), Some(true)]),
            version: DataVersion::default(),
            topics: TOPICS[..2].iter().map(|topic| (*topic, queues(broker, random))).collect(),
            is_complete: true,
        };
        Pretender { before: now.clone(), now, connections: Vec::new() }
    }

    /// Changes one topic, or now and then its broker id.
    pub fn change(&mut self, random: &mut Stream) {
        self.before = self.now.clone();
        let now = &mut self.now;
        let topic = *random.pick(&TOPICS);
        now.version.counter += 1;
        now.version.timestamp += random.below(2) as i64;
        let new = queues(now.broker, random);
        match (random.below(10), now.topics.get_mut(topic)) {
            (0, _) => (now.id, now.version.state_version) = (0, now.version.state_version + random.below(2) as i64),
            (1, _) => now.id = random.below(3) as i64,
            (_, None) => drop(now.topics.insert(topic, new)),
            (2 | 3, _) => drop(now.topics.remove(topic)),
            (4 | 5, Some(old)) => old.perm = new.perm,
            (6, Some(old)) => old.topic_sys_flag = new.topic_sys_flag,
            (7, Some(old)) => old.read_queue_nums = new.read_queue_nums,
            (_, Some(old)) => old.write_queue_nums = new.write_queue_nums,
        }
    }

    /// Its whole table, one topic of it, or a table that was overtaken.
    pub fn registration(&self, random: &mut Stream) -> Registration {
        let mut told = if random.chance(200) { self.before.clone() } else { self.now.clone() };
        told.is_complete = random.chance(600);
        if !told.is_complete && random.chance(500) {
            let only = *random.pick(&TOPICS);
            told.topics.retain(|topic, _| *topic == only);
        }
        told
    }

    /// A request that only says who sends it.
    pub fn request(&self, code: i32) -> Command {
        let Registration { cluster, broker, id, address, .. } = self.now;
        let named = Command::request(code).with("clusterName", cluster).with("brokerName", broker);
        named.with("brokerAddr", address).with("brokerId", &id.to_string())
    }
}

fn queues(broker: Name, random: &mut Stream) -> QueueData {
    QueueData {
        broker_name: broker.to_owned(),
        perm: *random.pick(&[6, 6, 7, 4, 2]),
        read_queue_nums: random.between(1, 8) as i32,
        topic_sys_flag: random.below(4) as i32,
        write_queue_nums: random.between(1, 8) as i32,
    }
}

/// The replication address of the process at `address`.
pub(super) fn ha_address(address: &str) -> String {
    format!("{address}2")
}

/// REGISTER_BROKER, with a wrong checksum unless it `is_intact`.
pub(super) fn register(told: &Registration, compressed: bool, is_intact: bool) -> Command {
    let config = |(topic, queues): (&Name, &QueueData)| {
        let QueueData { perm, read_queue_nums, topic_sys_flag, write_queue_nums, .. } = *queues;
        let config =
            TopicConfig { write_queue_nums, topic_sys_flag, ..TopicConfig::new(*topic, read_queue_nums, perm) };
        (topic.to_string(), config)
    };
    let topic_config_table = told.topics.iter().map(config).collect();
    let table = TopicConfigSerializeWrapper { data_version: told.version, topic_config_table };
    let body = RegisterBrokerBody::new(table, told.version);
    // The compressed form has no system flags.
    let compressed = compressed && told.topics.values().all(|queues| queues.topic_sys_flag == 0);
    let body = if compressed { body.encode_compressed() } else { body.encode() };
    let command = Command::request(request::REGISTER_BROKER).with_ext(&RegisterBroker {
        broker_name: told.broker.into(),
        broker_addr: told.address.into(),
        cluster_name: told.cluster.into(),
        ha_server_addr: ha_address(told.address).into(),
        broker_id: told.id,
        compressed,
        body_crc32: body_checksum(&body) ^ i32::from(!is_intact),
        heartbeat_timeout_millis: told.timeout_ms,
        enable_acting_master: told.acting_master,
        zone_name: told.zone.map(Into::into),
    });
    let command = command.with_body(body);
    if told.is_complete {
        return command.with("completeTopicTable", "true");
    }
    command
}
