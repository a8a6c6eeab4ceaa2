//! `metaq tail`: prints a topic's stored messages, and can follow new ones.

mod follow;
mod printer;

use std::future::Future;
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::Args;
use futures::future::{Either, select};

use self::follow::follow;
use self::printer::{Printed, Printer};
use crate::admin::messages::place::From;
use crate::admin::messages::range::{readable, require_all_queues};
use crate::admin::messages::read::{ReadMessages, read};
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, groups};
use crate::cli::support::connect::ClusterArgs;
use crate::cli::support::signals;
use crate::client::{ConsumeFrom, PullConsumerBuilder};

/// Print the messages of a topic
///
/// By default this prints the last ten messages, or all since `--from`, and
/// commits no offsets. With `--follow` it then waits for new messages.
///
///   metaq tail Orders --follow
///   metaq tail Orders --from begin --tag 'paid || shipped'
///   metaq tail Orders --sql "price > 10 AND region = 'eu'"
///   metaq tail Orders --from begin --contains 'order 4711'
///   metaq tail Orders --from 10m --format '{stored} {key} {body}'
///   metaq tail Orders --from begin --json | jq .body
///
/// With `--group` it joins that consumer group: it takes part in the rebalance and
/// commits offsets.
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct TailArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    read: ReadMessages,
    /// Wait for more messages until Ctrl-C
    #[arg(short = 'f', long, conflicts_with = "to")]
    follow: bool,
    /// Consume as a member of this group
    #[arg(short = 'g', long, conflicts_with_all = ["to", "last", "queue", "contains", "lite"])]
    group: Option<String>,
    /// Print a line of JSON for each message
    #[arg(long)]
    json: bool,
    /// Print each message with this template, such as `{topic} {queue} {offset} {key} {body}`; `\t` and `\n` are
    /// escapes
    #[arg(long, value_name = "TEMPLATE", conflicts_with = "json")]
    format: Option<String>,
}

impl TailArgs {
    fn subscribe(&self, builder: PullConsumerBuilder) -> PullConsumerBuilder {
        match &self.read.sql {
            Some(expression) => builder.subscribe_sql(&self.read.topic, expression),
            None => builder.subscribe(&self.read.topic, &self.read.tag),
        }
    }
}

/// Runs `metaq tail`.
pub fn run(args: TailArgs) -> Result<ExitCode> {
    args.cluster.run(async |cluster| {
        let mut printer = Printer::new(&cluster, &args)?;
        cluster.route(&args.read.topic).await?;
        match &args.group {
            Some(group) => consume(&cluster, &args, group, &mut printer).await?,
            None => until_stopped(read_without_group(&cluster, &args, &mut printer)).await?.unwrap_or_default(),
        }
        Ok(())
    })
}

/// Runs `work`; `None` if a stop signal such as Ctrl-C interrupts it.
async fn until_stopped<T>(work: impl Future<Output = Result<T>>) -> Result<Option<T>> {
    let stopped = signals::stop_requested();
    futures::pin_mut!(work, stopped);
    match select(work, stopped).await {
        Either::Left((done, _)) => done.map(Some),
        Either::Right(_) => Ok(None),
    }
}

async fn read_without_group(cluster: &Cluster, args: &TailArgs, printer: &mut Printer) -> Result<()> {
    let print = |excerpt, another_follows| Ok(printer.add(excerpt, another_follows)? == Printed::Fine);
    match read(cluster, &args.read, args.follow, print).await? {
        Some(ranges) if args.follow => {
            follow(cluster, args, &ranges, |message| printer.print_if_wanted(&args.read, message)).await
        }
        // The printed messages are valid, but a script that saves them has to learn if queues were missing.
        _ if args.read.from.is_some() && !args.follow => require_all_queues(cluster, &args.read.topic).await,
        _ => Ok(()),
    }
}

/// Consumes as a member of `group` until no message is left or, with `--follow`, until interrupted.
async fn consume(cluster: &Cluster, args: &TailArgs, group: &str, printer: &mut Printer) -> Result<()> {
    if cluster.is_narrowed() {
        // With another list of queues this member would compute shares that overlap those of the others.
        let failure =
            Failure::usage("a group shares the queues of all brokers, so `--group` cannot be limited to some brokers");
        return Err(failure.hint("omit `--cluster` and `--broker`, or `--group`").into());
    }
    readable(cluster, &args.read.topic).await?;
    groups::check_pullable(cluster, group).await?;
    let from = match args.read.from {
        None => ConsumeFrom::Last,
        // `ConsumeFrom::Last` would read a queue from its beginning while its first message is stored and recent.
        Some(From::End) => ConsumeFrom::Time(cluster.now().into()),
        Some(From::Begin) => ConsumeFrom::First,
        Some(From::Time(when)) => ConsumeFrom::Time(cluster.start_time(when)?.into()),
        Some(From::Offset(_)) => {
            let failure = Failure::usage("`--from OFFSET` cannot be used with `--group`");
            let reset = cluster.command(&words!("group reset {} {} --to PLACE", group, args.read.topic));
            return Err(failure.hint(format!("set the group's offsets with {reset}")).into());
        }
    };
    // Poll one message at a time: a polled message counts as consumed, so it has to be printed.
    let builder = args.subscribe(cluster.client.pull_consumer(group)).consume_from(from).poll_max(1);
    let mut consumer = builder.start().await?;
    let work = follow::consume(cluster, args, &mut consumer, |message| printer.print_if_wanted(&args.read, message));
    let outcome = until_stopped(work).await;
    if matches!(outcome, Ok(Some(Printed::Unheard))) {
        drop(consumer);
        return Ok(());
    }
    let committed = consumer.close().await.map_err(|error| error.cause);
    outcome?;
    committed.context("the offsets were not saved, so the group may get these messages again")
}
