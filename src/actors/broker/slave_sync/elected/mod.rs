//! With automatic failover, a slave's side of [`table_copy`](crate::broker::table_copy). One task copies the elected
//! master's tables, saves them, and acknowledges that in its next long poll.
//!
//! An elected master has every acknowledged change, so its tables replace the slave's.

mod fetch;
mod settings;
pub(crate) mod stamps;
mod standby;

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Result;
use futures::future::{Either, select};

use self::fetch::{Fetch, Fetched, Refusal};
use super::history::MasterConnection;
use super::{MetadataSyncArguments, RELEASE_POLL_INTERVAL, users};
use crate::actors::failover::{Failover, Standing};
use crate::actors::ha::SettingsCopy;
use crate::actors::security::Upstream;
use crate::broker::Effect;
use crate::broker::log_progress::{HeldProgress, LogProgress};
use crate::broker::metadata_sync::{PROGRESS_EVERY_MS, rest_ms};
use crate::broker::table_copy::TableChangeRequest;
use crate::env::{Canary, Changes, Millis, pause_point, spawn};
use crate::ha::standby::held_offsets::FetchedOffsets;
use crate::proto::PhysicalOffset;
use crate::proto::body::DeletedTopics;
use crate::store::Trouble;

const CONNECT_LIMIT: Duration = Duration::from_secs(1);
const STANDBY_CONNECT_LIMIT: Duration = Duration::from_secs(5);
/// The pause after a refused long poll. It is short because a master refuses during its promotion, and its sends then
/// wait for this slave.
const RETRY_SOON: Duration = Duration::from_millis(25);
/// After this many consecutive refusals, the slave logs them and retries less often.
const QUIET_FAILURES: u32 = 40;
const RETRY_LATER: Duration = Duration::from_millis(100);
/// The pause after a failure that needs a new connection or whole tables. An election ends the pause early.
const RETRY_ANEW: Duration = Duration::from_millis(500);

pub(super) struct Mirror {
    parts: MetadataSyncArguments,
    failover: Failover,
    /// Whether the log was empty when the store was opened.
    began_empty: bool,
    /// A generation counter. The copying task stops when it changes.
    round: Changes,
    /// The delay and transaction progress copied from the master, held back until the log records behind it are
    /// replicated. Locked while fetched tables are applied.
    held: futures::lock::Mutex<HeldProgress>,
}

/// The elected master to copy from. `id` is this slave's member id, and `start` a random number that changes each time
/// the slave opens its store.
#[derive(Clone, PartialEq, Eq)]
struct Source {
    address: String,
    epoch: i32,
    id: u64,
    start: u64,
}

impl Source {
    fn of(standing: &Standing) -> Option<Source> {
        let address = standing.other_master()?.address.clone();
        Some(Source { address, epoch: standing.epoch(), id: standing.id?, start: standing.start })
    }
}

/// The state that a slave keeps between its long polls of one master.
struct Session {
    source: Source,
    round: u64,
    question: TableChangeRequest,
    master: MasterConnection,
    rests_until: Millis,
    /// The start of this slave's log when it last fetched the next offsets of the master's queues whose messages have
    /// all expired.
    numbered_at: Option<PhysicalOffset>,
}

impl Mirror {
    pub(super) fn new(parts: MetadataSyncArguments, failover: Failover) -> Arc<Mirror> {
        let began_empty = parts.log.store.end().0 == 0;
        Arc::new(Mirror {
            parts,
            failover,
            began_empty,
            round: Changes::default(),
            held: futures::lock::Mutex::default(),
        })
    }

    /// Starts the task that copies the tables from whichever master is elected, until [`Mirror::stop`].
    pub(super) fn start(self: &Arc<Self>) {
        let mirror = Arc::clone(self);
        let round = self.round.count();
        spawn(async move {
            while mirror.round.count() == round {
                match Source::of(&mirror.failover.standing()) {
                    Some(source) => mirror.copy_from(source, round).await,
                    None => mirror.left(None, round).await,
                }
            }
        });
    }

    /// Stops the copying task without waiting for it.
    pub(super) fn cancel(&self) {
        self.round.add();
    }

    /// Stops copying. When this returns, nothing more of a master's tables is applied. Never waits for another broker.
    pub(super) async fn stop(&self) {
        self.cancel();
        self.release_last(&mut *self.held.lock().await);
    }

    /// When copying from a master ends: applies the delay and transaction progress that was copied from it, as far as
    /// its log records are confirmed here. Drops the rest, since the next master's log may lack those records.
    fn release_last(&self, held: &mut HeldProgress) {
        self.release(held);
        // Delay progress may be applied before the fsync, since the `DelayActor` saves it only once the log is fsynced
        // that far.
        while let Some(progress) = held.release(self.parts.log.store.confirmed()) {
            self.take_progress(LogProgress { transactions: None, ..progress });
        }
        *held = HeldProgress::default();
        if let Some(copy) = &self.failover.standby {
            copy.offsets.lock().on_master_left();
            copy.freshness.lock().on_master_left();
        }
    }

