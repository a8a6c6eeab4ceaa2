//! Under automatic failover, keeps consumers' subscriptions after their connections close. Slaves copy them from the
//! master.
//!
//! A client that reconnects pulls before its next heartbeat, and these subscriptions filter such pulls. They are in
//! memory only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{ConsumerGroups, EXPIRY_MS};
use crate::broker::ConnectionId;
use crate::env::Millis;
use crate::proto::filter::ExpressionType;
use crate::proto::remoting::Language;

/// The size limit of the table. Further subscriptions are not kept, and their pulls wait for a heartbeat.
const BYTES_MAX: usize = 1 << 20;
/// The JSON size of an entry without its strings.
const ENTRY_BYTES: usize = 80;

/// The subscription that all members of a group share for one topic.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct CopiedSubscription {
    group: String,
    topic: String,
    pub kind: ExpressionType,
    pub expression: String,
    /// The newest subscription version among the members.
    pub version: i64,
}

impl CopiedSubscription {
    fn bytes(&self) -> usize {
        ENTRY_BYTES + self.group.len() + self.topic.len() + self.kind.name().len() + self.expression.len()
    }

    fn checksum(&self) -> u32 {
        let CopiedSubscription { group, topic, kind, expression, version } = self;
        crc32fast::hash(format!("{group} {topic} {} {version} {expression}", kind.name()).as_bytes())
    }
}

#[derive(Debug, Default)]
pub(crate) struct KeptSubscriptions {
    /// The subscriptions by group and topic, each with the time of its last heartbeat.
    all: BTreeMap<(String, String), (CopiedSubscription, Millis)>,
    bytes: usize,
    /// The sum of the entries' checksums.
    digest: u32,
    /// At a slave: when the master last confirmed this table. Only the master gets the heartbeats, so expiry is
    /// measured from this time.
    confirmed_at: Millis,
}

impl KeptSubscriptions {
    pub(crate) fn get(&self, group: &str, topic: &str) -> Option<&CopiedSubscription> {
        self.all.get(&(group.to_owned(), topic.to_owned())).map(|(kept, _)| kept)
    }

    /// A checksum of the table, for comparing a slave's copy with the master's.
    pub(crate) fn digest(&self) -> u32 {
        self.digest
    }

    pub(crate) fn snapshot(&self) -> Vec<CopiedSubscription> {
        self.all.values().map(|(kept, _)| kept.clone()).collect()
    }

    /// Replaces the table with the master's. `None` means that the master confirmed the table as unchanged.
    pub(crate) fn mirror(&mut self, table: Option<Vec<CopiedSubscription>>, now: Millis) {
        if let Some(table) = table {
            *self = KeptSubscriptions::default();
            table.into_iter().for_each(|subscription| self.put(subscription, now));
        }
        self.confirmed_at = now;
    }

    pub(super) fn expire(&mut self, now: Millis) {
        let expired = self.all.iter().filter(|(_, (_, seen))| now.since(self.confirmed_at.max(*seen)) > EXPIRY_MS);
        for (group, topic) in Vec::from_iter(expired.map(|(key, _)| key.clone())) {
            self.remove(&group, &topic);
        }
    }

    fn put(&mut self, subscription: CopiedSubscription, now: Millis) {
        self.remove(&subscription.group, &subscription.topic);
        if self.bytes + subscription.bytes() <= BYTES_MAX {
            self.bytes += subscription.bytes();
            self.digest = self.digest.wrapping_add(subscription.checksum());
            self.all.insert((subscription.group.clone(), subscription.topic.clone()), (subscription, now));
        }
    }

    fn remove(&mut self, group: &str, topic: &str) {
        if let Some((kept, _)) = self.all.remove(&(group.to_owned(), topic.to_owned())) {
            self.bytes -= kept.bytes();
            self.digest = self.digest.wrapping_sub(kept.checksum());
        }
    }
}

impl ConsumerGroups {
    /// Copies a member's subscriptions, after its heartbeat, into the table that outlasts connections. If the group's
    /// members subscribe differently, no filter is right for all, so none is kept.
    pub(crate) fn keep_subscriptions(&mut self, name: &str, connection: ConnectionId, now: Millis) {
        let Some(group) = self.groups.get(name) else { return };
        let Some(member) = group.members.get(&connection) else { return };
        for (topic, own) in &member.subscriptions {
            let compares_itself =
                member.connection.language == Language::Java && own.data.expression_type == ExpressionType::Tag;
            let is_outdated = self.kept.get(name, topic).is_some_and(|kept| kept.expression != own.data.sub_string);
            if !group.conflicts.is_empty() || compares_itself && is_outdated {
                self.kept.remove(name, topic);
            } else if !compares_itself {
                let subscription = CopiedSubscription {
                    group: name.to_owned(),
                    topic: topic.clone(),
                    kind: own.data.expression_type.clone(),
                    expression: own.data.sub_string.clone(),
                    version: group.union.get(topic).unwrap_or(own).data.sub_version,
                };
                self.kept.put(subscription, now);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subscription(topic: &str, expression: String) -> CopiedSubscription {
        CopiedSubscription {
            group: "g".into(),
            topic: topic.into(),
            kind: ExpressionType::Sql92,
            expression,
            version: 1,
        }
    }

    #[test]
    fn a_copy_is_bounded_and_lasts_while_its_master_is_heard() {
        let mut master = KeptSubscriptions::default();
        master.put(subscription("T", "a = 1".into()), Millis(0));
        master.put(subscription("U", "a = 2".into()), Millis(0));
        master.put(subscription("U", "x".repeat(BYTES_MAX)), Millis(0));
        assert_eq!(master.snapshot(), [subscription("T", "a = 1".into())], "an outdated filter must not stay");

        let mut slave = KeptSubscriptions::default();
        slave.mirror(Some(master.snapshot()), Millis(0));
        slave.mirror(None, Millis(100_000));
        slave.expire(Millis(220_000));
        assert_eq!(slave.digest(), master.digest());
        slave.expire(Millis(220_001));
        assert_eq!((slave.get("g", "T"), slave.digest()), (None, 0));
    }
}
