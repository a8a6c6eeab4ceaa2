//! A broker's membership in its replica group, and its connections to the controllers. The `FailoverAgent` acts on the
//! controllers' decisions.
//!
//! [`Failover`] lives as long as the broker, while a *run* lasts from one opening of the store to the next.

#[cfg(feature = "operations")]
mod announcement;
mod group_settings;
mod links;

use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

#[cfg(feature = "operations")]
pub(crate) use self::announcement::Announcement;
pub(crate) use self::group_settings::GroupSettings;
use self::links::Links;
use crate::actors::ha::StandbyCopy;
use crate::broker::admin::losses::Losses;
use crate::config::broker::BrokerSettings;
use crate::env::{Env, Millis, Published, Subscriber};
use crate::ha::member::messages::StartRefusal;
#[cfg(feature = "internals")]
pub use crate::ha::member::standing::FailoverStatus;
pub use crate::ha::member::standing::{Phase, Standing};
use crate::ha::succession::Succession;
use crate::proto::controller::{Fitness, Group, Heartbeat, MasterRequest, Wish};
use crate::proto::marks::Served;

/// The timeout for the controllers to confirm that this broker is still the master. A client's request for a queue lock
/// may be waiting for that, and times out after a second.
const PROBE_LIMIT: Duration = Duration::from_millis(700);

/// The timeout for reporting to the controllers that this master has applied the changes of topics, consumer groups or
/// users that its replica group had missed.
const SERVED_LIMIT: Duration = Duration::from_secs(3);

/// A broker's failover state, which outlives reopenings of its store. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Failover(Arc<Inner>);

pub(crate) struct Inner {
    /// The `brokerName` of this replica group.
    pub(super) name: String,
    pub(super) standing: Published<Standing>,
    pub(super) links: Arc<Links>,
    /// The member id that this broker requests: its setting `brokerId`, if that is above 0.
    pub(super) configured_id: Option<u64>,
    /// The state that decides when a broker that cannot store messages hands the master role over, as of the
    /// `FailoverAgent`'s last tick.
    pub(super) succession: Mutex<Succession>,
    /// Set if this broker is one of a standby's. It then sends no heartbeats, and is told of its group.
    pub(crate) standby: Option<Arc<StandbyCopy>>,
    pub(crate) group_settings: GroupSettings,
    /// Kept here because an election can both lose messages and reopen the store.
    pub(crate) losses: Arc<Losses>,
    /// Whether this broker's settings give weaker guarantees than those of the last master that it copied from.
    pub(super) promises_less: AtomicBool,
    /// When the master last responded on its client port.
    pub(super) master_responded: Mutex<Option<Millis>>,
    /// Set if the broker fails because its replica group is retired, or its store or settings do not fit that group.
    /// Set before `failure`.
    start_refusal: OnceLock<StartRefusal>,
    /// Notified when the store must be closed, for a reopening or a stop.
    pub(super) reopen: Notify,
    /// Receives the reason when the broker cannot continue.
    failure: Published<Option<String>>,
}

impl Deref for Failover {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.0
    }
}

impl Failover {
    /// Creates the failover state. Heartbeats do not start yet.
    pub(crate) fn new(
        env: &Env,
        settings: &BrokerSettings,
        group_settings: GroupSettings,
        failure: Published<Option<String>>,
        standby: Option<Arc<StandbyCopy>>,
    ) -> Failover {
        let controllers = if standby.is_some() { Vec::new() } else { settings.controllers() };
        let interval = Duration::from_millis(settings.config.broker_heartbeat_interval);
        Failover(Arc::new(Inner {
            name: settings.config.broker_name.clone(),
            standing: Default::default(),
            links: Links::new(env, controllers, interval),
            standby,
            configured_id: Some(settings.config.broker_id).filter(|id| *id > 0),
            succession: Mutex::default(),
            group_settings,
            losses: Arc::default(),
            promises_less: AtomicBool::new(false),
            master_responded: Mutex::default(),
            start_refusal: OnceLock::new(),
            reopen: Notify::new(),
            failure,
        }))
    }

