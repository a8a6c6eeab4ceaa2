//! Promised settings belong to the replica group, and `cluster config set` works with a host down.

use crate::support::eventually_blocking;
use crate::support::trio::{overview, Trio, NAME};

#[track_caller]
fn await_retention(trio: &Trio, node: usize, hours: &str) {
    let show = ["cluster", "config", &trio.nodes[node].broker, "--format", "{key}={value}"];
    trio.until(&show, |ran| ran.out.lines().any(|line| line.strip_prefix("fileReservedTime=") == Some(hours)));
}

#[test]
fn gp_6_a_longer_retention_reaches_a_lost_host_and_outlasts_a_restart_of_all() {
    let mut trio = Trio::start(&["fileReservedTime=48"]);
    let lost = trio.master();
    // A silent host stays in the routes for a while, so the command has to follow the election.
    trio.nodes[lost].process.as_ref().unwrap().signal(libc::SIGSTOP);
    trio.done(&["cluster", "config", "set", "all", "--slaves", "fileReservedTime=720"]);
    trio.kill(lost);
    let passed = trio.run(&["cluster", "config", "set", "nameserver", "maxBrokers=500"]);
    assert!(passed.code == Some(0) && passed.err.contains("is left out"), "{passed:?}");

    trio.start_node(lost);
    trio.whole();
    await_retention(&trio, lost, "720");
    trio.until(&["cluster", "health"], |ran| ran.out.contains("cluster config set nameserver"));
    trio.done(&["cluster", "config", "set", "nameserver", "maxBrokers=500"]);
    trio.until(&["cluster", "health"], |ran| ran.code == Some(0) && !ran.out.contains("settings differ"));

    (0..3).for_each(|node| trio.kill(node));
    trio.start_all();
    trio.whole();
    (0..3).for_each(|node| await_retention(&trio, node, "720"));
}

#[test]
fn gp_6_a_member_that_promises_less_is_the_last_choice() {
    let trio = Trio::start(&[]);
    let group = trio.group_when(|_| true);
    // Of equal members, the lowest id would win.
    let (id, member) = group.members.iter().find(|(id, _)| group.master != Some(**id)).unwrap();
    let alone =
        trio.until(&["cluster", "config", "set", &member.address, "fileReservedTime=1"], |it| it.code == Some(0));
    assert!(alone.err.contains("only this slave"), "{alone:?}");
    for node in &trio.nodes {
        eventually_blocking(|| {
            let report = overview(&node.nameserver)?.groups.remove(NAME)?.living.remove(id)?;
            serde_json::to_value(report).unwrap().get("promisesLess").map(drop)
        });
    }
    let planned = trio.run(&["broker", "promote", NAME, "--id", &id.to_string(), "--dry-run"]);
    assert!(planned.err.contains("promise less than the master's"), "{planned:?}");
    trio.done(&["broker", "promote", NAME, "--yes"]);
    assert_ne!(trio.group_when(|next| next.epoch != group.epoch).master, Some(*id));
}
