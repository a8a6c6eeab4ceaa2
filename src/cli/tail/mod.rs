//! `metaq tail`: the messages of a topic, as they are and as they come.

mod follow;
mod merge;
mod place;
mod range;

use std::collections::VecDeque;
use std::future::Future;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use futures::future::{select, Either};

use self::follow::follow;
pub use self::merge::Merge;
pub use self::place::{From, Place};
pub use self::range::{ends, named, Range};
use self::range::{ranges, readable};
use super::connect::{run as run_on, Cluster, ClusterArgs};
use super::console::{data_line, tell, words};
use super::fail::Failure;
use super::show::{count, escaped, message_columns, message_row, Cell, Listing, Screen, Template};
use super::signals;
use crate::client::{ConsumeFrom, PullConsumerBuilder, Received};
use crate::proto::filter::{ExpressionType, Filter, FilterError};

/// Messages shown of a topic if it is not said where to begin.
const LAST: u64 = 10;

/// Print the messages of a topic
///
/// By default this prints the last ten messages, or all since `--from`, and
/// commits no offsets. With `--follow` it then waits for new messages.
///
///   metaq tail Orders --follow
///   metaq tail Orders --from begin --tag 'paid || shipped'
///   metaq tail Orders --sql "price > 10 AND region = 'eu'"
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
    /// Topic name
    topic: String,
    /// Start position: `begin`, `end`, an offset, or a time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true)]
    from: Option<From>,
    /// End position, exclusive; same forms as `--from`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true, conflicts_with_all = ["follow", "group"])]
    to: Option<From>,
    /// Show the last N messages
    #[arg(short = 'l', long, value_name = "N", conflicts_with_all = ["from", "group"])]
    last: Option<u64>,
    /// Exit after N messages
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    max: Option<u64>,
    /// Wait for more messages until Ctrl-C
    #[arg(short = 'f', long)]
    follow: bool,
    /// Only messages with one of these tags: `a || b`
    #[arg(short = 't', long, value_name = "TAGS", default_value = "*")]
    tag: String,
    /// Only messages that match an SQL92 expression, such as `price > 10 AND region IN ('eu', 'us')`, or a filter
    /// module: `wasm:NAME ARGUMENT`
    #[arg(long, value_name = "EXPRESSION", conflicts_with = "tag", value_parser = expression)]
    sql: Option<String>,
    /// Only this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE", conflicts_with = "group")]
    queue: Option<String>,
    /// Consume as a member of this group
    #[arg(short = 'g', long)]
    group: Option<String>,
    /// Print a line of JSON for each message
    #[arg(long)]
    json: bool,
    /// Print each message with this template, such as `{topic} {queue} {offset} {key} {body}`; `\t` and `\n` are
    /// escapes
    #[arg(long, value_name = "TEMPLATE", conflicts_with = "json")]
    format: Option<String>,
}

/// Checks an expression before a broker has to; what brokers are told is its text.
fn expression(text: &str) -> Result<String, FilterError> {
    Filter::compile(&ExpressionType::Sql92, text).map(|_| text.to_owned())
}

impl TailArgs {
    /// Whether not all messages are wanted.
    fn chooses(&self) -> bool {
        self.sql.is_some() || self.tag != "*"
    }

    fn subscribe(&self, builder: PullConsumerBuilder) -> PullConsumerBuilder {
        match &self.sql {
            Some(expression) => builder.subscribe_sql(&self.topic, expression),
            None => builder.subscribe(&self.topic, &self.tag),
        }
    }
}

/// Runs `metaq tail`.
pub fn run(args: TailArgs) -> Result<ExitCode> {
    run_on(&args.cluster.clone(), |cluster| async move {
        let mut printer = Printer::new(cluster.screen, &args)?;
        cluster.route(&args.topic).await?;
        match &args.group {
            Some(group) => consume(&cluster, &args, group, &mut printer).await?,
            None => until_stopped(look(&cluster, &args, &mut printer)).await?.unwrap_or_default(),
        }
        Ok(ExitCode::SUCCESS)
    })
}

/// Does some work; `None` if Ctrl-C came before it was done.
async fn until_stopped<T>(work: impl Future<Output = Result<T>>) -> Result<Option<T>> {
    let stopped = signals::stop_requested();
    futures::pin_mut!(work, stopped);
    match select(work, stopped).await {
        Either::Left((done, _)) => done.map(Some),
        Either::Right(_) => Ok(None),
    }
}

