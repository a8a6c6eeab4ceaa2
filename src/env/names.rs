//! Resolves and caches host names, for all outgoing connections and advertised addresses.
//!
//! A DNS lookup can take longer than a connect timeout: 5 s if the first DNS server does not respond. So a lookup
//! outlives the attempt that started it, and all callers share it. Its result is the fallback when the next lookup is
//! slow or fails.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, Shared};
use parking_lot::Mutex;

use super::shared_name::servers_among;
use super::{BoxFuture, Canary, Clock, Env, Net, spawn};

/// How long a look-up may take. glibc tries up to three servers twice, for 5 s each.
const LOOK_UP_LIMIT: Duration = Duration::from_secs(30);
/// How long a result is used without a new lookup, counted from the start of its lookup.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// How long a lookup may run before callers fall back to the previous result.
const USE_STALE_AFTER: Duration = Duration::from_millis(200);
/// The most host names in the cache.
const NAMES_MAX: usize = 1024;

/// At least one address, or the kind of the error and its text.
type Outcome = Result<Vec<IpAddr>, (ErrorKind, String)>;

/// The DNS cache of one process.
#[derive(Default)]
pub(super) struct Names(Mutex<BTreeMap<String, Name>>);

#[derive(Clone)]
struct Name {
    look_up: Shared<BoxFuture<'static, Outcome>>,
    began: Duration,
    /// The result of the last successful lookup before this one.
    kept: Option<Vec<IpAddr>>,
    /// An earlier lookup has found several servers.
    was_shared: bool,
}

impl Name {
    fn last_found(&self) -> Option<&Vec<IpAddr>> {
        self.look_up.peek().and_then(|outcome| outcome.as_ref().ok()).or(self.kept.as_ref())
    }

    /// It stays so, or the last running server would change its spelling and lose its connections.
    fn is_shared(&self) -> bool {
        self.was_shared || self.last_found().is_some_and(|found| servers_among(found).len() > 1)
    }
}

impl Names {
    /// Returns the running or fresh lookup of `host`, or starts one with `begin`. The flag is true if it started one.
    fn ask(&self, host: &str, now: Duration, begin: impl FnOnce() -> BoxFuture<'static, Outcome>) -> (Name, bool) {
        let mut names = self.0.lock();
        let kept = match names.get(host).map(|name| (name, name.look_up.peek())) {
            Some((name, Some(Ok(answer)))) if now >= name.began + FRESH_FOR => Some(answer.clone()),
            Some((name, Some(Err(_)))) => name.kept.clone(),
            Some((name, _)) => return (name.clone(), false),
            None => None,
        };
        let was_shared = names.get(host).is_some_and(Name::is_shared);
        let name = Name { look_up: begin().shared(), began: now, kept, was_shared };
        names.insert(host.to_owned(), name.clone());
        if names.len() > NAMES_MAX {
            let oldest = names.iter().min_by_key(|(_, name)| name.began).map(|(host, _)| host.clone());
            names.remove(&oldest.unwrap_or_default());
        }
        (name, true)
    }
}

impl Env {
    /// Resolves a host name to at least one address. If the lookup is slow or fails, returns the last successful
    /// result. If the caller is cancelled, the lookup continues for later callers.
    pub(crate) async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        let begin = || look_up(Arc::clone(&self.net), Arc::clone(&self.clock), host.to_owned()).boxed();
        let now = self.clock.monotonic();
        if self.canary(Canary::LookUpEndsWithAttempt) {
            return begin().await.map_err(failed);
        }
        let (Name { look_up, began, kept, .. }, is_new) = self.names.ask(host, now, begin);
        let outcome = match look_up.clone().now_or_never() {
            Some(outcome) => outcome,
            None => {
                if is_new {
                    spawn(look_up.clone().map(drop));
                }
                match &kept {
                    None => look_up.await,
                    Some(kept) => {
                        let left = (began + USE_STALE_AFTER).saturating_sub(now);
                        self.clock.timeout(left, look_up).await.unwrap_or_else(|| Ok(kept.clone()))
                    }
                }
            }
        };
        outcome.or_else(|failure| kept.ok_or_else(|| failed(failure)))
    }

    /// The last known addresses of a name that stands for several servers. Starts a lookup if the last one is old.
    pub(super) fn addresses_if_shared(&self, host: &str) -> Option<Vec<IpAddr>> {
        let begin = || look_up(Arc::clone(&self.net), Arc::clone(&self.clock), host.to_owned()).boxed();
        let (name, is_new) = self.names.ask(host, self.clock.monotonic(), begin);
        if is_new && name.look_up.clone().now_or_never().is_none() {
            spawn(name.look_up.clone().map(drop));
        }
        name.last_found().filter(|_| name.is_shared()).cloned()
    }
}

