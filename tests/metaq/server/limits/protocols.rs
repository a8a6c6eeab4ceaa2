//! Peers that speak another protocol.

use tempfile::TempDir;

use super::{broker_port, start};
use crate::support::{Peer, eventually_blocking};

/// The first bytes of each protocol, and its name in the log.
const BEGINNINGS: [(&[u8], &str); 5] = [
    (b"PROXY TCP4 127.0.0.1 127.0.0.1 40000 10911\r\n", "PROXY protocol v1"),
    (b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0", "PROXY protocol v2"),
    (b"GET /metrics HTTP/1.1\r\n\r\n", "an HTTP request"),
    (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "HTTP/2 or gRPC"),
    (b"\x16\x03\x01\x00\x06\x01\x00\x00\x02\x03\x03", "TLS"),
];

/// Each connection is closed, and the line about it names its protocol.
#[test]
fn other_protocols_are_named_on_every_port() {
    // A server for each port, since it logs a failed handshake only every few seconds.
    for index in 0..4 {
        let data = TempDir::new().unwrap();
        let server = start(data.path(), 1024, &[]);
        let port =
            [server.process.address("nameserver"), server.broker(), broker_port(&server, -2), broker_port(&server, 1)]
                [index];
        for (beginning, name) in BEGINNINGS {
            let mut peer = Peer::connect(port);
            let address = format!("peer={} ", peer.0.local_addr().unwrap());
            peer.write(&beginning[..2]);
            peer.write(&beginning[2..]);
            // A TLS alert of seven bytes may come first.
            assert!((0..=7).any(|_| peer.is_closed()), "{name} on {port}");
            let is_named = |line: &str| line.contains(&address) && line.contains(name);
            eventually_blocking(|| server.process.log().lines().any(is_named).then_some(()).ok_or((name, port)));
        }
        assert!(!server.end(libc::SIGKILL).says("exceeds the limit"));
    }
}
