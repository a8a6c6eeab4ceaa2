//! The master dies, hangs or is cut off.

use super::drafts::{at, cluster, kill, load};
use super::scenario;
use crate::faults::role::MASTER;
use crate::scenarios::Scenario;

pub const KILL: Scenario =
    scenario("failover_kill", "the master is killed under load, and rejoins as a slave", |draft| {
        load(cluster(draft), 4);
        at(draft, 1_000, kill(MASTER, 2_000));
    })
    .reaches("another master was elected");
