//! Lite topics keep their messages, their order and their groups' progress through elections, power cuts and corrupt runs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use metaq::proto::remoting::{Command, response};

use super::caller::Caller;
use super::cut_off::SENT_ON_WITHIN;
use super::drafts::{cluster, cut, kill, power_cut};
use super::owed::ensure;
use crate::checkers::Violation;
use crate::client::requests;
use crate::kit::lite::{self, Delivered, Member};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{NodeId, Verdict, World};

pub(crate) const DENSE: &str = "a lite topic has dense offsets, the same on every replica";
pub(crate) const IN_ORDER: &str = "a lite group gets each message in order, and none after its ack";
pub(crate) const SUBSCRIBED: &str = "a lite consumer gets only the names that it has subscribed to";
/// INV-LITE-4.
pub(crate) const LIVES: &str = "a lite topic ends after its idle time, and not before";
/// INV-LITE-5.
pub(crate) const APART: &str = "a blocked lite topic delays no other";

pub const LITE: Scenario = Scenario {
    name: "lite",
    mark: "a lite topic began a new life",
    story: "lite topics are sent to, pulled and consumed across elections, power cuts and corrupt runs, and one expires",
    draft: |draft| {
        cluster(draft).set("mappedFileSizeCommitLog", 16 << 10).set("slaveReadEnable", true);
        draft.set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const PARENT: &str = "chat";
/// A parent whose names expire after a minute, which `minLiteTTl` lengthens to [`IDLE`].
const BRIEF: &str = "brief";
const IDLE: Duration = Duration::from_secs(75);
const GROUP: &str = "web";
const MEMBER: Member = Member { group: GROUP, parent: PARENT, id: "lite-consumer" };
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
const SENDS_A_ROUND: usize = 30;
/// For a replica to catch up, or to rebuild a run.
const SETTLES_WITHIN: Duration = Duration::from_secs(15);

struct Chat {
    world: World,
    caller: Caller,
    /// Each name's messages by their offsets, as far as they were read. A send that was repeated can stand twice.
    stored: BTreeMap<&'static str, Vec<u64>>,
    acknowledged: BTreeMap<&'static str, BTreeSet<u64>>,
    /// The group's next offset in each name.
    consumed: BTreeMap<String, u64>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let workload = stage.begin();
    for request in
        [lite::make_parent(PARENT, -1), lite::make_parent(BRIEF, 1), requests::put_group(&lite::group(GROUP, PARENT))]
    {
        caller.insist(request).await?;
    }
    let mut chat = Chat {
        world: world.clone(),
        caller,
        stored: BTreeMap::new(),
        acknowledged: BTreeMap::new(),
        consumed: BTreeMap::new(),
    };
    let mut random = world.random("lite");
    for _ in 0..3 {
        let names = Vec::from_iter((0..SENDS_A_ROUND).map(|_| *random.pick(&NAMES)));
        chat.send_and_consume(&names).await?;
        let master = chat.caller.master();
        match *random.pick(&["kill", "power", "cut"]) {
            "kill" => kill(&world.name(master), 2_000).apply(&world),
            "power" => power_cut(&world.name(master), 2_000).apply(&world),
            _ => chat.send_to_cut_off(master, 8_000).await,
        }
        chat.caller.await_successor(master).await?;
        stage.become_whole().await?;
        chat.send(&NAMES).await?;
        chat.corrupt_a_run(*random.pick(&stage.members[0]));
        for member in &stage.members[0] {
            chat.compare(*member).await?;
        }
    }
    chat.send_and_consume(&NAMES).await?;
    chat.suspend().await?;
    chat.read_ahead_of_cut_off().await?;
    stage.become_whole().await?;
    chat.expire().await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

impl Chat {
    async fn send(&mut self, names: &[&'static str]) -> Verdict {
        for name in names {
            let message = self.world.next_message();
            self.caller.insist(lite::send(PARENT, name, message)).await?;
            self.acknowledged.entry(name).or_default().insert(message);
        }
        for name in NAMES {
            let read = self.read(self.caller.master(), PARENT, name, 0).await?;
            let known = self.stored.entry(name).or_default();
            let acknowledged = self.acknowledged.entry(name).or_default();
            let is_whole = read.starts_with(known) && acknowledged.iter().all(|message| read.contains(message));
            ensure(is_whole, DENSE, format!("{name} has {read:?} after {known:?}; acknowledged: {acknowledged:?}"))?;
            *known = read;
        }
        Ok(())
    }

    /// The master stores these, cannot confirm them, and truncates them when it returns.
    async fn send_to_cut_off(&self, master: NodeId, for_ms: u64) {
        for peer in self.caller.peers_of(master) {
            cut(&self.world.name(master), &self.world.name(peer), for_ms).apply(&self.world);
        }
        join_all(NAMES.map(|name| self.caller.call(master, lite::send(PARENT, name, self.world.next_message())))).await;
    }

    /// A reader that comes from the new master is ahead of the old one, which must not send it back to the start.
    async fn read_ahead_of_cut_off(&mut self) -> Verdict {
        let ([name, ..], old) = (NAMES, self.caller.master());
        let knows_at = self.world.now() + SENT_ON_WITHIN;
        self.send_to_cut_off(old, SENT_ON_WITHIN.as_millis() as u64 + 2_000).await;
        self.caller.await_successor(old).await?;
        self.send(&[name; 3]).await?;
        self.world.sleep(knows_at.saturating_sub(self.world.now())).await;
        let answer = self.caller.call(old, lite::pull(GROUP, PARENT, name, self.stored[name].len() as u64)).await;
        let is_sent_back = answer.as_ref().is_some_and(|answer| answer.code == response::PULL_OFFSET_MOVED);
        ensure(!is_sent_back, DENSE, format!("a pull of {name} at a master that is cut off got {answer:?}"))
    }

    fn corrupt_a_run(&self, member: NodeId) {
        let disk = self.world.disk(member);
        let mut runs = disk.paths();
        runs.retain(|path| {
            path.parent().is_some_and(|folder| folder.ends_with("lite"))
                && path.file_name().is_some_and(|name| name.to_string_lossy().parse::<u64>().is_ok())
        });
        if !runs.is_empty() {
            let run: &PathBuf = self.world.random("run").pick(&runs);
            disk.flip_bit(run, 20, 0).expect("the run was just listed");
        }
    }

    async fn compare(&self, member: NodeId) -> Verdict {
        for (name, stored) in &self.stored {
            let read = self.read(member, PARENT, name, stored.len()).await?;
            let at = self.world.name(member);
            ensure(read == *stored, DENSE, format!("{name} has {read:?} at {at}, and {stored:?} at the master"))?;
        }
        Ok(())
    }

    /// All messages of a name at one member, once it has `expected` of them.
    async fn read(&self, member: NodeId, parent: &str, name: &str, expected: usize) -> Result<Vec<u64>, Violation> {
        let deadline = self.world.now() + SETTLES_WITHIN;
        let mut messages = Vec::new();
        loop {
            let from = messages.len();
            let answer = self.caller.call(member, lite::pull(GROUP, parent, name, from as u64)).await;
            match answer {
                Some(answer) if answer.code == response::SUCCESS => {
                    for it in lite::delivered(&answer).map_err(|finding| Violation::new(DENSE, finding))? {
                        let is_next = it.name == name && it.offset == messages.len() as u64;
                        ensure(is_next, DENSE, format!("a pull of {name} from {from} returned {it:?}"))?;
                        messages.push(it.message);
                    }
                }
                Some(answer) if answer.code == response::PULL_NOT_FOUND && from >= expected => return Ok(messages),
                other => {
                    let may_heal = other.as_ref().is_none_or(|answer| answer.code != response::PULL_OFFSET_MOVED);
                    let finding = format!("a pull of {name} from {from} at {} got {other:?}", self.world.name(member));
                    ensure(may_heal && self.world.now() < deadline, DENSE, finding)?;
                    self.world.sleep(Duration::from_millis(200)).await;
                }
            }
        }
    }

    /// Meanwhile one name has a batch out, and the consumer has unsubscribed from another.
    async fn send_and_consume(&mut self, names: &[&'static str]) -> Verdict {
        let [blocked, left, others @ ..] = NAMES;
        self.subscribe("COMPLETE_ADD", &NAMES).await?;
        self.consume(&NAMES, IN_ORDER).await?;
        self.send(&[blocked]).await?;
        let out = self.receive().await?;
        self.subscribe("PARTIAL_REMOVE", &[left]).await?;
        self.send(&[&[blocked, left], names].concat()).await?;
        self.consume(&others, APART).await?;
        self.acknowledge(out, &[blocked]).await?;
        self.subscribe("PARTIAL_ADD", &[left]).await?;
        self.consume(&NAMES, IN_ORDER).await
    }

    /// The group has finished all names before.
    async fn suspend(&mut self) -> Verdict {
        let [name, ..] = NAMES;
        self.send(&[name]).await?;
        for _ in 0..3 {
            let batch = self.receive().await?;
            let is_first = !batch.is_empty() && batch.iter().all(|it| it.attempts == 1);
            ensure(is_first, IN_ORDER, format!("a message that was only suspended came as {batch:?}"))?;
            for it in batch {
                self.caller.insist(it.suspend(GROUP, PARENT)).await?;
            }
        }
        self.consume(&NAMES, IN_ORDER).await
    }

    async fn subscribe(&self, action: &str, names: &[&str]) -> Verdict {
        self.caller.insist(MEMBER.subscribe(action, names, None)).await.map(drop)
    }

    async fn receive(&self) -> Result<Vec<Delivered>, Violation> {
        let is_final = |answer: &Command| [response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code);
        let answer = self.caller.insist_until(MEMBER.receive(8, 60_000, 300), is_final).await?;
        lite::delivered(&answer).map_err(|finding| Violation::new(IN_ORDER, finding))
    }

    /// Takes all that these names have. `checker` objects if a part does not come.
    async fn consume(&mut self, names: &[&str], checker: &'static str) -> Verdict {
        let deadline = self.world.now() + SETTLES_WITHIN;
        loop {
            let batch = self.receive().await?;
            let is_idle = batch.is_empty();
            self.acknowledge(batch, names).await?;
            let next = |name: &str| self.consumed.get(name).map_or(0, |next| *next as usize);
            let unread = names.iter().find(|name| next(name) < self.stored.get(*name).map_or(0, Vec::len));
            if is_idle && unread.is_none() {
                return Ok(());
            }
            ensure(self.world.now() < deadline, checker, format!("the group does not get the rest of {unread:?}"))?;
        }
    }

    async fn acknowledge(&mut self, batch: Vec<Delivered>, names: &[&str]) -> Verdict {
        for it in batch {
            ensure(names.contains(&&*it.name), SUBSCRIBED, format!("{it:?} came, though only {names:?} may"))?;
            let next = self.consumed.entry(it.name.clone()).or_default();
            let is_next = it.offset == *next && self.stored[&*it.name].get(*next as usize) == Some(&it.message);
            ensure(is_next, IN_ORDER, format!("{it:?} came where offset {next} was due"))?;
            *next += 1;
            self.caller.insist(it.ack(GROUP, PARENT)).await?;
        }
        Ok(())
    }

    async fn expire(&self) -> Verdict {
        self.caller.insist(requests::configure(format!("minLiteTTl={}", IDLE.as_millis()))).await?;
        let margin = Duration::from_secs(5);
        let [first, second] = [(); 2].map(|()| self.world.next_message());
        self.caller.insist(lite::send(BRIEF, "job", first)).await?;
        self.world.sleep(IDLE - margin).await;
        let kept = self.read(self.caller.master(), BRIEF, "job", 0).await?;
        ensure(kept.contains(&first), LIVES, format!("after {:?} it has {kept:?}", IDLE - margin))?;
        self.world.sleep(4 * margin).await;
        self.caller.insist(lite::send(BRIEF, "job", second)).await?;
        for member in &self.caller.stage.members[0] {
            self.world.sleep(Duration::from_secs(1)).await;
            let anew = self.read(*member, BRIEF, "job", 1).await?;
            ensure(anew.first() == Some(&second), LIVES, format!("after its idle time and {second} it has {anew:?}"))?;
        }
        sometimes!(true, "a lite topic began a new life");
        Ok(())
    }
}
