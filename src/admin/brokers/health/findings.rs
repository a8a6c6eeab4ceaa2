//! Health findings about one broker, and their severities.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;

use super::failover;
use super::phrases::reported;
use crate::admin::brokers::Broker;
use crate::admin::record::Cell;
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::broker::admin::health::{ERROR_PREFIX, FENCED, FREE_OF_ENOUGH, WARNING_PREFIX};
use crate::client::Error;

/// Disks fuller than this get a warning: cleaning begins there.
const DISK_WARNS: f64 = 0.75;
/// Disks fuller than this fail the check, shortly before writes stop at 0.9.
const DISK_FAILS: f64 = 0.88;
/// Forced cleaning holds the free space just above `diskSpaceEnoughBytes`, so the warning begins at this multiple of it.
const FREE_WARNS: f64 = 1.25;
/// The check fails below this multiple of `diskSpaceEnoughBytes` of free space. Writes stop at 0.5.
const FREE_FAILS: f64 = 0.7;
/// An index that lags by this many bytes gets a warning, because it is not catching up.
const BEHIND_WARNS: f64 = 64.0 * 1024.0 * 1024.0;

/// The severity of a finding, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "HealthState")]
pub enum State {
    Ok,
    Warning,
    #[serde(rename = "FAILED")]
    Failed,
}

impl From<State> for Cell {
    fn from(state: State) -> Cell {
        json!(state).as_str().into()
    }
}

/// A state and its reason.
pub type Finding = (State, Sentence);

/// The worst state of a registered broker, and all reasons, the worst first. `controller` is the one that was queried.
///
/// Health fails if a registered broker does not respond. For a slave with failover, that is only a warning.
///
/// Health fails if a broker refuses the user for lack of a right. The table then says `unknown`, and JSON `denied`.
///
/// Health fails if a disk is 88 % full, and has less than 0.7 times `diskSpaceEnoughBytes` free.
///
/// Health warns if a disk is 75 % full, and has less than 1.25 times `diskSpaceEnoughBytes` free.
///
/// Health warns if a broker's index is 64 MiB behind its log.
pub fn of_registered(broker: &Broker, all: &[Broker], controller: Option<&str>) -> (State, Vec<Sentence>) {
    let table = match &broker.state {
        Ok(table) => table,
        Err(error) if is_spare(broker) => return (State::Warning, vec![reported(error)]),
        Err(error) => return (State::Failed, vec![reported(error)]),
    };
    let under = |prefix: &'static str, state: State| {
        table.iter().filter(move |(key, _)| key.starts_with(prefix)).map(move |(_, what)| (state, reported(what)))
    };
    let mut findings: Vec<Finding> =
        under(ERROR_PREFIX, State::Failed).chain(under(WARNING_PREFIX, State::Warning)).collect();
    if broker.text("brokerActive") == Some("false") {
        findings.push((State::Failed, sentence!("does not accept messages")));
    }
    let disk = broker.number("commitLogDiskRatio").unwrap_or(0.0);
    let percent = sentence!("disk {0}% full", format!("{:.0}", disk * 100.0));
    let free = broker.number(FREE_OF_ENOUGH).unwrap_or(0.0);
    if disk >= DISK_FAILS && free < FREE_FAILS {
        findings.push((State::Failed, sentence!("{0}: writes stop soon, or have stopped", percent.clone())));
    } else if disk >= DISK_WARNS && free < 1.0 {
        findings
            .push((State::Warning, sentence!("{0}: retention deletes early what it need not keep", percent.clone())));
    } else if disk >= DISK_WARNS && free < FREE_WARNS {
        findings
            .push((State::Warning, sentence!("{0}: little more than diskSpaceEnoughBytes is free", percent.clone())));
    }
    if let Some(behind) = broker.number("dispatchBehindBytes").filter(|behind| *behind >= BEHIND_WARNS) {
        findings.push((State::Warning, sentence!("the index is {0} bytes behind", behind as i64)));
    }
    findings.extend(replication(broker, all, controller));
    if broker.membership.is_none() {
        findings.extend(missing_slaves(broker, all));
    }
    findings.extend(parked(broker));
    findings.sort_by_key(|(state, _)| std::cmp::Reverse(*state));
    let Some(&(worst, _)) = findings.first() else { return (State::Ok, vec![percent]) };
    (worst, findings.into_iter().map(|(_, what)| what).collect())
}

/// Whether the broker is a slave with failover, whose loss the controllers handle, and has not merely refused the
/// request for lack of rights.
fn is_spare(broker: &Broker) -> bool {
    broker.membership.as_ref().is_some_and(|membership| !membership.is_master)
        && !matches!(broker.state, Err(Error::Refused { .. }))
}

