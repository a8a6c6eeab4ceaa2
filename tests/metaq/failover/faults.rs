//! One node of three ends, and the others go on.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::client::{Client, Message};
use metaq::env::real;
use metaq::proto::grpc::Status;

use crate::grpc::{plain, sending};
use crate::support::trio::{NAME, Trio};
use crate::support::{LIMIT, eventually_blocking, run};

#[test]
fn a_killed_master_is_replaced_and_rejoins_with_the_same_line() {
    let mut trio = Trio::start(&[]);
    trio.send("before");
    let first = trio.whole();
    let old = trio.master();
    trio.kill(old);
    trio.send("without it");
    trio.start_node(old);
    let second = trio.whole();
    assert!(second.epoch > first.epoch && second.master != first.master, "{first:?} {second:?}");
    assert!(second.members.keys().eq(first.members.keys()), "{first:?} {second:?}");

    // The member that rejoined has everything, also as the master.
    trio.done(&["broker", "promote", NAME, "--id", &first.master.unwrap().to_string(), "--yes"]);
    assert_eq!(trio.master(), old);
    trio.send("after");
    assert_eq!(trio.bodies(), ["before", "without it", "after"].map(str::to_owned).into());
    for n in 0..3 {
        trio.stop(n);
        let check = run(&["store", "check", trio.nodes[n].data.to_str().unwrap()]);
        assert_eq!(check.code, Some(0), "{check:?}");
    }
}

#[test]
fn a_member_that_lost_its_oldest_segments_fetches_them_and_serves_them_as_the_master() {
    let mut trio = Trio::start(&["mappedFileSizeCommitLog=8192", "maxMessageSize=4096"]);
    trio.done(&["topic", "create", "Orders"]);
    trio.done(&["send", "Orders", "first", "--key", "k"]);
    let lines: Vec<String> = (0..30).map(|n| format!("{n:01000}")).collect();
    assert_eq!(trio.run_with(&["send", "Orders"], lines.join("\n")).code, Some(0));
    let sent = trio.bodies();
    let n = (trio.master() + 1) % 3;
    assert_eq!(sent.len(), 31);
    trio.stop(n);
    for base in [0, 8192] {
        std::fs::remove_file(trio.nodes[n].data.join(format!("commitlog/{base:020}"))).unwrap();
    }
    trio.start_node(n);
    let group = trio.whole();
    let (id, _) = group.members.iter().find(|(_, member)| member.address == trio.nodes[n].broker).unwrap();
    trio.done(&["broker", "promote", NAME, "--id", &id.to_string(), "--yes"]);
    assert_eq!((trio.master(), trio.bodies()), (n, sent));
    trio.until(&["message", "find", "Orders", "--key", "k"], |ran| ran.out.contains("first"));
    trio.stop(n);
    let check = run(&["store", "check", trio.nodes[n].data.to_str().unwrap()]);
    assert_eq!(check.code, Some(0), "{check:?}");
}

#[test]
#[ignore = "long tier"]
fn a_member_that_was_away_continues_expired_queues_and_serves_nothing_of_a_deleted_topic() {
    let mut trio = Trio::start(&["mappedFileSizeCommitLog=8192", "maxMessageSize=4096", "fileReservedTime=0"]);
    trio.done("topic create Quiet --queues 1");
    trio.done("topic create Orders --queues 1");
    let master = trio.master();
    let away = (master + 1) % 3;
    trio.stop(away);
    trio.group_when(|group| group.set.len() == 2);

    trio.done("send Quiet expires");
    let lines: Vec<String> = (0..10).map(|n| format!("{n:01000}")).collect();
    assert_eq!(trio.run_with("send Orders", lines.join("\n")).code, Some(0));
    let first_segment = trio.nodes[master].data.join(format!("commitlog/{:020}", 0));
    trio.until(&["broker", "clean", NAME, "expired-log", "--yes"], |_| !first_segment.exists());
    trio.done("topic delete Orders --yes");
    trio.done("topic create Orders --queues 1");

    trio.start_node(away);
    let group = trio.whole();
    let (id, _) = group.members.iter().find(|(_, member)| member.address == trio.nodes[away].broker).unwrap();
    trio.done(&["broker", "promote", NAME, "--id", &id.to_string(), "--yes"]);
    assert_eq!(trio.master(), away);
    assert_eq!(trio.json("send Quiet next")["offset"], 1);
    assert_eq!(trio.bodies(), BTreeSet::new());
}

/// Sends with the default options until it is told to stop, and returns what it sent. No send may fail.
#[tokio::main(flavor = "current_thread")]
async fn load(nameservers: &str, count: &AtomicUsize, stop: &AtomicBool) -> BTreeSet<String> {
    let client = Client::new(nameservers).unwrap();
    let producer = client.producer("pg").start().unwrap();
    let mut sent = BTreeSet::new();
    while !stop.load(Ordering::Acquire) {
        let body = sent.len().to_string();
        producer.send(Message::new("Orders", body.clone())).await.unwrap();
        sent.insert(body);
        count.store(sent.len(), Ordering::Release);
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    client.close().await;
    sent
}

#[test]
fn a_switch_over_and_a_stop_of_the_master_fail_no_send() {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    static STOP: AtomicBool = AtomicBool::new(false);
    let mut trio = Trio::start(&[]);
    trio.send("first");
    let peers = trio.nameservers.clone();
    let load = std::thread::spawn(move || load(&peers, &COUNT, &STOP));
    let more = || {
        let before = COUNT.load(Ordering::Acquire);
        eventually_blocking(|| load.is_finished() || COUNT.load(Ordering::Acquire) > before + 20);
    };

    more();
    let first = trio.master();
    trio.done(&["broker", "promote", NAME, "--yes"]);
    more();
    trio.whole();
    let second = trio.master();
    assert_ne!(second, first);
    trio.stop(second);
    more();
    STOP.store(true, Ordering::Release);
    let sent = load.join().expect("a send failed");
    assert!(sent.is_subset(&trio.bodies()));
}

#[tokio::test]
async fn each_grpc_port_takes_sends_before_and_after_a_switch_over() {
    let mut trio = Trio::start(&[]);
    trio.send("first");
    let mut sent = BTreeSet::from(["first".to_owned()]);
    for switches in [true, false] {
        for node in &trio.nodes {
            // An old master asks its gRPC clients to reconnect.
            let channel = Channel::connect(&real::env(), &node.grpc, "c1").await.unwrap();
            let body = sent.len().to_string();
            let response = channel.call(&sending(plain(&body)), LIMIT).await.unwrap();
            assert_eq!(response.status, Some(Status::ok()), "{body}");
            sent.insert(body);
        }
        if switches {
            trio.done(&["broker", "promote", NAME, "--yes"]);
            trio.whole();
        }
    }
    assert_eq!(trio.bodies(), sent);
}
