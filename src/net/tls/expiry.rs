//! When the certificates that a process presents expire, and which hosts they name.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use time::{Duration, OffsetDateTime};
use yasna::{ASN1Result, BERReader, Tag};

use super::pem;
use crate::env::Clock;
use crate::net::reload::Files;

/// How long before expiry the warnings begin. Automatic renewals usually come 30 days ahead.
const WARN_AHEAD: Duration = Duration::days(21);
const REMIND_EVERY: Duration = Duration::days(1);

/// The certificates in use, by the side that presents them: `server` or `client`.
pub(crate) struct Expiry {
    clock: Arc<dyn Clock>,
    in_use: Mutex<BTreeMap<&'static str, InUse>>,
}

struct InUse {
    certificate: CertificateDer<'static>,
    own: Validity,
    /// The period in which all certificates of the file are valid.
    chain: Validity,
    /// The last warning in the log, and its time.
    logged: Option<(String, OffsetDateTime)>,
}

#[derive(Clone, Copy)]
struct Validity {
    from: OffsetDateTime,
    until: OffsetDateTime,
}

impl Expiry {
    pub(super) fn new(clock: &Arc<dyn Clock>) -> Arc<Expiry> {
        Arc::new(Expiry { clock: Arc::clone(clock), in_use: Mutex::default() })
    }

    /// Records a certificate as in use, as the last step of loading it. Fails if an invalid one would replace a valid
    /// one.
    pub(super) fn adopt(&self, side: &'static str, files: &mut Files<'_>, path: &Path) -> Result<(), String> {
        let chain = files.read(path, pem::certificates)?;
        let now = self.now();
        // A certificate with unreadable dates is accepted here; the peers decide whether it is valid.
        let Ok(own) = Validity::of(&chain[0]) else {
            self.in_use().remove(side);
            return Ok(());
        };
        let has_valid = self.in_use().get(side).is_some_and(|old| old.own.fault(now).is_none());
        if has_valid && let Some(fault) = own.fault(now) {
            return Err(format!("{}: the certificate {fault}", path.display()));
        }
        let both = |a: Validity, b: Validity| Validity { from: a.from.max(b.from), until: a.until.min(b.until) };
        let certificate = chain[0].clone();
        let chain = chain[1..].iter().flat_map(|der| Validity::of(der)).fold(own, both);
        self.in_use().insert(side, InUse { certificate, own, chain, logged: None });
        self.remind();
        Ok(())
    }

    /// Logs the warnings that are new, and the others once a day.
    pub(super) fn remind(&self) {
        let now = self.now();
        for (side, certificate) in self.in_use().iter_mut() {
            let Some(warning) = certificate.warning(side, now) else { continue };
            if certificate.logged.as_ref().is_none_or(|(last, at)| *last != warning || now - *at >= REMIND_EVERY) {
                tracing::warn!("{warning}");
                certificate.logged = Some((warning, now));
            }
        }
    }

    /// Warnings about certificates that are invalid or expire soon.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.in_use().iter().filter_map(|(side, certificate)| certificate.warning(side, self.now())).collect()
    }

    /// Whether the server's certificate, or one in its chain, has expired or is not valid yet.
    pub(crate) fn is_invalid(&self) -> bool {
        self.in_use().get("server").is_some_and(|it| it.chain.fault(self.now()).is_some())
    }

    /// Whether clients that verify the server's certificate refuse it for this host.
    pub(crate) fn lacks_name(&self, host: &str) -> bool {
        let in_use = self.in_use();
        let certificate = in_use.get("server").and_then(|it| ParsedCertificate::try_from(&it.certificate).ok());
        let name = ServerName::try_from(host).ok();
        certificate.zip(name).is_some_and(|(certificate, name)| verify_server_name(&certificate, &name).is_err())
    }

    /// When each side's chain expires, in seconds since 1970.
    pub(crate) fn ends(&self) -> Vec<(&'static str, i64)> {
        self.in_use().iter().map(|(side, certificate)| (*side, certificate.chain.until.unix_timestamp())).collect()
    }

    fn now(&self) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH.saturating_add(Duration::milliseconds(self.clock.now().0))
    }

    fn in_use(&self) -> MutexGuard<'_, BTreeMap<&'static str, InUse>> {
        self.in_use.lock()
    }
}

impl InUse {
    fn warning(&self, side: &str, now: OffsetDateTime) -> Option<String> {
        let until = self.chain.until;
        let soon = || (until - now < WARN_AHEAD).then(|| format!("expires on {}", shown(until)));
        let which = if until == self.own.until { "the certificate" } else { "a CA's certificate" };
        Some(format!("{which} in tls.{side}.certPath {}", self.chain.fault(now).or_else(soon)?))
    }
}

impl Validity {
    /// Reads the validity period of an X.509 certificate of any version (RFC 5280, section 4.1).
    fn of(certificate: &[u8]) -> ASN1Result<Validity> {
        let elements = |der: &[u8]| yasna::parse_der(der, |reader| reader.collect_sequence_of(|it| it.read_der()));
        let signed = elements(certificate)?.into_iter().next().unwrap_or_default();
        yasna::parse_der(&signed, |reader| {
            reader.read_sequence(|fields| {
                fields.read_optional(|version| version.read_tagged(Tag::context(0), |it| it.read_der()))?;
                // Skip the serial number, the algorithm and the issuer.
                for _ in 0..3 {
                    fields.next().read_der()?;
                }
                let validity = fields
                    .next()
                    .read_sequence(|it| Ok(Validity { from: date(it.next())?, until: date(it.next())? }))?;
                while fields.read_optional(|it| it.read_der())?.is_some() {}
                Ok(validity)
            })
        })
    }

    fn fault(&self, now: OffsetDateTime) -> Option<String> {
        if now > self.until {
            Some(format!("expired on {}", shown(self.until)))
        } else {
            (now < self.from).then(|| format!("is not valid before {}", shown(self.from)))
        }
    }
}

fn date(reader: BERReader<'_, '_>) -> ASN1Result<OffsetDateTime> {
    if reader.lookahead_tag()? == yasna::tags::TAG_UTCTIME {
        reader.read_utctime().map(|time| *time.datetime())
    } else {
        reader.read_generalized_time().map(|time| *time.datetime())
    }
}

fn shown(time: OffsetDateTime) -> String {
    format!("{} {:02}:{:02} UTC", time.date(), time.hour(), time.minute())
}
