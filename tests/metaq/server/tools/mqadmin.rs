//! `mqadmin` and `--cluster` with two clusters at one NameServer.

use super::{start_broker, start_site};
use crate::support::Server;

/// Clusters Test and Live, each with one broker and one queue of topic T; `test` has one message and `live` two.
fn two_clusters() -> (Server, Server, Server) {
    let site = start_site();
    let test = start_broker(&site, "Test", "test", 0, &[]);
    let live = start_broker(&site, "Live", "live", 0, &[]);
    site.done("topic create T -q 1");
    site.done("send T t0 --cluster Test");
    site.done("send T l0 l1 --cluster Live");
    (site, test, live)
}

#[test]
fn delete_topic_deletes_in_the_named_cluster_only() {
    let (site, _test, _live) = two_clusters();
    site.done("topic order T --fix test:1 --fix live:1");
    site.exits("mqadmin deleteTopic -t T", 2, "several clusters: Live, Test");
    site.exits("topic delete T", 2, "delete topic T in clusters Live and Test with 3 messages");
    site.exits("topic delete T --broker test --yes", 2, "not from one broker");
    site.done("mqadmin deleteTopic -c Test -t T");
    assert_eq!(site.rows("tail T", "{broker}:{body}"), "live:l0|live:l1");
    assert_eq!(site.rows("topic list --cluster Test", "{topic}"), "");
    assert_eq!(site.rows("topic order T", "{broker}"), "live|test", "RocketMQ's tool keeps the order configuration");

    site.exits("mqadmin deleteTopic -c Test -t T", 1, "topic `T` not found in cluster `Test`");
    site.done("topic create T -q 1 --cluster Test");
    site.done("topic delete T --cluster Test --yes");
    assert_eq!(site.rows("topic order T", "{broker}"), "live");
    assert_eq!(site.rows("tail T", "{body}"), "l0|l1");
}

#[test]
fn an_unknown_cluster_is_an_error_for_every_command() {
    let (site, _test, live) = two_clusters();
    site.done("group create g");
    for command in [
        "updateTopic -t New",
        "updateTopicPerm -t T -p 4",
        "deleteTopic -t T",
        "updateSubGroup -g new",
        "deleteSubGroup -g g",
        "resetOffsetByTime -g g -t T -s now",
        "skipAccumulatedMessage -g g -t T",
        "queryMsgById -i 00 -s true",
        "queryMsgByUniqueKey -i 00 -t T",
        "queryMsgByKey -t T -k k",
        "topicStatus -t T",
        "consumerProgress",
        "clusterList",
        "brokerStatus",
    ] {
        site.exits(&format!("mqadmin {command} -c Lvie"), 1, "cluster `Lvie` is not registered");
    }
    site.exits("send T x --cluster Liv", 1, "did you mean `Live`?");
    site.exits(
        &format!("mqadmin updateTopic -t New -c Test -b {}", live.broker()),
        1,
        "not registered in cluster `Test`",
    );
    site.exits("tail T -g g --cluster Test", 2, "`--group` cannot be limited to some brokers");
    assert_eq!(site.rows("topic list", "{topic}:{brokers}:{perm}"), "T:2:rw");
    assert_eq!(site.rows("group list", "{group}"), "g");
    assert_eq!(site.rows("cluster list --cluster Live", "{broker}"), "live");
}

#[test]
fn topics_and_groups_are_changed_in_the_named_cluster_only() {
    let (site, test, _live) = two_clusters();
    site.done("mqadmin updateTopic -c Live -t T -r 1 -w 1 -o true");
    site.exits("mqadmin updateTopic -c Test -t T -r 2 -w 2 -o true", 1, "the keys of T would move");
    site.done("topic order T --fix test:2 --cluster Test --ordered ignore");
    site.done("mqadmin updateTopic -c Test -t T -r 2 -w 2 -o true");
    assert_eq!(site.rows("topic order T", "{broker}:{queues}"), "live:1|test:2");
    site.done("topic order T --fix test:1 --cluster Test --ordered ignore");
    site.done("mqadmin updateTopicPerm -c Test -t T -p 4");
    assert_eq!(site.rows("topic order T", "{broker}:{queues}"), "live:1|test:1");
    assert_eq!(site.rows("topic list --cluster Test", "{queues}:{perm}"), "2:r");
    assert_eq!(site.rows("topic list --cluster Live", "{queues}:{perm}"), "1:rw");

    site.done("group create g");
    site.done("mqadmin updateSubGroup -c Test -g g -r 3");
    let retries = |cluster| site.json(&format!("group show g --cluster {cluster}"))["retriesMax"].clone();
    assert_eq!((retries("Test"), retries("Live")), (3.into(), 16.into()));

    site.done("topic create %DLQ%g -q 1");
    site.done(&format!("mqadmin deleteSubGroup -b {} -g g", test.broker()));
    site.exits("group show g --cluster Test", 1, "not found");
    assert_eq!(site.rows("dlq list --cluster Test", "{group}"), "g", "with -b the dead letters stay");
    site.done("mqadmin deleteSubGroup -c Live -g g");
    assert_eq!(site.rows("dlq list --cluster Live", "{group}"), "");
    assert_eq!(site.rows("dlq list --cluster Test", "{group}"), "g");
}

#[test]
fn options_that_narrow_a_reset_are_obeyed_or_refused() {
    let (site, _test, live) = two_clusters();
    site.done("group create g");
    site.done("group reset g T --to begin --yes");
    let committed = || site.rows("group lag g", "{broker}:{committed}");
    let reset = |more: &str| format!("mqadmin resetOffsetByTime -g g -t T {more}");
    site.done(&reset("-s now -f false"));
    site.done("mqadmin skipAccumulatedMessage -g g -t T -f false");
    site.exits(&reset("-s 0 -o 1"), 2, "an offset belongs to one queue");
    assert_eq!(committed(), "live:0|test:0");
    site.done(&reset(&format!("-s now -b {} -q 0 -o 1", live.broker())));
    assert_eq!(committed(), "live:1|test:0");
    site.done("mqadmin skipAccumulatedMessage -g g -t T -c Test");
    assert_eq!(committed(), "live:1|test:1");
    site.done(&reset("-s 0 -f false -c Live"));
    assert_eq!(committed(), "live:0|test:1");
}

#[test]
fn commands_that_only_read_in_apaches_tool_change_nothing() {
    let (site, _test, _live) = two_clusters();
    site.done("group create g");
    site.done("group reset g T --to begin --yes");
    assert_eq!(site.done("mqadmin consumeMessage -t T -g g").lines().count(), 3);
    assert_eq!(site.rows("group lag g", "{committed}"), "0|0");
    let id = site.rows("tail T --cluster Test", "{offsetId}");
    assert!(site.done(&format!("mqadmin queryMsgById -t T -i {id} -g g")).contains("t0"));
    site.exits(&format!("mqadmin queryMsgById -i {id} -s true -c Live"), 1, "not found in cluster `Live`");
    assert_eq!(site.json("topic show T")["messages"], 3);
}

#[test]
fn update_topic_reads_every_queue_that_it_writes() {
    let site = start_site();
    let _broker = start_broker(&site, "C", "a", 0, &[]);
    for (options, read) in [("-w 4", 8), ("-w 16", 16), ("-w 16 -r 20", 20)] {
        site.done(&format!("mqadmin updateTopic -c C -t T {options}"));
        assert_eq!(site.json("cluster export topics")[0]["readQueueNums"], read, "{options}");
    }
}
