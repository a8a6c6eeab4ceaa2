//! `metaq bench ceiling`: measures every performance target in one run.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use super::ballast::Ballast;
use super::ceiling::{self, Case, Row};
use super::local::{Ground, PrivateBroker};
use super::markdown::TableRow;
use super::measured::{Measured, grouped, median, span};
use super::work::{Bench, Extent, Sends, wait};
use crate::cli::support::output::{say, tell};
use crate::env::real::process;

/// How long an idle broker is watched.
const IDLE: Duration = Duration::from_secs(5);
/// The number of bare fdatasyncs that are timed as the reference for `SYNC_FLUSH`.
const SYNCS: usize = 100;
/// Rounds that are not compared with the probe are shorter by this factor, unless `--all` or `--only` selects them.
const SHORTER: u32 = 3;

/// How results are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Text,
    Json,
    Markdown,
}

/// The results of a case that is not compared with the probe, in each output format.
struct CaseResult {
    lines: Vec<String>,
    value: Value,
    rows: Vec<TableRow>,
}

/// The parameters of a `metaq bench ceiling` run.
pub struct Table<'a> {
    /// Runs the workloads.
    pub bench: &'a Bench,
    /// How the servers are started.
    pub ground: &'a Ground,
    /// The topic.
    pub topic: &'a str,
    /// The body size in bytes.
    pub size: usize,
    /// Rounds of each case.
    pub rounds: usize,
    /// The length of one round.
    pub extent: Extent,
    /// If not empty, only the cases whose name contains one of these run, including extra ones.
    pub only: &'a [String],
    /// Whether the extra cases run too (`--all`).
    pub(crate) all: bool,
    /// Whether a [`Ballast`] fills the memory before rounds of sends.
    pub(crate) fills_memory: bool,
}

