//! openraft's log storage, kept in the state file of [`Files`].

use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::time::Duration;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogState, RaftLogReader};
use parking_lot::Mutex;

use super::Types;
use super::files::Files;
use super::formats::{RaftEntry, RaftLogId, RaftVote, Record};
use crate::env::{Clock, spawn};

/// How long a leader waits for its own fsync before it sends an entry. The other voters can commit it without the
/// leader's copy, and a change of a replica group is most urgent when a disk is slow.
const OWN_SYNC_LIMIT: Duration = Duration::from_millis(100);
/// With so many appends unsaved, a leader waits for its disk. It then sends no heartbeats, and the others elect another.
const UNSAVED_MAX: usize = 16;

#[derive(Clone)]
pub(super) struct Log {
    files: Arc<Files>,
    clock: Arc<dyn Clock>,
    /// The callbacks of the appends that the next save covers.
    unsaved: Arc<Mutex<Vec<IOFlushed<Types>>>>,
    /// Held during a save, so that openraft learns of saves in the order of its changes.
    saving: Arc<tokio::sync::Mutex<()>>,
}

impl Log {
    pub(super) fn new(files: Arc<Files>, clock: Arc<dyn Clock>) -> Log {
        Log { files, clock, unsaved: Arc::default(), saving: Arc::default() }
    }

    /// Saves the state, and reports the outcome for each append that this covers.
    async fn save(&self) -> io::Result<()> {
        let _saving = self.saving.lock().await;
        let covered = std::mem::take(&mut *self.unsaved.lock());
        let saved = self.files.save().await;
        for flushed in covered {
            flushed
                .io_completed(saved.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string())));
        }
        saved
    }

    fn is_leader(&self) -> bool {
        let state = self.files.state();
        state.ballot.is_some_and(|ballot| ballot.won && ballot.candidate == state.voter)
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R>(&mut self, range: R) -> io::Result<Vec<RaftEntry>>
    where
        R: RangeBounds<u64> + Clone + Debug + Send,
    {
        let state = self.files.state();
        Ok(state.records.iter().filter(|record| range.contains(&record.place.index)).cloned().map(Into::into).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<RaftVote>> {
        Ok(self.files.state().ballot.map(Into::into))
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let state = self.files.state();
        Ok(LogState { last_purged_log_id: state.purged.map(Into::into), last_log_id: state.last().map(Into::into) })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> io::Result<()> {
        self.files.state().ballot = Some((*vote).into());
        self.save().await
    }

    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> io::Result<()> {
        self.files.state().committed = committed.map(Into::into);
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<RaftLogId>> {
        Ok(self.files.state().committed.map(Into::into))
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        self.files.state().records.extend(entries.into_iter().map(Record::from));
        self.unsaved.lock().push(flushed);
        let is_backed_up = self.unsaved.lock().len() >= UNSAVED_MAX;
        if !self.is_leader() || is_backed_up {
            return self.save().await;
        }
        let (done, saved) = tokio::sync::oneshot::channel();
        let log = self.clone();
        spawn(async move {
            // The callback reports a failure.
            let _ = log.save().await;
            let _ = done.send(());
        });
        self.clock.timeout(OWN_SYNC_LIMIT, saved).await;
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<RaftLogId>) -> io::Result<()> {
        self.files.state().records.retain(|record| last.is_some_and(|last| record.place.index <= last.index));
        self.save().await
    }

    /// Drops entries that a saved snapshot covers. They leave the file with the next save.
    async fn purge(&mut self, last: RaftLogId) -> io::Result<()> {
        let mut state = self.files.state();
        state.records.retain(|record| record.place.index > last.index);
        state.purged = Some(last.into());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::formats::{Ballot, Content, Place};
    use super::*;
    use crate::env::real;

    /// The empty log of voter 1.
    async fn open(folder: &Path) -> Log {
        let env = real::env();
        let files = Files::open(&env.disk, folder, 1).await.unwrap();
        Log::new(Arc::new(files), Arc::clone(&env.clock))
    }

    fn blank(index: u64) -> Record {
        Record { place: Place { term: 1, leader: 1, index }, content: Content::Blank }
    }

    #[tokio::test]
    async fn a_truncation_keeps_exactly_the_entries_up_to_the_one_that_it_names() {
        let folder = tempfile::tempdir().unwrap();
        let mut log = open(folder.path()).await;
        log.files.state().records.extend((0..4).map(blank));
        for (last, kept) in [(Some(blank(1).place), 2), (None, 0)] {
            log.truncate_after(last.map(RaftLogId::from)).await.unwrap();
            assert_eq!(log.files.state().last(), last);
            assert_eq!(log.files.state().records.len(), kept);
        }
    }

    #[tokio::test]
    async fn a_leader_goes_on_without_its_disk_only_until_too_many_appends_are_unsaved() {
        let folder = tempfile::tempdir().unwrap();
        let mut log = open(folder.path()).await;
        log.files.state().ballot = Some(Ballot { term: 1, candidate: 1, won: true });
        let clock = Arc::clone(&log.clock);
        let saving = Arc::clone(&log.saving);
        let _hanging_save = saving.lock().await;
        log.unsaved.lock().resize_with(UNSAVED_MAX - 2, IOFlushed::<Types>::noop);

        log.append([RaftEntry::from(blank(0))], IOFlushed::noop()).await.unwrap();
        let append = log.append([RaftEntry::from(blank(1))], IOFlushed::noop());
        assert!(clock.timeout(3 * OWN_SYNC_LIMIT, append).await.is_none());
    }
}
