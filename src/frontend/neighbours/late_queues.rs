//! Gives the groups that consume a topic at other brokers the first offsets of its queues here (INV-CL-4).
//!
//! That is done for each topic that this master creates. While a replica group does not respond, such topics are noted in the
//! table of offsets, where the next master finds them. That one also does it for all young queues, in which any group would begin
//! at the start anyway: the note may have come too late.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Result;

use super::survey::{self, master_of, table_at};
use super::Parts;
use crate::actors::state::{Node, Tables};
use crate::broker::{Effect, QueueKey};
use crate::env::{offload, Canary, Millis};
use crate::proto::body::ConsumerOffsetSerializeWrapper;
use crate::proto::marks::Row;
use crate::proto::message::names::{is_dlq_topic, is_retry_topic};
use crate::proto::message::system::{is_system_group, UNSEEDED_GROUP};
use crate::proto::remoting::request;
use crate::proto::roster::Listed;
use crate::proto::QueueOffset;

/// The pause before a replica group is asked again that did not respond, in ms.
const RETRY_MS: i64 = 5_000;

#[derive(Default)]
pub(super) struct LateQueues {
    /// The young queues were seen to, in this run.
    has_begun: bool,
    /// The log's end at the first round. A queue that was young then stays so while a replica group does not respond.
    first_end: Option<u64>,
    /// The new topics that are being seen to.
    topics: BTreeSet<Arc<str>>,
    /// They were taken after so many changes of the table.
    seen_changes: Option<u64>,
    /// The replica groups that have responded since the last of them was created.
    asked: BTreeSet<String>,
    retry_at: Millis,
}

impl LateQueues {
    /// A replica group that is down is no trouble of this broker, so nothing is reported.
    pub(super) async fn round(&mut self, parts: &Parts) {
        let Parts { node, tables, log, .. } = parts;
        self.first_end.get_or_insert(log.store.end().0);
        let is_news = {
            let mut table = tables.topics();
            if !self.has_begun {
                table.add_unseeded(tables.offsets().topics_of(UNSEEDED_GROUP));
            }
            let has_changed = self.seen_changes.replace(table.changes()) != Some(table.changes());
            let is_news = (has_changed || !self.has_begun) && *table.unseeded() != self.topics;
            if is_news {
                self.topics = table.unseeded().clone();
                self.asked.clear();
            }
            is_news
        };
        if self.has_begun && self.topics.is_empty() || !is_news && node.now() < self.retry_at {
            return;
        }
        match self.ask_all(parts).await {
            Ok(()) => {
                tables.topics().on_seeded(&self.topics);
                let mut offsets = tables.offsets();
                if offsets.topics_of(UNSEEDED_GROUP).next().is_some() {
                    offsets.remove_group(UNSEEDED_GROUP);
                }
                *self = LateQueues { has_begun: true, ..LateQueues::default() };
            }
            Err(error) => {
                tracing::debug!(error = format!("{error:#}"), "cannot learn who consumes the topics elsewhere");
                self.retry_at = node.now().plus(RETRY_MS);
                if is_news && tables.neighbours.exist() {
                    self.note_unseeded(tables);
                }
            }
        }
    }

    fn note_unseeded(&self, tables: &Tables) {
        let mut effects = Vec::new();
        for topic in self.topics.iter().filter(|topic| tables.topic_directory.get(topic).is_some()) {
            tables.offsets().seed(UNSEEDED_GROUP, &QueueKey::new(Arc::clone(topic), 0), &mut effects);
        }
        effects.push(Effect::PersistOffsets);
        tables.submit(effects);
    }

    async fn ask_all(&mut self, parts: &Parts) -> Result<()> {
        let mut outcome = Ok(());
        for (name, listed) in survey::others(parts).await? {
            let env = &parts.node.env;
            if self.asked.contains(&name)
                || env.canary(Canary::LateQueuesUnseeded)
                || env.canary(Canary::MoveSeedsNoOffsets)
            {
                continue;
            }
            match async { self.seed(parts, consumers_at(&parts.node, &listed).await?).await }.await {
                Ok(()) => drop(self.asked.insert(name)),
                Err(error) => outcome = Err(error.context(name)),
            }
        }
        outcome
    }

    async fn seed(&self, parts: &Parts, consumers: Vec<(String, String)>) -> Result<()> {
        let tables = &parts.tables;
        let mut effects = Vec::new();
        let mut has_seeded = false;
        for (topic, group) in consumers {
            let is_new = self.topics.contains(topic.as_str());
            let Some(view) = tables.topic_directory.get(&topic).filter(|_| is_new || !self.has_begun) else { continue };
            for queue in (0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)) {
                let has_offset = tables.offsets().committed_offset(&group, &topic, queue.queue_id).is_some();
                if !has_offset
                    && (is_new || is_young(parts, &queue, self.first_end.unwrap_or(0)).await)
                    && tables.topic_directory.get(&topic).is_some()
                {
                    crate::sometimes!("a group got the first offset of a queue that came later");
                    tables.offsets().seed(&group, &queue, &mut effects);
                    has_seeded = true;
                }
            }
        }
        effects.extend(has_seeded.then_some(Effect::PersistOffsets));
        Ok(tables.apply(effects).await?)
    }
}

/// Each topic and group with an offset there, without those whose deletion that broker has missed.
async fn consumers_at(node: &Node, listed: &Listed) -> Result<Vec<(String, String)>> {
    let table: ConsumerOffsetSerializeWrapper =
        table_at(node, master_of(listed)?, request::GET_ALL_CONSUMER_OFFSET).await?;
    let is_deleted =
        |row: Row| listed.pending_changes().iter().any(|pending| pending.row == row && pending.deletion.is_some());
    let consumed = table.offset_table.iter().filter(|(_, queues)| queues.values().any(|offset| *offset >= 0));
    let pairs = consumed.filter_map(|(key, _)| key.split_once('@')).filter(|(topic, group)| {
        // A third part marks the offsets of broadcasting.
        let is_applications =
            !is_retry_topic(topic) && !is_dlq_topic(topic) && !is_system_group(group) && !group.contains('@');
        is_applications && !is_deleted(Row::Topic((*topic).to_owned())) && !is_deleted(Row::Group((*group).to_owned()))
    });
    Ok(pairs.map(|(topic, group)| (topic.to_owned(), group.to_owned())).collect())
}

async fn is_young(Parts { node, log, .. }: &Parts, key: &QueueKey, log_end: u64) -> bool {
    let Some(queue) = log.queue(&key.topic, key.queue_id).filter(|queue| queue.max().0 > 0) else { return true };
    let store = Arc::clone(&log.store);
    queue.min().0 == 0
        && offload(&*node.env.disk, async move { store.was_recent(&queue, QueueOffset(0), log_end) }).await
}
