//! Refuses a definition that would exceed a broker's table limits, before anything is changed.

use anyhow::Result;

use super::Master;
use crate::access::USERS_MAX;
use crate::admin::{Cluster, Failure};
use crate::config::properties;

/// Checks one master's limits. Entries that `--prune` deletes still count, because they are deleted last.
pub(super) async fn check(cluster: &Cluster, Master { broker, address, has, change }: &Master) -> Result<()> {
    let refuse_above = |what: &str, count: usize, (limit, max): (&str, usize)| {
        if count > max {
            Err(Failure::usage(format!("{} would have {count} {what}, and {limit} is {max}", broker.broker_name)))
        } else {
            Ok(())
        }
    };
    let new_users = change.users.keys().filter(|user| !has.users.contains_key(*user)).count();
    refuse_above("users", has.users.len() + new_users, ("the limit", USERS_MAX))?;
    let new_topics = change.topics.iter().filter(|topic| !has.topics.contains_key(&topic.topic_name)).count();
    let new_groups = change.groups.iter().filter(|group| !has.groups.contains_key(&group.group_name)).count();
    if new_topics + new_groups == 0 {
        return Ok(());
    }
    // Not every caller may read the settings.
    let settings = properties::parse(&cluster.admin.broker_settings(address).await.unwrap_or_default());
    let limit = |key: &'static str| {
        settings.iter().find(|(name, _)| name == key).and_then(|(_, max)| Some((key, max.parse().ok()?)))
    };
    if new_topics > 0
        && let Some(limit) = limit("topicsMax")
    {
        refuse_above("topics", has.all_topics + new_topics, limit)?;
    }
    if new_groups > 0
        && let Some(limit) = limit("groupsMax")
    {
        refuse_above("groups", has.groups.len() + new_groups, limit)?;
    }
    Ok(())
}
