//! Applies the changes that this replica group has missed, and reports them to the controllers (INV-CL-1).

use anyhow::{anyhow, Context, Result};

use super::survey::{self, body_at, master_of, table_at};
use super::Parts;
use crate::access::Table;
use crate::actors::broker::slave_sync::users::fetch_from;
use crate::actors::state::Node;
use crate::broker::modes::Mode;
use crate::broker::neighbours::catch_up::{
    can_copy_from, group_update, read_permissions, topic_update, CatchUp, Steps,
};
use crate::env::Canary;
use crate::ops::access::change_users;
use crate::ops::admin::changes::{delete_groups, delete_topics, save_topics, set_readable, update_groups};
use crate::ops::assignment::set_mode;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{SubscriptionGroupWrapper, TopicConfig, TopicConfigSerializeWrapper};
use crate::proto::marks::{Edit, PendingChange, Row};
use crate::proto::remoting::request;

/// The pending changes of this broker's replica group.
fn pending_changes(node: &Node) -> Vec<PendingChange> {
    node.member().and_then(|member| member.group()).map(|group| group.marks.clone()).unwrap_or_default()
}

/// Takes the next step of each pending change. A step that fails does not hold up the others.
pub(super) async fn round(rules: &mut CatchUp, parts: &Parts) -> Result<()> {
    let Steps { deletions, copies } = rules.on_round(pending_changes(&parts.node));
    let mut outcome = Ok(());
    for pending in &deletions {
        outcome = outcome.and(record(rules, pending, delete(parts, pending).await));
    }
    if !copies.is_empty() {
        outcome = outcome.and(copy_all(rules, parts, copies).await);
    }
    if let Some(member) = parts.node.member().filter(|_| !rules.done().is_empty()) {
        member.report_served(rules.done().to_vec()).await.map_err(|why| anyhow!(why))?;
    }
    outcome
}

/// Tries one holder after the other, until all rows in `open` are copied.
async fn copy_all(rules: &mut CatchUp, parts: &Parts, mut open: Vec<PendingChange>) -> Result<()> {
    let mut last_error = None;
    for (name, listed) in &survey::others(parts).await? {
        let mut source = Source::default();
        for pending in open.iter().filter(|pending| can_copy_from(pending, name, listed)) {
            let copied = async { source.copy(parts, master_of(listed)?, pending).await }.await;
            if let Err(error) = record(rules, pending, copied.with_context(|| format!("from {name}"))) {
                last_error = Some(error);
                if source.has_failed {
                    break;
                }
            }
        }
        open.retain(|pending| !rules.is_done(pending));
    }
    match open.first() {
        Some(pending) => Err(last_error.unwrap_or_else(|| anyhow!("no replica group that runs has {}", pending.row))),
        None => Ok(()),
    }
}

/// Records a step as done if it has succeeded.
fn record(rules: &mut CatchUp, pending: &PendingChange, outcome: Result<()>) -> Result<()> {
    outcome.with_context(|| format!("the missed change of {}", pending.row))?;
    crate::sometimes!("a replica group caught up on a change");
    tracing::info!("caught up on a change of {}", pending.row);
    rules.on_done(pending);
    Ok(())
}

async fn delete(Parts { node, tables, .. }: &Parts, pending: &PendingChange) -> Result<()> {
    match &pending.row {
        Row::Topic(topic) if tables.topics().is_system(topic) => {}
        Row::Topic(topic) => {
            // The `FailoverAgent` hides the topic when it sees the pending change. Until then a send could create it again.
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
    /// A table could not be read, so this holder gets no further request in this round.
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

async fn copy_topic(
    Parts { node, log, tables, .. }: &Parts,
    pending: &PendingChange,
    theirs: &TopicConfig,
) -> Result<()> {
    let name = &theirs.topic_name;
    let own = tables.topics().get(name).map(|topic| topic.config().clone());
    let has_messages = |id: i32| log.queue(name, id).is_some_and(|queue| log.store.oldest(&queue) < queue.max());
    let update = topic_update(pending, own.as_ref(), theirs, &node.settings().config.broker_name, has_messages);
    // The table is saved even without an update: an earlier attempt may have changed it and failed to save it.
    Ok(save_topics(node, tables, None, Vec::from_iter(update)).await?)
}

async fn copy_group(
    Parts { node, tables, .. }: &Parts,
    pending: &PendingChange,
    name: &str,
    groups: &SubscriptionGroupWrapper,
    modes: &RequestModes,
) -> Result<()> {
    let own = tables.group_directory.get(name);
    let Some(theirs) = groups.subscription_group_table.get(name) else { return Ok(()) };
    let Some(update) = group_update(pending, own.as_ref().map(|own| own.config()), theirs) else { return Ok(()) };
    update_groups(node, tables, vec![update]).await?;

    let permissions = read_permissions(own.as_ref().map(|own| own.forbidden()), groups.forbidden_table.get(name));
    for (topic, is_readable) in permissions {
        set_readable(node, tables, (name, &topic), Some(is_readable)).await?;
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
