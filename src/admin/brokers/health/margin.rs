//! Warns if losing one more broker or controller would stop sends. Each warning names a remedy.

use std::collections::BTreeMap;

use crate::admin::brokers::{host, Broker};
use crate::admin::text::{count, words};
use crate::client::Controllers;
use crate::config::values;
use crate::proto::controller::{Group, GroupReport};

/// Of controllers that have a majority.
pub fn of_voters(all: &Controllers) -> Option<String> {
    let (reached, missed): (Vec<_>, Vec<_>) = all.voters().partition(|voter| all.reaches(voter) == Some(true));
    let [reached, missed] = [reached, missed].map(|voters| Vec::from_iter(voters.iter().map(|it| it.address.as_str())));
    let needed = all.voters().count() / 2 + 1;
    if reached.len() > needed {
        let (host, voters) = vital_host(&reached, needed)?;
        return Some(format!("{voters} voters run on {host}, and no master can be elected without it: move one away"));
    }
    let step = match missed.is_empty() {
        true => "start another NameServer with --peers, and run `metaq cluster controllers --add HOST:PORT`".to_owned(),
        false => format!("bring back {}", missed.join(" or ")),
    };
    let voters = count(reached.len() as i64, "voter");
    Some(format!(
        "{voters} in reach, and an election needs {needed}: after one more loss no master can be elected; {step}"
    ))
}

/// The addresses in `--peers` lists that are no controllers. `peers` has each with a NameServer that lists it.
pub fn of_peers<'a>(all: &Controllers, peers: &'a BTreeMap<String, String>) -> Vec<(&'a str, String)> {
    let strangers = peers.iter().filter(|(peer, _)| all.overview.controllers.iter().all(|it| it.address != **peer));
    let warnings = strangers.map(|(peer, lister)| {
        let add = words!("`metaq cluster controllers --add {}`", peer);
        let what = format!("is in the --peers of {lister}, but does not vote: run {add}, or take it off that list");
        (peer.as_str(), what)
    });
    warnings.collect()
}

/// Of a group with automatic failover that has a master.
pub fn of_set(group: &Group, report: &GroupReport) -> Option<String> {
    let candidates = group.members.iter().filter(|(_, member)| !member.learner);
    let (ready, others): (Vec<_>, Vec<_>) =
        candidates.partition(|(id, _)| group.trusts(**id) && report.living.contains_key(*id));
    let needed = group.min_in_sync.max(1);
    if ready.len() > needed {
        let addresses: Vec<&str> = ready.iter().map(|(_, member)| member.address.as_str()).collect();
        let (host, members) = vital_host(&addresses, needed)?;
        return Some(format!("{members} members run on {host}, and sends stop without it: move one away"));
    }
    let why = match ready.len() {
        0 | 1 => "no slave can take over".to_owned(),
        _ => format!("one more loss stops sends, as minInSyncReplicas is {needed}"),
    };
    Some(match others.first() {
        Some((id, _)) => format!("{why}: bring member {id} back in sync"),
        None => format!("{why}: start another broker of this name with --failover"),
    })
}

/// Of a master without failover whose sends wait for slaves.
pub fn of_sync_master(master: &Broker) -> Option<String> {
    let needed = master.number("haNodesNeeded")?;
    let in_sync = master.number("haNodesInSync")?;
    (master.membership.is_none() && needed > 1.0 && in_sync == needed).then(|| {
        format!(
            "sends need {needed:.0} replicas, and {in_sync:.0} are in sync: after one more loss they get no SEND_OK; \
             start another slave"
        )
    })
}

/// A host whose loss leaves fewer than `needed` of these servers, and how many it has. Servers that are all on one host are
/// not meant to survive its loss.
fn vital_host<'a>(addresses: &[&'a str], needed: usize) -> Option<(&'a str, usize)> {
    let mut hosts = BTreeMap::new();
    for host in addresses.iter().copied().map(host) {
        let is_loopback = values::ip(host).is_some_and(|ip| ip.is_loopback());
        *hosts.entry(if is_loopback { "localhost" } else { host }).or_insert(0) += 1;
    }
    hosts.into_iter().find(|(_, servers)| (1..needed).contains(&(addresses.len() - *servers)))
}
