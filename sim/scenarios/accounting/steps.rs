//! Draws the steps of a run, and has those of members and operators. The trace names each step.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::account::{Cause, NO_SKIP, ONE_POSITION};
use super::audit::column;
use super::member::Kind;
use super::model::{Model, QUEUES_MAX, QueueId, TOPIC};
use crate::checkers::Violation;
use crate::client::requests;
use crate::plan::{BUCKET_HOURS, Plan};
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{Verdict, World};

const GROUPS: usize = 3;
const STEPS: usize = 24;
const SECOND: Duration = Duration::from_secs(1);
/// How long the broker leads back a member that does not follow.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Send,
    CatchUp,
    PullOnce,
    Stop,
    LoseQueue,
    NewGroup,
    Jump,
    IgnoreLeading,
    SeekBack,
    SendBack,
    Reset,
    Dismiss,
    Resize,
    RecreateTopic,
    PassDay,
    CutPower,
    EndMaster,
    ForceElection,
    BeginDuringOutage,
}

/// The steps that a plan allows, each as often as its weight says.
fn choices(plan: &Plan) -> Vec<Step> {
    let only_if = |is_allowed: bool, weight| if is_allowed { weight } else { 0 };
    let weights = [
        (Step::Send, 6),
        (Step::CatchUp, 6),
        (Step::PullOnce, 6),
        (Step::Stop, 5),
        (Step::LoseQueue, 2),
        (Step::NewGroup, 3),
        (Step::Jump, 4),
        (Step::IgnoreLeading, 1),
        (Step::SeekBack, 1),
        (Step::SendBack, 2),
        (Step::Reset, 3),
        (Step::Dismiss, 1),
        (Step::Resize, 3),
        (Step::RecreateTopic, 3),
        (Step::PassDay, 2 + only_if(plan.settings.contains_key(BUCKET_HOURS), 7)),
        (Step::CutPower, 6),
        (Step::EndMaster, 3),
        (Step::ForceElection, only_if(plan.failover.is_some(), 3)),
        (Step::BeginDuringOutage, only_if(plan.brokers > 1, 3)),
    ];
    weights.into_iter().flat_map(|(step, weight)| std::iter::repeat_n(step, weight)).collect()
}

pub async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    let mut model = Model::new(&stage);
    model.align_clocks();
    model.open().await?;
    let choices = choices(&plan);
    for _ in 0..STEPS {
        let step = *model.random.pick(&choices);
        let index = model.random.below(GROUPS as u64) as usize;
        world.step(&format!("{step:?}, with {}", model.groups[index].member.group));
        model.take(step, index).await?;
        model.audit(index).await?;
    }
    for index in 0..GROUPS {
        model.audit_end(index).await?;
    }
    Ok(())
}

impl Model {
    async fn take(&mut self, step: Step, index: usize) -> Verdict {
        let kind = self.groups[index].member.kind;
        match step {
            Step::CatchUp => self.catch_up(index).await,
            Step::PullOnce => self.pull_once(index).await,
            Step::Stop => self.stop(index).await,
            Step::LoseQueue if !kind.stores_offsets() => self.lose_queue(index).await,
            Step::NewGroup => self.replace_group(index).await,
            Step::Jump if kind.is_push() || kind.seeks() => self.jump(index).await,
            Step::IgnoreLeading if kind.is_push() => self.ignore_leading(index).await,
            Step::SeekBack if kind.seeks() => self.seek_back(index).await,
            Step::SendBack if kind.is_push() => self.send_back(index).await,
            Step::Reset if !kind.stores_offsets() => self.reset(index).await,
            Step::Dismiss => self.dismiss(index).await,
            Step::Resize => self.resize().await,
            Step::RecreateTopic => self.recreate_topic().await,
            Step::PassDay => self.pass_day().await,
            Step::CutPower => self.cut_power().await,
            Step::EndMaster => self.end_master().await,
            Step::ForceElection => self.force_election().await,
            Step::BeginDuringOutage => self.begin_during_outage(index).await,
            // The other steps do not fit this kind of member.
            _ => self.send_some().await,
        }
    }

