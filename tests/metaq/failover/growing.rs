//! A single `metaq up` becomes a group of three, in the right order and in the wrong one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::support::trio::{NAME, Trio};

const MESSAGES: usize = 100;

/// Runs the first node alone. It leaves the topic `Old` with its messages, and the group `billing` at offset 40.
fn run_single(trio: &mut Trio) {
    let mut single = trio.up(0, &[]);
    single.line("ready");
    trio.nodes[0].process = Some(single);
    let peers = std::mem::replace(&mut trio.tools.nameservers, trio.nodes[0].nameserver.clone());
    let body = "x".repeat(2_000);
    trio.done(&["topic", "create", "Old", "--queues", "1"]);
    trio.done(&[&["send", "Old"], &[body.as_str(); MESSAGES][..]].concat());
    trio.done(&["tail", "Old", "-g", "billing", "--from", "begin", "--max", "40"]);
    trio.tools.nameservers = peers;
    trio.stop(0);
}

/// Moves the single node's folder aside, forms a group with one message, and stops its first node. Returns that folder.
fn form_without_it(trio: &mut Trio) -> PathBuf {
    let old = trio.directory.path().join("old");
    std::fs::rename(&trio.nodes[0].data, &old).unwrap();
    trio.start_all();
    trio.whole();
    trio.send("of the group");
    trio.stop(0);
    old
}

#[track_caller]
fn has_all_of_the_single_node(trio: &Trio) {
    let tail = ["tail", "Old", "--from", "begin", "--format", "{offset}"];
    trio.until(&tail, |ran| ran.out.lines().count() == MESSAGES);
    trio.until(&["group", "lag", "billing", "--format", "{topic} {committed}"], |ran| ran.out.trim() == "Old 40");
}

fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let read = |path: PathBuf| match path.is_dir() {
        true => files(&path),
        false => [(path.clone(), std::fs::read(path).unwrap())].into(),
    };
    paths.flat_map(read).collect()
}

fn has_topic(folder: &Path, topic: &str) -> bool {
    let mut tables = files(&folder.join("config")).into_iter();
    // The file or its journal, but no backup.
    tables.any(|(path, content)| {
        let name = path.file_name().unwrap().to_str().unwrap();
        name.starts_with("topics") && !name.ends_with(".bak") && String::from_utf8_lossy(&content).contains(topic)
    })
}

#[test]
fn a_single_node_serves_until_a_second_member_has_caught_up() {
    let mut trio = Trio::new(&[]);
    run_single(&mut trio);
    let slow_copy = "haFlowControlEnable=true\nmaxHaTransferByteInSecond=1000\n";
    std::fs::write(trio.nodes[0].data.join("config/broker.properties"), slow_copy).unwrap();
    trio.start_all();
    let shows_progress = |said: &str| said.contains("a second member to catch up") && said.contains("lacks 0.2 MiB");
    trio.until(&["cluster", "health"], |ran| shows_progress(&ran.out));
    trio.until(&["cluster", "list"], |ran| shows_progress(&ran.err));
    trio.send("during the copy");
    assert!(shows_progress(&trio.run(&["cluster", "health"]).out));

    trio.done(&["cluster", "config", "set", NAME, "haFlowControlEnable=false"]);
    trio.whole();
    assert_eq!(trio.master(), 0);
    trio.kill(0);
    trio.send("after an election");
    has_all_of_the_single_node(&trio);
    assert!(trio.bodies().contains("during the copy"));
}

#[test]
#[ignore = "long tier"]
fn a_store_that_meets_a_foreign_group_is_refused_unchanged_and_the_way_out_works() {
    let mut trio = Trio::new(&[]);
    run_single(&mut trio);
    trio.nodes[0].data = form_without_it(&mut trio);
    let before = files(&trio.nodes[0].data);
    let ended = trio.up(0, &["--peers", &trio.nameservers]).ended();
    assert!(ended.code == Some(1) && ended.says("another history") && ended.says("`metaq store recover`"), "{ended:?}");
    assert!(files(&trio.nodes[0].data) == before, "a file has changed");

    for n in 1..3 {
        trio.kill(n);
        std::fs::remove_dir_all(&trio.nodes[n].data).unwrap();
    }
    trio.start_all();
    trio.whole();
    has_all_of_the_single_node(&trio);
}

/// An earlier release admitted such a store. So do the controllers if it has a member's file.
#[test]
#[ignore = "long tier"]
fn members_of_two_histories_keep_their_tables_through_a_forced_election() {
    let mut trio = Trio::new(&[]);
    run_single(&mut trio);
    let old = form_without_it(&mut trio);
    let group = trio.group_when(|group| group.set.len() == 2);
    let id = group.members.keys().find(|id| !group.set.contains(id)).unwrap().to_string();
    for name in ["controller", "config/member.json"] {
        std::fs::rename(trio.nodes[0].data.join(name), old.join(name)).unwrap();
    }
    // No epoch can begin below a log's last one, and both histories have drawn their numbers.
    std::fs::write(old.join("epochFileCheckpoint"), "1\n0\n1000-0\n").unwrap();
    trio.nodes[0].data = old;
    trio.start_node(0);
    trio.until(&["cluster", "health"], |ran| ran.out.contains("nothing in common") && ran.out.contains("another name"));

    trio.exits(&["broker", "promote", NAME, "--id", &id, "--yes"], 1, "not known to have every acknowledged message");
    assert_ne!(trio.master(), 0);
    trio.done(&["broker", "promote", NAME, "--id", &id, "--force", "--yes"]);
    trio.until(&["cluster", "health"], |ran| {
        let refuses =
            |address: &str| ran.out.lines().any(|row| row.contains(address) && row.contains("nothing in common"));
        trio.nodes[1..].iter().all(|node| refuses(&node.broker))
    });
    trio.stop(2);
    assert!(has_topic(&trio.nodes[2].data, "Orders") && !has_topic(&trio.nodes[2].data, "\"Old\""));
    std::fs::remove_dir_all(&trio.nodes[2].data).unwrap();
    trio.start_node(2);
    trio.send("in the old history");
    has_all_of_the_single_node(&trio);
}
