//! Stores whose settings do not say how large their segments are.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::support::{ANY, Server, eventually_blocking, free_address, metaq, run, set_flags, text};

const FIRST: &str = "commitlog/00000000000000000000";

fn printed_size(store: &Path) -> u64 {
    let printed = run(&["broker", "--data", text(store), "-p"]).out;
    printed.lines().find_map(|line| line.strip_prefix("mappedFileSizeCommitLog=")).unwrap().parse().unwrap()
}

#[test]
fn an_empty_slave_takes_its_masters_size_and_keeps_it() {
    let master = Server::with(&set_flags(&["mappedFileSizeCommitLog=20000", "brokerRole=SYNC_MASTER"]));
    let store = TempDir::new().unwrap();
    let place = format!("--data {} --listen {ANY} -n {}", text(store.path()), master.nameserver());
    let start = || Server::spawn(metaq(&format!("broker {place} --broker-id 1 --set brokerName=broker-a")));
    let send = |bytes| master.until(&["send", "Orders", &"x".repeat(bytes)], |ran| ran.code == Some(0));

    let slave = start();
    send(10);
    assert!(!master.run("cluster health").says("mappedFileSizeCommitLog"));
    slave.end(libc::SIGKILL);
    // As a crash during recovery can leave it.
    fs::OpenOptions::new().write(true).open(store.path().join(FIRST)).unwrap().set_len(16_384).unwrap();
    assert_eq!(printed_size(store.path()), 20_000);

    let _slave = start();
    (0..12).for_each(|_| drop(send(3_000)));
    eventually_blocking(|| fs::read(store.path().join(FIRST)).ok() == fs::read(master.directory().join(FIRST)).ok());
}

#[test]
fn a_slave_that_knows_only_the_ha_port_takes_the_size_too() {
    let master = Server::with(&["--broker", &free_address()]);
    let store = TempDir::new().unwrap();
    let source = format!("haMasterAddress=127.0.0.1:{}", master.broker().port() + 1);
    let line = format!("broker --data {} --listen {ANY} --broker-id 1 --set {source}", text(store.path()));
    let _slave = Server::spawn(metaq(&line));
    eventually_blocking(|| printed_size(store.path()) == 4 << 20);
}

#[test]
fn a_bound_of_the_size_concerns_only_a_new_store() {
    let store = TempDir::new().unwrap();
    for bound in ["newSegmentSizeMax=100000000", "newSegmentSizeMax=33554432"] {
        let line = format!("broker --data {} --listen {ANY} --set {bound}", text(store.path()));
        Server::spawn(metaq(&line)).stop();
        assert_eq!(printed_size(store.path()), 64 << 20, "{bound}");
    }
}

#[test]
fn a_store_keeps_the_size_that_a_setting_gave_it() {
    let store = TempDir::new().unwrap();
    let server = Server::in_directory(store.path(), &[]);
    server.done("send Orders book");
    server.stop();
    assert_eq!(printed_size(store.path()), 4 << 20);
    assert_eq!(printed_size(crate::released::unpack("2/stopped.tar.gz").path()), 16_384);
}

#[test]
fn a_setting_replaces_a_damaged_record_of_the_size() {
    let store = TempDir::new().unwrap();
    Server::in_directory(store.path(), &[]).stop();
    fs::write(store.path().join("config/segmentSize"), "").unwrap();
    assert!(run(&["broker", "--data", text(store.path()), "-p"]).says("set mappedFileSizeCommitLog"));
    Server::in_directory(store.path(), &[]).stop();
    assert_eq!(printed_size(store.path()), 4 << 20);
}
