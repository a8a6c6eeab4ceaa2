//! Builds the plan of a run from a seed. A scenario gives ranges and choices, and [`Draft`] draws random values from
//! them.

mod combinations;

use std::ops::RangeInclusive;

use metaq::config::broker::FlushDiskType;

use crate::faults::{Draw, Fault, Harm, WireFault, kind, kinds};
use crate::interruptions::Interruptions;
use crate::net::Quality;
use crate::plan::{Client, Expect, Layout, Plan, Send, SendMode, Timed};
use crate::random::Stream;
use crate::security::Security;
use crate::settings::DRAWN;
use crate::settings::is_drawn;
use crate::triggers::{Moment, Trigger};
use crate::workload::generated::Choice;

/// A builder for a [`Plan`]. A scenario first declares the machines, then the clients' work, then the faults.
pub struct Draft {
    plan: Plan,
    seed: u64,
    /// The machines of the clients that the scenario starts itself, and how long they work, in microseconds.
    own_clients: (Vec<String>, u64),
    /// If set, the plan gets no random extras that the scenario has not requested, such as bursts of sends.
    is_usual: bool,
    /// The kinds of operations from which the generated workload draws its steps.
    rows: Option<Choice>,
}

/// Upper bounds for the delay between a trigger event and its fault: from at once, through the length of an fsync, to a
/// flush interval.
const AIM_US: [u64; 6] = [1, 300, 3_000, 20_000, 500_000, 2_000_000];
/// How long a run waits for the event that triggers a fault. This is longer than the intervals at which brokers save
/// their metadata, such as consumer offsets, so such a save can be the trigger.
const AIM_WITHIN_US: u64 = 30_000_000;

/// Upper bounds for the size of a message body.
const BYTES: [u64; 3] = [20, 200, 2_000];

impl Draft {
    /// Starts a plan with one NameServer and one broker with SYNC_FLUSH and random settings, without clients or faults.
    pub fn new(scenario: &str, seed: u64) -> Draft {
        let mut random = Stream::new(seed, "plan");
        let plan = Plan {
            scenario: scenario.to_owned(),
            seed,
            schedule: seed,
            violates: None,
            canaries: Default::default(),
            nameservers: 1,
            brokers: 1,
            slaves: 0,
            failover: None,
            security: Security::Open,
            workloads: Vec::new(),
            network: *random.pick(&[Quality::Lan, Quality::Mixed]),
            quirks: random.below(2) == 0,
            thresholds: crate::thresholds::draw(scenario, seed),
            named: Stream::new(seed, "names").below(2) == 0,
            settings: Default::default(),
            nameserver_settings: Default::default(),
            clients: Vec::new(),
            faults: Vec::new(),
            lasting: Vec::new(),
            interruptions: None,
            rest_ms: 0,
            expect: Vec::new(),
        };
        let mut draft = Draft { plan, seed, own_clients: (Vec::new(), 1_500_000), is_usual: false, rows: None };
        // The plan names the value, so that a kept plan does not depend on the default.
        draft.flush(&[FlushDiskType::default()]);
        for (key, values) in DRAWN {
            let mut random = draft.random(key);
            // Half of the settings keep their usual value, so that an unusual value is also tested among usual ones.
            if random.below(2) == 0 {
                draft.set(key, *random.pick(values));
            }
        }
        draft
    }

    /// Returns the finished plan. In some plans, this makes producers send in bursts, or adds a client that looks
    /// messages up.
    pub fn finish(mut self) -> Plan {
        self.fit_workloads();
        self.draw_steps();
        self.plan.faults.sort_by_key(|timed| timed.at_us);
        let mut random = self.random("habits");
        let bursts = random.chance(400);
        let seeks = random.chance(300);
        if bursts && !self.is_usual {
            self.bursts(self.random("bursts"));
        }
        if seeks && !self.is_usual && self.plan.failover.is_none() && self.plan.operations() > 0 {
            // With this pause, the client makes about a hundred message look-ups while the producers work.
            let pause_ms = (self.plan.workload_us() / 100_000).max(10);
            self.plan.clients.push(Client::Seeker { name: "seeker".to_owned(), pause_ms });
        }
        self.plan
    }

