//! TLS and credentials for the connections that a process opens.

use std::io;
use std::sync::Arc;

use super::tls::{Connector, HandshakeFailed};
use crate::env::{BoxFuture, Credentials, Env, Identity, OnBehalf, Published, Stream};

/// Secures outgoing connections. Each new connection uses the current certificates, and each request the current
/// credentials.
pub(crate) struct Dialer {
    pub tls: Option<Published<Arc<Connector>>>,
    /// The known credentials. The first of them signs requests.
    pub credentials: Published<Arc<Vec<Arc<Credentials>>>>,
    pub on_behalf: Option<OnBehalf>,
}

impl Dialer {
    /// `env` with this dialer for its connections.
    pub(crate) fn attach(self, env: &Env) -> Env {
        let mut env = env.clone();
        env.identity = Some(Arc::new(self));
        env
    }
}

impl Identity for Dialer {
    fn secure<'a>(&'a self, stream: Box<dyn Stream>, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let Some(tls) = &self.tls else { return Ok(stream) };
            let failed = |error: io::Error| io::Error::other(HandshakeFailed(error));
            tls.get().connect(stream, address).await.map_err(failed)
        })
    }

    fn uses_tls(&self) -> bool {
        self.tls.is_some()
    }

    fn credentials(&self) -> Option<Arc<Credentials>> {
        self.credentials.get().first().cloned()
    }

    fn on_behalf(&self) -> Option<&OnBehalf> {
        self.on_behalf.as_ref()
    }
}
