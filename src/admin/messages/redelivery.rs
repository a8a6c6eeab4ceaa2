//! Sends copies of stored messages, for `metaq dlq redrive` and `metaq group missed --redeliver`.

use std::time::Duration;

use anyhow::{ensure, Result};

use super::resend::{copy_of, CopySender};
use crate::admin::Cluster;
use crate::client::{Durability, Error, Message, MessageQueue, Producer, Received, Sent};
use crate::proto::message::names::retry_topic;
use crate::proto::message::properties;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// Which broker stores a consumer group's copy of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::admin) enum StoredAt {
    AnyBroker,
    /// The broker that stores the original message. POP and gRPC consumers read the retry topic only at brokers from
    /// which they receive the original's topic.
    OriginalBroker,
}

/// Sends copies of messages. When a send returns `Ok`, the broker has confirmed the copy with its configured
/// durability.
pub(in crate::admin) struct Redelivery<'a> {
    cluster: &'a Cluster,
    group: &'a str,
    producer: Producer,
    copies: CopySender,
    /// Whether the group's retry topic has no route yet. `None` until the route is looked up, just before the first
    /// copy is sent to the group.
    lacks_retry_topic: Option<bool>,
}

impl<'a> Redelivery<'a> {
    pub(in crate::admin) fn start(cluster: &'a Cluster, group: &'a str) -> Result<Redelivery<'a>> {
        let producer =
            cluster.client.producer("metaq-redrive").body_max(MAX_FRAME_LEN).timeout(Duration::from_secs(5)).start()?;
        Ok(Redelivery { cluster, group, producer, copies: CopySender::default(), lacks_retry_topic: None })
    }

    /// Sends a copy to `topic` as a new message, which every consumer group of that topic gets.
    pub(in crate::admin) async fn send_to_topic(&mut self, message: &Received, topic: &str) -> Result<()> {
        confirmed(&self.copies.send(self.cluster, &self.producer, copy_of(message, topic), message).await?)
    }

    /// Sends a copy with a new message id to the consumer group's retry topic.
    pub(in crate::admin) async fn send_to_group(&mut self, message: &Received, at: StoredAt) -> Result<()> {
        self.send_to_retry_topic(self.copy_for_group(message), message, at).await
    }

    /// Sends a copy with the original's message id to the consumer group's retry topic, as a retry does. The repeated
    /// id is safe, because brokers do not de-duplicate sends to a retry topic.
    pub(in crate::admin) async fn send_as_retry(&mut self, message: &Received, at: StoredAt) -> Result<()> {
        self.send_to_retry_topic(self.copy_for_group(message).keep_id(message.message_id()), message, at).await
    }

    /// Builds a copy for the group's retry topic, so that no other group gets it. Consumers see the original's topic.
    fn copy_for_group(&self, message: &Received) -> Message {
        copy_of(message, &retry_topic(self.group))
            .property(properties::RETRY_TOPIC, message.topic_for(self.group))
            .property(properties::ORIGIN_MESSAGE_ID, message.message_id())
    }

    async fn send_to_retry_topic(&mut self, copy: Message, message: &Received, at: StoredAt) -> Result<()> {
        let topic = copy.topic().to_owned();
        if self.lacks_retry_topic.is_none() {
            self.lacks_retry_topic = Some(matches!(self.cluster.admin.route(&topic).await, Err(Error::NoRoute { .. })));
        }
        // Name queue 0 while the retry topic has no route: the broker creates that topic with one queue, but a producer
        // would assume several.
        let sent = if self.lacks_retry_topic == Some(true) || at == StoredAt::OriginalBroker {
            let first = MessageQueue { topic, broker_name: message.queue.broker_name.clone(), queue_id: 0 };
            self.producer.send_to(copy, &first).await
        } else {
            self.copies.send(self.cluster, &self.producer, copy, message).await
        };
        confirmed(&sent?)
    }
}

fn confirmed(sent: &Sent) -> Result<()> {
    ensure!(
        sent.durability == Durability::AsAsked,
        "the broker did not confirm the flush or replication: see `metaq cluster health`, then repeat the command; the \
         message may be delivered twice"
    );
    Ok(())
}
