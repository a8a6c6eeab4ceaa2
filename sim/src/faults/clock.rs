//! Faults of clocks: they jump, drift, oscillate or freeze.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::marks;
use crate::trace::{Noted, What};
use crate::world::{NodeId, World};

const DAY_MS: i64 = 86_400_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ClockFault {
    /// The wall clock jumps.
    ClockJump {
        machine: String,
        /// The size of the jump, which is never undone. A negative value sets the clock back.
        by_ms: i64,
    },
    /// The machine's clock runs too fast or too slow, and so do all of its timers.
    ClockDrift {
        machine: String,
        /// The drift in parts per million. A negative value makes the clock slow.
        ppm: i64,
        /// The time until the clock's rate is right again. The accumulated error stays.
        for_us: u64,
    },
    /// The wall clock's error oscillates.
    ClockSwing {
        machine: String,
        /// The largest error.
        most_ms: i64,
        /// The period of the oscillation.
        period_ms: u64,
        /// The time until the clock is right again.
        for_us: u64,
    },
    /// The wall clock stands still, then jumps to where it should be.
    ClockFreeze {
        machine: String,
        /// The time until the clock runs again.
        for_us: u64,
    },
}

pub(super) const KINDS: &[Kind] = &[
    Kind { name: "clock_jump", harm: Harm::Time, draw: clock_jump },
    Kind { name: "clock_drift", harm: Harm::Time, draw: clock_drift },
    Kind { name: "clock_swing", harm: Harm::Time, draw: clock_swing },
    Kind {
        name: "clock_freeze",
        harm: Harm::Time,
        draw: |d| Fault::Clock(ClockFault::ClockFreeze { machine: d.machine(), for_us: d.us_up_to(60_000) }),
    },
];

fn clock_drift(d: &mut Draw<'_>) -> Fault {
    let machine = d.machine();
    let most = *d.random.pick(&[200, 10_000]);
    let ppm = d.random.between(0, 2 * most) as i64 - most as i64;
    Fault::Clock(ClockFault::ClockDrift { machine, ppm, for_us: d.us_up_to(600_000) })
}

fn clock_swing(d: &mut Draw<'_>) -> Fault {
    let machine = d.machine();
    let most_ms = *d.random.pick(&[20, 1_000, 60_000]);
    let period_ms = *d.random.pick(&[1_000, 20_000, 120_000]);
    Fault::Clock(ClockFault::ClockSwing { machine, most_ms, period_ms, for_us: d.us_up_to(120_000) })
}

fn clock_jump(d: &mut Draw<'_>) -> Fault {
    let machine = d.machine();
    let longest = *d.random.pick(&[10, 1_000, 60_000, 3_600_000]);
    let by_ms = d.random.between(0, 2 * longest) as i64 - longest as i64;
    Fault::Clock(ClockFault::ClockJump { machine, by_ms })
}

impl ClockFault {
    /// Whether this is a clock jump of a day or more. With automatic failover, a broker whose clock is that far off
    /// uses the controllers' time instead, so all guarantees about time still hold.
    pub(crate) fn is_outvoted(&self) -> bool {
        matches!(self, ClockFault::ClockJump { by_ms, .. } if by_ms.abs() >= DAY_MS)
    }

    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            ClockFault::ClockJump { .. } => 0,
            ClockFault::ClockDrift { for_us, .. }
            | ClockFault::ClockSwing { for_us, .. }
            | ClockFault::ClockFreeze { for_us, .. } => *for_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let (ClockFault::ClockJump { machine, .. }
        | ClockFault::ClockDrift { machine, .. }
        | ClockFault::ClockSwing { machine, .. }
        | ClockFault::ClockFreeze { machine, .. }) = self;
        let Some(node) = world.find(machine) else { return false };
        let oscillator = world.oscillator(node);
        match self {
            ClockFault::ClockJump { by_ms, .. } => {
                world.step_clock(node, *by_ms);
                marks::mattered("clock_jump");
                return true;
            }
            ClockFault::ClockDrift { ppm, .. } => oscillator.drift(*ppm),
            ClockFault::ClockSwing { most_ms, period_ms, .. } => {
                oscillator.swing(*most_ms, Duration::from_millis(*period_ms));
            }
            ClockFault::ClockFreeze { .. } => oscillator.freeze(true),
        }
        world.note(node, What::ClockDisturbed, &[self.lasts_us()], Fault::Clock(self.clone()).kind().name);
        let fault = self.clone();
        world.later(Duration::from_micros(self.lasts_us()), move |_| match fault {
            ClockFault::ClockJump { .. } => {}
            ClockFault::ClockDrift { .. } => oscillator.drift(0),
            ClockFault::ClockSwing { .. } => oscillator.swing(0, Duration::ZERO),
            ClockFault::ClockFreeze { .. } => oscillator.freeze(false),
        });
        true
    }
}

