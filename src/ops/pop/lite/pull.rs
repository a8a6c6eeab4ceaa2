//! Pulls one lite topic by its own offsets. The pull needs no consumer group, and the broker keeps no state for it.

use std::sync::Arc;

use super::super::sources::check_group;
use super::super::{PopContext, wait};
use crate::actors::state::receive_lines::Watch;
use crate::actors::state::{Lane, store_failure};
use crate::broker::pull::ReadStatus;
use crate::broker::{BrokerError, QueueKey};
use crate::ops::throttle::{Available, Gate};
use crate::proto::message::lite;
use crate::store::lite::LiteReadRequest;

/// The maximum long-polling time of a pull, whatever the request asks for.
const WAIT_MS_MAX: u64 = 300_000;

pub(crate) struct LitePull<'a> {
    pub group: &'a str,
    pub parent: &'a str,
    pub name: &'a str,
    /// The requested queue. A lite topic appears as queue 0, and any other queue is empty.
    pub queue_id: i32,
    pub from: i64,
    pub messages_max: i32,
    pub bytes_max: Option<i32>,
    pub wait_ms: u64,
    pub expression: &'a str,
    pub commits: bool,
}

/// The result of a pull of a lite topic. The offsets are the lite topic's own, not its parent's.
pub(crate) struct LitePulled {
    pub status: ReadStatus,
    pub next: u64,
    pub max: u64,
    pub records: Vec<u8>,
}

/// Pulls messages of one lite topic, and long-polls if there are none. Dropping the future cancels the pull.
pub(crate) async fn pull(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &LitePull<'_>,
) -> Result<LitePulled, BrokerError> {
    let PopContext { node, log, tables, .. } = pop_context;
    super::refuse_filter(request.expression)?;
    if !lite::is_name(request.name) {
        return Err(BrokerError::LiteRequest { what: lite::NAME_RULE });
    }
    if request.commits {
        return Err(BrokerError::LiteRequest { what: "a pull of a lite topic cannot commit an offset" });
    }
    let line: Arc<str> = request.name.into();
    let deadline = node.now().plus(request.wait_ms.min(WAIT_MS_MAX) as i64);
    let mut turn = None;
    let mut gate = Gate::new(node.now());
    loop {
        let wakes = tables.ledgers.lines.wakes(&line);
        let parent = super::parent(pop_context, request.parent)?;
        let mut messages_max = request.messages_max.max(1) as u32;
        if let Some(group) = tables.group_directory.get(request.group) {
            tables.note_use(&group);
            check_group(&group, request.parent)?;
            let from = request.from.max(0) as u64;
            let max = log.store.lite.incarnation(request.parent, request.name);
            let max = max.map_or(0, |incarnation| log.store.confirmed_lite_end(&incarnation));
            let queue = QueueKey::new(Arc::clone(parent.name()), -1);
            let available = Available { queue, messages: messages_max, backlog: max.saturating_sub(from) };
            let Some(admitted) = gate.admit(tables, &group, &available) else {
                turn = None;
                if wait::at_gate(pop_context, &mut gate, &group, &available, deadline).await.unwrap_or(false) {
                    continue;
                }
                return Ok(LitePulled { status: ReadStatus::OffsetOverflowOne, next: from, max, records: Vec::new() });
            };
            messages_max = admitted;
        }
        let pulled = attempt(pop_context, lane, request, messages_max).await?;
        let is_found = pulled.status == ReadStatus::Found;
        gate.on_read(if is_found { pulled.next.saturating_sub(request.from as u64) as u32 } else { 0 });
        if pulled.status != ReadStatus::OffsetOverflowOne {
            return Ok(pulled);
        }
        let line_key = (QueueKey::new(Arc::clone(parent.name()), request.queue_id), false);
        let watch = Watch { wakes, queues: Vec::new(), changes_at: None };
        if !wait::in_line(pop_context, (&line, line_key), watch, &mut turn, deadline).await.unwrap_or(false) {
            return Ok(pulled);
        }
    }
}

async fn attempt(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &LitePull<'_>,
    messages_max: u32,
) -> Result<LitePulled, BrokerError> {
    let PopContext { node, log, tables, .. } = pop_context;
    let incarnation = log.store.lite.incarnation(request.parent, request.name).filter(|_| request.queue_id == 0);
    let max = incarnation.as_ref().map_or(0, |incarnation| log.store.confirmed_lite_end(incarnation));
    let nothing = |status, next| Ok(LitePulled { status, next, max, records: Vec::new() });
    let Ok(from) = u64::try_from(request.from) else { return nothing(ReadStatus::OffsetTooSmall, 0) };
    // An offset beyond the end comes from an earlier, expired lite topic of this name, so all current messages are
    // unread. Only a connected master can conclude that: a slave or a partitioned master may just be behind.
    let knows_the_end = tables.is_master() && !node.is_cut_off();
    if request.queue_id == 0 && knows_the_end && from > incarnation.as_ref().map_or(0, |incarnation| incarnation.next) {
        return nothing(ReadStatus::OffsetOverflowBadly, 0);
    }
    let Some(incarnation) = incarnation.filter(|_| from < max) else {
        return nothing(ReadStatus::OffsetOverflowOne, from);
    };
    let config = &node.settings().config;
    let bytes_max = request.bytes_max.filter(|bytes| *bytes > 0).map_or(u32::MAX, |bytes| bytes as u32);
    let lite_read = LiteReadRequest {
        incarnation: incarnation.id,
        from,
        to: max,
        messages_max: messages_max.min(config.max_transfer_count_on_message_in_memory) as usize,
        bytes_max: bytes_max.min(config.max_transfer_bytes_on_message_in_memory) as usize,
    };
    let read = super::read(log, lane, lite_read).await.map_err(|error| store_failure(&error))?;
    match read.offsets.first() {
        Some(first) if *first > from => nothing(ReadStatus::OffsetTooSmall, *first),
        None if read.next > from => nothing(ReadStatus::OffsetTooSmall, read.next),
        None => nothing(ReadStatus::OffsetOverflowOne, from),
        Some(_) => {
            node.statistics.broker.gets.add(read.offsets.len() as u64);
            Ok(LitePulled { status: ReadStatus::Found, next: read.next, max, records: read.records })
        }
    }
}
