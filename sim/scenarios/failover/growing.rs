//! A single broker becomes a group of three: in the right order with a copy that takes time, and in the wrong order.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::try_join;
use metaq::env::Disk;
use metaq::store::epoch::EpochFile;

use super::drafts::{cluster, isolate};
use crate::checkers::Violation;
use crate::client::Producer;
use crate::disk::disk_of;
use crate::draft::Draft;
use crate::faults::{Fault, GroupFault};
use crate::kit::promises::UNTOUCHED;
use crate::kit::replication::slaves::make_group;
use crate::kit::tables::{Entries, commit, entries, make_topic};
use crate::plan::{Plan, Send};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::stage::failover::WHOLE_WITHIN;
use crate::stage::failover::checkers::{LIVELY, Watched};
use crate::stage::failover::machines::NAMESERVER_DATA;
use crate::trace::What;
use crate::well_known::{GROUP, STORE, TOPIC};
use crate::world::{NodeId, Verdict, World};

pub const SERVES: &str = "sends go on while a new member copies the log";
const KEPT: &str = "a group has the tables of the broker that it grew from";

/// The log of so many messages takes over 10 s at [`BYTES_PER_SECOND`].
const BACKLOG: u64 = 80;
const BYTES_PER_SECOND: u64 = 12_000;
/// The adoption itself makes the master open its store again.
const PAUSE_MAX: Duration = Duration::from_secs(4);

pub const GROW: Scenario = Scenario {
    play: |world, plan| grow(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_grow",
        "a single broker grows to three under load, and a disk is replaced, each with a slow copy; in some runs the old store \
         is slow to open, or its process dies during the copy",
        slow_copies,
    )
}
.reaches("a single broker served while a slow copy made it a group");

pub const WRONG_ORDER: Scenario = Scenario {
    play: |world, plan| wrong_order(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_wrong_order",
        "a single broker's store meets a group that was formed without it, and is refused; the way out keeps all that it has",
        |draft| _ = cluster(draft),
    )
}
.reaches("a store of another history was refused");

fn slow_copies(draft: &mut Draft) {
    cluster(draft).set("haFlowControlEnable", true).set("maxHaTransferByteInSecond", BYTES_PER_SECOND);
    // Only a controller on another machine votes while the old store's disk stalls.
    draft.failover().apart = draft.random("slow to open").chance(500);
}

async fn grow(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::new(&world, &plan);
    let mut random = world.random("story");
    let workload = stage.begin();
    let (first, tables) = stage.run_single(BACKLOG).await?;
    world.boot(first);
    if stage.layout().apart {
        world.disk(first).stall(Duration::from_millis(random.between(4_000, 7_000)));
    }
    stage.members[0][1..].iter().for_each(|node| stage.launch(*node));
    stage.serves(first).await?;
    if random.chance(300) {
        // Two members with a part of the log must not go on without it.
        world.sleep(Duration::from_secs(4)).await;
        world.kill(first);
        world.sleep(Duration::from_secs(5)).await;
        world.boot(first);
        stage.serves(first).await?;
    }
    let is_done = Cell::new(false);
    let procedures = async {
        let began = world.now();
        stage.become_whole().await?;
        sometimes!(world.now() - began > PAUSE_MAX, "a single broker served while a slow copy made it a group");
        let machine = world.name(stage.members[0][2]);
        Fault::Group(GroupFault::DiskEmptied { machine, down_us: 100_000 }).apply(&world);
        world.sleep(Duration::from_secs(1)).await;
        stage.become_whole().await?;
        is_done.set(true);
        Ok(())
    };
    try_join(procedures, stage.keep_sending(&is_done)).await?;
    stage.heal(&workload).await?;
    stage.all_have(&tables).await?;
    stage.judge(&workload).await
}

async fn wrong_order(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::new(&world, &plan);
    let shelf = world.add_node("shelf");
    let workload = stage.begin();
    let (first, tables) = stage.run_single(5).await?;
    let old_epoch = last_epoch(&world, first);
    world.disk(first).swap_with(&world.disk(shelf));
    stage.watch().groups[0] = Watched::default();
    world.boot(first);
    stage.members[0][1..].iter().for_each(|node| stage.launch(*node));
    stage.become_whole().await?;
    // One pair of histories in 5,000 draws numbers so close that only the comparison of the logs tells them apart.
    if stage.group(0).is_some_and(|group| group.epoch.abs_diff(old_epoch) < 110_000) {
        return Ok(());
    }

    stage.switch_off(first).await?;
    world.disk(first).swap_with(&world.disk(shelf));
    // A store that reaches no controller at its start is opened, and refused once it applies.
    let files = files_of(&world, first);
    let is_opened = world.random("story").chance(300);
    if is_opened {
        isolate(&world.name(first), 3_000).apply(&world);
    }
    world.excuse(first);
    world.boot(first);
    let says_why = |words: &str| words.contains("another history").then_some(());
    let refusals = || world.noted(first, |noted| says_why(&noted.words).filter(|()| noted.what == What::Ended));
    stage.wait(WHOLE_WITHIN, UNTOUCHED, || refusals().pop().ok_or("it is not refused".to_owned())).await?;
    sometimes!("a store of another history was refused");
    // Its service manager gives up.
    world.set_program(first, |_| {});
    world.sleep(Duration::from_secs(2)).await;
    world.take_excuse(first);
    let after = files_of(&world, first);
    if let Some(path) = files.keys().chain(after.keys()).find(|path| !is_opened && files.get(*path) != after.get(*path))
    {
        return Err(Violation::new(UNTOUCHED, format!("{} has changed", path.display())));
    }

    stage.begin_anew_with(first);
    stage.become_whole().await?;
    stage.heal(&workload).await?;
    stage.all_have(&tables).await?;
    stage.judge(&workload).await
}

