//! One DNS name that stands for all NameServers, as that of a headless Service does.
//!
//! NameServers share nothing, so brokers and commands have to reach each of them. In a list of several entries, each entry is
//! one server, however many addresses its name has.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::FutureExt;

use super::{Canary, Env, name_and_port};

/// How long a name's first look-up is waited for. Until it ends, the name counts as one server.
const FIRST_LOOK_UP_LIMIT: Duration = Duration::from_secs(6);
/// The most servers behind one name.
const SERVERS_MAX: usize = 32;

/// One of the servers behind a name, written `name/ip:port`. Its certificate has to have the name.
pub(crate) struct Pinned<'a> {
    name: &'a str,
    pub at: SocketAddr,
}

impl Pinned<'_> {
    pub(crate) fn parse(address: &str) -> Option<Pinned<'_>> {
        let (name, at) = address.split_once('/')?;
        Some(Pinned { name, at: at.parse().ok()? })
    }

    /// `name:port`
    pub(crate) fn shared_address(&self) -> String {
        format!("{}:{}", self.name, self.at.port())
    }
}

impl Env {
    /// The servers that a list of `host:port` stands for, by the last look-up. It starts the next one, and does not wait.
    pub(crate) fn servers_of<'a>(&self, list: impl IntoIterator<Item = &'a str>) -> Vec<String> {
        let list = Vec::from_iter(list);
        let behind_name =
            only_name(&list).filter(|_| !self.canary(Canary::SharedNameIsOneServer)).and_then(|(name, port)| {
                let pinned = |ip| format!("{name}/{}", SocketAddr::new(ip, port));
                Some(servers_among(&self.addresses_if_shared(name)?).into_iter().map(pinned).collect())
            });
        behind_name.unwrap_or_else(|| list.into_iter().map(str::to_owned).collect())
    }

    /// Waits for the look-up that [`Env::servers_of`] needs.
    pub(crate) async fn look_up_servers(&self, list: Vec<&str>) {
        if let Some((name, _)) = only_name(&list) {
            self.clock.timeout(FIRST_LOOK_UP_LIMIT, self.resolve(name).boxed()).await;
        }
    }
}

/// The name and port of a list that has nothing else.
pub(crate) fn only_name<'a>(list: &[&'a str]) -> Option<(&'a str, u16)> {
    match list {
        [only] => name_and_port(only),
        _ => None,
    }
}

/// One address for each server. A server often has one of each family, so IPv6 counts only if there is no IPv4.
pub(super) fn servers_among(addresses: &[IpAddr]) -> Vec<IpAddr> {
    let has_ipv4 = addresses.iter().any(IpAddr::is_ipv4);
    let distinct = BTreeSet::from_iter(addresses.iter().copied().filter(|ip| ip.is_ipv4() == has_ipv4));
    distinct.into_iter().take(SERVERS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_counts_once() {
        let count = |ips: &str| servers_among(&Vec::from_iter(ips.split(' ').map(|ip| ip.parse().unwrap()))).len();
        let names = ["::1 127.0.0.1 127.0.0.1", "10.0.0.2 fd00::1 10.0.0.1", "fd00::1 fd00::2"];
        assert_eq!(names.map(count), [1, 2, 2]);
    }

    #[test]
    fn a_pinned_address_is_not_looked_up() {
        for address in ["ns/10.0.0.1:9876", "ns/[fd00::1]:9876"] {
            assert_eq!(Pinned::parse(address).unwrap().shared_address(), "ns:9876");
            assert_eq!(name_and_port(address), None);
        }
    }
}
