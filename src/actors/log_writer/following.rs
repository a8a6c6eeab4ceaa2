//! The log writer in slave mode: it appends the master's bytes, and truncates a log that diverges.

use ractor::ActorRef;
use tokio::sync::oneshot;

use super::{LogMessage, State};
use crate::ha::part_buffer::PartBuffer;
use crate::proto::PhysicalOffset;
use crate::proto::body::ExpiredQueues;
use crate::store::{FlushMode, LogWriter, ReplicateError, Split, StoreError};

/// A request to append bytes of the master's log.
pub struct Replicate {
    /// The log position of the first byte. It must equal the end of the local log.
    pub at: PhysicalOffset,
    /// The bytes, which may end in an incomplete record.
    pub bytes: PartBuffer,
    /// The master's confirmed position; `None` if it has sent none.
    pub confirmed: Option<PhysicalOffset>,
    /// Where the log may end within a batch.
    pub split: Split,
    /// Gets the outcome.
    pub reply: oneshot::Sender<Replicated>,
}

/// The result of a [`Replicate`] request.
pub struct Replicated {
    /// The request's buffer. After a success it holds only the incomplete last record or batch, if any.
    pub rest: PartBuffer,
    /// Whether all complete records were appended.
    pub result: Result<(), ReplicateError>,
}

/// A change of a slave's log other than appending valid records.
#[derive(Clone, Debug)]
pub enum Change {
    /// Starts the log anew at this position, the master's oldest segment. The local log is empty, or all of it has
    /// expired on the master.
    BeginAnew(PhysicalOffset),
    /// Truncates the log at this position. No confirmed record may lie above it.
    Truncate(PhysicalOffset),
    /// Appends a corrupt range of the master's log as it is, so that replication can continue after it.
    TakeDamaged {
        /// The position of the range, which is the end of the local log.
        at: PhysicalOffset,
        /// The corrupt bytes.
        bytes: Vec<u8>,
    },
}

/// A [`Change`] that waits for the running fsync and background jobs to finish.
pub(super) struct PendingLogChange {
    pub change: Change,
    pub reply: oneshot::Sender<Result<(), StoreError>>,
}

impl State {
    /// Appends the master's records, and adopts its confirmed position.
    pub(super) async fn replicate(&mut self, myself: &ActorRef<LogMessage>, part: Replicate) {
        let Some(writer) = &mut self.writer else { return };
        let Replicate { at, mut bytes, confirmed, split, reply } = part;
        let before = writer.end();
        let result = match writer.append_split(at, bytes.bytes(), split).await {
            Ok(done) => {
                bytes.drop_front(done);
                Ok(())
            }
            Err(error) => Err(error),
        };
        // Confirm no further than the master has, or without a limit if it sends no confirmed position. A broker that
        // was just elected master keeps its old limit, because only its in-sync set may confirm the rest of its log.
        if writer.is_following() || !self.quorum.is_for_member() {
            writer.set_confirm_limit(confirmed);
        }
        self.must_sync |= self.flush == FlushMode::Sync && writer.end() > before;
        let _ = reply.send(Replicated { rest: bytes, result });
        self.after_write(myself);
    }

    pub(super) fn number_on(&mut self, expired: &ExpiredQueues) {
        let writer = self.writer.as_mut().filter(|writer| writer.is_following());
        if let Some(Err(error)) = writer.map(|writer| writer.number_on(expired)) {
            tracing::warn!(%error, "cannot take over the offsets of queues that have expired on the master");
        }
    }

    pub(super) fn is_following(&self) -> bool {
        self.writer.as_ref().is_some_and(LogWriter::is_following)
    }

    pub(super) fn set_following(&mut self, following: bool) {
        if let Some(writer) = &mut self.writer {
            writer.set_following(following);
            // An elected master must confirm nothing more until its in-sync set has it. The old master's confirmed
            // position is no safe limit for that, since it may lie beyond the end of this log.
            if !following && self.quorum.is_for_member() {
                writer.set_confirm_limit(Some(writer.store().confirmed()));
            }
        }
        if following {
            self.waiting.finish();
        } else {
            if self.pending_log_change.take().is_some() {
                self.request_sync();
            }
            self.replicated();
        }
    }

    /// Applies the pending [`Change`], unless an fsync or a background job is running.
    pub(super) async fn change_log_if_idle(&mut self) {
        if self.jobs > 0 || self.writer.as_ref().is_some_and(LogWriter::is_syncing) {
            return;
        }
        let Some(PendingLogChange { change, reply }) = self.pending_log_change.take() else { return };
        let Some(writer) = &mut self.writer else { return };
        let result = match change {
            Change::BeginAnew(base) => writer.begin_anew(base).await,
            Change::Truncate(end) => writer.cut(end, self.quorum.quarantines_tail()).await,
            Change::TakeDamaged { at, bytes } => writer.take_damaged(at, &bytes).await,
        };
        let _ = reply.send(result);
        // Appends got no fsync while the change waited.
        self.request_sync();
    }
}
