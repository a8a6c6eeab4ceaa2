//! Files with secrets. Only their owner can read them. They have no backup, which would keep what was revoked.

use std::io;
use std::path::{Path, PathBuf};

use crate::env::Disk;
use crate::files::config_file::sync_names;

/// Replaces the file. After a crash at any point it holds the old content or the new.
pub(crate) async fn save(disk: &dyn Disk, path: &Path, content: &[u8]) -> io::Result<()> {
    let named = |error: io::Error| io::Error::new(error.kind(), format!("cannot save {}: {error}", path.display()));
    replace(disk, path, content).await.map_err(named)
}

async fn replace(disk: &dyn Disk, path: &Path, content: &[u8]) -> io::Result<()> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    disk.create_dir_all(directory)?;
    sync_names(disk, directory).await?;
    let mut new = path.as_os_str().to_owned();
    new.push(".tmp");
    let new = PathBuf::from(new);
    match disk.remove_file(&new) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = disk.create_private(&new)?;
    file.write_at(0, content)?;
    file.sync().await?;
    disk.rename(&new, path)?;
    disk.sync_dir(directory).await
}
