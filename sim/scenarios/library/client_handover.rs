//! One change of a group at a time, under load and with quiet in between: the queues have to change hands promptly, and only
//! a crash may make the group consume a message again.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::join;
use metaq::client::{Action, Allocation, Client, ConsumeFrom, MessageQueue, NextPull, OrderlyAction, Received};

use crate::checkers::{Violation, everything_consumed};
use crate::cluster::Cluster;
use crate::faults::{Fault, ProcessFault};
use crate::history::{Event, Message};
use crate::kit::exact::{DISK_SLACK, at_step};
use crate::kit::library::client_in;
use crate::kit::library::converge::{admin_at, are_committed, are_shared, queues, send, until};
use crate::kit::library::members::{consumed, judge_group};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Hand-overs to the second.
pub const HANDOVER: Scenario = Scenario {
    name: "client_handover",
    mark: "a member that had consumed under load left gracefully",
    story: "members join, leave and die one at a time, a broker crashes, a tool resets; queues change hands promptly, and \
            only what was not committed comes again",
    draft: |d| {
        d.lan().brokers(1..=2).draw("flushConsumerOffsetInterval", &[1_000, 5_000]);
        d.draw("realTimeNotifyConsumerChange", &[true, true, true, false])
            .draw("useServerSideResetOffset", &[true, false]);
        d.push(0, at_step(MEMBER_STEP, 1), Fault::lost_for_good("member-0".to_owned()));
        let machine = "broker-0".to_owned();
        let down_us = d.random("down").between(100_000, 2_000_000);
        let crash = match d.random("crash").chance(500) {
            true => ProcessFault::Kill { machine, down_us },
            false => ProcessFault::PowerCut { machine, down_us },
        };
        d.push(0, at_step(BROKER_STEP, 1), Fault::Process(crash));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const MEMBER_STEP: &str = "a member may die";
const BROKER_STEP: &str = "a broker may crash";
/// Messages sent in the 2.4 s around the change are exempt.
const REPEATS: &str = "only what was not committed comes again";
/// It tolerates 10 s.
const RESET: &str = "a reset repeats exactly the messages from its target on";
/// A notification or a lock that waits behind a save, and the second until the client tries again. The periodic rebalance,
/// every 20 s, must not be needed.
const PROMPTLY: Duration = Duration::from_secs(2).saturating_add(DISK_SLACK);
/// Members commit every 5 s.
const COMMITS_WITHIN: Duration = Duration::from_secs(6);
/// How often changes are sent with `realTimeNotifyConsumerChange=false`.
const BATCHED: Duration = Duration::from_secs(15);
/// The lock of a dead member lasts this long.
const SHORT_LEASE: Duration = Duration::from_secs(31);
/// Clients fetch routes and send heartbeats this often.
const UPKEEP: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Concurrent,
    Orderly,
    Polling,
    Scheduled,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Join,
    Leave,
    MemberDies,
    BrokerCrashes,
}

/// Which messages that were sent during a change may come again. Older ones were committed and saved, and never may.
#[derive(Clone, Copy, Debug)]
enum Repeats {
    None,
    /// Without locks a new owner may begin before the old one's last commit. One that leaves commits first.
    ExceptOf(NodeId),
    Any,
}

struct Group {
    cluster: Cluster,
    random: Stream,
    mode: Mode,
    allocation: Allocation,
    /// All that ever joined.
    members: Vec<NodeId>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    use Change::{BrokerCrashes, Join, Leave, MemberDies};
    let cluster = Cluster::start(&world, &plan).await;
    begin_faults(&world, &plan);
    // Consecutive seeds cover all modes and allocations.
    let mode = [Mode::Concurrent, Mode::Orderly, Mode::Polling, Mode::Scheduled][(plan.seed % 4) as usize];
    let random = world.random("handover");
    let allocations =
        [Allocation::Average, Allocation::AverageByCircle, Allocation::Average, Allocation::ConsistentHash];
    let allocation = allocations[((plan.seed + plan.seed / 4) % 4) as usize].clone();
    let mut group = Group { cluster, random, mode, allocation, members: Vec::new() };
    for change in [Join, Join, Join, Leave, Join, MemberDies, Join, Leave, BrokerCrashes] {
        group.under_load(change).await?;
    }
    group.reset().await?;
    judge_group(&world, &group.cluster).await
}

/// `calls` are in the order of time. Messages from `first` on were sent during the change.
fn judge_repeats(calls: &[(NodeId, Message)], since: usize, first: Message, repeats: Repeats) -> Result<(), Message> {
    let mut consumers: BTreeMap<Message, NodeId> = BTreeMap::new();
    for (index, (member, message)) in calls.iter().enumerate() {
        let Some(earlier) = consumers.insert(*message, *member).filter(|_| index >= since) else { continue };
        let is_excused = match repeats {
            Repeats::None => false,
            Repeats::ExceptOf(leaver) => earlier != leaver,
            Repeats::Any => true,
        };
        if !is_excused || *message < first {
            return Err(*message);
        }
    }
    Ok(())
}

impl Group {
    fn running(&self) -> Vec<NodeId> {
        self.members.iter().copied().filter(|node| self.cluster.world.is_serving(*node)).collect()
    }

    /// Who consumed which message so far, in the order of time.
    fn calls(&self) -> Vec<(NodeId, Message)> {
        self.cluster
            .world
            .trace()
            .collect(|noted| (noted.what == What::Consumed).then(|| (noted.node, noted.numbers[0])))
    }

    async fn under_load(&mut self, change: Change) -> Verdict {
        let cluster = self.cluster.clone();
        let world = self.cluster.world.clone();
        if change == Change::BrokerCrashes {
            world.sleep(Duration::from_millis(cluster.config.flush_consumer_offset_interval) + DISK_SLACK).await;
        }
        let since = self.calls().len();
        let first = world.next_message();
        let load = async {
            for (broker, queue) in queues(&cluster).collect::<Vec<_>>().into_iter().cycle().take(16) {
                let sent = send(&cluster, broker, queue).await;
                sent.or_else(|error| (change == Change::BrokerCrashes).then_some(()).ok_or(error))?;
                world.sleep(Duration::from_millis(150)).await;
            }
            Ok(())
        };
        let (loaded, repeats): (Verdict, _) = join(load, self.carry_out(change)).await;
        let repeats = loaded.and(repeats)?;
        until(&world, PROMPTLY, async || everything_consumed(&world.history().events(), GROUP)).await?;
        if since == 0 && matches!(self.mode, Mode::Polling | Mode::Scheduled) {
            // Until a pull consumer's first commit, the broker tells a tool how far it has pulled.
            world.sleep(COMMITS_WITHIN).await;
        }
        until(&world, COMMITS_WITHIN, async || are_committed(&cluster).await).await?;
        let calls = self.calls();
        if let Repeats::ExceptOf(leaver) = repeats {
            let has_consumed = calls[since..].iter().any(|(member, _)| *member == leaver);
            sometimes!(has_consumed, "a member that had consumed under load left gracefully");
        }
        let repeats = match change {
            Change::Join | Change::Leave if self.mode == Mode::Orderly => Repeats::None,
            _ => repeats,
        };
        judge_repeats(&calls, since, first, repeats).map_err(|message| {
            let by = calls.iter().filter(|(_, its)| *its == message).map(|(member, _)| world.name(*member));
            let finding =
                format!("{:?} members, {change:?}: {message} was consumed by {:?}", self.mode, by.collect::<Vec<_>>());
            Violation::new(REPEATS, finding)
        })
    }

    /// Makes the change, and waits until the queues are shared again.
    async fn carry_out(&mut self, change: Change) -> Result<Repeats, Violation> {
        let world = self.cluster.world.clone();
        world.sleep(Duration::from_millis(self.random.between(700, 1_400))).await;
        let is_batched = !self.cluster.config.real_time_notify_consumer_change;
        let mut limit = if is_batched { BATCHED + PROMPTLY } else { PROMPTLY };
        let mut repeats = Repeats::Any;
        match change {
            Change::Join => self.join(),
            Change::Leave => {
                let leaver = *self.random.pick(&self.running()[1..]);
                self.next_call_of(leaver).await;
                world.ask_to_stop(leaver);
                repeats = Repeats::ExceptOf(leaver);
            }
            Change::MemberDies => {
                world.step(MEMBER_STEP);
                limit += if self.mode == Mode::Orderly { SHORT_LEASE } else { Duration::ZERO };
            }
            Change::BrokerCrashes => {
                world.step(BROKER_STEP);
                // A held pull times out, and the route may have lost the broker until the next upkeep.
                world.sleep(UPKEEP + PROMPTLY).await;
                limit += UPKEEP + SHORT_LEASE;
            }
        }
        world.sleep(Duration::from_millis(100)).await;
        let members = self.running().len();
        let evenly = !matches!(self.allocation, Allocation::ConsistentHash);
        until(&world, limit, async || are_shared(&self.cluster, members, evenly).await).await?;
        Ok(repeats)
    }

    /// Waits until a member is in a call, for as long as the load takes to reach each queue.
    async fn next_call_of(&self, member: NodeId) {
        let since = self.calls().len();
        for _ in 0..12 {
            self.cluster.world.sleep(Duration::from_millis(100)).await;
            if self.calls()[since..].iter().any(|(by, _)| *by == member) {
                return;
            }
        }
    }

    fn join(&mut self) {
        let world = self.cluster.world.clone();
        let nameservers = self.cluster.nameserver_addresses().join(";");
        let node = world.add_node(&format!("member-{}", self.members.len()));
        let (stop, asked_to_stop) = oneshot::channel();
        world.can_be_stopped(node, stop);
        self.members.push(node);
        let mode = self.mode;
        let allocation = self.allocation.clone();
        world.clone().spawn(node, async move {
            let client = client_in(&world.env(node), &nameservers);
            // The client stays open afterwards, so the consumer itself has to leave the group.
            if let Err(error) = consume(&world, node, &client, (mode, allocation), asked_to_stop).await {
                world.violated(Violation::new("a member starts and stops", error.to_string()));
            }
            futures::future::pending::<()>().await;
        });
    }

    /// A tool moves the group back in one queue.
    async fn reset(&mut self) -> Verdict {
        let cluster = &self.cluster;
        let world = &self.cluster.world;
        let end = admin_at(cluster, 0).max_offset(0).await?;
        let target = end - self.random.between(1, 6);
        let since = world.history().events().len();
        let queue = MessageQueue { topic: TOPIC.to_owned(), broker_name: cluster.broker_name(0), queue_id: 0 };
        let tool = client_in(&world.env(cluster.admin), &cluster.nameserver_addresses().join(";"));
        let asked = tool.admin().reset_queue(GROUP, &queue, target as i64).await;
        asked.map_err(|error| Violation::new("an administrator's request is carried out", error.to_string()))?;
        world.sleep(PROMPTLY * 2).await;
        let place = |event: &Event| match event {
            Event::Consumed(_, _, place) => Some(place.clone()),
            _ => None,
        };
        let again: BTreeSet<_> = world.history().events()[since..].iter().filter_map(place).collect();
        let queue = cluster.queues_of(0).remove(0);
        if again != (target..end).map(|offset| (queue.clone(), offset)).collect() {
            let again: Vec<_> = again.iter().map(|(queue, offset)| format!("{queue}@{offset}")).collect();
            return Err(Violation::new(
                RESET,
                format!("{queue} was reset from {end} to {target}; {again:?} came again"),
            ));
        }
        until(world, COMMITS_WITHIN, async || are_committed(cluster).await).await
    }
}

/// Consumes until it is asked to stop, and then stops gracefully.
async fn consume(
    world: &World,
    node: NodeId,
    client: &Client,
    (mode, allocation): (Mode, Allocation),
    mut asked_to_stop: oneshot::Receiver<()>,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let push = client.push_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
    let pull = client.pull_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
    let push = push.allocation(allocation.clone());
    let pull = pull.allocation(allocation);
    let listener = world.clone();
    // The history has a message when its call begins, so a call that a graceful stop drops shows as a repeat.
    let work = move |messages: &[Arc<Received>]| {
        messages.iter().for_each(|message| consumed(&listener, node, message));
        listener.sleep(Duration::from_millis(if messages.is_empty() { 0 } else { 200 }))
    };
    match mode {
        Mode::Concurrent => {
            let consumer = push.concurrently(move |message| work(&[message]).map(|()| Action::Done)).await?;
            asked_to_stop.then(|_| consumer.stop(PROMPTLY)).await?;
        }
        Mode::Orderly => {
            let consumer = push.orderly(move |message| work(&[message]).map(|()| OrderlyAction::Done)).await?;
            asked_to_stop.then(|_| consumer.stop(PROMPTLY)).await?;
        }
        Mode::Scheduled => {
            let task = move |_, messages: Vec<_>| {
                let pause = Duration::from_secs(messages.is_empty().into());
                work(&messages).map(move |()| NextPull::After(pause))
            };
            let consumer = pull.scheduled(task).await?;
            asked_to_stop.then(|_| consumer.stop(PROMPTLY)).await?;
        }
        Mode::Polling => {
            let mut consumer = pull.start().await?;
            while asked_to_stop.try_recv() == Ok(None) {
                consumer
                    .poll(Duration::from_millis(500))
                    .await?
                    .iter()
                    .for_each(|message| consumed(world, node, message));
            }
            consumer.close().await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeat_needs_an_excuse_of_the_change_that_its_message_was_sent_in() {
        let a = NodeId(1);
        let b = NodeId(2);
        let judge = |calls: &[(NodeId, Message)], repeats| judge_repeats(calls, 2, 10, repeats);
        assert_eq!(judge(&[(a, 1), (b, 1), (a, 10)], Repeats::None), Ok(()), "judged with an earlier change");
        assert_eq!(judge(&[(a, 1), (a, 10), (b, 10)], Repeats::Any), Ok(()));
        assert_eq!(judge(&[(a, 1), (a, 10), (b, 10)], Repeats::ExceptOf(b)), Ok(()));
        assert_eq!(judge(&[(a, 1), (a, 10), (b, 10)], Repeats::ExceptOf(a)), Err(10));
        assert_eq!(judge(&[(a, 1), (a, 10), (b, 10)], Repeats::None), Err(10));
        assert_eq!(judge(&[(a, 1), (a, 10), (b, 1)], Repeats::Any), Err(1));
    }
}
