//! The keys and values of all sources of settings, in the order of their precedence.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use serde::Serialize;

use crate::actors::overrides::Overrides;
use crate::actors::settings_file::SettingsFile;
use crate::admin::failure::UsageError;
use crate::cli::support::output::tell;
use crate::config::keys::{self, SetError};
use crate::config::pins::Pins;
use crate::config::{near_miss, properties, values};
use crate::env::real;

pub(crate) const STORE: &str = "storePathRootDir";

/// Settings from several sources. Only the last value of a key is applied, so a flag can override an invalid value in a
/// file.
#[derive(Default)]
pub(crate) struct Layers {
    entries: Vec<Entry>,
}

struct Entry {
    key: String,
    value: String,
    origin: Origin,
}

enum Origin {
    /// A line of a settings file. `is_saved` marks a file that holds only run-time changes.
    File {
        path: PathBuf,
        line: usize,
        is_saved: bool,
    },
    Set,
    Flag(String),
    /// A value that applies only because no other source has one that fits.
    Fallback(&'static str),
}

impl Entry {
    /// A message about this entry, with the place where it can be corrected.
    fn located(&self, message: &str) -> String {
        match &self.origin {
            Origin::File { path, line, .. } => format!("{}: {message} (line {line})", path.display()),
            Origin::Set => message.to_owned(),
            Origin::Flag(flag) => format!("{flag}: {message}"),
            Origin::Fallback(source) => format!("{source}: {message}"),
        }
    }

    fn warn_ignored(&self, reason: String) {
        let error = SetError::bad_value(&self.key, &self.value, reason);
        tell!("warning: {}", self.located(&format!("ignored: {error}")));
    }

    fn error(&self, error: &SetError) -> String {
        match values::doubt(&self.key, &self.value) {
            Some(doubt) => self.located(&format!("{error}; {doubt}")),
            None => self.located(&error.to_string()),
        }
    }
}

impl Layers {
    /// The pairs of all `--set` flags.
    pub(crate) fn sets(pairs: &[String]) -> Result<Layers, UsageError> {
        let mut layers = Layers::default();
        for pair in pairs {
            if pair.split_once('=').is_none_or(|(key, _)| key.trim().is_empty()) {
                return Err(UsageError(format!("`--set {pair}` is not KEY=VALUE")));
            }
            let entry = |(key, value)| Entry { key, value, origin: Origin::Set };
            layers.entries.extend(properties::parse(pair).into_iter().map(entry));
        }
        Ok(layers)
    }

    /// Adds a settings file.
    pub(crate) fn file(&mut self, path: &Path) -> Result<()> {
        self.entries.extend(entries(path, SettingsFile::read_given(&*real::env().disk, path), false)?);
        Ok(())
    }

    /// Adds the file of saved run-time changes, if it exists. Earlier releases saved values that are now invalid. Their
    /// stores must still open, so such a value is skipped with a warning.
    pub(crate) fn saved(&mut self, path: &Path) -> Result<()> {
        for entry in entries(path, SettingsFile::read_if_there(&*real::env().disk, path), true)? {
            match values::check(&entry.key, &entry.value) {
                Err(reason) => entry.warn_ignored(reason),
                Ok(()) => self.entries.push(entry),
            }
        }
        Ok(())
    }

    /// Adds the run-time changes that could not be saved to the settings file, and lists them in a warning. Their store
    /// path is ignored, since the store may have been moved together with them.
    pub(crate) fn overrides(&mut self, overrides: &Overrides) -> Result<()> {
        let mut added = Layers::default();
        added.saved(overrides.path())?;
        added.remove(STORE);
        if !added.entries.is_empty() {
            let keys: Vec<&str> = added.entries.iter().map(|entry| entry.key.as_str()).collect();
            let path = overrides.path().display();
            let keys = keys.join(", ");
            tell!(
                "warning: {path} overrides the settings file for {keys}; delete a key there to use the settings file's value"
            );
        }
        self.extend(added);
        Ok(())
    }

    /// Adds the value that a flag or an environment variable gives a key.
    pub(crate) fn flag(&mut self, flag: &str, key: &str, value: &str) {
        self.entries.push(Entry {
            key: key.to_owned(),
            value: value.to_owned(),
            origin: Origin::Flag(flag.to_owned()),
        });
    }

    /// Adds a value that a later start drops if a request has saved another one.
    pub(crate) fn fallback(&mut self, source: &'static str, key: &str, value: &str) {
        self.entries.push(Entry { key: key.to_owned(), value: value.to_owned(), origin: Origin::Fallback(source) });
    }

    /// The keys that flags and variables set.
    pub(crate) fn pins(&self) -> Pins {
        let mut pins = Pins::default();
        for entry in &self.entries {
            match &entry.origin {
                Origin::Set => pins.add("the server's command line", &[&entry.key]),
                Origin::Flag(flag) => pins.add(flag, &[&entry.key]),
                Origin::File { .. } | Origin::Fallback(_) => {}
            }
        }
        pins
    }

