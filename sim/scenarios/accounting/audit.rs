//! Reads a consumer group's positions and its record of misses from the masters, and compares them with its accounts.

use std::time::Duration;

use metaq::proto::body::{ConsumeStats, from_slice};
use metaq::proto::remoting::{Command, own_request, request, response};
use serde::Deserialize;
use serde_json::{Value, json};

use super::account::{Miss, ONE_POSITION, RECORDED};
use super::member::Kind;
use super::model::{Model, QueueId, TOPIC};
use crate::checkers::Violation;
use crate::client::peer::number;
use crate::client::requests;
use crate::plan::broker_name;
use crate::sometimes;
use crate::world::Verdict;

/// The time within which the broker has to notice a miss that no request shows it, such as one by retention.
const NOTICED_WITHIN: Duration = Duration::from_secs(15);
/// The time within which a POP group's position follows its durable acks.
const PUBLISHED_WITHIN: Duration = Duration::from_secs(3);

/// The part of GET_GROUP_REPORT's response that has the record.
#[derive(Deserialize)]
struct Report {
    #[serde(default)]
    missed: Vec<QueueMisses>,
}

#[derive(Deserialize)]
struct QueueMisses {
    topic: String,
    queue: u32,
    misses: Vec<Miss>,
}

impl Report {
    fn parse(body: &[u8]) -> Result<Report, Violation> {
        serde_json::from_slice(body).map_err(|error| Violation::new(RECORDED, format!("a malformed report: {error}")))
    }

    fn misses_in(&self, queue: QueueId) -> Vec<Miss> {
        let rows = self.missed.iter().filter(|it| it.topic == TOPIC && it.queue == queue.id);
        rows.flat_map(|it| &it.misses).copied().collect()
    }
}

impl Model {
    pub async fn audit_all(&mut self) -> Verdict {
        for index in 0..self.groups.len() {
            self.audit(index).await?;
        }
        Ok(())
    }

    pub async fn audit(&mut self, index: usize) -> Verdict {
        for broker in self.brokers() {
            self.audit_record(index, broker).await?;
            if !self.groups[index].member.kind.is_broadcasting() {
                self.audit_positions(index, broker).await?;
            }
        }
        Ok(())
    }

    /// The response to GET_GROUP_REPORT.
    async fn report(&self, index: usize, broker: usize) -> Result<Vec<u8>, Violation> {
        let request = Command::request(own_request::GET_GROUP_REPORT).with("group", &self.groups[index].member.group);
        Ok(self.stage.insist(broker, request).await?.body.to_vec())
    }

    /// Ends all misses that a master lists for the group, as `metaq group missed --dismiss` does.
    pub async fn dismiss(&mut self, index: usize) -> Verdict {
        let broker = self.any_queue().broker;
        let body = self.report(index, broker).await?;
        let listed = serde_json::from_slice::<Value>(&body).unwrap_or_default()["missed"].take();
        let request = json!({"group": self.groups[index].member.group, "queues": listed});
        self.stage.insist(broker, Command::request(own_request::END_MISSES).with_body(request.to_string())).await?;
        let report = Report::parse(&body)?;
        for (queue, account) in self.groups[index].accounts.iter_mut().filter(|(queue, _)| queue.broker == broker) {
            report.misses_in(*queue).iter().for_each(|miss| account.dismiss(miss.from..miss.to));
        }
        Ok(())
    }

    async fn audit_record(&mut self, index: usize, broker: usize) -> Verdict {
        let deadline = self.world.now() + NOTICED_WITHIN;
        let queues = Vec::from_iter(self.ranges.keys().copied().filter(|queue| queue.broker == broker));
        loop {
            let report = Report::parse(&self.report(index, broker).await?)?;
            for queue in &queues {
                self.read_first_offset(*queue).await?;
            }
            let group = &self.groups[index];
            let mut is_complete = Ok(());
            for queue in &queues {
                let account = &group.accounts[queue];
                let record = report.misses_in(*queue);
                group.blame(*queue, account.explains(&record))?;
                is_complete = is_complete.and(group.blame(*queue, account.is_in(&record)));
                sometimes!(
                    account.has_missed(),
                    "the record of misses was compared with messages that a group has missed"
                );
            }
            if is_complete.is_ok() || self.world.now() > deadline {
                return is_complete;
            }
            self.world.sleep(Duration::from_secs(1)).await;
        }
    }

