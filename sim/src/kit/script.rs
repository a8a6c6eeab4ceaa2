//! Planned faults that are injected when a scenario reaches one of its named steps.
//!
//! Which machine is the master changes with each promotion, so such a fault may name a role, like [`MASTER`], instead
//! of a machine. The scenario supplies the roles' machines when it reaches the step.

use std::time::Duration;

use futures::FutureExt;

use crate::draft::Draft;
use crate::faults::role::names_machines;
use crate::faults::{Fault, NetFault, ProcessFault, WireFault};
use crate::plan::{Plan, Timed};
use crate::random::Stream;
use crate::stage::begin_faults;
use crate::triggers::{self, Moment, Trigger};
use crate::world::{NodeId, World};

/// The name that a fault uses for whichever machine is the master when it is injected.
pub(crate) const MASTER: &str = "master";
/// The length of a fault that lasts until the scenario ends it: longer than any of these scenarios.
pub(crate) const HELD_US: u64 = 3_000_000_000;

/// The faults of one run that wait for the scenario to reach a named step.
pub(crate) struct Script {
    world: World,
    faults: Vec<(Trigger, Fault)>,
    steps: Vec<&'static str>,
    /// The time at which all faults injected so far are over, except those that the scenario has to end.
    over_at: Duration,
}

impl Script {
    /// Takes the plan's faults that wait for a step of the scenario, and schedules all others.
    pub(crate) fn begin(world: &World, plan: &Plan) -> Script {
        let (own, faults): (Vec<Timed>, _) = plan.faults.iter().cloned().partition(Timed::waits_for_step);
        begin_faults(world, &Plan { faults, ..plan.clone() });
        let mut faults: Vec<_> = own.into_iter().filter_map(|timed| Some((timed.after?, timed.fault))).collect();
        faults.sort_by_key(|(trigger, _)| trigger.delay_us);
        Script { world: world.clone(), faults, steps: Vec::new(), over_at: Duration::ZERO }
    }

    /// Injects the faults that wait for the step `name`, each after its delay. Returns after the last one, with true if
    /// there was any.
    pub(crate) async fn step(&mut self, name: &'static str, roles: &[(&str, NodeId)]) -> bool {
        let world = &self.world;
        let reached = self.world.now();
        world.step(name);
        self.steps.push(name);
        let event = Moment::Step(name.to_owned());
        let nth = self.steps.iter().filter(|step| **step == name).count();
        let mut has_struck = false;
        for (trigger, fault) in self.faults.iter().filter(|(it, _)| it.event == event && it.nth as usize == nth) {
            world.sleep((reached + Duration::from_micros(trigger.delay_us)).saturating_sub(world.now())).await;
            if world.has_branched() {
                break;
            }
            let text = serde_json::to_string(fault).expect("faults are plain data");
            let cast = |text: String, (role, node): &(&str, NodeId)| {
                text.replace(&format!("{role:?}"), &format!("{:?}", world.name(*node)))
            };
            let fault: Fault = serde_json::from_str(&roles.iter().fold(text, cast)).expect("only names have changed");
            if let Err(violation) = names_machines(&fault, world, &[]) {
                world.violated_too(violation);
            }
            fault.apply(world);
            has_struck = true;
            if fault.lasts() < Duration::from_micros(HELD_US) {
                self.over_at = self.over_at.max(world.now() + fault.lasts());
            }
        }
        has_struck
    }

    /// Waits until the faults so far are over, except for those that the scenario has to end.
    pub(crate) async fn over(&self) {
        self.world.sleep(self.over_at.saturating_sub(self.world.now())).await;
    }

    /// Drops the faults that still wait for an event of the product, without waiting for the end of the others.
    pub(crate) fn disarm(&self) {
        triggers::end(&self.world).now_or_never();
    }
}

/// Adds a fault that is injected `delay_us` after the scenario has reached `step` for the `nth` time.
pub(crate) fn at_step(d: &mut Draft, step: &str, nth: u32, delay_us: u64, fault: Fault) {
    let trigger = Trigger { event: Moment::Step(step.to_owned()), on: None, nth, delay_us, within_us: 0 };
    d.push(0, Some(trigger), fault);
}

/// A fault that kills the machine's process, which stays down.
pub(crate) fn kill(machine: &str) -> Fault {
    Fault::Process(ProcessFault::Kill { machine: machine.to_owned(), down_us: HELD_US })
}

/// A fault that cuts the machine's power.
pub(crate) fn power_cut(machine: &str, down_us: u64) -> Fault {
    Fault::Process(ProcessFault::PowerCut { machine: machine.to_owned(), down_us })
}

/// A kill or a power cut; the machine stays down.
pub(crate) fn crash(machine: &str, random: &mut Stream) -> Fault {
    match random.chance(500) {
        true => kill(machine),
        false => power_cut(machine, HELD_US),
    }
}

/// A fault that pauses the machine's process until the scenario resumes it.
pub(crate) fn hang(machine: &str) -> Fault {
    Fault::Process(ProcessFault::Pause { machine: machine.to_owned(), for_us: HELD_US })
}

/// A fault that cuts the link between the master and `machine` until the scenario restores it.
pub(crate) fn cut_from_master(machine: String) -> Fault {
    Fault::Net(NetFault::Cut { a: MASTER.to_owned(), b: machine, for_us: HELD_US })
}

/// A fault that blocks the master's HA port: slaves no longer get its log, but still copy its topics, groups and
/// offsets.
pub(crate) fn hold_log() -> Fault {
    WireFault::ha_port_refuses(MASTER.to_owned(), HELD_US)
}

/// Plans faults by which the first master dies, hangs, or is cut off from all other servers, within `within_us` after
/// `step`.
pub(crate) fn master_is_lost(d: &mut Draft, step: &str, within_us: u64) {
    let mut random = d.random("master is lost");
    let roster = d.plan().roster();
    let delay_us = random.below(within_us.max(1));
    let faults = match random.below(5) {
        0 | 1 => vec![crash(MASTER, &mut random)],
        2 | 3 => vec![hang(MASTER)],
        _ => roster.slaves.into_iter().chain(roster.nameservers).map(cut_from_master).collect(),
    };
    faults.into_iter().for_each(|fault| at_step(d, step, 1, delay_us, fault));
}

/// Kills a process as an operator would, unless a fault has already done so.
pub(crate) fn stop(world: &World, node: NodeId) {
    world.resume_fully(node);
    if world.is_alive(node) {
        world.kill(node);
    }
}

/// Kills and restarts a process as an operator would, so that it gets its current settings.
pub(crate) fn restart(world: &World, node: NodeId) {
    stop(world, node);
    world.boot(node);
}