    /// Gives all servers the same time, because a master does not correct for its predecessor's clock
    /// (docs/limits.md, "Clocks"). The consumers' clock is a little behind: one that is ahead tells no start.
    fn align_clocks(&self) {
        let world = &self.world;
        let clock = |node| world.oscillator(node).now().0;
        let nodes = world.nodes_by_name();
        let latest = nodes.values().map(|node| clock(*node)).max().unwrap_or_default() + 100;
        for node in nodes.into_values() {
            world.shift_clock(node, latest - clock(node) - if node == self.consumers { 100 } else { 0 });
        }
    }

    pub fn any_kind(&mut self) -> Kind {
        use Kind::{
            Assigning, Broadcasting, CppPush, GoPush, OldBroadcasting, OwnOffsets, Push, Receiving, Subscribing,
        };
        let pulling = [Push, Push, GoPush, CppPush, Subscribing, Subscribing, Assigning, OwnOffsets];
        *self.random.pick(&[&pulling[..], &[Broadcasting, OldBroadcasting, Receiving]].concat())
    }

    /// Creates the topic and the first groups. In some runs the members start first, with or without a heartbeat.
    async fn open(&mut self) -> Verdict {
        for _ in 0..GROUPS {
            let kind = self.any_kind();
            let group = self.new_group(kind).await?;
            self.groups.push(group);
        }
        if self.random.chance(400) {
            sometimes!("a consumer started before its topic");
            for index in 0..GROUPS {
                self.start(index);
                if self.random.chance(500) {
                    self.heartbeats(index).await?;
                }
            }
            self.world.sleep(5 * SECOND).await;
        }
        let count = self.random.between(2, QUEUES_MAX.into()) as u32;
        self.set_queue_count(count).await?;
        self.send_some().await?;
        self.world.sleep(SECOND).await;
        for index in 0..GROUPS {
            self.first_start(index).await?;
        }
        Ok(())
    }

    /// Starts the member of a new group. It may ask for its offsets before its first heartbeat at that master.
    async fn first_start(&mut self, index: usize) -> Verdict {
        self.start(index);
        if self.groups[index].member.kind != Kind::Receiving && self.random.chance(500) {
            let broker = self.any_queue().broker;
            self.groups[index].member.heartbeat(broker).await?;
            self.send_some().await?;
            for queue in self.queues() {
                self.groups[index].member.take(queue).await?;
                // No broker knows what a member has chosen until it pulls, which it does at once.
                if !self.groups[index].member.kind.is_push() {
                    self.pull(index, queue, 2).await?;
                }
            }
        }
        self.pull_once(index).await
    }

    async fn replace_group(&mut self, index: usize) -> Verdict {
        self.audit_end(index).await?;
        let kind = self.any_kind();
        self.groups[index] = self.new_group(kind).await?;
        self.first_start(index).await
    }

    /// Pulls one queue once, with a periodic commit before or after that in some cases.
    async fn pull_once(&mut self, index: usize) -> Verdict {
        self.heartbeats(index).await?;
        let queue = self.any_queue();
        if self.random.chance(300) {
            self.commit(index).await?;
        }
        self.pull(index, queue, 2).await?;
        if self.random.chance(500) {
            self.commit(index).await?;
        }
        Ok(())
    }

    /// Shuts a member down with a last commit, or kills it.
    async fn stop(&mut self, index: usize) -> Verdict {
        if self.groups[index].member.is_running() && self.random.chance(700) {
            self.heartbeats(index).await?;
            self.commit(index).await?;
        }
        self.groups[index].member.stop();
        self.send_some().await
    }

    /// A rebalance takes a queue from the member, which asks for the offset again when the queue returns.
    async fn lose_queue(&mut self, index: usize) -> Verdict {
        self.heartbeats(index).await?;
        let queue = self.any_queue();
        self.groups[index].member.commit(queue).await?;
        self.groups[index].member.cursors.remove(&queue);
        self.send(queue, 2).await
    }

