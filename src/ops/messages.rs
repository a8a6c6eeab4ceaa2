//! Stored messages, looked up by key or by position. Queries by key block their thread: run them in a [`Lane`].

use std::sync::Arc;

use super::admin::runtime::earliest_store_time;
use crate::actors::state::{Lane, Log, store_failure};
use crate::broker::BrokerError;
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::store::index::KeyQuery;
use crate::store::{QueryAnswer, StoreError, Wait};

/// The maximum number of records that a query by unique key returns (`defaultQueryMaxNum`).
const UNIQUE_KEY_RECORDS_MAX: usize = 32;

/// Appends to `records` the newest records that have the query's key and were stored within its time range.
pub(crate) fn by_key(log: &Log, query: &KeyQuery<'_>, records: &mut Vec<u8>) -> Result<QueryAnswer, BrokerError> {
    found(log.store.query_by_key_and_time(query, records))
}

/// Appends to `records` the newest records with the query's UNIQ_KEY. The time range is applied only loosely, because
/// clients derive it from the message id, which is based on the producer's clock.
pub(crate) fn by_unique_key(
    log: &Log,
    query: &KeyQuery<'_>,
    records: &mut Vec<u8>,
) -> Result<QueryAnswer, BrokerError> {
    found(log.store.query_by_key(&KeyQuery { max: UNIQUE_KEY_RECORDS_MAX, ..*query }, records))
}

/// Returns a note for the remark of a key query that found nothing, if object storage has older messages that the key
/// index does not cover.
pub(crate) fn reach_of_keys(log: &Log) -> Option<String> {
    let minutes = log.store.env.clock.now().since(indexed_since(log)?).div_ceil(60_000);
    Some(format!("; keys are indexed only in the local log, which goes back about {minutes} min"))
}

/// The store time at which the key index begins, if object storage has older messages.
pub(crate) fn indexed_since(log: &Log) -> Option<Millis> {
    log.store
        .tier
        .catalog(|catalog| catalog.ranges.front().filter(|oldest| oldest.from < log.store.min().0).map(drop))??;
    earliest_store_time(&log.store)
}

fn found(answer: Result<QueryAnswer, StoreError>) -> Result<QueryAnswer, BrokerError> {
    let answer = answer.map_err(|error| store_failure(&error))?;
    (answer.records > 0).then_some(answer).ok_or(BrokerError::NoMessageByKey)
}

/// Reads the record at a commit log offset. If there is none, returns `missing`, because RocketMQ's error for that
/// differs by request.
pub(crate) async fn record_at(
    log: &Log,
    lane: &Lane,
    offset: i64,
    missing: BrokerError,
) -> Result<Vec<u8>, BrokerError> {
    let Ok(at) = u64::try_from(offset).map(PhysicalOffset) else { return Err(missing) };
    let store = Arc::clone(&log.store);
    let mut record = Vec::new();
    let read = match store.record_as(Wait::Never, at, &mut record) {
        Err(error) if error.is_cold() => {
            let read = move || store.record_at(at, &mut record).map(|()| record);
            lane.run_for_response(read, |read| read.as_ref().map_or(0, Vec::len)).await
        }
        read => read.map(|()| record),
    };
    log.or_from_bucket(lane, read).await.map_err(|error| match error {
        StoreError::NoRecord { .. } => missing,
        error => store_failure(&error),
    })
}
