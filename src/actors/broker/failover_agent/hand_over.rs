//! A planned switch-over: the master holds back new sends, lets the in-sync set catch up, and asks the controllers to
//! elect another member.

use std::time::Duration;

use super::{AgentHandle, AgentMessage, Parts};
use crate::actors::broker::slave_sync::stamps::copy_progress;
use crate::proto::controller::Wish;

/// How long a switch-over waits for sends in flight to be confirmed. The rest fail, and their producers retry.
const DRAIN_LIMIT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long a switch-over waits for the controllers to elect a new master. Sessions hold sends back for 2.5 s.
const ELECTION_LIMIT: Duration = Duration::from_secs(1);

pub(super) async fn run(parts: Parts, agent: AgentHandle, to: Option<u64>) {
    // The slaves already have what a slow disk has yet to store.
    if parts.replication.ha.quorum().is_own_disk_slow() {
        crate::sometimes!("a master handed over because its disk was slow");
    } else {
        parts.node.env.clock.timeout(DRAIN_LIMIT, drain(&parts)).await;
    }
    if let Some(request) = parts.failover.request(Wish::HandOver(to))
        && let Err(why) = parts.failover.links.ask_leader(&request, ELECTION_LIMIT).await
    {
        tracing::warn!(why, "the controllers have not confirmed the switch-over");
    }
    agent.tell(AgentMessage::HandedOver);
}

async fn drain(Parts { node, log, tables, replication, .. }: &Parts) {
    loop {
        node.env.clock.sleep(POLL_INTERVAL).await;
        if log.store.confirmed() >= log.store.end() && node.flow.used() == 0 {
            break;
        }
    }
    // Let the slaves copy the latest consumer offsets, or consumers would repeat their last second of messages.
    let _ = copy_progress(tables, replication).await;
}
