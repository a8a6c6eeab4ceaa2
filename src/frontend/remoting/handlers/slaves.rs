//! Handlers for replication: metadata sync, promotion, fencing and HA status.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::select;
use futures::pin_mut;

use super::exports::{keep_page, page, requested_page};
use super::{Call, Refused};
use crate::actors::broker::slave_sync::{header, marks};
use crate::actors::ha::FollowState;
use crate::broker::BrokerError;
use crate::broker::metadata_sync::{HOLD_MS, PROGRESS_EVERY_MS, tells_now};
use crate::frontend::Backend;
use crate::ha::group::ReplicaGroup;
use crate::ha::leadership::Event;
use crate::ha::replicas::SlaveId;
use crate::proto::body::peers;
use crate::proto::body::{
    DeletedTopics, HaClientRuntimeInfo, HaConnectionRuntimeInfo, HaRuntimeInfo, from_slice, to_vec,
};
use crate::proto::remoting::requests::{
    ExchangeBrokerHaInfo, KeptOffsetsResponse, LeaveMaster, LeaveMasterResponse, MetadataMarks, MetadataNews,
    PromoteBroker, PromoteBrokerResponse, Standing, Supersede,
};
use crate::proto::remoting::{Response, request};
use crate::store::parked;

/// WAIT_METADATA_CHANGE (70001): a slave's long poll, which returns when the master's tables or replica group have
/// changed.
pub async fn wait_metadata_change(call: &Call) -> Result<Response, Refused> {
    let slave_marks = MetadataMarks::decode(&call.ext()?)?;
    let seen = marks(&slave_marks);
    let seen_group = from_slice::<ReplicaGroup>(&call.command.body).ok();
    let backend = &call.backend;
    if backend.node.role.takes_writes() {
        remember_slave(backend, slave_marks.broker_id.max(0) as u64).await;
    }
    let asked = backend.node.now();
    loop {
        // Register for the notification before reading the tables, so that no change is missed.
        let changed = backend.replication.metadata_changed.notified();
        pin_mut!(changed);
        changed.as_mut().enable();
        if backend.node.role.is_slave() {
            return Err(BrokerError::NotAMaster.into());
        }
        let now = backend.tables.marks();
        let waited_ms = backend.node.now().since(asked) as i64;
        let group = backend.replication.group.get();
        let regrouped = seen_group.as_ref().is_some_and(|seen| *seen != group);
        if regrouped || tells_now(now.since(Some(&seen)), waited_ms) || call.connection.is_closed() {
            let min_phy_offset = backend.log.store.min().0 as i64;
            let marks = MetadataMarks { min_phy_offset, ..header(Some(now)) };
            let response = Response::success().with_ext(&marks).with_body(to_vec(&group));
            let seen_offsets = if seen.incarnation == now.incarnation { seen.offsets } else { 0 };
            let rewinds = backend.tables.offsets().rewinds_after(seen_offsets);
            let rewinds = rewinds.map(|rewinds| String::from_utf8_lossy(&to_vec(&rewinds)).into_owned().into());
            let has_modes = !backend.tables.modes().is_empty();
            return Ok(response.with_ext(&MetadataNews { rewinds, has_modes }));
        }
        let pause_ms = PROGRESS_EVERY_MS.min(HOLD_MS - waited_ms).max(1);
        let pause = backend.node.env.clock.sleep(Duration::from_millis(pause_ms as u64));
        select(changed, pause).await;
    }
}

/// Adds a slave to the master's replica group. The other slaves learn of it at once.
async fn remember_slave(backend: &Backend, id: u64) {
    let state_version = backend.tables.topics().version().state_version;
    let change = |group: &mut ReplicaGroup| {
        group.set_needed(backend.replication.ha.quorum().rule());
        group.state_version = state_version;
        group.add(id);
    };
    backend.replication.change_group(change).await;
}

/// GET_KEPT_OFFSETS (70002): returns a page of the offsets that groups committed at this slave while the master was
/// down, and how far its log is confirmed.
pub fn kept_offsets(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    let (after, bytes) = requested_page(call)?.unwrap_or((None, usize::MAX));
    let kept = backend.tables.offsets().kept(after.as_deref(), bytes, backend.node.now());
    // Records that the master has confirmed may still await an fsync here.
    let master_confirmed = backend.replication.ha.status().master_confirmed.min(backend.log.store.end().0);
    let answer = KeptOffsetsResponse {
        confirmed: backend.log.store.confirmed().0.max(master_confirmed) as i64,
        epoch: backend.replication.ha.epochs().last().map_or(0, |epoch| epoch.number),
        end: backend.log.store.end().0 as i64,
    };
    Ok(page(kept).with_ext(&answer))
}

/// GET_DELETED_TOPICS (70005): lists the deleted topics, each with the log position of its deletion.
pub async fn deleted_topics(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    if backend.node.role.is_slave() {
        return Err(BrokerError::NotAMaster.into());
    }
    let deleted = backend.log.store.deletions().await;
    let epoch = backend.replication.ha.epochs().last().map(|epoch| epoch.number);
    let mut deleted = BTreeMap::from_iter(deleted.into_iter().map(|(topic, end)| (topic.to_string(), end.0)));
    let next = keep_page(call, &mut deleted)?;
    Ok(page((DeletedTopics { deleted, epoch }, next)))
}

