//! The state of a run: the topic's queues and the consumer groups, with what their members and the producer do.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use metaq::proto::remoting::Command;
use serde_json::Value;

use super::account::{Account, Cause, NO_SKIP};
use super::member::{Got, Kind, Member, offset_in};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::kit::operator::Operator;
use crate::payload::body_of;
use crate::plan::broker_name;
use crate::random::Stream;
use crate::stage::Stage;
use crate::world::{NodeId, Verdict, World};

pub const TOPIC: &str = "accounted";
/// The most queues that the topic has at one replica group.
pub const QUEUES_MAX: u32 = 3;
/// Far more pulls than a queue's messages and moves need.
const PULLS_MAX: usize = 300;
/// The time within which slaves have copied the offsets.
const COPIED: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueId {
    pub broker: usize,
    pub id: u32,
}

impl fmt::Display for QueueId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{TOPIC}/{}", broker_name(self.broker), self.id)
    }
}

/// A consumer group with its one member.
pub struct Group {
    pub member: Member,
    /// Whether the group was created with `--start end`.
    pub has_start: bool,
    /// Also has the queues that the topic lacks at present.
    pub accounts: BTreeMap<QueueId, Account>,
}

impl Group {
    pub fn account(&mut self, queue: QueueId) -> &mut Account {
        self.accounts.entry(queue).or_default()
    }

    /// Notes that a queue is not part of the topic. POP consumers go on receiving from it.
    pub fn lose_access(&mut self, queue: QueueId) {
        match self.member.kind {
            Kind::Receiving => self.account(queue).strand(),
            Kind::Broadcasting | Kind::OldBroadcasting => {}
            _ => {
                self.account(queue).doubt(0..u64::MAX);
                self.account(queue).miss(0..u64::MAX, Cause::RemovedQueue);
            }
        }
    }

    /// Whether the position has to be where the member stands, once that has consumed and committed everything.
    pub fn has_told_progress(&self, queue: QueueId) -> bool {
        let commit = self.member.cursors.get(&queue).and_then(|cursor| cursor.commit);
        match self.member.kind {
            Kind::Receiving => true,
            // A group's start fixes its positions, which then move only by commits.
            Kind::OwnOffsets => !self.has_start,
            _ if commit.is_some() => !self.member.has_stale_commit(queue),
            _ => self.accounts[&queue].is_untouched(),
        }
    }

    /// Names the group and the queue in a checker's finding.
    pub fn blame(&self, queue: QueueId, verdict: Verdict) -> Verdict {
        let Member { group, kind, .. } = &self.member;
        verdict.map_err(|it| Violation::new(it.checker, format!("{group} ({kind:?}) in {queue}: {}", it.finding)))
    }
}

pub struct Model {
    pub stage: Stage,
    pub world: World,
    pub random: Stream,
    /// The machine of all members.
    pub consumers: NodeId,
    pub groups: Vec<Group>,
    groups_made: usize,
    /// The number of the topic's queues at each replica group.
    pub queue_count: u32,
    /// The offsets of the messages that each queue has.
    pub ranges: BTreeMap<QueueId, Range<u64>>,
    /// The replica group that is down.
    pub down: Option<usize>,
    /// Whether there has been a crash or an election.
    pub has_failed: bool,
    /// When the last change that the broker saves only with the offsets is on the disks of all members.
    pub saved_at: Duration,
}

impl Model {
    pub fn new(stage: &Stage) -> Model {
        let world = stage.world.clone();
        let all = |broker| (0..QUEUES_MAX).map(move |id| (QueueId { broker, id }, 0..0));
        Model {
            stage: stage.clone(),
            random: world.random("steps"),
            consumers: world.add_node("consumers"),
            world,
            groups: Vec::new(),
            groups_made: 0,
            queue_count: 0,
            ranges: (0..stage.members.len()).flat_map(all).collect(),
            down: None,
            has_failed: false,
            saved_at: Duration::ZERO,
        }
    }

    /// The replica groups that are up.
    pub fn brokers(&self) -> Vec<usize> {
        (0..self.stage.members.len()).filter(|broker| self.down != Some(*broker)).collect()
    }

