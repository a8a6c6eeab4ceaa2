//! Retiring a replica group with failover, and what that leaves behind.

use std::io::{Read, Write};
use std::net::TcpStream;

use metaq::proto::remoting::response;

use crate::support::trio::Trio;
use crate::support::{Client, LIMIT, Process, Server, free_port, send_command};

/// Starts a node with two replica groups.
fn start(trio: &mut Trio, n: usize) {
    trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.nameservers, "--groups", "2"]));
}

/// `net` gives addresses that no other test has, because each group takes further ports.
fn two_groups(net: u8) -> Trio {
    let mut trio = Trio::new(&[]);
    for n in 0..3 {
        trio.nodes[n].broker = format!("127.{}.{net}.{}:11211", 1 + std::process::id() % 250, n + 1);
        start(&mut trio, n);
    }
    trio.until("cluster health --expect-brokers 6", |ran| ran.err.ends_with("healthy\n"));
    trio
}

fn process(trio: &Trio, n: usize) -> &Process {
    trio.nodes[n].process.as_ref().unwrap()
}

#[tokio::test]
async fn a_closed_group_stays_closed_through_an_election() {
    let mut trio = Trio::start(&[]);
    trio.done("topic create T -q 1");
    trio.done("broker drain broker-a");
    // The first change of `broker retire`.
    trio.done(&["cluster", "config", "set", "broker-a", "unfinishedRetirement=broker retire broker-a --abandon"]);
    trio.kill(trio.master());
    let producer = Client::connect(&trio.nodes[trio.master()].broker).await;
    trio.until("cluster health", |ran| ran.says("unfinished: run `metaq broker retire broker-a --abandon`"));
    assert_eq!(producer.ask(send_command("T", "refused", &[])).await.code, response::NO_PERMISSION);

    trio.done("broker undrain broker-a");
    trio.done("broker drain broker-a");
    producer.send("T", "only drained", &[]).await;
}

#[test]
fn vacate_takes_the_name_of_a_peer_and_warns_of_an_outage() {
    let port = free_port();
    let flags = format!("--nameserver 127.0.0.1:{port} --peers localhost:{port} --set minInSyncReplicas=1");
    let server = Server::with(&Vec::from_iter(flags.split(' ')));
    server.until("broker promote broker-a --force --yes", |ran| ran.code == Some(0));
    server.until("send T x", |ran| ran.code == Some(0));
    let vacating = Process::spawn(server.command("cluster vacate localhost"));
    vacating.wait_for("127.0.0.1 may not stop now: sends to broker-a need 1 member");
    vacating.wait_for("the controllers have no majority");
}

#[test]
fn another_group_takes_the_grpc_port_of_a_retired_one() {
    let mut trio = two_groups(12);
    trio.stop(2);
    trio.until("cluster health", |ran| ran.code == Some(0));
    trio.done("broker drain broker-a");
    trio.done("broker retire broker-a --yes");
    for n in 0..2 {
        process(&trio, n).wait_for("broker-b serves the gRPC port now");
        let mut stream = TcpStream::connect(&trio.nodes[n].grpc).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").unwrap();
        let mut frame = [0; 9];
        stream.read_exact(&mut frame).unwrap();
        assert_eq!(frame[3], 4, "an HTTP/2 server begins with its SETTINGS");
    }
}

#[test]
#[ignore = "long tier"]
fn a_retired_name_starts_anew_where_its_folder_is_deleted_and_not_on_a_wiped_host() {
    let mut trio = two_groups(13);
    trio.done("broker retire broker-b --force --yes");
    (0..3).for_each(|n| trio.kill(n));
    std::fs::remove_dir_all(&trio.nodes[0].data).unwrap();
    start(&mut trio, 0);
    process(&trio, 0).wait_for("ready  ");
    (1..3).for_each(|n| start(&mut trio, n));
    process(&trio, 0).wait_for("broker-b is retired; its member here stops");
    trio.until("cluster health", |ran| !ran.says("broker-b"));

    for n in 0..2 {
        trio.stop(n);
        std::fs::remove_dir_all(trio.nodes[n].data.join("group-2")).unwrap();
        start(&mut trio, n);
    }
    trio.until("cluster groups --format {broker}:{state}", |ran| ran.out.contains("broker-b:up"));
}
