//! Makes the changes that this replica group has missed, and has the controllers clear them (INV-CL-1).
//!
//! No command writes to a row while it has a pending change here, so a copy overwrites nothing newer.

use std::collections::BTreeSet;

use anyhow::{anyhow, Context, Result};

use super::survey::{self, body_at, master_of, table_at};
use super::Parts;
use crate::access::Table;
use crate::actors::broker::slave_sync::users::fetch_from;
use crate::actors::state::Node;
use crate::broker::attributes;
use crate::broker::modes::Mode;
use crate::env::Canary;
use crate::ops::access::change_users;
use crate::ops::admin::changes::{delete_groups, delete_topics, save_topics, set_readable, update_groups};
use crate::ops::assignment::set_mode;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{
    permission, SubscriptionGroupConfig, SubscriptionGroupWrapper, TopicConfig, TopicConfigSerializeWrapper,
};
use crate::proto::key_queues;
use crate::proto::marks::{Edit, PendingChange, Row, Served};
use crate::proto::remoting::request;

/// The pending changes of this broker's group.
fn pending_changes(node: &Node) -> Vec<PendingChange> {
    node.member().and_then(|member| member.group()).map(|group| group.marks.clone()).unwrap_or_default()
}

#[derive(Default)]
pub(super) struct CatchUp {
    /// Steps that are done and that the pending changes still ask for. None is repeated: the controllers may have
    /// cleared its pending change without a response, and a command may have changed the row since.
    done: Vec<Served>,
}

impl CatchUp {
    pub(super) async fn round(&mut self, parts: &Parts) -> Result<()> {
        let pending_changes = pending_changes(&parts.node);
        self.done.retain(|step| pending_changes.iter().any(|pending| Served::next_step_of(pending) == *step));
        let open = pending_changes.into_iter().filter(|pending| !self.done.contains(&Served::next_step_of(pending)));
        let (deletions, copies): (Vec<_>, Vec<_>) = open.partition(|pending| pending.deletion.is_some());
        let mut outcome = Ok(());
        for pending in &deletions {
            outcome = outcome.and(self.note(pending, delete(parts, pending).await));
        }
        if !copies.is_empty() {
            outcome = outcome.and(self.copy_all(parts, copies).await);
        }
        if let Some(member) = parts.node.member().filter(|_| !self.done.is_empty()) {
            member.report_served(self.done.clone()).await.map_err(|why| anyhow!(why))?;
        }
        outcome
    }

    /// Tries each holder for the pending changes that are left.
    async fn copy_all(&mut self, parts: &Parts, mut open: Vec<PendingChange>) -> Result<()> {
        // Topics come last: their routes bring consumers, which would create their groups with the defaults.
        open.sort_by(|one, other| other.row.cmp(&one.row));
        let mut last_error = None;
        for (name, listed) in &survey::others(parts).await? {
            let mut source = Source::default();
            for pending in open.iter().filter(|pending| pending.holders.contains(name) && !listed.lacks(&pending.row)) {
                let copied = async { source.copy(parts, master_of(listed)?, pending).await }.await;
                if let Err(error) = self.note(pending, copied.with_context(|| format!("from {name}"))) {
                    last_error = Some(error);
                    if source.has_failed {
                        break;
                    }
                }
            }
            open.retain(|pending| !self.done.contains(&Served::next_step_of(pending)));
        }
        match open.first() {
            Some(pending) => {
                Err(last_error.unwrap_or_else(|| anyhow!("no replica group that runs has {}", pending.row)))
            }
            None => Ok(()),
        }
    }

    fn note(&mut self, pending: &PendingChange, outcome: Result<()>) -> Result<()> {
        outcome.with_context(|| format!("the missed change of {}", pending.row))?;
        crate::sometimes!("a replica group caught up on a change");
        tracing::info!(deleted = pending.deletion.is_some(), "caught up on a change of {}", pending.row);
        self.done.push(Served::next_step_of(pending));
        Ok(())
    }
}

async fn delete(Parts { node, tables, .. }: &Parts, pending: &PendingChange) -> Result<()> {
    match &pending.row {
        Row::Topic(topic) if tables.topics().is_system(topic) => {}
        Row::Topic(topic) => {
            // The agent hides it when it sees the pending change. Until then a send could create it again.
            anyhow::ensure!(tables.topics().is_doomed(topic), "the topic is not hidden yet");
            delete_topics(node, tables, &[topic]).await?;
        }
        Row::Group(group) => delete_groups(node, tables, &[group], pending.deletion == Some(Edit::Delete)).await?,
        Row::User(_) | Row::AllUsers => {}
    }
    Ok(())
}

/// The tables of one holder, each read when it is first needed.
#[derive(Default)]
struct Source {
    topics: Option<TopicConfigSerializeWrapper>,
    groups: Option<(SubscriptionGroupWrapper, RequestModes)>,
    users: Option<Table>,
    /// A table could not be read.
    has_failed: bool,
}

