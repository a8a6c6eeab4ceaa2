//! Masters and slaves over real TCP, and what Apache's would do. REP are cases of field faults.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use metaq::actors::ha::{FollowState, HaStatus};
use metaq::proto::PhysicalOffset;
use metaq::proto::ha::{Decoded, plain};
use metaq::proto::remoting::response;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::store::support::copy_tree;
use crate::support::{Broker, bodies, eventually, free_port, send_command, update_settings};

const SMALL_FILES: &str = "mappedFileSizeCommitLog=16384\nmaxMessageSize=4096\n";
/// For a master that takes sends while its slave is away.
const ASYNC: &str = "brokerRole=ASYNC_MASTER\n";

async fn master(settings: &str) -> Broker {
    Broker::start(&format!("{SMALL_FILES}haListenPort={}\n{settings}", free_port())).await
}

async fn slave_settings(master: &Broker, id: u64) -> String {
    let address = ha_address(master);
    let port = free_port();
    format!(
        "{SMALL_FILES}brokerRole=SLAVE\nbrokerId={id}\nhaListenPort={port}\nhaMasterAddress={address}\n\
         slaveReadEnable=true\n"
    )
}

fn ha_address(broker: &Broker) -> SocketAddr {
    broker.handle().ha_address().expect("the port for slaves was free")
}

pub async fn send_many(broker: &Broker, from: usize, to: usize) {
    let client = broker.client().await;
    for number in from..to {
        client.send("orders", &format!("{number} {}", "x".repeat(number * 37 % 1000)), &[("KEYS", "k")]).await;
    }
}

/// Waits until the slave has, and lets read, all that its master has.
async fn caught_up(master: &Broker, slave: &Broker) -> HaStatus {
    eventually(async || {
        let there = master.handle().ha_status();
        let here = slave.handle().ha_status();
        (here.end == there.end && here.confirmed == there.end).then_some(here)
    })
    .await
}

/// The files of a log, without the zeros at their ends, and without one that was only made ahead of time.
fn log(broker: &Broker) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(broker.directory().join("commitlog")).unwrap();
    let read = |path: &Path| {
        let mut bytes = std::fs::read(path).unwrap();
        bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
        bytes
    };
    let files = entries
        .map(|entry| entry.unwrap())
        .map(|entry| (entry.file_name().into_string().unwrap(), read(&entry.path())));
    files.filter(|(_, bytes)| !bytes.is_empty()).collect()
}

#[tokio::test]
async fn a_slave_gets_the_whole_log_and_goes_on_as_the_master() {
    let master = master("").await;
    send_many(&master, 0, 100).await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    caught_up(&master, &slave).await;
    send_many(&master, 100, 120).await;
    let status = caught_up(&master, &slave).await;
    assert!(status.is_slave && status.master_confirmed == status.end);
    let seen =
        eventually(async || master.handle().ha_status().slaves.into_iter().find(|slave| slave.behind == Some(0))).await;
    assert!(seen.in_sync && seen.behind_ms == 0);
    assert!(log(&master).len() > 3);
    assert_eq!(log(&slave), log(&master));

    slave.stop().await;
    master.stop().await;
}

/// After a power cut it would otherwise acknowledge sends alone.
#[tokio::test]
async fn a_master_saves_that_it_waits_for_a_slave_once_one_has_caught_up() {
    let master = master("").await;
    let replication = &master.backend().replication;
    // A change of its settings saves the rule too. A promotion must not read that as "needs no slave".
    master.client().await.get(update_settings("brokerRole=MASTER")).await;
    assert_eq!(replication.group.get().nodes_needed, 0);

    let _slave = Broker::start(&slave_settings(&master, 1).await).await;
    let file = master.directory().join("config/replicaGroup.json");
    let saved = || serde_json::from_slice::<serde_json::Value>(&std::fs::read(&file).ok()?).ok();
    eventually(async || saved().is_some_and(|group| group["nodesNeeded"] == 2)).await;
}

#[tokio::test]
async fn a_slave_that_was_away_and_one_whose_master_was_away_go_on() {
    let port = free_port();
    let master = Broker::start(&format!("{SMALL_FILES}{ASYNC}haListenPort={port}\n")).await;
    send_many(&master, 0, 30).await;
    let settings = slave_settings(&master, 1).await;
    let slave = Broker::start(&settings).await;
    caught_up(&master, &slave).await;
    let master = master.restarted().await;
    send_many(&master, 30, 60).await;
    caught_up(&master, &slave).await;
    let slave = slave.restarted().await;
    send_many(&master, 60, 90).await;
    caught_up(&master, &slave).await;
    assert_eq!(log(&slave), log(&master));
    slave.stop().await;
    master.stop().await;
}

