//! When a queue switches from POP to pulling, lets the pulling member skip the messages that are already acknowledged
//! (INV-OFF-4).
//!
//! POP consumers acknowledge in any order, which one offset cannot express. This state is kept in memory only.

use std::ops::Range;

#[derive(Debug)]
pub(crate) struct HandOver {
    /// The messages in this range are acknowledged, except for `open`.
    pub received: Range<i64>,
    /// The unacknowledged offsets, in ascending order.
    pub open: Vec<i64>,
}

impl HandOver {
    /// The first run of consecutive unacknowledged offsets at or after `from`.
    pub(super) fn required_from(&self, from: i64) -> Range<i64> {
        if !self.received.contains(&from) {
            return from..i64::MAX;
        }
        let open = &self.open[self.open.partition_point(|offset| *offset < from)..];
        let Some(&first) = open.first() else { return self.received.end..i64::MAX };
        let length = open.iter().zip(first..).take_while(|(offset, expected)| **offset == *expected).count();
        first..first + length as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_acknowledged_messages_are_passed_over() {
        let hand_over = HandOver { received: 2..10, open: vec![4, 5, 7] };
        let runs = [1, 2, 5, 6, 8, 11].map(|from| hand_over.required_from(from));
        assert_eq!(runs, [1..i64::MAX, 4..6, 5..6, 7..8, 10..i64::MAX, 11..i64::MAX]);
    }
}
