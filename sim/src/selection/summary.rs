//! Summarizes the cost and coverage of a test tier.

use std::collections::BTreeSet;

use super::{List, Measured, Run, Tier};
use crate::{canaries, marks, scenarios};

/// Formats one line with the CPU time and the coverage of the runs in `tier`.
pub fn summary(list: &List, measured: &[Measured], tier: Tier) -> String {
    let selected = BTreeSet::from_iter(list.0.iter().filter(|entry| entry.tier <= tier).map(|entry| &entry.run));
    let runs = Vec::from_iter(measured.iter().filter(|it| selected.contains(&it.run)));
    let cpu_s = runs.iter().map(|it| it.cpu_ms).sum::<u64>() / 1_000;
    let plans = selected.iter().filter(|run| matches!(run, Run::Plan(_))).count();
    let played = scenarios::ALL.iter().filter(|scenario| !list.seeds(scenario.name, tier).is_empty()).count();
    let reached = marks::all().filter(|mark| runs.iter().any(|it| it.marks.contains(*mark))).count();
    let found = BTreeSet::from_iter(runs.iter().flat_map(|it| &it.finds)).len();
    let mut planted = BTreeSet::from_iter(canaries::ALL.iter().map(|planted| format!("{:?}", planted.canary)));
    planted.extend(measured.iter().flat_map(|it| it.finds.iter().cloned()));
    format!(
        "{tier}: {} runs in {cpu_s} s of CPU; {played} of {} scenarios, {plans} kept plans, {reached} of {} marks, \
         {found} of {} planted bugs",
        runs.len(),
        scenarios::ALL.len(),
        marks::all().count(),
        planted.len(),
    )
}
