//! `diskSpaceEnoughBytes`. The harnesses use it, so that no test depends on how full the real disk is.

use std::sync::Arc;

use metaq::client::{Client, Message};
use metaq::env::{real, Space};
use metaq::Embedded;
use tempfile::TempDir;

use crate::cli::process::{metaq, Process};
use crate::cluster::support::until;
use crate::store::support::TestDisk;

/// A line of settings: any free space is enough.
pub const SETTING: &str = "diskSpaceEnoughBytes=1\n";

/// The same for a process and its children.
pub const VARIABLE: (&str, &str) = ("METAQ_SET_diskSpaceEnoughBytes", "1");

/// What a command prints.
async fn tool(nameserver: &str, args: &[&str]) -> String {
    let mut command = metaq(args);
    command.env("NAMESRV_ADDR", nameserver);
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn a_large_disk_is_not_full_while_16_gib_are_free_unless_a_ratio_is_set() {
    let (disk, mut env, data) = (Arc::new(TestDisk::new(real::env().disk)), real::env(), TempDir::new().unwrap());
    let leave_gib =
        |free: u64| *disk.faults.space.lock().unwrap() = Some(Space { total: 1 << 40, available: free << 30 });
    env.disk = disk.clone();
    leave_gib(50);
    let cluster = Embedded::start(&env, data.path(), "cleanResourceInterval=100").await.unwrap();
    let client = Client::new(&env, cluster.nameserver()).unwrap();
    let producer = client.producer("shop").start().unwrap();
    let send = async || producer.send(Message::new("Orders", "a book")).await.map_err(|error| error.to_string());
    let health = async || tool(cluster.nameserver(), &["cluster", "health", "--format", "{state} {what}"]).await;
    send().await.unwrap();
    assert!(health().await.contains("ok disk 95% full"));

    leave_gib(15);
    assert!(health().await.contains("warning disk 99% full: old messages are deleted early"));
    send().await.unwrap();

    leave_gib(7);
    let refusal = until(&env, async || send().await.err()).await;
    assert!(refusal.contains("or with 17179869184 bytes free (diskSpaceEnoughBytes)"), "{refusal}");
    assert!(health().await.contains("FAILED"));

    leave_gib(16);
    until(&env, async || send().await.ok()).await;
    assert!(health().await.contains("warning disk 98% full: little more than diskSpaceEnoughBytes is free"));

    tool(cluster.nameserver(), &["cluster", "config", "set", "broker-a", "diskSpaceWarningLevelRatio=90"]).await;
    until(&env, async || send().await.err()).await;
    client.close().await;
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn up_has_the_same_default() {
    for (setting, expected) in [("fileReservedTime=1", "auto"), ("diskMaxUsedSpaceRatio=75", "0")] {
        let (data, any) = (TempDir::new().unwrap(), "127.0.0.1:0");
        let mut command = metaq(&["up", "--nameserver", any, "--broker", any, "--data", data.path().to_str().unwrap()]);
        command.args(["--set", "mappedFileSizeCommitLog=4194304", "--set", setting]).env_remove(VARIABLE.0);
        let mut up = Process::spawn(command);
        let nameserver = up.line("nameserver ");
        up.line("ready");
        let get = ["cluster", "config", "broker-a", "-k", "diskSpaceEnoughBytes", "--format", "{value}"];
        assert_eq!(tool(&nameserver, &get).await.trim(), expected);
    }
}
