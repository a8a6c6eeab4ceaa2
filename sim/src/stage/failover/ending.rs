//! The end of a run with automatic failover: the faults heal, the replica groups must recover in time, and the clients'
//! history is checked.

use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::proto::controller::Group;

use super::checkers::{LIVELY, ONE_ROUTE, STAYS};
use super::{LOOK_EVERY, WHOLE_WITHIN};
use crate::checkers::{Violation, one_lock_holder};
use crate::client::{Producer, Routes};
use crate::history::{Event, Timed};
use crate::inspect::same_log;
use crate::judge::judge_promised;
use crate::manual::{RECOVERY, REPAIR_AGAIN};
use crate::plan::{Expect, Send, broker_name};
use crate::replicas::files;
use crate::replicas::log_index::segments;
use crate::stage::Stage;
use crate::trace::What;
use crate::well_known::TOPIC;
use crate::workload::Workload;
use crate::world::{NodeId, Verdict};
use crate::{faults, sometimes, triggers};

/// How long a recovered replica group is watched for another election. This is longer than a heartbeat timeout.
const QUIET: Duration = Duration::from_millis(2_500);
/// How long the simulated operator waits before forcing an election in a replica group that waits for a lost member.
const FORCE_DELAY: Duration = Duration::from_secs(5);
/// The time for consumers to receive all messages. A pull at a lost master takes 8 s to fail, and a delayed message
/// waits up to 30 s.
const DELIVERY: Duration = Duration::from_secs(60);
const READINGS_MAX: u32 = 3;
/// The limit of forced elections. A replica group that still accepts no sends after them is a violation.
const FORCES_MAX: u32 = 5;

impl Stage {
    /// Waits for the end of the plan's faults and sends, and heals the world. Then every replica group must accept
    /// sends, and have all its members in sync.
    pub(in crate::stage) async fn heal_with_failover(&self, workload: &Workload, lasting: &[faults::Fault]) -> Verdict {
        let world = &self.world;
        let plan = &self.plan;
        let faults_end = world.began() + plan.faults_end().max(Duration::from_millis(plan.rest_ms));
        world.sleep(faults_end.saturating_sub(world.now())).await;
        triggers::end(world).await;
        while self.failover.procedures.load(Ordering::Relaxed) > 0 {
            world.sleep(LOOK_EVERY).await;
        }
        if !lasting.is_empty() {
            lasting.iter().for_each(|fault| fault.apply(world));
            self.recover().await?;
        }
        world.note(NodeId::WORLD, What::Healing, &[], "");
        faults::heal(world);
        self.recover().await?;
        world.history().add(NodeId::WORLD, Event::Healed);
        workload.finished().await;
        Ok(())
    }

    /// Checks INV-FO-10: within [`RECOVERY`] from now, every replica group accepts sends and elections stop.
    async fn recover(&self) -> Verdict {
        let world = &self.world;
        let mut deadline = world.now() + RECOVERY;
        for broker in 0..self.members.len() {
            deadline = self.takes_sends(broker, deadline).await?;
        }
        loop {
            let elections = self.elections();
            self.become_whole().await?;
            let quiet_until = self.watch().last_election + QUIET;
            world.sleep(quiet_until.saturating_sub(world.now())).await;
            if self.watch().last_election > deadline {
                return Err(Violation::new(LIVELY, "there is an election more than 15 s after the last fault"));
            }
            if self.elections() == elections {
                return Ok(());
            }
        }
    }

