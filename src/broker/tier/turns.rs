//! Schedules the jobs of object storage, one at a time. The kinds of job take turns, and a failing kind backs off
//! without blocking the others.

use crate::env::Millis;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Work {
    Pack,
    Backup,
    Expire,
    Delete,
    /// A job that only reads the bucket's retention policy. Every other kind of job also begins by reading it.
    Consult,
}

const ALL: [Work; 5] = [Work::Pack, Work::Backup, Work::Expire, Work::Delete, Work::Consult];

/// The backoff after this many consecutive failures.
fn pause_ms(failures: u32) -> u64 {
    (500 << failures.min(6)).min(15_000)
}

#[derive(Debug, Default)]
pub(crate) struct Turns {
    first: usize,
    failures: [u32; ALL.len()],
    not_before: [Millis; ALL.len()],
}

impl Turns {
    /// The kinds of job that may start now, in round-robin order.
    pub(crate) fn ready(&self, now: Millis) -> Vec<Work> {
        let all = (0..ALL.len()).map(|step| ALL[(self.first + step) % ALL.len()]);
        all.filter(|work| now >= self.not_before[*work as usize]).collect()
    }

    pub(crate) fn on_ended(&mut self, work: Work, has_failed: bool, now: Millis) {
        let failures = &mut self.failures[work as usize];
        *failures = if has_failed { failures.saturating_add(1) } else { 0 };
        self.not_before[work as usize] = if has_failed { now.plus(pause_ms(*failures) as i64) } else { now };
        self.first = work as usize + 1;
    }

    /// Whether this kind of job has been failing for about a minute. An object that is missing for that long is
    /// considered lost.
    pub(crate) fn has_failed_long(&self, work: Work) -> bool {
        self.failures[work as usize] >= 7
    }

    /// Suspends a kind of job until `until`, because it has nothing to do and checking for work has a cost.
    pub(crate) fn rest(&mut self, work: Work, until: Millis) {
        self.not_before[work as usize] = until;
    }
}
