//! `metaq cluster import`.

use serde_json::{Value, json};

use super::{start_broker, start_site};
use crate::support::{Server, put};

fn import(site: &Server, kind: &str, entries: &Value) -> String {
    format!("cluster import {kind} {}", put(site.directory(), "import.json", entries.to_string().as_bytes()))
}

#[test]
fn an_import_shows_its_changes_and_keeps_unread_queues() {
    let site = start_site();
    let _brokers = ["a", "b"].map(|name| start_broker(&site, "C", name, 0, &[]));
    site.done("topic create Pay -q 32 --order");
    site.done("group create g --orderly true");
    site.done("group reset g Pay --to begin --yes");
    site.done("send Pay unread --queue a/31");
    let topics = import(&site, "topics", &json!([{ "topicName": "Pay", "order": true }, { "topicName": "New" }]));
    site.exits(&format!("{topics} --yes"), 1, "the keys of Pay would move");
    site.done("topic order Pay --fix a:16 --fix b:16 --ordered ignore");
    assert_eq!(
        site.rows(&format!("{topics} --dry-run"), "{name}={changes}"),
        "Pay=a: writeQueueNums 32 -> 16; b: readQueueNums 32 -> 16, writeQueueNums 32 -> 16|New=new"
    );
    site.exits(&format!("{topics} --yes"), 0, "group g has 1 unconsumed message");
    assert_eq!(site.rows("tail Pay", "{body}"), "unread");
    assert_eq!(site.rows("topic order Pay", "{queues}"), "16|16");
    site.exits("topic create Pay --replace", 1, "the keys of Pay would move");
    site.done("topic order Pay --fix a:8 --fix b:8 --ordered ignore");
    site.exits("topic create Pay --replace", 0, "were not drained");
    let lopsided = import(&site, "topics", &json!([{ "topicName": "New", "readQueueNums": 2 }]));
    site.exits(&format!("{lopsided} --dry-run"), 0, "16 write queues and 2 read queues");

    let groups = import(&site, "groups", &json!([{ "groupName": "g" }]));
    site.exits(&format!("{groups} --yes"), 0, "group g: consumeMessageOrderly true -> false");
}

#[test]
fn an_import_is_read_strictly_and_takes_apaches_files() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    for (kind, entries, code, says) in [
        ("topics", json!([{ "topicName": "Pay", "partitions": 32 }]), 2, "unknown key `partitions`"),
        ("topics", json!([{ "topicName": "Pay" }, { "topicName": "Pay" }]), 2, "listed twice"),
        ("groups", json!([{ "groupName": "g", "groupRetryPolicy": { "kind": 1 } }]), 2, "unknown key `kind`"),
        (
            "groups",
            json!([{ "groupName": "g", "groupRetryPolicy": { "type": "LINEAR" } }]),
            2,
            "unknown value `LINEAR`",
        ),
        ("groups", json!([{ "groupName": "g", "retryQueueNums": -1 }]), 2, "at least 0"),
        ("groups", json!([{ "groupName": "TOOLS_CONSUMER", "consumeEnable": false }]), 1, "system group"),
    ] {
        site.exits(&format!("{} --yes", import(&site, kind, &entries)), code, says);
    }
    for (kind, table, text) in [
        ("topics", "topicConfigTable", include_str!("../../../vectors/store/captured/config/topics.json")),
        (
            "groups",
            "subscriptionGroupTable",
            include_str!("../../../vectors/store/captured/config/subscriptionGroup.json"),
        ),
    ] {
        let entries =
            serde_json::from_str::<Value>(text).unwrap()[table].as_object().unwrap().values().cloned().collect();
        site.done(&format!("{} --dry-run", import(&site, kind, &entries)));
    }
    let typed = import(&site, "topics", &json!([{ "topicName": "T", "attributes": { "message.type": "FIFO" } }]));
    site.done(&format!("{typed} --yes"));
    assert_eq!(site.rows(&format!("{typed} --dry-run"), "{changes}"), "none");
}

#[test]
fn an_import_takes_every_topic_of_an_application_and_names_those_that_it_takes_for_a_brokers() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    let of_applications = [("Orders", 6), ("SMS_REPLY_TOPIC", 6), ("Template", 7)];
    let of_release_4 = [("Old", 7), ("Old_REPLY_TOPIC", 6), ("old-a", 7), ("SELF_TEST_TOPIC", 6), ("%RETRY%g", 6)];
    let of_release_5 = [("rmq_sys_REVIVE_LOG_Old", 6), ("rmq_sys_SYNC_BROKER_MEMBER_old-a", 1)];
    let file = |topics: &[&[(&str, i32)]]| {
        let entry = |&(name, perm): &(&str, i32)| (name.to_owned(), json!({ "topicName": name, "perm": perm }));
        let table: Value = topics.concat().iter().map(entry).collect();
        import(&site, "topics", &json!({ "topicConfigTable": table }))
    };
    let expect = |topics: &[&[(&str, i32)]], taken: &str, left_out: Option<&str>| {
        let ran = site.exits(&format!("{} --dry-run --format {{name}}", file(topics)), 0, "");
        assert_eq!(Vec::from_iter(ran.out.lines()).join(" "), taken);
        assert_eq!(ran.err.lines().find_map(|line| Some(line.split_once("a broker's name: ")?.1)), left_out);
    };
    let all = "Orders SMS_REPLY_TOPIC Template";
    expect(&[&of_applications], all, None);
    expect(&[&of_applications, &[("C_REPLY_TOPIC", 6)]], all, Some("C_REPLY_TOPIC"));
    expect(&[&of_applications, &of_release_4, &of_release_5], all, Some("Old, Old_REPLY_TOPIC, old-a"));
    expect(&[&of_applications, &of_release_4], "Orders SMS_REPLY_TOPIC", Some("Old, Old_REPLY_TOPIC, Template, old-a"));

    let line = file(&[&of_applications, &of_release_4, &of_release_5]);
    site.exits(&format!("{line} --yes"), 0, "Old, Old_REPLY_TOPIC, old-a");
    site.until("topic list --format {topic}", |ran| Vec::from_iter(ran.out.lines()).join(" ") == all);
}