    /// Sends to a replica group until a send succeeds, which must happen by `deadline`. Returns the deadline, which
    /// restarts if an operator had to intervene.
    async fn takes_sends(&self, broker: usize, mut deadline: Duration) -> Result<Duration, Violation> {
        let world = &self.world;
        let name = broker_name(broker);
        let mut producer = Producer::new(world.clone(), self.clients.admin, &self.nameservers(), TOPIC).only_to(&name);
        let mut forces = 0;
        loop {
            let message = world.next_message();
            let began = world.now();
            if producer.send(&Send { message, bytes: 20, queue: message as u32, ..Send::default() }).await {
                return Ok(deadline);
            }
            let group = self.group(broker);
            let may_force = forces < FORCES_MAX && world.now() + RECOVERY > deadline + FORCE_DELAY;
            if faults::restart_after_failed_write_backs(world) {
                deadline = world.now() + RECOVERY;
            } else if may_force && group.as_ref().is_some_and(|it| self.needs_force(it)) {
                forces += 1;
                sometimes!("an operator forced an election for want of a lost member");
                self.force_best(broker).await;
                deadline = world.now() + RECOVERY;
            } else if began > deadline {
                let state = group.map_or("it has no group".to_owned(), |group| self.describe(&group));
                return Err(Violation::new(LIVELY, format!("{name} takes no send 15 s after the last fault; {state}")));
            }
            world.sleep(Duration::from_millis(200)).await;
        }
    }

    /// Whether only a forced election can give the replica group a master: no electable member is left, and the
    /// controllers would wait for one that is gone for good.
    pub(super) fn needs_force(&self, group: &Group) -> bool {
        let there: Vec<u64> = group.set.iter().copied().filter(|id| !self.is_gone(group, *id)).collect();
        let is_enough = there.len() == group.set.len() || self.plan.is_sync_flush() && there.len() >= 2;
        !is_enough && !there.iter().any(|id| group.trusts(*id))
    }

    /// Lets consumers catch up, reads all queues, and runs the checkers of histories and logs.
    pub(in crate::stage) async fn judge_with_failover(&self, workload: &Workload) -> Verdict {
        let world = &self.world;
        let plan = &self.plan;
        self.routes_name_masters().await?;
        // Ignore a timeout here: the checkers below report which messages are missing.
        let _ = self.wait(DELIVERY, LIVELY, || self.all_is_consumed()).await;
        self.empty_learner_of_a_lost_log();
        let logs = || (0..self.members.len()).try_for_each(|broker| self.logs_are_equal(broker));
        let limit = WHOLE_WITHIN + if self.watch().data_loss_node.is_some() { REPAIR_AGAIN } else { Duration::ZERO };
        self.wait(limit, "slaves get their master's log", logs).await?;
        self.cut_tails_are_parked()?;
        let (_, has_losses) = self.promised();
        if has_losses {
            sometimes!("faults of several members took confirmed messages");
            world.history().add(NodeId::WORLD, Event::MayLose);
        }
        let read_from = self.read_back().await;
        let is_current =
            |(at, event): &Timed| *at >= read_from || !matches!(event, Event::Found(..) | Event::DeadLetter(..));
        let promised: Vec<Timed> = self.promised().0.into_iter().filter(is_current).collect();
        let all: Vec<Event> = world.history().timed().into_iter().filter(is_current).map(|(_, event)| event).collect();
        judge_promised(plan, world, &all, promised, workload.acknowledged())?;
        one_lock_holder(&self.losses().without_lost_locks(world.history().timed()))?;
        match self.elections() {
            1.. if plan.expect.contains(&Expect::NoElection) => {
                Err(Violation::new(STAYS, "there was an election, but no fault befell the master"))
            }
            _ => self.judge_standby().await,
        }
    }

    /// Restarts a learner (a replica that is never elected) on an empty disk, as an operator would, if all other
    /// members have lost the log from its first record on. The learner's log then shares no history with any master's,
    /// so it would refuse to follow them (INV-HA-6).
    fn empty_learner_of_a_lost_log(&self) {
        let has_learner = self.plan.failover.as_ref().is_some_and(|layout| layout.learner);
        let Some(&learner) = self.members[0].last().filter(|_| has_learner) else { return };
        let disk = self.world.disk(learner);
        let first = disk.ledger().records.iter().rfind(|record| record.position == 0).cloned();
        let Some(first) = first.filter(|record| record.is_cached(&disk)) else { return };
        let is_lost = self.losses().records().any(|lost| lost.position == 0);
        if is_lost && self.master(0).is_some_and(|master| !self.holds(master, &first)) {
            self.world.kill(learner);
            faults::DiskFate::Emptied.destroy_data(&self.world, learner);
            self.world.later(LOOK_EVERY, move |world| world.boot(learner));
        }
    }

