//! [`TopicView`]: an immutable handle to one topic's configuration, which sessions cache.

use std::sync::Arc;

use crate::broker::attributes::{DEDUPLICATION_WINDOW, RESERVE_TIME};
use crate::broker::lite::is_lite_parent;
use crate::proto::body::{TopicConfig, permission};
use crate::proto::message::names;
use crate::proto::message::system::is_system_topic;

/// An immutable handle of a topic's configuration. A change publishes a new one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicView {
    name: Arc<str>,
    config: TopicConfig,
    deduplication: Option<i64>,
    is_lite: bool,
}

impl TopicView {
    pub(in crate::broker) fn new(config: TopicConfig) -> TopicView {
        TopicView {
            name: config.topic_name.as_str().into(),
            deduplication: own_window(&config),
            is_lite: is_lite_parent(&config),
            config,
        }
    }

    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    pub fn config(&self) -> &TopicConfig {
        &self.config
    }

    /// Queues that consumers see.
    pub fn read_queues(&self) -> i32 {
        self.config.read_queue_nums
    }

    /// Queues that producers see.
    pub fn write_queues(&self) -> i32 {
        self.config.write_queue_nums
    }

    /// The larger of the numbers of read and write queues.
    pub fn queues(&self) -> i32 {
        self.read_queues().max(self.write_queues())
    }

    /// Whether the topic has a queue with this id.
    pub fn has_queue(&self, queue_id: i32) -> bool {
        (0..self.queues()).contains(&queue_id)
    }

    /// The queue for a message that was accepted for `queue_id` earlier and is stored now. That is `queue_id` while
    /// consumers read it. Otherwise all messages for that queue go to the same remaining one, which keeps their order.
    pub(crate) fn readable_queue(&self, queue_id: i32) -> i32 {
        match (self.read_queues(), self.write_queues()) {
            (read, _) if queue_id < read || read <= 0 => queue_id,
            // Queues that are read but no longer written are about to be removed.
            (read, write @ 1..) => queue_id % read.min(write),
            (read, _) => queue_id % read,
        }
    }

    /// How long the topic's messages are kept, if it has a `reserve.time`.
    pub(crate) fn reserve_ms(&self) -> Option<i64> {
        let hours: i64 = self.config.attributes.get(RESERVE_TIME)?.parse().ok()?;
        (hours > 0).then(|| hours.saturating_mul(3_600_000))
    }

    /// The topic's `message.type`. A topic without one accepts all types.
    pub(crate) fn message_type(&self) -> &str {
        self.config.attributes.get("message.type").map_or("MIXED", String::as_str)
    }

    /// Whether the topic has the type LITE, and so is the parent of lite topics.
    #[inline]
    pub(crate) fn is_lite(&self) -> bool {
        self.is_lite
    }

    /// Whether the topic's permission allows reads.
    pub fn is_readable(&self) -> bool {
        self.config.perm & permission::READ != 0
    }

    /// Whether the topic's permission allows writes.
    pub fn is_writable(&self) -> bool {
        self.config.perm & permission::WRITE != 0
    }

    /// Whether the topic may serve as a template for auto-created topics.
    pub fn is_template(&self) -> bool {
        self.config.perm & permission::INHERIT != 0
    }

    /// Whether the topic has the `order` flag, which puts message order before availability.
    pub fn is_order(&self) -> bool {
        self.config.order
    }

    /// The topic's window for de-duplicating sends by UNIQ_KEY, in ms; 0 for none. `usual` is the broker's default.
    pub fn deduplication_ms(&self, usual: i64) -> i64 {
        self.deduplication.unwrap_or(usual)
    }

    /// Whether the topic was created elsewhere with `cleanup.policy=COMPACTION`. Sends need a key, but nothing is
    /// compacted.
    pub fn is_compaction(&self) -> bool {
        self.config.attributes.get("cleanup.policy").is_some_and(|policy| policy == "COMPACTION")
    }
}

/// A topic's window for de-duplicating sends, in ms, like [`TopicView::deduplication_ms`].
pub fn deduplication_ms(config: &TopicConfig, usual: i64) -> i64 {
    own_window(config).unwrap_or(usual)
}

/// The topic's own de-duplication window, if any. It is 0 for retry and dead-letter topics, whose messages keep their
/// key from attempt to attempt, and for system topics, whose messages are not a client's own.
fn own_window(config: &TopicConfig) -> Option<i64> {
    let topic = &config.topic_name;
    if names::is_retry_topic(topic) || names::is_dlq_topic(topic) || is_system_topic(topic) {
        return Some(0);
    }
    config.attributes.get(DEDUPLICATION_WINDOW)?.parse().ok()
}
