//! `metaq group reset`: having a group consume again, or skip.

use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use super::settings;
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::{tell, words};
use crate::cli::fail::Failure;
use crate::cli::show::{confirmed, count, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::cli::tail::{ends, named, From, Place};
use crate::client::ResetTo;

/// Reset a group's consumer offsets in a topic, to replay or skip messages
///
/// Running consumers continue from the new offsets immediately.
///
///   metaq group reset billing Orders --to begin --dry-run
///   metaq group reset billing Orders --to 2h --yes
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct ResetArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Consumer group
    pub group: String,
    /// Topic name
    pub topic: String,
    /// Target position: `begin`, `end`, an offset, or a time: `5m` (ago), `12:30`, `2026-11-30 12:30`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true)]
    pub to: From,
    /// Only this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE")]
    pub queue: Option<String>,
    /// Never skip messages: leave a queue unchanged if the target is ahead of the consumer offset
    #[arg(long)]
    pub rewind_only: bool,
    #[command(flatten)]
    pub confirm: ConfirmArgs,
    #[command(flatten)]
    pub list: ListArgs,
}

/// `metaq group reset`
pub async fn reset(cluster: Cluster, args: ResetArgs) -> Result<ExitCode> {
    settings(&cluster, &args.group).await?;
    cluster.route(&args.topic).await?;
    let mut queues = cluster.admin.queues(&args.topic).await?;
    if let Some(wanted) = &args.queue {
        queues = named(&cluster, &args.topic, queues, wanted)?;
    }
    let wholes = ends(&cluster, queues).await?;
    let place = args.to.start(&cluster, &wholes)?;
    let of_topic = match place {
        _ if args.queue.is_some() || args.rewind_only => None,
        Place::Begin => Some(ResetTo::Begin),
        Place::End => Some(ResetTo::End),
        Place::Time(time) => Some(ResetTo::Time(time)),
        Place::Offset(_) => None,
    };
    if wholes.is_empty() && of_topic.is_none() {
        let failure = Failure::refused(format!("topic `{}` has no readable queue", args.topic));
        return Err(failure.hint(cluster.command(&words!("topic show {}", args.topic)) + " shows why").into());
    }
    let columns = [
        ("broker", "BROKER"),
        ("queue", "QUEUE"),
        ("begin", "BEGIN"),
        ("end", "END"),
        ("now", "CURRENT"),
        ("then", "NEW"),
        ("again", "REWIND"),
    ];
    let mut changes = Listing::new(&columns, "nothing");
    let (mut targets, mut repeated, mut skipped) = (Vec::new(), 0, 0);
    for whole in wholes {
        let then = place.offset_in(&cluster, &whole).await?;
        let now = cluster.admin.committed(&args.group, &whole.queue).await?;
        if args.rewind_only && now.is_none_or(|now| then >= now) {
            continue;
        }
        // Messages that have expired are neither repeated nor skipped.
        let again = now.map_or(0, |now| now.clamp(whole.from, whole.to) - then);
        (repeated, skipped) = (repeated + again.max(0), skipped + (-again).max(0));
        changes.push(vec![
            Cell::text(&whole.queue.broker_name),
            Cell::Number(i64::from(whole.queue.queue_id)),
            Cell::Number(whole.from),
            Cell::Number(whole.to),
            now.map_or(Cell::None, Cell::Number),
            Cell::Number(then),
            Cell::Number(again),
        ]);
        targets.push((whole.queue, then));
    }
    if args.rewind_only && targets.is_empty() {
        tell!("nothing was changed: group {} is not past that position in any queue", args.group);
        cluster.screen.list(&changes, &args.list)?;
        return Ok(ExitCode::SUCCESS);
    }
    let (group, topic, to) =
        (&args.group, format!("topic {}{}", args.topic, cluster.place()), place.described(&cluster));
    let (again, skip) = (count(repeated, "message"), count(skipped, "message"));
    let what = match (repeated, skipped) {
        (0, 0) => format!("reset group {group} in {topic} to {to}"),
        (_, 0) => format!("make group {group} replay {again} of {topic}, from {to}"),
        (0, _) => format!("make group {group} skip {skip} of {topic}, up to {to}"),
        _ => format!("make group {group} replay {again} of {topic} and skip {skip}, to resume at {to}"),
    };
    let plan = Plan { what, changes };
    if !confirmed(&cluster.screen, &plan, args.confirm, &args.list)? {
        return Ok(ExitCode::SUCCESS);
    }
    match of_topic {
        Some(to) => drop(cluster.admin.reset(&args.group, &args.topic, to).await?),
        None => {
            // No queue is moved if a broker of another one has no master.
            for broker in targets.iter().map(|(queue, _)| &queue.broker_name).collect::<BTreeSet<_>>() {
                cluster.admin.all_masters_of(&args.topic, Some(broker)).await?;
            }
            for (queue, then) in &targets {
                cluster.admin.reset_queue(&args.group, queue, *then).await?;
            }
        }
    }
    // Who was asked has seen it.
    if args.confirm.yes {
        cluster.screen.list(&plan.changes, &args.list)?;
    }
    tell!("group {group} was reset in {topic} to {to}");
    cluster.hint("see its lag with", &words!("group lag {}", args.group));
    Ok(ExitCode::SUCCESS)
}
