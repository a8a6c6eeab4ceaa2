//! Faults as data: a run's plan holds them, and [`Fault::apply`] injects them.
//!
//! A fault includes its end, such as the restart after a kill, unless [`heal`] ends all faults first. Any fault can
//! thus be removed from a plan without changing the others. Machines are named by text (`broker-0`, `ns-1`). A fault on
//! a machine that the run never has fails it, but only after all other checkers, so that shrinking can remove machines too.
//!
//! To add a kind of fault, add a variant to its family's enum, an arm to `apply`, and an entry to the family's `KINDS`.
//! Call [`crate::marks::mattered`] with its name where it has its effect. Plans, swarm scenarios, shrinking and reports
//! need no more.

mod bucket;
mod client;
mod clock;
mod data;
mod disk;
mod group;
mod net;
mod outage;
mod points;
mod process;
pub mod role;
mod roster;
mod site;
mod torn_log;
mod wire;

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use client::ClientFault;
pub use clock::ClockFault;
pub(crate) use clock::went_days_ahead;
pub use data::DataFault;
pub(crate) use disk::restart_after_failed_write_backs;
pub use disk::{Calls, DiskFault, Limit};
pub use group::{GroupFault, Roles};
pub use net::NetFault;
pub use outage::{DiskFate, End, OutageFault};
pub(crate) use outage::{outage, stop};
pub use process::ProcessFault;
pub use roster::{Draw, Roster};
pub use site::SiteFault;
pub(crate) use site::fill;
pub(crate) use site::has_stale_names;
pub use wire::WireFault;
pub(crate) use wire::{FramesOf, REPEATED};

pub use crate::bucket::BucketFault;
use crate::marks;
use crate::trace::What;
pub use crate::world::PointFault;
use crate::world::{NodeId, World};

/// One fault. As text it is its kind and its parameters: `{"power_cut": {"machine": "broker-0", "down_us": 1200}}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Fault {
    /// A fault of a process or of its machine.
    Process(ProcessFault),
    /// A cut or clogged network link.
    Net(NetFault),
    /// A fault of network traffic: link quality, partitions, frames, sockets.
    Wire(WireFault),
    /// A slow, failing or full disk.
    Disk(DiskFault),
    Clock(ClockFault),
    Client(ClientFault),
    /// A loss or corruption of stored data.
    Data(DataFault),
    /// An operator's action or a data loss in a replica group with automatic failover.
    Group(GroupFault),
    /// A fault of the servers' surroundings: DNS, firewalls, other users of a disk.
    Site(SiteFault),
    /// A fault of object storage.
    Bucket(BucketFault),
    /// The end of a process together with a fault of its disk, both chosen independently.
    Outage(OutageFault),
    /// A pause or a refused append at an injection point inside the product.
    Point(PointFault),
}

/// The duration of a fault that never heals: longer than any run.
const FOR_GOOD: Duration = Duration::from_secs(10_000_000);

/// The worst effect that a fault may have, which the checkers have to tolerate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// The fault only delays operations.
    Delay,
    /// Unsynced data may be lost. Under ASYNC_FLUSH that includes acknowledged messages.
    Unsynced,
    /// The process may exit, or refuse to start, and is started again.
    Process,
    /// Unsynced data may be lost, and the process may exit.
    UnsyncedAndProcess,
    /// A machine's clock is wrong, so no guarantee holds that depends on the agreement of clocks.
    Time,
    /// One machine may lose fsynced data.
    Data,
    /// The fault is a [`GroupFault`], which only replica groups with automatic failover have to survive.
    Group,
    /// The fault is in the servers' surroundings, such as DNS, a firewall, the bucket, or another user of the disk. It
    /// delays operations, and a full disk may end the process. Scenarios that check routes against fixed time bounds
    /// draw no such fault.
    Site,
}

impl Harm {
    /// True if unsynced data may be gone.
    pub fn takes_unsynced(self) -> bool {
        matches!(self, Harm::Unsynced | Harm::UnsyncedAndProcess | Harm::Data)
    }
}

