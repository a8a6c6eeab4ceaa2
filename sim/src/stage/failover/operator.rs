//! Resolves roles such as `@master` to machines, and injects the faults and operator actions that are specific to
//! automatic failover.

use std::future::Future;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::env::Disk;
use metaq::proto::controller::Order;
use metaq::proto::remoting::{Command, own_request, response};
use metaq::store::epoch::Lineage;

use super::checkers::LIVELY;
use super::machines::NAMESERVER_DATA;
use super::{LOOK_EVERY, WHOLE_WITHIN};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::cluster::STOP_LIMIT;
use crate::disk::{Snapshot, disk_of};
use crate::faults::{DiskFate, GroupFault, Roles, has_stale_names, role};
use crate::plan::broker_name;
use crate::sometimes;
use crate::stage::Stage;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

impl Roles for Stage {
    fn holder(&self, name: &str, broker: usize) -> Option<NodeId> {
        let leader = || self.watch().voters.leader().or(self.controllers.first().copied());
        match name {
            role::MASTER => self.master(broker).or(self.members.get(broker)?.first().copied()),
            role::FORMER => self.watch().groups.get(broker)?.former,
            role::SLAVE => self.slaves(broker)?.first().copied(),
            role::LAST_SLAVE => self.slaves(broker)?.last().copied(),
            role::LEADER => leader(),
            role::FOLLOWER => {
                let leader = leader();
                self.controllers.iter().copied().find(|node| Some(*node) != leader)
            }
            _ => None,
        }
    }

    fn begin(&self, fault: &GroupFault) -> bool {
        let stage = self.clone();
        let us = Duration::from_micros;
        let find = |machine: &str| self.world.find(machine).filter(|node| self.world.is_alive(*node));
        match *fault {
            _ if self.plan.failover.is_none() => false,
            GroupFault::Restart { ref machine, down_us } => {
                let Some(node) = find(machine) else { return false };
                self.proceed(async move { stage.restart(node, us(down_us)).await })
            }
            GroupFault::Promote { ref machine, force } => {
                let Some(node) = find(machine) else { return false };
                self.proceed(async move {
                    stage.promote(node, force).await;
                    Ok(())
                })
            }
            GroupFault::RollingRestart { down_us } => self.proceed(async move { stage.roll(us(down_us)).await }),
            GroupFault::MoveIn { down_us } => self.proceed(async move { stage.move_in(us(down_us)).await }),
            GroupFault::MoveOut { down_us } => self.proceed(async move { stage.move_out(us(down_us)).await }),
            GroupFault::ControllersWiped { down_us } => {
                self.proceed(async move { stage.wipe_controllers(us(down_us)).await })
            }
            GroupFault::DiskEmptied { ref machine, down_us } => {
                self.destroy_data(machine, DiskFate::Emptied, us(down_us))
            }
            GroupFault::SnapshotRestored { ref machine, for_us, down_us } => {
                let Some(node) = self.world.find(machine) else { return false };
                self.proceed(async move {
                    stage.return_from_snapshot(node, us(for_us), us(down_us)).await;
                    Ok(())
                })
            }
            GroupFault::FirstRecordRots { ref machine, down_us } => {
                self.destroy_data(machine, DiskFate::FirstRecordRots, us(down_us))
            }
            GroupFault::OldestSegmentLost { ref machine, down_us } => {
                self.destroy_data(machine, DiskFate::OldestSegmentLost, us(down_us))
            }
        }
    }

    /// Whether a fault may destroy synced data on `node`. This is allowed on only one machine per run, and without
    /// automatic failover never on a master.
    fn may_lose_data(&self, node: NodeId, fate: DiskFate) -> bool {
        let Some(broker) = self.broker_of(node) else { return false };
        let is_possible = match fate {
            _ if self.plan.failover.is_none() && node == self.present_master(broker) => false,
            DiskFate::Emptied => !has_stale_names(&self.world),
            DiskFate::FirstRecordRots => self.watch().has_confirmed() && fate.is_repairable(&self.world, node),
            DiskFate::OldestSegmentLost => {
                let shares =
                    |other: &NodeId| *other != node && DiskFate::shares_second_segment(&self.world, node, *other);
                fate.is_repairable(&self.world, node) && self.members[broker].iter().any(shares)
            }
            _ => true,
        };
        is_possible && *self.watch().data_loss_node.get_or_insert(node) == node
    }
}

impl Stage {
    /// Sends an operator's order to the controllers in turn, until one executes it. Returns false if none has after
    /// `limit`.
    pub async fn order(&self, order: &Order, limit: Duration) -> bool {
        let world = &self.world;
        let deadline = self.world.now() + limit;
        loop {
            for address in self.nameservers() {
                let request = Command::request(own_request::ORDER_GROUP)
                    .with_body(serde_json::to_vec(order).expect("it is JSON"));
                let answer = Remote::new(world.env(self.clients.admin), address).call(request, limit).await;
                if answer.is_ok_and(|answer| answer.code == response::SUCCESS) {
                    return true;
                }
                if world.now() > deadline {
                    return false;
                }
            }
            world.sleep(Duration::from_millis(300)).await;
        }
    }