/// In no group.
async fn look(cluster: &Cluster, args: &TailArgs, printer: &mut Printer) -> Result<()> {
    let mut ranges = ranges(cluster, args).await?;
    let waiting: i64 = ranges.iter().map(Range::len).sum();
    if waiting == 0 && !args.follow {
        tell!("there are no messages to show");
        let send = words!("send {} 'a first message'", args.topic);
        cluster.hint("`--from begin` shows all messages, `--follow` waits for more; send one with", &send);
        return Ok(());
    }
    let reader = args.subscribe(cluster.client.reader()).consume_from(ConsumeFrom::First);
    ranges.retain(|range| args.follow || range.len() > 0);
    let queues = ranges.iter().map(|range| range.queue.clone()).collect();
    let mut reader = reader.assign(queues).flow_control(256, 16 << 20).start().await?;
    let mut merge = Merge::start(&mut reader, ranges).await?;
    let last = args.last.or_else(|| args.from.is_none().then_some(LAST));
    let (mut newest, mut bytes) = (VecDeque::new(), 0);
    while let Some(message) = merge.next(&mut reader).await? {
        let Some(last) = last else {
            if printer.print(&message) != Printed::Fine {
                return Ok(());
            }
            continue;
        };
        bytes += message.body.len();
        newest.push_back(message);
        if newest.len() as u64 > last {
            bytes -= newest.pop_front().map_or(0, |oldest| oldest.body.len());
        }
        super::hosted::check_room(bytes)?;
    }
    for message in newest {
        if printer.print(&message) != Printed::Fine {
            return Ok(());
        }
    }
    if printer.printed == 0 && !args.follow {
        let lack = if args.sql.is_some() { "matches the expression" } else { "matches the tag" };
        tell!("none of the {} in this range {lack}", count(waiting, "message"));
    }
    if args.follow {
        for message in merge.behind() {
            if printer.print(&message) != Printed::Fine {
                return Ok(());
            }
        }
        follow(cluster, args, &mut reader, |message| printer.print(message)).await?;
    }
    Ok(())
}

/// As a member of a group: until nothing waits, or on and on.
async fn consume(cluster: &Cluster, args: &TailArgs, group: &str, printer: &mut Printer) -> Result<()> {
    if cluster.is_narrowed() {
        // With another list of queues this member would compute shares that overlap those of the others.
        let failure =
            Failure::usage("a group shares the queues of all brokers, so `--group` cannot be limited to some brokers");
        return Err(failure.hint("omit `--cluster` and `--broker`, or `--group`").into());
    }
    readable(cluster, &args.topic).await?;
    let from = match args.from {
        None => ConsumeFrom::Last,
        // `Last` gives all of a young queue.
        Some(From::End) => ConsumeFrom::Time(cluster.now()),
        Some(From::Begin) => ConsumeFrom::First,
        Some(From::Time(when)) => ConsumeFrom::Time(cluster.start_time(when)?),
        Some(From::Offset(_)) => {
            let failure = Failure::usage("`--from OFFSET` cannot be used with `--group`");
            let reset = cluster.command(&words!("group reset {} {} --to PLACE", group, args.topic));
            return Err(failure.hint(format!("set the group's offsets with {reset}")).into());
        }
    };
    // One at a time: what was polled counts as consumed, so nothing may be polled that is not printed.
    let builder = args.subscribe(cluster.client.pull_consumer(group)).consume_from(from).poll_max(1);
    let mut consumer = builder.start().await?;
    let work = follow::consume(cluster, args, &mut consumer, |message| printer.print(message));
    let outcome = until_stopped(work).await;
    if matches!(outcome, Ok(Some(Printed::Unheard))) {
        drop(consumer);
    } else {
        consumer.close().await;
    }
    outcome.map(drop)
}

/// What came of printing a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Printed {
    /// There may be more.
    Fine,
    /// It was the last one wanted.
    Enough,
    /// Nobody reads any more.
    Unheard,
}

/// Prints messages one by one.
struct Printer {
    screen: Screen,
    columns: Listing,
    template: Option<Template>,
    json: bool,
    left: u64,
    printed: u64,
}

impl Printer {
    fn new(screen: Screen, args: &TailArgs) -> Result<Printer> {
        let columns = message_columns("");
        let template = args.format.as_deref().map(Template::parse).transpose()?;
        if let Some(template) = &template {
            template.check(columns.columns.iter().map(|column| column.key))?;
        }
        Ok(Printer { screen, columns, template, json: args.json, left: args.max.unwrap_or(u64::MAX), printed: 0 })
    }

    fn print(&mut self, message: &Received) -> Printed {
        let message = &*message.unpacked();
        let row = message_row(message);
        let line = match &self.template {
            Some(template) => template.fill(|name| self.columns.cell(&row, name), &self.screen),
            None if self.json => data_line(&self.columns.object(&row).to_string()).into_bytes(),
            None => self.for_eyes(message),
        };
        if !self.screen.line(&line) {
            return Printed::Unheard;
        }
        self.printed += 1;
        self.left = self.left.saturating_sub(1);
        if self.left == 0 {
            Printed::Enough
        } else {
            Printed::Fine
        }
    }

    fn for_eyes(&self, message: &Received) -> Vec<u8> {
        let time = Cell::Time(message.stored_at).human(self.screen.zone);
        let place = format!("{}/{}@{}", message.queue.broker_name, message.queue.queue_id, message.offset);
        let mut line = format!("{time}  {}  ", escaped(place.as_bytes()));
        if let Some(tag) = message.tag() {
            line += &format!("[{}] ", escaped(tag.as_bytes()));
        }
        let keys: Vec<_> = message.keys().collect();
        if !keys.is_empty() {
            line += &format!("{}: ", escaped(keys.join(" ").as_bytes()));
        }
        line += &escaped(&message.body);
        line.into_bytes()
    }
}
