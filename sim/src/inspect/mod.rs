//! Checkers of the servers' state, which the clients' history does not show, and the final checks of every run.
//!
//! Each checker is a plain function or a state machine over observations. Like the [`checkers`](crate::checkers) of
//! histories, it is tested with inputs that it must reject and inputs that it must accept.

mod deliveries;
mod durability;
mod expiry;
mod holdings;
mod lives;
mod logs;
mod lookups;
mod masters;
mod owners;
mod reconnects;
mod removed_queues;
mod slave_offsets;
mod stores;
mod tables;

pub(crate) use deliveries::PUNCTUAL;
pub(crate) use durability::{at_risk, without_lost, Records, DURABLE_FIRST};
pub use expiry::{only_oldest_expire, OLDEST_GO};
pub use holdings::Holdings;
pub use lives::Lives;
pub use logs::{same_log, Segments};
pub use lookups::{Lookups, Record, Sight, LOOKED_UP};
pub use masters::{Masters, Term};
pub use owners::Ownership;
pub use removed_queues::only_in_read_queues;
pub use slave_offsets::SlaveOffsets;
pub use tables::Tables;

use std::collections::BTreeSet;

use crate::checkers::follow;
use crate::exemptions::{may_be_corrupt, may_share_log};
use crate::history::Event;
use crate::plan::Plan;
use crate::scenarios::Verdict;
use crate::workload::Work;
use crate::world::{NodeId, World};

/// The trace event that is recorded before the brokers are stopped for the checks of their stores.
pub(crate) const LAST_STOP: &str = "the run ends";

/// The final checks of every run, whatever its scenario: the history agrees with the reference model, no server
/// reconnects in a busy loop or leaks sockets or files, and the running brokers stop cleanly and leave consistent
/// stores.
pub async fn last_look(world: &World, plan: &Plan) -> Verdict {
    let roster = plan.roster();
    let nodes = |names: &[String]| names.iter().filter_map(|name| world.find(name)).collect::<Vec<_>>();
    let brokers = nodes(&[roster.brokers, roster.slaves].concat());
    let nameservers = nodes(&roster.nameservers);
    follow(&as_promised(world, plan, &brokers))?;
    world.lesser_violation().map_or(Ok(()), Err)?;
    ledgers_agree(world, plan, &brokers)?;
    topics_were_saved(world)?;
    for server in brokers.iter().chain(&nameservers) {
        reconnects::have_pauses(world, *server, plan.workloads.iter().map(Work::clients).sum())?;
        world.holdings(*server).are_bounded(&world.name(*server), brokers.len() + nameservers.len())?;
    }
    world.note(NodeId::WORLD, LAST_STOP, &[], "");
    let stopped = stores::stop(world, &brokers).await?;
    world.lesser_violation().map_or(Ok(()), Err)?;
    // Skip stores that may stay corrupt after a disk fault, including those of the brokers that may have copied the
    // corruption.
    let mut whole = stopped.into_iter().filter(|node| !may_be_corrupt(world, &world.name(*node)));
    whole.try_for_each(|node| stores::is_sound(world, plan, node))
}

/// Checks the responses to clients, and the times of delayed deliveries, against what the brokers wrote and fsynced.
fn ledgers_agree(world: &World, plan: &Plan, brokers: &[NodeId]) -> Verdict {
    let is_doubted = |node: &NodeId| {
        let name = world.name(*node);
        let mut members = brokers.iter().filter(|other| may_share_log(&name, &world.name(**other)));
        may_be_corrupt(world, &name) || members.any(|member| world.disk(*member).ledger().is_doubted)
    };
    let (doubted, brokers): (Vec<NodeId>, Vec<NodeId>) = brokers.iter().copied().partition(is_doubted);
    if plan.is_sync_flush() && !brokers.is_empty() {
        let mut excused = BTreeSet::new();
        for node in doubted {
            excused.extend(world.disk(node).ledger().records.iter().map(|record| record.message));
        }
        let mut history = world.history().timed();
        history.retain(|(_, event)| event.message().is_none_or(|message| !excused.contains(&message)));
        let drives: Vec<_> = brokers.iter().map(|node| world.disk(*node)).collect();
        let ledgers: Vec<_> = drives.iter().map(|drive| drive.ledger()).collect();
        let records = Records::new(ledgers.iter().flat_map(|ledger| &ledger.records));
        durability::durable_first(&history, &records)?;
    }
    brokers.iter().filter(|_| plan.slaves == 0).try_for_each(|node| deliveries::check(world, *node))
}

/// Checks that messages were acknowledged only once their topics were saved.
fn topics_were_saved(world: &World) -> Verdict {
    let history = world.history().timed();
    let drives: Vec<_> = world.nodes_by_name().into_values().map(|node| world.disk(node)).collect();
    let ledgers: Vec<_> = drives.iter().map(|drive| drive.ledger()).collect();
    let records = Records::new(ledgers.iter().flat_map(|ledger| &ledger.records));
    let saved: Vec<_> = ledgers.iter().map(|ledger| &ledger.topics.saved_at).filter(|it| !it.is_empty()).collect();
    durability::topics_first(&history, &records, &saved)
}

/// Adjusts the history for the reference model. If the configuration allows data loss, each time that a broker goes
/// down is marked as a possible loss. If a disk has corrupted records, the final read of all queues may skip messages,
/// as a consumer may.
fn as_promised(world: &World, plan: &Plan, brokers: &[NodeId]) -> Vec<Event> {
    let mut history = world.history().events();
    let was_cut = |node: &NodeId| {
        !world.noted(*node, |noted| matches!(noted.what, "power cut" | "os crash").then_some(())).is_empty()
    };
    let loses = |node: &&NodeId| plan.may_lose() || !plan.is_sync_flush() && was_cut(node);
    let losers: Vec<String> = brokers.iter().filter(loses).map(|node| world.name(*node)).collect();
    for event in &mut history {
        match event {
            Event::Down(name) if losers.iter().any(|broker| **broker == **name) => *event = Event::MayLose,
            Event::Found(message, place) if may_be_corrupt(world, &place.0.broker) => {
                *event = Event::Consumed("".into(), *message, place.clone())
            }
            _ => {}
        }
    }
    history
}

/// Asserts that a checker rejects each `bad` input and accepts each `good` one. There have to be at least five of each.
#[cfg(test)]
pub(crate) fn judges<T: std::fmt::Debug, E>(
    check: impl Fn(&T) -> Result<(), E>,
    bad: &[(T, &str)],
    good: &[(T, &str)],
) {
    assert!(bad.len() >= 5 && good.len() >= 5, "a checker is tested with five bad and five good sights at least");
    bad.iter().for_each(|(sight, why)| assert!(check(sight).is_err(), "accepted although {why}: {sight:?}"));
    good.iter().for_each(|(sight, why)| assert!(check(sight).is_ok(), "rejected although {why}: {sight:?}"));
}
