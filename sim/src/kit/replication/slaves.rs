//! The steps of scenarios with slaves: waiting until they are in sync, promoting one, and sending requests to a
//! specific broker.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::body::json::from_slice;
use metaq::proto::body::{
    ConsumerOffsetSerializeWrapper, HaRuntimeInfo, SubscriptionGroupWrapper, TopicConfigSerializeWrapper,
};
use metaq::proto::remoting::requests::Standing;
use metaq::proto::remoting::{Command, own_request, request, response};
use metaq::store::epoch::Lineage;

use super::ending::{deliveries, slaves_are_copies};
use crate::bounds::Bounds;
use crate::checkers::{
    Violation, acknowledged_kept, all_delivered, messages_intact, nothing_read_early, offsets_dense, stored_once,
};
use crate::client::Remote;
use crate::client::requests::{self, SendMessage};
use crate::cluster::{Cluster, Slave};
use crate::history::Event;
use crate::inspect::{SlaveOffsets, Tables};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::random::Stream;
use crate::routes::routes_are_true;
use crate::sometimes;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::workload::all_take_messages;
use crate::world::{NodeId, Verdict, World};

/// The scenario step, usable as a fault's trigger, at which clients have begun to work.
pub(crate) const WORKING: &str = "clients work";
/// The scenario step, usable as a fault's trigger, at which a promotion has succeeded.
pub(crate) const PROMOTED: &str = "a slave was promoted";

/// The checker that no committed offset decreases at a slave. It starts afresh when the slave restarts or follows a
/// newly promoted master.
/// INV-OFF-2.
const NEVER_BACK: &str = "no offset goes back at a slave";
/// The checker that slaves copy their master's topics, groups and offsets within 60 s.
const SAME: &str = "slaves have their master's tables";
/// The time within which a slave saves its master's confirmed position (the high watermark of the commit log) and the
/// list of the other slaves.
pub(crate) const NOTED: Duration = Duration::from_secs(4);
/// How long one request may take.
const LIMIT: Duration = Duration::from_secs(2);
/// The time within which a slave that can reach its master has copied the master's topics, groups and offsets. That
/// allows for noticing a dead connection, querying the NameServer, and retrying.
pub(crate) const COPIED: Duration = Duration::from_secs(60);

/// Starts a cluster, and waits until its slaves have their masters' topics, groups and offsets.
pub(crate) async fn begin_in_sync(world: &World, plan: &Plan) -> Result<Cluster, Violation> {
    let cluster = Cluster::start(world, plan).await;
    routes_are_true(&cluster, Bounds::of(plan).registered).await?;
    make_group(&cluster).await?;
    in_sync(&cluster).await?;
    Ok(cluster)
}

/// Ends a scenario as [`end_well`] does, and checks that every slave's log equals its master's.
pub(crate) async fn end_in_sync(cluster: &Cluster, plan: &Plan) -> Verdict {
    end_well(cluster, plan).await?;
    // Allow more time after corruption: it is found by a periodic scan, and a slave waits a minute at a corrupt record
    // of its master.
    let repair = if cluster.world.has_corrupt_data() { Bounds::of(plan).delivered } else { Duration::ZERO };
    slaves_are_copies(cluster, COPIED + repair).await
}

/// Ends all faults, checks that the first master accepts sends, waits for the consumers, and reads all queues. Slaves
/// are not checked, so this also suits scenarios in which a slave refuses to replicate.
pub(crate) async fn end_well(cluster: &Cluster, plan: &Plan) -> Verdict {
    let bounds = Bounds::of(plan);
    crate::faults::heal(&cluster.world);
    routes_are_true(cluster, bounds.registered).await?;
    all_take_messages(cluster, &[0], bounds.registered, "a broker takes messages in the end").await?;
    deliveries(cluster, plan).await;
    cluster.find_all().await;
    Ok(())
}