    /// Stops a machine with SIGTERM, cuts its power once the process has exited, and starts it after `down`. The
    /// restart is abandoned if another fault kills the process first.
    pub async fn restart(&self, node: NodeId, down: Duration) -> Verdict {
        if self.switch_off(node).await? {
            self.world.sleep(down).await;
            self.world.boot(node);
        }
        Ok(())
    }

    /// Stops a machine with SIGTERM, and cuts its power once the process has exited. Returns `false` if another fault
    /// stopped or killed the process first.
    pub(crate) async fn switch_off(&self, node: NodeId) -> Result<bool, Violation> {
        let world = &self.world;
        let life = self.world.incarnation(node);
        if !world.ask_to_stop(node) {
            return Ok(false);
        }
        let is_same = || world.is_alive(node) && world.incarnation(node) == life;
        let has_ended = || match is_same() && !world.has_stopped(node) {
            true => Err(format!("{} does not end", world.name(node))),
            false => Ok(()),
        };
        self.wait(STOP_LIMIT * 2, "a broker stops cleanly", has_ended).await?;
        let has_stopped = is_same();
        if has_stopped {
            world.power_cut(node);
        }
        Ok(has_stopped)
    }

    /// Forces the election of the running member whose log is the most up to date. A learner is never chosen.
    pub(crate) async fn force_best(&self, broker: usize) {
        let log = |node: &NodeId| {
            let status = self.status(*node).filter(|_| !self.is_learner(*node))?;
            Some((*node, status.epochs.up_to(metaq::proto::PhysicalOffset(status.end))))
        };
        let logs: Vec<(NodeId, Lineage)> = self.members[broker].iter().filter_map(log).collect();
        // Among equal logs, prefer a member of the in-sync set: any other may have stale topics and offsets.
        let set = self.group(broker).map(|group| group.set.clone()).unwrap_or_default();
        let is_in_set =
            |node| self.status(node).and_then(|status| status.standing.id).is_some_and(|id| set.contains(&id));
        if let Some((node, _)) = logs.iter().max_by(|a, b| a.1.compare(&b.1).then(is_in_set(a.0).cmp(&is_in_set(b.0))))
        {
            self.promote(*node, true).await;
        }
    }

    pub(crate) async fn promote(&self, node: NodeId, force: bool) {
        let id = self.status(node).and_then(|status| status.standing.id);
        let Some((broker, id)) = self.broker_of(node).zip(id) else { return };
        // Tell the checkers about the forced election before requesting it. They allow it until it happens, since the
        // controllers may execute it after the request has timed out.
        if force {
            self.watch().groups[broker].forced.insert(id);
        }
        let order = Order::Promote { name: broker_name(broker), id: Some(id), force };
        let is_done = self.order(&order, Duration::from_secs(3)).await;
        sometimes!(is_done && !force, "an operator switched the master");
    }

    /// A replica group's members other than the master and a learner. The electable members of the in-sync set come
    /// first, then the rest of that set, then those outside it.
    fn slaves(&self, broker: usize) -> Option<Vec<NodeId>> {
        let master = self.holder(role::MASTER, broker);
        let others = self.members.get(broker)?.iter().filter(|node| Some(**node) != master && !self.is_learner(**node));
        let mut slaves = others.copied().collect::<Vec<_>>();
        let group = self.group(broker).unwrap_or_default();
        slaves.sort_by_key(|node| {
            let id = group.set.iter().find(|id| self.machine_of(&group, **id) == Some(*node));
            id.map_or(2, |id| u8::from(!group.trusts(*id)))
        });
        Some(slaves)
    }

    fn proceed(&self, procedure: impl Future<Output = Verdict> + Send + 'static) -> bool {
        let stage = self.clone();
        self.failover.procedures.fetch_add(1, Ordering::Relaxed);
        self.world.spawn_here(async move {
            if let Err(violation) = procedure.await {
                stage.world.violated(violation);
            }
            stage.failover.procedures.fetch_sub(1, Ordering::Relaxed);
        });
        true
    }

    fn destroy_data(&self, machine: &str, fate: DiskFate, down: Duration) -> bool {
        let world = &self.world;
        let Some(node) = world.find(machine).filter(|node| self.may_lose_data(*node, fate)) else { return false };
        if world.is_alive(node) {
            world.kill(node);
        }
        fate.destroy_data(world, node);
        world.later(down, move |world| world.boot(node));
        true
    }

