//! Reads the filter modules of a broker that starts.

use std::path::Path;

use anyhow::{Context, Result};

use crate::broker::modules::{MODULE_BYTES_MAX, Modules};
use crate::env::{Disk, OpenMode};

/// Loads every `NAME.wasm` in `folder`; none if `folder` is empty.
///
/// # Errors
/// If a module cannot be read or is not a filter. Its groups would stall, and an operator notices a failed start.
pub(super) fn load(disk: &dyn Disk, folder: &str) -> Result<Modules> {
    let mut modules = Modules::default();
    if folder.is_empty() {
        return Ok(modules);
    }
    for entry in disk.read_dir(Path::new(folder)).with_context(|| format!("cannot read filterModulesDir {folder}"))? {
        let Some(name) = entry.name.strip_suffix(".wasm") else { continue };
        let path = Path::new(folder).join(&entry.name);
        let mut wasm = vec![0; MODULE_BYTES_MAX + 1];
        let read = disk.open(&path, OpenMode::Read).and_then(|file| file.read_at(0, &mut wasm));
        let len = read.with_context(|| format!("cannot read {}", path.display()))?;
        modules.add(name, &wasm[..len]).with_context(|| format!("cannot load the filter module {}", path.display()))?;
        tracing::info!(name, "loaded a filter module");
    }
    Ok(modules)
}
