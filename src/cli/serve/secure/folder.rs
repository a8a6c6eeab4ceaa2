//! The folder that `metaq secure init` makes for one node.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::admin::Failure;
use crate::config::properties;
use crate::env::Env;
use crate::store::private_file;

pub(super) const AUTHORITY: &str = "ca.pem";
pub(super) const CERTIFICATE: &str = "cert.pem";
pub(super) const KEY: &str = "key.pem";
pub(super) const INNER_CREDENTIALS: &str = "inner.json";
pub(super) const ADMIN_SECRET: &str = "admin.secret";

/// The files that a node needs at every start, each with the key that names it.
const NEEDED: [(&str, &str); 4] = [
    (CERTIFICATE, "tls.server.certPath"),
    (KEY, "tls.server.keyPath"),
    (AUTHORITY, "tls.client.trustCertPath"),
    (INNER_CREDENTIALS, "innerCredentialsFile"),
];

/// The file in a data directory that holds the folder's path.
const REMEMBERED: &str = "secrets/secure-dir";
const PATH_BYTES_MAX: usize = 4096;

/// The folder of `--secure-dir`, with a node's certificates and secrets. The node only reads it.
pub(super) struct NodeFolder {
    path: PathBuf,
    /// The file in the data directory to save `path` in; `None` if it is saved already.
    path_file: Option<PathBuf>,
}

impl NodeFolder {
    /// Opens the `given` folder, or else the one that the data directory was last started with.
    pub(super) fn of(env: &Env, data: &Path, given: Option<&Path>) -> Result<Option<NodeFolder>> {
        let path_file = data.join(REMEMBERED);
        let read = env.disk.exists(&path_file).then(|| env.disk.read_to_end(&path_file, PATH_BYTES_MAX)).transpose();
        let read = read.with_context(|| format!("cannot read {}", path_file.display()))?;
        let remembered = read.map(|bytes| PathBuf::from(String::from_utf8_lossy(&bytes).trim_end_matches('\n')));
        let Some(path) = given.map(std::path::absolute).transpose()?.or(remembered.clone()) else { return Ok(None) };
        if let Some((missing, _)) = NEEDED.iter().find(|(file, _)| !env.disk.exists(&path.join(file))) {
            let failure = Failure::refused(format!("{} has no {missing}, or cannot be read", path.display()));
            let hint = "--secure-dir takes the folder that `metaq secure init` made for this host, such as DIR/a";
            return Err(failure.hint(hint).into());
        }
        Ok(Some(NodeFolder { path_file: (remembered.as_ref() != Some(&path)).then_some(path_file), path }))
    }

    /// Saves the folder's path in the data directory, so that later starts need no `--secure-dir`.
    pub(super) async fn remember(&self, env: &Env) -> Result<()> {
        if let Some(path_file) = &self.path_file {
            private_file::save(&*env.disk, path_file, format!("{}\n", self.path.display()).as_bytes()).await?;
        }
        Ok(())
    }

    /// The file with the administrator's secret. Only the first start needs it.
    pub(super) fn admin_file(&self) -> PathBuf {
        self.path.join(ADMIN_SECRET)
    }

    /// The settings that name the folder's files, as `key=value`.
    pub(super) fn settings(&self) -> Vec<String> {
        let pair = |(file, key): (&str, &str)| {
            let mut line = String::new();
            properties::write(&mut line, key, &self.path.join(file).display().to_string());
            line
        };
        NEEDED.map(pair).into_iter().chain(["tls.enable=true".to_owned()]).collect()
    }
}
