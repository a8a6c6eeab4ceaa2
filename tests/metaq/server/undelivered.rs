//! Each way in which an accepted message ends without delivery has a warning of health, a metric and an alert rule.

use std::collections::BTreeSet;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::proto::body::{SubscriptionGroupConfig, to_vec};
use metaq::proto::remoting::{Command, request};

use crate::cluster::replies::reply_to;
use crate::cluster::transactions::{member, send_half};
use crate::store::support::failing_world;
use crate::support::{Broker, Cluster, Tools, create_group, create_topic, delete_topic, eventually, send_command};

/// A row of the table in docs/monitoring.md.
struct Way {
    warning: String,
    metric: String,
    /// The value of the metric's label `cause`, if the row names one.
    cause: Option<String>,
    alert: String,
}

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

fn ways() -> Vec<Way> {
    let page = read("docs/monitoring.md");
    let (_, section) = page.split_once("## Messages that are not delivered").unwrap();
    let rows = section.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    let way = |row: &str| {
        let code = |column| Vec::from_iter(row.split('|').nth(column).unwrap().split('`').skip(1).step_by(2));
        let first = |column| code(column)[0].to_owned();
        Way { warning: first(2), metric: first(3), cause: code(3).get(1).map(|it| it.to_string()), alert: first(4) }
    };
    rows.skip(2).map(way).collect()
}

