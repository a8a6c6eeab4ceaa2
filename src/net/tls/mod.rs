//! TLS by rustls, as a [`Stream`](crate::env::Stream) around another one. It runs over TCP and in the simulator.
//!
//! Handshakes draw their random bytes from the operating system, not from `Env`. With an Ed25519 certificate all their
//! lengths are fixed, so a simulation still repeats.

#[cfg(feature = "tokio")]
mod authority;
mod client;
mod expiry;
mod pem;
#[cfg(feature = "servers")]
pub(crate) mod self_signed;
#[cfg(feature = "servers")]
mod server;
mod stream;

use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;

#[cfg(feature = "tokio")]
pub(crate) use authority::Authority;
pub(crate) use client::{ClientOptions, Connector};
pub(crate) use expiry::Expiry;
#[cfg(feature = "servers")]
pub(crate) use server::{ClientAuth, Port, ServerOptions, ServerTls};

use crate::env::{Clock, DialTimeout};

/// The PEM files of a certificate and of its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeyFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The handshake with a server has failed.
#[derive(Debug, thiserror::Error)]
#[error("the TLS handshake failed: {0}")]
pub(super) struct HandshakeFailed(pub io::Error);

/// A server's certificate cannot be verified. The text says what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct CertificateRefused(String);

/// The remedy for a client certificate of X.509 version 1, which `openssl x509 -req` without extensions creates before
/// OpenSSL 3.2.
pub(super) const CLIENT_OF_VERSION_1: &str = "the client's certificate, or one in its chain, is of X.509 version 1, and only \
    version 3 is verified; reissue it for the same key with `echo extendedKeyUsage=clientAuth > v3.ext && openssl x509 -in \
    client.pem -x509toreq -signkey client.key | openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial \
    -days 365 -extfile v3.ext -out client-v3.pem`";
const SERVER_OF_VERSION_1: &str = "the server's certificate, or one in its chain, is of X.509 version 1, and only \
    version 3 is verified; reissue it for the same key with `echo subjectAltName=DNS:HOST > v3.ext && openssl x509 -in \
    server.pem -x509toreq -signkey server.key | openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial \
    -days 365 -extfile v3.ext -out server-v3.pem`";

/// Whether a connection to a server failed or timed out in its TLS handshake.
pub(crate) fn is_about_handshake(error: &io::Error) -> bool {
    cause::<HandshakeFailed>(error).is_some() || matches!(cause(error), Some(DialTimeout::Handshake))
}

/// Whether the certificate that a server presented is why a connection to it failed.
pub(crate) fn is_about_certificate(error: &io::Error) -> bool {
    use rustls::Error::{InvalidCertificate, NoCertificatesPresented};
    let Some(HandshakeFailed(error)) = cause::<HandshakeFailed>(error) else { return false };
    cause::<CertificateRefused>(error).is_some()
        || matches!(cause::<rustls::Error>(error), Some(InvalidCertificate(_) | NoCertificatesPresented))
}

/// Whether a handshake failed because of the server name that the client sent.
pub(super) fn is_about_server_name(error: &io::Error) -> bool {
    use rustls::Error::{InvalidMessage, PeerMisbehaved};
    use rustls::InvalidMessage::InvalidServerName;
    use rustls::PeerMisbehaved::{
        DuplicateServerNameTypes, ServerNameDifferedOnRetry, ServerNameMustContainOneHostName,
    };
    matches!(
        cause::<rustls::Error>(error),
        Some(
            InvalidMessage(InvalidServerName)
                | PeerMisbehaved(
                    DuplicateServerNameTypes | ServerNameDifferedOnRetry | ServerNameMustContainOneHostName
                )
        )
    )
}

fn cause<E: std::error::Error + 'static>(error: &io::Error) -> Option<&E> {
    error.get_ref()?.downcast_ref()
}

#[allow(deprecated, reason = "ring has no post-quantum key exchange, but it builds with only a C compiler")]
fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// The node's clock, against which rustls checks certificate validity.
struct Time(Arc<dyn Clock>);

impl TimeProvider for Time {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(self.0.now().0.try_into().ok()?)))
    }
}

impl fmt::Debug for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the node's clock")
    }
}
