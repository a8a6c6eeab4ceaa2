//! Messages that have left the local log.

use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::proto::grpc::ReceiveMessageRequest;
use metaq::proto::remoting::{Command, request, response};

use super::{COUNT, Site, assert_filled, fill, read_all};
use crate::cli::missed::seek;
use crate::grpc::receiving;
use crate::support::{
    Client, LIMIT, bodies, commit_offset, create_group, create_topic, delete_topic, eventually, eventually_blocking,
    free_port, messages, next_offset, put, query_by_key, update_settings,
};

fn of_queue(code: i32, topic: &str) -> Command {
    Command::request(code).with("topic", topic).with("queueId", "0")
}

async fn offset(client: &Client, request: Command) -> usize {
    client.get(request).await.ext("offset").unwrap().parse().unwrap()
}

#[tokio::test]
async fn every_kind_of_read_sees_the_whole_queue() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    let local = read_all(&server.client().await, "Orders").await;
    assert_filled(&local);
    let server = site.aged(server, &["messageDelayLevel=1s"]);
    let client = server.client().await;

    assert_eq!(read_all(&client, "Orders").await, local);
    assert_eq!(offset(&client, of_queue(request::GET_MIN_OFFSET, "Orders")).await, 0);
    for message in local.iter().step_by(7) {
        let search =
            of_queue(request::SEARCH_OFFSET_BY_TIMESTAMP, "Orders").with("timestamp", &message.stored.0.to_string());
        assert_eq!(Some(offset(&client, search).await), local.iter().position(|it| it.stored >= message.stored));
        let view = of_queue(request::VIEW_MESSAGE_BY_ID, "Orders").with("offset", &message.position.to_string());
        assert_eq!(messages(&client.get(view).await.body), std::slice::from_ref(message));
    }
    // A group is owed what was stored after its start, also if only the bucket has it.
    let start = local[7].stored;
    server.done(&format!("group create late --start {}", start.0));
    let owed_from = local.iter().position(|it| it.stored >= start).unwrap();
    assert_eq!(client.first_offset("late").await, Some(owed_from as i64));
    let pop = of_queue(request::POP_MESSAGE, "Orders").with("consumerGroup", "poppers").with("maxMsgNums", "1");
    let popped = client.get(pop.with("invisibleTime", "60000").with("pollTime", "5000").with("initMode", "0")).await;
    assert_eq!(bodies(&messages(&popped.body)), [&local[0].body]);
    assert_eq!(client.send_back("readers", &local[1], 1, 16).await.code, response::SUCCESS);
    assert_eq!(bodies(&client.wait_messages("readers", "%RETRY%readers", 0).await), [&local[1].body]);
    let by_key = client.ask(query_by_key("Orders", "key0", false)).await;
    assert!(by_key.remark.as_ref().unwrap().contains("keys are indexed only in the local log"), "{by_key:?}");
    server.exits("message find Orders --key key0", 1, "keys are indexed only in the local log");
    assert_eq!(server.done("tail Orders --from begin --format {body}").lines().count(), COUNT);

    // A search that finds a newer message also says that it has not seen the older ones.
    server.done("send Orders newer --key key0");
    let found = server.until("message find Orders --key key0", |ran| ran.code == Some(0));
    assert!(found.err.contains("keys are indexed only in the local log"), "{found:?}");
    server.exits("message explain Orders --key key0", 0, "keys are indexed only in the local log");
}

#[tokio::test]
async fn a_grpc_consumer_gets_each_message_as_a_first_delivery() {
    let site = Site::with_folder();
    let port = free_port();
    let server = site.aged(site.filled(&[]).await, &[&format!("grpcServerPort={port}")]);
    server.done("group create cg");
    server.done("group reset cg Orders --to begin --yes");
    let grpc = Channel::connect(&metaq::env::real::env(), &format!("127.0.0.1:{port}"), "c1").await.unwrap();
    let request = ReceiveMessageRequest { long_polling_timeout: None, ..receiving("Orders", "broker-a") };
    let mut numbers = Vec::new();
    while numbers.len() < COUNT {
        let (status, messages) = grpc.receive(&request, LIMIT).await.unwrap();
        assert!(!messages.is_empty(), "after {}: {status:?}", numbers.len());
        for message in messages {
            assert_eq!(message.system_properties.unwrap().delivery_attempt, Some(1));
            numbers.push(std::str::from_utf8(&message.body).unwrap().parse::<usize>().unwrap());
        }
    }
    assert_eq!(numbers, Vec::from_iter(0..COUNT));
}

