//! The body of the response to PROBE_PEERS.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// The bytes that a test of a link moves each way. They fill more than one packet.
pub(crate) const TEST_BYTES: usize = 4 << 10;

/// The body that a server echoes for a GET_STANDING request: the whole body, if it is a test of the link.
pub(crate) fn echo(body: &[u8]) -> Option<&[u8]> {
    (body.len() == TEST_BYTES).then_some(body)
}

/// The results of a broker's probes over new connections, and the load balancers' checks that it has seen.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PeerReport {
    pub refusals: Vec<PeerRefusal>,
    /// The addresses that this member cannot use.
    pub unreachable: Vec<String>,
    /// The addresses in `unreachable` that accept a connection, but do not respond to a request of [`TEST_BYTES`].
    pub stalled: Vec<String>,
    /// The master to which this member can relay.
    pub relays_to: Option<String>,
    /// How long this member has been recording load balancers' checks.
    pub listened_ms: u64,
    pub checks: Vec<BalancerCheck>,
}

/// A server that runs, and that a broker could not work with over a new connection.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PeerRefusal {
    pub address: String,
    /// Whether TLS is the cause. Otherwise the inner credentials are.
    pub is_tls: bool,
    pub why: String,
}

/// A source of `/masterz` health checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Checker {
    pub from: IpAddr,
    /// The checks are for the master of any replica group, not of this member's.
    pub is_for_any: bool,
}

/// When the checks of one [`Checker`] have arrived.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BalancerCheck {
    pub checker: Checker,
    /// The time since the last check.
    pub silent_ms: u64,
    /// The time in which the last few checks have arrived. `None` until there are enough.
    pub series_ms: Option<u64>,
}

impl PeerReport {
    /// Whether the reporting broker accepts the certificate at `address`. `None` if it could not connect.
    pub(crate) fn accepts_certificate_of(&self, address: &str) -> Option<bool> {
        if self.refusals.iter().any(|refusal| refusal.is_tls && refusal.address == address) {
            return Some(false);
        }
        (!self.unreachable.iter().any(|it| it == address)).then_some(true)
    }
}
