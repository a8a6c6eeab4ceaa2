//! The `MetadataFlusher` carries out the side effects ([`Effect`]s) that the broker's logic requests: it saves config
//! files, notifies group members of changes, closes connections, and runs the periodic scans.
//!
//! Large tables of topics and groups are saved through a journal, and so are the commits of consumer offsets that wait
//! for a response. All else is saved whole. Effects that arrive during a save share the next one: the actor sends itself
//! a `Commit`, which the FIFO mailbox puts after all that are queued.

mod confirm;
mod day_count;
mod deletions;
mod next_start;
mod reconfigure;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use self::day_count::DayCount;
use super::registration::RegistrarHandle;
use crate::actors::log_maintenance::MaintenanceHandle;
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::{
    Done, FlusherMessage, Log, Node, NotApplied, Peers, Replication, Saved, SharedOffsets, Tables,
};
use crate::broker::Effect;
use crate::broker::admin::last_hour::LastHour;
use crate::broker::admin::statistics::{local_day, midnight};
use crate::broker::clients::{Notices, TELL_EVERY_MS};
use crate::env::{Canary, ConnectionId, LogLimit, Pass, offload_if_many, send_every, spawn};

/// How often clients whose heartbeats have expired are looked for.
const SCAN_EVERY: Duration = Duration::from_secs(10);
/// The shortest time between two warnings of the same kind about the same subject.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// How long the response to a topic change waits for the registration with the NameServers.
const REGISTER_WAIT: Duration = Duration::from_secs(1);
/// How often statistics are sampled.
const SAMPLE_EVERY: Duration = Duration::from_secs(1);

/// Applies effects in the order in which they were submitted.
pub(crate) struct MetadataFlusher;

pub(crate) struct FlusherArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub peers: Peers,
    pub replication: Arc<Replication>,
    pub maintenance: MaintenanceHandle,
    /// `topics.json` and its journal of changes.
    pub topics: Saved,
    /// `subscriptionGroup.json` and its journal of changes.
    pub groups: Saved,
    /// `consumerOffset.json` and its journal of commits.
    pub offsets: Saved,
    /// `queueLocks.json`
    pub locks: Saved,
    /// `messageRequestMode.json`
    pub modes: Saved,
    /// The file in which settings changed at run time are saved.
    pub settings: SettingsFile,
    pub registrar: RegistrarHandle,
}

pub struct State {
    arguments: FlusherArguments,
    /// The effects to apply at the next `Commit` message, which is already queued.
    gathered: Vec<Submission>,
    /// Whether the last save of the topics, or of the groups, failed and must be retried.
    topics_unsaved: bool,
    groups_unsaved: bool,
    notices: Notices,
    day_count: DayCount,
    reported: LogLimit<(&'static str, Arc<str>)>,
}

/// The effects of one request, with their result and the channel that receives it.
struct Submission {
    effects: Vec<Effect>,
    done: Option<Done>,
    result: Result<(), String>,
}

impl Submission {
    fn wants(&self, effect: &Effect) -> bool {
        self.effects.contains(effect)
    }

    /// Records the result of one step, keeping the first error.
    fn add(&mut self, result: Result<(), String>) {
        if self.result.is_ok() {
            self.result = result;
        }
    }

