//! A standby's heartbeats to the controllers of its cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::env::{Env, Millis, spawn};
use crate::net::{Remote, RemoteLimits};
use crate::proto::controller::Group;
use crate::proto::remoting::{Command, own_request, response};
use crate::proto::standby::{CopyReport, StandbyAnswer, StandbyHeartbeat, StandbyLag, StandbyStatus};

const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);
/// The timeout for connecting, and for a response. A distant link may lose a packet several times.
pub(super) const LIMIT: Duration = Duration::from_secs(8);
const CONTROLLERS_MAX: usize = 32;
/// The controllers' leader counts as unreachable after this long without a response, in ms.
const LEADER_SILENCE_MS: u64 = 10_000;
/// How long another standby with the same name is tolerated, in ms. The controllers forget this standby's previous
/// process well within that time.
const NAME_CONFLICT_MS: u64 = 10_000;

pub(super) struct Links {
    pub env: Env,
    name: String,
    run: u64,
    began: Millis,
    state: Mutex<State>,
    is_stopped: AtomicBool,
}

#[derive(Default)]
struct State {
    /// The reports for the next heartbeats, by broker name.
    copies: BTreeMap<String, CopyReport>,
    /// The controllers, by address.
    controllers: BTreeMap<String, Controller>,
    last_leader_response: Option<Millis>,
    name_conflict_since: Option<Millis>,
}

#[derive(Default)]
struct Controller {
    /// The replica groups that the controller has sent since the last [`Links::take_groups`].
    groups: Option<BTreeMap<String, Group>>,
    /// Why the last heartbeat has failed.
    trouble: Option<String>,
    knows_no_standbys: bool,
    /// Whether the controller's last list of groups was accepted and not empty.
    is_of_cluster: bool,
}

