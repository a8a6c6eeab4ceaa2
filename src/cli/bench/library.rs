//! Measures the client library's CPU time per message, against the bench's minimal client.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::{LocalBoxFuture, join_all};
use serde_json::{Value, json};

use super::consume::AtEnd;
use super::measured::{Measured, grouped};
use super::target::Target;
use super::work::{Bench, Extent, Pulls, Sends};
use crate::admin::messages::send::SentMessage;
use crate::cli::support::output::{say, tell};
use crate::client::ClientOptions;
use crate::client::{Action, AutoBatch, Client, ConsumeFrom, Message, OrderlyAction};
use crate::env::real::process;
use crate::env::{Clock, Retry};

/// The number of sends in flight, for both the library and the minimal client.
const IN_FLIGHT: usize = 64;
/// The number of sends in flight when the library batches automatically.
const AUTO_BATCH_IN_FLIGHT: usize = 512;
/// The maximum number of messages per pull.
const RECORDS: u32 = 32;
/// How long the first message may take.
const FIRST_LIMIT: Duration = Duration::from_secs(20);

/// The results of one workload, with the minimal client (`bare`) and with the library.
pub struct Row {
    name: &'static str,
    bare: Measured,
    library: Measured,
}

impl Row {
    fn nanos(measured: &Measured) -> f64 {
        measured.client_cpu.as_secs_f64() * 1e9 / measured.messages.max(1) as f64
    }

    fn print(&self) {
        let bare = Row::nanos(&self.bare);
        let library = Row::nanos(&self.library);
        let rate = grouped(self.library.rate() as u64);
        say!("{:<16} {rate:>12} {library:>12.0} {bare:>12.0} {:>12.0}", self.name, library - bare);
    }

    /// The result for `--json`.
    pub fn to_json(&self) -> Value {
        json!({
            "work": self.name,
            "messagesPerSecond": self.library.rate(),
            "clientNanosPerMessage": Row::nanos(&self.library),
            "bareNanosPerMessage": Row::nanos(&self.bare),
        })
    }
}

/// Measures sends and consumption with the library and without it, and leaves the sent messages in the broker's topic.
///
/// # Errors
/// If either cannot do its work.
pub fn measure(bench: &Bench, target: &Target, nameservers: &str, size: usize, extent: Extent) -> Result<Vec<Row>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let work =
        Work { clock: &bench.clock, nameservers, options: &target.wire.options, topic: &target.topic, size, extent };
    let sends = |in_flight, batch| Sends { connections: 1, in_flight, size, batch, rate: None };
    let pulls = Pulls { connections: 1, in_flight: 4, groups: 1, records: RECORDS, at_end: AtEnd::Again };
    let mut rows = Vec::new();
    let mut add = |name, bare: Measured, library: LocalBoxFuture<'_, Result<Measured>>| -> Result<()> {
        rows.push(Row { name, bare, library: runtime.block_on(library).context(name)? });
        Ok(())
    };
    let bare = bench.produce(target, sends(IN_FLIGHT, 1), extent)?;
    add("send", bare, Box::pin(work.send(None)))?;
    let bare = bench.produce(target, sends(IN_FLIGHT / 32, 32), extent)?;
    add("send, gathered", bare, Box::pin(work.send(Some(AutoBatch::default()))))?;
    let bare = bench.consume(target, pulls, extent)?;
    add("push", bare.clone(), Box::pin(work.push("concurrently")))?;
    add("push, in order", bare.clone(), Box::pin(work.push("orderly")))?;
    add("poll", bare, Box::pin(work.poll()))?;
    Ok(rows)
}

/// Prints the results as a table.
pub fn print(rows: &[Row]) {
    tell!("note: client CPU time in ns per message; 64 sends in flight, pulls of {RECORDS}");
    say!("{:<16} {:>12} {:>12} {:>12} {:>12}", "WORK", "MSG/S", "LIBRARY", "BARE LOOP", "OVERHEAD");
    for row in rows {
        row.print();
    }
}

struct Work<'a> {
    clock: &'a Arc<dyn Clock>,
    nameservers: &'a str,
    options: &'a ClientOptions,
    topic: &'a str,
    size: usize,
    extent: Extent,
}

