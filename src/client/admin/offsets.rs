//! Admin requests that query, commit, reset and clone offsets.

use std::collections::BTreeMap;
use std::time::SystemTime;

use super::Admin;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::Millis;
use crate::proto::body::ResetOffsetBody;
use crate::proto::body::changes::LINE;
use crate::proto::remoting::requests::{
    CloneGroupOffset, OffsetsCommand, ResetOffset, SkipMessage, SkipMessageResponse,
};
use crate::proto::remoting::{Command, own_request, request};

/// The target of an offset reset.
///
/// ```
/// # use metaq::client::{ConsumeFrom, Message, ResetTo};
/// # use std::time::Duration;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// # let billing = client.pull_consumer("billing").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
/// # let mut billing = billing.start().await?;
/// # billing.poll(Duration::from_secs(5)).await?;
/// # billing.close().await?;
/// let admin = client.admin();
/// assert_eq!(admin.lag("billing", Some("Orders")).await?.total(), 0);
/// admin.reset("billing", "Orders", ResetTo::Begin).await?;
/// assert_eq!(admin.lag("billing", Some("Orders")).await?.total(), 1);
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetTo {
    /// Each queue's first message.
    Begin,
    /// Each queue's end, which skips the backlog.
    End,
    /// The first message stored at this time or later.
    Time(SystemTime),
}

impl Admin {
    /// The offset of a queue's first message.
    ///
    /// # Errors
    /// [`Error::NoBroker`] if the queue's broker is not in the routes; other errors if it does not respond.
    pub async fn min_offset(&self, queue: &MessageQueue) -> Result<i64, Error> {
        self.read_queue(queue, || self.client.min_offset(queue)).await
    }

    /// The offset that a queue's next message will have.
    ///
    /// # Errors
    /// As [`Admin::min_offset`].
    pub async fn max_offset(&self, queue: &MessageQueue) -> Result<i64, Error> {
        self.read_queue(queue, || self.client.max_offset(queue)).await
    }

    /// The offset of a queue's first message stored at `time` or later; its end if there is none.
    ///
    /// # Errors
    /// As [`Admin::min_offset`].
    pub async fn search_offset(&self, queue: &MessageQueue, time: SystemTime) -> Result<i64, Error> {
        self.read_queue(queue, || self.client.search_offset(queue, time.into())).await
    }

    /// A group's committed offset in a queue; `None` if it never committed one.
    ///
    /// # Errors
    /// As [`Admin::min_offset`].
    pub async fn committed(&self, group: &str, queue: &MessageQueue) -> Result<Option<i64>, Error> {
        self.read_queue(queue, || self.client.committed(group, queue, true)).await
    }

    /// The offset from which a group's lag in a queue counts, also if the group has never committed there.
    #[cfg(feature = "operations")]
    pub(crate) async fn position(&self, group: &str, queue: &MessageQueue) -> Result<Option<i64>, Error> {
        // Two queries are needed. Only the first returns a provisional position. Only the second returns offset 0 for a
        // young queue, whose first message is still recent.
        match self.read_queue(queue, || self.client.committed(group, queue, false)).await? {
            Some(position) => Ok(Some(position)),
            None => self.committed(group, queue).await,
        }
    }

    /// Commits an offset for a group. Running members may overwrite it; use [`Admin::reset`] for a running group.
    ///
    /// # Errors
    /// As [`Admin::min_offset`].
    pub async fn commit(&self, group: &str, queue: &MessageQueue, offset: i64) -> Result<(), Error> {
        self.client.commit(group, queue, offset).await
    }

    /// Resets a group's offsets in a topic, even while members run, and returns the new offsets.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic; [`Error::Refused`] if a broker knows no such group;
    /// [`Error::Invalid`] for a time in the future; [`Error::NoBroker`] if a replica group with queues of it is down.
    pub async fn reset(&self, group: &str, topic: &str, to: ResetTo) -> Result<BTreeMap<MessageQueue, i64>, Error> {
        if matches!(to, ResetTo::Time(time) if Millis::from(time) > self.client.env.clock.now()) {
            return Err(Error::Invalid("a reset to a time in the future would skip the whole backlog".into()));
        }
        let masters = self.all_masters_of(topic, None).await?;
        self.require_all_queues(topic).await?;
        let mut offsets = BTreeMap::new();
        for master in &masters {
            offsets.extend(self.reset_on(master, group, topic, to).await?);
        }
        Ok(offsets)
    }

