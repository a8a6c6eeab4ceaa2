//! Fills a new master with what another broker has.

use anyhow::Result;
use clap::Args;

use super::copy::{copy, missing};
use super::rules::named;
use super::side::Side;
use crate::admin::definition::change::Change;
use crate::admin::definition::inventory::{is_applications, users_of, Inventory};
use crate::admin::definition::{keep_backlogs, summary, Difference, Secrets};
use crate::admin::topics::order::is_ordered;
use crate::admin::{note, Cluster, Failure, Plan};

#[derive(Debug, Args)]
pub struct InitArgs {
    /// Name of the new broker
    broker: String,
    /// Name of the broker to copy from
    #[arg(long, value_name = "BROKER")]
    from: String,
    /// Copy no users
    #[arg(long)]
    without_users: bool,
    /// Copy only users, as `metaq broker replace` needs
    #[arg(long, conflicts_with = "without_users")]
    only_users: bool,
}

/// Its result is the plan that was carried out.
pub async fn init(
    cluster: Cluster,
    args: InitArgs,
    mut secrets: Secrets,
) -> Result<Plan<Vec<Difference>, Vec<Difference>>> {
    if args.broker == args.from {
        return Err(Failure::usage("`--from` has to name another broker").into());
    }
    let old = Side::of(&cluster, &args.from).await?;
    let mut new = Side::of(&cluster, &args.broker).await?;
    if old.broker.cluster != new.broker.cluster && !args.without_users {
        let failure = Failure::refused(format!(
            "{} and {} are in different clusters, so secrets are not copied",
            args.from, args.broker
        ));
        return Err(failure.hint("add `--without-users`").into());
    }
    let mut wants = if args.only_users { Inventory::default() } else { old.has.clone() };
    wants.topics.retain(|topic, _| is_applications(topic));
    if !args.without_users {
        (wants.users, new.has.users) = (users_of(&cluster, &old.broker).await?, users_of(&cluster, &new.broker).await?);
    }
    keep_backlogs(&cluster, &args.broker, &new.has, &mut wants).await?;
    let change = Change::of(&args.broker, &new.has, &wants).checked()?;
    if change.rows.is_empty() {
        note!(cluster, "nothing to change: {} has all of {}", args.broker, args.from);
        return Ok(Plan::without_change(async { Ok(Vec::new()) }));
    }
    let mut added = missing(&wants, &new.has);
    let pins = cluster.admin.every_fixed_queues().await?;
    let ordered = added.topics.values().filter(|topic| is_ordered(topic)).map(|topic| &topic.topic_name);
    let (pinned, free): (Vec<_>, Vec<_>) = ordered.partition(|topic| pins.contains_key(*topic));
    if !free.is_empty() {
        note!(
            cluster,
            "warning: more queues move the keys of ordered topics, whose messages can overtake once: {}",
            named(free)
        );
    }
    if !pinned.is_empty() {
        note!(
            cluster,
            "note: the pinned queues of these topics stay as they are, without {}: {}",
            args.broker,
            named(pinned)
        );
    }
    let what = format!("{} on {}", summary(&change.rows), args.broker);
    Ok(Plan::new(what.clone(), change.rows.clone(), async move {
        secrets.put_users(&cluster, (&new.broker, &new.master), &change.users).await?;
        if !args.only_users {
            added.groups = wants.groups.clone();
            copy(&cluster, &old, &mut new, added).await?;
            cluster.admin.put_topics_on(&new.master, &Change::of(&args.broker, &new.has, &wants).topics).await?;
        }
        cluster.closing_note(format!("done: {what}"));
        Ok(change.rows)
    }))
}
