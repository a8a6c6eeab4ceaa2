//! `metaq cluster changes`: lists the recorded administrative changes, and who made each.

use std::collections::BTreeSet;

use anyhow::Result;
use clap::Args;

use super::record::Pairs;
use super::text::When;
use super::{record, Cluster};
use crate::env::Millis;
use crate::proto::body::changes::{ChangeQuery, RecordedChange, Values, GROUP, OFFSETS, SETTINGS, TOPIC, USER};

/// Fields that a row shows.
const SHOWN_MAX: usize = 4;

#[derive(Debug, Args)]
pub struct ChangesArgs {
    /// Only the changes of this topic, group or user
    name: Option<String>,
    /// Only this kind
    #[arg(long, value_parser = [TOPIC, GROUP, OFFSETS, USER, SETTINGS])]
    kind: Option<String>,
    /// Only those that this user has made
    #[arg(long, value_name = "USER")]
    by: Option<String>,
    /// Only from this time on: `5m` (ago), `12:30`, `2026-11-30 12:30`
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    since: Option<When>,
    /// So many of the newest
    #[arg(long, value_name = "N", default_value_t = 100)]
    last: usize,
}

record! {
    /// What one request has done to one row at one replica group.
    Change, "no changes are recorded";
    time: Millis, "TIME";
    broker: String, "BROKER";
    /// Null without access control.
    user: Option<String>, "USER";
    address: String, "FROM";
    request: String, "";
    /// `topic`, `group`, `offsets`, `user` or `settings`. A user's row has its rights.
    kind: String, "KIND";
    /// Of offsets, the group.
    name: String, "";
    topic: Option<String>, "";
    /// For eyes: the name, and the topic of offsets.
    subject: String, "NAME";
    /// For eyes.
    what: String, "CHANGE";
    /// Why the request did not succeed.
    error: Option<String>, "";
    /// The fields that differ; of offsets, the queues.
    old: Pairs, "";
    new: Pairs, "";
}

/// Oldest first.
pub async fn list(cluster: Cluster, args: ChangesArgs) -> Result<Vec<Change>> {
    let since = args.since.map(|since| cluster.start_time(since)).transpose()?;
    let query =
        ChangeQuery { kind: args.kind, name: args.name, user: args.by, since, limit: args.last.saturating_add(1) };
    let brokers = cluster.admin.brokers().await?;
    let lists = cluster.ask_each(&brokers, |broker| cluster.admin.changes(broker, &query)).await?;
    cluster.hint_if_partial(lists.iter().any(|(_, list)| list.is_partial), "changes");
    let mut rows = Vec::new();
    for (broker, list) in lists {
        rows.extend(list.changes.into_iter().map(|change| row(&broker, change)));
    }
    rows.sort_by_key(|row| row.time);
    if rows.len() > args.last {
        cluster.closing_note("hint: there are older changes; raise `--last`".to_owned());
    }
    Ok(rows.split_off(rows.len().saturating_sub(args.last)))
}

fn row(broker: &str, change: RecordedChange) -> Change {
    let what = match (&change.error, summary(&change)) {
        (None, None) => "nothing".to_owned(),
        (None, Some(summary)) => summary,
        (Some(error), None) => format!("failed: {error}"),
        (Some(error), Some(summary)) => format!("{summary}; failed: {error}"),
    };
    let RecordedChange { time, user, address, request, kind, name, topic, error, old, new, .. } = change;
    let subject = topic.as_ref().map_or(name.clone(), |topic| format!("{name} in {topic}"));
    let [old, new] = [old, new].map(|values| Pairs(values.into_iter().collect()));
    Change {
        time,
        broker: broker.to_owned(),
        user,
        address,
        request,
        kind,
        name,
        topic,
        subject,
        what,
        error,
        old,
        new,
    }
}

/// `None` if nothing has changed.
fn summary(RecordedChange { kind, old, new, lacks_values, .. }: &RecordedChange) -> Option<String> {
    // Each row of these kinds has one such field.
    let exists =
        |values: &Values| ["topicSysFlag", "groupSysFlag", "userType"].iter().any(|key| values.contains_key(*key));
    let keys = BTreeSet::from_iter(old.keys().chain(new.keys()));
    let prefix = if kind == OFFSETS { "queue " } else { "" };
    let one = |key: &&String| {
        let [old, new] = [old, new].map(|values| values.get(*key).map_or("none", String::as_str));
        if *key == "secret" {
            "a new secret".to_owned()
        } else {
            format!("{prefix}{key}: {old} -> {new}")
        }
    };
    let more = (keys.len() > SHOWN_MAX).then(|| format!("and {} more", keys.len() - SHOWN_MAX));
    match (exists(old), exists(new)) {
        _ if *lacks_values => Some("too much to record".to_owned()),
        (false, true) => Some("created".to_owned()),
        (true, false) => Some("deleted".to_owned()),
        _ if keys.is_empty() => None,
        _ => Some(Vec::from_iter(keys.iter().take(SHOWN_MAX).map(one).chain(more)).join(", ")),
    }
}
