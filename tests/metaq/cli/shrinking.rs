//! Lowering a topic's number of queues hides no message in silence.

use serde_json::json;

use crate::support::{Server, text};

const HIDDEN: &str = "the removed queues of U on broker-a hold 4 messages";
const RESTORE: &str = "metaq topic update U --read-queues 4";

/// A server with the topic `U`, which has two messages in each of its four queues.
fn with_messages() -> Server {
    let server = Server::with_http(&[]);
    server.done("topic create U --queues 4");
    server.done("send U a b c d e f g h");
    server
}

/// The command that applies a definition in which `U` has two queues.
fn apply_two_queues(server: &Server) -> String {
    let file = server.directory().join("cluster.yaml");
    std::fs::write(&file, "topics: [{name: U, queues: 2}]").unwrap();
    format!("cluster apply {}", text(&file))
}

#[test]
fn queues_whose_messages_no_group_has_read_stay_readable() {
    let server = with_messages();
    server.done("group create late --start begin");
    let unread = "4 messages that no group has read";

    server.fails("topic update U --read-queues 2", 1, &[unread, "--force"]);
    server.exits(&format!("{} --yes", apply_two_queues(&server)), 0, unread);
    server.exits("topic update U --queues 2", 0, unread);
    let response = server.http().ask("PATCH /api/v1/topics/U", &[], r#"{"queues":2}"#);
    assert!(response.body.contains(unread), "{}", response.body);

    let shown = server.json("topic show U");
    assert_eq!([&shown["brokers"][0]["read"], &shown["brokers"][0]["write"]], [4, 2]);
    assert_eq!(server.done("tail U -g late --max 8 --format {body}").lines().count(), 8);
}

#[test]
fn a_command_counts_the_messages_that_leave_with_removed_queues_and_says_how_to_get_them_back() {
    let server = with_messages();
    let removes = |line: &str| {
        let ran = server.exits(line, 0, HIDDEN);
        assert!(ran.says(RESTORE), "{ran:?}");
        server.done("topic update U --queues 4");
    };
    removes("topic update U --queues 2 --force");
    removes("topic create U --queues 2 --replace");

    server.done("tail U -g billing --from begin --max 8");
    removes(&format!("{} --dry-run", apply_two_queues(&server)));
    removes("topic update U --queues 2");
}

#[test]
fn topic_show_names_removed_queues_that_still_hold_messages() {
    let server = with_messages();
    server.done("topic update U --queues 6");
    let removed = server.run("topic update U --queues 4");
    assert!(removed.code == Some(0) && !removed.says("removed queues"), "{removed:?}");
    assert_eq!(server.json("topic show U")["removedQueues"], json!([]));

    server.done("topic update U --queues 2 --force");
    let shown = server.exits("topic show U", 0, "removed queues still hold 4 messages: broker-a/2, broker-a/3");
    assert!(shown.says(RESTORE), "{shown:?}");
    server.exits("tail U --from end", 0, "removed queues still hold 4 messages");
    let shown = server.http().data("GET", "/topics/U", "");
    assert_eq!(
        [&shown["messages"], &shown["removedQueues"][1]["queue"], &shown["removedQueues"][1]["messages"]],
        [4, 3, 2]
    );

    server.done("topic update U --read-queues 4");
    assert_eq!(server.json("topic show U")["messages"], 8);
}
