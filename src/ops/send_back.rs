//! A consumer sends a message back: it is delivered again later, or becomes one of the group's dead letters.

use super::messages::record_at;
use super::send::tags_code;
use crate::actors::state::{store_failure, Lane, Log, Node, Tables};
use crate::broker::clients::UNIT_SUBSCRIPTION;
use crate::broker::offsets::is_accounted;
use crate::broker::send_back::{plan, precheck, RetryQueues, SendBackRequest};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{pause_point, Canary, Point};
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::message::{encode_record, ids, names, parse, properties, BodyCrc, NewRecord, Parsed};
use crate::store::AppendBatch;

/// Stores a copy of the message for a later retry, or as a dead letter. Everything about the message is taken from its record:
/// C++ clients send neither its topic nor its id.
pub(crate) async fn send_back(
    node: &Node,
    log: &Log,
    tables: &Tables,
    lane: &Lane,
    request: &SendBackRequest<'_>,
    unit_mode: bool,
) -> Result<(), BrokerError> {
    let record =
        record_at(log, &lane.unmetered(), request.offset, BrokerError::NoRecord { offset: request.offset }).await;
    let origin = record.as_deref().ok().and_then(origin_of);
    let outcome = store_copy(node, log, tables, request, record, unit_mode).await;
    if let Some((queue, offset)) = origin.filter(|_| tables.is_master() && is_accounted(request.group)) {
        account(
            tables,
            request.group,
            &queue,
            Miss::new(offset..offset + 1, MissCause::RefusedSendBack, node.wall()),
            outcome.is_ok(),
        );
    }
    outcome
}

/// The queue and the offset of a stored record.
fn origin_of(bytes: &[u8]) -> Option<(QueueKey, i64)> {
    let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Trust) else { return None };
    Some((QueueKey::new(&*record.topic(), record.queue_id()), record.queue_offset().0 as i64))
}

/// Records a failed message that the broker could not take back as missed, since some clients go on regardless. A later
/// send-back that `is_stored` ends that miss.
fn account(tables: &Tables, group: &str, queue: &QueueKey, miss: Miss, is_stored: bool) {
    let mut effects = Vec::new();
    let mut offsets = tables.offsets();
    if is_stored {
        offsets.end_miss(group, queue, &miss, &mut effects);
    } else if offsets.has_entry(group, queue) {
        offsets.add_miss(group, queue, miss, &mut effects);
    }
    drop(offsets);
    tables.submit(effects);
}

async fn store_copy(
    node: &Node,
    log: &Log,
    tables: &Tables,
    request: &SendBackRequest<'_>,
    record: Result<Vec<u8>, BrokerError>,
    unit_mode: bool,
) -> Result<(), BrokerError> {
    let mut effects = Vec::new();
    let copied = copy(node, log, tables, request, record, unit_mode, &mut effects);
    // Save the group and its topics even if building the copy failed, and before the copy is stored under their names.
    tables.apply(effects).await?;
    let Some(batch) = copied? else { return Ok(()) };
    pause_point!(node.env, SendBack);
    let stored = log.append_one(Point::SendBack, batch).await;
    if node.env.canary(Canary::HandBackErrorIgnored) {
        return Ok(());
    }
    stored.map(drop)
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
) -> Result<Option<AppendBatch>, BrokerError> {
    let settings = node.settings();
    let rules = &settings.send;
    let wall = node.wall();
    // A slave refuses the request, and must not create the group first.
    let group = if rules.role.is_slave() { None } else { tables.groups().find_or_create(request.group, wall, effects) };
    let checked = precheck(rules, request, group.as_deref())?;
    let (Some(RetryQueues { count }), Some(group)) = (checked, group) else { return Ok(None) };
    let sys_flag = if unit_mode { UNIT_SUBSCRIPTION } else { 0 };
    let retry_topic = names::retry_topic(request.group);
    let retry_topic = tables.topics().ensure(&retry_topic, count, false, sys_flag, wall, effects)?;

    let bytes = record?;
    // Verify the CRC, so that a corrupt body is not copied under a new, valid checksum.
    let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::Verify) else {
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
    let mut batch = AppendBatch::default();
    encode_record(&mut batch.bytes, &copy).map_err(|_| rules.illegal())?;
    batch.push(0, queue, tags_code(plan.entry_code));
    let topic = record.topic();
    let origin = properties::find(&plan.properties, properties::RETRY_TOPIC).unwrap_or(&topic);
    node.statistics.group(origin, request.group).send_backs.add(1);
    if names::is_dlq_topic(&plan.topic) {
        node.statistics.count_dead_letter(origin, request.group);
    }
    Ok(Some(batch))
}