    /// The topic's present queues at the replica groups that are up.
    pub fn queues(&self) -> Vec<QueueId> {
        self.ranges.keys().copied().filter(|it| it.id < self.queue_count && self.down != Some(it.broker)).collect()
    }

    pub fn any_queue(&mut self) -> QueueId {
        let queues = self.queues();
        *self.random.pick(&queues)
    }

    /// Notes a change that the broker saves only with the offsets, and that the model wants to survive the next fault.
    pub fn note_lazy_change(&mut self) {
        let interval = Duration::from_millis(self.stage.clients.config.flush_consumer_offset_interval);
        self.saved_at = self.world.now() + interval + COPIED;
    }

    /// Returns a new consumer group, whose member has not started. One in three has the start `end`.
    pub async fn new_group(&mut self, kind: Kind) -> Result<Group, Violation> {
        self.groups_made += 1;
        let name = format!("group-{}", self.groups_made);
        self.world.step(&format!("{name} has a member of the kind {kind:?}"));
        let has_start = self.down.is_none() && self.random.chance(330);
        if has_start {
            self.command("group create", &[&name, "--start", "end"]).await?;
        }
        let member = Member::new(&self.stage, self.consumers, name, kind);
        let mut group = Group { member, has_start, accounts: BTreeMap::new() };
        for (queue, range) in &self.ranges {
            group.account(*queue).set_end(range.end);
            group.account(*queue).expire(range.start, false);
            if !has_start && self.stage.members.len() > 1 && (self.has_failed || self.down.is_some()) {
                group.account(*queue).backdated_below = range.end;
            }
        }
        Ok(group)
    }

    /// Sends up to three messages to most queues.
    pub async fn send_some(&mut self) -> Verdict {
        for queue in self.queues() {
            let count = self.random.below(4);
            self.send(queue, count).await?;
        }
        Ok(())
    }

    pub async fn send(&mut self, queue: QueueId, count: u64) -> Verdict {
        // Store times count milliseconds.
        self.world.sleep(Duration::from_millis(2)).await;
        for _ in 0..count {
            let send = SendMessage::new(TOPIC, queue.id as i32).command(body_of(self.world.next_message(), 20));
            let offset = offset_in(&self.stage.insist(queue.broker, send).await?, "queueOffset")?;
            self.set_end(queue, offset + 1);
        }
        Ok(())
    }

    pub fn set_end(&mut self, queue: QueueId, end: u64) {
        self.ranges.entry(queue).and_modify(|range| *range = range.start.min(end)..end);
        self.groups.iter_mut().for_each(|group| group.account(queue).set_end(end));
    }

    /// Asks the broker how much of a queue retention has deleted.
    pub async fn read_first_offset(&mut self, queue: QueueId) -> Verdict {
        let first = self.offset(queue.broker, requests::min_offset(TOPIC, queue.id)).await?;
        if first > self.ranges[&queue].start {
            self.note_lazy_change();
        }
        self.ranges.entry(queue).and_modify(|range| range.start = range.start.max(first));
        let keeps_unread = self.stage.plan.settings.get(crate::plan::KEEP_UNREAD).is_none_or(|value| value == "true");
        for group in &mut self.groups {
            let is_recorded = !group.member.kind.is_broadcasting();
            if keeps_unread && is_recorded {
                group.blame(queue, group.accounts[&queue].loses_nothing_below(first))?;
            }
            group.account(queue).expire(first, is_recorded);
        }
        Ok(())
    }

    pub async fn offset(&self, broker: usize, request: Command) -> Result<u64, Violation> {
        offset_in(&self.stage.insist(broker, request).await?, "offset")
    }

    /// Starts a group's member unless it runs. It sends nothing yet.
    pub fn start(&mut self, index: usize) {
        let group = &mut self.groups[index];
        if !group.member.is_running() {
            group.member.start();
            let begins = group.member.kind.begins_at_start();
            group.accounts.values_mut().for_each(|account| account.has_begun |= begins);
        }
    }