impl Source {
    async fn copy(&mut self, parts: &Parts, master: &str, pending: &PendingChange) -> Result<()> {
        self.read(&parts.node, master, &pending.row).await.inspect_err(|_| self.has_failed = true)?;
        match (&pending.row, &self.topics, &self.groups, &self.users) {
            (Row::Topic(name), Some(topics), ..) => match topics.topic_config_table.get(name) {
                Some(theirs) if !parts.node.env.canary(Canary::MarkNotCopied) => {
                    copy_topic(parts, pending, theirs).await
                }
                _ => Ok(()),
            },
            (Row::Group(name), _, Some((groups, modes)), _) => copy_group(parts, pending, name, groups, modes).await,
            (row, .., Some(users)) => copy_users(parts, row.clone(), users.clone()).await,
            _ => unreachable!("the row's table was read"),
        }
    }

    async fn read(&mut self, node: &Node, master: &str, row: &Row) -> Result<()> {
        match row {
            Row::Topic(_) if self.topics.is_none() => {
                self.topics = Some(table_at(node, master, request::GET_ALL_TOPIC_CONFIG).await?);
            }
            Row::Group(_) if self.groups.is_none() => {
                let groups = table_at(node, master, request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await?;
                self.groups = Some((groups, body_at(node, master, request::GET_ALL_MESSAGE_REQUEST_MODE).await?));
            }
            Row::User(_) | Row::AllUsers if self.users.is_none() => self.users = Some(fetch_from(node, master).await?),
            _ => {}
        }
        Ok(())
    }
}

/// Queues that hold messages stay readable, and those that keys use stay writable.
async fn copy_topic(
    Parts { node, log, tables, .. }: &Parts,
    pending: &PendingChange,
    theirs: &TopicConfig,
) -> Result<()> {
    let name = &theirs.topic_name;
    let own = tables.topics().get(name).map(|topic| topic.config().clone());
    if !(if own.is_some() { pending.overwrites } else { pending.creates }) {
        // An earlier try may have made the change without saving it.
        return Ok(save_topics(node, tables, None, Vec::new()).await?);
    }
    let is_used = |id: &i32| log.queue(name, *id).is_some_and(|queue| log.store.oldest(&queue) < queue.max());
    let used = (0..own.as_ref().map_or(0, |own| own.read_queue_nums)).rfind(is_used).map_or(0, |id| id + 1);
    let keyed =
        key_queues::of(theirs).and_then(|list| list.get(&node.settings().config.broker_name).copied()).unwrap_or(0);
    let mut wanted = theirs.attributes.clone();
    // A holder has no list while it is the topic's only broker, as far as it can tell.
    if let Some((key, list)) = own.as_ref().and_then(|own| own.attributes.get_key_value(key_queues::ATTRIBUTE)) {
        wanted.entry(key.clone()).or_insert_with(|| list.clone());
    }
    if let Some(own) = &own {
        wanted.remove(attributes::CREATOR);
        wanted.extend(own.attributes.get_key_value(attributes::CREATOR).map(|(key, user)| (key.clone(), user.clone())));
    }
    let mut changes = attributes::changes(own.as_ref().map(|own| &own.attributes), &wanted);
    changes.extend(wanted.get(key_queues::ATTRIBUTE).map(|list| (format!("+{}", key_queues::ATTRIBUTE), list.clone())));
    let config = TopicConfig {
        attributes: changes,
        read_queue_nums: theirs.read_queue_nums.max(used).max(keyed),
        write_queue_nums: theirs.write_queue_nums.max(keyed),
        ..theirs.clone()
    };
    Ok(save_topics(node, tables, None, vec![config]).await?)
}

async fn copy_group(
    Parts { node, tables, .. }: &Parts,
    pending: &PendingChange,
    name: &str,
    groups: &SubscriptionGroupWrapper,
    modes: &RequestModes,
) -> Result<()> {
    let own = tables.group_directory.get(name);
    let Some(theirs) = groups.subscription_group_table.get(name).filter(|_| own.is_some() || pending.creates) else {
        return Ok(());
    };
    let attributes = attributes::changes(own.as_ref().map(|own| &own.config().attributes), &theirs.attributes);
    update_groups(node, tables, vec![SubscriptionGroupConfig { attributes, ..theirs.clone() }]).await?;

    let forbidden = groups.forbidden_table.get(name).into_iter().flatten();
    let forbidden: BTreeSet<_> =
        forbidden.filter(|(_, bits)| **bits & permission::READ != 0).map(|(topic, _)| topic).collect();
    let own_topics = own.iter().flat_map(|own| own.forbidden().keys());
    for topic in own_topics.chain(forbidden.iter().copied()).cloned().collect::<BTreeSet<_>>() {
        set_readable(node, tables, (name, &topic), Some(!forbidden.contains(&topic))).await?;
    }
    for (topic, of_groups) in &modes.by_topic {
        if let Some(set) = of_groups.get(name).filter(|_| tables.topic_directory.get(topic).is_some()) {
            set_mode(node, tables, (topic, name), Mode { request: set.mode, shared_with: set.pop_share_queue_num })
                .await?;
        }
    }
    Ok(())
}

async fn copy_users(Parts { node, replication, .. }: &Parts, row: Row, theirs: Table) -> Result<()> {
    anyhow::ensure!(!theirs.is_provisional, "it has no users yet");
    let copy = move |own: &mut Table| {
        match row {
            Row::User(name) => own.copy_user(&name, &theirs),
            _ => own.users = theirs.users,
        }
        Ok(())
    };
    Ok(change_users(node, replication, copy).await.map(drop)?)
}
