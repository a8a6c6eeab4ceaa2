//! Counts the messages that a broker still has to deliver, with requests that Apache's brokers know too.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use futures::stream::{self, StreamExt, TryStreamExt};

use super::side::{Offsets, Side};
use crate::admin::Cluster;
use crate::admin::messages::merge::Merge;
use crate::admin::messages::range::Range;
use crate::admin::record::known_time;
use crate::broker::admin::timers::TIMER_LAST_DUE;
use crate::client::{IN_FLIGHT, MessageQueue, Scanner};
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::permission::is_readable;
use crate::proto::filter::ExpressionType;
use crate::proto::message::names::group_of_retry_topic;
use crate::proto::message::system::{SCHEDULE_TOPIC, is_system_group, revive_topic};

/// The group under which Apache's broker reads its revive topic, and the tag of a check point there.
const REVIVE_GROUP: &str = "CID_RMQ_SYS_REVIVE_GROUP";
const CHECK_POINT_TAG: &str = "ck";

/// A broker's runtime information.
pub type State = BTreeMap<String, String>;
/// A number of messages, and when the last of them is due.
pub type Scheduled = (i64, Option<Millis>);

/// The stored offset range of each queue, by topic and queue id.
#[derive(Default)]
pub struct Queues(pub BTreeMap<String, BTreeMap<i32, std::ops::Range<i64>>>);

impl Queues {
    pub async fn of<'a>(cluster: &Cluster, side: &Side, topics: impl Iterator<Item = &'a String>) -> Result<Queues> {
        let ask = async |topic: &String| {
            let queues = cluster.admin.topic_stats_on(&side.broker, topic).await?.offset_table;
            let mut stored = queues
                .into_iter()
                .map(|(queue, ends)| (queue.queue_id, ends.min_offset..ends.max_offset))
                .collect_map();
            // Apache's older brokers leave out the queues that are only read.
            let readable =
                side.has.topics.get(topic).filter(|it| is_readable(it.perm)).map_or(0, |it| it.read_queue_nums);
            for queue_id in 0..readable {
                if let Entry::Vacant(unlisted) = stored.entry(queue_id) {
                    let queue = MessageQueue { topic: topic.clone(), broker_name: side.name().to_owned(), queue_id };
                    unlisted.insert(cluster.admin.min_offset(&queue).await?..cluster.admin.max_offset(&queue).await?);
                }
            }
            anyhow::Ok((topic.clone(), stored))
        };
        stream::iter(topics).map(ask).buffered(IN_FLIGHT).try_collect().await.map(Queues)
    }

    /// The topics that hold messages but have no consumer group, each with its number of messages.
    pub fn unread<'a>(&'a self, offsets: &Offsets) -> Vec<(&'a str, i64)> {
        let read: BTreeSet<_> =
            offsets.keys().filter(|(_, group)| !is_system_group(group)).map(|(topic, _)| topic).collect();
        let unread = self.0.iter().filter(|(topic, _)| !read.contains(topic));
        let counted = unread
            .map(|(topic, queues)| (topic.as_str(), queues.values().map(|stored| stored.end - stored.start).sum()));
        counted.filter(|(_, messages)| *messages > 0).collect()
    }
}

/// The lag by group and topic. A queue without an offset counts in full, and so does a retry topic that was never read.
pub fn lags(queues: &Queues, offsets: &Offsets) -> BTreeMap<(String, String), i64> {
    let read = offsets.iter().filter(|((_, group), _)| !is_system_group(group)).map(|((topic, group), committed)| {
        let lag = |(queue, stored): (&i32, &std::ops::Range<i64>)| {
            (stored.end - stored.start.max(*committed.get(queue).unwrap_or(&0))).max(0)
        };
        (group.as_str(), topic.as_str(), queues.0.get(topic).into_iter().flatten().map(lag).sum())
    });
    let retries = queues
        .unread(offsets)
        .into_iter()
        .filter_map(|(topic, messages)| Some((group_of_retry_topic(topic)?.split('+').next()?, topic, messages)));
    read.chain(retries)
        .filter(|(.., lag)| *lag > 0)
        .map(|(group, topic, lag)| ((group.to_owned(), topic.to_owned()), lag))
        .collect_map()
}

