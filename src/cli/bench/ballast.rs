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
/// What is left to the machine.
const MARGIN: u64 = 200 << 20;
/// More memory than this is not filled at once.
const MAX: u64 = 64 << 30;

/// Memory full of pages that nobody needs.
pub struct Ballast {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn File>,
}

impl Ballast {
    /// Holds nothing yet.
    pub fn new(ground: &Ground) -> Result<Ballast> {
        let disk = Arc::clone(&ground.env.disk);
        let path = ground.folder("ballast");
        let file = disk.open(&path, OpenMode::Truncate).with_context(|| format!("cannot create {}", path.display()))?;
        Ok(Ballast { disk, path, file })
    }

    /// Fills the memory that is free. Takes a second for some gigabytes; on a fresh virtual machine half a minute.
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
        // A file of holes that stays behind is the user's to remove; there is nobody to tell.
        let _ = self.disk.remove_file(&self.path);
    }
}
