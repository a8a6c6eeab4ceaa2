//! A broker's membership in its replica group, and its connections to the controllers. The `FailoverAgent` acts on the
//! controllers' decisions.
//!
//! [`Failover`] lives as long as the broker, while a *run* lasts from one opening of the store to the next.

mod group_settings;
mod links;

use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use tokio::sync::Notify;

pub(crate) use self::group_settings::GroupSettings;
use self::links::Links;
use crate::actors::locking::lock;
use crate::config::broker::BrokerSettings;
use crate::env::{Env, Millis, Published, Subscriber};
use crate::ha::member::messages::StartRefusal;
pub use crate::ha::member::standing::{FailoverStatus, Phase, Standing};
use crate::ha::succession::Succession;
use crate::proto::controller::{Fitness, Group, Heartbeat, MasterRequest, Wish};
use crate::proto::marks::Served;

/// How long the controllers get to confirm a probe: clients wait a second for their locks.
const PROBE_LIMIT: Duration = Duration::from_millis(700);

/// How long they get to clear pending changes.
const SERVED_LIMIT: Duration = Duration::from_secs(3);

/// What all runs of a broker share. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Failover(Arc<Inner>);

pub(crate) struct Inner {
    /// The `brokerName`.
    pub(super) name: String,
    pub(super) standing: Published<Standing>,
    pub(super) links: Arc<Links>,
    /// The `brokerId` of its settings, if that is above 0.
    pub(super) wanted_id: Option<u64>,
    /// As of the last tick.
    pub(super) succession: Mutex<Succession>,
    pub(crate) group_settings: GroupSettings,
    /// Its settings promise less than those of the last master that it has copied from.
    pub(super) promises_less: AtomicBool,
    /// When a master last responded at its port for clients.
    pub(super) master_responded: Mutex<Option<Millis>>,
    /// Set before the failure, if that is a refusal of its start.
    start_refusal: OnceLock<StartRefusal>,
    /// The run has to end.
    pub(super) reopen: Notify,
    /// Gets the reason when the broker cannot go on.
    failure: Published<Option<String>>,
}

impl Deref for Failover {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.0
    }
}

impl Failover {
    /// Sends nothing yet.
    pub(crate) fn new(
        env: &Env,
        settings: &BrokerSettings,
        group_settings: GroupSettings,
        failure: Published<Option<String>>,
    ) -> Failover {
        let interval = Duration::from_millis(settings.extra.broker_heartbeat_interval);
        Failover(Arc::new(Inner {
            name: settings.config.broker_name.clone(),
            standing: Default::default(),
            links: Links::new(env, settings.controllers(), interval),
            wanted_id: Some(settings.config.broker_id).filter(|id| *id > 0),
            succession: Mutex::default(),
            group_settings,
            promises_less: AtomicBool::new(false),
            master_responded: Mutex::default(),
            start_refusal: OnceLock::new(),
            reopen: Notify::new(),
            failure,
        }))
    }

    /// Until the first run reports, heartbeats say that the broker at `address` opens a store that has run before.
    pub(crate) fn announce_opening(&self, address: String, start: u64) {
        let heartbeat = Heartbeat { name: self.name.clone(), start, opening: Some(address), ..Heartbeat::default() };
        self.links.tell(heartbeat, |_, _| true);
    }

    /// See [`Standing::begin_run`].
    pub(crate) fn begin_run(&self, start: u64, is_member: bool) {
        self.standing.send_modify(|standing| standing.begin_run(start, is_member));
    }

    pub(crate) fn end_run(&self) {
        self.standing.send_modify(Standing::end_run);
    }

    /// Another task keeps `is_cut_off`.
    pub(super) fn publish(&self, new: Standing) {
        self.standing.send_modify(|standing| *standing = Standing { is_cut_off: standing.is_cut_off, ..new });
    }

    /// Completes when the present run has to end, or the broker has stopped.
    pub(crate) async fn reopening(&self) {
        self.reopen.notified().await;
    }

    /// The broker has stopped: ends the heartbeats and the wait for a next run.
    pub(crate) fn stop(&self) {
        self.links.stop();
        self.reopen.notify_one();
    }

    pub(crate) fn fail(&self, reason: String) {
        if self.failure.borrow().is_none() {
            tracing::error!("{}", reason.escape_debug());
            self.failure.set(Some(reason));
        }
    }

    /// Fails the broker because its start is refused.
    pub(crate) fn fail_as_refused(&self, kind: StartRefusal, reason: String) {
        if self.failure.borrow().is_none() {
            let _ = self.start_refusal.set(kind);
        }
        self.fail(reason);
    }

    pub(crate) fn start_refusal(&self) -> Option<StartRefusal> {
        self.start_refusal.get().copied()
    }

    /// As it is now.
    pub(crate) fn standing(&self) -> Standing {
        self.standing.borrow().clone()
    }

    /// Whether it can store messages, as of the last second.
    pub(crate) fn fitness(&self) -> Fitness {
        lock(&self.succession).fitness()
    }

    /// See [`Standing::is_cut_off`].
    pub(crate) fn is_cut_off(&self) -> bool {
        self.standing.borrow().is_cut_off
    }

    /// Tells of each change.
    pub(crate) fn watch(&self) -> Subscriber<Standing> {
        self.standing.subscribe()
    }

    /// Whether a majority of the controllers confirms, after this call began, that this broker is the master.
    pub(crate) async fn probe_controllers(&self) -> bool {
        let Some(request) = self.request(Wish::Probe) else { return false };
        let group = self.links.ask_leader(&request, PROBE_LIMIT).await;
        group.is_ok_and(|group| (group.master, group.epoch) == (Some(request.id), request.epoch))
    }

    /// The newest version of its group that any controller has told.
    pub(crate) fn group(&self) -> Option<Arc<Group>> {
        self.links.view.borrow().group.clone()
    }

    /// The addresses of all controllers, as their leader last told them.
    pub(crate) fn controllers(&self) -> Vec<String> {
        self.links.view.borrow().leader.as_ref().map(|(_, answer)| answer.controllers.clone()).unwrap_or_default()
    }

    /// Tells the controllers that this master has caught up on pending changes.
    pub(crate) async fn report_served(&self, served: Vec<Served>) -> Result<(), String> {
        let request = self.request(Wish::Served(served)).ok_or("this broker is no longer the master")?;
        self.links.ask_leader(&request, SERVED_LIMIT).await.map(drop)
    }

    /// `None` unless this broker is the master.
    pub(super) fn request(&self, wish: Wish) -> Option<MasterRequest> {
        let standing = self.standing();
        let id = standing.id.filter(|_| standing.is_elected())?;
        let epoch = standing.epoch();
        Some(MasterRequest { name: self.name.clone(), id, epoch, wish })
    }
}
