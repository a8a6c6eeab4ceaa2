//! Every state in which a cluster does not store or serve messages shows in `cluster health`.

use std::sync::atomic::Ordering::Relaxed;

use metaq::env::real;
use metaq::proto::remoting::{request, response, Command};

use super::{test_disk, Cluster};
use crate::cluster::support::{send_command, until, Client};

fn failed() -> (String, Option<i32>) {
    ("FAILED".to_owned(), Some(1))
}

fn ok() -> (String, Option<i32>) {
    ("ok".to_owned(), Some(0))
}

/// Sends until a send is refused, and returns the remark.
async fn refusal(client: &Client) -> String {
    let send = async || {
        let answer = client.ask(send_command("Orders", &"x".repeat(4000), &[])).await;
        (answer.code != response::SUCCESS).then(|| answer.remark.unwrap())
    };
    until(&client.env, send).await
}

#[tokio::test]
async fn opn_18_a_log_without_a_next_segment_fails_with_the_producers_reason_until_it_has_one() {
    let (cluster, disk) = (Cluster::start(), test_disk());
    let broker = cluster.broker_on(&disk, "mappedFileSizeCommitLog=8192\n").await;
    let (address, client) = (broker.address().to_string(), broker.client().await);
    client.send("Orders", "a", &[]).await;
    assert_eq!(cluster.health_says(&address, "disk 50% full").await, ok());
    disk.faults.allocations_fail.store(true, Relaxed);
    let remark = refusal(&client).await;
    let reason = remark.strip_prefix("store failed: ").unwrap();
    assert!(reason.starts_with("cannot create the next segment in "), "{remark}");
    assert_eq!(cluster.health_says(&address, reason).await, failed());
    disk.faults.allocations_fail.store(false, Relaxed);
    assert_eq!(cluster.health_says(&address, "disk 50% full").await, ok(), "without another send");
}

#[tokio::test]
async fn opn_18_op_10_a_failed_fsync_is_the_first_thing_that_health_and_the_remark_say() {
    let (cluster, disk) = (Cluster::start(), test_disk());
    let broker = cluster.broker_on(&disk, "flushDiskType=SYNC_FLUSH\n").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    disk.faults.syncs_fail.store(true, Relaxed);
    refusal(&client).await;
    let answer = client.ask(send_command("Orders", "b", &[])).await;
    let remark = answer.remark.unwrap();
    assert_eq!(answer.code, response::SERVICE_NOT_AVAILABLE);
    assert!(remark.starts_with("cannot fsync ") && !remark.contains("disk is full"), "{remark}");
    let reason = remark.strip_suffix("; service not available now").unwrap();
    assert_eq!(cluster.health_says(&broker.address().to_string(), reason).await, failed());
}

