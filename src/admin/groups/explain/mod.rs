//! Why a group is behind: the cause, its evidence, and the next step.

mod causes;
#[cfg(test)]
mod tests;

use std::time::Duration;

use anyhow::Result;
use clap::Args;

use self::causes::Case;
use super::is_known;
use crate::admin::text::seconds;
use crate::admin::{record, Cluster};
use crate::client::Error;

#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// Consumer group
    pub group: String,
    /// A queue is behind once a message has waited so long, and stuck once it has not moved for so long
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = seconds)]
    pub patience: Duration,
}

record! {
    Explanation, "";
    group: String, "group";
    /// `ok` without findings, `unknown` if all of them are; otherwise `trouble`.
    state: &'static str, "state";
    summary: String, "summary";
    lag: i64, "lag";
    /// The age of the oldest waiting message.
    behind_ms: Option<i64>, "";
    /// The most important first.
    findings: Vec<Finding>, "findings";
}

record! {
    /// One cause. It names a member and a message where one of them is at fault.
    #[derive(Default)]
    Finding, "none";
    /// `missingRight`, `switchedOff`, `bucketFails`, `noMember`, `subscriptions`, `orderedQueue`, `stuckMember`, `unownedQueues`, `hotQueue`,
    /// `idleMembers`, `slowConsumers`, `deletedUnread`, `retries` or `unknown`.
    cause: &'static str, "CAUSE";
    what: String, "WHAT";
    evidence: Vec<String>, "EVIDENCE";
    next: String, "NEXT";
    client: Option<String>, "";
    topic: Option<String>, "";
    /// `BROKER/NUMBER`.
    queue: Option<String>, "";
    offset: Option<i64>, "";
}

pub async fn explain(cluster: Cluster, ExplainArgs { group, patience }: ExplainArgs) -> Result<Explanation> {
    let mut reports = Vec::new();
    let mut silent = Vec::new();
    let brokers = cluster.admin.brokers().await?;
    for (broker, answer) in cluster.ask(&brokers, |broker| cluster.admin.group_report(broker, &group, None)).await {
        match answer {
            Ok(report) => reports.push((broker, report)),
            Err(refusal @ Error::Refused { .. }) => return Err(refusal.into()),
            Err(_) => silent.push(broker),
        }
    }
    // A slave knows the offsets, but neither members nor owners.
    let without_master = std::mem::take(&mut cluster.admin.missed_masters().read_from_slave);
    reports.retain(|(broker, _)| !without_master.contains(broker));
    silent.extend(without_master.into_iter().chain(cluster.admin.lost_brokers().await));
    if silent.is_empty() && !reports.iter().any(|(_, report)| is_known(report) || report.refusal.is_some()) {
        return Err(cluster.no_group(&group).await.into());
    }
    super::unread::add_parts(&cluster, &brokers, &group, &mut reports).await?;
    let command = |command: &str| cluster.command(command);
    Ok(Case {
        group: &group,
        reports: &reports,
        silent: &silent,
        patience_ms: patience.as_millis() as i64,
        command: &command,
    }
    .explain())
}
