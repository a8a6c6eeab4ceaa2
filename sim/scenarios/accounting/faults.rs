//! The steps in which a master ends, and the one in which a day passes.

use std::time::Duration;

use super::member::Cursor;
use super::model::{Model, QueueId, TOPIC};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::payload::body_of;
use crate::plan::BUCKET_HOURS;
use crate::replicas::log_index::{LogIndex, segments};
use crate::sometimes;
use crate::stage::failover::WHOLE_WITHIN;
use crate::stage::failover::checkers::LIVELY;
use crate::world::{NodeId, Verdict};

const SECOND: Duration = Duration::from_secs(1);
/// More than a day, which is how long the broker remembers a deleted topic.
const DAY_MS: i64 = 25 * 3_600_000;
/// The time within which expired segments are deleted. That waits up to 10 s for the fsync of the consume queues.
const DELETED_WITHIN: Duration = Duration::from_secs(30);

impl Model {
    /// Cuts the power of a whole replica group, right after its consumers have got new messages.
    pub async fn cut_power(&mut self) -> Verdict {
        let broker = self.before_fault().await?;
        let members = self.stage.members[broker].clone();
        members.iter().for_each(|node| self.world.power_cut(*node));
        self.world.sleep(SECOND).await;
        members.iter().for_each(|node| self.world.boot(*node));
        self.after_fault(broker).await
    }

    /// Kills or stops a master. With failover, it returns once another member has been elected.
    pub async fn end_master(&mut self) -> Verdict {
        let broker = self.before_fault().await?;
        let master = self.take_master_down(broker).await?;
        self.world.boot(master);
        self.after_fault(broker).await
    }

    /// Returns the former master. With failover, another member has been elected by then.
    pub async fn take_master_down(&mut self, broker: usize) -> Result<NodeId, Violation> {
        let master = self.stage.present_master(broker);
        if self.random.chance(700) {
            self.world.kill(master);
        } else {
            self.stage.switch_off(master).await?;
        }
        if self.stage.plan.failover.is_some() {
            let is_replaced =
                || (self.stage.present_master(broker) != master).then_some(()).ok_or("no election".into());
            self.stage.wait(WHOLE_WITHIN, LIVELY, is_replaced).await?;
        }
        Ok(master)
    }

    /// Forces the election of a member that was down while the consumers got and committed new messages.
    pub async fn force_election(&mut self) -> Verdict {
        // The winner will have the tables of the moment at which it is killed.
        self.let_running_catch_up().await?;
        self.note_lazy_change();
        self.await_saves().await?;
        let broker = self.any_queue().broker;
        let master = self.stage.present_master(broker);
        let mut others = self.stage.members[broker].clone();
        let laggard = others.remove(usize::from(others[0] == master));
        let committed = Vec::from_iter(self.groups.iter().map(|group| group.member.committed_at.clone()));
        self.world.kill(laggard);
        self.stage.become_whole().await?;

        self.send_some().await?;
        self.let_running_catch_up().await?;
        let held = self.ranges.clone();
        others.iter().for_each(|node| self.world.kill(*node));
        self.world.boot(laggard);
        for _ in 0..WHOLE_WITHIN.as_secs() {
            if self.stage.present_master(broker) != laggard {
                self.world.sleep(SECOND).await;
                self.stage.promote(laggard, true).await;
            }
        }
        others.iter().for_each(|node| self.world.boot(*node));
        // The winner has not seen the commits since it was killed.
        for (group, before) in self.groups.iter_mut().zip(committed) {
            group.member.committed_at.retain(|at| *at != broker || before.contains(at));
        }
        self.recover(broker).await?;
        let has_lost = held != self.ranges && !self.running().is_empty();
        sometimes!(has_lost, "a forced election took messages that a consumer had got");
        self.refill().await
    }

    /// Takes one of two replica groups down. Meanwhile a new consumer group begins at the other.
    pub async fn begin_during_outage(&mut self, index: usize) -> Verdict {
        self.audit_end(index).await?;
        self.note_lazy_change();
        self.await_saves().await?;
        let broker = self.any_queue().broker;
        let members = self.stage.members[broker].clone();
        members.iter().for_each(|node| self.world.kill(*node));
        self.down = Some(broker);

        let kind = self.any_kind();
        self.groups[index] = self.new_group(kind).await?;
        self.catch_up(index).await?;
        self.commit(index).await?;
        if self.random.chance(500) {
            self.groups[index].member.stop();
        }
        sometimes!("a consumer began while a replica group was down");

        members.iter().for_each(|node| self.world.boot(*node));
        self.down = None;
        self.recover(broker).await?;
        self.send_some().await?;
        self.catch_up(index).await?;
        self.audit_all().await
    }

