//! Checks that a message is on `inSyncReplicas` machines at the moment when a SYNC_MASTER acknowledges it or a consumer
//! reads it.
//!
//! The checker inspects the simulated disks when a client gets its response, so it detects a missing copy without
//! losing the master. Under SYNC_FLUSH, a copy must be fsynced.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::log_index::{LogIndex, Stored, segments};
use crate::checkers::Violation;
use crate::history::{Event, Message};
use crate::trace::What;
use crate::well_known::LOG;
use crate::world::{NodeId, World};

/// The name of the replica checker. Messages are exempt if they were sent before a promotion, a change of the quorum,
/// or a lost or swapped disk. Under ASYNC_FLUSH, so are those before a power cut or a failed fsync. A disk that has
/// ignored fsyncs or has corrupt data is taken to hold a copy.
/// INV-HA-2.
pub(crate) const ON_QUORUM: &str = "what a SYNC_MASTER confirms is on enough replicas";

/// Checks that the messages that a cluster acknowledges or delivers are on `inSyncReplicas` machines.
pub(crate) struct QuorumWatch {
    /// The machines of each replica group, beginning with its initial master.
    brokers: Vec<Vec<NodeId>>,
    is_sync_flush: bool,
    needed: usize,
    is_suspended: bool,
    /// When each message that is subject to the check was first sent.
    sent: BTreeMap<Message, Duration>,
    logs: BTreeMap<NodeId, LogIndex>,
}

impl QuorumWatch {
    pub(crate) fn new(brokers: Vec<Vec<NodeId>>, needed: usize, is_sync_flush: bool) -> QuorumWatch {
        QuorumWatch {
            brokers,
            is_sync_flush,
            needed,
            is_suspended: false,
            sent: Default::default(),
            logs: Default::default(),
        }
    }

    /// Checks each further event of the world's history.
    pub(crate) fn start(self, world: &World) -> Arc<Mutex<QuorumWatch>> {
        let shared = Arc::new(Mutex::new(self));
        let watch = shared.clone();
        let watched = world.clone();
        world.history().watch(move |event| {
            if let Err(violation) = watch.lock().see(&watched, event) {
                watched.violated(violation);
            }
        });
        shared
    }

    /// Requires `needed` replicas for messages that are sent from now on. Earlier messages are no longer checked.
    pub(crate) fn set_needed(&mut self, needed: usize) {
        self.needed = needed;
        self.sent.clear();
    }

    /// Suspends the check during a promotion. A promotion confirms the slave's whole log, so messages that were sent
    /// before it ended are not checked.
    pub(crate) fn set_promoting(&mut self, is_promoting: bool) {
        self.is_suspended = is_promoting;
        self.sent.clear();
    }

    fn see(&mut self, world: &World, event: &Event) -> Result<(), Violation> {
        if self.needed < 2 || self.is_suspended {
            return Ok(());
        }
        let (message, place, what) = match event {
            Event::Sending(message) => {
                self.sent.entry(*message).or_insert(world.now());
                return Ok(());
            }
            Event::Acknowledged(message, (queue, offset)) => (*message, Some((queue.id, *offset)), "acknowledged"),
            Event::Consumed(_, message, (queue, offset)) => (*message, Some((queue.id, *offset)), "consumed"),
            Event::Scheduled(message, _) | Event::TimedFor(message, _) | Event::Prepared(message) => {
                (*message, None, "acknowledged")
            }
            _ => return Ok(()),
        };
        let Some(sent) = self.sent.get(&message).copied() else { return Ok(()) };
        if self.best_copy(world, message, place).is_some_and(|(_, holders)| holders.len() >= self.needed) {
            return Ok(());
        }
        // A log may have been truncated since it was indexed.
        self.logs.clear();
        // A message that is on no disk has expired, or another checker reports it as lost.
        let Some((at, holders)) = self.best_copy(world, message, place) else { return Ok(()) };
        if holders.len() >= self.needed || self.may_have_lost_a_copy(world, sent) {
            return Ok(());
        }
        let names: Vec<String> = holders.into_iter().map(|node| world.name(node)).collect();
        let held = if self.is_sync_flush { "synced" } else { "stored" };
        let finding = format!(
            "message {message} was {what} while its record at physical offset {at} was {held} only on {names:?}; \
             inSyncReplicas is {}",
            self.needed
        );
        Err(Violation::new(ON_QUORUM, finding))
    }

    /// Finds the message's record at this queue position that most machines hold, and returns its physical offset and
    /// those machines.
    fn best_copy(&mut self, world: &World, message: Message, place: Option<(u32, u64)>) -> Option<(u64, Vec<NodeId>)> {
        let mut best: Option<(u64, Vec<NodeId>)> = None;
        for members in &self.brokers {
            for node in members {
                let log = self.logs.entry(*node).or_default().update(&world.disk(*node));
                for record in log.of(message).iter().filter(|record| place.is_none_or(|place| place == record.place)) {
                    let holds = |node: &NodeId| holds(world, *node, record, self.is_sync_flush);
                    let holders: Vec<NodeId> = members.iter().copied().filter(holds).collect();
                    if holders.len() >= self.needed {
                        return Some((record.at, holders));
                    }
                    if best.as_ref().is_none_or(|(_, most)| most.len() < holders.len()) {
                        best = Some((record.at, holders));
                    }
                }
            }
        }
        best
    }

