//! Changed settings belong to the replica group, and `cluster config set` works with a host down.

use crate::support::eventually_blocking;
use crate::support::trio::{NAME, Trio, overview};

/// With the default levels, the first is a second.
const LEVELS: &str = "messageDelayLevel=1h 1s";

#[track_caller]
fn await_retention(trio: &Trio, node: usize, hours: &str) {
    let show = ["cluster", "config", &trio.nodes[node].broker, "--format", "{key}={value}"];
    trio.until(&show, |ran| ran.out.lines().any(|line| line.strip_prefix("fileReservedTime=") == Some(hours)));
}

#[test]
#[ignore = "long tier"]
fn a_longer_retention_reaches_a_lost_host_and_outlasts_a_restart_of_all() {
    let mut trio = Trio::start(&["fileReservedTime=48"]);
    let lost = trio.master();
    // A silent host stays in the routes for a while, so the command has to follow the election.
    trio.nodes[lost].process.as_ref().unwrap().signal(libc::SIGSTOP);
    trio.done(&["cluster", "config", "set", "all", "--slaves", "fileReservedTime=720"]);
    trio.kill(lost);
    let passed = trio.run(&["cluster", "config", "set", "nameserver", "maxBrokers=500"]);
    assert!(passed.code == Some(3) && passed.err.contains("lacks the change"), "{passed:?}");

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
fn a_change_holds_at_every_member_whatever_its_flags_say() {
    let mut trio = Trio::start(&["cleanFileForciblyEnable=true"]);
    let away = (trio.master() + 1) % 3;
    let slave = trio.nodes[(away + 1) % 3].broker.clone();
    let refuses = |trio: &Trio, server: &str, setting: &str, why: &str| {
        trio.until(&["cluster", "config", "set", server, setting], |ran| ran.code == Some(1) && ran.says(why));
    };
    refuses(&trio, &slave, "cleanFileForciblyEnable=false", "set by the server's command line");
    refuses(&trio, &slave, "brokerPermission=4", "set by the master");
    refuses(&trio, NAME, "listenPort=4000", "set by --broker");

    trio.kill(away);
    let change = ["cluster", "config", "set", NAME, "cleanFileForciblyEnable=false", "brokerPermission=2"];
    trio.until(&change, |ran| ran.code == Some(0));
    refuses(&trio, &slave, "cleanFileForciblyEnable=true", "set by the replica group");
    trio.start_node(away);
    trio.whole();
    promote(&trio, away);
    (0..3).for_each(|node| trio.kill(node));
    trio.start_all();
    trio.whole();
    for node in &trio.nodes {
        let show = ["cluster", "config", &node.broker, "--format", "{key}={value}"];
        let shown = trio.until(&show, |ran| ran.code == Some(0)).out;
        assert!(change[4..].iter().all(|pair| shown.lines().any(|line| line == *pair)), "{shown}");
    }
}

#[test]
fn the_retention_of_a_restored_group_stays_when_failover_is_turned_off() {
    let mut trio = Trio::start(&[]);
    (0..3).for_each(|node| trio.stop(node));
    // A restore brings this file, and none of the member's own settings.
    for node in &trio.nodes {
        let settings = r#"{"settings":{"fileReservedTime":"720"}}"#;
        std::fs::write(node.data.join("config/groupSettings.json"), settings).unwrap();
    }
    trio.start_all();
    trio.whole();

    trio.done(&["broker", "manual", NAME, "--yes"]);
    for node in &trio.nodes {
        let saved = || std::fs::read_to_string(node.data.join("config/member.json")).ok();
        eventually_blocking(|| saved().filter(|saved| saved.contains("released")));
    }
    (0..3).for_each(|node| trio.stop(node));
    trio.settings.push("enableFailover=false".to_owned());
    trio.start_all();
    (0..3).for_each(|node| await_retention(&trio, node, "720"));
    assert!(trio.nodes.iter().all(|node| !node.data.join("config/groupSettings.json").exists()));
}

#[test]
fn a_member_that_promises_less_is_the_last_choice() {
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

#[test]
fn no_member_saves_what_its_next_start_would_refuse() {
    let trio = Trio::start(&[]);
    for (setting, why) in [
        ("brokerHeartbeatInterval=2000", "at most half of"),
        ("enableFailover=false", "metaq broker manual"),
        ("brokerClusterName=Other", "refuse another name"),
        ("brokerName=other", "belongs to its replica group"),
    ] {
        trio.until(&["cluster", "config", "set", NAME, "--slaves", setting], |it| it.code == Some(1) && it.says(why));
    }
}

#[test]
#[ignore = "long tier"]
fn an_empty_member_takes_the_promises_of_its_group_but_not_another_segment_size() {
    let mut trio = Trio::start(&[LEVELS]);
    let promises = ["cluster", "config", "set", NAME, "flushDiskType=ASYNC_FLUSH", LEVELS];
    trio.until(&promises, |ran| ran.code == Some(0));
    trio.until("send Orders late --delay 1", |ran| ran.code == Some(0));
    let wiped = (trio.master() + 1) % 3;
    trio.stop(wiped);
    trio.settings.clear();

    // The controller keeps its files.
    let wipe = |trio: &Trio| {
        for entry in std::fs::read_dir(&trio.nodes[wiped].data).unwrap().map(Result::unwrap) {
            match entry.file_name().to_str() {
                Some("controller" | "namesrv") => {}
                _ if entry.path().is_dir() => std::fs::remove_dir_all(entry.path()).unwrap(),
                _ => std::fs::remove_file(entry.path()).unwrap(),
            }
        }
    };
    wipe(&trio);
    let refused = trio.up(wiped, &["--peers", &trio.nameservers, "--set", "mappedFileSizeCommitLog=8388608"]).ended();
    assert!(refused.code == Some(1) && refused.says("=8388608, but its master has 4194304"), "{refused:?}");

    wipe(&trio);
    trio.start_node(wiped);
    trio.whole();
    let show = ["cluster", "config", &trio.nodes[wiped].broker, "--json"];
    let shown = trio.until(&show, |ran| ran.code == Some(0)).out;
    assert!(shown.contains("ASYNC_FLUSH\"") && shown.contains("1h 1s") && !shown.contains("inEffect\":\""), "{shown}");
    assert!(!shown.contains(r#""value":"SYNC_FLUSH""#), "{shown}");
    // The NameServer that has just started may not know that member yet.
    let show = ["cluster", "config", &trio.nodes[(wiped + 1) % 3].broker, "-k", "flushDiskType", "--json"];
    let running: serde_json::Value = serde_json::from_str(&trio.until(&show, |ran| ran.code == Some(0)).out).unwrap();
    assert_eq!(running[0]["inEffect"], "SYNC_FLUSH", "a running member does not reopen its store by itself");

    assert_late_message_waits_at(&trio, wiped);
}

#[test]
fn a_member_that_was_down_copies_delayed_messages_with_the_levels_of_its_group() {
    let mut trio = Trio::start(&[LEVELS]);
    trio.send("first");
    let away = (trio.master() + 1) % 3;
    trio.stop(away);
    trio.until(&["cluster", "config", "set", NAME, LEVELS], |ran| ran.code == Some(0));
    trio.until("send Orders late --delay 1", |ran| ran.code == Some(0));
    trio.settings.clear();
    trio.start_node(away);
    trio.whole();
    assert_late_message_waits_at(&trio, away);
}

#[test]
#[ignore = "long tier"]
fn a_member_that_restarts_after_its_master_keeps_that_masters_delays() {
    let mut trio = Trio::start(&[]);
    trio.send("first");
    let changed = trio.until(&["cluster", "config", "set", NAME, LEVELS], |ran| ran.code == Some(0));
    assert!(changed.err.contains("restart them too"), "{changed:?}");
    let early = (trio.master() + 1) % 3;
    let late = (early + 1) % 3;
    restart(&mut trio, early);
    promote(&trio, early);
    trio.until("send Orders late --delay 1", |ran| ran.code == Some(0));
    trio.group_when(|group| group.set.len() == 3);
    trio.send("copied");
    restart(&mut trio, late);
    assert_late_message_waits_at(&trio, late);
}

#[test]
fn a_setting_creates_its_built_in_topic_also_if_no_master_has_started_with_it() {
    let mut trio = Trio::start(&[]);
    let slave = (trio.master() + 1) % 3;
    trio.settings.push("traceTopicEnable=true".to_owned());
    restart(&mut trio, slave);
    trio.send("copied");
    promote(&trio, slave);
    trio.until("topic show RMQ_SYS_TRACE_TOPIC", |ran| ran.code == Some(0));
}

fn restart(trio: &mut Trio, node: usize) {
    trio.stop(node);
    trio.start_node(node);
    trio.whole();
}

#[track_caller]
fn promote(trio: &Trio, node: usize) {
    let group = trio.group_when(|_| true);
    // The members that this node was before a wipe have its address too, until they are forgotten.
    let (id, _) = group.members.iter().rfind(|(_, member)| member.address == trio.nodes[node].broker).unwrap();
    trio.done(&["broker", "promote", NAME, "--id", &id.to_string(), "--yes"]);
}

/// Promotes a node that has copied a message of the first of [`LEVELS`].
#[track_caller]
fn assert_late_message_waits_at(trio: &Trio, node: usize) {
    promote(trio, node);
    trio.until("send Orders soon --delay 2", |ran| ran.code == Some(0));
    eventually_blocking(|| trio.bodies().contains("soon"));
    assert!(!trio.bodies().contains("late"), "the copied message waits for the group's level");
}

#[test]
fn a_minimum_of_replicas_that_would_stop_all_sends_is_refused() {
    let trio = Trio::start(&[]);
    let slave = &trio.nodes[(trio.master() + 1) % 3].broker;
    for server in ["all", slave] {
        let refused = trio.run(&["cluster", "config", "set", server, "minInSyncReplicas=9", "--force"]);
        assert!(refused.code == Some(1) && refused.says("of the replica group's 3 members"), "{refused:?}");
    }
    let refused = trio.run(&["cluster", "config", "set", "all", "slaveTimeout=0"]);
    assert!(refused.code == Some(1) && refused.says("sends to broker-a would stop"), "{refused:?}");
    trio.done(&["cluster", "config", "set", "all", "minInSyncReplicas=3"]);
    trio.send("still");
}
