//! `metaq cluster health`: checks NameServers, controllers and brokers, and reports the findings for each.
//!
//! The doc comments' paragraphs that begin with "Health fails if" or "Health warns if" make up docs/reference/health.md.

mod compare;
mod differences;
mod drift;
mod failover;
mod findings;
mod hosts;
mod key_lists;
mod kv;
mod leaving;
mod margin;
mod moves;
mod modes;
mod nameserver_settings;
mod own_secret;
mod peers;
mod phrases;
mod reach;
mod probe;
mod roster;
mod routes;
mod service;
mod standbys;
#[cfg(test)]
mod tests;
mod unfinished;
mod unsynced;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, ready};
use std::ops::Range;

use anyhow::Result;
use clap::Args;
use futures::future::{join, join_all, join4};

pub(super) use self::differences::differing_users;
use self::findings::Finding;
pub use self::findings::State;
use self::hosts::{Findings, HostNames, Servers};
use self::phrases::reported;
pub use self::probe::probe;
use self::reach::Reach;
use super::links::Reports;
use super::silent::SilentBrokers;
use super::{Broker, SIGN_OF_LIFE_LIMIT, Survey, controllers_if_known, survey_of, within};
use crate::admin::text::{Sentence, english, sentence};
use crate::admin::{Cluster, record};
use crate::broker::admin::health::CLOCK;
use crate::client::{Controllers, Error};
use crate::env::{Millis, SKEW_MS_MAX};
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::{BrokerData, ClusterInfo};
use crate::proto::remoting::response;

/// The most concurrent requests to servers that have already responded.
const PROBES_MAX: usize = 32;

#[derive(Debug, Args)]
pub struct HealthArgs {
    /// Fail if fewer broker processes are registered, masters and slaves together
    #[arg(long, value_name = "N")]
    pub expect_brokers: Option<usize>,
}

/// Why a broker with this runtime information fails the check, whatever the state of the others.
pub fn own_failure(runtime: BTreeMap<String, String>) -> Option<String> {
    // Check it as a master: with no other brokers in view, a slave would be reported as having no master.
    let broker = Broker { state: Ok(runtime), ..Broker::unasked("", "", 0, "") };
    let (state, sentences) = findings::of_registered(&broker, &[], None);
    (state == State::Failed).then(|| english(&sentences))
}

record! {
    /// One finding.
    HealthCheck, "";
    state: State, "STATE";
    /// `host`, `link`, `nameserver`, `controller`, `replicas`, `broker`, `service`, `standby`, `probe` or `cluster`.
    kind: &'static str, "KIND";
    /// The broker name, if the finding concerns one.
    name: Option<String>, "NAME";
    address: String, "ADDRESS";
    what: String, "DETAILS";
    /// The check failed only because the user may not ask this broker, for lack of a right.
    denied: bool, "";
    /// The parts of `what`, for translation.
    sentences: Vec<Sentence>, "";
    /// The lost host that explains this finding. That host's own row comes before this one.
    host: Option<String>, "";
}

impl HealthCheck {
    fn new(kind: &'static str, name: Option<&str>, address: &str, (state, what): Finding) -> HealthCheck {
        HealthCheck::joining(kind, name, address, (state, vec![what]))
    }

    /// One row for several findings.
    fn joining(
        kind: &'static str,
        name: Option<&str>,
        address: &str,
        (state, sentences): (State, Vec<Sentence>),
    ) -> HealthCheck {
        let name = name.map(str::to_owned);
        let what = english(&sentences);
        HealthCheck { state, kind, name, address: address.to_owned(), what, denied: false, sentences, host: None }
    }

    /// The row without figures that change all the time.
    pub fn steady_part(&self) -> HealthCheck {
        match self.kind {
            standbys::KIND => HealthCheck { what: String::new(), sentences: Vec::new(), ..self.clone() },
            _ => self.clone(),
        }
    }

    fn add(&mut self, (state, what): Finding) {
        self.state = self.state.max(state);
        self.sentences.push(what);
        self.what = english(&self.sentences);
    }
}

/// Each NameServer's address and its response to the request for the broker list.
type Answers = [(String, Result<ClusterInfo, Error>)];

/// The survey of the brokers in one route table, and the time span in which it ran.
struct Surveyed {
    table: BTreeMap<String, BrokerData>,
    survey: Survey,
    asked: Range<Millis>,
}

impl Surveyed {
    async fn ask(
        cluster: &Cluster,
        table: BTreeMap<String, BrokerData>,
        controllers: impl Future<Output = Option<Controllers>>,
        silent: &SilentBrokers,
    ) -> Surveyed {
        let began = cluster.now();
        let survey = survey_of(cluster, &table, controllers, silent).await;
        Surveyed { table, survey, asked: began..cluster.now() }
    }

