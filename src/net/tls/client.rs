//! The client's side of a TLS handshake.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore, SignatureScheme};

use super::pem::{self, Certificates};
use super::stream::TlsStream;
use super::{CertificateRefused, Expiry, KeyFiles, SERVER_OF_VERSION_1, Time, provider};
use crate::env::{Clock, Env, Published, Stream};
use crate::net::reload::{Files, follow_files};
use crate::proto::error_texts::is_about_certificate_version;

/// Where Debian, Red Hat, SUSE, Alpine and macOS keep their CAs.
const SYSTEM_CAS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

const NO_CA: &str =
    "this machine has no CA certificates; install the package ca-certificates, or name the file of the server's CA";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClientOptions {
    /// Accept any certificate.
    pub insecure: bool,
    /// The file of the trusted CAs, or of the servers' own certificates. With `None`, the system's CAs are trusted.
    pub trusted: Option<PathBuf>,
    /// A server's own certificate, which other servers of its cluster may share.
    pub own: Option<PathBuf>,
    /// The client certificate and key, for a server that requests one.
    pub identity: Option<KeyFiles>,
}

/// Starts TLS on connections to servers.
pub(crate) struct Connector {
    config: Arc<ClientConfig>,
    trusts_nobody: bool,
}

impl Connector {
    /// Loads the certificate and key files, and again when they change. The error says which file is wrong.
    pub(crate) fn follow(env: &Env, options: ClientOptions) -> Result<Published<Arc<Connector>>, String> {
        Connector::follow_with(env, options, Expiry::new(&env.clock))
    }

    /// Like [`Connector::follow`], for a server, which reports in `expiry` when its certificates expire.
    pub(crate) fn follow_with(
        env: &Env,
        options: ClientOptions,
        expiry: Arc<Expiry>,
    ) -> Result<Published<Arc<Connector>>, String> {
        let clock = Arc::clone(&env.clock);
        let load = move |files: &mut Files<'_>| {
            let connector = Connector::load(files, &options, &clock)?;
            if let Some(own) = &options.identity {
                expiry.adopt("client", files, &own.certificate)?;
            }
            Ok(connector)
        };
        follow_files(env, "the certificates for connections to servers", Arc::default(), load)
    }

    /// Loads the files once.
    pub(crate) fn load(
        files: &mut Files<'_>,
        options: &ClientOptions,
        clock: &Arc<dyn Clock>,
    ) -> Result<Connector, String> {
        let verifier = Verifier::load(files, options)?;
        let trusts_nobody = !verifier.insecure && verifier.trusted.is_empty();
        let builder = ClientConfig::builder_with_details(Arc::new(provider()), Arc::new(Time(Arc::clone(clock))))
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match &options.identity {
            Some(paths) => builder.with_client_cert_resolver(pem::identity(files, paths)?),
            None => builder.with_no_client_auth(),
        };
        config.resumption = Resumption::disabled();
        Ok(Connector { config: Arc::new(config), trusts_nobody })
    }

    /// Whether no file names a CA, and the system has none either.
    #[cfg(feature = "tokio")]
    pub(crate) fn trusts_nobody(&self) -> bool {
        self.trusts_nobody
    }

    /// Runs the handshake with the server at `host:port`.
    pub(crate) async fn connect(&self, stream: Box<dyn Stream>, address: &str) -> io::Result<Box<dyn Stream>> {
        if self.trusts_nobody {
            return Err(io::Error::other(CertificateRefused(NO_CA.to_owned())));
        }
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let connection =
            ClientConnection::new(Arc::clone(&self.config), server_name(host)?).map_err(io::Error::other)?;
        Ok(Box::new(TlsStream::handshake(stream, connection.into()).await.map_err(with_remedy)?))
    }
}

impl ClientOptions {
    /// Whether a client with these options would refuse a server at `host` because the certificate in this file lacks that name.
    #[cfg(feature = "tokio")]
    pub(crate) fn misses_name(&self, env: &Env, certificate: &Path, host: &str) -> Result<bool, String> {
        let files = &mut Files::on(&*env.disk);
        let verifier = Verifier::load(files, self)?;
        let chain = files.read(certificate, pem::certificates)?;
        let Ok(name) = server_name(host) else { return Ok(true) };
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_millis(env.clock.now().0.max(0) as u64));
        Ok(verifier.verify_server_cert(&chain[0], &chain[1..], &name, &[], now).is_err_and(|it| is_about_name(&it)))
    }
}

fn server_name(host: &str) -> io::Result<ServerName<'static>> {
    ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)
}

fn is_about_name(error: &rustls::Error) -> bool {
    use rustls::CertificateError::{NotValidForName, NotValidForNameContext};
    matches!(error, rustls::Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }))
}

fn with_remedy(error: io::Error) -> io::Error {
    if is_about_certificate_version(&error) {
        return io::Error::new(error.kind(), CertificateRefused(SERVER_OF_VERSION_1.to_owned()));
    }
    if !error.get_ref().and_then(|cause| cause.downcast_ref()).is_some_and(is_about_name) {
        return error;
    }
    let remedy =
        "use a name that the certificate has, or issue one for this name; a broker advertises the name in brokerIP1";
    io::Error::new(error.kind(), CertificateRefused(format!("{error}; {remedy}")))
}

/// Accepts a certificate that a trusted CA issued for the server's name, or one that is itself trusted, whatever its names.
#[derive(Debug)]
struct Verifier {
    insecure: bool,
    trusted: Certificates,
    roots: Arc<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn load(files: &mut Files<'_>, options: &ClientOptions) -> Result<Verifier, String> {
        let mut trusted = Vec::new();
        if !options.insecure {
            let system = || SYSTEM_CAS.iter().map(Path::new).find(|path| files.exists(path));
            if let Some(path) = options.trusted.as_deref().or_else(system) {
                trusted = files.read(path, pem::certificates)?;
            }
        }
        let roots = pem::roots(&trusted);
        if let Some(path) = &options.own {
            trusted.push(files.read(path, pem::certificates)?.swap_remove(0));
        }
        let algorithms = provider().signature_verification_algorithms;
        Ok(Verifier { insecure: options.insecure, trusted, roots, algorithms })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if !self.insecure && !self.trusted.iter().any(|trusted| trusted == own) {
            let own = ParsedCertificate::try_from(own)?;
            verify_server_cert_signed_by_trust_anchor(&own, &self.roots, chain, now, self.algorithms.all)?;
            verify_server_name(&own, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        if self.insecure {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            verify_tls12_signature(message, own, signature, &self.algorithms)
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        if self.insecure {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            verify_tls13_signature(message, own, signature, &self.algorithms)
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
