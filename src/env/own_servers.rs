//! Lets a process reach its own servers where they listen. Behind a mapped port, their advertised addresses work only outside.

use std::net::SocketAddr;

use parking_lot::RwLock;

/// Gives the local address for an advertised `host:port` of one server, and `None` for any other.
type Locator = Box<dyn Fn(&str) -> Option<SocketAddr> + Send + Sync>;

#[derive(Default)]
pub(crate) struct OwnServers(RwLock<Vec<Locator>>);

impl OwnServers {
    /// It stays until the process ends.
    #[cfg(feature = "tokio")]
    pub(crate) fn add(&self, locator: Locator) {
        self.0.write().push(locator);
    }

    pub(super) fn locate(&self, advertised: &str) -> Option<SocketAddr> {
        self.0.read().iter().find_map(|locate| locate(advertised))
    }
}
