//! openraft's log storage, kept in the state file of [`Files`].

use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogState, RaftLogReader};

use super::files::Files;
use super::formats::{RaftEntry, RaftLogId, RaftVote, Record};
use super::Types;

#[derive(Clone)]
pub(super) struct Log(pub Arc<Files>);

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R>(&mut self, range: R) -> io::Result<Vec<RaftEntry>>
    where
        R: RangeBounds<u64> + Clone + Debug + Send,
    {
        let state = self.0.state();
        Ok(state.records.iter().filter(|record| range.contains(&record.place.index)).cloned().map(Into::into).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<RaftVote>> {
        Ok(self.0.state().ballot.map(Into::into))
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let state = self.0.state();
        Ok(LogState { last_purged_log_id: state.purged.map(Into::into), last_log_id: state.last().map(Into::into) })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> io::Result<()> {
        self.0.state().ballot = Some((*vote).into());
        self.0.save().await
    }

    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> io::Result<()> {
        self.0.state().committed = committed.map(Into::into);
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<RaftLogId>> {
        Ok(self.0.state().committed.map(Into::into))
    }

    /// Waits for the fsync on purpose: a leader whose disk hangs then stops sending heartbeats, and the others elect
    /// another.
    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        self.0.state().records.extend(entries.into_iter().map(Record::from));
        self.0.save().await?;
        flushed.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<RaftLogId>) -> io::Result<()> {
        self.0.state().records.retain(|record| last.is_some_and(|last| record.place.index <= last.index));
        self.0.save().await
    }

    /// Drops entries that a saved snapshot covers. They leave the file with the next save.
    async fn purge(&mut self, last: RaftLogId) -> io::Result<()> {
        let mut state = self.0.state();
        state.records.retain(|record| record.place.index > last.index);
        state.purged = Some(last.into());
        Ok(())
    }
}
