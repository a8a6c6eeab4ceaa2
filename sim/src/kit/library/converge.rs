//! Checks the state that a consumer group of the client library has to reach without faults: each queue has one owner,
//! each message is consumed, and each offset is committed. Each wait ends as soon as its condition holds.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::body::{GetConsumerStatusBody, from_slice};
use metaq::proto::remoting::{Command, request};

use super::members::{SETTLE, judge_group, queue_of};
use crate::checkers::{Violation, everything_consumed};
use crate::client::peer::Peer;
use crate::cluster::Cluster;
use crate::history::{Event, Queue};
use crate::well_known::{BROKER_PORT, GROUP, QUEUES, TOPIC};
use crate::world::{Verdict, World};

/// The checker that a consumer group's rebalancing gives each queue one owner, and shares the queues evenly. The group
/// gets 5 s for that, 15 s more if the broker batches its notifications of membership changes, and 31 s more if a dead
/// member's queue locks have to expire. After a series of random faults it gets 180 s. Allocation by consistent hashing
/// may be uneven.
const SHARED: &str = "queues are shared evenly, with one owner each";
/// The checker that a consumer group commits the offsets that it has consumed. It has to do so within 6 s, within 41 s
/// after a broker's crash, and within 180 s after a series of random faults.
const COMMITTED: &str = "what is consumed is committed";

/// Repeats `check` until it passes. Once `limit` is over, returns its last failure.
pub async fn until(world: &World, limit: Duration, mut check: impl AsyncFnMut() -> Verdict) -> Verdict {
    let deadline = world.now() + limit;
    loop {
        let is_last = world.now() >= deadline;
        match check().await {
            Err(violation) if is_last => {
                return Err(Violation { finding: format!("after {limit:?}: {}", violation.finding), ..violation });
            }
            Err(_) => world.sleep((limit / 60).max(Duration::from_millis(500))).await,
            Ok(()) => return Ok(()),
        }
    }
}

/// A connection of the administrator to a broker.
pub fn admin_at(cluster: &Cluster, broker: usize) -> Peer {
    Peer::new(&cluster.world, cluster.admin, &format!("{}:{BROKER_PORT}", cluster.world.ip(cluster.brokers[broker])))
}

/// Waits until a group of so many `members` has rebalanced, consumed everything and committed its offsets, then checks
/// its history. Call this after the last fault.
pub async fn converge(cluster: &Cluster, members: usize) -> Verdict {
    let world = &cluster.world;
    until(world, SETTLE, async || are_shared(cluster, members, true).await).await?;
    // Send a new message to each queue, so that the consumer that now owns the queue commits again; it commits only
    // when its offset changes. A former owner may have lowered the committed offset, because a broker accepts a lower
    // offset from the client that pulled the queue last (INV-OFF-1).
    for (broker, queue) in queues(cluster) {
        until(world, SETTLE, async || send(cluster, broker, queue).await).await?;
    }
    until(world, SETTLE, async || everything_consumed(&world.history().events(), GROUP)).await?;
    until(world, SETTLE, async || are_committed(cluster).await).await?;
    judge_group(world, cluster).await
}

/// The broker index and the queue id of each queue.
pub fn queues(cluster: &Cluster) -> impl Iterator<Item = (usize, u32)> {
    (0..cluster.brokers.len()).flat_map(|broker| (0..QUEUES).map(move |queue| (broker, queue)))
}

/// Sends one message to a queue.
pub async fn send(cluster: &Cluster, broker: usize, queue: u32) -> Verdict {
    let history = cluster.world.history();
    let message = cluster.world.next_message();
    history.add(cluster.admin, Event::Sending(message));
    let sent = admin_at(cluster, broker).send(queue, message, "a").await;
    let queue = Queue::new(&cluster.broker_name(broker), TOPIC, queue);
    let stored = |offset: &u64| Event::Acknowledged(message, (queue, *offset));
    history.add(cluster.admin, sent.as_ref().map_or(Event::Unknown(message), stored));
    sent.map(drop)
}

/// Queries the members' assigned queues through each broker, and checks that each queue has exactly one owner. With
/// `evenly`, the shares may differ by one at most.
pub async fn are_shared(cluster: &Cluster, members: usize, evenly: bool) -> Verdict {
    for broker in 0..cluster.brokers.len() {
        let command = Command::request(request::INVOKE_BROKER_TO_GET_CONSUMER_STATUS).with("topic", TOPIC);
        let answer = admin_at(cluster, broker).call(command.with("group", GROUP)).await?;
        // For a group without members, the broker responds with an error and no body.
        let status = from_slice::<GetConsumerStatusBody>(&answer.body).unwrap_or_default().consumer_table;
        let shares = status.into_iter().map(|(member, share)| (member, share.keys().map(queue_of).collect()));
        let judged = judge_shares(&shares.collect(), &cluster.queues(), members, evenly);
        judged.map_err(|what| Violation::new(SHARED, format!("at {}: {what}", cluster.broker_name(broker))))?;
    }
    Ok(())
}

fn judge_shares(
    shares: &BTreeMap<String, Vec<Queue>>,
    queues: &[Queue],
    members: usize,
    evenly: bool,
) -> Result<(), String> {
    if shares.len() != members {
        return Err(format!("{members} members run, and these answer: {:?}", shares.keys()));
    }
    for queue in queues {
        let owners: Vec<_> = shares.iter().filter(|(_, share)| share.contains(queue)).map(|(id, _)| id).collect();
        if owners.len() != 1 {
            return Err(format!("{queue} has the owners {owners:?}"));
        }
    }
    let fair = queues.len() / members..=queues.len().div_ceil(members);
    match shares.iter().find(|(_, share)| evenly && !fair.contains(&share.len())) {
        Some((id, share)) => {
            Err(format!("{id}, one of {members} members, has {} of {} queues", share.len(), queues.len()))
        }
        None => Ok(()),
    }
}

/// Checks that the group's committed offset is at the end of each queue.
pub async fn are_committed(cluster: &Cluster) -> Verdict {
    for broker in 0..cluster.brokers.len() {
        let mut admin = admin_at(cluster, broker);
        for queue in cluster.queues_of(broker) {
            let end = admin.max_offset(queue.id).await?;
            let offset = admin.offset(GROUP, queue.id).await?;
            if offset.unwrap_or(0) != end {
                return Err(Violation::new(COMMITTED, format!("{queue} ends at {end}, and {GROUP} is at {offset:?}")));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_accepted(shares: &[&[u32]], members: usize, evenly: bool) -> bool {
        let queues = |ids: &[u32]| ids.iter().map(|id| Queue::new("broker-0", TOPIC, *id)).collect::<Vec<_>>();
        let shares = shares.iter().enumerate().map(|(index, ids)| (index.to_string(), queues(ids))).collect();
        judge_shares(&shares, &queues(&[0, 1, 2]), members, evenly).is_ok()
    }

    #[test]
    fn each_queue_has_one_owner_and_shares_differ_by_one_at_most() {
        assert!(is_accepted(&[&[0, 1], &[2]], 2, true) && is_accepted(&[&[0], &[1], &[2], &[]], 4, true));
        assert!(is_accepted(&[&[0, 1, 2], &[]], 2, false));
        assert!(!is_accepted(&[&[0, 1, 2], &[]], 2, true), "uneven");
        assert!(!is_accepted(&[&[0, 1], &[1, 2]], 2, true), "two owners");
        assert!(!is_accepted(&[&[0], &[2]], 2, true), "no owner");
        assert!(!is_accepted(&[&[0, 1, 2]], 2, false), "a member is missing");
    }
}
