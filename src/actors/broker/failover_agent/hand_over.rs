//! A planned switch-over: the master holds new sends, lets the set catch up, and has another member elected.

use std::pin::pin;
use std::time::Duration;

use futures::future::select;

use super::{Agent, AgentMessage, Parts};
use crate::actors::broker::slave_sync::stamps::copy_progress;
use crate::actors::failover::Phase;
use crate::proto::controller::Wish;

/// How long what is under way gets to be confirmed. What is not by then fails, and is sent again.
const DRAIN_LIMIT: Duration = Duration::from_secs(1);
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(5);
/// How long the controllers get to elect. Sessions hold sends for 2.5 s.
const ELECTION_LIMIT: Duration = Duration::from_secs(1);

impl Agent {
    pub(super) fn begin_hand_over(&mut self, to: Option<u64>) {
        let standing = self.parts.failover.standing();
        let has_successor = standing.group.is_some_and(|group| group.trusted().count() > 1);
        match standing.phase {
            Phase::Master if has_successor => {}
            Phase::HandingOver => return,
            _ => return self.hand_over.1.clear(),
        }
        tracing::info!("handing the mastership over");
        self.set_phase(Phase::HandingOver);
        let (parts, myself) = (self.parts.clone(), self.myself.clone());
        ractor::concurrency::spawn(async move {
            select(pin!(drain(&parts)), parts.node.env.clock.sleep(DRAIN_LIMIT)).await;
            if let Some(request) = parts.failover.request(Wish::HandOver(to)) {
                if let Err(why) = parts.failover.links.ask_leader(&request, ELECTION_LIMIT).await {
                    tracing::warn!(why, "the controllers have not confirmed the switch-over");
                }
            }
            myself.tell(AgentMessage::HandedOver);
        });
    }

    /// If nobody was elected it goes on as the master. That is safe even if the election comes later.
    pub(super) fn on_handed_over(&mut self) {
        if self.phase() == Phase::HandingOver {
            self.set_phase(Phase::Master);
        }
        self.hand_over.1.clear();
    }
}

async fn drain(Parts { node, log, tables, replication, .. }: &Parts) {
    loop {
        node.env.clock.sleep(LOOK_AGAIN_AFTER).await;
        if log.store.confirmed() >= log.store.end() && node.flow.used() == 0 {
            break;
        }
    }
    // Without them, consumers repeat their last second.
    let _ = copy_progress(tables, replication).await;
}
