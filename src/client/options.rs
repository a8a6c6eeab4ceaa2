//! A client's credentials and TLS options.

use std::path::PathBuf;
use std::sync::Arc;

use super::silence::Silence;
use crate::env::{Credentials, Env, OnBehalf};
use crate::net::tls::{self, KeyFiles};

/// Credentials and TLS for [`Client::with_options`](super::Client::with_options). The default has neither.
///
/// ```
/// use metaq::client::{Client, ClientOptions, Credentials, Message, TlsOptions};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let settings = "tls.server.mode=enforcing\nauthenticationEnabled=true\ndiskSpaceEnoughBytes=1\n\
/// #     initAuthenticationUser={\"username\":\"shop\",\"password\":\"an example\"}";
/// # let cluster = metaq::Embedded::start(data.path(), settings).await?;
/// # let (nameservers, secret, ca) = (cluster.nameserver(), "an example", data.path().join("tls/cert.pem"));
/// let options = ClientOptions::new().credentials(Credentials::new("shop", secret)).tls(TlsOptions::new().ca_file(ca));
/// let client = Client::with_options(nameservers, options)?;
/// client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, Default)]
pub struct ClientOptions {
    pub(crate) credentials: Option<Credentials>,
    pub(crate) tls: Option<tls::ClientOptions>,
    /// The caller of the HTTP port on whose behalf this client sends its requests.
    pub(crate) on_behalf: Option<OnBehalf>,
    /// The record of unresponsive NameServers, if several clients of one command share it.
    pub(crate) silence: Option<Arc<Silence>>,
    /// Replaces the ambient `Env`.
    pub(crate) env: Option<Env>,
}

impl ClientOptions {
    /// Returns options without TLS or credentials.
    pub fn new() -> ClientOptions {
        ClientOptions::default()
    }

    /// Signs every request.
    pub fn credentials(self, credentials: Credentials) -> ClientOptions {
        ClientOptions { credentials: Some(credentials), ..self }
    }

    /// Uses TLS to NameServers and brokers.
    pub fn tls(self, tls: TlsOptions) -> ClientOptions {
        ClientOptions { tls: Some(tls.0), ..self }
    }

    /// Runs the client on a simulated machine, or on one with injected faults.
    #[cfg(feature = "internals")]
    #[doc(hidden)]
    pub fn env(self, env: &Env) -> ClientOptions {
        ClientOptions { env: Some(env.clone()), ..self }
    }
}

/// The certificates that a client trusts, and its own certificate. The files are PEM, and are reloaded when they
/// change.
#[derive(Clone, Debug, Default)]
pub struct TlsOptions(tls::ClientOptions);

impl TlsOptions {
    /// Verifies servers against the system's CAs.
    pub fn new() -> TlsOptions {
        TlsOptions::default()
    }

    /// Trusts the CAs in this file instead. A server whose own certificate is in the file is trusted under any name.
    pub fn ca_file(self, path: impl Into<PathBuf>) -> TlsOptions {
        TlsOptions(tls::ClientOptions { trusted: Some(path.into()), ..self.0 })
    }

    /// Presents this certificate to servers that ask for one.
    pub fn client_certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> TlsOptions {
        let identity = Some(KeyFiles { certificate: certificate.into(), key: key.into() });
        TlsOptions(tls::ClientOptions { identity, ..self.0 })
    }

    /// Accepts any certificate, as Apache's clients do by default. Anybody on the path can then read the traffic.
    pub fn insecure(self) -> TlsOptions {
        TlsOptions(tls::ClientOptions { insecure: true, ..self.0 })
    }

    /// Starts TLS on a connection to `host:port`, for the simulator's own clients.
    #[cfg(feature = "sim")]
    #[doc(hidden)]
    pub async fn secure(
        self,
        env: &Env,
        stream: Box<dyn crate::env::Stream>,
        address: &str,
    ) -> std::io::Result<Box<dyn crate::env::Stream>> {
        tls::Connector::follow(env, self.0).map_err(std::io::Error::other)?.get().connect(stream, address).await
    }
}