impl Stage {
    /// Runs the first member without failover, fills its store, and stops it. Its next start has the flags for failover.
    async fn run_single(&self, messages: u64) -> Result<(NodeId, Entries), Violation> {
        let world = &self.world;
        let first = self.members[0][0];
        self.servers().into_iter().for_each(|node| world.disk(node).make_steady());
        self.machines().flagged.remove(&first);
        self.machines().peers.entry(first).and_modify(Vec::clear);
        let nameservers = self.controllers.iter().filter(|_| self.layout().apart);
        nameservers.chain([&first]).for_each(|node| self.launch(*node));
        let cluster = self.cluster();
        cluster.make_topic(0).await;
        let mut producer = self.producer();
        for _ in 0..messages {
            while !self.send(&mut producer, 1_500).await {
                world.sleep(Duration::from_millis(200)).await;
            }
        }
        make_group(&cluster).await?;
        cluster.ask(0, make_topic(1)).await?;
        cluster.ask(0, commit(GROUP, 1)).await?;
        let tables = entries(&cluster, first).await.ok_or_else(|| Violation::new(KEPT, "they cannot be read"))?;
        self.switch_off(first).await?;
        self.machines().flagged.insert(first);
        self.machines().peers.entry(first).and_modify(|peers| *peers = self.nameservers());
        Ok((first, tables))
    }

    /// The way out that the refusal names.
    fn begin_anew_with(&self, first: NodeId) {
        let world = &self.world;
        for node in self.servers() {
            if world.is_alive(node) {
                world.kill(node);
            }
            let _ = disk_of(world, node).remove_dir_all(&Path::new(NAMESERVER_DATA).join("controller"));
            world.disk(node).settle();
        }
        self.members[0].iter().filter(|node| **node != first).for_each(|node| world.disk(*node).wipe());
        self.watch().groups[0] = Watched::default();
        for node in self.servers() {
            world.restart(node);
            self.launch(node);
        }
    }

    async fn serves(&self, node: NodeId) -> Verdict {
        self.wait(WHOLE_WITHIN, LIVELY, || self.broker(node).map(drop).ok_or("the old store is not open".to_owned()))
            .await
    }

    fn producer(&self) -> Producer {
        Producer::new(self.world.clone(), self.clients.admin, &self.nameservers(), TOPIC)
    }

    async fn send(&self, producer: &mut Producer, bytes: u32) -> bool {
        let message = self.world.next_message();
        producer.send(&Send { message, bytes, queue: message as u32, ..Send::default() }).await
    }

    async fn keep_sending(&self, is_done: &Cell<bool>) -> Verdict {
        let world = &self.world;
        let mut producer = self.producer();
        let mut acknowledged = self.world.now();
        while !is_done.get() {
            let is_acknowledged = self.send(&mut producer, 20).await;
            if world.now() - acknowledged > PAUSE_MAX {
                return Err(Violation::new(SERVES, format!("no send was acknowledged since {acknowledged:.3?}")));
            }
            if is_acknowledged {
                acknowledged = world.now();
            }
            world.sleep(Duration::from_millis(300)).await;
        }
        Ok(())
    }

    async fn all_have(&self, tables: &Entries) -> Verdict {
        for node in &self.members[0] {
            let own = entries(&self.cluster(), *node).await.unwrap_or_default();
            if let Some((key, was)) = tables.iter().find(|(key, was)| own.get(*key) != Some(*was)) {
                let finding = format!("{} has {:?} for {key}, not {was}", self.world.name(*node), own.get(key));
                return Err(Violation::new(KEPT, finding));
            }
        }
        Ok(())
    }
}

fn last_epoch(world: &World, node: NodeId) -> i32 {
    let disk: Arc<dyn Disk> = Arc::new(disk_of(world, node));
    EpochFile::open(&disk, Path::new(STORE)).ok().and_then(|file| file.epochs().last()).map_or(0, |epoch| epoch.number)
}

fn files_of(world: &World, node: NodeId) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let paths = world.disk(node).paths().into_iter();
    let disk = disk_of(world, node);
    paths
        .filter(|path| path.starts_with(STORE))
        .map(|path| (path.clone(), disk.read_to_end(&path, 1 << 30).ok()))
        .collect()
}