impl Work<'_> {
    fn client(&self) -> Result<Client> {
        Ok(Client::with_options(self.nameservers, self.options.clone())?)
    }

    async fn send(&self, batching: Option<AutoBatch>) -> Result<Measured> {
        let client = self.client()?;
        let producer = client.producer("metaq_bench_producer");
        let (producer, at_once) = match batching {
            Some(batch) => (producer.auto_batch(batch).start()?, AUTO_BATCH_IN_FLIGHT),
            None => (producer.start()?, IN_FLIGHT),
        };
        let sent = AtomicU64::new(0);
        let send_until = async |end: Duration| -> Result<()> {
            let sends = (0..at_once).map(|_| async {
                while self.clock.monotonic() < end {
                    let result = producer.send(Message::new(self.topic, vec![b'x'; self.size.max(1)])).await;
                    SentMessage::of(result)?.check_durability()?;
                    sent.fetch_add(1, Ordering::Relaxed);
                }
                Ok(())
            });
            join_all(sends).await.into_iter().collect()
        };
        send_until(self.clock.monotonic() + self.extent.warmup).await?;
        let measured = self.counted(&sent, send_until(self.clock.monotonic() + self.extent.span)).await;
        client.close().await;
        measured
    }

    /// Measures a push consumer whose listener only counts. `kind` is `orderly` or `concurrently`.
    async fn push(&self, kind: &str) -> Result<Measured> {
        let client = self.client()?;
        let consumed = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&consumed);
        let builder = client.push_consumer(format!("metaq_bench_{kind}")).subscribe(self.topic, "*");
        let builder = builder.consume_from(ConsumeFrom::First);
        let consumer = if kind == "orderly" {
            let listener = move |_| {
                counter.fetch_add(1, Ordering::Relaxed);
                async { OrderlyAction::Done }
            };
            builder.orderly(listener).await?
        } else {
            let listener = move |_| {
                counter.fetch_add(1, Ordering::Relaxed);
                async { Action::Done }
            };
            builder.concurrently(listener).await?
        };
        let total = self.stored(&client).await?;
        let measured = self.counted(&consumed, self.until(&consumed, total)).await;
        // The measurement does not depend on the last commit.
        let _ = consumer.stop(Duration::from_secs(1)).await;
        client.close().await;
        measured
    }

    async fn poll(&self) -> Result<Measured> {
        let client = self.client()?;
        let builder = client.pull_consumer("metaq_bench_poll").subscribe(self.topic, "*");
        let mut consumer = builder.consume_from(ConsumeFrom::First).start().await?;
        let consumed = AtomicU64::new(0);
        let total = self.stored(&client).await?;
        let end = self.clock.monotonic() + self.extent.span;
        let polls = async {
            while consumed.load(Ordering::Relaxed) < total && self.clock.monotonic() < end {
                let messages = consumer.poll(FIRST_LIMIT).await?;
                consumed.fetch_add(messages.len() as u64, Ordering::Relaxed);
            }
            Ok(())
        };
        let measured = self.counted(&consumed, polls).await;
        // The measurement does not depend on the last commit.
        let _ = consumer.close().await;
        client.close().await;
        measured
    }

    /// How many messages there are to consume.
    async fn stored(&self, client: &Client) -> Result<u64> {
        let stats = client.admin().topic_stats(self.topic).await?;
        Ok(stats.offset_table.values().map(|offsets| (offsets.max_offset - offsets.min_offset) as u64).sum())
    }

    /// Waits until `total` messages are consumed, or the measuring time is over.
    async fn until(&self, consumed: &AtomicU64, total: u64) -> Result<()> {
        let all_consumed = || consumed.load(Ordering::Relaxed) >= total;
        Retry::every(self.clock, Duration::from_millis(2)).within(self.extent.span).until(all_consumed).await;
        Ok(())
    }

    /// Runs `work`, and measures the increase of `counter`, the elapsed time and this process's CPU time.
    async fn counted(&self, counter: &AtomicU64, work: impl Future<Output = Result<()>>) -> Result<Measured> {
        let cpu = || process::cpu_time(std::process::id()).context("the CPU time of this process");
        let began = self.clock.monotonic();
        let before = counter.load(Ordering::Relaxed);
        let used = cpu()?;
        work.await?;
        Ok(Measured {
            messages: counter.load(Ordering::Relaxed) - before,
            elapsed: self.clock.monotonic() - began,
            client_cpu: cpu()?.saturating_sub(used),
            ..Measured::default()
        })
    }
}
