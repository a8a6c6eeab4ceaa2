//! The local time zone, whose offset from UTC depends on the instant.

use super::DAY_MS;
use crate::env::Millis;

/// A time zone: the seconds to add to UTC at an instant.
#[derive(Clone, Copy, Debug)]
pub struct Zone(pub fn(Millis) -> i32);

/// The instants at which local clocks show a given time.
pub(super) enum Instants {
    One(Millis),
    /// Clocks were set back, and showed it twice; the earlier instant is first.
    Two(Millis, Millis),
    /// Clocks were set forward past it. This is when they would have shown it.
    Skipped(Millis),
}

impl Zone {
    pub const UTC: Zone = Zone(|_| 0);
    /// The zone of this process: `TZ`, else the system's.
    #[cfg(feature = "tokio")]
    pub const LOCAL: Zone = Zone(|instant| {
        static ENV: std::sync::LazyLock<crate::env::Env> = std::sync::LazyLock::new(crate::env::real::env);
        ENV.clock.local_offset_seconds_at(instant)
    });
    #[cfg(not(feature = "tokio"))]
    pub const LOCAL: Zone = Zone::UTC;

    /// Why [`Zone::LOCAL`] may not be the zone that the user means.
    pub(crate) fn local_problem() -> Option<String> {
        #[cfg(feature = "tokio")]
        return crate::env::real::zone_problem();
        #[cfg(not(feature = "tokio"))]
        None
    }

    /// Milliseconds to add to UTC at `instant`.
    pub(super) fn offset_ms(self, instant: Millis) -> i64 {
        i64::from((self.0)(instant)) * 1000
    }

    /// When clocks show `local`, which is in milliseconds as if it were UTC.
    pub(super) fn instants(self, local: i64) -> Instants {
        // No offset exceeds a day, so these are the offsets before and after a change near `local`.
        let [before, after] = [-DAY_MS, DAY_MS].map(|away| Millis(local - self.offset_ms(Millis(local + away))));
        let shows_it = |instant: Millis| instant.0 + self.offset_ms(instant) == local;
        match (shows_it(before), shows_it(after)) {
            (true, true) if before != after => Instants::Two(before, after),
            (true, _) => Instants::One(before),
            (false, true) => Instants::One(after),
            (false, false) => Instants::Skipped(before),
        }
    }
}