/// ASYNC_FLUSH: a power cut took from the master what its slave has and may have shown. The slave keeps it, follows no longer,
/// and takes the master's place when it is asked to.
#[tokio::test]
async fn a_slave_refuses_a_master_that_has_lost_what_was_confirmed() {
    let settings = format!(
        "{SMALL_FILES}haListenPort={}
inSyncReplicas=2
brokerRole=SYNC_MASTER
flushDiskType=ASYNC_FLUSH
",
        free_port()
    );
    let master = Broker::start(&settings).await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    master.wait_in_sync(2).await;
    send_many(&master, 0, 20).await;
    caught_up(&master, &slave).await;
    let (keep, settings) = master.stop_and_keep().await;
    let earlier = TempDir::new().unwrap();
    copy_tree(keep.path(), earlier.path());
    let master = Broker::start_again(keep, &settings).await;
    master.wait_in_sync(2).await;
    send_many(&master, 20, 40).await;
    let end = caught_up(&master, &slave).await.end;
    master.stop().await;

    let master = Broker::start_again(earlier, &settings).await;
    assert!(master.handle().ha_status().end < end);
    eventually(async || match slave.handle().ha_status().following {
        FollowState::Refusing(why) => why.contains("but is confirmed up to").then_some(()),
        _ => None,
    })
    .await;
    assert_eq!(slave.handle().ha_status().end, end);
    master.stop().await;
    let new = slave.restarted_with(SMALL_FILES).await;
    let sent = new.client().await.send("orders", "40", &[]).await;
    assert_eq!(sent.queue_offset, 40, "nothing is lost");
    new.stop().await;
}

/// What a slave lacks has expired: it begins anew with the oldest file instead of waiting for ever.
#[tokio::test]
async fn a_slave_that_was_away_for_too_long_begins_anew() {
    let master = Broker::start(&format!("{SMALL_FILES}{ASYNC}haListenPort={}\n", free_port())).await;
    send_many(&master, 0, 40).await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    caught_up(&master, &slave).await;
    let (keep, settings) = slave.stop_and_keep().await;
    send_many(&master, 40, 200).await;
    let master = master.restarted().await;
    // Nothing is deleted until the timer knows that nothing waits.
    let store = &master.backend().log.store;
    eventually(async || store.delete_oldest_segments(3).await.unwrap().0 > 0).await;
    let slave = Broker::start_again(keep, &settings).await;
    caught_up(&master, &slave).await;
    assert_eq!(log(&slave), log(&master));
    send_many(&master, 200, 210).await;
    caught_up(&master, &slave).await;
    let new = slave.restarted_with(SMALL_FILES).await;
    let client = new.client().await;
    assert_eq!(client.send("orders", "210", &[]).await.queue_offset, 210);
    let messages = client.wait_messages("audit", "orders", 205).await;
    assert_eq!(bodies(&messages)[0].split(' ').next(), Some("205"));
    new.stop().await;
    master.stop().await;
}

#[tokio::test]
async fn a_slave_that_is_made_master_has_every_message() {
    let old = master("flushDiskType=SYNC_FLUSH\n").await;
    send_many(&old, 0, 60).await;
    let slave = Broker::start(&format!("{}flushDiskType=SYNC_FLUSH\n", slave_settings(&old, 1).await)).await;
    caught_up(&old, &slave).await;
    old.stop().await;
    let new = slave.restarted_with(SMALL_FILES).await;
    let client = new.client().await;
    // It knows the messages, and the topic as soon as somebody sends to it.
    let sent = client.send("orders", "60", &[]).await;
    assert_eq!(sent.queue_offset, 60);
    let mut found = Vec::new();
    while found.len() < 61 {
        let messages = client.wait_messages("audit", "orders", found.len() as i64).await;
        found.extend(bodies(&messages).iter().map(|body| body.split(' ').next().unwrap().to_owned()));
    }
    assert_eq!(found, (0..=60).map(|number| number.to_string()).collect::<Vec<_>>());
    new.stop().await;
}

/// Reads a plain master's frames until the log up to `end` has come.
async fn follow_plainly(stream: &mut TcpStream, end: u64) -> Vec<u8> {
    let mut input = Vec::new();
    let mut log = Vec::new();
    while (log.len() as u64) < end {
        let mut bytes = [0; 4096];
        let read = stream.read(&mut bytes).await.unwrap();
        assert!(read > 0, "the master closed the connection");
        input.extend_from_slice(&bytes[..read]);
        while let Decoded::Frame(header, head) = plain::DataHeader::decode(&input).unwrap() {
            let Some(part) = input[head..].get(..header.size as usize) else { break };
            assert_eq!(header.at.0, log.len() as u64);
            let crosses = header.size > 0 && header.at.0 / 16384 != (header.at.0 + u64::from(header.size) - 1) / 16384;
            assert!(!crosses && header.size <= 32768, "{header:?}");
            log.extend_from_slice(part);
            input.drain(..head + header.size as usize);
        }
    }
    log
}

