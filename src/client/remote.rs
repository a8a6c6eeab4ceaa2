//! Requests to a queue's broker: its minimum and maximum offsets, a search by time, and committed offsets.

use std::time::Duration;

use super::MessageQueue;
use super::error::Error;
use super::instance::Shared;
use super::rules::route::MASTER_ID;
use crate::env::Millis;
use crate::proto::remoting::requests::{
    BoundaryType, GetMaxOffset, GetMinOffset, OffsetResponse, QueryConsumerOffset, SearchOffsetByTimestamp,
    UpdateConsumerOffset,
};
use crate::proto::remoting::{Command, request, response};

/// The usual timeout of a request.
pub(super) const ANSWER_LIMIT: Duration = Duration::from_secs(3);

impl Shared {
    /// The address of a queue's master. Refreshes the route if the cached one has no master.
    pub async fn master_of(&self, queue: &MessageQueue) -> Result<String, Error> {
        if let Ok(address) = self.master(&queue.broker_name) {
            return Ok(address);
        }
        self.fresh_route(&queue.topic).await?;
        self.master(&queue.broker_name)
    }

    /// The address of a queue's master or, as in RocketMQ's clients, of a slave while there is no master. Refreshes the
    /// route if the cached one has neither.
    pub async fn broker_of(&self, queue: &MessageQueue) -> Result<String, Error> {
        let known = || self.routes().reader(&queue.broker_name, MASTER_ID).map(|(_, address)| address.to_owned());
        if let Some(address) = known() {
            return Ok(address);
        }
        self.fresh_route(&queue.topic).await?;
        known().ok_or_else(|| Error::NoBroker { broker: queue.broker_name.clone() })
    }

    /// Sends a request to a queue's master, or to a slave while there is no master.
    pub async fn ask_broker(&self, queue: &MessageQueue, command: Command) -> Result<Command, Error> {
        let address = self.broker_of(queue).await?;
        self.ask(&address, command, ANSWER_LIMIT).await
    }

    /// Sends a request to a queue's master.
    pub async fn ask_master(&self, queue: &MessageQueue, command: Command) -> Result<Command, Error> {
        let address = self.master_of(queue).await?;
        self.ask(&address, command, ANSWER_LIMIT).await
    }

    /// Fetches a group's committed offset in a queue, or `None` if it has none. With `young_is_zero`, the broker
    /// returns 0 instead of none for a young queue, whose first message is still in memory. Brokers before RocketMQ 5
    /// always do so.
    pub async fn committed(
        &self,
        group: &str,
        queue: &MessageQueue,
        young_is_zero: bool,
    ) -> Result<Option<i64>, Error> {
        let header = QueryConsumerOffset {
            consumer_group: group.into(),
            topic: queue.topic.as_str().into(),
            queue_id: queue.queue_id,
            set_zero_if_not_found: young_is_zero,
        };
        let command = Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&header);
        match self.ask_broker(queue, command).await {
            Ok(answer) => offset_in(&answer).map(Some),
            Err(error) if error.code() == Some(response::QUERY_NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Commits an offset, and waits for the broker's response. metaq responds once it has saved the offset.
    pub async fn commit(&self, group: &str, queue: &MessageQueue, offset: i64) -> Result<(), Error> {
        let header = UpdateConsumerOffset {
            consumer_group: group.into(),
            topic: queue.topic.as_str().into(),
            queue_id: Some(queue.queue_id),
            commit_offset: Some(offset),
        };
        let command = Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&header);
        self.ask_broker(queue, command).await.map(drop)
    }

    /// The offset that the queue's next message will have.
    pub async fn max_offset(&self, queue: &MessageQueue) -> Result<i64, Error> {
        let header = GetMaxOffset { topic: queue.topic.as_str().into(), queue_id: queue.queue_id, committed: true };
        let command = Command::request(request::GET_MAX_OFFSET).with_ext(&header);
        offset_in(&self.ask_broker(queue, command).await?)
    }

    /// The offset of the queue's first message.
    pub async fn min_offset(&self, queue: &MessageQueue) -> Result<i64, Error> {
        let header = GetMinOffset { topic: queue.topic.as_str().into(), queue_id: queue.queue_id };
        let command = Command::request(request::GET_MIN_OFFSET).with_ext(&header);
        offset_in(&self.ask_broker(queue, command).await?)
    }

    /// The offset of the queue's first message stored at `time` or later; its end if there is none.
    pub async fn search_offset(&self, queue: &MessageQueue, time: Millis) -> Result<i64, Error> {
        let header = SearchOffsetByTimestamp {
            topic: queue.topic.as_str().into(),
            queue_id: queue.queue_id,
            timestamp: time.0,
            boundary_type: BoundaryType::Lower,
        };
        let command = Command::request(request::SEARCH_OFFSET_BY_TIMESTAMP).with_ext(&header);
        offset_in(&self.ask_broker(queue, command).await?)
    }
}

fn offset_in(answer: &Command) -> Result<i64, Error> {
    let malformed = |what: String| Error::Malformed { address: "the broker".into(), what };
    let fields = answer.ext_fields().map_err(|error| malformed(error.to_string()))?;
    Ok(OffsetResponse::decode(&fields).map_err(|error| malformed(error.to_string()))?.offset)
}
