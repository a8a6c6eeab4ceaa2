//! `metaq bench replication`: compares a new slave's catch-up rate with a plain TCP copy, and the latency of
//! synchronous replication with a loopback round trip.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use serde_json::{Value, json};

use super::ballast::Ballast;
use super::ceiling;
use super::copy::Source;
use super::local::{Ground, PrivateBroker, PrivateSlave, Sink};
use super::measured::{median, span};
use super::target::{Target, call};
use super::wire::Wire;
use super::work::{Bench, Extent, Sends};
use crate::cli::support::output::{say, tell};
use crate::env::real::poll::Poller;
use crate::env::real::{self, process};
use crate::proto::body::{KvTable, from_slice};
use crate::proto::remoting::{Command, request};

/// How long a slave may take to catch up.
const LIMIT: Duration = Duration::from_secs(600);
/// The interval between queries of the slave's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The length of a round of sends.
const EXTENT: Extent =
    Extent { warmup: Duration::from_millis(300), span: Duration::from_millis(1_500), messages: None };

/// Arguments of `metaq bench replication`.
#[derive(Debug, Args)]
pub struct ReplicationArgs {
    /// Size of the log to replicate; needs twice as much disk. Below a tenth of the machine's memory, the plain copy
    /// stays in the page cache while the slave writes to disk
    #[arg(long, default_value_t = 10_240, value_name = "MIB")]
    log: u64,
    /// Message body size
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    size: usize,
    /// Comparison rounds
    #[arg(long, value_name = "N", default_value_t = 3)]
    rounds: usize,
    /// Set a broker.conf key for brokers that the benchmark starts; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Directory for temporary data (default: the system's temporary directory)
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs `metaq bench replication`.
///
/// # Errors
/// If a server does not start, or a slave does not catch up.
pub fn run(bench: &Bench, args: &ReplicationArgs) -> Result<()> {
    let data = args.data.clone().unwrap_or_else(std::env::temp_dir);
    let ground = Ground { env: real::env(), data, settings: args.set.clone(), cpu: None, program: None }.unsynced();
    let run = Run { bench, ground: &ground, args };
    let copies = run.copies()?;
    let sends = run.sends()?;
    if args.json {
        say!("{}", json!({ "copy": copies, "send": sends }));
    }
    Ok(())
}

struct Run<'a> {
    bench: &'a Bench,
    ground: &'a Ground,
    args: &'a ReplicationArgs,
}

/// The measurements of one slave's catch-up.
struct Copied {
    bytes: u64,
    took: Duration,
    /// CPU time of the slave and of its master meanwhile.
    cpu: [Duration; 2],
}

