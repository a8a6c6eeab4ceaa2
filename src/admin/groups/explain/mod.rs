//! `metaq group explain`: diagnoses why a consumer group lags or receives nothing, with evidence and a remedy.
//!
//! This file queries brokers and members. The submodules evaluate a [`Case`], and do no I/O.

mod barriers;
mod case;
mod cause;
pub(super) mod heads;
mod limits;
mod members;
mod misses;
mod modes;
mod outcomes;
mod pace;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::future::join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use schemars::JsonSchema;
use serde::Serialize;

use self::case::Case;
pub use self::cause::Cause;
use super::is_known;
use crate::admin::record::Cell;
use crate::admin::text::{Sentence, seconds};
use crate::admin::{Cluster, record};
use crate::client::Error;
use crate::client::{IN_FLIGHT, RunningInfo};
use crate::maps::CollectMap;
use crate::proto::body::reports::{GroupReport, GroupSummary};
use crate::proto::body::{BrokerData, from_slice};
use crate::proto::message::system::is_system_group;

/// How long a member or a slave gets for its response.
const ASK_LIMIT: Duration = Duration::from_secs(2);
const MEMBERS_ASKED_MAX: usize = 64;

#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// Consumer group
    pub group: String,
    #[command(flatten)]
    pub patience: Patience,
}

#[derive(Clone, Copy, Debug, Args)]
pub struct Patience {
    /// Time for which a message must wait before its queue counts as behind, or block a member before that counts as
    /// stuck
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = seconds)]
    patience: Duration,
}

record! {
    Explanation, "";
    group: String, "group";
    /// `ok` if there are no findings, `unknown` if all findings have the cause `unknown`, otherwise `trouble`.
    state: &'static str, "state";
    summary: String, "summary";
    lag: i64, "lag";
    /// The age of the oldest waiting message.
    behind_ms: Option<i64>, "";
    /// The findings, the most important first.
    findings: Vec<Finding>, "findings";
    /// The brokers whose master gave no report.
    silent: Vec<String>, "";
}

record! {
    /// One cause. It names a member and a message where one of them is at fault.
    #[derive(Default)]
    Finding, "none";
    /// A name such as `noMember` or `stuckMember`. docs/reference/causes.md lists all.
    #[schemars(with = "String")]
    cause: Cause, "CAUSE";
    what: String, "WHAT";
    evidence: Vec<String>, "EVIDENCE";
    next: String, "NEXT";
    client: Option<String>, "";
    topic: Option<String>, "";
    /// The queue, as `BROKER/NUMBER`.
    queue: Option<String>, "";
    offset: Option<i64>, "";
    /// Whether the message at `offset` is to blame, so that `group skip` helps.
    can_skip: bool, "";
    sentences: Sentences, "";
}

/// The structured form of a finding's texts, for translation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Sentences {
    what: Sentence,
    evidence: Vec<Sentence>,
    next: Sentence,
}

impl From<Sentences> for Cell {
    fn from(sentences: Sentences) -> Cell {
        sentences.what.into()
    }
}

impl Finding {
    fn new(cause: Cause, what: Sentence, evidence: impl IntoIterator<Item = Sentence>, next: Sentence) -> Finding {
        let evidence = Vec::from_iter(evidence);
        Finding {
            cause,
            what: what.to_string(),
            evidence: evidence.iter().map(Sentence::to_string).collect(),
            next: next.to_string(),
            sentences: Sentences { what, evidence, next },
            ..Finding::default()
        }
    }

    fn in_topic(self, topic: &str) -> Finding {
        Finding { topic: Some(topic.to_owned()), ..self }
    }
}

/// The brokers whose masters can be queried, and the names of the others.
struct Masters {
    brokers: Vec<BrokerData>,
    missing: Vec<String>,
    /// Whether further masters are missing, which the caller reports once for all groups.
    lacks_some: bool,
}

impl Masters {
    /// Lists the brokers that have a master. A slave is no substitute: it knows the offsets, but neither members nor
    /// queue owners.
    async fn of(cluster: &Cluster) -> Result<Masters> {
        let (brokers, without): (Vec<_>, Vec<_>) =
            cluster.admin.brokers().await?.into_iter().partition(|broker| broker.broker_addrs.contains_key(&0));
        let missing = without.into_iter().map(|broker| broker.broker_name).chain(cluster.admin.lost_brokers().await);
        Ok(Masters { brokers, missing: missing.collect(), lacks_some: false })
    }

    /// Queries each master. One that does not respond counts as missing from then on.
    async fn ask<T>(&mut self, ask: impl AsyncFn(&BrokerData) -> Result<T, Error>) -> Result<Vec<(String, T)>> {
        let answers = join_all(
            self.brokers.iter().map(async |broker| (broker.broker_name.clone(), ask(&member(broker, 0)).await)),
        );
        let mut answered = Vec::new();
        for (name, answer) in answers.await {
            match answer {
                Ok(answer) => answered.push((name, answer)),
                Err(refusal @ Error::Refused { .. }) => return Err(refusal.into()),
                Err(_) => self.missing.push(name),
            }
        }
        self.brokers.retain(|broker| !self.missing.contains(&broker.broker_name));
        Ok(answered)
    }
}

