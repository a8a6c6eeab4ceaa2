//! Files and paths for command lines and settings.

use std::path::Path;

pub fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Writes a file below `folder`, with the folders on the way, and returns its path.
pub fn put(folder: impl AsRef<Path>, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = folder.as_ref().join(name);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(&path, content).unwrap();
    text(&path).to_owned()
}
