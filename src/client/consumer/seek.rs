//! Moves a consumer's position in a queue, for the application's seek or an operator's offset reset.
//!
//! The queue is released, and acquired again at the new offset as a new [`OwnedQueue`](super::owned::OwnedQueue).
//! Running pulls and listener calls still hold the old one, which can no longer move the offset.

use std::collections::BTreeMap;
use std::time::SystemTime;

use tokio::sync::oneshot;

use super::core::Core;
use super::rebalance::{RebalanceMessage, State};
use crate::client::MessageQueue;
use crate::client::error::Error;

/// A position to seek to in a queue.
///
/// ```
/// # use metaq::client::{Message, Position};
/// # use std::time::{Duration, SystemTime};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// let mut reader = client.reader().assign(client.admin().queues("Orders").await?).start().await?;
/// let an_hour_ago = SystemTime::now() - Duration::from_secs(3_600);
/// for (queue, _) in reader.positions() {
///     reader.seek(&queue, Position::Time(an_hour_ago)).await?;
/// }
/// assert_eq!(reader.poll(Duration::from_secs(5)).await?[0].body, "a book");
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position {
    /// The queue's oldest stored message.
    Begin,
    /// After the queue's last message.
    End,
    /// This offset.
    Offset(i64),
    /// The first message stored at this time or later.
    Time(SystemTime),
}

impl Core {
    /// Moves the position in an owned queue, and waits until the `RebalanceActor` has handled that.
    pub async fn seek(&self, queue: &MessageQueue, to: Position) -> Result<(), Error> {
        if !self.has(queue) {
            return Err(not_assigned(queue));
        }
        let offset = self.find(queue, to).await?;
        let (done, result) = oneshot::channel();
        self.tell(RebalanceMessage::Seek { queue: queue.clone(), offset, done });
        let is_owned = result.await.map_err(|_| Error::Closed)?;
        if is_owned { Ok(()) } else { Err(not_assigned(queue)) }
    }

    /// Whether this consumer owns the queue, or is still releasing it.
    fn has(&self, queue: &MessageQueue) -> bool {
        self.owned().contains_key(queue) || self.leaving().contains_key(queue)
    }

    /// Asks the broker for the offset of a position. An explicit offset must be within the queue's range.
    async fn find(&self, queue: &MessageQueue, place: Position) -> Result<i64, Error> {
        let client = &self.client;
        match place {
            Position::Begin => client.min_offset(queue).await,
            Position::End => client.max_offset(queue).await,
            Position::Time(time) => client.search_offset(queue, time.into()).await,
            Position::Offset(offset) => {
                let min = client.min_offset(queue).await?;
                let max = client.max_offset(queue).await?;
                if !(min..=max).contains(&offset) {
                    return Err(Error::Invalid(format!("the queue has offsets {min} to {max}, not {offset}")));
                }
                Ok(offset)
            }
        }
    }
}

fn not_assigned(queue: &MessageQueue) -> Error {
    Error::Invalid(format!("the queue {queue:?} is not assigned to this consumer"))
}

impl State {
    /// Restarts queues at these offsets. Returns false if this consumer has none of the queues.
    pub async fn resume_at(&mut self, offsets: BTreeMap<MessageQueue, i64>) -> bool {
        self.core.record_setup(true, true);
        let mut taken = Vec::new();
        let mut any = false;
        for (queue, offset) in offsets {
            let owned = self.core.owned().get(&queue).cloned();
            match (&owned, self.core.leaving().get_mut(&queue)) {
                (Some(_), _) => {}
                // The release still waits for a listener call. Make it commit the new offset, whatever that call returns.
                (None, Some(leaving)) => leaving.offset = Some(offset),
                (None, None) => continue,
            }
            any = true;
            self.seeks.insert(queue, offset);
            taken.extend(owned.map(|owned| (owned, Some(offset))));
        }
        self.release(taken).await;
        self.rebalance().await;
        any
    }
}
