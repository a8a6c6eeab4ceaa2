//! One Raft node on one set of files. Its async methods have to run inside [`scoped`](super::runtime::scoped).

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use openraft::{Config, Raft, RaftMetrics, SnapshotPolicy};
use openraft_rt::WatchReceiver;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use super::files::Files;
use super::formats::{Ballot, Place, Roster};
use super::log::Log;
use super::machine::Machine;
use super::network::{Network, STORE_LIMIT};
use super::peers::Peers;
use super::runtime::Moment;
use super::serve::text;
use super::site::Site;
use super::{Observation, Types};
use crate::env::{Retry, Threshold};

/// A controller that has not responded for this long counts as absent.
const SILENCE: Duration = Duration::from_secs(1);
/// How long a write or a read may wait for a majority.
const MAJORITY_LIMIT: Duration = Duration::from_secs(3);
/// How long a stopping leader waits for its successor to be elected.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(1);
/// The number of Raft log entries between two snapshots. Half as many stay in the log after one.
const SNAPSHOT_EVERY: usize = 32;

pub(super) struct Voter {
    pub id: u64,
    pub site: Arc<Site>,
    pub files: Arc<Files>,
    pub machine: Machine,
    pub raft: Raft<Types, Machine>,
    /// Held while a voter with an empty log may be joining a cluster, so that it joins only one.
    pub binding: tokio::sync::Mutex<()>,
    /// Held during a change of the cluster's membership.
    pub changing: tokio::sync::Mutex<()>,
    peers: Arc<Mutex<Peers>>,
    notes: Mutex<Notes>,
    renewing: Notify,
}

#[derive(Default)]
pub(super) struct Notes {
    /// Why the last test of the disk has failed.
    pub disk_trouble: Option<String>,
    /// The last leader whose request this voter accepted, and when.
    heard: Option<(u64, Moment)>,
    /// The commit position in the first request from a leader since this voter started.
    first_committed: Option<Place>,
    has_led: bool,
    /// Why this voter must discard its Raft state, if it must.
    renewal: Option<&'static str>,
}

/// Why this controller's Raft node has stopped running.
pub(super) enum End {
    Failed(String),
    Renew(&'static str),
}

impl Voter {
    pub(super) async fn start(site: &Arc<Site>, files: &Arc<Files>) -> Result<Voter, String> {
        let snapshot_every = site.env.threshold(Threshold::SnapshotEntries, SNAPSHOT_EVERY) as u64;
        let config = Config {
            heartbeat_interval: 150,
            election_timeout_min: 500,
            election_timeout_max: 1_000,
            enable_pre_vote: Some(true),
            enable_leader_restore: Some(false),
            install_snapshot_timeout: STORE_LIMIT.as_millis() as u64,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(snapshot_every),
            max_in_snapshot_log_to_keep: snapshot_every / 2,
            max_payload_entries: snapshot_every,
            // [`Peers`] decides when openraft learns that a follower has lost entries.
            allow_log_reversion: Some(true),
            ..Config::default()
        };
        let (id, ballot, last) = {
            let state = files.state();
            (state.voter, state.ballot, state.last())
        };
        site.observe(|| Observation::Started {
            voter: id,
            term: ballot.map_or(0, |ballot| ballot.term),
            voted_for: ballot.map(|ballot| ballot.candidate),
            last_index: last.map(|last| last.index),
        });
        let peers = Arc::default();
        let links = Arc::clone(&site.links);
        let canaries = site.env.canaries();
        let network = Network { links, files: Arc::clone(files), peers: Arc::clone(&peers), canaries };
        let machine = Machine::new(site, files);
        let config = Arc::new(config.validate().map_err(text)?);
        let log = Log::new(Arc::clone(files), Arc::clone(&site.env.clock));
        let raft = Raft::new(id, config, network, log, machine.clone()).await.map_err(text)?;
        Ok(Voter {
            id,
            site: Arc::clone(site),
            files: Arc::clone(files),
            machine,
            raft,
            binding: tokio::sync::Mutex::default(),
            changing: tokio::sync::Mutex::default(),
            peers,
            notes: Mutex::default(),
            renewing: Notify::new(),
        })
    }

    pub(super) fn peers(&self) -> MutexGuard<'_, Peers> {
        self.peers.lock()
    }

