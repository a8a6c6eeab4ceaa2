//! Generates a self-signed certificate for a server that has none configured.

use std::path::Path;

use rcgen::{CertificateParams, DnType, KeyPair};
use time::{Duration, OffsetDateTime};

use super::KeyFiles;
use crate::env::{BoxFuture, Millis};

const VALID_FOR: Duration = Duration::days(3650);
/// How far a certificate is backdated, for clients whose clock is behind.
const VALID_BEFORE: Duration = Duration::days(1);

/// Creates the files unless they exist.
pub(crate) type Ensure = Box<dyn Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

/// The paths of the self-signed certificate and its key in a server's folder.
pub(crate) fn files_in(folder: &Path) -> KeyFiles {
    KeyFiles { certificate: folder.join("tls/cert.pem"), key: folder.join("tls/key.pem") }
}

/// A new ECDSA P-256 certificate for these host names and IP addresses, and its key, both as PEM.
pub(crate) fn generate(names: Vec<String>, now: Millis) -> Result<(String, String), rcgen::Error> {
    let key = KeyPair::generate()?;
    Ok((parameters("metaq self-signed", names, now)?.self_signed(&key)?.pem(), key.serialize_pem()))
}

/// What all certificates that metaq makes have in common.
pub(super) fn parameters(subject: &str, names: Vec<String>, now: Millis) -> Result<CertificateParams, rcgen::Error> {
    let now = OffsetDateTime::UNIX_EPOCH + Duration::milliseconds(now.0);
    let mut parameters = CertificateParams::new(names)?;
    parameters.distinguished_name.push(DnType::CommonName, subject);
    parameters.not_before = now - VALID_BEFORE;
    parameters.not_after = now + VALID_FOR;
    Ok(parameters)
}
