//! Loads the existing index files at start-up, and discards those that a crash may have left incomplete.

use std::io;
use std::path::Path;
use std::sync::Arc;

use super::file::{IndexFile, IndexFileError, read_header};
use super::layout::IndexHeader;
use super::names::is_index_name;
use super::service::{CurrentFile, FinishedFile, IndexError, IndexOptions, IndexService, State};
use crate::env::{Disk, Millis, OpenMode};

/// What [`IndexService::load`] did, for logging.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IndexLoadReport {
    /// Files in use.
    pub kept: usize,
    /// Files deleted, each with the reason. Their records have to be indexed again, from [`IndexService::next`] on.
    pub deleted: Vec<(String, String)>,
    /// Other files in the directory, left alone.
    pub ignored: Vec<String>,
}

impl IndexService {
    /// Opens the index files in the directory. After a crash, `synced_until` is the checkpoint's `indexMsgTimestamp`,
    /// and files that end later are deleted, since they may be partly written. Unusable files are deleted too, as are
    /// all files after a deleted one: the index must be complete up to [`IndexService::next`].
    pub fn load(
        disk: Arc<dyn Disk>,
        options: IndexOptions,
        synced_until: Option<Millis>,
    ) -> Result<(IndexService, IndexLoadReport), IndexError> {
        let mut service = IndexService::with_state(disk, options, State::default());
        let mut report = IndexLoadReport::default();
        let loaded = service.load_files(synced_until, &mut report).map_err(|error| service.failed("load", error))?;
        service.state = parking_lot::Mutex::new(loaded);
        Ok((service, report))
    }

    /// Removes the index files in `directory` durably, so that the whole log is indexed again.
    pub(in crate::store) async fn remove_files(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
        if !disk.exists(directory) {
            return Ok(());
        }
        for entry in disk.read_dir(directory)?.iter().filter(|entry| !entry.is_dir && is_index_name(&entry.name)) {
            disk.remove_file(&directory.join(&entry.name))?;
        }
        disk.sync_dir(directory).await
    }

    fn load_files(&self, synced_until: Option<Millis>, report: &mut IndexLoadReport) -> io::Result<State> {
        let directory = &self.options.directory;
        let (mut good, unusable) = self.read_headers(report)?;
        // Sort by log position. File names are local times, and can be out of order after a clock change.
        good.sort_by(|(a_name, a), (b_name, b)| (a.end_phy_offset, a_name).cmp(&(b.end_phy_offset, b_name)));
        let first_unusable = unusable.iter().map(|(name, _)| name.clone()).min();
        // Files are fsynced in order. If several end at the checkpoint's time, as while store times stand still, only
        // the first of them is known to be fsynced.
        let last_synced = good.iter().find(|(_, header)| Some(header.end_timestamp) == synced_until);
        let last_synced_end = last_synced.map(|(_, header)| header.end_phy_offset);
        let reason = |name: &str, header: &IndexHeader| {
            let is_behind_synced = last_synced_end.is_some_and(|end| header.end_phy_offset > end);
            if header.is_empty() {
                Some("it is empty".to_string())
            } else if is_behind_synced || synced_until.is_some_and(|synced| header.end_timestamp > synced) {
                Some("it is newer than the checkpoint and may be partly written".to_string())
            } else if synced_until.is_some() && header.index_count < self.options.geometry.entries() {
                // After a crash, only full files are known to be fsynced.
                Some("it was not finished and may be partly written".to_string())
            } else {
                let lost = first_unusable.as_deref().filter(|lost| *lost < name)?;
                Some(format!("the earlier file {lost} is lost"))
            }
        };
        let bad = good.iter().position(|(name, header)| reason(name, header).is_some()).unwrap_or(good.len());
        let behind = good.split_off(bad);
        report.deleted = unusable;
        for (name, header) in &behind {
            let why = reason(name, header).unwrap_or_else(|| "an earlier file is lost".to_string());
            report.deleted.push((name.clone(), why));
        }
        // Delete the newest file first, so that a power cut here cannot leave a newer file whose predecessor is gone.
        report.deleted.sort_by(|(a, _), (b, _)| b.cmp(a));
        for (name, _) in &report.deleted {
            self.disk.remove_file(&directory.join(name))?;
        }
        report.kept = good.len();
        self.take_up(good)
    }

    /// Headers of the files in the directory, and the files that are not usable.
    #[allow(clippy::type_complexity)] // two lists of named files; a type would say no more
    fn read_headers(
        &self,
        report: &mut IndexLoadReport,
    ) -> io::Result<(Vec<(String, IndexHeader)>, Vec<(String, String)>)> {
        let mut good = Vec::new();
        let mut unusable = Vec::new();
        let entries = match self.disk.read_dir(&self.options.directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries?,
        };
        for entry in entries {
            if entry.is_dir || !is_index_name(&entry.name) {
                report.ignored.push(entry.name);
                continue;
            }
            match self.read_header_of(&self.options.directory.join(&entry.name)) {
                Ok(header) => good.push((entry.name, header)),
                Err(error) => unusable.push((entry.name, error.to_string())),
            }
        }
        Ok((good, unusable))
    }

    fn read_header_of(&self, path: &Path) -> Result<IndexHeader, IndexFileError> {
        let file = self.disk.open(path, OpenMode::Read)?;
        read_header(&*file, self.options.geometry)
    }

    fn take_up(&self, mut good: Vec<(String, IndexHeader)>) -> io::Result<State> {
        let mut state = State::default();
        let newest = good.pop_if(|(_, header)| header.index_count < self.options.geometry.entries());
        state.finished = good.into_iter().map(|(name, header)| Arc::new(FinishedFile { name, header })).collect();
        if let Some((name, _)) = newest {
            let file = self.disk.open(&self.options.directory.join(&name), OpenMode::Write)?;
            let file = IndexFile::open(file, self.options.geometry).map_err(io::Error::other)?;
            state.current = Some(CurrentFile { name, file });
        }
        Ok(state)
    }
}