    pub(super) fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock()
    }

    fn metrics<T>(&self, read: impl FnOnce(&RaftMetrics<Types>) -> T) -> T {
        read(&self.raft.metrics().borrow_watched())
    }

    fn is_recent(&self, moment: Moment) -> bool {
        Moment::of(&self.site.env) - moment < SILENCE
    }

    /// The newest membership in this voter's log, committed or not.
    pub(super) fn roster(&self) -> Roster {
        self.metrics(|metrics| metrics.membership_config.membership().into())
    }

    pub(super) fn term(&self) -> u64 {
        self.metrics(|metrics| metrics.current_term)
    }

    /// Whether this voter has won the last election that it knows of, even if no majority responds now.
    pub(super) fn is_elected(&self) -> bool {
        self.metrics(|metrics| metrics.state.is_leader())
    }

    /// Whether this voter is the leader, has applied an entry of its term, and has recent responses from a majority.
    pub(super) fn leads(&self) -> bool {
        let applied = self.machine.image().applied;
        let leads = self.metrics(|metrics| {
            let Ballot { term, candidate, .. } = metrics.vote.into();
            let is_alone = || metrics.membership_config.voter_ids().all(|id| id == self.id);
            metrics.state.is_leader()
                && applied.is_some_and(|applied| (applied.term, applied.leader) == (term, candidate))
                && (metrics.last_quorum_acked.is_some_and(|at| self.is_recent(at.into_inner())) || is_alone())
        });
        self.notes().has_led |= leads;
        leads
    }

    /// The leader's id, if this voter is the leader or has recently accepted a request from it.
    pub(super) fn leader(&self) -> Option<u64> {
        let heard = self.notes().heard.filter(|(_, at)| self.is_recent(*at));
        self.leads().then_some(self.id).or(heard.map(|(leader, _)| leader))
    }

    /// Notes that a request of `leader` was accepted.
    pub(super) fn heard(&self, leader: u64, committed: Option<Place>) {
        let mut notes = self.notes();
        notes.heard = Some((leader, Moment::of(&self.site.env)));
        notes.first_committed = notes.first_committed.or(committed);
    }

    /// Whether this voter has caught up with its cluster since it started. Before that, its replica groups may be stale
    /// or another cluster's.
    pub(super) fn is_informed(&self) -> bool {
        let applied = self.machine.image().applied;
        let leads = self.notes().has_led;
        leads || self.notes().first_committed.is_some_and(|committed| Some(committed) <= applied)
    }

    /// At the leader: whether the controller `id` has responded recently.
    pub(super) fn is_alive(&self, id: u64) -> bool {
        let responded = self.metrics(|metrics| *metrics.heartbeat.as_ref()?.get(&id)?);
        id == self.id || responded.is_some_and(|at| self.is_recent(at.into_inner()))
    }

    /// At the leader: the last entry that the controller `id` is known to have.
    pub(super) fn matched(&self, id: u64) -> Option<Place> {
        self.metrics(|metrics| *metrics.replication.as_ref()?.get(&id)?).map(Into::into)
    }

    /// At the leader: whether the controller `id` has the entry with the newest membership.
    pub(super) fn has_caught_up(&self, id: u64) -> bool {
        self.matched(id) >= self.metrics(|metrics| metrics.membership_config.log_id().map(Into::into))
    }

    /// Runs `work`, which waits for a majority, with the timeout [`MAJORITY_LIMIT`].
    pub(super) async fn within<T>(&self, work: impl Future<Output = T>) -> Result<T, String> {
        let result = self.site.env.clock.timeout(MAJORITY_LIMIT, work).await;
        result.ok_or_else(|| "no majority of the controllers has answered in time".to_owned())
    }

    /// Ends this voter and discards its state. The controller restarts with an empty log and a new id.
    pub(super) fn renew(&self, reason: &'static str) {
        self.notes().renewal = Some(reason);
        self.renewing.notify_one();
    }

    pub(super) async fn ended(&self) -> End {
        let mut metrics = self.raft.server_metrics();
        // The channel closes when Raft's task ends.
        let failed = async { while metrics.changed_or_ended().await {} };
        select(pin!(failed), pin!(self.renewing.notified())).await;
        let failure = self.metrics(|metrics| metrics.running_state.as_ref().err().map(text));
        let renewal = self.notes().renewal;
        renewal.map_or_else(|| End::Failed(failure.unwrap_or_else(|| "Raft has panicked".to_owned())), End::Renew)
    }

    /// At the leader: transfers the leadership to the voter with the longest log, so that the cluster need not wait for
    /// an election timeout.
    pub(super) async fn hand_over(&self) {
        let roster = self.roster();
        let others = roster.voters.iter().flatten().copied().filter(|id| *id != self.id && self.stores(*id));
        let Some(successor) = others.max_by_key(|id| self.matched(*id)).filter(|_| self.leads()) else { return };
        let term = self.term();
        let retry = Retry::every(&self.site.env.clock, Duration::from_millis(10)).within(HAND_OVER_LIMIT);
        if self.raft.trigger().transfer_leader(successor).await.is_ok() {
            // Keep running: the successor may need this node's vote, and its acknowledgement of the first entry.
            let has_ended = || self.machine.image().applied.is_some_and(|applied| applied.term > term);
            retry.until(has_ended).await;
        }
    }
}
