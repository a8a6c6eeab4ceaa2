//! Scripts and products that were written for Apache's brokers.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use metaq::proto::remoting::{Command, Serialization, response};

use crate::support::{Peer, Server, create_topic, heartbeat, pull_command, send_command, set_flags};

/// With runs of spaces as one.
fn lines(server: &Server, args: &str) -> Vec<String> {
    server
        .done(&format!("mqadmin {args}"))
        .lines()
        .map(|line| Vec::from_iter(line.split_whitespace()).join(" "))
        .collect()
}

#[test]
fn mqadmin_takes_apaches_spellings_and_prints_its_lines() {
    let server = Server::start();
    let address = server.broker();
    let made = lines(&server, &format!("updatetopic -b localhost:{} -t T -r 1 -w 1", address.port()));
    assert!(
        made[0] == format!("create topic to {address} success.") && made[1].contains("topicName=T, readQueueNums=1"),
        "{made:?}"
    );
    assert_eq!(
        lines(&server, "updateSubGroup -c DefaultCluster -g g")[0],
        format!("create subscription group to {address} success.")
    );
    server.done("group reset g T --to begin --yes");
    server.done("send T a b");
    assert!(server.done("mqadmin topicList").lines().any(|line| line == "T"));
    assert!(server.json("mqadmin topicList").as_array().unwrap().iter().any(|row| row["topic"] == "T"));
    assert!(lines(&server, "topicRoute -t T").contains(&r#""writeQueueNums":1"#.to_owned()));
    assert!(lines(&server, "topicStatus -t T")[1].starts_with("broker-a 0 0 2 20"));
    let progress = lines(&server, "consumerProgress -g g");
    assert_eq!([&*progress[1], &*progress[4]], ["T broker-a 0 2 0 2 0 N/A", "Consume Diff Total: 2"]);
    assert_eq!(lines(&server, "consumerProgress")[1], "g 0 OFFLINE 0 2");
    let brokers = lines(&server, "clusterList");
    assert!(
        brokers[1].starts_with(&format!("DefaultCluster broker-a 0 {address} V")) && brokers[1].ends_with(" true"),
        "{brokers:?}"
    );
    assert!(lines(&server, "getBrokerConfig -c DefaultCluster").contains(&"brokerName = broker-a".to_owned()));
    assert!(
        lines(&server, &format!("brokerStatus -b localhost:{}", address.port()))
            .contains(&"brokerActive : true".to_owned())
    );
    server.fails("mqadmin updateTopic -t T -z true", 2, &["metaq topic create --help"]);
    assert_eq!(
        lines(&server, "deleteTopic -c DefaultCluster -t T")[0],
        "delete topic [T] from cluster [DefaultCluster] success."
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_static_topic_without_moves_is_an_ordinary_one_and_lists_are_deleted() {
    let server = Server::with(&set_flags(&["batchDeleteTopicMaxRate=5"]));
    let client = server.client().await;
    let mapped = |generation: i32| {
        let place = format!(
            r#"{{"bname":"broker-a","endOffset":-1,"gen":{generation},"logicOffset":0,"queueId":0,"startOffset":0}}"#
        );
        let mut request =
            create_topic("Shuffle", 8, "").with_body(format!(r#"{{"hostedQueues":{{0:[{place}]}},"totalQueues":8}}"#));
        request.code = 513;
        request
    };
    assert!(client.ask(mapped(1)).await.remark.unwrap().contains("static topics are not supported"));
    client.get(mapped(0)).await;
    server.done("topic create Second");
    server.done("group create g");
    assert_eq!(server.rows("topic list", "{topic}"), "Second|Shuffle");
    client.get(Command::request(5002).with_body(r#"{"topicList":["Second","Shuffle"]}"#)).await;
    client.get(Command::request(5003).with_body(r#"{"groupNameList":["g"],"cleanOffset":true}"#)).await;
    assert_eq!([server.rows("topic list", "{topic}"), server.rows("group list", "{group}")], ["", ""]);
    assert!(server.done("cluster changes Shuffle --json").contains("DELETE_TOPIC_IN_BROKER_LIST"));
    let compacted = client.ask(create_topic("State", 1, "+cleanup.policy=COMPACTION")).await;
    assert!(compacted.remark.unwrap().contains("reserve.time"));
}

#[test]
fn topic_stats_estimate_the_bytes_of_a_topic() {
    let server = Server::start();
    let bytes = || server.json("topic stats Orders")[0]["estimatedBytes"].as_i64().unwrap();
    server.done("topic create Orders --queues 2");
    assert_eq!(bytes(), 0);

    // More than the sample of each queue. A record has a header and properties too.
    let send = format!("send Orders {}", vec!["x".repeat(1000); 80].join(" "));
    server.done(&*send);
    let estimate = bytes();
    assert!((80_000..150_000).contains(&estimate), "{estimate}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_queue_is_created_through_a_slave() {
    let server = Server::with(&["--slaves", "1"]);
    let brokers = server.until("cluster list --json", |ran| ran.out.matches("\"address\"").count() == 2).out;
    let brokers: serde_json::Value = serde_json::from_str(&brokers).unwrap();
    let slave = crate::support::Client::connect(brokers[1]["address"].as_str().unwrap()).await;
    for _ in 0..2 {
        slave.get(create_topic("Bench", 4, "+queue.type=BatchCQ")).await;
    }
    assert_eq!(server.rows("topic list", "{topic}"), "Bench");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_delivery_time_of_ons_client_counts() {
    let server = Server::start();
    server.done("topic create T -q 1");
    let client = server.client().await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    for (body, at) in [("later", now + 600_000), ("soon", now + 1_500), ("past", now - 1)] {
        client.send("T", body, &[("__STARTDELIVERTIME", &at.to_string()), ("KEYS", body)]).await;
    }
    server.until("tail T --from begin --format {body}", |ran| ran.out == "past\nsoon\n");
    assert_eq!(server.rows("message waiting T", "{keys}"), "later");
}

#[test]
fn the_machines_own_name_may_scrape() {
    let server = Server::with_http(&[]);
    let host = format!("Host: {}", metaq::env::real::env().net.own_name());
    assert_eq!(server.http().ask("GET /metrics", &[&host], "").status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_request_is_served_in_a_namespace_that_is_not_the_clusters_own() {
    let server = Server::with(&["--set", "ownNamespaces=production"]);
    let client = server.client().await;
    let requests =
        [send_command("T", "x", &[]), heartbeat("a", "g", "T", ("*", 1)), pull_command("g", "T", 0, Duration::ZERO)];
    for request in requests {
        let refused = client.ask(request.clone().with("nsd", "true").with("ns", "staging")).await;
        let remark = refused.remark.unwrap_or_default();
        assert!(refused.code == 16 && remark.contains("`staging`") && remark.contains("ownNamespaces"), "{remark}");
        client.get(request.with("nsd", "true").with("ns", "production")).await;
    }
    assert_eq!(server.done("tail T --from begin --format {body}"), "x\n");
}

#[test]
fn a_key_in_gbk_is_stored_with_replacement_characters() {
    let server = Server::start();
    server.done("topic create T -q 1");
    let mut frame = Vec::new();
    send_command("T", "x", &[("KEYS", "??-1"), ("TAGS", "中")]).encode(Serialization::RocketMq, &mut frame).unwrap();
    let key = frame.windows(4).position(|bytes| bytes == b"??-1").unwrap();
    frame[key..key + 2].copy_from_slice(&[0xB6, 0xA9]);
    let mut peer = Peer::connect(server.broker());
    peer.write(&frame.repeat(2));
    assert_eq!([(); 2].map(|()| peer.read().unwrap().code), [response::SUCCESS; 2]);
    assert_eq!(server.rows("tail T --from begin --max 1", "{key}:{tag}:{body}"), "\u{FFFD}\u{FFFD}-1:中:x");
}

#[test]
fn mqadmin_prints_all_of_apaches_lines_for_a_change() {
    let server = Server::start();
    let apaches = include_str!("../../interop/mqadmin/updateSubGroup.txt").lines().nth(1).unwrap();
    let (_, last_fields) = apaches.split_once("retryMaxTimes=").unwrap();
    let group = lines(&server, "updateSubGroup -c DefaultCluster -g g");
    assert!(group[1].ends_with(last_fields), "{group:?}");

    let at_broker = lines(&server, &format!("updateTopic -b {} -t A -r 2 -w 2 -o true", server.broker()));
    assert_eq!(at_broker[0], "set broker orderConf. isOrder=true, orderConf=[broker-a:2]");
    let in_cluster = lines(&server, "updateTopic -c DefaultCluster -t B -o true -u false -s false");
    assert_eq!(in_cluster[1], "set cluster orderConf. isOrder=true, orderConf=[broker-a:8]");
}
