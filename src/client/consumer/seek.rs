//! Going on at another place of a queue, because the application or a tool says so.
//!
//! The queue is taken away and taken again at the new place, as another [`OwnedQueue`](super::owned::OwnedQueue): what is still
//! under way holds the old one, which moves no offset any more.

use std::collections::BTreeMap;

use tokio::sync::oneshot;

use super::core::Core;
use super::rebalance::{RebalanceMessage, State};
use crate::client::error::Error;
use crate::client::MessageQueue;
use crate::env::Millis;

/// A position to seek to in a queue.
///
/// ```
/// # use metaq::client::{Message, Position};
/// # use std::time::Duration;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let (env, data) = (metaq::env::real::env(), tempfile::tempdir()?);
/// # let cluster = metaq::Embedded::start(&env, data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(&env, cluster.nameserver())?;
/// # client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// let mut reader = client.reader().assign(client.admin().queues("Orders").await?).start().await?;
/// let an_hour_ago = client.env().clock.now().plus(-3_600_000);
/// for (queue, _) in reader.positions() {
///     reader.seek(&queue, Position::Time(an_hour_ago)).await?;
/// }
/// assert_eq!(reader.poll(Duration::from_secs(5)).await?[0].body, b"a book");
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position {
    /// Its first message.
    Begin,
    /// After its last message.
    End,
    /// This offset.
    Offset(i64),
    /// The first message stored at this time or later.
    Time(Millis),
}

/// Where a queue goes on once it is taken again.
#[derive(Clone, Copy, Debug)]
pub(super) struct SeekTarget {
    pub offset: i64,
    /// Whether the application has paused it.
    pub paused: bool,
}

impl Core {
    /// Goes on at another place of a queue that this consumer has.
    pub async fn seek(&self, queue: &MessageQueue, to: Position) -> Result<(), Error> {
        if !self.has(queue) {
            return Err(not_assigned(queue));
        }
        let offset = self.find(queue, to).await?;
        let (done, sought) = oneshot::channel();
        self.tell(RebalanceMessage::Seek { queue: queue.clone(), offset, done });
        let here = sought.await.map_err(|_| Error::Closed)?;
        here.then_some(()).ok_or_else(|| not_assigned(queue))
    }

    /// Whether a queue is with this consumer, if only for a call of its listener that still runs.
    fn has(&self, queue: &MessageQueue) -> bool {
        self.owned().contains_key(queue) || self.leaving().contains_key(queue)
    }

    /// The offset of a place.
    async fn find(&self, queue: &MessageQueue, place: Position) -> Result<i64, Error> {
        let client = &self.client;
        match place {
            Position::Begin => client.min_offset(queue).await,
            Position::End => client.max_offset(queue).await,
            Position::Time(time) => client.search_offset(queue, time).await,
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
    /// Has queues go on at these offsets; false if none of them is with this consumer.
    pub async fn resume_at(&mut self, offsets: BTreeMap<MessageQueue, i64>) -> bool {
        self.core.record_setup(true, true);
        let mut taken = Vec::new();
        let mut any = false;
        for (queue, offset) in offsets {
            let owned = self.core.owned().get(&queue).cloned();
            let paused = match (&owned, self.core.leaving().get_mut(&queue)) {
                (Some(owned), _) => owned.is_paused(),
                (None, Some(leaving)) => {
                    // Its listener still runs; what it said before does not count either.
                    leaving.offset = Some(offset);
                    leaving.owned.is_paused()
                }
                (None, None) => continue,
            };
            any = true;
            self.seeks.insert(queue, SeekTarget { offset, paused });
            taken.extend(owned.map(|owned| (owned, Some(offset))));
        }
        self.release(taken).await;
        self.rebalance().await;
        any
    }
}
