//! Consensus among the controllers. Nothing outside this folder names openraft.
//! docs/internals/replication.md is the guide.

mod channels;
#[cfg(test)]
mod consensus_tests;
mod files;
mod formats;
mod founding;
#[cfg(any(test, fuzzing))]
#[cfg(feature = "tokio")]
pub(crate) mod fuzzing;
mod links;
mod log;
mod machine;
mod network;
mod peers;
mod roster;
mod runtime;
mod serve;
mod site;
mod storing;
mod survey;
#[cfg(test)]
mod tests;
mod upkeep;
mod voter;

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join, select};
use openraft::ReadPolicy;
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use self::files::Files;
pub(crate) use self::files::folder_in;
#[cfg(feature = "operations")]
pub(crate) use self::files::{former_groups, has_state, set_state_aside};
use self::formats::Call;
pub(crate) use self::founding::Founding;
pub(crate) use self::links::address_in_cluster;
use self::network::STORE_LIMIT;
use self::runtime::{EnvRuntime, scoped};
use self::site::Site;
use self::voter::{End, Voter};
use super::relay::Relayed;
use super::{Declined, Observation, Observer, Status};
use crate::controller::{Change, Groups, Refusal};
use crate::env::{Env, spawn};
use crate::proto::controller::{ControllerChange, ControllerReport};

/// The pause before the Raft state file is reopened after a failure.
const REOPEN_PAUSE: Duration = Duration::from_secs(1);
/// How long a stop waits for the disk.
const STOP_LIMIT: Duration = Duration::from_secs(2);

openraft::declare_raft_types!(
    Types:
        D = Proposal,
        R = Result<(), Refusal>,
        Node = String,
        AsyncRuntime = EnvRuntime,
);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Proposal(Change);

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a change of {:?}", self.0.name)
    }
}

/// Formats the id of a voter or a cluster for logs and errors.
struct Id(u64);

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:013x}", self.0)
    }
}

/// The arguments with which a controller starts.
pub(crate) struct Setup {
    /// The environment, including the process's TLS settings and inner credentials.
    pub env: Env,
    pub folder: PathBuf,
    /// The addresses in `controllerPeers`, sorted.
    pub peers: Vec<String>,
    pub listens_on: SocketAddr,
    pub observer: Option<Observer>,
    pub founding: Founding,
}

/// Runs this process's Raft node, and restarts it after a disk failure or when it must draw a new voter id.
pub(super) struct Consensus {
    site: Arc<Site>,
    voter: Mutex<Option<Arc<Voter>>>,
    stopping: Notify,
    stopped: Notify,
}

/// The replica groups as this controller knows them.
pub(super) struct View<'a> {
    pub groups: &'a Groups,
    /// Whether this controller is the leader, and may propose.
    pub leads: bool,
    /// Whether this controller has caught up with its cluster since it started.
    pub is_informed: bool,
}

/// The outcome of another controller's request.
pub(super) enum Served {
    /// The body of the response.
    Reply(Vec<u8>),
    /// A broker's request, which the caller has to serve.
    Relayed(Relayed),
}

impl Consensus {
    /// Starts the Raft node. `on_applied` is called whenever the replica groups may have changed.
    ///
    /// # Errors
    /// If the folder cannot be used until the operator acts. Other errors are retried in the background.
    pub(super) async fn start(setup: Setup, on_applied: Box<dyn Fn() + Send + Sync>) -> io::Result<Arc<Consensus>> {
        let site = Arc::new(Site::new(setup, on_applied));
        let lasts =
            [ErrorKind::PermissionDenied, ErrorKind::WouldBlock, ErrorKind::Unsupported, ErrorKind::NotADirectory];
        let files = match open(&site).await {
            Err(error) if lasts.contains(&error.kind()) => return Err(error),
            files => files,
        };
        let stopping = Notify::new();
        let stopped = Notify::new();
        let consensus = Arc::new(Consensus { site, voter: Mutex::default(), stopping, stopped });
        let running = Arc::clone(&consensus);
        spawn(scoped(&consensus.site.env, async move { running.run(files).await }.boxed()));
        Ok(consensus)
    }

