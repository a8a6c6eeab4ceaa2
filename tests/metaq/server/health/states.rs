//! Every state in which a cluster does not store or serve messages shows in `cluster health`.

use std::sync::atomic::Ordering::Relaxed;

use metaq::proto::remoting::response;

use super::{health_says, json_of, start_broker, start_broker_in};
use crate::store::support::failing_world;
use crate::support::{Client, Server, create_group, eventually, send_command, set_flags};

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
    eventually(send).await
}

#[tokio::test]
async fn a_log_without_a_next_segment_fails_with_the_producers_reason_until_it_has_one() {
    let cluster = Server::start_nameserver(&[]);
    let (env, faults) = failing_world();
    let broker = start_broker_in(&env, &cluster, "mappedFileSizeCommitLog=8192\n").await;
    let address = broker.address().to_string();
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    assert_eq!(health_says(&cluster, &address, "disk 50% full").await, ok());
    faults.allocations_fail.store(true, Relaxed);
    let remark = refusal(&client).await;
    let reason = remark.strip_prefix("store failed: ").unwrap();
    assert!(reason.starts_with("cannot create the next segment in "), "{remark}");
    assert_eq!(health_says(&cluster, &address, reason).await, failed());
    faults.allocations_fail.store(false, Relaxed);
    assert_eq!(health_says(&cluster, &address, "disk 50% full").await, ok(), "without another send");
}

#[tokio::test]
async fn a_failed_fsync_is_the_first_thing_that_health_and_the_remark_say_and_only_health_names_the_file() {
    let cluster = Server::start_nameserver(&[]);
    let (env, faults) = failing_world();
    let broker = start_broker_in(&env, &cluster, "flushDiskType=SYNC_FLUSH\n").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    faults.syncs_fail.store(true, Relaxed);
    refusal(&client).await;
    let answer = client.ask(send_command("Orders", "b", &[])).await;
    let remark = answer.remark.unwrap();
    assert_eq!(answer.code, response::SERVICE_NOT_AVAILABLE);
    assert!(remark.starts_with("a write or fsync of the store has failed") && !remark.contains('/'), "{remark}");
    assert_eq!(health_says(&cluster, &broker.address().to_string(), "cannot fsync ").await, failed());
}

