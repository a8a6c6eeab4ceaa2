//! One poll of a slave without automatic failover: asks the master which tables have changed, and fetches them.

use std::time::Duration;

use crate::actors::broker::slave_sync::history::MasterConnection;
use crate::actors::broker::timed::ApacheProgress;
use crate::actors::state::{Log, Node, Replication};
use crate::broker::log_progress::{LogProgress, take_transactions};
use crate::broker::metadata_sync::{HOLD_MS, Marks, Tables};
use crate::env::pause_point;
use crate::ha::group::ReplicaGroup;
use crate::net::ConnectionHandle;
use crate::proto::PhysicalOffset;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::group_history::StoredGroups;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{
    ConsumerOffsetSerializeWrapper, DeletedTopics, ExpiredQueues, KvTable, TopicConfigSerializeWrapper, from_slice,
    to_vec,
};
use crate::proto::pages::{PAGE_BYTES, Paged, Pages};
use crate::proto::remoting::requests::{MetadataMarks, MetadataNews, Standing};
use crate::proto::remoting::{Command, own_request, request, response};

/// The timeout of the long poll for changes. `TABLE_LIMIT` is that of a request for a table.
const WAIT_LIMIT: Duration = Duration::from_millis(HOLD_MS as u64 + 5_000);
const TABLE_LIMIT: Duration = Duration::from_secs(10);

/// The tables that one poll of the master fetched.
#[derive(Default)]
pub struct Copied {
    /// The versions of the master's tables when it responded. `None` for an Apache master.
    pub(super) marks: Option<Marks>,
    /// Whether this poll opened a new connection.
    pub(super) connected: bool,
    /// How long fetching the tables took.
    pub(super) took: Duration,
    /// The start of the master's commit log, if the master reports it.
    pub(super) log_min: Option<PhysicalOffset>,
    pub(super) group: Option<ReplicaGroup>,
    pub(super) topics: Option<TopicConfigSerializeWrapper>,
    pub(super) deleted: Option<DeletedTopics>,
    /// The next offsets of the master's queues whose messages have all expired, with the start of this slave's log when
    /// they were requested.
    pub(super) expired: Option<(ExpiredQueues, PhysicalOffset)>,
    pub(super) groups: Option<StoredGroups>,
    pub(super) modes: Option<RequestModes>,
    pub(super) offsets: Option<StoredOffsets>,
    pub(super) rewinds: Option<ConsumerOffsetSerializeWrapper>,
    pub(super) progress: Option<LogProgress>,
    pub(super) timed: Option<ApacheProgress>,
}

