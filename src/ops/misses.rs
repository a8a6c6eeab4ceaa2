//! Reports and ends the misses of consumer groups (INV-ACC-3).

use std::collections::BTreeMap;
use std::sync::Arc;

use super::only_on_master;
use crate::actors::state::{Node, Tables};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::proto::body::misses::{EndMisses, MissCause};
use crate::proto::body::reports::GroupReport;

/// The most ranges in one group's report.
const LISTED_MAX: usize = 10_000;
/// The most groups that a warning lists by name.
const NAMED_MAX: usize = 3;

/// Ends misses that were delivered again or dismissed. That is saved when this returns.
pub(crate) async fn end(node: &Node, tables: &Tables, request: &EndMisses) -> Result<(), BrokerError> {
    only_on_master(node, "its offsets are")?;
    let mut effects = vec![Effect::PersistOffsets];
    for queue in &request.queues {
        let key = QueueKey::new(queue.topic.as_str(), queue.queue);
        queue.misses.iter().for_each(|miss| tables.offsets().end_miss(&request.group, &key, miss, &mut effects));
    }
    Ok(tables.apply(effects).await?)
}

/// Adds a group's misses to its report, and their sums for the keys `passedOver` and `deletedUnread`.
pub(crate) fn report(tables: &Tables, group: &str, only: Option<&str>, report: &mut GroupReport) {
    let mut listed = Vec::new();
    let mut room = LISTED_MAX;
    let mut deleted = BTreeMap::<String, i64>::new();
    for mut queue in tables.offsets().misses(group).filter(|queue| only.is_none_or(|topic| topic == queue.topic)) {
        for miss in &queue.misses {
            let sums = match miss.cause {
                MissCause::Retention => &mut deleted,
                MissCause::NotFollowed | MissCause::LateStart | MissCause::Seek => &mut report.passed_over,
                MissCause::RemovedQueue | MissCause::RefusedSendBack => continue,
            };
            *sums.entry(queue.topic.clone()).or_default() += miss.count;
        }
        let unlisted = queue.misses.split_off(room.min(queue.misses.len()));
        report.missed_unlisted += unlisted.iter().map(|miss| miss.count).sum::<i64>();
        room -= queue.misses.len();
        if !queue.misses.is_empty() {
            listed.push(queue);
        }
    }
    for topic in report.topics.iter_mut().chain(&mut report.left_topics) {
        topic.deleted_unread = deleted.get(&topic.topic).copied().unwrap_or(0);
    }
    report.missed = Some(listed);
}

/// The warnings of a master's health: one for retention, and one for the other causes.
///
/// Health warns if `retention has deleted unread messages`, or `consumer groups have missed messages`, until
/// `metaq group missed` has redelivered or dismissed them.
pub(crate) fn warnings(tables: &Tables) -> Vec<String> {
    let mut deleted = BTreeMap::new();
    let mut skipped = BTreeMap::new();
    for ((group, topic, cause), count) in tables.offsets().miss_counts().into_iter().filter(|(of, _)| of.2.warns()) {
        let sums = if cause == MissCause::Retention { &mut deleted } else { &mut skipped };
        *sums.entry((group, topic)).or_default() += count;
    }
    let deleted = warning("retention has deleted unread messages", deleted);
    deleted.into_iter().chain(warning("consumer groups have missed messages", skipped)).collect()
}

fn warning(what: &str, counts: BTreeMap<(Arc<str>, Arc<str>), i64>) -> Option<String> {
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| -count);
    let ((worst, _), _) = counts.first()?;
    let named =
        counts.iter().take(NAMED_MAX).map(|((group, topic), count)| format!("{count} of {topic} for group {group}"));
    let more = counts.get(NAMED_MAX).map(|_| format!("and more in {} other cases", counts.len() - NAMED_MAX));
    let list = Vec::from_iter(named.chain(more)).join(", ");
    Some(format!("{what}: {list}; see `metaq group missed {worst}`"))
}