    /// Completes when the copying task is stopped, or the elected master differs from `source`.
    async fn left(&self, source: Option<&Source>, round: u64) {
        let mut standing = self.failover.watch();
        let changed = standing.wait_for(|standing| (Source::of(standing).as_ref() != source).then_some(()));
        select(pin!(changed), pin!(self.round.since(round))).await;
    }

    /// Runs `work`. Returns `None` if copying is stopped or the master changes first.
    async fn unless_left<T>(&self, source: &Source, round: u64, work: impl Future<Output = T>) -> Option<T> {
        match select(pin!(self.left(Some(source), round)), pin!(work)).await {
            Either::Left(_) => None,
            Either::Right((done, _)) => Some(done),
        }
    }

    async fn copy_from(&self, source: Source, round: u64) {
        let node = &self.parts.node;
        let Source { address, epoch, id, start } = source.clone();
        tracing::info!(master = address, epoch, "copying topics, groups and offsets from the master");
        let connect_limit = if self.failover.standby.is_some() { STANDBY_CONNECT_LIMIT } else { CONNECT_LIMIT };
        let mut session = Session {
            source: source.clone(),
            round,
            question: TableChangeRequest { id, start, epoch, takes_starts: true, ..TableChangeRequest::default() },
            master: MasterConnection::new(&self.parts.replication.ha, &address, connect_limit),
            rests_until: node.now(),
            numbered_at: None,
        };
        // A standby holds offsets back until it has their log, and no commit waits for it.
        session.question.commits = self.failover.standby.is_none().then_some(0);
        let mut failures = 0;
        let mut trouble = Trouble::default();
        while let Some(fetched) = self.unless_left(&source, round, self.ask(&mut session)).await {
            if fetched.as_ref().err().is_none_or(|error| error.is::<Refusal>()) {
                *self.failover.master_responded.lock() = Some(node.now());
            }
            let (outcome, pause) = match fetched {
                Ok(fetched) => (self.take_and_save(&mut session, fetched).await, RETRY_ANEW),
                Err(error) if !error.downcast_ref::<Refusal>().is_some_and(Refusal::is_of_long_poll) => {
                    session.master.close();
                    (Err(error), RETRY_ANEW)
                }
                Err(error) if failures < QUIET_FAILURES => (Err(error), RETRY_SOON),
                Err(error) => (Err(error), RETRY_LATER),
            };
            failures = if outcome.is_ok() { 0 } else { failures.saturating_add(1) };
            let awaits_reopening = self.parts.replication.ha.settings_copy() == SettingsCopy::AwaitsReopening;
            if pause != RETRY_SOON && !awaits_reopening {
                trouble.note("copy topics, groups and offsets from the master", &outcome);
            }
            if let Some((copy, error)) = self.failover.standby.as_ref().zip(outcome.as_ref().err()) {
                copy.on_failure(format!("cannot copy topics, groups and offsets: {error:#}"), node.now());
            }
            if outcome.is_err() {
                *node.access.upstream() = Upstream::Unknown;
                self.unless_left(&source, round, node.env.clock.sleep(pause)).await;
            }
        }
        *node.access.upstream() = Upstream::Unknown;
        let mut held = self.held.lock().await;
        if self.round.count() == round {
            self.release_last(&mut held);
        }
    }

    async fn ask(&self, session: &mut Session) -> Result<Fetched> {
        let MetadataSyncArguments { node, log, tables, .. } = &self.parts;
        let (connection, _) = session.master.open().await?;
        let rests_until = session.rests_until;
        let own_min = log.store.min();
        session.question.rest_ms = rests_until.since(node.now());
        session.question.subscriptions =
            (!node.env.canary(Canary::SubscriptionsNotCopied)).then(|| tables.clients().consumers.kept.digest());
        let has_new_start = session.numbered_at != Some(own_min);
        let is_of_standby = session.question.is_of_standby();
        let fetch = Fetch { node, connection: &connection, rests_until, has_new_start, is_of_standby };
        let fetched = match select(pin!(fetch.run(&session.question)), pin!(self.release_when_safe())).await {
            Either::Left((fetched, _)) => fetched,
            Either::Right((_, fetch)) => fetch.await,
        };
        if fetched.as_ref().is_ok_and(|fetched| fetched.expired.is_some()) {
            session.numbered_at = Some(own_min);
        }
        fetched
    }