impl Links {
    /// `env` has the TLS settings and the inner credentials.
    pub(super) fn new(env: Env, name: String) -> Arc<Links> {
        let run = env.rng.next_u64() >> 11;
        let began = env.clock.monotonic_ms();
        Arc::new(Links { env, name, run, began, state: Mutex::default(), is_stopped: AtomicBool::new(false) })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Starts heartbeats to each controller in `addresses` that gets none yet.
    pub(super) fn add(self: &Arc<Self>, addresses: Vec<String>) {
        let mut state = self.state();
        for address in addresses {
            if state.controllers.len() < CONTROLLERS_MAX && !state.controllers.contains_key(&address) {
                state.controllers.insert(address.clone(), Controller::default());
                spawn(Arc::clone(self).send_heartbeats(address));
            }
        }
    }

    pub(super) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Release);
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Acquire)
    }

    pub(super) fn report(&self, copies: BTreeMap<String, CopyReport>) {
        self.state().copies = copies;
    }

    /// Gives `take` each list of replica groups that a controller has sent since the last call.
    pub(super) fn take_groups<E>(
        &self,
        mut take: impl FnMut(BTreeMap<String, Group>) -> Result<(), E>,
    ) -> Result<(), E> {
        for controller in self.state().controllers.values_mut() {
            if let Some(groups) = controller.groups.take() {
                let has_groups = !groups.is_empty();
                take(groups)?;
                controller.is_of_cluster = has_groups;
            }
        }
        Ok(())
    }

    /// The addresses of the controllers that respond, and have the replica groups of this standby's cluster.
    pub(super) fn own_controllers(&self) -> Vec<String> {
        let is_own = |it: &Controller| it.is_of_cluster && it.trouble.is_none();
        self.state().controllers.iter().filter(|(_, it)| is_own(it)).map(|(address, _)| address.clone()).collect()
    }

    pub(super) fn has_leader_responded(&self) -> bool {
        self.state().last_leader_response.is_some()
    }

    /// The reason, if the cluster refuses this standby.
    pub(super) fn refusal(&self) -> Option<String> {
        let state = self.state();
        if state.last_leader_response.is_none()
            && state.controllers.values().all(|controller| controller.knows_no_standbys)
        {
            let why = "the NameServers of --peers serve no standby: they need automatic failover";
            return Some(why.to_owned());
        }
        let has_name_conflict = state
            .name_conflict_since
            .is_some_and(|since| self.env.clock.monotonic_ms().since(since) >= NAME_CONFLICT_MS);
        has_name_conflict.then(|| {
            format!(
                "another standby runs under the name {}: stop it, or start this one with `--standby NAME`",
                self.name
            )
        })
    }

    pub(super) fn status(&self) -> StandbyStatus {
        let state = self.state();
        let silent_ms = self.env.clock.monotonic_ms().since(state.last_leader_response.unwrap_or(self.began));
        let lag = |(broker, copy): (&String, &CopyReport)| StandbyLag {
            standby: self.name.clone(),
            broker: broker.clone(),
            silent_ms,
            ..StandbyLag::of(copy, None, self.env.clock.now())
        };
        let trouble = (state.last_leader_response.is_none() || silent_ms >= LEADER_SILENCE_MS).then(|| {
            let failed =
                state.controllers.iter().filter_map(|(at, it)| Some(format!("{at}: {}", it.trouble.as_ref()?)));
            match Vec::from_iter(failed).join("; ") {
                reasons if reasons.is_empty() => "the controllers have no leader".to_owned(),
                reasons => reasons,
            }
        });
        StandbyStatus { name: self.name.clone(), lags: state.copies.iter().map(lag).collect(), trouble }
    }

    async fn send_heartbeats(self: Arc<Self>, address: String) {
        let remote = Remote::new(&self.env, &address, RemoteLimits::connect_within(LIMIT));
        let mut digest = None;
        while !self.is_stopped() {
            let copies = self.state().copies.clone();
            let heartbeat = StandbyHeartbeat { name: self.name.clone(), run: self.run, copies, digest };
            let pause = match send(&remote, &heartbeat).await {
                Ok(answer) => {
                    digest = Some(answer.digest);
                    self.on_answer(&address, answer);
                    PAUSE
                }
                Err((code, why)) => {
                    self.on_failure(&address, code, why);
                    PAUSE_AFTER_FAILURE
                }
            };
            self.env.clock.sleep(pause).await;
        }
    }

    fn on_answer(self: &Arc<Self>, address: &str, answer: StandbyAnswer) {
        self.add(answer.controllers);
        let now = self.env.clock.monotonic_ms();
        let mut state = self.state();
        if answer.leads {
            state.last_leader_response = Some(now);
            state.name_conflict_since = if answer.has_rival { state.name_conflict_since.or(Some(now)) } else { None };
        }
        let controller = state.controllers.entry(address.to_owned()).or_default();
        if controller.trouble.is_some() {
            tracing::info!(controller = address, "the controller responds again");
        }
        controller.trouble = None;
        controller.knows_no_standbys = false;
        if answer.groups.is_some() {
            controller.groups = answer.groups;
            controller.is_of_cluster = false;
        }
    }

    fn on_failure(&self, address: &str, code: Option<i32>, why: String) {
        let mut state = self.state();
        let controller = state.controllers.entry(address.to_owned()).or_default();
        if controller.trouble.is_none() {
            tracing::warn!(controller = address, why, "a heartbeat of this standby has failed; retrying");
        }
        controller.trouble = Some(why);
        controller.knows_no_standbys = code == Some(response::REQUEST_CODE_NOT_SUPPORTED);
    }
}

/// Sends one heartbeat. The error has the response code, if there was a response.
async fn send(remote: &Remote, heartbeat: &StandbyHeartbeat) -> Result<StandbyAnswer, (Option<i32>, String)> {
    let request = Command::request(own_request::STANDBY_HEARTBEAT).with_body(crate::proto::body::to_vec(heartbeat));
    let answer = remote.call(request, LIMIT).await.map_err(|why| (None, why))?;
    match answer.code {
        response::SUCCESS => serde_json::from_slice(&answer.body).map_err(|error| (None, error.to_string())),
        code => Err((Some(code), answer.remark.unwrap_or_else(|| format!("code {code}")))),
    }
}