/// The state of a broker that is in no route; `None` for one that was replaced and has stopped. `lost`: it vanished
/// without unregistering.
///
/// Health fails if a master has vanished without unregistering, or runs and is not registered. `metaq cluster forget`
/// removes one that is gone for good.
///
/// Health fails if two running brokers have the same `brokerName` and `brokerId`.
pub fn of_unrouted(broker: &Broker, lost: bool, all: &[Broker]) -> Option<Finding> {
    let holder = all.iter().find(|other| other.name == broker.name && other.id == broker.id);
    let role = if broker.id == 0 { sentence!("master") } else { sentence!("slave {0}", broker.id) };
    // Without a slave every message is still served; without a master nothing is stored.
    let if_missing = if broker.id == 0 { State::Failed } else { State::Warning };
    let is_fenced = broker.text(FENCED) == Some("true");
    Some(match (&broker.state, holder) {
        (Err(_), None) if lost => {
            let forget = words!("`metaq cluster forget {}`", broker.address);
            (
                if_missing,
                sentence!(
                    "{0} is down and did not unregister: start it, or retire it with {1}",
                    role,
                    Value::command(&forget)
                ),
            )
        }
        (Err(_), _) => return None,
        (Ok(_), Some(holder)) if is_fenced => {
            (State::Warning, sentence!("fenced: {0} is the master now; restart this one as a slave", &holder.address))
        }
        (Ok(_), None) if is_fenced => {
            (State::Failed, sentence!("fenced, and no other master is registered: see its log"))
        }
        (Ok(_), Some(holder)) => {
            let what =
                sentence!("second {0} of this name: {1} has the same brokerName and brokerId", role, &holder.address);
            (State::Failed, what)
        }
        (Ok(_), None) => (if_missing, sentence!("{0} runs but is not registered: clients cannot find it", role)),
    })
}

/// The replication problem of a master or a slave, if any.
///
/// Health fails if a slave without failover has no master, or does not copy its master's log.
///
/// Health fails if a slave refuses to follow its master's log.
///
/// Health warns if a slave is out of sync, or a slave that its master remembers is missing.
fn replication(broker: &Broker, all: &[Broker], controller: Option<&str>) -> Option<Finding> {
    if broker.id == 0 {
        let needed = broker.number("haNodesNeeded")?;
        let in_sync = broker.number("haNodesInSync")?;
        let what = sentence!("sends need {0} replicas, but only {1} in sync", needed as i64, in_sync as i64);
        if needed <= in_sync || broker.membership.is_some() {
            return (needed > in_sync).then_some((State::Failed, what));
        }
        let setting = match in_sync as i64 {
            ..=1 => "brokerRole=ASYNC_MASTER".to_owned(),
            replicas => format!("inSyncReplicas={replicas}"),
        };
        let give_up = words!("`metaq cluster config set {} {}`", broker.name, setting);
        let what = sentence!("{0}: start a slave, or do without it with {1}", what, Value::command(&give_up));
        return Some((State::Failed, what));
    }
    if let Some(why) = broker.replication.as_ref().and_then(|state| state.ha_client_runtime_info.refusal.clone()) {
        return Some((State::Failed, reported(why)));
    }
    if let Some(membership) = &broker.membership {
        return failover::of_slave(membership, controller);
    }
    let Some(master) = all.iter().find(|other| other.id == 0 && other.name == broker.name) else {
        let promote = words!("`metaq broker promote {}`", broker.name);
        return Some((State::Failed, sentence!("has no master: start it, or run {0}", Value::command(&promote))));
    };
    // Skip the slaves of an Apache master, whose replication report does not identify them.
    master.number("haNodesInSync")?;
    match broker.at_master(all) {
        None => Some((State::Failed, sentence!("is not replicating from its master"))),
        Some(slave) if !slave.in_sync => Some((State::Warning, sentence!("{0} bytes behind its master", slave.diff))),
        Some(_) => None,
    }
}

/// The slaves that a master remembers and that are not registered.
fn missing_slaves(master: &Broker, all: &[Broker]) -> Vec<Finding> {
    let is_missing = |id: &i64| !all.iter().any(|other| other.name == master.name && other.id == *id);
    let missing = master.slave_ids(all).into_iter().filter(is_missing);
    missing.map(|id| (State::Warning, sentence!("slave {0} is missing", id))).collect()
}

/// Health warns if a broker `has quarantined messages`, until the files in its store's folder `parked/` are removed.
fn parked(broker: &Broker) -> Option<Finding> {
    broker.replication.as_ref()?.parked_files.filter(|files| *files > 0)?;
    Some((State::Warning, sentence!("has quarantined messages truncated from its log: see `metaq store parked`")))
}
