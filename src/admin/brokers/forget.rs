//! Retires a broker that vanished.

use anyhow::Result;
use clap::Args;

use crate::admin::{note, Cluster, Failure};

#[derive(Debug, Args)]
pub struct ForgetArgs {
    /// The address that `cluster health` shows
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
}

pub async fn forget(cluster: Cluster, args: ForgetArgs) -> Result<()> {
    if cluster.admin.forget_lost_broker(&args.address).await? == 0 {
        let failure = Failure::refused(format!("no NameServer reports a lost broker at `{}`", args.address));
        return Err(failure.hint(format!("{} lists lost brokers", cluster.command("cluster health"))).into());
    }
    note!(cluster, "forgot the broker at {}", args.address);
    Ok(())
}
