//! What a cluster holds before its disaster, and has to hold again afterwards.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::message::properties::TIMER_DELAY_MS;
use metaq::proto::remoting::{Command, request, response};
use serde_json::Value;

use super::nodes::{GROUPS, Nodes};
use super::{KEEPS, WORKS, WORKS_WITHIN};
use crate::checkers::Violation;
use crate::client::peer::{Peer, Pulled, Retry};
use crate::client::requests::{self, Pull, SendMessage};
use crate::kit::transactions::halves::{Prepared, half, prepared};
use crate::payload::body_of;
use crate::scenarios::failover::owed::ensure;
use crate::well_known::{AUDITORS, GROUP, TOPIC};
use crate::world::{NodeId, Verdict};

const RETRY: Retry = Retry { limit: Duration::from_secs(4), within: Some(WORKS_WITHIN), checker: WORKS };
const USER: &str = "shop";
const RETENTION: &str = "fileReservedTime=168";
const COMMITTED: u64 = 2;
const COMMIT: i32 = 8;
/// Longer than the cluster lives before its disaster.
const TIMED_AFTER: Duration = Duration::from_secs(20);
/// Slaves have saved the offsets by then.
const OFFSETS_SAVED: Duration = Duration::from_secs(7);

/// A client of all replica groups, and what it was promised.
pub struct Contents {
    nodes: Nodes,
    node: NodeId,
    pub peers: Vec<NodeId>,
    /// By replica group: the messages that queue 0 has to deliver.
    owed: [BTreeSet<u64>; GROUPS],
    open: Vec<(usize, Prepared)>,
}

impl Contents {
    pub fn new(nodes: &Nodes, node: NodeId, peers: &[NodeId]) -> Contents {
        Contents { nodes: nodes.clone(), node, peers: peers.to_vec(), owed: Default::default(), open: Vec::new() }
    }

    /// From now on the cluster is at another site.
    pub fn move_to(&mut self, nodes: &Nodes, peers: &[NodeId]) {
        self.nodes = nodes.clone();
        self.peers = peers.to_vec();
    }

    /// Puts the contents in, and waits until every member has saved them.
    pub async fn fill(&mut self) -> Verdict {
        self.put().await?;
        self.nodes.world.sleep(OFFSETS_SAVED).await;
        Ok(())
    }

    pub async fn put(&mut self) -> Verdict {
        let world = self.nodes.world.clone();
        self.insist("topic create", &format!("{TOPIC} -q 1 --replace")).await?;
        self.insist("group create", &format!("{GROUP} --replace")).await?;
        self.insist("user create", &format!("{USER} --super secret")).await?;
        self.insist("cluster config set", &format!("all {RETENTION}")).await?;
        for _ in 0..COMMITTED {
            self.send(true).await?;
        }
        for group in 0..GROUPS {
            let mut master = self.master(group);
            master.ask(requests::commit(GROUP, TOPIC, 0, COMMITTED)).await?;
            let [timed, undecided] = [world.next_message(), world.next_message()];
            let send = SendMessage::new(TOPIC, 0).with(TIMER_DELAY_MS, &TIMED_AFTER.as_millis().to_string());
            master.ask(send.command(body_of(timed, 20))).await?;
            let stored = master.ask(half(undecided, 0, None, &mut world.random("half"))).await?;
            self.open.extend(prepared(undecided, &stored).map(|open| (group, open)));
            self.owed[group].extend([timed, undecided]);
        }
        Ok(())
    }

    /// Sends a message to each replica group.
    pub async fn send(&mut self, is_owed: bool) -> Verdict {
        for group in 0..GROUPS {
            let message = self.nodes.world.next_message();
            self.master(group).ask(SendMessage::new(TOPIC, 0).command(body_of(message, 20))).await?;
            self.owed[group].extend(is_owed.then_some(message));
        }
        Ok(())
    }

    pub async fn check(&mut self) -> Verdict {
        for (group, open) in std::mem::take(&mut self.open) {
            self.master(group).ask(open.end(COMMIT)).await?;
        }
        for group in 0..GROUPS {
            let mut master = self.master(group);
            let offset = master.ask(requests::query_offset(GROUP, TOPIC, 0, false)).await?;
            let offset = offset.ext("offset").unwrap_or_default();
            ensure(offset == COMMITTED.to_string(), KEEPS, format!("replica group {group} has the offset {offset}"))?;
            let settings = master.ask(Command::request(request::GET_BROKER_CONFIG)).await?;
            let has_setting = String::from_utf8_lossy(&settings.body).contains(RETENTION);
            ensure(has_setting, KEEPS, format!("replica group {group} lacks {RETENTION}"))?;
            self.await_messages(group).await?;
        }
        let users = self.insist("user list", "").await?.to_string();
        ensure(users.contains(USER), KEEPS, format!("the users are {users}"))
    }

    async fn await_messages(&self, group: usize) -> Verdict {
        let world = &self.nodes.world;
        let deadline = world.now() + TIMED_AFTER + WORKS_WITHIN;
        let mut lacking = self.owed[group].clone();
        let mut from = 0;
        while !lacking.is_empty() && world.now() < deadline {
            let is_final = |it: &Command| [response::SUCCESS, response::PULL_NOT_FOUND].contains(&it.code);
            let answer = self.master(group).call_until(Pull::new(AUDITORS, TOPIC, 0, from).command(), is_final).await?;
            let pulled = Pulled::of(&answer)?;
            lacking.retain(|message| pulled.messages.iter().all(|(_, read)| read != message));
            from = pulled.next.unwrap_or(from);
            if pulled.messages.is_empty() {
                world.sleep(Duration::from_secs(1)).await;
            }
        }
        ensure(lacking.is_empty(), KEEPS, format!("replica group {group} lacks the messages {lacking:?}"))
    }

    fn master(&self, group: usize) -> Peer {
        let (nodes, any) = (self.nodes.clone(), self.peers[0]);
        let locate = move || {
            let master = nodes.board().masters[group].last().copied();
            nodes.address(master.unwrap_or(any), group).to_string()
        };
        Peer::following(&self.nodes.world, self.node, locate).with_retry(RETRY)
    }

    pub async fn run(&self, command: &str, words: &str) -> anyhow::Result<Value> {
        self.nodes.command(self.node, &self.peers, command, words).await
    }

    async fn insist(&self, command: &str, words: &str) -> Result<Value, Violation> {
        let attempt = async || self.run(command, words).await.map_err(|error| format!("`{command}`: {error:#}"));
        super::wait(&self.nodes.world, WORKS, attempt).await
    }
}
