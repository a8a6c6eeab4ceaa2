//! The record of changes.

use tempfile::TempDir;

use super::teams::Site;
use super::*;
use crate::support::{Server, eventually_blocking, set_flags};

#[test]
fn each_change_is_recorded_with_its_values_and_no_secret() {
    let site = Site::start(&[]);
    site.add_team("shop", "");
    site.add_team("other", "");
    site.says("shop", "topic create shop-a --queues 2", 0, "");
    site.says("shop", "send shop-b x", 0, "");
    site.admin("topic update shop-a --queues 3");
    site.admin("group create shop-g");
    site.admin("cluster config set broker-a fileReservedTime=48");
    site.says("admin", "cluster config set broker-a fileReservedTime=never", 1, "not a valid value");
    site.says("admin", "user update admin --status disable", 1, "last enabled super user");
    let secret = site.admin("user update other --reset-secret");
    site.admin("topic delete shop-a --yes");

    let listed = site.admin("cluster changes --format {user}|{kind}|{name}|{what}");
    for line in [
        "admin|user|shop|created",
        "admin|user|shop|Group:shop*: none -> Allow All on Group:shop*, Topic:shop*: none -> Allow All on Topic:shop*",
        "shop|topic|shop-a|created",
        "shop|topic|shop-b|created",
        "admin|topic|shop-a|readQueueNums: 2 -> 3, writeQueueNums: 2 -> 3",
        "admin|group|shop-g|created",
        "admin|settings|broker-a|fileReservedTime: 72 -> 48",
        "admin|user|admin|failed: this is the last enabled super user; create another one first",
        "admin|user|other|a new secret",
        "admin|topic|shop-a|deleted",
    ] {
        assert!(listed.lines().any(|it| it == line), "{line} is not in {listed}");
    }
    let all = site.admin("cluster changes --json");
    let deletion = serde_json::from_str::<Vec<Value>>(&all).unwrap().pop().unwrap();
    assert!(
        deletion["old"]["writeQueueNums"] == "3" && deletion["address"].as_str().unwrap().starts_with("127.0.0.1:")
    );
    site.server.process.wait_for("fileReservedTime=72");
    for text in [all, site.server.process.log()] {
        assert!(!text.contains(secret.trim()) && !text.contains("secret of"), "{text}");
    }
    let own = site.says("shop", "cluster changes --format {name}", 0, "a right to").out;
    assert!(own.lines().count() == 5 && own.lines().all(|name| name.starts_with("shop-")), "{own}");
}

#[test]
fn the_table_has_a_row_for_each_command_and_json_for_each_request() {
    let server = Server::with(&["--groups", "3"]);
    server.done("user create shop");
    server.done("user update shop --send-rate 10MB");

    let table = server.done("cluster changes shop");
    assert_eq!(table.matches("broker-a, broker-b, broker-c").count(), 2, "{table}");
    assert_eq!(server.rows("cluster changes shop --per-command", "{what}"), "created|send-rate: none -> 10MB");
    assert_eq!(server.json("cluster changes shop").as_array().unwrap().len(), 6);
}

#[tokio::test]
async fn a_reset_and_a_deletion_of_offsets_are_undone() {
    let server = Server::start();
    let offsets = || server.rows("group lag billing", "{lag}");
    server.done("topic create Orders --queues 2");
    server.done("send Orders a b c d e f");
    server.done("group create billing");
    server.exits("group reset billing Orders --undo --yes", 1, "no reset of group billing in Orders is recorded");
    server.done("group reset billing Orders --to begin --yes");
    // In young queues, that is where the group stood.
    server.exits("group reset billing Orders --undo --yes", 1, "no reset of group billing in Orders is recorded");
    server.done("group reset billing Orders --to offset:1 --queue 0 --yes");
    let before = offsets();
    for wrong in ["--to end", "--to offset:3", "--to end --queue 1"] {
        server.done(&*format!("group reset billing Orders {wrong} --yes"));
        assert_ne!(offsets(), before);
        server.done(&*format!("group reset billing Orders {wrong} --yes"));
        server.done("group reset billing Orders --undo --yes");
        assert_eq!(offsets(), before, "{wrong}");
    }

    let member = server.client().await;
    member.join("shop@1", "billing", "Orders", metaq::proto::remoting::Language::Java).await;
    server.exits("topic delete Orders --dry-run", 0, "connected consumers: shop@1 at 127.0.0.1:");
    server.exits("group delete billing --dry-run", 0, "connected members: 1 (shop@1 at 127.0.0.1:");
    server.done("group delete billing --yes");
    server.done("group create billing");
    server.done("group reset billing Orders --undo --yes");
    assert_eq!(offsets(), before);
}

#[tokio::test]
async fn the_record_outlasts_its_segment_and_is_bounded() {
    let data = TempDir::new().unwrap();
    let hours = format!("deleteWhen={}", Vec::from_iter((0..24).map(|hour| format!("{hour:02}"))).join(";"));
    let flags =
        set_flags(&["mappedFileSizeCommitLog=16384", "fileReservedTime=0", "cleanResourceInterval=100", &hours]);
    let server = Server::in_directory(data.path(), &flags);
    server.done("topic create Early");
    let client = server.client().await;
    for _ in 0..50 {
        client.send("Early", &"x".repeat(1_000), &[]).await;
    }
    eventually_blocking(|| server.rows("topic stats Early", "{messages}").parse::<i64>().unwrap() < 17);
    server.stop();
    let server = Server::in_directory(data.path(), &flags);
    assert_eq!(server.rows("cluster changes", "{name} {what}"), "Early created");

    let client = server.client().await;
    for number in 0..50 {
        client.get(crate::support::create_topic(&format!("Late{number}"), 1, "")).await;
    }
    let kept = server.json("cluster changes");
    let kept = kept.as_array().unwrap();
    assert!(kept.len() < 20 && kept.last().unwrap()["name"] == "Late49", "{kept:?}");
}
