//! The checkers of the failover invariants INV-FO-1 to 10. They run at each change that a controller applies, at each
//! response that a client gets, and every 50 ms.
//!
//! [`rules`] checks successive versions of a replica group's state, and [`copies`] compares them with the disks.
//! [`voters`] checks the controllers' Raft state, and [`news`] how soon the members receive a new version. INV-FO-10 is
//! checked at the end of a run, and INV-FO-8 by the scenarios that change tables.

mod copies;
mod news;
mod rules;
mod voters;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metaq::actors::controller::Observation;
use metaq::actors::failover::{FailoverStatus, Phase};
use metaq::proto::controller::Group;

use self::copies::Copies;
use self::voters::Voters;
use super::LOOK_EVERY;
use super::steps;
use super::terms::Terms;
use crate::checkers::Violation;
use crate::exemptions::Losses;
use crate::history::{Event, Message};
use crate::sometimes;
use crate::stage::Stage;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

/// The name of the checker that only one process of one member acts as the master of each epoch (INV-FO-1).
pub const ONE_MASTER: &str = "an epoch has one master";
/// The name of the checker that each electable member of the in-sync set holds every confirmed record (INV-FO-2). A
/// member is exempt if its machine has lost data since it started, or if its disk has corruption.
pub const TRUSTED: &str = "a trusted member has all that was confirmed";
/// The name of the checker that a newly elected master holds every confirmed record (INV-FO-3). The checkers of the
/// clients' history cover this too. Forced elections are exempt, and so are records that faults destroyed on every
/// member of the in-sync set.
pub const INHERITED: &str = "a new master has all that was confirmed";
/// The name of the checker that, once a new master has begun its epoch, no earlier master confirms a record that the
/// new one lacks (INV-FO-4). A member whose disk has lost or corrupted data is exempt.
pub const FENCED: &str = "an old master confirms nothing that its successor lacks";
/// The name of the checker that the members whose acknowledgements a master waits for include the whole in-sync set, as
/// the controllers have it (INV-FO-5).
pub const COUNTED: &str = "a master counts the whole in-sync set";
/// The name of the checker that no removal from the in-sync set leaves fewer than `minInSyncReplicas` electable members
/// (INV-FO-6). A forced election is exempt.
pub const MINIMUM: &str = "no shrink goes below minInSyncReplicas";
/// The name of the checker that the controllers elect only a member that the election rules allow (INV-FO-7). A forced
/// election is exempt, and so is an adoption, in which the controllers take over an existing replica group.
pub const ELECTED: &str = "only force elects outside the rules";
/// The name of the checker that confirmed messages which a forced election truncates from a member's log are kept in
/// its folder `parked/` (INV-FO-7). Messages are exempt if the member had not fsynced them, or if they follow a hole
/// that a crash left in its log.
pub const PARKED: &str = "what a forced election cuts is quarantined";
/// The name of the checker that an acknowledged change of a broker's tables (topics, groups, users and so on) survives
/// an election (INV-FO-8). Only scenarios that change tables use it. The generated workload checks this with its model.
pub const TABLES: &str = "an acknowledged change of a table survives";
/// The name of the checker that a restarted controller still has every Raft vote and entry that it acknowledged
/// (INV-FO-9). Entries that a later leader may have truncated are exempt, and so is a return from a snapshot.
pub const VOTERS: &str = "a voter remembers what it has answered";
/// The name of the checker that each replica group accepts sends within 15 s of the last fault, and that elections stop
/// (INV-FO-10). If no electable member is left and one of the in-sync set is gone for good, the run forces an election
/// and restarts the deadline.
pub const LIVELY: &str = "a group recovers by itself";
/// The name of the checker that the loss of a slave causes no election. Only `failover_slave` uses it.
pub const STAYS: &str = "a healthy master stays";
/// The name of the checker that every NameServer's route has the elected master within 15 s.
pub const ONE_ROUTE: &str = "routes name the elected master";

