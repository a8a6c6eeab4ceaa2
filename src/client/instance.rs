//! [`Client`]: the connections, routes and group memberships that its producers and consumers share, like Java's
//! `MQClientInstance`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::connections::Connections;
use super::error::Error;
use super::follow::Followed;
use super::keys::MessageKeys;
use super::members::Members;
use super::nameservers::NameServers;
use super::options::ClientOptions;
use super::recorder::Recorder;
use super::requests::Requests;
use super::rules::route::{Route, RouteTable};
use super::scope::Scope;
use super::silence::Silence;
use super::trace::Tracer;
use crate::env::{Credentials, Env, Published, ambient, internal, spawn};
use crate::net::Dialer;
use crate::net::tls::Connector;
use crate::proto::remoting::{Command, response};

/// The interval of route refreshes and heartbeats.
const UPKEEP_PERIOD: Duration = Duration::from_secs(30);
/// After a failure, a route is fetched again only if it is at least this old.
const ROUTE_AGE_MIN: Duration = Duration::from_millis(500);
/// Replaces `ROUTE_AGE_MIN` for topics with automatic failover, because an election takes less time than that.
const ELECTED_ROUTE_AGE_MIN: Duration = Duration::from_millis(50);

/// A connection to one cluster, and the entry point of the library. Cheap to clone. Producers, consumers and
/// [`Admin`](super::Admin) handles created from it share its connections, routes and heartbeats.
///
/// There is no global state: two clients in one process may talk to two clusters.
///
/// ```
/// use metaq::client::{Client, Message};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let nameservers = cluster.nameserver();
/// // As in `let nameservers = "10.0.0.1:9876;10.0.0.2:9876";`
/// let client = Client::new(nameservers)?;
/// let producer = client.producer("order-service").start()?;
/// producer.send(Message::new("Orders", "a book")).await?;
/// client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Client {
    pub(super) shared: Arc<Shared>,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("id", &self.shared.id)
            .field("nameservers", &self.shared.nameservers.addresses())
            .finish_non_exhaustive()
    }
}

/// The state that a client's producers, consumers and admin handles share.
pub(super) struct Shared {
    pub env: Env,
    pub own: Weak<Shared>,
    /// The client id, which identifies this client among the members of its groups.
    pub id: String,
    pub connections: Connections,
    pub nameservers: NameServers,
    pub silence: Arc<Silence>,
    pub scope: Scope,
    pub routes: Mutex<RouteTable>,
    /// A lock for each topic whose route is being fetched, so that concurrent callers share one fetch.
    fetching: Mutex<BTreeMap<String, Weak<tokio::sync::Mutex<()>>>>,
    pub followed: Mutex<Followed>,
    pub members: Mutex<Members>,
    /// Notified when a consumer has left its group.
    pub consumer_left: Notify,
    pub keys: MessageKeys,
    /// The request-reply calls that wait for their replies.
    pub requests: Requests,
    /// Collects message traces. Set only if tracing is on.
    pub tracer: OnceLock<Tracer>,
    /// Records the events of producers and consumers for `metaq audit`. Set only if recording is on.
    pub recorder: OnceLock<Recorder>,
    /// The credentials that sign this client's requests. The list has at most one entry.
    credentials: Published<Arc<Vec<Arc<Credentials>>>>,
    closed: AtomicBool,
}

impl Client {
    /// Creates a client. `nameservers` is `HOST:PORT`, or several separated by `;`. Connections open on first use.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `nameservers` holds no address.
    pub fn new(nameservers: &str) -> Result<Client, Error> {
        Client::with_options(nameservers, ClientOptions::default())
    }

    /// [`Client::new`] with credentials and TLS.
    ///
    /// # Errors
    /// [`Error::Invalid`] also if a certificate or key cannot be used.
    pub fn with_options(nameservers: &str, options: ClientOptions) -> Result<Client, Error> {
        let env = options.env.clone().unwrap_or_else(ambient);
        Client::within(&env, nameservers, Scope::default(), options)
    }

