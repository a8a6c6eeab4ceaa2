//! The step in which a push consumer fails messages, while something stands in the way of their send-backs.

use std::time::Duration;

use metaq::env::Point;
use metaq::proto::remoting::{Command, request};

use super::member::{Got, Kind, SentBack};
use super::model::{Model, QueueId};
use crate::checkers::Violation;
use crate::client::requests;
use crate::faults::{Fault, PointFault};
use crate::sometimes;
use crate::world::Verdict;

const COMES_AGAIN: &str = "a failed message comes again";
const SECOND: Duration = Duration::from_secs(1);
/// Longer than three send-backs that get no response.
const REFUSED_FOR: Duration = Duration::from_secs(10);
/// A first retry waits at the third delay level, or at the last if there are fewer.
const FIRST_LEVELS: u32 = 3;

impl Model {
    pub async fn send_back(&mut self, index: usize) -> Verdict {
        let queue = self.any_queue();
        self.catch_up_as_member(index, queue).await?;
        self.send(queue, 3).await?;
        let drops_failures = self.groups[index].member.kind == Kind::CppPush;
        match self.random.below(4) {
            0 | 1 if drops_failures => self.fail_without_master(index, queue).await,
            0 | 2 => self.fail_while_refused(index, queue).await,
            _ => self.fail_while_drained(index, queue).await,
        }
    }

    async fn fail_while_drained(&mut self, index: usize, queue: QueueId) -> Verdict {
        let permit =
            |bits| Command::request(request::UPDATE_BROKER_CONFIG).with_body(format!("brokerPermission={bits}"));
        let mut failed = self.pull(index, queue, 32).await?.unwrap_or_default();
        if self.groups[index].member.kind == Kind::CppPush && failed.len() > 1 {
            // A listener's send-back does not leave the client while another listener connects to the store host.
            self.groups[index].account(queue).drop_failure(failed.remove(0).offset);
        }
        let expected = self.retries(queue.broker).await? + failed.len() as u64;
        self.stage.insist(queue.broker, permit(4)).await?;
        for got in failed {
            self.groups[index].member.send_back(queue.broker, got).await;
        }
        self.stage.insist(queue.broker, permit(6)).await?;
        self.note_lazy_change();
        self.await_retries(index, queue, expected).await?;
        self.drain(index, queue).await
    }

    async fn fail_while_refused(&mut self, index: usize, queue: QueueId) -> Verdict {
        let failed = self.pull(index, queue, 32).await?.unwrap_or_default();
        let expected = self.retries(queue.broker).await? + failed.len() as u64;
        let ends = self.world.now() + REFUSED_FOR;
        let refusal =
            PointFault::RefuseAppends { points: vec![Point::SendBack], for_us: REFUSED_FOR.as_micros() as u64 };
        Fault::Point(refusal).apply(&self.world);
        let mut kept = Vec::new();
        let mut dropped = Vec::new();
        for got in failed {
            let group = &mut self.groups[index];
            match group.member.send_back(queue.broker, got).await {
                SentBack::Stored => {}
                SentBack::Kept => kept.push(got),
                SentBack::Dropped => {
                    group.account(queue).refuse_send_back(got.offset);
                    dropped.push(got);
                }
            }
        }
        self.audit(index).await?;

        self.world.sleep(ends.saturating_sub(self.world.now()) + SECOND).await;
        for got in kept {
            self.groups[index].member.send_back(queue.broker, got).await;
        }
        self.groups[index].member.heartbeat(queue.broker).await?;
        self.await_retries(index, queue, expected).await?;
        self.world.sleep(SECOND).await;
        dropped.iter().for_each(|got| self.groups[index].account(queue).take_back(got.offset));
        self.note_lazy_change();
        Ok(())
    }

    /// The master ends while a member holds messages. Its send-backs reach nobody, and it commits past them.
    async fn fail_without_master(&mut self, index: usize, queue: QueueId) -> Verdict {
        let failed = self.pull(index, queue, 32).await?.unwrap_or_default();
        self.note_lazy_change();
        self.await_saves().await?;
        let master = self.take_master_down(queue.broker).await?;
        for got @ Got { offset, .. } in failed {
            self.groups[index].member.send_back(queue.broker, got).await;
            self.groups[index].account(queue).drop_failure(offset);
            sometimes!("a member dropped a failed message while its master was down");
        }
        self.world.boot(master);
        self.recover(queue.broker).await?;
        self.catch_up(index).await?;
        self.refill().await
    }

    async fn await_retries(&mut self, index: usize, queue: QueueId, expected: u64) -> Verdict {
        let mut stored = 0;
        for _ in 0..10 {
            stored = self.retries(queue.broker).await?;
            if stored >= expected {
                return Ok(());
            }
            self.world.sleep(SECOND).await;
        }
        let finding = format!("{} failed messages have no retry", expected - stored);
        self.groups[index].blame(queue, Err(Violation::new(COMES_AGAIN, finding)))
    }

    /// The number of first retries that a replica group has ever stored.
    async fn retries(&self, broker: usize) -> Result<u64, Violation> {
        let mut stored = 0;
        for level in 0..FIRST_LEVELS {
            stored += self.offset(broker, requests::max_offset("SCHEDULE_TOPIC_XXXX", level)).await?;
        }
        Ok(stored)
    }
}
