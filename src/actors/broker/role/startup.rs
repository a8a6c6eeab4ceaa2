//! The checks of a broker that starts in the role of master, before it serves clients. Once the controllers manage its
//! replica group, a broker always starts as a slave, and skips them.
//!
//! 1. Was a slave promoted meanwhile? The master asks the other brokers of its replica group, and waits for a promotion
//!    in progress. If it was replaced, it is fenced, because its new messages would be truncated later. If no broker
//!    responds, it serves, as RocketMQ's masters do.
//! 2. Has a slave confirmed more of the log than the master has? Then the master has lost data, say with a replaced
//!    disk, and new messages would reuse the positions of confirmed ones. It is fenced, and promoting that slave saves
//!    all messages. If the slave does not respond, the master serves, and the slave later refuses to follow it.
//! 3. Did consumer groups commit offsets at the slaves meanwhile? The master takes them over, so that the groups resume
//!    where they were. RocketMQ's master does so only with `enableSlaveActingMaster`.
//!
//! For the second check, a SYNC_MASTER under ASYNC_FLUSH asks for the slaves' log ends instead. It may have
//! acknowledged messages that they do not yet know to be confirmed.

use std::time::Duration;

use futures::future::join_all;

use crate::actors::address::Stopping;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::members::{LIMIT, all_others, all_slaves, ask, standing_of};
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::Effect;
use crate::env::{Canary, Env, Retry};
use crate::ha::leadership::Event;
use crate::ha::leadership::startup::{MasterLog, Member, SlaveLog, Succession, succession};
use crate::proto::body::ConsumerOffsetSerializeWrapper;
use crate::proto::pages::{PAGE_BYTES, Pages};
use crate::proto::remoting::own_request;
use crate::proto::remoting::requests::KeptOffsetsResponse;
use crate::store::FlushMode;

/// How long a starting master waits for a slave's promotion. All timeouts of a promotion have passed by then.
const PROMOTION_LIMIT: Duration = Duration::from_secs(30);

/// Checks, before a starting master writes anything, whether it was replaced or has lost data. If so, it is fenced when
/// this returns.
pub(crate) async fn check_master(
    node: &Node,
    log: &Log,
    tables: &Tables,
    replication: &Replication,
    role: &RoleHandle,
) -> Result<(), Stopping> {
    if let Some(by) = successor(node, tables).await {
        crate::sometimes!("a master started behind another one's promotion");
        role.report(Event::Superseded { by }).await?;
        withdraw_epoch(replication).await;
        return Ok(());
    }
    let slaves = all_slaves(node).await;
    let kept: Vec<Kept> =
        join_all(slaves.keys().map(|slave| kept_at(&node.env, slave))).await.into_iter().flatten().collect();
    let Some(ahead) = slave_ahead(node, log, replication, &kept) else {
        take_offsets(node, log, tables, &kept).await;
        return Ok(());
    };
    crate::sometimes!("a master that lost confirmed messages was fenced");
    role.report(Event::LogLost).await?;
    withdraw_epoch(replication).await;
    tracing::error!(
        slave = ahead.slave,
        confirmed = ahead.state.confirmed,
        end = log.store.end().0,
        "this master has lost confirmed messages that a slave has: it is fenced and takes no messages; promote the slave. To \
         go on without those messages, start this broker while the slave is stopped"
    );
    Ok(())
}

/// The address of a broker that is, or knows of, a newer master. Waits while a slave is being promoted.
async fn successor(node: &Node, tables: &Tables) -> Option<String> {
    if node.env.canary(Canary::OldMasterNotTold) {
        return None;
    }
    let mut retry = Retry::every(&node.env.clock, Duration::from_millis(500)).within(PROMOTION_LIMIT);
    let own = tables.topics().version().state_version;
    loop {
        let queries = all_others(node).await.into_iter().map(|address| async move {
            let standing = standing_of(&node.env, &address).await?;
            Some(Member { address, state_version: standing.state_version, is_being_promoted: standing.is_changing })
        });
        let members: Vec<Member> = join_all(queries).await.into_iter().flatten().collect();
        match succession(own, &members) {
            Succession::By(address) => return Some(address),
            Succession::Pending if !retry.is_over() => {
                crate::sometimes!("a master started while a slave was promoted");
                retry.pause().await;
            }
            Succession::Pending | Succession::None => return None,
        }
    }
}

async fn take_offsets(node: &Node, log: &Log, tables: &Tables, kept: &[Kept]) {
    if node.env.canary(Canary::KeptOffsetsForgotten) {
        return;
    }
    let end_of = |topic: &str, id| log.store.stored_end(topic, id);
    let mut effects = Vec::new();
    let mut moved = 0;
    for Kept { offsets, .. } in kept {
        moved += tables.offsets().catch_up(offsets, end_of, &mut effects);
    }
    if moved > 0 {
        crate::sometimes!("a returning master took the offsets committed at slaves");
        tracing::info!(moved, "took over the offsets that groups committed at slaves while this master was down");
        effects.push(Effect::PersistOffsets);
        // The `MetadataFlusher` logs a failed save, and retries it.
        let _ = tables.apply(effects).await;
    }
}

/// Removes the still empty epoch that a master began at its start, after it was found to be replaced or to have lost
/// data. Without that epoch, its next start detects the same problem again.
async fn withdraw_epoch(replication: &Replication) {
    if let Err(error) = replication.ha.withdraw_epoch().await {
        tracing::warn!(%error, "cannot remove the empty epoch that was created at startup");
    }
}

/// A slave's response to GET_KEPT_OFFSETS: the consumer offsets committed there, and the state of its log.
struct Kept {
    slave: String,
    offsets: ConsumerOffsetSerializeWrapper,
    state: KeptOffsetsResponse,
}

/// A slave with acknowledged messages that this master has lost.
fn slave_ahead<'a>(node: &Node, log: &Log, replication: &Replication, kept: &'a [Kept]) -> Option<&'a Kept> {
    if node.env.canary(Canary::LostMasterGoesOn) {
        return None;
    }
    let own = MasterLog {
        end: log.store.end().0 as i64,
        previous_epoch: replication.ha.epochs().list().iter().rev().nth(1).map_or(0, |epoch| epoch.number),
        acknowledges_unsynced: replication.ha.quorum().waits() && log.store.flush_mode() == FlushMode::Async,
    };
    kept.iter().find(|Kept { state, .. }| {
        own.has_less_than(&SlaveLog { end: state.end, confirmed: state.confirmed, epoch: state.epoch })
    })
}

/// Fetches all pages of GET_KEPT_OFFSETS from a slave. `None` if that fails, as it does at an Apache slave.
async fn kept_at(env: &Env, slave: &str) -> Option<Kept> {
    let mut pages = Pages::new(own_request::GET_KEPT_OFFSETS, PAGE_BYTES);
    let mut next = Some(pages.first());
    let mut state = None;
    while let Some(command) = next {
        let answer = ask(env, slave, command, LIMIT).await?;
        state = Some(KeptOffsetsResponse::decode(&answer.ext_fields().ok()?).ok()?);
        next = pages.take(&answer).ok()?;
    }
    Some(Kept { slave: slave.to_owned(), offsets: pages.into_table()?, state: state? })
}