/// Checks that no acknowledged or consumed message is lost, and that none is stored twice.
pub(crate) fn nothing_lost(events: &[Event]) -> Verdict {
    messages_intact(events)?;
    acknowledged_kept(events)?;
    nothing_read_early(events)?;
    offsets_dense(events)?;
    stored_once(events)
}

/// Ends a scenario, and checks that all slaves have the master's log, and that every message was kept and delivered.
pub(crate) async fn end_without_loss(cluster: &Cluster, plan: &Plan) -> Verdict {
    end_in_sync(cluster, plan).await?;
    let events = cluster.world.history().events();
    nothing_lost(&events)?;
    all_delivered(&events, &[GROUP])
}

/// The way in which a master was lost.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lost {
    Dead,
    Hangs,
    CutOff,
}

impl Lost {
    /// Infers how the plan's faults have hit the master. A master that still runs is taken to be cut off.
    pub(crate) fn of(world: &World, master: NodeId) -> Lost {
        match (world.is_alive(master), world.is_up(master)) {
            (false, _) => Lost::Dead,
            (true, false) => Lost::Hangs,
            (true, true) => Lost::CutOff,
        }
    }
}

/// A random duration of up to `most_ms`, and mostly far less, because simulating idle time costs events too.
pub(crate) fn a_while(random: &mut Stream, most_ms: u64) -> Duration {
    let most_ms = *random.pick(&[most_ms, most_ms / 5, most_ms / 10, most_ms / 20]);
    Duration::from_millis(random.between(100, most_ms))
}

/// Promotes the slave whose log is newest, as `metaq broker promote` does.
pub(crate) async fn promote_newest(cluster: &mut Cluster) -> Verdict {
    let world = cluster.world.clone();
    let deadline = world.now() + COPIED;
    let mut asked = Vec::new();
    loop {
        let mut logs = Vec::new();
        for slave in cluster.slaves.clone() {
            let state = replication_at(cluster, slave.node).await;
            // An earlier promotion request may have succeeded without a response: a slave that dies after it has saved
            // its new role restarts as the master.
            if asked.contains(&slave.node) && state.as_ref().is_some_and(|state| state.master) {
                cluster.masters(slave.broker).promoting(slave.node);
                has_been_promoted(cluster, slave);
                return Ok(());
            }
            logs.push((slave, state.is_some(), Lineage::of(&state.unwrap_or_default())));
        }
        // A slave that has not responded to its promotion may restart as the master, so no other one is promoted
        // meanwhile.
        let is_silent = |(slave, responds, _): &(Slave, bool, Lineage)| !responds && asked.contains(&slave.node);
        if logs.iter().any(is_silent) && world.now() + COPIED / 2 < deadline {
            world.sleep(Duration::from_millis(500)).await;
            continue;
        }
        let newest = logs.into_iter().max_by(|one, other| one.1.cmp(&other.1).then(one.2.compare(&other.2)));
        let Some((slave, ..)) = newest else { return Err(Violation::new("a slave can be promoted", "there is none")) };
        asked.push(slave.node);
        match promote(cluster, slave).await {
            Ok(()) => return Ok(()),
            Err(why) if world.now() > deadline => return Err(Violation::new("a slave can be promoted", why)),
            Err(_) => world.sleep(Duration::from_millis(500)).await,
        }
    }
}

/// Sends a slave one request to become the master. The error describes the response, or its absence.
pub(crate) async fn promote(cluster: &mut Cluster, slave: Slave) -> Result<(), String> {
    promote_despite(cluster, slave, false).await
}

/// As [`promote`]. With `despite_others`, the slave is promoted even if other slaves are unreachable or have a longer
/// log.
pub(crate) async fn promote_despite(cluster: &mut Cluster, slave: Slave, despite_others: bool) -> Result<(), String> {
    let world = cluster.world.clone();
    let promote = requests::promote(true, despite_others);
    let address = format!("{}:{BROKER_PORT}", world.ip(slave.node));
    cluster.masters(slave.broker).promoting(slave.node);
    cluster.quorum().set_promoting(true);
    let answer = Remote::new(world.env(cluster.admin), address).call(promote, LIMIT * 10).await;
    if !answer.as_ref().is_ok_and(|answer| answer.code == response::SUCCESS) {
        // Without a response, the promotion may still be in progress.
        cluster.quorum().set_promoting(answer.is_err());
        return Err(format!("{answer:?}"));
    }
    has_been_promoted(cluster, slave);
    Ok(())
}