#[tokio::test]
async fn an_apache_slave_gets_the_log_in_its_own_protocol() {
    let master = master("").await;
    send_many(&master, 0, 100).await;
    let end = master.handle().ha_status().end;
    let mut stream = TcpStream::connect(ha_address(&master)).await.unwrap();
    stream.write_all(&plain::report(PhysicalOffset(0))).await.unwrap();
    let copied = follow_plainly(&mut stream, end).await;
    let mut whole = Vec::new();
    for (name, bytes) in log(&master) {
        whole.resize(name.parse().unwrap(), 0);
        whole.extend(bytes);
    }
    assert!(copied == whole, "{} bytes copied, the log has {}", copied.len(), whole.len());
    stream.write_all(&plain::report(PhysicalOffset(end))).await.unwrap();
    eventually(async || master.handle().ha_status().slaves.into_iter().find(|slave| slave.acked == Some(end))).await;
    drop(stream);
    eventually(async || master.handle().ha_status().slaves.is_empty()).await;
    master.stop().await;
}

/// A send is answered when its copy is there, and else at its time.
#[tokio::test]
async fn a_sync_master_waits_for_its_slave_and_no_longer_than_it_may() {
    let master =
        master("brokerRole=SYNC_MASTER\nslaveTimeout=400\nallowUnconfirmedSends=true\nsyncFlushTimeout=600000\n").await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    caught_up(&master, &slave).await;
    master.wait_in_sync(2).await;
    send_many(&master, 0, 50).await;
    slave.stop().await;
    master.wait_in_sync(1).await;
    let client = master.client().await;
    assert_eq!(client.ask(send_command("orders", "50", &[])).await.code, response::SLAVE_NOT_AVAILABLE);

    let mut silent = TcpStream::connect(ha_address(&master)).await.unwrap();
    silent.write_all(&[0; 8]).await.unwrap();
    silent.readable().await.unwrap();
    silent.write_all(&plain::report(PhysicalOffset(1))).await.unwrap();
    master.wait_in_sync(2).await;
    let begun = master.env.clock.monotonic();
    let answer = client.ask(send_command("orders", "51", &[])).await;
    let took = master.env.clock.monotonic() - begun;
    assert_eq!((answer.code, answer.ext("queueOffset")), (response::FLUSH_SLAVE_TIMEOUT, Some("51")));
    assert!(took >= Duration::from_millis(400), "{took:?}");
    let unwaited = client.ask(send_command("orders", "52", &[("WAIT", "False")])).await;
    assert_eq!(unwaited.code, response::SUCCESS);

    // Nobody reads what only one node has.
    let pull = client.pull("audit", "orders", 50, Duration::ZERO).await;
    assert_eq!(pull.code, response::PULL_NOT_FOUND, "{:?}", pull.remark);
    let end = master.handle().ha_status().end;
    follow_plainly(&mut silent, end).await;
    silent.write_all(&plain::report(PhysicalOffset(end))).await.unwrap();
    // The last one was answered before its sync, and may be shown after the others.
    client.wait_messages("audit", "orders", 52).await;
    assert_eq!(bodies(&client.wait_messages("audit", "orders", 50).await), ["50", "51", "52"]);
    master.stop().await;
}

#[tokio::test]
async fn a_plain_slave_counts_again_when_another_one_of_its_machine_has_left() {
    let master = master("brokerRole=SYNC_MASTER\n").await;
    let status = || master.handle().ha_status();
    let report = plain::report(PhysicalOffset(0));
    let mut slaves = Vec::new();
    for _ in 0..2 {
        let mut slave = TcpStream::connect(ha_address(&master)).await.unwrap();
        slave.write_all(&report.repeat(2)).await.unwrap();
        let address = slave.local_addr().unwrap().to_string();
        eventually(async || status().slaves.iter().any(|slave| slave.address == address)).await;
        slaves.push(slave);
    }
    slaves.pop();
    eventually(async || status().in_sync == 1).await;
    slaves[0].write_all(&report).await.unwrap();
    eventually(async || status().in_sync == 2).await;
}

#[tokio::test]
async fn a_sync_master_that_must_not_be_alone_takes_nothing_alone() {
    let master = master("brokerRole=SYNC_MASTER\nminInSyncReplicas=2\n").await;
    let client = master.client().await;
    let answer = client.ask(send_command("orders", "0", &[])).await;
    assert_eq!(answer.code, response::SYSTEM_ERROR);
    assert!(answer.remark.is_some_and(|remark| remark.contains("minInSyncReplicas is 2")));
    assert_eq!(master.handle().ha_status().end, 0);
    master.stop().await;
}

