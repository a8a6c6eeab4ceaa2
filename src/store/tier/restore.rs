//! Restores a backup into an empty folder. Recovery then builds the consume queues from the log, and the broker's first
//! start builds the key index and the timer log.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::{StreamExt, stream};

use super::block::{take_piece, unseal};
use super::{Backup, Flaw, Head, Objects, Origin, QueueIndex, TierError, journal, stand_in};
use crate::env::{Env, File, OpenMode};
use crate::proto::PhysicalOffset;
use crate::proto::message::{BodyCrc, record};
use crate::proto::tier::{Change, Name, Object};
use crate::store::deleted_topics::DeletedTopics;
use crate::store::epoch::{EpochFile, Epochs};
use crate::store::segment_size;
use crate::store::{Opened, Progress, StoreOptions, paths, recovery};

/// How many objects are downloaded concurrently.
const READS: usize = 4;
const MARKER_BYTES_MAX: usize = 8 << 10;
/// The entries that a restore tolerates and keeps in an otherwise empty folder. A new ext4 file system has
/// `lost+found`.
pub(crate) const NO_DATA: [&str; 2] = ["lost+found", paths::RESTORING_GROUPS];

pub(crate) struct Restore<'a> {
    pub env: &'a Env,
    pub options: &'a StoreOptions,
    /// The client for the bucket's subfolder `id`, which holds the backup's objects.
    pub objects: &'a Objects,
    pub id: u64,
    pub name: String,
    pub backup: &'a Backup,
    /// Whether to skip uploaded objects of messages that are missing or corrupt, instead of failing.
    pub skips_corrupt: bool,
}

