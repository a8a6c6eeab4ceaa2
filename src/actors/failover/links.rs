//! A broker's connections to the controllers: heartbeats to each of them, and requests to the leader.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::{Either, select};
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::actors::by_name;
use crate::env::{Canary, Env, Millis, Published, Retry, SKEW_MS_MAX, spawn};
use crate::net::{ConnectionHandle, NoRequests, OwnedConnection};
use crate::proto::controller::{Group, Heartbeat, HeartbeatAnswer, MasterRequest};
use crate::proto::remoting::requests::WantsRelay;
use crate::proto::remoting::{Command, own_request, response};

/// How long a connection attempt may take, and how late the response to a heartbeat may be.
const LIMIT: Duration = Duration::from_millis(1_500);
/// The longest pause between reconnects. A restarted controller waits one heartbeat timeout before it elects, and must
/// have every broker's heartbeat by then.
const RECONNECT_PAUSE_MAX: Duration = Duration::from_secs(1);
/// A request also goes to the other controllers if the last known leader has not responded within this time.
const ASK_OTHERS_AFTER: Duration = Duration::from_millis(100);

/// The most controllers that a broker sends heartbeats to.
const LINKS_MAX: usize = 32;

/// The latest information that this broker has received from the controllers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ControllerView {
    /// The newest version of this broker's replica group.
    pub group: Option<Arc<Group>>,
    /// The Raft leader's last heartbeat response, without its replica group. The number is the heartbeat's `start`, a
    /// random id that changes each time the broker opens its store.
    pub leader: Option<(u64, HeartbeatAnswer)>,
    /// Counts how often a controller has responded again after a failure.
    pub returns: u64,
}

struct Link {
    address: String,
    connection: Mutex<Option<ConnectionHandle>>,
    /// Why the last heartbeat got no response.
    trouble: Mutex<Option<String>>,
}

impl Link {
    fn new(address: String) -> Arc<Link> {
        Arc::new(Link { address, connection: Mutex::default(), trouble: Mutex::default() })
    }
}

pub(crate) struct Links {
    env: Env,
    interval: Duration,
    links: Mutex<Vec<Arc<Link>>>,
    /// The address of the controller that last reported being the leader, or passed on its response.
    leader: Mutex<String>,
    leader_heard: Mutex<Option<Millis>>,
    /// When the leader itself last responded, or else when the heartbeats began.
    leader_reached: Mutex<Millis>,
    /// The random id (`start`) of this process's first opening of its store. Later openings get new ids, so this one
    /// identifies the process to the controllers.
    process: OnceLock<u64>,
    /// The content of the next heartbeats; `None` stops them. A change that notifies subscribers is sent at once.
    heartbeat: Published<Option<Heartbeat>>,
    pub view: Published<ControllerView>,
}

impl Links {
    pub(crate) fn new(env: &Env, controllers: Vec<String>, interval: Duration) -> Arc<Links> {
        Arc::new(Links {
            env: env.clone(),
            interval,
            links: Mutex::new(controllers.into_iter().map(Link::new).collect()),
            leader: Mutex::default(),
            leader_heard: Mutex::default(),
            leader_reached: Mutex::default(),
            process: OnceLock::new(),
            heartbeat: Published::default(),
            view: Published::default(),
        })
    }

    /// Sets the content of the next heartbeats. Sends one at once if `differs` reports an urgent change from the old
    /// content.
    pub(crate) fn tell(self: &Arc<Self>, heartbeat: Heartbeat, differs: impl FnOnce(&Heartbeat, &Heartbeat) -> bool) {
        let is_first = self.heartbeat.borrow().is_none();
        self.heartbeat.send_if_modified(|current| {
            let is_urgent = current.as_ref().is_some_and(|old| differs(old, &heartbeat));
            *current = Some(heartbeat);
            is_urgent
        });
        if is_first {
            *self.leader_reached.lock() = self.env.clock.monotonic_ms();
            self.all().into_iter().for_each(|link| self.start(link));
        }
    }

    pub(crate) fn stop(&self) {
        self.heartbeat.send_if_modified(|current| current.take().is_some());
        self.env.checked_clock.iter().for_each(|clock| clock.forget_readings());
    }

    fn all(&self) -> Vec<Arc<Link>> {
        self.links.lock().clone()
    }

    fn start(self: &Arc<Self>, link: Arc<Link>) {
        let links = Arc::clone(self);
        spawn(async move { links.beat(&link).await });
    }

    /// Starts heartbeats to those of `addresses` that are new. A controller that this broker's settings lack can become
    /// the leader.
    fn learn(self: &Arc<Self>, addresses: &[String]) {
        for address in addresses {
            let mut links = self.links.lock();
            if links.len() < LINKS_MAX && links.iter().all(|link| link.address != *address) {
                let link = Link::new(address.clone());
                links.push(Arc::clone(&link));
                self.start(link);
            }
        }
    }

    /// Whether the leader has missed a heartbeat, so that the other controllers should pass requests on to it.
    fn wants_relay(&self) -> bool {
        let silence = Duration::from_millis(self.env.clock.monotonic_ms().since(*self.leader_reached.lock()));
        silence >= 2 * self.interval && !self.env.canary(Canary::OnlyLeaderAsked)
    }

    /// When the leader last responded, directly or through another controller.
    pub(crate) fn leader_heard(&self) -> Option<Millis> {
        *self.leader_heard.lock()
    }

    /// The controllers that do not respond, each with the reason.
    pub(crate) fn troubles(&self) -> Vec<String> {
        let trouble = |link: &Arc<Link>| Some(format!("{} ({})", link.address, link.trouble.lock().as_ref()?));
        self.all().iter().filter_map(trouble).collect()
    }

