//! The names of a store's objects, below `CLUSTER/BROKER/ID/`.

use std::fmt;

use serde::{Deserialize, Serialize};

/// An object's name. `run` is chosen at random for each upload, so a name is never reused for other content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Name {
    Backup {
        epoch: i32,
        serial: u64,
        run: u64,
    },
    Index {
        from: u64,
        run: u64,
    },
    Pack {
        from: u64,
        run: u64,
        number: u16,
    },
    Tail {
        from: u64,
        to: u64,
        run: u64,
    },
    /// Stored under `charter/`. No catalog names one.
    RetentionPolicy {
        serial: u64,
        run: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Object {
    pub name: Name,
    pub len: u64,
}

impl Name {
    pub(crate) fn parse(text: &str) -> Option<Name> {
        let (kind, rest) = text.split_once('/')?;
        let hex = |text: &str| u64::from_str_radix(text, 16).ok();
        let name = match (kind, &rest.split('-').collect::<Vec<_>>()[..]) {
            ("backup", [epoch, serial, run]) => {
                Name::Backup { epoch: epoch.parse().ok()?, serial: serial.parse().ok()?, run: hex(run)? }
            }
            ("index", [from, run]) => Name::Index { from: from.parse().ok()?, run: hex(run)? },
            ("pack", [from, run, number]) => {
                Name::Pack { from: from.parse().ok()?, run: hex(run)?, number: number.parse().ok()? }
            }
            ("tail", [from, to, run]) => Name::Tail { from: from.parse().ok()?, to: to.parse().ok()?, run: hex(run)? },
            ("charter", [serial, run]) => Name::RetentionPolicy { serial: serial.parse().ok()?, run: hex(run)? },
            _ => return None,
        };
        (name.to_string() == text).then_some(name)
    }

    /// The part of the log that a tail holds; empty for other objects.
    pub(crate) fn tail(self) -> std::ops::Range<u64> {
        match self {
            Name::Tail { from, to, .. } => from..to,
            _ => 0..0,
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::Backup { epoch, serial, run } => write!(f, "backup/{epoch:010}-{serial:010}-{run:016x}"),
            Name::Index { from, run } => write!(f, "index/{from:020}-{run:016x}"),
            Name::Pack { from, run, number } => write!(f, "pack/{from:020}-{run:016x}-{number}"),
            Name::Tail { from, to, run } => write!(f, "tail/{from:020}-{to:020}-{run:016x}"),
            Name::RetentionPolicy { serial, run } => write!(f, "charter/{serial:010}-{run:016x}"),
        }
    }
}
