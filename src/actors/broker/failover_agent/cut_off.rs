//! Notices that this member can neither serve nor forward, while others may. Its ports then send their clients on.

use std::pin::pin;
use std::time::Duration;

use futures::future::select;

use super::Parts;
use crate::actors::broker::members::responds;
use crate::actors::failover::{Phase, Standing};
use crate::env::{Canary, Millis};

/// How a member stands. Times are in ms.
#[derive(Clone, Copy, Debug)]
struct Reach {
    /// `controllerHeartBeatTimeoutMills`.
    timeout: u64,
    /// For how long it has neither confirmed as the master nor heard the master.
    blocked: u64,
    /// For how long it has not heard the controllers' leader.
    leaderless: u64,
    /// The group has a master, and that is another member.
    has_other_master: bool,
}

impl Reach {
    /// Both waits are longer than the elections that would help. Without controllers a group that works goes on.
    fn is_cut_off(self) -> bool {
        let Reach { timeout, blocked, leaderless, has_other_master } = self;
        blocked >= timeout && leaderless >= 2 * timeout || has_other_master && blocked >= 4 * timeout
    }
}

/// Keeps [`Standing::is_cut_off`] up to date until the run ends.
pub(super) async fn watch(parts: Parts) {
    if parts.node.member().is_none() || parts.node.env.canary(Canary::CutOffMemberKeepsClients) {
        return;
    }
    let (mut standing, start) = (parts.failover.watch(), parts.failover.standing().start);
    let has_ended = |it: &Standing| (it.start != start || it.phase == Phase::Reopening).then_some(());
    select(pin!(standing.wait_for(has_ended)), pin!(look_for_ever(&parts))).await;
}

async fn look_for_ever(parts: &Parts) {
    let Parts { failover, node, .. } = parts;
    let (began, timeout) = (node.now(), node.settings().extra.controller_heart_beat_timeout_mills);
    let mut worked = began;
    loop {
        node.env.clock.sleep(Duration::from_millis(node.settings().extra.broker_heartbeat_interval)).await;
        let standing = failover.standing();
        worked = last_worked(parts, &standing, worked, timeout).await;
        let (now, led) = (node.now(), failover.links.leader_heard().map_or(began, |heard| heard.max(began)));
        let has_other_master = standing.other_master().is_some();
        let reach = Reach { timeout, blocked: now.since(worked), leaderless: now.since(led), has_other_master };
        let is_cut_off = reach.is_cut_off();
        if !failover.standing.send_if_modified(|it| std::mem::replace(&mut it.is_cut_off, is_cut_off) != is_cut_off) {
            continue;
        }
        match is_cut_off {
            true => tracing::warn!("this broker can neither serve nor reach a master; sending clients on to others"),
            false => tracing::info!("this broker takes clients again"),
        }
    }
}

/// When it could last serve or forward. That was at `known` or later.
async fn last_worked(parts: &Parts, standing: &Standing, known: Millis, timeout_ms: u64) -> Millis {
    let (node, ha) = (&parts.node, &parts.replication.ha);
    if standing.is_elected() {
        return known.max(node.now().plus(-(ha.quorum().stuck_ms() as i64)));
    }
    let Some(master) = standing.other_master().filter(|master| master.address != node.route_address()) else {
        return known;
    };
    let heard = ha.heard_master().map_or(known, |heard| heard.max(known));
    // A slave that cannot copy the log may still be able to forward.
    match node.now().since(heard) >= timeout_ms / 2 && responds(&node.env, &master.address).await {
        true => node.now(),
        false => heard,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_cut_off_only_if_it_is_of_no_use_and_others_may_be() {
        for (blocked, leaderless, has_other_master, expected, story) in [
            (100, 60_000, true, false, "only the controllers are lost"),
            (4_500, 2_500, true, false, "leader and master are lost together, and replaced"),
            (60_000, 100, false, false, "the whole group waits for a member"),
            (2_000, 4_000, false, true, "a master is alone"),
            (8_000, 100, true, true, "only the link to the master is cut"),
        ] {
            let reach = Reach { timeout: 2_000, blocked, leaderless, has_other_master };
            assert_eq!(reach.is_cut_off(), expected, "{story}");
        }
    }
}
