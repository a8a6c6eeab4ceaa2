//! `metaq standby`: the copies of a cluster at other sites.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::NoArgs;
use crate::admin::brokers::standbys::{self, StandbyName, WaitArgs};
use crate::cli::support::command::{Confirm, List};

#[derive(Debug, Args)]
pub struct StandbyCommands {
    #[command(subcommand)]
    command: StandbyCommand,
}

#[derive(Debug, Subcommand)]
enum StandbyCommand {
    /// Show how far each standby is behind, which a disaster would lose. It also works with a standby's own address as -n
    List(List<NoArgs>),
    /// Wait until a standby has all that the cluster has now; exit code 1 if that takes too long
    Wait(List<WaitArgs>),
    /// Stop expecting a standby that was stopped for good. Its folder stays as it is
    Forget(Confirm<StandbyName>),
}

pub fn run(args: StandbyCommands) -> Result<ExitCode> {
    match args.command {
        StandbyCommand::List(it) => it.run(standbys::list),
        StandbyCommand::Wait(it) => it.run(standbys::wait),
        StandbyCommand::Forget(it) => it.run(standbys::forget),
    }
}
