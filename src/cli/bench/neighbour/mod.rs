//! `metaq bench neighbour`: what another client's disk work costs a producer.
//!
//! The other client, the noisy neighbour, always works on the same broker. In each round the producer is measured on
//! that broker, and as a control on a second broker. Both measurements share the disk and the processors with the
//! neighbour, and differ only in whether they share its broker process.

mod cold;
mod expiry;
mod queries;
mod report;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use serde_json::json;

use self::cold::ColdStore;
use self::expiry::FullSegment;
use self::report::Report;
use super::client::Client;
use super::local::{Ground, PrivateBroker};
use super::markdown::TableRow;
use super::measured::{Measured, span};
use super::target::Target;
use super::work::{Bench, Extent, Sends, in_flight, producer};
use crate::admin::text::seconds_f64;
use crate::cli::support::output::{say, tell};
use crate::env::real;

/// The producer's own topic.
const TOPIC: &str = "metaq_producer";
/// The producer's messages per second.
const RATE: f64 = 2_000.0;
/// The interval at which the producer checks whether the neighbour has finished.
const STEP: Duration = Duration::from_millis(10);

/// Arguments of `metaq bench neighbour`.
#[derive(Debug, Args)]
pub(crate) struct NeighbourArgs {
    /// Run only this neighbour; repeatable
    #[arg(long, value_name = "NAME")]
    only: Vec<Neighbour>,
    /// Size of the backlog, in messages of all four topics
    #[arg(long, value_name = "N", default_value_t = 2_000_000, value_parser = clap::value_parser!(u64).range(16..))]
    messages: u64,
    /// Message body size
    #[arg(long, value_name = "BYTES", default_value_t = 1024, value_parser = clap::value_parser!(u32).range(1..))]
    size: u32,
    /// How long the consumer and the queries run in a round, unless they reach the end of the backlog
    #[arg(long, value_name = "DURATION", default_value_t = 2.0, value_parser = seconds_f64)]
    seconds: f64,
    /// How long the producer warms up before a round, and how long it is then measured alone
    #[arg(long, value_name = "DURATION", default_value_t = 1.0, value_parser = seconds_f64)]
    warmup: f64,
    /// Comparison rounds
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Run the brokers with this metaq binary (default: this one)
    #[arg(long, value_name = "PATH")]
    metaq: Option<PathBuf>,
    /// Set a broker.conf key for brokers that the benchmark starts; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Directory on a disk for temporary data (default: the system's temporary directory)
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    /// Print the result as a Markdown table
    #[arg(long, conflicts_with = "json")]
    markdown: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Neighbour {
    Backlog,
    Query,
    Expiry,
}

/// The neighbour's throughput during one measurement.
struct NeighbourThroughput {
    /// Messages, queries or deleted megabytes per second.
    rate: f64,
    /// The broker's disk reads during the measurement.
    read_bytes_per_second: f64,
}

/// One measurement of the producer's sends while a neighbour works.
struct Measurement {
    sends: Measured,
    /// The producer's sends just before the neighbour began.
    alone: Measured,
    neighbour: NeighbourThroughput,
}

/// The parameters that all measurements share.
struct Setup<'a> {
    bench: &'a Bench,
    ground: Ground,
    size: usize,
    warmup: Duration,
    span: Duration,
    rounds: u32,
}