/// A copy of `broker` with only this member's address, so that requests go to that member.
fn member(broker: &BrokerData, id: i64) -> BrokerData {
    BrokerData {
        broker_addrs: broker.broker_addrs.get(&id).map(|address| (0, address.clone())).collect_map(),
        ..broker.clone()
    }
}

pub async fn explain(cluster: Cluster, ExplainArgs { group, patience }: ExplainArgs) -> Result<Explanation> {
    match examine(&cluster, Masters::of(&cluster).await?, &group, patience, |case| case.explain()).await? {
        Some(explanation) => Ok(explanation),
        None => Err(cluster.no_group(&group).await.into()),
    }
}

/// The groups with a finding, those in trouble first; and the brokers whose master gave no report.
pub async fn explain_all(cluster: &Cluster, patience: Patience) -> Result<(Vec<Explanation>, Vec<String>)> {
    let mut masters = Masters::of(cluster).await?;
    let summaries = masters.ask(async |broker| cluster.admin.group_summaries(broker).await).await?;
    cluster.hint_if_partial(summaries.iter().any(|(_, answer)| answer.is_partial), "groups");
    let all = || summaries.iter().flat_map(|(_, answer)| &answer.rows).filter(|it| !is_system_group(&it.group));
    let may_have_findings = |it: &&GroupSummary| it.lag > 0 || it.has_missed || !it.members.is_empty();
    let groups = BTreeSet::from_iter(all().filter(may_have_findings).map(|it| &it.group));
    let broadcasting = BTreeSet::from_iter(all().filter(|it| it.is_broadcasting).map(|it| &it.group));
    let examined = groups.iter().map(|group| {
        examine(
            cluster,
            Masters { brokers: masters.brokers.clone(), missing: Vec::new(), lacks_some: !masters.missing.is_empty() },
            group,
            patience,
            |case| case.explain(),
        )
    });
    let examined: Vec<_> = stream::iter(Vec::from_iter(examined)).buffered(IN_FLIGHT).try_collect().await?;
    let mut found = Vec::from_iter(examined.into_iter().flatten().filter(|it| !it.findings.is_empty()));
    found.retain(|it| it.state == case::TROUBLE || !broadcasting.contains(&it.group));
    found.sort_by_key(|it| (it.state != case::TROUBLE, -it.lag));
    for broker in &masters.missing {
        cluster.closing_note(format!("warning: the data of {broker} is missing: it is down"));
    }
    Ok((found, masters.missing))
}

/// Gathers the facts about a group, and returns the result of `judge` on them. `None` if there is no such group.
async fn examine<T>(
    cluster: &Cluster,
    mut masters: Masters,
    group: &str,
    Patience { patience }: Patience,
    judge: fn(&Case<'_>) -> T,
) -> Result<Option<T>> {
    let mut reports = masters.ask(async |broker| cluster.admin.group_report(broker, group, None).await).await?;
    let is_named = |report: &GroupReport| {
        report.refusal.is_some() || report.failed_login.as_ref().is_some_and(|it| it.names_group)
    };
    if masters.missing.is_empty() && !reports.iter().any(|(_, report)| is_known(report) || is_named(report)) {
        return Ok(None);
    }
    super::unread::add_parts(cluster, &masters.brokers, group, &mut reports).await?;
    let command = |command: &str| cluster.command(command);
    let mut case = Case::new(group, &reports, &masters.missing, patience.as_millis() as i64, &command);
    case.is_of_one_broker = cluster.is_one_broker();
    if case.waits() {
        case.of_slaves = ask_slaves(cluster, &masters.brokers, group).await;
    }
    case.answers = ask_members(cluster, group, &case.members_to_ask() | &case.java_receivers()).await;
    // The topics of a replica group that is down have no route.
    if masters.missing.is_empty() && !masters.lacks_some {
        for topic in case.unreported_topics() {
            if let Err(Error::NoRoute { .. }) = cluster.admin.route(topic).await {
                case.missing_topics.push(topic);
            }
        }
    }
    Ok(Some(judge(&case)))
}

/// Fetches the slaves' reports. They matter because a gRPC client is refused by the member that it connects to, which
/// may be a slave.
async fn ask_slaves(cluster: &Cluster, brokers: &[BrokerData], group: &str) -> Vec<(String, GroupReport)> {
    let slaves = brokers.iter().flat_map(|broker| broker.broker_addrs.range(1..).map(|(id, _)| member(broker, *id)));
    let ask = async |slave: BrokerData| {
        let report = in_time(cluster, cluster.admin.group_settings(&slave, group)).await?;
        Some((slave.broker_name, report))
    };
    join_all(slaves.map(ask)).await.into_iter().flatten().collect()
}

async fn ask_members(cluster: &Cluster, group: &str, clients: BTreeSet<&str>) -> BTreeMap<String, RunningInfo> {
    let ask = async |client: &str| {
        let answer = in_time(cluster, cluster.admin.running_info(group, client)).await?;
        Some((client.to_owned(), from_slice(&answer).ok()?))
    };
    join_all(clients.into_iter().take(MEMBERS_ASKED_MAX).map(ask)).await.into_iter().flatten().collect_map()
}

async fn in_time<T>(cluster: &Cluster, answer: impl std::future::Future<Output = Result<T, Error>>) -> Option<T> {
    cluster.env.clock.timeout(ASK_LIMIT, answer).await?.ok()
}
