//! The machines of a run on turmoil: starts and ends their processes, cuts their links, and lets time pass.

use std::cell::RefCell;
use std::future::{pending, poll_fn};
use std::net::IpAddr;
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};

use futures::future::LocalBoxFuture;
use tokio::runtime::Handle;

use super::disk::Drive;
use super::process::{Dice, Digest, EPOCH, Process};
use crate::env::Rng;

/// The step in which turmoil runs each machine in turn. Timers keep their resolution of 1 ms within it, but a packet
/// arrives only at the beginning of a step. Most of a run's CPU time is spent for each step.
const STEP: Duration = Duration::from_millis(20);
const LATENCY_MAX: Duration = Duration::from_millis(50);
/// turmoil panics if more connections than this wait for a listener.
const BACKLOG: usize = 1 << 16;

/// The main task of a process.
pub(super) type Program = LocalBoxFuture<'static, ()>;

pub(super) struct Machines {
    sim: turmoil::Sim<'static>,
    all: Vec<Machine>,
    /// The pairs of machines between which the network holds back all packets, with the lower index first.
    held: Vec<(usize, usize)>,
    dice: Dice,
    pub digest: Digest,
}

pub(super) struct Machine {
    pub name: String,
    pub ip: IpAddr,
    pub drive: Drive,
    pub process: Option<Process>,
    /// What turmoil's host runs at its next start. Without it, the machine is up and refuses connections.
    next: Rc<RefCell<Option<(Process, Program)>>>,
}

impl Machines {
    pub fn new(dice: Dice) -> Machines {
        let sim = turmoil::Builder::new()
            .rng_seed(dice.next_u64())
            .epoch(UNIX_EPOCH + Duration::from_millis(EPOCH.0 as u64))
            .simulation_duration(Duration::MAX)
            .tick_duration(STEP)
            // Without any latency, a packet could reach a machine whose turn comes later, before it was sent.
            .min_message_latency(Duration::from_millis(1))
            .max_message_latency(LATENCY_MAX)
            .tcp_capacity(BACKLOG)
            .ephemeral_ports(20_000..=u16::MAX)
            .enable_random_order()
            .build();
        Machines { sim, all: Vec::new(), held: Vec::new(), dice, digest: Digest::default() }
    }

    /// Adds a machine that is switched off, and returns its index.
    pub fn add(&mut self, name: &str) -> usize {
        let next = Rc::<RefCell<Option<(Process, Program)>>>::default();
        let given = Rc::clone(&next);
        self.sim.host(name, move || {
            let mut main = given.take().map(|(process, program)| Main::new(process, program));
            async move {
                if let Some(main) = &mut main {
                    poll_fn(|cx| main.program.as_mut().poll(cx)).await;
                }
                pending().await
            }
        });
        let ip = self.sim.lookup(name);
        self.sim.crash(ip);
        self.all.push(Machine { name: name.to_owned(), ip, drive: Drive::default(), process: None, next });
        self.all.len() - 1
    }

    pub fn get(&self, index: usize) -> &Machine {
        &self.all[index]
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    pub fn now(&self) -> Duration {
        self.sim.elapsed()
    }

    pub fn step(&mut self) -> turmoil::Result {
        self.sim.step().map(drop)
    }

    /// Starts a process on a machine that has none.
    pub fn start(&mut self, index: usize, program: impl FnOnce(&Process, &Machine) -> Program) {
        let machine = &mut self.all[index];
        let process = Process::new(machine.ip, self.dice.split(), self.digest.clone());
        machine.next.replace(Some((process.clone(), program(&process, machine))));
        machine.process = Some(process);
        self.sim.bounce(machine.ip);
    }

    /// Ends a machine's process, whose connections are closed.
    pub fn kill(&mut self, index: usize) {
        let ip = self.end_process(index);
        self.sim.bounce(ip);
    }

    /// [`Machines::kill`] for a machine that nobody connects to. It then takes no CPU time.
    pub fn switch_off(&mut self, index: usize) {
        let ip = self.end_process(index);
        self.sim.crash(ip);
    }

    /// Ends a machine's process without a word to its peers, and loses a part of its unsynced writes.
    pub fn cut_power(&mut self, index: usize) {
        let ip = self.all[index].ip;
        let others: Vec<IpAddr> = self.all.iter().map(|other| other.ip).filter(|other| *other != ip).collect();
        others.iter().for_each(|other| self.sim.partition(ip, *other));
        self.switch_off(index);
        others.iter().for_each(|other| self.sim.repair(ip, *other));
        for (one, other) in &self.held {
            self.sim.hold(self.all[*one].ip, self.all[*other].ip);
        }
        self.all[index].drive.power_cut(&self.dice);
    }

    /// Holds back the packets between the machines that `is_cut`, and delivers those of all other pairs. So a connection
    /// survives a partition, as it does when TCP retransmits.
    pub fn set_partitions(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        for (one, other) in std::mem::take(&mut self.held) {
            self.sim.release(self.all[one].ip, self.all[other].ip);
        }
        for other in 0..self.all.len() {
            for one in (0..other).filter(|one| is_cut(*one, other)) {
                self.sim.hold(self.all[one].ip, self.all[other].ip);
                self.held.push((one, other));
            }
        }
    }

    fn end_process(&mut self, index: usize) -> IpAddr {
        if let Some(process) = self.all[index].process.take() {
            process.kill(self.now());
        }
        self.all[index].ip
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        (0..self.all.len()).for_each(|index| self.switch_off(index));
    }
}

/// A process's main task, which turmoil drops after all its other tasks.
struct Main {
    process: Process,
    program: Program,
    runtime: Handle,
}

impl Main {
    fn new(process: Process, program: Program) -> Main {
        Main { process, program, runtime: Handle::current() }
    }
}

impl Drop for Main {
    fn drop(&mut self) {
        {
            // A destructor may spawn a task, which panics outside a runtime. This runtime has ended, and drops the task.
            let _entered = self.runtime.enter();
            self.program = Box::pin(pending());
        }
        drop(std::mem::take(&mut *self.process.sockets.lock()));
    }
}
