//! Reads stored messages for admin commands, one pull at a time. Nothing is prefetched, so the caller controls the
//! memory use.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::pull::{HAS_SUBSCRIPTION, Pulled, read_answer};
use super::setup::{NO_GROUP, Setup};
use crate::client::instance::Shared;
use crate::client::{Client, Error, MessageQueue, Received};
use crate::env::Retry;
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::remoting::requests::PullHeader;
use crate::proto::remoting::{Command, request, response};

/// How long a failing pull is retried. It is long enough to outlast an election.
const RETRY_LIMIT: Duration = Duration::from_secs(30);
/// metaq's own bit of a pull's `sysFlag`: the pull may read a queue that was removed from the topic.
const REMOVED_QUEUE: i32 = 0x4000_0000;

/// Reads the messages of one topic that match an expression.
pub(crate) struct Scanner {
    client: Arc<Shared>,
    subscription: SubscriptionData,
    sys_flag: i32,
}

impl Scanner {
    /// The most messages in one pull. By default, brokers return no more than this.
    pub const BATCH: i64 = 32;

    pub async fn new(client: &Client, topic: &str, kind: ExpressionType, expression: &str) -> Result<Scanner, Error> {
        let setup = Setup::new(client.clone(), None);
        let subscription = setup.subscription(topic, kind, expression)?;
        setup.check_expression(NO_GROUP, &subscription).await?;
        Ok(Scanner { client: Arc::clone(&client.shared), subscription, sys_flag: HAS_SUBSCRIPTION })
    }

    /// Creates a scanner that also reads queues that were removed from the topic. No broker checks the expression
    /// before the first pull, because that check needs a right on the tools' consumer group.
    pub fn with_removed_queues(
        client: &Client,
        topic: &str,
        kind: ExpressionType,
        expression: &str,
    ) -> Result<Scanner, Error> {
        let subscription = Setup::new(client.clone(), None).subscription(topic, kind, expression)?;
        Ok(Scanner { client: Arc::clone(&client.shared), subscription, sys_flag: HAS_SUBSCRIPTION | REMOVED_QUEUE })
    }

    /// Pulls the first matching messages in `offsets`, still compressed, and returns them with the next offset. Only
    /// the first message may exceed `bytes_max`. Returns `None` if the broker keeps responding that the queue ends
    /// earlier.
    pub async fn pull(
        &self,
        queue: &MessageQueue,
        offsets: Range<i64>,
        bytes_max: usize,
    ) -> Result<Option<(Vec<Arc<Received>>, i64)>, Error> {
        let mut retry = Retry::every(&self.client.env.clock, Duration::from_millis(100)).within(RETRY_LIMIT);
        loop {
            match self.pull_once(queue, &offsets, bytes_max).await {
                Ok(Pulled::Messages { mut messages, next, .. }) if next > offsets.start => {
                    messages.retain(|message| message.offset < offsets.end);
                    return Ok(Some((messages, next)));
                }
                Ok(Pulled::Moved { next }) if next > offsets.start => return Ok(Some((Vec::new(), next))),
                Err(error) if !self.is_transient(queue, &error) => return Err(error),
                outcome if retry.is_over() => return outcome.map(|_| None),
                _ => self.client.refresh_soon(&queue.topic),
            }
            retry.pause().await;
        }
    }

    fn is_transient(&self, queue: &MessageQueue, error: &Error) -> bool {
        match error.code() {
            Some(response::FLOW_CONTROL) => true,
            Some(response::NO_PERMISSION | response::TOPIC_NOT_EXIST) => false,
            Some(response::SYSTEM_ERROR) => self.client.has_failover(&queue.broker_name),
            _ => error.retryable(),
        }
    }

    async fn pull_once(&self, queue: &MessageQueue, offsets: &Range<i64>, bytes_max: usize) -> Result<Pulled, Error> {
        let header = PullHeader {
            consumer_group: NO_GROUP.into(),
            topic: queue.topic.as_str().into(),
            queue_id: queue.queue_id,
            queue_offset: offsets.start,
            max_msg_nums: (offsets.end - offsets.start).min(Scanner::BATCH) as i32,
            sys_flag: self.sys_flag,
            commit_offset: 0,
            suspend_timeout_millis: 0,
            subscription: Some(self.subscription.sub_string.as_str().into()),
            sub_version: self.subscription.sub_version,
            expression_type: Some(self.subscription.expression_type.name().into()),
            max_msg_bytes: i32::try_from(bytes_max).ok(),
            request_source: None,
            proxy_forward_client_id: None,
        };
        let command = Command::request(request::PULL_MESSAGE).with_ext(&header);
        let address = self.client.broker_of(queue).await?;
        let answer = self.client.connections.call(&address, command, RETRY_LIMIT).await?;
        read_answer(&self.client, queue, &self.subscription, &address, answer)
    }
}