    /// A client in `env` that sees only the brokers of `scope`.
    pub(crate) fn within(env: &Env, nameservers: &str, scope: Scope, options: ClientOptions) -> Result<Client, Error> {
        let nameservers = NameServers::parse(nameservers)?;
        let tls = options.tls.map(|tls| Connector::follow(env, tls)).transpose().map_err(Error::Invalid)?;
        let credentials = Published::new(Arc::new(Vec::from_iter(options.credentials.map(Arc::new))));
        let dialing = Dialer { tls, credentials: credentials.clone(), on_behalf: options.on_behalf }.attach(env);
        let silence = options.silence.unwrap_or_default();
        let address = env.net.own_address();
        let instance = env.rng.next_u64();
        // Two clients with the same id would be assigned the same queues. The id is random, so that no configuration
        // can cause that.
        let id = format!("{address}@{instance:016x}");
        let shared = Arc::new_cyclic(|weak| Shared {
            connections: Connections::new(&dialing, Weak::clone(weak)),
            nameservers,
            silence,
            scope,
            routes: Mutex::default(),
            fetching: Mutex::default(),
            own: Weak::clone(weak),
            followed: Mutex::default(),
            members: Mutex::default(),
            consumer_left: Notify::new(),
            keys: MessageKeys::new(address, instance),
            requests: Requests::default(),
            tracer: OnceLock::new(),
            recorder: OnceLock::new(),
            credentials,
            closed: AtomicBool::new(false),
            env: env.clone(),
            id,
        });
        spawn(upkeep(Arc::downgrade(&shared), env.clone()));
        Ok(Client { shared })
    }

    /// The id by which brokers and tools know this client.
    pub fn id(&self) -> &str {
        &self.shared.id
    }

    /// Signs requests with other credentials from now on, also on open connections: for rotating a secret.
    pub fn set_credentials(&self, credentials: Credentials) {
        self.shared.credentials.set(Arc::new(vec![Arc::new(credentials)]));
    }

    internal! {
        /// The [`Env`] that this client uses for time, network and disk.
        pub fn env(&self) -> &Env {
            &self.shared.env
        }
    }

    /// Leaves all groups and closes all connections. Stop the consumers first: this does not commit their offsets.
    /// Everything created from this client then fails with [`Error::Closed`].
    pub async fn close(&self) {
        if let Some(tracer) = self.shared.tracer.get() {
            tracer.flush(&*self.shared.env.clock).await;
        }
        self.shared.leave_all().await;
        self.shared.closed.store(true, Ordering::Release);
        self.shared.connections.close();
    }
}

impl Shared {
    pub fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    /// Sends a request and returns its response. Any response code but `SUCCESS` becomes an error.
    pub async fn ask(&self, address: &str, command: Command, limit: Duration) -> Result<Command, Error> {
        let answer = self.connections.call(address, command, limit).await?;
        if answer.code == response::SUCCESS {
            return Ok(answer);
        }
        Err(refusal(address, answer))
    }

    /// Returns a topic's cached route, and fetches it if there is none.
    pub async fn route(&self, topic: &str) -> Result<Arc<Route>, Error> {
        match self.known_route(topic) {
            Some(route) => Ok(route),
            None => self.fetch(topic, self.env.clock.monotonic(), None).await,
        }
    }

    /// Returns the route for a send. For a topic that does not exist, this is the route that it will have once a broker
    /// creates it with at most `queues` queues.
    pub async fn route_to_send(&self, topic: &str, queues: i32) -> Result<Arc<Route>, Error> {
        match self.known_route(topic) {
            Some(route) => Ok(route),
            None => self.fetch(topic, self.env.clock.monotonic(), Some(queues)).await,
        }
    }

    /// Fetches a topic's route again, unless the cached one is very recent. Call it when the cached route has failed.
    pub async fn fresh_route(&self, topic: &str) -> Result<Arc<Route>, Error> {
        self.refresh_old(topic).await?;
        self.known_route(topic).ok_or_else(|| Error::NoRoute { topic: topic.to_owned() })
    }

    /// [`Shared::fresh_route`] that does not count as a use of the route.
    pub async fn refresh_old(&self, topic: &str) -> Result<(), Error> {
        let age = if self.topic_has_failover(topic) { ELECTED_ROUTE_AGE_MIN } else { ROUTE_AGE_MIN };
        self.refresh(topic, self.env.clock.monotonic().saturating_sub(age), None).await
    }

