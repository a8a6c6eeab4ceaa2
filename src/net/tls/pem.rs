//! Certificates and keys from PEM files. Errors say what to do, and quote nothing of a file.

use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use rustls::{InconsistentKeys, RootCertStore};

use super::{KeyFiles, provider};
use crate::net::reload::Files;

pub(super) type Certificates = Vec<CertificateDer<'static>>;

/// Parses the certificates of a PEM file. Fails if there is none.
pub(super) fn certificates(pem: &[u8]) -> Result<Certificates, String> {
    match CertificateDer::pem_slice_iter(&tidied(pem)).collect::<Result<Vec<_>, _>>() {
        Ok(all) if all.is_empty() => Err("it holds no PEM certificate (`-----BEGIN CERTIFICATE-----`)".to_owned()),
        all => all.map_err(|_| "its PEM text is corrupt or cut off".to_owned()),
    }
}

/// A trust store of those certificates that can be parsed as CAs.
pub(super) fn roots(certificates: &Certificates) -> Arc<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.iter().cloned());
    Arc::new(roots)
}

/// A certificate chain with its key.
pub(super) fn identity(files: &mut Files<'_>, paths: &KeyFiles) -> Result<Arc<SingleCertAndKey>, String> {
    let pair = CertifiedKey::new(files.read(&paths.certificate, certificates)?, files.read(&paths.key, key)?);
    // Other errors mean that rustls cannot parse the certificate, such as one of X.509 version 1. Java and Go clients can.
    if pair.keys_match() == Err(InconsistentKeys::KeyMismatch.into()) {
        let key = paths.key.display();
        let certificate = paths.certificate.display();
        return Err(format!("{key} is not the key of the first certificate in {certificate}"));
    }
    Ok(Arc::new(pair.into()))
}

fn key(pem: &[u8]) -> Result<Arc<dyn SigningKey>, String> {
    // PKCS#8 marks an encrypted key in its label, and the older formats in a header.
    if ["ENCRYPTED PRIVATE KEY", "4,ENCRYPTED"].iter().any(|mark| memchr::memmem::find(pem, mark.as_bytes()).is_some())
    {
        return Err(
            "encrypted keys are not supported; decrypt it with `openssl pkey -in FILE -out NEW_FILE`".to_owned()
        );
    }
    let missing = "it holds no complete PEM key (PKCS#8, PKCS#1 or SEC1)";
    let key = PrivateKeyDer::from_pem_slice(&tidied(pem)).map_err(|_| missing)?;
    let unsupported = "the key is not supported; use RSA of 2048 to 4096 bits, ECDSA on P-256 or P-384, or Ed25519";
    Ok(provider().key_provider.load_private_key(key).map_err(|_| unsupported)?)
}

/// Strips the whitespace around each line, which pasting may add.
fn tidied(pem: &[u8]) -> Vec<u8> {
    pem.split(|byte| matches!(byte, b'\n' | b'\r')).map(<[u8]>::trim_ascii).collect::<Vec<_>>().join(&b'\n')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_cut_key_is_refused_and_a_pasted_one_is_read(cut in 0.0..0.9, indent in "[ \t]{0,3}", end in "\n|\r\n| \n") {
            let pem = rcgen::KeyPair::generate().unwrap().serialize_pem();
            prop_assert!(key(&pem.as_bytes()[..(pem.len() as f64 * cut) as usize]).is_err());
            let pasted: String = pem.lines().map(|line| format!("{indent}{line}{end}")).collect();
            prop_assert!(key(pasted.as_bytes()).is_ok());
            prop_assert!(certificates(pasted.as_bytes()).is_err());
        }
    }
}
