//! `metaq cluster forget`: makes the NameServers stop reporting a broker that vanished without unregistering.

use anyhow::Result;
use clap::Args;

use crate::admin::{Cluster, Failure, note};
use crate::proto::roster::KNOWN_NAMES;

#[derive(Debug, Args)]
pub struct ForgetArgs {
    /// The address that `cluster health` shows
    #[arg(value_name = "HOST:PORT")]
    pub address: String,
}

pub async fn forget(cluster: Cluster, args: ForgetArgs) -> Result<()> {
    let lost = cluster.admin.unrouted_brokers().await;
    let known = cluster.admin.known_groups().await?;
    let is_gone = |name: &String| known.roster.get(name).is_some_and(|it| it.routed.is_none() && it.managed.is_none());
    for master in
        lost.iter().filter(|it| it.lost && it.address == args.address && it.broker_id == 0 && is_gone(&it.broker_name))
    {
        cluster.admin.delete_kv(KNOWN_NAMES, &master.broker_name).await?;
    }
    // Forget the address last, because a repeated command finds the broker name only through the lost broker's entry.
    if cluster.admin.forget_lost_broker(&args.address).await? > 0 {
        note!(cluster, "forgot the broker at {}", args.address);
        return Ok(());
    }
    let what = format!("no NameServer reports a lost broker at `{}`", args.address);
    let mut registered = known.roster.values().flat_map(|it| &it.routed).flat_map(|it| it.broker_addrs.values());
    if registered.any(|address| *address == args.address) {
        return Err(Failure::refused(what).hint("that broker is registered; stop it first").into());
    }
    let hint = format!("it may be forgotten already; {} lists lost brokers", cluster.command("cluster health"));
    Err(Failure::refused(what).hint(hint).into())
}
