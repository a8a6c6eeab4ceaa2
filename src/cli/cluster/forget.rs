//! `metaq cluster forget`: retires a broker that vanished.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::fail::Failure;

/// Stop `cluster health` from reporting a decommissioned broker
#[derive(Debug, Args)]
pub struct ForgetArgs {
    /// The address that `cluster health` shows
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
    #[command(flatten)]
    pub cluster: ClusterArgs,
}

/// `metaq cluster forget`
pub async fn forget(cluster: Cluster, args: ForgetArgs) -> Result<ExitCode> {
    if cluster.admin.forget_lost_broker(&args.address).await? == 0 {
        let failure = Failure::refused(format!("no NameServer reports a lost broker at `{}`", args.address));
        return Err(failure.hint(format!("{} lists lost brokers", cluster.command("cluster health"))).into());
    }
    tell!("forgot the broker at {}", args.address);
    Ok(ExitCode::SUCCESS)
}
