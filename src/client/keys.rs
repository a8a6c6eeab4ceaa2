//! Generates message ids (`UNIQ_KEY`) that never repeat, even if the clock is set back.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::env::Millis;
use crate::proto::message::UniqueKeys;

/// A message id contains a time in ms and a counter of this many bits.
const COUNTER_BITS: u32 = 16;

/// Generates message ids. The time in them never decreases, so they do not repeat if the clock is set back.
pub(super) struct MessageKeys {
    keys: UniqueKeys,
    /// The time in ms and the count of ids within that ms, packed into one number that only grows.
    last: AtomicU64,
}

impl MessageKeys {
    /// `instance` is a random number that distinguishes clients with the same address.
    pub fn new(address: IpAddr, instance: u64) -> MessageKeys {
        let keys = UniqueKeys::new(address, (instance >> 32) as u32, instance as u32);
        MessageKeys { keys, last: AtomicU64::new(0) }
    }

    pub fn next(&self, now: Millis) -> String {
        let now = (now.0.max(0) as u64) << COUNTER_BITS;
        let step = |last: u64| Some(now.max(last + 1));
        let last = self.last.try_update(Ordering::Relaxed, Ordering::Relaxed, step).unwrap_or(0);
        self.keys.next(Millis((now.max(last + 1) >> COUNTER_BITS) as i64))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn keys_do_not_repeat_across_a_clock_set_back_or_a_month() {
        let one = MessageKeys::new(Ipv4Addr::LOCALHOST.into(), 1);
        let other = MessageKeys::new(Ipv4Addr::LOCALHOST.into(), 2);
        let end_of_november = 1_701_388_800_000;
        let mut seen = BTreeSet::new();
        for step in 0..200_000 {
            // 100 keys a millisecond. Halfway through, the clock jumps back to its start.
            let now = Millis(end_of_november - 500 + step % 100_000 / 100);
            assert!(seen.insert(one.next(now)), "step {step}");
            assert!(seen.insert(other.next(now)), "step {step}");
        }
    }
}