/// The name of the checker that members receive a change of their replica group promptly. It runs only while the groups
/// form on a LAN, because any fault may delay a response.
const AT_ONCE: &str = "members hear of a change at once";

/// The checkers' observations of one replica group.
#[derive(Default)]
pub struct Watched {
    pub newest: Option<Arc<Group>>,
    /// When the newest version of the replica group's state was first applied by any controller.
    applied_at: Duration,
    /// The machine of the previous master.
    pub former: Option<NodeId>,
    /// Members whose election an operator has forced.
    pub forced: BTreeSet<u64>,
    /// Whether the controllers have lost their files. They then rebuild the replica group's state from what its running
    /// members report, so the next version does not follow from the previous one.
    pub is_forgotten: bool,
    /// The versions of the replica group's state, by version number. They go back to when the controllers began to
    /// manage the group, or began again after losing their files.
    versions: BTreeMap<u64, Arc<Group>>,
    /// The machine and start id (broker incarnation) that acted as the master of each epoch.
    masters: BTreeMap<i32, (NodeId, u64)>,
    /// When a member was last seen acting as master in the epoch that was the group's newest at that time.
    served_at: Duration,
    /// The members that were running when the controllers deposed the last master. They may have reported their logs to
    /// the controllers before a later crash.
    outlived_master: BTreeSet<u64>,
    /// When each member last left the in-sync set.
    left_set_at: BTreeMap<u64, Duration>,
    copies: Copies,
}

/// The state of the failover checkers for one run.
#[derive(Default)]
pub struct Watch {
    pub groups: Vec<Watched>,
    /// True while the network is a LAN and no fault can have struck yet.
    pub is_calm: bool,
    pub voters: Voters,
    pub elections: u64,
    pub last_election: Duration,
    pub terms: Terms,
    pub losses: Arc<Losses>,
    /// The only machine on which this run's faults may destroy synced data.
    pub data_loss_node: Option<NodeId>,
    /// The messages that every consumer group has to receive. `consumed` has those that each group has received.
    pub stored: BTreeSet<Message>,
    pub consumed: BTreeMap<Arc<str>, BTreeSet<Message>>,
}

impl Watch {
    pub fn new(brokers: usize) -> Watch {
        Watch { groups: (0..brokers).map(|_| Watched::default()).collect(), ..Watch::default() }
    }

    /// Whether the durability guarantee allows the loss of a record of this message.
    pub fn is_void(&self, message: Message) -> bool {
        self.groups.iter().any(|group| group.copies.is_void(message))
    }

    pub fn has_confirmed(&self) -> bool {
        self.groups.iter().all(|group| !group.copies.is_empty())
    }
}

impl Stage {
    pub(super) fn start_watching(&self) {
        let stage = self.clone();
        self.world.history().watch(move |event| stage.report(stage.on_event(event)));
        let stage = self.clone();
        self.world.spawn_here(async move {
            loop {
                stage.world.sleep(LOOK_EVERY).await;
                (0..stage.members.len()).for_each(|broker| stage.report(stage.look(broker)));
            }
        });
    }

    /// Checks an event that the controller on `node` reports, such as a vote or an applied change.
    pub(super) fn observe(&self, node: NodeId, observation: Observation) {
        let verdict = self.watch().voters.see(node, &observation);
        match verdict {
            Ok(Some(step)) => self.world.note(node, What::Step, &[], step),
            Ok(None) => {}
            Err(finding) => {
                self.world.violated(Violation::new(VOTERS, format!("{}: {finding}", self.world.name(node))))
            }
        }
        if let Observation::Applied { groups, .. } = observation {
            groups.into_iter().for_each(|(_, group)| self.report(self.on_applied(node, Arc::new(group))));
        }
    }

    fn report(&self, verdict: Verdict) {
        if let Err(violation) = verdict {
            self.world.violated(violation);
        }
    }

