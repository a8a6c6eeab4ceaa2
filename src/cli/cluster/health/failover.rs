//! What is wrong with the controllers, or with a group that they manage.

use super::findings::{Finding, State};
use crate::cli::cluster::controllers::{no_majority, role};
use crate::cli::cluster::seats::{Seat, Unlisted};
use crate::cli::cluster::Broker;
use crate::cli::console::words;
use crate::client::Controllers;
use crate::proto::controller::GroupReport;

/// Each controller's address and finding; without a majority, one finding for all.
pub fn of_controllers(all: &Controllers) -> Vec<(&str, Finding)> {
    if !all.have_majority() {
        return vec![("-", (State::Failed, no_majority(all)))];
    }
    let findings = all.overview.controllers.iter().map(|controller| {
        let finding = if all.reaches(controller) != Some(true) {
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
    findings.collect()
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
    if let Some(seat) = routed.and_then(|broker| broker.seat.as_ref()).filter(|seat| seat.is_master) {
        let [in_sync, slaves] = seat.slaves;
        let what =
            format!("member {} is the master, epoch {}, {in_sync} of {slaves} slaves in sync", seat.id, seat.epoch);
        let living = group.set.iter().filter(|id| report.living.contains_key(id)).count();
        return Some(match in_sync {
            _ if !seat.lives => (State::Warning, format!("{what}; its heartbeats do not arrive")),
            _ if living < group.min_in_sync => {
                (State::Failed, format!("{what}; sends fail until {} members are in sync", group.min_in_sync))
            }
            0 => (State::Warning, format!("{what}; no slave can take over")),
            _ => (State::Ok, what),
        });
    }
    let what = match (group.master.filter(|id| report.living.contains_key(id)), &report.awaited) {
        (Some(id), _) => format!("member {id} was elected, and is not registered as the master yet"),
        (None, Some(awaited)) => {
            let force = words!("`metaq broker promote {} --force`", name);
            format!("has no master, and waits for {awaited}; {force} goes on without, and can lose messages")
        }
        (None, None) => "has no master: an election is due".to_owned(),
    };
    Some((State::Failed, what))
}

/// What is not well about a registered slave's place in its group.
pub fn of_slave(seat: &Seat) -> Option<Finding> {
    let what = match seat {
        Seat { lives: false, .. } => "sends no heartbeats to the controllers",
        Seat { is_doubted: true, .. } => "is doubted: it cannot take over alone until it has caught up with a master",
        Seat { in_set: false, is_learner: false, .. } => "is not in the in-sync set, so it cannot take over",
        _ => return None,
    };
    Some((State::Warning, format!("member {} {what}", seat.id)))
}

/// A member that is in no route. Whether its group can do without it shows in other rows.
pub fn of_unlisted(Unlisted { name, seat, is_joining, .. }: &Unlisted) -> Finding {
    let what = match seat {
        None => "waits to join its group; its log says for what".to_owned(),
        Some(Seat { id, .. }) if *is_joining => format!("member {id} runs, and is not registered yet"),
        Some(Seat { id, in_set: true, .. }) => format!("member {id} is down, and still in the in-sync set: start it"),
        Some(Seat { id, .. }) => {
            format!(
                "member {id} is down: start it, or retire it with {}",
                words!("`metaq broker forget {} --id {}`", name, id)
            )
        }
    };
    (State::Warning, what)
}
