//! Maintains the index of lite topics on disk: writes new index files (runs) and the table of lite topics, removes
//! expired files, and rebuilds corrupt ones. It blocks its thread.

use std::io;
use std::path::{Path, PathBuf};

use super::PIECE;
use super::run::{Entry, Run};
use super::table::Tail;
use super::table_file::{self, Part};
use crate::env::Disk;
use crate::proto::message::lite;
use crate::store::error::StoreError;
use crate::store::{Store, paths};

impl Store {
    /// Removes expired files of the lite index, rebuilds corrupt ones, and writes new ones. Call it soon after sends,
    /// and every few seconds.
    pub(crate) async fn maintain_lite(&self) -> Result<(), StoreError> {
        if !self.lite.is_used() {
            return Ok(());
        }
        let _files = self.lite.files.lock().await;
        let safe = self.log.flushed().min(self.log.confirmed());
        self.lite.table().close_before_segment_of(safe);
        let maintained = async {
            self.remove_expired_runs()?;
            self.repair_runs().await?;
            self.seal(safe, 0).await
        };
        maintained.await.map_err(StoreError::io_at("save the index of lite topics", &self.lite_folder()))
    }

    /// Durably creates the folder of the lite index. A start loads that index only if the folder exists.
    pub(in crate::store) async fn make_lite_folder(&self) -> io::Result<()> {
        if !self.env.disk.exists(&self.lite_folder()) {
            self.env.disk.create_dir_all(&self.lite_folder())?;
            self.env.disk.sync_dir(self.root()).await?;
        }
        Ok(())
    }

    pub(super) fn lite_folder(&self) -> PathBuf {
        paths::lite_dir(self.root())
    }

    /// Writes completed batches of in-memory index entries to index files, one file per batch. Only batches that end at
    /// or below the log position `safe` are written, and the newest `spared` batches stay in memory. If `spared` is 0,
    /// it also saves the table of lite topics.
    pub(super) async fn seal(&self, safe: u64, spared: usize) -> io::Result<()> {
        loop {
            let Some(tail) = self.lite.table().next_to_seal(safe, spared) else { break };
            self.make_lite_folder().await?;
            if !tail.entries.is_empty() {
                self.write_run(&tail).await?;
            }
            self.lite.table().on_sealed();
        }
        if spared == 0 && self.lite.table().is_unsaved {
            table_file::save(&*self.env.disk, &self.lite_folder(), &self.lite).await?;
            self.lite.table().is_unsaved = false;
        }
        Ok(())
    }

    async fn write_run(&self, tail: &Tail) -> io::Result<()> {
        let all = tail.entries.iter();
        let mut entries = Vec::from_iter(all.map(|(&(incarnation, offset), &(position, size))| Entry {
            incarnation,
            offset,
            position,
            size,
            earlier_below: 0,
        }));
        for piece in entries.chunks_mut(PIECE) {
            let table = self.lite.table();
            piece.iter_mut().for_each(|entry| entry.earlier_below = table.in_runs(entry.incarnation).below);
        }
        let run = Run { start: tail.log.start, end: tail.log.end, entries: entries.len() as u64 };
        run.write(&*self.env.disk, &self.lite_folder(), &entries).await?;
        crate::sometimes!("a run of the lite index was written");
        self.lite.table().runs.insert(run.start, run);
        entries.chunks(PIECE).for_each(|piece| self.lite.table().on_written(run.start, piece));
        Ok(())
    }

    /// Deletes the index files (runs) that begin below the log's minimum. Each covers only one segment, so all its
    /// records have expired.
    fn remove_expired_runs(&self) -> io::Result<()> {
        loop {
            let oldest = self.lite.table().runs.values().next().copied();
            let Some(run) = oldest.filter(|run| run.start < self.log.min()) else { return Ok(()) };
            self.lite.table().runs.remove(&run.start);
            table_file::remove(&*self.env.disk, &run.path(&self.lite_folder()))?;
        }
    }

    async fn repair_runs(&self) -> io::Result<()> {
        loop {
            let Some(start) = self.lite.table().corrupt_runs.first().copied() else { return Ok(()) };
            let run = self.lite.table().runs.get(&start).copied();
            if let Some(run) = run {
                let run = self.write_run_again(run).await?;
                crate::sometimes!("a run of the lite index was rebuilt");
                tracing::info!(run = start, "rebuilt a part of the index of lite topics from the commit log");
                let mut table = self.lite.table();
                table.runs.insert(start, run);
                table.is_unsaved = true;
            }
            self.lite.table().corrupt_runs.remove(&start);
        }
    }

    async fn write_run_again(&self, run: Run) -> io::Result<Run> {
        let mut entries = Vec::new();
        self.each_marked_record(run.start..run.end, |record| {
            entries.extend(lite::place_of(record).map(|place| Entry {
                incarnation: place.incarnation,
                offset: place.offset,
                position: record.physical_offset().0,
                size: record.total_size(),
                // The log does not say which earlier index files have entries of this lite topic, so readers must try
                // the previous one.
                earlier_below: run.start,
            }));
        })?;
        entries.sort_unstable_by_key(|entry| (entry.incarnation, entry.offset));
        let run = Run { entries: entries.len() as u64, ..run };
        self.make_lite_folder().await?;
        run.write(&*self.env.disk, &self.lite_folder(), &entries).await.map(|()| run)
    }
}

/// Verifies the lite index of a closed store whose log begins at `log_min`. Returns the files that a broker would
/// rebuild, each with its error.
pub(in crate::store) fn check(disk: &dyn Disk, root: &Path, log_min: u64) -> Vec<(PathBuf, io::Error)> {
    let folder = paths::lite_dir(root);
    if !disk.exists(&folder) {
        return Vec::new();
    }
    let mut runs = Vec::new();
    let read = table_file::read(disk, &folder, |part| {
        if let Part::Runs(more) = part {
            runs.extend(more.into_iter().filter(|run| run.start >= log_min));
        }
    });
    let fault = |run: Run| Some((run.path(&folder), run.open(disk, &folder).and_then(|file| file.verify()).err()?));
    match read {
        Ok(_) => runs.into_iter().filter_map(fault).collect(),
        Err(error) => vec![(table_file::path(&folder), error)],
    }
}