pub(crate) fn has_been_promoted(cluster: &mut Cluster, slave: Slave) {
    cluster.world.note(slave.node, What::Promoted, &[], "");
    cluster.quorum().set_promoting(false);
    cluster.masters(slave.broker).promoted();
    cluster.promoted(slave);
}

/// Fetches a broker's HA status.
pub(crate) async fn replication_at(cluster: &Cluster, node: NodeId) -> Option<HaRuntimeInfo> {
    from_slice(&ask(cluster, node, Command::request(request::GET_BROKER_HA_STATUS)).await?.body).ok()
}

/// Brings the old master back after a promotion. A dead one is just restarted. A paused or cut-off one first runs on
/// for a while, and is then restarted.
pub(crate) async fn bring_back(cluster: &Cluster, master: NodeId, lost: Lost, random: &mut Stream) {
    let world = &cluster.world;
    match lost {
        Lost::Dead => {}
        Lost::Hangs => world.resume_fully(master),
        Lost::CutOff => world.open_all_links(),
    }
    if lost != Lost::Dead {
        sometimes!("an old master goes on for a while");
        world.sleep(a_while(random, 60_000)).await;
        world.kill(master);
    }
    sometimes!("an old master came back after a promotion");
    world.boot(master);
}

pub(crate) async fn make_group(cluster: &Cluster) -> Verdict {
    cluster.ask(0, requests::make_group(GROUP)).await.map(drop)
}

/// Waits until every slave's topics, groups and offsets equal its master's.
pub(crate) async fn in_sync(cluster: &Cluster) -> Verdict {
    tables_become(cluster, Tables::are_those_of).await
}

/// Waits until `compare` accepts the topics, groups and offsets of every slave, when given those of its master too.
pub(crate) async fn tables_become(
    cluster: &Cluster,
    compare: impl Fn(&Tables, &Tables) -> Result<(), String>,
) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + COPIED;
    for slave in &cluster.slaves {
        loop {
            let master = tables(cluster, cluster.brokers[slave.broker]).await;
            let copy = tables(cluster, slave.node).await;
            let both = copy.zip(master).ok_or_else(|| "or its master does not answer".to_owned());
            let Err(finding) = both.and_then(|(copy, master)| compare(&copy, &master)) else { break };
            if world.now() > deadline {
                return Err(Violation::new(SAME, format!("{} {finding}", world.name(slave.node))));
            }
            world.sleep(Duration::from_millis(500)).await;
        }
    }
    Ok(())
}

