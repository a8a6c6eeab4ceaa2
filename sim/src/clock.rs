//! The clock of a simulated machine: simulated time plus the machine's clock error.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use futures::future::BoxFuture;
use metaq::env::{Clock, Millis};
use parking_lot::{Mutex, MutexGuard};

use crate::agenda::Agenda;
use crate::marks;

/// The hardware clock of a simulated machine, which outlives its processes. Faults can make the wall clock jump, swing
/// or freeze. Drift affects both the wall clock and timers.
pub struct Oscillator {
    agenda: Arc<Agenda>,
    state: Mutex<State>,
}

struct State {
    /// The offset of the wall clock from the true time, in milliseconds.
    error_ms: i64,
    /// The part of `error_ms` that represents time that has really passed, as while a machine is suspended.
    passed_ms: i64,
    /// How much too fast the clock runs, in parts per million.
    drift_ppm: i64,
    /// The simulated time and the machine's monotonic time at which the drift was set.
    since: (Duration, Duration),
    swing: Option<Swing>,
    /// The time that the wall clock shows while it is frozen.
    frozen: Option<Millis>,
}

/// A periodic error of the wall clock.
#[derive(Clone, Copy)]
struct Swing {
    most_ms: i64,
    period: Duration,
    since: Duration,
}

impl Swing {
    /// The error follows a triangle wave: from 0 up to `most_ms`, down to `-most_ms`, and back to 0.
    fn error_ms(&self, now: Duration) -> i64 {
        let period = self.period.as_millis().max(4) as i64;
        let at = now.saturating_sub(self.since).as_millis() as i64 % period;
        let quarter = period / 4;
        let height = match at / quarter {
            0 => at,
            1 | 2 => 2 * quarter - at,
            _ => at - period,
        };
        self.most_ms.saturating_mul(height) / quarter
    }
}

impl Oscillator {
    /// Creates a clock without drift, whose wall time is off by `error_ms`.
    pub fn new(agenda: Arc<Agenda>, error_ms: i64) -> Oscillator {
        let since = (agenda.now(), agenda.now());
        let state = State { error_ms, passed_ms: 0, drift_ppm: 0, since, swing: None, frozen: None };
        Oscillator { agenda, state: Mutex::new(state) }
    }

    /// Sets the wall clock forward, or back if `millis` is negative.
    pub fn shift(&self, millis: i64) {
        let mut state = self.lock();
        state.error_ms = state.error_ms.saturating_add(millis);
        if let Some(frozen) = &mut state.frozen {
            *frozen = frozen.plus(millis);
        }
    }

    /// Simulates a suspended machine: advances the wall clock and [`Clock::steady`], which counts suspended time, but
    /// not the monotonic clock or any timer.
    pub fn pass(&self, millis: i64) {
        self.shift(millis);
        let mut state = self.lock();
        state.passed_ms = state.passed_ms.saturating_add(millis);
    }

    /// Makes the clock run too fast by `ppm` parts per million from now on, or too slow if `ppm` is negative.
    pub fn drift(&self, ppm: i64) {
        let now = self.agenda.now();
        let mut state = self.lock();
        state.since = (now, state.monotonic(now));
        state.drift_ppm = ppm;
    }

    /// Makes the wall clock's error swing between plus and minus `most_ms`, once per `period`. A `most_ms` of 0 ends
    /// the swing.
    pub fn swing(&self, most_ms: i64, period: Duration) {
        let since = self.agenda.now();
        self.lock().swing = (most_ms != 0).then_some(Swing { most_ms, period, since });
    }

    /// Freezes or unfreezes the wall clock. When unfrozen, it jumps to the time that it would have reached.
    pub fn freeze(&self, frozen: bool) {
        let now = self.now();
        self.lock().frozen = frozen.then_some(now);
    }

    /// The time that this machine's wall clock shows, with all its errors.
    pub fn now(&self) -> Millis {
        let now = self.agenda.now();
        let state = self.lock();
        if let Some(frozen) = state.frozen {
            marks::mattered("clock_freeze");
            return frozen;
        }
        let began = self.agenda.wall().duration_since(UNIX_EPOCH).unwrap_or_default().saturating_sub(now);
        let swing = state.swing.map_or(0, |swing| {
            marks::mattered("clock_swing");
            swing.error_ms(now)
        });
        let true_time = began + state.monotonic(now);
        Millis(true_time.as_millis() as i64).plus(state.error_ms).plus(swing)
    }

    fn monotonic(&self) -> Duration {
        self.lock().monotonic(self.agenda.now())
    }

