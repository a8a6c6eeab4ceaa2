//! Figures that tools print, each compared with a known count.

use std::time::Duration;

use metaq::proto::remoting::{Command, request, response};

use super::{json_of, start_broker};
use crate::support::{Broker, Client, Server, eventually, messages, pull_command, send_command};

#[tokio::test]
async fn settings_name_the_address_that_is_listened_on() {
    let cluster = Server::start_nameserver(&[]);
    let answer = Client::connect(cluster.nameserver()).await.get(Command::request(request::GET_NAMESRV_CONFIG)).await;
    let settings = String::from_utf8(answer.body).unwrap();
    let (host, port) = cluster.nameserver().rsplit_once(':').unwrap();
    for line in [format!("bindAddress={host}"), format!("listenPort={port}")] {
        assert!(settings.lines().any(|own| own == line), "{line}: {settings}");
    }
}

#[tokio::test]
async fn counts_of_the_day_are_the_messages_of_applications() {
    let cluster = Server::start_nameserver(&[]);
    let broker =
        start_broker(&cluster, "traceTopicEnable=true\nmsgTraceTopicName=Traces\nmessageDelayLevel=1s\n").await;
    let client = broker.client().await;
    for _ in 0..11 {
        client.send("Orders", "a", &[]).await;
    }
    client.send("Orders", "later", &[("DELAY", "1")]).await;
    for topic in ["Traces", "RMQ_SYS_TRACE_TOPIC"].repeat(4) {
        client.send(topic, "trace", &[]).await;
    }
    client.wait_delivered(1, 1).await;
    for (topic, count) in [("Orders", 12), ("Traces", 4)] {
        assert_eq!(messages(&client.pull("cg", topic, 0, Duration::ZERO).await.body).len(), count);
    }
    let table = client.runtime_info().await;
    assert_eq!([&table["msgPutTotalTodayNow"], &table["msgGetTotalTodayNow"]], ["12", "12"]);
    let stats = json_of(&cluster, "cluster stats").await;
    assert_eq!([&stats[0]["inToday"], &stats[0]["outToday"]], [12, 12]);
    assert_eq!(stats[0]["logBytes"], broker.backend().log.store.end().0);

    client.join("member", "cg", "Orders", metaq::proto::remoting::Language::Java).await;
    broker.handle().registered().await;
    let traffic = cluster.run_async(&["topic", "stats", "Orders", "--format", "{inToday} {outToday}"]).await;
    assert_eq!(traffic.out, "12 12\n", "in the broker's first hour: {traffic:?}");
}

/// A SYNC_MASTER without a slave stores each message and answers SLAVE_NOT_AVAILABLE.
#[tokio::test]
async fn audit_counts_only_send_ok_as_acknowledged() {
    let cluster = Server::start_nameserver(&[]);
    let broker = start_broker(&cluster, "brokerRole=SYNC_MASTER\ninSyncReplicas=2\n").await;
    let history = cluster.directory().join("history");
    let args = ["audit", "run", "--topic", "T", "--seconds", "0.5", "--consumers", "0", "--record-only", "--history"];
    let ran = cluster.run_async(&[&args[..], &[history.to_str().unwrap()]].concat()).await;
    assert!(broker.backend().log.store.statistics().messages_appended > 0, "{ran:?}");
    assert!(ran.err.lines().any(|line| line.starts_with("0 messages acknowledged, ")), "{ran:?}");
    assert!(ran.err.contains("SLAVE_NOT_AVAILABLE"), "{ran:?}");
}

/// The only slave reports once and never again, so each send waits for `slaveTimeout`.
#[tokio::test]
async fn put_latencies_are_measured() {
    let broker = Broker::start("brokerRole=SYNC_MASTER\ninSyncReplicas=2\nslaveTimeout=200\n").await;
    let client = broker.client().await;
    let backend = broker.backend();
    let quorum = backend.replication.ha.quorum();
    let slave = metaq::ha::replicas::SlaveId::Broker(1);
    quorum.connected(slave, 1, "127.0.0.1:1".to_owned(), true);
    quorum.acked(slave, 1, 0);
    let sends = (0..12).map(|_| client.ask(send_command("Orders", "a", &[])));
    for answer in futures::future::join_all(sends).await {
        assert_eq!(answer.code, response::FLUSH_SLAVE_TIMEOUT);
    }
    let table = client.runtime_info().await;
    let number = |key: &str| table[key].parse::<f64>().unwrap();
    let longest = number("putMessageEntireTimeMax");
    for key in ["putLatency99", "putLatency999"] {
        assert!((190.0..longest + 1.0).contains(&number(key)), "{key}: {table:?}");
    }
    let classes = table["putMessageDistributeTime"].split_whitespace();
    let counts: Vec<u64> = classes.map(|class| class.split_once(':').unwrap().1.parse().unwrap()).collect();
    assert_eq!((counts.len(), counts[..4].iter().sum(), counts.iter().sum()), (13, 0u64, 12u64), "{table:?}");
}

#[tokio::test]
async fn parked_pulls_have_a_key_of_their_own() {
    let cluster = Server::start_nameserver(&[]);
    let broker = start_broker(&cluster, "").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    for _ in 0..3 {
        let client = broker.client().await;
        tokio::spawn(async move { client.ask(pull_command("cg", "Orders", 1, Duration::from_secs(15))).await });
    }
    let table =
        eventually(async || Some(client.runtime_info().await).filter(|table| table["parkedPulls"] == "3")).await;
    assert_eq!(table["pullThreadPoolQueueSize"], "0");
    assert_eq!(json_of(&cluster, "cluster stats").await[0]["waitingPulls"], 3);
}
