//! Tests of the controller's rules, with brokers that are modelled by their heartbeats.

mod adoption;
mod elections;
mod heartbeats;
mod leaving;
mod members;
mod orders;
mod recovery;
mod spread;
mod steps;
mod twins;

use std::collections::BTreeSet;

use super::*;
use crate::env::{Canaries, Millis};
use crate::proto::controller::{
    Alter, Application, Fitness, Group, GroupReport, Heartbeat, HeartbeatAnswer, Member, Order, Report,
};

const NAME: &str = "broker-a";
const OTHER: &str = "broker-b";
const TIMEOUT_MS: u64 = 2_000;

/// A test case's preparation of the [`Bench`]: the controller under test and its brokers.
type Setup = fn(&mut Bench);

/// A leading controller whose proposals are committed at once, with modelled brokers. A broker is identified by the id
/// of its store, and the one with id N runs on the host `mN`.
struct Bench {
    groups: Groups,
    judge: Judge,
    now: Millis,
    /// The running brokers, each as the heartbeat that it sends next. A heartbeat's `start`, which identifies the
    /// broker's incarnation, also serves as its connection id.
    brokers: Vec<Heartbeat>,
    /// The brokers, by store id, that get no heartbeat responses, and so keep reporting an old group version and epoch.
    without_responses: BTreeSet<u64>,
    /// Whether brokers start with `SYNC_FLUSH`.
    sync_flush: bool,
    last_start: u64,
}

impl Bench {
    fn empty() -> Bench {
        Bench {
            groups: Groups::default(),
            judge: Judge::new(TIMEOUT_MS, Canaries::default(), Millis(0)),
            now: Millis(0),
            brokers: Vec::new(),
            without_responses: BTreeSet::new(),
            sync_flush: false,
            last_start: 0,
        }
    }

    /// Returns a controller with a replica group of three new brokers, with ids 1 to 3. Member 1 is the master, and all
    /// are in sync.
    fn settled() -> Bench {
        Bench::empty().settle()
    }

    fn settle(mut self) -> Bench {
        self.start_all(1..=3);
        self.pass(2_500);
        assert_eq!((self.group().master, self.group().doubted.len()), (Some(1), 2));
        self.alter(&[1, 2, 3]).unwrap();
        self
    }

    /// Adds the group [`OTHER`] on the same hosts. Its brokers do not run.
    fn add_other_group(&mut self, master: u64) {
        let group = Group { id: self.group().id + 1, master: Some(master), ..self.group().clone() };
        self.apply_to(OTHER, Step::Adopt(Box::new(group))).unwrap();
    }

    fn start(&mut self, store: u64) -> &mut Application {
        self.last_start += 1;
        let mut broker = heartbeat(store, self.last_start);
        broker.application.as_mut().unwrap().member.sync_flush = self.sync_flush;
        self.brokers.push(broker);
        self.brokers.last_mut().unwrap().application.as_mut().unwrap()
    }

    fn start_all(&mut self, stores: impl IntoIterator<Item = u64>) {
        for store in stores {
            self.start(store);
        }
    }

    /// Stops a broker, and leaves its connection open.
    fn hang(&mut self, store: u64) -> Heartbeat {
        let broker = self.broker(store).clone();
        self.brokers.retain(|broker| broker.store != store);
        broker
    }

    fn kill(&mut self, store: u64) {
        let broker = self.hang(store);
        self.judge.on_closed(broker.start);
    }

    /// Kills a broker and starts it again.
    fn crash(&mut self, store: u64) -> &mut Application {
        self.kill(store);
        self.start(store)
    }

    /// Stops a broker cleanly and starts it again.
    fn restart(&mut self, store: u64) -> &mut Application {
        let clean_start = Some(self.broker(store).start);
        let application = self.crash(store);
        application.clean_start = clean_start;
        application
    }

    fn broker(&mut self, store: u64) -> &mut Heartbeat {
        self.brokers.iter_mut().find(|broker| broker.store == store).unwrap()
    }

    fn report(&mut self, store: u64) -> &mut Report {
        &mut self.broker(store).report
    }