/// Runs `metaq bench neighbour`.
pub(crate) fn run(bench: &Bench, args: NeighbourArgs) -> Result<()> {
    let data = args.data.unwrap_or_else(std::env::temp_dir);
    let ground = Ground { env: real::env(), data, settings: args.set, cpu: None, program: args.metaq };
    let [warmup, span] = [args.warmup, args.seconds].map(|seconds| Duration::from_secs_f64(seconds.clamp(0.0, 1e6)));
    let setup = Setup { bench, ground, size: args.size as usize, warmup, span, rounds: args.rounds };
    let wants = |neighbour| args.only.is_empty() || args.only.contains(&neighbour);
    let mut reports = Vec::new();
    if wants(Neighbour::Backlog) || wants(Neighbour::Query) {
        let store = ColdStore::fill(&setup, args.messages)?;
        for neighbour in [Neighbour::Backlog, Neighbour::Query].into_iter().filter(|neighbour| wants(*neighbour)) {
            reports.push(setup.compare(neighbour, |control| store.measure(&setup, neighbour, control))?);
        }
    }
    if wants(Neighbour::Expiry) {
        reports.push(setup.compare(Neighbour::Expiry, |control| FullSegment::fill(&setup)?.measure(&setup, control))?);
    }
    if args.json {
        say!("{}", json!({ "rows": reports.iter().map(Report::to_json).collect::<Vec<_>>() }));
    } else if args.markdown {
        TableRow::print_head("metaq bench neighbour", "the producer on a second broker");
        for report in &reports {
            report.to_table_row().print();
        }
    } else {
        Report::print_head();
        for report in &reports {
            report.print();
        }
    }
    Ok(())
}

impl Setup<'_> {
    /// Runs the rounds of one neighbour. `measure` is given the second broker if the producer is to send there.
    fn compare(
        &self,
        neighbour: Neighbour,
        measure: impl Fn(Option<&PrivateBroker>) -> Result<Measurement>,
    ) -> Result<Report> {
        let second = PrivateBroker::start(&self.ground, &[])?;
        let mut rounds = Vec::new();
        for round in 1..=self.rounds {
            // Alternate whether the shared broker or the control goes first.
            let (shared, control) = if round % 2 == 1 {
                (measure(None)?, measure(Some(&second))?)
            } else {
                let control = measure(Some(&second))?;
                (measure(None)?, control)
            };
            let [p99, control_p99] = [&shared, &control].map(|measurement| span(measurement.sends.micros(0.99)));
            tell!("{}: round {round} of {}: p99 {p99}, control {control_p99}", neighbour.name(), self.rounds);
            rounds.push((shared, control));
        }
        Ok(Report::of(neighbour, &rounds))
    }

    fn sends(&self) -> Sends {
        Sends { connections: 1, in_flight: 1, size: self.size, batch: 1, rate: Some(RATE) }
    }

    /// Runs the producer alone first, so that the slow first sends after a start are not blamed on the neighbour.
    fn warm_up(&self, broker: &PrivateBroker) -> Result<Target> {
        let target = broker.target(&self.bench.clock, TOPIC)?;
        let extent = Extent { warmup: Duration::ZERO, span: self.warmup, messages: None };
        self.bench.produce(&target, self.sends(), extent)?;
        Ok(target)
    }

    /// Measures the producer for exactly as long as `neighbour` works, which has a thread of its own.
    fn beside(
        &self,
        target: &Target,
        neighbour: impl FnOnce() -> Result<NeighbourThroughput> + Send,
    ) -> Result<Measurement> {
        let extent = Extent { warmup: Duration::ZERO, span: self.warmup.max(STEP), messages: None };
        let alone = self.bench.produce(target, self.sends(), extent)?;
        let mut client = Client::connect(&self.bench.clock, target, 1, in_flight(self.sends()))?;
        let mut load = producer(target, self.sends(), None);
        let neighbour = std::thread::scope(|scope| {
            let neighbour = scope.spawn(neighbour);
            loop {
                client.run(&mut load, STEP)?;
                if neighbour.is_finished() {
                    return neighbour.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                }
            }
        })?;
        client.drain(&mut load)?;
        // Sends that fail or never return have no latency, and would make the p99 look better.
        ensure!(client.outstanding() == 0, "the broker did not respond to {} sends", client.outstanding());
        load.measured.refuse_errors().context("the producer failed")?;
        Ok(Measurement { sends: load.measured, alone, neighbour })
    }
}
