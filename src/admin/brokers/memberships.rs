//! Matches the controllers' list of each replica group's members with the registered brokers.

use futures::future::join_all;

use super::silent::SilentBrokers;
use super::{Broker, SIGN_OF_LIFE_LIMIT, within};
use crate::admin::Cluster;
use crate::client::{Controllers, Error};
use crate::proto::controller::{Group, GroupReport};

/// A member's place in a group with automatic failover.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    /// The member id. Unlike the id in the routes, it does not change when the member becomes the master.
    pub id: u64,
    pub epoch: i32,
    pub is_master: bool,
    pub in_set: bool,
    pub is_doubted: bool,
    pub is_learner: bool,
    /// Whether the controllers receive its heartbeats.
    pub is_alive: bool,
    /// Whether the member's heartbeats report that it has lost contact with the master.
    pub misses_master: bool,
    /// Two counts of the master's slaves: those that could take over, and all except learners.
    pub slaves: [i64; 2],
}

impl Membership {
    fn of(group: &Group, report: &GroupReport, id: u64) -> Membership {
        let slaves = || group.members.iter().filter(|(id, member)| group.master != Some(**id) && !member.learner);
        let in_sync = slaves().filter(|(id, _)| group.trusts(**id) && report.living.contains_key(id));
        Membership {
            id,
            epoch: group.epoch,
            is_master: group.master == Some(id),
            in_set: group.set.contains(&id),
            is_doubted: group.doubted.contains(&id),
            is_learner: group.members[&id].learner,
            is_alive: report.living.contains_key(&id),
            misses_master: report.living.get(&id).is_some_and(|report| report.misses_master),
            slaves: [in_sync.count() as i64, slaves().count() as i64],
        }
    }

    pub fn is_trusted(&self) -> bool {
        self.in_set && !self.is_doubted
    }

    /// The member's text in the column IN SYNC.
    pub fn in_sync(&self) -> &'static str {
        match self {
            Membership { is_learner: true, .. } => "learner",
            Membership { is_doubted: true, .. } => "doubted",
            Membership { in_set: true, .. } => "yes",
            _ => "no",
        }
    }
}

/// A broker that the controllers know and the routes do not.
pub(super) struct Unlisted {
    pub cluster: Option<String>,
    pub name: String,
    pub address: String,
    /// `None` until its first start is committed.
    pub membership: Option<Membership>,
    /// The broker is running, but is not in the routes yet.
    pub is_joining: bool,
    /// The broker responds, but its heartbeats do not reach the controllers.
    pub is_cut_off: bool,
}

/// Gives each registered member its membership, and returns the others.
pub(super) fn assign(controllers: &Controllers, all: &mut [Broker]) -> Vec<Unlisted> {
    let mut unlisted = Vec::new();
    for (name, report) in &controllers.overview.groups {
        let group = controllers.managed(name).map(|(group, _)| group);
        let cluster = group.map(|group| group.cluster.clone());
        let mut members: Vec<_> = group.iter().flat_map(|group| &group.members).collect();
        // After a disk was wiped, two members have the same address. Match the live one first, otherwise the newer.
        members.sort_by_key(|(id, _)| std::cmp::Reverse((report.living.contains_key(id), **id)));
        for (id, member) in members {
            let membership = group.map(|group| Membership::of(group, report, *id));
            let is_this_member = |broker: &Broker| {
                if controllers.is_outside {
                    // At an outside port the routes have other addresses than the controllers, so match by id.
                    broker.id == *id as i64 || broker.id == 0 && membership.as_ref().is_some_and(|it| it.is_master)
                } else {
                    broker.address == member.address
                }
            };
            // Search from the end: a new master that is still registered as a slave is not yet the master in the
            // routes.
            match all
                .iter_mut()
                .rfind(|broker| broker.name == *name && broker.membership.is_none() && is_this_member(broker))
            {
                Some(broker) => broker.membership = membership,
                // Members that share an outside address are listed once.
                None if controllers.is_outside && report.living.contains_key(id) => {}
                None => {
                    let is_joining = report.living.contains_key(id) || report.applicants.contains(&member.address);
                    let cluster = cluster.clone();
                    let name = name.clone();
                    let address = member.address.clone();
                    unlisted.push(Unlisted { cluster, name, address, membership, is_joining, is_cut_off: false });
                }
            }
        }
        if controllers.is_outside {
            continue;
        }
        for address in &report.applicants {
            if all.iter().all(|broker| broker.address != *address) && unlisted.iter().all(|it| it.address != *address) {
                let cluster = cluster.clone();
                let name = name.clone();
                let address = address.clone();
                unlisted.push(Unlisted {
                    cluster,
                    name,
                    address,
                    membership: None,
                    is_joining: true,
                    is_cut_off: false,
                });
            }
        }
    }
    unlisted.sort_by_key(|it| (it.name.clone(), it.membership.as_ref().map_or(u64::MAX, |membership| membership.id)));
    unlisted
}

/// Probes the members whose heartbeats do not reach the controllers: they may be running behind a broken link.
pub(super) async fn find_cut_off(
    cluster: &Cluster,
    routed: &[String],
    unlisted: &mut [Unlisted],
    silent: &SilentBrokers,
) {
    // Skip addresses that are in use: a broker that responds at the address of a wiped member is its replacement.
    let joining = unlisted.iter().filter(|member| member.is_joining).map(|member| member.address.clone());
    let taken: Vec<String> = routed.iter().cloned().chain(joining).collect();
    let ask = async |member: &mut Unlisted| {
        let address = &member.address;
        let request = within(cluster, SIGN_OF_LIFE_LIMIT, address, cluster.admin.broker_state(address));
        let outcome = silent.unless_silent(cluster, address, request).await;
        member.is_cut_off = matches!(outcome, Ok(_) | Err(Error::Refused { .. }));
    };
    join_all(unlisted.iter_mut().filter(|member| !taken.contains(&member.address)).map(ask)).await;
}