#[tokio::test]
async fn opn_18_a_config_file_that_cannot_be_saved_fails_its_own_broker_only() {
    let (cluster, disk) = (Cluster::start(), test_disk());
    let broker = cluster.broker_on(&disk, "flushConsumerOffsetInterval=100\n").await;
    let other = cluster.broker("brokerName=broker-b\n").await;
    let address = broker.address().to_string();
    disk.faults.quota_used_up.store(true, Relaxed);
    let create = Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(r#"{"groupName":"g"}"#);
    assert_ne!(broker.client().await.ask(create).await.code, response::SUCCESS);
    assert_eq!(cluster.health_says(&address, "cannot save subscriptionGroup.json").await, failed());
    assert_eq!(cluster.health_says(&other.address().to_string(), "disk").await.0, "ok");
    disk.faults.quota_used_up.store(false, Relaxed);
    assert_eq!(cluster.health_says(&address, "disk 50% full").await, ok());
}

#[tokio::test]
async fn opn_18_settings_that_refuse_sends_are_shown() {
    let cluster = Cluster::start();
    let read_only = cluster.broker("brokerPermission=4\n").await;
    let shown = cluster.health_says(&read_only.address().to_string(), "brokerPermission allows no writes").await;
    assert_eq!(shown, ("warning".to_owned(), Some(0)));
    for (name, settings) in [
        ("broker-b", "startAcceptSendRequestTimeStamp=9999999999999\n"),
        ("broker-c", "brokerRole=SYNC_MASTER\ninSyncReplicas=2\nminInSyncReplicas=2\n"),
    ] {
        let broker = cluster.broker(&format!("brokerName={name}\n{settings}")).await;
        let remark = refusal(&broker.client().await).await;
        let reason = remark.trim_start_matches("store failed: ");
        assert_eq!(cluster.health_says(&broker.address().to_string(), reason).await, failed());
    }
}

#[tokio::test]
async fn op_8_a_disk_smaller_than_a_segment_fails_before_the_first_send() {
    let (cluster, disk) = (Cluster::start(), test_disk());
    disk.faults.allocations_fail.store(true, Relaxed);
    let broker = cluster.broker_on(&disk, "").await;
    assert_eq!(cluster.health_says(&broker.address().to_string(), "cannot create the next segment").await, failed());
}

#[tokio::test]
async fn op_8_a_killed_master_is_missed_until_it_is_back_or_forgotten() {
    let cluster = Cluster::start();
    let _stays = cluster.broker("").await;
    let kill = async || {
        let (process, address) = cluster.process("b", &["brokerName=broker-b"]);
        cluster.health_says(&address, "disk").await;
        drop(process);
        assert_eq!(cluster.health_says(&address, "master is down and did not unregister").await, failed());
        address
    };
    kill().await;
    let address = kill().await;
    assert_eq!(cluster.json(&["cluster", "health"]).await.as_array().unwrap().len(), 3, "it is missed once");
    assert_eq!(cluster.run(&["cluster", "health", "--cluster", "DefaultCluster"]).await.code, Some(1));
    assert_eq!(cluster.run(&["cluster", "health", "--broker", "broker-a"]).await.code, Some(0));
    assert_eq!(cluster.run(&["cluster", "forget", &address]).await.code, Some(0));
    assert_eq!(cluster.run(&["cluster", "forget", &address]).await.code, Some(1));
    assert_eq!(cluster.run(&["cluster", "health"]).await.code, Some(0));

    cluster.broker("brokerName=broker-c\n").await.stop().await;
    assert_eq!(cluster.run(&["cluster", "health"]).await.code, Some(0), "a clean stop is no failure");
    assert_eq!(cluster.run(&["cluster", "health", "--expect-brokers", "1"]).await.code, Some(0));
    let expected = cluster.run(&["cluster", "health", "--expect-brokers", "2"]).await;
    assert!(expected.code == Some(1) && expected.out.contains("1 of 2 expected brokers"), "{expected:?}");
}

#[tokio::test]
async fn op_8_op_10_a_killed_slave_is_a_warning_and_still_counts() {
    let cluster = Cluster::start();
    let master = cluster.broker("").await;
    let (slave, _) = cluster.process("slave", &["brokerName=broker-a", "brokerId=1", "brokerRole=SLAVE"]);
    let stats = until(&real::env(), async || {
        let stats = cluster.json(&["cluster", "stats"]).await;
        let is_known = !master.handle().shared().replica_group.get().slaves.is_empty();
        (is_known && stats[0]["inSync"] == "1 of 1" && stats[1]["inSync"] == "yes").then_some(stats)
    })
    .await;
    assert_eq!([&stats[0]["slavesInSync"], &stats[0]["slaves"]], [1, 1]);
    assert!(stats[0]["diskRatio"] == 0.5 && stats[0]["diskShare"] == "50%" && stats[1]["isInSync"] == true, "{stats}");
    drop(slave);
    let shown = cluster.health_says(&master.address().to_string(), "slave 1 is missing").await;
    assert_eq!(shown, ("warning".to_owned(), Some(0)));
    until(&real::env(), async || (cluster.json(&["cluster", "list"]).await[0]["inSync"] == "0 of 1").then_some(()))
        .await;
}

#[tokio::test]
async fn op_8_two_masters_of_one_name_fail_until_one_stops() {
    let cluster = Cluster::start();
    let (first, second) = (cluster.broker("").await, cluster.broker("").await);
    let shown = cluster.health_says(&first.address().to_string(), "second master of this name").await;
    assert_eq!(shown, failed());
    first.stop().await;
    assert_eq!(cluster.health_says(&second.address().to_string(), "disk").await, ok());
}

#[tokio::test]
async fn opn_29_a_fenced_master_is_a_warning_also_after_its_restart() {
    let cluster = Cluster::start();
    let master = cluster.broker("").await;
    let slave = cluster.broker("brokerId=1\nbrokerRole=SLAVE\n").await;
    until(&real::env(), async || (master.handle().ha_status().in_sync == 2).then_some(())).await;
    let promoted = cluster.run(&["broker", "promote", "broker-a", "--yes", "--force"]).await;
    assert_eq!(promoted.code, Some(0), "{promoted:?}");
    let fenced = format!("fenced: {} is the master now", slave.address());
    let warning = ("warning".to_owned(), Some(0));
    assert_eq!(cluster.health_says(&master.address().to_string(), &fenced).await, warning);
    let master = master.restarted().await;
    assert_eq!(cluster.health_says(&master.address().to_string(), &fenced).await, warning);
}
