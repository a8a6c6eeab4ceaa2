//! Advances `metaq broker replace` by one step. A step first reconciles both brokers with the current stage. So it is
//! idempotent, and covers a topic that was created meanwhile or a change that an election has lost.

use std::collections::BTreeSet;

use anyhow::Result;

use super::copy::{copy, missing, with_perm};
use super::journal::{Journal, Stage};
use super::pause::progress::{Progress, progress};
use super::pause::stored::put_topics;
use super::remaining::{self, Patience, Since};
use super::rules::{moved, moved_key_queues, perms_after_pause, to_open};
use super::side::Side;
use crate::admin::brokers::drain::set_broker_writable;
use crate::admin::text::span;
use crate::admin::topics::order::store_lists;
use crate::admin::topics::routes::unrouted;
use crate::admin::{Cluster, note};
use crate::env::Canary;
use crate::maps::CollectMap;
use crate::proto::body::TopicConfig;
use crate::proto::body::permission::{WRITE, is_writable};
use crate::proto::key_pause::Pause;

/// Takes one step. Returns what the stage is waiting for, or `None` if the next stage has begun. Until the last stage
/// has ended, `cluster health` shows `line` as the way to finish.
pub async fn advance(
    cluster: &Cluster,
    journal: &mut Journal,
    patience: &Patience,
    line: &str,
) -> Result<Option<String>> {
    if matches!(journal.stage, Stage::Done | Stage::Undone) {
        return Ok(None);
    }
    let old = Side::of(cluster, &journal.old).await?;
    let mut new = Side::of(cluster, &journal.new).await?;
    if matches!(journal.stage, Stage::Copying | Stage::Undoing) && journal.since.is_none() {
        cluster.admin.note_replacement(&journal.old, Some(line)).await?;
    }
    let is_open = |topic: &String| old.has.topics.get(topic).is_some_and(|it| is_writable(it.perm));
    if matches!(journal.stage, Stage::Draining | Stage::Reopening) && journal.paused.keys().any(is_open) {
        // Another command has cancelled the pause.
        journal.enter(Stage::Pausing);
        return Ok(None);
    }
    if journal.stage != Stage::Undoing {
        let lacking = missing(&old.has, &new.has);
        copy(cluster, &old, &mut new, lacking).await?;
        if !cluster.env.canary(Canary::MoveOpensNothing) {
            cluster.admin.put_topics_on(&new.master, &to_open(journal, &old, &new)).await?;
        }
    }
    let mut step = Step { cluster, journal, patience, old, new };
    let (awaited, next) = match step.journal.stage {
        Stage::Copying => (None, Stage::Settling),
        Stage::Settling => (step.settle().await?, Stage::Opening),
        Stage::Opening if step.journal.paused.is_empty() => (step.await_open().await?, Stage::Draining),
        Stage::Opening => (step.await_open().await?, Stage::Pausing),
        Stage::Pausing => (step.pause().await?, Stage::Draining),
        Stage::Draining => (step.drain().await?, Stage::Reopening),
        Stage::Reopening => (step.reopen().await?, Stage::Watching),
        Stage::Watching => (step.watch().await?, Stage::Done),
        Stage::Undoing | Stage::Undone | Stage::Done => (step.undo().await?, Stage::Undone),
    };
    if awaited.is_none() {
        if matches!(next, Stage::Done | Stage::Undone) {
            cluster.admin.note_replacement(&journal.old, None).await?;
        }
        journal.enter(next);
    }
    Ok(awaited)
}

struct Step<'a> {
    cluster: &'a Cluster,
    journal: &'a mut Journal,
    patience: &'a Patience,
    old: Side,
    new: Side,
}

