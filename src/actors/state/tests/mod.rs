//! The tables of a master beside a [`SmallLog`]. No actor runs, so only the test changes them.

mod accounts;
mod unread;
mod unread_lite;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use super::options::{boot_options, group_rules, topic_rules};
use super::{LoadedTables, Node, NodeArguments, Protection, Settings, Tables};
use crate::actors::security::AccessControl;
use crate::broker::delay::DelayScheduler;
use crate::broker::groups::GroupTable;
use crate::broker::lite::{BIND_TOPIC, WILDCARD};
use crate::broker::locks::QueueLocks;
use crate::broker::offsets::OffsetTable;
use crate::broker::pop::Book;
use crate::broker::role::Role;
use crate::broker::topics::TopicTable;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::env::{Millis, real};
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::store::testing::SmallLog;

const WALL: Millis = Millis(1_700_000_000_000);

struct Master {
    tables: Arc<Tables>,
    log: SmallLog,
}

impl Master {
    /// A master with the [log of](SmallLog::of) `messages`, and their topics.
    fn of(messages: &[&str]) -> Master {
        let master = Master::starting(BrokerConfig::default(), messages);
        master.tables.ledgers.set_book(Book::default());
        master
    }

    /// Like [`Master::of`], before the POP ledgers are loaded.
    fn starting(config: BrokerConfig, messages: &[&str]) -> Master {
        let out = &mut Vec::new();
        let mut loaded = LoadedTables {
            topics: TopicTable::new(topic_rules(&config), &boot_options(&config), Default::default(), WALL, out),
            groups: GroupTable::load(group_rules(&config), Default::default(), WALL, out),
            locks: QueueLocks::new(100),
            offsets: OffsetTable::new(1, 100),
            delays: DelayScheduler::new(&config.delay_levels(), 1, Default::default(), |_| None, out),
            modes: Default::default(),
        };
        for &message in messages {
            let topic = match message.split_once('/') {
                Some((parent, _)) => {
                    TopicConfig { attributes: added(&[("message.type", "LITE")]), ..TopicConfig::new(parent, 1, 6) }
                }
                None => TopicConfig::new(message, 1, 6),
            };
            loaded.topics.update(vec![topic], WALL, out).unwrap();
        }
        let (env, role) = (real::env(), Role::master());
        let address = SocketAddr::from(([127, 0, 0, 1], 10911));
        let node = Node::new(NodeArguments {
            protection: Protection { access: Arc::new(AccessControl::off(&env)), entrance: None },
            settings: Settings::new(BrokerSettings { config, ..BrokerSettings::default() }, address, &role),
            env,
            advertised: address,
            listen_port: address.port(),
            ha_address: address,
            role,
            modules: Default::default(),
            failover: None,
        });
        Master { tables: Tables::new(&node, loaded), log: SmallLog::of(messages) }
    }

    fn add_group(&self, group: &str, attributes: &[(&str, &str)]) {
        let config = SubscriptionGroupConfig { attributes: added(attributes), ..SubscriptionGroupConfig::new(group) };
        self.tables.groups().update(vec![config], WALL, &mut Vec::new()).unwrap();
    }

    /// Adds the group `web`, which reads all lite topics of `Chat`.
    fn with_lite_group(self) -> Master {
        self.add_group("web", &[(BIND_TOPIC, "Chat"), (WILDCARD, "true")]);
        self
    }

    /// Gives a group an offset, and creates the group if it is missing.
    fn put(&self, group: &str, queue: (&str, i32), offset: i64) {
        self.add_group(group, &[]);
        self.tables.offsets().reset(group, queue, offset, &mut Vec::new());
    }

    fn begin_broadcasting(&self, group: &str, topic: &str) {
        let start = GroupStart { readers: Readers::Broadcasting, ..GroupStart::default() };
        self.tables.groups().replace_start(group, topic, Some(start));
    }
}

fn added(attributes: &[(&str, &str)]) -> BTreeMap<String, String> {
    attributes.iter().map(|&(key, value)| (format!("+{key}"), value.to_owned())).collect()
}
