//! Faults of the servers' surroundings: DNS, firewalls, and other users of a disk.

use std::path::Path;
use std::time::Duration;

use metaq::env::{Disk, OpenMode};
use serde::{Deserialize, Serialize};

use super::net::shut;
use super::{Draw, Fault, Harm, Kind};
use crate::disk::{DriveSettings, disk_of};
use crate::marks;
use crate::net::LinkState;
use crate::trace::What;
use crate::world::{NodeId, World};

/// The size of the file that fills a disk. It is so large that the log's growth changes the disk's usage little.
const FOREIGN_BYTES: u64 = 8 << 20;
/// The time within which a machine whose disk was wiped has restarted, and its controller has rejoined the Raft
/// cluster.
const JOINS_WITHIN: Duration = Duration::from_secs(10);
/// The time within which servers stop using wrong addresses, once stale DNS records are corrected.
const NAMES_SETTLE_WITHIN: Duration = Duration::from_secs(3);

/// Faults of a cluster's surroundings. Each lasts for `for_us`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum SiteFault {
    /// Each DNS look-up of a server takes `later_us`.
    SlowNames { later_us: u64, for_us: u64 },
    /// The host name of each NameServer resolves to the next NameServer's machine. With `restart`, all servers are
    /// killed, and restart while the names are wrong.
    StaleNames { restart: bool, for_us: u64 },
    /// A machine reaches clients, but no other server.
    CutFromServers { machine: String, for_us: u64 },
    /// Another program's file fills a disk to `percent`.
    DiskFills { machine: String, percent: u64, for_us: u64 },
}

const fn kind(name: &'static str, draw: fn(&mut Draw<'_>) -> Fault) -> Kind {
    Kind { name, harm: Harm::Site, draw }
}

pub(super) const KINDS: &[Kind] = &[
    kind("slow_names", |d| Fault::Site(SiteFault::SlowNames { later_us: seconds(d), for_us: seconds(d) })),
    kind("stale_names", |d| Fault::Site(SiteFault::StaleNames { restart: d.random.chance(600), for_us: seconds(d) })),
    kind("cut_from_servers", |d| Fault::Site(SiteFault::CutFromServers { machine: d.broker(), for_us: seconds(d) })),
    kind("disk_fills", |d| {
        let machine = d.broker();
        let percent = *d.random.pick(&[87, 94, 100]);
        Fault::Site(SiteFault::DiskFills { machine, percent, for_us: seconds(d) })
    }),
];

fn seconds(d: &mut Draw<'_>) -> u64 {
    d.random.between(1_000_000, 6_000_000)
}

impl SiteFault {
    pub(super) fn lasts_us(&self) -> u64 {
        let (SiteFault::SlowNames { for_us, .. }
        | SiteFault::StaleNames { for_us, .. }
        | SiteFault::CutFromServers { for_us, .. }
        | SiteFault::DiskFills { for_us, .. }) = self;
        *for_us
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let lasts = Duration::from_micros(self.lasts_us());
        let servers = || [named(world, "ns-"), named(world, "broker-")].concat();
        match self {
            SiteFault::SlowNames { later_us, .. } => {
                world.network().slow_names(Duration::from_micros(*later_us));
                world.later(lasts, |world| world.network().slow_names(Duration::ZERO));
            }
            // Skip the fault if a server's disk was just wiped: host names have to resolve correctly while a node joins
            // the cluster with an empty data folder (docs/limits.md, "With automatic failover").
            SiteFault::StaleNames { .. } if servers().into_iter().any(|node| was_just_emptied(world, node)) => {
                return false;
            }
            SiteFault::StaleNames { restart, .. } => {
                // If there are no `ns-` machines, the NameServers run on the machines of the first replica group.
                let hosts = Some(named(world, "ns-")).filter(|own| !own.is_empty());
                let hosts = hosts.unwrap_or_else(|| named(world, "broker-0-"));
                for (&host, next) in hosts.iter().zip(hosts.iter().cycle().skip(1)) {
                    world.network().mislead_name(host, *next);
                    world.later(lasts, move |world| world.network().mislead_name(host, host));
                }
                for node in servers().into_iter().filter(|node| *restart && world.is_alive(*node)) {
                    world.kill(node);
                    world.later(lasts / 10, move |world| world.boot(node));
                }
            }
            SiteFault::CutFromServers { machine, for_us } => {
                let Some(node) = world.find(machine) else { return false };
                let others = servers().into_iter().filter(|other| *other != node);
                let links = others.flat_map(|other| [(node, other), (other, node)]).collect();
                return shut(world, links, LinkState::Cut, "cut_from_servers", *for_us);
            }
            SiteFault::DiskFills { machine, percent, .. } => {
                let Some(node) = world.find(machine) else { return false };
                let there = world.clone();
                let percent = *percent;
                let ends = world.now() + lasts;
                world.excuse(node);
                world.spawn_here(async move {
                    fill(&there, node, percent).await;
                    there.sleep(ends.saturating_sub(there.now())).await;
                    there.disk(node).set_capacity(DriveSettings::SSD.capacity);
                    there.end_excuse(node);
                });
            }
        }
        true
    }
}

fn was_just_emptied(world: &World, node: NodeId) -> bool {
    let emptied_at = world.noted(node, |noted| (noted.what == What::DiskReplaced).then_some(noted.at));
    emptied_at.last().is_some_and(|at| world.now() < *at + JOINS_WITHIN)
}

/// Whether a host name resolves to the wrong machine, or did so a moment ago.
pub(crate) fn has_stale_names(world: &World) -> bool {
    world.nodes_by_name().into_values().any(|node| {
        let changes =
            world.noted(node, |noted| (noted.what == What::NameMisleads).then(|| (noted.at, noted.numbers[0])));
        changes.last().is_some_and(|(at, to)| *to != u64::from(node.0) || world.now() < *at + NAMES_SETTLE_WITHIN)
    })
}

fn named(world: &World, prefix: &str) -> Vec<NodeId> {
    world.nodes_by_name().into_iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, node)| node).collect()
}

/// Fills a machine's disk to `percent`, until all faults are healed. Another fault of that disk can prevent this.
pub(crate) async fn fill(world: &World, node: NodeId, percent: u64) {
    let disk = disk_of(world, node);
    let path = Path::new("/foreign");
    let Ok(file) = disk.open(path, OpenMode::CreateOrOpen) else { return };
    let Ok(space) = file.allocate(FOREIGN_BYTES).await.and_then(|()| disk.space(path)) else { return };
    world.disk(node).set_capacity((space.total - space.available) * 100 / percent.max(1));
    world.note(node, What::AForeignFileFillsTheDisk, &[percent], "");
    marks::mattered("disk_fills");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn stale_names_and_an_empty_disk_exclude_each_other_only_for_a_while() {
        simulate(0, |world| async move {
            let nodes = ["ns-0", "ns-1"].map(|name| world.add_node(name));
            let stale = SiteFault::StaleNames { restart: false, for_us: 1_000_000 };
            world.disk(nodes[0]).wipe();
            assert!(!stale.apply(&world) && !has_stale_names(&world));
            world.sleep(JOINS_WITHIN).await;
            assert!(stale.apply(&world) && has_stale_names(&world));
            world.sleep(NAMES_SETTLE_WITHIN).await;
            assert!(has_stale_names(&world));
            world.sleep(Duration::from_secs(2)).await;
            assert!(!has_stale_names(&world));
        });
    }
}
