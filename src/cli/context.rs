//! `metaq context`: named sets of connection options.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};

use super::console::{tell, words};
use super::fail::Failure;
use super::login::Login;
use super::show::{Cell, ListArgs, Listing, Screen};
use crate::env::real;
use crate::store::private_file;

const FILE_BYTES_MAX: usize = 1 << 20;

/// Saved connection options: list, create, use, delete
///
/// A context names a cluster's NameServers, a user and TLS options. Commands use the current one, or that of `--context`. It holds the path of a secret file, never the secret. Contexts are kept in METAQ_CONFIG, or else in metaq/contexts.json in XDG_CONFIG_HOME or ~/.config.
#[derive(Debug, Args)]
pub(super) struct ContextArgs {
    #[command(subcommand)]
    command: ContextCommand,
}

#[derive(Debug, Subcommand)]
enum ContextCommand {
    /// List the contexts
    List(ListArgs),
    /// Save connection options under a name. The first context becomes the current one
    Create {
        /// Context name
        name: String,
        /// Replace a context of this name
        #[arg(long)]
        replace: bool,
        /// Make it the current context
        #[arg(long = "use")]
        select: bool,
        #[command(flatten)]
        login: Login,
    },
    /// Make a context the current one
    Use {
        /// Context name
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Use no context from now on
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Delete a context
    Delete {
        /// Context name
        name: String,
    },
}

/// The file's content.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Contexts {
    current: Option<String>,
    contexts: BTreeMap<String, Login>,
}

impl Contexts {
    fn path() -> Option<PathBuf> {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let folder = || variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
        variable("METAQ_CONFIG").or_else(|| Some(folder()?.join("metaq/contexts.json")))
    }

    /// A service account often has a home that it cannot enter. It has no contexts then.
    pub(super) fn load() -> Result<Contexts> {
        let disk = real::env().disk;
        let Some(path) = Contexts::path().filter(|path| disk.exists(path)) else { return Ok(Contexts::default()) };
        let read = disk.read_to_end(&path, FILE_BYTES_MAX).and_then(|bytes| match bytes.trim_ascii_start() {
            [] => Ok(Contexts::default()),
            json => serde_json::from_slice(json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json))
                .map_err(|error| std::io::Error::new(ErrorKind::InvalidData, error)),
        });
        read.with_context(|| format!("cannot read the contexts in {}", path.display()))
    }

    fn save(&self) -> Result<()> {
        let path = Contexts::path().context("there is no place for contexts: set HOME or METAQ_CONFIG")?;
        let (disk, json) = (real::env().disk, serde_json::to_string_pretty(self)? + "\n");
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        Ok(runtime.block_on(private_file::save(&*disk, &disk.resolve(&path)?, json.as_bytes()))?)
    }

    pub(super) fn current(&self) -> Result<Option<&Login>, Failure> {
        self.current.as_deref().map(|name| self.get(name)).transpose()
    }

    pub(super) fn get(&self, name: &str) -> Result<&Login, Failure> {
        let missing =
            || Failure::refused(format!("context `{name}` not found")).hint("list all with `metaq context list`");
        self.contexts.get(name).ok_or_else(missing)
    }

    fn listing(&self) -> Listing {
        let columns = [
            ("context", "CONTEXT"),
            ("current", "CURRENT"),
            ("nameservers", "NAMESERVERS"),
            ("user", "USER"),
            ("tls", "TLS"),
        ];
        let mut listing = Listing::new(&columns, "no contexts; `metaq context create NAME -n HOST:PORT` saves one");
        for (name, login) in &self.contexts {
            listing.push(vec![
                Cell::text(name),
                Cell::Flag(self.current.as_ref() == Some(name)),
                Cell::text(login.nameservers()),
                Cell::maybe(login.user.as_deref()),
                Cell::Flag(login.uses_tls()),
            ]);
        }
        listing
    }
}

/// Runs `metaq context`.
pub(super) fn run(args: ContextArgs) -> Result<ExitCode> {
    let mut all = Contexts::load()?;
    let done = match args.command {
        ContextCommand::List(list) => return Screen::new().list(&all.listing(), &list).map(|()| ExitCode::SUCCESS),
        ContextCommand::Create { name, replace, select, login } => {
            if all.contexts.insert(name.clone(), login.absolute()?).is_some() && !replace {
                return Err(Failure::refused(format!("context `{name}` exists already"))
                    .hint("add `--replace`")
                    .into());
            }
            if select || all.contexts.len() == 1 || all.current.as_ref() == Some(&name) {
                format!("saved context `{}`; commands use it from now on", all.current.insert(name))
            } else {
                format!("saved context `{name}`; {}", words!("switch to it with `metaq context use {}`", name))
            }
        }
        ContextCommand::Use { name, .. } => {
            name.as_deref().map(|name| all.get(name)).transpose()?;
            all.current.clone_from(&name);
            name.map_or_else(
                || "commands use no context from now on".to_owned(),
                |name| format!("commands use context `{name}` from now on"),
            )
        }
        ContextCommand::Delete { name } => {
            all.get(&name)?;
            all.contexts.remove(&name);
            all.current.take_if(|current| *current == name);
            format!("deleted context `{name}`")
        }
    };
    all.save()?;
    tell!("{done}");
    Ok(ExitCode::SUCCESS)
}
