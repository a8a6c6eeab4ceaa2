//! Protects a broker against a wrong wall clock, which could make retention delete messages early.
//!
//! - INV-CLK-1: if a majority of the controllers disagrees with the machine's clock, the broker uses their time.
//! - INV-CLK-2: when the clock jumps forward by more than an hour, expiry ignores the jump for one hour.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::{BoxFuture, Clock, Millis};

/// Clocks that differ by no more than this agree.
pub(crate) const SKEW_MS_MAX: u64 = 30_000;
/// Expiry ignores a larger forward jump for [`DOUBT_MS`].
const STEP_MS_MAX: i64 = 3_600_000;
const DOUBT_MS: u64 = 3_600_000;
const UNKNOWN: i64 = i64::MIN;

/// The machine's [`Clock`], corrected by the controllers' time.
///
/// An *offset* here is a wall-clock time minus [`Clock::steady`]. It changes only when a clock is set.
pub(crate) struct CheckedClock {
    machine: Arc<dyn Clock>,
    first_offset: i64,
    /// The offset on which a majority of the controllers last agreed, or [`UNKNOWN`].
    agreed_offset: AtomicI64,
    state: Mutex<State>,
}

struct State {
    /// The latest time report of each controller, by its name.
    readings: BTreeMap<String, Reading>,
    /// The offset that expiry uses.
    trusted_offset: i64,
    /// The offset after a forward jump that is not trusted yet, and the monotonic time at which it was first seen.
    doubt: Option<(i64, Millis)>,
}

#[derive(Clone, Copy)]
struct Reading {
    /// The address that the controller's name resolved to.
    peer: SocketAddr,
    offset: i64,
    /// Whether the machine's clock disagreed with this reading when it arrived.
    differed: bool,
}

/// A forward jump of the clock that expiry still ignores.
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

    /// Records the `time` that a controller has just reported; `controllers` is their total number. Overruling the
    /// machine's clock takes a majority of at least two. Names that resolve to one address have one vote.
    pub(crate) fn on_reading(&self, controller: &str, peer: SocketAddr, time: Millis, controllers: usize) {
        let offset = time.0.saturating_sub(self.machine.steady().0);
        let differed = !agree(time.0, self.machine.now().0);
        let mut state = self.state();
        state.readings.retain(|_, it| it.peer != peer);
        state.readings.insert(controller.to_owned(), Reading { peer, offset, differed });
        let votes = state.readings.values().filter(|it| agree(it.offset, offset)).count();
        if votes >= 2 && 2 * votes > controllers {
            crate::sometimes!(differed, "the controllers' time overruled a member's clock");
            let before = self.agreed_offset.swap(offset, Ordering::Relaxed);
            crate::sometimes!(before == UNKNOWN, "a member first heard two controllers agree on the time");
        }
    }

    /// Drops the controllers' readings, and falls back to the machine's clock.
    pub(crate) fn forget_readings(&self) {
        self.state().readings.clear();
        self.agreed_offset.store(UNKNOWN, Ordering::Relaxed);
    }

    /// How far the machine's clock is ahead of the controllers' time, if they overrule it. Readings from before a local
    /// jump do not count, because the controllers' clocks may have jumped too.
    pub(crate) fn skew_ms(&self) -> Option<i64> {
        let agreed = self.agreed_offset.load(Ordering::Relaxed);
        let votes = self.state().readings.values().filter(|it| it.differed && agree(it.offset, agreed)).count();
        let skew = self.machine.now().0.saturating_sub(self.now().0);
        (votes >= 2 && !agree(skew, 0)).then_some(skew)
    }

    /// The wall-clock time for expiry: the current time without a forward jump that is not trusted yet.
    pub(crate) fn expiry_time(&self) -> Millis {
        let now = self.now();
        self.doubt_at(now).map_or(now, |doubt| now.plus(-doubt.step_ms))
    }

    /// The current time or, if that is later, what it would be had the clock not been set since the start.
    pub(crate) fn latest_time(&self) -> Millis {
        self.now().max(self.machine.steady().plus(self.first_offset))
    }

    pub(crate) fn doubt(&self) -> Option<Doubt> {
        self.doubt_at(self.now())
    }

    /// Trusts a forward jump at once, because an operator has confirmed the time.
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
                "the clock was set forward; expiry ignores the jump for an hour"
            );
        }
        crate::sometimes!("a forward jump of the clock was not trusted for expiry");
        Some(Doubt { step_ms, left_ms })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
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
    fn two_controllers_outvote_a_member_from_the_moment_of_its_step() {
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
    fn a_step_forward_counts_after_an_hour_or_when_it_is_confirmed() {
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
