//! The stories, by name.

use std::sync::Arc;

use futures::future::{FutureExt, LocalBoxFuture};

use crate::checkers::Violation;
use crate::draft::Draft;
use crate::plan::Plan;
use crate::stage;
use crate::world::World;

#[path = "../scenarios/client_edges.rs"]
mod client_edges;
#[path = "../scenarios/client_groups.rs"]
mod client_groups;
#[path = "../scenarios/client_producers.rs"]
mod client_producers;
#[path = "../scenarios/client_promotion.rs"]
mod client_promotion;
#[path = "../scenarios/client_routes.rs"]
mod client_routes;
#[path = "../scenarios/client_seek.rs"]
mod client_seek;
#[path = "../scenarios/client_support.rs"]
mod client_support;
#[path = "../scenarios/client_transactions.rs"]
mod client_transactions;
#[path = "../scenarios/client_waiting.rs"]
mod client_waiting;
#[path = "../scenarios/clients.rs"]
mod clients;
#[path = "../scenarios/cluster.rs"]
mod cluster;
#[path = "../scenarios/data_lost.rs"]
mod data_lost;
#[path = "../scenarios/deleted_topic.rs"]
mod deleted_topic;
#[path = "../scenarios/disks.rs"]
mod disks;
#[path = "../scenarios/filters.rs"]
mod filters;
#[path = "../scenarios/requests.rs"]
mod requests;
#[path = "../scenarios/goodbyes.rs"]
mod goodbyes;
#[path = "../scenarios/hoarders.rs"]
mod hoarders;
#[path = "../scenarios/load.rs"]
mod load;
#[path = "../scenarios/many_groups.rs"]
mod many_groups;
#[path = "../scenarios/many_topics.rs"]
mod many_topics;
#[path = "../scenarios/model.rs"]
mod model;
#[path = "../scenarios/nameserver_disk.rs"]
mod nameserver_disk;
#[path = "../scenarios/nameservers.rs"]
mod nameservers;
#[path = "../scenarios/one_master.rs"]
mod one_master;
#[path = "../scenarios/order.rs"]
mod order;
#[path = "../scenarios/ping.rs"]
mod ping;
#[path = "../scenarios/resets.rs"]
mod resets;
#[path = "../scenarios/retried.rs"]
mod retried;
#[path = "../scenarios/promotion_fails.rs"]
mod promotion_fails;
#[path = "../scenarios/reconfigured.rs"]
mod reconfigured;
#[path = "../scenarios/registers.rs"]
mod registers;
#[path = "../scenarios/replication.rs"]
mod replication;
#[path = "../scenarios/processes.rs"]
mod processes;
#[path = "../scenarios/bit_rot.rs"]
mod bit_rot;
#[path = "../scenarios/clock_jumps.rs"]
mod clock_jumps;
#[path = "../scenarios/lost_masters.rs"]
mod lost_masters;
#[path = "../scenarios/promoted.rs"]
mod promoted;
#[path = "../scenarios/slave_disks.rs"]
mod slave_disks;
#[path = "../scenarios/slave_metadata.rs"]
mod slave_metadata;
#[path = "../scenarios/slave_reads.rs"]
mod slave_reads;
#[path = "../scenarios/succession.rs"]
mod succession;
#[path = "../scenarios/superseded.rs"]
mod superseded;
#[path = "../scenarios/slave_topics.rs"]
mod slave_topics;
#[path = "../scenarios/slaves.rs"]
mod slaves;
#[path = "../scenarios/small_disk.rs"]
mod small_disk;
#[path = "../scenarios/stalls.rs"]
mod stalls;
#[path = "../scenarios/store_crash.rs"]
pub(crate) mod store_crash;
#[path = "../scenarios/store_damaged.rs"]
mod store_damaged;
#[path = "../scenarios/swarm.rs"]
mod swarm;
#[path = "../scenarios/timers.rs"]
mod timers;
#[path = "../scenarios/told_again.rs"]
mod told_again;
#[path = "../scenarios/transaction_support.rs"]
mod transaction_support;
#[path = "../scenarios/transactions.rs"]
mod transactions;
#[path = "../scenarios/upkeep.rs"]
mod upkeep;

/// How a run ends.
pub type Verdict = Result<(), Violation>;

/// A story that a seed turns into one run.
#[derive(Clone, Copy)]
pub struct Scenario {
    /// Its name on the command line.
    pub name: &'static str,
    /// What happens in it, in one line.
    pub story: &'static str,
    /// Says what a plan of it looks like.
    pub draft: fn(&mut Draft),
    /// Plays a plan in a fresh world.
    pub play: fn(World, Arc<Plan>) -> LocalBoxFuture<'static, Verdict>,
}

impl Scenario {
    /// A story of a cluster with clients, which [`stage::play`] plays.
    pub const fn new(name: &'static str, story: &'static str, draft: fn(&mut Draft)) -> Scenario {
        Scenario { name, story, draft, play: |world, plan| stage::play(world, plan).boxed_local() }
    }

