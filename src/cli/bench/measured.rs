//! The results of one benchmark run: throughput, latencies, errors and CPU time.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::histogram::Histogram;
use crate::admin::Failure;
use crate::cli::support::output::{say, tell};
use crate::maps::CollectMap;
use crate::proto::remoting::response;

/// The results of one workload over one measuring period.
#[derive(Clone, Default)]
pub struct Measured {
    /// Messages sent and acknowledged, or received.
    pub messages: u64,
    /// The size of the sent bodies, or of the received records.
    pub bytes: u64,
    /// The error responses by code: their count and the first remark.
    pub errors: BTreeMap<i32, (u64, String)>,
    /// The time from when a request was due until its response, recorded once per message.
    pub latency: Histogram,
    /// The length of the measuring period.
    pub elapsed: Duration,
    /// The server's CPU time during the period, if it runs on this machine.
    pub server_cpu: Option<Duration>,
    /// The benchmark's own CPU time during the period.
    pub client_cpu: Duration,
}

impl Measured {
    /// Counts an error response.
    pub fn error(&mut self, code: i32, remark: impl FnOnce() -> String) {
        self.errors.entry(code).or_insert_with(|| (0, remark())).0 += 1;
    }

    /// Fails if a send was stored, but its fsync or replication was not confirmed.
    pub(crate) fn refuse_unconfirmed(&self) -> anyhow::Result<()> {
        let codes = [response::FLUSH_DISK_TIMEOUT, response::SLAVE_NOT_AVAILABLE, response::FLUSH_SLAVE_TIMEOUT];
        let sends: u64 = codes.iter().filter_map(|code| self.errors.get(code)).map(|(count, _)| count).sum();
        if sends > 0 {
            let what = format!("the broker has not confirmed the fsync or replication of {sends} of the sends");
            return Err(Failure::unreachable(what)
                .hint("`metaq cluster health` shows slow disks and missing slaves")
                .into());
        }
        Ok(())
    }

    /// Fails if a send was refused.
    pub(crate) fn refuse_errors(&self) -> anyhow::Result<()> {
        self.refuse_unconfirmed()?;
        if let Some((code, (_, remark))) = self.errors.first_key_value() {
            anyhow::bail!("a send was refused with code {code}: {remark}");
        }
        Ok(())
    }

    /// Messages per second.
    pub fn rate(&self) -> f64 {
        self.messages as f64 / self.elapsed.as_secs_f64().max(1e-9)
    }

    /// Megabytes (10^6) per second.
    pub fn megabytes(&self) -> f64 {
        self.bytes as f64 / 1e6 / self.elapsed.as_secs_f64().max(1e-9)
    }

    /// The server's CPU time for a message in µs.
    pub fn server_micros(&self) -> Option<f64> {
        if self.messages == 0 {
            return None;
        }
        let cpu = self.server_cpu?;
        Some(cpu.as_secs_f64() * 1e6 / self.messages as f64)
    }

    /// Whether the benchmark client was CPU-bound and the server was not, so that the server may be faster than
    /// measured.
    pub fn client_bound(&self) -> bool {
        let idle_server = self.server_cpu.is_none_or(|cpu| cpu < self.elapsed.mul_f64(0.9));
        idle_server && self.client_cpu > self.elapsed.mul_f64(0.95)
    }

    /// A note for the user if the measured rate is below 95 % of the requested `rate`.
    pub fn shortfall(&self, rate: f64) -> Option<String> {
        (self.rate() < 0.95 * rate).then(|| {
            let got = grouped(self.rate() as u64);
            let asked = grouped(rate as u64);
            format!(
                "{got} of {asked} messages per second (--rate): each send waits until the previous message is delivered"
            )
        })
    }

    /// The latency at `quantile`, in µs.
    pub fn micros(&self, quantile: f64) -> f64 {
        self.latency.quantile(quantile) as f64 / 1e3
    }

    /// Prints one line of results, and one line for each error code.
    pub fn print(&self, name: &str) {
        let cpu = match self.server_micros() {
            Some(micros) => format!("  server {micros:.2} µs/msg"),
            None => String::new(),
        };
        say!(
            "{name:<11} {:>9} msg/s  {:>8.1} MB/s  p50 {}  p99 {}  p99.9 {}  max {}{cpu}",
            grouped(self.rate() as u64),
            self.megabytes(),
            span(self.micros(0.5)),
            span(self.micros(0.99)),
            span(self.micros(0.999)),
            span(self.latency.max() as f64 / 1e3),
        );
        for (code, (count, remark)) in &self.errors {
            say!("{name:<10} {count} responses with code {code}: {remark}");
        }
        if self.client_bound() {
            tell!("note: the benchmark client was CPU-bound; the server may be faster");
        }
    }

    /// The result for `--json`.
    pub fn to_json(&self) -> Value {
        let errors = self.errors.iter().map(|(code, (count, _))| (code.to_string(), *count)).collect_map();
        json!({
            "messages": self.messages,
            "seconds": self.elapsed.as_secs_f64(),
            "messagesPerSecond": self.rate(),
            "megabytesPerSecond": self.megabytes(),
            "p50Micros": self.micros(0.5),
            "p99Micros": self.micros(0.99),
            "p999Micros": self.micros(0.999),
            "maxMicros": self.latency.max() as f64 / 1e3,
            "serverCpuMicrosPerMessage": self.server_micros(),
            "clientCpuSeconds": self.client_cpu.as_secs_f64(),
            "clientBound": self.client_bound(),
            "errors": errors,
        })
    }
}

/// Formats a duration given in µs, in a suitable unit.
pub fn span(micros: f64) -> String {
    match micros {
        0.0..1000.0 => format!("{micros:.0} µs"),
        1000.0..1e6 => format!("{:.2} ms", micros / 1e3),
        _ => format!("{:.2} s", micros / 1e6),
    }
}

/// Formats a number with spaces as thousands separators.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(' ');
        }
        out.push(digit);
    }
    out
}

/// Sorts `values` and returns their median; 0 if there are none.
pub fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    match values.len() {
        0 => 0.0,
        len => (values[(len - 1) / 2] + values[len / 2]) / 2.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_read_well() {
        assert_eq!([7, 1000, 1_234_567].map(grouped), ["7", "1 000", "1 234 567"]);
        assert_eq!([12.3, 1500.0, 2e6].map(span), ["12 µs", "1.50 ms", "2.00 s"]);
        assert_eq!([median(&mut [3.0, 1.0, 2.0]), median(&mut [4.0, 1.0]), median(&mut [])], [2.0, 2.5, 0.0]);
    }

    #[test]
    fn rates() {
        let measured = Measured {
            messages: 1000,
            bytes: 2_000_000,
            elapsed: Duration::from_secs(2),
            server_cpu: Some(Duration::from_millis(5)),
            ..Measured::default()
        };
        assert_eq!((measured.rate(), measured.megabytes(), measured.server_micros()), (500.0, 1.0, Some(5.0)));
        assert!(!measured.client_bound());
        assert_eq!(measured.shortfall(510.0), None);
        assert!(measured.shortfall(1000.0).is_some_and(|said| said.starts_with("500 of 1 000 messages")));
    }
}