impl Run<'_> {
    /// Measures replication to a new slave and a plain TCP copy of the same log, in alternating rounds.
    fn copies(&self) -> Result<Value> {
        let master = PrivateBroker::start(self.ground, &[])?;
        let target = master.target(&self.bench.clock, "metaq_bench")?;
        let end = self.fill(&target)?;
        let source = Source::folder(&self.ground.env.disk, &self.bench.clock, master.log())?;
        let ballast = Ballast::new(self.ground)?;
        let mut plain = Vec::new();
        let mut replicated = Vec::new();
        let mut ratios = Vec::new();
        let mut cpu = [0.0; 2];
        let prepare = || self.sync_data_dir().and_then(|()| source.warm(end)).and_then(|()| ballast.fill());
        for round in 1..=self.args.rounds.max(1) {
            prepare()?;
            let sink = Sink::start(self.ground, end)?;
            let took = source.copy(sink.address, end)?;
            drop(sink);
            plain.push(end as f64 / 1e6 / took.as_secs_f64());
            prepare()?;
            let copied = self.copied(&master, end)?;
            let rate = copied.bytes as f64 / 1e6 / copied.took.as_secs_f64();
            cpu = copied.cpu.map(|cpu| cpu.as_secs_f64() * 1e9 / copied.bytes as f64);
            tell!("round {round}: {:.0} MB/s plain copy, {rate:.0} MB/s replication", plain[round - 1]);
            ratios.push(rate / plain[round - 1]);
            replicated.push(rate);
        }
        let plain = median(&mut plain);
        let replicated = median(&mut replicated);
        let ratio = median(&mut ratios);
        let seconds_for_10_gib = 10.0 * f64::from(1 << 30) / 1e6 / replicated;
        if !self.args.json {
            say!("plain copy     {plain:>8.0} MB/s");
            say!("a fresh slave  {replicated:>8.0} MB/s  ({ratio:.2} of it)  10 GiB in {seconds_for_10_gib:.1} s");
            say!("CPU            {:>8.2} ns per byte at the slave, {:.2} at its master", cpu[0], cpu[1]);
        }
        Ok(json!({
            "logBytes": end,
            "plainMegabytesPerSecond": plain,
            "megabytesPerSecond": replicated,
            "ratio": ratio,
            "secondsFor10GiB": seconds_for_10_gib,
            "slaveCpuNanosPerByte": cpu[0],
            "masterCpuNanosPerByte": cpu[1],
        }))
    }

    /// Waits until the file system has deleted the previous copy. Otherwise the next copy's first fsync would wait for
    /// that.
    fn sync_data_dir(&self) -> Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        Ok(runtime.block_on(async { self.ground.env.disk.sync_dir(&self.ground.data).await })?)
    }

    /// Sends until the log has the size of `--log`, and returns its end position.
    fn fill(&self, target: &Target) -> Result<u64> {
        let sends = Sends { connections: 1, in_flight: 8, size: self.args.size, batch: 32, rate: None };
        let target_bytes = self.args.log << 20;
        loop {
            let end = self.log_end(&target.address)?;
            if end >= target_bytes {
                return Ok(end);
            }
            let messages = (target_bytes - end) / (self.args.size as u64 + 128) + 32;
            let extent = Extent { warmup: Duration::ZERO, span: LIMIT, messages: Some(messages) };
            self.bench.produce(target, sends, extent)?;
        }
    }

    /// Starts a slave with an empty store, and measures how it replicates the master's log up to `end`.
    fn copied(&self, master: &PrivateBroker, end: u64) -> Result<Copied> {
        let clock = &self.bench.clock;
        let slave = PrivateSlave::start(self.ground, master)?;
        let times = || -> Result<[Duration; 2]> {
            Ok([process::cpu_time(slave.process())?, process::cpu_time(master.process())?])
        };
        let began = clock.monotonic();
        let at = self.log_end(slave.address())?;
        let before = times()?;
        self.until("the slave does not catch up", || Ok(self.log_end(slave.address())? >= end))?;
        let took = clock.monotonic() - began;
        let after = times()?;
        let cpu = [after[0].saturating_sub(before[0]), after[1].saturating_sub(before[1])];
        Ok(Copied { bytes: end - at, took, cpu })
    }

    fn log_end(&self, address: impl ToString) -> Result<u64> {
        self.number(address, "commitLogMaxOffset")
    }

    /// Reads the number `key` from a broker's runtime info (GET_BROKER_RUNTIME_INFO).
    fn number(&self, address: impl ToString, key: &str) -> Result<u64> {
        let answer = call(
            &self.bench.clock,
            &Wire::default(),
            &address.to_string(),
            &Command::request(request::GET_BROKER_RUNTIME_INFO),
        )?;
        let table = from_slice::<KvTable>(&answer.body)?.table;
        let number = table.get(key).with_context(|| format!("the broker does not report its {key}"))?;
        Ok(number.parse()?)
    }

    /// Waits until a condition holds.
    fn until(&self, what: &str, holds: impl Fn() -> Result<bool>) -> Result<()> {
        let clock = &self.bench.clock;
        let mut poller = Poller::new()?;
        let end = clock.monotonic() + LIMIT;
        while !holds()? {
            if clock.monotonic() > end || process::interrupted() {
                bail!("{what}");
            }
            poller.wait(Some(POLL_INTERVAL), &mut Vec::new())?;
        }
        Ok(())
    }

    /// Measures the latency of single sends to a broker without slaves, and to a master that waits for a slave.
    fn sends(&self) -> Result<Value> {
        let probe = ceiling::probe(self.ground)?;
        let alone = PrivateBroker::start(self.ground, &[])?;
        let settings = ["brokerRole=SYNC_MASTER", "inSyncReplicas=2"].map(str::to_owned);
        let master = PrivateBroker::start(self.ground, &settings)?;
        let _slave = PrivateSlave::start(self.ground, &master)?;
        self.until("the slave is not in sync", || Ok(self.number(master.address(), "haNodesInSync")? >= 2))?;
        let clock = &self.bench.clock;
        let targets = [probe.echo("echo"), alone.target(clock, "metaq_bench")?, master.target(clock, "metaq_bench")?];
        let one = Sends { connections: 1, in_flight: 1, size: self.args.size, batch: 1, rate: None };
        let mut micros: [Vec<f64>; 3] = Default::default();
        let mut ratios = Vec::new();
        for _ in 0..self.args.rounds.max(1) {
            for (target, micros) in targets.iter().zip(&mut micros) {
                let measured = self.bench.produce(target, one, EXTENT)?;
                if let Some((code, (_, remark))) = measured.errors.first_key_value() {
                    bail!("a send failed with code {code}: {remark}");
                }
                micros.push(measured.micros(0.5));
            }
            let [echo, alone, waiting] = micros.each_ref().map(|micros| micros[micros.len() - 1]);
            ratios.push((waiting - alone) / echo.max(1e-9));
        }
        let [echo, alone, waiting] = micros.map(|mut micros| median(&mut micros));
        let ratio = median(&mut ratios);
        if !self.args.json {
            say!("loopback       {:>8} round trip", span(echo));
            say!(
                "a lone send    {:>8} alone, {} with a slave: {ratio:.2} round trips more",
                span(alone),
                span(waiting)
            );
        }
        Ok(json!({
            "loopbackMicros": echo,
            "aloneMicros": alone,
            "withSlaveMicros": waiting,
            "addedRoundTrips": ratio,
        }))
    }
}
