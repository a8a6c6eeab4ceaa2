//! Mutation testing results: how many mutants (small deliberate changes to the product's code) each simulated run
//! kills, by failing. `tests/reach/run choose runs` writes them to `kills.txt`.

use std::collections::BTreeMap;

use anyhow::{Context, bail};

use super::{Run, rows};
use crate::files;

/// For each run, the number of mutants that it kills and that no cheaper test kills.
#[derive(Debug, Default)]
pub struct Kills(pub(super) BTreeMap<Run, usize>);

impl Kills {
    /// Reads `kills.txt`.
    pub fn read() -> anyhow::Result<Kills> {
        let path = files::kills();
        rows(&files::read(&path)?, parse_line).map(Kills).with_context(|| path.display().to_string())
    }

    pub(super) fn of(&self, run: &Run) -> usize {
        self.0.get(run).copied().unwrap_or(0)
    }
}

fn parse_line(line: &str) -> anyhow::Result<(Run, usize)> {
    let [name, seed, kills] = Vec::from_iter(line.split_whitespace())[..] else {
        bail!("expected a name, a seed or `plan`, and a number of kills");
    };
    Ok((Run::parse(name, seed)?, kills.parse().with_context(|| format!("the number of kills {kills:?}"))?))
}