/// GET_EXPIRED_QUEUES (70009): lists the next offset of each queue whose messages have expired.
pub fn expired_queues(call: &Call) -> Result<Response, Refused> {
    let mut expired = call.backend.log.store.expired_queues();
    let next = keep_page(call, &mut expired.next)?;
    Ok(page((expired, next)))
}

/// PROMOTE_BROKER (70003): promotes this slave to master.
pub async fn promote(call: &Call) -> Result<Response, Refused> {
    let header = PromoteBroker::decode(&call.ext()?)?;
    let promoted = call.backend.role.promote(header.despite_master, header.despite_others).await?;
    let answer = PromoteBrokerResponse { epoch: promoted.epoch, end: promoted.end.0 as i64 };
    Ok(Response::success().with_ext(&answer))
}

/// LEAVE_MASTER (70004): makes this slave stop following its master. Returns its log's end and epochs.
pub async fn leave_master(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    let known = LeaveMaster::of(&call.command).state_version;
    let state_version = backend.replication.group.get().state_version.max(known.unwrap_or(0));
    backend.role.report(Event::LeaveRequested { state_version }).await?;
    if backend.node.role.takes_writes() {
        return Err("this broker is the master".to_owned().into());
    }
    let answer = LeaveMasterResponse { end: backend.log.store.end().0 as i64 };
    Ok(Response::success().with_ext(&answer).with_body(backend.replication.ha.epochs().encode()))
}

/// GET_STANDING (70006): returns this broker's role, log end and state version.
pub fn standing(call: &Call) -> Response {
    let backend = &call.backend;
    let echo = peers::echo(&call.command.body).unwrap_or_default();
    Response::success().with_body(echo).with_ext(&Standing {
        is_master: backend.node.role.takes_writes(),
        is_changing: backend.node.role.is_changing(),
        end: backend.log.store.end().0 as i64,
        state_version: if backend.node.role.takes_writes() {
            backend.tables.topics().version().state_version
        } else {
            // Not the version of the slave's tables, which an abandoned promotion also raises.
            backend.replication.group.get().state_version
        },
    })
}

/// SUPERSEDE (70007): tells this broker that a newer master replaces it. Success means that it accepts no more
/// messages. Sends that are already in progress may still get a response.
pub async fn supersede(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let by = Supersede::decode(&ext)?;
    let backend = &call.backend;
    let ours = backend.tables.topics().version().state_version;
    let event = Event::SupersedeRequested { by: by.address.into_owned(), theirs: by.state_version, ours };
    backend.role.report(event).await?;
    if backend.node.role.takes_writes() {
        return Err(format!("this broker is the master, with state version {ours}").into());
    }
    Ok(Response::success())
}

/// EXCHANGE_BROKER_HA_INFO (906): returns this master's replication address to a slave. The opposite direction is not
/// supported: a slave learns of its master from the NameServers.
pub fn ha_info(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let asked = ExchangeBrokerHaInfo::decode(&ext)?;
    let backend = &call.backend;
    if asked.master_ha_address.is_some() || !backend.node.role.takes_writes() {
        return Ok(Response::not_supported(request::EXCHANGE_BROKER_HA_INFO));
    }
    Ok(Response::success().with_ext(&ExchangeBrokerHaInfo {
        master_ha_address: Some(backend.node.route_ha_address().into()),
        master_flush_offset: Some(backend.log.store.flushed().0 as i64),
        master_address: Some(backend.node.route_address().into()),
    }))
}

/// GET_BROKER_HA_STATUS (907): reports the state of replication, with each slave's lag.
pub fn ha_status(call: &Call) -> Response {
    let status = call.backend.replication.ha.status();
    let slaves = status.slaves.iter().map(|slave| HaConnectionRuntimeInfo {
        addr: slave.address.clone(),
        behind_millis: slave.behind.map(|_| slave.behind_ms as i64),
        broker_id: match slave.id {
            SlaveId::Broker(id) => Some(id as i64),
            SlaveId::Machine(_) => None,
        },
        diff: slave.behind.map_or(-1, |behind| behind as i64),
        in_sync: slave.in_sync,
        slave_ack_offset: slave.acked.unwrap_or(0) as i64,
        ..HaConnectionRuntimeInfo::default()
    });
    let refusal = match &status.following {
        FollowState::Refusing(why) => Some(why.clone()),
        _ => None,
    };
    let parked = parked::files(&*call.backend.node.env.disk, &call.backend.log.store.options().root);
    Response::success().with_body(to_vec(&HaRuntimeInfo {
        epochs: Some(call.backend.replication.ha.epochs().encode()),
        nodes_needed: Some(status.needed as i32),
        parked_files: parked.ok().map(|files| files.len() as i32),
        master: !status.is_slave,
        master_commit_log_max_offset: status.end as i64,
        in_sync_slave_nums: if status.is_slave { 0 } else { status.in_sync.saturating_sub(1) as i32 },
        ha_connection_info: slaves.collect(),
        ha_client_runtime_info: HaClientRuntimeInfo {
            activated: status.following == FollowState::Following,
            master_addr: status.master,
            master_flush_offset: status.master_confirmed as i64,
            max_offset: status.end as i64,
            refusal,
            ..HaClientRuntimeInfo::default()
        },
    }))
}