    /// Merges random sequences of sends into bursts: batched, pipelined or one-way. The pauses within a burst move to
    /// its first send.
    fn bursts(&mut self, mut random: Stream) {
        // The extra conditions in `plan.expect` may count acknowledged sends. A plan that has any therefore gets no
        // one-way sends and no oversized batches, which are never acknowledged.
        let is_counted = !self.plan.expect.is_empty();
        let manners = [SendMode::Batched, SendMode::Batched, SendMode::Pipelined, SendMode::Oneway];
        let (manners, bytes_max) = if is_counted { (&manners[..3], 3_000) } else { (&manners[..], 5_000) };
        let per_mille = *random.pick(&[200, 600, 900]);
        let waits = |send: &Send| send.delay_level > 0 || send.timer_ms > 0;
        for client in &mut self.plan.clients {
            let Client::Producer { sends, .. } = client else { continue };
            let mut first = 0;
            for index in 1..sends.len() {
                let bytes: u32 = sends[first..=index].iter().map(|send| send.bytes + 100).sum();
                let manner = *random.pick(manners);
                let is_illegal = manner == SendMode::Batched && sends[index - 1..=index].iter().any(waits);
                if !random.chance(per_mille) || is_illegal || bytes > bytes_max {
                    first = index;
                    continue;
                }
                sends[index].manner = manner;
                sends[first].after_us += std::mem::take(&mut sends[index].after_us);
            }
        }
    }

    /// A stream of random numbers for one purpose.
    pub fn random(&self, purpose: &str) -> Stream {
        Stream::new(self.seed, &format!("{} {purpose}", self.plan.scenario))
    }

    /// Draws the number of NameServers from `count`.
    pub fn nameservers(&mut self, count: RangeInclusive<u64>) -> &mut Draft {
        self.plan.nameservers = self.between("nameservers", count) as usize;
        self
    }

    /// Draws the number of brokers from `count`.
    pub fn brokers(&mut self, count: RangeInclusive<u64>) -> &mut Draft {
        self.plan.brokers = self.between("brokers", count) as usize;
        self
    }

    /// Draws the number of slaves per broker from `count`.
    pub fn slaves(&mut self, count: RangeInclusive<u64>) -> &mut Draft {
        self.plan.slaves = self.between("slaves", count) as usize;
        self
    }

    /// Enables automatic failover, with three controllers and three members per replica group. Returns the layout for
    /// further changes.
    pub fn failover(&mut self) -> &mut Layout {
        if self.plan.failover.is_none() {
            self.plan.nameservers = 3;
            self.plan.slaves = 2;
        }
        self.plan.failover.get_or_insert_default()
    }

    /// If the plan has automatic failover, sets `minInSyncReplicas` to 1 with a probability of one in five.
    pub(crate) fn sometimes_one_copy(&mut self) -> &mut Draft {
        let is_drawn = self.random("one copy").chance(200);
        if let Some(layout) = self.plan.failover.as_mut().filter(|_| is_drawn) {
            layout.members.insert(crate::plan::MIN_IN_SYNC.to_owned(), "1".to_owned());
        }
        self
    }

    /// Keeps only the faults that `keep` accepts.
    pub(crate) fn retain_faults(&mut self, keep: impl Fn(&Fault) -> bool) -> &mut Draft {
        self.plan.faults.retain(|timed| keep(&timed.fault));
        self
    }

    /// Draws `flushDiskType` from `modes`.
    pub fn flush(&mut self, modes: &[FlushDiskType]) -> &mut Draft {
        let mode = match self.random("flush").pick(modes) {
            FlushDiskType::SyncFlush => "SYNC_FLUSH",
            FlushDiskType::AsyncFlush => "ASYNC_FLUSH",
        };
        self.set("flushDiskType", mode)
    }

    /// Gives all network links the quality of a LAN, until a fault degrades them.
    pub fn lan(&mut self) -> &mut Draft {
        self.plan.network = Quality::Lan;
        self
    }

