//! Pairwise coverage: which features and faults have occurred together in a run, and which possible pairs never have.

use std::collections::{BTreeMap, BTreeSet};

use crate::faults::{self, Harm};
use crate::plan::{Plan, Work};
use crate::scenarios;
use crate::standby::STANDBY;

/// How many plans of the scenario `production` are sampled to list all features.
const SAMPLES: u64 = 400;
/// In the result of [`Pairs::never_met`], the only entry in the list of a feature or fault that occurred in no run at
/// all, and so was never combined with anything.
pub(crate) const ANYTHING: &str = "anything";

/// For each feature and kind of fault, the features that it has occurred with. Only runs with workloads are recorded.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pairs(BTreeMap<String, BTreeSet<String>>);

impl Pairs {
    /// Records the combinations of one run. `fired` lists the kinds of faults that were applied in it.
    pub(crate) fn add<'a>(&mut self, plan: &Plan, fired: impl Iterator<Item = &'a String>) {
        if plan.workloads.is_empty() {
            return;
        }
        let features = features(plan);
        for one in features.iter().cloned().chain(fired.map(|kind| format!("fault {kind}"))) {
            self.0.entry(one).or_default().extend(features.iter().cloned());
        }
    }

    /// For each feature and each kind of fault, the features that it never occurred with. The result is empty if no run
    /// had workloads.
    pub(crate) fn never_met(&self) -> BTreeMap<String, Vec<String>> {
        self.never_met_among(SAMPLES)
    }

    fn never_met_among(&self, samples: u64) -> BTreeMap<String, Vec<String>> {
        let Some(production) = scenarios::find("production").filter(|_| !self.0.is_empty()) else {
            return BTreeMap::new();
        };
        let all: BTreeSet<String> = (0..samples).flat_map(|seed| features(&production.plan(seed))).collect();
        let faults = faults::kinds().map(|kind| format!("fault {}", kind.name));
        let row = |one: String| {
            let Some(met) = self.0.get(&one) else { return (one, vec![ANYTHING.to_owned()]) };
            // A pair of features is listed only once, under the one that sorts first.
            let is_due = |other: &&String| (one.starts_with("fault ") || one < **other) && can_meet(&one, other);
            let missed = all.difference(met).filter(is_due).cloned().collect();
            (one, missed)
        };
        all.iter().cloned().chain(faults).map(row).filter(|(_, missed)| !missed.is_empty()).collect()
    }
}

/// The features of a plan. The first word of each names its dimension, as in `layout failover`.
fn features(plan: &Plan) -> Vec<String> {
    let layout = match (&plan.failover, plan.slaves) {
        (Some(_), _) => "failover",
        (None, 0) => "single",
        (None, _) => "slaves",
    };
    let mut all =
        vec![format!("layout {layout}"), format!("groups {}", plan.brokers), format!("security {:?}", plan.security)];
    all.extend(plan.failover.as_ref().and_then(|layout| layout.standby_round_trip_ms).map(|_| STANDBY.to_owned()));
    for work in &plan.workloads {
        match work {
            Work::Flow(flow) => all.extend([
                format!("sends {:?}/{:?}", flow.sends, flow.sends_via),
                format!("consumes {:?}/{:?}", flow.consumes, flow.consumes_via),
            ]),
            Work::Generated(_) => all.push("work Generated".to_owned()),
            other => all.push(format!("work {other:?}")),
        }
    }
    all.extend(plan.lasting.iter().map(|fault| format!("lasting {}", fault.kind().name)));
    all
}

fn can_meet(one: &str, other: &str) -> bool {
    let is_exclusive =
        ["layout", "groups", "security", "lasting"].iter().any(|it| one.starts_with(it) && other.starts_with(it));
    let is_of_groups = one.strip_prefix("fault ").and_then(faults::kind).is_some_and(|kind| kind.harm == Harm::Group);
    // These faults need automatic failover: without it, nothing replaces a master that loses its disk or its peers.
    let needs_failover =
        is_of_groups || matches!(one, "lasting cut_from_servers" | "lasting disk_fills" | "lasting stall");
    let lacks_failover = matches!(other, "layout single" | "layout slaves");
    let misses_standby = other == STANDBY && matches!(one, "layout single" | "layout slaves");
    !(is_exclusive
        || misses_standby
        || needs_failover && lacks_failover
        || (one, other) == ("security Open", "work Rights"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pairs_that_could_meet_and_did_not_are_listed() {
        let mut pairs = Pairs::default();
        assert!(pairs.never_met().is_empty());
        pairs.add(&scenarios::find("fifo_cut_off").expect("a scenario").plan(0), ["kill".to_owned()].iter());
        let never = pairs.never_met_among(30);
        let is_listed = |one: &str, other: &str| never[one].iter().any(|it| it == other);
        assert!(is_listed("fault kill", "security Users") && !is_listed("fault kill", "security Tls"));
        assert!(is_listed("layout failover", "work Rules") && !is_listed("layout failover", "layout single"));
        assert!(is_listed("fault pause", "anything"));
    }
}