    /// Runs [`Shared::fresh_route`] in the background, unless a fetch is already running. Otherwise fetches would pile
    /// up while the NameServers do not respond.
    pub fn refresh_soon(self: &Arc<Self>, topic: &str) {
        let client = Arc::clone(self);
        let topic = topic.to_owned();
        spawn(async move {
            if client.fetching(&topic).try_lock().is_ok() {
                let _ = client.fresh_route(&topic).await;
            }
        });
    }

    /// Returns a topic's cached route, and marks it as used.
    pub fn known_route(&self, topic: &str) -> Option<Arc<Route>> {
        self.routes().get(topic, self.env.clock.monotonic())
    }

    async fn fetch(&self, topic: &str, since: Duration, template: Option<i32>) -> Result<Arc<Route>, Error> {
        self.refresh(topic, since, template).await?;
        self.known_route(topic).ok_or_else(|| Error::NoRoute { topic: topic.to_owned() })
    }

    /// Fetches and caches a topic's route, unless it was fetched at or after `since`. With `template`, an unknown topic
    /// gets the route that it will have once it is created with at most that many queues.
    async fn refresh(&self, topic: &str, since: Duration, template: Option<i32>) -> Result<(), Error> {
        let lock = self.fetching(topic);
        let _guard = lock.lock().await;
        if self.routes().fetched_at(topic).is_some_and(|fetched_at| fetched_at >= since) {
            return Ok(());
        }
        let fetched = match template {
            Some(queues) => self.fetch_route_or_template(topic, queues).await,
            None => self.fetch_route(topic).await.map(|data| Route::new(topic, data)),
        };
        let now = self.env.clock.monotonic();
        match fetched {
            Ok(route) => {
                if self.routes().put(topic, route, now) {
                    tracing::debug!(topic, "the route changed");
                    for (_, consumer) in self.members().consumers.iter() {
                        consumer.members_changed();
                    }
                }
                Ok(())
            }
            Err(error) => {
                if matches!(error, Error::NoRoute { .. }) {
                    self.routes().remove(topic);
                }
                Err(error)
            }
        }
    }

    fn fetching(&self, topic: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut fetching = self.fetching.lock();
        fetching.retain(|_, lock| lock.strong_count() > 0);
        if let Some(lock) = fetching.get(topic).and_then(Weak::upgrade) {
            return lock;
        }
        let lock = Arc::default();
        fetching.insert(topic.to_owned(), Arc::downgrade(&lock));
        lock
    }

    pub fn routes(&self) -> parking_lot::MutexGuard<'_, RouteTable> {
        self.routes.lock()
    }

    /// The address of a broker's master.
    pub fn master(&self, broker: &str) -> Result<String, Error> {
        let routes = self.routes();
        let address = routes.master(broker).map(str::to_owned);
        address.ok_or_else(|| Error::NoBroker { broker: broker.to_owned() })
    }

    /// The servers whose connections are kept open: the NameServers, the brokers in the routes, and the masters that
    /// may send back-checks.
    fn needed_addresses(&self) -> BTreeSet<String> {
        let back_check_masters = self.members().back_check_masters.clone();
        let routes = self.routes();
        let brokers = routes.brokers().values().flat_map(|addresses| addresses.values().cloned());
        brokers.chain(back_check_masters).chain(self.all_nameservers()).collect()
    }
}

/// Converts an error response from `address` to an `Error::Refused`.
pub(super) fn refusal(address: &str, answer: Command) -> Error {
    let reason = answer.reason();
    Error::Refused { address: address.to_owned(), code: answer.code, reason, remark: answer.remark.unwrap_or_default() }
}

/// Keeps routes, heartbeats and connections up to date for as long as the client lives.
async fn upkeep(client: Weak<Shared>, env: Env) {
    loop {
        env.clock.sleep(UPKEEP_PERIOD).await;
        let Some(client) = client.upgrade().filter(|client| !client.is_closed()) else { return };
        let now = env.clock.monotonic();
        let topics = client.routes().in_use(now);
        for topic in topics {
            if let Err(error) = client.refresh(&topic, now, None).await {
                tracing::debug!(topic, %error, "the route could not be fetched");
                // Waiting for a timeout on each topic would delay the heartbeats until brokers expire this client.
                if matches!(error, Error::NoNameServer { .. }) {
                    break;
                }
            }
        }
        client.find_back_check_masters().await;
        client.heartbeat_all().await;
        client.connections.keep_only(&client.needed_addresses());
    }
}
