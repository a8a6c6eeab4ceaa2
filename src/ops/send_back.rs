//! A consumer sends a message back: it is delivered again later, or becomes one of the group's dead letters.

use std::ops::Range;
use std::sync::Arc;

use futures::future::join_all;

use super::messages::record_at;
use super::send::tags_code;
use crate::access::shown;
use crate::actors::state::{Lane, Log, Node, Tables, store_failure};
use crate::broker::admin::losses::Loss;
use crate::broker::clients::UNIT_SUBSCRIPTION;
use crate::broker::offsets::is_accounted;
use crate::broker::send_back::{Keeps, RetryQueues, SendBackRequest, plan, precheck};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, ConnectionId, Pass, Point, pause_point, spawn};
use crate::proto::QueueOffset;
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, ids, names, parse, properties};
use crate::store::{AppendBatch, ConsumeQueue, Presence, Wait};

/// The most refused send-backs that are made up for at once, and the size of their records at which no more are read.
const TAKEN_BACK_MAX: usize = 64;
const TAKEN_BACK_BYTES: usize = 4 << 20;

/// Stores a copy of the message for a later retry, or as a dead letter. Everything about the message is taken from its record:
/// C++ clients send neither its topic nor its id.
///
/// If that fails and the client does not keep the message, it is recorded as missed until [`take_back_refused`] or a
/// further send-back has stored it.
pub(crate) async fn send_back(
    node: &Node,
    log: &Log,
    tables: &Tables,
    lane: &Lane,
    (request, keeps): (&SendBackRequest<'_>, Keeps),
    unit_mode: bool,
) -> Result<(), BrokerError> {
    let group = request.group;
    if keeps == Keeps::Never && tables.is_master() && tables.send_backs.lock().is_taken(request, node.now()) {
        return Ok(());
    }
    let record =
        record_at(log, &lane.unmetered(), request.offset, BrokerError::NoRecord { offset: request.offset }).await;
    let origin = record.as_deref().ok().and_then(origin_of);
    let stored = store_copy(node, log, tables, request, record, unit_mode).await;
    let is_in_log = stored.is_ok();
    match &stored {
        Ok(_) if keeps == Keeps::Never => tables.send_backs.lock().note_taken(request, node.now()),
        Ok(_) => {}
        Err(error) => log_refusal(node, tables, group, error),
    }
    let outcome = stored.and_then(|shortfall| shortfall.map_or(Ok(()), Err));

    let Some((queue, offset)) = origin.filter(|_| tables.is_master() && is_accounted(group)) else { return outcome };
    let miss = Miss::new(offset..offset + 1, MissCause::RefusedSendBack, node.wall());
    let mut effects = Vec::new();
    let mut offsets = tables.offsets();
    if is_in_log {
        offsets.end_miss(group, &queue, &miss, &mut effects);
    } else if matches!(keeps, Keeps::Never | Keeps::Unknown) && offsets.has_entry(group, &queue) {
        offsets.add_miss(group, &queue, miss, &mut effects);
    }
    drop(offsets);
    tables.submit(effects);
    outcome
}

/// Call it at the first send-back over a connection of a client that drops failures. If that client has had to open the
/// connection for it, its other listeners' send-backs have failed meanwhile.
pub(crate) fn on_first(tables: &Tables, group: &str, connection: ConnectionId) {
    let is_members = tables.clients().consumers.member_over(group, connection).is_some();
    if !is_members {
        tables.offsets().expect_drops(group);
    }
}

fn log_refusal(node: &Node, tables: &Tables, group: &str, error: &BrokerError) {
    let passed = tables.send_backs.lock().log_limit.pass(shown(group).to_string(), node.now());
    if let Some(Pass { held_back }) = passed {
        tracing::warn!(group = shown(group), %error, held_back, "cannot take back a failed message for its retry");
    }
}

/// Starts a task that stores the retries of the group's refused send-backs. Call it at each of the group's heartbeats.
pub(crate) fn take_back_refused(node: &Arc<Node>, log: &Arc<Log>, tables: &Arc<Tables>, lane: &Lane, group: &str) {
    let refused = tables.offsets().refused_send_backs(group);
    if refused.is_empty() || !tables.is_master() || !tables.send_backs.lock().in_progress.insert(group.into()) {
        return;
    }
    let node = Arc::clone(node);
    let log = Arc::clone(log);
    let tables = Arc::clone(tables);
    let lane = lane.unmetered();
    let group = group.to_owned();
    spawn(async move {
        if let Err(error) = take_back(&node, &log, &tables, &lane, &group, refused).await {
            log_refusal(&node, &tables, &group, &error);
        }
        tables.send_backs.lock().in_progress.remove(&*group);
    });
}

/// Stores the retries in rounds, each of which shares an fsync. Stops after the first round in which a message cannot be
/// stored. One that is deleted or corrupt stays a miss.
async fn take_back(
    node: &Node,
    log: &Log,
    tables: &Tables,
    lane: &Lane,
    group: &str,
    refused: Vec<(QueueKey, Range<i64>)>,
) -> Result<(), BrokerError> {
    let mut round = Vec::new();
    let mut bytes = 0;
    for (key, offsets) in refused {
        let Some(queue) = log.queue(&key.topic, key.queue_id) else { continue };
        for offset in offsets.start.max(log.store.oldest(&queue).0 as i64)..offsets.end {
            let record = match read(log, lane, &queue, offset).await {
                Ok(Some(record)) => record,
                Ok(None) => continue,
                Err(error) => return take_back_round(node, log, tables, group, round).await.and(Err(error)),
            };
            bytes += record.len();
            round.push((key.clone(), offset, record));
            if round.len() == TAKEN_BACK_MAX || bytes >= TAKEN_BACK_BYTES {
                take_back_round(node, log, tables, group, std::mem::take(&mut round)).await?;
                bytes = 0;
            }
        }
    }
    take_back_round(node, log, tables, group, round).await
}

/// Stores the retries of these records concurrently, and ends the miss of each that is stored.
async fn take_back_round(
    node: &Node,
    log: &Log,
    tables: &Tables,
    group: &str,
    mut round: Vec<(QueueKey, i64, Vec<u8>)>,
) -> Result<(), BrokerError> {
    // Meanwhile a miss may have been dismissed or redelivered, or its group or topic deleted.
    let refused = tables.offsets().refused_send_backs(group);
    round.retain(|(key, offset, _)| refused.iter().any(|(other, range)| other == key && range.contains(offset)));
    let stored = round.into_iter().map(|(key, offset, bytes)| async move {
        let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::VerifyRecord) else { return Ok(()) };
        let request = SendBackRequest {
            offset: record.physical_offset().0 as i64,
            group,
            delay_level: 0,
            max_reconsume_times: None,
            client_version: 0,
        };
        store_copy(node, log, tables, &request, Ok(bytes), false).await?;
        crate::sometimes!("the broker made up for a refused send-back");
        let mut effects = Vec::new();
        let miss = Miss::new(offset..offset + 1, MissCause::RefusedSendBack, node.wall());
        tables.offsets().end_miss(group, &key, &miss, &mut effects);
        tables.submit(effects);
        Ok::<(), BrokerError>(())
    });
    join_all(stored).await.into_iter().collect()
}

