//! `metaq send`: messages from the command line, from standard input, from a file.

mod input;

use std::cell::Cell;
use std::future::ready;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::{Args, ValueEnum};
use futures::{StreamExt, TryStreamExt};
use tokio::io::BufReader;

use self::input::{Line, lines, read_file};
use crate::admin::failure::{self, Kind};
use crate::admin::messages::saved::Content;
use crate::admin::messages::send::{Prepared, STORED, SendMessages, SendOptions, Sender, SentMessage};
use crate::admin::text::{count, seconds, words};
use crate::admin::{Cluster, Failure};
use crate::cli::support::connect::ClusterArgs;
use crate::cli::support::output::{say, tell};
use crate::cli::support::show::{JsonArg, Progress, print_json};
use crate::client::{CompressionType, SendError};

/// The maximum number of sends in flight when lines come from standard input.
const IN_FLIGHT: usize = 64;
/// The number of send results that are printed individually. After that, only progress is shown.
const LISTED_MAX: u64 = 10;

/// Send messages
///
/// Each BODY argument is one message. Without arguments, each line of standard
/// input is one message: line ends and a byte order mark are removed, and empty
/// lines are skipped. With `-f`, the whole file is one message, byte for byte.
///
///   metaq send Orders 'a book' 'a pen' --tag paid
///   metaq send Orders -k order-17 --ordered 'a book'    ordered by key
///   metaq send Orders --delay 10s 'a reminder'
///   metaq send Orders --at 18:30 'time to go'
///   metaq send Orders < lines.txt
///   metaq tail Orders --from begin --json | metaq send Copy --input json
///   seq 5 | sed 's/^/order-&:/' | metaq send Orders --split :
///
/// The first message creates a missing topic if brokers have
/// `autoCreateTopicEnable=true`. The command stops with exit code 3 at a message
/// whose fsync or replication the broker does not confirm.
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct SendArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
    #[command(flatten)]
    send: SendMessages,
    /// Send this file as one message; `-` is standard input
    #[arg(short = 'f', long, value_name = "FILE", conflicts_with = "bodies")]
    pub file: Option<PathBuf>,
    /// Split each input line at this separator into key and body
    #[arg(long, value_name = "SEPARATOR", conflicts_with_all = ["bodies", "file"])]
    pub split: Option<String>,
    /// Format of the input lines
    #[arg(long, value_name = "FORM", default_value = "text", conflicts_with_all = ["bodies", "file", "split"])]
    input: Input,
    /// Timeout of one send, including retries
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = seconds)]
    pub timeout: Duration,
    /// Compression of bodies of 4096 bytes or more
    #[arg(long, value_name = "HOW", default_value = "zlib")]
    pub compress: Compress,
    #[command(flatten)]
    pub json: JsonArg,
    /// Do not print send results
    #[arg(short = 'q', long)]
    pub quiet: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Input {
    /// A body
    Text,
    /// An object with `body`, `tag`, `keys`, `properties` and `flag`, as `metaq tail --json` and `metaq dlq export` write it
    Json,
}

/// The values of `--compress`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Compress {
    /// Every RocketMQ client reads it
    Zlib,
    /// Fast; Java clients from 4.9.4 on read it
    Lz4,
    /// Small; Java clients from 4.9.4 on read it
    Zstd,
    /// No compression
    None,
}

pub fn run(args: SendArgs) -> Result<ExitCode> {
    args.cluster.run(|cluster| send(cluster, &args))
}

async fn send(cluster: Cluster, args: &SendArgs) -> Result<()> {
    let compression = match args.compress {
        Compress::Zlib => Some(CompressionType::Zlib),
        Compress::Lz4 => Some(CompressionType::Lz4),
        Compress::Zstd => Some(CompressionType::Zstd),
        Compress::None => None,
    };
    let timeout = if args.timeout.is_zero() { Duration::from_secs(1) } else { args.timeout };
    let options =
        SendOptions { timeout, compression, bodies_have_keys: args.split.is_some() || args.input == Input::Json };
    let sender = Sender::start(&cluster, &args.send, options).await?;
    let mut results = Results { cluster: &cluster, args, sent: 0, progress: None };
    let outcome = send_all(&sender, &mut results).await;
    let sent = results.sent;
    drop(results);
    if let Err(error) = outcome {
        if sent > 0 {
            // Sends that were in flight together with the failed one may have succeeded.
            let is_of_send = error.is::<SendError>() || failure::kind(&error) == Kind::Unreachable;
            let at_least = if is_of_send { "at least " } else { "" };
            tell!("note: {at_least}{} had been sent before this error", count(sent as i64, "message"));
        }
        return Err(sender.explained(error).await);
    }
    if sent == 0 {
        return Err(Failure::usage("there was nothing to send").hint("empty lines are skipped").into());
    }
    if sent > LISTED_MAX && !args.quiet && !args.json.json {
        tell!("sent {} to {}", count(sent as i64, "message"), args.send.topic);
    }
    Ok(())
}

