//! Picks a master's next job. One runs at a time, so the catalog that it was planned from is the one that it changes.

use std::future::Future;
use std::sync::Arc;

use futures::future::{AbortHandle, Abortable, OptionFuture};
use ractor::ActorRef;

use super::jobs::Job;
use super::TierParts;
use crate::actors::state::tier::{Concern, Tier, TierMessage};
use crate::broker::metadata_sync::Marks;
use crate::broker::tier::{self as rules, Expiry, LogFacts, Turns, Work};
use crate::env::{spawn, Canary, Millis};
use crate::proto::body::config_files::ConfigFile;
use crate::proto::tier::{Change, Dropped};
use crate::store::tier::{Backup, TierError};

/// What a job has changed in the bucket, and how it has ended.
type Outcome = (Vec<Change>, Result<(), TierError>);

pub(super) struct Worker {
    parts: TierParts,
    pub tier: Arc<Tier>,
    actor: ActorRef<TierMessage>,
    turns: Turns,
    running: Option<AbortHandle>,
    /// A job has succeeded since this broker became the master, so the bucket is the catalog's.
    knows_bucket: bool,
    /// A backup that waits until the log is safe and packed up to its end.
    staged: Option<Backup>,
    /// What the backup that is staged or being written holds, and what the last one of this run does.
    making: Option<Moment>,
    made: Option<Moment>,
    /// When a backup last held everything, by the wall clock; `None` until this master has looked.
    complete_at: Option<Millis>,
}

#[derive(Clone, Copy)]
struct Moment {
    now: Millis,
    wall: Millis,
    start: u64,
    end: u64,
    marks: Marks,
    flushes: u64,
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.give_up();
    }
}

impl Worker {
    pub(super) fn new(parts: &TierParts, tier: Arc<Tier>, actor: ActorRef<TierMessage>) -> Worker {
        Worker {
            parts: parts.clone(),
            tier,
            actor,
            turns: Turns::default(),
            running: Default::default(),
            knows_bucket: false,
            staged: Default::default(),
            making: Default::default(),
            made: Default::default(),
            complete_at: Default::default(),
        }
    }

    pub(super) fn give_up(&mut self) {
        self.running.take().inspect(|job| job.abort());
        self.staged = None;
        self.making = None;
        self.knows_bucket = false;
    }

    /// Whether a backup waits for the log.
    pub(super) fn is_waiting(&self) -> bool {
        self.staged.is_some() && self.running.is_none()
    }

    pub(super) fn on_ended(&mut self, work: Work, result: &Result<(), TierError>) {
        self.running = None;
        self.knows_bucket |= result.is_ok();
        self.turns.on_ended(work, result.is_err(), self.parts.node.now());
        self.tier.note(Concern::Job(work), result.as_ref().err());
        if let Some(made) = self.making.take_if(|_| work == Work::Backup).filter(|_| result.is_ok()) {
            self.tier.report().flushes_done = made.flushes;
            self.made = Some(made);
            self.complete_at = Some(made.wall);
        }
    }

    /// Starts the job whose turn it is. Or it returns a change that needs no bucket, and is to be called again after that.
    pub(super) async fn next(&mut self, id: u64, log: &LogFacts) -> Option<Change> {
        if self.running.is_some() {
            return None;
        }
        let TierParts { node, log: local, .. } = self.parts.clone();
        let tier = &local.store.tier;
        let wall = node.wall();
        let settings = node.settings();
        let backups = tier.catalog(|it| rules::outdated_backups(it, settings.extra.tiered_backup_hours, wall))?;
        if !backups.is_empty() {
            return Some(Change::Drop(Dropped { backups, ..Dropped::default() }));
        }
        let cut = tier.catalog(|catalog| rules::range_to_cut(catalog, log, wall))?;
        let job = Job { parts: self.parts.clone(), tier: Arc::clone(&self.tier), objects: self.tier.objects.of(id) };
        for work in self.turns.ready(node.now()) {
            // Before each Add, since `deletedTopics` forgets a topic once the segment of its deletion is gone.
            if work == Work::Expire || work == Work::Pack && cut.is_some() {
                let deletions = local.store.deletions().await;
                let deletions = deletions.iter().map(|(topic, at)| (topic, at.0));
                let deleted = tier.catalog(|catalog| rules::deleted_queues(catalog, deletions))?;
                if !deleted.is_empty() {
                    return Some(Change::Drop(Dropped { deleted, ..Dropped::default() }));
                }
            }
            match work {
                Work::Pack => {
                    let Some(cut) = cut.clone() else { continue };
                    self.start(work, &job, |job| async move { outcome(job.pack(cut).await) });
                }
                Work::Backup => {
                    self.stage(log).await;
                    let is_ready =
                        |it: &mut Backup| log.safe >= it.end && cut.as_ref().is_none_or(|cut| cut.start >= it.end);
                    let Some(mut backup) = self.staged.take_if(is_ready) else { continue };
                    if node.env.canary(Canary::BackupOffsetsLate) {
                        self.take_progress(&mut backup);
                    }
                    self.start(work, &job, |job| async move {
                        let mut changes = Vec::new();
                        let result = job.back_up(backup, &mut changes).await;
                        (changes, result)
                    });
                }
                Work::Expire => {
                    let is_overdue = self.turns.has_failed_long(work);
                    let left_to = self.making.map_or(log.min, |backup| backup.start.min(log.min));
                    match tier
                        .catalog(|catalog| Expiry::plan(catalog, left_to, wall, |topic| job.retention_ms(topic)))?
                    {
                        Some(expiry) => {
                            self.start(work, &job, |job| async move { outcome(job.expire(expiry, is_overdue).await) })
                        }
                        None => {
                            self.turns.rest(work, node.now().plus(settings.config.clean_resource_interval as i64));
                            self.tier.note(Concern::Job(work), None::<&str>);
                            continue;
                        }
                    }
                }
                Work::Delete => {
                    let names = tier.catalog(|catalog| match node.env.canary(Canary::ObjectsDeletedEarly) {
                        true if !catalog.trash.is_empty() => catalog.trash.iter().map(|it| it.object.name).collect(),
                        _ => rules::deletable(catalog, log.safe, wall),
                    })?;
                    if names.is_empty() {
                        continue;
                    }
                    self.start(work, &job, |job| async move { outcome(job.delete(names).await) });
                }
            }
            break;
        }
        None
    }

