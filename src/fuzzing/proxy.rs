//! Fuzz checks for the PROXY protocol's header.

use crate::proto::proxy::{Beginning, parse};

/// The first bytes of a connection. A header reads the same however it is cut, and whatever follows it.
pub fn proxy(bytes: &[u8]) -> bool {
    let Ok(header @ Beginning::Header { len, client }) = parse(bytes) else { return false };
    assert_eq!(parse(&bytes[..len]), Ok(header));
    for cut in 0..len {
        assert_eq!(parse(&bytes[..cut]), Ok(Beginning::Incomplete));
    }
    if let Some(client) = client {
        assert_eq!(client.ip(), client.ip().to_canonical(), "access rules compare canonical addresses");
    }
    true
}
