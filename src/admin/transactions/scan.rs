//! Finds open transactions on any RocketMQ broker. It compares the half topic with the op topic, from the broker's
//! saved progress on. It also reads `TRANS_CHECK_MAX_TIME_TOPIC`, for those that have used up their back-checks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use anyhow::Result;
use bytes::Bytes;

use crate::admin::Cluster;
use crate::admin::messages::merge::{Merge, weight};
use crate::admin::messages::range::Range;
use crate::broker::transaction::{OP_FLAG_ROLLBACK, TransactionId, named_by_op, transaction_of};
use crate::client::{Error, MessageQueue, Received};
use crate::proto::message::record::body_crc;
use crate::proto::message::{properties, system};

/// The approximate memory kept for each scanned transaction and each decision.
const ENTRY_BYTES: usize = 64;

/// A transaction that is neither committed nor rolled back.
pub struct Open {
    /// The half message without its body, from the half topic or from the topic of given-up transactions.
    pub message: Received,
    pub id: TransactionId,
    /// Whether the broker still sends back-checks for it.
    pub state: State,
}

impl Open {
    /// Tells apart transactions with one message id: a client keeps the id of a message object that it sends again with
    /// another body, or to another broker. It stays the same when the half message is rewritten.
    pub fn variant(&self) -> String {
        let TransactionId { group, topic, .. } = &self.id;
        format!("{:08x}", body_crc(format!("{} {group} {topic}", self.message.queue.broker_name).as_bytes()))
    }
}

/// Whether the broker still sends back-checks for a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The broker still sends back-checks to the producer.
    Open,
    /// The transaction has used up its back-checks.
    GivenUp,
}

impl fmt::Display for State {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            State::Open => "open",
            State::GivenUp => "given up",
        })
    }
}

/// Lists the unresolved transactions whose half message `is_selected` accepts: open ones first, then given-up ones, each
/// by broker and log position.
pub async fn scan(cluster: &Cluster, is_selected: impl Fn(&Received) -> bool) -> Result<Vec<Open>> {
    // Fail if no broker is registered, since an empty result would suggest that all transactions are decided.
    cluster.admin.brokers().await?;
    cluster.name_lost_brokers().await;
    let open = undecided(cluster, &is_selected).await?;
    let ids = BTreeSet::from_iter(open.iter().map(|(id, _)| id));
    let mut given_up = Vec::new();
    let mut bytes = 0;
    let mut merge = read(cluster, system::TRANS_CHECK_MAX_TIME_TOPIC, false).await?;
    while let Some(mut message) = merge.next().await? {
        // Skip a given-up transaction that was resumed: it is listed as open.
        if is_selected(&message)
            && let Some(id) = id_of(&message).filter(|id| !ids.contains(id))
        {
            message.body = Bytes::new();
            bytes += weight(&message);
            cluster.limits.check(bytes)?;
            given_up.push(Open { message, id, state: State::GivenUp });
        }
    }
    for queue in given_up.iter().map(|it| Arc::clone(&it.message.queue)).collect::<BTreeSet<_>>() {
        let resumed = cluster.admin.resumed_transactions(&queue).await?;
        given_up.retain(|Open { message, .. }| message.queue != queue || !resumed.contains(&message.physical_offset));
    }
    Ok(open.into_iter().map(|(id, message)| Open { message, id, state: State::Open }).chain(given_up).collect())
}

fn id_of(message: &Received) -> Option<TransactionId> {
    Some(transaction_of(&message.properties)?.with_body(body_crc(&message.body)))
}

/// The offset at which the producer's send was stored. A rewritten half message names it.
fn send_of(half: &Received) -> i64 {
    properties::find_number(&half.properties, properties::TRANSACTION_PREPARED_QUEUE_OFFSET).unwrap_or(half.offset)
}

/// The state of one transaction, according to the half messages scanned so far.
enum ScanState {
    /// Still open, with its newest half message.
    Open(Box<Received>),
    /// Decided up to this log position. A later half message with the same id begins a new transaction.
    Decided(i64),
}

