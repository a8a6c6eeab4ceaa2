//! The one thing that a NameServer keeps on its disk, the kv config, and what a bad disk may not cost: routes.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, join_all, select};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::{Violation, linearizable};
use crate::client::{Remote, requests};
use crate::cluster::Cluster;
use crate::faults::{self, Calls, DiskFault, Draw, Fault, ProcessFault};
use crate::history::Event;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::triggers::{self, Moment};
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

/// Checks that a NameServer shows no KV change to a client that a power cut could still undo.
pub const KV_CONFIG: Scenario = Scenario {
    name: "nameserver_disk",
    mark: "a kv change failed or got no response",
    story: "clients put, delete and get keys at a NameServer that dies and whose disk stalls and fails: there is one order of \
            it, and routes do not wait for the disk",
    draft: |d| {
        d.lan().nameservers(1..=1).fault(1..=6, "trouble", trouble);
        let mut random = d.random("when");
        d.aimed_fault(3..=5, "at a save", &[Moment::Save("kvConfig".to_owned()), Moment::OtherSync], trouble);
        d.each_fault(|timed| {
            timed.at_us = random.below(OPERATIONS * PAUSE_US_MAX / 2);
            timed
                .after
                .iter_mut()
                .for_each(|trigger| (trigger.delay_us, trigger.within_us) = (trigger.delay_us % 5_000, 0));
        });
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const CLIENTS: u64 = 3;
/// Of each client.
const OPERATIONS: u64 = 30;
const PAUSE_US_MAX: u64 = 200_000;
const KEYS: [&str; 3] = ["a", "b", "c"];
const KV_FILES: [&str; 2] = ["/data/nameserver/namesrv/kvConfig.json", "/data/nameserver/namesrv/kvConfig.json.bak"];
/// How long a request may take.
const LIMIT: Duration = Duration::from_secs(1);

fn trouble(d: &mut Draw<'_>) -> Fault {
    let machine = d.roster.nameservers[0].clone();
    let for_us = d.us_up_to(3_000);
    let calls = Calls { machine: machine.clone(), count: d.random.between(1, 6) as u32, for_us };
    match d.random.below(8) {
        0 | 1 => Fault::Process(ProcessFault::Kill { machine, down_us: for_us / 10 }),
        2 | 3 => Fault::Process(ProcessFault::PowerCut { machine, down_us: for_us / 10 }),
        4 => Fault::Disk(DiskFault::Stall { machine, for_us }),
        5 => Fault::Disk(DiskFault::WriteErrors(calls)),
        6 => Fault::Disk(DiskFault::RenameErrors(calls)),
        _ => Fault::Disk(DiskFault::DirSyncErrors(calls)),
    }
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let client = |index| Client::new(&cluster, world.add_node(&format!("client-{index}")), index << 32);
    let changes = join_all((1..=CLIENTS).map(client).map(Client::run));
    begin_faults(&world, &plan);
    select(changes, Box::pin(watch_routes(&cluster))).await;
    world.sleep((world.began() + plan.faults_end()).saturating_sub(world.now())).await;
    triggers::end(&world).await;
    faults::heal(&world);
    let mut last = Client::new(&cluster, cluster.admin, 0);
    for _ in 0..2 {
        world.sleep(LIMIT * 2).await;
        last.remote.disconnect();
        for key in KEYS {
            if !last.get(key).await {
                return Err(Violation::new("a NameServer starts", "it does not answer after the last fault"));
            }
        }
        world.power_cut(cluster.nameservers[0]);
        world.boot(cluster.nameservers[0]);
    }
    linearizable(&world.history().events())
}

/// A process that has answered once answers every request for a route at once, for as long as it lives.
async fn watch_routes(cluster: &Cluster) {
    let world = &cluster.world;
    let node = cluster.nameservers[0];
    let mut remote = Remote::new(world.env(cluster.admin), &cluster.nameserver_addresses()[0]);
    let mut has_answered = None;
    loop {
        let ask = requests::route(TOPIC);
        let life = world.incarnation(node);
        let answer = remote.call(ask, LIMIT / 2).await;
        let lives = world.is_alive(node) && world.incarnation(node) == life;
        if let (Err(error), true) = (&answer, lives && has_answered == Some(life)) {
            world.violated(Violation::new("routes do not wait for a disk", error.to_string()));
        }
        has_answered = answer.is_ok().then_some(life);
        world.sleep(Duration::from_millis(100)).await;
    }
}

struct Client {
    world: World,
    node: NodeId,
    nameserver: NodeId,
    remote: Remote,
    /// The number of its last operation; each client has its own.
    number: u64,
}

impl Client {
    fn new(cluster: &Cluster, node: NodeId, number: u64) -> Client {
        let remote = Remote::new(cluster.world.env(node), &cluster.nameserver_addresses()[0]);
        Client { world: cluster.world.clone(), node, nameserver: cluster.nameservers[0], remote, number }
    }

    async fn run(mut self) {
        let mut random = self.world.random(&format!("client {}", self.node.0));
        for _ in 0..OPERATIONS {
            self.world.sleep(Duration::from_micros(random.below(PAUSE_US_MAX))).await;
            let key = *random.pick(&KEYS);
            match random.below(4) {
                0 => drop(self.change(key, Some(self.number)).await),
                // As an operator does it: once more after an error.
                1 => drop(self.change(key, None).await || self.change(key, None).await),
                _ => drop(self.get(key).await),
            }
        }
    }

    /// Puts or deletes; false if it is unknown what became of that, as after any error.
    async fn change(&mut self, key: &str, value: Option<u64>) -> bool {
        self.number += 1;
        self.world.history().add(self.node, Event::Writing(self.number, key.into(), value));
        let ask = match value {
            Some(value) => Command::request(request::PUT_KV_CONFIG).with("value", &value.to_string()),
            None => Command::request(request::DELETE_KV_CONFIG),
        };
        let is_done = self.call(ask, key).await.is_some_and(|answer| answer.code == response::SUCCESS);
        crate::sometimes!(!is_done, "a kv change failed or got no response");
        if is_done {
            self.world.history().add(self.node, Event::Wrote(self.number, true));
        }
        if is_done && value.is_some() {
            self.check_durable(key);
        }
        is_done
    }

    /// A power cut at this moment would leave the file, or its backup if the next save is under way. Requests without a
    /// response are exempt.
    fn check_durable(&self, key: &str) {
        let drive = self.world.disk(self.nameserver);
        if KV_FILES.iter().all(|path| drive.peek_durable(Path::new(path), 0, 1).is_none()) {
            let finding = format!("the put of {key} was acknowledged, but a power cut would take {}", KV_FILES[0]);
            self.world.violated(Violation::new("an acknowledged key is durable", finding));
        }
    }

    /// False if no answer came.
    async fn get(&mut self, key: &str) -> bool {
        self.number += 1;
        self.world.history().add(self.node, Event::Reading(self.number, key.into()));
        let Some(answer) = self.call(Command::request(request::GET_KV_CONFIG), key).await else { return false };
        let value = answer.ext("value").and_then(|value| value.parse().ok());
        self.world.history().add(self.node, Event::Read(self.number, value));
        true
    }

    async fn call(&mut self, ask: Command, key: &str) -> Option<Command> {
        self.remote.call(ask.with("namespace", "n").with("key", key), LIMIT).await.ok()
    }
}
