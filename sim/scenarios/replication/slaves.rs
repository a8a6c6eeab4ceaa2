//! A slave takes its master's place, and what all stories of slaves share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::body::json::from_slice;
use metaq::proto::body::{
    to_vec, ConsumerOffsetSerializeWrapper, HaRuntimeInfo, SubscriptionGroupConfig, SubscriptionGroupWrapper,
    TopicConfigSerializeWrapper,
};
use metaq::proto::remoting::requests::{PromoteBroker, SendHeader, SendNames, Standing};
use metaq::proto::remoting::{own_request, request, response, Command};
use metaq::store::epoch::Lineage;

use super::ending::{deliveries, slaves_are_copies};
use super::script::{at_step, master_is_lost, power_cut, Script, MASTER};
use super::settings;
use crate::checkers::{
    acknowledged_kept, all_delivered, messages_intact, nothing_read_early, offsets_dense, stored_in_order, stored_once,
    Violation,
};
use crate::client::{body_of, Remote};
use crate::cluster::{Cluster, Slave, BROKER_PORT, GROUP, TOPIC};
use crate::faults::{Draw, Fault, NetFault, ProcessFault};
use crate::history::Event;
use crate::inspect::{SlaveOffsets, Tables};
use crate::plan::Plan;
use crate::random::Stream;
use crate::routes::routes_are_true;
use crate::scenarios::promotion::one_master::OneMaster;
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::stage::Bounds;
use crate::triggers::{Moment, Trigger};
use crate::workload::{all_take_messages, Workload};
use crate::world::{NodeId, World};

/// A slave becomes the master by request while everything runs.
pub const PROMOTION: Scenario = Scenario {
    name: "promotion",
    mark: "an old master came back after a promotion",
    story:
        "SYNC_MASTER: the master dies, hangs or is cut off, a slave is promoted while clients work, and the old master \
            comes back, as a slave or by mistake as a master; nothing acknowledged is lost and no offset goes back",
    draft: |d| {
        d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 80..=140, &[200]);
        settings::any_quorum(d);
        master_is_lost(d, WORKING, d.plan().workload_us());
        let mut random = d.random("promoted");
        match random.below(3) {
            // Whichever slave is chosen loses its power in one of the steps of its promotion.
            0 => {
                let (nth, delay_us) = (random.between(3, 10) as u32, random.below(3_000));
                for slave in d.plan().roster().slaves {
                    let on = Some(slave.clone());
                    let trigger = Trigger { event: Moment::RoleChange, on, nth, delay_us, within_us: 0 };
                    d.push(0, Some(trigger), power_cut(&slave, random.below(1_000_000)));
                }
            }
            1 => at_step(d, PROMOTED, 1, random.below(20_000), power_cut(MASTER, random.below(1_000_000))),
            _ => {}
        }
    },
    play: |world, plan| promotion(world, plan).boxed_local(),
};

/// The step at which clients have begun to work.
pub(crate) const WORKING: &str = "clients work";
/// The step at which a promotion has been answered.
pub(crate) const PROMOTED: &str = "a slave was promoted";

const NEVER_BACK: &str = "no offset goes back at a slave";
const SAME: &str = "slaves have their master's tables";
/// How long one request may take.
const LIMIT: Duration = Duration::from_secs(2);
/// A slave that hears its master has its tables within this time: it notices a dead connection, asks the NameServer, tries
/// again.
pub(crate) const COPIED: Duration = Duration::from_secs(60);

/// One of the members dies, or master and slave do not hear each other.
pub(crate) fn trouble(d: &mut Draw<'_>) -> Fault {
    let (machine, for_us) = (d.member(), d.us_up_to(40_000));
    match d.random.below(4) {
        0 => Fault::Process(ProcessFault::Kill { machine, down_us: for_us }),
        1 => Fault::Process(ProcessFault::PowerCut { machine, down_us: for_us }),
        2 => Fault::Process(ProcessFault::Pause { machine, for_us }),
        _ => {
            let (a, b) = (d.broker(), d.random.pick(&d.roster.slaves).clone());
            Fault::Net(NetFault::Cut { a, b, for_us })
        }
    }
}

