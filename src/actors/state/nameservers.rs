//! A broker's connections for queries to its NameServers.
//!
//! The `Registrar` has connections of its own, because a NameServer removes a broker when that connection closes.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Result, anyhow};
use parking_lot::Mutex;

use crate::config::broker::BrokerConfig;
use crate::env::Env;
use crate::net::{Remote, RemoteLimits};

/// One [`Remote`] for each address in `namesrvAddr`. That setting can change at run time, so each call takes it.
pub(crate) struct NameServers {
    env: Env,
    remotes: Mutex<BTreeMap<String, Arc<Remote>>>,
    /// The position in `namesrvAddr` at which [`NameServers::ask_any`] begins.
    preferred: AtomicUsize,
}

impl NameServers {
    /// The timeout of a connection attempt, and of a request.
    pub(crate) const LIMIT: Duration = Duration::from_secs(1);

    pub(crate) fn new(env: &Env) -> NameServers {
        NameServers { env: env.clone(), remotes: Mutex::default(), preferred: AtomicUsize::new(0) }
    }

    /// The NameServers that `config` names, in its order. Connections to any others are closed.
    pub(crate) fn all(&self, config: &BrokerConfig) -> Vec<Arc<Remote>> {
        let addresses = self.env.servers_of(config.name_servers());
        let mut remotes = self.remotes.lock();
        remotes.retain(|known, _| addresses.contains(known));
        let remote = |address: &str| {
            let new = || Arc::new(Remote::new(&self.env, address, RemoteLimits::connect_within(Self::LIMIT)));
            Arc::clone(remotes.entry(address.to_owned()).or_insert_with(new))
        };
        addresses.iter().map(String::as_str).map(remote).collect()
    }

    /// Tries the NameServers in turn, beginning with the one that succeeded last. If all fail, returns the last error.
    pub(crate) async fn ask_any<T, F>(&self, config: &BrokerConfig, ask: impl Fn(Arc<Remote>) -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let remotes = self.all(config);
        let first = self.preferred.load(Ordering::Relaxed);
        let mut last_error = anyhow!("no NameServer is configured");
        for attempt in 0..remotes.len() {
            let position = (first + attempt) % remotes.len();
            match ask(Arc::clone(&remotes[position])).await {
                Ok(found) => {
                    self.preferred.store(position, Ordering::Relaxed);
                    return Ok(found);
                }
                Err(error) => last_error = error,
            }
        }
        Err(last_error)
    }

    /// Closes each connection once its requests have ended.
    pub(crate) fn disconnect(&self) {
        self.remotes.lock().clear();
    }
}

#[cfg(all(test, feature = "tokio"))]
mod tests {
    use std::future::ready;

    use super::*;
    use crate::env::real;

    fn config(addresses: &str) -> BrokerConfig {
        BrokerConfig { namesrv_addr: addresses.to_owned(), ..BrokerConfig::default() }
    }

    #[test]
    fn a_connection_is_kept_while_the_setting_names_its_address() {
        let nameservers = NameServers::new(&real::env());
        let before = nameservers.all(&config("a:1;b:1"));
        let after = nameservers.all(&config("b:1;c:1"));
        assert!(Arc::ptr_eq(&before[1], &after[0]));
        assert_eq!(Arc::strong_count(&before[0]), 1);
    }

    #[tokio::test]
    async fn queries_stay_with_one_nameserver_until_it_fails() {
        let nameservers = NameServers::new(&real::env());
        let config = config("a:1;b:1");
        for (down, expected) in [("a:1", Some("b:1")), ("", Some("b:1")), ("b:1", Some("a:1")), ("a:1;b:1", None)] {
            let ask = |remote: Arc<Remote>| match down.contains(remote.address()) {
                true => ready(Err(anyhow!("down"))),
                false => ready(Ok(remote.address().to_owned())),
            };
            assert_eq!(nameservers.ask_any(&config, ask).await.ok().as_deref(), expected, "down: {down}");
        }
    }
}
