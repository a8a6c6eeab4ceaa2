//! The server's side of a TLS handshake.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{ServerConfig, ServerConnection, SupportedCipherSuite, SupportedProtocolVersion, version};

use super::pem::{self, Certificates};
use super::self_signed::Ensure;
use super::stream::TlsStream;
use super::{Expiry, KeyFiles, Time, provider};
use crate::env::{Clock, Env, Published, Stream};
use crate::net::reload::{Files, follow_files};

/// `tls.server.need.client.auth`, with the file of the CAs.
#[derive(Clone, Debug)]
pub(crate) enum ClientAuth {
    None,
    Optional(PathBuf),
    Required(PathBuf),
}

#[derive(Clone, Debug)]
pub(crate) struct ServerOptions {
    pub identity: KeyFiles,
    pub client_auth: ClientAuth,
    /// The CAs whose certificates may replicate.
    pub members: Option<PathBuf>,
    /// `tls.protocols` and `tls.ciphers`.
    pub protocols: String,
    pub ciphers: String,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Port {
    Clients,
    /// Clients of gRPC.
    Http2,
    Replication,
}

/// A server's certificates, loaded at their first use and again when they change.
pub(crate) struct ServerTls {
    env: Env,
    options: ServerOptions,
    /// Creates a self-signed certificate on first use, so a server without TLS clients never creates one.
    create: Option<Ensure>,
    loaded: futures::lock::Mutex<Option<Published<Arc<Acceptor>>>>,
    pub expiry: Arc<Expiry>,
}

impl ServerTls {
    pub(crate) fn new(env: &Env, options: ServerOptions, create: Option<Ensure>) -> ServerTls {
        ServerTls {
            env: env.clone(),
            options,
            create,
            loaded: futures::lock::Mutex::default(),
            expiry: Expiry::new(&env.clock),
        }
    }

    /// The current acceptor, loaded on first use. The error says which file or setting is wrong.
    pub(crate) async fn acceptor(&self) -> Result<Arc<Acceptor>, String> {
        let mut loaded = self.loaded.lock().await;
        if let Some(acceptor) = &*loaded {
            self.expiry.remind();
            return Ok(acceptor.get());
        }
        if let Some(create) = &self.create {
            create().await?;
        }
        let options = self.options.clone();
        let clock = Arc::clone(&self.env.clock);
        let expiry = Arc::clone(&self.expiry);
        let load = move |files: &mut Files<'_>| {
            let acceptor = Acceptor::load(files, &options, &clock)?;
            expiry.adopt("server", files, &options.identity.certificate).map(|()| acceptor)
        };
        Ok(loaded.insert(follow_files(&self.env, "the server's certificates", Arc::default(), load)?).get())
    }
}

/// The TLS configurations of a server's ports, for one version of its certificates.
pub(crate) struct Acceptor {
    clients: Arc<ServerConfig>,
    /// Like `clients`, with ALPN for HTTP/2.
    http2: Arc<ServerConfig>,
    /// Like `clients`, but it also requests the certificates of members.
    replication: Arc<ServerConfig>,
    members: Option<Arc<dyn ClientCertVerifier>>,
}

impl Acceptor {
    fn load(files: &mut Files<'_>, options: &ServerOptions, clock: &Arc<dyn Clock>) -> Result<Acceptor, String> {
        let identity = pem::identity(files, &options.identity)?;
        let mut read = |path: Option<&Path>| path.map_or(Ok(Vec::new()), |path| files.read(path, pem::certificates));
        let clients = match &options.client_auth {
            ClientAuth::None => Vec::new(),
            ClientAuth::Optional(path) | ClientAuth::Required(path) => read(Some(path))?,
        };
        let members = read(options.members.as_deref())?;
        let provider = Arc::new(offered_ciphers(&options.ciphers)?);
        let versions = offered_versions(&options.protocols)?;
        let is_required = matches!(options.client_auth, ClientAuth::Required(_));
        let config = |trusted: &Certificates| {
            let verifier = verifier(trusted, is_required)?.unwrap_or_else(WebPkiClientVerifier::no_client_auth);
            let mut config =
                ServerConfig::builder_with_details(Arc::clone(&provider), Arc::new(Time(Arc::clone(clock))))
                    .with_protocol_versions(&versions)
                    .map_err(|_| "no cipher suite of tls.ciphers belongs to a version of tls.protocols")?
                    .with_client_cert_verifier(verifier)
                    .with_cert_resolver(Arc::clone(&identity) as _);
            // Connections are long-lived, so resumption would save little.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
            Ok::<_, String>(Arc::new(config))
        };
        let both = [&clients[..], &members].concat();
        let clients = config(&clients)?;
        let mut http2 = ServerConfig::clone(&clients);
        http2.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Acceptor {
            clients,
            http2: Arc::new(http2),
            replication: config(&both)?,
            members: verifier(&members, true)?,
        })
    }

    /// Runs the handshake, and says whether the peer has a member's certificate.
    pub(crate) async fn accept(&self, stream: Box<dyn Stream>, port: Port) -> io::Result<(Box<dyn Stream>, bool)> {
        let (config, members) = match port {
            Port::Clients => (&self.clients, None),
            Port::Http2 => (&self.http2, None),
            Port::Replication => (&self.replication, self.members.as_ref()),
        };
        let connection = ServerConnection::new(Arc::clone(config)).map_err(io::Error::other)?;
        let stream = TlsStream::handshake(stream, connection.into()).await?;
        let is_member = match (members, stream.peer_certificates(), config.time_provider.current_time()) {
            (Some(members), [own, chain @ ..], Some(now)) => members.verify_client_cert(own, chain, now).is_ok(),
            _ => false,
        };
        Ok((Box::new(stream), is_member))
    }
}

fn verifier(trusted: &Certificates, is_required: bool) -> Result<Option<Arc<dyn ClientCertVerifier>>, String> {
    if trusted.is_empty() {
        return Ok(None);
    }
    let builder = WebPkiClientVerifier::builder_with_provider(pem::roots(trusted), Arc::new(provider()));
    let builder = if is_required { builder } else { builder.allow_unauthenticated() };
    builder.build().map(Some).map_err(|error| format!("the CAs of client certificates cannot be used: {error}"))
}

/// The items of `all` whose names are in `list`, the value of the setting `key`. An empty list keeps all.
fn narrowed<T>(all: Vec<T>, key: &str, list: &str, name: impl Fn(&T) -> String) -> Result<Vec<T>, String> {
    let known: Vec<String> = all.iter().map(&name).collect();
    let is_listed = |item: &T| list.trim().is_empty() || list.split(',').any(|listed| listed.trim() == name(item));
    let kept: Vec<T> = all.into_iter().filter(is_listed).collect();
    if kept.is_empty() {
        return Err(format!("{key} names nothing that metaq supports: {}", known.join(", ")));
    }
    Ok(kept)
}

fn offered_versions(list: &str) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
    let name = |version: &&SupportedProtocolVersion| format!("{:?}", version.version).replace('_', ".");
    narrowed(vec![&version::TLS13, &version::TLS12], "tls.protocols", list, name)
}

fn offered_ciphers(list: &str) -> Result<CryptoProvider, String> {
    let name = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replace("TLS13_", "TLS_");
    Ok(CryptoProvider { cipher_suites: narrowed(provider().cipher_suites, "tls.ciphers", list, name)?, ..provider() })
}