    /// Surveys the brokers listed by the first NameServer that responds.
    async fn ask_at_once(cluster: &Cluster, silent: &SilentBrokers) -> Surveyed {
        let table = cluster.admin.clusters().await.unwrap_or_default().broker_addr_table;
        Surveyed::ask(cluster, table, controllers_if_known(cluster), silent).await
    }
}

/// Runs all health checks. Bad health is reported in the rows, not as an error.
///
/// NameServers and brokers are queried concurrently, and later steps skip those that have not responded. So an
/// unresponsive host costs only one time-out.
///
/// Health fails if the NameServers belong to two clusters, or cannot list the replica groups or the controllers.
///
/// Health fails if fewer brokers are registered than `--expect-brokers` says. A broker that has stopped cleanly may get
/// no other row.
pub async fn check(cluster: &Cluster, args: &HealthArgs) -> Vec<HealthCheck> {
    let silent = SilentBrokers::default();
    let (answers, mut surveyed) = join(cluster.admin.each_nameserver(), Surveyed::ask_at_once(cluster, &silent)).await;
    let is_unavailable = |error: &Error| error.code() == Some(response::SERVICE_NOT_AVAILABLE);
    if answers.iter().all(|(_, answer)| answer.as_ref().is_err_and(is_unavailable))
        && let Some(status) = cluster.admin.own_standby().await
    {
        return standbys::of_own_site(&status);
    }
    let responding: Vec<&str> = answers.iter().filter(|(_, answer)| answer.is_ok()).map(|(at, _)| &**at).collect();
    let best = best_informed(&answers, surveyed.survey.controllers.as_ref());
    if let Some(better) = best.map(|info| &info.broker_addr_table).filter(|table| **table != surveyed.table) {
        surveyed = Surveyed::ask(cluster, better.clone(), ready(surveyed.survey.controllers), &silent).await;
    }
    let Surveyed { survey, asked, .. } = surveyed;
    let clocks = clock_rows(&survey.all, asked);
    let known = if responding.is_empty() { None } else { Some(cluster.admin.known_groups().await) };
    let ((mut reach, differences, unsynced, reports), (unrouted, mut services, statuses, read_only)) = join(
        join4(
            Reach::ask(cluster, &responding, survey.controllers.as_ref()),
            Box::pin(differences::find(cluster, &survey.all)),
            Box::pin(unsynced::find(cluster, &survey.all)),
            Box::pin(Reports::ask(cluster, &survey.all)),
        ),
        join4(
            unrouted_rows(cluster, &survey),
            Box::pin(service::find(cluster, &responding, &survey)),
            join_all(responding.iter().map(|address| cluster.admin.nameserver_status(address))),
            Box::pin(routes::find(cluster, &responding, &survey.all)),
        ),
    )
    .await;
    let broken_links = Box::pin(reports.broken_links(cluster, &survey, &running_nameservers(&survey, &reach))).await;
    Box::pin(service::confirm(cluster, &mut services, &broken_links, &reports, &survey)).await;
    let servers = Servers::of(&answers, &survey, &reach);
    let mut names = HostNames::default();
    if !broken_links.is_empty() || servers.0.values().any(|responds| !responds) {
        let voters = survey.controllers.iter().flat_map(Controllers::voters).map(|voter| &*voter.address);
        let addresses = servers.0.keys().copied().chain(voters).chain(services.iter().map(|row| &*row.address));
        names = HostNames::among(cluster, addresses).await;
    }

    let mut rows = nameserver_rows(&answers, best, survey.controllers.as_ref());
    let mut first_addresses = BTreeMap::<String, String>::new();
    for (row, status) in rows.iter_mut().filter(|row| responding.contains(&&*row.address)).zip(statuses) {
        let status = status.unwrap_or_default();
        if let Some(id) = status.id {
            let first = first_addresses.entry(id).or_insert_with(|| row.address.clone());
            if *first != row.address {
                row.add((State::Ok, sentence!("the same NameServer as {0}", first.as_str())));
            }
        }
        if let Some(warning) = status.warning {
            row.add((State::Warning, reported(warning)));
        }
    }
    let why_incomplete = match &known {
        Some(Err(Error::Invalid(two_clusters))) => {
            reach.peers.clear();
            Some(reported(two_clusters))
        }
        Some(Err(error)) => Some(sentence!("cannot list the replica groups: {0}", reported(error))),
        Some(Ok(known)) if known.controllers.is_some() && survey.controllers.is_none() => {
            Some(sentence!("a request to the controllers failed; repeat the check"))
        }
        _ => None,
    };
    rows.extend(why_incomplete.map(|why| HealthCheck::new("cluster", None, "-", (State::Failed, why))));
    let surveyed = surveyed_rows(&survey, &reach);
    let summaries = Vec::from_iter(surveyed.iter().filter(|row| row.address == "-").cloned());
    rows.extend(surveyed);
    rows.extend(unrouted);
    rows.extend(services);
    rows.extend(read_only);
    if let Some(Ok(known)) = &known {
        rows.retain(|row| row.name.as_ref().is_none_or(|name| !known.retired.contains(name) || survey.has(name)));
        rows.extend(roster::rows(known, &rows));
        rows.extend(key_lists::at_unknown_brokers(cluster, known, &survey.all).await);
        rows.extend(leaving::rows(cluster, known).await);
        rows.extend(standbys::of_cluster(known));
    }
    rows.extend(moves::find(cluster, &responding, &survey.all).await);
    rows.extend(unsynced);
    rows.extend(differences);
    rows.extend(unfinished::find(cluster, &responding).await);
    rows.extend(kv::find(cluster, &responding).await);
    rows.extend(modes::find(cluster, &survey.all).await);
    rows.extend(nameserver_settings::find(cluster, &responding).await);
    if !responding.is_empty() {
        rows.extend(key_lists::find(cluster).await);
    }
    rows.extend(peers::refusals(&reports));
    rows.extend(clocks);
    rows.extend(own_secret::row(cluster, &survey.all));
    if let Some(expected) = args.expect_brokers.filter(|expected| survey.all.len() < *expected) {
        let what = sentence!("{0} of {1} expected brokers are registered", survey.all.len() as i64, expected as i64);
        rows.push(HealthCheck::new("cluster", None, "-", (State::Failed, what)));
    }
    let rows = [peers::links(&broken_links, &reports, &names), rows].concat();
    Findings { survey: &survey, names: &names, answers: &answers, summaries }.fold(rows, servers.lost_hosts(&names))
}