/// The sum of the series that the table names for a way.
fn measured(broker: &Broker, way: &Way) -> u64 {
    let label = way.cause.as_ref().map_or(String::new(), |cause| format!(r#"cause="{cause}""#));
    let text = broker.handle().metrics();
    let series = text.lines().filter(|line| line.starts_with(&format!("{}{{", way.metric)) && line.contains(&label));
    series.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

fn way_of(warning: &str) -> Way {
    ways().into_iter().find(|way| warning.contains(&way.warning)).expect("the table has this warning")
}

/// Waits until health has this warning, and the metric of its row in the table has this value.
async fn reports(broker: &Broker, warning: &str, count: u64) {
    let way = way_of(warning);
    let client = broker.client().await;
    eventually(async || {
        let mut table = client.runtime_info().await;
        table.retain(|key, _| key.starts_with("healthWarning"));
        let measured = measured(broker, &way);
        let is_reported = measured == count && table.values().any(|text| text.contains(warning));
        is_reported.then_some(()).ok_or((table, measured))
    })
    .await;
}

/// Changes one byte of the first record with this body.
fn corrupt(root: &Path, body: &str) {
    let segment = root.join("commitlog/00000000000000000000");
    let file = std::fs::File::options().read(true).write(true).open(segment).unwrap();
    let mut head = [0; 4096];
    file.read_exact_at(&mut head, 0).unwrap();
    file.write_all_at(b"#", head.windows(body.len()).position(|it| it == body.as_bytes()).unwrap() as u64).unwrap();
}

#[tokio::test]
async fn the_table_of_ways_agrees_with_the_alerts_the_metrics_and_the_reference() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    client.wait_messages("cg", "Orders", 0).await;
    // Missed messages have a series only while there are some. `.ci/monitoring` looks at that one too.
    client.get(create_topic("Shrunk", 2, "")).await;
    let mut send = send_command("Shrunk", "a", &[]);
    send.ext.set("e", "1");
    client.get(send).await;
    let commit = Command::request(request::UPDATE_CONSUMER_OFFSET).with("consumerGroup", "cg").with("topic", "Shrunk");
    client.get(commit.with("queueId", "1").with("commitOffset", "0")).await;
    client.get(create_topic("Shrunk", 1, "")).await;
    reports(&broker, "consumer groups have missed messages: 1 of Shrunk", 1).await;

    let metrics = broker.handle().metrics();
    let rules = read("deploy/prometheus/alerts.yml");
    let rule_tests = read("deploy/prometheus/alerts.test.yml");
    let health = read("docs/reference/health.md");
    let reference = read("docs/reference/metrics.md");
    let ways = ways();
    for Way { warning, metric, alert, .. } in &ways {
        let rule = rules.split("- alert: ").find(|rule| rule.starts_with(&format!("{alert}\n")));
        let (condition, _) = rule.and_then(|rule| rule.split_once("labels:")).unwrap_or_else(|| panic!("no {alert}"));
        assert!(condition.contains(metric), "{alert} does not use {metric}");
        assert!(rule_tests.contains(&format!("- alertname: {alert}\n")), "no test makes {alert} fire");
        assert!(metrics.contains(&format!("\n{metric}{{")), "no broker exports {metric}");
        assert!(reference.contains(&format!("`{metric}`")), "metrics.md lacks {metric}");
        assert!(health.contains(&format!("`{warning}`")), "health.md lacks `{warning}`");
    }

    let lost = metrics.lines().filter(|line| line.starts_with("metaq_recently_lost_messages{"));
    let exported = BTreeSet::from_iter(lost.map(|line| line.split("cause=\"").nth(1).unwrap().split('"').next()));
    let listed = ways.iter().filter(|way| way.metric == "metaq_recently_lost_messages");
    assert_eq!(BTreeSet::from_iter(listed.map(|way| way.cause.as_deref())), exported);

    let (_, group) = rules.split_once("- name: metaq-undelivered").unwrap();
    let alerts = group.split("- name: ").next().unwrap().split("- alert: ").skip(1).filter_map(|it| it.lines().next());
    assert_eq!(BTreeSet::from_iter(ways.iter().map(|way| way.alert.as_str())), BTreeSet::from_iter(alerts));
}

#[tokio::test]
async fn a_reply_without_a_requester_is_reported() {
    let broker = Broker::start("").await;
    assert_eq!(broker.client().await.ask(reply_to("gone")).await.code, 1);
    reports(&broker, "replies did not reach their requesters: 1, of the producer groups", 1).await;
}

#[tokio::test]
async fn a_given_up_transaction_is_reported_until_it_is_decided() {
    let cluster = Cluster::without_brokers().await;
    let broker =
        cluster.start_broker("transactionTimeOut=0\ntransactionCheckInterval=100\ntransactionCheckMax=1").await;
    let sender = member(broker.address(), "shop").await;
    send_half(&sender, "a", "K1").await;
    send_half(&sender, "b", "K2").await;
    let warning = |count| format!("transactions were given up, and are undecided: {count}; see `metaq txn list`");
    reports(&broker, &warning(2), 2).await;
    assert!(
        broker
            .handle()
            .metrics()
            .lines()
            .any(|it| it.starts_with("metaq_given_up_messages_total") && it.ends_with(" 2"))
    );

    let broker = broker.restarted().await;
    broker.handle().registered().await;
    reports(&broker, &warning(2), 2).await;
    let tools = Tools::new(cluster.nameserver());
    let health = tools.run_async("cluster health").await;
    assert!(health.out.contains(&warning(2)), "{health:?}");
    assert_eq!(tools.run_async("txn commit K1 --yes").await.code, Some(0));
    reports(&broker, &warning(1), 1).await;
    assert_eq!(tools.run_async("txn rollback K2 --yes").await.code, Some(0));
    assert_eq!(measured(&broker, &way_of(&warning(0))), 0);
    assert!(!tools.run_async("cluster health").await.out.contains("given up"));
}

#[tokio::test]
async fn a_one_way_send_is_reported_wherever_it_fails() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "mappedFileSizeCommitLog=65536\n").await;
    let client = broker.client().await;
    let large = send_command("Orders", &"x".repeat(40_000), &[]);
    faults.allocations_fail.store(true, Ordering::Relaxed);
    eventually(async || client.ask(large.clone()).await.code != 0).await;
    client.tell(Command::request(request::SEND_MESSAGE_V2));
    client.tell(large.clone());
    reports(&broker, "one-way sends were refused, and are lost: 2", 2).await;

    faults.allocations_fail.store(false, Ordering::Relaxed);
    eventually(async || client.ask(large.clone()).await.code == 0).await;
    assert_ne!(client.ask(Command::request(request::SEND_MESSAGE_V2)).await.code, 0);
    reports(&broker, "one-way sends were refused, and are lost: 2", 2).await;
}

#[tokio::test]
async fn dead_letters_are_reported_however_they_come() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    let message = client.wait_messages("cg", "Orders", 0).await.remove(0);
    assert_eq!(client.send_back("cg", &message, -1, 16).await.code, 0);
    reports(&broker, "messages became dead letters: 1, of the consumer groups `cg`", 1).await;

    // An orderly consumer sends its failed message to the retry topic, and some clients do not name its own topic.
    for properties in [&[("RETRY_TOPIC", "Orders")][..], &[]] {
        let mut send = send_command("%RETRY%cg", "a", properties);
        send.ext.set("j", "17");
        client.get(send).await;
    }
    reports(&broker, "messages became dead letters: 3,", 3).await;
}

