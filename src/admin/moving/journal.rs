//! The saved state of `metaq broker replace`: the configuration before it began, and the stage that it has reached.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::remaining::Since;
use crate::admin::Failure;
use crate::proto::body::config_files::from_file;

const VERSION: u64 = 1;
pub const FILE_BYTES_MAX: usize = 64 << 20;

/// One number for each topic and broker, keyed by topic, then by broker name.
pub type PerBroker = BTreeMap<String, BTreeMap<String, i32>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Ordered {
    /// Refuse their sends until they are consumed, so that each key keeps its order
    Pause,
    /// Accept one reordering per key
    Ignore,
    /// End an unfinished pause, and leave the keys in their old queues
    Cancel,
}

/// The stages of a replacement, in the order in which they run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stage {
    Copying,
    Settling,
    Opening,
    Pausing,
    Draining,
    Reopening,
    Watching,
    Done,
    Undoing,
    Undone,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Journal {
    version: u64,
    pub old: String,
    pub new: String,
    pub stage: Stage,
    /// Since when the stage's condition has held.
    pub since: Option<Since>,
    pub ordered: Option<Ordered>,
    /// The topics that were already writable at the new broker. An undo leaves them writable.
    pub open_before: BTreeSet<String>,
    /// The permissions that the paused topics had.
    pub paused: PerBroker,
    /// The key queues that the NameServers stored before the replacement.
    pub pins: PerBroker,
    /// The original key queues of the ordered topics whose keys move.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lists: PerBroker,
    /// For reference only: each broker's original definition, as `cluster export` writes it.
    pub before: BTreeMap<String, Value>,
}

impl Journal {
    pub fn new(old: &str, new: &str, ordered: Option<Ordered>) -> Journal {
        Journal {
            version: VERSION,
            old: old.to_owned(),
            new: new.to_owned(),
            stage: Stage::Copying,
            since: None,
            ordered,
            open_before: BTreeSet::new(),
            paused: PerBroker::new(),
            pins: PerBroker::new(),
            lists: PerBroker::new(),
            before: BTreeMap::new(),
        }
    }

    /// Parses a saved plan. Error messages begin with `source`.
    pub fn parse(source: &str, bytes: &[u8]) -> Result<Journal, Failure> {
        let wrong =
            |reason: String| Failure::usage(format!("{source} is not a plan of `metaq broker replace`: {reason}"));
        let json: Value = from_file(bytes).map_err(|error| wrong(error.to_string()))?;
        match json["version"].as_u64() {
            Some(VERSION) => serde_json::from_value(json).map_err(|error| wrong(error.to_string())),
            Some(version) => {
                Err(Failure::usage(format!("{source} has version {version}; this release reads version {VERSION}")))
            }
            None => Err(wrong("it has no `version`".to_owned())),
        }
    }

    pub fn enter(&mut self, stage: Stage) {
        self.stage = stage;
        self.since = None;
    }
}
