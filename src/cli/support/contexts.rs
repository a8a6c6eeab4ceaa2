//! Named sets of connection options.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::login::Login;
use crate::admin::Failure;
use crate::admin::text::quoted;
use crate::config::encoding;
use crate::env::real;
use crate::store::private_file;

const FILE_BYTES_MAX: usize = 1 << 20;

/// The content of the contexts file.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Contexts {
    pub current: Option<String>,
    pub contexts: BTreeMap<String, Login>,
}

impl Contexts {
    fn path() -> Option<PathBuf> {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let folder = || variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
        variable("METAQ_CONFIG").or_else(|| Some(folder()?.join("metaq/contexts.json")))
    }

    /// Reads the contexts file. A missing or inaccessible file means no contexts: a service account often cannot enter
    /// its home directory.
    pub fn load() -> Result<Contexts> {
        let disk = real::env().disk;
        let Some(path) = Contexts::path().filter(|path| disk.exists(path)) else { return Ok(Contexts::default()) };
        let unreadable = || format!("cannot read the contexts in {}", path.display());
        let bytes = disk.read_to_end(&path, FILE_BYTES_MAX).with_context(unreadable)?;
        match encoding::decode(&bytes).map_err(anyhow::Error::msg).with_context(unreadable)?.trim_ascii_start() {
            "" => Ok(Contexts::default()),
            json => serde_json::from_str(json).with_context(unreadable),
        }
    }

    pub fn save(&self) -> Result<()> {
        let path = Contexts::path().context("there is no place for contexts: set HOME or METAQ_CONFIG")?;
        let disk = real::env().disk;
        let json = serde_json::to_string_pretty(self)? + "\n";
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        Ok(runtime.block_on(private_file::save(&*disk, &disk.resolve(&path)?, json.as_bytes()))?)
    }

    /// The `metaq context create` command that saves `login` without overwriting another context. The name is `usual`,
    /// or is derived from `folder` if another cluster has that name.
    pub fn create_command(login: &Login, usual: &str, folder: &Path) -> String {
        let saved = Contexts::load().unwrap_or_default().contexts;
        let own = login.clone().absolute().ok();
        let is_free = |name: &String| saved.get(name).is_none_or(|other| Some(other) == own.as_ref());
        let is_plain = |name: &&str| name.starts_with(char::is_alphanumeric) && quoted(name) == *name;
        let base = folder.file_name().and_then(|name| name.to_str()).filter(is_plain).unwrap_or(usual);
        let numbered = (2..).map(|number| format!("{base}-{number}"));
        let name = [usual, base].map(str::to_owned).into_iter().chain(numbered).find(is_free);
        format!("metaq context create {} --use{}", name.expect("the numbers do not end"), login.flags())
    }

    pub fn current(&self) -> Result<Option<&Login>, Failure> {
        self.current.as_deref().map(|name| self.get(name)).transpose()
    }

    pub fn get(&self, name: &str) -> Result<&Login, Failure> {
        let missing =
            || Failure::not_found(format!("context `{name}` not found")).hint("list all with `metaq context list`");
        self.contexts.get(name).ok_or_else(missing)
    }
}
