//! The throttles of the consumer groups that have a rate, and the waiting of their requests.
//! [`crate::broker::throttle`] has the rules.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Node;
use crate::broker::directory::Directory;
use crate::broker::groups::GroupView;
use crate::broker::throttle::{Admission, Sharing, Throttle, Ticket, Wish};
use crate::env::{Canary, Millis};
use crate::proto::body::rates::Demands;

/// A group's throttle is dropped once no request has asked it for this long.
const IDLE_MS: u64 = 60_000;

/// The throttles of one broker. Their lock is taken last.
pub(crate) struct Throttles {
    node: Arc<Node>,
    groups: Arc<Directory<GroupView>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    entries: BTreeMap<Arc<str>, Entry>,
    sharing: Sharing,
    /// Whether a task exchanges demands with the other brokers. One does while there are entries.
    is_shared: bool,
}

struct Entry {
    throttle: Throttle,
    rate: u32,
    /// The demand that the other brokers are told.
    demand: u64,
    wakers: BTreeMap<Ticket, Arc<Notify>>,
}

impl Entry {
    fn wake_first(&self) {
        if let Some(waker) = self.throttle.first().and_then(|first| self.wakers.get(&first)) {
            waker.notify_one();
        }
    }
}

/// A request's place in its group's waiting line. Dropping it leaves the line.
pub(crate) struct Place {
    throttles: Arc<Throttles>,
    group: Arc<str>,
    wish: Wish,
    ticket: Ticket,
    waker: Arc<Notify>,
}

/// The right to deliver some messages to a group. Dropping it gives back those that were not delivered.
pub(crate) struct Portion {
    throttles: Arc<Throttles>,
    group: Arc<str>,
    messages: u32,
    delivered: u32,
}

impl Throttles {
    pub(crate) fn new(node: &Arc<Node>, groups: &Arc<Directory<GroupView>>) -> Arc<Throttles> {
        Arc::new(Throttles { node: Arc::clone(node), groups: Arc::clone(groups), state: Mutex::default() })
    }

    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Puts a request into the line of a group that has this rate.
    pub(crate) fn join(self: &Arc<Self>, group: &Arc<str>, rate: u32, wish: Wish) -> Place {
        let now = self.node.now();
        let State { entries, sharing, .. } = &mut *self.state.lock();
        let entry = entries.entry(Arc::clone(group)).or_insert_with(|| {
            let throttle = Throttle::new(sharing.share(group, rate, wish.backlog, now), now);
            Entry { throttle, rate, demand: wish.backlog, wakers: BTreeMap::new() }
        });
        let ticket = entry.throttle.join(&wish);
        let waker = Arc::clone(entry.wakers.entry(ticket).or_default());
        Place { throttles: Arc::clone(self), group: Arc::clone(group), wish, ticket, waker }
    }

    /// Returns `true` if no task exchanges demands yet. The caller then has to start one.
    pub(crate) fn begin_sharing(&self) -> bool {
        !std::mem::replace(&mut self.state.lock().is_shared, true)
    }

    /// Measures the demands anew, and drops the throttles that are no longer needed. Returns `None` if none is left.
    /// The task that exchanges demands then has to end.
    pub(crate) fn next_demands(&self) -> Option<Demands> {
        let now = self.node.now();
        let mut state = self.state.lock();
        state.entries.retain(|group, entry| {
            let rate = self.groups.get(group).and_then(|group| group.limit().rate);
            entry.rate = rate.unwrap_or(entry.rate);
            entry.demand = entry.throttle.demand(now);
            !entry.wakers.is_empty() || rate.is_some() && entry.throttle.idle_ms(now) < IDLE_MS
        });
        state.is_shared = !state.entries.is_empty();
        state.is_shared.then(|| self.demands_in(&state))
    }

    /// Takes the results of one exchange. `neighbours` is `None` if no NameServer has responded.
    pub(crate) fn on_exchange(&self, neighbours: Option<BTreeSet<String>>) {
        let mut state = self.state.lock();
        state.sharing.on_neighbours(neighbours);
        self.divide(&mut state);
    }

    /// Takes another broker's demands, and returns this broker's.
    pub(crate) fn on_demands(&self, theirs: Demands) -> Demands {
        let mut state = self.state.lock();
        let own = self.demands_in(&state);
        let is_own = theirs.broker_name == own.broker_name && theirs.broker_id == own.broker_id;
        if !is_own {
            state.sharing.on_demands(theirs, self.node.now());
            self.divide(&mut state);
        }
        own
    }

    /// The time since the group's rate last made a request wait here.
    pub(crate) fn held_ms(&self, group: &str) -> Option<u64> {
        self.state.lock().entries.get(group)?.throttle.held_ms(self.node.now())
    }

    fn demands_in(&self, state: &State) -> Demands {
        Demands {
            broker_name: self.node.settings().config.broker_name.clone(),
            broker_id: self.node.role.broker_id(),
            groups: state.entries.iter().map(|(group, entry)| (group.to_string(), entry.demand)).collect(),
        }
    }

    fn divide(&self, State { entries, sharing, .. }: &mut State) {
        let now = self.node.now();
        for (group, entry) in entries {
            let mut share = sharing.share(group, entry.rate, entry.demand, now);
            if self.node.env.canary(Canary::EachMasterTakesWholeRate) {
                share = entry.rate.into();
            }
            entry.throttle.set_share(share, now);
            entry.wake_first();
        }
    }
}

impl Place {
    /// Takes the request's portion if it is its turn now. Otherwise returns the time at which to ask again, if that is
    /// known.
    pub(crate) fn ask(&self) -> Result<Portion, Option<Millis>> {
        let mut state = self.throttles.state.lock();
        let entry = state.entries.get_mut(&self.group).ok_or(None)?;
        match entry.throttle.on_ask(self.ticket, &self.wish, self.throttles.node.now()) {
            Admission::Read(messages) => {
                let throttles = Arc::clone(&self.throttles);
                Ok(Portion { throttles, group: Arc::clone(&self.group), messages, delivered: 0 })
            }
            Admission::WaitUntil(at) => Err(Some(at)),
            Admission::Wait => Err(None),
        }
    }

    /// Waits for the request's turn, but not beyond `until`.
    pub(crate) async fn turn(self, until: Millis) -> Option<Portion> {
        let node = &self.throttles.node;
        loop {
            let again = match self.ask() {
                Ok(portion) => return Some(portion),
                Err(_) if node.now() >= until => return None,
                Err(again) => again.map_or(until, |again| again.min(until)),
            };
            crate::sometimes!("a request waited for its group's rate");
            let pause = Duration::from_millis(again.since(node.now()).max(1));
            node.env.clock.timeout(pause, self.waker.notified()).await;
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(entry) = self.throttles.state.lock().entries.get_mut(&self.group) {
            entry.throttle.leave(self.ticket);
            entry.wakers.remove(&self.ticket);
            entry.wake_first();
        }
    }
}

impl Portion {
    pub(crate) fn messages(&self) -> u32 {
        self.messages
    }

    pub(crate) fn spend(mut self, delivered: u32) {
        self.delivered = delivered;
    }
}

impl Drop for Portion {
    fn drop(&mut self) {
        if let Some(entry) = self.throttles.state.lock().entries.get_mut(&self.group) {
            entry.throttle.on_read(self.messages, self.delivered);
            entry.wake_first();
        }
    }
}
