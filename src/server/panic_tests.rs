//! A panic fails its server, or closes its connection.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::BrokerHandle;
use super::colocated::SMALL;
use super::embedded::Embedded;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::config::broker::BrokerSettings;
use crate::config::nameserver::NameServerSettings;
use crate::config::security::SecurityConfig;
use crate::env::{BoxFuture, Clock, Listener, Millis, Stream, TaskScope, catch_panic, real, spawn_actor};
use crate::net::{CallError, ConnectionHandle, ListenerHandle, ListenerOptions, NoRequests, Output, Service, connect};
use crate::proto::remoting::{Command, Head, RawFrame};

const LIMIT: Duration = Duration::from_secs(60);
const SETTINGS: &str = "diskSpaceEnoughBytes=1";

fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

async fn in_time<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(LIMIT, work).await.expect("it ends in time")
}

/// An actor that panics at its first message, or a listener that does at its first accept.
struct Buggy;

impl Actor for Buggy {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, _: ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(&self, _: ActorRef<()>, _: (), _: &mut ()) -> Result<(), ActorProcessingErr> {
        panic!("a bug")
    }
}

impl Listener for Buggy {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(any_port())
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        panic!("a bug")
    }
}

/// Panics once, at the first reading after it was armed.
struct BuggyClock {
    real: Arc<dyn Clock>,
    is_armed: AtomicBool,
}

impl Clock for BuggyClock {
    fn now(&self) -> Millis {
        self.real.now()
    }

    fn monotonic(&self) -> Duration {
        let is_armed = self.is_armed.swap(false, Ordering::Relaxed);
        assert!(!is_armed, "a bug");
        self.real.monotonic()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.real.sleep(duration)
    }
}

/// Panics at every request.
#[derive(Default)]
struct BuggyService {
    has_cleaned_up: AtomicBool,
}

impl Service for BuggyService {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, _: &mut (), _: &Head<'_>, _: &RawFrame<'_>, _: &mut Output) -> Result<(), String> {
        panic!("a bug")
    }

    fn submit(&self, _: &mut (), _: &mut Output) {}

    fn disconnected(&self, _: ()) {
        self.has_cleaned_up.store(true, Ordering::Relaxed);
    }
}

#[tokio::test]
async fn a_panic_under_the_supervisor_of_the_neighbours_actor_fails_an_embedded_cluster() {
    let data = tempfile::tempdir().unwrap();
    let cluster = Embedded::start(data.path(), SETTINGS).await.unwrap();
    let neighbours = cluster.broker().backend().tables.neighbours.clone();
    in_time(neighbours.next_round()).await;
    assert_eq!(cluster.failed().now_or_never(), None);

    let supervisor = neighbours.address.actor().unwrap().try_get_supervisor();
    assert!(spawn_actor(Buggy, (), supervisor).await.unwrap().cast(()).is_ok());
    let reason = in_time(cluster.failed()).await;
    assert!(reason.ends_with("Buggy has panicked: a bug"), "{reason}");
    assert_eq!(cluster.stop().await.unwrap_err().to_string(), reason);
}

#[tokio::test]
async fn a_panic_of_the_grpc_port_fails_the_broker_which_still_stops_cleanly() {
    let data = tempfile::tempdir().unwrap();
    let mut settings = BrokerSettings::default();
    settings.config.store_path_root_dir = data.path().display().to_string();
    settings.apply(&format!("{SMALL}{SETTINGS}")).unwrap();
    let broker = BrokerHandle::start(&real::env(), settings, any_port(), Some(Box::new(Buggy))).await.unwrap();
    assert_eq!(in_time(broker.failed()).await, "a task has panicked: a bug");
    broker.stop(LIMIT).await.unwrap();
}

#[tokio::test]
async fn a_panic_in_its_scan_fails_the_nameserver() {
    let data = tempfile::tempdir().unwrap();
    let mut env = real::env();
    let clock = Arc::new(BuggyClock { real: Arc::clone(&env.clock), is_armed: AtomicBool::new(false) });
    env.clock = clock.clone();
    let settings = NameServerSettings { scan_not_active_broker_interval: 100, ..NameServerSettings::default() };
    let nameserver =
        NameServerHandle::start(&env, settings, &SecurityConfig::default(), any_port(), data.path(), Beside::default())
            .await
            .unwrap();
    clock.is_armed.store(true, Ordering::Relaxed);
    let reason = in_time(nameserver.failed()).await;
    assert!(reason.ends_with("has panicked: a bug"), "{reason}");
    nameserver.stop().await;
}

#[tokio::test]
async fn a_panic_in_a_request_closes_and_cleans_up_only_its_connection() {
    let env = real::env();
    let tasks = TaskScope::nested();
    let service = Arc::new(BuggyService::default());
    let start = Box::pin(ListenerHandle::start(&env, any_port(), Arc::clone(&service), ListenerOptions::default()));
    let listener = tasks.run(&*env.clock, start).await.unwrap().unwrap();
    for _ in 0..2 {
        let connection = connect(&env, &listener.address().to_string(), Arc::new(NoRequests), LIMIT).await.unwrap();
        assert_eq!(connection.call(&*env.clock, Command::request(0), LIMIT).await.err(), Some(CallError::Closed));
        assert!(service.has_cleaned_up.swap(false, Ordering::Relaxed));
    }
    // A drain waits for every session that the listener still counts.
    in_time(listener.drain(2 * LIMIT)).await;
    assert_eq!(tasks.failure(), None);
}

#[tokio::test]
async fn a_panic_in_a_cold_read_goes_to_its_caller_and_not_to_the_server() {
    let env = real::env();
    let data = tempfile::tempdir().unwrap();
    let cluster = Embedded::start(data.path(), SETTINGS).await.unwrap();
    let lane = cluster.broker().backend().log.cold_reads.lane(None);
    let tasks = TaskScope::nested();
    let read = catch_panic(Box::pin(lane.run::<()>(|| panic!("a bug"))));
    assert_eq!(tasks.run(&*env.clock, read).await.unwrap().unwrap_err().to_string(), "a bug");
    assert_eq!(tasks.failure(), None);
    cluster.stop().await.unwrap();
}