    /// Starts heartbeats that tell the controllers that the broker at `address` is still opening its existing store.
    pub(crate) fn announce_opening(&self, address: String, start: u64) {
        let heartbeat = Heartbeat { name: self.name.clone(), start, opening: Some(address), ..Heartbeat::default() };
        self.links.tell(heartbeat, |_, _| true);
    }

    /// Resets this broker's published failover state for a new opening of the store. See [`Standing::begin_run`].
    pub(crate) fn begin_run(&self, start: u64, is_member: bool) {
        self.standing.send_modify(|standing| standing.begin_run(start, is_member));
    }

    pub(crate) fn end_run(&self) {
        self.standing.send_modify(Standing::end_run);
    }

    /// Publishes the member's new state, except for `is_cut_off`, which another task maintains.
    pub(super) fn publish(&self, new: Standing) {
        self.standing.send_modify(|standing| *standing = Standing { is_cut_off: standing.is_cut_off, ..new });
    }

    /// Completes when the store must be reopened, or the broker has stopped.
    pub(crate) async fn reopening(&self) {
        self.reopen.notified().await;
    }

    /// At the broker's stop: ends the heartbeats, and wakes the caller of [`Failover::reopening`].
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

    /// Fails the broker because it may not start as a member of its replica group.
    pub(crate) fn fail_as_refused(&self, kind: StartRefusal, reason: String) {
        if self.failure.borrow().is_none() {
            let _ = self.start_refusal.set(kind);
        }
        self.fail(reason);
    }

    pub(crate) fn start_refusal(&self) -> Option<StartRefusal> {
        self.start_refusal.get().copied()
    }

    /// A snapshot of this broker's failover state: its phase, its member id and its view of the replica group.
    pub(crate) fn standing(&self) -> Standing {
        self.standing.borrow().clone()
    }

    /// Whether this broker can store messages, as measured within the last second.
    pub(crate) fn fitness(&self) -> Fitness {
        self.succession.lock().fitness()
    }

    /// Whether this broker can neither serve clients nor reach a master. See [`Standing::is_cut_off`].
    pub(crate) fn is_cut_off(&self) -> bool {
        self.standing.borrow().is_cut_off
    }

    /// Subscribes to changes of this broker's failover state: its phase, its member id and its view of the replica
    /// group.
    pub(crate) fn watch(&self) -> Subscriber<Standing> {
        self.standing.subscribe()
    }

    /// Whether a majority of the controllers confirms, after this call began, that this broker is the master.
    pub(crate) async fn probe_controllers(&self) -> bool {
        let Some(request) = self.request(Wish::Probe) else { return false };
        let group = self.links.ask_leader(&request, PROBE_LIMIT).await;
        group.is_ok_and(|group| (group.master, group.epoch) == (Some(request.id), request.epoch))
    }

    /// The newest version of this broker's replica group that any controller has sent.
    pub(crate) fn group(&self) -> Option<Arc<Group>> {
        self.links.view.borrow().group.clone()
    }

    /// At a standby: takes a newer version of the replica group.
    pub(crate) fn take_group(&self, group: Group) {
        self.links.take(group);
    }

    /// Whether the controllers' leader has responded to a heartbeat of this broker.
    #[cfg(feature = "operations")]
    pub(crate) fn is_heard(&self) -> bool {
        self.links.leader_heard().is_some()
    }

    /// The addresses of all controllers, from their leader's last response.
    pub(crate) fn controllers(&self) -> Vec<String> {
        self.links.view.borrow().leader.as_ref().map(|(_, answer)| answer.controllers.clone()).unwrap_or_default()
    }

    /// Reports to the controllers that this master has applied the changes of topics, groups or users that it had
    /// missed.
    pub(crate) async fn report_served(&self, served: Vec<Served>) -> Result<(), String> {
        let request = self.request(Wish::Served(served)).ok_or("this broker is no longer the master")?;
        self.links.ask_leader(&request, SERVED_LIMIT).await.map(drop)
    }

    /// Builds a master's request to the controllers. `None` unless this broker is the elected master.
    pub(super) fn request(&self, wish: Wish) -> Option<MasterRequest> {
        let standing = self.standing();
        let id = standing.id.filter(|_| standing.is_elected())?;
        let epoch = standing.epoch();
        Some(MasterRequest { name: self.name.clone(), id, epoch, wish })
    }
}
