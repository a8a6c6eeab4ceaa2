//! Health findings about the controllers, and about replica groups with automatic failover.

use super::findings::{Finding, State};
use super::margin;
use super::phrases::{all_of, reported};
use super::reach::Reach;
use crate::admin::brokers::Broker;
use crate::admin::brokers::controllers::no_majority;
use crate::admin::brokers::memberships::{Membership, Unlisted};
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::client::Controllers;
use crate::proto::controller::{GroupReport, Twin};

/// Each controller's address and finding, followed by the findings about all of them. Without a majority, a single
/// finding.
///
/// Health fails if no controller leads a majority.
///
/// Health warns if a controller does not respond, is cut off from the leader, does not vote, or stores no new entries.
pub fn of_controllers<'a>(all: &'a Controllers, reach: &'a Reach) -> Vec<(&'a str, Finding)> {
    if !all.have_majority() {
        return vec![("-", (State::Failed, without_majority(all, reach)))];
    }
    let findings = all.overview.controllers.iter().map(|controller| {
        let is_reached = all.reaches(controller) == Some(true);
        let finding = if let Some(defect) = &controller.defect {
            (State::Warning, sentence!("runs, but does not count for elections: {0}", reported(defect)))
        } else if !is_reached && reach.responding.contains(&controller.address) {
            let what =
                sentence!("runs, but the leader {0} does not reach it: check the network between them", &all.asked);
            (State::Warning, what)
        } else if !is_reached {
            (State::Warning, sentence!("the leader does not reach it"))
        } else if !controller.votes {
            (State::Warning, sentence!("does not vote until it has caught up"))
        } else if all.is_leader(controller) {
            match &all.overview.trouble {
                Some(trouble) => (State::Warning, reported(trouble)),
                None => (State::Ok, sentence!("leader")),
            }
        } else {
            (State::Ok, sentence!("voter"))
        };
        (controller.address.as_str(), finding)
    });
    let warnings =
        margin::of_peers(all, &reach.peers).into_iter().chain(margin::of_voters(all).map(|what| ("-", what)));
    findings.chain(warnings.map(|(address, what)| (address, (State::Warning, what)))).collect()
}

/// Explains a missing majority. The controller that was queried may itself be the one that is cut off.
fn without_majority(all: &Controllers, reach: &Reach) -> Sentence {
    let runs = |address: &&str| *address != all.asked && reach.responding.contains(*address);
    let running: Vec<&str> = all.voters().map(|voter| voter.address.as_str()).filter(runs).collect();
    let what = no_majority(all);
    let asked = &all.asked;
    let others = all_of(running.iter().copied());
    // If the queried controller is listed under another spelling of its address, `running` already counts it.
    let is_uncounted = all.voters().any(|voter| voter.address == *asked);
    if 2 * (running.len() + usize::from(is_uncounted)) <= all.voters().count()
        || running.is_empty()
        || all.overview.trouble.is_some()
    {
        let recover = words!("`metaq store recover {}`", "DIR");
        return match all.voters().count() {
            0 => what,
            _ => sentence!(
                "{0}; if most nodes are gone for good, stop one that is left and run {1}",
                what,
                Value::command(&recover)
            ),
        };
    }
    if let Some(leader) =
        all.overview.leader.as_ref().filter(|it| !all.overview.leads && !reach.responding.contains(*it))
    {
        return sentence!("{0} follows the leader {1}, which does not respond to this command", asked, leader);
    }
    sentence!(
        "no controller leads a majority, as far as {0} knows; if this lasts, it cannot reach {1}, \
         which this command reaches: check the network between them, and ask there with -n",
        asked,
        others
    )
}

/// Describes a broker that responds, although its heartbeats do not reach `controller`.
fn cut_off(controller: Option<&str>) -> Sentence {
    let controller = match controller {
        Some(address) => sentence!("the controller {0}", address),
        None => sentence!("the controllers"),
    };
    sentence!("runs, but its heartbeats do not reach {0}: check the network between them", controller)
}

