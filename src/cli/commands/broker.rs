//! The subcommands of `metaq broker`.

use std::process::ExitCode;

use anyhow::Result;
use clap::Subcommand;

use crate::admin::brokers::clean::{self, CleanArgs};
use crate::admin::brokers::drain::{self, DrainArgs};
use crate::admin::brokers::inspect::{self, BrokerLagArgs, InspectArgs};
use crate::admin::brokers::orders::{self, GroupArgs, MemberArgs};
use crate::admin::brokers::promote::{self, PromoteArgs};
use crate::cli::support::command::{Change, Confirm, List};

#[derive(Debug, Subcommand)]
pub enum BrokerCommand {
    /// Promote a slave to master
    ///
    /// Without --id, the slave with the newest log is promoted. The other slaves follow it automatically.
    ///
    /// With automatic failover this is a planned switch-over: the master finishes its sends and becomes a slave.
    ///
    /// Otherwise use it after the master has failed, and restart the old master as a slave (`metaq broker --broker-id ID`).
    Promote(Confirm<PromoteArgs>),
    /// Remove a member that is gone for good from a group with automatic failover
    ///
    /// The member has to be stopped, and outside the in-sync set.
    Forget(Confirm<MemberArgs>),
    /// End automatic failover for a group, and go back to promotion by hand
    ///
    /// The members save their present roles. Then restart each without --failover.
    Manual(Confirm<GroupArgs>),
    /// Stop routing sends to a broker, while consumers finish its messages
    ///
    /// This clears the write bit of brokerPermission at the master and its slaves. They save it, so it lasts across
    /// restarts and elections, until `metaq broker undrain`.
    Drain(Change<DrainArgs>),
    /// Route sends to a drained broker again
    Undrain(Change<DrainArgs>),
    /// Show the lag of all groups on a broker
    Lag(List<BrokerLagArgs>),
    /// List the producers that are connected to a broker
    Producers(List<InspectArgs>),
    /// Delete expired or unused files now
    Clean(Confirm<CleanArgs>),
}

pub fn run(command: BrokerCommand) -> Result<ExitCode> {
    match command {
        BrokerCommand::Promote(it) => it.run(promote::promote),
        BrokerCommand::Forget(it) => it.run(orders::forget),
        BrokerCommand::Manual(it) => it.run(orders::manual),
        BrokerCommand::Drain(it) => it.run(drain::drain),
        BrokerCommand::Undrain(it) => it.run(drain::undrain),
        BrokerCommand::Lag(it) => it.run(inspect::lag),
        BrokerCommand::Producers(it) => it.run(inspect::producers),
        BrokerCommand::Clean(it) => it.run(clean::clean),
    }
}
