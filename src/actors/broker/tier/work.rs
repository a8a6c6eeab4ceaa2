//! Picks a master's next object storage job. Only one runs at a time, so no other job changes the catalog under it.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;

use futures::future::{AbortHandle, Abortable, OptionFuture};
use ractor::ActorRef;

use super::TierParts;
use super::jobs::Job;
use crate::actors::state::tier::{Concern, Tier, TierMessage};
use crate::broker::metadata_sync::Marks;
use crate::broker::tier::{self as rules, Expiry, LogFacts, Turns, Work};
use crate::env::{Canary, Millis, offload, spawn};
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::config_files::ConfigFile;
use crate::proto::message::names::{group_of_dlq_topic, marks_topic};
use crate::proto::tier::{Change, Dropped, Shortening};
use crate::store::holds::Unread;
use crate::store::retention::{Hold, Waiter};
use crate::store::tier::{Backup, Origin, TierError, checksum_before};

const UNKNOWN_OWNER: &str = "nothing is deleted in the bucket while its retention policy cannot be read";
const SHORTENINGS_MAX: usize = 100;
const NOTICES_MAX: usize = 5;
const KEY_TRIED_EVERY_MS: u64 = 600_000;
const KEY_RETRY_MS: u64 = 10_000;

/// The catalog changes that a job has produced, and its result.
type Outcome = (Vec<Change>, Result<(), TierError>);

pub(super) struct Worker {
    parts: TierParts,
    pub tier: Arc<Tier>,
    actor: ActorRef<TierMessage>,
    turns: Turns,
    running: Option<AbortHandle>,
    /// Whether a job has succeeded since this broker became the master, which proves that the bucket matches the
    /// catalog.
    knows_bucket: bool,
    /// A prepared backup that waits until the log up to its end is confirmed, fsynced and uploaded.
    staged: Option<Backup>,
    /// The broker state captured by the backup in progress (`making`), and by the last finished one (`made`).
    making: Option<Moment>,
    made: Option<Moment>,
    /// The last wall-clock time at which nothing had changed since the newest backup. The backup's reported age counts
    /// from then. `None` until this master first updates its status.
    complete_at: Option<Millis>,
    /// The default retention and the topic table's change counter when the retention policy was last checked against
    /// them.
    consulted: Option<(u32, u64)>,
    /// The end of the log at the first status update since the broker started, not counting the catalog's own records.
    first_end: Option<u64>,
    /// When this broker, as a slave, last tested its access key for the bucket.
    key_tried_at: Option<Millis>,
}

#[derive(Clone, Copy)]
struct Moment {
    now: Millis,
    wall: Millis,
    start: u64,
    end: u64,
    marks: Marks,
    /// A checksum of the replica group's settings.
    settings: u32,
    flushes: u64,
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.give_up();
    }
}

