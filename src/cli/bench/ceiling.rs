//! Compares a broker with the ceiling probe, a minimal server. Short rounds alternate, so that background load affects
//! both alike.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use super::ballast::Ballast;
use super::consume::AtEnd;
use super::local::{Ground, PrivateBroker, Probe};
use super::markdown::TableRow;
use super::measured::{Measured, grouped, median, span};
use super::target::Target;
use super::work::{Bench, Extent, Pulls, Sends};
use crate::cli::support::output::{say, tell};

/// The size of the probe's log, a sparse file. It exceeds what a run writes, so the probe overwrites nothing.
const PROBE_BYTES: u64 = 256 << 30;
/// The total size of the bodies that are stored before pulls are measured.
const PRELOAD_BYTES: u64 = 200 << 20;
/// The fixed send rate of the open-loop case, in messages per second.
const OPEN_LOOP_RATE: f64 = 50_000.0;

/// A workload that runs against both the probe and the broker.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// A send workload.
    Sends(Sends),
    /// Pulls from topics that hold messages of `size` bytes.
    Pulls {
        /// The parameters of the pulls.
        pulls: Pulls,
        /// The body size in bytes.
        size: usize,
    },
}

/// The figure by which probe and broker are compared.
#[derive(Clone, Copy, Debug)]
pub enum Metric {
    /// Messages per second.
    Rate,
    /// This quantile of the latency.
    Latency(f64),
}

impl Metric {
    fn of(self, measured: &Measured) -> f64 {
        match self {
            Metric::Rate => measured.rate(),
            Metric::Latency(quantile) => measured.micros(quantile),
        }
    }

    fn show(self, value: f64) -> String {
        match self {
            Metric::Rate => format!("{}/s", grouped(value as u64)),
            Metric::Latency(_) => span(value),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Metric::Rate => "rate",
            Metric::Latency(quantile) if quantile < 0.9 => "p50",
            Metric::Latency(quantile) if quantile < 0.995 => "p99",
            Metric::Latency(_) => "p99.9",
        }
    }
}

/// One row of the result table: a metric of one case, for the probe and the broker.
#[derive(Clone, Debug)]
pub struct Row {
    /// The name of the case.
    pub name: &'static str,
    metric: Metric,
    probe: f64,
    broker: f64,
    /// The median, lowest and highest of the rounds' ratios of broker to probe.
    ratio: [f64; 3],
    /// Server CPU in µs per message, probe and broker.
    server_micros: [f64; 2],
}

impl Row {
    fn of(name: &'static str, metric: Metric, rounds: &[(Measured, Measured)]) -> Row {
        let pairs: Vec<_> = rounds.iter().map(|(probe, broker)| (metric.of(probe), metric.of(broker))).collect();
        let mut ratios: Vec<f64> = pairs.iter().map(|(probe, broker)| broker / probe.max(1e-9)).collect();
        let middle = median(&mut ratios);
        let micros = |of: fn(&(Measured, Measured)) -> &Measured| {
            median(&mut rounds.iter().filter_map(|round| of(round).server_micros()).collect::<Vec<_>>())
        };
        Row {
            name,
            metric,
            probe: median(&mut pairs.iter().map(|pair| pair.0).collect::<Vec<_>>()),
            broker: median(&mut pairs.iter().map(|pair| pair.1).collect::<Vec<_>>()),
            ratio: [middle, ratios.first().copied().unwrap_or(0.0), ratios.last().copied().unwrap_or(0.0)],
            server_micros: [micros(|round| &round.0), micros(|round| &round.1)],
        }
    }

    /// Prints the result as a table row.
    pub fn print(&self) {
        let [ratio, low, high] = self.ratio;
        let [probe, broker] = self.server_micros;
        say!(
            "{:<20} {:<5} {:>14} {:>14} {:>6.2} ({:.2}–{:.2})  {:>6.2} {:>6.2}",
            self.name,
            self.metric.name(),
            self.metric.show(self.probe),
            self.metric.show(self.broker),
            ratio,
            low,
            high,
            probe,
            broker
        );
    }

    /// The result as a row of a Markdown table.
    pub(crate) fn to_table_row(&self) -> TableRow {
        let ratio = self.ratio[0];
        let (target, is_missed) = match self.metric.name() {
            "rate" => ("≥ 0.9", ratio < 0.9),
            "p50" => ("≤ 1.1", ratio > 1.1),
            _ => ("≤ 2", ratio > 2.0),
        };
        let workload = match self.metric {
            Metric::Rate => self.name.to_owned(),
            Metric::Latency(_) => format!("{}, {}", self.name, self.metric.name()),
        };
        let result = self.metric.show(self.broker);
        let reference = self.metric.show(self.probe);
        TableRow { workload, result, reference, ratio: Some(ratio), target, is_missed }
    }

    /// Prints the table's header.
    pub fn print_head() {
        say!("{:<20} {:<5} {:>14} {:>14} {:>6} {:<13} server µs/msg", "", "", "probe", "broker", "ratio", "(low–high)");
    }

    /// The result for `--json`.
    pub fn to_json(&self) -> Value {
        json!({
            "work": self.name,
            "metric": self.metric.name(),
            "probe": self.probe,
            "broker": self.broker,
            "ratio": self.ratio[0],
            "ratioLow": self.ratio[1],
            "ratioHigh": self.ratio[2],
            "probeCpuMicros": self.server_micros[0],
            "brokerCpuMicros": self.server_micros[1],
        })
    }
}

