//! A broker's clock, which does not take its machine's word alone.
//!
//! INV-CLK-1: a member whose clock differs from a majority of the controllers goes by theirs.
//! INV-CLK-2: a clock that is set forward lets nothing expire for an hour.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::{BoxFuture, Clock, Millis};

/// Clocks that differ by no more than this agree.
pub(crate) const SKEW_MS_MAX: u64 = 30_000;
/// A larger step forward is doubted.
const STEP_MS_MAX: i64 = 3_600_000;
const DOUBT_MS: u64 = 3_600_000;
const UNKNOWN: i64 = i64::MIN;

/// An *offset* is a wall-clock time minus [`Clock::steady`]. It changes only when a clock is set.
pub(crate) struct CheckedClock {
    machine: Arc<dyn Clock>,
    first_offset: i64,
    /// That of the last majority of controllers.
    agreed_offset: AtomicI64,
    state: Mutex<State>,
}

struct State {
    /// By controller.
    readings: BTreeMap<String, Reading>,
    /// What deletions go by.
    trusted_offset: i64,
    /// A higher offset, and the monotonic time at which it was first seen.
    doubt: Option<(i64, Millis)>,
}

#[derive(Clone, Copy)]
struct Reading {
    /// Where the controller's name has led.
    peer: SocketAddr,
    offset: i64,
    /// The machine's clock disagreed with it then.
    differed: bool,
}

/// A step forward that deletions do not follow yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Doubt {
    pub step_ms: i64,
    pub left_ms: u64,
}

impl CheckedClock {
    pub(super) fn new(machine: Arc<dyn Clock>) -> CheckedClock {
        let first_offset = machine.now().0.saturating_sub(machine.steady().0);
        let state = State { readings: BTreeMap::new(), trusted_offset: first_offset, doubt: None };
        CheckedClock { machine, first_offset, agreed_offset: UNKNOWN.into(), state: Mutex::new(state) }
    }

    /// One of `controllers` has just said that it is `time`. A single one outvotes nobody, also while two names lead to it.
    pub(crate) fn on_reading(&self, controller: &str, peer: SocketAddr, time: Millis, controllers: usize) {
        let offset = time.0.saturating_sub(self.machine.steady().0);
        let differed = !agree(time.0, self.machine.now().0);
        let mut state = self.state();
        state.readings.retain(|_, it| it.peer != peer);
        state.readings.insert(controller.to_owned(), Reading { peer, offset, differed });
        let votes = state.readings.values().filter(|it| agree(it.offset, offset)).count();
        if votes >= 2 && 2 * votes > controllers {
            self.agreed_offset.store(offset, Ordering::Relaxed);
        }
    }

    /// The broker hears no controllers any more.
    pub(crate) fn forget_readings(&self) {
        self.state().readings.clear();
        self.agreed_offset.store(UNKNOWN, Ordering::Relaxed);
    }

    /// How far the machine's clock is ahead of the controllers', if they have outvoted it. They may yet follow a step of it.
    pub(crate) fn skew_ms(&self) -> Option<i64> {
        let agreed = self.agreed_offset.load(Ordering::Relaxed);
        let votes = self.state().readings.values().filter(|it| it.differed && agree(it.offset, agreed)).count();
        let skew = self.machine.now().0.saturating_sub(self.now().0);
        (votes >= 2 && !agree(skew, 0)).then_some(skew)
    }

    /// The time by which things expire.
    pub(crate) fn expiry_time(&self) -> Millis {
        let now = self.now();
        self.doubt_at(now).map_or(now, |doubt| now.plus(-doubt.step_ms))
    }

    /// The time, or what it would be if nobody had set the clock back.
    pub(crate) fn latest_time(&self) -> Millis {
        self.now().max(self.machine.steady().plus(self.first_offset))
    }

    pub(crate) fn doubt(&self) -> Option<Doubt> {
        self.doubt_at(self.now())
    }

    /// An operator has said that the clock is right.
    pub(crate) fn confirm(&self) {
        let offset = self.now().0.saturating_sub(self.machine.steady().0);
        self.state().trusted_offset = offset;
    }

