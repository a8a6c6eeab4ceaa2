//! A folder as a bucket: `file:///`.

use std::future::Future;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use crate::env::{Bucket, BucketCall, BucketError, Disk, Env, Listed, OpenMode, offload};
use crate::files::config_file::needs_no_sync;

/// The suffix of a temporary file that is being written.
const UNFINISHED: &str = "unfinished";
/// The deepest nesting of folders below the root: cluster, broker name, catalog id and kind of object.
const DEPTH_MAX: usize = 4;

/// A bucket in a local folder. The root is never created here, since a missing root may mean that its disk is not
/// mounted.
pub(crate) struct Folder {
    env: Env,
    root: PathBuf,
}

impl Folder {
    pub(crate) fn new(env: &Env, root: PathBuf) -> Folder {
        Folder { env: env.clone(), root }
    }

    fn run<T: Send + 'static, F: Future<Output = io::Result<T>> + Send + 'static>(&self, work: F) -> BucketCall<'_, T> {
        let disk = Arc::clone(&self.env.disk);
        let root = self.root.clone();
        Box::pin(offload(&*self.env.disk, async move {
            if !disk.exists(&root) {
                return Err(BucketError::Refused(format!("the folder {} does not exist", root.display())));
            }
            work.await.map_err(|error| match error.kind() {
                io::ErrorKind::NotFound => BucketError::Missing,
                _ => BucketError::Unavailable(error.to_string()),
            })
        }))
    }

    fn place(&self, name: &str) -> (Arc<dyn Disk>, PathBuf) {
        (Arc::clone(&self.env.disk), self.root.join(name))
    }
}

impl Bucket for Folder {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()> {
        let (disk, path) = self.place(name);
        let folders = name.matches('/').count() + 1;
        // Use a random temporary name, since an attempt that has timed out may still be writing.
        let unfinished = path.with_extension(format!("{:x}.{UNFINISHED}", self.env.rng.next_u64()));
        self.run(async move {
            disk.create_dir_all(path.parent().unwrap_or(&path))?;
            let write = async {
                let file = disk.open(&unfinished, OpenMode::Truncate)?;
                file.write_at(0, &bytes)?;
                file.sync().await?;
                disk.rename(&unfinished, &path)
            };
            write.await.inspect_err(|_| drop(disk.remove_file(&unfinished)))?;
            for folder in path.ancestors().skip(1).take(folders) {
                disk.sync_dir(folder).await.or_else(|error| needs_no_sync(&error).then_some(()).ok_or(error))?;
            }
            Ok(())
        })
    }

    fn get<'a>(&'a self, name: &'a str, part: Range<u64>) -> BucketCall<'a, Bytes> {
        let (disk, path) = self.place(name);
        self.run(async move {
            let file = disk.open(&path, OpenMode::Read)?;
            let mut bytes = vec![0; part.end.min(file.len()?).saturating_sub(part.start) as usize];
            let read = file.read_at(part.start, &mut bytes)?;
            bytes.truncate(read);
            Ok(bytes.into())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BucketCall<'a, ()> {
        let (disk, path) = self.place(name);
        self.run(async move {
            match disk.remove_file(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                // Fsync the removal. A deleted backup that a power cut brought back would lack its objects.
                removed => removed.and(disk.sync_dir(path.parent().unwrap_or(&path)).await),
            }
        })
    }

    fn list<'a>(&'a self, prefix: &'a str, _: Option<String>) -> BucketCall<'a, (Vec<Listed>, Option<String>)> {
        let (disk, path) = self.place(prefix);
        let prefix = prefix.to_owned();
        self.run(async move {
            let mut all = Vec::new();
            walk(&*disk, &path, &prefix, &mut all)?;
            Ok((all, None))
        })
    }
}

fn walk(disk: &dyn Disk, folder: &Path, prefix: &str, all: &mut Vec<Listed>) -> io::Result<()> {
    let entries = match disk.read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let path = folder.join(&entry.name);
        let name = format!("{prefix}{}", entry.name);
        if entry.is_dir && prefix.matches('/').count() < DEPTH_MAX {
            walk(disk, &path, &format!("{name}/"), all)?;
        } else if let (false, Ok(file)) = (entry.is_dir, disk.metadata(&path)) {
            all.push(Listed { name, len: file.len, modified: file.modified });
        }
    }
    Ok(())
}