/// The finding on whether this replica group has a master. `None` for a group that stays with manual promotion.
///
/// Health fails if a replica group with failover has no master, or fewer than `minInSyncReplicas` members of its
/// in-sync set run.
///
/// Health warns if a replica group with a master waits for the controllers to adopt it.
pub fn of_group(controllers: &Controllers, name: &str, report: &GroupReport, all: &[Broker]) -> Option<Finding> {
    let routed = all.iter().find(|broker| broker.name == name && broker.id == 0);
    let Some((group, _)) = controllers.managed(name) else {
        report.applicants.first()?;
        let awaited = report.awaited.as_deref().map_or_else(|| sentence!("one more time-out"), reported);
        let state = if routed.is_some() { State::Warning } else { State::Failed };
        return Some((state, sentence!("has no automatic failover yet: the controllers wait for {0}", awaited)));
    };
    if let Some(membership) =
        routed.and_then(|broker| broker.membership.as_ref()).filter(|membership| membership.is_master)
    {
        let [in_sync, slaves] = membership.slaves;
        let what = sentence!(
            "member {0} is the master, epoch {1}, {2} of {3} slaves in sync",
            membership.id as i64,
            i64::from(membership.epoch),
            in_sync,
            slaves
        );
        let living = group.set.iter().filter(|id| report.living.contains_key(id)).count();
        return Some(match margin::of_set(group, report) {
            _ if !membership.is_alive => {
                (State::Warning, sentence!("{0}; its heartbeats do not reach {1}", what, &controllers.asked))
            }
            _ if living < group.min_in_sync && group.members.len() == 1 && !group.former_ids.is_empty() => {
                let alone = words!("`metaq store recover {} --alone`", "DIR");
                let what = sentence!(
                    "{0}; sends fail until another node has started on an empty folder, unless this one is stopped for {1}",
                    what,
                    Value::command(&alone)
                );
                (State::Failed, what)
            }
            _ if living < group.min_in_sync => (
                State::Failed,
                sentence!("{0}; sends fail until {1} members are in sync", what, group.min_in_sync as i64),
            ),
            Some(warning) => (State::Warning, sentence!("{0}; {1}", what, warning)),
            None => (State::Ok, what),
        });
    }
    let what = match (group.master.filter(|id| report.living.contains_key(id)), &report.awaited) {
        (Some(id), _) => sentence!("member {0} was elected, and is not registered as the master yet", id as i64),
        // A controller without a majority accepts no order, and the others may have elected a master long ago.
        (None, _) if !controllers.have_majority() => {
            sentence!("has no master, as far as {0} knows", &controllers.asked)
        }
        (None, Some(awaited)) => {
            let force = words!("`metaq broker promote {} --force`", name);
            let retire = words!("`metaq broker retire {}`", name);
            if report.living.is_empty() {
                sentence!(
                    "has no master, and waits for {0}; {1} removes a group that is gone for good",
                    Value::reported(awaited),
                    Value::command(&retire)
                )
            } else {
                sentence!(
                    "has no master, and waits for {0}; {1} elects one without waiting, and can lose messages",
                    Value::reported(awaited),
                    Value::command(&force)
                )
            }
        }
        (None, None) => sentence!("has no master: an election is due"),
    };
    Some((State::Failed, what))
}

/// The finding for a second process that claims a member's address, and that the controllers keep out of the group.
///
/// Health warns if a second process claims a member's address.
pub fn of_twin(twin: &Twin) -> Finding {
    let what = sentence!(
        "a second process on the machine {0} claims this address, and is kept out: stop it, or give it an address \
         and --peers of its own",
        twin.from.to_string().as_str()
    );
    (State::Warning, what)
}

/// The warning about a registered slave's membership in its group, if there is a problem.
///
/// Health warns if a member is down, doubted or outside the in-sync set.
pub fn of_slave(membership: &Membership, controller: Option<&str>) -> Option<Finding> {
    let what = match membership {
        Membership { is_alive: false, .. } => cut_off(controller),
        Membership { misses_master: true, .. } => {
            sentence!("does not hear from the master: check the network between them, and its log")
        }
        Membership { is_doubted: true, .. } => {
            sentence!("is doubted: it cannot take over alone until it has caught up with a master")
        }
        Membership { in_set: false, is_learner: false, .. } => {
            sentence!("is not in the in-sync set, so it cannot take over")
        }
        _ => return None,
    };
    Some((State::Warning, sentence!("member {0} {1}", membership.id as i64, what)))
}

/// The finding for a member that is in no route. Other rows say whether its group can do without it.
pub fn of_unlisted(
    Unlisted { name, membership, is_joining, is_cut_off, .. }: &Unlisted,
    controller: Option<&str>,
) -> Finding {
    let what = match membership {
        None => sentence!("is waiting to join its replica group; its log says why"),
        Some(Membership { id, .. }) if *is_joining => {
            sentence!(
                "member {0} runs, and is not registered yet; if that lasts, check its disk and its log",
                *id as i64
            )
        }
        Some(Membership { id, .. }) if *is_cut_off => sentence!("member {0} {1}", *id as i64, cut_off(controller)),
        Some(Membership { id, in_set: true, .. }) => {
            sentence!(
                "member {0} is down or out of reach, and still in the in-sync set: start it, \
                 or check its network",
                *id as i64
            )
        }
        Some(Membership { id, .. }) => {
            let forget = words!("`metaq broker forget {} --id {}`", name, id);
            sentence!(
                "member {0} is down or out of reach: start it, check its network, or retire it with {1}",
                *id as i64,
                Value::command(&forget)
            )
        }
    };
    (State::Warning, what)
}
