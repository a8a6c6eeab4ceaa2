//! Advances `metaq broker replace` by one step. A step first reconciles both brokers with the current stage. So it is
//! idempotent, and covers a topic that was created meanwhile or a change that an election has lost.

use anyhow::Result;

use super::copy::{copy, missing, with_perm};
use super::journal::{Journal, Stage};
use super::pause::{self, Progress};
use super::remaining::{self, Patience, Since};
use super::rules::{moved, moved_key_queues, paused_perms, to_open};
use super::side::Side;
use crate::admin::brokers::drain::set_broker_writable;
use crate::admin::text::span;
use crate::admin::topics::order::{is_ordered, store_lists};
use crate::admin::topics::routes::unrouted;
use crate::admin::{note, Cluster};
use crate::env::Canary;
use crate::proto::body::permission::{is_writable, WRITE};
use crate::proto::body::TopicConfig;
use crate::proto::key_queues::KeyQueues;

/// Returns what the stage waits for; `None` if the next stage has begun.
pub async fn advance(cluster: &Cluster, journal: &mut Journal, patience: &Patience) -> Result<Option<String>> {
    if matches!(journal.stage, Stage::Done | Stage::Undone) {
        return Ok(None);
    }
    let old = Side::of(cluster, &journal.old).await?;
    let mut new = Side::of(cluster, &journal.new).await?;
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
        as_wanted: fn(i32) -> bool,
    ) -> Result<Option<String>> {
        let missing = unrouted(self.cluster, side.name(), topics, as_wanted).await?;
        Ok(missing.map(|(nameserver, topic)| {
            format!("the NameServer {nameserver} to show the change of {topic} at {}", side.name())
        }))
    }

    /// What is awaited until `digest` has been the same for the time to settle.
    fn await_calm(&mut self, digest: u32, what: &str) -> Option<String> {
        let now = self.cluster.now();
        let settle = self.patience.settle;
        let since = self.journal.since.insert(Since::after(self.journal.since, digest, now));
        (!since.has_lasted(settle, now)).then(|| format!("{what}, {}", span(settle.as_millis() as i64)))
    }

    async fn settle(&mut self) -> Result<Option<String>> {
        if self.journal.since.is_none() {
            if let awaited @ Some(_) =
                self.await_routes(&self.new, &moved(self.journal, &self.old, &self.new), |_| true).await?
            {
                return Ok(awaited);
            }
        }
        if self.cluster.env.canary(Canary::MoveOpensAtOnce) {
            return Ok(None);
        }
        Ok(self.await_calm(0, "clients to learn of the empty queues"))
    }

    async fn await_open(&self) -> Result<Option<String>> {
        let mut topics = moved(self.journal, &self.old, &self.new);
        topics.retain(|topic| {
            !self.journal.paused.contains_key(&topic.topic_name) && !self.cluster.env.canary(Canary::MoveOpensNothing)
        });
        self.await_routes(&self.new, &topics, is_writable).await
    }

    /// Gives the paused topics the permissions of this stage, and returns their brokers.
    async fn set_paused(&self) -> Result<Vec<Side>> {
        let perms: Vec<_> =
            self.journal.paused.iter().map(|(topic, before)| (topic, paused_perms(self.journal, before))).collect();
        let names = std::collections::BTreeSet::from_iter(perms.iter().flat_map(|(_, perms)| perms.keys()));
        let mut sides = Vec::new();
        for name in names {
            sides.push(Side::of(self.cluster, name).await?);
        }
        for (side, (topic, perms)) in sides.iter().flat_map(|side| perms.iter().map(move |of_topic| (side, of_topic))) {
            let change =
                side.has.topics.get(*topic).zip(perms.get(side.name())).filter(|(topic, perm)| topic.perm != **perm);
            if let Some((topic, perm)) = change {
                self.cluster.admin.put_topic_on(&side.master, &with_perm(topic, *perm)).await?;
            }
        }
        Ok(sides)
    }

    async fn pause(&mut self) -> Result<Option<String>> {
        let cluster = self.cluster;
        let sides = self.set_paused().await?;
        // Producers use key queues whatever their permission.
        for topic in
            cluster.admin.key_queues_by_topic().await?.keys().filter(|topic| self.journal.paused.contains_key(*topic))
        {
            cluster.admin.unfix_queues(topic).await?;
        }
        // From now on routes have the new lists, so no client keeps an old one beyond the pause.
        self.store_lists(|topic| self.journal.paused.contains_key(topic)).await?;
        let paused: Vec<&String> = self.journal.paused.keys().collect();
        Ok(match pause::progress(cluster, &sides, &paused, &self.patience.ignore_group).await? {
            Progress::Unrouted(awaited) => {
                self.journal.since = None;
                Some(awaited)
            }
            Progress::Closed { digest, behind } => {
                self.await_calm(digest, "sends to the paused topics to end").or(behind)
            }
        })
    }

    /// Gives these topics their lists with the new broker in place of the old one.
    async fn store_lists(&self, is_due: impl Fn(&String) -> bool) -> Result<()> {
        let lists = self.journal.lists.iter().filter(|(topic, _)| is_due(topic));
        store_lists(
            self.cluster,
            lists.map(|(topic, before)| (topic.clone(), Some(moved_key_queues(self.journal, before)))).collect(),
        )
        .await
    }

    /// A topic needs no list any more if one broker has all its keys, or if only `--ordered-topic` has named it.
    async fn drop_spare_lists(&self) -> Result<()> {
        let is_spare = |(topic, before): &(&String, &KeyQueues)| {
            let is_shared = moved_key_queues(self.journal, before).len() > 1
                && self.new.has.topics.get(*topic).is_some_and(is_ordered);
            !is_shared && !self.journal.pins.contains_key(*topic)
        };
        store_lists(
            self.cluster,
            self.journal.lists.iter().filter(is_spare).map(|(topic, _)| (topic.clone(), None)).collect(),
        )
        .await
    }

    async fn drain(&self) -> Result<Option<String>> {
        if let awaited @ Some(_) = self.await_open().await? {
            return Ok(awaited);
        }
        self.store_lists(|topic| !self.journal.paused.contains_key(topic)).await?;
        set_broker_writable(self.cluster, self.old.name(), false).await?;
        // A broker's permission reaches all its routes at once.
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
        // The NameServers' key queues come first: with them a producer sees all queues at once, however the brokers open them.
        for (topic, before) in &self.journal.pins {
            self.cluster.admin.fix_queues(topic, &moved_key_queues(self.journal, before)).await?;
        }
        self.set_paused().await.map(|_| None)
    }

    async fn watch(&mut self) -> Result<Option<String>> {
        // A member that was down at the drain can be elected later.
        set_broker_writable(self.cluster, self.old.name(), false).await?;
        let found = remaining::scan(self.cluster, &self.old, self.patience, self.journal.since).await?;
        self.journal.since = found.since.as_deref().and_then(|since| since.parse().ok());
        if found.is_done {
            self.drop_spare_lists().await?;
        }
        Ok((!found.is_done).then(|| found.awaited(self.patience)))
    }

    async fn undo(&self) -> Result<Option<String>> {
        set_broker_writable(self.cluster, self.old.name(), true).await?;
        self.set_paused().await?;
        for (topic, before) in &self.journal.pins {
            self.cluster.admin.fix_queues(topic, before).await?;
        }
        store_lists(
            self.cluster,
            self.journal.lists.iter().map(|(topic, it)| (topic.clone(), Some(it.clone()))).collect(),
        )
        .await?;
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
