//! What an operator has set up lasts through a switch-over, or `cluster health` says that it would not.

use crate::support::trio::{NAME, Trio};
use crate::support::{Ended, Process, free_address, serve};

/// Waits until `cluster health` passes with these warnings and no others.
#[track_caller]
fn warns(trio: &Trio, expected: &[&str]) -> Ended {
    trio.until(&["cluster", "health"], |ran| {
        // How full the disk is depends on the machine.
        let rows: Vec<_> =
            ran.out.lines().filter(|row| row.starts_with("warning") && !row.contains("% full")).collect();
        let are_expected = rows.len() == expected.len() && rows.iter().zip(expected).all(|(row, it)| row.contains(it));
        ran.code == Some(0) && are_expected
    })
}

#[test]
fn users_and_a_drain_outlast_a_switch_over_without_inner_credentials() {
    let mut trio = Trio::start(&[]);
    warns(&trio, &[]);
    let created = trio.run(&["user", "create", "alice"]);
    assert!(created.code == Some(0) && !created.err.contains("warning"), "{created:?}");
    trio.done(&["acl", "grant", "alice", "Pub", "Topic:Orders"]);
    trio.done(&["cluster", "config", "set", NAME, "brokerPermission=4"]);
    trio.done(&["broker", "promote", NAME, "--yes"]);
    trio.whole();
    trio.until(&["acl", "list"], |ran| ran.out.contains("alice") && ran.out.contains("Topic:Orders"));
    let says_drained =
        |out: &str| out.contains("brokerPermission allows no writes") && out.contains("no client can send");
    trio.until(&["cluster", "health"], |ran| ran.code == Some(1) && says_drained(&ran.out));
    trio.done(&["broker", "undrain", NAME]);

    trio.done(&["cluster", "config", "set", &trio.nodes[(trio.master() + 1) % 3].broker, "traceOn=false"]);
    warns(&trio, &["traceOn (`true`, `false`)"]);
    trio.done(&["cluster", "config", "set", NAME, "traceOn=false"]);
    warns(&trio, &[]);

    let absent = (trio.master() + 1) % 3;
    trio.stop(absent);
    let created = trio.until(&["user", "create", "bob"], |ran| ran.code == Some(0));
    assert!(created.err.contains("saved at the master, but not at the slaves with id"), "{created:?}");
    trio.start_node(absent);
    let group = trio.whole();
    let health = warns(&trio, &["`bob` (only at the master)"]);
    assert!(health.err.contains("healthy, but with") && !health.out.contains(created.out.trim()), "{health:?}");
    let id = group.members.iter().find(|(_, member)| member.address == trio.nodes[absent].broker).unwrap().0;
    let planned = trio.run(&["broker", "promote", NAME, "--id", &id.to_string(), "--dry-run"]);
    assert!(planned.err.contains("other users or rights than the master"), "{planned:?}");
}

#[test]
fn health_names_a_thin_margin_a_peer_without_a_vote_and_a_member_that_is_cut_off() {
    let mut trio = Trio::start(&[]);
    let moved = (trio.master() + 1) % 3;
    trio.stop(moved);
    let old = trio.nodes[moved].nameserver.clone();
    let [first, second] = [1, 2].map(|n| (moved + n) % 3);
    trio.until(&["cluster", "controllers", "--remove", &old, "--yes"], |ran| {
        ran.code == Some(0) || ran.err.contains("there is no controller at")
    });
    trio.tools.nameservers = [first, second].map(|n| trio.nodes[n].nameserver.as_str()).join(";");
    let thin = [
        &format!("does not vote: run `metaq cluster controllers --add {old}`"),
        "2 voters in reach, and an election needs 2",
        "one more loss stops sends",
    ];
    warns(&trio, &[&thin[..], &["is down or out of reach"]].concat());

    // To the controllers, a member whose NameServers lead nowhere is cut off.
    let node = &trio.nodes[moved];
    let nowhere = free_address();
    let flags = ["--failover", "-n", &nowhere, "--listen", &node.broker, "--set", "brokerName=broker-a"];
    let _running = Process::spawn(serve::broker(&node.data, &flags));
    warns(&trio, &[&thin[..], &["runs, but its heartbeats do not reach the controller"]].concat());
    trio.until(&["cluster", "list"], |ran| ran.out.contains("cut off"));
}
