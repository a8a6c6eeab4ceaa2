//! Peers that do not read their responses, or do not complete their frames.

use std::time::Duration;

use metaq::proto::remoting::requests::PutKvConfig;
use metaq::proto::remoting::{Command, request, response};
use tempfile::TempDir;

use super::start;
use crate::support::{Peer, Server, encoded, eventually_blocking, messages, pull_command, send_command};

const MIB: u64 = 1 << 20;

fn send(bytes: usize) -> Command {
    send_command("Orders", &"x".repeat(bytes), &[])
}

fn pull(offset: i64) -> Command {
    pull_command("cg", "Orders", offset, Duration::from_secs(30))
}

/// The most that the server's memory grows above `before` until `done`.
fn growth_until(server: &Server, before: u64, mut done: impl FnMut() -> bool) -> u64 {
    let mut most = 0;
    eventually_blocking(|| {
        most = most.max(server.process.memory());
        done()
    });
    most.saturating_sub(before)
}

#[test]
fn slow_readers_share_one_budget_and_lose_their_connections() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &["unwrittenBytesPerBroker=2097152", "stalledConnectionMillis=300"]);
    let mut healthy = Peer::connect(server.broker());
    healthy.get(&send(200_000));
    let before = server.process.memory();
    // Each would hold 4 MiB by its own bound.
    let mut slow: Vec<Peer> = (0..24).map(|_| Peer::connect(server.broker())).collect();
    slow.iter_mut().for_each(|peer| peer.write(&encoded(&pull(0)).repeat(100)));

    let closed = "closed a stalled connection: the peer does not read its responses";
    let growth = growth_until(&server, before, || server.process.log().contains(closed));
    assert!(growth < 32 * MIB, "{growth} bytes");
    server.process.wait_for("unwritten responses");
    healthy.get(&send(10));
    assert_eq!(messages(&healthy.get(&pull(0)).body)[0].body.len(), 200_000);
}

#[test]
fn a_full_budget_delays_pulls_but_not_sends_and_loses_no_response() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &["unwrittenBytesPerBroker=65536", "stalledConnectionMillis=600000"]);
    let [mut producer, mut slow, mut parked, mut later] = [(); 4].map(|()| Peer::connect(server.broker()));
    producer.get(&send(1_000_000));
    parked.write(&encoded(&pull(1)));
    slow.write(&encoded(&pull(0)).repeat(40));
    server.process.wait_for("unwritten responses have used up their budget");

    later.write(&encoded(&pull(0)));
    producer.get(&send(10));
    for _ in 0..40 {
        assert_eq!(messages(&slow.read().unwrap().body)[0].body.len(), 1_000_000);
    }
    assert_eq!(messages(&later.read().unwrap().body)[0].body.len(), 1_000_000);
    assert_eq!(messages(&parked.read().unwrap().body)[0].body.len(), 10);
    assert!(!server.end(libc::SIGKILL).says("closed a stalled connection"));
}

#[test]
fn a_nameserver_keeps_a_bounded_amount_of_unread_responses() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &[]);
    let entry = PutKvConfig { namespace: Some("n".into()), key: Some("k".into()), value: "v".repeat(60_000).into() };
    Peer::connect(server.process.address("nameserver")).get(&Command::request(request::PUT_KV_CONFIG).with_ext(&entry));
    let get = Command::request(request::GET_KV_CONFIG).with_ext(&PutKvConfig { value: "".into(), ..entry });
    let before = server.process.memory();
    // 48 MB of responses each.
    let mut slow: Vec<Peer> = (0..6).map(|_| Peer::connect(server.process.address("nameserver"))).collect();
    slow.iter_mut().for_each(|peer| peer.write(&encoded(&get).repeat(800)));

    let growth = growth_until(&server, before, || server.process.log().contains("closed a stalled connection"));
    assert!(growth < 128 * MIB, "{growth} bytes");
    drop(slow);
    eventually_blocking(|| {
        Peer::connect(server.process.address("nameserver")).ask(&get).unwrap().code == response::SUCCESS
    });
}

/// A connection that has announced a frame of 16 MiB and sent `bytes` of it.
fn stalled(server: &Server, bytes: usize) -> Peer {
    let mut beginning = ((16_u32 << 20) - 4).to_be_bytes().to_vec();
    beginning.resize(bytes, 0);
    let mut peer = Peer::connect(server.broker());
    peer.write(&beginning);
    peer
}

#[test]
fn announced_frames_take_no_room_from_others() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &["stalledConnectionMillis=600000"]);
    let _stalled: Vec<Peer> = (0..33).map(|_| stalled(&server, 70_000)).collect();
    let mut producer = Peer::connect(server.broker());
    for _ in 0..3 {
        producer.get(&send(200_000));
    }
}

#[test]
fn stalled_frames_lose_their_connections_when_room_is_short() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &["inFlightBytesPerBroker=524288", "stalledConnectionMillis=300"]);
    let _stalled: Vec<Peer> = (0..8).map(|_| stalled(&server, 70_000)).collect();
    server.process.wait_for("incomplete frames use over half of their budget");
    // On a loaded machine this test can be too slow itself.
    eventually_blocking(|| Peer::connect(server.broker()).ask(&send(200_000)).is_ok_and(|sent| sent.code == 0));
    server.process.wait_for("closed a stalled connection: the peer does not complete its frame");
}
