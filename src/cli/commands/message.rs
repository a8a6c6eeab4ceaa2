//! `metaq message`: finds, explains, resends and recalls messages.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::messages::bodies::BodyArg;
use crate::admin::messages::explain::{ExplainMessage, explain};
use crate::admin::messages::resend::{RecallMessage, Recalled, ResendMessage, recall, resend};
use crate::admin::messages::search::{SearchMessages, SearchPage, search};
use crate::admin::messages::trace::{TraceMessage, trace};
use crate::admin::messages::waiting::{self, ListWaiting};
use crate::admin::messages::{self, FindMessages, ShowMessage};
use crate::admin::record::{Cell, Listing};
use crate::admin::text::{count, words};
use crate::admin::{Cluster, Partial};
use crate::cli::support::command::{Confirm, List, Show};
use crate::cli::support::output::say;
use crate::cli::support::show::{JsonArg, ListArgs, message_table, print_json};

#[derive(Debug, Args)]
pub struct MessageArgs {
    #[command(subcommand)]
    command: MessageCommand,
}

#[derive(Debug, Subcommand)]
enum MessageCommand {
    /// Show a message by its id, with all its properties
    Show(Show<ShowMessage>),
    /// Find messages by key, including scheduled ones and those of open transactions
    Find(List<FindMessages>),
    /// Say where a message is, and how far each group is with it
    ///
    /// It needs no tracing.
    ///
    ///   metaq message explain Orders --key order-1
    #[command(verbatim_doc_comment)]
    Explain(Show<ExplainMessage>),
    /// List a topic's delayed and scheduled messages that are not delivered yet
    Waiting(List<ListWaiting>),
    /// List a topic's messages or search their bodies, one page at a time; `metaq tail --contains` reads to the end
    Search(List<SearchMessages>),
    /// Show the message trace: which clients sent and consumed a message
    ///
    /// Clients must have tracing enabled (Java: `enableMsgTrace`), and brokers need
    /// `traceTopicEnable=true`.
    #[command(verbatim_doc_comment)]
    Trace(List<TraceMessage>),
    /// Send a stored message again
    ///
    /// By default a copy goes to the same topic, so all groups receive it. With
    /// `--group`, one consumer of that group consumes the message directly.
    #[command(verbatim_doc_comment)]
    Resend(Confirm<ResendMessage>),
    /// Recall a scheduled message before its delivery time
    ///
    /// Messages sent with a delay level
    /// have no recall handle.
    #[command(verbatim_doc_comment)]
    Recall(Show<RecallMessage>),
}

pub fn run(args: MessageArgs) -> Result<ExitCode> {
    match args.command {
        MessageCommand::Show(it) => it.run(messages::show),
        MessageCommand::Find(it) => it.run_with(find),
        MessageCommand::Explain(it) => it.run_with(print_explanation),
        MessageCommand::Waiting(it) => it.run(waiting::list),
        MessageCommand::Search(it) => it.run_with(async |cluster, args, list| {
            let body = args.body;
            let flag = if args.newest_first { "--before" } else { "--after" };
            let page = search(cluster.clone(), args).await?;
            if list.json.json {
                print_json(&page);
                return Ok(());
            }
            let SearchPage { messages, read, left, next, .. } = page;
            let read = count(read as i64, "message");
            let empty = if next.is_some() { "no match in this page" } else { "no match" };
            cluster.closing_note(match next {
                Some(next) => format!("note: read {read}, and {left} are left; `{flag} {next}` goes on"),
                None => format!("note: read {read}, up to the end"),
            });
            list.print(Listing { empty, ..message_table(messages, body, &list) })
        }),
        MessageCommand::Trace(it) => it.run(trace),
        MessageCommand::Resend(it) => it.run_with(async |cluster, args, confirm| {
            let table = |messages| message_table(messages, BodyArg::default(), &confirm.list);
            match confirm.apply((cluster, args), resend, table).await?.flatten() {
                Some(sent) if confirm.list.json.json => confirm.list.json.print(sent, &[]),
                Some(sent) => say!("{}/{}@{}  {}", sent.broker, sent.queue, sent.offset, sent.id),
                None => {}
            }
            Ok(())
        }),
        MessageCommand::Recall(it) => it.run_with(async |cluster, args, json| {
            match recall(cluster, args).await? {
                recalled if json.json => json.print(recalled, &[]),
                Recalled { topic, id } => say!("recalled {id}; it will not be delivered to {topic}"),
            }
            Ok(())
        }),
    }
}

async fn find(cluster: Cluster, args: FindMessages, list: ListArgs) -> Result<()> {
    let topic = args.topic.clone();
    let body = args.body;
    let Partial { data: found, outcome } = messages::find(cluster.clone(), args).await?;
    if list.is_table()
        && let Some(first) = found.first()
    {
        cluster.closing_hint("see a message's details with", &words!("message show {} --topic {}", first.id, topic));
    }
    let has_waiting = found.iter().any(|message| message.state.is_some());
    let mut table = message_table(found, body, &list);
    if has_waiting && list.is_table() {
        clear_places_of_waiting(&mut table);
    }
    list.print(if has_waiting { table.titled("state", "STATE") } else { table })?;
    outcome
}

/// Clears the queue and offset of each message that has a state: they are those in a system topic.
fn clear_places_of_waiting(table: &mut Listing) {
    let columns = ["state", "queue", "offset"].map(|key| table.columns.iter().position(|column| column.key == key));
    let [Some(state), Some(queue), Some(offset)] = columns else { return };
    for row in table.rows.iter_mut().filter(|row| row[state] != Cell::None) {
        row[queue] = Cell::None;
        row[offset] = Cell::None;
    }
}

async fn print_explanation(cluster: Cluster, args: ExplainMessage, json: JsonArg) -> Result<()> {
    let messages = explain(cluster, args).await?;
    if json.json {
        print_json(&messages);
        return Ok(());
    }
    for message in messages {
        say!("{}: {}", message.id, message.what);
        for progress in &message.groups {
            say!("  {}: {}", progress.group, progress.what);
        }
        if message.queue.is_some() && message.groups.is_empty() {
            say!("  No group reads this topic.");
        }
    }
    Ok(())
}
