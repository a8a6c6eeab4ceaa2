//! `metaq cluster health`: what is well, and what is not.

mod failover;
mod findings;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::stream::{self, StreamExt};

use self::findings::State;
use super::{survey_of, Broker, Survey};
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::fail::Failure;
use crate::cli::show::{seconds, Cell, ListArgs, Listing};
use crate::cli::EXIT_REFUSED;
use crate::client::Controllers;
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::ClusterInfo;

/// Pause between looks.
const PAUSE: Duration = Duration::from_secs(1);
/// Unrouted brokers that are asked at a time: a dead host takes a whole timeout.
const PROBES_MAX: usize = 32;

/// Check the health of NameServers and brokers; exit code 1 if a check fails
///
///   metaq cluster health --watch --exit-when-healthy    wait until it is up
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct HealthArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Check every second and print changes
    #[arg(long)]
    pub watch: bool,
    /// With `--watch`, exit as soon as the cluster is healthy
    #[arg(long, requires = "watch")]
    pub exit_when_healthy: bool,
    /// With `--watch`, exit after this time
    #[arg(long, value_name = "DURATION", value_parser = seconds, requires = "watch")]
    pub timeout: Option<Duration>,
    /// Fail if fewer broker processes are registered, masters and slaves together
    #[arg(long, value_name = "N")]
    pub expect_brokers: Option<usize>,
    #[command(flatten)]
    pub list: ListArgs,
}

/// `metaq cluster health`
pub async fn health(cluster: Cluster, args: HealthArgs) -> Result<ExitCode> {
    let limit = args.timeout.or(args.exit_when_healthy.then_some(Duration::from_secs(60)));
    let deadline = limit.map(|limit| cluster.env.clock.monotonic() + limit);
    let mut shown = None;
    loop {
        let (listing, healthy) = look(&cluster, &args).await;
        if shown.as_ref() != Some(&listing.rows) {
            cluster.screen.list(&listing, &args.list)?;
            shown = Some(listing.rows);
        }
        if !args.watch || healthy && args.exit_when_healthy {
            return Ok(verdict(&args, healthy));
        }
        if deadline.is_some_and(|deadline| cluster.env.clock.monotonic() >= deadline) {
            if healthy {
                return Ok(ExitCode::SUCCESS);
            }
            return Err(Failure::unreachable("the cluster did not become healthy in time").into());
        }
        cluster.env.clock.sleep(PAUSE).await;
    }
}

/// Why a broker with this runtime information fails the check, whatever the state of the others.
pub(in crate::cli) fn own_failure(runtime: BTreeMap<String, String>) -> Option<String> {
    // Without the others, a slave would be found to have no master.
    let (cluster, name, address) = Default::default();
    let broker = Broker { cluster, name, id: 0, address, state: Ok(runtime), replication: None, seat: None };
    let (state, what) = findings::of_registered(&broker, &[]);
    (state == State::Failed).then_some(what)
}

fn verdict(args: &HealthArgs, healthy: bool) -> ExitCode {
    if !args.list.json.json {
        tell!("{}", if healthy { "healthy" } else { "NOT HEALTHY" });
    }
    if healthy {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(EXIT_REFUSED)
    }
}

/// Masters and slaves.
fn processes(info: &ClusterInfo) -> usize {
    info.broker_addr_table.values().map(|broker| broker.broker_addrs.len()).sum()
}

async fn look(cluster: &Cluster, args: &HealthArgs) -> (Listing, bool) {
    let columns = [("state", "STATE"), ("kind", "KIND"), ("name", "NAME"), ("address", "ADDRESS"), ("what", "DETAILS")];
    let mut listing = Listing::new(&columns, "");
    let mut healthy = true;
    let mut put = |kind: &str, name: Cell, address: &str, state: State, what: String| {
        healthy &= state != State::Failed;
        let state = match state {
            State::Ok => "ok",
            State::Warning => "warning",
            State::Failed => "FAILED",
        };
        listing.push(vec![Cell::text(state), Cell::text(kind), name, Cell::text(address), Cell::text(what)]);
    };
    let answers = cluster.admin.each_nameserver().await;
    let known: Vec<_> = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok()).collect();
    // A NameServer that has just started does not know all brokers yet.
    let fullest = known.iter().rev().max_by_key(|info| processes(info));
    let Survey { all, unlisted, controllers } = match fullest {
        Some(info) => survey_of(cluster, info.broker_addr_table.clone()).await,
        None => Survey { all: Vec::new(), unlisted: Vec::new(), controllers: None },
    };
    // A cluster with failover is made to run without one of its nodes.
    let if_one_fails =
        if controllers.as_ref().is_some_and(Controllers::have_majority) { State::Warning } else { State::Failed };
    for (address, answer) in &answers {
        let (state, what) = match answer {
            Err(error) => (if_one_fails, error.to_string()),
            Ok(info) => {
                let count = processes(info);
                let registered = format!("{count} broker{} registered", if count == 1 { "" } else { "s" });
                match (count, fullest == Some(&info)) {
                    (0, _) => (State::Failed, "no broker is registered".to_owned()),
                    (_, false) => (State::Warning, format!("{registered}; differs from other NameServers")),
                    (_, true) => (State::Ok, registered),
                }
            }
        };
        put("nameserver", Cell::None, address, state, what);
    }
    if let Some(controllers) = &controllers {
        for (address, (state, what)) in failover::of_controllers(controllers) {
            put("controller", Cell::None, address, state, what);
        }
        for (name, report) in &controllers.overview.groups {
            if let Some((state, what)) = failover::of_group(controllers, name, report, &all) {
                put("replicas", Cell::text(name), "-", state, what);
            }
        }
    }
    for broker in &all {
        let (state, what) = findings::of_registered(broker, &all);
        put("broker", Cell::text(&broker.name), &broker.address, state, what);
    }
    for member in &unlisted {
        let (state, what) = failover::of_unlisted(member);
        put("broker", Cell::text(&member.name), &member.address, state, what);
    }
    let mut unrouted = cluster.admin.unrouted_brokers().await;
    // The controllers know better who is missing from their groups.
    let is_managed = |name: &str| controllers.as_ref().is_some_and(|controllers| controllers.managed(name).is_some());
    unrouted.retain(|it| {
        !(it.lost && is_managed(&it.broker_name)) && unlisted.iter().all(|member| member.address != it.address)
    });
    unrouted.retain(|unrouted| all.iter().all(|broker| broker.address != unrouted.address));
    let probe = async |unrouted: UnroutedBroker| {
        let UnroutedBroker { address, broker_id: id, broker_name: name, cluster: of, lost } = unrouted;
        let state = cluster.admin.broker_state(&address).await;
        (Broker { cluster: of, name, id, address, state, replication: None, seat: None }, lost)
    };
    for (broker, lost) in stream::iter(unrouted).map(probe).buffered(PROBES_MAX).collect::<Vec<_>>().await {
        if let Some((state, what)) = findings::of_unrouted(&broker, lost, &all) {
            put("broker", Cell::text(&broker.name), &broker.address, state, what);
        }
    }
    if let Some(expected) = args.expect_brokers.filter(|expected| all.len() < *expected) {
        let what = format!("{} of {expected} expected brokers are registered", all.len());
        put("cluster", Cell::None, "-", State::Failed, what);
    }
    (listing, healthy)
}
