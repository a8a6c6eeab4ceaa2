//! Faults at the product's injection points ([`Point`]), on all machines: pauses that widen short race windows, and
//! refused appends.

use std::time::Duration;

use metaq::env::Point;

use super::{Draw, Fault, Harm, Kind};
use crate::world::{PointFault, World};

pub(super) const KINDS: &[Kind] = &[
    Kind {
        name: "pause_at",
        harm: Harm::Site,
        draw: |d| {
            let points = some(d, Point::PAUSES);
            let pause_us = *d.random.pick(&[3_000, 100_000, 1_000_000]);
            Fault::Point(PointFault::PauseAt { points, pause_us, for_us: d.random.between(3_000_000, 6_000_000) })
        },
    },
    Kind {
        name: "refuse_appends",
        harm: Harm::Site,
        draw: |d| {
            let points = some(d, Point::APPENDS);
            Fault::Point(PointFault::RefuseAppends { points, for_us: d.random.between(1_000_000, 6_000_000) })
        },
    },
];

/// Picks one or more injection points at random. A single one would often miss, since a run reaches only the points
/// that its requests pass.
fn some(d: &mut Draw<'_>, all: &[Point]) -> Vec<Point> {
    let one = *d.random.pick(all);
    all.iter().copied().filter(|point| d.random.chance(300) || *point == one).collect()
}

impl PointFault {
    /// Rejects an empty list of points, and any point at which the product never injects this kind of fault.
    pub(super) fn validate(&self) -> anyhow::Result<()> {
        let (points, all) = match self {
            PointFault::PauseAt { points, .. } => (points, Point::PAUSES),
            PointFault::RefuseAppends { points, .. } => (points, Point::APPENDS),
        };
        let fits = !points.is_empty() && points.iter().all(|point| all.contains(point));
        anyhow::ensure!(fits, "`points` has to name some of {}", serde_json::json!(all));
        Ok(())
    }

    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            PointFault::PauseAt { pause_us, for_us, .. } => for_us.saturating_add(*pause_us),
            PointFault::RefuseAppends { for_us, .. } => *for_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let (PointFault::PauseAt { for_us, .. } | PointFault::RefuseAppends { for_us, .. }) = self;
        let fault = self.clone();
        world.inside().arm(fault.clone());
        world.later(Duration::from_micros(*for_us), move |world| world.inside().disarm(|armed| *armed == fault));
        true
    }
}
