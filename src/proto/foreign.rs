//! Recognises other protocols by the first bytes of a connection, so that the log can name them.

/// Bytes that tell the protocols apart. Read as a frame length or a log offset, each known beginning is far too large.
pub(crate) const BEGINNING_LEN: usize = 4;

/// Why a connection that begins with `bytes` is not served; `None` if they belong to no well-known protocol.
pub(crate) fn refusal(bytes: &[u8]) -> Option<&'static str> {
    Some(match bytes.first_chunk::<BEGINNING_LEN>()? {
        b"PROX" => "the peer sent a PROXY protocol v1 header, but proxyProtocolAddresses does not list it",
        b"\r\n\r\n" => "the peer sent a PROXY protocol v2 header, but proxyProtocolAddresses does not list it",
        // A handshake record of SSL 3.0 to TLS 1.3.
        [0x16, 3, 0..=4, _] => "the peer began a TLS handshake, but tls.server.mode is disabled",
        b"PRI " => {
            "the peer speaks HTTP/2 or gRPC, which this port does not serve; connect to a broker's gRPC port (--grpc)"
        }
        b"GET " | b"HEAD" | b"POST" | b"PUT " | b"DELE" | b"CONN" | b"OPTI" | b"TRAC" | b"PATC" => {
            "the peer sent an HTTP request, but this port does not serve HTTP"
        }
        _ => return None,
    })
}
