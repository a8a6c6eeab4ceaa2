//! A slave appends whole batches, unless the rest of one would never arrive, is corrupt, or does not fit its buffer.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metaq::actors::ha::FollowState;
use metaq::env::{BoxFuture, Clock, Env, Millis, real};
use metaq::proto::ha::switch::{DataHeader, Epoch, MasterHandshake, REPORT_SIZE, SLAVE_HANDSHAKE_SIZE};
use metaq::proto::message::{BodyCrc, Parsed, parse, patch_offsets, seal};
use metaq::proto::{PhysicalOffset, QueueOffset};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{ANY, Broker, eventually, free_port, stored_record};

/// Adds a sealed record of `Orders` to `log`. With `is_continued`, the next one belongs to the same batch.
pub(super) fn push_record(log: &mut Vec<u8>, offset: u64, body: &[u8], is_continued: bool) {
    let link = if is_continued { '~' } else { '|' };
    let mut record = stored_record(body, &format!("........{link}\x02__CRC32#\x010000000000\x02"));
    patch_offsets(&mut record, QueueOffset(offset), PhysicalOffset(log.len() as u64), Millis(1));
    seal::fill(&mut record);
    let Ok(Parsed::Record(view)) = parse(&record, BodyCrc::Trust) else { panic!("the record is not valid") };
    assert_eq!(seal::is_continued(&view), is_continued);
    log.extend_from_slice(&record);
}

/// Starts a master that has `log`, with an epoch at each of `starts`, and then a slave of it.
async fn slave_of(env: Env, log: &Arc<Vec<u8>>, starts: &[usize]) -> Broker {
    let epoch = |(number, start): (i32, &usize)| Epoch { number, start: PhysicalOffset(*start as u64) };
    let epochs = Vec::from_iter((1..).zip(starts).map(epoch));
    let listener = TcpListener::bind(ANY).await.unwrap();
    let master = listener.local_addr().unwrap();
    let segment_size = (log.len() + 4096).next_multiple_of(1 << 20);
    let log = Arc::clone(log);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, Arc::clone(&log), epochs.clone()));
        }
    });
    let port = free_port();
    let settings = format!(
        "brokerRole=SLAVE\nbrokerId=1\nhaListenPort={port}\nhaMasterAddress={master}\n\
         mappedFileSizeCommitLog={segment_size}\nmaxMessageSize=4096\n"
    );
    Broker::start_in(env, &settings).await
}

/// Sends a slave the log that it lacks, and then heartbeats.
async fn serve(mut stream: TcpStream, log: Arc<Vec<u8>>, epochs: Vec<Epoch>) -> io::Result<()> {
    let mut handshake = [0; SLAVE_HANDSHAKE_SIZE];
    stream.read_exact(&mut handshake).await?;
    let end = PhysicalOffset(log.len() as u64);
    stream.write_all(&MasterHandshake { end, epochs: epochs.clone() }.encode()).await?;
    let mut report = [0; REPORT_SIZE];
    stream.read_exact(&mut report).await?;
    let mut at = u64::from_be_bytes(report[4..].try_into().unwrap());
    loop {
        let begun = epochs.partition_point(|epoch| epoch.start.0 <= at);
        let to = epochs.get(begun).map_or(end, |next| next.start).0.min(at + (1 << 20));
        let size = (to - at) as u32;
        let header = DataHeader { size, at: PhysicalOffset(at), epoch: epochs[begun - 1], confirmed: end };
        stream.write_all(&header.encode()).await?;
        stream.write_all(&log[at as usize..to as usize]).await?;
        if size == 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        at = to;
    }
}

async fn copies_all(slave: Broker, log: &[u8]) {
    eventually(async || slave.handle().ha_status().end == log.len() as u64).await;
    let segment = std::fs::read(slave.directory().join("commitlog/00000000000000000000")).unwrap();
    assert!(segment.starts_with(log));
    slave.stop().await;
}

/// A broker that knows no seals may become the master with half a batch.
#[tokio::test]
async fn a_slave_appends_half_a_batch_that_ends_an_epoch_or_the_log_of_its_master() {
    let mut log = Vec::new();
    push_record(&mut log, 0, b"of the first epoch", true);
    let second_epoch = log.len();
    push_record(&mut log, 1, b"of the second", true);
    let log = Arc::new(log);
    copies_all(slave_of(real::env(), &log, &[0, second_epoch]).await, &log).await;
}

#[tokio::test]
async fn a_slave_copies_a_batch_of_more_than_32_mib() {
    let mut log = Vec::new();
    push_record(&mut log, 0, &vec![0; (32 << 20) - 4096], true);
    push_record(&mut log, 1, &vec![0; 2 << 20], false);
    let log = Arc::new(log);
    copies_all(slave_of(real::env(), &log, &[0]).await, &log).await;
}

/// A clock whose monotonic time is so many seconds ahead.
struct Ahead(Arc<dyn Clock>, Arc<AtomicU64>);

impl Clock for Ahead {
    fn now(&self) -> Millis {
        self.0.now()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic() + Duration::from_secs(self.1.load(Ordering::Relaxed))
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(duration)
    }
}

#[tokio::test]
async fn a_slave_copies_a_batch_as_it_is_once_a_record_in_it_has_been_corrupt_for_a_minute() {
    let mut log = Vec::new();
    push_record(&mut log, 0, b"before", true);
    push_record(&mut log, 1, b"corrupt", true);
    push_record(&mut log, 2, b"after", false);
    let body = log.windows(7).position(|bytes| bytes == b"corrupt").unwrap();
    log[body] ^= 1;
    let log = Arc::new(log);
    let mut env = real::env();
    let ahead = Arc::<AtomicU64>::default();
    env.clock = Arc::new(Ahead(env.clock, Arc::clone(&ahead)));

    let slave = slave_of(env, &log, &[0]).await;
    eventually(async || matches!(slave.handle().ha_status().following, FollowState::Refusing(_))).await;
    ahead.store(61, Ordering::Relaxed);
    copies_all(slave, &log).await;
}