async fn send_all(sender: &Sender<'_>, results: &mut Results<'_>) -> Result<()> {
    let args = results.args;
    if let Some(file) = &args.file {
        let body = read_file(results.cluster, file).await?;
        return results.print_and_check(sender.send(Content::of_body(body)).await?);
    }
    if !args.send.bodies.is_empty() {
        return sender.send_bodies(|sent| results.print(sent)).await;
    }
    // A line of only white space is a valid plain body, but is skipped with `--split` or JSON input.
    let is_json = args.input == Input::Json;
    let is_message = |line: &Line| ready(args.split.is_none() && !is_json || !line.text.trim_ascii().is_empty());
    let lines = lines(BufReader::new(tokio::io::stdin()), is_json).try_filter(is_message);
    let has_noted_delay = Cell::new(args.send.delay.is_some() || args.send.at.is_some());
    let prepare = |line: Line| {
        let number = line.number;
        let content = if is_json { parse_json_line(&line, args) } else { split(line, args.split.as_deref()) }?;
        if content.had_delay && !has_noted_delay.replace(true) {
            tell!("note: the delay among the properties of line {number} has no effect; use `--delay` or `--at`");
        }
        sender.prepare(content).checked().map_err(|reason| Failure::usage(format!("line {number}: {reason}")).into())
    };
    // No line after an invalid one is sent.
    let until_error = |has_failed: &mut bool, message: Result<Prepared>| {
        ready((!std::mem::replace(has_failed, message.is_err())).then_some(message))
    };
    let mut lines = Box::pin(lines.and_then(|line| ready(prepare(line))).scan(false, until_error));
    let send_line = async |message: Result<Prepared>| sender.send_prepared(message?).await;
    // Send the first line alone: it may have to create the topic, and the others would overtake it.
    let Some(first) = lines.next().await else { return Ok(()) };
    results.print_and_check(send_line(first).await?)?;
    let mut sends = Box::pin(lines.map(&send_line).buffered(IN_FLIGHT));
    while let Some(sent) = sends.next().await {
        results.print_and_check(sent?)?;
    }
    Ok(())
}

fn parse_json_line(Line { number, text }: &Line, args: &SendArgs) -> Result<Content> {
    let content = Content::parse(text).map_err(|reason| Failure::usage(format!("line {number}: {reason}")))?;
    if args.send.ordered && args.send.keys.is_empty() && content.keys.is_empty() && content.message_group().is_none() {
        return Err(Failure::usage(format!("line {number} has no key, which `--ordered` needs")).into());
    }
    Ok(content)
}

/// A line's body, and its key if there is a separator.
fn split(Line { number, text: line }: Line, separator: Option<&str>) -> Result<Content> {
    let Some(separator) = separator else { return Ok(Content::of_body(line)) };
    let at = memchr::memmem::find(&line, separator.as_bytes()).filter(|at| *at > 0);
    let key = at.and_then(|at| std::str::from_utf8(&line[..at]).ok());
    let (Some(at), Some(key)) = (at, key) else {
        let text: String = String::from_utf8_lossy(&line).chars().take(80).collect();
        let what = format!("the line `{text}` has no key before a `{separator}` (line {number})");
        return Err(Failure::usage(what).hint("a key is UTF-8 text and not empty").into());
    };
    if at + separator.len() == line.len() {
        return Err(Failure::usage(format!("line {number} has no body after its key `{key}`")).into());
    }
    Ok(Content { keys: vec![key.to_owned()], ..Content::of_body(line[at + separator.len()..].to_vec()) })
}

/// Prints where messages were stored.
struct Results<'a> {
    cluster: &'a Cluster,
    args: &'a SendArgs,
    sent: u64,
    progress: Option<Progress>,
}

impl Results<'_> {
    /// Prints one result, and then fails unless that send got SEND_OK.
    fn print_and_check(&mut self, sent: SentMessage) -> Result<()> {
        let outcome = sent.check_durability();
        self.print(sent);
        outcome
    }

    fn print(&mut self, sent: SentMessage) {
        self.sent += u64::from(sent.durability == STORED);
        if self.args.json.json {
            print_json(&sent);
        } else if !self.args.quiet && self.sent <= LISTED_MAX {
            let SentMessage { broker, queue, offset, id, durability, recall_handle, .. } = sent;
            let warning = if durability == STORED { "" } else { durability };
            say!("{}", format!("{broker}/{queue}@{offset}  {id}  {warning}").trim_end());
            if let Some(handle) = recall_handle {
                tell!("note: {} cancels it", self.cluster.command(&words!("message recall {}", handle)));
            }
        } else {
            let clock = &self.cluster.env.clock;
            self.progress.get_or_insert_with(|| Progress::new(clock, "sending", None)).at(self.sent);
        }
    }
}
