//! The plans that dry runs have returned, until they are confirmed. A plan runs at most once, and only for the request
//! that it was made for.
//!
//! They are kept in memory. Forgetting one is safe: its confirmation is then refused, with a new plan.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};
use ring::digest::{SHA256, digest};
use serde_json::json;

use super::parameters::Parameters;
use crate::admin::Extent;
use crate::env::Env;
use crate::server::new_secret;

const LIFETIME: Duration = Duration::from_secs(3600);
/// How long a confirmation waits for another one. It holds one of the port's permits meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(3);
const PLANS_MAX: usize = 1024;
const BYTES_MAX: usize = 64 << 20;

/// Who asks for what.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Asked {
    /// The name in the route's path, if any.
    subject: Option<String>,
    fingerprint: Vec<u8>,
}

impl Asked {
    pub(super) fn new(user: Option<&str>, command: &str, subject: Option<&str>, parameters: &Parameters) -> Asked {
        let own = Vec::from_iter(parameters.iter().filter(|(name, _)| !matches!(name.as_str(), "dryRun" | "confirm")));
        let fingerprint = digest(&SHA256, json!([user, command, subject, own]).to_string().as_bytes());
        Asked { subject: subject.map(str::to_owned), fingerprint: fingerprint.as_ref().to_vec() }
    }
}

enum State {
    Shown(Arc<Extent>),
    /// The body of the response to its confirmation.
    Done(Vec<u8>),
}

struct Kept {
    id: String,
    asked: Asked,
    since: Duration,
    bytes: usize,
    state: State,
}

#[derive(Default)]
struct Table {
    /// The oldest first.
    kept: VecDeque<Kept>,
    /// The subjects of the plans that are running.
    running: BTreeSet<Option<String>>,
}

pub(super) struct Plans {
    env: Env,
    table: Mutex<Table>,
    has_ended: Condvar,
}

/// What the id in a confirmation stands for.
pub(super) enum Claim<'a> {
    Shown(Arc<Extent>, Turn<'a>),
    Done(Vec<u8>),
    /// Another plan for the same subject is still running, or this one.
    Busy,
    Unknown,
}

/// The right to run a plan. Unless it is [finished](Turn::finish), the plan is forgotten.
pub(super) struct Turn<'a> {
    plans: &'a Plans,
    id: String,
    asked: Asked,
}

impl Plans {
    pub(super) fn new(env: Env) -> Plans {
        Plans { env, table: Mutex::default(), has_ended: Condvar::new() }
    }

    /// Keeps a plan, and returns its id.
    pub(super) fn show(&self, asked: Asked, extent: Extent) -> String {
        let id = new_secret(&self.env);
        self.keep(id.clone(), asked, State::Shown(Arc::new(extent)));
        id
    }

    /// Takes the plan with this id. It waits while another plan for the same subject runs, so that two operators who
    /// confirm at once do not both send the same messages.
    pub(super) fn claim(&self, id: &str, asked: &Asked) -> Claim<'_> {
        let is_busy = |table: &mut Table| table.running.contains(&asked.subject);
        let mut table = self.table();
        if self.has_ended.wait_while_for(&mut table, is_busy, WAIT_MAX).timed_out() {
            return Claim::Busy;
        }
        let now = self.env.clock.monotonic();
        let is_it = |it: &Kept| it.id == id && it.asked == *asked && now < it.since + LIFETIME;
        let Some(at) = table.kept.iter().position(is_it) else { return Claim::Unknown };
        let extent = match &table.kept[at].state {
            State::Done(body) => return Claim::Done(body.clone()),
            State::Shown(extent) => Arc::clone(extent),
        };
        table.kept.remove(at);
        table.running.insert(asked.subject.clone());
        Claim::Shown(extent, Turn { plans: self, id: id.to_owned(), asked: asked.clone() })
    }

    fn keep(&self, id: String, asked: Asked, state: State) {
        let bytes = match &state {
            State::Shown(extent) => extent.bytes(),
            State::Done(body) => body.len(),
        };
        let now = self.env.clock.monotonic();
        let kept = &mut self.table().kept;
        kept.retain(|it| now < it.since + LIFETIME);
        while kept.len() >= PLANS_MAX || bytes + kept.iter().map(|it| it.bytes).sum::<usize>() > BYTES_MAX {
            if kept.pop_front().is_none() {
                break;
            }
        }
        kept.push_back(Kept { id, asked, since: now, bytes, state });
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }
}

impl Turn<'_> {
    /// Keeps the response of the plan that has run, for a repeat of its confirmation.
    pub(super) fn finish(self, body: &[u8]) {
        self.plans.keep(self.id.clone(), self.asked.clone(), State::Done(body.to_vec()));
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.plans.table().running.remove(&self.asked.subject);
        self.plans.has_ended.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(user: &str, max: &str) -> Asked {
        Asked::new(Some(user), "dlq redrive", Some("billing"), &[("max".to_owned(), vec![max.to_owned()])].into())
    }

    #[test]
    fn a_plan_runs_once_and_only_for_its_own_request() {
        let plans = Plans::new(crate::env::real::env());
        let id = plans.show(asked("ann", "2"), Extent::default());
        assert!(matches!(plans.claim(&id, &asked("bob", "2")), Claim::Unknown));
        assert!(matches!(plans.claim(&id, &asked("ann", "3")), Claim::Unknown));
        let Claim::Shown(_, turn) = plans.claim(&id, &asked("ann", "2")) else { panic!() };
        std::thread::scope(|scope| {
            let repeat =
                scope.spawn(|| matches!(plans.claim(&id, &asked("ann", "2")), Claim::Done(body) if body == b"done"));
            turn.finish(b"done");
            assert!(repeat.join().unwrap());
        });

        let failed = plans.show(asked("ann", "2"), Extent::default());
        drop(plans.claim(&failed, &asked("ann", "2")));
        assert!(matches!(plans.claim(&failed, &asked("ann", "2")), Claim::Unknown));
    }

    #[test]
    fn the_oldest_plans_make_room() {
        let plans = Plans::new(crate::env::real::env());
        let ids = Vec::from_iter((0..=PLANS_MAX).map(|_| plans.show(asked("ann", "2"), Extent::default())));
        assert!(matches!(plans.claim(&ids[0], &asked("ann", "2")), Claim::Unknown));
        assert!(matches!(plans.claim(&ids[1], &asked("ann", "2")), Claim::Shown(..)));
        plans.keep("large".into(), asked("ann", "2"), State::Done(vec![0; BYTES_MAX + 1]));
        assert_eq!(plans.table().kept.len(), 1);
    }
}
