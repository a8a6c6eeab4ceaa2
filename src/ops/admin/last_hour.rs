//! Adds up a master's samples of the last hour.

use std::sync::Arc;

use crate::actors::state::{Node, Tables};
use crate::broker::lite::LiteGroup;
use crate::proto::body::reports::MinuteSample;
use crate::proto::message::system::is_system_group;

/// Sums the last hour's per-minute samples over the groups and topics that the caller may see. The samples are not
/// locked while the caller's rights are checked.
pub(crate) fn of_all(
    node: &Node,
    tables: &Tables,
    sees_group: impl Fn(&str) -> bool,
    sees_topic: impl Fn(&str) -> bool,
) -> Vec<MinuteSample> {
    let mut groups = tables.last_hour().groups();
    let mut topics = tables.last_hour().topics();
    groups.retain(|group| !is_system_group(group) && tables.group_directory.get(group).is_some() && sees_group(group));
    topics.retain(|topic| sees_topic(topic));
    tables.last_hour().samples(node.wall(), &groups, &topics)
}

/// Returns one group's per-minute samples of the last hour. A lite group has none, because its lag is not in the
/// offsets of queues.
pub(crate) fn of_group(node: &Node, tables: &Tables, group: &str) -> Vec<MinuteSample> {
    if tables.group_directory.get(group).is_some_and(|view| LiteGroup::of(view.config()).is_some()) {
        return Vec::new();
    }
    tables.last_hour().samples(node.wall(), &[Arc::<str>::from(group)], &[])
}

/// Returns one topic's per-minute samples of the last hour.
pub(crate) fn of_topic(node: &Node, tables: &Tables, topic: &str) -> Vec<MinuteSample> {
    tables.last_hour().samples(node.wall(), &[], &[Arc::<str>::from(topic)])
}
