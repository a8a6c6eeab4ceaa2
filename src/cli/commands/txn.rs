//! `metaq txn`: lists, shows, commits and rolls back open transactions.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::Cluster;
use crate::admin::text::words;
use crate::admin::transactions::{self, ListTransactions, OneTransaction, State};
use crate::cli::support::command::{Confirm, List, Show};
use crate::cli::support::show::JsonArg;

#[derive(Debug, Args)]
pub struct TxnArgs {
    #[command(subcommand)]
    command: TxnCommand,
}

#[derive(Debug, Subcommand)]
enum TxnCommand {
    /// List unresolved transactions, including those given up after too many back-checks
    List(List<ListTransactions>),
    /// Show a transaction and its half message
    Show(Show<OneTransaction>),
    /// Commit a transaction on behalf of its producer; consumers receive the message
    Commit(Confirm<OneTransaction>),
    /// Roll back a transaction on behalf of its producer; the message is never delivered
    Rollback(Confirm<OneTransaction>),
}

pub fn run(args: TxnArgs) -> Result<ExitCode> {
    match args.command {
        TxnCommand::List(it) => it.run_with(async |cluster, args, list| {
            let unresolved = transactions::list(cluster.clone(), args).await?;
            if list.is_table()
                && let Some(first) = unresolved.first()
            {
                cluster.closing_hint("see one with", &words!("txn show {}", first.id));
            }
            list.print(unresolved)
        }),
        TxnCommand::Show(it) => it.run_with(show),
        TxnCommand::Commit(it) => it.run(transactions::commit),
        TxnCommand::Rollback(it) => it.run(transactions::rollback),
    }
}

async fn show(cluster: Cluster, args: OneTransaction, json: JsonArg) -> Result<()> {
    let commit = words!("txn commit {}", args.id);
    let (half, state) = transactions::show(cluster.clone(), args).await?;
    json.print(half, &[]);
    match state {
        _ if json.json => {}
        State::Open => cluster.hint("wait for its producer, or resolve it with", &commit),
        State::GivenUp => cluster.hint("the broker has stopped its back-checks; resolve it with", &commit),
    }
    Ok(())
}
