//! Settings that a request changes while the broker runs.

use metaq::proto::remoting::{Command, request, response};

use super::update;
use crate::support::{Broker, Cluster, send_command};

#[tokio::test]
async fn the_list_of_nameservers_changes_at_run_time() {
    let a = Cluster::without_brokers().await;
    let b = Cluster::without_brokers().await;
    let broker = Broker::start(&a.settings("")).await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    a.wait_route("Orders", &["broker-a"]).await;

    assert_eq!(update(&client, &format!("namesrvAddr={};{}", a.nameserver(), b.nameserver())).await, None);
    b.wait_route("Orders", &["broker-a"]).await;
    a.wait_route("Orders", &["broker-a"]).await;
    update(&client, &format!("namesrvAddr={}", b.nameserver())).await;
    a.wait_route("Orders", &[]).await;

    update(&client, "namesrvAddr=").await;
    client.send("Later", "a", &[]).await;
    b.wait_route("Later", &["broker-a"]).await;
    a.wait_route("Later", &[]).await;
}

#[tokio::test]
async fn a_master_changes_how_many_nodes_it_waits_for() {
    let master = Broker::start("brokerRole=SYNC_MASTER\n").await;
    let client = master.client().await;
    let send = async || client.ask(send_command("Orders", "a", &[])).await.code;
    assert_eq!(send().await, response::SLAVE_NOT_AVAILABLE);
    for (change, code) in [
        ("inSyncReplicas=1", response::SUCCESS),
        ("inSyncReplicas=2", response::SLAVE_NOT_AVAILABLE),
        ("brokerRole=ASYNC_MASTER", response::SUCCESS),
        ("brokerRole=SYNC_MASTER", response::SLAVE_NOT_AVAILABLE),
    ] {
        assert_eq!(update(&client, change).await, None, "{change}");
        assert_eq!(send().await, code, "{change}");
    }
    assert_eq!(client.wait_messages("cg", "Orders", 0).await.len(), 4, "the last one waits for a slave");

    for (change, reason) in
        [("haMaxGapNotInSync=1", "haMaxGapNotInSync is 1"), ("minInSyncReplicas=2", "Replicas is 2")]
    {
        assert_eq!(update(&client, change).await, None, "{change}");
        let remark = client.ask(send_command("Orders", "a", &[])).await.remark.unwrap();
        assert!(remark.contains(reason), "{remark}");
    }
    let demoted = update(&client, "brokerRole=SLAVE\nbrokerId=1").await;
    assert_eq!(demoted.as_deref(), Some("restart required for: brokerRole, brokerId"));
}

/// At 1,000 bytes a second the slave needs a quarter of an hour for the message, and the first time-out is an hour.
#[tokio::test]
async fn the_pace_of_replication_and_its_time_out_change_at_run_time() {
    let cluster = Cluster::without_brokers().await;
    let named = cluster.settings("");
    let master = Broker::start(&format!("{named}brokerRole=SYNC_MASTER\nslaveTimeout=3600000\n")).await;
    master.handle().registered().await;
    let _slave = Broker::start(&format!("{named}brokerRole=SLAVE\nbrokerId=1\n")).await;
    master.wait_in_sync(2).await;
    let client = master.client().await;
    let slow = "haFlowControlEnable=true\nmaxHaTransferByteInSecond=1000\nslaveTimeout=50";
    assert_eq!(update(&client, slow).await, None);
    let sent = client.ask(send_command("Orders", &"x".repeat(900_000), &[])).await;
    assert_eq!(sent.code, response::FLUSH_SLAVE_TIMEOUT);
    update(&client, "haFlowControlEnable=false\nslaveTimeout=3600000").await;
    assert_eq!(client.send("Orders", "a", &[]).await.queue_offset, 1);
}

#[tokio::test]
async fn a_broker_that_creates_no_topics_leaves_the_route_of_the_template() {
    let cluster = Cluster::without_brokers().await;
    let named = cluster.settings("");
    let a = Broker::start(&named).await;
    let b = Broker::start(&format!("{named}brokerName=broker-b\nautoCreateTopicEnable=false\n")).await;
    b.handle().registered().await;
    cluster.wait_route("TBW102", &["broker-a"]).await;

    update(&b.client().await, "autoCreateTopicEnable=true").await;
    cluster.wait_route("TBW102", &["broker-a", "broker-b"]).await;
    b.client().await.send("Orders", "a", &[]).await;
    update(&a.client().await, "autoCreateTopicEnable=false").await;
    cluster.wait_route("TBW102", &["broker-b"]).await;
}

#[tokio::test]
async fn topics_of_a_setting_leave_the_routes_when_a_restart_switches_it_off() {
    let cluster = Cluster::without_brokers().await;
    let named = cluster.settings("");
    let mut broker = Broker::start(&format!("{named}traceTopicEnable=true\n")).await;
    let off = "autoCreateTopicEnable=false\nclusterTopicEnable=false\nbrokerTopicEnable=false\n";
    for (settings, shown) in
        [(off, [None, None, Some(1), Some(1)]), ("traceTopicEnable=true\n", [7, 6, 7, 7].map(Some))]
    {
        broker = broker.restarted_with(&format!("{named}{settings}")).await;
        broker.handle().registered().await;
        for (topic, permission) in
            ["TBW102", "RMQ_SYS_TRACE_TOPIC", "DefaultCluster", "broker-a"].into_iter().zip(shown)
        {
            assert_eq!(cluster.route(topic).await.queue_datas.first().map(|it| it.perm), permission, "{topic}");
        }
        broker.client().await.get(Command::request(request::GET_TOPIC_CONFIG).with("topic", "TBW102")).await;
    }
}