/// The newest half message of each open transaction. A transaction is decided if an op record names any of its half
/// messages, except that a rollback leaves later sends open.
async fn undecided(
    cluster: &Cluster,
    is_selected: impl Fn(&Received) -> bool,
) -> Result<Vec<(TransactionId, Received)>> {
    let mut halves = read(cluster, system::TRANS_HALF_TOPIC, true).await?;
    let decisions = decisions(cluster).await?;
    let mut scan_states = BTreeMap::<(String, TransactionId), ScanState>::new();
    let mut bytes = 0;
    while let Some(mut half) = halves.next().await? {
        let Some(id) = id_of(&half) else { continue };
        if !is_selected(&half) {
            continue;
        }
        let key = (half.queue.broker_name.clone(), id);
        if matches!(scan_states.get(&key), Some(ScanState::Open(open)) if send_of(open) > send_of(&half)) {
            continue;
        }
        let own = decisions.get(&key.0).and_then(|decisions| decisions.get(&half.offset)).copied();
        let earlier = match scan_states.remove(&key) {
            Some(ScanState::Decided(at)) => (at > half.physical_offset).then_some(at),
            Some(ScanState::Open(older)) => {
                bytes -= weight(&older);
                None
            }
            None => None,
        };
        let scan_state = match own.into_iter().chain(earlier).min() {
            Some(at) => ScanState::Decided(at),
            None => {
                half.body = Bytes::new();
                bytes += weight(&half);
                ScanState::Open(Box::new(half))
            }
        };
        scan_states.insert(key, scan_state);
        cluster.limits.check(bytes + scan_states.len() * ENTRY_BYTES)?;
    }
    let open = |((_, id), scan_state)| if let ScanState::Open(half) = scan_state { Some((id, *half)) } else { None };
    let mut newest: Vec<_> = scan_states.into_iter().filter_map(open).collect();
    newest.sort_by_key(|(_, half)| (Arc::clone(&half.queue), half.offset));
    Ok(newest)
}

/// The log position up to which the first op record that names a half message decides its transaction, by broker and
/// the half message's offset. It is the record's own, or 0 for a rollback, which decides only what it names.
async fn decisions(cluster: &Cluster) -> Result<BTreeMap<String, BTreeMap<i64, i64>>> {
    let mut decisions: BTreeMap<String, BTreeMap<i64, i64>> = BTreeMap::new();
    let mut ops = read(cluster, system::TRANS_OP_HALF_TOPIC, true).await?;
    while let Some(op) = ops.next().await? {
        let of_broker = decisions.entry(op.queue.broker_name.clone()).or_default();
        let reach = if op.flag == OP_FLAG_ROLLBACK { 0 } else { op.physical_offset };
        for half in named_by_op(&op.body) {
            of_broker.entry(half.0 as i64).or_insert(reach);
        }
        cluster.limits.check(decisions.values().map(BTreeMap::len).sum::<usize>() * ENTRY_BYTES)?;
    }
    Ok(decisions)
}

/// Reads a system topic. With `from_progress`, starts at the offsets that the brokers' transaction back-check has
/// committed, instead of at the first message.
async fn read(cluster: &Cluster, topic: &str, from_progress: bool) -> Result<Merge> {
    let queues = match cluster.admin.queues(topic).await {
        Err(Error::NoRoute { .. }) => Vec::new(),
        queues => queues?,
    };
    let mut ranges = Vec::new();
    for queue in queues {
        let min = cluster.admin.min_offset(&queue).await?;
        let to = cluster.admin.max_offset(&queue).await?;
        let from = if from_progress { progress(cluster, &queue).await?.clamp(min, to) } else { min };
        ranges.push(Range { queue, from, to });
    }
    Merge::all(cluster, topic, ranges).await
}

async fn progress(cluster: &Cluster, queue: &MessageQueue) -> Result<i64> {
    Ok(cluster.admin.committed(system::TRANS_CONSUMER_GROUP, queue).await?.unwrap_or(0))
}