/// A benchmark case: a workload and the metrics that are reported for it.
#[derive(Clone, Debug)]
pub struct Case {
    /// The name in the result rows, which `--only` matches.
    pub name: &'static str,
    /// The workload.
    pub work: Work,
    /// The metrics to report, one row each.
    pub metrics: Vec<Metric>,
    /// Whether `metaq bench ceiling` runs the case only with `--all` or `--only`.
    pub(crate) is_extra: bool,
}

/// The cases of the whole table, with bodies of `size` bytes.
pub fn cases(size: usize) -> Vec<Case> {
    let sends = |name, connections, in_flight, batch, rate, metrics: &[Metric]| {
        let work = Work::Sends(Sends { connections, in_flight, size, batch, rate });
        Case { name, work, metrics: metrics.to_vec(), is_extra: rate.is_some() }
    };
    let pulls = |name, groups| {
        let pulls = Pulls { connections: groups, in_flight: 4, groups, records: 32, at_end: AtEnd::Again };
        Case { name, work: Work::Pulls { pulls, size }, metrics: vec![Metric::Rate], is_extra: groups > 1 }
    };
    vec![
        sends("send 1 x 64", 1, 64, 1, None, &[Metric::Rate]),
        sends("send 64 x 1", 64, 1, 1, None, &[Metric::Rate]),
        sends("batch of 32", 1, 8, 32, None, &[Metric::Rate]),
        pulls("pull 32, one group", 1),
        pulls("pull 32, two groups", 2),
        sends("lone send", 1, 1, 1, None, &[Metric::Latency(0.5), Metric::Latency(0.99)]),
        sends("open loop 50k/s", 8, 1, 1, Some(OPEN_LOOP_RATE), &[Metric::Latency(0.99), Metric::Latency(0.999)]),
    ]
}

/// Runs a case against the probe and the broker for `rounds` rounds, and returns a row for each metric.
pub fn compare(
    (bench, ballast): (&Bench, Option<&Ballast>),
    case: &Case,
    (probe, broker): (&Target, &Target),
    rounds: usize,
    extent: Extent,
) -> Result<Vec<Row>> {
    if let Work::Pulls { size, .. } = case.work {
        preload(bench, probe, size)?;
        preload(bench, broker, size)?;
    }
    // With one send in flight, few pages are written, so no ballast is needed.
    let writes = matches!(case.work, Work::Sends(sends) if sends.connections * sends.in_flight > 1);
    let turn = |target: &Target| {
        if writes && let Some(ballast) = ballast {
            ballast.fill()?;
        }
        run(bench, case.work, target, extent)
    };
    let mut measured = Vec::new();
    for round in 0..rounds {
        tell!("{}: round {} of {rounds}", case.name, round + 1);
        // Alternate which server goes first.
        let (first, second) = if round % 2 == 0 { (probe, broker) } else { (broker, probe) };
        let first = turn(first)?;
        let second = turn(second)?;
        measured.push(if round % 2 == 0 { (first, second) } else { (second, first) });
    }
    Ok(case.metrics.iter().map(|metric| Row::of(case.name, *metric, &measured)).collect())
}

/// Compares a single send to the probe with an echo of the same bytes, to check that the probe adds almost no latency.
pub fn honesty(bench: &Bench, probe: &Probe, topic: &str, size: usize, rounds: usize, extent: Extent) -> Result<Row> {
    let sends = Sends { connections: 1, in_flight: 1, size, batch: 1, rate: None };
    let mut measured = Vec::new();
    for round in 1..=rounds {
        tell!("probe against echo: round {round} of {rounds}");
        let echo = run(bench, Work::Sends(sends), &probe.echo(topic), extent)?;
        measured.push((echo, run(bench, Work::Sends(sends), &probe.target(topic), extent)?));
    }
    Ok(Row::of("probe against echo", Metric::Latency(0.5), &measured))
}

fn run(bench: &Bench, work: Work, target: &Target, extent: Extent) -> Result<Measured> {
    match work {
        Work::Sends(sends) => bench.produce(target, sends, extent),
        Work::Pulls { pulls, .. } => bench.consume(target, pulls, extent),
    }
}

/// Stores the messages that a pull workload will read.
pub fn preload(bench: &Bench, target: &Target, size: usize) -> Result<()> {
    let messages = PRELOAD_BYTES / size.max(1) as u64;
    let sends = Sends { connections: 1, in_flight: 4, size, batch: 32, rate: None };
    let extent =
        Extent { warmup: Duration::ZERO, span: Duration::from_secs(60), messages: Some(messages.clamp(1, 1_000_000)) };
    bench.produce(target, sends, extent).map(drop)
}

/// Starts a probe and a broker for one case.
pub fn servers(ground: &Ground, settings: &[String]) -> Result<(Probe, PrivateBroker)> {
    Ok((Probe::start(ground, PROBE_BYTES)?, PrivateBroker::start(ground, settings)?))
}

/// Starts only a probe, for comparison with a running broker.
pub fn probe(ground: &Ground) -> Result<Probe> {
    Probe::start(ground, PROBE_BYTES)
}
