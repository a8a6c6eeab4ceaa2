//! `metaq store recover`, as docs/recovery.md uses it.

use std::fs;

use crate::support::trio::{NAME, Trio};

/// Returns a cluster that has one message and a changed setting, and whose nodes are all killed.
fn lost_cluster() -> Trio {
    let mut trio = Trio::start(&[]);
    trio.send("before");
    trio.done(&["cluster", "config", "set", "all", "fileReservedTime=168"]);
    let data = trio.nodes[2].data.display().to_string();
    trio.exits(&["store", "recover", &data, "--yes"], 1, "stop it first");
    (0..3).for_each(|n| trio.kill(n));
    trio
}

#[test]
#[ignore = "long tier"]
fn a_recovered_node_serves_alone_and_refuses_a_node_from_before_until_that_is_new() {
    let mut trio = lost_cluster();
    let data = trio.nodes[2].data.display().to_string();
    let record = || fs::read(format!("{data}/config/member.json")).unwrap();
    let before = record();
    trio.until(&["store", "recover", &data, "--dry-run"], |ran| {
        ran.says("LAST MESSAGE") && ran.says("nothing was changed")
    });
    trio.exits(&["store", "recover", &data], 2, "--yes");
    assert_eq!(record(), before);

    trio.done(&["store", "recover", &data, "--alone", "--yes"]);
    trio.start_node(2);
    trio.send("alone");
    trio.until(&["cluster", "health"], |ran| ran.code == Some(0) && ran.says("each message has one copy"));

    let ended = trio.up(0, &["--peers", &trio.nameservers]).ended();
    assert!(ended.code == Some(1) && ended.says("from before the recovery"), "{ended:?}");
    // A second recovered node is refused too, and takes no part of the controllers' majority with it.
    trio.done(&["store", "recover", &trio.nodes[1].data.display().to_string(), "--yes"]);
    let ended = trio.up(1, &["--peers", &trio.nameservers]).ended();
    assert!(ended.code == Some(1) && ended.says("formed without it"), "{ended:?}");
    for n in 0..2 {
        fs::rename(&trio.nodes[n].data, trio.directory.path().join(format!("before-{n}"))).unwrap();
        trio.start_node(n);
    }
    assert_eq!(trio.whole().min_in_sync, 2);
    trio.until("cluster controllers", |ran| ran.out.matches("voter").count() == 2);
    trio.kill(2);
    trio.send("after");
    assert_eq!(trio.bodies(), ["before", "alone", "after"].map(str::to_owned).into());
    trio.until(&["cluster", "config", NAME], |ran| ran.says("168"));
}

#[test]
fn a_node_that_was_recovered_by_mistake_leaves_its_running_cluster_alone() {
    let mut trio = Trio::start(&[]);
    trio.stop(2);
    trio.done(&["store", "recover", &trio.nodes[2].data.display().to_string(), "--yes"]);
    trio.send("meanwhile");
    let ended = trio.up(2, &["--peers", &trio.nameservers]).ended();
    assert!(ended.code == Some(1) && ended.says("its replica group still runs"), "{ended:?}");
    trio.send("afterwards");
    assert_eq!(trio.bodies().len(), 2);
}

#[test]
#[ignore = "long tier"]
fn a_retired_group_stays_retired_and_a_missing_store_is_named() {
    let mut trio = Trio::new(&[]);
    let start = |trio: &mut Trio, n: usize, groups: &str| {
        trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.nameservers, "--groups", groups]));
    };
    for n in 0..3 {
        // No other test has these addresses. Each group takes further ports.
        trio.nodes[n].broker = format!("127.{}.100.{}:11211", 1 + std::process::id() % 250, n + 1);
        start(&mut trio, n, "3");
    }
    trio.until("cluster health", |ran| ran.out.matches("2 of 2 slaves in sync").count() == 3);
    trio.until("broker retire broker-c --force --yes", |ran| ran.code == Some(0));
    trio.send("before");
    (0..3).for_each(|n| trio.kill(n));

    let recover = |n: usize| format!("store recover {} --alone --yes", trio.nodes[n].data.display());
    fs::remove_dir_all(trio.nodes[1].data.join("group-2")).unwrap();
    trio.exits(&recover(1), 1, "the cluster also had broker-b");
    trio.exits(&(recover(1) + " --force"), 0, "the cluster also had broker-b");
    trio.exits(&format!("store recover {}/group-2 --yes", trio.nodes[0].data.display()), 1, "as a whole");
    assert!(!trio.done(&recover(0)).contains("broker-c"));
    start(&mut trio, 0, "2");
    trio.send("after");
    trio.kill(0);
    start(&mut trio, 0, "3");
    trio.nodes[0].process.as_ref().unwrap().wait_for("broker-c is retired");
}

#[test]
fn a_log_that_was_cut_short_is_recovered_only_by_force() {
    let mut trio = Trio::start(&[]);
    trio.send("before");
    trio.stop(2);
    let data = trio.nodes[2].data.clone();
    fs::write(data.join("commitlog/00000000000000000000"), vec![0; 4 << 20]).unwrap();
    let recover = format!("store recover {} --yes", data.display());
    trio.exits(&recover, 1, "lacks a part");
    assert!(trio.exits(&format!("store recover {} --dry-run", data.display()), 1, "not whole").says("LOG END"));
    assert!(data.join("controller/state").exists());
    trio.done(&(recover + " --force"));
}

#[test]
fn a_folder_without_a_store_or_without_a_past_is_not_recovered() {
    let trio = Trio::new(&[]);
    let recover = format!("store recover {} --yes", trio.nodes[0].data.display());
    trio.exits(&recover, 1, "there is no store");
    trio.up(0, &["--peers", &trio.nameservers]).line("ready");
    trio.until(&recover, |ran| ran.code == Some(1) && ran.says("never a member"));
}
