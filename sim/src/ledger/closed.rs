//! Checks that a broker has no unsynced files and no replication sessions at the moment when it marks its store as
//! cleanly closed.

use super::{Process, VOUCHED};
use crate::checkers::Violation;
use crate::trace::DriveFault;
use crate::well_known::HA_PORT;
use crate::world::{NodeId, Verdict, World};

/// The checker that a master has no replication session with a slave left when it has closed its store. With automatic
/// failover, the same process reopens the store and may truncate the log, so an old session could send its slave
/// diverged data. A session that is waiting ends only when its wait does, so these are exempt: a session that may be in
/// its handshake, one that has ever waited for its slave to read, and all sessions of a machine whose page cache was
/// evicted.
const NO_SESSIONS: &str = "a closed store has no replication session";

/// An upper bound on the bytes that a master sends a slave before replication begins: the TLS handshake and the
/// authentication challenge.
const HANDSHAKE_BYTES: u64 = 4_096;
/// The files of a store that need no fsync before it is closed, because the next start ignores their content.
const DISPOSABLE: [&str; 2] = ["lock", "unfinished"];

impl Process {
    /// Checks that every file that the broker process wrote was fsynced after its last write. Commit log segments are
    /// left out, since another check covers each of their records. Exempt: a process that got a disk error.
    pub(super) fn has_synced_its_files(&self, world: &World, node: NodeId) -> Verdict {
        let drive = world.disk(node);
        let now = world.now();
        let mut kept = self.unsynced_files.iter().filter(|path| !DISPOSABLE.iter().any(|name| path.ends_with(name)));
        match kept.find(|path| drive.is_dirty(path)) {
            Some(path) if !self.was_hindered(world, node, now..=now) => {
                let finding = format!("the store is marked as closed, but {} is not synced", path.display());
                Err(Violation::new(VOUCHED, finding))
            }
            _ => Ok(()),
        }
    }
}

pub(super) fn serves_no_slave(world: &World, node: NodeId) -> Verdict {
    let sessions = world.network().unhindered_connections(node, HA_PORT, HANDSHAKE_BYTES);
    let evictions = || world.noted(node, |noted| noted.is_drive_fault(DriveFault::ColdPageCache).then_some(()));
    if sessions == 0 || !evictions().is_empty() {
        return Ok(());
    }
    Err(Violation::new(NO_SESSIONS, format!("the store is marked as closed, but {sessions} slaves are still served")))
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::net::SocketAddr;
    use std::path::Path;
    use std::time::Duration;

    use futures::FutureExt;
    use metaq::config::broker::BrokerConfig;
    use metaq::env::OpenMode;

    use super::*;
    use crate::ledger::watch;
    use crate::testing::simulate;
    use crate::trace::What;

    /// Whether the checker accepts a process that has taken these `steps` with the file `name`: it writes, syncs,
    /// begins an fsync, closes, removes, or meets a disk error.
    fn is_synced_after(name: &str, steps: &str) -> bool {
        simulate(0, |world| async move {
            let node = world.add_node("broker");
            let disk = watch(&world, node, &BrokerConfig::default()).disk;
            let path = Path::new("/").join(name);
            disk.create_dir_all(path.parent().unwrap()).unwrap();
            let mut file = disk.open(&path, OpenMode::CreateNew).ok();
            for step in steps.split(' ') {
                match step {
                    "write" => file.as_ref().unwrap().write_at(0, b"x").unwrap(),
                    "sync" => file.as_ref().unwrap().sync().await.unwrap(),
                    "begin" => drop(file.as_ref().unwrap().sync()),
                    "close" => file = None,
                    "remove" => disk.remove_file(&path).unwrap(),
                    "error" => world.note(node, What::DiskError, &[], ""),
                    _ => unreachable!("{step} is no step"),
                }
            }
            let process = world.disk(node).ledger().processes[0].clone();
            process.has_synced_its_files(&world, node).is_ok()
        })
    }

    #[test]
    fn a_closed_store_has_no_unsynced_file() {
        for (name, steps, is_accepted) in [
            ("timer/0", "write", false),
            ("timer/0", "write sync write", false),
            ("lite/table", "write close", false),
            ("index/1", "begin write", false),
            ("config/topics.json.changes", "write", false),
            ("timer/0", "write sync", true),
            ("timer/0", "write close", true),
            ("config/topics.json.tmp", "write begin", true),
            ("index/1", "write remove", true),
            ("lite/table.tmp", "write error", true),
            ("parked/unfinished", "write", true),
        ] {
            assert_eq!(is_synced_after(name, steps), is_accepted, "{name}: {steps}");
        }
    }

    /// Whether the checker accepts a server that has tried to write `bytes` to a peer that reads nothing. The server
    /// `then` keeps the connection, closes it, or has its page cache evicted.
    fn has_no_session_after(port: u16, bytes: usize, then: &str) -> bool {
        simulate(0, |world| async move {
            let [master, slave] = ["master", "slave"].map(|name| world.add_node(name));
            world.network().exempt_from_frame_rules(port);
            let address = SocketAddr::new(world.ip(master).into(), port);
            let mut listener = world.env(master).net.listen(address).await.unwrap();
            let _peer = world.env(slave).net.connect(&address.to_string()).await.unwrap();
            let (mut session, _) = listener.accept().await.unwrap();
            for piece in vec![0; bytes].chunks(1_024) {
                poll_fn(|cx| session.poll_write(cx, piece)).now_or_never();
            }
            match then {
                "close" => drop(session),
                "evict" => world.disk(master).evict(Duration::from_millis(1), Duration::from_secs(1)),
                _ => {}
            }
            serves_no_slave(&world, master).is_ok()
        })
    }

    #[test]
    fn a_closed_store_has_no_replication_session() {
        for (port, bytes, then, is_accepted) in [
            (HA_PORT, 8_192, "keep", false),
            (HA_PORT, 8_192, "close", true),
            (HA_PORT, 8_192, "evict", true),
            (HA_PORT, 2_048, "keep", true),
            (HA_PORT, 128 << 10, "keep", true),
            (HA_PORT - 1, 8_192, "keep", true),
        ] {
            assert_eq!(has_no_session_after(port, bytes, then), is_accepted, "port {port}, {bytes} bytes, {then}");
        }
    }
}
