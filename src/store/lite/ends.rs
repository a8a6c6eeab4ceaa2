//! The body of a record of the topic `rmq_sys_lite`: a [`snapshot`] that lists lite topics that have expired. Each is
//! named by its incarnation id, which tells it from a later lite topic of the same name.

use serde::{Deserialize, Serialize};

use crate::files::snapshot::{self, Kind};

const KIND: Kind = Kind { magic: *b"metaqLTE", version: 1 };

/// The idle lite topics to end: each one's incarnation id, and its next offset when it was found idle. A lite topic
/// that has received a message since then does not end (INV-LITE-4).
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Ends(pub Vec<(u64, u64)>);

impl Ends {
    /// The encoded size of one `(id, next offset)` pair.
    pub(crate) const INCARNATION_BYTES: usize = 16;

    pub(crate) fn encode(&self) -> Vec<u8> {
        snapshot::encode(KIND, self).expect("a record has far fewer lives than a snapshot can hold")
    }

    pub(super) fn decode(body: &[u8]) -> Option<Ends> {
        snapshot::decode(KIND, body).ok()
    }
}
