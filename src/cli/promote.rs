//! The subcommands of `metaq broker`, and `promote` itself: a slave becomes the master.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use super::cluster::clean::{clean, CleanArgs};
use super::cluster::drain::{drain, undrain, DrainArgs};
use super::cluster::inspect::{lag, producers, BrokerLagArgs, InspectArgs};
use super::cluster::orders::{self, GroupArgs, MemberArgs};
use super::cluster::size;
use super::connect::{run as run_on, Cluster, ClusterArgs};
use super::console::tell;
use super::fail::Failure;
use super::show::{confirmed, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::client::Error;
use crate::config::keys::nearest;
use crate::proto::body::BrokerData;
use crate::store::epoch::Lineage;

#[derive(Debug, Subcommand)]
pub enum BrokerCommand {
    /// Promote a slave to master
    ///
    /// Without --id, the slave with the newest log is promoted. The other slaves follow it automatically.
    ///
    /// With automatic failover this is a planned switch-over: the master finishes its sends and becomes a slave.
    ///
    /// Otherwise use it after the master has failed, and restart the old master as a slave (`metaq broker --broker-id ID`).
    Promote(PromoteArgs),
    /// Remove a member that is gone for good from a group with automatic failover
    ///
    /// The member has to be stopped, and outside the in-sync set.
    Forget(MemberArgs),
    /// End automatic failover for a group, and go back to promotion by hand
    ///
    /// The members save their present roles. Then restart each without --failover.
    Manual(GroupArgs),
    /// Stop routing sends to a broker, while consumers finish its messages
    ///
    /// This clears the write bit of brokerPermission at the master and its slaves. They save it, so it lasts across
    /// restarts and elections, until `metaq broker undrain`.
    Drain(DrainArgs),
    /// Route sends to a drained broker again
    Undrain(DrainArgs),
    /// Show the lag of all groups on a broker
    Lag(BrokerLagArgs),
    /// List the producers that are connected to a broker
    Producers(InspectArgs),
    /// Delete expired or unused files now
    Clean(CleanArgs),
}

/// Arguments of `metaq broker promote`.
#[derive(Debug, Args)]
pub struct PromoteArgs {
    /// Broker name (brokerName)
    pub broker: String,
    /// The slave's brokerId or member id (default: the slave with the newest log)
    #[arg(long, value_name = "ID")]
    pub id: Option<i64>,
    /// Promote even if the master responds, or another slave is unreachable or has a newer log, or this one is not in the
    /// in-sync set. Acknowledged messages may be lost
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    #[command(flatten)]
    pub confirm: ConfirmArgs,
    #[command(flatten)]
    pub list: ListArgs,
}

/// Runs a subcommand of `metaq broker`.
pub fn run(command: BrokerCommand) -> Result<ExitCode> {
    match command {
        BrokerCommand::Promote(args) => run_on(&args.cluster.clone(), |cluster| promote(cluster, args)),
        BrokerCommand::Forget(args) => run_on(&args.of.cluster.clone(), |cluster| orders::forget(cluster, args)),
        BrokerCommand::Manual(args) => run_on(&args.cluster.clone(), |cluster| orders::manual(cluster, args)),
        BrokerCommand::Drain(args) => run_on(&args.cluster.clone(), |cluster| drain(cluster, args)),
        BrokerCommand::Undrain(args) => run_on(&args.cluster.clone(), |cluster| undrain(cluster, args)),
        BrokerCommand::Lag(args) => run_on(&args.of.cluster.clone(), |cluster| lag(cluster, args)),
        BrokerCommand::Producers(args) => run_on(&args.cluster.clone(), |cluster| producers(cluster, args)),
        BrokerCommand::Clean(args) => run_on(&args.cluster.clone(), |cluster| clean(cluster, args)),
    }
}

/// How many slaves are asked to become the master, if another one turns out to have more of the log each time.
const TRIES: usize = 3;

/// A slave that answers.
#[derive(Clone)]
struct Slave {
    id: i64,
    address: String,
    log: Lineage,
}

impl Slave {
    fn end(&self) -> i64 {
        self.log.end().0 as i64
    }
}

async fn promote(cluster: Cluster, args: PromoteArgs) -> Result<ExitCode> {
    if let Some(all) = cluster.admin.controllers().await? {
        let is_applying = all.overview.groups.get(&args.broker).is_some_and(|report| !report.applicants.is_empty());
        if is_applying || all.managed(&args.broker).is_some() {
            return orders::promote(cluster, all, args).await;
        }
    }
    let table = cluster.admin.clusters().await?.broker_addr_table;
    let Some(data) = table.get(&args.broker) else {
        let failure = Failure::refused(format!("broker `{}` is not registered", args.broker));
        let list = cluster.command("cluster list");
        let hint = match nearest(&args.broker, table.keys().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`? list all with {list}"),
            None => format!("list all with {list}"),
        };
        return Err(failure.hint(hint).into());
    };
    let master = data.broker_addrs.get(&0);
    if let Some(address) = master {
        if cluster.admin.replication(address).await.is_ok() && !args.force {
            let failure = Failure::refused(format!("the master of {} is still responding at {address}", args.broker));
            return Err(failure.hint("stop it first: with two masters, acknowledged messages can be lost").into());
        }
    }
    let slaves = slaves(&cluster, data).await;
    let mut chosen = choose(&slaves, &args)?.clone();
    let columns = [("broker", "BROKER"), ("id", "ID"), ("address", "ADDRESS"), ("logEnd", ""), ("log", "LOG END")];
    let mut changes = Listing::new(&columns, "nothing");
    let (id, end) = (Cell::Number(chosen.id), Cell::Number(chosen.end()));
    changes.push(vec![Cell::text(&args.broker), id, Cell::text(&chosen.address), end, Cell::text(size(chosen.end()))]);
    let what = format!("promote slave {} at {} to master of {}", chosen.id, chosen.address, args.broker);
    if !confirmed(&cluster.screen, &Plan { what, changes }, args.confirm, &args.list)? {
        return Ok(ExitCode::SUCCESS);
    }
    let mut tries = 1;
    loop {
        // The slave may not have heard yet that the master is gone; here it was looked at.
        let refused = match cluster.admin.promote(&chosen.address, true, args.force).await {
            Ok(end) => {
                let Slave { id, address, .. } = chosen;
                tell!("slave {id} at {address} is the master of {}; its log ended at {end}", args.broker);
                tell_promise(&cluster, &address).await;
                return Ok(ExitCode::SUCCESS);
            }
            Err(refused) => refused,
        };
        // Another one may have been writing what it had got of the master when it was asked where its log ends.
        let newest = choose(&self::slaves(&cluster, data).await, &args)?.clone();
        if newest.id == chosen.id || tries == TRIES {
            let Error::Refused { remark, .. } = refused else { return Err(refused.into()) };
            let hint = "start the unreachable slaves; `--force` promotes anyway and loses messages that only they have";
            let failure = Failure::refused(&remark);
            return Err(if remark.starts_with("AskOthers") { failure.hint(hint) } else { failure }.into());
        }
        tell!("slave {} was not promoted, and slave {} now has a newer log: {refused}", chosen.id, newest.id);
        (chosen, tries) = (newest, tries + 1);
    }
}

/// Says what the new master waits for.
async fn tell_promise(cluster: &Cluster, address: &str) {
    match cluster.admin.replication(address).await.ok().and_then(|state| state.nodes_needed) {
        Some(1) => tell!("it is an ASYNC_MASTER: sends wait for no slave"),
        Some(nodes) => {
            tell!("it is a SYNC_MASTER: sends succeed while {nodes} replicas are in sync, including the master")
        }
        None => {}
    }
}

/// The slaves that answer.
async fn slaves(cluster: &Cluster, data: &BrokerData) -> Vec<Slave> {
    let mut slaves = Vec::new();
    for (id, address) in data.broker_addrs.iter().filter(|(id, _)| **id > 0) {
        match cluster.admin.replication(address).await {
            Ok(state) => slaves.push(Slave { id: *id, address: address.clone(), log: Lineage::of(&state) }),
            Err(error) => tell!("warning: slave {id} at {address} does not respond: {error}"),
        }
    }
    slaves
}

/// The slave asked for, or the one whose log is newest.
fn choose<'a>(slaves: &'a [Slave], args: &PromoteArgs) -> Result<&'a Slave> {
    let Some(newest) = slaves.iter().max_by(|one, other| one.log.compare(&other.log).then(other.id.cmp(&one.id)))
    else {
        return Err(Failure::refused(format!("no slave of {} responds", args.broker)).into());
    };
    let Some(id) = args.id else { return Ok(newest) };
    let Some(chosen) = slaves.iter().find(|slave| slave.id == id) else {
        return Err(
            Failure::refused(format!("slave {id} of {} is not registered or does not respond", args.broker)).into()
        );
    };
    if chosen.log.compare(&newest.log).is_lt() && !args.force {
        let failure = Failure::refused(format!("slave {} has a newer log than slave {id}", newest.id));
        return Err(failure
            .hint("promote that slave, or use `--force` and lose the messages that this one lacks")
            .into());
    }
    Ok(chosen)
}