    /// Moves all clocks a day ahead, and waits until retention has deleted all segments but the last.
    pub async fn pass_day(&mut self) -> Verdict {
        // docs/limits.md, "What the broker cannot see": after a loss of messages, the broker knows for a day which
        // offsets of a broadcasting member are reused. A member that stays away for longer skips as many new messages.
        // So does one that is stopped at a loss within a day of an earlier crash or election.
        for index in 0..self.groups.len() {
            if self.groups[index].member.kind.is_broadcasting() {
                self.catch_up(index).await?;
            }
        }
        let has_bucket = self.stage.plan.settings.contains_key(BUCKET_HOURS);
        if has_bucket || self.random.chance(600) {
            self.send_some().await?;
            self.fill_segment().await?;
        }
        self.world.sleep(SECOND).await;
        self.world.nodes_by_name().into_values().for_each(|node| self.world.shift_clock(node, DAY_MS));

        let is_clean = |node: &NodeId| segments(&self.world.disk(*node)).len() <= 1;
        let all_are_clean = || self.stage.members.concat().iter().all(is_clean).then_some(()).ok_or_else(String::new);
        // The workload `retention` judges this time limit.
        let _ = self.stage.wait(DELETED_WITHIN, LIVELY, all_are_clean).await;
        self.world.sleep(if has_bucket { 12 * SECOND } else { 2 * SECOND }).await;
        for queue in Vec::from_iter(self.ranges.keys().copied()) {
            let owed = self.first_owed(queue);
            self.read_first_offset(queue).await?;
            let has_expired = owed.is_some_and(|offset| offset < self.ranges[&queue].start);
            sometimes!(has_bucket && has_expired, "the bucket's retention took messages that a group was owed");
            let is_in_bucket = self.first_owed(queue).is_some_and(|offset| !self.is_in_log(queue, offset));
            sometimes!(has_bucket && is_in_bucket, "a group's position was only in the bucket");
        }
        self.audit_all().await
    }

    fn first_owed(&self, queue: QueueId) -> Option<u64> {
        self.groups.iter().filter_map(|group| group.accounts[&queue].first_owed()).min()
    }

    fn is_in_log(&self, queue: QueueId, offset: u64) -> bool {
        let disk = self.world.disk(self.stage.present_master(queue.broker));
        LogIndex::default().update(&disk).at(TOPIC, (queue.id, offset)).is_some()
    }

    /// Makes every master begin a new segment.
    async fn fill_segment(&self) -> Verdict {
        for _ in 0..6 {
            let filler =
                SendMessage::new(crate::well_known::TOPIC, 0).command(body_of(self.world.next_message(), 3_000));
            self.stage.insist_everywhere(filler).await?;
        }
        Ok(())
    }

    async fn let_running_catch_up(&mut self) -> Verdict {
        for index in self.running() {
            self.catch_up(index).await?;
            if self.random.chance(500) {
                self.commit(index).await?;
            }
        }
        Ok(())
    }

    /// Waits until all lazy changes are saved, including misses by a retention that runs meanwhile.
    pub async fn await_saves(&mut self) -> Verdict {
        loop {
            self.world.sleep(self.saved_at.saturating_sub(self.world.now())).await;
            for queue in Vec::from_iter(self.ranges.keys().copied()) {
                self.read_first_offset(queue).await?;
            }
            if self.saved_at <= self.world.now() {
                return Ok(());
            }
        }
    }

    /// Gives the running members messages that may not be synced yet. Returns the replica group for the fault.
    async fn before_fault(&mut self) -> Result<usize, Violation> {
        self.await_saves().await?;
        self.send_some().await?;
        if self.random.chance(800) {
            self.let_running_catch_up().await?;
        }
        self.await_saves().await?;
        Ok(self.any_queue().broker)
    }

    async fn after_fault(&mut self, broker: usize) -> Verdict {
        self.recover(broker).await?;
        self.refill().await
    }

    /// Waits until a replica group takes sends again, and enters what it has lost.
    pub async fn recover(&mut self, broker: usize) -> Verdict {
        self.has_failed = true;
        if self.stage.plan.failover.is_some() {
            self.stage.become_whole().await?;
            self.stage.routes_name_masters().await?;
        }
        // Once a send is acknowledged, the master shows its whole log.
        self.stage.insist(broker, SendMessage::new(crate::well_known::TOPIC, 0).command(body_of(0, 8))).await?;
        for group in &mut self.groups {
            group.member.disconnect(broker);
            group.member.drop_led_commits(broker);
        }
        for queue in Vec::from_iter(self.ranges.keys().copied().filter(|queue| queue.broker == broker)) {
            let end = self.offset(broker, requests::max_offset(TOPIC, queue.id)).await?;
            self.set_end(queue, end);
            for index in 0..self.groups.len() {
                let position = self.position(index, queue).await?;
                self.groups[index].account(queue).forget(position.unwrap_or(0));
            }
        }
        Ok(())
    }

    /// Lets the producer be back before the consumers, so that it fills the offsets that a log or a topic has lost.
    pub async fn refill(&mut self) -> Verdict {
        let is_beyond_end = |(queue, cursor): (&QueueId, &Cursor)| cursor.next > self.ranges[queue].end;
        let is_stale = self.groups.iter().flat_map(|group| &group.member.cursors).any(is_beyond_end);
        sometimes!(is_stale, "a consumer kept an offset that its queue had lost");
        for _ in 0..self.random.below(4) {
            self.send_some().await?;
        }
        self.audit_all().await
    }
}