    /// Lets a member catch up after a heartbeat, so that the master of `queue` knows who pulls.
    pub async fn catch_up_as_member(&mut self, index: usize, queue: QueueId) -> Verdict {
        self.start(index);
        self.groups[index].member.heartbeat(queue.broker).await?;
        self.catch_up(index).await
    }

    /// Moves a member that has caught up past new messages of a queue. Returns the queue and the offsets passed.
    async fn pass_new_messages(&mut self, index: usize) -> Result<(QueueId, Range<u64>), Violation> {
        let queue = self.any_queue();
        self.catch_up_as_member(index, queue).await?;
        let from = self.ranges[&queue].end;
        self.send(queue, 4).await?;
        let to = from + self.random.between(1, 4);
        self.groups[index].member.cursors.entry(queue).and_modify(|cursor| cursor.next = to);
        Ok((queue, from..to))
    }

    /// A pull consumer's jump is a `seek`, which has to work and be recorded. A push consumer has to be led back.
    async fn jump(&mut self, index: usize) -> Verdict {
        let (queue, passed) = self.pass_new_messages(index).await?;
        if !self.groups[index].member.kind.is_push() {
            // The member drops what it has fetched and not committed, which a successor would have got again.
            let query = requests::query_offset(&self.groups[index].member.group, TOPIC, queue.id, true);
            let unfinished = self.offset(queue.broker, query).await?.max(self.ranges[&queue].start);
            self.groups[index].account(queue).miss_unfinished(unfinished..passed.start, Cause::Seek);
            self.groups[index].account(queue).miss(passed.clone(), Cause::Seek);
            self.note_lazy_change();
            let first = self.pull(index, queue, 32).await?.map(|got| got.first().map(|it| it.offset));
            if first.is_some_and(|offset| offset != Some(passed.end)) {
                let finding = format!("the pull after a seek to {} is not served", passed.end);
                return self.groups[index].blame(queue, Err(Violation::new(ONE_POSITION, finding)));
            }
        }
        self.drain(index, queue).await
    }

    /// A push consumer jumps, and does not follow. The broker has to hold it for a minute, and then serve it.
    async fn ignore_leading(&mut self, index: usize) -> Verdict {
        let (queue, passed) = self.pass_new_messages(index).await?;
        self.groups[index].member.is_deaf = true;
        let jumped_at = self.world.now();
        while self.world.now() < jumped_at + PATIENCE - 5 * SECOND {
            if self.pull(index, queue, 32).await?.is_none() {
                let finding = format!("a pull at {} is not led back", passed.end);
                return self.groups[index].blame(queue, Err(Violation::new(NO_SKIP, finding)));
            }
            self.world.sleep(10 * SECOND).await;
            self.groups[index].member.heartbeat(queue.broker).await?;
        }
        self.world.sleep(5 * SECOND).await;
        self.groups[index].account(queue).miss(passed, Cause::NotFollowed);
        self.drain(index, queue).await?;
        self.groups[index].member.is_deaf = false;
        self.note_lazy_change();
        Ok(())
    }

    /// A pull consumer reads a queue again, which ends the misses in it.
    async fn seek_back(&mut self, index: usize) -> Verdict {
        self.catch_up(index).await?;
        let queue = self.any_queue();
        let range = self.ranges[&queue].clone();
        let to = self.random.between(range.start, range.end);
        self.groups[index].member.cursors.entry(queue).and_modify(|cursor| cursor.next = to);
        self.drain(index, queue).await
    }

