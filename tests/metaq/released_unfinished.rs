//! The files and fields of store format 8. `tests/released/write_unfinished_store.py` says what the fixture holds.

use crate::released::{SETTINGS, unpack};
use crate::support::{Process, Server, free_address, run, serve, set_flags, text};

const FIXTURE: &str = "8/unfinished.tar.gz";

#[test]
fn a_store_of_version_8_keeps_its_segment_size() {
    let folder = unpack(FIXTURE);
    let store = folder.path().join("plain");
    // The store was killed with a single segment, so only `config/segmentSize` tells the size.
    let printed = run(&["broker", "--data", text(&store), "-p"]);
    assert!(printed.says("mappedFileSizeCommitLog=16384\n"), "{printed:?}");
}

#[test]
fn a_cluster_of_version_8_keeps_its_unfinished_commands() {
    let folder = unpack(FIXTURE);
    let flags = [vec!["--groups", "3"], set_flags(&SETTINGS)].concat();
    let server = Server::in_directory(&folder.path().join("plain"), &flags);
    let lines = [
        "metaq topic update Fifo --ordered pause",
        "metaq broker retire broker-c --abandon",
        "metaq broker replace broker-a --with broker-b",
        "metaq group reset g Fifo --to 0",
    ];
    server.until("cluster health", |ran| ran.says("3 brokers registered") && lines.iter().all(|line| ran.says(line)));

    // Only `key.pause` has the old key queues.
    let key_queues = "topic order Fifo --format {broker}:{queues}";
    server.until(key_queues, |ran| ran.out == "broker-b:2\n");
    server.done("topic update Fifo --ordered cancel --settle 0");
    server.until(key_queues, |ran| ran.out == "broker-a:2\n");
    server.until("tail Fifo --from begin", |ran| ran.says("k: unread"));
}

#[test]
fn a_cluster_of_version_8_keeps_its_group_settings_and_pending_changes() {
    let folder = unpack(FIXTURE);
    // A single controller also leads at another address than its file has.
    let address = free_address();
    let peer = address.as_str();
    let mut settings = set_flags(&SETTINGS);
    settings.extend(["--set", "minInSyncReplicas=1"]);

    // Only `config/groupSettings.json` overrides a flag.
    let flags = [vec!["--nameserver", peer, "--peers", peer, "--set", "maxMessageSize=999"], settings.clone()].concat();
    let node = Server::in_directory(&folder.path().join("a"), &flags);
    node.until("cluster groups --format {broker}:{state}", |ran| ran.out == "broker-a:up\nbroker-b:down\n");
    node.until("cluster config broker-a -k maxMessageSize", |ran| ran.out.contains("12345"));

    // Without the field `kept`, Kept would get the 2 queues of broker-a. The step `markShared` brings Shared.
    let flags = [vec!["-n", peer, "--failover", "--set", "brokerName=broker-b"], settings].concat();
    let _returned = Process::spawn(serve::broker(&folder.path().join("b"), &flags));
    node.until("topic list -b broker-b --format {topic}:{queues}:{perm}", |ran| ran.out == "Kept:3:r\nShared:1:rw\n");
}

#[test]
fn an_unfinished_restore_of_version_8_refuses_a_start_and_can_be_finished() {
    let folder = unpack(FIXTURE);
    let data = folder.path().join("restoring");
    let url = format!("tieredStoreUrl=file://{}", folder.path().join("bucket").display());
    let settings = [set_flags(&SETTINGS), vec!["--set", &url]].concat();

    // The first replica group's store is whole, so only `restoringGroups` keeps it from starting.
    let refused = Process::spawn(serve::broker(&data, &settings)).ended();
    assert!(refused.says("was not finished"), "{refused:?}");

    // The marker holds these flags, and the line is refused if they differ.
    let line = ["store", "restore", text(&data), "--groups", "2", "--at", "4102444800000"];
    let repeated = run(&[&line[..], &settings].concat());
    assert!(repeated.code == Some(0) && repeated.says("broker-a stays"), "{repeated:?}");

    let server = Server::in_directory(&data, &[vec!["--groups", "2"], settings].concat());
    server.until("tail Orders --from begin", |ran| ran.says("at broker-a") && ran.says("at broker-b"));
}
