//! Applies a master's topic table at its slave, without automatic failover.

use std::sync::Arc;

use crate::broker::Effect;
use crate::broker::metadata_sync::{Table, take_over};
use crate::proto::body::{TopicConfig, TopicConfigSerializeWrapper};

use super::{STORED_NAME_MAX, TopicTable, TopicView, warn_of_unserved};

impl TopicTable {
    /// Whether this is a slave's table.
    pub(crate) fn is_copy(&self) -> bool {
        self.role.is_slave()
    }

    /// At a slave, merges in the master's topics. `anew` means that the master is a different process than at the last
    /// call; see [`metadata_sync`](crate::broker::metadata_sync). A removed topic is deleted with its queues. A topic
    /// with an illegal name is skipped, and does not block the others.
    pub fn follow(&mut self, master: TopicConfigSerializeWrapper, anew: bool, out: &mut Vec<Effect>) {
        let version = master.data_version;
        let mut new = Table::new();
        for (name, config) in master.topic_config_table {
            if name.is_empty() || name.len() > STORED_NAME_MAX {
                tracing::warn!(bytes = name.len(), "skipped a topic of the master with an illegal name");
                continue;
            }
            let view = TopicView::new(TopicConfig { topic_name: name, ..config });
            new.insert(Arc::clone(view.name()), Arc::new(view));
        }
        let before = self.followed.take().filter(|_| !anew);
        let taken = take_over((&self.topics, &self.version), before.as_ref(), (&new, &version));
        let changed = !taken.put.is_empty() || !taken.remove.is_empty();
        if anew && !taken.whole {
            tracing::warn!(
                own = ?self.version,
                master = ?version,
                "the master has an older topic table; keeping this slave's extra topics"
            );
        }
        for topic in taken.put {
            warn_of_unserved(&topic);
            self.publish(topic);
        }
        for name in taken.remove {
            self.withdraw(&name);
            out.push(Effect::DropQueues { topic: Arc::clone(&name) });
            out.push(Effect::ForgetTopicOffsets { topic: name });
        }
        if changed || taken.whole && self.version != version {
            self.version = if taken.whole { version } else { self.version };
            out.push(Effect::PersistTopics);
            out.push(Effect::Register);
        }
        self.followed = Some(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::role::Role;
    use crate::broker::topics::TopicRules;
    use crate::env::Millis;
    use crate::proto::message::system::BootOptions;

    const WALL: Millis = Millis(1);

    fn table() -> TopicTable {
        let rules = TopicRules { auto_create: true, validate_system: true, topics_max: 1000 };
        let boot = BootOptions {
            cluster: "C",
            broker: "broker-a",
            auto_create_topic: true,
            default_topic_queues: 8,
            cluster_topic: true,
            broker_topic: true,
            trace_topic: false,
            trace_topic_name: "RMQ_SYS_TRACE_TOPIC",
            timer: false,
            revive_queues: 8,
        };
        TopicTable::new(rules, &boot, TopicConfigSerializeWrapper::default(), WALL, &mut Vec::new())
    }

    fn made(master: &mut TopicTable, name: &str) {
        master.update(vec![TopicConfig::new(name, 4, 6)], WALL, &mut Vec::new()).unwrap();
    }

    /// Regression test: a slave stopped copying its master's topics at the first one with attributes.
    #[test]
    fn every_topic_is_copied_with_its_attributes() {
        let mut master = table();
        let mut slave = table().with_role(Role::slave(1));
        let mut out = Vec::new();
        let attributes = [("+message.type".to_owned(), "FIFO".to_owned())].into();
        let fifo = TopicConfig { attributes, ..TopicConfig::new("Fifo", 4, 6) };
        master.update(vec![fifo], WALL, &mut out).unwrap();
        made(&mut master, "Plain");
        let mut master_table = master.snapshot();
        master_table.topic_config_table.insert("x".repeat(300), TopicConfig::new("x".repeat(300), 1, 6));
        out.clear();
        slave.follow(master_table.clone(), true, &mut out);
        assert_eq!(out, [Effect::PersistTopics, Effect::Register]);
        assert_eq!(slave.snapshot(), master.snapshot());
        out.clear();
        slave.follow(master_table, false, &mut out);
        assert_eq!(out, [], "nothing has changed");
    }

    #[test]
    fn a_topic_that_is_gone_goes_with_its_queues() {
        let mut master = table();
        let mut slave = table().with_role(Role::slave(1));
        let mut out = Vec::new();
        made(&mut master, "Orders");
        slave.follow(master.snapshot(), true, &mut out);
        slave.ensure("%RETRY%here", 1, false, 0, WALL, &mut out).unwrap();
        master.delete("Orders", WALL, &mut out).unwrap();
        out.clear();
        slave.follow(master.snapshot(), false, &mut out);
        assert_eq!(out[0], Effect::DropQueues { topic: "Orders".into() });
        assert!(slave.get("Orders").is_none() && slave.directory().get("Orders").is_none());
        assert!(slave.get("%RETRY%here").is_some(), "made for a consumer that came here");
        assert_eq!(slave.version(), master.version());
    }
}
