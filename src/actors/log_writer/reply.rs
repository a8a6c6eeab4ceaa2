//! The log writer's reply to an append, and the channels that carry it to a session or an actor.

use std::sync::Arc;
use std::task::Context;

use futures::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::store::{AppendBatch, AppendResult};

/// How durable an appended batch was at the time of the reply.
///
/// The variants name the status that a producer gets. With automatic failover, all but the first are errors instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// No wait for the fsync or for slaves has failed (SEND_OK).
    AsPromised,
    /// The batch is written, but its fsync did not finish within `syncFlushTimeout` (FLUSH_DISK_TIMEOUT).
    SyncTimedOut,
    /// The fsync failed, so the batch may or may not survive a restart.
    SyncFailed,
    /// The batch is stored locally, but too few slaves acknowledged it within `slaveTimeout` (FLUSH_SLAVE_TIMEOUT).
    ReplicationTimedOut,
    /// The batch is stored locally, but too few slaves are available to replicate it (SLAVE_NOT_AVAILABLE).
    NotReplicated,
}

/// The log writer's reply to an append.
pub struct Appended {
    /// The batch, returned so that the caller can reuse its buffers. Each record that was written has its offsets and
    /// store time, as in the log.
    pub batch: AppendBatch,
    /// One result for each item of the batch, in the same order.
    pub results: Vec<AppendResult>,
    /// The durability of the items whose result is `Ok`.
    pub durability: Durability,
}

/// Identifies one of a session's batches in flight.
pub type Ticket = usize;

/// Collects the log writer's replies for one session.
#[derive(Default)]
pub struct Inbox {
    arrived: Mutex<Vec<(Ticket, Option<Appended>)>>,
    session: AtomicWaker,
}

impl Inbox {
    /// Moves the replies to the end of `out`, and registers the task to be woken by the next one. A reply of `None`
    /// means that the writer has stopped, and the batch may or may not be stored.
    pub fn take(&self, cx: &mut Context<'_>, out: &mut Vec<(Ticket, Option<Appended>)>) {
        self.session.register(cx.waker());
        out.append(&mut self.arrived.lock());
    }

    fn put(&self, ticket: Ticket, appended: Option<Appended>) {
        self.arrived.lock().push((ticket, appended));
        self.session.wake();
    }
}

/// The channel for a batch's reply. Dropping it tells the caller that the writer has stopped.
pub(super) enum Reply {
    /// A channel for this one batch.
    Once(oneshot::Sender<Appended>),
    /// A session's [`Inbox`].
    Session(SessionReply),
}

/// A reply that a session's inbox expects. If it is dropped unsent, the inbox gets `None`.
pub(super) struct SessionReply {
    inbox: Option<Arc<Inbox>>,
    ticket: Ticket,
}

impl Reply {
    pub(super) fn to_inbox(inbox: &Arc<Inbox>, ticket: Ticket) -> Reply {
        Reply::Session(SessionReply { inbox: Some(Arc::clone(inbox)), ticket })
    }

    /// Delivers the reply. It is discarded if the caller is gone.
    pub(super) fn send(self, appended: Appended) {
        match self {
            Reply::Once(sender) => drop(sender.send(appended)),
            Reply::Session(mut reply) => {
                if let Some(inbox) = reply.inbox.take() {
                    inbox.put(reply.ticket, Some(appended));
                }
            }
        }
    }
}

impl Drop for SessionReply {
    fn drop(&mut self) {
        if let Some(inbox) = self.inbox.take() {
            inbox.put(self.ticket, None);
        }
    }
}
