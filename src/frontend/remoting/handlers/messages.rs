//! Stored messages, looked up by key or by id.

use super::{Call, Refused};
use crate::actors::state::store_failure;
use crate::broker::BrokerError;
use crate::env::Millis;
use crate::frontend::remoting::errors::refusal;
use crate::proto::remoting::requests::{QueryMessage, QueryMessageResponse, ViewMessageById};
use crate::proto::remoting::{response, Response};
use crate::proto::PhysicalOffset;
use crate::store::index::KeyQuery;
use crate::store::StoreError;

/// Records that a query for a unique key returns at most (`defaultQueryMaxNum`).
const UNIQUE_KEY_RECORDS_MAX: usize = 32;

/// 12
pub fn query(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryMessage::decode(&ext)?;
    // From 5.4.0 on: K for keys, U for unique keys, T for tags.
    if ext.str("indexType").is_some_and(|kind| kind == "T") {
        let remark = "a query by tag (indexType=T) is not supported: metaq indexes keys and unique keys only";
        return Ok(Response::error(response::REQUEST_CODE_NOT_SUPPORTED, remark));
    }
    let query = KeyQuery {
        topic: &header.topic,
        key: &header.key,
        max: match header.unique_key_query {
            true => UNIQUE_KEY_RECORDS_MAX,
            false => usize::try_from(header.max_num).unwrap_or(0),
        },
        begin: Millis(header.begin_timestamp),
        end: Millis(header.end_timestamp),
    };
    let mut records = Vec::new();
    let found = match header.unique_key_query {
        // Clients take these times from the id, which the producer's clock made (IDX-3).
        true => call.backend.log.store.query_by_key(&query, &mut records),
        false => call.backend.log.store.query_by_key_and_time(&query, &mut records),
    };
    let found = found.map_err(|error| store_failure(&error))?;
    if found.records == 0 {
        // Clients read both fields from this answer too.
        let nothing = QueryMessageResponse { index_last_update_timestamp: 0, index_last_update_phyoffset: 0 };
        return Err(Refused(refusal(&BrokerError::NoMessageByKey).with_ext(&nothing)));
    }
    let index = QueryMessageResponse {
        index_last_update_timestamp: found.last_update_timestamp.0,
        index_last_update_phyoffset: found.last_update_offset.0 as i64,
    };
    Ok(Response::success().with_ext(&index).with_body(records))
}

/// 33
pub fn view(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ViewMessageById::decode(&ext)?;
    let offset = header.offset;
    let at = u64::try_from(offset).map_err(|_| BrokerError::NoMessageAtOffset { offset })?;
    let mut record = Vec::new();
    call.backend.log.store.record_at(PhysicalOffset(at), &mut record).map_err(|error| match error {
        StoreError::NoRecord { .. } => BrokerError::NoMessageAtOffset { offset },
        error => store_failure(&error),
    })?;
    Ok(Response::success().with_body(record))
}
