//! `metaq cluster config`: what brokers are set to.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use super::master;
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::show::{Cell, ListArgs, Listing};

/// Show the settings that a broker runs with
#[derive(Debug, Args)]
pub struct ConfigArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Address of a master or slave, or a broker name, which selects the master if there is one
    pub broker: String,
    /// Show only keys that contain this text
    #[arg(short = 'k', long, value_name = "TEXT")]
    pub key: Option<String>,
    #[command(flatten)]
    pub list: ListArgs,
}

/// `metaq cluster config`
pub async fn config(cluster: Cluster, args: ConfigArgs) -> Result<ExitCode> {
    let (admin, brokers) = (&cluster.admin, cluster.admin.clusters().await?.broker_addr_table);
    let is_address = brokers.values().any(|broker| broker.broker_addrs.values().any(|at| *at == args.broker));
    let text = match brokers.get(&args.broker) {
        Some(broker) => admin.read_with(broker, |address| admin.broker_settings(address)).await?,
        None if is_address => admin.broker_settings(&args.broker).await?,
        None => admin.broker_settings(&master(&cluster, &args.broker).await?.1).await?,
    };
    let mut settings: Vec<(&str, &str)> = text.lines().filter_map(|line| line.split_once('=')).collect();
    settings.sort_unstable();
    let wanted = args.key.unwrap_or_default().to_lowercase();
    let mut listing = Listing::new(&[("key", "KEY"), ("value", "VALUE")], "no matching settings");
    for (key, value) in settings.into_iter().filter(|(key, _)| key.to_lowercase().contains(&wanted)) {
        listing.push(vec![Cell::text(key), Cell::text(value)]);
    }
    cluster.screen.list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}