    /// Whether the effects change consumer offsets, which must be saved before the response.
    fn wants_offsets(&self) -> bool {
        self.effects.iter().any(|effect| {
            let forgets = matches!(effect, Effect::ForgetTopicOffsets { .. } | Effect::ForgetGroupOffsets { .. });
            forgets || *effect == Effect::PersistOffsets
        })
    }
}

impl Actor for MetadataFlusher {
    type Msg = FlusherMessage;
    type State = State;
    type Arguments = FlusherArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        save_offsets_later(&myself, &arguments.node);
        send_every(&myself, SCAN_EVERY, || FlusherMessage::Scan);
        send_every(&myself, SAMPLE_EVERY, || FlusherMessage::Sample);
        send_every(&myself, Duration::from_millis(TELL_EVERY_MS), || FlusherMessage::Notify);
        Ok(State {
            arguments,
            gathered: Vec::new(),
            topics_unsaved: false,
            groups_unsaved: false,
            notices: Notices::default(),
            day_count: DayCount::default(),
            reported: LogLimit::new(REPORT_EVERY),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            FlusherMessage::Effects { effects, done } => {
                if state.gathered.is_empty() {
                    myself.cast(FlusherMessage::Commit)?;
                }
                state.gathered.push(Submission { effects, done, result: Ok(()) });
            }
            FlusherMessage::Commit => state.commit().await,
            FlusherMessage::SaveOffsets => {
                state.save_again().await;
                save_offsets_later(&myself, &state.arguments.node);
            }
            FlusherMessage::UpdateSettings { text, done } => {
                let updated = reconfigure::update(&state.arguments, &text).await;
                let _ = done.send(updated);
            }
            FlusherMessage::Scan => state.scan().await,
            FlusherMessage::Notify => {
                for (group, members) in state.notices.on_tick() {
                    state.notify(&group, &members);
                }
            }
            FlusherMessage::Sample => {
                state.sample().await;
                state.sample_minute().await;
                for (group, members) in state.notices.on_second() {
                    state.notify(&group, &members);
                }
            }
            FlusherMessage::Flush { done } => {
                state.commit().await;
                let _ = done.send(state.flush().await);
            }
        }
        Ok(())
    }
}

/// Schedules the next periodic save of consumer offsets. With a fixed interval, saves would pile up on a slow disk and
/// delay every request that waits for the flusher.
fn save_offsets_later(myself: &ActorRef<FlusherMessage>, node: &Node) {
    let every = node.settings().config.flush_consumer_offset_interval;
    myself.send_after(Duration::from_millis(every), || FlusherMessage::SaveOffsets);
}

impl State {
    /// Applies all queued effects: first saves each affected file once, then applies the rest in order.
    async fn commit(&mut self) {
        let mut gathered = std::mem::take(&mut self.gathered);
        self.apply(&mut gathered).await;
        let settings = [Effect::PersistTopics, Effect::PersistGroups, Effect::PersistModes];
        if gathered.iter().any(|submission| settings.iter().any(|effect| submission.wants(effect))) {
            self.arguments.replication.metadata_changed.notify_waiters();
        }
        let confirmation = confirm::Confirmation::begin(&self.arguments, &gathered);
        for Submission { effects, done, result } in gathered {
            let done = done.map(|done| confirmation.hold(&effects, done));
            self.respond(done, result.map_err(NotApplied::Failed), effects.contains(&Effect::Register));
        }
    }

    /// Sends `result` to the submitter of the effects. A topic change is first registered with the NameServers, so that
    /// the next route lookup finds it. A slow or dead NameServer delays the response by at most [`REGISTER_WAIT`].
    fn respond(&self, done: Option<Done>, result: Result<(), NotApplied>, registers: bool) {
        match (done, registers) {
            (None, false) => {}
            (None, true) => self.arguments.registrar.register(),
            (Some(done), false) => drop(done.send(result)),
            (Some(done), true) => {
                let registered = self.arguments.registrar.registered();
                let limit = self.arguments.node.env.clock.sleep(REGISTER_WAIT);
                spawn(async move {
                    select(pin!(registered), limit).await;
                    let _ = done.send(result);
                });
            }
        }
    }

    async fn apply(&mut self, gathered: &mut [Submission]) {
        for (effect, is_topics) in [(Effect::PersistTopics, true), (Effect::PersistGroups, false)] {
            if gathered.iter().any(|submission| submission.wants(&effect)) {
                if is_topics && self.arguments.node.env.canary(Canary::TopicNotSaved) {
                    continue;
                }
                let saved = if is_topics { self.save_topics().await } else { self.save_groups().await };
                gathered
                    .iter_mut()
                    .filter(|submission| submission.wants(&effect))
                    .for_each(|submission| submission.add(saved.clone()));
            }
        }
        for (effect, is_locks) in [(Effect::PersistLocks, true), (Effect::PersistModes, false)] {
            if gathered.iter().any(|submission| submission.wants(&effect)) {
                let saved = if is_locks { self.save_locks().await } else { self.save_modes().await };
                gathered
                    .iter_mut()
                    .filter(|submission| submission.wants(&effect))
                    .for_each(|submission| submission.add(saved.clone()));
            }
        }
        for submission in gathered.iter_mut() {
            let deleted = deletions::apply(&self.arguments, &submission.effects).await;
            submission.add(deleted);
            submission.effects.iter().for_each(|effect| self.apply_one(effect));
        }
        if gathered.iter().any(Submission::wants_offsets) {
            let saved = self.save_offsets().await;
            gathered
                .iter_mut()
                .filter(|submission| submission.wants_offsets())
                .for_each(|submission| submission.add(saved.clone()));
        }
        if gathered.iter().any(|submission| submission.wants(&Effect::PersistCommits)) {
            let saved = self.save_commits().await;
            gathered
                .iter_mut()
                .filter(|submission| submission.wants(&Effect::PersistCommits))
                .for_each(|submission| submission.add(saved.clone()));
        }
    }

