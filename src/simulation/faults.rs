//! Draws the faults of a run from its seed.

use std::time::Duration;

use super::process::Dice;
use crate::env::Rng;

const LENGTH_MIN: Duration = Duration::from_millis(100);
/// Half of the faults end within this time, before any time-out.
const SHORT_MAX: Duration = Duration::from_secs(2);
/// The others can outlast a send's time-out, an election, and an orderly consumer's lease of 30 s. In a long run they
/// last up to half of it, so that a silent member can lose its queues.
const LONG_MAX: Duration = Duration::from_secs(40);
/// How often a fault is drawn again if its machine has another one at that time.
const DRAWS_MAX: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The process dies, and its connections are closed.
    Kill,
    /// The machine goes silent, and its disk loses a part of what had no fsync.
    PowerCut,
    Stall,
    /// The network holds back the machine's traffic with one other machine, or with all.
    Partition {
        from: Option<usize>,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    pub machine: usize,
    pub kind: Kind,
    /// The times count from the start of the services.
    pub from: Duration,
    pub until: Duration,
}

impl Fault {
    /// Whether this fault separates two machines.
    pub fn separates(&self, one: usize, other: usize) -> bool {
        let Kind::Partition { from } = self.kind else { return false };
        let is_from = |near: usize, far: usize| self.machine == near && from.is_none_or(|from| from == far);
        is_from(one, other) || is_from(other, one)
    }

    fn overlaps(&self, other: &Fault) -> bool {
        self.machine == other.machine && self.from <= other.until && other.from <= self.until
    }
}

/// Draws up to `count` faults that begin and end within `duration`. The first `nodes` machines are the cluster's, and
/// `services` more follow. A machine has one fault at a time.
pub(super) fn draw(dice: &Dice, count: usize, duration: Duration, nodes: usize, services: usize) -> Vec<Fault> {
    let any = |bound: usize| dice.below(bound as u64) as usize;
    let draw_one = || {
        let machine = if services > 0 && any(2) == 0 { nodes + any(services) } else { any(nodes) };
        let kind = match any(8) {
            0..3 => Kind::Kill,
            3 | 4 => Kind::PowerCut,
            5 => Kind::Stall,
            6 => Kind::Partition { from: None },
            _ => Kind::Partition { from: Some(any(nodes)).filter(|node| *node != machine) },
        };
        let length = dice.between(LENGTH_MIN, [SHORT_MAX, LONG_MAX.max(duration / 2)][any(2)]).min(duration / 2);
        let from = dice.between(Duration::ZERO, duration - length);
        Fault { machine, kind, from, until: from + length }
    };
    let mut faults: Vec<Fault> = Vec::new();
    for _ in 0..count {
        let mut drawn = std::iter::repeat_with(draw_one).take(DRAWS_MAX);
        faults.extend(drawn.find(|fault| !faults.iter().any(|other| other.overlaps(fault))));
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_draw_each_kind_for_nodes_and_services_and_all_end_in_time() {
        let minute = Duration::from_secs(60);
        let plans: Vec<_> = (0..50).map(|seed| draw(&Dice::new(seed), 6, minute, 3, 2)).collect();
        for plan in &plans {
            assert!(plan.iter().all(|fault| fault.until <= minute && fault.machine < 5));
            assert!(plan.iter().all(|fault| plan.iter().filter(|other| other.overlaps(fault)).count() == 1));
        }
        let partitions = [None, Some(1)].map(|from| Kind::Partition { from });
        for kind in [Kind::Kill, Kind::PowerCut, Kind::Stall].into_iter().chain(partitions) {
            for machine in [0, 4] {
                assert!(plans.iter().flatten().any(|fault| (fault.kind, fault.machine) == (kind, machine)), "{kind:?}");
            }
        }
    }
}