/// [`check`] for a server's own HTTP port, which otherwise reaches its brokers even if no client does.
pub async fn check_from_outside(cluster: Cluster, args: HealthArgs) -> Result<Vec<HealthCheck>> {
    cluster.as_outsider(async |outsider| Box::pin(check(outsider, &args)).await).await
}

/// The NameServers that respond to this command, plus those that the controllers' leader reports as reachable. The
/// leader's report is ignored if a broker did not respond, since a host may have died after the report.
fn running_nameservers(survey: &Survey, reach: &Reach) -> BTreeSet<String> {
    let mut running = reach.responding.clone();
    if survey.all.iter().all(|broker| broker.state.is_ok())
        && let Some(all) = &survey.controllers
    {
        running.extend(all.voters().filter(|it| all.reaches(it) == Some(true)).map(|it| it.address.clone()));
    }
    running
}

/// Warns of each broker whose clock is far outside `asked`, the time span of the survey by this command's clock.
///
/// Health warns if a broker's clock differs from that of the command by more than 30 s.
fn clock_rows(all: &[Broker], asked: Range<Millis>) -> Vec<HealthCheck> {
    let row = |broker: &Broker| {
        let time = broker.text(CLOCK)?.parse::<i64>().ok()?;
        let skew = time.saturating_sub(time.max(asked.start.0).min(asked.end.0));
        let seconds = (skew.unsigned_abs() / 1_000) as i64;
        let what = if skew > 0 {
            sentence!("its clock is {0} s ahead of that of this command: correct one of the clocks", seconds)
        } else {
            sentence!("its clock is {0} s behind that of this command: correct one of the clocks", seconds)
        };
        (skew.unsigned_abs() > SKEW_MS_MAX)
            .then(|| HealthCheck::new("broker", Some(&broker.name), &broker.address, (State::Warning, what)))
    };
    all.iter().filter_map(row).collect()
}

/// The number of registered broker processes, masters and slaves.
fn processes(info: &ClusterInfo) -> usize {
    info.broker_addr_table.values().map(|broker| broker.broker_addrs.len()).sum()
}

/// Picks the most reliable NameServer response. A NameServer that is cut off still names a deposed master, and one that
/// has just started does not know all brokers yet.
fn best_informed<'a>(answers: &'a Answers, controllers: Option<&Controllers>) -> Option<&'a ClusterInfo> {
    let deposed = |info: &ClusterInfo| {
        let is_deposed = |(name, broker): &(&String, &BrokerData)| {
            let elected = controllers.and_then(|all| all.managed(name)?.0.master_member());
            elected.zip(broker.broker_addrs.get(&0)).is_some_and(|(elected, routed)| elected.address != *routed)
        };
        info.broker_addr_table.iter().filter(is_deposed).count()
    };
    let known = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok());
    known.rev().max_by_key(|info| (processes(info) > 0, Reverse(deposed(info)), processes(info)))
}

