//! The time zone in which times are read and shown.

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};

use crate::env::Millis;

/// A time zone that is loaded only when a time needs it.
#[derive(Clone, Copy, Debug)]
pub struct Zone(pub fn() -> TimeZone);

impl Zone {
    pub const UTC: Zone = Zone(|| TimeZone::UTC);
    /// The zone of this process: `TZ`, else the system's.
    #[cfg(feature = "tokio")]
    pub const LOCAL: Zone = Zone(crate::env::real::local_zone);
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
        Timestamp::from_millisecond(instant.0).map_or(0, |instant| millis_of((self.0)().to_offset(instant)))
    }
}

pub(super) fn millis_of(offset: Offset) -> i64 {
    i64::from(offset.seconds()) * 1000
}
