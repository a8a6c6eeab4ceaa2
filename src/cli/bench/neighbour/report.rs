//! The medians of one neighbour's rounds, and the verdict.

use serde_json::{Value, json};

use super::{Measurement, Neighbour};
use crate::cli::bench::markdown::TableRow;
use crate::cli::bench::measured::{grouped, median, span};
use crate::cli::support::output::say;

/// The target is met if the p99 is at most this multiple of the control's.
const RATIO_MAX: f64 = 2.0;
/// The target is also met if the p99 is below this.
const HARMLESS_MICROS: f64 = 10_000.0;

impl Neighbour {
    pub(super) fn name(self) -> &'static str {
        match self {
            Neighbour::Backlog => "backlog",
            Neighbour::Query => "query",
            Neighbour::Expiry => "expiry",
        }
    }

    fn description(self) -> &'static str {
        match self {
            Neighbour::Backlog => "a consumer of a cold backlog",
            Neighbour::Query => "key queries over cold data",
            Neighbour::Expiry => "an expiring segment",
        }
    }

    fn unit(self) -> &'static str {
        match self {
            Neighbour::Backlog => "messages/s",
            Neighbour::Query => "queries/s",
            Neighbour::Expiry => "MB/s",
        }
    }
}

/// The medians for one neighbour. In each pair, the first value is with the producer on the neighbour's broker, and the
/// second is the control.
pub(super) struct Report {
    neighbour: Neighbour,
    p99_micros: [f64; 2],
    alone_p99_micros: [f64; 2],
    max_micros: [f64; 2],
    rate: [f64; 2],
    read_megabytes: [f64; 2],
}

impl Report {
    pub(super) fn of(neighbour: Neighbour, rounds: &[(Measurement, Measurement)]) -> Report {
        let medians = |of: fn(&Measurement) -> f64| {
            let (mut shared, mut control): (Vec<_>, Vec<_>) =
                rounds.iter().map(|pair| (of(&pair.0), of(&pair.1))).unzip();
            [median(&mut shared), median(&mut control)]
        };
        Report {
            neighbour,
            p99_micros: medians(|measurement| measurement.sends.micros(0.99)),
            alone_p99_micros: medians(|measurement| measurement.alone.micros(0.99)),
            max_micros: medians(|measurement| measurement.sends.latency.max() as f64 / 1e3),
            rate: medians(|measurement| measurement.neighbour.rate),
            read_megabytes: medians(|measurement| measurement.neighbour.read_bytes_per_second / 1e6),
        }
    }

    fn ratio(&self) -> f64 {
        self.p99_micros[0] / self.p99_micros[1].max(1e-9)
    }

    fn is_met(&self) -> bool {
        self.ratio() <= RATIO_MAX || self.p99_micros[0] < HARMLESS_MICROS
    }

    fn rates(&self) -> [String; 2] {
        self.rate.map(|rate| format!("{} {}", grouped(rate as u64), self.neighbour.unit()))
    }

    pub(super) fn print_head() {
        let [rate, control] = ["neighbour's rate", "in the control"];
        say!(
            "{:<8} {:>10} {:>10} {:>10} {:>7}  verdict {rate:>21} {control:>21}  disk reads",
            "",
            "p99 alone",
            "p99",
            "control",
            "ratio"
        );
    }

    pub(super) fn print(&self) {
        let [p99, control] = self.p99_micros.map(span);
        let [rate, control_rate] = self.rates();
        say!(
            "{:<8} {:>10} {p99:>10} {control:>10} {:>7.2}  {:<7} {rate:>21} {control_rate:>21} {:>6.0} MB/s",
            self.neighbour.name(),
            span(self.alone_p99_micros[0]),
            self.ratio(),
            if self.is_met() { "ok" } else { "MISSED" },
            self.read_megabytes[0],
        );
    }

    pub(super) fn to_table_row(&self) -> TableRow {
        let [p99, control] = self.p99_micros.map(span);
        let [rate, control_rate] = self.rates();
        TableRow {
            workload: format!("p99 beside {}; its rate", self.neighbour.description()),
            result: format!("{p99}; {rate}"),
            reference: format!("{control}; {control_rate}"),
            ratio: Some(self.ratio()),
            target: "≤ 2, or under 10 ms",
            is_missed: !self.is_met(),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        json!({
            "neighbour": self.neighbour.name(),
            "p99Micros": self.p99_micros[0],
            "controlP99Micros": self.p99_micros[1],
            "aloneP99Micros": self.alone_p99_micros[0],
            "ratio": self.ratio(),
            "targetMet": self.is_met(),
            "maxMicros": self.max_micros[0],
            "controlMaxMicros": self.max_micros[1],
            "neighbourRate": self.rate[0],
            "controlNeighbourRate": self.rate[1],
            "neighbourRateUnit": self.neighbour.unit(),
            "diskReadMegabytesPerSecond": self.read_megabytes[0],
            "controlDiskReadMegabytesPerSecond": self.read_megabytes[1],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_target_is_twice_the_control_or_under_10_ms() {
        let is_met = |p99_micros| {
            let none = [0.0; 2];
            Report {
                neighbour: Neighbour::Query,
                p99_micros,
                alone_p99_micros: none,
                max_micros: none,
                rate: none,
                read_megabytes: none,
            }
            .is_met()
        };
        let cases = [[9_999.0, 100.0], [10_000.0, 100.0], [40_000.0, 20_000.0], [40_001.0, 20_000.0]];
        assert_eq!(cases.map(is_met), [true, false, true, false]);
    }
}
