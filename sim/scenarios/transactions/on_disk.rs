//! Reads a broker's transactions and their saved progress from its disk, without changing the run.

use std::path::Path;
use std::time::Duration;

use metaq::broker::transaction::named_by_op;
use metaq::config::broker::BrokerConfig;
use metaq::proto::body::{ConsumerOffsetSerializeWrapper, from_slice};
use metaq::proto::message::system::{
    TRANS_CHECK_MAX_TIME_TOPIC, TRANS_CONSUMER_GROUP, TRANS_HALF_TOPIC, TRANS_OP_HALF_TOPIC,
};
use metaq::proto::message::{BodyCrc, Parsed, RecordView, parse, properties, sys_flag};

use super::account::{Account, PROGRESS, Record, Transaction};
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::disk::Drive;
use crate::history::Event;
use crate::payload::message_of;
use crate::well_known::STORE;
use crate::world::{NodeId, Verdict, World};

/// Longer than any record of these scenarios.
const RECORD_MAX: usize = 2_048;
/// The shortest interval at which a broker saves offsets.
const WATCH_EVERY: Duration = Duration::from_millis(100);

type Peek = fn(&Drive, &Path, u64, usize) -> Option<Vec<u8>>;

/// Follows the commit log of one broker.
pub(super) struct LogReader {
    pub account: Account,
    peek: Peek,
    segment_bytes: u64,
    position: u64,
}

impl LogReader {
    /// Reads what a process sees.
    pub fn cached(config: &BrokerConfig) -> LogReader {
        let account = Account::new(config.transaction_check_max);
        let segment_bytes = config.mapped_file_size_commit_log;
        LogReader { account, peek: Drive::peek_cached, segment_bytes, position: 0 }
    }

    /// Reads what would survive any power cut.
    fn durable(config: &BrokerConfig) -> LogReader {
        LogReader { peek: Drive::peek_durable, ..LogReader::cached(config) }
    }

    /// Adds the records that came since the last call.
    pub fn read_on(&mut self, disk: &Drive) -> Verdict {
        loop {
            let at = self.position % self.segment_bytes;
            let path = format!("{STORE}/commitlog/{:020}", self.position - at);
            let bytes = (self.peek)(disk, Path::new(&path), at, RECORD_MAX).unwrap_or_default();
            match parse(&bytes, BodyCrc::Verify) {
                Ok(Parsed::Record(view)) => {
                    record_of(&view).map_or(Ok(()), |record| self.account.add(view.store_timestamp().0, record))?;
                    self.position += u64::from(view.total_size());
                }
                Ok(Parsed::Blank { .. }) => self.position += self.segment_bytes - at,
                Err(_) => return Ok(()),
            }
        }
    }
}

fn record_of(view: &RecordView<'_>) -> Option<Record> {
    let topic = view.topic();
    if topic == TRANS_OP_HALF_TOPIC {
        return Some(Record::Op { named: named_by_op(view.body()).into_iter().map(|half| half.0).collect() });
    }
    let message = message_of(view).ok()?;
    let offset = view.queue_offset().0;
    let text = view.properties();
    let number = |name| properties::find(&text, name).and_then(|value| value.parse::<i64>().ok());
    match &*topic {
        TRANS_HALF_TOPIC if number(properties::TRANSACTION_PREPARED_QUEUE_OFFSET).is_some() => {
            let send = number(properties::TRANSACTION_PREPARED_QUEUE_OFFSET)? as u64;
            Some(Record::Check { message, offset, count: number(properties::TRANSACTION_CHECK_TIMES)? as u32, send })
        }
        TRANS_HALF_TOPIC => {
            let immunity_ms = number(properties::CHECK_IMMUNITY_TIME_IN_SECONDS).map(|seconds| seconds * 1_000);
            Some(Record::Half { message, offset, queue: number(properties::REAL_QUEUE_ID)? as i32, immunity_ms })
        }
        TRANS_CHECK_MAX_TIME_TOPIC => Some(Record::GivenUp { message }),
        _ => (sys_flag::transaction_type(view.sys_flag()) == sys_flag::TRANSACTION_COMMIT)
            .then(|| Record::Commit { message, queue: view.queue_id() }),
    }
}