/// Long-polls the master for changes, and fetches the tables that have changed. `rests` is set during the pause between
/// two copies of the tables. Only the master's `replicaGroup.json` is fetched then, unless the master has restarted.
pub(super) async fn poll(
    node: &Node,
    log: &Log,
    replication: &Replication,
    master: &MasterConnection,
    seen: Option<Marks>,
    numbered_at: Option<PhysicalOffset>,
    rests: bool,
) -> anyhow::Result<Copied> {
    let (connection, connected) = master.open().await?;
    let address = master.address();
    let clock = &*node.env.clock;
    // A broker with automatic failover polls this way only until the controllers manage its replica group. It has no
    // slave id yet, so it sends 0.
    let broker_id = if node.member().is_some() { 0 } else { node.role.broker_id() as i64 };
    let question = MetadataMarks { broker_id, ..header(seen) };
    let waiting = Command::request(own_request::WAIT_METADATA_CHANGE).with_ext(&question);
    // The master responds at once if the replica group state in the request differs from its own. During the pause
    // between two copies of the tables, send an empty state to get such a response.
    let known_group = if rests { ReplicaGroup::default() } else { replication.group.get() };
    let answer = connection.call(clock, waiting.with_body(to_vec(&known_group)), WAIT_LIMIT).await?;
    let marks = match answer.code {
        response::SUCCESS => Some(marks(&MetadataMarks::decode(&answer.ext_fields()?)?)),
        response::REQUEST_CODE_NOT_SUPPORTED => None,
        code => anyhow::bail!("{address} refused with code {code}: {}", answer.remark.unwrap_or_default()),
    };
    let group = marks.and_then(|_| from_slice(&answer.body).ok());
    if rests && marks.zip(seen).is_some_and(|(marks, seen)| marks.incarnation == seen.incarnation) {
        crate::sometimes!("a resting slave copied its replica group");
        return Ok(Copied { marks: seen, group, ..Copied::default() });
    }

    let log_min = log_min(node, &connection, &answer).await?;
    let needed = marks.map_or(Tables::ALL, |marks| marks.since(seen.as_ref()));
    let begun = clock.monotonic();
    pause_point!(node.env, TableFetch);
    let topics = pages(node, &connection, needed.topics, request::GET_ALL_TOPIC_CONFIG).await?;
    let groups = pages(node, &connection, needed.groups, request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await?;
    let mut offsets: Option<StoredOffsets> =
        pages(node, &connection, needed.offsets || needed.groups, request::GET_ALL_CONSUMER_OFFSET).await?;
    let news = MetadataNews::of(&answer);
    let rewinds = news.rewinds.and_then(|text| from_slice(text.as_bytes()).ok());
    let modes = match marks.is_none() || news.has_modes {
        true => pages(node, &connection, needed.groups, request::GET_ALL_MESSAGE_REQUEST_MODE).await?,
        false => Some(RequestModes::default()),
    };
    let delays = table(node, &connection, needed.delays, request::GET_ALL_DELAY_OFFSET).await?;
    let transactions = offsets.as_mut().map(|theirs| take_transactions(&mut theirs.offsets));
    let transactions = transactions.filter(|theirs| !theirs.offset_table.is_empty());
    let progress = match delays.is_some() || transactions.is_some() {
        true => Some(LogProgress { end: log_end(node, &connection, marks.is_some()).await?, delays, transactions }),
        false => None,
    };
    // Only an Apache master has a timer checkpoint to fetch. A metaq master's timer progress is in its log.
    let timed = match marks {
        Some(_) => None,
        None => ApacheProgress::ask(&connection, clock, TABLE_LIMIT).await?,
    };
    // Fetch the next offsets of the queues whose messages have all expired, which a slave cannot learn from the log. Do
    // so when this log's start has moved, and when topics have changed: a deletion can erase these offsets for a newer
    // topic of the same name.
    let own_min = log.store.min();
    let has_missed =
        marks.is_some() && log_min > Some(PhysicalOffset(0)) && (needed.topics || numbered_at != Some(own_min));
    let expired = pages(node, &connection, has_missed, own_request::GET_EXPIRED_QUEUES).await?.zip(Some(own_min));
    // Fetch the deletions after the topics, so that every topic missing from that table is listed as deleted.
    let deleted = pages(node, &connection, marks.is_some() && needed.topics, own_request::GET_DELETED_TOPICS).await?;
    let took = clock.monotonic().saturating_sub(begun);
    Ok(Copied {
        marks,
        connected,
        took,
        log_min,
        group,
        topics,
        deleted,
        expired,
        groups,
        modes,
        offsets,
        rewinds,
        progress,
        timed,
    })
}

/// The start of the master's log, from its response to the long poll. An Apache master needs a separate request.
async fn log_min(
    node: &Node,
    connection: &ConnectionHandle,
    answer: &Command,
) -> anyhow::Result<Option<PhysicalOffset>> {
    if answer.code == response::SUCCESS {
        let min = MetadataMarks::decode(&answer.ext_fields()?)?.min_phy_offset;
        return Ok(u64::try_from(min).ok().map(PhysicalOffset));
    }
    position_in_facts(node, connection, "commitLogMinOffset").await
}

/// The current end of the master's log, or 0 if the master does not report it.
async fn log_end(node: &Node, connection: &ConnectionHandle, is_ours: bool) -> anyhow::Result<PhysicalOffset> {
    if !is_ours {
        return Ok(position_in_facts(node, connection, "commitLogMaxOffset").await?.unwrap_or_default());
    }
    let answer = connection.call(&*node.env.clock, Command::request(own_request::GET_STANDING), TABLE_LIMIT).await?;
    Ok(PhysicalOffset(Standing::decode(&answer.ext_fields()?)?.end.max(0) as u64))
}

async fn position_in_facts(
    node: &Node,
    connection: &ConnectionHandle,
    name: &str,
) -> anyhow::Result<Option<PhysicalOffset>> {
    let facts: Option<KvTable> = table(node, connection, true, request::GET_BROKER_RUNTIME_INFO).await?;
    Ok(facts.and_then(|facts| facts.table.get(name)?.parse().ok()).map(PhysicalOffset))
}

/// Fetches one table in pages, if `needed`. An Apache master ignores paging: it sends everything, or closes the
/// connection if that exceeds a frame. An unreadable table is logged and skipped, so the others are still copied.
async fn pages<T: Paged>(
    node: &Node,
    connection: &ConnectionHandle,
    needed: bool,
    code: i32,
) -> anyhow::Result<Option<T>> {
    let mut pages = Pages::new(code, PAGE_BYTES);
    let mut next = needed.then(|| pages.first());
    while let Some(command) = next.take() {
        let answer = connection.call(&*node.env.clock, command, TABLE_LIMIT).await?;
        if answer.code != response::SUCCESS || answer.body.is_empty() {
            tracing::debug!(code, answer = answer.code, remark = answer.remark, "the master has no such table");
            return Ok(None);
        }
        next = match pages.take(&answer) {
            Ok(next) => next,
            Err(error) => {
                tracing::warn!(code, %error, "cannot parse a table of the master; skipping it");
                return Ok(None);
            }
        };
    }
    Ok(pages.into_table())
}

/// Fetches one table in one frame, if `needed`. An unreadable table is logged and skipped, so the others are still
/// copied.
async fn table<T: serde::de::DeserializeOwned>(
    node: &Node,
    connection: &ConnectionHandle,
    needed: bool,
    code: i32,
) -> anyhow::Result<Option<T>> {
    if !needed {
        return Ok(None);
    }
    let answer = connection.call(&*node.env.clock, Command::request(code), TABLE_LIMIT).await?;
    // An Apache master without delayed messages has no delay progress to send.
    if answer.code != response::SUCCESS || answer.body.is_empty() {
        tracing::debug!(code, answer = answer.code, remark = answer.remark, "the master has no such table");
        return Ok(None);
    }
    match from_slice(&answer.body) {
        Ok(table) => Ok(Some(table)),
        Err(error) => {
            tracing::warn!(code, %error, "cannot parse a table of the master; skipping it");
            Ok(None)
        }
    }
}

/// Converts table versions to their request header, casting each counter bit for bit to `i64`.
pub fn header(marks: Option<Marks>) -> MetadataMarks {
    let Marks { incarnation, topics, groups, offsets, delays } = marks.unwrap_or_default();
    MetadataMarks {
        incarnation: incarnation as i64,
        topics: topics as i64,
        groups: groups as i64,
        offsets: offsets as i64,
        delays: delays as i64,
        min_phy_offset: 0,
        broker_id: 0,
    }
}

/// Converts a header back to table versions. The inverse of [`header`].
pub fn marks(header: &MetadataMarks) -> Marks {
    Marks {
        incarnation: header.incarnation as u64,
        topics: header.topics as u64,
        groups: header.groups as u64,
        offsets: header.offsets as u64,
        delays: header.delays as u64,
    }
}
