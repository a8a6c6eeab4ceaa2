//! A combined fault with three parts, which are chosen independently: how a process ends, what happens to its disk, and
//! when it restarts.

use std::path::Path;
use std::time::Duration;

use metaq::env::{Disk, OpenMode};
use metaq::proto::message::record::{BODY_CRC_AT, BodyCrc, iterate};
use metaq::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC, is_system_topic};
use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind, data};
use crate::disk::disk_of;
use crate::trace::What;
use crate::well_known::LOG;
use crate::world::{NodeId, World};
use crate::{marks, sometimes};

/// The system topics whose corrupt records a broker repairs. A fault corrupts the commit log's first record only if
/// that belongs to a user topic or to one of these. Most logs begin with a record of `rmq_sys_changes`.
const REPAIRED: [&str; 3] = [TIMER_TOPIC, SCHEDULE_TOPIC, "rmq_sys_changes"];

/// A process that has not ended so long after SIGTERM is killed, as by a service manager.
const STOP_GRACE: Duration = Duration::from_secs(3);

/// The end of a process together with a fault of its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum OutageFault {
    /// A process is down for a while.
    Outage {
        machine: String,
        /// How the process ends.
        end: End,
        /// The fault of the machine's disk while the process is down.
        disk: DiskFate,
        /// The time until the process is restarted.
        down_us: u64,
    },
}

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum End {
    /// SIGTERM.
    CleanStop,
    /// SIGKILL: its connections are closed, and the page cache stays.
    Kill,
    /// A kernel crash: connections go silent without being closed, and unsynced data may be lost.
    OsCrash,
    /// A power cut: as a kernel crash, and writes may also be torn.
    PowerCut,
}

/// The fault that a disk suffers while its process is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DiskFate {
    /// The disk has no fault.
    Kept,
    /// The machine loses its power.
    UnsyncedLost,
    /// A file of a consume queue or of the index is gone.
    DerivedLost,
    /// The newer half of the records in the last segment is gone, as from a disk that faked its fsyncs.
    LogTailLost,
    /// The oldest of several segments is gone.
    OldestSegmentLost,
    /// A bit of the log's first record flips.
    FirstRecordRots,
    /// The disk is replaced.
    Emptied,
}

/// The one kind `outage`. Its `harm` is a placeholder, since the effect depends on the outage's parts: see
/// [`Fault::harm`].
pub(super) const KINDS: &[Kind] = &[Kind { name: "outage", harm: Harm::Site, draw }];

fn draw(d: &mut Draw<'_>) -> Fault {
    let machine = d.server();
    let end = End::draw(d);
    let disk = *d.random.pick(&DiskFate::ALL);
    outage(machine, end, disk, d.us_up_to(5_000))
}

/// Builds an outage, and adjusts it so that it stays within the documented guarantees.
pub(crate) fn outage(machine: String, end: End, disk: DiskFate, down_us: u64) -> Fault {
    // Stop cleanly before corrupting a record, so that its queue entry is durable. A corrupt record that has lost its
    // queue entry may stay without one (docs/limits.md, "Lost copies"): recovery asks the other brokers for it only
    // once, and a later repair adds no entry if it was the last record of its queue, or belongs before the queue's
    // first file.
    let end = if disk == DiskFate::FirstRecordRots { End::CleanStop } else { end };
    Fault::Outage(OutageFault::Outage { machine, end, disk, down_us })
}

impl End {
    pub(crate) const ALL: [End; 4] = [End::CleanStop, End::Kill, End::OsCrash, End::PowerCut];

    fn draw(d: &mut Draw<'_>) -> End {
        *d.random.pick(&End::ALL)
    }
}

impl OutageFault {
    pub(super) fn lasts_us(&self) -> u64 {
        let OutageFault::Outage { end, down_us, .. } = self;
        down_us + if *end == End::CleanStop { STOP_GRACE.as_micros() as u64 } else { 0 }
    }

    pub(super) fn harm(&self) -> Harm {
        let OutageFault::Outage { end, disk, .. } = self;
        // The loss of fsynced data does no harm here, because it is injected only if the cluster has another copy.
        match matches!(end, End::OsCrash | End::PowerCut) || *disk == DiskFate::UnsyncedLost {
            true => Harm::Unsynced,
            false => Harm::Delay,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let &OutageFault::Outage { ref machine, end, disk, down_us } = self;
        let Some(node) = world.find(machine).filter(|node| world.is_alive(*node)) else { return false };
        let go_on = move |world: &World| {
            disk.apply(world, node);
            world.later(Duration::from_micros(down_us), move |world| world.boot(node));
        };
        match end {
            End::Kill => world.kill(node),
            End::OsCrash => world.os_crash(node),
            End::PowerCut => world.power_cut(node),
            End::CleanStop => {
                let there = world.clone();
                world.spawn_here(async move {
                    if stop(&there, node).await {
                        go_on(&there);
                    }
                });
            }
        }
        if end != End::CleanStop {
            go_on(world);
        }
        marks::mattered("outage");
        true
    }
}

/// SIGTERM, and SIGKILL if that takes too long. `false` if something else has ended the process meanwhile.
pub(crate) async fn stop(world: &World, node: NodeId) -> bool {
    let life = world.incarnation(node);
    let deadline = world.now() + STOP_GRACE;
    let is_same = || world.is_alive(node) && world.incarnation(node) == life;
    let is_asked = world.ask_to_stop(node);
    while is_asked && is_same() && !world.has_stopped(node) && world.now() + STOP_GRACE / 100 < deadline {
        world.sleep(STOP_GRACE / 300).await;
    }
    let is_ours = is_same();
    if is_ours {
        world.kill(node);
    }
    is_ours
}

impl DiskFate {
    pub(crate) const ALL: [DiskFate; 7] = [
        DiskFate::Kept,
        DiskFate::UnsyncedLost,
        DiskFate::DerivedLost,
        DiskFate::LogTailLost,
        DiskFate::OldestSegmentLost,
        DiskFate::FirstRecordRots,
        DiskFate::Emptied,
    ];