fn offsets_file(disk: &Drive) -> Vec<u8> {
    let read =
        |suffix| disk.peek_cached(Path::new(&format!("{STORE}/config/consumerOffset.json{suffix}")), 0, usize::MAX);
    read("").or_else(|| read(".bak")).unwrap_or_default()
}

fn progress_in(file: &[u8]) -> (u64, u64) {
    let offsets = from_slice::<ConsumerOffsetSerializeWrapper>(file).unwrap_or_default().offset_table;
    let of = |topic: &str| {
        let queues = offsets.get(&format!("{topic}@{TRANS_CONSUMER_GROUP}"));
        queues.and_then(|queues| queues.get(&0)).map_or(0, |offset| *offset as u64)
    };
    (of(TRANS_HALF_TOPIC), of(TRANS_OP_HALF_TOPIC))
}

/// The offsets of the half queue and the op queue from which the next start would read.
pub(super) fn saved_progress(disk: &Drive) -> (u64, u64) {
    progress_in(&offsets_file(disk))
}

/// Under SYNC_FLUSH a half message or a decision is synced before a client hears of it.
pub(super) fn watch_acknowledgements(cluster: &Cluster) {
    let world = cluster.world.clone();
    let config = cluster.config.clone();
    let mut logs: Vec<_> =
        cluster.brokers.iter().map(|node| (world.disk(*node), LogReader::durable(&config))).collect();
    cluster.world.history().watch(move |event| {
        let (message, is_durable): (_, fn(&Transaction) -> bool) = match event {
            Event::Prepared(message) => (*message, |_| true),
            Event::Decided(message, false) => (*message, |it| it.ended_at.is_some()),
            Event::Decided(message, true) | Event::Consumed(_, message, _) => (*message, |it| it.is_committed),
            _ => return,
        };
        // Recovery may have truncated what was read before, so only a new reading convicts.
        for anew in [false, true] {
            for (disk, log) in &mut logs {
                if anew {
                    *log = LogReader::durable(&config);
                }
                // A log that breaks the rules is reported at the end.
                if log.read_on(disk).is_err() || log.account.of(message).is_some_and(is_durable) {
                    return;
                }
            }
        }
        let finding = format!("no durable log has the record behind `{event}`");
        world.violated(Violation::new("transactions are synced before clients hear of them", finding));
    });
}

/// Whenever a broker saves the progress of transactions, everything that it counts on is synced already.
pub(super) async fn watch_progress(world: World, broker: NodeId, config: BrokerConfig) {
    let disk = world.disk(broker);
    let mut log = LogReader::durable(&config);
    let mut file = Vec::new();
    let mut progress = (0, 0);
    let mut life = world.incarnation(broker);
    loop {
        world.sleep(WATCH_EVERY).await;
        let now = offsets_file(&disk);
        if now == file {
            continue;
        }
        file = now;
        let before = std::mem::replace(&mut progress, progress_in(&file));
        if before == progress {
            continue;
        }
        let is_same_life = std::mem::replace(&mut life, world.incarnation(broker)) == life;
        if is_same_life && log.read_on(&disk).is_ok() && log.account.bears_out(progress).is_ok() {
            continue;
        }
        // Recovery may have truncated what was read before, so only a new reading counts.
        log = LogReader::durable(&config);
        if log.read_on(&disk).is_err() {
            // `LogReader::cached` reports it at the end, unless it is a torn record that recovery will remove.
            continue;
        }
        if let Err(why) = log.account.bears_out(progress) {
            let name = world.name(broker);
            let (half, op) = progress;
            let finding = format!("{name} saved progress at half {half} and op {op}, but {why}");
            return world.violated(Violation::new(PROGRESS, finding));
        }
    }
}