async fn promotion(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("promotion"));
    let workload = Workload::start(&cluster, &plan);
    for slave in &cluster.slaves {
        world.spawn_here(watch_offsets(cluster.clone(), slave.node));
    }
    let (mut script, master, watch) = (Script::begin(&world, &plan), cluster.brokers[0], OneMaster::watch(&cluster));
    script.step(WORKING, &[(MASTER, master)]).await;
    let trouble = Lost::of(&world, master);
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    promote_newest(&mut cluster).await?;
    script.disarm();
    script.step(PROMOTED, &[(MASTER, cluster.brokers[0])]).await;
    world.sleep(a_while(&mut random, 40_000)).await;
    bring_back(&cluster, master, trouble, &mut random).await;
    drop(watch);
    workload.finished().await;
    end_in_sync(&cluster, &plan).await?;
    let events = world.history().events();
    nothing_lost(&events)?;
    stored_in_order(&events)?;
    all_delivered(&events, &[GROUP])
}

/// A cluster whose slaves have their masters' tables.
pub(crate) async fn begin_in_sync(world: &World, plan: &Plan) -> Result<Cluster, Violation> {
    let cluster = Cluster::start(world, plan).await;
    routes_are_true(&cluster, Bounds::of(plan).registered).await?;
    make_group(&cluster).await?;
    in_sync(&cluster).await?;
    Ok(cluster)
}

/// In the end broker 0 takes messages, all queues have been read, and every log is the master's.
pub(crate) async fn end_in_sync(cluster: &Cluster, plan: &Plan) -> Verdict {
    end_well(cluster, plan).await?;
    // Corruption is found by a periodic scan, and a slave waits a minute at a corrupt record of its master.
    let repair = if cluster.world.has_spoiled_data() { Bounds::of(plan).delivered } else { Duration::ZERO };
    slaves_are_copies(cluster, COPIED + repair).await
}

/// The same of a cluster in which a slave may refuse to follow.
pub(crate) async fn end_well(cluster: &Cluster, plan: &Plan) -> Verdict {
    let bounds = Bounds::of(plan);
    crate::faults::heal(&cluster.world);
    routes_are_true(cluster, bounds.registered).await?;
    all_take_messages(cluster, &[0], bounds.registered, "a broker takes messages in the end").await?;
    deliveries(cluster, plan).await;
    cluster.find_all().await;
    Ok(())
}

/// Nothing acknowledged, or read, is lost; nothing is stored twice.
pub(crate) fn nothing_lost(events: &[Event]) -> Verdict {
    messages_intact(events)?;
    acknowledged_kept(events)?;
    nothing_read_early(events)?;
    offsets_dense(events)?;
    stored_once(events)
}

/// All follow one master, which has everything.
pub(crate) async fn end_without_loss(cluster: &Cluster, plan: &Plan) -> Verdict {
    end_in_sync(cluster, plan).await?;
    let events = cluster.world.history().events();
    nothing_lost(&events)?;
    all_delivered(&events, &[GROUP])
}

/// What happened to the master.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lost {
    Dead,
    Hangs,
    CutOff,
}

impl Lost {
    /// What the plan's faults have done to it. One that runs may be cut off.
    pub(crate) fn of(world: &World, master: NodeId) -> Lost {
        match (world.is_alive(master), world.is_up(master)) {
            (false, _) => Lost::Dead,
            (true, false) => Lost::Hangs,
            (true, true) => Lost::CutOff,
        }
    }
}

