//! The JSON bodies of a standby's heartbeats to the controllers, and of the status reports for operators. Times are
//! wall-clock times.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::controller::Group;
use crate::env::Millis;

/// A standby's member ids on the HA port begin here. No member of a replica group gets that far.
pub(crate) const STANDBY_IDS_FROM: u64 = 1 << 31;
/// A standby that has sent nothing for this long counts as silent, in ms.
pub(crate) const SILENT_MS: u64 = 30_000;
/// The longest name of a standby, in bytes.
const NAME_MAX: usize = 100;

/// Validates a standby's name. The error states the rule.
pub(crate) fn check_name(name: &str) -> Result<(), String> {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    if (1..=NAME_MAX).contains(&name.len()) && name.chars().all(is_plain) {
        return Ok(());
    }
    Err(format!("a standby's name has 1 to {NAME_MAX} letters, digits, `-`, `_` and `.`"))
}

/// STANDBY_HEARTBEAT, from a standby to each controller. The response is a [`StandbyAnswer`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct StandbyHeartbeat {
    pub name: String,
    /// A random id of the standby's process.
    pub run: u64,
    /// By `brokerName`.
    pub copies: BTreeMap<String, CopyReport>,
    /// The last [`StandbyAnswer::digest`] of this controller.
    pub digest: Option<u64>,
}

/// How far a standby has copied one replica group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct CopyReport {
    /// The [`Group::id`].
    pub group: u64,
    /// The end of the copy's confirmed log.
    pub end: u64,
    /// The end of the master's confirmed log, as the standby last heard it.
    pub master_end: Option<u64>,
    #[serde(flatten)]
    pub completeness: Completeness,
    /// Why the copy is not catching up.
    pub trouble: Option<String>,
    /// The keys in which the standby's settings promise less than the master's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub weaker_settings: Vec<String>,
}

/// The times, by the master's clock, up to which a standby's copy lacks nothing. Each is `None` until the copy has
/// caught up once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Completeness {
    /// The time for messages, topics, consumer groups, users and settings.
    pub whole_at: Option<Millis>,
    /// The time for consumer offsets.
    pub offsets_at: Option<Millis>,
}

/// The response to a [`StandbyHeartbeat`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct StandbyAnswer {
    /// Changes whenever `groups` does.
    pub digest: u64,
    /// All replica groups, retired ones too, unless the standby has them already.
    pub groups: Option<BTreeMap<String, Group>>,
    /// The addresses of all controllers.
    pub controllers: Vec<String>,
    pub leads: bool,
    /// Another process sends heartbeats under this name, so this one's are ignored.
    pub has_rival: bool,
}

/// What a disaster would lose of one replica group, if this standby took over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct StandbyLag {
    pub standby: String,
    pub broker: String,
    /// The bytes of the log that the copy lacks, or `None` if unknown.
    pub bytes: Option<u64>,
    #[serde(flatten)]
    pub completeness: Completeness,
    /// The ages of `completeness`, by the clock of the server that responds.
    pub behind_ms: Option<u64>,
    pub offsets_behind_ms: Option<u64>,
    /// For how long the standby and the leading controller have not heard each other.
    pub silent_ms: u64,
    pub trouble: Option<String>,
    pub weaker_settings: Vec<String>,
}

impl StandbyLag {
    /// Computes the lag of `copy`. `master_end`, if given, is newer than the one in `copy`. `wall` is the present time.
    pub(crate) fn of(copy: &CopyReport, master_end: Option<u64>, wall: Millis) -> StandbyLag {
        let Completeness { whole_at, offsets_at } = copy.completeness;
        StandbyLag {
            bytes: master_end.or(copy.master_end).map(|end| end.saturating_sub(copy.end)),
            completeness: copy.completeness,
            behind_ms: whole_at.map(|at| wall.since(at)),
            offsets_behind_ms: offsets_at.map(|at| wall.since(at)),
            trouble: copy.trouble.clone(),
            weaker_settings: copy.weaker_settings.clone(),
            ..StandbyLag::default()
        }
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.silent_ms >= SILENT_MS
    }
}

/// The response to GET_STANDBY: what a standby knows of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct StandbyStatus {
    pub name: String,
    pub lags: Vec<StandbyLag>,
    /// Why the standby gets no response from the leading controller.
    pub trouble: Option<String>,
}