async fn look_up(net: Arc<dyn Net>, clock: Arc<dyn Clock>, host: String) -> Outcome {
    let found = clock.timeout(LOOK_UP_LIMIT, net.resolve(&host)).await;
    let found = found.unwrap_or_else(|| Err(ErrorKind::TimedOut.into()));
    match found {
        Ok(addresses) if addresses.is_empty() => Err((ErrorKind::NotFound, "it has no address".to_owned())),
        Ok(addresses) => Ok(addresses),
        Err(error) => Err((error.kind(), error.to_string())),
    }
}

fn failed((kind, reason): (ErrorKind, String)) -> io::Error {
    io::Error::new(kind, format!("the look-up of the name failed: {reason}"))
}

/// The parts of `host:port`, if the host is a name and no IP address.
pub(crate) fn name_and_port(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let is_name = !host.is_empty() && !host.contains([':', '/']) && host.parse::<IpAddr>().is_err();
    is_name.then_some((host, port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use futures::future::{pending, ready};

    use super::*;

    /// Looks `host` up at second `at`. Returns whether a new lookup started, and the fallback result.
    fn ask(names: &Names, host: &str, at: u64, outcome: Option<Outcome>) -> (bool, Option<Vec<IpAddr>>) {
        let begin = || outcome.map_or_else(|| pending().boxed(), |outcome| ready(outcome).boxed());
        let (name, is_new) = names.ask(host, Duration::from_secs(at), begin);
        name.look_up.now_or_never();
        (is_new, name.kept)
    }

    #[test]
    fn look_ups_are_shared_and_the_last_answer_outlasts_failures() {
        let names = Names::default();
        let answer = vec![IpAddr::from([10, 0, 0, 1])];
        let failure = Err((ErrorKind::NotFound, String::new()));
        assert_eq!(ask(&names, "a", 0, Some(Ok(answer.clone()))), (true, None));
        assert_eq!(ask(&names, "a", 0, None), (false, None), "the answer is fresh");
        assert_eq!(ask(&names, "a", 1, Some(failure)), (true, Some(answer.clone())));
        assert_eq!(ask(&names, "a", 1, None), (true, Some(answer.clone())), "a failure is not kept");
        assert_eq!(ask(&names, "a", 9, None), (false, Some(answer)), "one look-up at a time");
    }

    #[test]
    fn the_name_that_was_looked_up_longest_ago_makes_room() {
        let names = Names::default();
        for n in 0..=NAMES_MAX as u64 {
            ask(&names, &format!("host-{n}"), n, None);
        }
        let kept = names.0.lock();
        assert_eq!((kept.len(), kept.contains_key("host-0")), (NAMES_MAX, false));
    }

    #[test]
    fn ip_addresses_and_nonsense_are_no_names() {
        assert_eq!(name_and_port("a.test:9876"), Some(("a.test", 9876)));
        for address in ["10.0.0.1:1", "[::1]:1", "[fe80::1%eth0]:1", "::1:1", "a", "a:", "a:99999", ":1"] {
            assert_eq!(name_and_port(address), None, "{address}");
        }
    }
}