    fn on_event(&self, event: &Event) -> Verdict {
        let mut watch = self.watch();
        match event {
            Event::Acknowledged(message, _)
            | Event::Scheduled(message, _)
            | Event::TimedFor(message, _)
            | Event::Found(message, _) => drop(watch.stored.insert(*message)),
            Event::Recalling(message) => drop(watch.stored.remove(message)),
            Event::Consumed(group, message, _) => {
                watch.consumed.entry(group.clone()).or_default().insert(*message);
            }
            _ => {}
        }
        drop(watch);
        match event {
            Event::Acknowledged(message, place) | Event::Consumed(_, message, place) => {
                self.on_client_saw(*message, place)
            }
            _ => Ok(()),
        }
    }

    fn on_applied(&self, node: NodeId, group: Arc<Group>) -> Verdict {
        let machine = group.members.keys().find_map(|id| self.machine_of(&group, *id));
        let Some(broker) = machine.and_then(|machine| self.broker_of(machine)) else { return Ok(()) };
        self.lacks_standby(&group, [])?;
        let (before, is_adoption) = {
            let watched = &mut self.watch().groups[broker];
            let before = watched.newest.clone();
            let is_adoption = std::mem::take(&mut watched.is_forgotten)
                || before.as_ref().is_none_or(|before| before.manual && group.version > before.version);
            if is_adoption {
                watched.versions.clear();
            }
            if let Some(known) = watched.versions.insert(group.version, group.clone()) {
                return rules::same(&known, &group);
            }
            watched.newest = Some(group.clone());
            watched.applied_at = self.world.now();
            (before.unwrap_or_default(), is_adoption)
        };
        self.world.note(node, What::Group, &[], &self.describe(&group));
        let is_election = group.master.is_some() && group.epoch != before.epoch;
        if !is_adoption {
            self.judge_change(broker, &before, &group)?;
            self.note_steps(&before, &group);
        }
        let leavers = before.set.difference(&group.set).map(|id| (*id, self.world.now()));
        self.watch().groups[broker].left_set_at.extend(leavers);
        if before.master != group.master {
            let runs = |id: &u64| self.machine_of(&group, *id).is_some_and(|node| self.world.is_alive(node));
            let outlived = group.set.iter().copied().filter(|id| group.master.is_none() && runs(id)).collect();
            self.watch().groups[broker].outlived_master = outlived;
        }
        if is_election {
            let former = self.machine_of(&before, before.elected);
            let mut watch = self.watch();
            watch.elections += 1;
            watch.last_election = self.world.now();
            watch.groups[broker].former = former;
        }
        self.look(broker)?;
        let newly_trusted = group.trusted().filter(|id| is_adoption || !before.trusts(*id));
        newly_trusted.into_iter().try_for_each(|id| self.has_everything(broker, &group, id, TRUSTED))?;
        self.joiners_have_the_epoch(broker, &before, &group)
    }

    fn judge_change(&self, broker: usize, before: &Group, group: &Group) -> Verdict {
        let elected = group.master.filter(|_| group.epoch != before.epoch);
        let is_forced = elected.is_some_and(|id| self.watch().groups[broker].forced.contains(&id));
        let since = self.watch().groups[broker].served_at;
        let outlived = self.watch().groups[broker].outlived_master.clone();
        let is_back = |id: u64| {
            outlived.contains(&id) || self.machine_of(before, id).is_some_and(|node| self.has_run_since(node, since))
        };
        let facts = rules::Facts { is_forced, is_sync_flush: self.plan.is_sync_flush(), is_back: &is_back };
        rules::change(before, group, &facts).map_err(|mut violation| {
            violation.finding += &format!("; {}, and {}", self.describe(before), self.describe(group));
            violation
        })?;
        if let Some(id) = elected.filter(|id| !before.trusts(*id)) {
            sometimes!(!is_forced && self.is_under_way(), "a doubted member was elected");
            self.watch().groups[broker].forced.remove(&id);
            self.excuse_losses(broker, before, id, is_forced);
        }
        Ok(())
    }

    /// True from the start of the workload until the final shutdown. Elections and changes of the in-sync set outside
    /// this time are routine, and must not hit coverage marks.
    fn is_under_way(&self) -> bool {
        let ends = self.world.noted(NodeId::WORLD, |it| (it.what == What::TheRunEnds).then_some(()));
        self.world.began() > Duration::ZERO && ends.is_empty()
    }