    /// Sends the heartbeats that a member must send before it goes on, and some that it need not.
    pub async fn heartbeats(&mut self, index: usize) -> Verdict {
        self.start(index);
        for broker in self.brokers() {
            let member = &mut self.groups[index].member;
            let is_first = member.kind.begins_at_start() && !member.has_sent_heartbeat(broker);
            if is_first || member.is_heartbeat_due(broker) || self.random.chance(300) {
                member.heartbeat(broker).await?;
            }
        }
        Ok(())
    }

    /// Pulls once, and enters the messages that come. Returns `None` at the queue's end.
    pub async fn pull(&mut self, index: usize, queue: QueueId, most: u32) -> Result<Option<Vec<Got>>, Violation> {
        let group = &mut self.groups[index];
        let pulled = group.member.pull(queue, most).await?;
        let kind = group.member.kind;
        // Only a heartbeat tells the broker that a group broadcasts. A member sends its first one at its start.
        if kind.is_broadcasting() && !group.member.has_sent_heartbeat(queue.broker) && !group.account(queue).has_begun {
            group.member.heartbeat(queue.broker).await?;
        }

        // A group that chooses its offsets begins in all queues of a master with its first pull there.
        let mut is_lazy = !group.account(queue).has_begun;
        for (other, account) in &mut group.accounts {
            account.has_begun |= *other == queue || other.broker == queue.broker && !kind.is_broadcasting();
        }
        for got in pulled.iter().flatten() {
            // A POP consumer may get a new message before one whose lease is not over.
            if kind != Kind::Receiving {
                self.owes_nothing_below(index, queue, got.offset, "the member").await?;
            }
            is_lazy |= self.groups[index].account(QueueId { id: got.queue_id, ..queue }).hand(got.offset);
        }
        if is_lazy {
            self.note_lazy_change();
        }
        Ok(pulled)
    }

    /// Checks that a group is owed nothing below `offset`, which is where `who` stands. Retention may just have deleted
    /// such a message.
    pub async fn owes_nothing_below(&mut self, index: usize, queue: QueueId, offset: u64, who: &str) -> Verdict {
        if self.groups[index].accounts[&queue].first_owed().is_some_and(|owed| owed < offset) {
            self.read_first_offset(queue).await?;
        }
        let group = &self.groups[index];
        group.blame(queue, group.accounts[&queue].owes_nothing_below(offset, who))
    }

    /// Pulls a queue to its end. The group must then have got all that it is owed.
    pub async fn drain(&mut self, index: usize, queue: QueueId) -> Verdict {
        for _ in 0..PULLS_MAX {
            if self.pull(index, queue, 32).await?.is_none() {
                return self.owes_nothing_below(index, queue, self.ranges[&queue].end, "the member").await;
            }
        }
        let endless = Violation::new(NO_SKIP, format!("{PULLS_MAX} pulls do not reach the end"));
        self.groups[index].blame(queue, Err(endless))
    }

    /// Lets a member consume all queues to their ends. Its periodic commit may come before its first pull.
    pub async fn catch_up(&mut self, index: usize) -> Verdict {
        self.heartbeats(index).await?;
        if self.random.chance(400) {
            self.commit(index).await?;
        }
        for queue in self.queues() {
            self.drain(index, queue).await?;
        }
        Ok(())
    }

    pub async fn commit(&mut self, index: usize) -> Verdict {
        for queue in self.queues() {
            self.groups[index].member.commit(queue).await?;
        }
        Ok(())
    }

    pub fn running(&self) -> Vec<usize> {
        (0..self.groups.len()).filter(|index| self.groups[*index].member.is_running()).collect()
    }

    /// Runs a command of `metaq`, which has to succeed, and returns its result.
    pub async fn command(&self, name: &'static str, words: &[&str]) -> Result<Value, Violation> {
        Operator::of(&self.stage).run_in_task(name, words).await.map_err(|error| {
            let finding = format!("`metaq {name} {}` fails with {error:#}", words.join(" "));
            Violation::new("an administrator's request is carried out", finding)
        })
    }
}