/// Up to `most_ms`, and mostly far less: idle time costs events.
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
            // A slave that dies after it has saved its role, and before it responds, starts as the master.
            if asked.contains(&slave.node) && state.as_ref().is_some_and(|state| state.master) {
                cluster.masters(slave.broker).promoting(slave.node);
                has_been_promoted(cluster, slave);
                return Ok(());
            }
            logs.push((slave, state.is_some(), Lineage::of(&state.unwrap_or_default())));
        }
        // Nobody knows yet what such a slave starts as, so no other one is asked meanwhile.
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

/// Asks a slave once to become the master; an error says what it answered instead.
pub(crate) async fn promote(cluster: &mut Cluster, slave: Slave) -> Result<(), String> {
    promote_despite(cluster, slave, false).await
}

/// The same, perhaps although other slaves are away or have more.
pub(crate) async fn promote_despite(cluster: &mut Cluster, slave: Slave, despite_others: bool) -> Result<(), String> {
    let world = cluster.world.clone();
    let promote =
        Command::request(own_request::PROMOTE_BROKER).with_ext(&PromoteBroker { despite_master: true, despite_others });
    let address = format!("{}:{BROKER_PORT}", world.ip(slave.node));
    cluster.masters(slave.broker).promoting(slave.node);
    cluster.quorum().set_promoting(true);
    let answer = Remote::new(world.env(cluster.admin), address).call(promote, LIMIT * 10).await;
    if !answer.as_ref().is_ok_and(|answer| answer.code == response::SUCCESS) {
        // Without a response it may still be under way.
        cluster.quorum().set_promoting(answer.is_err());
        return Err(format!("{answer:?}"));
    }
    has_been_promoted(cluster, slave);
    Ok(())
}

fn has_been_promoted(cluster: &mut Cluster, slave: Slave) {
    cluster.world.note(slave.node, "promoted", &[], "");
    cluster.quorum().set_promoting(false);
    cluster.masters(slave.broker).promoted();
    cluster.promoted(slave);
}

/// How a broker says that its replication stands.
pub(crate) async fn replication_at(cluster: &Cluster, node: NodeId) -> Option<HaRuntimeInfo> {
    from_slice(&ask(cluster, node, Command::request(request::GET_BROKER_HA_STATUS)).await?.body).ok()
}

/// The old master comes back: at once as a slave, or first as what it was.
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
    let group = to_vec(&SubscriptionGroupConfig::new(GROUP));
    let make = Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(group);
    cluster.ask(0, make).await.map(drop)
}

/// Waits until every slave's topics, groups and offsets are its master's.
pub(crate) async fn in_sync(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + COPIED;
    for slave in &cluster.slaves {
        loop {
            let (master, copy) =
                (tables(cluster, cluster.brokers[slave.broker]).await, tables(cluster, slave.node).await);
            let both = copy.zip(master).ok_or_else(|| "or its master does not answer".to_owned());
            let Err(finding) = both.and_then(|(copy, master)| copy.are_those_of(&master)) else { break };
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

/// Sends a message that no history knows to a broker, whatever routes say; the code of the answer, if one comes.
pub(crate) async fn send_to(cluster: &Cluster, node: NodeId, topic: &str) -> Option<i32> {
    let header = SendHeader { topic: topic.into(), ..SendHeader::default() };
    let send = Command::request(request::SEND_MESSAGE_V2).with_ext(&(SendNames::V2, &header)).with_body(body_of(0, 8));
    call(cluster, node, send).await.map(|answer| answer.code)
}

/// The response of a broker, if one comes.
pub(crate) async fn call(cluster: &Cluster, node: NodeId, command: Command) -> Option<Command> {
    let address = format!("{}:{BROKER_PORT}", cluster.world.ip(node));
    Remote::new(cluster.world.env(cluster.admin), address).call(command, LIMIT).await.ok()
}

/// Looks at a slave's offsets all the time: within one life of its process no young one goes back, but
/// when it comes to follow a promoted master.
pub(crate) async fn watch_offsets(cluster: Cluster, node: NodeId) {
    let world = cluster.world.clone();
    let (mut life, mut state_version, mut seen) = (0, 0, SlaveOffsets::default());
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
