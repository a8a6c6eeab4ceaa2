//! Finds the offset of a time within one lite topic.

use super::super::PopContext;
use crate::actors::state::{Lane, Log, store_failure};
use crate::broker::BrokerError;
use crate::proto::message::{BodyCrc, lite, record};
use crate::store::Boundary;
use crate::store::lite::{IncarnationView, LiteReadRequest};

pub(crate) struct LiteSearch<'a> {
    pub parent: &'a str,
    pub name: &'a str,
    /// The requested queue. A lite topic appears as queue 0, and any other queue is empty.
    pub queue_id: i32,
    pub time: i64,
    pub boundary: Boundary,
}

/// Returns the lite topic's own offset, as a pull of it counts: that of the first message from the time on, or with the
/// upper boundary that of the last one up to the time. Without such a last message it is 0.
pub(crate) async fn at_time(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &LiteSearch<'_>,
) -> Result<u64, BrokerError> {
    if !lite::is_name(request.name) {
        return Err(BrokerError::LiteRequest { what: lite::NAME_RULE });
    }
    super::parent(pop_context, request.parent)?;
    let log = pop_context.log;
    let incarnation = log.store.lite.incarnation(request.parent, request.name).filter(|_| request.queue_id == 0);
    let Some(incarnation) = incarnation else { return Ok(0) };
    match request.boundary {
        Boundary::Lower => first_stored_from(log, lane, &incarnation, request.time).await,
        Boundary::Upper => {
            let first_later = first_stored_from(log, lane, &incarnation, request.time.saturating_add(1)).await?;
            Ok(first_later.saturating_sub(1))
        }
    }
}

/// The offset of the first message that was stored at `time` or later, or else the end.
pub(super) async fn first_stored_from(
    log: &Log,
    lane: &Lane,
    incarnation: &IncarnationView,
    time: i64,
) -> Result<u64, BrokerError> {
    let mut low = 0;
    let mut high = log.store.confirmed_lite_end(incarnation);
    while low < high {
        let middle = low + (high - low) / 2;
        let lite_read =
            LiteReadRequest { incarnation: incarnation.id, from: middle, to: high, messages_max: 1, bytes_max: 0 };
        let read = super::read(log, lane, lite_read).await.map_err(|error| store_failure(&error))?;
        let found = record::iterate(&read.records, BodyCrc::Trust).flatten().next();
        match found.is_some_and(|record| record.store_timestamp().0 >= time) {
            true => high = middle,
            false => low = read.next.clamp(middle + 1, high),
        }
    }
    Ok(low)
}
