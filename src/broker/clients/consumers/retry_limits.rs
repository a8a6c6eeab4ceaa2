//! The retry limits of Java's remoting push consumers in POP mode.
//!
//! Such a consumer makes no dead letters. It acknowledges a message whose reconsumeTimes is above its own limit without
//! calling the listener, and also one that fails at that limit and is four hours old. So the broker asks for the limit,
//! keeps the count that it shows below it, and makes the dead letter itself (INV-POP-5).

use std::collections::BTreeMap;
use std::sync::Arc;

use super::ConsumerGroups;
use crate::broker::ConnectionId;
use crate::env::Millis;
use crate::proto::body::ConsumeType;

/// The limit of a consumer that has set none.
const DEFAULT_RETRIES: i32 = 16;
/// A consumer is asked again after this time, because a process can replace it without reconnecting.
const FRESH_MS: u64 = 60_000;
/// The most limits that are kept. A consumer whose limit finds no room is asked at each receive.
const KEPT_MAX: usize = 65_536;

/// A consumer's `maxReconsumeTimes`; `None` if it has set none, or has not told.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RetryLimit(pub Option<i32>);

impl RetryLimit {
    /// The highest reconsumeTimes with which the consumer keeps a failed message. With a limit of 0 there is none.
    pub(crate) fn shown_max(self) -> i32 {
        self.0.unwrap_or(DEFAULT_RETRIES).max(1) - 1
    }
}

/// The limit that each connection last told for a group, and when it was asked.
#[derive(Debug, Default)]
pub(crate) struct RetryLimits(BTreeMap<(ConnectionId, Arc<str>), (RetryLimit, Millis)>);

impl RetryLimits {
    /// The consumer's limit, unless it is time to ask for it.
    pub(crate) fn fresh(&self, connection: ConnectionId, group: &str, now: Millis) -> Option<RetryLimit> {
        let (limit, asked) = self.0.get(&(connection, group.into()))?;
        (now.since(*asked) < FRESH_MS).then_some(*limit)
    }

    /// Records a consumer's response, and returns the limit that holds now. Without a response the last one holds.
    pub(crate) fn note(
        &mut self,
        connection: ConnectionId,
        group: &str,
        told: Option<RetryLimit>,
        now: Millis,
    ) -> RetryLimit {
        let key = (connection, Arc::from(group));
        let earlier = self.0.remove(&key).map(|(limit, _)| limit);
        let limit = told.or(earlier).unwrap_or_default();
        if self.0.len() >= KEPT_MAX {
            self.0.retain(|_, (_, asked)| now.since(*asked) < FRESH_MS);
        }
        if self.0.len() < KEPT_MAX {
            self.0.insert(key, (limit, now));
        }
        limit
    }

    pub(super) fn on_connection_closed(&mut self, connection: ConnectionId) {
        self.0.retain(|(own, _), _| *own != connection);
    }
}

impl ConsumerGroups {
    /// Whether the connection's member is a remoting push consumer of another library; `None` before its heartbeat.
    pub(crate) fn is_foreign_push_consumer(&self, group: &str, connection: ConnectionId) -> Option<bool> {
        let member = self.groups.get(group)?.members.get(&connection)?;
        Some(!member.is_grpc && !member.is_of_library && member.consume_type == ConsumeType::ConsumePassively)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inv_pop_5_the_shown_count_stays_below_the_consumers_limit() {
        assert_eq!([None, Some(3), Some(1), Some(0)].map(|limit| RetryLimit(limit).shown_max()), [15, 2, 0, 0]);
    }

    #[test]
    fn a_full_table_takes_a_further_limit_only_once_others_are_stale() {
        let told = Some(RetryLimit(Some(2)));
        let last = ConnectionId(KEPT_MAX as u64);
        let mut limits = RetryLimits::default();
        for id in 0..=last.0 {
            limits.note(ConnectionId(id), "g", told, Millis(0));
        }
        assert_eq!([ConnectionId(0), last].map(|id| limits.fresh(id, "g", Millis(1))), [told, None]);

        let later = Millis(FRESH_MS as i64 + 1);
        limits.note(last, "g", told, later);
        assert_eq!([ConnectionId(0), last].map(|id| limits.fresh(id, "g", later)), [None, told]);
    }
}