/// The record at an offset of a queue; `None` if it is deleted, corrupt or not confirmed.
pub(super) async fn read(
    log: &Log,
    lane: &Lane,
    queue: &Arc<ConsumeQueue>,
    offset: i64,
) -> Result<Option<Vec<u8>>, BrokerError> {
    let store = Arc::clone(&log.store);
    let queue = Arc::clone(queue);
    let read = move || {
        let mut bytes = Vec::new();
        let presence = store.read_one(Wait::ForDevice, &queue, QueueOffset(offset as u64), &mut bytes)?;
        Ok(matches!(presence, Presence::Found).then_some(bytes))
    };
    log.read(lane, read).await.map_err(|error| store_failure(&error))
}

/// The queue and the offset of a stored record.
fn origin_of(bytes: &[u8]) -> Option<(QueueKey, i64)> {
    let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Trust) else { return None };
    Some((QueueKey::new(&*record.topic(), record.queue_id()), record.queue_offset().0 as i64))
}

/// With `Ok`, the copy is in the log. The value then says why it is not yet as durable as promised.
async fn store_copy(
    node: &Node,
    log: &Log,
    tables: &Tables,
    request: &SendBackRequest<'_>,
    record: Result<Vec<u8>, BrokerError>,
    unit_mode: bool,
) -> Result<Option<BrokerError>, BrokerError> {
    let mut effects = Vec::new();
    let copied = copy(node, log, tables, request, record, unit_mode, &mut effects);
    // Save the group and its topics even if building the copy failed, and before the copy is stored under their names.
    tables.apply(effects).await?;
    let Some(Copied { mut batch, origin, is_dead_letter }) = copied? else { return Ok(None) };
    batch.makes_room = log.store.holds.waits_for_groups();
    pause_point!(node.env, SendBack);
    let stored = log.put_one(Point::SendBack, batch).await;
    if stored.is_ok() {
        node.statistics.group(&origin, request.group).send_backs.add(1);
        if is_dead_letter {
            node.count_dead_letter(&origin, request.group);
        }
    }
    if node.env.canary(Canary::HandBackErrorIgnored) {
        return Ok(None);
    }
    Ok(stored?.shortfall)
}

