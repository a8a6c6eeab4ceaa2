//! Restores backups from copies of the bucket, and starts a broker on each. Checks that a backup has all its objects
//! (INV-TIER-4), and restores the log up to its end with no consumer offset beyond it (INV-TIER-5).

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;
use madsim::task::JoinHandle;
use metaq::config::broker::{BrokerRole, BrokerSettings};
use metaq::env::Env;
use metaq::proto::remoting::{Command, own_request};
use metaq::server::BrokerHandle;
use metaq::server::restore::Backups;
use metaq::server::restore::FoundBackup;
use serde_json::Value;

use super::caller::{BUCKET_TIMEOUT, Caller};
use super::{DORMANT, GROUP, RESTORED, TOPICS, YEARLY};
use crate::bucket::{Content, Seen, SimBucket};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::cluster::STOP_LIMIT;
use crate::stage::Stage;
use crate::well_known::{BROKER_PORT, STORE};
use crate::workload::generated::model::archive::as_restored;
use crate::workload::generated::model::{Call, Reading, Server};
use crate::workload::generated::read_back::{Modelled, Recorder, read_back};
use crate::world::{Life, NodeId, Verdict};
use crate::{security, sometimes};

/// The name of the checker that no object is deleted while a backup needs it (INV-TIER-4). It checks the newest backup,
/// and the oldest one that a broker deletes later. Other backups may be leftovers that no broker tracks.
pub(crate) const COMPLETE: &str = "a kept backup has all its objects";

/// Restores and checks backups from several snapshots of the bucket: some taken right after an object was deleted, and
/// one after a final flush.
pub(super) async fn judge(master: &mut Caller, recorder: &Recorder) -> Verdict {
    let stage = recorder.stage();
    let (read, before) = recorder.read_master_back(0).await?;
    flush(stage, master).await?;
    let last = recorder.look_at(0);
    let flushed =
        Call { responded_at: last.responded_at, master: read.master.filter(|_| read.master == last.master), ..read };
    let seen = stage.world.bucket().seen();
    let mut machines = 0;
    for (content, is_last) in seen.samples.iter().map(|it| (it, false)).chain([(&seen.content, true)]) {
        let env = env_with(stage, stage.clients.admin, &stage.world.bucket().copy(content.clone()));
        let settings = settings(stage);
        let backups = Backups::find(&env, &settings).await.map_err(failed(COMPLETE))?;
        // A snapshot may have been taken at a deletion by the second broker, before the first broker had any backup.
        if backups.all.is_empty() && !is_last {
            continue;
        }
        let newest = newest(stage, &backups)?;
        let oldest = backups.all.iter().find(|it| is_deleted_later(&seen, content, it) && it.name() != newest.name());
        for backup in oldest.into_iter().chain([newest]) {
            machines += 1;
            let node = stage.world.add_node(&format!("restored-{machines}"));
            let is_flushed = is_last && backup.name() == newest.name();
            // After a permitted data loss the log has forked. Beyond the fork, an earlier backup may hold the records
            // that were lost.
            let fork = stage.losses().fork(0).unwrap_or(u64::MAX);
            let end = if is_flushed { u64::MAX } else { backup.end.min(fork) };
            let verdict = restore(recorder, node, (content, backup), end).await.and_then(|reading| match is_flushed {
                true => recorder.with_model(|model| model.saw_flushed_backup(&flushed, &before, &reading)),
                false => Ok(()),
            });
            verdict.map_err(|it| Violation::new(it.checker, format!("backup {}: {}", backup.name(), it.finding)))?;
            sometimes!(backup.start > 0, "a restored broker read its backlog from the bucket");
        }
    }
    Ok(())
}

/// Chooses the newest backup. After a permitted data loss the bucket may hold two diverging logs, and an operator has
/// to choose; this takes the last one listed.
fn newest<'a>(stage: &Stage, backups: &'a Backups) -> Result<&'a FoundBackup, Violation> {
    let chosen = backups.all.last().filter(|_| stage.losses().fork(0).is_some());
    backups.choose(None, None).or_else(|error| chosen.ok_or(error)).map_err(failed(COMPLETE))
}

