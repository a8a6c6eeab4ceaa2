//! A cluster's own certificate authority.

use rcgen::{BasicConstraints, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use rustls::pki_types::ServerName;

use super::self_signed::parameters;
use crate::env::Millis;

/// Issues ECDSA P-256 certificates. All texts are PEM.
pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    now: Millis,
}

impl Authority {
    /// A new one. Its name has the time in it, so that a trust store can hold those of several clusters.
    pub(crate) fn new(now: Millis) -> Result<Authority, rcgen::Error> {
        let mut parameters = parameters(&format!("metaq CA {}", now.0), Vec::new(), now)?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Ok(Authority { issuer: CertifiedIssuer::self_signed(parameters, KeyPair::generate()?)?, now })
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