    /// Runs `metaq group reset`, whose plan has to show the group's positions.
    async fn reset(&mut self, index: usize) -> Verdict {
        let queues = self.queues();
        if !queues.iter().all(|queue| self.groups[index].accounts[queue].has_begun) {
            self.catch_up(index).await?;
        }
        self.await_position(index).await;
        let mut before = Vec::new();
        for queue in self.ranges.keys() {
            before.push((*queue, self.position(index, *queue).await?));
        }
        let to = *self.random.pick(&["begin", "end"]);
        let plan = self.command("group reset", &[&self.groups[index].member.group, TOPIC, "--to", to]).await?;
        for (queue, position) in before {
            self.read_first_offset(queue).await?;
            let range = self.ranges[&queue].clone();
            let is_removed = !queues.contains(&queue);
            let target = if to == "begin" { range.start } else { range.end };
            if !is_removed {
                self.agree(index, queue, position, ("the plan of a reset", column(&plan, queue, "now")))?;
            } else if position.is_none_or(|offset| offset.max(range.start) >= range.end) {
                // A reset covers a removed queue only if the group has not finished it.
                continue;
            } else if self.groups[index].member.kind != Kind::Receiving {
                self.same_position(index, queue, "a reset found a removed queue at", position).await?;
                continue;
            } else if position != Some(target) && self.position(index, queue).await? == position {
                // The broker takes a group for one that pulls until its first receive in the topic.
                continue;
            }
            self.same_position(index, queue, "the reset went to", Some(target)).await?;
            self.groups[index].account(queue).reset(target);
            if is_removed {
                self.groups[index].lose_access(queue);
            }
        }
        self.note_lazy_change();
        if self.groups[index].member.is_running() {
            self.commit_while_hung(index).await?;
            self.catch_up(index).await?;
        }
        Ok(())
    }

    /// After a reset, a pull consumer fetches ahead while its application hangs, and its timer commits the old offset.
    async fn commit_while_hung(&mut self, index: usize) -> Verdict {
        let queue = self.any_queue();
        let member = &self.groups[index].member;
        let Some(old) = member.cursors.get(&queue).map(|cursor| cursor.commit).filter(|_| member.kind.seeks()) else {
            return Ok(());
        };
        self.groups[index].member.heartbeat(queue.broker).await?;
        for _ in 0..2 {
            self.pull(index, queue, 1).await?;
        }
        self.groups[index].member.cursors.entry(queue).and_modify(|cursor| cursor.commit = old);
        self.groups[index].member.commit(queue).await?;
        self.audit(index).await
    }

    /// Removes the topic's last queue, with messages in it, or adds it.
    async fn resize(&mut self) -> Verdict {
        let last = Vec::from_iter(self.brokers().into_iter().map(|broker| QueueId { broker, id: QUEUES_MAX - 1 }));
        let is_removal = self.queue_count == QUEUES_MAX;
        self.send_some().await?;
        self.set_queue_count(if is_removal { QUEUES_MAX - 1 } else { QUEUES_MAX }).await?;
        for group in &mut self.groups {
            for queue in &last {
                if !group.member.kind.stores_offsets() {
                    group.member.cursors.remove(queue);
                }
                if is_removal {
                    group.lose_access(*queue);
                } else {
                    group.account(*queue).bring_back();
                }
            }
        }
        self.send_some().await?;
        self.audit_all().await?;
        self.note_lazy_change();
        Ok(())
    }

    async fn recreate_topic(&mut self) -> Verdict {
        self.stage.insist_everywhere(requests::delete_topic(TOPIC)).await?;
        for broker in self.brokers() {
            self.groups.iter_mut().for_each(|group| group.member.drop_led_commits(broker));
        }
        for queue in Vec::from_iter(self.ranges.keys().copied()) {
            let origin = self.offset(queue.broker, requests::min_offset(TOPIC, queue.id)).await?;
            self.ranges.insert(queue, origin..origin);
            self.groups.iter_mut().for_each(|group| group.account(queue).continue_at(origin));
            // The new topic never had this queue, so an application that stores its offsets forgets that one.
            for group in self.groups.iter_mut().filter(|_| queue.id >= self.queue_count) {
                group.member.cursors.remove(&queue);
                group.account(queue).has_begun &= !group.member.kind.is_broadcasting();
            }
        }
        self.set_queue_count(self.queue_count).await?;
        self.note_lazy_change();
        self.refill().await
    }

    async fn set_queue_count(&mut self, count: u32) -> Verdict {
        self.stage.insist_everywhere(requests::make_topic(TOPIC, count)).await?;
        self.queue_count = count;
        // The routes have the change then.
        self.world.sleep(SECOND).await;
        Ok(())
    }
}