    /// How much simulated time passes while this machine's drifting clock advances by `duration`.
    fn wait_for(&self, duration: Duration) -> Duration {
        let ppm = self.lock().drift_ppm;
        if ppm == 0 {
            return duration;
        }
        marks::mattered("clock_drift");
        let nanos = duration.as_nanos() as i128 * 1_000_000 / (1_000_000 + i128::from(ppm)).max(1);
        // Round up, so that the full duration has passed by the machine's own clock.
        Duration::from_nanos(nanos as u64 + 1)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl State {
    fn monotonic(&self, now: Duration) -> Duration {
        let (since, own) = self.since;
        if self.drift_ppm == 0 {
            return own + now.saturating_sub(since);
        }
        let passed = now.saturating_sub(since).as_nanos() as i128;
        own + Duration::from_nanos((passed + passed * i128::from(self.drift_ppm) / 1_000_000).max(0) as u64)
    }
}

thread_local! {
    /// The clock of each machine. ractor's timers look theirs up here, since they know only which machine they run on.
    static MACHINES: RefCell<BTreeMap<madsim::task::NodeId, Arc<Oscillator>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Makes ractor's timers on `machine` drift with its clock.
pub fn pace_timers(machine: madsim::task::NodeId, oscillator: Arc<Oscillator>) {
    async_std::set_pace(paced);
    MACHINES.with_borrow_mut(|machines| machines.insert(machine, oscillator));
}

fn paced(duration: Duration) -> Duration {
    let oscillator = MACHINES.with_borrow(|machines| machines.get(&madsim::plugin::node()).cloned());
    oscillator.map_or(duration, |oscillator| oscillator.wait_for(duration))
}

/// The [`Clock`] that a simulated process uses.
pub struct SimClock {
    oscillator: Arc<Oscillator>,
}

impl SimClock {
    pub fn new(oscillator: Arc<Oscillator>) -> SimClock {
        SimClock { oscillator }
    }
}

impl Clock for SimClock {
    fn now(&self) -> Millis {
        self.oscillator.now()
    }

    fn steady(&self) -> Millis {
        let passed_ms = self.oscillator.lock().passed_ms;
        self.monotonic_ms().plus(passed_ms)
    }

    fn monotonic(&self) -> Duration {
        self.oscillator.monotonic()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(self.oscillator.agenda.sleep(self.oscillator.wait_for(duration)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn a_fast_clock_waits_too_short_and_counts_too_much() {
        simulate(1, |world| async move {
            let node = world.add_node("machine");
            let clock = world.env(node).clock;
            for ppm in [200, -200, 100_000, -100_000] {
                world.oscillator(node).drift(ppm);
                let wall = clock.now();
                let own = clock.monotonic();
                let real = world.now();
                clock.sleep(Duration::from_secs(1_000)).await;
                let counted = clock.monotonic() - own;
                assert!(counted >= Duration::from_secs(1_000) && counted < Duration::from_millis(1_000_100));
                assert!(clock.now().since(wall).abs_diff(1_000_000) < 200, "the wall clock drifts alike");
                let passed = (world.now() - real).as_millis() as i64;
                assert!((passed + passed * ppm / 1_000_000 - 1_000_000).abs() < 200, "{ppm} ppm: {passed} ms");
            }
        });
    }

    #[test]
    fn a_drifting_machine_s_timers_drift_too() {
        simulate(1, |world| async move {
            let fast = world.add_node("fast");
            let right = world.add_node("right");
            world.oscillator(fast).drift(100_000);
            let waited = |node| {
                let clock = world.clone();
                world.spawn(node, async move {
                    let from = clock.now();
                    ractor::concurrency::sleep(Duration::from_secs(110)).await;
                    let late = ractor::concurrency::timeout(Duration::from_secs(11), futures::future::pending::<()>());
                    assert!(late.await.is_err());
                    (clock.now() - from).as_millis()
                })
            };
            let fast = waited(fast).await.unwrap();
            let right = waited(right).await.unwrap();
            assert!((110_000..110_010).contains(&fast), "100,000 ppm too fast: {fast} ms");
            assert!((121_000..121_010).contains(&right), "{right} ms");
        });
    }

    #[test]
    fn the_wall_clock_jumps_swings_and_stands_still_and_waits_do_not_care() {
        simulate(1, |world| async move {
            let node = world.add_node("machine");
            let clock = world.env(node).clock;
            let oscillator = world.oscillator(node);
            let began = clock.now();
            oscillator.shift(-3_600_000);
            assert_eq!(clock.now().0 - began.0, -3_600_000);
            oscillator.shift(3_600_000);
            oscillator.freeze(true);
            clock.sleep(Duration::from_secs(5)).await;
            assert_eq!(clock.now(), began);
            oscillator.freeze(false);
            assert!(clock.now().since(began) >= 5_000);
            oscillator.swing(1_000, Duration::from_secs(40));
            let mut seen = Vec::new();
            for _ in 0..40 {
                clock.sleep(Duration::from_secs(1)).await;
                seen.push(clock.now().0 - began.0 - world.now().as_millis() as i64);
            }
            let low = seen.iter().min().unwrap();
            let high = seen.iter().max().unwrap();
            assert!((1_900..=2_000).contains(&(high - low)), "from {low} to {high}");
            oscillator.swing(0, Duration::ZERO);
            assert!(clock.now().0 - began.0 - (world.now().as_millis() as i64) < 10);
        });
    }
}
