//! `metaq cluster config`: what servers are set to.

mod set;

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use self::set::{set, SetArgs};
use super::{master, target};
use crate::cli::connect::{run as run_on, Cluster, ClusterArgs};
use crate::cli::show::{Cell, ListArgs, Listing};

/// Show or change the settings of a running broker or NameServer
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true, disable_help_subcommand = true)]
pub struct ConfigArgs {
    #[command(subcommand)]
    command: Option<ConfigCommand>,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Address of a master or slave, or a broker name, which selects the master if there is one. `nameserver`, or an address
    /// from -n, selects NameServers
    #[arg(required = true)]
    pub broker: Option<String>,
    /// Show only keys that contain this text
    #[arg(short = 'k', long, value_name = "TEXT")]
    pub key: Option<String>,
    #[command(flatten)]
    pub list: ListArgs,
}

#[derive(Debug, Subcommand)]
enum ConfigCommand {
    Set(SetArgs),
}

/// Runs `metaq cluster config`.
pub fn run(mut args: ConfigArgs) -> Result<ExitCode> {
    match args.command.take() {
        Some(ConfigCommand::Set(args)) => run_on(&args.cluster.clone(), |cluster| set(cluster, args)),
        None => run_on(&args.cluster.clone(), |cluster| show(cluster, args)),
    }
}

async fn show(cluster: Cluster, args: ConfigArgs) -> Result<ExitCode> {
    let (word, wanted) = (args.broker.unwrap_or_default(), args.key.unwrap_or_default().to_lowercase());
    let nameservers = target::nameservers(&cluster, &word).await?;
    let columns = [("address", "NAMESERVER"), ("key", "KEY"), ("value", "VALUE")];
    let mut listing = Listing::new(&columns[usize::from(nameservers.is_empty())..], "no matching settings");
    if nameservers.is_empty() {
        for (key, value) in matching(&of_broker(&cluster, &word).await?, &wanted) {
            listing.push(vec![Cell::text(key), Cell::text(value)]);
        }
    }
    for nameserver in &nameservers {
        for (key, value) in matching(&nameserver.settings(&cluster).await?, &wanted) {
            listing.push(vec![Cell::text(&nameserver.address), Cell::text(key), Cell::text(value)]);
        }
    }
    cluster.screen.list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}

async fn of_broker(cluster: &Cluster, word: &str) -> Result<String> {
    let (admin, brokers) = (&cluster.admin, cluster.admin.clusters().await?.broker_addr_table);
    let is_address = brokers.values().any(|broker| broker.broker_addrs.values().any(|at| at == word));
    Ok(match brokers.get(word) {
        Some(broker) => admin.read_with(broker, |address| admin.broker_settings(address)).await?,
        None if is_address => admin.broker_settings(word).await?,
        None => admin.broker_settings(&master(cluster, word).await?.1).await?,
    })
}

/// The pairs whose key contains `wanted`, sorted.
fn matching<'a>(text: &'a str, wanted: &str) -> Vec<(&'a str, &'a str)> {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    let mut pairs: Vec<_> = pairs.filter(|(key, _)| key.to_lowercase().contains(wanted)).collect();
    pairs.sort_unstable();
    pairs
}
