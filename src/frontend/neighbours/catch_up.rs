//! Applies the changes that this replica group has missed, and reports them to the controllers (INV-CL-1).

use std::collections::{BTreeSet, VecDeque};

use anyhow::{Context, Result, anyhow};

use super::Parts;
use super::survey::{self, master_of, table_at};
use crate::access::Table;
use crate::actors::broker::slave_sync::users::fetch_from;
use crate::actors::state::Node;
use crate::broker::modes::Mode;
use crate::broker::neighbours::catch_up::{
    CatchUp, Steps, can_copy_from, group_update, read_permissions, topic_update,
};
use crate::env::Canary;
use crate::ops::access::change_users;
use crate::ops::admin::changes::{copy_group_settings, delete_groups, delete_topics, save_topics, set_readable};
use crate::ops::assignment::set_mode;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{SubscriptionGroupWrapper, TopicConfig, TopicConfigSerializeWrapper};
use crate::proto::marks::{Edit, PENDING_CHANGES_MAX, PendingChange, Row};
use crate::proto::remoting::request;

/// The result of one step of a pending change: its deletion, or its copy.
enum Progress<'a> {
    Deleted,
    /// Copied from the replica group of this name.
    Copied(&'a str),
    /// The missed change does not concern this replica group, or the source no longer has the topic or consumer group.
    NothingToDo,
    /// A consumer group is copied, except for its mode for a topic that is not here yet.
    AwaitsTopic,
}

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
    if let Some(member) = parts.node.member() {
        for steps in rules.done().chunks(PENDING_CHANGES_MAX) {
            member.report_served(steps.to_vec()).await.map_err(|why| anyhow!(why))?;
        }
    }
    outcome
}

/// Copies the topics, consumer groups and users in `remaining`. Tries their holders, the replica groups that have the
/// change, one after the other until all are copied.
async fn copy_all(rules: &mut CatchUp, parts: &Parts, mut remaining: Vec<PendingChange>) -> Result<()> {
    let mut last_error = None;
    let mut awaiting_topics = BTreeSet::new();
    for (name, listed) in &survey::others(parts).await? {
        let mut source = Source { name, ..Source::default() };
        let mut queue = VecDeque::from_iter(remaining.iter().filter(|pending| can_copy_from(pending, name, listed)));
        while let Some(pending) = queue.pop_front() {
            let copied = async { source.copy(rules, parts, master_of(listed)?, pending).await }.await;
            if matches!(copied, Ok(Progress::AwaitsTopic)) && awaiting_topics.insert(pending.row.clone()) {
                queue.push_back(pending);
            }
            if let Err(error) = record(rules, pending, copied.with_context(|| format!("from {name}"))) {
                last_error = Some(error);
                if source.has_failed {
                    break;
                }
            }
        }
        remaining.retain(|pending| !rules.is_done(pending));
    }
    let without_holder = remaining.iter().find(|pending| !awaiting_topics.contains(&pending.row));
    match (last_error, without_holder) {
        (Some(error), _) if !remaining.is_empty() => Err(error),
        (_, Some(pending)) => Err(anyhow!("no replica group that runs has {}", pending.row)),
        _ => Ok(()),
    }
}

/// Records a step as done if it has succeeded.
fn record(rules: &mut CatchUp, pending: &PendingChange, outcome: Result<Progress<'_>>) -> Result<()> {
    let row = &pending.row;
    match outcome.with_context(|| format!("the missed change of {row}"))? {
        Progress::Deleted => tracing::info!("caught up on the deletion of {row}"),
        Progress::Copied(source) => tracing::info!("caught up on a change of {row} from {}", source.escape_debug()),
        Progress::NothingToDo => tracing::debug!("the missed change of {row} changes nothing here"),
        Progress::AwaitsTopic => return Ok(()),
    }
    crate::sometimes!("a replica group caught up on a change");
    rules.on_done(pending);
    Ok(())
}

async fn delete(Parts { node, tables, .. }: &Parts, pending: &PendingChange) -> Result<Progress<'static>> {
    match &pending.row {
        Row::Topic(topic) if tables.topics().is_system(topic) => return Ok(Progress::NothingToDo),
        Row::Topic(topic) => {
            // The `FailoverAgent` hides the topic when it sees the pending change. Until then a send could create it again.
            anyhow::ensure!(tables.topics().awaits_deletion(topic), "the topic is not hidden yet");
            let was_here = tables.topics().get(topic).is_some();
            // Also for a missing topic: an earlier attempt may have failed to save its deletion.
            delete_topics(node, tables, &[topic]).await?;
            if !was_here {
                return Ok(Progress::NothingToDo);
            }
        }
        Row::Group(group) => delete_groups(node, tables, &[group], pending.deletion == Some(Edit::Delete)).await?,
        Row::User(_) | Row::AllUsers => return Ok(Progress::NothingToDo),
    }
    crate::sometimes!("a replica group caught up on a deleted topic or consumer group");
    Ok(Progress::Deleted)
}