    async fn run(&self, mut files: io::Result<Files>) {
        let mut stopping = pin!(self.stopping.notified());
        loop {
            let end = match files.map(Arc::new) {
                Ok(files) => self.run_voter(&files, stopping.as_mut()).await,
                Err(error) => Some(End::Failed(error.to_string())),
            };
            match end {
                None => break,
                Some(End::Renew(reason)) => {
                    tracing::warn!("this controller discards its Raft state and rejoins: {reason}")
                }
                Some(End::Failed(reason)) => {
                    self.site.report(format!("cannot work with {}: {reason}", self.site.folder.display()), true);
                    if self.site.env.clock.timeout(REOPEN_PAUSE, stopping.as_mut()).await.is_some() {
                        break;
                    }
                }
            }
            files = open(&self.site).await;
        }
        self.site.links.keep(|_| false);
        self.stopped.notify_one();
    }

    /// Runs one Raft node on `files`, and returns why it ended. `None` if the controller was stopped.
    async fn run_voter(&self, files: &Arc<Files>, stopping: impl std::future::Future + Unpin) -> Option<End> {
        let end = match Voter::start(&self.site, files).await.map(Arc::new) {
            Ok(voter) => {
                *self.slot() = Some(Arc::clone(&voter));
                let background = join(voter.keep_up().boxed(), voter.watch_storing().boxed());
                let end = match select(pin!(voter.ended()), select(stopping, background)).await {
                    Either::Left((end, _)) => Some(end),
                    Either::Right(_) => None,
                };
                *self.slot() = None;
                let _ = voter.raft.shutdown().await;
                end
            }
            Err(reason) => Some(End::Failed(reason)),
        };
        if let Some(End::Renew(_)) = end {
            return files.discard().await.map_or_else(|error| Some(End::Failed(error.to_string())), |()| end);
        }
        files.close().await;
        end
    }