#[tokio::test]
async fn a_group_keeps_its_offsets_and_its_retries_in_queues_that_are_only_in_the_bucket() {
    let site = Site::with_folder();
    let server = site.filled(&["messageDelayLevel=1s"]).await;
    let client = server.client().await;
    let local = read_all(&client, "Orders").await;
    client.get(create_group(r#"{"groupName":"billing"}"#)).await;
    client.get(commit_offset("billing", 7)).await;
    assert_eq!(client.send_back("billing", &local[1], 1, 16).await.code, response::SUCCESS);
    client.wait_messages("readers", "%RETRY%billing", 0).await;
    fill(&client, "Logs").await;
    let server = site.aged(server, &[]);
    eventually_blocking(|| !site.has_segment(7));
    server.stop();
    ["data/queueTable", "data/queueTable.bak"].iter().for_each(|file| std::fs::remove_file(site.path(file)).unwrap());
    std::fs::remove_dir_all(site.path("data/consumequeue/Orders")).unwrap();

    let server = site.start(&[]);
    let client = server.client().await;
    assert_eq!(client.committed("billing").await, 7);
    assert!(server.json("topic show Orders")["queues"][0]["newest"].is_null());
    let retries = of_queue(request::QUERY_CONSUMER_OFFSET, "%RETRY%billing").with("consumerGroup", "billing");
    assert_eq!(offset(&client, retries).await, 0);
    assert_eq!(read_all(&client, "Orders").await, local);
    assert_eq!(server.json("group lag billing --topic Orders")[0]["lastConsumed"], local[6].stored.0);
}

#[tokio::test]
async fn each_topic_expires_by_its_own_retention() {
    let site = Site::with_folder();
    put(site.path("data"), "config/broker.properties", "tieredStoreFileReservedTime=1");
    let settings = ["tieredBackupHours=0"];
    let server = site.start(&settings);
    let client = server.client().await;
    client.get(create_topic("Orders", 1, "+reserve.time=8760")).await;
    fill(&client, "Logs").await;
    fill(&client, "Orders").await;
    let server = site.aged(server, &settings);
    let client = server.client().await;
    let oldest = site.objects("pack").remove(0);
    assert_filled(&read_all(&client, "Logs").await);

    client.get(update_settings("tieredStoreFileReservedTime=0")).await;
    server.until("cluster health", |ran| ran.says("the default retention goes from 1 to 0 hours within 24 hours"));
    assert_filled(&read_all(&client, "Logs").await);
    server.done("tier shorten --yes");
    eventually(async || offset(&client, of_queue(request::GET_MIN_OFFSET, "Logs")).await == COUNT).await;
    eventually_blocking(|| server.run("tier flush").code == Some(0) && !oldest.exists());
    assert_filled(&read_all(&client, "Orders").await);
    assert_eq!(server.rows("tier check --deep", "{damaged}"), "0");
    server.process.wait_for("messages have expired in the bucket");
}

#[tokio::test]
async fn a_topic_that_is_created_again_gets_nothing_of_the_deleted_one() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let client = server.client().await;
    client.get(delete_topic("Orders")).await;
    eventually(async || client.ask(create_topic("Orders", 1, "")).await.code == response::SUCCESS).await;
    client.send("Orders", "new", &[]).await;
    fill(&client, "Logs").await;
    let server = site.aged(server, &[]);
    eventually_blocking(|| !site.has_segment(6));
    let client = server.client().await;
    let moved = client.pull("readers", "Orders", 0, Duration::ZERO).await;
    assert_eq!((moved.code, next_offset(&moved)), (response::PULL_OFFSET_MOVED, COUNT as i64));
    assert_eq!(bodies(&client.wait_messages("readers", "Orders", COUNT as i64).await), ["new"]);
}

/// The catalog of a broker that only reads its bucket goes on listing the deleted topic.
#[tokio::test]
async fn a_message_of_a_deleted_topic_is_not_found_by_its_id_once_the_topic_is_created_again() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    let client = server.client().await;
    let position = read_all(&client, "Orders").await[0].position.to_string();
    fill(&client, "Logs").await;
    let server = site.aged(server, &["tieredStoreReadOnly=true"]);
    let client = server.client().await;
    let view = || of_queue(request::VIEW_MESSAGE_BY_ID, "Orders").with("offset", &position);
    client.get(view()).await;

    client.get(delete_topic("Orders")).await;
    eventually(async || client.ask(create_topic("Orders", 1, "")).await.code == response::SUCCESS).await;
    client.send("Orders", "new", &[]).await;
    assert_ne!(client.ask(view()).await.code, response::SUCCESS);
}

#[tokio::test]
async fn status_statistics_and_metrics_show_the_bytes_and_the_backup() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    server.until("tier flush", |ran| ran.code == Some(0));
    let sizes = ["pack", "index", "tail", "backup"].map(|kind| site.objects(kind)).concat();
    let stored: u64 = sizes.iter().filter_map(|path| Some(path.metadata().ok()?.len())).sum();
    let status = server.json("tier status")[0].take();
    assert!(stored > 0 && status["bytes"].as_u64() > Some(0) && status["state"] == "ok", "{status}");
    assert!(status["backupAgeMillis"].is_u64(), "{status}");
    let stats = server.http().data("GET", "/stats", "")[0].take();
    assert!(stats["tierBytes"].as_u64() > Some(0) && stats["backupAgeMillis"].is_u64(), "{stats}");
    assert_eq!(server.http().data("GET", "/tier", "")[0]["id"], status["id"]);
    let metrics = server.http().get("/metrics").body;
    assert!(metrics.contains("\nmetaq_tier_bytes") && metrics.contains("\nmetaq_tier_backup_age_seconds"), "{metrics}");
}

#[tokio::test(flavor = "multi_thread")]
async fn missed_messages_are_redelivered_from_the_bucket() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    seek(&server, &server.client().await, "g", COUNT as i64).await;
    let client = metaq::client::Client::new(server.nameserver()).unwrap();
    let member = client.simple_consumer("g").subscribe("Orders", "*").start().await.unwrap();
    assert!(member.receive(Duration::from_millis(100)).await.unwrap().is_empty());
    assert_eq!(server.json("group missed g --redeliver --yes")["redelivered"], COUNT);
}