/// The tables of one replica group that changes are copied from. Each is read when it is first needed.
#[derive(Default)]
struct Source<'a> {
    name: &'a str,
    topics: Option<TopicConfigSerializeWrapper>,
    groups: Option<(SubscriptionGroupWrapper, RequestModes)>,
    users: Option<Table>,
    /// A table could not be read, so this replica group gets no further request in this round.
    has_failed: bool,
}

impl<'a> Source<'a> {
    async fn copy(
        &mut self,
        rules: &CatchUp,
        parts: &Parts,
        master: &str,
        pending: &PendingChange,
    ) -> Result<Progress<'a>> {
        self.read(&parts.node, master, &pending.row).await.inspect_err(|_| self.has_failed = true)?;
        match (&pending.row, &self.topics, &self.groups, &self.users) {
            (Row::Topic(name), Some(topics), ..) => match topics.topic_config_table.get(name) {
                Some(theirs) if !parts.node.env.canary(Canary::MarkNotCopied) => {
                    copy_topic(parts, pending, self.name, theirs).await
                }
                _ => Ok(Progress::NothingToDo),
            },
            (Row::Group(name), _, Some(theirs), _) => copy_group(rules, parts, pending, name, self.name, theirs).await,
            (row, .., Some(users)) => {
                copy_users(parts, row.clone(), users.clone()).await?;
                Ok(Progress::Copied(self.name))
            }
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
                self.groups = Some((groups, table_at(node, master, request::GET_ALL_MESSAGE_REQUEST_MODE).await?));
            }
            Row::User(_) | Row::AllUsers if self.users.is_none() => self.users = Some(fetch_from(node, master).await?),
            _ => {}
        }
        Ok(())
    }
}

async fn copy_topic<'a>(
    Parts { node, log, tables, .. }: &Parts,
    pending: &PendingChange,
    source: &'a str,
    theirs: &TopicConfig,
) -> Result<Progress<'a>> {
    let name = &theirs.topic_name;
    let own = tables.topics().get(name).map(|topic| topic.config().clone());
    let has_messages = |id: i32| log.queue(name, id).is_some_and(|queue| log.store.oldest(&queue) < queue.max());
    let update = topic_update(pending, own.as_ref(), theirs, &node.settings().config.broker_name, has_messages);
    let progress = if update.is_some() { Progress::Copied(source) } else { Progress::NothingToDo };
    // The table is saved even without an update: an earlier attempt may have changed it and failed to save it.
    save_topics(node, log, tables, None, Vec::from_iter(update)).await?;
    Ok(progress)
}

async fn copy_group<'a>(
    rules: &CatchUp,
    Parts { node, tables, .. }: &Parts,
    pending: &PendingChange,
    name: &str,
    source: &'a str,
    (groups, modes): &(SubscriptionGroupWrapper, RequestModes),
) -> Result<Progress<'a>> {
    let own = tables.group_directory.get(name);
    let Some(theirs) = groups.subscription_group_table.get(name) else { return Ok(Progress::NothingToDo) };
    let Some(update) = group_update(pending, own.as_ref().map(|own| own.config()), theirs) else {
        return Ok(Progress::NothingToDo);
    };
    copy_group_settings(node, tables, update).await?;

    let permissions = read_permissions(own.as_ref().map(|own| own.forbidden()), groups.forbidden_table.get(name));
    for (topic, is_readable) in permissions {
        set_readable(node, tables, (name, &topic), Some(is_readable)).await?;
    }

    let mut progress = Progress::Copied(source);
    for (topic, of_groups) in &modes.by_topic {
        let Some(set) = of_groups.get(name) else { continue };
        if rules.awaits_topic(topic) {
            progress = Progress::AwaitsTopic;
        } else if tables.topic_directory.get(topic).is_some() {
            set_mode(node, tables, (topic, name), Mode { request: set.mode, shared_with: set.pop_share_queue_num })
                .await?;
        }
    }
    Ok(progress)
}

async fn copy_users(Parts { node, replication, .. }: &Parts, row: Row, theirs: Table) -> Result<()> {
    anyhow::ensure!(!theirs.is_provisional, "it has no users yet");
    let copy = move |own: &mut Table| {
        crate::sometimes!(
            matches!(&row, Row::User(name) if own.users.contains_key(name) && !theirs.users.contains_key(name)),
            "a replica group caught up on the deletion of a user"
        );
        match row {
            Row::User(name) => own.copy_user(&name, &theirs),
            _ => own.users = theirs.users,
        }
        Ok(())
    };
    Ok(change_users(node, replication, copy).await.map(drop)?)
}