/// A kind of fault.
pub struct Kind {
    /// The kind's name, which is also its tag in the JSON of plans.
    pub name: &'static str,
    pub harm: Harm,
    /// Generates a fault of this kind with random parameters.
    pub draw: fn(&mut Draw<'_>) -> Fault,
}

/// All kinds of faults, grouped by their module.
pub const KINDS: &[&[Kind]] = &[
    process::KINDS,
    net::KINDS,
    wire::KINDS,
    disk::KINDS,
    clock::KINDS,
    client::KINDS,
    data::KINDS,
    group::KINDS,
    site::KINDS,
    bucket::KINDS,
    outage::KINDS,
    points::KINDS,
];

/// All kinds of faults, as a flat list.
pub fn kinds() -> impl Iterator<Item = &'static Kind> {
    KINDS.iter().flat_map(|family| family.iter())
}

/// The names of the bucket's faults.
pub(crate) fn bucket_kinds() -> Vec<&'static str> {
    bucket::KINDS.iter().map(|kind| kind.name).collect()
}

/// Finds a kind of fault by its name.
pub fn kind(name: &str) -> Option<&'static Kind> {
    kinds().find(|kind| kind.name == name)
}

/// An error message for the first fault in a plan's JSON that cannot be parsed, with an example of its kind.
pub(crate) fn misspelt(plan: &serde_json::Value) -> Option<String> {
    let mut all = ["faults", "lasting"].into_iter().filter_map(|list| plan[list].as_array()).flatten();
    all.find_map(|entry| {
        let mut fields = entry.as_object()?.clone();
        fields.retain(|name, _| !["at_us", "after"].contains(&name.as_str()));
        serde_json::from_value::<Fault>(fields.clone().into()).err()?;
        let Some(kind) = fields.keys().find_map(|name| kind(name)) else {
            return Some(format!("{entry} has no kind of fault; `sim faults` names them"));
        };
        let roster = Roster { brokers: vec!["broker-0".into()], nameservers: vec!["ns-0".into()], ..Roster::default() };
        let example = (kind.draw)(&mut Draw::new(crate::random::Stream::new(0, "example"), &roster));
        Some(format!("{entry} has a wrong field or value; this is one of its kind: {}", serde_json::json!(example)))
    })
}

