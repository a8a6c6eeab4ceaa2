//! The final checks of replication scenarios: consumer groups have consumed everything, and every slave is its master's
//! copy.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::PhysicalOffset;
use metaq::proto::ha::switch::Epoch;
use metaq::store::epoch::Epochs;

use super::slaves::replication_at;
use crate::bounds::{Bounds, TCP_TIMEOUT};
use crate::checkers::Violation;
use crate::cluster::{Cluster, Slave};
use crate::history::{Event, Message, Timed};
use crate::plan::{Client, Plan};
use crate::replicas::log_index::{LogIndex, segments};
use crate::replicas::logs_become_equal;
use crate::sometimes;
use crate::world::Verdict;

/// The interval at which the history or a slave is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time within which a slave that has its master's whole log has to report the right master epochs for that log.
/// The slave has already saved them, so this only allows for a lost status request.
const EPOCHS_WITHIN: Duration = Duration::from_secs(30);

/// Waits until every consumer group has got every message, for [`Bounds::delivered`] at most. Later checkers report
/// what is missing.
pub(crate) async fn deliveries(cluster: &Cluster, plan: &Plan) {
    let world = &cluster.world;
    let deadline = world.now() + Bounds::of(plan).delivered;
    let is_delayed = plan.clients.iter().flat_map(Client::sends).any(|send| send.delay_level > 0 || send.timer_ms > 0);
    let hands_back = plan.clients.iter().any(|it| matches!(it, Client::Consumer { hands_back_per_mille: 1.., .. }));
    // Wait for the full time, since the log does not show when delayed messages and retries are due, nor what a
    // scenario's custom clients still do.
    if is_delayed || hands_back || plan.operations() == 0 {
        return world.sleep(deadline - world.now()).await;
    }
    while world.now() < deadline {
        world.sleep(POLL_INTERVAL).await;
        if world.history().shown_to(|history| is_all_consumed(cluster, plan, history)) {
            return;
        }
    }
}

fn is_all_consumed(cluster: &Cluster, plan: &Plan, history: &[Timed]) -> bool {
    let world = &cluster.world;
    let mut sent = BTreeSet::new();
    let mut consumed = BTreeSet::new();
    for (at, event) in history {
        match event {
            // TCP may still deliver a send that got no response.
            Event::Unknown(_) if *at + TCP_TIMEOUT > world.now() => return false,
            Event::Sending(message) => drop(sent.insert(*message)),
            Event::Consumed(group, message, _) => drop(consumed.insert((&**group, *message))),
            _ => {}
        }
    }
    let groups = plan.groups();
    cluster.brokers.iter().all(|master| {
        let mut log = LogIndex::default();
        let disk = world.disk(*master);
        let log = log.update(&disk);
        let is_done = |message: &Message| groups.iter().all(|group| consumed.contains(&(*group, *message)));
        // A message that is not in this master's log need not be consumed. But the checker's scan of the log
        // (`LogIndex`) stops at a corrupt record, so on a corrupt disk a message that it did not find may still be
        // stored.
        sent.iter().all(|message| is_done(message) || log.of(*message).is_empty() && !disk.is_corrupt())
    })
}

/// Checks that every slave has its master's log within `limit`, byte for byte, and then the epochs of that log. The
/// epochs on a disk that faked an fsync are exempt.
pub(crate) async fn slaves_are_copies(cluster: &Cluster, limit: Duration) -> Verdict {
    let world = &cluster.world;
    logs_become_equal(cluster, limit).await?;
    let deadline = world.now() + EPOCHS_WITHIN;
    // A disk that faked fsyncs may have lost any version of the epoch file.
    for slave in cluster.slaves.iter().filter(|slave| !world.disk(slave.node).has_lied()) {
        while let Err(finding) = compare_epochs(cluster, slave).await {
            if world.now() > deadline {
                let finding = format!("{} {finding}", world.name(slave.node));
                return Err(Violation::new("slaves have their master's epochs", finding));
            }
            world.sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

async fn compare_epochs(cluster: &Cluster, slave: &Slave) -> Result<(), String> {
    let mut lists = Vec::new();
    let nodes = [slave.node, cluster.brokers[slave.broker]];
    for node in nodes {
        let status = replication_at(cluster, node).await.ok_or("or its master does not respond")?;
        let epochs = Epochs::decode(status.epochs.unwrap_or_default().as_bytes()).map_err(|error| error.to_string())?;
        lists.push((epochs, status.master_commit_log_max_offset as u64));
    }
    let oldest = nodes.iter().filter_map(|node| segments(&cluster.world.disk(*node)).first().copied()).max();
    let min = oldest.unwrap_or(0);
    let end = lists[0].1;
    let [own, masters] = [&lists[0].0, &lists[1].0].map(|epochs| covering(epochs, min, end));
    sometimes!(own.len() > 1, "a slave has copied a log of several epochs");
    match own == masters {
        true => Ok(()),
        false => Err(format!("has the epochs {own:?} for the log from {min} to {end}, and its master {masters:?}")),
    }
}

/// The master epochs in which a part of the commit log between the physical offsets `min` and `end` was written.
fn covering(epochs: &Epochs, min: u64, end: u64) -> Vec<Epoch> {
    let mut epochs = epochs.clone();
    epochs.cut(PhysicalOffset(if min < end { end } else { 0 }));
    epochs.trim(PhysicalOffset(min));
    epochs.list().to_vec()
}
