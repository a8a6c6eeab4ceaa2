//! A master that comes back asks its slaves for what groups have committed there meanwhile, before it serves: a group that
//! comes back to it goes on where it was. (RocketMQ's master does so only with `enableSlaveActingMaster`.)
//!
//! Before that it asks all others of its name whether one of them was promoted meanwhile, or is being promoted: then it takes
//! no messages, which would be cut off later. If nobody answers it serves, as RocketMQ's masters do.
//!
//! It also asks what of the log is confirmed there. A master that has less has lost it, with a disk that was rolled back or
//! replaced, say: if it went on, others would get the places of confirmed messages. So it takes none; whoever promotes the
//! slave has all of them. A master that begins while no such slave answers goes on, and the slave refuses to follow it.

use std::time::Duration;

use futures::future::join_all;

use crate::actors::broker::following::Following;
use crate::actors::broker::members::{all_others, all_slaves, ask, standing_of, LIMIT};
use crate::actors::state::{Log, Node, Replication};
use crate::broker::Effect;
use crate::env::{Canary, Env};
use crate::proto::body::ConsumerOffsetSerializeWrapper;
use crate::proto::pages::{Pages, PAGE_BYTES};
use crate::proto::remoting::own_request;
use crate::proto::remoting::requests::KeptOffsetsResponse;
use crate::store::FlushMode;

/// How often a master that starts looks whether a promotion has ended,
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(500);
/// and for how long: all that a promotion waits for is over by then.
const PROMOTION_LIMIT: Duration = Duration::from_secs(30);

/// Asks all slaves that the NameServers know.
pub(crate) async fn catch_up(following: &Following, log: &Log) {
    let Following { node, tables, replication, .. } = following;
    if superseded(following).await {
        return;
    }
    let slaves = all_slaves(node).await;
    let answers = join_all(slaves.keys().map(|slave| kept_at(&node.env, slave))).await;
    let end_of = |topic: &str, id| log.store.stored_end(topic, id);
    let (mut effects, mut moved) = (Vec::new(), 0);
    let answers: Vec<Kept> = answers.into_iter().flatten().collect();
    if let Some(lost) = lost(log, replication, &answers).filter(|_| !node.env.canary(Canary::LostMasterGoesOn)) {
        return give_up(node, log, replication, lost).await;
    }
    let forgets = node.env.canary(Canary::KeptOffsetsForgotten);
    for Kept { offsets: kept, .. } in answers.into_iter().filter(|_| !forgets) {
        moved += tables.offsets().catch_up(&kept, end_of, &mut effects);
    }
    if moved > 0 {
        tracing::info!(moved, "took offsets that groups committed at slaves while this master was away");
        effects.push(Effect::PersistOffsets);
        // What could not be saved is logged, and saved again.
        let _ = tables.apply(effects).await;
    }
}

/// Whether another broker is the master of this one's name now. While one is being promoted this waits for how that ends.
async fn superseded(following: &Following) -> bool {
    let Following { node, tables, replication, .. } = following;
    let until = node.env.clock.monotonic() + PROMOTION_LIMIT;
    let own = tables.topics().version().state_version;
    while !node.env.canary(Canary::OldMasterNotTold) {
        let others = all_others(node).await;
        let answers = join_all(others.iter().map(|other| standing_of(&node.env, other))).await;
        let mut known = others.iter().zip(answers).filter_map(|(other, answer)| Some((other, answer?)));
        let mut changing = false;
        let promoted = known.find(|(_, standing)| {
            changing |= standing.is_changing;
            standing.state_version > own
        });
        if let Some((other, _)) = promoted {
            crate::sometimes!("a master started behind another one's promotion");
            following.superseded(other);
            withdraw_epoch(replication).await;
            return true;
        }
        if !changing || node.env.clock.monotonic() > until {
            break;
        }
        crate::sometimes!("a master started while a slave was promoted");
        node.env.clock.sleep(LOOK_AGAIN_AFTER).await;
    }
    false
}

/// Nothing was written in it; and the next start has to find the same.
async fn withdraw_epoch(replication: &Replication) {
    if let Err(error) = replication.ha.withdraw_epoch().await {
        tracing::warn!(%error, "the epoch of this start stays");
    }
}

/// What a slave says.
struct Kept {
    slave: String,
    offsets: ConsumerOffsetSerializeWrapper,
    state: KeptOffsetsResponse,
}

/// A slave that has more confirmed of the log that this one was, too.
fn lost<'a>(log: &Log, replication: &Replication, answers: &'a [Kept]) -> Option<&'a Kept> {
    let epochs = replication.ha.epochs();
    // The last one began with this start. A slave that lacks the one before has parted from this log: somebody else was
    // promoted, knowing that.
    let before = epochs.list().iter().rev().nth(1).map_or(0, |epoch| epoch.number);
    let end = log.store.end().0 as i64;
    // What waited for a slave and for no sync may have been acknowledged although that slave was not told that it is confirmed.
    let unsynced = replication.ha.quorum().waits() && log.store.flush_mode() == FlushMode::Async;
    let has = |kept: &Kept| if unsynced { kept.state.confirmed.max(kept.state.end) } else { kept.state.confirmed };
    answers.iter().find(|kept| has(kept) > end && kept.state.epoch >= before)
}

async fn give_up(node: &Node, log: &Log, replication: &Replication, lost: &Kept) {
    node.role.fence();
    withdraw_epoch(replication).await;
    tracing::error!(
        slave = lost.slave,
        confirmed = lost.state.confirmed,
        end = log.store.end().0,
        "this master has lost a part of its log that a slave has, confirmed: it takes no messages; promote the slave. To go on \
         without what is lost, start this broker while the slave is stopped"
    );
}

/// What one slave has kept. An Apache slave keeps nothing and does not know the question.
async fn kept_at(env: &Env, slave: &str) -> Option<Kept> {
    let mut pages = Pages::new(own_request::GET_KEPT_OFFSETS, PAGE_BYTES);
    let (mut next, mut state) = (Some(pages.first()), None);
    while let Some(command) = next {
        let answer = ask(env, slave, command, LIMIT).await?;
        state = Some(KeptOffsetsResponse::decode(&answer.ext_fields().ok()?).ok()?);
        next = pages.take(&answer).ok()?;
    }
    Some(Kept { slave: slave.to_owned(), offsets: pages.into_table()?, state: state? })
}