    fn has_run_since(&self, node: NodeId, since: Duration) -> bool {
        let starts = || self.world.noted(node, |it| (it.what == What::BrokerServes && it.at >= since).then_some(()));
        self.world.is_alive(node) || !starts().is_empty()
    }

    fn note_steps(&self, before: &Group, group: &Group) {
        let is_new = |id: &u64| before.members.get(id).map(|it| it.start) != group.members.get(id).map(|it| it.start);
        if group.epoch != before.epoch {
            sometimes!(self.is_under_way() && group.elected != before.elected, "another master was elected");
            self.world.step(steps::ELECTED);
        } else if !before.set.is_subset(&group.set) {
            sometimes!(self.is_under_way(), "the in-sync set shrank");
            self.world.step(steps::SHRUNK);
        } else if group.trusted().any(|id| !before.trusts(id)) {
            sometimes!(self.is_under_way(), "a member returned to the in-sync set");
            self.world.step(steps::EXPANDED);
        } else if group.members.keys().any(is_new) {
            self.world.step(steps::STARTED);
        }
    }

    /// Compares the status of each running member with the controllers' state of its replica group, and with the disks.
    fn look(&self, broker: usize) -> Verdict {
        let Some(group) = self.group(broker).filter(|group| !group.manual) else { return Ok(()) };
        for node in self.members[broker].iter().copied() {
            let Some(status) = self.status(node) else { continue };
            self.on_start_seen(broker, &group, node, status.standing.start)?;
            self.check_version_received(broker, &group, node, status.standing.start)?;
            if matches!(status.standing.phase, Phase::Master | Phase::HandingOver) {
                self.look_at_master(broker, &group, node, &status)?;
            }
        }
        Ok(())
    }

    /// Checks that a member has received the newest version of its replica group's state in time. `start` is the id of
    /// the member's process. If the state does not list that id yet, the check is skipped, since the process may not
    /// have reached the controllers.
    fn check_version_received(&self, broker: usize, group: &Group, node: NodeId, start: u64) -> Verdict {
        if !self.watch().is_calm || group.members.values().all(|member| member.start != start) {
            return Ok(());
        }
        let received = self.broker(node).and_then(|running| running.heard_version()).unwrap_or(0);
        let age = self.world.now() - self.watch().groups[broker].applied_at;
        news::is_received_in_time(&self.world.name(node), received, group.version, age)
    }

    fn look_at_master(&self, broker: usize, group: &Group, node: NodeId, status: &FailoverStatus) -> Verdict {
        let Some((epoch, counted)) = &status.counted else { return Ok(()) };
        self.lacks_standby(group, counted)?;
        let name = || self.world.name(node);
        let start = status.standing.start;
        self.watch().terms.see(broker, *epoch, self.world.now(), node);
        let known = self.watch().groups[broker].masters.insert(*epoch, (node, start));
        let is_elected = |version: &Arc<Group>| {
            version.epoch == *epoch && version.master_member().is_some_and(|master| master.start == start)
        };
        let is_rightful = match known {
            Some(known) => known == (node, start),
            None => self.watch().groups[broker].versions.values().any(is_elected),
        };
        if !is_rightful {
            return Err(Violation::new(ONE_MASTER, format!("{} acts as the master of epoch {epoch}", name())));
        }
        if *epoch == group.epoch && group.master.is_some() {
            self.watch().groups[broker].served_at = self.world.now();
            if !group.set.is_subset(counted) {
                let finding = format!("{} counts {counted:?}, but {}", name(), self.describe(group));
                return Err(Violation::new(COUNTED, finding));
            }
            if known.is_none() {
                self.has_everything(broker, group, group.elected, INHERITED)?;
            }
        }
        sometimes!(*epoch < group.epoch, "an old master had not heard of its successor");
        self.on_confirmed(broker, node, *epoch, status.confirmed)
    }
}
