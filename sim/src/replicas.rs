//! Checks that slaves have the same log as their masters, by reading their simulated disks.

pub(crate) mod log_index;
pub(crate) mod quorum;

use std::future::poll_fn;
use std::path::Path;
use std::time::Duration;

use metaq::proto::PhysicalOffset;
use metaq::proto::body::{HaRuntimeInfo, from_slice};
use metaq::proto::ha::switch::{self, SlaveHandshake};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, request};
use metaq::store::parked;

use crate::checkers::Violation;
use crate::client::Remote;
use crate::cluster::{Cluster, Slave};
use crate::commit_log::{Segments, files_on};
use crate::disk::disk_of;
use crate::history::Message;
use crate::inspect::same_log;
use crate::payload::message_of;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, HA_PORT, STORE};
use crate::world::{NodeId, World};

/// How often the simulated operator checks the slaves.
const OPERATOR_ROUND: Duration = Duration::from_secs(10);

/// Waits up to `limit` until every slave's log equals its master's, byte for byte. Nothing may be sent meanwhile.
/// Callers allow 60 s after the faults, 3 minutes after corruption, and 30 s with automatic failover. Segments that
/// retention has deleted are not compared.
///
/// # Errors
/// Names the first slave whose log still differs.
/// INV-HA-1, INV-HA-5.
pub async fn logs_become_equal(cluster: &Cluster, limit: Duration) -> Result<(), Violation> {
    let world = &cluster.world;
    let deadline = world.now() + limit;
    for slave in &cluster.slaves {
        while let Err(finding) = compare(cluster, slave) {
            if world.now() > deadline {
                return Err(Violation::new("slaves get their master's log", finding));
            }
            world.sleep(Duration::from_millis(500)).await;
        }
    }
    world.note(NodeId::WORLD, What::LogsAreEqual, &[], "");
    Ok(())
}

/// Acts as an operator after the faults: wipes the store of a slave whose disk has ignored fsyncs, if the slave cannot
/// recover by itself. That is so if it refuses to follow its master, as it does when it has lost its list of master
/// epochs. It is also so if it lacks the master's oldest segment, which it mistakes for expired.
pub async fn wipe_corrupt_slaves(cluster: Cluster) {
    let world = &cluster.world;
    loop {
        world.sleep(OPERATOR_ROUND).await;
        for &Slave { node, broker, .. } in cluster.slaves.iter().filter(|slave| world.disk(slave.node).has_lied()) {
            let oldest = |node| files_on(&disk_of(world, node)).ok().and_then(|files| files.into_keys().next());
            if (oldest(node) > oldest(cluster.brokers[broker]) || refuses(&cluster, node).await) && world.is_alive(node)
            {
                world.kill(node);
                world.disk(node).wipe();
                world.boot(node);
            }
        }
    }
}

/// Whether a slave's HA status reports that it refuses to follow its master.
async fn refuses(cluster: &Cluster, node: NodeId) -> bool {
    let world = &cluster.world;
    let mut slave = Remote::new(world.env(cluster.admin), format!("{}:{BROKER_PORT}", world.ip(node)));
    let answer = slave.call(Command::request(request::GET_BROKER_HA_STATUS), Duration::from_secs(3)).await;
    let status = answer.ok().and_then(|answer| from_slice::<HaRuntimeInfo>(&answer.body).ok());
    status.is_some_and(|status| status.ha_client_runtime_info.refusal.is_some())
}

/// Compares the commit log files of a slave and its master, including unsynced data.
fn compare(cluster: &Cluster, slave: &Slave) -> Result<(), String> {
    let world = &cluster.world;
    let theirs = files(world, cluster.brokers[slave.broker])?;
    let own = files(world, slave.node)?;
    same_log(&theirs, &own, world.disk(slave.node).has_lied())
        .map_err(|place| format!("{} differs from its master at {place}", world.name(slave.node)))
}

pub(crate) fn files(world: &World, node: NodeId) -> Result<Segments, String> {
    files_on(&*world.env(node).disk).map_err(|error| format!("{} cannot be read: {error}", world.name(node)))
}

/// The messages that a machine has truncated from its log and kept in the quarantine folder `parked/`.
pub fn parked_on(world: &World, node: NodeId) -> Vec<Message> {
    let disk = disk_of(world, node);
    let mut messages = Vec::new();
    for path in parked::files(&disk, Path::new(STORE)).unwrap_or_default() {
        let bytes = parked::read(&disk, &path).unwrap_or_default();
        messages.extend(iterate(&bytes, BodyCrc::Verify).flatten().filter_map(|record| message_of(&record).ok()));
    }
    messages
}

/// Connects to a master's HA port again and again, without being a slave, and sends junk.
pub async fn send_junk(cluster: Cluster, broker: usize) {
    let world = &cluster.world;
    let mut random = world.random("junk");
    let address = format!("{}:{HA_PORT}", world.ip(cluster.brokers[broker]));
    let env = world.env(cluster.admin);
    loop {
        world.sleep(Duration::from_millis(random.between(10, 300))).await;
        let Ok(mut stream) = env.net.connect(&address).await else { continue };
        let junk = match random.below(4) {
            // Report an offset that no slave can have. Do so twice, since the first report does not count as an
            // acknowledgement.
            0 => [i64::MAX.to_be_bytes(); 2].concat(),
            1 => vec![0; 8],
            // Send the handshake of an unknown slave, and report an offset far beyond the master's log.
            2 => [
                &SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 99 }.encode()[..],
                &switch::report(PhysicalOffset(1 << 40)),
            ]
            .concat(),
            _ => (0..random.between(1, 64)).map(|_| random.below(256) as u8).collect(),
        };
        let mut written = 0;
        while written < junk.len() {
            match poll_fn(|cx| stream.poll_write(cx, &junk[written..])).await {
                Ok(more) if more > 0 => written += more,
                _ => break,
            }
        }
        world.sleep(Duration::from_millis(random.below(3_000))).await;
    }
}
