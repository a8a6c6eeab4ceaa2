//! Files with the keys of Apache's samples work as they are, and data is found in Apache's default place.

use std::path::Path;
use std::process::Command;

use metaq::client::{Client, Message};
use metaq::proto::remoting::{self, request};
use tempfile::TempDir;

use super::value;
use crate::support::{self, ANY, Process, Server, bodies, eventually, free_address, metaq, put, run_command, text};

/// The keys of Apache's `conf/broker.conf`, `2m-noslave` and `2m-2s-sync`.
fn sample(name: &str, id: u64, role: &str) -> String {
    format!(
        "brokerClusterName = DefaultCluster\nbrokerName = {name}\nbrokerId = {id}\ndeleteWhen = 04\n\
         fileReservedTime = 48\nbrokerRole = {role}\nflushDiskType = ASYNC_FLUSH\n"
    )
}

/// Starts a NameServer and a broker for each sample, then sends to every master and reads everything back.
async fn serves(samples: &[(&str, u64, &str)]) {
    let directory = TempDir::new().unwrap();
    let nameserver = Server::start_nameserver(&[]);
    let address = nameserver.nameserver();
    let mut brokers = Vec::new();
    for (name, id, role) in samples {
        let file = put(&directory, &format!("{name}-{id}.conf"), sample(name, *id, role).as_bytes());
        let listen = free_address();
        let data = directory.path().join(format!("{name}-{id}"));
        let args = ["broker", "-c", &file, "-n", address, "--listen", &listen, "--data", text(&data)];
        brokers.push((Server::spawn(metaq(&args)), listen));
    }
    let client = Client::new(address).unwrap();
    let masters = samples.iter().filter(|(_, id, _)| *id == 0).count();
    let admin = client.admin();
    eventually(async || {
        let table = admin.clusters().await.ok()?.broker_addr_table;
        (table.values().map(|group| group.broker_addrs.len()).sum::<usize>() == samples.len()).then_some(())
    })
    .await;
    for ((_, listen), _) in brokers.iter().zip(samples).filter(|(_, sample)| sample.2 == "SYNC_MASTER") {
        eventually(async || (admin.replication(listen).await.ok()?.in_sync_slave_nums == 1).then_some(())).await;
    }
    nameserver.done("topic create Orders -q 1");
    let producer = client.producer("shop").start().unwrap();
    for n in 0..2 * masters {
        producer.send(Message::new("Orders", n.to_string())).await.unwrap();
    }
    for ((_, listen), _) in brokers.iter().zip(samples).filter(|(_, sample)| sample.1 == 0) {
        let master = support::Client::connect(listen).await;
        assert_eq!(master.wait_messages("cg", "Orders", 0).await.len(), 2, "{listen}");
    }
    let read = nameserver.run("tail Orders --from begin --format {body}");
    let mut read: Vec<usize> = read.out.lines().map(|body| body.parse().unwrap()).collect();
    read.sort_unstable();
    assert_eq!(read, (0..2 * masters).collect::<Vec<_>>());
    client.close().await;
    for (broker, _) in brokers {
        let ended = broker.end(libc::SIGTERM);
        assert!(ended.code == Some(0) && !ended.says("warning: "), "{ended:?}");
    }
}

#[tokio::test]
async fn apaches_sample_of_one_broker_works() {
    serves(&[("broker-a", 0, "ASYNC_MASTER")]).await;
}

#[tokio::test]
async fn apaches_sample_of_two_masters_works() {
    serves(&[("broker-a", 0, "ASYNC_MASTER"), ("broker-b", 0, "ASYNC_MASTER")]).await;
}

#[tokio::test]
async fn apaches_sample_of_two_masters_with_synchronous_slaves_works() {
    let masters = [("broker-a", 0, "SYNC_MASTER"), ("broker-b", 0, "SYNC_MASTER")];
    serves(&[masters, [("broker-a", 1, "SLAVE"), ("broker-b", 1, "SLAVE")]].concat()).await;
}