    /// Lets each broker act on the state of its group and send a heartbeat.
    fn send_heartbeats(&mut self) {
        for broker in &mut self.brokers {
            if let Some(group) =
                self.groups.managed(&broker.name).filter(|_| !self.without_responses.contains(&broker.store))
            {
                broker.report.version = group.version;
                broker.report.epoch = group.epoch;
                broker.application.take_if(|it| group.members.values().any(|member| member.start == it.member.start));
            }
            self.judge.on_heartbeat(broker.start, broker, self.now).unwrap();
        }
    }

    fn decide(&self, name: &str) -> Option<Change> {
        self.judge.decide(&self.groups, name, self.now, (self.now.0 as u64) << 20)
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / TICK_MS {
            self.now = self.now.plus(TICK_MS as i64);
            self.send_heartbeats();
            self.judge.on_tick(&self.groups, self.now);
            if let Some(change) = self.decide(NAME) {
                self.apply(change.step).unwrap();
            }
        }
    }

    /// Advances the clock while the controller does not run, as in a process pause.
    fn pause(&mut self, ms: u64) {
        self.now = self.now.plus(ms as i64);
    }

    /// Runs the bench until the condition holds. Returns the elapsed time, rounded to seconds.
    fn seconds_until(&mut self, mut holds: impl FnMut(&mut Bench) -> bool) -> u64 {
        let since = self.now;
        while !holds(self) {
            assert!(self.now.since(since) < 60_000, "it has not happened in a minute");
            self.pass(TICK_MS);
        }
        (self.now.since(since) + 500) / 1_000
    }

    fn apply_to(&mut self, name: &str, step: Step) -> Result<(), Refusal> {
        self.groups.apply(&Change { name: name.into(), step }, &Canaries::default())
    }

    fn apply(&mut self, step: Step) -> Result<(), Refusal> {
        self.apply_to(NAME, step)
    }

    fn alter(&mut self, set: &[u64]) -> Result<(), Refusal> {
        let Group { version, epoch, .. } = *self.group();
        let alter = Alter { version, set: set.iter().copied().collect(), doubted: [].into(), min_in_sync: 2 };
        self.apply(Step::Alter { epoch, alter })
    }

    fn elect(&mut self, id: u64) {
        self.apply(Step::Elect { version: self.group().version, id, forced: false }).unwrap();
    }

    /// Evaluates an operator's order, and commits the resulting change.
    fn order(&mut self, order: Order) -> Result<(), Refusal> {
        match self.judge.on_order(&self.groups, &order, self.now, 0)? {
            Ordered::Propose(change) | Ordered::First(change) => self.apply_to(&change.name, change.step),
            Ordered::Await { .. } => Ok(()),
        }
    }

    fn group(&self) -> &Group {
        self.groups.get(NAME).unwrap()
    }

    fn is_adopted(&self) -> bool {
        self.groups.managed(NAME).is_some()
    }

    fn answer(&mut self, store: u64) -> HeartbeatAnswer {
        let broker = self.broker(store).clone();
        self.judge.answer(&self.groups, &broker, true, self.now)
    }

    /// The group as operators see it.
    fn shown(&self) -> Option<GroupReport> {
        self.judge.reports(&self.groups, self.now).remove(NAME)
    }
}

/// Returns the first heartbeat that a broker sends after it starts.
fn heartbeat(store: u64, start: u64) -> Heartbeat {
    let address = format!("m{store}:1");
    let ha_address = format!("m{store}:2");
    let member = Member { store, start, address, ha_address, min_in_sync: 2, ..Member::default() };
    let application = Some(Application { cluster: "c".into(), member, ..Application::default() });
    let report = Report { ready: true, epochs: Some("0\n0\n".into()), ..Report::default() };
    Heartbeat { name: NAME.into(), store, start, application, report, ..Heartbeat::default() }
}

fn promote(id: Option<u64>, force: bool) -> Order {
    Order::Promote { name: NAME.into(), id, force }
}

/// Asserts a refusal that names this cause.
#[track_caller]
fn assert_names(refusal: Option<impl ToString>, cause: &str) {
    let refusal = refusal.map(|it| it.to_string());
    assert!(refusal.as_ref().is_some_and(|it| it.contains(cause)), "{refusal:?} does not name {cause:?}");
}
