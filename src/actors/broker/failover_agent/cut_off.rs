//! Detects that this broker is cut off from its replica group, and can neither serve clients nor relay them to the
//! master. Its ports then turn clients away, so that they try another member, and it serves only super users.

use std::pin::pin;
use std::time::Duration;

use futures::future::select;

use super::Parts;
use crate::actors::broker::members::responds;
use crate::actors::failover::{Phase, Standing};
use crate::broker::table_copy::HOLD_MS;
use crate::env::{Canary, Millis};
use crate::ha::member::reach::Reach;

/// Keeps [`Standing::is_cut_off`] up to date until the broker closes its store.
pub(super) async fn watch(parts: Parts) {
    let has_clients = parts.node.member().is_some() && parts.failover.standby.is_none();
    if !has_clients || parts.node.env.canary(Canary::CutOffMemberKeepsClients) {
        return;
    }
    let mut standing = parts.failover.watch();
    let start = parts.failover.standing().start;
    let has_ended = |it: &Standing| (it.start != start || it.phase == Phase::Reopening).then_some(());
    select(pin!(standing.wait_for(has_ended)), pin!(monitor(&parts))).await;
}

async fn monitor(parts: &Parts) {
    let Parts { failover, node, .. } = parts;
    let began = node.now();
    let timeout = node.settings().config.controller_heart_beat_timeout_mills;
    let mut worked = began;
    loop {
        node.env.clock.sleep(Duration::from_millis(node.settings().config.broker_heartbeat_interval)).await;
        let standing = failover.standing();
        worked = last_worked(parts, &standing, worked, timeout).await;
        let now = node.now();
        let led = failover.links.leader_heard().map_or(began, |heard| heard.max(began));
        let has_other_master = standing.other_master().is_some();
        let reach = Reach { timeout, blocked: now.since(worked), leaderless: now.since(led), has_other_master };
        let is_cut_off = reach.is_cut_off();
        node.access.withhold_ordinary(is_cut_off);
        if !failover.standing.send_if_modified(|it| std::mem::replace(&mut it.is_cut_off, is_cut_off) != is_cut_off) {
            continue;
        }
        crate::sometimes!(is_cut_off, "a member that was cut off turned its clients away");
        match is_cut_off {
            true => tracing::warn!(
                "this broker can neither serve nor reach a master; refusing clients so that they try other members"
            ),
            false => tracing::info!("this broker accepts clients again"),
        }
    }
}

/// The last time at which this broker could serve clients or relay them to the master. Never earlier than `known`.
async fn last_worked(parts: &Parts, standing: &Standing, known: Millis, timeout_ms: u64) -> Millis {
    let node = &parts.node;
    let ha = &parts.replication.ha;
    if standing.is_elected() {
        return known.max(node.now().plus(-(ha.quorum().stuck_ms() as i64)));
    }
    let Some(master) = standing.other_master().filter(|master| master.address != node.route_address()) else {
        return known;
    };
    // Check both ports of the master: requests and replication use different ones, and either can be blocked alone.
    let responded = *parts.failover.master_responded.lock();
    let is_polling = responded.is_some_and(|at| node.now().since(at) < HOLD_MS + timeout_ms / 2);
    let heard = ha.heard_master().filter(|_| is_polling).map_or(known, |heard| heard.max(known));
    match node.now().since(heard) >= timeout_ms / 2 && responds(&node.env, &master.address).await {
        true => node.now(),
        false => heard,
    }
}
