//! A member judges whether it can store messages, and a master that cannot makes way. The rules are in [`crate::ha::succession`].

use super::{Agent, Parts};
use crate::actors::failover::Phase;
use crate::actors::locking::lock;
use crate::actors::state::options::checked_retention_policy;
use crate::env::Canary;
use crate::ha::succession::Others;
use crate::proto::controller::{Fitness, HeartbeatAnswer};

impl Agent {
    /// Returns what the controllers are to be told.
    pub(super) fn watch_fitness(&mut self, leader: Option<&HeartbeatAnswer>) -> Fitness {
        let Parts { failover, node, log, .. } = self.parts.clone();
        let (standing, now) = (failover.standing(), node.now());
        self.measure_fitness();
        let mut succession = lock(&failover.succession);
        match (standing.phase, standing.group.as_deref().zip(leader)) {
            (Phase::Promoting | Phase::Master | Phase::HandingOver, Some((group, leader))) => {
                let others = Others { group, fitness: &leader.fitness };
                succession.on_leading(group.epoch, now);
                let awaited = succession.awaited(&others, now);
                log.store.await_successor(awaited.filter(|_| !node.env.canary(Canary::CleansBeforeHandOver)));
                if standing.phase == Phase::Master && succession.hands_over(&others, now) {
                    tracing::warn!("this master {}, and another member can take over", succession.fitness());
                    self.begin_hand_over(None);
                }
            }
            // Retention runs until the store is closed, and is not yet bound by the new master's log.
            (Phase::Reopening, _) => {}
            _ => log.store.await_successor(None),
        }
        succession.reported(now)
    }

    fn measure_fitness(&self) {
        let Parts { failover, node, log, .. } = &self.parts;
        if !lock(&failover.succession).is_measuring_due(node.now()) {
            return;
        }
        let fitness = log.store.fitness(&checked_retention_policy(&node.settings()).0);
        lock(&failover.succession).on_measured(fitness, node.now());
    }
}