    fn doubt_at(&self, now: Millis) -> Option<Doubt> {
        let offset = now.0.saturating_sub(self.machine.steady().0);
        let monotonic = self.machine.monotonic_ms();
        let mut state = self.state();
        let step_ms = offset.saturating_sub(state.trusted_offset);
        let known = state.doubt.filter(|(doubted, _)| offset.saturating_sub(*doubted) <= STEP_MS_MAX);
        let (doubted, since) = known.unwrap_or((offset, monotonic));
        let left_ms = DOUBT_MS.saturating_sub(monotonic.since(since));
        if step_ms <= STEP_MS_MAX || left_ms == 0 {
            state.trusted_offset = offset;
            state.doubt = None;
            return None;
        }
        if state.doubt.replace((doubted, since)).is_none() {
            tracing::warn!(
                by_seconds = step_ms / 1_000,
                "the clock was set forward; that lets nothing expire for an hour"
            );
        }
        Some(Doubt { step_ms, left_ms })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn agree(one: i64, other: i64) -> bool {
    one.abs_diff(other) <= SKEW_MS_MAX
}

impl Clock for CheckedClock {
    fn now(&self) -> Millis {
        let own = self.machine.now();
        match self.agreed_offset.load(Ordering::Relaxed) {
            UNKNOWN => own,
            offset => Some(self.machine.steady().plus(offset)).filter(|theirs| !agree(theirs.0, own.0)).unwrap_or(own),
        }
    }

    fn steady(&self) -> Millis {
        self.machine.steady()
    }

    fn monotonic(&self) -> Duration {
        self.machine.monotonic()
    }

    fn local_offset_seconds(&self) -> i32 {
        self.machine.local_offset_seconds()
    }

    fn local_offset_seconds_at(&self, time: Millis) -> i32 {
        self.machine.local_offset_seconds_at(time)
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.machine.sleep(duration)
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.machine.yield_now()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WEEK: i64 = 7 * 86_400_000;

    #[derive(Default)]
    struct Machine {
        passed: AtomicI64,
        error: AtomicI64,
    }

    impl Clock for Machine {
        fn now(&self) -> Millis {
            self.steady().plus(self.error.load(Ordering::Relaxed))
        }

        fn steady(&self) -> Millis {
            Millis(self.passed.load(Ordering::Relaxed))
        }

        fn monotonic(&self) -> Duration {
            Duration::from_millis(self.steady().0 as u64)
        }

        fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
            unreachable!()
        }
    }

    fn clock() -> (Arc<Machine>, CheckedClock) {
        let machine = Arc::new(Machine::default());
        (Arc::clone(&machine), CheckedClock::new(machine))
    }

    fn peer(name: &str) -> SocketAddr {
        ([10, 0, 0, name.as_bytes()[0]], 9876).into()
    }

    #[test]
    fn gr_10_two_controllers_outvote_a_member_from_the_moment_of_its_step() {
        let (machine, clock) = clock();
        ["a", "b", "c"].iter().for_each(|name| clock.on_reading(name, peer(name), Millis(0), 3));
        machine.error.store(WEEK, Ordering::Relaxed);
        assert_eq!((clock.now(), clock.skew_ms()), (Millis(0), None));
        [("a", WEEK), ("b", 0), ("c", 0)]
            .iter()
            .for_each(|(name, time)| clock.on_reading(name, peer(name), Millis(*time), 3));
        assert_eq!((clock.now(), clock.skew_ms(), clock.doubt()), (Millis(0), Some(WEEK), None));
        clock.on_reading("b", peer("b"), Millis(WEEK), 3);
        assert_eq!((clock.now(), clock.skew_ms(), clock.expiry_time()), (Millis(WEEK), None, Millis(0)));
    }

    #[test]
    fn a_minority_or_a_single_controller_outvotes_nobody() {
        for (names, controllers) in [(&["a"][..], 1), (&["a", "b"], 4)] {
            let (_, clock) = clock();
            names.iter().for_each(|name| clock.on_reading(name, peer(name), Millis(WEEK), controllers));
            assert_eq!((clock.now(), clock.skew_ms()), (Millis(0), None));
        }
    }

    #[test]
    fn a_controller_to_which_two_names_lead_has_one_vote() {
        let (_, clock) = clock();
        ["b", "c"].iter().for_each(|name| clock.on_reading(name, peer("c"), Millis(WEEK), 3));
        assert_eq!((clock.now(), clock.skew_ms()), (Millis(0), None));
    }

    #[test]
    fn bk_17_a_step_forward_counts_after_an_hour_or_when_it_is_confirmed() {
        let (machine, clock) = clock();
        machine.error.store(WEEK, Ordering::Relaxed);
        assert_eq!(clock.doubt(), Some(Doubt { step_ms: WEEK, left_ms: DOUBT_MS }));
        machine.passed.store(DOUBT_MS as i64 - 1, Ordering::Relaxed);
        assert_eq!(clock.expiry_time(), machine.steady());
        machine.passed.store(DOUBT_MS as i64, Ordering::Relaxed);
        assert_eq!(clock.expiry_time(), machine.now());

        machine.error.store(2 * WEEK, Ordering::Relaxed);
        assert_eq!(clock.expiry_time(), machine.now().plus(-WEEK));
        clock.confirm();
        assert_eq!(clock.expiry_time(), machine.now());
    }
}