/// Counts the messages that wait in delay levels, including the retries of consumers that pull.
pub async fn delayed(cluster: &Cluster, side: &Side, state: &State) -> Scheduled {
    // Ignore a refusal: only a super user may query the schedule topic.
    let queues = cluster.admin.topic_stats_on(&side.broker, SCHEDULE_TOPIC).await.unwrap_or_default().offset_table;
    let mut messages = 0;
    let mut until = None;
    for (level, delay) in (1..).zip(side.delay_levels_ms()) {
        let ends =
            queues.iter().find(|(queue, _)| queue.queue_id + 1 == level).map(|(_, ends)| *ends).unwrap_or_default();
        let progress = state.get(&format!("scheduleMessageOffset_{level}")).and_then(|pair| pair.split_once(','));
        let [delivered, stored] =
            <[_; 2]>::from(progress.unwrap_or_default()).map(|number| number.trim().parse().unwrap_or(0));
        let waiting = ends.max_offset.max(stored) - ends.min_offset.max(delivered);
        if waiting > 0 {
            messages += waiting;
            until = until.max(known_time(ends.last_update_timestamp).map(|at| at.plus(delay)));
        }
    }
    (messages, until)
}

/// Counts the messages in the timer. At Apache's broker these include the check points of POP.
pub async fn timed(cluster: &Cluster, side: &Side, state: &State) -> Result<Scheduled> {
    if !side.is_on("timerWheelEnable") {
        return Ok((0, None));
    }
    let number = |key: &str| state.get(key).and_then(|text| text.parse().ok()).unwrap_or(0);
    let taken_in = cluster.admin.timed_messages(&side.master).await?.max(number("timerCongestNum"));
    Ok((taken_in + number("timerOffsetBehind").max(0), known_time(number(TIMER_LAST_DUE))))
}

/// Counts the POP check points that Apache's broker has not processed yet. Its revive offset stops before trailing
/// acks, so those are not counted. `cluster` is narrowed to that broker.
pub async fn check_points(cluster: &Cluster, side: &Side, offsets: &Offsets) -> Result<i64> {
    if !side.settings.contains_key("reviveQueueNum") {
        return Ok(0);
    }
    let topic = revive_topic(&side.broker.cluster);
    let revived = offsets.get(&(topic.clone(), REVIVE_GROUP.to_owned()));
    let range = |(queue, ends): (MessageQueue, crate::proto::body::TopicOffset)| {
        let next = revived.and_then(|revived| revived.get(&queue.queue_id)).map_or(0, |last| last + 1);
        Range { from: ends.min_offset.max(next), to: ends.max_offset, queue }
    };
    let ranges: Vec<_> = cluster
        .admin
        .topic_stats_on(&side.broker, &topic)
        .await?
        .offset_table
        .into_iter()
        .map(range)
        .filter(|it| it.len() > 0)
        .collect();
    if ranges.is_empty() {
        return Ok(0);
    }
    let mut merge =
        Merge::new(Scanner::new(&cluster.client, &topic, ExpressionType::Tag, CHECK_POINT_TAG).await?, ranges);
    let mut found = 0;
    while merge.next().await?.is_some() {
        found += 1;
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_without_an_offset_and_an_unread_retry_topic_are_lag_and_expired_messages_are_not() {
        let topics = [
            ("T", vec![(0, 5..9), (1, 0..3)]),
            ("%RETRY%g+T", vec![(0, 0..2)]),
            ("Unread", vec![(0, 1..8)]),
            ("Empty", vec![(0, 4..4)]),
        ];
        let queues = Queues(
            topics.into_iter().map(|(topic, queues)| (topic.to_owned(), queues.into_iter().collect())).collect(),
        );
        let offsets =
            [("T", "g", vec![(0, 2)]), ("T", "done", vec![(0, 9), (1, 3)]), ("Unread", "TOOLS_CONSUMER", vec![(0, 8)])];
        let offsets = offsets
            .into_iter()
            .map(|(topic, group, at)| ((topic.to_owned(), group.to_owned()), at.into_iter().collect()))
            .collect();
        let found: Vec<_> =
            lags(&queues, &offsets).into_iter().map(|((group, topic), lag)| format!("{group} {topic} {lag}")).collect();
        assert_eq!(found, ["g %RETRY%g+T 2", "g T 7"]);
        assert_eq!(queues.unread(&offsets), [("%RETRY%g+T", 2), ("Unread", 7)]);
    }
}