    /// Adds layers that override the present ones.
    pub(crate) fn extend(&mut self, later: Layers) {
        self.entries.extend(later.entries);
    }

    /// Removes all values of a key.
    pub(crate) fn remove(&mut self, key: &str) {
        self.entries.retain(|entry| entry.key != key);
    }

    /// Keeps only the keys for which `keep` returns `true`.
    pub(crate) fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.entries.retain(|entry| keep(&entry.key));
    }

    /// The last value of a key, which is the effective one.
    pub(crate) fn last(&self, key: &str) -> Option<&str> {
        self.entries.iter().rfind(|entry| entry.key == key).map(|entry| entry.value.trim())
    }

    /// Whether `authenticationEnabled=false` is written. An empty value, as from an unset shell variable, is no choice.
    pub(crate) fn says_open(&self) -> bool {
        self.last("authenticationEnabled").is_some_and(|value| value.eq_ignore_ascii_case("false"))
    }

    /// The effective keys and values.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        let entries = keys::that_count(Vec::from_iter(&self.entries), |entry| (&entry.key, &entry.value));
        entries.into_iter().map(|entry| (entry.key.as_str(), entry.value.as_str()))
    }

    /// Among the effective values of `keys`, removes the first that was saved by a request, with a warning. Returns
    /// whether there was one.
    pub(crate) fn ignore_saved(&mut self, keys: &[&str], reason: &str) -> bool {
        let is_saved = |at: &usize| matches!(self.entries[*at].origin, Origin::File { is_saved: true, .. });
        let Some(at) = self.positions(keys).into_iter().find(is_saved) else { return false };
        self.entries.remove(at).warn_ignored(reason.to_owned());
        true
    }

    /// Adds a file and line to `message`: those of the first effective value of `keys` that comes from a file.
    pub(crate) fn located_in_file(&self, keys: &[&str], message: &str) -> Option<String> {
        let mut entries = self.positions(keys).into_iter().map(|at| &self.entries[at]);
        entries.find(|entry| matches!(entry.origin, Origin::File { .. })).map(|entry| entry.located(message))
    }

    /// The indexes in `entries` of the last values of these keys.
    fn positions(&self, keys: &[&str]) -> Vec<usize> {
        keys.iter().filter_map(|key| self.entries.iter().rposition(|entry| entry.key == *key)).collect()
    }

    /// Gives `settings` the last value of each key with `set`, and prints the warnings.
    ///
    /// # Errors
    /// Lists every value that was refused. Missing features come first: they explain why other values are invalid.
    pub(crate) fn apply<S: Serialize>(
        self,
        settings: &mut S,
        set: fn(&mut S, &str, &str) -> Result<(), SetError>,
    ) -> Result<()> {
        let mut failed = Vec::new();
        let mut unknown = Vec::new();
        for entry in keys::that_count(self.entries, |entry| (&entry.key, &entry.value)) {
            match set(settings, &entry.key, &entry.value).map_err(|error| near_miss::at_start(&entry.key, error)) {
                Ok(()) if keys::is_harmless(&entry.key) => {}
                Ok(()) => {
                    if let Some(doubt) = values::doubt(&entry.key, &entry.value) {
                        let key = &entry.key;
                        let value = keys::shown(keys::hidden(&entry.key, &entry.value));
                        tell!("warning: {}", entry.located(&format!("`{key}` is `{value}`: {doubt}")));
                    }
                }
                Err(error @ SetError::UnknownKey { .. }) => unknown.push((entry, error)),
                Err(error) => failed.push((entry, error)),
            }
        }
        for (entry, error) in unknown {
            match near_miss::check_keeping(settings, &entry.key, &entry.value) {
                Ok(()) => tell!("warning: {}", entry.located(&error.to_string())),
                Err(error) => failed.push((entry, error)),
            }
        }
        failed.sort_by_key(|(_, error)| !matches!(error, SetError::NotOffered { .. }));
        let Some(((entry, error), earlier)) = failed.split_last() else { return Ok(()) };
        for (entry, error) in earlier {
            tell!("error: {}", entry.error(error));
        }
        match entry.origin {
            Origin::File { .. } => Err(anyhow!(entry.error(error))),
            Origin::Set | Origin::Flag(_) | Origin::Fallback(_) => Err(UsageError(entry.error(error)).into()),
        }
    }
}

fn entries(path: &Path, text: std::io::Result<String>, is_saved: bool) -> Result<Vec<Entry>> {
    let text = text.with_context(|| format!("settings file {} cannot be read", path.display()))?;
    let entry = |pair: properties::Pair| Entry {
        key: pair.key,
        value: pair.value,
        origin: Origin::File { path: path.to_owned(), line: pair.line, is_saved },
    };
    Ok(properties::pairs(&text).into_iter().map(entry).collect())
}