struct Copied {
    batch: AppendBatch,
    /// The topic from which the group has got the message.
    origin: String,
    is_dead_letter: bool,
}

/// Builds the retry or dead-letter copy of a message. Returns `None` if the group has no retry queues.
fn copy(
    node: &Node,
    log: &Log,
    tables: &Tables,
    request: &SendBackRequest<'_>,
    record: Result<Vec<u8>, BrokerError>,
    unit_mode: bool,
    effects: &mut Vec<Effect>,
) -> Result<Option<Copied>, BrokerError> {
    let settings = node.settings();
    let rules = &settings.send;
    let wall = node.wall();
    // A slave refuses the request, and must not create the group first.
    let group = if rules.role.is_slave() { None } else { tables.groups().find_or_create(request.group, wall, effects) };
    let checked = precheck(rules, request, group.as_deref())?;
    let (Some(RetryQueues { count }), Some(group)) = (checked, group) else {
        node.losses.add(Loss::NoRetryQueue, request.group, 1, node.now());
        return Ok(None);
    };
    let sys_flag = if unit_mode { UNIT_SUBSCRIPTION } else { 0 };
    let retry_topic = names::retry_topic(request.group);
    let retry_topic = tables.topics().ensure(&retry_topic, count, false, sys_flag, wall, effects)?;

    let bytes = record?;
    // Verify the CRC, so that a corrupt body is not copied under a new, valid checksum.
    let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::VerifyRecord) else {
        return Err(BrokerError::NoRecord { offset: request.offset });
    };
    let message_id = ids::offset_message_id(record.store_host(), record.physical_offset());
    let random = node.env.rng.next_u64();
    let plan = plan(rules, request, &group, &retry_topic, &record, &message_id, random)?;
    if names::is_dlq_topic(&plan.topic) {
        if node.env.canary(Canary::NoDeadLetter) {
            return Ok(None);
        }
        tables.topics().ensure(&plan.topic, 1, false, 0, wall, effects)?;
    }
    tables.topics().ensure_saved(effects);
    let queue = log.store.queue_or_create(&plan.topic, plan.queue_id as u32).map_err(|error| store_failure(&error))?;
    let mut copy = NewRecord {
        queue_id: plan.queue_id,
        reconsume_times: plan.reconsume_times,
        store_host: node.advertised,
        ..NewRecord::copy_of(&record, &plan.topic, &plan.properties)
    };
    if node.env.canary(Canary::RetryForEver) {
        copy.reconsume_times = record.reconsume_times();
    }
    let mut batch = AppendBatch { needs_sync: true, ..AppendBatch::default() };
    encode_record(&mut batch.bytes, &copy).map_err(|_| rules.illegal())?;
    batch.push(0, queue, tags_code(plan.entry_code));
    let topic = record.topic();
    let origin = properties::find(&plan.properties, properties::RETRY_TOPIC).unwrap_or(&topic);
    Ok(Some(Copied { batch, origin: origin.to_owned(), is_dead_letter: names::is_dlq_topic(&plan.topic) }))
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::frontend::Backend;
    use crate::proto::message::system::SCHEDULE_TOPIC;
    use crate::server::for_tests::{LIMIT, fill, start, until};

    const GROUP: &str = "cg";

    fn miss(backend: &Backend, offsets: Range<i64>) -> Miss {
        Miss::new(offsets, MissCause::RefusedSendBack, backend.node.wall())
    }

    fn refuse(backend: &Backend, topic: &str, offsets: Range<i64>) {
        backend.tables.offsets().add_miss(GROUP, &QueueKey::new(topic, 0), miss(backend, offsets), &mut Vec::new());
    }

    fn refused(backend: &Backend) -> Vec<(QueueKey, Range<i64>)> {
        backend.tables.offsets().refused_send_backs(GROUP)
    }

    /// A first retry waits at the third delay level.
    fn retries(backend: &Backend) -> i64 {
        backend.log.store.stored_end(SCHEDULE_TOPIC, 2)
    }

    async fn make_up_for(backend: &Backend, refused: Vec<(QueueKey, Range<i64>)>) {
        let Backend { node, log, tables, .. } = backend;
        take_back(node, log, tables, &log.cold_reads.lane(None), GROUP, refused).await.unwrap();
    }

    #[tokio::test]
    async fn each_refused_send_back_gets_one_retry_however_many_heartbeats_come() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "").await;
        let backend = &*broker.backend();
        fill(backend, "A", 3).await;
        let lane = backend.log.cold_reads.lane(None);
        for offset in 0..3 {
            refuse(backend, "A", offset..offset + 1);
            until(|| {
                take_back_refused(&backend.node, &backend.log, &backend.tables, &lane, GROUP);
                take_back_refused(&backend.node, &backend.log, &backend.tables, &lane, GROUP);
                refused(backend).is_empty()
            })
            .await;
            assert_eq!(retries(backend), offset + 1);
        }
        broker.stop(LIMIT).await.unwrap();
    }

    #[tokio::test]
    async fn a_miss_that_is_dismissed_during_a_take_back_gets_no_retry() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "").await;
        let backend = &*broker.backend();
        for topic in ["A", "B"] {
            fill(backend, topic, 2).await;
            refuse(backend, topic, 0..2);
        }
        let at_its_start = refused(backend);
        backend.tables.offsets().end_miss(GROUP, &QueueKey::new("A", 0), &miss(backend, 1..2), &mut Vec::new());
        make_up_for(backend, at_its_start).await;
        assert_eq!((retries(backend), refused(backend).len()), (3, 0));
        broker.stop(LIMIT).await.unwrap();
    }

    #[tokio::test]
    async fn a_take_back_has_only_one_round_of_messages_under_way() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "").await;
        let backend = &*broker.backend();
        let count = 3 * TAKEN_BACK_MAX as i64;
        fill(backend, "A", count as u64).await;
        refuse(backend, "A", 0..count);
        let mut taking = Box::pin(make_up_for(backend, refused(backend)));
        std::future::poll_fn(|context| {
            let left: i64 = refused(backend).iter().map(|(_, offsets)| offsets.end - offsets.start).sum();
            assert!(retries(backend) - (count - left) <= TAKEN_BACK_MAX as i64);
            taking.as_mut().poll(context)
        })
        .await;
        assert_eq!(retries(backend), count);
        broker.stop(LIMIT).await.unwrap();
    }
}
