//! Records which dead letters were redriven or discarded. One such record is a *mark*.
//!
//! Each broker has the marks of its own letters, as messages in the topic `%DLM%group`. So they are replicated and expire like the
//! letters, and work at Apache's brokers too. A later mark of a letter replaces an earlier one.

use std::collections::BTreeMap;
use std::ops::Range as Offsets;

use anyhow::{Context, Result};
use futures::future::join_all;
use rangemap::RangeSet;

use crate::admin::messages::merge::Merge;
use crate::admin::messages::range::Range;
use crate::admin::unfinished::Progress;
use crate::admin::{Cluster, Failure};
use crate::client::{Error, MessageQueue, Received};
use crate::env::Millis;
pub use crate::proto::body::dead_letters::State;
use crate::proto::body::dead_letters::{DEAD_LETTER_MS, StateChange, States};
use crate::proto::message::names::marks_topic;
use crate::proto::message::system::TOOLS_GROUP;
use crate::proto::remoting::response;

/// Ranges in one mark, which keeps it far below any `maxMessageSize`.
const RANGES_MAX: usize = 1024;
/// The most marks that are stored at once, and so share an fsync.
const MARKS_IN_FLIGHT: usize = 32;

impl State {
    pub fn name(self) -> &'static str {
        match self {
            State::Open => "open",
            State::Redriven => "redriven",
            State::Discarded => "discarded",
        }
    }
}

/// A queue of dead letters, with the state of each.
#[derive(Clone, Debug)]
pub struct DeadQueue {
    pub queue: MessageQueue,
    states: States,
}

impl DeadQueue {
    /// Reads the marks of one dead-letter queue. `stored` is the queue's offset range. `has_marks` is false if the
    /// marks' topic is known to be missing.
    pub async fn read(
        cluster: &Cluster,
        group: &str,
        queue: MessageQueue,
        stored: Offsets<i64>,
        has_marks: bool,
    ) -> Result<DeadQueue> {
        if stored.is_empty() {
            return Ok(DeadQueue { states: States::new(queue.queue_id, stored, 0), queue });
        }
        let redriven_to = cluster.admin.committed(TOOLS_GROUP, &queue).await?.unwrap_or(0);
        let mut dead = DeadQueue { states: States::new(queue.queue_id, stored.clone(), redriven_to), queue };
        let marks = MessageQueue { topic: marks_topic(group), queue_id: 0, ..dead.queue.clone() };
        let end = if has_marks { cluster.admin.max_offset(&marks).await? } else { 0 };
        if end == 0 {
            return Ok(dead);
        }
        let first = match cluster.admin.log_offset(&dead.queue, stored.start).await {
            Err(Error::Refused { .. }) => None,
            first => first?,
        };
        let all = Range { from: cluster.admin.min_offset(&marks).await?, to: end, queue: marks };
        let mut merge = Merge::all(cluster, &marks_topic(group), vec![all]).await?;
        while let Some(message) = merge.next().await? {
            if Some(message.physical_offset) > first {
                dead.states.apply(&message.unpacked().body);
            }
        }
        Ok(dead)
    }

    pub fn state_of(&self, offset: i64) -> Option<State> {
        self.states.by_offset.get(&offset).copied()
    }

    /// When `letter` became a dead letter. The store time of a rolled one is that of its copy.
    pub fn time_of(&self, letter: &Received) -> Millis {
        let first = letter.property(DEAD_LETTER_MS).filter(|_| self.states.copies.contains(&letter.offset));
        first.and_then(|ms| ms.parse().ok()).map_or(letter.stored_at.into(), Millis)
    }

    /// When the newest letter became one, given the store time of the queue's last message.
    pub fn newest(&self, last_stored: Option<Millis>) -> Option<Millis> {
        self.states.newest_before_copies().or(last_stored)
    }

    /// The offsets of the letters in these states, in order.
    pub fn offsets<'a>(&'a self, states: &'a [State]) -> impl Iterator<Item = Offsets<i64>> + 'a {
        self.states.by_offset.iter().filter(|(_, state)| states.contains(state)).map(|(offsets, _)| offsets.clone())
    }

    pub fn count(&self, state: State) -> i64 {
        self.offsets(&[state]).map(|offsets| offsets.end - offsets.start).sum()
    }
}

/// Collects dead letters whose state has changed, and saves their marks.
pub struct Marker<'a> {
    cluster: &'a Cluster,
    topic: String,
    state: State,
    unsaved: BTreeMap<MessageQueue, RangeSet<i64>>,
}

impl<'a> Marker<'a> {
    pub fn new(cluster: &'a Cluster, group: &str, state: State) -> Marker<'a> {
        Marker { cluster, topic: marks_topic(group), state, unsaved: BTreeMap::new() }
    }

    pub fn add(&mut self, letter: &Received) {
        self.unsaved.entry(MessageQueue::clone(&letter.queue)).or_default().insert(letter.offset..letter.offset + 1);
    }

    /// Stores an empty mark, to check that marks can be stored.
    pub async fn probe(&self, queue: &MessageQueue) -> Result<()> {
        self.store(queue, Vec::new()).await
    }

    /// Saves the collected marks. Those that fail to save are kept for the next call.
    pub async fn save(&mut self, progress: &Progress) -> Result<()> {
        let mut marks = Vec::new();
        for (queue, letters) in &self.unsaved {
            let offsets = Vec::from_iter(letters.iter().map(|offsets| (offsets.start, offsets.end)));
            marks.extend(offsets.chunks(RANGES_MAX).map(|part| (queue.clone(), part.to_vec())));
        }
        for round in marks.chunks(MARKS_IN_FLIGHT) {
            let stores = Vec::from_iter(round.iter().map(|(queue, offsets)| self.store(queue, offsets.clone())));
            let results = join_all(stores).await;
            for ((queue, offsets), _) in round.iter().zip(&results).filter(|(_, stored)| stored.is_ok()) {
                progress.step_done();
                if let Some(letters) = self.unsaved.get_mut(queue) {
                    offsets.iter().for_each(|(from, to)| letters.remove(*from..*to));
                }
            }
            results.into_iter().collect::<Result<()>>()?;
        }
        Ok(())
    }

    async fn store(&self, queue: &MessageQueue, offsets: Vec<(i64, i64)>) -> Result<()> {
        let body = serde_json::to_vec(&StateChange { queue: queue.queue_id, state: self.state, offsets })?;
        let stored = self.cluster.admin.append_beside(queue, &self.topic, body).await;
        let stored = stored.map_err(|error| match error.code() {
            Some(response::FLUSH_DISK_TIMEOUT | response::FLUSH_SLAVE_TIMEOUT | response::SLAVE_NOT_AVAILABLE) => {
                anyhow::Error::from(Failure::unreachable(error.to_string()))
            }
            _ => anyhow::Error::from(error),
        });
        stored.with_context(|| {
            format!("cannot store the state of dead letters in {} at {}", self.topic, queue.broker_name)
        })
    }
}