    /// Addresses NameServers by host name instead of IP address.
    pub fn named(&mut self) -> &mut Draft {
        self.plan.named = true;
        self
    }

    /// Resets the randomly drawn settings to their usual values (RocketMQ's intervals, but small files), and turns off
    /// random bursts and look-ups.
    pub fn usual(&mut self) -> &mut Draft {
        self.is_usual = true;
        self.plan.settings.retain(|set, _| !is_drawn(set));
        self
    }

    /// Makes brokers treat the whole log as being in memory. Otherwise an offset query of a new group gets "not found",
    /// as in RocketMQ, instead of 0.
    pub fn in_memory(&mut self) -> &mut Draft {
        self.set("accessMessageInMemoryMaxRatio", 40)
    }

    /// Sets a setting on all brokers.
    pub fn set(&mut self, key: &str, value: impl ToString) -> &mut Draft {
        self.plan.settings.insert(key.to_owned(), value.to_string());
        self
    }

    /// Sets a setting on all brokers to a random one of `values`.
    pub fn draw(&mut self, key: &str, values: &[impl ToString]) -> &mut Draft {
        let value = self.random(&format!("draw {key}")).pick(values).to_string();
        self.set(key, value)
    }

    /// Sets a setting on all NameServers to a random one of `values`.
    pub fn draw_for_nameservers(&mut self, key: &str, values: &[impl ToString]) -> &mut Draft {
        let value = self.random(&format!("draw {key}")).pick(values).to_string();
        self.plan.nameserver_settings.insert(key.to_owned(), value);
        self
    }

    /// Adds `count` producers that send `sends` messages in total. Each producer draws its longest pause between sends
    /// from `pace_ms`.
    pub fn producers(&mut self, count: RangeInclusive<u64>, sends: RangeInclusive<u64>, pace_ms: &[u64]) -> &mut Draft {
        let producers = self.between("producers", count);
        let each = self.between("sends", sends).div_ceil(producers);
        for _ in 0..producers {
            self.producer(each, pace_ms);
        }
        self
    }

    fn producer(&mut self, sends: u64, pace_ms: &[u64]) {
        let index = self.plan.clients.iter().filter(|client| matches!(client, Client::Producer { .. })).count() as u64;
        let name = format!("producer-{index}");
        let mut random = self.random(&name);
        let pace_us = *random.pick(pace_ms) * 1_000;
        let sends = (0..sends).map(|number| Send {
            after_us: random.below(pace_us + 1),
            message: (index + 1) * 10_000 + number,
            bytes: size(&mut random),
            queue: random.below(1_000) as u32,
            ..Send::default()
        });
        let sends = sends.collect();
        self.plan.clients.push(Client::Producer { name, sends });
    }

    /// Gives `per_mille` of 1,000 messages a delay level from 1 to 4.
    pub fn delayed(&mut self, per_mille: u64) -> &mut Draft {
        let mut random = self.random("delays");
        for client in &mut self.plan.clients {
            if let Client::Producer { sends, .. } = client {
                for send in sends {
                    send.delay_level = if random.chance(per_mille) { random.between(1, 4) as u32 } else { 0 };
                }
            }
        }
        self
    }

    /// Makes `per_mille` of 1,000 messages timed messages, with a delay drawn from `wait_ms`.
    pub fn timed(&mut self, per_mille: u64, wait_ms: RangeInclusive<u64>) -> &mut Draft {
        let mut random = self.random("times");
        for client in &mut self.plan.clients {
            if let Client::Producer { sends, .. } = client {
                for send in sends.iter_mut() {
                    let is_timed = random.chance(per_mille);
                    // Many messages become due in the same second, and some in the same millisecond.
                    let wait = random.between(*wait_ms.start(), *wait_ms.end()) as u32;
                    send.timer_ms = if is_timed { wait } else { 0 };
                }
            }
        }
        self
    }

