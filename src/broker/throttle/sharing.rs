//! Divides a group's rate among the brokers of a cluster.
//!
//! Brokers tell each other their *demand*: the messages a second that each could deliver to the group. All compute the
//! same max-min fair division from these numbers, so none has to lead, and an election changes nothing. A replica group
//! whose master is silent may only be cut off, so an equal part is set aside for it.

use std::collections::{BTreeMap, BTreeSet};

use crate::broker::role::MASTER_ID;
use crate::env::Millis;
use crate::proto::body::rates::Demands;

/// A broker's demands count this long. Brokers exchange them every second.
const FRESH_MS: u64 = 3_500;

/// What one broker knows of the others' demands.
#[derive(Debug, Default)]
pub(crate) struct Sharing {
    /// The names of the cluster's other replica groups. `None` until the NameServers have been asked.
    neighbours: Option<BTreeSet<String>>,
    /// By broker name and id.
    heard: BTreeMap<(String, u64), Heard>,
}

#[derive(Debug)]
struct Heard {
    at: Millis,
    groups: BTreeMap<String, u64>,
}

impl Sharing {
    /// Takes the names of the other replica groups, or `None` if no NameServer has responded. The last ones then stay.
    pub(crate) fn on_neighbours(&mut self, names: Option<BTreeSet<String>>) {
        self.neighbours = Some(names.or(self.neighbours.take()).unwrap_or_default());
    }

    pub(crate) fn on_demands(&mut self, demands: Demands, now: Millis) {
        self.heard.retain(|_, heard| now.since(heard.at) < FRESH_MS);
        self.heard.insert((demands.broker_name, demands.broker_id), Heard { at: now, groups: demands.groups });
    }

    /// This broker's part of `rate`, if its own demand is `own`.
    pub(crate) fn share(&self, group: &str, rate: u32, own: u64, now: Millis) -> f64 {
        let Some(neighbours) = &self.neighbours else { return 0.0 };
        let mut silent = BTreeSet::from_iter(neighbours);
        let mut demands = vec![own as f64];
        for ((name, id), heard) in self.heard.iter().filter(|(_, heard)| now.since(heard.at) < FRESH_MS) {
            if *id == MASTER_ID {
                silent.remove(name);
            }
            demands.extend(heard.groups.get(group).map(|demand| *demand as f64));
        }
        let reachable = 1.0 - silent.len() as f64 / (neighbours.len() + 1) as f64;
        fair_part(f64::from(rate) * reachable, own as f64, demands)
    }
}

/// The part of `total` for the demand `own`, which is one of `demands`. Small demands are met, and the others get equal
/// parts of the rest. If all are met, each gets an equal part of the surplus too.
fn fair_part(total: f64, own: f64, mut demands: Vec<f64>) -> f64 {
    demands.sort_by(f64::total_cmp);
    let mut left = total;
    for (met, demand) in demands.iter().enumerate() {
        let equal_part = left / (demands.len() - met) as f64;
        if *demand >= equal_part {
            return own.min(equal_part);
        }
        left -= demand;
    }
    own + left / demands.len() as f64
}
