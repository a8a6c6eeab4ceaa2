//! Rebuilds the table of lite topics from its file and the later log, at a start and after a truncation.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::table_file::{self, Part};
use crate::env::{Canary, Disk, offload};
use crate::proto::message::{BodyCrc, RecordView, lite};
use crate::store::deleted_topics::Ends;
use crate::store::recovery::Scanner;
use crate::store::{Store, paths};

/// Durably removes the saved table of lite topics, so that the next load rebuilds their index from the whole log.
pub(in crate::store) async fn forget_table(disk: &dyn Disk, root: &Path) -> io::Result<()> {
    let folder = paths::lite_dir(root);
    if !disk.exists(&folder) {
        return Ok(());
    }
    table_file::remove(disk, &table_file::path(&folder))?;
    disk.sync_dir(&folder).await
}

impl Store {
    /// Loads the index of lite topics at the end of recovery, if its folder exists.
    pub(in crate::store) async fn open_lite(&self) -> io::Result<()> {
        match self.env.disk.exists(&self.lite_folder()) {
            true => self.load_lite().await,
            false => Ok(()),
        }
    }

    /// Rebuilds the index of lite topics from the log if the index's folder is missing, although one of `parents` (the
    /// topics that contain lite topics) has messages. Call it before the first append.
    pub(crate) async fn expect_lite_records_in(&self, parents: &[&str]) -> io::Result<()> {
        let queues = parents.iter().flat_map(|parent| self.queues_of(parent));
        match !self.lite.is_used() && queues.into_iter().any(|queue| queue.next() > queue.min().0) {
            true => self.load_lite().await,
            false => Ok(()),
        }
    }

    /// Removes the saved table of lite topics if it covers the log beyond `end`. Call it before truncating the log
    /// there, so that a crash cannot leave a stale table.
    pub(in crate::store) async fn forget_lite_beyond(&self, end: u64) -> io::Result<()> {
        let _files = self.lite.files.lock().await;
        if self.lite.table().sealed_to > end && self.env.disk.exists(&self.lite_folder()) {
            self.lite.table().is_unsaved = false;
            forget_table(&*self.env.disk, self.root()).await?;
        }
        Ok(())
    }

    /// Reloads the index of lite topics, if it does not match the log after that was truncated or discarded.
    pub(in crate::store) async fn fit_lite_to_log(self: &Arc<Self>) -> io::Result<()> {
        let is_right = (self.log.min()..=self.log.end()).contains(&self.lite.table().known_to());
        if !self.lite.is_used() || is_right || self.env.canary(Canary::LiteSurvivesTruncation) {
            return Ok(());
        }
        crate::sometimes!("the lite index followed a truncation");
        let store = Arc::clone(self);
        offload(&*self.env.disk, async move { store.load_lite().await }).await
    }

    async fn load_lite(&self) -> io::Result<()> {
        let _files = self.lite.files.lock().await;
        let deleted = self.deleted_topics.lock().await.ends().clone();
        self.lite.is_used.store(true, Ordering::Release);
        self.empty_lite_table();
        let mut at = match self.read_lite_table(&deleted) {
            Ok(position) => position,
            Err(error) => {
                tracing::warn!(%error, "cannot use lite/table; rebuilding the index of lite topics from the commit log");
                self.empty_lite_table();
                self.lite.table().begin_at(self.log.min());
                self.log.min()
            }
        };
        self.remove_unlisted_files().await?;
        let end = self.log.end();
        while at < end {
            let segment_end = end.min((at + 1).next_multiple_of(self.segment_size()));
            self.each_marked_record(at..segment_end, |record| {
                if record.physical_offset().0 >= deleted.of(&record.topic()) {
                    self.enter_lite(record);
                }
            })?;
            at = segment_end;
            // Writing index files during the load only frees memory, so a failure is ignored. A store on a full disk
            // must open, so that retention can make room.
            if let Err(error) = self.seal(self.log.flushed(), 2).await {
                tracing::debug!(%error, "cannot write a run of the lite index");
            }
        }
        // A parent topic may have been deleted during the load.
        let deleted = self.deletions().await;
        let mut table = self.lite.table();
        for (topic, position) in deleted {
            let names = table.take_names(&topic, position.0);
            table.remove(names.into_values());
        }
        table.is_loading = false;
        Ok(())
    }

    fn empty_lite_table(&self) {
        // Bind the old table, so that it is freed after the lock is released.
        let _old = self.lite.table().take();
    }

    /// Loads the saved table of lite topics, and returns the log position up to which it is valid.
    fn read_lite_table(&self, deleted: &Ends) -> io::Result<u64> {
        let position = table_file::read(&*self.env.disk, &self.lite_folder(), |part| {
            let mut table = self.lite.table();
            match part {
                Part::Runs(runs) => table.runs.extend(runs.into_iter().map(|run| (run.start, run))),
                Part::Incarnations(incarnations) => {
                    let kept = incarnations
                        .into_iter()
                        .filter(|incarnation| incarnation.id >= deleted.of(&incarnation.parent));
                    kept.for_each(|incarnation| table.insert(incarnation, 0));
                }
                Part::At { .. } => {}
            }
        })?;
        if !(self.log.min()..=self.log.end()).contains(&position) {
            return Err(io::Error::other(format!("it was saved at position {position}, which is not in the log")));
        }
        self.lite.table().resume_at(position);
        Ok(position)
    }

    /// Removes the index files (runs) that the table does not list, and the saved table itself if it was rebuilt from
    /// the log.
    async fn remove_unlisted_files(&self) -> io::Result<()> {
        let disk = &*self.env.disk;
        let folder = self.lite_folder();
        if !disk.exists(&folder) {
            return Ok(());
        }
        let is_rebuilt = self.lite.table().next_to_seal(u64::MAX, 0).is_some();
        if is_rebuilt {
            forget_table(disk, self.root()).await?;
        }
        for entry in disk.read_dir(&folder)? {
            if paths::file_base(&entry.name).is_some_and(|start| !self.lite.table().runs.contains_key(&start)) {
                disk.remove_file(&folder.join(&entry.name))?;
            }
        }
        Ok(())
    }

    /// Calls `visit` for each record in the range `log` whose properties end with the `LITE_LIFE` property, which marks
    /// records for the lite index. Skips corrupt bytes.
    pub(super) fn each_marked_record(&self, log: Range<u64>, mut visit: impl FnMut(&RecordView<'_>)) -> io::Result<()> {
        let segments = self.log.segments();
        let mut scanner = Scanner::new(&segments).for_bytes(log.end - log.start);
        let mut at = log.start;
        while at < log.end && segments.find(at).is_some() {
            if let Some(record) = scanner.record_at(at, BodyCrc::Trust)? {
                if lite::is_marked(record.bytes()) {
                    visit(&record);
                }
                at += u64::from(record.total_size());
            } else {
                at = scanner.behind(at)?.map_or_else(|| scanner.next_record(at), Ok)?;
            }
        }
        Ok(())
    }
}
