//! Stages commit log segments that a slave has lost and fetched again from its master. They wait in a subfolder of the
//! commit log's folder, and the next start prepends them to the log: a running store cannot grow at its beginning.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::options::StoreOptions;
use super::paths;
use crate::env::{Disk, OpenMode, offload};

/// The file name of the segment that is being written. It is renamed once it is complete and fsynced.
const UNFINISHED: &str = "unfinished";

/// The staging folder for lost segments that a slave fetches again from its master.
#[derive(Clone)]
pub(crate) struct Fetched {
    disk: Arc<dyn Disk>,
    log_dir: PathBuf,
    segment_size: u64,
}

impl Fetched {
    pub(crate) fn of(disk: &Arc<dyn Disk>, options: &StoreOptions) -> Fetched {
        Fetched { disk: Arc::clone(disk), log_dir: options.commit_log_dir.clone(), segment_size: options.segment_size }
    }

    fn folder(&self) -> PathBuf {
        self.log_dir.join("fetched")
    }

    /// Stages the log's bytes at position `at`. Calls must come in log order, beginning at the start of a segment.
    pub(crate) async fn write(&self, at: u64, bytes: Vec<u8>) -> io::Result<()> {
        let this = self.clone();
        offload(&*self.disk, async move {
            let mut done = 0;
            while done < bytes.len() {
                done += this.write_within_segment(at + done as u64, &bytes[done..]).await?;
            }
            Ok(())
        })
        .await
    }

    /// Writes as much of `bytes` as fits into the segment at `at`, and returns that length.
    async fn write_within_segment(&self, at: u64, bytes: &[u8]) -> io::Result<usize> {
        let folder = self.folder();
        let within = at % self.segment_size;
        let path = folder.join(UNFINISHED);
        let len = (self.segment_size - within).min(bytes.len() as u64);
        self.disk.create_dir_all(&folder)?;
        let file = self.disk.open(&path, if within == 0 { OpenMode::Truncate } else { OpenMode::Write })?;
        file.write_at(within, &bytes[..len as usize])?;
        if within + len == self.segment_size {
            file.sync().await?;
            self.disk.rename(&path, &folder.join(paths::file_name(at - within)))?;
        }
        Ok(len as usize)
    }

    pub(super) fn is_there(&self) -> bool {
        self.disk.exists(&self.folder())
    }

    /// Whether the segment just before position `first` is staged. After an interrupted fetch it is not.
    pub(super) fn leads_up_to(&self, first: u64) -> bool {
        let base = first.checked_sub(self.segment_size);
        base.is_some_and(|base| self.disk.exists(&self.folder().join(paths::file_name(base))))
    }

    /// Moves the staged segments that directly precede position `first` into the log, and removes the others. The
    /// newest is moved first, so that a crash leaves no gap.
    pub(super) async fn put_before(&self, mut first: u64) -> io::Result<()> {
        while self.leads_up_to(first) {
            let base = first - self.segment_size;
            let name = paths::file_name(base);
            self.disk.rename(&self.folder().join(&name), &self.log_dir.join(&name))?;
            self.disk.sync_dir(&self.log_dir).await?;
            crate::sometimes!("a lost segment was put back");
            tracing::info!(segment = name, "put a lost segment back into the commit log");
            first = base;
        }
        self.discard()
    }

    /// Removes the folder with all that it holds.
    pub(crate) fn discard(&self) -> io::Result<()> {
        if self.is_there() {
            self.disk.remove_dir_all(&self.folder())?;
        }
        Ok(())
    }
}
