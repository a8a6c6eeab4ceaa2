//! Reports each user's usage of a broker, and warns of limits that are nearly reached.

use std::cmp::Reverse;
use std::sync::atomic::Ordering::Relaxed;

use crate::actors::state::{Node, Tables};
use crate::env::Party;
use crate::proto::body::usage::UserUsage;

/// The percentage of a limit from which the health report warns.
const NEARLY_FULL_PERCENT: usize = 90;
const USERS_NAMED_MAX: usize = 3;

/// Returns the usage of every user and client address, sorted by bytes sent, highest first.
pub(crate) fn of_all(node: &Node, tables: &Tables) -> Vec<UserUsage> {
    let created = tables.topics().created().clone();
    let mut meters = node.access.usage.all();
    for user in created.keys() {
        meters.entry(Party::User(user.as_str().into())).or_default();
    }
    let users = node.access.table();
    let mut all = Vec::new();
    for (party, meter) in meters {
        let (name, is_address) = match party {
            Party::User(name) => (name.to_string(), false),
            Party::Address(address) => (address.to_string(), true),
            Party::Cluster => continue,
        };
        all.push(UserUsage {
            requests: meter.requests.load(Relaxed),
            sends: meter.sends.load(Relaxed),
            sent_bytes: meter.sent_bytes.load(Relaxed),
            waited_millis: meter.waited_us.load(Relaxed) / 1_000,
            refusals: meter.refusals.load(Relaxed),
            connections: meter.connections(),
            topics: created.get(&name).copied().filter(|_| !is_address).unwrap_or(0),
            limits: users.users.get(&name).filter(|_| !is_address).map(|user| user.limits).unwrap_or_default(),
            name,
            is_address,
        });
    }
    all.sort_by_key(|usage| Reverse((usage.sent_bytes, usage.connections)));
    all
}

fn is_near(used: usize, max: usize) -> bool {
    used * 100 >= max.saturating_mul(NEARLY_FULL_PERCENT)
}

/// Health warns if a broker has reached 90 % of its bound on topics, groups, offsets or forwarding connections, or a
/// user 90 % of a limit.
pub(super) fn warnings(node: &Node, tables: &Tables) -> Vec<String> {
    let config = &node.settings().config;
    let topics = tables.topics().len();
    let groups = tables.groups().count();
    let offsets = tables.offsets().len();
    let tables_in_use = [
        ("topics", topics, config.topics_max),
        ("groups", groups, config.groups_max),
        ("offsets", offsets, config.offsets_max),
    ];
    let near = tables_in_use.into_iter().filter(|(_, used, max)| is_near(*used, *max));
    let mut warnings =
        Vec::from_iter(near.map(|(what, used, max)| format!("it has {used} of {max} {what} ({what}Max)")));

    let descriptors = node.env.descriptors();
    let occupancy = descriptors.slots.occupancy(descriptors.slot_bounds(0).of_process, NEARLY_FULL_PERCENT);
    warnings.extend(occupancy.map(|occupancy| occupancy.to_string()));
    if node.role.takes_writes() && node.access.table().users.values().any(|user| !user.limits.is_empty()) {
        let all = of_all(node, tables);
        warnings.extend(all.iter().flat_map(limits_near).take(USERS_NAMED_MAX));
    }
    warnings
}

fn limits_near(usage: &UserUsage) -> impl Iterator<Item = String> + '_ {
    let UserUsage { name, connections, topics, limits, .. } = usage;
    let all = [("connections", *connections, limits.connections), ("topics", *topics, limits.topics)];
    all.into_iter().filter_map(move |(what, used, limit)| {
        let limit = limit.filter(|limit| is_near(used, *limit as usize))?;
        Some(format!("user `{name}` has {used} of its {limit} {what}; see `metaq user top`"))
    })
}
