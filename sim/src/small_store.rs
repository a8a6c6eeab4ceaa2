//! Test helpers for a store with tiny files and one queue, in which each message's number equals its queue offset.

use metaq::env::{Env, Millis};
use metaq::proto::message::encode::{NewRecord, encode_record};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::store::index::KeyQuery;
use metaq::store::{AppendBatch, AppendResult, LogWriter, Progress, Store, StoreError, StoreOptions};

use crate::payload::body_of;
use crate::scenarios::store::store_crash::TOPIC;

/// The properties of most test messages: the key `k`.
pub const KEY: &str = "KEYS\u{1}k\u{2}";

/// The options of a store with tiny files and SYNC_FLUSH.
pub fn options() -> StoreOptions {
    let mut options = StoreOptions::new("/data/store");
    options.segment_size = 2_048;
    options.queue_file_size = 20 * 8;
    options.index_slots = 16;
    options.index_entries = 64;
    options.max_message_size = 1_200;
    options
}

/// Appends a message with a body of `len` bytes.
pub async fn append(env: &Env, writer: &mut LogWriter, message: u64, len: usize, properties: &str) -> AppendResult {
    let record = NewRecord {
        topic: TOPIC,
        queue_id: 0,
        flag: 0,
        sys_flag: 0,
        born_timestamp: env.clock.now(),
        born_host: ([10, 0, 0, 9], 40_000).into(),
        store_host: ([10, 0, 0, 1], 10_911).into(),
        reconsume_times: 0,
        prepared_transaction_offset: 0,
        body: &body_of(message, len),
        properties,
        edits: &[],
    };
    let mut batch = AppendBatch::default();
    encode_record(&mut batch.bytes, &record).expect("a small record");
    let queue = writer.store().queue_or_create(TOPIC, 0)?;
    batch.push(0, queue, writer.store().tags_code(TOPIC, ""));
    let mut results = Vec::new();
    if writer.append(&mut batch, &mut results) == Progress::NeedsSegment {
        writer.finish_append(&mut batch, &mut results).await;
    }
    results.remove(0)
}

/// Runs the log writer's maintenance jobs that are due.
pub async fn maintain(env: &Env, writer: &mut LogWriter) {
    for job in writer.maintain(env.clock.monotonic_ms()) {
        writer.finish_job(job.await);
    }
}

/// The offsets of the messages that the index finds by [`KEY`], in order.
pub fn by_key(store: &Store) -> Result<Vec<u64>, StoreError> {
    let mut out = Vec::new();
    store.query_by_key(
        &KeyQuery { topic: TOPIC, key: "k", max: 64, begin: Millis(0), end: Millis(i64::MAX) },
        &mut out,
    )?;
    let mut offsets: Vec<u64> =
        iterate(&out, BodyCrc::Verify).flatten().map(|record| record.queue_offset().0).collect();
    offsets.sort_unstable();
    Ok(offsets)
}
