//! `metaq bench backlog`: compares a broker that stores very many messages with one that stores few.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use serde_json::{Value, json};

use super::beside::Beside;
use super::local::{DataFolder, Ground, PrivateBroker};
use super::measured::grouped;
use super::restart::Restart;
use super::target::Target;
use super::work::{Bench, Extent, Sends};
use crate::cli::support::output::{say, tell};
use crate::env::real::{self, process};

/// The topic of both brokers.
const TOPIC: &str = "metaq_backlog";
/// The number of steps in which the backlog is built. The send rate of each is printed.
const PARTS: u64 = 20;
/// The number of messages at the end of the backlog that count as new. The reference broker holds as many.
const NEW_MESSAGES: u64 = 1_000_000;

/// Arguments of `metaq bench backlog`.
#[derive(Debug, Args)]
pub struct BacklogArgs {
    /// Size of the backlog, in messages
    #[arg(long, value_name = "N", default_value_t = 10_000_000)]
    messages: u64,
    /// Message body size; a stored record adds about 170 bytes
    #[arg(long, value_name = "BYTES", default_value_t = 20)]
    size: usize,
    /// Comparison rounds, each 1.5 s per broker; 0 only builds the backlog
    #[arg(long, value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Keep the backlog in this directory, and reuse existing data
    #[arg(long, value_name = "DIR")]
    folder: Option<PathBuf>,
    /// Directory for temporary data (default: the system's temporary directory)
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Set a broker.conf key for brokers that the benchmark starts; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// The measurements after one step of building the backlog.
struct Part {
    messages: u64,
    rate: f64,
    memory: u64,
}

/// Runs `metaq bench backlog`.
pub fn run(bench: &Bench, args: BacklogArgs) -> Result<ExitCode> {
    let data = args.data.clone().unwrap_or_else(std::env::temp_dir);
    let ground = Ground { env: real::env(), data, settings: args.set.clone(), cpu: None, program: None };
    let folder = match args.folder.clone() {
        Some(folder) => DataFolder::kept(&ground, folder)?,
        None => DataFolder::temporary(&ground, "backlog")?,
    };
    let mut value = serde_json::Map::new();
    let broker = PrivateBroker::start_in(&ground, &folder, &[])?;
    tell!("broker ready with the existing data after {:.0} ms", broker.ready_after.as_secs_f64() * 1e3);
    let parts = fill(bench, &broker, &args)?;
    value.insert("filling".to_owned(), parts.iter().map(Part::to_json).collect());
    if args.rounds > 0 {
        let rows = compare(bench, &ground, &broker, &args)?;
        value.insert("rows".to_owned(), rows);
        let (restart, broker) = Restart::measure(&ground, &folder, broker, |broker| {
            let target = broker.target(&bench.clock, TOPIC)?;
            bench.produce(&target, sends(args.size), extent(2.0, Some(NEW_MESSAGES))).map(drop)
        })?;
        value.insert("restart".to_owned(), restart.to_json());
        if !args.json {
            restart.print();
        }
        drop(broker);
    }
    if args.json {
        say!("{}", Value::Object(value));
    }
    Ok(ExitCode::SUCCESS)
}

/// Sends until the topic has `--messages` messages.
fn fill(bench: &Bench, broker: &PrivateBroker, args: &BacklogArgs) -> Result<Vec<Part>> {
    let target = broker.target(&bench.clock, TOPIC)?;
    let mut stored: u64 = target.ends(&bench.clock)?.iter().sum();
    let mut parts = Vec::new();
    while stored < args.messages {
        let step_messages = (args.messages - stored).min((args.messages / PARTS).max(1));
        let part = Extent::until(step_messages);
        let sent = bench.produce(&target, sends(args.size), part)?;
        sent.refuse_errors()?;
        stored += sent.messages.max(1);
        let part = Part { messages: stored, rate: sent.rate(), memory: process::anonymous_memory(broker.process())? };
        tell!(
            "{:>3} %  {:>13} messages  {:>9}/s  {:.1} MB anonymous",
            stored * 100 / args.messages,
            grouped(stored),
            grouped(part.rate as u64),
            part.memory as f64 / 1e6
        );
        parts.push(part);
    }
    Ok(parts)
}

/// Compares sends and pulls on the `large` broker with those on a new broker that has few messages.
fn compare(bench: &Bench, ground: &Ground, large: &PrivateBroker, args: &BacklogArgs) -> Result<Value> {
    let small = PrivateBroker::start(ground, &[])?;
    let few = small.target(&bench.clock, TOPIC)?;
    let many = large.target(&bench.clock, TOPIC)?;
    bench.produce(&few, sends(args.size), extent(60.0, Some(NEW_MESSAGES)))?;
    let rounds = args.rounds;
    let round = || extent(1.5, None);
    let single = Sends { in_flight: 64, batch: 1, ..sends(args.size) };
    if !args.json {
        Beside::print_head("few messages", "the backlog");
    }
    let mut rows = Vec::new();
    let mut done = |row: Beside| {
        if !args.json {
            row.print();
        }
        rows.push(row.to_json());
    };
    let send = |target: &Target, sends| bench.produce(target, sends, round());
    done(Beside::measure("send, 1 × 64", rounds, |_| send(&few, single), |_| send(&many, single))?);
    let batches = sends(args.size);
    done(Beside::measure("send batches of 32", rounds, |_| send(&few, batches), |_| send(&many, batches))?);
    let pull = |target: &Target, starts| bench.consume_from(target, starts, round());
    let ends = many.ends(&bench.clock)?;
    let pull_few = || pull(&few, vec![0; ends.len()]);
    // Read the small broker's messages once: the sends may have evicted them from the page cache.
    bench.consume_from(&few, vec![0; ends.len()], extent(5.0, None))?;
    let newest = ends.iter().map(|end| end.saturating_sub(NEW_MESSAGES / ends.len() as u64));
    let newest: Vec<u64> = newest.collect();
    done(Beside::measure("pull the newest", rounds, |_| pull_few(), |_| pull(&many, newest.clone()))?);
    // Each round reads a different part of the older half, since a part that was read before would be in the page
    // cache.
    let oldest = |round: usize| ends.iter().map(|end| end / 2 * round as u64 / rounds as u64).collect();
    done(Beside::measure("pull the oldest", rounds, |_| pull_few(), |round| pull(&many, oldest(round)))?);
    let memory = [&small, large].map(|broker| process::anonymous_memory(broker.process()));
    done(from_disk(bench, ground, (small, large), rounds)?);
    let [few, many] = [memory[0].as_ref(), memory[1].as_ref()].map(|bytes| bytes.copied().unwrap_or_default());
    if !args.json {
        say!("{:<24} {:>11.1} MB {:>11.1} MB", "anonymous memory", few as f64 / 1e6, many as f64 / 1e6);
    }
    let memory =
        json!({ "fewAnonymousBytes": few, "backlogAnonymousBytes": many, "messages": ends.iter().sum::<u64>() });
    rows.push(memory);
    Ok(Value::Array(rows))
}

/// Compares pulls that both brokers serve from disk. This separates the cost of the backlog's size from that of the
/// disk.
fn from_disk(
    bench: &Bench,
    ground: &Ground,
    (small, large): (PrivateBroker, &PrivateBroker),
    rounds: usize,
) -> Result<Beside> {
    let small = small.restart(ground, &["accessMessageInMemoryMaxRatio=0".to_owned()])?;
    let ends = small.target(&bench.clock, TOPIC)?.ends(&bench.clock)?;
    let pull = |broker: &PrivateBroker, round: usize| {
        broker.evict()?;
        let starts = ends.iter().map(|end| end * round as u64 / rounds as u64).collect();
        bench.consume_from(&broker.target(&bench.clock, TOPIC)?, starts, extent(1.0, None))
    };
    Beside::measure("the same, both from disk", rounds, |round| pull(&small, round), |round| pull(large, round))
}

/// The sends that make the backlog.
fn sends(size: usize) -> Sends {
    Sends { connections: 1, in_flight: 8, size, batch: 32, rate: None }
}

fn extent(seconds: f64, messages: Option<u64>) -> Extent {
    Extent { warmup: Duration::from_millis(300), span: Duration::from_secs_f64(seconds), messages }
}

impl Part {
    fn to_json(&self) -> Value {
        json!({ "messages": self.messages, "messagesPerSecond": self.rate, "anonymousBytes": self.memory })
    }
}
