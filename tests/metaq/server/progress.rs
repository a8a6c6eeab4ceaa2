//! A kill undoes neither a commit that has got its response, nor the delivery of a delayed message.

use std::path::Path;

use crate::released::{SETTINGS, unpack};
use crate::support::{Server, set_flags};

fn start(data: &Path) -> Server {
    let rare_saves = ["flushConsumerOffsetInterval=600000", "flushDelayOffsetInterval=600000"];
    Server::in_directory(data, &set_flags(&[&SETTINGS[..], &rare_saves].concat()))
}

/// Sends a delayed message, and returns all bodies once it has arrived. Its level has no older message left then.
async fn bodies_up_to(server: &Server, body: &str) -> String {
    server.client().await.send("Orders", body, &[("DELAY", "1")]).await;
    server.until("tail Orders", |ran| ran.out.contains(body));
    server.rows("tail Orders", "{body}")
}

#[tokio::test]
async fn a_kill_repeats_nothing_that_was_printed_for_a_group_or_delivered_by_a_level() {
    let data = tempfile::tempdir().unwrap();
    let server = start(data.path());
    server.done("topic create Orders -q 1");
    assert_eq!(bodies_up_to(&server, "before").await, "before");
    assert_eq!(server.rows("tail Orders --group billing --from begin", "{body}"), "before");
    server.end(libc::SIGKILL);

    let server = start(data.path());
    assert_eq!(server.client().await.committed("billing").await, 1);
    assert_eq!(bodies_up_to(&server, "after").await, "before|after");
}

#[tokio::test]
async fn version_11_opens_with_its_journaled_commit_and_its_unsaved_delivery() {
    let data = unpack("11/progress.tar.gz");
    let journal = data.path().join("config/consumerOffset.json.changes");
    assert!(journal.exists());
    let server = start(data.path());
    assert_eq!(server.client().await.committed("billing").await, 2);
    assert_eq!(bodies_up_to(&server, "new").await, "saved|only in the log|new");

    // A stop leaves the commit where earlier releases and RocketMQ read it.
    server.stop();
    assert!(!journal.exists());
    let server = start(data.path());
    assert_eq!(server.client().await.committed("billing").await, 2);
}
