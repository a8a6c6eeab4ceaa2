//! What connections leave behind.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::{join, join_all};
use metaq::env::real;
use metaq::net::{ConnectionHandle, Output, Service, connect};
use metaq::proto::remoting::{Command, Head, RawFrame, Serialization, response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{Broker, LIMIT, eventually, pull_command};

/// Regression test: port scans leaked a thread each. Connections that say nothing, or not enough for a frame, are closed after the
/// idle time, and others go on.
#[tokio::test]
async fn connections_that_say_nothing_are_freed() {
    let broker = Broker::start("serverChannelMaxIdleTimeSeconds=1\n").await;
    let env = &broker.env;
    let address = broker.address().to_string();
    let mut silent = Vec::new();
    for n in 0..200 {
        let mut stream = env.net.connect(&address).await.unwrap();
        if n % 2 == 0 {
            assert_eq!(poll_fn(|cx| stream.poll_write(cx, &[0, 0, 1])).await.unwrap(), 3);
        }
        silent.push(stream);
    }
    for mut stream in silent {
        let end = tokio::time::timeout(LIMIT, poll_fn(|cx| stream.poll_read(cx, &mut [0; 8]))).await.unwrap();
        assert!(matches!(end, Ok(0) | Err(_)), "{end:?}");
    }
    eventually(async || broker.backend().connections().is_empty()).await;
    assert_eq!(broker.client().await.send("Orders", "a", &[]).await.queue_offset, 0);
}

/// The table of waiters grew with every wait, however short.
#[tokio::test]
async fn waits_that_end_leave_no_waiter() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    let backend = broker.backend();
    let queue = backend.log.store.queue("Orders", 0).unwrap();
    let waiting = || (backend.long_polls.waiting(), queue.waiting());
    for _ in 0..20 {
        let pulls = (0..500).map(|_| client.pull("cg", "Orders", 1, Duration::from_millis(1)));
        assert!(join_all(pulls).await.iter().all(|answer| answer.code == response::PULL_NOT_FOUND));
    }
    assert_eq!(waiting(), (0, 0), "after 10,000 waits that ended by themselves");

    let leaving = broker.client().await;
    let clock = &*leaving.env.clock;
    let pulls = (0..100).map(|_| leaving.handle.call(clock, pull_command("cg", "Orders", 1, LIMIT), LIMIT));
    join(join_all(pulls), async {
        eventually(async || waiting() == (100, 100)).await;
        leaving.handle.close();
    })
    .await;
    eventually(async || waiting() == (0, 0)).await;
}

/// Answers each request with a mebibyte, and notes the most that the session held.
#[derive(Default)]
struct Lavish(AtomicUsize);

impl Service for Lavish {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, (): &mut (), _: &Head<'_>, _: &RawFrame<'_>, output: &mut Output) -> Result<(), String> {
        output.bytes.extend_from_slice(&vec![0; 1 << 20]);
        self.0.fetch_max(output.bytes.len(), Ordering::Relaxed);
        Ok(())
    }

    fn submit(&self, (): &mut (), _: &mut Output) {}

    fn disconnected(&self, (): ()) {}
}

/// A session that owes 200 MiB of answers, and its peer.
async fn owing(service: &Arc<Lavish>) -> (ConnectionHandle, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let session = connect(&real::env(), &address, Arc::clone(service), LIMIT).await.unwrap();
    let mut peer = listener.accept().await.unwrap().0;
    let mut request = Vec::new();
    Command::request(1).encode(Serialization::Json, &mut request).unwrap();
    peer.write_all(&request.repeat(200)).await.unwrap();
    peer.read_u8().await.unwrap();
    (session, peer)
}

#[tokio::test]
async fn what_a_slow_reader_has_got_is_not_kept() {
    let service = Arc::default();
    let (_session, mut peer) = owing(&service).await;
    for _ in 0..2_000 {
        peer.read_exact(&mut [0; 32 << 10]).await.unwrap();
        tokio::task::yield_now().await;
    }
    let held = service.0.load(Ordering::Relaxed);
    assert!(held < 10 << 20, "{held} bytes");
}

#[tokio::test]
async fn a_peer_that_does_not_read_is_closed_all_the_same() {
    let service = Arc::default();
    let (session, _peer) = owing(&service).await;
    session.close();
    eventually(async || Arc::strong_count(&service) == 1).await;
}
