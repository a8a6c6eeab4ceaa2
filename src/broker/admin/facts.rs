//! The progress of the delay levels and of the timer, for the broker's reports.

/// The delivery progress of one delay level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DelayProgress {
    /// The delay level, starting at 1.
    pub level: i32,
    /// The offset of the next entry to deliver.
    pub delivered: u64,
    /// The end offset of the level's queue (exclusive).
    pub max: u64,
}

/// The progress of the timer, which delivers timed messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimerFacts {
    /// How many seconds the delivery of due messages is behind.
    pub seconds_behind: i64,
    /// Timed messages that are stored, but not yet loaded into the timer.
    pub not_taken_in: u64,
    /// Timed messages whose delivery is in progress.
    pub under_way: u64,
}
