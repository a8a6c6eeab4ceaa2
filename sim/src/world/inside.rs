//! Faults inside the product's code: planted bugs, rare but legal behaviour, lowered thresholds, and pauses or refused
//! appends at injection points.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::time::Duration;

use metaq::env::{BuggifySite, Canary, Faults, Point, Threshold};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use super::{NodeId, current_machine};
use crate::marks;
use crate::random::Stream;
use crate::thresholds::Thresholds;

/// The name of the coverage point that is recorded when a task is paused at an injection point, a named place in the
/// product's code. A planned crash can use it as its trigger.
pub(crate) const PAUSED: &str = "a task was paused at a point";
pub(crate) const REFUSED: &str = "an append was refused at a point";

/// Of 1,000 seeds, in how many a given buggify site (a place with rare but legal behaviour) is active.
const ACTIVE_PER_MILLE: u64 = 250;
/// Of 1,000 visits to an active buggify site, how many take the rare path.
const FIRE_PER_MILLE: u64 = 100;

/// Faults at injection points. Each is active for `for_us`, and hits each visit of its points with a probability of one
/// half.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum PointFault {
    /// A task is paused for up to `pause_us`.
    PauseAt { points: Vec<Point>, pause_us: u64, for_us: u64 },
    /// An append is refused, as when the next segment cannot be created.
    RefuseAppends { points: Vec<Point>, for_us: u64 },
}

/// The simulator's implementation of [`Faults`]: it decides which faults are injected inside the product during one
/// run.
pub struct SimFaults {
    seed: u64,
    canaries: BTreeSet<Canary>,
    quirks: bool,
    thresholds: Thresholds,
    sites: Mutex<BTreeMap<BuggifySite, Option<Stream>>>,
    points: Mutex<Points>,
}

struct Points {
    armed: Vec<PointFault>,
    /// A single pause that a scenario has requested: the machine, the injection point and the length.
    once: Option<(NodeId, Point, Duration)>,
    random: Stream,
}

impl SimFaults {
    /// Switches on the planted bugs in `canaries`. Rare but legal behaviour is injected only with `quirks`.
    pub fn new(seed: u64, canaries: BTreeSet<Canary>, quirks: bool) -> SimFaults {
        let points = Mutex::new(Points { armed: Vec::new(), once: None, random: Stream::new(seed, "points") });
        SimFaults { seed, canaries, quirks, thresholds: Thresholds::new(), sites: Mutex::default(), points }
    }

    pub(crate) fn with_thresholds(self, thresholds: Thresholds) -> SimFaults {
        SimFaults { thresholds, ..self }
    }

    pub(crate) fn arm(&self, fault: PointFault) {
        self.points().armed.push(fault);
    }

    /// Pauses the next task of this machine that reaches the injection point.
    pub(crate) fn pause_once(&self, node: NodeId, point: Point, pause: Duration) {
        self.points().once = Some((node, point, pause));
    }

    pub(crate) fn disarm(&self, is_over: impl Fn(&PointFault) -> bool) {
        self.points().armed.retain(|armed| !is_over(armed));
    }

    fn points(&self) -> MutexGuard<'_, Points> {
        self.points.lock()
    }
}

impl Faults for SimFaults {
    fn canary(&self, canary: Canary) -> bool {
        self.canaries.contains(&canary)
    }

    fn pause(&self, point: Point) -> Option<Duration> {
        let Points { armed, once, random } = &mut *self.points();
        if let Some((.., pause)) = once.take_if(|(node, at, _)| *at == point && *node == current_machine().0) {
            return Some(pause);
        }
        let most_us = armed.iter().find_map(|fault| match fault {
            PointFault::PauseAt { points, pause_us, .. } if points.contains(&point) => Some(*pause_us),
            _ => None,
        });
        let most_us = most_us.filter(|_| random.chance(500))?;
        marks::mattered("pause_at");
        metaq::env::reached(PAUSED);
        let pause = Duration::from_micros(random.between(1, most_us.max(1)));
        tracing::info!(target: "metaq", "pause_at: a task stands still at {point:?} for {pause:?}");
        Some(pause)
    }

    fn refuses(&self, point: Point) -> bool {
        let Points { armed, random, .. } = &mut *self.points();
        let is_armed =
            |fault: &PointFault| matches!(fault, PointFault::RefuseAppends { points, .. } if points.contains(&point));
        let refuses = armed.iter().any(is_armed) && random.chance(500);
        if refuses {
            tracing::info!(target: "metaq", "refuse_appends: the append at {point:?} is refused");
        }
        if refuses {
            marks::mattered("refuse_appends");
            metaq::env::reached(REFUSED);
        }
        refuses
    }

    fn threshold(&self, threshold: Threshold) -> Option<NonZeroUsize> {
        self.thresholds.get(&threshold).copied()
    }

    fn is_simulation(&self) -> bool {
        true
    }

    fn buggify(&self, site: BuggifySite) -> bool {
        if !self.quirks {
            return false;
        }
        let mut sites = self.sites.lock();
        let stream = sites.entry(site).or_insert_with(|| {
            let mut stream = Stream::new(self.seed, &format!("{site:?}"));
            stream.chance(ACTIVE_PER_MILLE).then_some(stream)
        });
        // This site is visited only once per process, so it always fires if it is active.
        let always = site == BuggifySite::FewOpenQueueFiles;
        stream.as_mut().is_some_and(|stream| always || stream.chance(FIRE_PER_MILLE))
    }
}