pub(crate) async fn tables(cluster: &Cluster, node: NodeId) -> Option<Tables> {
    let topics = ask(cluster, node, Command::request(request::GET_ALL_TOPIC_CONFIG)).await?;
    let topics: TopicConfigSerializeWrapper = from_slice(&topics.body).ok()?;
    let groups = ask(cluster, node, Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
    let groups: SubscriptionGroupWrapper = from_slice(&groups.body).ok()?;
    let queues = topics.topic_config_table.into_iter().map(|(name, topic)| (name, topic.write_queue_nums));
    let groups = groups.subscription_group_table.into_iter().map(|(name, group)| (name, group.retry_max_times));
    Some(Tables { topics: queues.collect(), groups: groups.collect(), offsets: offsets(cluster, node).await? })
}

pub(crate) async fn offsets(cluster: &Cluster, node: NodeId) -> Option<BTreeMap<i32, i64>> {
    let mut offsets = all_offsets(cluster, node).await?;
    Some(offsets.offset_table.remove(&ConsumerOffsetSerializeWrapper::key(TOPIC, GROUP)).unwrap_or_default())
}

pub(crate) async fn all_offsets(cluster: &Cluster, node: NodeId) -> Option<ConsumerOffsetSerializeWrapper> {
    from_slice(&ask(cluster, node, Command::request(request::GET_ALL_CONSUMER_OFFSET)).await?.body).ok()
}

pub(crate) async fn ask(cluster: &Cluster, node: NodeId, command: Command) -> Option<Command> {
    call(cluster, node, command).await.filter(|answer| answer.code == response::SUCCESS)
}

/// Sends a message to a specific broker, regardless of routes and without recording it in the history. Returns the
/// response's code, if one comes.
pub(crate) async fn send_to(cluster: &Cluster, node: NodeId, topic: &str) -> Option<i32> {
    let send = SendMessage { group: "", template: "", template_queues: 0, ..SendMessage::new(topic, 0) };
    call(cluster, node, send.command(body_of(0, 8))).await.map(|answer| answer.code)
}

/// The response of a broker, if one comes.
pub(crate) async fn call(cluster: &Cluster, node: NodeId, command: Command) -> Option<Command> {
    let address = format!("{}:{BROKER_PORT}", cluster.world.ip(node));
    Remote::new(cluster.world.env(cluster.admin), address).call(command, LIMIT).await.ok()
}

/// Polls a slave's committed offsets, and checks that none decreases within a minute of being set. The check starts
/// afresh when the slave restarts or follows a newly promoted master.
pub(crate) async fn watch_offsets(cluster: Cluster, node: NodeId) {
    let world = cluster.world.clone();
    let mut life = 0;
    let mut state_version = 0;
    let mut seen = SlaveOffsets::default();
    loop {
        world.sleep(Duration::from_secs(1)).await;
        let before = world.incarnation(node);
        let Some(now) = offsets(&cluster, node).await else { continue };
        let standing = ask(&cluster, node, Command::request(own_request::GET_STANDING)).await;
        let Some(standing) = standing.and_then(|answer| Standing::decode(&answer.ext_fields().ok()?).ok()) else {
            continue;
        };
        if before != world.incarnation(node) {
            continue;
        }
        let is_new = std::mem::replace(&mut life, before) != before;
        let follows_another = std::mem::replace(&mut state_version, standing.state_version) != standing.state_version
            && !standing.is_master;
        if is_new || follows_another {
            seen = SlaveOffsets::default();
        }
        for (queue, offset) in now {
            if let Err(finding) = seen.look(world.now(), queue, offset) {
                world.violated(Violation::new(NEVER_BACK, format!("{}: {finding}", world.name(node))));
            }
        }
    }
}

/// Boots a broker, unless it runs, and waits until it responds, so that the scenario promotes no slave while a broker
/// starts.
pub(crate) async fn started(cluster: &Cluster, node: NodeId) {
    cluster.world.boot(node);
    while ask(cluster, node, Command::request(request::GET_BROKER_HA_STATUS)).await.is_none() {
        cluster.world.sleep(Duration::from_millis(100)).await;
    }
}

/// Waits until the master has all slaves in sync. A slave whose status asks for a restart is restarted, as an operator
/// would do.
pub(crate) async fn all_follow(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + COPIED;
    while world.now() < deadline {
        let master = replication_at(cluster, cluster.brokers[0]).await;
        if master.is_some_and(|master| master.in_sync_slave_nums as usize == cluster.slaves.len()) {
            world.sleep(NOTED).await;
            return Ok(());
        }
        for slave in &cluster.slaves {
            let state = replication_at(cluster, slave.node).await.unwrap_or_default();
            if state.ha_client_runtime_info.refusal.is_some_and(|why| why.contains("restart this slave")) {
                world.kill(slave.node);
                world.boot(slave.node);
            }
        }
        world.sleep(Duration::from_millis(500)).await;
    }
    Err(Violation::new("slaves get their master's log", "not all of them follow"))
}