    fn slot(&self) -> MutexGuard<'_, Option<Arc<Voter>>> {
        self.voter.lock()
    }

    fn voter(&self) -> Option<Arc<Voter>> {
        self.slot().clone()
    }

    fn leading_voter(&self) -> Result<Arc<Voter>, Declined> {
        self.voter().filter(|voter| voter.leads()).ok_or_else(|| self.not_leader())
    }

    pub(super) fn not_leader(&self) -> Declined {
        Declined::NotLeader { leader: self.status().leader }
    }

    /// Calls `read` with the replica groups. No Raft entry is applied meanwhile.
    pub(super) fn view<T>(&self, read: impl FnOnce(View<'_>) -> T) -> T {
        let Some(voter) = self.voter() else {
            return read(View { groups: &Groups::default(), leads: false, is_informed: false });
        };
        let leads = voter.leads() && !self.site.founding().holds_back();
        let is_informed = voter.is_informed();
        let image = voter.machine.image();
        read(View { groups: &image.groups, leads, is_informed })
    }

    pub(super) fn status(&self) -> Status {
        let trouble = self.site.trouble();
        let Some(voter) = self.voter() else { return Status { trouble, ..Status::default() } };
        let trouble = voter.fatal_defects().into_iter().chain(trouble).reduce(|all, next| format!("{all}; {next}"));
        let roster = voter.roster();
        let leader = voter.leader();
        Status {
            leader: leader.and_then(|id| roster.addresses.get(&id).cloned()),
            is_leader: leader == Some(voter.id),
            is_voter: roster.is_voter(voter.id),
            term: voter.term(),
            trouble,
        }
    }

    /// What this controller has still to do after a recovery of its node.
    pub(super) fn founding(&self) -> Founding {
        self.site.founding().clone()
    }

    /// The addresses of the cluster's controllers; none before this one is in a cluster.
    pub(super) fn addresses(&self) -> Vec<String> {
        self.voter().map(|voter| voter.roster().listed()).unwrap_or_default()
    }

    /// The cluster's controllers, sorted by address. Before this controller has joined a cluster, its configured peers.
    pub(super) fn controllers(&self) -> Vec<ControllerReport> {
        let Some((roster, voter)) = self.voter().map(|it| (it.roster(), it)).filter(|(it, _)| !it.voters.is_empty())
        else {
            let unknown = |address: &String| ControllerReport { address: address.clone(), ..Default::default() };
            return self.site.peers.iter().map(unknown).collect();
        };
        let leads = voter.leads();
        // Until its joining is committed, a new voter cannot make up for the loss of an old one.
        let committed = voter.machine.image().roster.voters.clone();
        let report = |(&id, address): (&u64, &String)| ControllerReport {
            id,
            address: address.clone(),
            votes: roster.is_voter(id) && committed.iter().all(|voters| voters.contains(&id)),
            reached: leads.then(|| voter.stores(id)),
            defect: voter.defect(id).filter(|_| leads),
        };
        let mut all: Vec<_> = roster.addresses.iter().map(report).collect();
        all.sort_by(|a, b| a.address.cmp(&b.address));
        all
    }

    /// Commits and applies a change.
    pub(super) async fn propose(&self, change: Change) -> Result<(), Declined> {
        let voter = self.leading_voter()?;
        let written = scoped(&self.site.env, voter.within(voter.raft.client_write(Proposal(change))).boxed()).await;
        let lost = |_| Declined::Unsure("the controllers' leader has changed".to_owned());
        Ok(written.map_err(Declined::Unsure)?.map_err(lost)?.data?)
    }

    /// A linearizable read barrier: returns once everything committed before the call is applied here.
    pub(super) async fn catch_up(&self) -> Result<(), Declined> {
        let voter = self.leading_voter()?;
        let read = scoped(&self.site.env, voter.within(voter.raft.ensure_linearizable(ReadPolicy::ReadIndex)).boxed());
        read.await.map_err(Declined::Unsure)?.map(drop).map_err(|_| self.not_leader())
    }

    pub(super) async fn change_controllers(&self, change: &ControllerChange) -> Result<(), Declined> {
        let voter = self.leading_voter()?;
        let changing = match change {
            ControllerChange::Add(address) => voter.add(address).boxed(),
            ControllerChange::Remove(address) => voter.remove(address).boxed(),
        };
        Ok(scoped(&self.site.env, changing).await.map_err(Refusal::Because)?)
    }

    /// Serves another controller's request. The error is the remark for the response.
    pub(super) async fn serve(&self, body: &[u8]) -> Result<Served, String> {
        let absent = || self.site.trouble().unwrap_or_else(|| "this controller is starting or stopping".to_owned());
        let voter = self.voter().ok_or_else(absent)?;
        scoped(&self.site.env, voter.serve(body).boxed()).await
    }

    /// At a follower: passes a broker's request on to the leader, and returns the body of the response.
    pub(super) async fn relay(&self, request: Relayed) -> Result<Vec<u8>, Declined> {
        let call = self.voter().and_then(|voter| {
            let leader = voter.leader().filter(|leader| *leader != voter.id)?;
            let cluster = voter.files.state().cluster;
            Some((voter.roster().addresses.remove(&leader)?, Call::Relay { cluster, request }))
        });
        let (leader, call) = call.ok_or_else(|| self.not_leader())?;
        let response = self.site.links.exchange(&leader, call, STORE_LIMIT).await.map_err(Declined::Unsure)?;
        Ok(response.map_err(Refusal::Because)?)
    }

    /// Transfers the leadership if this controller leads, then stops Raft and closes the state file.
    pub(super) async fn stop(&self) {
        if let Some(voter) = self.voter() {
            scoped(&self.site.env, voter.hand_over().boxed()).await;
        }
        self.stopping.notify_one();
        self.site.env.clock.timeout(STOP_LIMIT, self.stopped.notified()).await;
    }
}

async fn open(site: &Site) -> io::Result<Files> {
    Files::open(&site.env.disk, &site.folder, site.new_voter_id()).await
}
