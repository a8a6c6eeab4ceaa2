//! Broker-side rebalancing (QUERY_ASSIGNMENT): computes the queues of one member of a consumer group.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::BrokerError;
use super::modes::Mode;
use crate::proto::allocation::Strategy;
use crate::proto::body::{MessageQueue, MessageRequestMode};

/// The queue id that stands for all queues of a broker.
const ALL_QUEUES: i32 = -1;

/// The queues, out of the sorted `queues`, that are assigned to `client`. Returns `None` while this broker knows no
/// member of the group: the client then keeps its current assignment.
pub(crate) fn share(
    queues: &[MessageQueue],
    (client, members): (&str, &BTreeSet<Arc<str>>),
    strategy: &str,
    mode: Mode,
) -> Result<Option<BTreeSet<MessageQueue>>, BrokerError> {
    if members.is_empty() {
        return Ok(None);
    }
    let pops = mode.request == MessageRequestMode::Pop;
    let others = if pops { mode.shared_with.max(0) as usize } else { 0 };
    if pops && (others == 0 || others >= members.len() - 1) {
        return Ok(Some(queues.iter().map(|queue| MessageQueue { queue_id: ALL_QUEUES, ..queue.clone() }).collect()));
    }
    let strategy = Strategy::of_name(strategy).ok_or_else(|| BrokerError::Assignment {
        what: format!("a broker assigns queues by AVG or AVG_BY_CIRCLE, not by `{strategy}`"),
    })?;
    let index = members.iter().position(|member| **member == *client);
    let Some(index) = index.filter(|_| !queues.is_empty()) else { return Ok(Some(BTreeSet::new())) };
    if pops && members.len() > queues.len() {
        return Ok(Some(BTreeSet::from([queues[index % queues.len()].clone()])));
    }
    let shares = (index..=index + others).flat_map(|at| strategy.share(queues, at % members.len(), members.len()));
    Ok(Some(shares.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::allocation::numbered;
    use MessageRequestMode::{Pop, Pull};

    #[test]
    fn shares_follow_mode_and_strategy() {
        let members = ["a", "b", "c", "d"].map(Arc::from).into();
        for (queues, client, strategy, request, shared_with, expected) in [
            (6, "b", "AVG", Pull, 2, &[2, 3][..]),
            (6, "b", "AVG_BY_CIRCLE", Pull, 0, &[1, 5]),
            (6, "stranger", "AVG", Pull, 0, &[]),
            (2, "d", "AVG", Pull, 0, &[]),
            (6, "b", "any", Pop, -1, &[-1]),
            (6, "b", "AVG", Pop, 3, &[-1]),
            (6, "d", "AVG", Pop, 1, &[0, 1, 5]),
            (3, "d", "AVG", Pop, 1, &[0]),
            (0, "d", "AVG", Pop, 1, &[]),
        ] {
            let queues: Vec<_> = numbered("T", "broker-a", queues).collect();
            let share = share(&queues, (client, &members), strategy, Mode { request, shared_with }).unwrap().unwrap();
            let ids: Vec<i32> = share.iter().map(|queue| queue.queue_id).collect();
            assert_eq!(ids, expected, "{client} by {strategy}, {request:?} {shared_with}");
        }
        assert_eq!(share(&[], ("a", &BTreeSet::new()), "AVG", Mode::default()), Ok(None));
        assert!(share(&[], ("a", &members), "CONSISTENT_HASH", Mode::default()).is_err());
    }
}
