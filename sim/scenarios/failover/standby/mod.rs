//! The first site is lost or given up, and an operator takes over from the standby's folder (INV-SB-1 to 5).
//!
//! [`first_site`] has what happens before, and [`second_site`] the take-over. Even seeds have a bucket, except
//! where the disks are [`filling`].

mod broken_copy;
mod clients;
mod filling;
mod first_site;
mod log;
mod second_site;

use std::sync::Arc;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::env::Millis;
use serde_json::Value;

use self::clients::{Clients, POPPERS, PULLERS, Sent, TOPIC};
use super::recovery::nodes::Nodes;
use super::recovery::wait;
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::kit::operator::work_on;
use crate::plan::{BUCKET_HOURS, Plan};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::security::Security;
use crate::standby::{self, CATCHES_UP, ROUND_TRIPS_MS, STANDBY};
use crate::world::{NodeId, Verdict, World};

/// INV-SB-2.
const PREFIX: &str = "the log after a take-over is a prefix of the confirmed one";
/// INV-SB-2.
pub(crate) const OWED: &str = "after a take-over, a group gets all that it is owed";
/// INV-SB-4.
pub(crate) const KEPT: &str = "a standby keeps its copy until the new one is whole";
/// INV-SB-5.
pub(crate) const HARMLESS: &str = "a site that returns changes neither the new cluster nor its bucket";
const FORGOTTEN: &str = "only a stopped standby is forgotten";
const WORKS: &str = "both sites work";

const TAKEN_OVER: &str = "consumers got all that they were owed at the second site";

pub const SITE_LOST: Scenario = Scenario {
    name: "standby_site_lost",
    story: "after elections and cuts the first site is lost; the standby takes over, and the first site returns",
    mark: TAKEN_OVER,
    draft,
    play: |world, plan| play(world, plan, Story::SiteLost).boxed_local(),
};