#[tokio::test]
async fn a_config_file_that_cannot_be_saved_fails_its_own_broker_only() {
    let cluster = Server::start_nameserver(&[]);
    let (env, faults) = failing_world();
    let broker = start_broker_in(&env, &cluster, "flushConsumerOffsetInterval=100\n").await;
    let other = start_broker(&cluster, "brokerName=broker-b\n").await;
    let address = broker.address().to_string();
    faults.quota_used_up.store(true, Relaxed);
    let create = create_group(r#"{"groupName":"g"}"#);
    assert_ne!(broker.client().await.ask(create).await.code, response::SUCCESS);
    assert_eq!(health_says(&cluster, &address, "cannot save subscriptionGroup.json").await, failed());
    assert_eq!(health_says(&cluster, &other.address().to_string(), "disk").await.0, "ok");
    faults.quota_used_up.store(false, Relaxed);
    assert_eq!(health_says(&cluster, &address, "disk 50% full").await, ok());
}

#[tokio::test]
async fn settings_that_refuse_sends_are_shown() {
    let cluster = Server::start_nameserver(&[]);
    let read_only = start_broker(&cluster, "brokerPermission=4\n").await;
    let shown = health_says(&cluster, &read_only.address().to_string(), "brokerPermission allows no writes").await;
    assert_eq!(shown, ("warning".to_owned(), Some(1)), "no other broker takes sends");
    for (name, settings) in [
        ("broker-b", "startAcceptSendRequestTimeStamp=9999999999999\n"),
        ("broker-c", "brokerRole=SYNC_MASTER\ninSyncReplicas=2\nminInSyncReplicas=2\n"),
    ] {
        let broker = start_broker(&cluster, &format!("brokerName={name}\n{settings}")).await;
        let remark = refusal(&broker.client().await).await;
        let reason = remark.trim_start_matches("store failed: ");
        assert_eq!(health_says(&cluster, &broker.address().to_string(), reason).await, failed());
    }
}

#[tokio::test]
async fn a_disk_smaller_than_a_segment_fails_before_the_first_send() {
    let cluster = Server::start_nameserver(&[]);
    let (env, faults) = failing_world();
    faults.allocations_fail.store(true, Relaxed);
    let broker = start_broker_in(&env, &cluster, "").await;
    assert_eq!(health_says(&cluster, &broker.address().to_string(), "cannot create the next segment").await, failed());
}

#[tokio::test]
async fn a_killed_master_is_missed_until_it_is_back_or_forgotten() {
    let cluster = Server::start_nameserver(&[]);
    let _stays = start_broker(&cluster, "").await;
    let kill = async || {
        let broker = cluster.start_broker("b", &["--set", "brokerName=broker-b"]);
        let address = broker.broker().to_string();
        health_says(&cluster, &address, "disk").await;
        drop(broker);
        assert_eq!(health_says(&cluster, &address, "master is down and did not unregister").await, failed());
        address
    };
    kill().await;
    let address = kill().await;
    assert_eq!(json_of(&cluster, "cluster health").await.as_array().unwrap().len(), 3, "it is missed once");
    assert_eq!(cluster.run_async(&["cluster", "health", "--cluster", "DefaultCluster"]).await.code, Some(1));
    assert_eq!(cluster.run_async(&["cluster", "health", "--broker", "broker-a"]).await.code, Some(0));
    assert_eq!(cluster.run_async(&["cluster", "forget", &address]).await.code, Some(0));
    let repeated = cluster.run_async(&["cluster", "forget", &address]).await;
    assert!(repeated.code == Some(1) && repeated.says("no NameServer reports"), "{repeated:?}");
    assert_eq!(cluster.run_async(&["cluster", "health"]).await.code, Some(0));

    start_broker(&cluster, "brokerName=broker-c\n").await.stop().await;
    assert_eq!(cluster.run_async(&["cluster", "health"]).await.code, Some(1), "its topics are out of reach");
    assert_eq!(cluster.run_async(&["broker", "retire", "broker-c", "--yes"]).await.code, Some(0));
    assert_eq!(cluster.run_async(&["cluster", "health", "--expect-brokers", "1"]).await.code, Some(0));
    let expected = cluster.run_async(&["cluster", "health", "--expect-brokers", "2"]).await;
    assert!(expected.code == Some(1) && expected.out.contains("1 of 2 expected brokers"), "{expected:?}");
}

#[tokio::test]
async fn a_killed_slave_is_a_warning_and_still_counts() {
    let cluster = Server::start_nameserver(&[]);
    let master = start_broker(&cluster, "brokerRole=ASYNC_MASTER\n").await;
    let slave = cluster.start_broker("slave", &set_flags(&["brokerName=broker-a", "brokerId=1", "brokerRole=SLAVE"]));
    let stats = eventually(async || {
        let stats = json_of(&cluster, "cluster stats").await;
        let is_known = !master.backend().replication.group.get().slaves.is_empty();
        (is_known && stats[0]["inSync"] == "1 of 1" && stats[1]["inSync"] == "yes").then_some(stats)
    })
    .await;
    assert_eq!([&stats[0]["slavesInSync"], &stats[0]["slaves"]], [1, 1]);
    assert!(stats[0]["diskRatio"] == 0.5 && stats[0]["diskShare"] == "50%" && stats[1]["isInSync"] == true, "{stats}");
    drop(slave);
    let shown = health_says(&cluster, &master.address().to_string(), "slave 1 is missing").await;
    assert_eq!(shown, ("warning".to_owned(), Some(0)));
    eventually(async || json_of(&cluster, "cluster list").await[0]["inSync"] == "0 of 1").await;
}

#[tokio::test]
async fn two_masters_of_one_name_fail_until_one_stops() {
    let cluster = Server::start_nameserver(&[]);
    let first = start_broker(&cluster, "").await;
    let second = start_broker(&cluster, "").await;
    let shown = health_says(&cluster, &second.address().to_string(), "second master of this name").await;
    assert_eq!(shown, failed());
    first.stop().await;
    assert_eq!(health_says(&cluster, &second.address().to_string(), "disk").await, ok());
}

#[tokio::test]
async fn a_fenced_master_is_a_warning_also_after_its_restart() {
    let cluster = Server::start_nameserver(&[]);
    let master = start_broker(&cluster, "brokerRole=ASYNC_MASTER\n").await;
    let slave = start_broker(&cluster, "brokerId=1\nbrokerRole=SLAVE\n").await;
    master.wait_in_sync(2).await;
    let promoted = cluster.run_async(&["broker", "promote", "broker-a", "--yes", "--force"]).await;
    assert_eq!(promoted.code, Some(0), "{promoted:?}");
    let fenced = format!("fenced: {} is the master now", slave.address());
    let warning = ("warning".to_owned(), Some(0));
    assert_eq!(health_says(&cluster, &master.address().to_string(), &fenced).await, warning);
    let master = master.restarted().await;
    assert_eq!(health_says(&cluster, &master.address().to_string(), &fenced).await, warning);
}
