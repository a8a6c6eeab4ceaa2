//! The fields of PROBE_PEERS, and the body of its response.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// The request's field that asks for a [`PeerReport`]. Without it, and up to 0.5.0, the response is the list of refusals.
pub(crate) const REPORT: &str = "report";
/// As its value: the broker tries all servers.
#[cfg(feature = "operations")]
pub(crate) const OF_ALL: &str = "all";
/// As its value: the broker tries only its master.
pub(crate) const OF_MASTER: &str = "master";

/// The bytes that a test of a link moves each way. They fill more than one packet.
pub(crate) const TEST_BYTES: usize = 4 << 10;

/// What a server sends back of the body of a GET_STANDING: all of it, if it is a test of the link.
pub(crate) fn echo(body: &[u8]) -> Option<&[u8]> {
    (body.len() == TEST_BYTES).then_some(body)
}

/// What a broker has found by new connections, and has seen of load balancers.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PeerReport {
    pub refusals: Vec<PeerRefusal>,
    /// The addresses that this member cannot use.
    pub unreachable: Vec<String>,
    /// Those of `unreachable` that take a connection, and do not respond to a request of [`TEST_BYTES`].
    pub stalled: Vec<String>,
    /// The master to which this member can relay.
    pub relays_to: Option<String>,
    /// For how long this member has noted checks.
    pub listened_ms: u64,
    pub checks: Vec<BalancerCheck>,
}

/// A server that runs, and that a broker could not work with over a new connection.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PeerRefusal {
    pub address: String,
    /// Otherwise the inner credentials are the cause.
    pub is_tls: bool,
    pub why: String,
}

/// Who asks for `/masterz`, and about what.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Checker {
    pub from: IpAddr,
    /// It asks about any replica group, and not about this member's.
    pub is_for_any: bool,
}

/// When the checks of one [`Checker`] have arrived.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BalancerCheck {
    pub checker: Checker,
    /// The time since the last one.
    pub silent_ms: u64,
    /// The time in which the last few have arrived. `None` until there are enough.
    pub series_ms: Option<u64>,
}

impl PeerReport {
    /// Reads either form of the response.
    pub(crate) fn read(body: &[u8]) -> serde_json::Result<PeerReport> {
        match serde_json::from_slice(body) {
            Ok(refusals) => Ok(PeerReport { refusals, ..PeerReport::default() }),
            Err(_) => serde_json::from_slice(body),
        }
    }
}