    /// Whether a fault has destroyed data at or after `since`: a disk, a segment, or under ASYNC_FLUSH a page cache.
    fn may_have_lost_a_copy(&self, world: &World, since: Duration) -> bool {
        let destroys = |what: What, words: &str| match what {
            What::DiskLostAFile => words.starts_with(LOG),
            What::PowerCut | What::OsCrash | What::DiskSyncFailed => !self.is_sync_flush,
            what => matches!(what, What::DiskReplaced | What::DisksSwapped),
        };
        let is_hit = |node: &NodeId| {
            !world
                .noted(*node, |noted| (noted.at >= since && destroys(noted.what, &noted.words)).then_some(()))
                .is_empty()
        };
        self.brokers.iter().flatten().any(is_hit)
    }
}

/// Whether a machine holds a copy of a record. This is also true if retention has deleted the record there, or if the
/// disk corrupts data or ignores fsyncs.
fn holds(world: &World, node: NodeId, record: &Stored, is_sync_flush: bool) -> bool {
    let disk = world.disk(node);
    let has = if is_sync_flush { record.is_durable_on(&disk) } else { record.is_cached_on(&disk) };
    has || disk.has_lied() || disk.is_corrupt() || segments(&disk).first().is_some_and(|oldest| *oldest > record.at)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use metaq::env::OpenMode;
    use metaq::proto::message::record::MAGIC_V1;

    use super::*;
    use crate::history::Queue;
    use crate::testing::simulate;

    const MESSAGE: Message = 7;

    #[derive(Clone, Copy)]
    enum Has {
        Nothing,
        Cached,
        Synced,
    }
    use Has::{Cached, Nothing, Synced};

    /// Encodes the first record of queue 0. All its other fixed fields are 0.
    fn record() -> Vec<u8> {
        let rest = [&MAGIC_V1.to_be_bytes()[..], &[0; 76], &8u32.to_be_bytes(), &MESSAGE.to_be_bytes(), b"\x01t\0\0"];
        let rest = rest.concat();
        [&(rest.len() as u32 + 4).to_be_bytes()[..], &rest].concat()
    }

    /// Whether the checker accepts a SEND_OK while three machines hold the record as `machines` says. Before the
    /// SEND_OK, `meanwhile` is applied to the last machine.
    fn accepts(machines: [Has; 3], needed: usize, is_sync_flush: bool, meanwhile: fn(&World, NodeId)) -> bool {
        simulate(1, |world| async move {
            let nodes = ["a", "b", "c"].map(|name| world.add_node(name));
            let mut watch = QuorumWatch::new(vec![nodes.to_vec()], needed, is_sync_flush);
            watch.see(&world, &Event::Sending(MESSAGE)).unwrap();
            for (node, has) in nodes.into_iter().zip(machines).filter(|(_, has)| !matches!(has, Nothing)) {
                let disk = world.env(node).disk;
                disk.create_dir_all(Path::new(LOG)).unwrap();
                let segment = disk.open(&Path::new(LOG).join("0".repeat(20)), OpenMode::CreateNew).unwrap();
                segment.write_at(0, &record()).unwrap();
                if matches!(has, Synced) {
                    world.disk(node).settle();
                }
            }
            meanwhile(&world, nodes[2]);
            watch.see(&world, &Event::Acknowledged(MESSAGE, (Queue::new("broker", "t", 0), 0))).is_ok()
        })
    }

    #[test]
    fn too_few_replicas_are_rejected() {
        assert!(!accepts([Synced, Nothing, Nothing], 2, true, |_, _| {}));
        assert!(!accepts([Synced, Cached, Cached], 2, true, |_, _| {}), "SYNC_FLUSH needs an fsync");
        assert!(!accepts([Synced, Synced, Nothing], 3, true, |_, _| {}));
        assert!(!accepts([Cached, Nothing, Nothing], 2, false, World::kill), "a kill destroys nothing");
        assert!(!accepts([Synced, Nothing, Nothing], 2, true, World::power_cut), "nor does this under SYNC_FLUSH");
    }

    #[test]
    fn enough_replicas_and_destroyed_ones_are_accepted() {
        assert!(accepts([Synced, Nothing, Synced], 2, true, |_, _| {}));
        assert!(accepts([Cached, Cached, Cached], 3, false, |_, _| {}));
        assert!(accepts([Cached, Nothing, Nothing], 1, true, |_, _| {}), "an ASYNC_MASTER promises no replica");
        assert!(accepts([Cached, Nothing, Nothing], 2, false, World::power_cut));
        assert!(accepts([Synced, Nothing, Synced], 2, true, |world, node| world.disk(node).wipe()));
    }
}
