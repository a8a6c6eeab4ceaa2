//! `metaq dlq`.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::dead_letters::redrive::{redrive, RedriveArgs};
use crate::admin::dead_letters::{self, ShowDeadLetters};
use crate::admin::messages::bodies::BodyArg;
use crate::admin::messages::records::Message;
use crate::admin::record::Listing;
use crate::admin::text::words;
use crate::admin::{Cluster, NoArgs, Partial};
use crate::cli::support::command::{Confirm, List};
use crate::cli::support::show::{message_table, ListArgs};

#[derive(Debug, Args)]
pub struct DlqArgs {
    #[command(subcommand)]
    command: DlqCommand,
}

#[derive(Debug, Subcommand)]
enum DlqCommand {
    /// List groups that have dead letters
    List(List<NoArgs>),
    /// Show a group's dead letters
    Show(List<ShowDeadLetters>),
    /// Redeliver a group's dead letters
    ///
    /// The messages go to the group's retry topic with their retry count reset, so no
    /// other group receives them. A redrive saves its position, and the next one
    /// resumes there. With a filter or `--again` the position is neither used nor
    /// saved, so running the command twice sends twice. Dead letters stay in the DLQ
    /// until retention deletes them.
    ///
    /// While a group consumes in order, brokers move messages sent to its retry topic
    /// back to the DLQ. Stop its consumers first, or use `--to-topic`.
    ///
    ///   metaq dlq redrive billing --dry-run
    ///   metaq dlq redrive billing --topic Orders --from 2h --yes
    ///   metaq dlq redrive billing --to-topic Orders --yes    to all groups
    #[command(verbatim_doc_comment)]
    Redrive(Confirm<RedriveArgs>),
}

pub fn run(args: DlqArgs) -> Result<ExitCode> {
    match args.command {
        DlqCommand::List(it) => it.run_with(async |cluster, args, list| {
            let queues = dead_letters::list(cluster.clone(), args).await?;
            if let Some(first) = queues.first().filter(|_| list.is_table()) {
                cluster.closing_hint("see them with", &words!("dlq show {}", first.group));
            }
            list.print(queues)
        }),
        DlqCommand::Show(it) => it.run_with(show),
        DlqCommand::Redrive(it) => it.run_with(async |cluster, args, confirm| {
            let (body, list) = (args.body, &confirm.list);
            let done = confirm.apply(redrive(cluster, args).await?, |letters| table(letters, body, list)).await?;
            let Some(Partial { data, outcome }) = done.flatten() else { return Ok(()) };
            if list.json.json {
                list.json.print(data, &[]);
            }
            outcome
        }),
    }
}

async fn show(cluster: Cluster, args: ShowDeadLetters, list: ListArgs) -> Result<()> {
    let (group, max, body) = (args.group.clone(), args.max, args.body);
    let letters = dead_letters::show(cluster.clone(), args).await?;
    if list.is_table() && !letters.is_empty() {
        if letters.len() == max {
            cluster.closing_note("note: there may be more; `--max N` shows them".to_owned());
        }
        cluster.closing_hint("redeliver them to the group with", &words!("dlq redrive {} --dry-run", group));
    }
    list.print(table(letters, body, &list))
}

/// Where they failed is what tells them apart.
fn table(letters: Vec<Message>, body: BodyArg, list: &ListArgs) -> Listing {
    Listing { empty: "no matching dead letters", ..message_table(letters, body, list).titled("topic", "TOPIC") }
}
