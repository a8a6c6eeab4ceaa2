//! Two of three nodes are lost, and an operator brings the cluster back from the third (INV-FO-13, INV-FO-14).
//!
//! Eighteen seeds in a row take each survivor with each order of starts.

pub(super) mod contents;
pub(super) mod nodes;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::SyncFlush;

use self::contents::Contents;
use self::nodes::{DATA, GROUPS, Nodes, store};
use super::owed::ensure;
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::kit::operator::{repeat, work_on};
use crate::plan::{Plan, broker_name};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::security::Security;
use crate::sometimes;
use crate::world::{NodeId, Verdict, World};

pub(crate) const ELECTS_SURVIVOR: &str = "the survivor of a disaster is elected, and no empty or former member";
const KEEPS: &str = "a recovered cluster has all that its survivor had";
const WORKS: &str = "a recovered cluster works";
const WHOLE: &str = "an interrupted recovery is refused, or has not begun";
const TOLD: &str = "a node from before a recovery exits, and says why";

const WORKS_WITHIN: Duration = Duration::from_secs(40);
const ORDERS: [[usize; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
const PAUSES_MS: [u64; 4] = [0, 300, 3_000, 8_000];

pub const RECOVER: Scenario = Scenario {
    name: "failover_recover",
    story: "`store recover` is interrupted at each write; then empty and former nodes start in any order",
    mark: "a recovered cluster outlived its survivor",
    draft,
    play: |world, plan| play(world, plan, Way::Command).boxed_local(),
};

pub const BY_HAND: Scenario = Scenario {
    name: "failover_recover_by_hand",
    story: "the controllers' folders are deleted, and an election is forced while the survivor is slow",
    mark: "a recovered cluster outlived its survivor",
    draft,
    play: |world, plan| play(world, plan, Way::ByHand).boxed_local(),
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Command,
    ByHand,
}

fn draft(draft: &mut Draft) {
    draft.lan().usual().flush(&[SyncFlush]).security(Security::Users).own_clients(&[], 60);
}

async fn play(world: World, plan: Arc<Plan>, way: Way) -> Verdict {
    let node = world.add_node("operator");
    let nodes = Nodes::new(&world, &plan);
    work_on(&world, node, move || Disaster::work(nodes, node, plan.seed, way)).await
}

struct Disaster {
    world: World,
    nodes: Nodes,
    contents: Contents,
    random: Stream,
    survivor: NodeId,
    /// The nodes of the cluster, in the order in which they start.
    peers: Vec<NodeId>,
}

impl Disaster {
    async fn work(nodes: Nodes, node: NodeId, seed: u64, way: Way) -> Verdict {
        let world = nodes.world.clone();
        let hosts = Vec::from_iter((0..3).map(|index| nodes.add(&format!("host-{index}"))));
        let mut it = Disaster {
            contents: Contents::new(&nodes, node, &hosts),
            random: world.random("operator"),
            survivor: hosts[(seed % 3) as usize],
            peers: Vec::from_iter(ORDERS[(seed / 3 % 6) as usize].map(|index| hosts[index])),
            world,
            nodes,
        };
        hosts.iter().for_each(|host| it.nodes.start(*host, &hosts));
        it.await_health(None).await?;
        it.contents.fill().await?;
        it.lose_the_cluster().await?;
        match way {
            Way::Command => it.recover_by_command().await?,
            Way::ByHand => it.recover_by_hand().await?,
        }
        it.await_health(None).await?;
        it.check_first_masters()?;
        it.contents.send(true).await?;
        it.contents.check().await?;

        it.world.power_cut(it.survivor);
        it.world.disk(it.survivor).wipe();
        it.contents.send(true).await?;
        it.contents.check().await?;
        sometimes!("a recovered cluster outlived its survivor");
        Ok(())
    }

    fn others(&self) -> Vec<NodeId> {
        self.peers.iter().copied().filter(|node| *node != self.survivor).collect()
    }

    /// In half of the runs the others go on for a while, so that the survivor's folder is like a snapshot.
    async fn lose_the_cluster(&mut self) -> Verdict {
        self.world.power_cut(self.survivor);
        if self.random.chance(500) {
            self.contents.send(false).await?;
        }
        self.others().into_iter().for_each(|node| self.world.power_cut(node));
        let opens_in = Duration::from_millis(*self.random.pick(&PAUSES_MS));
        let mut board = self.nodes.board();
        board.masters = Default::default();
        board.opens_in.insert(self.survivor, opens_in);
        Ok(())
    }

    async fn recover_by_command(&mut self) -> Verdict {
        let serves_alone = self.random.chance(300);
        self.recover_with_interruptions(serves_alone).await?;
        let mut former = Vec::new();
        for (index, node) in self.peers.iter_mut().enumerate().filter(|(_, node)| **node != self.survivor) {
            match self.random.below(3) {
                0 => self.world.disk(*node).wipe(),
                1 => *node = self.nodes.add(&format!("new-host-{index}")),
                _ => former.push(*node),
            }
        }
        self.contents.peers.clone_from(&self.peers);

        // Two former nodes that start first are a cluster, which the recovered node leaves alone.
        if serves_alone || former.len() == 2 {
            self.start(self.survivor).await;
            self.await_masters().await?;
        }
        if serves_alone {
            self.contents.send(true).await?;
            self.await_health(Some("one copy")).await?;
            sometimes!("a recovered node served alone");
        }
        for node in self.peers.clone() {
            self.start(node).await;
        }
        for node in former {
            let exit = async || self.nodes.board().exits.get(&node).cloned().ok_or_else(|| "it runs".to_owned());
            let reason = wait(&self.world, TOLD, exit).await?;
            ensure(reason.contains("before the recovery"), TOLD, reason)?;
            self.world.disk(node).wipe();
            self.start(node).await;
        }
        Ok(())
    }

    /// Starts a node unless it runs or has exited. The survivor's first start may be cut short.
    async fn start(&mut self, node: NodeId) {
        if self.world.is_alive(node) || self.nodes.board().exits.contains_key(&node) && self.is_former(node) {
            return;
        }
        self.nodes.start(node, &self.peers);
        if node == self.survivor && self.random.chance(400) {
            let opens_in = self.nodes.board().opens_in[&node];
            self.world.sleep(Duration::from_millis(self.random.below(4_000 + opens_in.as_millis() as u64))).await;
            self.world.power_cut(node);
            self.world.sleep(Duration::from_millis(*self.random.pick(&PAUSES_MS))).await;
            self.nodes.start(node, &self.peers);
        }
        self.world.sleep(Duration::from_millis(*self.random.pick(&PAUSES_MS))).await;
    }

    fn is_former(&self, node: NodeId) -> bool {
        !self.world.disk(node).peek_names(Path::new(DATA)).is_empty()
    }

    /// Runs the command again and again. Each time it gets one wait for the disk further, until it ends by itself.
    async fn recover_with_interruptions(&mut self, serves_alone: bool) -> Verdict {
        let survivor = self.survivor;
        for waits in 0.. {
            let outcome = self.nodes.recover(survivor, waits, serves_alone).await;
            match self.random.chance(500) {
                true => self.world.power_cut(survivor),
                false => self.world.kill(survivor),
            }
            match outcome {
                Some(outcome) => return outcome.map(drop).map_err(|error| Violation::new(WORKS, format!("{error:#}"))),
                None => self.check_interrupted().await?,
            }
        }
        unreachable!("the loop has no end")
    }

    async fn check_interrupted(&self) -> Verdict {
        let disk = self.world.disk(self.survivor);
        let read = |path: &Path| disk.peek_cached(path, 0, usize::MAX);
        if read(&Path::new(DATA).join("recovering")).is_some() {
            self.nodes.start(self.survivor, &self.peers);
            let exit = async || self.nodes.board().exits.remove(&self.survivor).ok_or_else(|| "it starts".to_owned());
            let reason = wait(&self.world, WHOLE, exit).await?;
            sometimes!("a node refused to start after an interrupted recovery");
            return ensure(reason.contains("run `metaq store recover` again"), WHOLE, reason);
        }
        let is_recovered = |group| {
            let record = read(&store(group).join("config/member.json")).unwrap_or_default();
            String::from_utf8_lossy(&record).contains("recovery")
        };
        let mut parts = Vec::from_iter((0..GROUPS).map(is_recovered));
        parts.push(read(&Path::new(DATA).join("controller/state")).is_none());
        ensure(parts.iter().all(|part| *part == parts[0]), WHOLE, format!("these parts are recovered: {parts:?}"))
    }

    /// The steps of docs/recovery.md for controllers that have lost their files.
    async fn recover_by_hand(&mut self) -> Verdict {
        self.others().into_iter().for_each(|node| self.world.disk(node).wipe());
        let disk = self.world.disk(self.survivor);
        disk.lose_file(&Path::new(DATA).join("controller/state")).expect("the controller has run");
        for node in &self.peers {
            self.nodes.start(*node, &self.peers);
            self.world.sleep(Duration::from_millis(*self.random.pick(&PAUSES_MS))).await;
        }
        for group in 0..GROUPS {
            let stall = Duration::from_millis(self.random.between(200, 1_500));
            let promote = async || {
                if self.nodes.board().masters[group].is_empty() {
                    disk.stall(stall);
                    let outcome = self.contents.run("broker promote", &format!("{} --force", broker_name(group))).await;
                    self.world.sleep(stall).await;
                    outcome.map_err(|error| format!("{error:#}"))?;
                }
                Ok(())
            };
            wait(&self.world, WORKS, promote).await?;
        }
        self.await_masters().await?;
        self.check_first_masters()
    }

    async fn await_masters(&self) -> Verdict {
        let has_masters = async || {
            let board = self.nodes.board();
            let lacking = board.masters.iter().position(Vec::is_empty);
            lacking
                .map_or(Ok(()), |group| Err(format!("replica group {group} has no master; exits: {:?}", board.exits)))
        };
        wait(&self.world, WORKS, has_masters).await
    }

    fn check_first_masters(&self) -> Verdict {
        let first = self.nodes.board().masters.clone().map(|masters| masters.first().map(|it| self.world.name(*it)));
        let survivor = self.world.name(self.survivor);
        let finding = format!("{survivor} has survived, and the first masters are {first:?}");
        ensure(first.iter().all(|master| master.as_ref() == Some(&survivor)), ELECTS_SURVIVOR, finding)
    }

    /// Waits until health passes with this warning, or else until all members are in sync and all controllers vote.
    async fn await_health(&self, warning: Option<&str>) -> Verdict {
        let is_so = async || {
            let rows = self.contents.run("cluster health", "").await.map_err(|error| format!("{error:#}"))?;
            let lines = rows.as_array().into_iter().flatten().map(|row| format!("{} {}", row["state"], row["what"]));
            let rows = Vec::from_iter(lines).join("; ");
            let is_whole =
                rows.matches("2 of 2 slaves in sync").count() == GROUPS && rows.matches("\"voter\"").count() == 2;
            let holds = !rows.contains("FAILED") && warning.map_or(is_whole, |warning| rows.contains(warning));
            holds.then_some(()).ok_or_else(|| format!("health has {rows}; exits: {:?}", self.nodes.board().exits))
        };
        wait(&self.world, WORKS, is_so).await
    }
}

/// Repeats `attempt` until it succeeds. Its last error is the finding of `checker`.
pub(super) async fn wait<T>(
    world: &World,
    checker: &'static str,
    attempt: impl AsyncFn() -> Result<T, String>,
) -> Result<T, Violation> {
    let outcome = repeat(world, WORKS_WITHIN, |_| Duration::from_millis(500), attempt).await;
    outcome.map_err(|finding| Violation::new(checker, finding))
}
