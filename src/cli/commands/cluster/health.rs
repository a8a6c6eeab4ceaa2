//! `metaq cluster health`, once or until it is healthy.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use crate::admin::brokers::health::{HealthArgs, HealthCheck, State, check, probe};
use crate::admin::record::Listing;
use crate::admin::text::{count, seconds};
use crate::admin::{Cluster, Failure};
use crate::cli::support::EXIT_REFUSED;
use crate::cli::support::command::List;
use crate::cli::support::output::tell;
use crate::cli::support::show::ListArgs;
use crate::env::Retry;

#[derive(Debug, Args)]
pub(super) struct WatchedHealth {
    /// Check every second and print changes
    #[arg(long)]
    watch: bool,
    /// With `--watch`, exit as soon as the cluster is healthy, also with warnings
    #[arg(long, requires = "watch")]
    exit_when_healthy: bool,
    /// With `--watch`, exit after this time
    #[arg(long, value_name = "DURATION", value_parser = seconds, requires = "watch")]
    timeout: Option<Duration>,
    /// Also send a message to each replica group and read it, at the address that clients use, and show the times
    #[arg(long)]
    probe: bool,
    #[command(flatten)]
    check: HealthArgs,
}

pub(super) fn run(mut command: List<WatchedHealth>) -> Result<ExitCode> {
    command.cluster.awaits_brokers = command.args.watch;
    command.run_with(watch)
}

async fn watch(cluster: Cluster, args: WatchedHealth, list: ListArgs) -> Result<ExitCode> {
    let limit = args.timeout.or(args.exit_when_healthy.then_some(Duration::from_secs(60)));
    let mut retry = Retry::every(&cluster.env.clock, Duration::from_secs(1)).within(limit.unwrap_or(Duration::MAX));
    let mut shown = None;
    loop {
        let mut checks = check(&cluster, &args.check).await;
        if args.probe {
            checks.extend(probe(&cluster).await);
        }
        let healthy = checks.iter().all(|check| check.state != State::Failed);
        let steady = Vec::from_iter(checks.iter().map(HealthCheck::steady_part));
        if shown.replace(steady.clone()) != Some(steady) {
            list.print(if list.is_table() { table(&checks) } else { checks.clone().into() })?;
        }
        if !args.watch || healthy && args.exit_when_healthy {
            return Ok(verdict(&checks, &list));
        }
        if retry.is_over() {
            if healthy {
                return Ok(ExitCode::SUCCESS);
            }
            if is_unknown(&checks) {
                return Ok(verdict(&checks, &list));
            }
            return Err(Failure::unreachable("the cluster did not become healthy in time").into());
        }
        retry.pause().await;
    }
}

/// Lays out the checks as a table. Rows that a lost host explains are indented. A check that the user has no right to
/// make shows as `unknown`, not as failed.
fn table(checks: &[HealthCheck]) -> Listing {
    let row = |check: &HealthCheck| match check.host {
        Some(_) => HealthCheck { what: format!("  - {}", check.what), ..check.clone() },
        None => check.clone(),
    };
    let mut table = Listing::from(Vec::from_iter(checks.iter().map(row)));
    for (cells, _) in table.rows.iter_mut().zip(checks).filter(|(_, check)| check.denied) {
        cells[0] = "unknown".into();
    }
    table
}

/// Whether checks have failed, and all of them for lack of a right.
fn is_unknown(checks: &[HealthCheck]) -> bool {
    let failed = || checks.iter().filter(|check| check.state == State::Failed);
    failed().next().is_some() && failed().all(|check| check.denied)
}

fn verdict(checks: &[HealthCheck], list: &ListArgs) -> ExitCode {
    let with = |state| checks.iter().filter(|check| check.state == state && check.host.is_none()).count() as i64;
    let (text, code) = match (with(State::Failed), with(State::Warning)) {
        (0, 0) => ("healthy".to_owned(), ExitCode::SUCCESS),
        (0, warnings) => (format!("healthy, but with {}", count(warnings, "warning")), ExitCode::SUCCESS),
        _ if is_unknown(checks) => {
            ("health unknown: this user lacks a right that the check needs".to_owned(), EXIT_REFUSED.into())
        }
        _ => ("NOT HEALTHY".to_owned(), ExitCode::from(EXIT_REFUSED)),
    };
    if !list.json.json {
        tell!("{text}");
    }
    code
}