impl Restore<'_> {
    /// Restores the backup, and appends `restored` as the first catalog change after it. `progress` is called with the
    /// bytes of log written so far. Returns a description of each skipped object.
    pub(crate) async fn run(
        &self,
        restored: &Change,
        progress: &mut (dyn FnMut(u64) + Send),
    ) -> Result<Vec<String>, TierError> {
        let disk = &self.env.disk;
        let root = &self.options.root;
        let folders = [root.clone(), self.options.commit_log_dir.clone(), paths::config_dir(root)];
        // The marker file names the log directory and the backup, so that an interrupted restore can recognize its
        // files.
        let skips = if self.skips_corrupt { "may lack objects\n" } else { "" };
        let marker = format!("{}\n{}\n{skips}", self.options.commit_log_dir.display(), self.name);
        let done = match disk.read_to_end(&paths::restoring(root), MARKER_BYTES_MAX).map(String::from_utf8) {
            Ok(Ok(found)) if found.lines().next() == marker.lines().next() => {
                self.clear_unfinished(found == marker && !self.skips_corrupt)?
            }
            _ => self.check_empty(&folders).map(|()| self.backup.start)?,
        };
        disk.create_dir_all(root).map_err(failed(root))?;
        self.write(&paths::restoring(root), marker.as_bytes()).await?;
        folders.iter().try_for_each(|folder| disk.create_dir_all(folder).map_err(failed(folder)))?;
        let mut skipped = Vec::new();
        self.write_log(done, progress, &mut skipped).await?;
        self.write_tables(Origin { lacks_objects: !skipped.is_empty(), ..self.backup.origin() }).await?;
        self.recover(restored).await?;
        disk.remove_file(&paths::restoring(root)).map_err(failed(root))?;
        disk.sync_dir(root).await.map_err(failed(root))?;
        Ok(skipped)
    }

    fn check_empty(&self, folders: &[PathBuf]) -> Result<(), TierError> {
        let has_files = |folder: &&PathBuf| {
            self.env.disk.read_dir(folder).is_ok_and(|files| {
                files.iter().any(|it| !NO_DATA.contains(&&*it.name) && !folders.contains(&folder.join(&it.name)))
            })
        };
        folders
            .iter()
            .find(has_files)
            .map_or(Ok(()), |used| Err(TierError::Other(format!("{} is not empty", used.display()))))
    }

    /// Removes the files of an interrupted restore, and returns the log position at which to resume. If the backup
    /// `is_same`, its complete segments stay, since each was fsynced before the next was created.
    fn clear_unfinished(&self, is_same: bool) -> Result<u64, TierError> {
        let disk = &self.env.disk;
        let StoreOptions { root, commit_log_dir: log, .. } = self.options;
        let Backup { start, end, segment_size, .. } = *self.backup;
        let is_whole = |base: &u64| {
            is_same && base + segment_size < end && disk.exists(&log.join(paths::file_name(base + segment_size)))
        };
        let whole = Vec::from_iter(
            (start..).step_by(segment_size as usize).take_while(is_whole).map(|base| log.join(paths::file_name(base))),
        );
        for folder in [log, root] {
            for entry in
                disk.read_dir(folder).unwrap_or_default().into_iter().filter(|it| !NO_DATA.contains(&&*it.name))
            {
                let path = folder.join(&entry.name);
                if !whole.contains(&path) && !log.starts_with(&path) && path != paths::restoring(root) {
                    if entry.is_dir { disk.remove_dir_all(&path) } else { disk.remove_file(&path) }
                        .map_err(failed(&path))?;
                }
            }
        }
        crate::sometimes!(!whole.is_empty(), "an interrupted restore went on behind its whole segments");
        Ok(start + whole.len() as u64 * segment_size)
    }

    async fn write(&self, path: &Path, bytes: &[u8]) -> Result<(), TierError> {
        let write = async {
            let file = self.env.disk.open(path, OpenMode::Truncate)?;
            file.write_at(0, bytes)?;
            file.sync().await?;
            self.env.disk.sync_dir(path.parent().unwrap_or(path)).await
        };
        write.await.map_err(failed(path))
    }

    async fn write_log(
        &self,
        mut done: u64,
        progress: &mut (dyn FnMut(u64) + Send),
        skipped: &mut Vec<String>,
    ) -> Result<(), TierError> {
        let Backup { start, end, segment_size, ranges, tails, .. } = self.backup;
        let ranges = ranges
            .iter()
            .map(|it| (it.from..it.to, it.packs.iter().map(|pack| (it.pack(pack), pack.is_rest)).collect()));
        let stretches: Vec<(_, Vec<_>)> =
            ranges.chain(tails.iter().map(|it| (it.name.tail(), vec![(*it, true)]))).collect();
        let mut file = None::<Arc<dyn File>>;
        for (stretch, objects) in stretches {
            let base = done - done % segment_size;
            let to = stretch.end.min(*end);
            if to <= done {
                continue;
            }
            if stretch.start > done || stretch.start < base || stretch.end > base + segment_size {
                break;
            }
            let bytes = self.assemble(stretch.clone(), objects, skipped).await?;
            let path = self.options.commit_log_dir.join(paths::file_name(base));
            let write = async {
                let segment = file.take().map_or_else(|| self.env.disk.open(&path, OpenMode::CreateNew), Ok)?;
                segment.set_len(*segment_size)?;
                segment
                    .write_at(done - base, &bytes[(done - stretch.start) as usize..(to - stretch.start) as usize])?;
                if to == *end || to == base + segment_size {
                    segment.sync().await?;
                    return self.env.disk.sync_dir(&self.options.commit_log_dir).await;
                }
                file = Some(segment);
                Ok(())
            };
            write.await.map_err(failed(&path))?;
            done = to;
            progress(done - start);
        }
        (done == *end).then_some(()).ok_or_else(|| TierError::Other(format!("the backup lacks the log from {done} on")))
    }

    /// Rebuilds the log's bytes in the range `stretch` from `objects`, which together hold each byte once. The `bool`
    /// beside an object is true if it holds raw log bytes instead of records sorted by queue.
    async fn assemble(
        &self,
        stretch: Range<u64>,
        objects: Vec<(Object, bool)>,
        skipped: &mut Vec<String>,
    ) -> Result<Vec<u8>, TierError> {
        let mut log = vec![0; (stretch.end - stretch.start) as usize];
        let mut placed = Vec::new();
        let skipped_before = skipped.len();
        let read = |(object, has_pieces): (Object, bool)| async move {
            let verified = |bytes: Bytes| super::verify(&bytes).map(|()| bytes);
            (object, has_pieces, self.objects.read(object.name, 0..object.len, verified).await)
        };
        let mut reads = stream::iter(objects).map(read).buffered(READS).boxed();
        while let Some((object, has_pieces, read)) = reads.next().await {
            let bytes = match read {
                // An object with the raw bytes of the log's newest part (a tail) cannot be skipped, because it may end
                // within a record.
                Err(error) if error.is_missing_or_corrupt() && matches!(object.name, Name::Tail { .. }) => {
                    return Err(TierError::Other(format!(
                        "{error}; take a backup whose log ends at or before {}",
                        stretch.start
                    )));
                }
                Err(error) if error.is_missing_or_corrupt() && self.skips_corrupt => {
                    crate::sometimes!("a restore skipped a damaged object");
                    skipped.push(format!("{error}; {}", self.content_of(object, has_pieces).await));
                    continue;
                }
                Err(error) if error.is_missing_or_corrupt() => {
                    return Err(TierError::Other(format!(
                        "{error}; take an earlier backup, or go on with --skip-damaged"
                    )));
                }
                read => read?,
            };
            let mut place = |(at, bytes): (u64, &[u8])| {
                log.get_mut(usize::try_from(at.checked_sub(stretch.start)?).ok()?..)?
                    .get_mut(..bytes.len())?
                    .copy_from_slice(bytes);
                placed.push((at - stretch.start) as usize..(at - stretch.start) as usize + bytes.len());
                Some(())
            };
            let flawed = |flaw| TierError::Flawed { object: object.name.to_string(), flaw };
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                let content = unseal(&mut rest).map_err(flawed)?;
                let mut left = &content[..];
                let fits = match has_pieces {
                    true => std::iter::from_fn(|| take_piece(&mut left)).try_for_each(&mut place),
                    false => record::iterate(left, BodyCrc::VerifyRecord)
                        .try_for_each(|record| place(record.ok().map(|it| (it.physical_offset().0, it.bytes()))?)),
                };
                fits.ok_or_else(|| flawed(Flaw::Corrupt("it belongs to another part of the log")))?;
            }
        }
        let incomplete =
            || TierError::Other(format!("the objects of the log from {} on are incomplete", stretch.start));
        if skipped.len() > skipped_before {
            self.fill_gaps(&mut log, stretch.start, placed).ok_or_else(incomplete)?;
            return Ok(log);
        }
        (placed.iter().map(Range::len).sum::<usize>() == log.len()).then_some(log).ok_or_else(incomplete)
    }

    fn fill_gaps(&self, log: &mut [u8], start: u64, mut placed: Vec<Range<usize>>) -> Option<()> {
        placed.sort_by_key(|part| part.start);
        let mut covered = 0;
        for part in placed.into_iter().chain(std::iter::once(log.len()..log.len())) {
            if covered < part.start {
                let ends_segment = (start + part.start as u64).is_multiple_of(self.backup.segment_size);
                stand_in::fill(&mut log[covered..part.start], start + covered as u64, ends_segment)?;
            }
            covered = part.end;
        }
        Some(())
    }

    /// Describes which messages a skipped object held, for the operator.
    async fn content_of(&self, pack: Object, is_rest: bool) -> String {
        let range = self.backup.ranges.iter().find(|range| range.objects().any(|it| it == pack));
        let (Some(range), Name::Pack { from, run, number }, false) = (range, pack.name, is_rest) else {
            return "it had the broker's own records, such as waiting messages and transactions".to_owned();
        };
        let decode = move |bytes: Bytes| Head::decode_all(&bytes, from, run);
        let Ok((_, queues)) = self.objects.read(range.index().name, 0..range.index().len, decode).await else {
            return "its index cannot be read either".to_owned();
        };
        let held = queues.iter().filter_map(|QueueIndex { queue: (topic, id), blocks, .. }| {
            let mut own = blocks.iter().filter(|block| block.pack == number);
            let first = own.next()?;
            Some(format!(
                "offsets {} to {} of {topic}/{id}",
                first.first,
                own.next_back().unwrap_or(first).end.saturating_sub(1)
            ))
        });
        format!("it had {}", Vec::from_iter(held).join(", "))
    }

    async fn write_tables(&self, origin: Origin) -> Result<(), TierError> {
        let backup = self.backup;
        let root = &self.options.root;
        for (name, bytes) in backup.tables.iter().filter(|(name, _)| paths::is_directory_name(name)) {
            self.write(&paths::config_dir(root).join(name), bytes).await?;
        }
        self.write(&paths::config_dir(root).join(Origin::FILE), &origin.encode()).await?;
        segment_size::record(&self.env.disk, root, backup.segment_size).await.map_err(failed(root))?;
        // Begin a new replication epoch as after a promotion, since the restored log diverges from the old one here. A
        // replica that has more of the old log then truncates that part, and keeps a copy for the operator.
        let mut epochs = Epochs::decode(backup.epochs.as_bytes()).map_err(other)?;
        epochs.begin(PhysicalOffset(backup.end), 1, self.env.rng.next_u64());
        self.write(&EpochFile::path(root), epochs.encode().as_bytes()).await?;
        let mut deleted = DeletedTopics::open(self.env, root).map_err(other)?;
        backup.deletions.iter().for_each(|(topic, at)| deleted.add(topic, *at));
        deleted.save(0).await.map_err(failed(root))
    }

    async fn recover(&self, restored: &Change) -> Result<(), TierError> {
        let options = StoreOptions { index_enabled: false, ..self.options.clone() };
        let Opened { store, mut writer, .. } = recovery::open(self.env, options).await.map_err(other)?;
        if store.end().0 != self.backup.end {
            return Err(TierError::Other(format!("the backup's log is corrupt at {}", store.end().0)));
        }
        crate::sometimes!(
            !self.backup.expired.next.is_empty(),
            "a restore kept the ends of queues that had left the local log"
        );
        writer.number_on(&self.backup.expired)?;
        for mut batch in journal::batches(&store, SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), self.id, restored)? {
            let mut results = Vec::new();
            if writer.append(&mut batch, &mut results) != Progress::Done {
                writer.finish_append(&mut batch, &mut results).await;
            }
            results.into_iter().try_for_each(|stored| stored.map(drop))?;
        }
        Ok(writer.close().await?)
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> TierError + '_ {
    move |error| TierError::Other(format!("cannot write {}: {error}", path.display()))
}

fn other(error: impl std::fmt::Display) -> TierError {
    TierError::Other(error.to_string())
}
