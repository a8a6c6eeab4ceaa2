//! [`Site`]: a controller's settings and connections, which outlive a restart of its Raft node within the process.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::links::Links;
use super::{Founding, Observation, Observer, Setup};
use crate::env::{Canary, Env};

/// A persisting problem is logged again after this long. A different problem waits only for `OTHER_TROUBLE_EVERY`.
const SAME_TROUBLE_EVERY: Duration = Duration::from_secs(60);
const OTHER_TROUBLE_EVERY: Duration = Duration::from_secs(2);

pub(super) struct Site {
    pub env: Arc<Env>,
    pub folder: PathBuf,
    /// `controllerPeers`, sorted. Once the controller is in a cluster, the membership in the Raft log applies instead.
    pub peers: Vec<String>,
    pub run: u64,
    pub links: Arc<Links>,
    pub on_applied: Box<dyn Fn() + Send + Sync>,
    listens_on: SocketAddr,
    observer: Option<Observer>,
    founding: Mutex<Founding>,
    trouble: Mutex<Trouble>,
}

#[derive(Default)]
struct Trouble {
    present: Option<String>,
    logged: Option<(String, Duration)>,
}

impl Site {
    pub(super) fn new(setup: Setup, on_applied: Box<dyn Fn() + Send + Sync>) -> Site {
        let Setup { env, folder, peers, listens_on, observer, founding } = setup;
        let env = Arc::new(env);
        let run = draw_id(&env);
        let links = Arc::new(Links::new(&env));
        let trouble = Mutex::default();
        Site {
            env,
            folder,
            peers,
            run,
            links,
            on_applied,
            listens_on,
            observer,
            founding: Mutex::new(founding),
            trouble,
        }
    }

    pub(super) fn new_voter_id(&self) -> u64 {
        if self.env.canary(Canary::EmptyVoterKeepsId) {
            return crc32fast::hash(self.listens_on.to_string().as_bytes()).into();
        }
        draw_id(&self.env)
    }

    pub(super) fn observe(&self, observation: impl FnOnce() -> Observation) {
        if let Some(observer) = &self.observer {
            observer(observation());
        }
    }

    pub(super) fn founding(&self) -> MutexGuard<'_, Founding> {
        self.founding.lock()
    }

    pub(super) fn is_founding(&self) -> bool {
        !self.founding().founders.is_empty()
    }

    fn troubles(&self) -> MutexGuard<'_, Trouble> {
        self.trouble.lock()
    }

    pub(super) fn trouble(&self) -> Option<String> {
        self.troubles().present.clone()
    }

    pub(super) fn clear_trouble(&self) {
        self.troubles().present = None;
    }

    /// Records and logs what keeps the controller from working. `is_wrong` marks a problem that only an operator can
    /// fix.
    pub(super) fn report(&self, text: String, is_wrong: bool) {
        let mut trouble = self.troubles();
        let now = self.env.clock.monotonic();
        let pause = |logged: &String| if *logged == text { SAME_TROUBLE_EVERY } else { OTHER_TROUBLE_EVERY };
        if trouble.logged.as_ref().is_none_or(|(logged, at)| now >= *at + pause(logged)) {
            if is_wrong {
                tracing::error!("controller: {text}");
            } else {
                tracing::info!("controller: {text}");
            }
            trouble.logged = Some((text.clone(), now));
        }
        trouble.present = Some(text);
    }
}

/// Draws a random id above 0. It has 52 bits, so that every JSON reader preserves it.
pub(super) fn draw_id(env: &Env) -> u64 {
    (env.rng.next_u64() >> 12).max(1)
}
