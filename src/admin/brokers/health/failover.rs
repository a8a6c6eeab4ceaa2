//! Health findings about the controllers, and about replica groups with automatic failover.

use super::findings::{Finding, State};
use super::margin;
use super::reach::Reach;
use crate::admin::brokers::controllers::{no_majority, role};
use crate::admin::brokers::memberships::{Membership, Unlisted};
use crate::admin::brokers::Broker;
use crate::admin::text::words;
use crate::client::Controllers;
use crate::proto::controller::GroupReport;

/// Each controller's address and finding, then those about all of them; without a majority, only one.
pub fn of_controllers<'a>(all: &'a Controllers, reach: &'a Reach) -> Vec<(&'a str, Finding)> {
    if !all.have_majority() {
        return vec![("-", (State::Failed, without_majority(all, reach)))];
    }
    let findings = all.overview.controllers.iter().map(|controller| {
        let is_reached = all.reaches(controller) == Some(true);
        let finding = if !is_reached && reach.responding.contains(&controller.address) {
            let what = format!("runs, but the leader {} does not reach it: check the network between them", all.asked);
            (State::Warning, what)
        } else if !is_reached {
            (State::Warning, "the leader does not reach it".to_owned())
        } else if !controller.votes {
            (State::Warning, "does not vote until it has caught up".to_owned())
        } else if let Some(trouble) = all.overview.trouble.as_ref().filter(|_| all.is_leader(controller)) {
            (State::Warning, trouble.clone())
        } else {
            (State::Ok, role(all, controller).to_owned())
        };
        (controller.address.as_str(), finding)
    });
    let warnings =
        margin::of_peers(all, &reach.peers).into_iter().chain(margin::of_voters(all).map(|what| ("-", what)));
    findings.chain(warnings.map(|(address, what)| (address, (State::Warning, what)))).collect()
}

/// The controller that was asked may be the one that is cut off.
fn without_majority(all: &Controllers, reach: &Reach) -> String {
    let runs = |address: &&str| *address != all.asked && reach.responding.contains(*address);
    let running: Vec<&str> = all.voters().map(|voter| voter.address.as_str()).filter(runs).collect();
    let what = no_majority(all);
    let asked = &all.asked;
    let others = running.join(" and ");
    if 2 * (running.len() + 1) <= all.voters().count() || running.is_empty() || all.overview.trouble.is_some() {
        return what;
    }
    format!(
        "no controller leads a majority, as far as {asked} knows; if this lasts, it cannot reach {others}, which this \
         command reaches: check the network between them, and ask there with -n"
    )
}

/// Of a broker that responds, although `controller` does not hear it.
fn cut_off(controller: Option<&str>) -> String {
    let controller = controller.map_or("the controllers".to_owned(), |address| format!("the controller {address}"));
    format!("runs, but its heartbeats do not reach {controller}: check the network between them")
}

/// Whether the group of this name has a master; `None` if it is promoted by hand and stays so.
pub fn of_group(controllers: &Controllers, name: &str, report: &GroupReport, all: &[Broker]) -> Option<Finding> {
    let routed = all.iter().find(|broker| broker.name == name && broker.id == 0);
    let Some((group, _)) = controllers.managed(name) else {
        report.applicants.first()?;
        let awaited = report.awaited.as_deref().unwrap_or("one more time-out");
        let state = if routed.is_some() { State::Warning } else { State::Failed };
        return Some((state, format!("has no automatic failover yet: the controllers wait for {awaited}")));
    };
    if let Some(membership) =
        routed.and_then(|broker| broker.membership.as_ref()).filter(|membership| membership.is_master)
    {
        let [in_sync, slaves] = membership.slaves;
        let what = format!(
            "member {} is the master, epoch {}, {in_sync} of {slaves} slaves in sync",
            membership.id, membership.epoch
        );
        let living = group.set.iter().filter(|id| report.living.contains_key(id)).count();
        return Some(match margin::of_set(group, report) {
            _ if !membership.is_alive => {
                (State::Warning, format!("{what}; its heartbeats do not reach {}", controllers.asked))
            }
            _ if living < group.min_in_sync => {
                (State::Failed, format!("{what}; sends fail until {} members are in sync", group.min_in_sync))
            }
            Some(thin) => (State::Warning, format!("{what}; {thin}")),
            None => (State::Ok, what),
        });
    }
    let what = match (group.master.filter(|id| report.living.contains_key(id)), &report.awaited) {
        (Some(id), _) => format!("member {id} was elected, and is not registered as the master yet"),
        // A controller without a majority takes no order, and the others may have elected a master long ago.
        (None, _) if !controllers.have_majority() => format!("has no master, as far as {} knows", controllers.asked),
        (None, Some(awaited)) => {
            let force = words!("`metaq broker promote {} --force`", name);
            match report.living.is_empty() {
                true => format!(
                    "has no master, and waits for {awaited}; {} removes a group that is gone for good",
                    words!("`metaq broker retire {}`", name)
                ),
                false => {
                    format!(
                        "has no master, and waits for {awaited}; {force} elects one without waiting, \
                         and can lose messages"
                    )
                }
            }
        }
        (None, None) => "has no master: an election is due".to_owned(),
    };
    Some((State::Failed, what))
}

/// What is not well about a registered slave's place in its group.
pub fn of_slave(membership: &Membership, controller: Option<&str>) -> Option<Finding> {
    let what = match membership {
        Membership { is_alive: false, .. } => &cut_off(controller),
        Membership { misses_master: true, .. } => {
            "does not hear from the master: check the network between them, and its log"
        }
        Membership { is_doubted: true, .. } => {
            "is doubted: it cannot take over alone until it has caught up with a master"
        }
        Membership { in_set: false, is_learner: false, .. } => "is not in the in-sync set, so it cannot take over",
        _ => return None,
    };
    Some((State::Warning, format!("member {} {what}", membership.id)))
}

/// A member that is in no route. Whether its group can do without it shows in other rows.
pub fn of_unlisted(
    Unlisted { name, membership, is_joining, is_cut_off, .. }: &Unlisted,
    controller: Option<&str>,
) -> Finding {
    let what = match membership {
        None => "is waiting to join its replica group; its log says why".to_owned(),
        Some(Membership { id, .. }) if *is_joining => format!("member {id} runs, and is not registered yet"),
        Some(Membership { id, .. }) if *is_cut_off => format!("member {id} {}", cut_off(controller)),
        Some(Membership { id, in_set: true, .. }) => {
            format!("member {id} is down or out of reach, and still in the in-sync set: start it, or check its network")
        }
        Some(Membership { id, .. }) => {
            let forget = words!("`metaq broker forget {} --id {}`", name, id);
            format!("member {id} is down or out of reach: start it, check its network, or retire it with {forget}")
        }
    };
    (State::Warning, what)
}