    /// The group's position, as a tool's offset query shows it.
    pub async fn position(&self, index: usize, queue: QueueId) -> Result<Option<u64>, Violation> {
        let query = requests::query_offset(&self.groups[index].member.group, TOPIC, queue.id, false);
        let answer = self.stage.insist_on(queue.broker, query, &[response::SUCCESS, response::QUERY_NOT_FOUND]).await?;
        Ok(number(&answer, "offset"))
    }

    async fn audit_positions(&mut self, index: usize, broker: usize) -> Verdict {
        let group = &self.groups[index];
        let mut queues = self.queues();
        queues.retain(|queue| queue.broker == broker && group.accounts[queue].has_begun);
        if queues.is_empty() {
            return Ok(());
        }
        let request = Command::request(request::GET_CONSUME_STATS).with("consumerGroup", &group.member.group);
        let stats = from_slice::<ConsumeStats>(&self.stage.insist(broker, request).await?.body).unwrap_or_default();
        for queue in queues {
            let row = stats.offset_table.get(&requests::queue(&broker_name(broker), TOPIC, queue.id));
            let shown = row.map(|it| it.consumer_offset as u64);
            let mut position = self.position(index, queue).await?;
            if self.groups[index].member.kind == Kind::Receiving {
                position = position.map(|stored| stored.max(shown.unwrap_or(0)));
            }
            self.agree(index, queue, position, ("the lag", shown))?;
            let position = position.unwrap_or_default();
            self.owes_nothing_below(index, queue, position, "the position").await?;
            self.groups[index].account(queue).began_at(position);
            if self.groups[index].member.kind != Kind::Receiving {
                let member = &self.groups[index].member;
                let is_firm = member.kind.is_push() || member.committed_at.contains(&broker);
                self.groups[index].account(queue).stands_at(position, is_firm);
            }
        }
        Ok(())
    }

    /// Waits until the offset query shows a POP group's acks. Unlike the lag, it shows only those that are durable.
    pub async fn await_position(&self, index: usize) {
        if self.groups[index].member.kind == Kind::Receiving {
            let interval = Duration::from_millis(self.stage.clients.config.flush_interval_commit_log);
            self.world.sleep(2 * interval + PUBLISHED_WITHIN).await;
        }
    }

    /// Checks that the group has a position in the queue, and that `reader` has shown the same.
    pub async fn same_position(&self, index: usize, queue: QueueId, reader: &str, shown: Option<u64>) -> Verdict {
        self.agree(index, queue, self.position(index, queue).await?, (reader, shown))
    }

    /// Checks that `reader` has shown the position that the offset query has. All offsets below a queue's first message
    /// mean the same.
    pub fn agree(
        &self,
        index: usize,
        queue: QueueId,
        position: Option<u64>,
        (reader, shown): (&str, Option<u64>),
    ) -> Verdict {
        let in_queue = |offset: u64| offset.max(self.ranges[&queue].start);
        if position.is_some() && position.map(in_queue) == shown.map(in_queue) {
            return Ok(());
        }
        let finding = format!("the offset query shows {position:?}, and {reader} {shown:?}");
        self.groups[index].blame(queue, Err(Violation::new(ONE_POSITION, finding)))
    }

    /// Lets a member consume and commit everything. `metaq group lag` must then show the end of each queue in which
    /// the member has told its progress.
    pub async fn audit_end(&mut self, index: usize) -> Verdict {
        self.catch_up(index).await?;
        // For a minute after a reset, a commit counts only from the registered member that pulled last. A real member
        // repeats its heartbeats, pulls and commits.
        for broker in self.brokers() {
            self.groups[index].member.heartbeat(broker).await?;
        }
        self.catch_up(index).await?;
        self.commit(index).await?;
        self.audit(index).await?;
        let member = &self.groups[index].member;
        if member.kind.is_broadcasting() {
            return Ok(());
        }
        self.await_position(index).await;
        let rows = self.command("group lag", &[&member.group, "--topic", TOPIC]).await?;
        for queue in self.queues() {
            let shown = column(&rows, queue, "committed");
            self.same_position(index, queue, "`group lag`", shown).await?;
            if self.groups[index].has_told_progress(queue) {
                let end = self.ranges[&queue].end;
                self.same_position(index, queue, "the member has consumed up to", Some(end)).await?;
            }
        }
        Ok(())
    }
}

/// A number in a queue's row of a command's result.
pub fn column(rows: &Value, queue: QueueId, key: &str) -> Option<u64> {
    let is_its = |row: &&Value| row["broker"] == broker_name(queue.broker) && row["queue"] == queue.id;
    rows.as_array()?.iter().find(is_its)?[key].as_u64()
}
