//! `metaq up --temporary`: a broker for tests, with small files in a folder that is removed at its end.

use std::path::PathBuf;

use anyhow::{Context, Result};

use super::args::UpArgs;
use crate::admin::Failure;
use crate::cli::support::environment;
use crate::cli::support::layers::{Layers, STORE};
use crate::cli::support::output::{say, tell};
use crate::env::real;

/// The defaults of a temporary broker. Other sources of settings override them.
const DEFAULTS: [(&str, &str); 6] = [
    // The data is thrown away, so no send needs to wait for the disk.
    ("flushDiskType", "ASYNC_FLUSH"),
    ("mappedFileSizeCommitLog", "16777216"),
    ("mappedFileSizeConsumeQueue", "200000"),
    ("maxHashSlotNum", "25000"),
    ("maxIndexNum", "100000"),
    // A build machine's disk is often nearly full.
    ("diskSpaceEnoughBytes", "268435456"),
];

/// The data directory of `--temporary`. Dropping it removes the folder.
pub struct TemporaryFolder(PathBuf);

/// With `--temporary`: creates the folder, and makes it the data directory.
pub fn apply(args: &mut UpArgs) -> Result<Option<TemporaryFolder>> {
    if !args.temporary {
        return Ok(None);
    }
    let mut given = environment::of_broker()?;
    given.extend(Layers::sets(&args.set)?);
    let mut lasting = [STORE, "storePathCommitLog", "controllerPeers"].into_iter();
    if let Some(key) = lasting.find(|key| given.last(key).is_some_and(|value| !value.is_empty())) {
        return Err(Failure::usage(format!("--temporary cannot be used with `{key}`")).into());
    }
    let unset = DEFAULTS.iter().filter(|(key, _)| given.last(key).is_none());
    args.set.extend(unset.map(|(key, value)| format!("{key}={value}")));

    let env = real::env();
    args.data = std::env::temp_dir().join(format!("metaq-{:016x}", env.rng.next_u64()));
    let created = env.disk.create_private_dir(&args.data);
    created.with_context(|| format!("cannot create {} (TMPDIR names another place)", args.data.display()))?;
    Ok(Some(TemporaryFolder(args.data.clone())))
}

impl TemporaryFolder {
    pub fn announce(&self) {
        say!("data        {}", self.0.display());
        say!("note        this store is temporary; it is removed when the server stops");
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        if let Err(error) = real::env().disk.remove_dir_all(&self.0) {
            tell!("warning: cannot remove {}: {error}", self.0.display());
        }
    }
}
