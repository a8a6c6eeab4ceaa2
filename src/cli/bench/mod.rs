//! `metaq bench`: measures a broker's throughput and latency.
//!
//! The load generator is a single-threaded event loop ([`client`]) that sends pre-encoded requests ([`frames`]).
//! [`probe`] is a minimal server that shows the machine's upper limit. [`ceiling`] compares a broker with it, and
//! [`table`] does so for every performance target. [`neighbour`] measures how one client's disk load slows another.

mod backlog;
mod ballast;
mod beside;
mod ceiling;
mod client;
mod consume;
mod copy;
mod frames;
mod histogram;
mod library;
mod local;
mod markdown;
mod measured;
mod neighbour;
mod pop;
mod probe;
mod produce;
mod queues;
mod replication;
mod restart;
mod roundtrip;
mod security;
mod table;
mod target;
mod transactions;
mod wire;
mod work;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use self::ballast::Ballast;
use self::ceiling::{Case, Metric, Row, Work};
use self::consume::AtEnd;
use self::local::{Ground, PrivateBroker};
use self::measured::Measured;
use self::table::{Format, Table};
use self::target::Target;
use self::wire::Wire;
use self::work::{Bench, Extent, Pulls, Sends};
use crate::admin::text::{seconds, seconds_f64};
use crate::cli::support::login::LoginArgs;
use crate::cli::support::output::{say, tell};
use crate::env::real::{self, process};

/// Measure a broker's throughput and latency
///
/// The benchmark finds a running broker through its NameServer. `--start` starts a
/// temporary broker on free ports instead and deletes its data afterwards. With
/// `--rate`, latency is measured from the time each request was due.
///
///   metaq bench produce --connections 64 --in-flight 1
///   metaq bench produce --start --rate 50000 --connections 8
///   metaq bench ceiling         compare with this machine's upper bound
///   metaq bench neighbour       send latency beside other clients' disk work
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct BenchArgs {
    #[command(subcommand)]
    command: BenchCommand,
}

#[derive(Debug, Subcommand)]
enum BenchCommand {
    /// Send messages
    Produce {
        #[command(flatten)]
        common: Common,
        #[command(flatten)]
        sends: SendArgs,
        /// Send timed messages, which the broker delivers after this time
        #[arg(long, value_name = "DURATION", value_parser = seconds, conflicts_with_all = ["batch", "against_ceiling"])]
        delay: Option<Duration>,
        /// Alternate between the broker and the ceiling probe, a minimal server, and compare them
        #[arg(long)]
        against_ceiling: bool,
    },
    /// Pull the topic's existing messages repeatedly
    Consume {
        #[command(flatten)]
        common: Common,
        #[command(flatten)]
        pulls: PullArgs,
        /// Alternate between the broker and the ceiling probe, a minimal server, and compare them
        #[arg(long)]
        against_ceiling: bool,
    },
    /// Send and pull messages concurrently
    Mixed {
        #[command(flatten)]
        common: Common,
        #[command(flatten)]
        sends: SendArgs,
    },
    /// Measure end-to-end latency: send one message at a time to a long-polling consumer
    Roundtrip {
        #[command(flatten)]
        common: Common,
        /// Target messages per second; each send waits until the previous message is delivered
        #[arg(long, default_value_t = 1000.0, value_name = "N", value_parser = positive_rate)]
        rate: f64,
    },
    Pop(pop::PopArgs),
    /// Send transactions (half message, then commit) to a running cluster
    Transactions(transactions::TransactionsArgs),
    /// Build a large backlog on a temporary broker, compare it with a nearly empty broker, and time its restart
    Backlog(backlog::BacklogArgs),
    /// Create many topics on a temporary broker; measure sends across them, memory use and restart time
    Queues(queues::QueuesArgs),
    /// Measure the client library's CPU time per message, compared with a minimal client loop
    Client {
        #[command(flatten)]
        common: Common,
    },
    /// Compare temporary brokers with the ceiling probe, a minimal server that shows this machine's upper bound
    ///
    /// The probe appends to a mapped file in `--data` and fsyncs it every 500 ms. So the brokers run with ASYNC_FLUSH, except in
    /// the case `sync`. A run takes under two minutes on two cores.
    Ceiling {
        #[command(flatten)]
        common: Common,
        /// Run only cases whose name contains this: send, batch, pull, lone, open, sync, roundtrip, idle; repeatable
        #[arg(long, value_name = "NAME")]
        only: Vec<String>,
        /// Also run two consumer groups, the open loop and the probe against an echo, and longer sync and roundtrip cases
        #[arg(long)]
        all: bool,
        /// Fill free memory with page cache before each round of sends, as on a machine that has run for long; can take minutes
        #[arg(long)]
        fill_memory: bool,
        /// Print the result as a Markdown table
        #[arg(long, conflicts_with = "json")]
        markdown: bool,
    },
    /// Measure a producer's p99 beside a backlog consumer, key queries and an expiring segment
    ///
    /// The producer sends 2,000 messages per second to a topic of its own. In the control it sends to a second broker process
    /// while the same neighbour runs. The verdict is `ok` if the median p99 is within twice the control's, or under 10 ms; it
    /// does not change the exit code. The command fails if a neighbour did no work or its data was in the page cache.
    Neighbour(neighbour::NeighbourArgs),
    /// Measure replication on temporary brokers with ASYNC_FLUSH, compared with a plain TCP copy and the loopback round trip
    Replication(replication::ReplicationArgs),
    /// Measure what TLS, access control and metrics cost: temporary brokers with each, compared with a plain one
    Security {
        #[command(flatten)]
        common: Common,
    },
    #[command(hide = true)]
    ProbeServer(probe::ProbeArgs),
    #[command(hide = true)]
    CopySink(copy::SinkArgs),
}