    async fn take_and_save(&self, session: &mut Session, fetched: Fetched) -> Result<()> {
        let MetadataSyncArguments { node, tables, .. } = &self.parts;
        pause_point!(node.env, TableCopy);
        let stamp = fetched.news.stamp;
        let marks = fetched.news.marks;
        let moment = fetched.news.moment;
        let commits = fetched.news.commits.as_ref().map(|commits| commits.count);
        // Clear `seen`, so that after a failure from here on every table is fetched and saved again.
        let is_whole = session.question.seen.take().is_none_or(|seen| seen.run != marks.run);
        if let Some(took_ms) = fetched.progress_ms {
            session.rests_until = node.now().plus(PROGRESS_EVERY_MS.max(rest_ms(took_ms) as i64));
        }
        let saved = {
            let mut held = self.held.lock().await;
            let is_current = Source::of(&self.failover.standing()).as_ref() == Some(&session.source);
            if self.round.count() != session.round || !is_current {
                return Ok(());
            }
            let mut effects = self.take_over(fetched, session.source.epoch, &mut held).await?;
            if is_whole {
                effects.extend([Effect::PersistTopics, Effect::PersistGroups, Effect::PersistModes]);
            }
            // The acknowledgement to the master must not wait for the NameServers.
            let registers = effects.extract_if(.., |effect| *effect == Effect::Register).collect();
            let saved = tables.apply(effects);
            tables.submit(registers);
            saved
        };
        let Some(saved) = self.unless_left(&session.source, session.round, saved).await else { return Ok(()) };
        saved?;
        session.question.stamp = stamp;
        session.question.seen = Some(marks);
        session.question.commits = commits.or(session.question.commits);
        if let Some((copy, (time, confirmed))) = self.failover.standby.as_ref().zip(moment) {
            copy.freshness.lock().on_tables_saved(time, confirmed);
        }
        if users::are_copied(node) {
            *node.access.upstream() = Upstream::Master(session.source.address.clone());
        }
        Ok(())
    }

    /// Applies the fetched tables, and returns the effects that save them.
    async fn take_over(&self, fetched: Fetched, epoch: i32, held: &mut HeldProgress) -> Result<Vec<Effect>> {
        let MetadataSyncArguments { node, log, tables, .. } = &self.parts;
        if let Some(copy) = &self.failover.standby {
            let news = &fetched.news;
            let master_end = news.moment.map_or(news.log_min, |(_, confirmed)| confirmed);
            copy.check_not_outrun(&log.store, news.log_min..master_end).map_err(anyhow::Error::msg)?;
            settings::check_segment_size(&log.store, &self.failover, news)?;
        }
        let Fetched {
            news,
            topics,
            groups,
            modes,
            locks,
            users,
            offsets,
            progress,
            deleted,
            expired,
            defers_offsets,
            log_end,
            ..
        } = fetched;
        let mut effects = Vec::new();
        // Keep the log that the master keeps: only the master knows which timed messages are pending, and which
        // retention applies.
        let pin = self
            .failover
            .standby
            .as_ref()
            .map_or(news.log_min, |copy| standby::pin(&log.store, &self.failover, copy, &news));
        log.store.pin(Some(PhysicalOffset(pin)));
        settings::follow(node, tables, &self.failover, &news).await?;
        let ha = &self.parts.replication.ha;
        if ha.settings_copy() != SettingsCopy::InEffect {
            if self.began_empty {
                settings::check_segment_size(&log.store, &self.failover, &news)?;
            }
            settings::finish_first_copy(node, ha)?;
        }
        settings::check_delay_levels(node, ha, &news, epoch)?;
        if let Some(users) = users {
            users::replace(node, users).await?;
        }
        let mut newly_deleted = BTreeSet::new();
        if let Some(deleted) = deleted {
            if self.failover.standby.is_some() {
                newly_deleted = standby::newly_deleted(&log.store, &deleted).await;
            }
            self.delete(deleted).await?;
            effects.push(Effect::PersistOffsets);
        }
        if offsets.is_some() {
            // The store lists the topics that were deleted and recreated, so that a promotion drops their old consumer
            // offsets. Clear that list: the fetched offsets already belong to the new topics.
            log.store.take_topics_begun_anew().await;
        }
        if let Some(expired) = expired {
            log.writer.number_on(expired);
        }
        let topics = topics.map(|whole| tables.topics().delta_to(whole)).or(news.topics);
        topics.into_iter().for_each(|delta| tables.topics().mirror(delta, &mut effects));
        let groups = groups.map(|whole| tables.groups().delta_to(whole)).or(news.groups);
        if let Some(delta) = groups {
            tables.groups().mirror(delta, news.starts, &mut effects);
        }
        if let Some(modes) = modes.filter(|_| !node.env.canary(Canary::ModesNotCopied)) {
            tables.modes().follow(modes, |_| false, &mut effects);
        }
        tables.clients().consumers.kept.mirror(news.subscriptions, node.now());
        if let Some(locks) = locks {
            tables.locks().mirror(locks, node.now(), &mut effects);
        }
        let time = news.moment.map(|(time, _)| time);
        if let Some(copy) = self.failover.standby.as_ref().filter(|_| offsets.is_none() && !defers_offsets) {
            copy.offsets.lock().on_unchanged(time);
        }
        // Whole offsets were fetched after these entries, so they are applied after them.
        match news.commits.filter(|_| !node.env.canary(Canary::CommitsNotCopied)).map(|commits| commits.entries) {
            Some(Some(entries)) => tables.offsets().mirror_awaited(entries, node.now(), &mut effects),
            Some(None) => effects.push(Effect::PersistOffsets),
            None => {}
        }
        if let Some(mut master) = offsets {
            if let Some(copy) = &self.failover.standby {
                let fetched = FetchedOffsets { offsets: master.offsets, time, log_end };
                master.offsets = standby::hold_offsets(&log.store, &tables.offsets(), copy, fetched, &newly_deleted);
            }
            let mut offsets = tables.offsets();
            offsets.mirror(&master.offsets, node.now(), &mut effects);
            offsets.follow_accounts(master.accounts, node.now());
        }
        if let Some(progress) = progress {
            held.hold(progress);
        }
        Ok(effects)
    }

