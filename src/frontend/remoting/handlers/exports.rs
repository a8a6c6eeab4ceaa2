//! Handlers that return a whole table to a slave or a tool, in the format of its file in `config/`. metaq's nodes and
//! RocketMQ's newer tools ask for [`pages`](crate::proto::pages), since a table may not fit one frame.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{Call, Refused};
use crate::env::Threshold;
use crate::maps::CollectMap;
use crate::proto::body::to_vec;
use crate::proto::pages::{NumberedPage, PAGE_BYTES, json_len, page_of};
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::{
    GroupsFrom, GroupsTotal, NextPage, TableOptions, TablePage, TopicsFrom, TopicsTotal,
};

/// GET_ALL_TOPIC_CONFIG (21): exports the topic table.
pub fn topics(call: &Call) -> Result<Response, Refused> {
    let TopicsFrom { start, rows_max } = TopicsFrom::decode(&call.ext()?)?;
    let topics = call.backend.tables.topics();
    if let Some(page) = NumberedPage::of(start, rows_max) {
        let (rows, total) = topics.numbered_page(page);
        return Ok(body(&rows).with_ext(&TopicsTotal { rows: total as u64 }));
    }
    table(call, || topics.snapshot(), |after, bytes| topics.page(after, bytes))
}

/// GET_ALL_CONSUMER_OFFSET (43): exports the committed offsets.
pub fn consumer_offsets(call: &Call) -> Result<Response, Refused> {
    let mut offsets = call.backend.tables.offsets();
    let wall = call.backend.node.wall();
    match requested_page(call)? {
        None => Ok(body(&offsets.snapshot(wall))),
        Some((after, bytes)) => {
            let with_accounts = TableOptions::of(&call.command).with_accounts;
            Ok(page(offsets.page(after.as_deref(), bytes, wall, with_accounts)))
        }
    }
}

/// GET_ALL_DELAY_OFFSET (45): exports the delivery progress of each delay level.
pub fn delay_offsets(call: &Call) -> Response {
    body(&call.backend.tables.delays().snapshot(call.backend.node.wall()))
}

/// GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201): exports the consumer group table.
pub fn groups(call: &Call) -> Result<Response, Refused> {
    let GroupsFrom { start, rows_max } = GroupsFrom::decode(&call.ext()?)?;
    let groups = call.backend.tables.groups();
    if let Some(page) = NumberedPage::of(start, rows_max) {
        let (rows, total) = groups.numbered_page(page);
        return Ok(body(&rows).with_ext(&GroupsTotal { rows: total as u64 }));
    }
    let options = TableOptions::of(&call.command);
    if options.with_history {
        return table(call, || groups.stored(), |after, bytes| groups.page(after, bytes));
    }
    let page = |after: Option<&str>, bytes| {
        let (page, next) = if options.only_declared {
            groups.page_from(&groups.declared(), after, bytes)
        } else {
            groups.page(after, bytes)
        };
        (page.without_history(), next)
    };
    table(call, || groups.snapshot(), page)
}

/// Responds with a whole table, or with the requested page of it.
fn table<T: Serialize>(
    call: &Call,
    whole: impl FnOnce() -> T,
    part: impl FnOnce(Option<&str>, usize) -> (T, Option<String>),
) -> Result<Response, Refused> {
    Ok(match requested_page(call)? {
        None => body(&whole()),
        Some((after, bytes)) => page(part(after.as_deref(), bytes)),
    })
}

/// Reduces `rows` to the requested page. Returns the page's last key, or `None` if it is the last page.
pub fn keep_page<V: Clone + Serialize>(call: &Call, rows: &mut BTreeMap<String, V>) -> Result<Option<String>, Refused> {
    let Some((after, bytes)) = requested_page(call)? else { return Ok(None) };
    let (page, next) = page_of(&*rows, (after.as_deref(), bytes), json_len);
    let kept = page.into_iter().map(|(key, row)| (key.clone(), row.clone())).collect_map();
    *rows = kept;
    Ok(next)
}

/// The requested page: the key after which it starts, and its size in bytes. `None` if the whole table is requested.
pub fn requested_page(call: &Call) -> Result<Option<(Option<String>, usize)>, Refused> {
    let ext = call.ext()?;
    let TablePage { page_bytes, after } = TablePage::decode(&ext)?;
    let bytes_max = call.backend.node.env.threshold(Threshold::PageBytes, PAGE_BYTES);
    Ok(page_bytes
        .map(|bytes| (after.map(|after| after.into_owned()), usize::try_from(bytes).unwrap_or(1).min(bytes_max))))
}

/// Responds with a page and, unless it is the last page, the key with which it ends.
pub fn page<T: Serialize>((table, next): (T, Option<String>)) -> Response {
    body(&table).with_ext(&NextPage { next_key: next.map(Into::into) })
}

fn body<T: Serialize>(table: &T) -> Response {
    Response::success().with_body(to_vec(table))
}
