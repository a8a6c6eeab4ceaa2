//! Kills, pauses and restarts simulated processes, and cuts the power of their machines.

use std::sync::Arc;

use futures::channel::oneshot;
use metaq::server::PopProbe;

use super::{Life, NodeId, World};
use crate::disk::{Choose, Drive};
use crate::history::Event;
use crate::sometimes;
use crate::trace::What;

impl World {
    /// Kills a machine's process. The kernel survives: it keeps the page cache, and closes the connections.
    pub fn kill(&self, node: NodeId) {
        self.note(node, What::Killed, &[], "");
        self.0.network.kill(node);
        self.end_life(node);
        self.disk(node).kill();
    }

    /// Cuts a machine's power. Unsynced data is lost or torn, and peers get no FIN or reset.
    pub fn power_cut(&self, node: NodeId) {
        self.note(node, What::PowerCut, &[], "");
        self.0.network.power_off(node);
        self.end_life(node);
        self.disk(node).showing_losses(Drive::power_cut);
    }

    /// Crashes a machine's kernel. Unsynced data is lost, but no write is torn. Peers get no FIN or reset.
    pub fn os_crash(&self, node: NodeId) {
        self.note(node, What::OsCrash, &[], "");
        self.0.network.power_off(node);
        self.end_life(node);
        self.disk(node).showing_losses(Drive::os_crash);
    }

    /// Like [`World::power_cut`], but `choose` decides which unsynced changes survive.
    pub fn power_cut_by(&self, node: NodeId, choose: &mut dyn Choose) {
        self.note(node, What::PowerCut, &[], "");
        self.0.network.power_off(node);
        self.end_life(node);
        self.disk(node).showing_losses(|disk| disk.power_cut_by(choose));
    }

    /// Makes the machine ready for a new process, which the scenario starts.
    pub fn restart(&self, node: NodeId) {
        let machine = {
            let mut nodes = self.nodes();
            let n = nodes.get_mut(&node).expect("a node of this world");
            assert!(!n.life.is_alive(), "kill {} before restarting it", n.name);
            n.life = Life::default();
            n.incarnation += 1;
            n.stop = None;
            n.stopped = false;
            n.machine
        };
        self.note(node, What::Restarted, &[], "");
        self.0.network.power_on(node);
        self.0.runtime.restart(machine);
    }

    /// Suspends all tasks of a node, as a long garbage collection or SIGSTOP does. Its kernel keeps running.
    pub fn pause(&self, node: NodeId) {
        self.note(node, What::Paused, &[], "");
        let (machine, pauses) = self.change(node, |n| {
            n.pauses += 1;
            (n.machine, n.pauses)
        });
        sometimes!(pauses > 1, "a machine was paused twice at once");
        self.0.runtime.pause(machine);
    }

    /// Ends one [`World::pause`]. The node resumes when no pause is left.
    pub fn resume(&self, node: NodeId) {
        let (machine, left) = self.change(node, |n| {
            n.pauses = n.pauses.saturating_sub(1);
            (n.machine, n.pauses)
        });
        if left == 0 {
            self.note(node, What::Resumed, &[], "");
            self.0.runtime.resume(machine);
        }
    }

    /// Ends every [`World::pause`] of a node.
    pub fn resume_fully(&self, node: NodeId) {
        if self.with(node, |n| n.pauses) > 0 {
            self.change(node, |n| n.pauses = 1);
            self.resume(node);
        }
    }

    /// Sets the function that starts a machine's process. [`World::boot`] calls it.
    pub fn set_program(&self, node: NodeId, program: impl Fn(&World) + Send + Sync + 'static) {
        self.change(node, |n| n.program = Some(Arc::new(program)));
    }

    /// True if a machine has a program to run.
    pub fn has_program(&self, node: NodeId) -> bool {
        self.with(node, |n| n.program.is_some())
    }

    /// Starts a machine's process, which must not run already.
    pub fn run_program(&self, node: NodeId) {
        if let Some(program) = self.with(node, |n| n.program.clone()) {
            program(self);
        }
    }

    /// Powers on a dead machine and starts its program. Does nothing if the machine is running or has no program.
    pub fn boot(&self, node: NodeId) {
        let program = self.with(node, |n| n.program.clone());
        if let (Some(program), false) = (program, self.is_alive(node)) {
            self.restart(node);
            program(self);
        }
    }

    /// Registers the channel through which [`World::ask_to_stop`] signals the node's current process.
    pub fn can_be_stopped(&self, node: NodeId, stop: oneshot::Sender<()>) {
        self.change(node, |n| n.stop = Some(stop));
    }

    /// Registers the probe through which checkers read the POP state of this machine's broker.
    pub(crate) fn set_pop_probe(&self, node: NodeId, probe: PopProbe) {
        self.change(node, |n| n.pop_probe = Some(probe));
    }

    /// The probe for the POP state of this machine's broker, or `None` while no broker serves there.
    pub(crate) fn pop_probe(&self, node: NodeId) -> Option<PopProbe> {
        self.with(node, |n| n.pop_probe.clone())
    }

    /// Asks a process to stop, as SIGTERM does. Returns false if it has no stop channel, or was asked before.
    pub fn ask_to_stop(&self, node: NodeId) -> bool {
        let stop = self.change(node, |n| n.stop.take());
        self.note(node, What::AskedToStop, &[], "");
        stop.is_some_and(|stop| stop.send(()).is_ok())
    }

    /// True while a node's process is alive, is not paused, and has a stop channel that was not used yet.
    pub fn is_serving(&self, node: NodeId) -> bool {
        self.is_up(node) && self.with(node, |n| n.stop.is_some())
    }

    /// Records that a node's process has finished a requested shutdown.
    pub fn stopped(&self, node: NodeId) {
        self.note(node, What::Stopped, &[], "");
        self.change(node, |n| n.stopped = true);
    }

    /// True once a node's process has finished a requested shutdown.
    pub fn has_stopped(&self, node: NodeId) -> bool {
        self.with(node, |n| n.stopped)
    }

    /// Allows a node's process to exit by itself, or to fail at its start, because a disk fault is active.
    pub fn excuse(&self, node: NodeId) {
        self.change(node, |n| n.excuses += 1);
    }

    /// Ends one [`World::excuse`]. The current process, which may have seen the fault, is still allowed to exit, but
    /// later ones are not.
    pub fn end_excuse(&self, node: NodeId) {
        let life = self.incarnation(node);
        self.change(node, |n| (n.excuses, n.excused_life) = (n.excuses.saturating_sub(1), Some(life)));
    }

    /// True if a disk fault allows a node's process to exit by itself.
    pub fn is_excused(&self, node: NodeId) -> bool {
        let life = self.incarnation(node);
        self.with(node, |n| n.excuses > 0 || n.excused_life == Some(life))
    }

    /// Ends every [`World::excuse`] of a node, and returns whether there was one.
    pub fn take_excuse(&self, node: NodeId) -> bool {
        self.change(node, |n| std::mem::take(&mut n.excuses) > 0)
    }

    /// The number of the node's current process: 1 at first, and one more after each restart.
    pub fn incarnation(&self, node: NodeId) -> u64 {
        self.with(node, |n| n.incarnation)
    }

    fn end_life(&self, node: NodeId) {
        let machine = self.change(node, |n| {
            n.life.end();
            n.pop_probe = None;
            n.machine
        });
        self.0.runtime.kill(machine);
        let name = self.with(node, |n| n.name.clone());
        self.history().add(node, Event::Down(name.as_str().into()));
    }
}