/// Health fails if a NameServer does not respond, or knows no broker. With failover, one that does not respond is only
/// a warning while the controllers have a majority.
///
/// Health warns if the NameServers differ in their brokers.
fn nameserver_rows(
    answers: &Answers,
    best: Option<&ClusterInfo>,
    controllers: Option<&Controllers>,
) -> Vec<HealthCheck> {
    // A cluster with failover is designed to run without one of its nodes. But at least one NameServer must have listed
    // the brokers: the controllers are queried separately, so they may respond although no NameServer did.
    let can_lose_one = best.is_some() && controllers.is_some_and(Controllers::have_majority);
    let if_one_fails = if can_lose_one { State::Warning } else { State::Failed };
    let finding = |answer: &Result<ClusterInfo, Error>| match answer {
        Err(error) => (if_one_fails, reported(error)),
        Ok(info) if processes(info) == 0 => (State::Failed, sentence!("no broker is registered")),
        Ok(info) => {
            let registered = match processes(info) {
                1 => sentence!("1 broker registered"),
                brokers => sentence!("{0} brokers registered", brokers as i64),
            };
            if best == Some(info) {
                (State::Ok, registered)
            } else {
                (State::Warning, sentence!("{0}; differs from other NameServers", registered))
            }
        }
    };
    answers.iter().map(|(address, answer)| HealthCheck::new("nameserver", None, address, finding(answer))).collect()
}

/// The rows for the controllers, the replica groups, and the brokers known to the routes or the controllers.
fn surveyed_rows(Survey { all, unlisted, controllers }: &Survey, reach: &Reach) -> Vec<HealthCheck> {
    let mut rows = Vec::new();
    if let Some(controllers) = controllers {
        for (address, finding) in failover::of_controllers(controllers, reach) {
            rows.push(HealthCheck::new("controller", None, address, finding));
        }
        for (name, report) in &controllers.overview.groups {
            let finding = failover::of_group(controllers, name, report, all);
            rows.extend(finding.map(|finding| HealthCheck::new("replicas", Some(name), "-", finding)));
            for twin in &report.twins {
                rows.push(HealthCheck::new("broker", Some(name), &twin.address, failover::of_twin(twin)));
            }
        }
    }
    for broker in all {
        let warning = margin::of_sync_master(broker);
        rows.extend(warning.map(|what| HealthCheck::new("replicas", Some(&broker.name), "-", (State::Warning, what))));
    }
    let controller = controllers.as_ref().map(|controllers| controllers.asked.as_str());
    for broker in all {
        let finding = findings::of_registered(broker, all, controller);
        crate::sometimes!(finding.0 == State::Failed, "health failed for a registered broker");
        let denied = broker.state.as_ref().is_err_and(|error| error.code() == Some(response::NO_PERMISSION));
        rows.push(HealthCheck {
            denied,
            ..HealthCheck::joining("broker", Some(&broker.name), &broker.address, finding)
        });
    }
    for member in unlisted {
        rows.push(HealthCheck::new(
            "broker",
            Some(&member.name),
            &member.address,
            failover::of_unlisted(member, controller),
        ));
    }
    rows
}

/// The rows for brokers that the NameServers remember but that are in no route.
async fn unrouted_rows(cluster: &Cluster, Survey { all, unlisted, controllers }: &Survey) -> Vec<HealthCheck> {
    let mut unrouted = cluster.admin.unrouted_brokers().await;
    // For a group with failover, the controllers' list of missing members is more reliable.
    let is_managed = |name: &str| controllers.as_ref().is_some_and(|controllers| controllers.managed(name).is_some());
    unrouted.retain(|it| {
        !(it.lost && is_managed(&it.broker_name)) && unlisted.iter().all(|member| member.address != it.address)
    });
    unrouted.retain(|unrouted| all.iter().all(|broker| broker.address != unrouted.address));
    let probe = async |unrouted: UnroutedBroker| {
        let UnroutedBroker { address, broker_id: id, broker_name: name, cluster: cluster_name, lost } = unrouted;
        let state = within(cluster, SIGN_OF_LIFE_LIMIT, &address, cluster.admin.broker_state(&address)).await;
        let broker = Broker { state, ..Broker::unasked(&cluster_name, &name, id, &address) };
        let finding = findings::of_unrouted(&broker, lost, all)?;
        Some(HealthCheck::new("broker", Some(&broker.name), &broker.address, finding))
    };
    join_all(unrouted.into_iter().map(probe)).await.into_iter().flatten().collect()
}
