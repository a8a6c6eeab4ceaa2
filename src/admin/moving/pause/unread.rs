//! Finds the topics whose order a pause cannot keep, because their first consumer group has yet to come.

use std::collections::BTreeSet;

use anyhow::Result;

use super::sides;
use crate::admin::Cluster;
use crate::admin::moving::owed::Queues;
use crate::admin::moving::rules::named;
use crate::proto::message::system::is_system_group;

/// Why a pause of these topics would not keep the order: some have messages, and no group to wait for. There is no
/// objection beside `ignored_groups`, which may be broadcasting groups, whose offsets no broker knows.
pub async fn objection(cluster: &Cluster, paused: &[&String], ignored_groups: &[String]) -> Result<Option<String>> {
    if paused.is_empty() || !ignored_groups.is_empty() {
        return Ok(None);
    }
    let mut filled = BTreeSet::new();
    let mut read = BTreeSet::new();
    for side in sides(cluster).await? {
        let topics = || paused.iter().filter_map(|topic| side.has.topics.get(*topic));
        let Queues(queues) = Queues::of(cluster, &side, topics().map(|it| &it.topic_name)).await?;
        let queues = queues.into_iter().filter(|(_, queues)| queues.values().any(|stored| !stored.is_empty()));
        filled.extend(queues.map(|(topic, _)| topic));

        let offsets = side.offsets(cluster).await?.into_keys();
        read.extend(offsets.filter(|(_, group)| !is_system_group(group)).map(|(topic, _)| topic));
        let lite = side.lite_reports(cluster, topics()).await?.into_iter();
        read.extend(lite.filter(|(_, report)| !report.groups.is_empty()).map(|(topic, _)| topic.to_owned()));
    }
    let unread = named(filled.difference(&read));
    Ok((!unread.is_empty()).then(|| {
        format!(
            "no consumer group has begun in {unread}, so a pause has nobody to wait for, and newer messages would \
             overtake the stored ones; start the consumers first, or give up that order with `--ordered ignore`"
        )
    }))
}