    /// Recalls `per_mille` of 1,000 timed messages, each at a random time up to a second after it is due.
    pub fn recalled(&mut self, per_mille: u64) -> &mut Draft {
        let mut random = self.random("recalls");
        for client in &mut self.plan.clients {
            if let Client::Producer { sends, .. } = client {
                for send in sends.iter_mut().filter(|send| send.timer_ms > 0) {
                    let chosen = random.chance(per_mille);
                    let near = random.below(2) == 0;
                    let end = u64::from(send.timer_ms) + 1_000;
                    let at = if near { random.between(end.saturating_sub(1_500), end) } else { random.between(1, end) };
                    send.recall_ms = if chosen { at.max(1) as u32 } else { 0 };
                }
            }
        }
        self
    }

    /// Changes every send drawn so far.
    pub fn each_send(&mut self, mut change: impl FnMut(&mut Send)) -> &mut Draft {
        for client in &mut self.plan.clients {
            if let Client::Producer { sends, .. } = client {
                sends.iter_mut().for_each(&mut change);
            }
        }
        self
    }

    /// Joins the sends drawn so far into batches of `len` messages, each of which must be stored whole or not at all.
    pub(crate) fn batches(&mut self, len: u64) -> &mut Draft {
        self.each_send(|send| {
            if !send.message.is_multiple_of(len) {
                send.manner = SendMode::Batched;
                send.after_us = 0;
            }
        });
        self.is_usual = true;
        self.expect(Expect::WholeBatches)
    }

    /// Sets the minimum duration of the run, even if its clients finish earlier.
    pub fn rest(&mut self, millis: u64) -> &mut Draft {
        self.plan.rest_ms = millis;
        self
    }

    /// Adds a consumer group that sends `hands_back_per_mille` of 1,000 messages back for a retry.
    pub fn consumer(&mut self, group: &str, hands_back_per_mille: u64) -> &mut Draft {
        let name = format!("consumer-{group}");
        self.plan.clients.push(Client::Consumer { name, group: group.to_owned(), hands_back_per_mille, at_us: 0 });
        self
    }

    /// Adds `times` faults of the named kinds, at random times during the workload.
    pub fn faults(&mut self, times: RangeInclusive<u64>, names: &[&str]) -> &mut Draft {
        let purpose = format!("faults {names:?}");
        for index in 0..self.between(&purpose, times) {
            let mut random = self.random(&format!("{purpose} {index}"));
            let name: &&str = random.pick(names);
            let kind = kind(name).expect("a kind of fault");
            self.add(random, kind.draw);
        }
        self
    }

