//! Warms up the machine's memory before a benchmark round.
//!
//! In a virtual machine, the host may not have backed free memory yet. The first touch of such a page costs ten times
//! as much, which would dominate a broker's writes to its log. A long-running machine is past that, since its page
//! cache is full.
//!
//! So each round first fills the page cache from a sparse file, and the kernel reclaims those pages for the server.
//! Freeing them in advance would not work: the host takes them back within two seconds.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result};

use super::local::Ground;
use crate::env::real::process;
use crate::env::{Disk, File, OpenMode};

/// Bytes read at once.
const PIECE: usize = 1 << 20;
/// The memory that is left free, in bytes.
const MARGIN: u64 = 200 << 20;
/// The maximum number of bytes that one call fills.
const MAX: u64 = 64 << 30;

/// A sparse file whose cached pages fill the free memory.
pub struct Ballast {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn File>,
}

impl Ballast {
    /// Creates the empty file.
    pub fn new(ground: &Ground) -> Result<Ballast> {
        let disk = Arc::clone(&ground.env.disk);
        let path = ground.folder("ballast");
        let file = disk.open(&path, OpenMode::Truncate).with_context(|| format!("cannot create {}", path.display()))?;
        Ok(Ballast { disk, path, file })
    }

    /// Fills the free memory. Takes a second for a few gigabytes, or half a minute on a fresh virtual machine.
    pub fn fill(&self) -> Result<()> {
        let free = process::free_memory().context("cannot read the amount of free memory")?;
        let from = self.file.len().with_context(|| self.failed())?;
        let to = from + free.saturating_sub(MARGIN).min(MAX) / PIECE as u64 * PIECE as u64;
        self.file.set_len(to).with_context(|| self.failed())?;
        let mut buffer = vec![0; PIECE];
        for at in (from..to).step_by(PIECE) {
            self.file.read_at(at, &mut buffer).with_context(|| self.failed())?;
        }
        Ok(())
    }

    fn failed(&self) -> String {
        format!("cannot fill memory with the pages of {}", self.path.display())
    }
}

impl Drop for Ballast {
    fn drop(&mut self) {
        // A drop cannot report an error. If the sparse file stays, the user has to remove it.
        let _ = self.disk.remove_file(&self.path);
    }
}