    /// Drops the messages of the topics that the master has deleted. A newer topic of the same name keeps its messages.
    async fn delete(&self, deleted: DeletedTopics) -> Result<()> {
        let log = &self.parts.log;
        log.knows_deletions.store(true, Ordering::Release);
        log.store.expect_deletions_of(deleted.epoch).await?;
        let deletions = Vec::from_iter(deleted.deleted.iter().map(|(topic, at)| (topic.as_str(), PhysicalOffset(*at))));
        log.drop_queues_below(&deletions).await.map_err(anyhow::Error::msg)
    }

    /// Applies the copied delay and transaction progress as its log records arrive, and completes when none is left.
    async fn release_when_safe(&self) {
        while !self.release(&mut *self.held.lock().await) {
            self.parts.node.env.clock.sleep(RELEASE_POLL_INTERVAL).await;
        }
    }

    /// Applies the copied delay and transaction progress whose log records are confirmed and fsynced. Returns whether
    /// none is left.
    fn release(&self, held: &mut HeldProgress) -> bool {
        let store = &self.parts.log.store;
        while let Some(progress) = held.release(store.confirmed().min(store.flushed())) {
            self.take_progress(progress);
        }
        let has_all_offsets =
            self.failover.standby.as_ref().is_none_or(|copy| standby::release_offsets(&self.parts, copy));
        held.is_empty() && has_all_offsets
    }

    fn take_progress(&self, LogProgress { delays, transactions, .. }: LogProgress) {
        let MetadataSyncArguments { node, tables, delay, .. } = &self.parts;
        let mut effects = Vec::new();
        if let Some(transactions) = transactions {
            tables.offsets().follow_some(&transactions, node.now(), &mut effects);
        }
        if delays.is_some_and(|delays| tables.delays().follow(delays)) {
            delay.save();
        }
        tables.submit(effects);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actors::ha::StandbyCopy;
    use crate::proto::body::ConsumerOffsetSerializeWrapper as Offsets;
    use crate::server::members_for_tests::TestBroker;

    /// After a forced election, the next master has other records at those positions.
    #[tokio::test]
    async fn a_standby_that_leaves_its_master_drops_the_offsets_and_moments_whose_log_it_lacks() {
        let broker = TestBroker::alone().await;
        let backend = &broker.backend;
        let parts = MetadataSyncArguments {
            node: Arc::clone(&backend.node),
            log: Arc::clone(&backend.log),
            tables: Arc::clone(&backend.tables),
            replication: Arc::clone(&backend.replication),
            registrar: Default::default(),
            delay: Default::default(),
        };
        let copy = Arc::new(StandbyCopy::default());
        let mirror = Mirror::new(parts, broker.detached_failover(Some(Arc::clone(&copy))));
        let lacking = 1 << 20;
        for (log_end, offset) in [(0, 7), (lacking, 9)] {
            let offsets =
                Offsets { offset_table: [("T@g".to_owned(), [(0, offset)].into())].into(), ..Offsets::default() };
            copy.offsets.lock().hold(FetchedOffsets { offsets, time: None, log_end }, |_, _| 0);
        }
        copy.freshness.lock().on_tables_saved(Millis(5), lacking);

        mirror.stop().await;

        assert_eq!(backend.tables.offsets().committed_offset("g", "T", 0), Some(7));
        assert!(copy.offsets.lock().release(lacking).is_none());
        copy.freshness.lock().on_log(lacking);
        assert_eq!(copy.freshness.lock().whole_at(), None);
        broker.stop().await;
    }
}