impl Step<'_> {
    async fn await_routes(
        &self,
        side: &Side,
        topics: &[TopicConfig],
        is_expected_perm: fn(i32) -> bool,
    ) -> Result<Option<String>> {
        let missing = unrouted(self.cluster, side.name(), topics, is_expected_perm).await?;
        Ok(missing.map(|(nameserver, topic)| {
            format!("the NameServer {nameserver} to show the change of {topic} at {}", side.name())
        }))
    }

    /// Returns a description of the wait until `digest` has been unchanged for the `--settle` time, and `None` after
    /// that.
    fn await_settled(&mut self, digest: u32, what: &str) -> Option<String> {
        let now = self.cluster.now();
        let settle = self.patience.settle;
        let since = self.journal.since.insert(Since::after(self.journal.since, digest, now));
        (!since.has_lasted(settle, now)).then(|| format!("{what}, {}", span(settle.as_millis() as i64)))
    }

    async fn settle(&mut self) -> Result<Option<String>> {
        if self.journal.since.is_none()
            && let awaited @ Some(_) =
                self.await_routes(&self.new, &moved(self.journal, &self.old, &self.new), |_| true).await?
        {
            return Ok(awaited);
        }
        if self.cluster.env.canary(Canary::MoveOpensAtOnce) {
            return Ok(None);
        }
        Ok(self.await_settled(0, "clients to learn of the empty queues"))
    }

    async fn await_open(&self) -> Result<Option<String>> {
        let mut topics = moved(self.journal, &self.old, &self.new);
        topics.retain(|topic| {
            !self.journal.paused.contains_key(&topic.topic_name) && !self.cluster.env.canary(Canary::MoveOpensNothing)
        });
        self.await_routes(&self.new, &topics, is_writable).await
    }

    /// The brokers of the paused topics.
    async fn paused_sides(&self) -> Result<Vec<Side>> {
        let journal = &*self.journal;
        let names = journal.paused.values().flat_map(|perms| perms.keys().chain([&journal.new]));
        let mut sides = Vec::new();
        for name in BTreeSet::from_iter(names) {
            sides.push(Side::of(self.cluster, name).await?);
        }
        Ok(sides)
    }

    /// Closes the paused topics at one broker, and records their pause.
    async fn close_paused(&self, side: &Side) -> Result<()> {
        let mut closed = Vec::new();
        for (name, perms) in &self.journal.paused {
            // Once the wait has begun, only a topic that is open again needs the request.
            let is_due = |topic: &&TopicConfig| is_writable(topic.perm) || self.journal.since.is_none();
            let Some(topic) = side.has.topics.get(name).filter(is_due) else { continue };
            let mut request = with_perm(topic, topic.perm & !WRITE);
            if !side.has.pauses.contains_key(name)
                && let Some(list) = self.journal.lists.get(name)
            {
                let from = side.has.key_queues.get(name).unwrap_or(list).clone();
                let perm_after = perms_after_pause(self.journal, perms).get(side.name()).copied().unwrap_or(topic.perm);
                let pause = Pause::new(topic, from, moved_key_queues(self.journal, list), perm_after);
                request.attributes.extend([pause.addition()]);
            }
            closed.push(request);
        }
        put_topics(self.cluster, &side.master, &closed).await
    }

    /// Gives the paused topics their final permissions, and removes the attributes that record the pause.
    async fn end_pause(&self) -> Result<()> {
        for side in self.paused_sides().await? {
            let mut opened = Vec::new();
            for (name, perms) in &self.journal.paused {
                let Some(topic) = side.has.topics.get(name) else { continue };
                let perm = perms_after_pause(self.journal, perms).get(side.name()).copied().unwrap_or(topic.perm);
                let mut request = with_perm(topic, perm);
                if side.has.pauses.contains_key(name) {
                    request.attributes.extend([Pause::removal()]);
                }
                opened.push(request);
            }
            put_topics(self.cluster, &side.master, &opened).await?;
        }
        Ok(())
    }

    async fn pause(&mut self) -> Result<Option<String>> {
        let cluster = self.cluster;
        let sides = self.paused_sides().await?;
        for side in &sides {
            self.close_paused(side).await?;
        }
        // Delete the NameServers' entries, because producers use key queues regardless of their permission.
        for topic in
            cluster.admin.key_queues_by_topic().await?.keys().filter(|topic| self.journal.paused.contains_key(*topic))
        {
            cluster.admin.delete_order_entry(topic).await?;
        }
        // From now on routes have the new key queues, so no client keeps the old ones beyond the pause.
        self.store_lists(|topic| self.journal.paused.contains_key(topic)).await?;
        let paused: Vec<&String> = self.journal.paused.keys().collect();
        Ok(match progress(cluster, &sides, &paused, &self.patience.ignore_group).await? {
            Progress::Unrouted(awaited) => {
                self.journal.since = None;
                Some(awaited)
            }
            Progress::Closed { digest, behind } => {
                self.await_settled(digest, "sends to the paused topics to end").or(behind)
            }
        })
    }

    /// Stores the key queues of the topics that `is_due` selects, with the new broker in place of the old one.
    async fn store_lists(&self, is_due: impl Fn(&String) -> bool) -> Result<()> {
        let lists = self.journal.lists.iter().filter(|(topic, _)| is_due(topic));
        store_lists(
            self.cluster,
            lists.map(|(topic, before)| (topic.clone(), Some(moved_key_queues(self.journal, before)))).collect_map(),
        )
        .await
    }

    async fn drain(&self) -> Result<Option<String>> {
        if let awaited @ Some(_) = self.await_open().await? {
            return Ok(awaited);
        }
        self.store_lists(|topic| !self.journal.paused.contains_key(topic)).await?;
        set_broker_writable(self.cluster, self.old.name(), false).await?;
        // Checking one topic is enough, since a broker's permission changes all its routes at once.
        let any: Vec<_> =
            self.old.has.application_topics().filter(|topic| is_writable(topic.perm)).take(1).cloned().collect();
        self.await_routes(&self.old, &any, |perm| !is_writable(perm)).await
    }

    async fn reopen(&mut self) -> Result<Option<String>> {
        for (topic, list) in self.cluster.admin.key_queues_by_topic().await? {
            if list.contains_key(&self.journal.old) && !self.journal.pins.contains_key(&topic) {
                note!(self.cluster, "warning: the key queues of {topic} were set meanwhile, and move without a pause");
                self.journal.pins.insert(topic, list);
            }
        }
        // Store the NameServers' key queues first, so that a producer sees all queues at once, in whatever order the
        // brokers open them.
        for (topic, before) in &self.journal.pins {
            self.cluster.admin.put_order_entry(topic, &moved_key_queues(self.journal, before)).await?;
        }
        self.end_pause().await.map(|()| None)
    }

    async fn watch(&mut self) -> Result<Option<String>> {
        // Drain again, because a member that was down during the drain can be elected later.
        set_broker_writable(self.cluster, self.old.name(), false).await?;
        let found = remaining::scan(self.cluster, &self.old, self.patience, self.journal.since).await?;
        self.journal.since = found.since.as_deref().and_then(|since| since.parse().ok());
        if found.is_done && self.cluster.env.canary(Canary::ReplaceDropsKeyQueues) {
            let lists = self.journal.lists.iter().filter(|(_, list)| moved_key_queues(self.journal, list).len() == 1);
            store_lists(self.cluster, lists.map(|(topic, _)| (topic.clone(), None)).collect_map()).await?;
        }
        Ok((!found.is_done).then(|| found.awaited(self.patience)))
    }

    async fn undo(&mut self) -> Result<Option<String>> {
        set_broker_writable(self.cluster, self.old.name(), true).await?;
        for (topic, before) in &self.journal.pins {
            self.cluster.admin.put_order_entry(topic, before).await?;
        }
        store_lists(
            self.cluster,
            self.journal.lists.iter().map(|(topic, it)| (topic.clone(), Some(it.clone()))).collect_map(),
        )
        .await?;
        if self.journal.paused.keys().any(|topic| self.new.has.pauses.contains_key(topic))
            && let awaited @ Some(_) = self.await_settled(0, "clients to learn of the old queues")
        {
            return Ok(awaited);
        }
        self.end_pause().await?;
        let mut topics = moved(self.journal, &self.old, &self.new);
        topics.retain(|topic| is_writable(topic.perm) && !self.journal.open_before.contains(&topic.topic_name));
        let at_old: Vec<_> =
            topics.iter().filter_map(|topic| self.old.has.topics.get(&topic.topic_name)).cloned().collect();
        if let awaited @ Some(_) = self.await_routes(&self.old, &at_old, is_writable).await? {
            return Ok(awaited);
        }
        let closed: Vec<_> = topics.iter().map(|topic| with_perm(topic, topic.perm & !WRITE)).collect();
        Ok(self.cluster.admin.put_topics_on(&self.new.master, &closed).await.map(|()| None)?)
    }
}
