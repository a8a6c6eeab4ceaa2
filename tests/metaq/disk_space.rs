//! `diskSpaceEnoughBytes`. Other tests set it, so that they do not depend on how full the real disk is.

use metaq::Embedded;
use metaq::client::{Client, Message};
use metaq::env::Space;
use tempfile::TempDir;

use crate::store::support::failing_world;
use crate::support::{ANY_DISK_SPACE_VARIABLE, Server, Tools, eventually, serve};

#[tokio::test]
async fn a_large_disk_is_not_full_while_16_gib_are_free_unless_a_ratio_is_set() {
    let (env, faults) = failing_world();
    let data = TempDir::new().unwrap();
    let leave_gib = |free: u64| *faults.space.lock() = Some(Space { total: 1 << 40, available: free << 30 });
    leave_gib(50);
    let cluster = Embedded::start_in(&env, data.path(), "cleanResourceInterval=100").await.unwrap();
    let client = Client::new(cluster.nameserver()).unwrap();
    let producer = client.producer("shop").start().unwrap();
    let send = async || producer.send(Message::new("Orders", "a book")).await.map_err(|error| error.to_string());
    let tools = Tools::new(cluster.nameserver());
    let health = async || tools.run_async(&["cluster", "health", "--format", "{state} {what}"]).await.out;
    send().await.unwrap();
    assert!(health().await.contains("ok disk 95% full"));

    leave_gib(15);
    assert!(health().await.contains("warning disk 99% full: retention deletes early what it need not keep"));
    send().await.unwrap();

    leave_gib(7);
    let refusal = eventually(async || send().await.err()).await;
    assert!(refusal.contains("or with 17179869184 bytes free (diskSpaceEnoughBytes)"), "{refusal}");
    assert!(health().await.contains("FAILED"));

    leave_gib(16);
    eventually(async || send().await.ok()).await;
    assert!(health().await.contains("warning disk 98% full: little more than diskSpaceEnoughBytes is free"));

    tools.run_async(&["cluster", "config", "set", "broker-a", "diskSpaceWarningLevelRatio=90", "--force"]).await;
    eventually(async || send().await.err()).await;
    client.close().await;
    cluster.stop().await.unwrap();
}

#[test]
fn up_has_the_same_default() {
    for (setting, expected) in [("fileReservedTime=1", "auto"), ("diskMaxUsedSpaceRatio=75", "0")] {
        let data = TempDir::new().unwrap();
        let mut command = serve::up(data.path(), &["--set", setting]);
        command.env_remove(ANY_DISK_SPACE_VARIABLE.0);
        let up = Server::spawn(command);
        let get = ["cluster", "config", "broker-a", "-k", "diskSpaceEnoughBytes", "--format", "{value}"];
        assert_eq!(up.done(&get).trim(), expected);
    }
}