#[derive(Debug, Args)]
pub(super) struct Common {
    #[command(flatten)]
    login: LoginArgs,
    /// Topic; created by the first message if missing. Sends and pulls use its first four queues on one broker
    #[arg(long, default_value = "metaq_bench")]
    topic: String,
    /// Message body size
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    size: usize,
    /// How long to measure (a comparison round defaults to 1.5 s; in `ceiling`, to 1 s)
    #[arg(long, value_name = "DURATION", value_parser = seconds_f64)]
    seconds: Option<f64>,
    /// Stop early after this many messages
    #[arg(long, value_name = "N")]
    messages: Option<u64>,
    /// Warm-up time, which is not measured
    #[arg(long, value_name = "DURATION", default_value_t = 0.3, value_parser = seconds_f64)]
    warmup: f64,
    /// Comparison rounds
    #[arg(long, value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Start a NameServer and a broker for the run
    #[arg(long)]
    start: bool,
    /// Set a broker.conf key for brokers that the benchmark starts; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Directory for temporary data (default: the system's temporary directory)
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Pin started servers to the first CPU and the benchmark to the last
    #[arg(long)]
    pin: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
struct SendArgs {
    /// Number of connections
    #[arg(long, value_name = "N", default_value_t = 1)]
    connections: usize,
    /// Requests in flight per connection
    #[arg(long, value_name = "N", default_value_t = 64)]
    in_flight: usize,
    /// Messages per request
    #[arg(long, value_name = "N", default_value_t = 1)]
    batch: u32,
    /// Send at this fixed rate per second, even if the broker falls behind (default: as fast as it responds)
    #[arg(long, value_name = "N", value_parser = positive_rate)]
    rate: Option<f64>,
}

#[derive(Debug, Args)]
struct PullArgs {
    /// Number of connections, assigned to the groups round-robin
    #[arg(long, value_name = "N", default_value_t = 1)]
    connections: usize,
    /// Pulls in flight per connection
    #[arg(long, value_name = "N", default_value_t = 4)]
    in_flight: usize,
    /// Number of consumer groups; each reads all messages
    #[arg(long, value_name = "N", default_value_t = 1)]
    groups: usize,
    /// Messages per pull
    #[arg(long, value_name = "N", default_value_t = 32)]
    batch: u32,
}

impl SendArgs {
    fn sends(&self, size: usize) -> Sends {
        let SendArgs { connections, in_flight, batch, rate } = *self;
        Sends { connections: connections.max(1), in_flight: in_flight.max(1), size, batch, rate }
    }
}

impl PullArgs {
    fn pulls(&self) -> Pulls {
        let PullArgs { connections, in_flight, groups, batch } = *self;
        let connections = connections.max(groups).max(1);
        Pulls { connections, in_flight: in_flight.max(1), groups, records: batch, at_end: AtEnd::Again }
    }
}

impl Common {
    fn extent(&self, seconds: f64) -> Extent {
        let time = |seconds: f64| Duration::from_secs_f64(seconds.clamp(0.0, 1e6));
        Extent { warmup: time(self.warmup), span: time(self.seconds.unwrap_or(seconds)), messages: self.messages }
    }

