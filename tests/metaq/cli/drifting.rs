//! The file is the truth: rights beyond it, several files, a prune by prefix, and drift as an exit code.

use crate::support::{Server, put, set_flags};

#[test]
fn rights_beyond_a_users_list_are_named_and_go_only_when_asked() {
    let server = Server::start();
    let file = put(
        server.directory(),
        "users.yaml",
        "users: [{name: shop, rights: [{resource: 'Topic:Orders', allow: Pub}]}, {name: free}]",
    );
    server.done(&format!("cluster apply {file} --yes"));
    server.done("acl grant free Sub Topic:Orders");
    server.done(&format!("cluster apply {file} --dry-run --check"));
    server.done("acl grant shop Sub Topic:Payroll");
    server.done("acl grant shop Pub Topic:Orders --deny --from 10.9.0.0/16");
    let drifted = server.exits(&format!("cluster apply {file} --dry-run --check"), 1, "--prune-rights");
    assert!(drifted.says("Topic:Payroll") && drifted.says("10.9.0.0/16"));
    let ran = server.run(&format!("cluster apply {file} --yes"));
    assert!(ran.code == Some(0) && !ran.says("the cluster is as the file says"));
    assert_eq!(server.rows("acl list shop", "{resource}"), "Topic:Orders|Topic:Orders|Topic:Payroll");
    server.done(&format!("cluster apply {file} --prune-rights --yes"));
    assert_eq!(
        [server.rows("acl list shop", "{resource}"), server.rows("acl list free", "{resource}")],
        ["Topic:Orders"; 2]
    );
    server.done(&format!("cluster apply {file} --dry-run --check"));
}

#[test]
fn several_files_are_one_and_a_prune_keeps_to_its_prefix() {
    let server = Server::with(&set_flags(&["topicsMax=50"]));
    let folder = server.directory();
    let first = put(folder, "a.yaml", "topics: [{name: shop_a, queues: 1}]\n---\ngroups: [{name: shop_g}]\n");
    let second = put(folder, "b.yaml", "\ntopics: [{name: shop_b, queues: 1}]");
    for line in [
        "topic create shop_old",
        "topic create other",
        "group create shop_gone",
        "group reset shop_gone other --to begin --yes",
        "send other x",
    ] {
        server.done(line);
    }
    let apply = format!("cluster apply {first} {second} --prune-prefix shop_");
    assert!(
        server.exits(&format!("{apply} --dry-run --check"), 1, "nothing was changed").out.contains("0 members, lag 1")
    );
    server.done(&format!("{apply} --yes"));
    assert_eq!(
        [server.rows("topic list", "{topic}"), server.rows("group list", "{group}")],
        ["other|shop_a|shop_b", "shop_g"]
    );
    server.done(&format!("{apply} --dry-run --check"));
    server.fails(&format!("cluster apply {second} {second} --yes"), 2, &["b.yaml: line 2", "listed twice"]);

    let many = String::from_iter((0..60).map(|number| format!("- {{name: t{number}, queues: 1}}\n")));
    let large = put(folder, "large.yaml", format!("topics:\n{many}"));
    server.fails(&format!("cluster apply {large} --dry-run"), 2, &["topicsMax is 50"]);
}

#[test]
fn apaches_export_is_imported() {
    let server = Server::start();
    let topic = |name: &str, perm| {
        format!(r#""{name}":{{"topicName":"{name}","readQueueNums":2,"writeQueueNums":2,"perm":{perm},"newer":1}}"#)
    };
    let topics = [topic("T", 6), topic("TBW102", 7), topic("old-broker", 7), topic("%RETRY%g", 6)].join(",");
    let text = format!(
        r#"{{"exportTime":1,"topicConfigTable":{{{topics}}},"subscriptionGroupTable":{{"g":{{"groupName":"g"}}}}}}"#
    );
    let file = put(server.directory(), "metadata.json", text);
    server.fails(&format!("cluster apply {file} --yes"), 2, &["cluster import topics"]);
    for kind in ["topics", "groups"] {
        server.done(&format!("cluster import {kind} {file} --yes"));
    }
    assert_eq!([server.rows("topic list", "{topic}"), server.rows("group list", "{group}")], ["T", "g"]);
    server.fails("mqadmin exportMetadata", 2, &["cluster export"]);
}

#[test]
fn a_group_forgets_one_topic_and_that_is_undone() {
    let server = Server::start();
    server.done("group create g");
    for topic in ["Kept", "Left"] {
        server.done(&format!("topic create {topic} -q 1"));
        server.done(&format!("send {topic} a b c"));
        server.done(&format!("group reset g {topic} --to 1 --yes"));
    }
    assert!(server.run("group forget g Left --dry-run").says("with 2 unread messages"));
    server.done("group forget g Left --yes");
    assert_eq!(server.rows("group lag g", "{topic} {lag}"), "Kept 2");
    server.fails("group forget g Left --yes", 1, &["has no offsets"]);
    server.done("group reset g Left --undo --yes");
    assert_eq!(server.rows("group lag g", "{topic} {lag}"), "Kept 2|Left 2");
    server.done("topic delete Left --yes");
    server.done("topic create Left");
    server.fails("group reset g Left --undo --yes", 1, &["was deleted after that reset"]);
}

#[test]
fn a_load_says_what_it_cannot_do() {
    let server = Server::start();
    server.done("topic create T");
    assert!(server.run_with("send T --input json", r#"{"body":"x","properties":{"DELAY":"17"}}"#).says("--delay"));
    assert!(server.run_with("send T --input json", "{\n  \"body\": \"x\"\n}\n").says("each object needs one line"));
    assert!(server.run("message search T --contains y").says("read 1 message, up to the end"));
}

#[test]
fn a_prefix_with_which_no_name_can_begin_is_refused() {
    let server = Server::start();
    let topics = put(server.directory(), "topics.yaml", "topics: []");
    let users = put(server.directory(), "users.yaml", "users: []");
    for (file, prefix, code, says) in [
        (&topics, "Ord*", 2, "leave out the `*`"),
        (&topics, "Topic:Ord", 2, "leave out the kind"),
        (&users, "user:shop", 2, "leave out the kind"),
        (&topics, "Ord,Pay", 2, "no name can begin"),
        (&topics, "shop.", 2, "no name can begin"),
        (&users, "shop ", 2, "no name can begin"),
        (&users, "shop.", 0, ""),
    ] {
        server.exits(&["cluster", "apply", file, "--dry-run", "--check", "--prune-prefix", prefix], code, says);
    }
}