    /// Applies an effect that is neither a save nor a deletion.
    fn apply_one(&mut self, effect: &Effect) {
        let node = &self.arguments.node;
        match effect {
            Effect::NotifyIdsChanged { group, connections } => {
                let at_once = node.settings().config.real_time_notify_consumer_change;
                let members = self.notices.on_changed(group, connections.clone(), at_once);
                self.notify(group, &members);
            }
            Effect::Close(connection) => self.arguments.peers.close(*connection),
            Effect::Report(report) => {
                node.losses.on_report(report, node.now());
                if let Some(Pass { held_back }) = self.reported.pass(report.subject(), node.now()) {
                    tracing::warn!(held_back, "{report}");
                }
            }
            // Deletions are applied together, before this step.
            Effect::DropQueues { .. } | Effect::ForgetTopicOffsets { .. } | Effect::ForgetGroupOffsets { .. } => {}
            // Files are saved once for all requests, before or after this step.
            Effect::PersistTopics
            | Effect::PersistGroups
            | Effect::PersistLocks
            | Effect::PersistOffsets
            | Effect::PersistCommits
            | Effect::PersistModes => {}
            // The registration happens last, just before the response.
            Effect::Register => {}
        }
    }

    /// Notifies consumers that their group changed, so they rebalance. One that misses this rebalances within 20 s
    /// anyway.
    fn notify(&self, group: &str, members: &[ConnectionId]) {
        // Use the group's current setting: heartbeats update the copy stored with each member only every 30 s.
        let notifies = self.arguments.tables.group_directory.get(group).is_none_or(|group| group.notifies());
        if members.is_empty() || !notifies {
            return;
        }
        for member in members {
            if let Err(error) = self.arguments.peers.group_changed(*member, group) {
                tracing::debug!(group, connection = member.0, %error, "a member was not notified that its group changed");
            }
        }
    }

    async fn sample(&mut self) {
        let node = &self.arguments.node;
        let clock = &node.env.clock;
        let day = local_day(clock.now(), clock.local_offset_seconds());
        self.day_count.on_sample(&self.arguments, midnight(day, clock.local_offset_seconds()));
        let now = node.now();
        let Some(rows) = node.statistics.sample_broker(now, day) else { return };
        let sampled = Arc::clone(node);
        offload_if_many(&*node.env.disk, rows, move || sampled.statistics.sample_rows(now)).await;
    }

    /// Once a minute, a master adds a sample for the console's charts.
    async fn sample_minute(&mut self) {
        let FlusherArguments { node, log, tables, .. } = &self.arguments;
        if !tables.is_master() {
            *tables.last_hour() = LastHour::default();
            return;
        }
        let wall = node.wall();
        if !tables.last_hour().is_due(wall) {
            return;
        }
        let offset_rows = tables.offsets().len();
        let rows = offset_rows + node.statistics.rows();
        let log = Arc::clone(log);
        let tables = Arc::clone(tables);
        offload_if_many(&*node.env.disk, rows, move || tables.sample_minute(&log.store, wall)).await;
    }

    async fn scan(&mut self) {
        let mut effects = Vec::new();
        let FlusherArguments { node, tables, .. } = &self.arguments;
        let now = node.now();
        for ((what, about), lines) in self.reported.on_tick(now) {
            tracing::warn!(what, about = &*about, lines, "repeats of this warning were not logged");
        }
        tables.clients().on_scan(now, &mut effects);
        tables.locks().on_tick(now);
        tables.scan_groups();
        // A failed save is logged and retried later.
        self.apply(&mut [Submission { effects, done: None, result: Ok(()) }]).await;
        self.end_waits_for_topics().await;
        self.arguments.replication.group.save().await;
    }

    /// A start waits for its topic until the group's positions there are saved.
    async fn end_waits_for_topics(&mut self) {
        let tables = Arc::clone(&self.arguments.tables);
        if !tables.is_master() {
            return;
        }
        let mut effects = Vec::new();
        let created = tables.begin_in_created_topics(&self.arguments.log.store, None, &mut effects);
        if !created.is_empty() && self.save_offsets().await.is_ok() {
            let mut groups = tables.groups();
            // A topic may have been deleted again meanwhile.
            let exists = |topic: &&String| tables.topic_directory.get(topic).is_some();
            created.iter().filter(exists).for_each(|topic| groups.on_topic_begun(topic, &mut effects));
            // Slaves have to get the positions with that change.
            effects.push(Effect::PersistOffsets);
        }
        tables.submit(effects);
    }

    async fn save_topics(&mut self) -> Result<(), String> {
        let tables = &self.arguments.tables;
        // A new topic takes no sends before this save, so its groups have their positions first.
        if tables.is_master() {
            let mut effects = Vec::new();
            let seen = Some(self.arguments.topics.saved_changes());
            tables.begin_in_created_topics(&self.arguments.log.store, seen, &mut effects);
            tables.submit(effects);
        }
        let saved = self.arguments.topics.save_changes(|| tables.topics()).await;
        tables.topics().on_saved(self.arguments.topics.saved_changes());
        self.topics_unsaved = saved.is_err();
        saved
    }

