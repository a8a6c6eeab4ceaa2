//! Sends copies of stored messages, for `metaq dlq redrive` and `metaq group missed --redeliver`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;

use super::resend::{Placement, Placements, copy_of};
use super::rounds::Rounds;
use crate::admin::{Cluster, Failure};
use crate::client::{Error, Message, MessageQueue, Producer, Received};
use crate::proto::message::names::retry_topic;
use crate::proto::message::properties;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// The size of the bodies at which a round is full.
const ROUND_BYTES: usize = 4 << 20;

/// Which broker stores a consumer group's copy of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::admin) enum StoredAt {
    AnyBroker,
    /// The broker that stores the original message. POP and gRPC consumers read the retry topic only at brokers from
    /// which they receive the original's topic.
    OriginalBroker,
}

/// Collects copies of messages, and sends them in [`Rounds`].
pub(in crate::admin) struct Redelivery<'a> {
    cluster: &'a Cluster,
    group: &'a str,
    producer: Producer,
    placements: Placements,
    /// Whether the group's retry topic has no route yet. `None` until the route is looked up, just before the first
    /// copy is added for the group.
    lacks_retry_topic: Option<bool>,
    rounds: Rounds,
    /// The copies of the next round.
    round: Vec<Unsent>,
}

struct Unsent {
    original: Received,
    copy: Message,
    placement: Placement,
    /// The queue that the copy goes to, whatever its placement.
    queue: Option<MessageQueue>,
}

/// The outcome of one round.
#[derive(Default)]
pub(in crate::admin) struct Round {
    /// The messages whose copies have got `SEND_OK`, in the order in which they were added.
    pub confirmed: Vec<Received>,
    /// The error of the first other message.
    pub failure: Option<anyhow::Error>,
}

impl<'a> Redelivery<'a> {
    pub(in crate::admin) fn start(cluster: &'a Cluster, group: &'a str) -> Result<Redelivery<'a>> {
        let producer =
            cluster.client.producer("metaq-redrive").body_max(MAX_FRAME_LEN).timeout(Duration::from_secs(5)).start()?;
        Ok(Redelivery {
            cluster,
            group,
            producer,
            placements: Placements::default(),
            lacks_retry_topic: None,
            rounds: Rounds::new(),
            round: Vec::new(),
        })
    }

    /// Adds a copy for `topic` as a new message, which every consumer group of that topic gets.
    pub(in crate::admin) async fn add_for_topic(&mut self, message: Received, topic: &str) {
        self.add(copy_of(&message, topic), message, None).await;
    }

    /// Adds a copy with a new message id for the consumer group's retry topic.
    pub(in crate::admin) async fn add_for_group(&mut self, message: Received, at: StoredAt) {
        self.add_for_retry_topic(self.copy_for_group(&message), message, at).await;
    }

    /// Adds a copy with the original's message id for the consumer group's retry topic, as a retry has it. The repeated
    /// id is safe, because brokers do not de-duplicate sends to a retry topic.
    pub(in crate::admin) async fn add_as_retry(&mut self, message: Received, at: StoredAt) {
        self.add_for_retry_topic(self.copy_for_group(&message).id(message.message_id()), message, at).await;
    }

    /// Whether the round has to be sent before another copy is added.
    pub(in crate::admin) fn is_full(&self) -> bool {
        let bytes: usize = self.round.iter().map(|unsent| unsent.original.body.len()).sum();
        self.round.len() >= self.rounds.len_max() || bytes >= ROUND_BYTES
    }

    /// Sends the added copies concurrently, and waits for all. Those of one key, message group or lite topic go one
    /// after the other, and end at their first failure: a later one would overtake its repeat.
    pub(in crate::admin) async fn send(&mut self) -> Round {
        if self.round.is_empty() {
            return Round::default();
        }
        let mut series = Vec::<Vec<(usize, Unsent)>>::new();
        let mut ordered = BTreeMap::new();
        for (number, unsent) in std::mem::take(&mut self.round).into_iter().enumerate() {
            let index = match &unsent.placement {
                Placement::Any => series.len(),
                placement => *ordered.entry(placement.clone()).or_insert(series.len()),
            };
            series.resize_with(series.len().max(index + 1), Vec::new);
            series[index].push((number, unsent));
        }
        let sends = series.into_iter().map(|series| send_in_order(&self.producer, series)).collect();
        let mut results = Vec::from_iter(self.rounds.run(&*self.cluster.env.clock, sends).await.into_iter().flatten());
        results.sort_by_key(|(number, _)| *number);
        let mut round = Round::default();
        for (_, result) in results {
            match result {
                Ok(original) => round.confirmed.push(original),
                Err(error) => round.failure = round.failure.or(Some(error)),
            }
        }
        round
    }

    /// Builds a copy for the group's retry topic, so that no other group gets it. Consumers see the original's topic.
    fn copy_for_group(&self, message: &Received) -> Message {
        copy_of(message, &retry_topic(self.group))
            .property(properties::RETRY_TOPIC, message.topic_for(self.group))
            .property(properties::ORIGIN_MESSAGE_ID, message.message_id())
    }

    async fn add_for_retry_topic(&mut self, copy: Message, original: Received, at: StoredAt) {
        let topic = copy.topic().to_owned();
        if self.lacks_retry_topic.is_none() {
            self.lacks_retry_topic = Some(matches!(self.cluster.admin.route(&topic).await, Err(Error::NoRoute { .. })));
        }
        // Name queue 0 while the retry topic has no route: the broker creates that topic with one queue, but a producer
        // would assume several.
        let names_queue = self.lacks_retry_topic == Some(true) || at == StoredAt::OriginalBroker;
        let first = MessageQueue { topic, broker_name: original.queue.broker_name.clone(), queue_id: 0 };
        self.add(copy, original, names_queue.then_some(first)).await;
    }

    async fn add(&mut self, copy: Message, original: Received, queue: Option<MessageQueue>) {
        if self.round.iter().filter(|earlier| earlier.copy.topic() == copy.topic()).count() == 1 {
            // Copies that each fetch the route could overtake each other. Their sends report a missing route.
            let _ = self.producer.queues(copy.topic()).await;
        }
        let placement = self.placements.of(self.cluster, copy.topic(), &original).await;
        self.round.push(Unsent { original, copy, placement, queue });
    }
}

/// Sends numbered copies one after the other, up to the first failure. Returns the original of each that is confirmed.
async fn send_in_order(producer: &Producer, series: Vec<(usize, Unsent)>) -> Vec<(usize, Result<Received>)> {
    let mut results = Vec::new();
    for (number, Unsent { original, copy, placement, queue }) in series {
        let sent = match &queue {
            Some(queue) => producer.send_to(copy, queue).await,
            None => placement.send(producer, copy).await,
        };
        let error = match sent {
            Ok(_) => {
                results.push((number, Ok(original)));
                continue;
            }
            Err(error) if !error.unconfirmed.is_empty() => anyhow::Error::from(unconfirmed()),
            Err(error) => error.into(),
        };
        results.push((number, Err(error.context(format!("at {}", original.message_id())))));
        break;
    }
    results
}

fn unconfirmed() -> Failure {
    Failure::unreachable("the broker did not confirm the flush or replication")
        .hint("see `metaq cluster health`, then repeat the command; the message may be delivered twice")
}