impl Table<'_> {
    /// Runs the cases. The results are printed at the end, so that progress lines do not interrupt the table.
    pub fn run(&self, format: Format) -> Result<()> {
        let rows = self.cases()?;
        let others: [(&str, Part<'_>); 3] =
            [("sync", Self::sync_flush), ("roundtrip", Self::roundtrip), ("idle", Self::idle)];
        let mut parts = Vec::new();
        for (name, part) in others.into_iter().filter(|(name, _)| self.wants(name, false)) {
            tell!("{name}: measuring");
            parts.push((name, part(self)?));
        }
        match format {
            Format::Text => {
                Row::print_head();
                for row in &rows {
                    row.print();
                }
                for line in parts.iter().flat_map(|(_, result)| &result.lines) {
                    say!("{line}");
                }
            }
            Format::Json => {
                let rows = ("rows".to_owned(), rows.iter().map(Row::to_json).collect());
                let parts = parts.into_iter().map(|(name, result)| (name.to_owned(), result.value));
                say!("{}", Value::Object(parts.chain([rows]).collect()));
            }
            Format::Markdown => {
                TableRow::print_head("metaq bench ceiling", "the probe");
                for row in &rows {
                    row.to_table_row().print();
                }
                for row in parts.iter().flat_map(|(_, result)| &result.rows) {
                    row.print();
                }
            }
        }
        Ok(())
    }

    fn wants(&self, name: &str, is_extra: bool) -> bool {
        match self.only {
            [] => self.all || !is_extra,
            only => only.iter().any(|only| name.contains(only)),
        }
    }

    /// Runs the selected cases that are compared with the probe.
    fn cases(&self) -> Result<Vec<Row>> {
        // All cases share one ballast, because filling the memory again takes seconds.
        let ballast = self.fills_memory.then(|| Ballast::new(self.ground)).transpose()?;
        let mut rows = Vec::new();
        for case in ceiling::cases(self.size).iter().filter(|case| self.wants(case.name, case.is_extra)) {
            rows.extend(self.case(case, ballast.as_ref())?);
        }
        Ok(rows)
    }

    fn case(&self, case: &Case, ballast: Option<&Ballast>) -> Result<Vec<Row>> {
        let (probe, broker) = ceiling::servers(self.ground, &[])?;
        let mut rows = Vec::new();
        if case.name == "lone send" && self.wants(case.name, true) {
            rows.push(ceiling::honesty(self.bench, &probe, self.topic, self.size, self.rounds, self.extent)?);
        }
        let targets = (probe.target(self.topic), broker.target(&self.bench.clock, self.topic)?);
        rows.extend(ceiling::compare((self.bench, ballast), case, (&targets.0, &targets.1), self.rounds, self.extent)?);
        Ok(rows)
    }

    /// The length of one round of the case `name`.
    fn extent_of(&self, name: &str) -> Extent {
        let shorter = if self.wants(name, true) { 1 } else { SHORTER };
        Extent { warmup: self.extent.warmup / shorter, span: self.extent.span / shorter, ..self.extent }
    }

    /// Measures sends under `SYNC_FLUSH`, compared with a bare fdatasync.
    fn sync_flush(&self) -> Result<CaseResult> {
        let broker = PrivateBroker::start(self.ground, &["flushDiskType=SYNC_FLUSH".to_owned()])?;
        let target = broker.target(&self.bench.clock, self.topic)?;
        let file = self.ground.data.join(format!("metaq-bench-sync-{:016x}", self.ground.env.rng.next_u64()));
        let mut lines = Vec::new();
        let mut value = serde_json::Map::new();
        let mut bare = Vec::new();
        let mut rows = Vec::new();
        let mut lone = 0.0;
        for (name, connections, in_flight) in [("64 x 1", 64, 1), ("1 x 64", 1, 64), ("lone", 1, 1)] {
            let sends = Sends { connections, in_flight, size: self.size, batch: 1, rate: None };
            let mut rates = Vec::new();
            let mut p50s = Vec::new();
            for _ in 0..self.rounds {
                let times = process::sync_times(&file, SYNCS)?;
                bare.push(median(&mut times.iter().map(|time| time.as_secs_f64() * 1e6).collect::<Vec<_>>()));
                let measured = self.bench.produce(&target, sends, self.extent_of("sync"))?;
                rates.push(measured.rate());
                p50s.push(measured.micros(0.5));
            }
            let rate = median(&mut rates);
            let p50 = median(&mut p50s);
            lines.push(format!(
                "{:<20} {:>12}/s  p50 {}",
                format!("SYNC_FLUSH {name}"),
                grouped(rate as u64),
                span(p50)
            ));
            value.insert(name.to_owned(), json!({ "messagesPerSecond": rate, "p50Micros": p50 }));
            if connections * in_flight == 1 {
                lone = p50;
            } else {
                rows.push(TableRow::plain(
                    &format!("`SYNC_FLUSH`, send {name}"),
                    format!("{}/s", grouped(rate as u64)),
                    "",
                ));
            }
        }
        self.ground.env.disk.remove_file(&file)?;
        let bare = median(&mut bare);
        lines.push(format!("{:<20} p50 {}", "bare fdatasync 4 KiB", span(bare)));
        value.insert("bareSyncMicros".to_owned(), json!(bare));
        let row = TableRow::plain("`SYNC_FLUSH`, lone send, p50", span(lone), "");
        rows.push(TableRow { reference: format!("a bare fdatasync: {}", span(bare)), ratio: Some(lone / bare), ..row });
        Ok(CaseResult { lines, value: Value::Object(value), rows })
    }

    /// Measures the latency from a send to its delivery by long polling.
    fn roundtrip(&self) -> Result<CaseResult> {
        let broker = PrivateBroker::start(self.ground, &[])?;
        let target = broker.target(&self.bench.clock, self.topic)?;
        let round = self.extent_of("roundtrip");
        let extent = Extent { span: round.span * self.rounds as u32, ..round };
        let delivered = self.bench.roundtrip(&target, self.size, 1000.0, extent)?;
        let Measured { messages, .. } = delivered.delivery;
        let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|quantile| delivered.delivery.micros(quantile));
        let line = format!(
            "{:<20} p50 {}  p99 {}  p99.9 {}  ({messages} delivered, {} missed)",
            "send to delivery",
            span(p50),
            span(p99),
            span(p999),
            delivered.missed
        );
        let value = json!({
            "messages": messages, "missed": delivered.missed,
            "p50Micros": p50, "p99Micros": p99, "p999Micros": p999,
        });
        let row =
            TableRow::plain("send to delivery by long polling: p50; p99", format!("{}; {}", span(p50), span(p99)), "");
        Ok(CaseResult { lines: vec![line], value, rows: vec![row] })
    }

    /// Measures a broker's start-up time, and its memory and CPU use while idle.
    fn idle(&self) -> Result<CaseResult> {
        let clock = &self.bench.clock;
        let mut readies = Vec::new();
        let mut firsts = Vec::new();
        let mut last = None;
        for _ in 0..self.rounds.max(1) {
            drop(last.take());
            let started = clock.monotonic();
            let broker = PrivateBroker::start(self.ground, &[])?;
            // Creating the topic takes a first send and its acknowledgement.
            broker.target(clock, self.topic)?;
            firsts.push((clock.monotonic() - started).as_secs_f64() * 1e6);
            readies.push(broker.ready_after.as_secs_f64() * 1e6);
            last = Some(broker);
        }
        let ready = median(&mut readies);
        let first = median(&mut firsts);
        let broker = last.expect("there is at least one round");
        wait(Duration::from_secs(2))?;
        let before = process::cpu_time(broker.process())?;
        wait(IDLE)?;
        let cpu = (process::cpu_time(broker.process())? - before).as_secs_f64() / IDLE.as_secs_f64() * 100.0;
        let memory = process::anonymous_memory(broker.process())?;
        let lines = vec![
            format!("{:<20} ready {}  first acknowledged send {}", "start", span(ready), span(first)),
            format!("{:<20} {:.1} MB anonymous  {cpu:.2} % of a core", "idle", memory as f64 / 1e6),
        ];
        let value = json!({
            "readyMicros": ready, "firstSendMicros": first, "anonymousBytes": memory, "cpuPercent": cpu,
        });
        let idle = format!("{:.1} MB; {cpu:.1} %", memory as f64 / 1e6);
        let rows = vec![
            TableRow::plain(
                "start: ready; first acknowledged send",
                format!("{}; {}", span(ready), span(first)),
                "ready ≤ 100 ms",
            ),
            TableRow::plain("idle: anonymous memory; CPU", idle, "≤ 10 MB; ≤ 0.3 %"),
        ];
        Ok(CaseResult { lines, value, rows })
    }
}

type Part<'a> = fn(&Table<'a>) -> Result<CaseResult>;
