//! `metaq offset`: finds offsets by time, and shows consume queue entries.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::offsets::{self, EntriesArgs, SearchArgs};
use crate::cli::support::command::List;

#[derive(Debug, Args)]
pub struct OffsetArgs {
    #[command(subcommand)]
    command: OffsetCommand,
}

#[derive(Debug, Subcommand)]
enum OffsetCommand {
    /// Find the offset at a given time in each queue of a topic
    Search(List<SearchArgs>),
    /// Show consume queue entries: where each message is in the commit log
    Entries(List<EntriesArgs>),
}

pub fn run(args: OffsetArgs) -> Result<ExitCode> {
    match args.command {
        OffsetCommand::Search(it) => it.run(offsets::search),
        OffsetCommand::Entries(it) => it.run(offsets::entries),
    }
}