/// A command with its own home folder and working folder.
fn at(home: &Path, working: &Path, args: &[&str]) -> Command {
    let mut command = metaq(args);
    command.env("HOME", home).current_dir(working);
    command
}

#[tokio::test]
async fn the_store_in_the_home_folder_is_found_from_any_working_folder() {
    let home = TempDir::new().unwrap();
    let file = put(&home, "broker.conf", sample("broker-a", 0, "ASYNC_MASTER").as_bytes());
    for sent in [&["0"][..], &["0", "1"]] {
        let working = TempDir::new().unwrap();
        let mut broker = Process::spawn(at(home.path(), working.path(), &["broker", "-c", &file, "--listen", ANY]));
        let client = support::Client::connect(broker.address("broker")).await;
        assert_eq!(broker.line("data "), text(&home.path().join("store")));
        client.send("Orders", sent.last().unwrap(), &[]).await;
        assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), sent);
        assert_eq!(broker.end(libc::SIGTERM).says("is new"), sent.len() == 1);
        assert_eq!(std::fs::read_dir(working.path()).unwrap().count(), 0);
    }
}

#[test]
fn a_store_in_the_working_folder_stays_in_use() {
    for held in ["store/config", "store/commitlog/00000000000000000000", "store/commitlog", "store/other"] {
        let home = TempDir::new().unwrap();
        let working = TempDir::new().unwrap();
        std::fs::create_dir_all(working.path().join(held)).unwrap();
        std::fs::create_dir_all(home.path().join("store/config")).unwrap();
        let is_store = !["store/commitlog", "store/other"].contains(&held);
        let shown = run_command(at(home.path(), working.path(), &["broker", "-p"]), "");
        let expected = if is_store { working.path().canonicalize().unwrap() } else { home.path().to_owned() };
        assert_eq!(value(&shown, "storePathRootDir"), text(&expected.join("store")), "{held}");
        assert_eq!(shown.err.contains("holds another one"), is_store, "{shown:?}");
    }
}

#[test]
fn a_relative_folder_is_printed_as_an_absolute_path() {
    let working = TempDir::new().unwrap();
    let args = ["up", "--nameserver", ANY, "--broker", ANY, "--set", "mappedFileSizeCommitLog=4194304"];
    let mut up = Process::spawn(at(&working.path().join("home"), working.path(), &args));
    assert_eq!(up.line("data "), text(&working.path().canonicalize().unwrap().join("metaq-data")));
}

#[tokio::test]
async fn a_nameserver_finds_apaches_kv_config_in_the_home_folder() {
    let home = TempDir::new().unwrap();
    let working = TempDir::new().unwrap();
    std::fs::create_dir(home.path().join("namesrv")).unwrap();
    put(&home, "namesrv/kvConfig.json", br#"{"configTable":{"space":{"key":"kept"}}}"#);
    let mut nameserver = Process::spawn(at(home.path(), working.path(), &["nameserver", "--listen", ANY]));
    let client = support::Client::connect(nameserver.address("nameserver")).await;
    assert_eq!(nameserver.line("data "), text(&home.path().join("namesrv")));
    let mut get = remoting::Command::request(request::GET_KV_CONFIG);
    get.ext.push("namespace", "space");
    get.ext.push("key", "key");
    assert_eq!(client.get(get).await.ext("value"), Some("kept"));

    let paths = |more: &[&str]| {
        let shown = run_command(at(home.path(), working.path(), &[&["nameserver", "-p"], more].concat()), "");
        ["kvConfigPath", "configStorePath"].map(|key| Path::new(value(&shown, key)).parent().unwrap().to_owned())
    };
    let local = working.path().canonicalize().unwrap().join("metaq-data/namesrv");
    assert_eq!(paths(&[]), [home.path().join("namesrv"), home.path().join("namesrv")]);
    assert_eq!(paths(&["--data", "./metaq-data"]), [local.clone(), local.clone()]);
    std::fs::create_dir_all(&local).unwrap();
    put(&working, "metaq-data/namesrv/kvConfig.json", b"{}");
    assert_eq!(paths(&[]), [local.clone(), local], "where earlier releases kept it");
}