    fn start<F: Future<Output = Outcome> + Send + 'static>(
        &mut self,
        work: Work,
        job: &Job,
        run: impl FnOnce(Job) -> F,
    ) {
        let first = (!self.knows_bucket).then(|| job.clone());
        let run = Box::pin(run(job.clone()));
        let job = async move {
            match OptionFuture::from(first.as_ref().map(Job::recognize_bucket)).await {
                Some(Err(error)) => (Vec::new(), Err(error)),
                _ => run.await,
            }
        };
        let (abort, registration) = AbortHandle::new_pair();
        let actor = self.actor.clone();
        self.running = Some(abort);
        spawn(async move {
            if let Ok((changes, result)) = Abortable::new(Box::pin(job), registration).await {
                let _ = actor.cast(TierMessage::Ended { work, changes, result });
            }
        });
    }

    fn is_backed_up(&self, log: &LogFacts) -> bool {
        self.made.is_some_and(|made| log.payload_end <= made.end && made.marks == self.parts.tables.marks())
    }

    /// INV-TIER-5: offsets and progress come before the log's end, and topics and groups after it.
    async fn stage(&mut self, log: &LogFacts) {
        let TierParts { node, log: local, tables, replication } = &self.parts;
        let flushes = self.tier.report().flushes_asked;
        let interval = node.settings().extra.tiered_backup_interval;
        let is_due =
            |made: Moment| flushes > made.flushes || node.now().since(made.now) >= interval && !self.is_backed_up(log);
        if self.making.is_some() || !self.made.is_none_or(is_due) {
            return;
        }
        let start = local.store.tier.catalog(|catalog| rules::backup_start(catalog, log)).unwrap_or(log.min);
        let marks = tables.marks();
        let wall = node.wall();
        let mut backup = Backup { time: wall, segment_size: log.segment_size, start, ..Backup::default() };
        self.take_progress(&mut backup);
        backup.end = local.store.end().0;
        let topics = tables.topics().snapshot();
        let groups = tables.groups().snapshot();
        let modes = tables.modes().snapshot();
        backup.tables.extend([file(&topics), file(&groups), file(&modes)]);
        backup.epochs = replication.ha.epochs().encode();
        backup.add_queues(&local.store).await;
        self.making = Some(Moment { now: node.now(), wall, start, end: backup.end, marks, flushes });
        self.staged = Some(backup);
    }

    fn take_progress(&self, backup: &mut Backup) {
        let TierParts { node, tables, .. } = &self.parts;
        let offsets = tables.offsets().snapshot(node.wall());
        let delays = tables.delays().snapshot(node.wall());
        backup.tables.extend([file(&offsets), file(&delays)]);
    }

    /// Updates the status. Only a master that `writes` has a backup's age.
    pub(super) fn report(&mut self, log: &LogFacts, writes: bool) {
        let wall = self.parts.node.wall();
        let tier = &self.parts.log.store.tier;
        let newest = tier.catalog(|catalog| catalog.backups.last().copied()).flatten();
        self.complete_at = match self.complete_at {
            _ if !writes => None,
            _ if self.is_backed_up(log) => Some(wall),
            // An idle master's backup was complete until it left.
            None => Some(newest.filter(|backup| backup.end < log.payload_end).map_or(wall, |backup| backup.time)),
            known => known,
        };
        let mut status = self.tier.report();
        status.newest_backup = newest.map(|it| it.time);
        status.backup_age_ms = self.complete_at.map(|at| wall.since(at));
        status.is_read_only = self.parts.node.settings().extra.tiered_store_read_only;
        tier.catalog(|catalog| {
            status.id = Some(format!("{:016x}", catalog.id));
            status.bytes = catalog.bytes;
            status.ranges = catalog.ranges.len() as u64;
            status.backups = catalog.backups.len() as u64;
            status.lag_bytes = log.payload_end.saturating_sub(catalog.to);
            status.is_read_only |= catalog.is_read_only;
        });
    }
}

fn file<T: ConfigFile>(table: &T) -> (String, Vec<u8>) {
    (T::NAME.to_owned(), table.print())
}

fn outcome(result: Result<Change, TierError>) -> Outcome {
    match result {
        Ok(change) => (vec![change], Ok(())),
        Err(error) => (Vec::new(), Err(error)),
    }
}