impl Fault {
    pub fn kind(&self) -> &'static Kind {
        let value = serde_json::to_value(self).expect("faults are plain data");
        let tag = value.as_object().and_then(|fields| fields.keys().next()).expect("a fault has a tag");
        kind(tag).expect("every variant has a row in its family's KINDS")
    }

    /// The worst effect that this fault may have.
    pub(crate) fn harm(&self) -> Harm {
        match self {
            Fault::Outage(outage) => outage.harm(),
            other => other.kind().harm,
        }
    }

    /// The machine that the fault hits, if it names one.
    pub fn machine(&self) -> Option<String> {
        let value = serde_json::to_value(self).expect("faults are plain data");
        Some(value.as_object()?.values().next()?.get("machine")?.as_str()?.to_owned())
    }

    /// A kill after which the machine is never restarted.
    pub fn lost_for_good(machine: String) -> Fault {
        Fault::Process(ProcessFault::Kill { machine, down_us: FOR_GOOD.as_micros() as u64 })
    }

    /// A copy of this fault that never ends.
    pub(crate) fn for_good(&self) -> Fault {
        self.with_values(&mut |field, value| {
            if matches!(field, "for_us" | "down_us") {
                *value = (FOR_GOOD.as_micros() as u64).into();
            }
        })
    }

    /// A copy of this fault with its durations reduced modulo `most_ms`.
    pub(crate) fn shortened(&self, most_ms: u64) -> Fault {
        self.with_values(&mut |field, value| {
            let most = match field {
                "for_us" | "down_us" | "later_us" => most_ms * 1_000,
                "step_us" => most_ms * 25,
                _ => return,
            };
            *value = value.as_u64().map_or(0, |us| if us > most { us % most + 1 } else { us }).into();
        })
    }

    /// Injects the fault now, and schedules its end.
    pub fn apply(&self, world: &World) {
        self.apply_at(world, NodeId::WORLD);
    }

    /// Injects a fault whose trigger has fired on the machine `here`. Roles such as `@master` are resolved to machines
    /// first.
    pub(crate) fn apply_at(&self, world: &World, here: NodeId) {
        match world.roles() {
            Some(roles) => role::cast(self, world, &*roles, here).strike(world),
            None => self.strike(world),
        }
    }

    fn strike(&self, world: &World) {
        world.note(NodeId::WORLD, What::Fault, &[], &serde_json::to_string(self).expect("faults are plain data"));
        let happened = match self {
            Fault::Process(fault) => fault.apply(world),
            Fault::Net(fault) => fault.apply(world),
            Fault::Wire(fault) => fault.apply(world),
            Fault::Disk(fault) => fault.apply(world),
            Fault::Clock(fault) => fault.apply(world),
            Fault::Client(fault) => fault.apply(world),
            Fault::Data(fault) => fault.apply(world),
            Fault::Group(fault) => fault.apply(world),
            Fault::Site(fault) => fault.apply(world),
            Fault::Bucket(fault) => fault.apply(world),
            Fault::Outage(fault) => fault.apply(world),
            Fault::Point(fault) => fault.apply(world),
        };
        if happened {
            marks::fired(self.kind().name);
        } else {
            tracing::info!(target: "metaq", "that fault does nothing: its machine is down or unknown, or has no target");
        }
    }

    /// Rejects a fault that could never happen in a plan with so many `brokers`, such as one with an unknown role.
    pub(crate) fn validate(&self, brokers: usize) -> anyhow::Result<()> {
        match self {
            Fault::Point(fault) => fault.validate(),
            _ => role::validate(self, brokers),
        }
    }

    /// The time from the fault's injection to its end.
    pub fn lasts(&self) -> Duration {
        Duration::from_micros(match self {
            Fault::Process(fault) => fault.lasts_us(),
            Fault::Net(fault) => fault.lasts_us(),
            Fault::Wire(fault) => fault.lasts_us(),
            Fault::Disk(fault) => fault.lasts_us(),
            Fault::Clock(fault) => fault.lasts_us(),
            Fault::Client(fault) => fault.lasts_us(),
            Fault::Data(fault) => fault.lasts_us(),
            Fault::Group(fault) => fault.lasts_us(),
            Fault::Site(fault) => fault.lasts_us(),
            Fault::Bucket(fault) => fault.lasts_us(),
            Fault::Outage(fault) => fault.lasts_us(),
            Fault::Point(fault) => fault.lasts_us(),
        })
    }
}

/// Ends all active faults: links are restored, disks and clocks work, and processes run.
pub fn heal(world: &World) {
    world.bucket().heal();
    world.inside().disarm(|_| true);
    net::heal(world);
    disk::heal(world);
    clock::heal(world);
    process::heal(world);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Stream;
    use std::collections::BTreeSet;

    fn drawn(kind: &Kind, seed: u64) -> Fault {
        let roster = Roster {
            nameservers: vec!["ns-0".into(), "ns-1".into()],
            brokers: vec!["broker-0".into(), "broker-1".into()],
            slaves: vec!["broker-0-slave-1".into()],
            clients: vec!["producer-0".into()],
        };
        (kind.draw)(&mut Draw::new(Stream::new(seed, kind.name), &roster))
    }

    #[test]
    fn every_kind_draws_itself_and_survives_text() {
        for kind in kinds() {
            for seed in 0..50 {
                let fault = drawn(kind, seed);
                assert_eq!(fault.kind().name, kind.name);
                let text = serde_json::to_string(&fault).unwrap();
                assert_eq!(serde_json::from_str::<Fault>(&text).unwrap(), fault, "{text}");
            }
        }
    }

    #[test]
    fn no_name_stands_twice() {
        assert_eq!(kinds().map(|kind| kind.name).collect::<BTreeSet<_>>().len(), kinds().count());
    }

    #[test]
    fn an_unknown_kind_is_refused() {
        assert!(serde_json::from_str::<Fault>(r#"{"meteor": {"machine": "broker-0"}}"#).is_err());
    }
}
