//! `metaq group delete --idle`: deletes the consumer groups that no master has seen for some time.

use std::collections::BTreeMap;

use anyhow::Result;
use futures::{StreamExt, TryStreamExt, stream};

use super::own_topics;
use super::remove::{self, DeletionScope};
use super::retries::{Retries, despite};
use super::undo::label_requests;
use crate::admin::record::record;
use crate::admin::text::{count, duration_of, span};
use crate::admin::{Cluster, Extent, Failure, Plan, dead_letters, note, topics};
use crate::client::{Error, IN_FLIGHT};
use crate::proto::body::reports::GroupSummary;
use crate::proto::message::system::is_system_group;
use crate::proto::remoting::requests::NameRange;

/// The number of groups deleted in one batch. Their idle times are checked again before each batch.
const BATCH: usize = 200;
const ROUTES_IN_FLIGHT: usize = 16;

#[derive(Clone, Debug)]
pub struct DeleteIdle {
    pub idle_ms: i64,
    pub scope: DeletionScope,
}

record! {
    IdleGroup, "no group has been idle for so long";
    group: String, "GROUP";
    idle_ms: i64, "";
    idle: String, "IDLE";
    topics: Vec<String>, "TOPICS";
    lag: i64, "LAG";
}

/// Parses an idle time into ms. A bare number is refused, since 30 could mean seconds or days.
pub fn idle_time(text: &str) -> Result<i64, String> {
    let ms = duration_of(text).filter(|ms| *ms > 0 && text.trim().parse::<f64>().is_err() && !text.contains('-'));
    ms.ok_or_else(|| format!("`{text}` is not a duration with a unit; write `12h` or `30d`"))
}

/// Lists the groups that have been idle for `for_ms`, and are not paused. Fails unless every replica group has a master that reports idle
/// times.
async fn idle_groups(cluster: &Cluster, for_ms: i64, names: &NameRange<'_>) -> Result<Vec<IdleGroup>> {
    let brokers = cluster.every_group_despite_partial().await?;
    let answers =
        cluster.ask_masters(&brokers, async |master| cluster.admin.group_summaries_in(master, names).await).await?;
    cluster.hint_if_partial(answers.iter().any(|(_, answer)| answer.is_partial), "groups");
    let mut groups = BTreeMap::<String, Vec<GroupSummary>>::new();
    for (broker, answer) in answers {
        for summary in answer.rows.into_iter().filter(|it| !is_system_group(&it.group)) {
            if summary.idle_ms.is_none() {
                let failure = Failure::refused(format!("{broker} does not tell when its groups were last used"));
                return Err(failure.hint("that needs a master of metaq; nothing more was deleted").into());
            }
            groups.entry(summary.group.clone()).or_default().push(summary);
        }
    }
    let row = |(group, parts): (String, Vec<GroupSummary>)| {
        let idle_ms = parts.iter().filter_map(|part| part.idle_ms).min().filter(|ms| *ms >= for_ms)?;
        if parts.iter().any(|part| part.is_paused) {
            note!(cluster, "note: group {group} was passed over: it is paused");
            return None;
        }
        let topics = own_topics(&group, parts.iter().flat_map(|part| &part.topics));
        Some(IdleGroup { group, idle_ms, idle: span(idle_ms), topics, lag: parts.iter().map(|part| part.lag).sum() })
    };
    Ok(groups.into_iter().filter_map(row).collect())
}

/// The groups' retries that their lag does not include yet.
async fn delayed_retries(cluster: &Cluster, groups: &[String]) -> Result<i64> {
    let brokers = cluster.every_group_despite_partial().await?;
    let asked = Vec::from_iter(groups.iter().map(|group| Retries::at(cluster, &brokers, group)));
    let all: Vec<_> = stream::iter(asked).buffered(IN_FLIGHT).collect().await;
    Ok(all.iter().map(|retries| retries.delayed).sum())
}

/// The group's retry and dead-letter topics that exist.
async fn routed_topics(cluster: &Cluster, group: &str) -> Result<Vec<String>> {
    let mut routed = Vec::new();
    for topic in remove::own_topics(group) {
        match cluster.admin.route(&topic).await {
            Ok(_) => routed.push(topic),
            Err(Error::NoRoute { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(routed)
}

/// Deletes those of the sorted `groups` that are still idle, and returns their number. The groups are deleted after
/// their topics, so that a repeat of an interrupted command still finds them.
async fn delete_batch(cluster: &Cluster, groups: &[String], args: &DeleteIdle) -> Result<usize> {
    let routed = async |group: &String| anyhow::Ok((group.clone(), routed_topics(cluster, group).await?));
    let routed = if args.scope.with_topics { Vec::from_iter(groups.iter().map(routed)) } else { Vec::new() };
    let mut routed: BTreeMap<_, _> = stream::iter(routed).buffered(ROUTES_IN_FLIGHT).try_collect().await?;

    let names = NameRange { first: groups.first().map(Into::into), last: groups.last().map(Into::into) };
    let still_idle = idle_groups(cluster, args.idle_ms, &names).await?;
    let is_idle = |group: &String| still_idle.binary_search_by(|it| it.group.cmp(group)).is_ok();
    let (idle, spared): (Vec<_>, Vec<_>) = groups.iter().cloned().partition(is_idle);
    for group in spared {
        note!(cluster, "note: group {group} was passed over: it has been used or deleted meanwhile");
    }
    let own_topics = Vec::from_iter(idle.iter().filter_map(|group| routed.remove(group)).flatten());
    if !own_topics.is_empty() {
        topics::delete::delete_everywhere(cluster, &own_topics, false).await?;
    }
    if !idle.is_empty() {
        remove::delete_everywhere(cluster, &idle, !args.scope.keep_offsets).await?;
    }
    Ok(idle.len())
}

pub async fn delete(mut cluster: Cluster, args: DeleteIdle) -> Result<Plan<Vec<IdleGroup>>> {
    let DeleteIdle { idle_ms, scope: DeletionScope { keep_offsets, with_topics } } = args;
    label_requests(&mut cluster, &args);
    let planned = idle_groups(&cluster, idle_ms, &NameRange::ALL).await?;
    let idle = span(idle_ms);
    if planned.is_empty() {
        note!(cluster, "nothing was deleted: no group has been idle for {idle}");
        return Ok(Plan::without_change(async { Ok(()) }));
    }
    let names = Vec::from_iter(planned.iter().map(|it| it.group.clone()));
    let offsets = if keep_offsets { "" } else { ", with the offsets" };
    let also = if with_topics { ", with the retry and dead-letter topics" } else { "" };
    let groups = count(names.len() as i64, "group");
    let retries = delayed_retries(&cluster, &names).await?;
    let mut extent = Extent::of(&names);
    extent.count("waiting retries", retries);
    let mut letters = 0;
    for group in names.iter().filter(|_| with_topics && cluster.shows_plan()) {
        letters += dead_letters::count_open(&cluster, group).await?;
    }
    extent.count("dead letters", letters);
    let letters =
        if letters > 0 { format!("; they have {}", count(letters, "open dead letter")) } else { String::new() };
    let retries = despite(retries);
    let what = format!(
        "delete {groups} idle for {idle} or longer{offsets}{also}{}{}{retries}{letters}",
        cluster.place(),
        cluster.context()
    );
    Ok(Plan::within(extent, what, planned, async move {
        let mut deleted = 0;
        for batch in names.chunks(BATCH) {
            deleted += delete_batch(&cluster, batch, &args).await? as i64;
        }
        note!(cluster, "deleted {}{}", count(deleted, "group"), cluster.place());
        Ok(())
    }))
}
