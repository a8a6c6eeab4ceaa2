//! The progress of the delay levels and of the timer, for the broker's reports.

/// How far the delivery of one delay level is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DelayProgress {
    /// The level, from 1 on.
    pub level: i32,
    /// The next entry to deliver.
    pub delivered: u64,
    /// Behind the last entry.
    pub max: u64,
}

/// How far the timer is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimerFacts {
    /// Seconds that it is late with what waits.
    pub seconds_behind: i64,
    /// Messages with a time that it has not taken in.
    pub not_taken_in: u64,
    /// Messages that it is delivering.
    pub under_way: u64,
}
