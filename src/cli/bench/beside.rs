//! Compares two set-ups in alternating rounds, so that background load affects both alike.

use anyhow::Result;
use serde_json::{Value, json};

use super::measured::{Measured, grouped, median};
use crate::cli::support::output::say;

/// The throughput of a set-up (`here`) compared with that of a `reference` in the same rounds.
pub struct Beside {
    name: &'static str,
    /// The reference's messages per second, as the median of the rounds.
    reference: f64,
    here: f64,
    /// The median, lowest and highest of the rounds' ratios.
    ratio: [f64; 3],
    /// The median p99 latency in µs, of the reference and of `here`.
    p99_micros: [f64; 2],
}

impl Beside {
    /// Runs `reference` and `here` in each round, alternating which goes first. Both get the round's number.
    ///
    /// # Errors
    /// If either workload fails.
    pub fn measure(
        name: &'static str,
        rounds: usize,
        mut reference: impl FnMut(usize) -> Result<Measured>,
        mut here: impl FnMut(usize) -> Result<Measured>,
    ) -> Result<Beside> {
        let mut pairs = Vec::new();
        for round in 0..rounds.max(1) {
            pairs.push(if round % 2 == 0 {
                let first = reference(round)?;
                (first, here(round)?)
            } else {
                let first = here(round)?;
                (reference(round)?, first)
            });
        }
        let median_of =
            |figure: &dyn Fn(&(Measured, Measured)) -> f64| median(&mut pairs.iter().map(figure).collect::<Vec<_>>());
        let mut ratios: Vec<f64> =
            pairs.iter().map(|(reference, here)| here.rate() / reference.rate().max(1e-9)).collect();
        let ratio = median(&mut ratios);
        Ok(Beside {
            name,
            reference: median_of(&|pair| pair.0.rate()),
            here: median_of(&|pair| pair.1.rate()),
            ratio: [ratio, ratios.first().copied().unwrap_or(0.0), ratios.last().copied().unwrap_or(0.0)],
            p99_micros: [median_of(&|pair| pair.0.micros(0.99)), median_of(&|pair| pair.1.micros(0.99))],
        })
    }

    /// Prints the table's header.
    pub fn print_head(reference: &str, here: &str) {
        say!("{:<24} {reference:>14} {here:>14} {:>6} (low–high)", "messages/s", "ratio");
    }

    /// Prints the result as a table row.
    pub fn print(&self) {
        let [ratio, low, high] = self.ratio;
        let [reference, here] = [self.reference, self.here].map(|rate| grouped(rate as u64));
        say!("{:<24} {reference:>14} {here:>14} {ratio:>6.2} ({low:.2}–{high:.2})", self.name);
    }

    /// The result for `--json`.
    pub fn to_json(&self) -> Value {
        json!({
            "work": self.name,
            "referencePerSecond": self.reference,
            "messagesPerSecond": self.here,
            "ratio": self.ratio[0],
            "ratioLow": self.ratio[1],
            "ratioHigh": self.ratio[2],
            "referenceP99Micros": self.p99_micros[0],
            "p99Micros": self.p99_micros[1],
        })
    }
}