impl Worker {
    pub(super) fn new(parts: &TierParts, tier: Arc<Tier>, actor: ActorRef<TierMessage>) -> Worker {
        tier.governance().started_with_hours = parts.node.settings().config.tiered_store_file_reserved_time;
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
            consulted: None,
            first_end: None,
            key_tried_at: None,
        }
    }

    pub(super) fn give_up(&mut self) {
        self.running.take().inspect(|job| job.abort());
        self.staged = None;
        self.making = None;
        self.knows_bucket = false;
        let mut governance = self.tier.governance();
        governance.known = None;
        // Take the current retention setting as the baseline. A change made while this broker is a slave must not count
        // as a request to shorten the bucket's retention once it becomes the master.
        governance.started_with_hours = self.parts.node.settings().config.tiered_store_file_reserved_time;
        governance.is_default_requested = false;
        governance.at_once.clear();
        governance.rival = None;
        governance.damaged.clear();
        drop(governance);
        self.tier.forget_failed_jobs();
        [Concern::Owner, Concern::History, Concern::RetentionPolicy, Concern::Check]
            .into_iter()
            .for_each(|it| self.tier.note(it, None::<&str>));
    }

    /// At a slave: tests the access key periodically by listing the retention policies, so that a stale key shows
    /// before an election.
    pub(super) fn try_key(&mut self) {
        let now = self.parts.node.now();
        let pause_ms = if self.tier.fails(Concern::Key) { KEY_RETRY_MS } else { KEY_TRIED_EVERY_MS };
        let is_due = self.key_tried_at.is_none_or(|at| now.since(at) >= pause_ms);
        let Some(id) = self.parts.log.store.tier.catalog(|catalog| catalog.id).filter(|_| is_due) else { return };
        self.key_tried_at = Some(now);
        let tier = Arc::clone(&self.tier);
        let role = self.parts.node.role.clone();
        spawn(async move {
            let failure = tier.objects.of(id).list_policies().await.err().filter(|_| !role.takes_writes());
            tier.note(
                Concern::Key,
                failure.map(|error| format!("this slave could not use the bucket if it became the master: {error}")),
            );
        });
    }

    /// Whether the bucket's retention policy may differ from what the settings and the topic table require.
    fn must_consult(&mut self, wall: Millis) -> bool {
        let TierParts { node, tables, .. } = &self.parts;
        let present = Some((node.settings().config.tiered_store_file_reserved_time, tables.topics().changes()));
        let has_changed = std::mem::replace(&mut self.consulted, present) != present;
        let is_due = self.tier.report().shortenings.iter().any(|it| it.due.is_some_and(|due| due <= wall));
        let has_failed =
            [Concern::RetentionPolicy, Concern::Job(Work::Consult)].into_iter().any(|it| self.tier.fails(it));
        let governance = self.tier.governance();
        has_changed || is_due || has_failed || governance.known.is_none() || !governance.at_once.is_empty()
    }

    /// Whether a prepared backup waits for the log to be confirmed and uploaded.
    pub(super) fn is_waiting(&self) -> bool {
        self.staged.is_some() && self.running.is_none()
    }

    pub(super) fn on_ended(&mut self, work: Work, result: &Result<(), TierError>) {
        self.running = None;
        self.knows_bucket |= result.is_ok();
        self.turns.on_ended(work, result.is_err(), self.parts.node.now());
        self.tier.note(Concern::Job(work), result.as_ref().err());
        if let Some(made) = self.making.take_if(|_| work == Work::Backup).filter(|_| result.is_ok()) {
            // `tier flush` prints the first status that shows its flush as done. That can be before the catalog has
            // recorded the backup, so the backup's time is published together with the count.
            let mut status = self.tier.report();
            status.flushes_done = made.flushes;
            status.newest_backup = Some(made.wall);
            status.backup_age_ms = Some(self.parts.node.wall().since(made.wall));
            self.made = Some(made);
            self.complete_at = Some(made.wall);
        }
    }

    /// Starts the next job, if none is running. May instead return a catalog change that needs no bucket access: the
    /// caller writes it and calls again.
    pub(super) async fn next(&mut self, id: u64, log: &LogFacts) -> Option<Change> {
        if self.running.is_some() {
            return None;
        }
        let TierParts { node, log: local, .. } = self.parts.clone();
        self.tier.note(Concern::Key, None::<&str>);
        let tier = &local.store.tier;
        let wall = node.env.expiry_time();
        let settings = node.settings();
        let backups = tier.catalog(|it| rules::outdated_backups(it, settings.config.tiered_backup_hours, wall))?;
        if !backups.is_empty() {
            return Some(Change::Drop(Dropped { backups, ..Dropped::default() }));
        }
        let cut = tier.catalog(|catalog| rules::range_to_cut(catalog, log, node.wall()))?;
        let job = Job { parts: self.parts.clone(), tier: Arc::clone(&self.tier), objects: self.tier.objects.of(id) };
        for work in self.turns.ready(node.now()) {
            // Drop the queues of deleted topics from the catalog before each upload. The store forgets a topic's
            // deletion once retention has removed the segment in which it happened.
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
                Work::Consult if self.must_consult(wall) => self.start(work, &job, |job| async move {
                    let has_failed = job.tier.fails(Concern::RetentionPolicy);
                    (Vec::new(), if has_failed { Err(TierError::Other(UNKNOWN_OWNER.to_owned())) } else { Ok(()) })
                }),
                Work::Consult => continue,
                Work::Expire => {
                    let Some(policy) = self.tier.governance().known.as_ref().map(|it| Arc::clone(&it.in_force)) else {
                        continue;
                    };
                    let usual_ms = |topic: &str| policy.retention_ms(topic, &|topic| Some(job.retention_ms(topic)));
                    let unread = self.unread_in_bucket().await;
                    self.name_abandoned(&unread, wall, usual_ms);
                    let held = held_topics(&unread);
                    let retention_ms = |topic: &str| if held.contains(topic) { i64::MAX } else { usual_ms(topic) };
                    let is_overdue = self.turns.has_failed_long(work);
                    let left_to = self.making.map_or(log.min, |backup| backup.start.min(log.min));
                    match tier.catalog(|catalog| Expiry::plan(catalog, left_to, wall, retention_ms))? {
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
                    if names.is_empty() || self.tier.governance().known.is_none() {
                        continue;
                    }
                    self.start(work, &job, |job| async move { outcome(job.delete(names).await) });
                }
            }
            break;
        }
        None
    }

    /// The queues in which a group has yet to finish messages that only the bucket has.
    async fn unread_in_bucket(&mut self) -> Vec<Unread> {
        let TierParts { node, log, tables, .. } = self.parts.clone();
        if !node.settings().config.keep_unread_messages || node.env.canary(Canary::UnreadDeleted) {
            return Vec::new();
        }
        let unread = offload(&*node.env.disk, async move { tables.unread_in_bucket(&log.store) }).await;
        crate::sometimes!(!unread.is_empty(), "a group that is behind held its topic in the bucket");
        unread
    }

    /// Has health name the abandoned groups for which the bucket keeps expired messages.
    fn name_abandoned(&self, unread: &[Unread], wall: Millis, retention_ms: impl Fn(&str) -> i64) {
        let store = &self.parts.log.store;
        let overdue = unread.iter().filter_map(|Unread { queue, waiter, .. }| {
            let Waiter::Abandoned(group) = waiter else { return None };
            let oldest = store.time_in_bucket(queue, store.oldest(queue).0)?;
            (oldest <= wall.plus(-retention_ms(queue.topic()))).then_some((group, queue.topic()))
        });
        let named = BTreeSet::from_iter(overdue).into_iter().take(NOTICES_MAX);
        store.holds.set_bucket_warnings(named.map(|(group, topic)| Hold::bucket_warning(group, topic)).collect());
    }

    fn start<F: Future<Output = Outcome> + Send + 'static>(
        &mut self,
        work: Work,
        job: &Job,
        run: impl FnOnce(Job) -> F,
    ) {
        let first = (!self.knows_bucket).then(|| job.clone());
        let run = Box::pin(run(job.clone()));
        let job = job.clone();
        let job = async move {
            let may_run = async {
                OptionFuture::from(first.as_ref().map(Job::recognize_bucket)).await.transpose()?;
                let is_owner = job.consult(work).await?;
                let deletes = matches!(work, Work::Expire | Work::Delete);
                (is_owner || !deletes).then_some(()).ok_or_else(|| TierError::Other(UNKNOWN_OWNER.to_owned()))
            };
            match may_run.await {
                Ok(()) => run.await,
                Err(error) => (Vec::new(), Err(error)),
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
        let tables = (self.parts.tables.marks(), self.settings_checksum());
        self.made.is_some_and(|made| log.payload_end <= made.end && (made.marks, made.settings) == tables)
    }

    fn settings_checksum(&self) -> u32 {
        self.parts.node.member().map_or(0, |member| crc32fast::hash(&member.group_settings.file().1))
    }

    /// Prepares a backup, if one is due. Consumer offsets and delay progress are read before the log's end is, so that
    /// none of them is ahead of the backup's log (INV-TIER-5). Topics and groups are read after it.
    async fn stage(&mut self, log: &LogFacts) {
        let TierParts { node, log: local, tables, replication } = &self.parts;
        let flushes = self.tier.report().flushes_asked;
        let interval = node.settings().config.tiered_backup_interval;
        let is_due =
            |made: Moment| flushes > made.flushes || node.now().since(made.now) >= interval && !self.is_backed_up(log);
        if self.making.is_some() || !self.made.is_none_or(is_due) {
            return;
        }
        crate::sometimes!(
            self.made.is_some_and(|made| flushes <= made.flushes && log.payload_end <= made.end),
            "a change of tables or offsets alone caused a backup"
        );
        let start = local.store.tier.catalog(|catalog| rules::backup_start(catalog, log)).unwrap_or(log.min);
        let marks = tables.marks();
        let wall = node.wall();
        let mut backup = Backup { time: wall, segment_size: log.segment_size, start, ..Backup::default() };
        self.take_progress(&mut backup);
        backup.end = local.store.end().0;
        let topics = tables.topics().rows();
        let groups = tables.groups().snapshot();
        let modes = tables.modes().snapshot();
        backup.tables.extend([file(&topics.into_table()), file(&groups), file(&modes)]);
        let settings = self.settings_checksum();
        backup.tables.extend(node.member().map(|member| member.group_settings.file()));
        let origin = Origin {
            address: node.route_address(),
            has_access_control: node.settings().access.is_on(),
            lacks_objects: false,
            group: node.member().and_then(|member| member.group()).map(|group| group.id),
            owner: local.store.tier.catalog(|catalog| catalog.paused_until).unwrap_or_default(),
            log_checksum: checksum_before(&local.store, backup.end).ok(),
        };
        backup.tables.insert(Origin::FILE.to_owned(), origin.encode());
        backup.epochs = replication.ha.epochs().encode();
        backup.add_queues(&local.store).await;
        self.making = Some(Moment { now: node.now(), wall, start, end: backup.end, marks, settings, flushes });
        self.staged = Some(backup);
    }

    fn take_progress(&self, backup: &mut Backup) {
        let TierParts { node, tables, .. } = &self.parts;
        let offsets = StoredOffsets { is_copy: true, ..tables.offsets_file() };
        let delays = tables.delays().snapshot(node.wall());
        backup.tables.extend([file(&offsets), file(&delays)]);
    }

    fn notices(&self, has_grown: bool) -> (Vec<Shortening>, Vec<String>) {
        let default_ms = i64::from(self.parts.node.settings().config.tiered_store_file_reserved_time) * rules::HOUR_MS;
        let governance = self.tier.governance();
        let all = governance.known.iter().flat_map(|known| known.in_force.shortenings(default_ms));
        let shortenings: Vec<_> = all.take(SHORTENINGS_MAX).collect();
        let wall = self.parts.node.wall();
        let notice = |Shortening { topic, hours, new_hours, due }: &Shortening| {
            let what =
                topic.as_ref().map_or("the default retention".to_owned(), |topic| format!("the retention of {topic}"));
            match due.map(|due| due.since(wall).div_ceil(rules::HOUR_MS as u64)) {
                Some(left) => format!(
                    "{what} goes from {hours} to {new_hours} hours within {left} hours, unless it is raised again"
                ),
                None => format!(
                    "{what} is {hours} hours, and tieredStoreFileReservedTime is {new_hours} here; raise the setting, or run `metaq tier shorten`"
                ),
            }
        };
        let notices = shortenings.iter().take(NOTICES_MAX).map(notice).chain(governance.predecessor.clone());
        let notices = notices.chain(self.why_no_backup().filter(|_| has_grown).map(str::to_owned)).collect();
        (shortenings, notices)
    }

    /// The warning for a broker that accepts sends but makes no backups, because it only reads its bucket.
    fn why_no_backup(&self) -> Option<&'static str> {
        let node = &self.parts.node;
        if node.settings().config.tiered_store_read_only && node.role.takes_writes() {
            return Some(
                "this broker takes sends, and makes no backup; if it owns the bucket, restart it without tieredStoreReadOnly",
            );
        }
        let is_copy = self.parts.log.store.tier.catalog(|catalog| catalog.is_read_only) == Some(true);
        is_copy.then_some("this restored copy takes sends, and makes no backup; if the old brokers are gone for good, run `metaq tier take-over`")
    }

    /// Updates the status of object storage. The age of the last backup is reported only if `writes`, at a master that
    /// may write to the bucket. `is_corrupt_copy` marks a restored store whose catalog is corrupt, which is still
    /// reported as read-only.
    pub(super) fn report(&mut self, log: &LogFacts, writes: bool, is_corrupt_copy: bool) {
        let wall = self.parts.node.wall();
        let tier = &self.parts.log.store.tier;
        let newest = tier.catalog(|catalog| catalog.backups.last().copied()).flatten();
        self.complete_at = match self.complete_at {
            _ if !writes => None,
            _ if self.is_backed_up(log) => Some(wall),
            // This is the master's first status update. If the newest backup reaches the log's end, it counts as
            // current however old it is, since the previous master was idle.
            None => Some(newest.filter(|backup| backup.end < log.payload_end).map_or(wall, |backup| backup.time)),
            known => known,
        };
        let has_grown = log.payload_end > *self.first_end.get_or_insert(log.payload_end);
        let (shortenings, notices) = self.notices(has_grown);
        let mut status = self.tier.report();
        status.shortenings = shortenings;
        status.notices = notices;
        status.default_hours = Some(self.parts.node.settings().config.tiered_store_file_reserved_time.into());
        status.newest_backup = newest.map(|it| it.time);
        status.backup_age_ms = self.complete_at.map(|at| wall.since(at));
        status.is_read_only = is_corrupt_copy || self.parts.node.settings().config.tiered_store_read_only;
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

/// The topics of which nothing expires in the bucket. Dead letters would be open again without their marks.
fn held_topics(unread: &[Unread]) -> BTreeSet<Arc<str>> {
    let topics = unread.iter().map(|it| Arc::clone(it.queue.topic()));
    let marks = topics.clone().filter_map(|topic| Some(marks_topic(group_of_dlq_topic(&topic)?).into()));
    topics.chain(marks).collect()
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
