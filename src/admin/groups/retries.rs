//! A group's failed messages that its offsets in a topic do not cover, for the commands that move or drop its work.

use futures::future::join_all;

use crate::admin::text::count;
use crate::admin::{Cluster, note};
use crate::proto::body::BrokerData;
use crate::proto::body::reports::GroupReport;
use crate::proto::message::names::is_retry_topic;

/// A group's pending retries, over all its topics.
#[derive(Clone, Copy, Default)]
pub(in crate::admin) struct Retries {
    /// The retries that wait in a delay level.
    pub delayed: i64,
    /// The retries that are unread in a retry topic.
    pub due: i64,
}

impl Retries {
    pub(in crate::admin) fn in_reports<'a>(reports: impl IntoIterator<Item = &'a GroupReport>) -> Retries {
        let mut retries = Retries::default();
        for report in reports {
            retries.delayed += report.retries_delayed.unwrap_or(0);
            let retry_topics = report.topics.iter().filter(|topic| is_retry_topic(&topic.topic));
            retries.due += retry_topics.flat_map(|topic| &topic.queues).map(|queue| queue.lag()).sum::<i64>();
        }
        retries
    }

    /// Fetches the counts from the brokers. A broker that fails, perhaps because the user may not watch the group,
    /// causes only a note.
    pub(in crate::admin) async fn at(cluster: &Cluster, brokers: &[BrokerData], group: &str) -> Retries {
        let answers = join_all(brokers.iter().map(|broker| cluster.admin.group_report(broker, group, None))).await;
        for (broker, _) in brokers.iter().zip(&answers).filter(|(_, answer)| answer.is_err()) {
            note!(cluster, "note: {} does not tell whether retries of group {group} wait", broker.broker_name);
        }
        Retries::in_reports(answers.iter().flatten())
    }

    /// Warns of the retries that still come after the group's offsets in `topic` have been moved or dropped.
    pub(super) fn warn_beside(self, cluster: &Cluster, group: &str, topic: &str) {
        let left = if is_retry_topic(topic) { self.delayed } else { self.delayed + self.due };
        if left > 0 {
            note!(cluster, "warning: group {group} has {}, which it will still get", waiting(left));
        }
    }
}

/// Formats a number of waiting retries for a plan.
pub(in crate::admin) fn waiting(retries: i64) -> String {
    format!("{} waiting for a retry", count(retries, "failed message"))
}

/// The end of a plan's sentence that names the retries; empty without any.
pub(in crate::admin) fn despite(retries: i64) -> String {
    if retries > 0 { format!(", despite {}", waiting(retries)) } else { String::new() }
}