    /// Takes a snapshot now, and returns to it after `age`, unless the cluster could not make up for that. Another
    /// member has to be trusted, and no other voter may lack the entries that this one loses.
    async fn return_from_snapshot(&self, node: NodeId, age: Duration, down: Duration) {
        let world = &self.world;
        let replacements = || world.noted(node, |noted| (noted.what == What::DiskReplaced).then_some(())).len();
        let before = replacements();
        let snapshot = world.disk(node).snapshot();
        world.sleep(age).await;
        let may_lose_data = || match self.broker_of(node) {
            Some(_) => self.may_lose_data(node, DiskFate::Emptied),
            None => !has_stale_names(world) && *self.watch().data_loss_node.get_or_insert(node) == node,
        };
        let is_spare = !self.controllers.contains(&node) || self.watch().voters.are_level(&self.controllers);
        let has_copy = self.broker_of(node).and_then(|broker| self.group(broker)).is_none_or(|group| {
            group.trusted().any(|id| self.machine_of(&group, id).is_some_and(|other| other != node))
        });
        // The store of a disk that was replaced meanwhile may have been forgotten.
        if replacements() == before && is_spare && has_copy && may_lose_data() {
            self.restore(node, snapshot);
            world.sleep(down).await;
            world.boot(node);
        }
    }

    /// Kills a machine, and puts a snapshot in place of its disk.
    pub(crate) fn restore(&self, node: NodeId, snapshot: Snapshot) {
        if self.world.is_alive(node) {
            self.world.kill(node);
        }
        self.world.disk(node).restore(snapshot);
        self.watch().voters.on_restored(node);
        sometimes!("a host returned from a snapshot");
    }

    async fn roll(&self, down: Duration) -> Verdict {
        let _turn = self.failover.turn.lock().await;
        for node in self.servers() {
            let whole = self.become_whole().await;
            // Abandon the rolling restart if other faults have left a replica group that needs a forced election, which
            // comes only after all faults.
            if (0..self.members.len()).filter_map(|broker| self.group(broker)).any(|group| self.needs_force(&group)) {
                return Ok(());
            }
            whole?;
            self.restart(node, down).await?;
            self.world.sleep(LOOK_EVERY).await;
        }
        sometimes!("all members were restarted in turn");
        Ok(())
    }

    async fn move_in(&self, down: Duration) -> Verdict {
        let _turn = self.failover.turn.lock().await;
        for node in &self.controllers {
            self.machines().peers.insert(*node, self.nameservers());
            self.restart(*node, down).await?;
        }
        for node in self.members.iter().flat_map(|members| members.iter().rev()) {
            self.machines().flagged.insert(*node);
            self.restart_and_serve(*node, down).await?;
        }
        self.become_whole().await?;
        sometimes!("a running group was moved in");
        Ok(())
    }

    async fn wipe_controllers(&self, down: Duration) -> Verdict {
        let _turn = self.failover.turn.lock().await;
        let world = &self.world;
        self.become_whole().await?;
        for node in &self.controllers {
            world.kill(*node);
            let _ = disk_of(world, *node).remove_dir_all(&Path::new(NAMESERVER_DATA).join("controller"));
            world.disk(*node).settle();
        }
        let wiped = world.now();
        self.watch().groups.iter_mut().for_each(|group| group.is_forgotten = true);
        world.sleep(down).await;
        self.controllers.iter().for_each(|node| world.boot(*node));
        let is_adopted = || match self.watch().groups.iter().any(|group| group.is_forgotten) {
            true => Err(format!("a group that the controllers lost at {wiped:.3?} is not adopted")),
            false => Ok(()),
        };
        self.wait(WHOLE_WITHIN, LIVELY, is_adopted).await?;
        sometimes!("a group was adopted after the loss of all controllers");
        Ok(())
    }

    async fn move_out(&self, down: Duration) -> Verdict {
        let _turn = self.failover.turn.lock().await;
        self.become_whole().await?;
        for (broker, members) in self.members.iter().enumerate() {
            if self.group(broker).is_none_or(|group| group.manual) {
                continue;
            }
            if !self.order(&Order::Manual { name: broker_name(broker) }, WHOLE_WITHIN).await {
                return Err(Violation::new("an administrator's request is carried out", "broker manual is refused"));
            }
            let is_manual = |node: &NodeId| {
                self.status(*node).is_some_and(|it| it.standing.phase == metaq::actors::failover::Phase::Manual)
            };
            let all_are = || members.iter().all(is_manual).then_some(()).ok_or("a member is not back by hand".into());
            self.wait(WHOLE_WITHIN, LIVELY, all_are).await?;
            for node in members {
                self.machines().flagged.remove(node);
                self.restart_and_serve(*node, down).await?;
            }
            sometimes!("a running group was moved out");
        }
        Ok(())
    }

    async fn restart_and_serve(&self, node: NodeId, down: Duration) -> Verdict {
        self.restart(node, down).await?;
        let serves = || self.broker(node).map(drop).ok_or_else(|| format!("{} has not started", self.world.name(node)));
        self.wait(WHOLE_WITHIN, "a broker starts", serves).await?;
        self.world.sleep(Duration::from_millis(500)).await;
        Ok(())
    }
}
