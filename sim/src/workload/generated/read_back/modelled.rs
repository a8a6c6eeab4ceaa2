//! Decides when a workload takes snapshots of the servers' state, and compares them with its model.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::Future;
use std::ops::Range;
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};
use metaq::actors::failover::Phase as MemberPhase;

use super::super::IN_TIME;
use super::super::model::{Call, Fact, Model, Reading, Server};
use super::read_back;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::manual::RECOVERY;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::NAMESERVER_PORT;
use crate::world::Verdict;

/// The interval for detecting a new master. It is short, so that the master is read before clients overwrite what it
/// may have lost.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// A workload that records its requests in a [`Model`], against which the servers' state can be checked.
pub(crate) trait Modelled: Sized {
    fn stage(&self) -> &Stage;

    /// The indexes of the brokers whose state the model tracks.
    fn modelled_brokers(&self) -> Range<usize>;

    /// An imaginary read at a broker's master at this moment, for querying the model without sending a request.
    fn look_at(&self, broker: usize) -> Call;

    fn with_model<T>(&self, rule: impl FnOnce(&mut Model) -> T) -> T;

    /// Runs `work`, and meanwhile checks the state of each new master and each restarted NameServer against the model.
    async fn watch<T>(&self, work: impl Future<Output = T>) -> T {
        match select(pin!(work), pin!(read_new_processes(self))).await {
            Either::Left((result, _)) => result,
            Either::Right((never, _)) => match never {},
        }
    }

    /// Checks the state of all servers against the model. The cluster must have recovered from its faults.
    async fn read_all_back(&self) -> Verdict {
        for index in 0..servers(self).len() {
            insist(self, || servers(self)[index]).await?;
        }
        Ok(())
    }

    /// Checks the state of one broker's master against the model, and returns the read and the snapshot.
    async fn read_master_back(&self, broker: usize) -> Result<(Call, Reading), Violation> {
        insist(self, || Server::Master(broker, self.stage().present_master(broker))).await
    }
}

/// A number that identifies a broker's current master process. It changes with each restart and election. `None` if no
/// master is running.
pub(crate) fn master_process(stage: &Stage, broker: usize) -> Option<u64> {
    let node = stage.present_master(broker);
    let is_master = stage.plan.failover.is_none() || stage.status(node)?.standing.phase == MemberPhase::Master;
    let epoch = stage.group(broker).map_or(0, |group| group.epoch as u64);
    let process = (epoch << 40) + (u64::from(node.0) << 20) + stage.world.incarnation(node);
    (is_master && stage.world.is_alive(node)).then_some(process)
}

/// The servers whose state is checked: all masters, and each NameServer at which the workload wrote a key-value entry,
/// unless a fault that never heals affects it.
fn servers(workload: &impl Modelled) -> Vec<Server> {
    let stage = workload.stage();
    let masters = workload.modelled_brokers().map(|broker| Server::Master(broker, stage.present_master(broker)));
    let has_entry = |node| workload.with_model(|model| model.writers(&Fact::Entry(node)).next().is_some());
    let nameservers = stage.controllers.iter().copied().filter(|node| stage.is_spared(*node) && has_entry(*node));
    masters.chain(nameservers.map(Server::NameServer)).collect()
}

/// A number that identifies a server's current process. `None` while the server is not serving.
fn process(stage: &Stage, server: Server) -> Option<u64> {
    match server {
        Server::Master(broker, node) => master_process(stage, broker)
            .filter(|_| node == stage.present_master(broker) && stage.world.is_serving(node)),
        Server::NameServer(node) => stage.world.is_alive(node).then(|| stage.world.incarnation(node)),
        Server::Restored(_) => None,
    }
}

async fn read_new_processes(workload: &impl Modelled) -> Infallible {
    let stage = workload.stage();
    let mut known = BTreeMap::from_iter(servers(workload).into_iter().map(|it| (it, process(stage, it))));
    loop {
        stage.world.sleep(POLL_INTERVAL).await;
        for server in servers(workload) {
            let present = process(stage, server);
            if present.is_none() || known.get(&server) == Some(&present) {
                continue;
            }
            let Ok((call, reading)) = read(workload, server).await else {
                stage.world.sleep(RETRY_PAUSE).await;
                continue;
            };
            stage.report_violation(judge(workload, &call, &reading));
            sometimes!(server.broker().is_some(), "a new master was read back");
            known.insert(server, present);
        }
    }
}

async fn insist(workload: &impl Modelled, server: impl Fn() -> Server) -> Result<(Call, Reading), Violation> {
    let world = &workload.stage().world;
    let deadline = world.now() + RECOVERY;
    loop {
        match read(workload, server()).await {
            Ok((call, reading)) => return judge(workload, &call, &reading).map(|()| (call, reading)),
            Err(why) if world.now() > deadline => {
                return Err(Violation::new(IN_TIME, format!("{:?} cannot be read back: {why}", server())));
            }
            Err(_) => world.sleep(RETRY_PAUSE).await,
        }
    }
}

/// Takes a snapshot of a server's state. Also returns one [`Call`] for the model, which spans all requests of the
/// snapshot. Fails if the server restarted or changed its role meanwhile.
async fn read(workload: &impl Modelled, server: Server) -> Result<(Call, Reading), String> {
    let stage = workload.stage();
    let address = match server {
        Server::Master(_, node) => stage.address(node),
        Server::NameServer(node) => format!("{}:{NAMESERVER_PORT}", stage.world.ip(node)),
        Server::Restored(_) => unreachable!("a restored broker is no part of the stage"),
    };
    let look = || Call { master: process(stage, server), ..workload.look_at(server.broker().unwrap_or(0)) };
    let first = look();
    let reading = read_back(&mut Remote::new(stage.world.env(stage.clients.admin), address), server).await?;
    let last = look();
    if first.master.is_none() || first.master != last.master {
        return Err("its process or its role has changed".to_owned());
    }
    let calm_since = first.calm_since.filter(|_| first.calm_since == last.calm_since);
    Ok((Call { requested_at: first.requested_at, calm_since, ..last }, reading))
}

fn judge(workload: &impl Modelled, call: &Call, reading: &Reading) -> Verdict {
    if let Server::Master(_, node) | Server::NameServer(node) = reading.server {
        tracing::info!(target: "metaq", "read back {} rows of {}", reading.rows.len(), workload.stage().world.name(node));
    }
    let data_loss_node = workload.stage().watch().data_loss_node;
    let has_lost_files =
        matches!(reading.server, Server::Master(_, node) | Server::NameServer(node) if data_loss_node == Some(node));
    workload.with_model(|model| model.saw_all(call, reading, has_lost_files))
}