pub const OUTRUN: Scenario = Scenario {
    name: "standby_outrun",
    story: "a master deletes what its standby lacks; the site is lost before, while or after the copy is replaced",
    mark: "a master had deleted what its standby lacked",
    draft: |d| {
        draft(d);
        let every_hour = Vec::from_iter((0..24).map(|hour| hour.to_string())).join(";");
        d.set("fileReservedTime", 1).set("deleteWhen", every_hour).set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| play(world, plan, Story::Outrun).boxed_local(),
};

pub const MOVE: Scenario = Scenario {
    name: "standby_move",
    story: "a standby is forgotten and returns, a replica group is founded, and a planned move loses nothing",
    mark: "a planned move lost nothing",
    draft: |d| {
        draft(d);
        // Users are copied only among servers that have credentials.
        d.security(Security::Users);
    },
    play: |world, plan| play(world, plan, Story::Move).boxed_local(),
};

pub const BROKEN_COPY: Scenario = Scenario {
    name: "standby_broken_copy",
    story: "one of a standby's two copies cannot start; the other follows an election, and after a repair a move loses nothing",
    mark: "a standby went on beside a copy that failed",
    draft: MOVE.draft,
    play: |world, plan| play(world, plan, Story::BrokenCopy).boxed_local(),
};

pub const FILLING: Scenario = Scenario {
    name: "standby_filling",
    story: "all disks fill while a group has stopped; the slaves, the next master, the standby and the second site keep what \
            the group is owed, and delete it once the group is reset",
    mark: "an unread message held the oldest segment of a filling disk",
    draft: |d| {
        without_bucket(d);
        d.set("cleanFileForciblyEnable", true).set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| play(world, plan, Story::Filling).boxed_local(),
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Story {
    BrokenCopy,
    Filling,
    SiteLost,
    Outrun,
    Move,
}

fn without_bucket(d: &mut Draft) {
    let security = *d.random("security").pick(&[Security::Open, Security::Users]);
    d.lan().usual().in_memory().flush(&[AsyncFlush, SyncFlush]).security(security).own_clients(&[], 60);
    d.set("mappedFileSizeCommitLog", 16_384);
}

fn draft(d: &mut Draft) {
    without_bucket(d);
    if d.plan().seed.is_multiple_of(2) {
        d.set(BUCKET_HOURS, 168);
    }
}

async fn play(world: World, plan: Arc<Plan>, story: Story) -> Verdict {
    let node = world.add_node("operator");
    let own = world.clone();
    work_on(&world, node, move || async move { Sites::new(own, plan, node).work(story).await }).await
}

struct Sites {
    world: World,
    plan: Arc<Plan>,
    node: NodeId,
    random: Stream,
    clients: Clients,
    /// The site that serves, and its hosts.
    site: Nodes,
    hosts: Vec<NodeId>,
    standby: NodeId,
    /// A machine at the second site, from which the standby can be asked.
    beside_standby: NodeId,
}

impl Sites {
    fn new(world: World, plan: Arc<Plan>, node: NodeId) -> Sites {
        let mut random = world.random("operator");
        let site = Nodes::as_up(&world, &plan, 1);
        let hosts = Vec::from_iter(["a", "b", "c"].map(|name| site.add(&format!("host-{name}"))));
        let clients = Clients::new(&site);
        let round_trip_ms = *random.pick(&ROUND_TRIPS_MS);
        let [standby, beside_standby] =
            [STANDBY, "beside-standby"].map(|name| standby::add_distant(&world, name, round_trip_ms));
        let it = Sites { world, plan, node, random, clients, site, hosts, standby, beside_standby };
        it.synchronize_clocks();
        it
    }

    async fn work(mut self, story: Story) -> Verdict {
        self.hosts.iter().for_each(|host| self.site.start(*host, &self.hosts));
        let (site, standby, peers) = (self.site.clone(), self.standby, self.site.addresses(&self.hosts));
        standby::launch(&self.world, standby, &self.plan, move || site.settings(standby, 0, &peers));
        self.await_whole().await?;
        self.start_clients(0).await?;
        self.await_standby().await?;
        match story {
            Story::BrokenCopy => {
                self.found_group().await?;
                self.break_copy().await?;
                self.move_site().await
            }
            Story::Filling => self.fill_disks().await,
            Story::SiteLost => {
                self.disturb().await?;
                self.let_standby_fall_behind().await;
                self.lose_site_and_take_over().await
            }
            Story::Outrun => {
                self.outrun_standby().await?;
                self.lose_site_and_take_over().await
            }
            Story::Move => {
                self.forget_standby().await?;
                self.found_group().await?;
                self.move_site().await
            }
        }
    }

    /// A standby's lag needs that.
    fn synchronize_clocks(&self) {
        for node in self.world.nodes_by_name().into_values() {
            let clock = self.world.oscillator(node);
            clock.shift(self.wall().0 - clock.now().0);
        }
    }

    fn wall(&self) -> Millis {
        self.world.oscillator(self.node).now()
    }

    fn groups(&self) -> usize {
        self.site.board().groups
    }

    fn master(&self, group: usize) -> NodeId {
        *self.site.board().masters[group].last().expect("the replica group has been whole")
    }

    fn sent(&self, group: usize) -> Vec<Sent> {
        self.clients.book().sent.iter().copied().filter(|sent| sent.group == group).collect()
    }

    async fn start_clients(&self, group: usize) -> Verdict {
        self.insist(WORKS, "topic create", &format!("{TOPIC} -q 1 --replace")).await?;
        for consumers in [PULLERS, POPPERS] {
            self.insist(WORKS, "group create", &format!("{consumers} --replace")).await?;
        }
        self.clients.start(group);
        Ok(())
    }

    async fn await_standby(&self) -> Verdict {
        self.insist(CATCHES_UP, "standby wait", &format!("{STANDBY} --timeout 20s")).await.map(drop)
    }

    /// Waits until all members are in sync and all controllers vote.
    async fn await_whole(&self) -> Verdict {
        let is_whole = async || {
            let rows = self.run("cluster health", "").await?;
            let lines = rows.as_array().into_iter().flatten().map(|row| format!("{} {}", row["state"], row["what"]));
            let rows = Vec::from_iter(lines).join("; ");
            let holds = rows.matches("2 of 2 slaves in sync").count() == self.groups()
                && rows.matches("\"voter\"").count() == 2;
            holds.then_some(()).ok_or_else(|| format!("health has {rows}; exits: {:?}", self.site.board().exits))
        };
        wait(&self.world, WORKS, is_whole).await
    }

    async fn run(&self, command: &str, words: &str) -> Result<Value, String> {
        let outcome = self.site.command(self.node, &self.hosts, command, words).await;
        outcome.map_err(|error| format!("`{command}`: {error:#}"))
    }

    async fn insist(&self, checker: &'static str, command: &str, words: &str) -> Result<Value, Violation> {
        wait(&self.world, checker, async || self.run(command, words).await).await
    }

    async fn sleep_ms(&mut self, least: u64, most: u64) {
        self.world.sleep(std::time::Duration::from_millis(self.random.between(least, most))).await;
    }

    /// Kills a machine's process, or cuts its power.
    fn crash(&mut self, node: NodeId) {
        match self.random.chance(500) {
            true => self.world.power_cut(node),
            false => self.world.kill(node),
        }
    }
}