    /// Applies this fault to the disk of a machine whose process is down. Nothing happens if it would destroy the last
    /// copy of any data.
    fn apply(self, world: &World, node: NodeId) {
        match self {
            DiskFate::Kept => {}
            DiskFate::UnsyncedLost => world.power_cut(node),
            DiskFate::DerivedLost => {
                let number = world.random("derived file").draw();
                data::derived_file(world, node, number).iter().for_each(|path| drop(world.disk(node).lose_file(path)));
            }
            _ if world.roles().is_some_and(|roles| roles.may_lose_data(node, self)) => self.destroy_data(world, node),
            _ => {
                tracing::info!(target: "metaq", "outage: the disk is kept, since the cluster could not make up for it")
            }
        }
    }

    /// Whether this machine's log has the record that the disk fault would destroy, and the broker is expected to get
    /// it back.
    ///
    /// A new master reads the POP journal and the records of transactions without waiting for a repair, so a corrupt
    /// one counts as lost (docs/limits.md, "Lost copies"). A member whose remaining log shares no record with its
    /// master's cannot rejoin ("With automatic failover").
    pub(crate) fn is_repairable(self, world: &World, node: NodeId) -> bool {
        let disk = world.disk(node);
        let names = disk.peek_names(Path::new(LOG));
        let first_topic = |segment: usize| {
            let bytes = disk.peek_cached(&Path::new(LOG).join(names.get(segment)?), 0, usize::MAX)?;
            let topic = iterate(&bytes, BodyCrc::Trust).next()?.ok()?.topic().into_owned();
            Some(topic)
        };
        match self {
            DiskFate::FirstRecordRots => {
                first_topic(0).is_some_and(|it| !is_system_topic(&it) || REPAIRED.contains(&&*it))
            }
            DiskFate::OldestSegmentLost => first_topic(1).is_some(),
            _ => true,
        }
    }

    /// Whether the second commit log segment of `node` begins with the same bytes at `other`. If so, the two logs still
    /// have a record in common after `node` has lost its oldest segment.
    pub(crate) fn shares_second_segment(world: &World, node: NodeId, other: NodeId) -> bool {
        let Some(name) = world.disk(node).peek_names(Path::new(LOG)).get(1).cloned() else { return false };
        let head = |node| world.disk(node).peek_cached(&Path::new(LOG).join(&name), 0, 64);
        head(node) == head(other)
    }

    /// Whether this machine's log begins later than that of `other`.
    pub(crate) fn lacks_oldest_segment(world: &World, node: NodeId, other: NodeId) -> bool {
        let oldest = |node| world.disk(node).peek_names(Path::new(LOG)).into_iter().next();
        oldest(node) > oldest(other)
    }

    /// Destroys fsynced data as this variant describes, without checking that another copy exists.
    pub(crate) fn destroy_data(self, world: &World, node: NodeId) {
        let disk = world.disk(node);
        let segments = Vec::from_iter(disk.peek_names(Path::new(LOG)).iter().map(|name| Path::new(LOG).join(name)));
        match (self, segments.first()) {
            (DiskFate::FirstRecordRots, Some(path)) => drop(disk.flip_bit(path, BODY_CRC_AT as u64, 0)),
            (DiskFate::OldestSegmentLost, Some(path)) => drop(disk.lose_file(path)),
            (DiskFate::LogTailLost, _) => drop(segments.iter().rev().find_map(|path| lose_tail(world, node, path))),
            _ => disk.wipe(),
        }
        sometimes!("a member lost synced data");
    }
}

/// Overwrites the newer half of a segment's records with zeros. `None` if the segment has no record.
fn lose_tail(world: &World, node: NodeId, segment: &Path) -> Option<()> {
    let drive = world.disk(node);
    let bytes = drive.peek_cached(segment, 0, usize::MAX)?;
    let lengths = Vec::from_iter(iterate(&bytes, BodyCrc::Trust).map_while(Result::ok).map(|it| it.bytes().len()));
    lengths.first()?;
    let kept: usize = lengths[..lengths.len() / 2].iter().sum();
    world.note(node, What::DiskLostAFile, &[], &segment.display().to_string());
    drive.report_lost(segment);
    let file = disk_of(world, node).open(segment, OpenMode::Write).ok()?;
    let written = file.write_at(kept as u64, &vec![0; bytes.len() - kept]);
    drive.settle();
    written.ok()
}
