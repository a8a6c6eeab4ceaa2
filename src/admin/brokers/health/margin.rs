//! Warns if losing one more broker or controller would stop sends. Each warning names a remedy.

use std::collections::BTreeMap;

use super::phrases::any_of;
use crate::admin::brokers::{Broker, host};
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::client::Controllers;
use crate::config::values;
use crate::proto::controller::{Group, GroupReport};

/// Health warns if the loss of one more controller or host would end the controllers' majority.
pub fn of_voters(all: &Controllers) -> Option<Sentence> {
    let (reached, missed): (Vec<_>, Vec<_>) = all.voters().partition(|voter| all.reaches(voter) == Some(true));
    let [reached, missed] = [reached, missed].map(|voters| Vec::from_iter(voters.iter().map(|it| it.address.as_str())));
    let needed = all.voters().count() / 2 + 1;
    if reached.len() > needed {
        let (host, voters) = vital_host(&reached, needed)?;
        return Some(sentence!(
            "{0} voters run on {1}, and no master can be elected without it: move one away",
            voters as i64,
            host
        ));
    }
    let awaited = Vec::from_iter(all.overview.controllers.iter().filter(|it| !it.votes).map(|it| it.address.as_str()));
    let step = if !missed.is_empty() {
        sentence!("bring back {0}", any_of(missed))
    } else if !awaited.is_empty() {
        sentence!("start {0}", any_of(awaited))
    } else {
        sentence!("start another NameServer with --peers, and run `metaq cluster controllers --add HOST:PORT`")
    };
    let voters = match reached.len() {
        1 => sentence!("1 voter"),
        voters => sentence!("{0} voters", voters as i64),
    };
    Some(sentence!(
        "{0} in reach, and an election needs {1}: after one more loss no master can be elected; {2}",
        voters,
        needed as i64,
        step
    ))
}

/// Warns of addresses in `--peers` lists that are not controllers. `peers` maps each address to a NameServer that lists
/// it.
pub fn of_peers<'a>(all: &Controllers, peers: &'a BTreeMap<String, String>) -> Vec<(&'a str, Sentence)> {
    let non_controllers =
        peers.iter().filter(|(peer, _)| all.overview.controllers.iter().all(|it| it.address != **peer));
    let warnings = non_controllers.map(|(peer, lister)| {
        let add = words!("`metaq cluster controllers --add {}`", peer);
        let what = sentence!(
            "is in the --peers of {0}, but does not vote: run {1}, or take it off that list",
            lister,
            Value::command(&add)
        );
        (peer.as_str(), what)
    });
    warnings.collect()
}

/// Health warns if the loss of one more member or host would stop the sends of a replica group with failover.
pub fn of_set(group: &Group, report: &GroupReport) -> Option<Sentence> {
    let candidates = group.members.iter().filter(|(_, member)| !member.learner);
    let (ready, others): (Vec<_>, Vec<_>) =
        candidates.partition(|(id, _)| group.trusts(**id) && report.living.contains_key(*id));
    let needed = group.min_in_sync.max(1);
    if group.serves_alone && ready.len() == 1 {
        return Some(sentence!(
            "it serves alone after a recovery, so each message has one copy: start the other nodes"
        ));
    }
    if ready.len() > needed {
        let addresses: Vec<&str> = ready.iter().map(|(_, member)| member.address.as_str()).collect();
        let (host, members) = vital_host(&addresses, needed)?;
        return Some(sentence!(
            "{0} members run on {1}, and sends stop without it: move one away",
            members as i64,
            host
        ));
    }
    let why = match ready.len() {
        0 | 1 => sentence!("no slave can take over"),
        _ => sentence!("one more loss stops sends, as minInSyncReplicas is {0}", needed as i64),
    };
    Some(match others.first() {
        Some((id, _)) => sentence!("{0}: bring member {1} back in sync", why, **id as i64),
        None => sentence!("{0}: start another broker of this name with --failover", why),
    })
}

/// Health warns if a master without failover has only as many slaves in sync as its sends wait for.
pub fn of_sync_master(master: &Broker) -> Option<Sentence> {
    let needed = master.number("haNodesNeeded")?;
    let in_sync = master.number("haNodesInSync")?;
    (master.membership.is_none() && needed > 1.0 && in_sync == needed).then(|| {
        sentence!(
            "sends need {0} replicas, and {1} are in sync: after one more loss they get no \
             SEND_OK; start another slave",
            needed as i64,
            in_sync as i64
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
