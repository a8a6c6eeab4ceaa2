//! `metaq audit`: checks a real cluster against the delivery guarantees.
//!
//! [`run`] records histories under load, and [`verdict`] reads and checks them.

mod load;
mod pauses;
mod reading;
mod run;
mod verdict;

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

/// Check recorded client histories for lost, duplicated or reordered messages
///
/// A recording client (`Client::record` in the library, or `metaq audit run`)
/// writes one history file. This command merges the histories and runs each
/// checker whose guarantee applies: acknowledged messages are kept, groups receive
/// every message, offsets have no gaps, and more. Skipped checkers are listed with
/// the reason.
///
///   metaq audit run --topic T --seconds 60 --history DIR    run load, then check
///   metaq audit DIR                                         check again
///   metaq audit one.history other.history --json
///
/// The clocks of the recording processes must agree, as they do on one machine.
/// The exit code is 1 if a guarantee was violated.
#[derive(Debug, Args)]
#[command(verbatim_doc_comment, args_conflicts_with_subcommands = true, arg_required_else_help = true)]
pub struct AuditArgs {
    #[command(subcommand)]
    command: Option<AuditCommand>,
    #[command(flatten)]
    files: verdict::FilesArgs,
}

#[derive(Debug, Subcommand)]
enum AuditCommand {
    /// Produce and consume messages, record the history, read the topic back, and check it
    ///
    /// Inject faults into brokers, machines or the network while this runs. Use a dedicated topic; messages of other
    /// producers are ignored. With `--producers 0 --consumers 0` the command only reads the topic and checks.
    Run(run::RunArgs),
}

/// Runs `metaq audit`.
pub fn run(args: AuditArgs) -> Result<ExitCode> {
    match args.command {
        Some(AuditCommand::Run(args)) => run::run(args),
        None => verdict::run(&args.files),
    }
}