    fn ground(&self) -> Result<Ground> {
        let cpus = process::cpus();
        let cpu = match cpus[..] {
            [first, .., last] if self.pin => {
                process::pin(0, last).context("cannot pin the bench to a CPU")?;
                Some(first)
            }
            _ => None,
        };
        let data = self.data.clone().unwrap_or_else(std::env::temp_dir);
        Ok(Ground { env: real::env(), data, settings: self.set.clone(), cpu, program: None })
    }

    /// The broker to measure. With `--start`, also the temporary broker's handle, which stops it when dropped.
    fn target(&self, bench: &Bench, ground: &Ground, make: bool) -> Result<(Target, Option<PrivateBroker>)> {
        if !self.start {
            let login = self.login.resolve()?;
            let wire = Wire::new(login.client_options()?)?;
            return Ok((Target::find(&bench.clock, &wire, login.nameservers(), &self.topic, make)?, None));
        }
        let broker = PrivateBroker::start(ground, &[])?;
        Ok((broker.target(&bench.clock, &self.topic)?, Some(broker)))
    }

    /// Prints the results. Fails if the server refused every request of a workload.
    fn show(&self, results: &[(&str, &Measured)]) -> Result<()> {
        if self.json {
            let values = results.iter().map(|(name, measured)| ((*name).to_owned(), measured.to_json()));
            say!("{}", Value::Object(values.collect()));
        } else {
            for (name, measured) in results {
                measured.print(name);
            }
        }
        results.iter().try_for_each(|(_, measured)| measured.refuse_unconfirmed())?;
        let refused = results.iter().find(|(_, measured)| measured.messages == 0 && !measured.errors.is_empty());
        if let Some((name, _)) = refused {
            anyhow::bail!("{name}: every request was refused");
        }
        Ok(())
    }
}

/// Runs `metaq bench`.
pub fn run(args: BenchArgs) -> Result<ExitCode> {
    if let BenchCommand::ProbeServer(args) = &args.command {
        match probe::serve(args)? {}
    }
    if let BenchCommand::CopySink(args) = &args.command {
        match copy::serve(args)? {}
    }
    if cfg!(debug_assertions) {
        tell!("warning: this is a debug build, whose figures are about ten times worse; build with `--release`");
    }
    process::catch_interrupts();
    let bench = Bench { clock: Arc::clone(&real::env().clock) };
    match args.command {
        BenchCommand::Produce { common, sends, delay, against_ceiling } => {
            let ground = common.ground()?;
            let sends = sends.sends(common.size);
            let (target, _broker) = common.target(&bench, &ground, true)?;
            if against_ceiling {
                let latencies = [Metric::Latency(0.5), Metric::Latency(0.99), Metric::Latency(0.999)];
                let metrics = if sends.rate.is_some() { latencies.to_vec() } else { vec![Metric::Rate, latencies[0]] };
                return against(
                    &bench,
                    &common,
                    &ground,
                    &target,
                    Case { name: "send", work: Work::Sends(sends), metrics, is_extra: false },
                );
            }
            let measured = bench.produce_timed(&target, sends, delay, common.extent(5.0))?;
            common.show(&[("produce", &measured)])?;
        }
        BenchCommand::Consume { common, pulls, against_ceiling } => {
            let ground = common.ground()?;
            let pulls = pulls.pulls();
            let (target, broker) = common.target(&bench, &ground, common.start)?;
            if against_ceiling {
                let case = Case {
                    name: "pull",
                    work: Work::Pulls { pulls, size: common.size },
                    metrics: vec![Metric::Rate],
                    is_extra: false,
                };
                return against(&bench, &common, &ground, &target, case);
            }
            if broker.is_some() {
                ceiling::preload(&bench, &target, common.size)?;
            }
            let measured = bench.consume(&target, pulls, common.extent(5.0))?;
            common.show(&[("consume", &measured)])?;
        }
        BenchCommand::Mixed { common, sends } => {
            let ground = common.ground()?;
            let (target, _broker) = common.target(&bench, &ground, true)?;
            let pulls = Pulls { connections: 1, in_flight: 4, groups: 1, records: 32, at_end: AtEnd::Wait };
            let (produced, consumed) = bench.mixed(&target, sends.sends(common.size), pulls, common.extent(5.0))?;
            common.show(&[("produce", &produced), ("consume", &consumed)])?;
        }
        BenchCommand::Roundtrip { common, rate } => {
            let ground = common.ground()?;
            let (target, _broker) = common.target(&bench, &ground, true)?;
            let delivered = bench.roundtrip(&target, common.size, rate, common.extent(5.0))?;
            common.show(&[("acknowledge", &delivered.acknowledged), ("deliver", &delivered.delivery)])?;
            if let Some(shortfall) = delivered.delivery.shortfall(rate) {
                tell!("note: {shortfall}");
            }
            if delivered.missed > 0 {
                tell!("error: {} messages were not delivered within a second", delivered.missed);
                return Ok(ExitCode::from(crate::cli::support::EXIT_REFUSED));
            }
        }
        BenchCommand::Client { common } => {
            let ground = common.ground()?;
            let (target, broker) = common.target(&bench, &ground, true)?;
            let nameservers =
                broker.as_ref().map_or(common.login.resolve()?.nameservers().to_owned(), PrivateBroker::nameserver);
            let rows = library::measure(&bench, &target, &nameservers, common.size, common.extent(3.0))?;
            if common.json {
                say!("{}", rows.iter().map(library::Row::to_json).collect::<Value>());
            } else {
                library::print(&rows);
            }
        }
        BenchCommand::Pop(args) => pop::run(&bench, &args)?,
        BenchCommand::Transactions(args) => return transactions::run(args),
        BenchCommand::Backlog(args) => return backlog::run(&bench, args),
        BenchCommand::Queues(args) => return queues::run(&bench, args),
        BenchCommand::Ceiling { common, only, all, fill_memory, markdown } => {
            let ground = common.ground()?.unsynced();
            let extent = Extent { messages: Some(common.messages.unwrap_or(600_000)), ..common.extent(1.0) };
            let table = Table {
                bench: &bench,
                ground: &ground,
                topic: &common.topic,
                size: common.size,
                rounds: common.rounds.max(1),
                extent,
                only: &only,
                all,
                fills_memory: fill_memory,
            };
            let for_people = if markdown { Format::Markdown } else { Format::Text };
            table.run(if common.json { Format::Json } else { for_people })?;
        }
        BenchCommand::Security { common } => security::run(&bench, &common)?,
        BenchCommand::Neighbour(args) => neighbour::run(&bench, args)?,
        BenchCommand::Replication(args) => replication::run(&bench, &args)?,
        BenchCommand::ProbeServer(_) | BenchCommand::CopySink(_) => {}
    }
    Ok(ExitCode::SUCCESS)
}

/// Compares a broker with the ceiling probe, and prints the result.
fn against(bench: &Bench, common: &Common, ground: &Ground, target: &Target, case: Case) -> Result<ExitCode> {
    let probe = ceiling::probe(ground)?;
    let targets = (&probe.target(&common.topic), target);
    let rows = ceiling::compare(
        (bench, Some(&Ballast::new(ground)?)),
        &case,
        targets,
        common.rounds.max(1),
        common.extent(1.5),
    )?;
    if common.json {
        say!("{}", json!({ "rows": rows.iter().map(Row::to_json).collect::<Vec<_>>() }));
    } else {
        Row::print_head();
        for row in &rows {
            row.print();
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn positive_rate(text: &str) -> Result<f64> {
    let rate: f64 = text.parse()?;
    anyhow::ensure!(rate > 0.0, "the rate must be above 0");
    Ok(rate)
}