    /// Adds `times` faults that `draw` generates, at random times during the workload.
    pub fn fault(&mut self, times: RangeInclusive<u64>, purpose: &str, draw: fn(&mut Draw<'_>) -> Fault) -> &mut Draft {
        for index in 0..self.between(purpose, times) {
            self.add(self.random(&format!("{purpose} {index}")), draw);
        }
        self
    }

    /// Adds `times` faults of the named kinds, each triggered shortly after one of the events in `moments`.
    pub fn aimed(&mut self, times: RangeInclusive<u64>, names: &[&str], moments: &[Moment]) -> &mut Draft {
        let first = self.plan.faults.len();
        let purpose = format!("aimed {names:?} {moments:?}");
        for index in 0..self.between(&purpose, times) {
            let mut random = self.random(&format!("{purpose} {index}"));
            let name: &&str = random.pick(names);
            self.add(random, kind(name).expect("a kind of fault").draw);
        }
        self.aim_from(first, moments)
    }

    /// Adds `times` faults that `draw` generates, each triggered shortly after one of the events in `moments`.
    pub fn aimed_fault(
        &mut self,
        times: RangeInclusive<u64>,
        purpose: &str,
        moments: &[Moment],
        draw: fn(&mut Draw<'_>) -> Fault,
    ) -> &mut Draft {
        let first = self.plan.faults.len();
        self.fault(times, purpose, draw).aim_from(first, moments)
    }

    /// Adds `times` faults of the named kinds, each between a write to the commit log and the end of its fsync.
    pub(crate) fn before_sync(&mut self, times: RangeInclusive<u64>, names: &[&str]) -> &mut Draft {
        /// The shortest duration of a simulated fsync.
        const SYNC_MIN_US: u64 = 20;
        let first = self.plan.faults.len();
        self.aimed(times, names, &[Moment::LogWrite]);
        for trigger in self.plan.faults[first..].iter_mut().flat_map(|timed| &mut timed.after) {
            trigger.delay_us %= SYNC_MIN_US;
            trigger.within_us = 0;
        }
        self
    }

    /// Changes `per_mille` of 1,000 of the broker faults planned so far, so that one of the events in `moments`
    /// triggers them instead of a fixed time. Such a fault is dropped if its event has not occurred when the other
    /// faults end.
    pub(crate) fn aim_some(&mut self, per_mille: u64, moments: &[Moment]) -> &mut Draft {
        let mut random = self.random("aim some");
        let mut is_aimed = |timed: &Timed| {
            let is_broker = timed.fault.machine().is_some_and(|machine| machine.starts_with("broker"));
            timed.after.is_none() && is_broker && random.chance(per_mille)
        };
        let (aimed, others): (Vec<Timed>, Vec<Timed>) = self.plan.faults.drain(..).partition(|timed| is_aimed(timed));
        let first = others.len();
        self.plan.faults = [others, aimed].concat();
        self.aim_from(first, moments);
        self.plan.faults[first..]
            .iter_mut()
            .flat_map(|timed| &mut timed.after)
            .for_each(|trigger| trigger.within_us = 0);
        self
    }

    /// Makes each planned fault from index `first` on wait for a random one of the events in `moments`. If the fault
    /// hits a broker and the event is one that occurs at servers, it has to occur at that same broker.
    fn aim_from(&mut self, first: usize, moments: &[Moment]) -> &mut Draft {
        for index in first..self.plan.faults.len() {
            let mut random = self.random(&format!("aim {index}"));
            let timed = &mut self.plan.faults[index];
            let event = random.pick(moments).clone();
            let on = timed.fault.machine().filter(|machine| event.is_at_server() && machine.starts_with("broker"));
            let nth = *random.pick(&[1, 1, 1, 2, 3]);
            let most_us = *random.pick(&AIM_US);
            timed.after = Some(Trigger { event, on, nth, delay_us: random.below(most_us), within_us: AIM_WITHIN_US });
        }
        self
    }

    /// Adds one fault exactly as given.
    pub fn push(&mut self, at_us: u64, after: Option<Trigger>, fault: Fault) -> &mut Draft {
        self.plan.faults.push(Timed { at_us, after, fault });
        self
    }

    /// Declares that the scenario runs clients of its own on `machines` for `seconds`. Faults are drawn within that
    /// time.
    pub fn own_clients(&mut self, machines: &[&str], seconds: u64) -> &mut Draft {
        self.own_clients = (machines.iter().map(ToString::to_string).collect(), seconds * 1_000_000);
        self
    }

    /// Sets the CLI commands that the run interrupts.
    pub(crate) fn interrupt(&mut self, interruptions: Interruptions) -> &mut Draft {
        self.plan.interruptions = Some(interruptions);
        self
    }

    /// The plan so far.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    fn add(&mut self, mut random: Stream, draw: fn(&mut Draw<'_>) -> Fault) {
        let window = match self.plan.workload_us() {
            0 => self.own_clients.1,
            workload => workload,
        };
        // Favour early times, at several scales, since a cluster's state is least settled at the beginning.
        let within = *random.pick(&[window, window, window / 10, window / 100]);
        let at_us = random.below(within.max(1));
        let mut roster = self.plan.targets();
        roster.clients.extend_from_slice(&self.own_clients.0);
        let fault = draw(&mut Draw::new(random, &roster));
        self.plan.faults.push(Timed { at_us, after: None, fault });
    }

    /// Swarm testing: enables a random subset of the fault kinds whose harm is `allowed`. The subset has about 3, 12 or
    /// 40 % of them.
    pub fn swarm(&mut self, allowed: &[Harm]) -> &mut Draft {
        let heat = *self.random("heat").pick(&[30, 120, 400]);
        for kind in kinds().filter(|kind| allowed.contains(&kind.harm)) {
            let mut random = self.random(&format!("swarm {}", kind.name));
            if random.chance(heat) {
                for index in 0..random.between(1, 3) {
                    self.add(self.random(&format!("swarm {} {index}", kind.name)), kind.draw);
                }
            }
        }
        self
    }

    /// Adds a random mix of the faults that SYNC_FLUSH must survive, for `seconds`, while the scenario runs its own
    /// clients on `machines`. Faults hit the clients' links, but not their processes.
    pub fn swarm_around(&mut self, machines: &[&str], seconds: u64) -> &mut Draft {
        self.own_clients(machines, seconds).swarm(&[
            Harm::Delay,
            Harm::Unsynced,
            Harm::Process,
            Harm::UnsyncedAndProcess,
        ]);
        // Leave out corrupted frames too: the remoting protocol has no checksum, so the client library cannot prevent a
        // broker from storing a corrupted send.
        let unfit = |fault: &Fault| matches!(fault, Fault::Client(_) | Fault::Wire(WireFault::DamageFrames(_)));
        self.plan.faults.retain(|timed| !unfit(&timed.fault));
        self
    }

    /// In some runs, loses one of several brokers or NameServers for good. The others must keep working without it.
    pub fn minority_lost(&mut self) -> &mut Draft {
        let mut random = self.random("minority");
        let roster = self.plan.roster();
        let spare =
            |names: &[String]| names.len().checked_sub(1).filter(|last| *last > 0).map(|last| names[last].clone());
        let candidates: Vec<String> =
            [spare(&roster.brokers), spare(&roster.nameservers)].into_iter().flatten().collect();
        if !candidates.is_empty() && random.below(3) == 0 {
            let machine = random.pick(&candidates).clone();
            self.plan.lasting.push(Fault::lost_for_good(machine));
        }
        self
    }

    /// Adds a fault that begins when the others have ended. The rest of the cluster must keep working while it lasts.
    pub(crate) fn lasting(&mut self, fault: Fault) -> &mut Draft {
        self.plan.lasting.push(fault);
        self
    }

    /// Adds `times` pairs of faults, in which the second comes at most `within_us` after the first.
    pub fn chained(
        &mut self,
        times: RangeInclusive<u64>,
        purpose: &str,
        [first, second]: [fn(&mut Draw<'_>) -> Fault; 2],
        within_us: u64,
    ) -> &mut Draft {
        for index in 0..self.between(purpose, times) {
            self.add(self.random(&format!("{purpose} {index}")), first);
            let mut random = self.random(&format!("{purpose} {index} then"));
            let after = self.plan.faults.last().map_or(0, |timed| timed.at_us) + random.below(within_us.max(1));
            self.add(random, second);
            self.plan.faults.last_mut().expect("one was just added").at_us = after;
        }
        self
    }

    /// Redraws the size of every message body from `bytes`.
    pub fn sizes(&mut self, bytes: RangeInclusive<u64>) -> &mut Draft {
        let mut random = self.random("sizes");
        self.each_send(|send| send.bytes = random.between(*bytes.start(), *bytes.end()) as u32)
    }

    /// Changes every fault drawn so far.
    pub fn each_fault(&mut self, change: impl FnMut(&mut Timed)) -> &mut Draft {
        self.plan.faults.iter_mut().for_each(change);
        self
    }

    /// Adds a condition that the run must meet, besides the usual checkers.
    pub fn expect(&mut self, expect: Expect) -> &mut Draft {
        self.plan.expect.push(expect);
        self
    }

    fn between(&self, purpose: &str, range: RangeInclusive<u64>) -> u64 {
        self.random(purpose).between(*range.start(), *range.end())
    }
}

/// Draws the size of a message body. Most bodies are small.
fn size(random: &mut Stream) -> u32 {
    let most = *random.pick(&BYTES);
    (8 + random.below(most)) as u32
}