    async fn beat(self: &Arc<Self>, link: &Link) {
        let mut retry = Retry::every(&self.env.clock, self.interval).with_backoff(2, RECONNECT_PAUSE_MAX);
        while self.heartbeat.borrow().is_some() {
            let trouble = match by_name::connect(&self.env, &link.address, Arc::new(NoRequests), LIMIT, || {}).await {
                Ok((connection, peer)) => {
                    retry.reset();
                    *link.connection.lock() = Some(connection.clone());
                    self.beat_over(link, peer, &OwnedConnection(connection)).await
                }
                Err(error) => error.to_string(),
            };
            *link.connection.lock() = None;
            *link.trouble.lock() = Some(trouble);
            retry.pause().await;
        }
    }

    /// Sends heartbeats over one connection until it fails, and returns the reason.
    async fn beat_over(self: &Arc<Self>, link: &Link, peer: SocketAddr, connection: &ConnectionHandle) -> String {
        let mut heartbeats = self.heartbeat.subscribe();
        loop {
            let Some(mut heartbeat) = heartbeats.borrow_and_update().clone() else { return "stopped".to_owned() };
            heartbeat.seen = self.view.borrow().group.as_ref().map_or(0, |group| group.version);
            heartbeat.report.process = *self.process.get_or_init(|| heartbeat.start);
            heartbeat.wait_ms = self.interval.as_millis() as u64;
            let limit = self.interval + LIMIT;
            let sent_at = self.env.clock.steady();
            let call = self.call::<HeartbeatAnswer>(connection, own_request::CONTROLLER_HEARTBEAT, &heartbeat, limit);
            let mut answer = match select(pin!(call), pin!(heartbeats.changed())).await {
                Either::Left((Ok(answer), _)) => answer,
                Either::Left((Err(trouble), _)) => return trouble,
                Either::Right(_) => continue,
            };
            if link.trouble.lock().take().is_some() {
                self.view.send_modify(|view| view.returns += 1);
            }
            if let Some(time) = answer.time.take() {
                self.note_time(link, peer, Millis(time), sent_at, &answer.controllers);
            }
            if let Some(group) = answer.group.take() {
                self.take(group);
            }
            // Learn the controllers' addresses from followers too: the leader may be the one that this broker does not
            // know.
            self.learn(&answer.controllers);
            if answer.leads {
                if !answer.is_relayed {
                    *self.leader_reached.lock() = self.env.clock.monotonic_ms();
                }
                self.leader.lock().clone_from(&link.address);
                *self.leader_heard.lock() = Some(self.env.clock.monotonic_ms());
                let response = Some((heartbeat.start, answer));
                self.view.send_if_modified(|view| std::mem::replace(&mut view.leader, response.clone()) != response);
            }
        }
    }

    /// Passes a controller's wall-clock time to the check for skew of this broker's clock. Ignores a slow response,
    /// whose time is stale. Also ignores a connection whose address is not in `controllers`: it may be a second name of
    /// a listed controller, which would then count twice.
    fn note_time(&self, link: &Link, peer: SocketAddr, time: Millis, sent_at: Millis, controllers: &[String]) {
        let Some(clock) = &self.env.checked_clock else { return };
        if self.env.clock.steady().since(sent_at) < SKEW_MS_MAX / 2 && controllers.contains(&link.address) {
            clock.on_reading(&link.address, peer, time, controllers.len());
        }
    }

    pub(super) fn take(&self, group: Group) {
        self.view.send_if_modified(|view| {
            let is_newer = view.group.as_ref().is_none_or(|known| known.version < group.version);
            if is_newer {
                view.group = Some(Arc::new(group));
            }
            is_newer
        });
    }

    /// Sends `request` to the last known leader, and soon to the other controllers too: a duplicate does no harm. The
    /// group in the response updates the view, as one from a heartbeat does.
    pub(crate) async fn ask_leader(&self, request: &MasterRequest, limit: Duration) -> Result<Group, String> {
        let leader = &self.leader.lock().clone();
        let ask = |link: Arc<Link>| async move {
            if link.address != *leader {
                self.env.clock.sleep(ASK_OTHERS_AFTER).await;
            }
            let connection = link.connection.lock().clone();
            let outcome = match connection {
                Some(connection) => self.call::<Group>(&connection, own_request::CHANGE_GROUP, request, limit).await,
                None => Err("the controllers have no leader".to_owned()),
            };
            (link.address == *leader, outcome)
        };
        let mut calls: FuturesUnordered<_> = self.all().into_iter().map(ask).collect();
        let mut trouble = None;
        while let Some((is_leader, outcome)) = calls.next().await {
            match outcome {
                Ok(group) => {
                    self.take(group.clone());
                    return Ok(group);
                }
                // The other controllers only point to the leader, so its reason is the one to report.
                Err(why) if is_leader || trouble.is_none() => trouble = Some(why),
                Err(_) => {}
            }
        }
        Err(trouble.unwrap_or_default())
    }

    async fn call<T: DeserializeOwned>(
        &self,
        connection: &ConnectionHandle,
        code: i32,
        body: &impl Serialize,
        limit: Duration,
    ) -> Result<T, String> {
        let command = Command::request(code).with_body(serde_json::to_vec(body).map_err(|error| error.to_string())?);
        let command = command.with_ext(&WantsRelay { is_set: self.wants_relay() });
        let answer = connection.call(&*self.env.clock, command, limit).await.map_err(|error| error.to_string())?;
        match answer.code {
            response::SUCCESS => serde_json::from_slice(&answer.body).map_err(|error| error.to_string()),
            code => Err(answer.remark.unwrap_or_else(|| format!("code {code}"))),
        }
    }
}