fn is_deleted_later(seen: &Seen, content: &Content, backup: &FoundBackup) -> bool {
    let name = backup.name().replace('/', "/backup/");
    seen.deleted.iter().any(|(deleted, at)| deleted.ends_with(&name) && *at > content.at)
}

/// Orders the master to flush its log to the bucket, and waits until that is done. Returns the object storage status.
pub(super) async fn flush(stage: &Stage, master: &mut Caller) -> Result<Value, Violation> {
    let world = &stage.world;
    let deadline = stage.world.now() + BUCKET_TIMEOUT;
    let mut asked = Value::Null;
    let mut status = Value::Null;
    while world.now() < deadline {
        let is_asked = !asked.is_null() && asked["run"] == status["run"];
        if is_asked && status["flushesDone"].as_u64() >= asked["flushesAsked"].as_u64() {
            return Ok(status);
        }
        let request = match is_asked {
            true => Command::request(own_request::GET_TIER_STATUS),
            false => Command::request(own_request::ORDER_TIER).with_body(r#"{"order":"flush"}"#),
        };
        if let Some(answer) = master.get(request).await {
            status = serde_json::from_slice(&answer.body).expect("a status is JSON");
            asked = if is_asked { asked } else { status.clone() };
        }
        world.sleep(Duration::from_millis(250)).await;
    }
    Err(Violation::new(RESTORED, format!("a flush does not end: {status}")))
}

fn env_with(stage: &Stage, node: NodeId, bucket: &Arc<SimBucket>) -> Env {
    stage.world.env(node).with_bucket(bucket.client_for(node, Life::default(), stage.world.disk(node)))
}

/// The settings for a restored broker: the first broker's, but as a master without slaves that registers at no
/// NameServer.
fn settings(stage: &Stage) -> BrokerSettings {
    let mut settings = stage.clients.settings_of(0);
    settings.config.namesrv_addr = String::new();
    settings.config.broker_role = BrokerRole::AsyncMaster;
    settings
}

/// Restores a backup on `node`, and checks that it has every message acknowledged below the log position `end`.
async fn restore(
    recorder: &Recorder,
    node: NodeId,
    (content, backup): (&Content, &FoundBackup),
    end: u64,
) -> Result<Reading, Violation> {
    let stage = recorder.stage();
    let restored = Restored::start(stage, node, (&stage.world.bucket().copy(content.clone()), backup)).await?;
    let reading = restored.read_back(stage).await?;
    let look = recorder.look_at(0);
    recorder.with_model(|model| model.saw_backup(&look, &reading, &TOPICS, end))?;
    let mut caller = Caller::of(stage, node);
    for queue in YEARLY.into_iter().chain([DORMANT[0]]) {
        let call = recorder.begin(0);
        let records = caller.read_all(recorder, queue).await.map_err(|finding| Violation::new(COMPLETE, finding))?;
        let call = recorder.end(0, call, true);
        recorder.with_model(|model| {
            model.saw_queue(&look, queue, &records, end).map_err(as_restored)?;
            model.saw_records(&call, queue, &records)
        })?;
        let committed = restored.committed;
        if queue == YEARLY[0] && committed > records.len() as u64 {
            return Err(Violation::new(RESTORED, format!("the group is at {committed} of {}", records.len())));
        }
    }
    restored.stop().await.map(|()| reading)
}

/// Restores the first broker's newest backup on a new machine.
pub(crate) async fn start_newest(stage: &Stage) -> Result<Restored, Violation> {
    let bucket = stage.world.bucket();
    start_newest_in(stage, "restored", &bucket.copy(bucket.seen().content)).await
}

pub(super) async fn start_newest_in(
    stage: &Stage,
    machine: &str,
    bucket: &Arc<SimBucket>,
) -> Result<Restored, Violation> {
    let env = env_with(stage, stage.clients.admin, bucket);
    let settings = settings(stage);
    let backups = Backups::find(&env, &settings).await.map_err(failed(COMPLETE))?;
    let newest = newest(stage, &backups)?;
    Restored::start(stage, stage.world.add_node(machine), (bucket, newest)).await
}

/// A broker that runs on a restored store.
pub(crate) struct Restored {
    pub node: NodeId,
    /// The offset of [`GROUP`] in the backup.
    committed: u64,
    stop: oneshot::Sender<()>,
    process: JoinHandle<anyhow::Result<()>>,
}

impl Restored {
    async fn start(
        stage: &Stage,
        node: NodeId,
        (bucket, backup): (&Arc<SimBucket>, &FoundBackup),
    ) -> Result<Restored, Violation> {
        Restored::prepare(stage, node);
        let backups =
            Backups::find(&env_with(stage, node, bucket), &settings(stage)).await.map_err(failed(COMPLETE))?;
        backups.restore(backup, false, &mut |_| {}).await.map_err(failed(COMPLETE))?;
        Restored::run(stage, node, bucket).await
    }

    /// Gives a new machine a steady disk and the cluster's time.
    pub(super) fn prepare(stage: &Stage, node: NodeId) {
        let world = &stage.world;
        world.disk(node).make_steady();
        world.shift_clock(node, world.oscillator(stage.clients.admin).now().0 - world.oscillator(node).now().0);
    }

    /// Starts a broker on the store that `node` has.
    pub(super) async fn run(stage: &Stage, node: NodeId, bucket: &Arc<SimBucket>) -> Result<Restored, Violation> {
        let world = &stage.world;
        let env = env_with(stage, node, bucket);
        let mut settings = settings(stage);
        // Read the offset before the broker starts, since it would correct an offset beyond the end of the queue.
        let offsets = world.disk(node).peek_cached(&Path::new(STORE).join("config/consumerOffset.json"), 0, usize::MAX);
        let committed = committed(&offsets.unwrap_or_default());

        security::apply(world, node, &mut settings).map_err(failed(RESTORED))?;
        let (started, serves) = oneshot::channel();
        let (stop, asked_to_stop) = oneshot::channel::<()>();
        let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
        let process = world.spawn(node, async move {
            let running = BrokerHandle::start(&env, settings, address, None).await?;
            let _ = (started.send(()), asked_to_stop.await);
            running.stop(STOP_LIMIT).await
        });
        let restored = Restored { node, committed, stop, process };
        match serves.await {
            Ok(()) => Ok(restored),
            Err(_) => restored.stop().await.and(Err(Violation::new(RESTORED, "the restored broker does not start"))),
        }
    }

    pub(crate) async fn read_back(&self, stage: &Stage) -> Result<Reading, Violation> {
        let mut remote = Remote::new(stage.world.env(stage.clients.admin), stage.address(self.node));
        let reading = read_back(&mut remote, Server::Restored(0)).await;
        reading.map_err(|why| Violation::new(RESTORED, format!("the restored broker cannot be read back: {why}")))
    }

    pub(crate) async fn stop(self) -> Verdict {
        drop(self.stop);
        self.process.await.expect("no fault reaches this machine").map_err(failed(RESTORED))
    }
}

/// Parses the committed offset of [`GROUP`] in its one queue from the content of `consumerOffset.json`.
fn committed(file: &[u8]) -> u64 {
    let file = serde_json::from_slice::<Value>(file).expect("a store has this file");
    let (topic, id) = YEARLY[0];
    file["offsetTable"][format!("{}@{GROUP}", topic.name)][id.to_string()].as_u64().unwrap_or(0)
}

fn failed(checker: &'static str) -> impl Fn(anyhow::Error) -> Violation {
    move |error| Violation::new(checker, format!("{error:#}"))
}