/// Whether the broker process that ran on `node` at the time `at` had by then used a clock that faults had set a day or
/// more ahead. With automatic failover, a broker uses its machine's clock unchecked only until it has received the same
/// time from two controllers.
pub(crate) fn went_days_ahead(world: &World, node: NodeId, at: Duration) -> bool {
    let mut ahead_ms = 0;
    let mut is_checked = false;
    let mut went_ahead = false;
    for (time, event) in world.noted(node, |noted| Some((noted.at, ClockEvent::of(noted)?))) {
        if time > at {
            break;
        }
        match event {
            ClockEvent::Step(by_ms) => ahead_ms += by_ms,
            ClockEvent::Checked => is_checked = true,
            ClockEvent::Restart => {
                is_checked = false;
                went_ahead = false;
            }
        }
        went_ahead |= !is_checked && ahead_ms >= DAY_MS;
    }
    went_ahead
}

const CHECKED: &str = "a member first heard two controllers agree on the time";

enum ClockEvent {
    Step(i64),
    Checked,
    Restart,
}

impl ClockEvent {
    /// The event that a trace entry stands for, if any. A clock that a scenario moves forward to let time pass is not
    /// wrong, so that is no event.
    fn of(noted: &Noted) -> Option<ClockEvent> {
        match (noted.what, &*noted.words) {
            (What::ClockStepped, _) => Some(ClockEvent::Step(noted.numbers[0] as i64)),
            (What::Mark, CHECKED) => Some(ClockEvent::Checked),
            (What::Restarted, _) => Some(ClockEvent::Restart),
            _ => None,
        }
    }
}

/// Ends all faults of clocks. The accumulated errors stay, because the product must not rely on their correction.
pub(super) fn heal(world: &World) {
    for node in world.nodes_by_name().into_values() {
        let oscillator = world.oscillator(node);
        oscillator.drift(0);
        oscillator.swing(0, Duration::ZERO);
        oscillator.freeze(false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn a_step_counts_only_before_a_process_has_heard_two_controllers_agree() {
        simulate(0, |world| async move {
            let node = world.add_node("broker-0");
            let is_ahead = || went_days_ahead(&world, node, world.now());
            let restart = || {
                world.kill(node);
                world.restart(node);
            };
            world.shift_clock(node, 3 * DAY_MS);
            assert!(!is_ahead(), "time has passed");
            world.step_clock(node, DAY_MS - 1);
            assert!(!is_ahead(), "less than a day");
            world.note(node, What::Mark, &[], CHECKED);
            world.step_clock(node, 1);
            assert!(!is_ahead(), "the controllers overrule the step");

            let earlier = world.now();
            world.sleep(Duration::from_secs(1)).await;
            restart();
            assert!(is_ahead());
            assert!(!went_days_ahead(&world, node, earlier), "that was another process");
            world.step_clock(node, -DAY_MS);
            assert!(is_ahead(), "the process began before the correction");
            restart();
            assert!(!is_ahead());

            let earlier = world.now();
            world.sleep(Duration::from_secs(1)).await;
            world.step_clock(node, DAY_MS);
            assert!(!went_days_ahead(&world, node, earlier), "the step came later");
            assert!(is_ahead(), "the process has heard no controller yet");
        });
    }
}
