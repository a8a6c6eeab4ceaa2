//! `DataVersion`, by which NameServers and slaves detect that a broker's table has changed.

use serde::{Deserialize, Serialize};

use crate::env::Millis;

/// The version of a table. Two versions are equal only if all three fields are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DataVersion {
    /// The number of changes so far.
    pub counter: i64,
    /// The number of promotions in the replica group, or the epoch that a controller assigned.
    pub state_version: i64,
    /// When the last change was made, in ms.
    pub timestamp: i64,
}

impl DataVersion {
    /// The initial version of a table that is created at `now`.
    pub fn new(now: Millis) -> DataVersion {
        DataVersion { counter: 0, state_version: 0, timestamp: now.0 }
    }

    /// Advances the version after a change.
    pub fn next(&mut self, now: Millis) {
        self.counter = self.counter.saturating_add(1);
        self.timestamp = now.0;
    }

    /// Advances the version at a promotion. Every version of the old master is then older, however often it changes the
    /// table or restarts. (In RocketMQ's controller mode this is the master's epoch.)
    pub fn promote(&mut self) {
        self.state_version = self.state_version.saturating_add(1);
    }

    /// As text, for the ext fields that carry a version.
    pub fn to_text(self) -> String {
        format!(
            r#"{{"counter":{},"stateVersion":{},"timestamp":{}}}"#,
            self.counter, self.state_version, self.timestamp
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::{from_slice, to_vec};

    #[test]
    fn the_text_is_the_body() {
        let mut version = DataVersion::new(Millis(5));
        version.next(Millis(1_700_000_000_000));
        assert_eq!(version.to_text().as_bytes(), to_vec(&version));
        assert_eq!(from_slice(version.to_text().as_bytes()), Ok(version));
        assert_eq!(from_slice(br#"{"counter":3}"#), Ok(DataVersion { counter: 3, ..DataVersion::default() }));
    }
}
