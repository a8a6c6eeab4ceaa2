//! Three controllers on loopback, for the tests of this folder.
//!
//! They run Raft and serve requests, but do no background work unless a test calls it. A controller stands for election
//! only after a survey, so the first one remains the leader.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use tempfile::TempDir;

use super::files::Files;
use super::formats::{Call, Message};
use super::runtime::scoped;
use super::serve::decode;
use super::site::Site;
use super::voter::{End, Voter};
use super::{Founding, Proposal, Served, Setup};
use crate::controller::{Change, Step};
use crate::env::{Env, Listener, Retry, Stream, real, spawn};
use crate::proto::remoting::{Command, Response, Serialization, encode_response, frame, response};

pub(super) const CLUSTER: u64 = 7;
const HANG_LIMIT: Duration = Duration::from_secs(30);

pub(super) type Nodes = [Arc<Node>];

/// An address, and the controller that runs there, if any.
pub(super) struct Node {
    pub address: String,
    /// While this is set, the controller accepts heartbeats, but no entries.
    pub refuses_entries: AtomicBool,
    env: Env,
    peers: Vec<String>,
    running: Mutex<Option<Arc<Voter>>>,
    folders: Mutex<Vec<TempDir>>,
}

impl Node {
    /// Replaces the running controller with one that has the id `id` and an empty log.
    pub(super) async fn start(&self, id: u64, founding: Founding) -> Arc<Voter> {
        self.stop().await;
        let folder = tempfile::tempdir().unwrap();
        let setup = Setup {
            env: self.env.clone(),
            folder: folder.path().to_owned(),
            peers: self.peers.clone(),
            listens_on: self.address.parse().unwrap(),
            observer: None,
            founding,
        };
        self.folders.lock().push(folder);
        let site = Arc::new(Site::new(setup, Box::new(|| ())));
        let files = Arc::new(Files::open(&site.env.disk, &site.folder, id).await.unwrap());
        let voter = Arc::new(Voter::start(&site, &files).boxed_local().await.unwrap());
        *self.running.lock() = Some(Arc::clone(&voter));
        voter
    }

    pub(super) async fn stop(&self) {
        let running = self.running.lock().take();
        if let Some(voter) = running {
            let _ = voter.raft.shutdown().await;
        }
    }

    async fn accept(self: Arc<Self>, mut listener: Box<dyn Listener>) {
        while let Ok((stream, _)) = listener.accept().await {
            spawn(Arc::clone(&self).serve(stream).map(drop));
        }
    }

    /// Serves one connection, and closes it at a request while no controller runs.
    async fn serve(self: Arc<Self>, mut stream: Box<dyn Stream>) -> Option<()> {
        let mut received: Vec<u8> = Vec::new();
        let mut chunk = vec![0_u8; 4096];
        loop {
            let next = frame::next(&received).unwrap().map(|raw| (Command::decode(&raw).unwrap(), raw.len));
            let Some((request, len)) = next else {
                let read = poll_fn(|cx| stream.poll_read(cx, &mut chunk)).await.ok().filter(|read| *read > 0)?;
                received.extend_from_slice(&chunk[..read]);
                continue;
            };
            received.drain(..len);
            let answer = self.respond(&request.body).await?;
            let mut out = Vec::new();
            encode_response(&mut out, Serialization::Json, request.opaque, &answer);
            while !out.is_empty() {
                let written = poll_fn(|cx| stream.poll_write(cx, &out)).await.ok()?;
                out.drain(..written);
            }
        }
    }

    async fn respond(&self, body: &[u8]) -> Option<Response> {
        let running = self.running.lock().clone();
        let voter = running?;
        if has_entries(body) && self.refuses_entries.load(Ordering::SeqCst) {
            return Some(Response::error(response::SYSTEM_ERROR, "no entries are accepted"));
        }
        let served = scoped(&voter.site.env, voter.serve(body).boxed()).await;
        match served {
            Ok(Served::Reply(reply)) => Some(Response::success().with_body(reply)),
            Ok(Served::Relayed(_)) => None,
            Err(refusal) => Some(Response::error(response::SYSTEM_ERROR, refusal)),
        }
    }
}

fn has_entries(body: &[u8]) -> bool {
    let Ok(Call::To { message: Message::Append { records, .. }, .. }) = decode(body) else { return false };
    !records.is_empty()
}

/// Runs `test` on three nodes, at which no controller runs yet.
pub(super) fn with_nodes(test: impl AsyncFnOnce(&Nodes)) {
    let env = Arc::new(real::env());
    let run = async {
        let mut listeners: BTreeMap<String, Box<dyn Listener>> = BTreeMap::new();
        for _ in 0..3 {
            let listener = env.net.listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
            let address = listener.local_addr().unwrap().to_string();
            listeners.insert(address, listener);
        }
        let peers: Vec<String> = listeners.keys().cloned().collect();
        let mut nodes = Vec::new();
        for (address, listener) in listeners {
            let node = Arc::new(Node {
                address,
                refuses_entries: AtomicBool::new(false),
                env: Env::clone(&env),
                peers: peers.clone(),
                running: Mutex::default(),
                folders: Mutex::default(),
            });
            spawn(Arc::clone(&node).accept(listener));
            nodes.push(node);
        }
        test(nodes.as_slice()).await;
        for node in &nodes {
            node.stop().await;
        }
    };
    real::block_on(scoped(&env, run.boxed_local()));
}

/// Starts the voters 1 to 3, and returns them once the first leads and the others have acknowledged its log.
pub(super) async fn form_cluster(nodes: &Nodes) -> [Arc<Voter>; 3] {
    let leader = nodes[0].start(1, Founding::default()).boxed_local().await;
    let second = nodes[1].start(2, Founding::default()).boxed_local().await;
    let third = nodes[2].start(3, Founding::default()).boxed_local().await;
    bootstrap(&leader, nodes).boxed_local().await;
    let last = leader.files.state().last();
    until(async || leader.matched(2) == last && leader.matched(3) == last).await;
    [leader, second, third]
}

/// Makes `leader`, the voter 1 at the first of `nodes`, lead a cluster that has a voter at each of them.
pub(super) async fn bootstrap(leader: &Voter, nodes: &Nodes) {
    let own = leader.hello();
    leader.peers().on_survey(&own, &[(nodes[0].address.clone(), Ok(own.clone()))].into());
    leader.files.state().cluster = CLUSTER;
    let voters: BTreeMap<u64, String> = (1_u64..).zip(nodes.iter().map(|node| node.address.clone())).collect();
    assert!(leader.raft.initialize(voters).boxed_local().await.is_ok());
    until(async || leader.leads()).await;
}

/// Commits a new replica group.
pub(super) async fn add_group(leader: &Voter, name: &str) {
    let change = Change { name: name.to_owned(), step: Step::Adopt(Box::default()) };
    assert!(leader.raft.client_write(Proposal(change)).boxed_local().await.is_ok());
}

/// Whether `voter` has been told to discard its state and draw a new id since the last call.
pub(super) fn has_to_renew(voter: &Voter) -> bool {
    matches!(voter.ended().now_or_never(), Some(End::Renew(_)))
}

#[track_caller]
pub(super) fn until(mut condition: impl AsyncFnMut() -> bool) -> impl Future<Output = ()> {
    let caller = Location::caller();
    async move {
        let mut retry = Retry::every(&real::env().clock, Duration::from_millis(10)).within(HANG_LIMIT);
        while !condition().await {
            assert!(!retry.is_over(), "waited in vain at {caller}");
            retry.pause().await;
        }
    }
}