    /// Reads all queues, and repeats that if consumers received something meanwhile: a send that a partition delayed
    /// can arrive long after its producer timed out. Returns the time at which the last pass began.
    async fn read_back(&self) -> Duration {
        let mut readings = 0;
        loop {
            let began = self.world.now();
            self.cluster().find_all().await;
            let _ = self.wait(DELIVERY, LIVELY, || self.all_is_consumed()).await;
            readings += 1;
            let is_late = |(at, event): &Timed| *at >= began && matches!(event, Event::Consumed(..));
            if readings == READINGS_MAX || !self.world.history().timed().iter().any(is_late) {
                return began;
            }
        }
    }

    fn all_is_consumed(&self) -> Result<(), String> {
        let watch = self.watch();
        let lacks = |group: &&str| {
            let consumed = watch.consumed.get(*group);
            watch.stored.iter().any(|it| !watch.is_void(*it) && !consumed.is_some_and(|all| all.contains(it)))
        };
        self.plan.groups().into_iter().find(lacks).map_or(Ok(()), |group| Err(format!("{group} lacks messages")))
    }

    fn logs_are_equal(&self, broker: usize) -> Result<(), String> {
        let world = &self.world;
        let master = self.master(broker).unwrap_or(self.members[broker][0]);
        let theirs = files(world, master)?;
        for node in self.members[broker].iter().copied().filter(|node| *node != master) {
            let own = files(world, node)?;
            let name = world.name(node);
            same_log(&theirs, &own, world.disk(node).has_lied()).map_err(|at| format!("{name} differs at {at}"))?;
            if own.keys().next() > theirs.keys().next() && !self.has_expired_before(broker, node) {
                return Err(format!("{name} lacks its master's oldest segment"));
            }
        }
        Ok(())
    }

    /// Whether the last record before the oldest segment on `node` has expired. If so, retention explains why this
    /// member lacks older segments that its master still has.
    fn has_expired_before(&self, broker: usize, node: NodeId) -> bool {
        let world = &self.world;
        let begin = segments(&self.world.disk(node)).first().copied().unwrap_or(0);
        let now = world.env(node).clock.now();
        let last_at =
            |member: &NodeId| world.disk(*member).ledger().records.iter().rfind(|it| it.position < begin).cloned();
        self.members[broker].iter().filter_map(last_at).any(|record| record.has_expired(now, &self.clients.config))
    }

    /// Waits until every NameServer's route lists each replica group's elected master as broker id 0.
    pub(crate) async fn routes_name_masters(&self) -> Verdict {
        let world = &self.world;
        let deadline = self.world.now() + RECOVERY;
        for address in self.nameservers() {
            let mut routes = Routes::new(world.env(self.clients.admin), std::slice::from_ref(&address)).of_members();
            for broker in 0..self.members.len() {
                loop {
                    let all = routes.route(TOPIC).await.map(|route| route.broker_datas).unwrap_or_default();
                    let data = all.into_iter().find(|data| data.broker_name == broker_name(broker));
                    let named = data.and_then(|mut data| data.broker_addrs.remove(&0));
                    let master = self.address(self.cluster().brokers[broker]);
                    if named.as_ref() == Some(&master) {
                        break;
                    }
                    if world.now() > deadline {
                        return Err(Violation::new(ONE_ROUTE, format!("{address} names {named:?}, not {master}")));
                    }
                    world.sleep(LOOK_EVERY * 2).await;
                }
            }
        }
        Ok(())
    }
}