#[tokio::test]
async fn a_failed_message_of_a_group_without_retry_queues_is_reported() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let config = SubscriptionGroupConfig { retry_queue_nums: 0, ..SubscriptionGroupConfig::new("cg") };
    client.get(create_group(to_vec(&config))).await;
    client.send("Orders", "a", &[]).await;
    let message = client.wait_messages("cg", "Orders", 0).await.remove(0);
    assert_eq!(client.send_back("cg", &message, 0, 16).await.code, 0);
    reports(&broker, "failed messages had no retry queue, and are lost: 1, of the consumer groups `cg`", 1).await;
}

#[tokio::test]
async fn delayed_and_timed_messages_of_a_deleted_topic_are_reported() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let client = broker.client().await;
    client.send("Orders", "delayed", &[("DELAY", "1")]).await;
    client.send("Orders", "timed", &[("TIMER_DELAY_SEC", "2")]).await;
    client.get(delete_topic("Orders")).await;
    reports(&broker, "delayed or timed messages are lost: 2;", 2).await;
}

#[tokio::test]
async fn a_corrupt_half_message_is_reported() {
    let broker = Broker::start("transactionTimeOut=0\ntransactionCheckInterval=100\n").await;
    send_half(&broker.client().await, "will rot", "K1").await;
    corrupt(broker.directory(), "will rot");
    reports(&broker, "half messages are lost: 1;", 1).await;
}

#[tokio::test]
async fn a_corrupt_message_that_a_consumer_has_not_acknowledged_is_reported() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "will rot", &[]).await;
    client.send("Orders", "whole", &[]).await;
    client.wait_messages("audit", "Orders", 1).await;
    client.get(create_group(to_vec(&SubscriptionGroupConfig::new("cg")))).await;
    let pop = Command::request(request::POP_MESSAGE).with("consumerGroup", "cg").with("topic", "Orders");
    let pop = pop.with("queueId", "0").with("maxMsgNums", "1").with("invisibleTime", "100").with("pollTime", "0");
    assert!(!client.get(pop.clone()).await.body.is_empty());

    let broker = broker.restarted_after(async |_: &_, root: &Path| corrupt(root, "will rot")).await;
    let client = broker.client().await;
    let warning = "unacknowledged messages are lost: 1, of the consumer groups `cg`";
    eventually(async || {
        client.ask(pop.clone()).await;
        measured(&broker, &way_of(warning)) > 0
    })
    .await;
    reports(&broker, warning, 1).await;
    reports(&broker, "corrupt records that no other broker has: 1;", 1).await;
}

#[tokio::test]
async fn a_corrupt_part_of_the_log_that_recovery_skips_is_reported() {
    let broker = Broker::start("flushDiskType=SYNC_FLUSH\n").await;
    let client = broker.client().await;
    client.send("Orders", "will rot", &[]).await;
    client.send("Orders", "whole", &[]).await;
    // Only a record that is older than the checkpoint is known to have had its fsync.
    broker.env.clock.sleep(Duration::from_millis(20)).await;
    client.send("Orders", "last", &[]).await;
    let rot = async |_: &_, root: &Path| {
        // The first record loses its magic number.
        let segment = std::fs::File::options().write(true).open(root.join("commitlog/00000000000000000000"));
        segment.unwrap().write_all_at(b"#", 4).unwrap();
        // After a crash that took the queues, the store reads the whole log.
        std::fs::write(root.join("abort"), []).unwrap();
        std::fs::remove_dir_all(root.join("consumequeue")).unwrap();
    };
    let broker = broker.restarted_after(rot).await;
    reports(&broker, "corrupt parts of the log were skipped at the start: 1;", 1).await;
}

#[tokio::test]
async fn a_quarantined_tail_is_reported_until_its_file_is_removed() {
    let cluster = Cluster::start(1, "").await;
    let broker = cluster.broker(0);
    let tools = Tools::new(cluster.nameserver());
    let way = way_of("has quarantined messages");
    let tail = broker.directory().join("parked/00000000000000000000");
    std::fs::create_dir(tail.parent().unwrap()).unwrap();
    std::fs::write(&tail, []).unwrap();
    assert!(tools.run_async("cluster health").await.out.contains(&way.warning));
    assert_eq!(measured(broker, &way), 1);
    std::fs::remove_file(tail).unwrap();
    assert_eq!(measured(broker, &way), 0);
}