    /// The plan of a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        let mut draft = Draft::new(self.name, seed);
        (self.draft)(&mut draft);
        draft.finish()
    }
}

/// All scenarios.
pub const ALL: &[Scenario] = &[
    ping::SCENARIO,
    store_crash::POWER_CUT,
    store_crash::LONG,
    store_crash::TORN,
    store_crash::STALLED,
    store_crash::KILL,
    store_crash::ASYNC_POWER_CUT,
    cluster::CALM,
    cluster::BROKER_POWER_CUT,
    cluster::BROKER_KILL,
    cluster::ASYNC_POWER_CUT,
    cluster::CLEAN_STOP,
    cluster::DELAYED,
    cluster::HANDED_BACK,
    nameservers::HEARTBEAT_TIME_OUT,
    nameservers::DISAGREEMENT,
    nameservers::MINORITY_LOST,
    nameserver_disk::KV_CONFIG,
    many_topics::MANY_TOPICS,
    many_groups::MANY_GROUPS,
    model::MODEL,
    registers::REGISTERS,
    told_again::TOLD_AGAIN,
    deleted_topic::DELETED,
    goodbyes::GOODBYES,
    slave_metadata::METADATA,
    slaves::PROMOTION,
    client_promotion::CLIENTS,
    promoted::WAITING,
    promoted::RETENTION,
    promotion_fails::PROMOTION_FAILS,
    reconfigured::STALE,
    reconfigured::SAME_ADDRESS,
    reconfigured::QUORUM,
    reconfigured::NAMESERVERS,
    clock_jumps::JUMPS,
    bit_rot::ROT,
    bit_rot::LAST,
    lost_masters::SWAPPED,
    slave_reads::READS,
    slave_topics::AGAIN,
    slave_topics::PROMOTED,
    clients::LOCKS,
    clients::MEMBERS,
    clients::DEAD_LETTERS,
    clients::LONG_POLL,
    order::FENCED,
    order::PROMOTED,
    resets::LATE,
    retried::RETRIED,
    retried::PROMOTED,
    processes::PROCESSES,
    filters::FILTERS,
    requests::REQUESTS,
    stalls::STALLED_CUT,
    stalls::HANDED_BACK_FAILING,
    stalls::FAILED_SYNC_CUT,
    stalls::FREED,
    stalls::NEW_GROUP,
    upkeep::LONG_STALL,
    upkeep::SET_BACK,
    upkeep::INHERITED,
    upkeep::SLAVE_SYNCS,
    upkeep::NAMESERVER_OUT,
    replication::COPIES,
    replication::TAIL_LOST,
    replication::LAGGING,
    replication::MASTER_LOST,
    replication::MASTER_LOST_UNSYNCED,
    replication::EXPIRED,
    replication::ALL_CUT,
    replication::SLAVE_CUT,
    lost_masters::CUT,
    superseded::SUPERSEDED,
    superseded::RETURNS,
    superseded::CONSUMED,
    succession::REPEATED,
    succession::SURPLUS,
    succession::ROLLED_BACK,
    succession::ROLLING,
    succession::DELAYED,
    disks::SLOW,
    disks::FAILED_SYNC,
    disks::FULL,
    small_disk::TOO_SMALL,
    small_disk::LONG_LEVEL,
    data_lost::DERIVED,
    data_lost::SLAVE_DISK,
    slave_disks::COUNTED,
    data_lost::REPLICATED,
    load::BUSY,
    load::IDLE,
    load::OVERLOAD,
    load::LARGE,
    load::HALF_OPEN,
    hoarders::HOARDERS,
    timers::CALM,
    timers::POWER_CUT,
    timers::ASYNC_POWER_CUT,
    timers::FULL,
    timers::UNREADABLE,
    timers::RETENTION,
    timers::LEVELS_RETENTION,
    timers::QUEUES_REMOVED,
    client_groups::STORM,
    client_groups::ORDERED,
    client_groups::RETRIES,
    client_groups::SCHEDULED,
    client_groups::POLLING,
    client_edges::LOCK_LOST,
    client_edges::STALE_ROUTES,
    client_edges::LATE_ANSWERS,
    client_routes::GROWS,
    client_routes::SILENT,
    client_seek::SEEK,
    client_waiting::WAITING,
    transactions::TRANSACTIONS,
    transactions::ASYNC,
    transactions::CUT,
    transactions::GROUP_GONE,
    transactions::LIBRARY,
    transactions::SWARM,
    client_groups::SWARM,
    store_damaged::DAMAGED,
    swarm::NETWORK,
    swarm::SYNC,
    swarm::EVERYTHING,
];

/// The scenario of a name.
pub fn find(name: &str) -> Option<&'static Scenario> {
    ALL.iter().find(|scenario| scenario.name == name)
}
