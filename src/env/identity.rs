//! The credentials and TLS with which a process connects to other servers.

use std::net::SocketAddr;
use std::sync::Arc;
use std::{fmt, io};

use hmac::{Hmac, KeyInit};
use sha1::Sha1;

use super::{BoxFuture, Env, Stream};

/// A user name and its secret. RocketMQ calls them `AccessKey` and `SecretKey`. `Debug` does not show the secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credentials {
    pub(crate) user: String,
    pub(crate) secret: Secret,
}

impl Credentials {
    /// The credentials of `user`.
    pub fn new(user: impl Into<String>, secret: impl Into<String>) -> Credentials {
        Credentials { user: user.into(), secret: Secret::new(secret) }
    }

    /// The user name.
    pub fn user(&self) -> &str {
        &self.user
    }
}

/// A secret key, with its HMAC state computed once for all signatures.
#[derive(Clone)]
pub(crate) struct Secret {
    text: String,
    mac: Hmac<Sha1>,
}

impl Secret {
    pub(crate) fn new(text: impl Into<String>) -> Secret {
        let text = text.into();
        Secret { mac: Hmac::new_from_slice(text.as_bytes()).expect("HMAC takes a key of any length"), text }
    }

    /// The secret as plain text. Use it only for files that their owner alone can read, and for the request that sets
    /// it.
    pub(crate) fn reveal(&self) -> &str {
        &self.text
    }

    /// A new HMAC-SHA1 with this key, to sign one request.
    pub(crate) fn mac(&self) -> Hmac<Sha1> {
        self.mac.clone()
    }

    /// Derives a key for another `purpose`. It uses SHA-256 instead of SHA-1, so that no request signature reveals it.
    pub(crate) fn derive(&self, purpose: &str) -> ring::hmac::Key {
        use ring::hmac::{HMAC_SHA256, Key, sign};
        Key::new(HMAC_SHA256, sign(&Key::new(HMAC_SHA256, self.text.as_bytes()), purpose.as_bytes()).as_ref())
    }
}

/// Not in constant time: it compares stored secrets with each other, never with a peer's guess.
impl PartialEq for Secret {
    fn eq(&self, other: &Secret) -> bool {
        self.text == other.text
    }
}

impl Eq for Secret {}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}

/// The client on whose behalf a server sends requests.
#[derive(Clone, Debug)]
pub(crate) struct OnBehalf {
    pub address: SocketAddr,
    /// The server's inner credentials, which the cluster's servers use among themselves. They vouch for `address`.
    pub inner: Option<Arc<Credentials>>,
}

impl Env {
    /// Identifies the client at `address` in the requests that this server sends on its behalf.
    pub(crate) fn on_behalf_of(&self, address: SocketAddr) -> OnBehalf {
        OnBehalf { address, inner: self.identity.as_ref().and_then(|identity| identity.credentials()) }
    }
}

/// How a process secures the connections that it opens.
pub(crate) trait Identity: Send + Sync + 'static {
    /// Starts TLS on a new connection to `host:port`, if that is configured.
    fn secure<'a>(&'a self, stream: Box<dyn Stream>, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>>;

    fn uses_tls(&self) -> bool;

    /// The current credentials for signing requests.
    fn credentials(&self) -> Option<Arc<Credentials>>;

    /// The client on whose behalf all requests are sent, if any.
    fn on_behalf(&self) -> Option<&OnBehalf>;
}
