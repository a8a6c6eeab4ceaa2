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
mod seeker;
mod slave_offsets;
mod stores;
mod tables;

pub(crate) use deliveries::PUNCTUAL;
pub(crate) use durability::{DURABLE_FIRST, Records, at_risk, without_lost};
pub use expiry::{OLDEST_GO, only_oldest_expire};
pub use holdings::Holdings;
pub use lives::Lives;
pub use logs::same_log;
pub use lookups::{LOOKED_UP, Lookups, Record, Sight};
pub use masters::{Masters, Term};
pub use owners::Ownership;
pub use removed_queues::only_in_read_queues;
pub use seeker::Seeker;
pub use slave_offsets::SlaveOffsets;
pub use tables::Tables;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::checkers::follow;
use crate::exemptions::{harmed_until, log_harmed_until, may_be_corrupt, may_share_log};
use crate::faults::role::names_machines;
use crate::history::{Event, Queue, Timed};
use crate::plan::{Plan, Work, broker_name};
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};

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
    faults_named_machines(world, plan)?;
    world.note(NodeId::WORLD, What::TheRunEnds, &[], "");
    let stopped = stores::stop(world, &brokers).await?;
    world.lesser_violation().map_or(Ok(()), Err)?;
    // Skip stores that may stay corrupt after a disk fault, including those of the brokers that may have copied the
    // corruption.
    let mut whole = stopped.into_iter().filter(|node| !may_be_corrupt(world, &world.name(*node)));
    whole.try_for_each(|node| stores::is_sound(world, plan, node))
}

/// Faults that wait for a scenario's step may have its own names for machines, so they are checked when they strike.
fn faults_named_machines(world: &World, plan: &Plan) -> Verdict {
    let planned = plan.roster().all();
    let unscripted = plan.faults.iter().filter(|timed| !timed.waits_for_step()).map(|timed| &timed.fault);
    unscripted.chain(&plan.lasting).try_for_each(|fault| names_machines(fault, world, &planned))
}

/// Checks the responses to clients, and the times of delayed deliveries, against what the brokers wrote and fsynced.
fn ledgers_agree(world: &World, plan: &Plan, brokers: &[NodeId]) -> Verdict {
    let is_doubted = |node: &NodeId| {
        let name = world.name(*node);
        let mut members = brokers.iter().filter(|other| may_share_log(&name, &world.name(**other)));
        may_be_corrupt(world, &name) || members.any(|member| world.disk(*member).ledger().is_doubted)
    };
    let (doubted, brokers): (Vec<NodeId>, Vec<NodeId>) = brokers.iter().copied().partition(is_doubted);
    if plan.is_sync_flush() {
        let mut excused = BTreeSet::new();
        for node in &doubted {
            let until = log_harmed_until(world, &world.name(*node)).unwrap_or(Duration::MAX);
            let disk = world.disk(*node);
            excused.extend(disk.ledger().records.iter().filter(|it| it.written_at <= until).map(|it| it.message));
        }
        let mut history = world.history().timed();
        history.retain(|(_, event)| event.message().is_none_or(|message| !excused.contains(&message)));
        let drives: Vec<_> = brokers.iter().chain(&doubted).map(|node| world.disk(*node)).collect();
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

/// Adjusts the history for the reference model, by the losses and the corruption that the run allows.
fn as_promised(world: &World, plan: &Plan, brokers: &[NodeId]) -> Vec<Event> {
    let was_cut = |node: &NodeId| {
        !world.noted(*node, |noted| matches!(noted.what, What::PowerCut | What::OsCrash).then_some(())).is_empty()
    };
    let loses = |node: &&NodeId| plan.may_lose() || !plan.is_sync_flush() && was_cut(node);
    let losers = brokers.iter().filter(loses).filter_map(|node| Some((world.name(*node), harmed_until(world, *node)?)));
    let corrupt = (0..plan.brokers).map(broker_name).filter(|name| may_be_corrupt(world, name));
    let corrupt = corrupt.map(|name| (name.clone(), log_harmed_until(world, &name).unwrap_or(Duration::MAX)));
    with_exemptions(world.history().timed(), &losers.collect(), &corrupt.collect())
}

/// `losers` has the machines that may lose data, and `corrupt` the brokers with corrupt records, each with the time of
/// its last such fault. Until then, each end of a loser's process is a possible loss. Among the messages that a corrupt
/// broker got until then, the final read of all queues may skip some, as a consumer may.
fn with_exemptions(
    history: Vec<Timed>,
    losers: &BTreeMap<String, Duration>,
    corrupt: &BTreeMap<String, Duration>,
) -> Vec<Event> {
    let mut sent_at = BTreeMap::new();
    let mut last_doubted: BTreeMap<Queue, u64> = BTreeMap::new();
    for (at, event) in &history {
        match event {
            Event::Sending(message) => drop(sent_at.entry(*message).or_insert(*at)),
            Event::Found(message, (queue, offset)) => {
                let sent_at = sent_at.get(message).copied().unwrap_or_default();
                if corrupt.get(&*queue.broker).is_some_and(|until| sent_at <= *until) {
                    let last = last_doubted.entry(queue.clone()).or_default();
                    *last = (*last).max(*offset);
                }
            }
            _ => {}
        }
    }
    let exempt = |(at, event): Timed| match event {
        Event::Down(name) if losers.get(&*name).is_some_and(|until| at <= *until) => Event::MayLose,
        Event::Found(message, place) if last_doubted.get(&place.0).is_some_and(|last| place.1 <= *last) => {
            Event::Consumed("".into(), message, place)
        }
        other => other,
    };
    history.into_iter().map(exempt).collect()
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Messages 0 to 3 are acknowledged at as many seconds, and the broker's process ends half a second after each. The
    /// final read lacks `missing`.
    fn history(missing: u64) -> Vec<Timed> {
        let place = |offset| (Queue::new("broker-0", "orders", 0), offset);
        let mut history = Vec::new();
        for message in 0..4 {
            let at = Duration::from_secs(message);
            history.extend([(at, Event::Sending(message)), (at, Event::Acknowledged(message, place(message)))]);
            history.push((at + Duration::from_millis(500), Event::Down("broker-0".into())));
        }
        let found = (0..4).filter(|message| *message != missing);
        history.extend(found.map(|message| (Duration::from_secs(9), Event::Found(message, place(message)))));
        history
    }

    fn until(millis: u64) -> BTreeMap<String, Duration> {
        [("broker-0".to_owned(), Duration::from_millis(millis))].into()
    }

    #[test]
    fn a_restart_after_the_last_power_cut_excuses_no_loss() {
        assert!(follow(&with_exemptions(history(3), &until(3_500), &BTreeMap::new())).is_ok());
        assert!(follow(&with_exemptions(history(3), &until(1_500), &BTreeMap::new())).is_err());
    }

    #[test]
    fn corruption_excuses_no_gap_among_later_messages() {
        assert!(follow(&with_exemptions(history(2), &BTreeMap::new(), &until(3_500))).is_ok());
        assert!(follow(&with_exemptions(history(2), &BTreeMap::new(), &until(500))).is_err());
    }
}
