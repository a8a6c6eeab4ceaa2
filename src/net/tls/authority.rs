//! A cluster's own certificate authority.

use rcgen::{BasicConstraints, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};

use super::self_signed::parameters;
use crate::env::Millis;

/// The prefix of a CA's name. The creation time follows, so that a trust store can hold the CAs of several clusters.
const NAME_PREFIX: &str = "metaq CA ";

/// Issues ECDSA P-256 certificates. All texts are PEM.
pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    now: Millis,
}

impl Authority {
    pub(crate) fn new(now: Millis) -> Result<Authority, rcgen::Error> {
        Authority::named(&format!("{NAME_PREFIX}{}", now.0), KeyPair::generate()?, now)
    }

    /// Loads a CA that [`Authority::new`] has created, to issue more certificates. Its [`Authority::certificate`] is
    /// not the original.
    pub(crate) fn reopen(certificate: &str, key: &str, now: Millis) -> Result<Authority, String> {
        let key = KeyPair::from_pem(key).map_err(|error| format!("the CA's key cannot be read: {error}"))?;
        let holds_key =
            |der: &CertificateDer<'_>| der.windows(key.public_key_raw().len()).any(|it| it == key.public_key_raw());
        let own = CertificateDer::pem_slice_iter(certificate.as_bytes()).flatten().find(holds_key);
        let own = own.ok_or("the CA's certificate does not match its key")?;
        let name =
            name_in(&own).ok_or("`metaq secure init` did not create this CA; issue certificates with its own tool")?;
        Authority::named(name, key, now).map_err(|error| error.to_string())
    }

    fn named(name: &str, key: KeyPair, now: Millis) -> Result<Authority, rcgen::Error> {
        let mut parameters = parameters(name, Vec::new(), now)?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Ok(Authority { issuer: CertifiedIssuer::self_signed(parameters, key)?, now })
    }

    /// Whether a certificate can name this host. An IPv6 address has no brackets.
    pub(crate) fn can_name(host: &str) -> bool {
        ServerName::try_from(host).is_ok() && !host.ends_with('.')
    }

    pub(crate) fn certificate(&self) -> String {
        self.issuer.pem()
    }

    pub(crate) fn key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// A server's certificate for these host names and IP addresses, and its key.
    pub(crate) fn issue(&self, names: Vec<String>) -> Result<(String, String), rcgen::Error> {
        let mut parameters = parameters("metaq node", names, self.now)?;
        let key = KeyPair::generate()?;
        parameters.is_ca = IsCa::ExplicitNoCa;
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        Ok((parameters.signed_by(&key, &self.issuer)?.pem(), key.serialize_pem()))
    }
}

/// Finds the CA's name in a DER certificate, where a short string follows the byte that holds its length.
fn name_in(der: &[u8]) -> Option<&str> {
    let at = der.windows(NAME_PREFIX.len()).position(|it| it == NAME_PREFIX.as_bytes())?;
    std::str::from_utf8(der.get(at..at + usize::from(der[at.checked_sub(1)?]))?).ok()
}
