//! Faults of network links: cuts, one-way cuts, clogs and partitions.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::net::LinkState;
use crate::world::{NodeId, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum NetFault {
    /// The link between two machines is cut in both directions.
    Cut {
        a: String,
        b: String,
        /// The time until the link is restored.
        for_us: u64,
    },
    /// The link between two machines is cut in one direction only.
    CutOneWay {
        /// The machine whose packets are lost.
        from: String,
        /// The machine that the packets do not reach.
        to: String,
        /// The time until the link is restored.
        for_us: u64,
    },
    /// Traffic in one direction is held back, and then arrives all at once.
    Clog {
        /// The machine whose packets are held back.
        from: String,
        /// The machine at which the packets arrive late.
        to: String,
        /// The time until the packets are delivered.
        for_us: u64,
    },
    /// A machine is cut off from all others.
    Isolate {
        machine: String,
        /// The time until the machine's links are restored.
        for_us: u64,
    },
    /// The machines are split into two sets that cannot reach each other.
    Partition {
        /// The machines on one side of the partition. All others are on the other side.
        part: Vec<String>,
        /// The time until the partition heals.
        for_us: u64,
    },
}

pub(super) const KINDS: &[Kind] = &[
    Kind { name: "cut", harm: Harm::Delay, draw: cut },
    Kind { name: "cut_one_way", harm: Harm::Delay, draw: cut_one_way },
    Kind { name: "clog", harm: Harm::Delay, draw: clog },
    Kind {
        name: "isolate",
        harm: Harm::Delay,
        draw: |d| Fault::Net(NetFault::Isolate { machine: d.machine(), for_us: d.us_up_to(60_000) }),
    },
    Kind { name: "partition", harm: Harm::Delay, draw: partition },
];

fn cut(d: &mut Draw<'_>) -> Fault {
    let (a, b) = d.pair();
    let for_us = d.us_up_to(60_000);
    Fault::Net(NetFault::Cut { a, b, for_us })
}

fn cut_one_way(d: &mut Draw<'_>) -> Fault {
    let (from, to) = d.pair();
    let for_us = d.us_up_to(60_000);
    Fault::Net(NetFault::CutOneWay { from, to, for_us })
}

fn clog(d: &mut Draw<'_>) -> Fault {
    let (from, to) = d.pair();
    let for_us = d.us_up_to(10_000);
    Fault::Net(NetFault::Clog { from, to, for_us })
}

fn partition(d: &mut Draw<'_>) -> Fault {
    let all = d.roster.all();
    let part = all.into_iter().filter(|_| d.random.below(2) == 0).collect();
    Fault::Net(NetFault::Partition { part, for_us: d.us_up_to(60_000) })
}

impl NetFault {
    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            NetFault::Cut { for_us, .. }
            | NetFault::CutOneWay { for_us, .. }
            | NetFault::Clog { for_us, .. }
            | NetFault::Isolate { for_us, .. }
            | NetFault::Partition { for_us, .. } => *for_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let both = |a: &String, b: &String| [one(world, a, b), one(world, b, a)].concat();
        let machines: Vec<String> = world.nodes_by_name().into_keys().collect();
        let (links, state, kind) = match self {
            NetFault::Cut { a, b, .. } => (both(a, b), LinkState::Cut, "cut"),
            NetFault::CutOneWay { from, to, .. } => (one(world, from, to), LinkState::Cut, "cut_one_way"),
            NetFault::Clog { from, to, .. } => (one(world, from, to), LinkState::Clogged, "clog"),
            NetFault::Isolate { machine, .. } => {
                let links = machines.iter().flat_map(|other| both(machine, other)).collect();
                (links, LinkState::Cut, "isolate")
            }
            NetFault::Partition { part, .. } => {
                let (inside, outside): (Vec<_>, Vec<_>) = machines.iter().partition(|name| part.contains(name));
                let links = inside.iter().flat_map(|a| outside.iter().flat_map(|b| both(a, b))).collect();
                (links, LinkState::Cut, "partition")
            }
        };
        shut(world, links, state, kind, self.lasts_us())
    }
}

/// The one-way link between two machines; no link unless both exist and differ.
fn one(world: &World, from: &str, to: &str) -> Vec<(NodeId, NodeId)> {
    match (world.find(from), world.find(to)) {
        (Some(from), Some(to)) if from != to => vec![(from, to)],
        _ => Vec::new(),
    }
}

/// Cuts or clogs these links, and restores them after `for_us`. False if there are none.
pub(super) fn shut(
    world: &World,
    links: Vec<(NodeId, NodeId)>,
    state: LinkState,
    kind: &'static str,
    for_us: u64,
) -> bool {
    for (from, to) in &links {
        world.shut_link(*from, *to, state, kind);
    }
    let some = !links.is_empty();
    world.later(Duration::from_micros(for_us), move |world| {
        for (from, to) in links {
            world.open_link(from, to, state, kind);
        }
    });
    some
}

/// Restores all links.
pub(super) fn heal(world: &World) {
    world.open_all_links();
}