    pub(crate) async fn reset_on(
        &self,
        master: &str,
        group: &str,
        topic: &str,
        to: ResetTo,
    ) -> Result<BTreeMap<MessageQueue, i64>, Error> {
        let timestamp = match to {
            ResetTo::Begin => 0,
            ResetTo::End => -1,
            ResetTo::Time(time) => Millis::from(time).0.max(0),
        };
        let command = self
            .offsets_request(request::INVOKE_BROKER_TO_RESET_OFFSET)
            .with_ext(&reset_header(group, topic, timestamp));
        Ok(read_body::<ResetOffsetBody>(&self.change(master, command).await?)?.offset_table)
    }

    /// Resets a group's offset of one queue.
    ///
    /// # Errors
    /// As [`Admin::reset`]; also [`Error::Refused`] for an offset beyond the queue's ends.
    pub async fn reset_queue(&self, group: &str, queue: &MessageQueue, offset: i64) -> Result<(), Error> {
        for master in &self.all_masters_of(&queue.topic, Some(&queue.broker_name)).await? {
            self.reset_queue_on(master, group, queue, offset).await?;
        }
        Ok(())
    }

    pub(crate) async fn reset_queue_on(
        &self,
        master: &str,
        group: &str,
        queue: &MessageQueue,
        offset: i64,
    ) -> Result<(), Error> {
        let header =
            ResetOffset { queue_id: queue.queue_id, offset: Some(offset), ..reset_header(group, &queue.topic, 0) };
        self.send_change(master, self.offsets_request(request::INVOKE_BROKER_TO_RESET_OFFSET).with_ext(&header)).await
    }

    /// Sends SKIP_MESSAGE, which moves a group past one message. Returns `false` if the group was already past it.
    pub(crate) async fn skip_on(&self, master: &str, header: &SkipMessage<'_>) -> Result<bool, Error> {
        let response = self.change(master, self.offsets_request(own_request::SKIP_MESSAGE).with_ext(header)).await?;
        Ok(SkipMessageResponse::of(&response).is_skipped == Some(true))
    }

    /// Copies one group's offsets to another, for one topic or for all. Neither group should be running.
    ///
    /// # Errors
    /// [`Error::Refused`] if a broker knows no such group or topic; [`Error::Invalid`] if `from` is a lite group
    /// or broadcasts; [`Error::NoBroker`] if a replica group is down.
    pub async fn clone_offsets(&self, from: &str, to: &str, topic: Option<&str>) -> Result<(), Error> {
        let masters = self.masters().await?;
        let topics = match topic {
            Some(topic) => [topic.to_owned()].into(),
            None => self.topics_of_group(from).await?,
        };
        self.require_shared_offsets(from, &topics).await?;
        for master in &masters {
            self.clone_offsets_on(master, from, to, topic).await?;
        }
        Ok(())
    }

    pub(crate) async fn clone_offsets_on(
        &self,
        master: &str,
        from: &str,
        to: &str,
        topic: Option<&str>,
    ) -> Result<(), Error> {
        let header = CloneGroupOffset {
            src_group: from.into(),
            dest_group: to.into(),
            topic: topic.map(Into::into),
            offline: false,
        };
        self.send_change(master, self.offsets_request(request::CLONE_GROUP_OFFSET).with_ext(&header)).await
    }

    /// Returns a copy of this handle whose offset changes are recorded under `name`, which identifies a command line.
    pub(crate) fn for_line(&self, name: String) -> Admin {
        Admin { line: Some(name), ..self.clone() }
    }

    /// The name that was set with [`Admin::for_line`].
    pub(crate) fn line_name(&self) -> Option<&str> {
        self.line.as_deref()
    }

    /// Builds a request that moves or deletes offsets. It names the command and the client, for the broker's record of
    /// changes.
    pub(super) fn offsets_request(&self, code: i32) -> Command {
        let line = self.line.as_ref().map_or_else(String::new, |name| format!("{LINE}{name} "));
        Command::request(code).with_ext(&OffsetsCommand { id: Some(format!("{line}{}", self.client.id).into()) })
    }
}

fn reset_header<'a>(group: &'a str, topic: &'a str, timestamp: i64) -> ResetOffset<'a> {
    ResetOffset { topic: topic.into(), group: group.into(), timestamp, is_force: true, queue_id: -1, offset: None }
}
