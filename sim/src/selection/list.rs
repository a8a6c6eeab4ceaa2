//! The list of the runs that the tests execute, and its format in `runs.txt`.

use std::fmt;

use anyhow::{Context, bail};
use serde::{Deserialize, Serialize};

use crate::files;

/// The word in the seed column of `runs.txt` that marks a checked-in plan.
const PLAN: &str = "plan";
/// The reason in `runs.txt` of a run that stays when the list is written anew.
pub(super) const FIXED: &str = "fixed";

/// One simulated run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Run {
    /// A scenario's name and a seed.
    Seed(String, u64),
    /// A file in `plans/`, without its extension.
    Plan(String),
}

impl Run {
    fn parse(name: &str, seed: &str) -> anyhow::Result<Run> {
        Ok(match seed {
            PLAN => Run::Plan(name.to_owned()),
            _ => Run::Seed(name.to_owned(), seed.parse().with_context(|| format!("the seed {seed:?}"))?),
        })
    }

    /// The name of the run's scenario or plan, which is also the name of its test.
    pub(super) fn name(&self) -> &str {
        let (Run::Seed(name, _) | Run::Plan(name)) = self;
        name
    }
}

/// The test tier that executes a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    /// The runs of a plain `cargo test`.
    Quick,
    /// The runs of `cargo test -- --include-ignored`, which executes the quick runs too.
    Long,
}

/// A selected run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub run: Run,
    pub tier: Tier,
    pub cpu_ms: u64,
    /// Why the run was selected.
    pub reason: String,
}

/// The runs that the tests execute. A scenario or plan that is newer than the list, and so is missing from it, runs in
/// every tier.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct List(pub(super) Vec<Entry>);

impl List {
    /// Reads `runs.txt`.
    pub fn read() -> anyhow::Result<List> {
        let path = files::selected_runs();
        List::parse(&files::read(&path)?).with_context(|| path.display().to_string())
    }

    fn parse(text: &str) -> anyhow::Result<List> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
        let rows = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
        let entries = rows.map(|(line, number)| Entry::parse(line).with_context(|| format!("line {number}")));
        entries.collect::<anyhow::Result<_>>().map(List)
    }

    /// The runs that a new selection keeps in their tiers: the quick ones, and the long ones that are listed as fixed.
    pub(super) fn fixed(&self) -> impl Iterator<Item = &Entry> {
        self.0.iter().filter(|entry| entry.tier == Tier::Quick || entry.reason == FIXED)
    }

    /// The seeds with which a test tier runs a scenario.
    pub fn seeds(&self, scenario: &str, tier: Tier) -> Vec<u64> {
        let listed = Vec::from_iter(self.0.iter().filter_map(|entry| match &entry.run {
            Run::Seed(name, seed) if name == scenario => Some((*seed, entry.tier)),
            Run::Seed(..) | Run::Plan(_) => None,
        }));
        if listed.is_empty() {
            return vec![0];
        }
        listed.into_iter().filter(|(_, listed)| *listed <= tier).map(|(seed, _)| seed).collect()
    }

    /// Whether a test tier runs the checked-in plan with this name.
    pub fn has_plan(&self, name: &str, tier: Tier) -> bool {
        let run = Run::Plan(name.to_owned());
        self.0.iter().find(|entry| entry.run == run).is_none_or(|entry| entry.tier <= tier)
    }
}

impl Entry {
    fn parse(line: &str) -> anyhow::Result<Entry> {
        let words = Vec::from_iter(line.split_whitespace());
        let [name, seed, tier, cpu_ms, ref reason @ ..] = words[..] else {
            bail!("expected a name, a seed or `{PLAN}`, a tier and a CPU time");
        };
        let run = Run::parse(name, seed)?;
        let tier = match tier {
            "quick" => Tier::Quick,
            "long" => Tier::Long,
            _ => bail!("the tier is `quick` or `long`, not {tier:?}"),
        };
        let cpu_ms = cpu_ms.parse().with_context(|| format!("the CPU time {cpu_ms:?}"))?;
        Ok(Entry { run, tier, cpu_ms, reason: reason.join(" ") })
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Tier::Quick => "quick",
            Tier::Long => "long",
        })
    }
}

impl fmt::Display for List {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<36} {:>4} {:<5} {:>6}  selected for", "# scenario or kept plan", "seed", "tier", "cpu ms")?;
        for Entry { run, tier, cpu_ms, reason } in &self.0 {
            match run {
                Run::Seed(scenario, seed) => write!(f, "{scenario:<36} {seed:>4}")?,
                Run::Plan(name) => write!(f, "{name:<36} {PLAN}")?,
            }
            writeln!(f, " {tier:<5} {cpu_ms:>6}  {reason}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a 3 quick 10 finds X\na 5 long 20\nb 1 long 900\nb-1 plan long 70 a kept plan\n";

    #[test]
    fn the_long_tier_includes_the_quick_one() {
        let list = List::parse(TEXT).unwrap();
        assert_eq!(list.seeds("a", Tier::Quick), [3]);
        assert_eq!(list.seeds("a", Tier::Long), [3, 5]);
        assert!(list.seeds("b", Tier::Quick).is_empty());
        assert!(list.has_plan("b-1", Tier::Long) && !list.has_plan("b-1", Tier::Quick));
    }

    #[test]
    fn what_is_newer_than_the_list_is_run() {
        let list = List::parse(TEXT).unwrap();
        assert_eq!(list.seeds("new", Tier::Quick), [0]);
        assert!(list.has_plan("new-7", Tier::Quick));
    }

    #[test]
    fn the_text_is_read_back_and_a_bad_line_is_named() {
        let list = List::parse(TEXT).unwrap();
        assert_eq!(List::parse(&format!("\u{feff}{list}\n").replace('\n', "\r\n")).unwrap(), list);
        for bad in ["a 3 quick", "a x quick 1", "a 3 slow 1", "a 3 quick x"] {
            assert_eq!(List::parse(&format!("# head\n{bad}")).unwrap_err().to_string(), "line 2");
        }
    }
}