    async fn save_all_topics(&mut self) -> Result<(), String> {
        let tables = &self.arguments.tables;
        let saved = self.arguments.topics.save_table(|| tables.topics()).await;
        tables.topics().on_saved(self.arguments.topics.saved_changes());
        self.topics_unsaved = saved.is_err();
        saved
    }

    async fn save_groups(&mut self) -> Result<(), String> {
        let saved = self.arguments.groups.save_changes(|| self.arguments.tables.groups()).await;
        self.groups_unsaved = saved.is_err();
        saved
    }

    async fn save_all_groups(&mut self) -> Result<(), String> {
        let saved = self.arguments.groups.save_table(|| self.arguments.tables.groups()).await;
        self.groups_unsaved = saved.is_err();
        saved
    }

    async fn save_offsets(&mut self) -> Result<(), String> {
        let FlusherArguments { node, tables, offsets: file, .. } = &mut self.arguments;
        if !tables.offsets().take_dirty() || node.env.canary(Canary::OffsetsNotSaved) {
            return Ok(());
        }
        let table = SharedOffsets(Arc::clone(tables));
        let saved = file.save_table(|| &table).await;
        if saved.is_err() {
            tables.offsets().mark_dirty();
        }
        saved
    }

    /// Adds the commits that wait for a response to the journal. The table stays marked as changed, so that the next
    /// periodic save merges the journal into the file.
    async fn save_commits(&mut self) -> Result<(), String> {
        let FlusherArguments { node, tables, offsets: file, .. } = &mut self.arguments;
        if !tables.offsets().is_dirty() || node.env.canary(Canary::OffsetsNotSaved) {
            return Ok(());
        }
        let table = SharedOffsets(Arc::clone(tables));
        file.save_changes(|| &table).await
    }

    async fn save_locks(&mut self) -> Result<(), String> {
        let FlusherArguments { node, tables, .. } = &self.arguments;
        let unsaved = tables.locks().unsaved(node.now());
        let Some((locks, change)) = unsaved else { return Ok(()) };
        self.arguments.locks.save(&locks).await?;
        self.arguments.tables.locks().on_saved(change);
        Ok(())
    }

    async fn save_modes(&mut self) -> Result<(), String> {
        let unsaved = self.arguments.tables.modes().unsaved();
        let Some((modes, change)) = unsaved else { return Ok(()) };
        self.arguments.modes.save(&modes).await?;
        self.arguments.tables.modes().on_saved(change);
        Ok(())
    }

    /// Saves offsets, locks and consume modes, and any table that is due or whose last save failed. Errors are logged,
    /// and the next call retries.
    async fn save_again(&mut self) {
        let _ = self.save_offsets().await;
        let _ = self.save_locks().await;
        let _ = self.save_modes().await;
        if self.arguments.topics.on_tick() || self.topics_unsaved {
            let _ = self.save_all_topics().await;
        }
        if self.arguments.groups.on_tick() || self.groups_unsaved {
            let _ = self.save_all_groups().await;
        }
    }

    async fn flush(&mut self) -> Result<(), String> {
        let topics = self.save_all_topics().await;
        let groups = self.save_all_groups().await;
        let locks = self.save_locks().await;
        topics.and(groups).and(locks).and(self.save_modes().await).and(self.save_offsets().await)
    }
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use super::FlusherMessage;
    use crate::actors::state::KnownGroup;
    use crate::server::for_tests::{LIMIT, start, until};

    #[tokio::test]
    async fn the_replicas_that_sends_need_are_saved_with_their_setting_or_else_by_the_next_scan() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "brokerRole=SYNC_MASTER").await;
        let backend = broker.backend();
        let env = &backend.node.env;
        let flusher = backend.tables.flusher.actor().unwrap();
        let require = async |replicas: usize| {
            let (done, updated) = tokio::sync::oneshot::channel();
            let text = format!("inSyncReplicas={replicas}");
            assert!(flusher.cast(FlusherMessage::UpdateSettings { text, done }).is_ok());
            assert!(updated.await.unwrap().is_ok());
        };
        let saved = || KnownGroup::open(env, data.path()).unwrap().get().nodes_needed;
        require(3).await;
        assert_eq!(saved(), 3);

        let obstacle = data.path().join("config/replicaGroup.json.tmp");
        env.disk.create_dir_all(&obstacle).unwrap();
        require(4).await;
        assert_eq!(saved(), 3);
        env.disk.remove_dir_all(&obstacle).unwrap();
        assert!(flusher.cast(FlusherMessage::Scan).is_ok());
        until(|| saved() == 4).await;
        broker.stop(LIMIT).await.unwrap();
    }
}