/// Eight bytes that mean a huge position are no acknowledgement.
#[tokio::test]
async fn junk_on_the_ha_port_harms_nobody() {
    let master = master("brokerRole=SYNC_MASTER\n").await;
    let junk: [&[u8]; 4] = [&[0x7F; 8], &[0xFF; 100], b"GET / HTTP/1.1\r\n\r\n", &[0, 0, 0, 1, 0, 9]];
    for junk in junk {
        let mut stream = TcpStream::connect(ha_address(&master)).await.unwrap();
        stream.write_all(junk).await.unwrap();
        stream.shutdown().await.unwrap();
        let mut rest = Vec::new();
        // However it ends.
        let _ = tokio::time::timeout(Duration::from_secs(20), stream.read_to_end(&mut rest)).await.unwrap();
        assert_eq!(rest, b"");
    }
    let answer = master.client().await.ask(send_command("orders", "alone", &[])).await;
    assert_eq!(answer.code, response::SLAVE_NOT_AVAILABLE);
    assert!(answer.ext("msgId").is_some() && answer.ext("queueOffset") == Some("0"));
    master.stop().await;
}

/// Silent connections must not fill the port for slaves, which takes 256 connections at a time.
#[tokio::test]
async fn port_scans_leave_room_for_slaves() {
    let master = master("").await;
    for scan in 0..1000 {
        let mut stream = TcpStream::connect(ha_address(&master)).await.unwrap();
        stream.write_all(&[1; 3][..scan % 2 * 3]).await.unwrap();
    }
    send_many(&master, 0, 3).await;
    caught_up(&master, &Broker::start(&slave_settings(&master, 1).await).await).await;
}

#[tokio::test]
async fn a_slave_without_its_epochs_follows_only_if_its_records_are_the_masters() {
    let own = master("").await;
    let other = master("").await;
    // Records of the same sizes: the other log ends where one of the master's records does.
    send_many(&own, 0, 10).await;
    send_many(&other, 0, 5).await;
    let copy = Broker::start(&slave_settings(&own, 1).await).await;
    caught_up(&own, &copy).await;
    let forget = async |_: &metaq::env::Env, store: &Path| {
        std::fs::remove_file(store.join("epochFileCheckpoint")).unwrap();
        let _ = std::fs::remove_file(store.join("epochFileCheckpoint.bak"));
    };
    let copy = copy.restarted_after(forget).await;
    let other = other.restarted_with_after(&slave_settings(&own, 2).await, forget).await;
    send_many(&own, 10, 12).await;
    caught_up(&own, &copy).await;
    let refuses = |state| matches!(state, FollowState::Refusing(why) if why.contains("has other records"));
    eventually(async || refuses(other.handle().ha_status().following)).await;
    assert_eq!(own.handle().ha_status().in_sync, 2);
}

#[tokio::test]
async fn a_slave_counts_again_after_another_had_its_id() {
    let master = master(ASYNC).await;
    send_many(&master, 0, 3).await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    caught_up(&master, &slave).await;
    let double = Broker::start(&slave_settings(&master, 1).await).await;
    caught_up(&master, &double).await;
    double.stop().await;
    send_many(&master, 3, 4).await;
    eventually(async || master.handle().ha_status().slaves.pop().filter(|slave| slave.behind == Some(0))).await;
}

/// A start shows nothing that was not confirmed, and gives none of its offsets away.
#[tokio::test]
async fn what_is_not_confirmed_keeps_its_offsets_and_stays_unseen() {
    let master = master("brokerRole=SYNC_MASTER\n").await;
    let slave = Broker::start(&slave_settings(&master, 1).await).await;
    master.wait_in_sync(2).await;
    send_many(&master, 0, 10).await;
    let (folder, settings) = slave.stop_and_keep().await;
    let send_alone = async |master: &Broker, offsets: std::ops::Range<u32>| {
        for offset in offsets {
            let answer = master.client().await.ask(send_command("orders", "alone", &[])).await;
            assert_ne!(answer.code, response::SUCCESS);
            assert_eq!(answer.ext("queueOffset"), Some(&*offset.to_string()));
        }
    };
    send_alone(&master, 10..13).await;
    let master = master.restarted().await;
    send_alone(&master, 13..15).await;
    assert_eq!(master.client().await.wait_messages("audit", "orders", 0).await.len(), 10);
    caught_up(&master, &Broker::start_again(folder, &settings).await).await;
    assert_eq!(master.client().await.wait_messages("audit", "orders", 0).await.len(), 15);
}
