//! Retention keeps the messages that somebody waits for (INV-RET-3).

use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::Embedded;
use metaq::env::{Env, Space};
use metaq::proto::body::{ConsumerData, MessageModel};
use metaq::proto::remoting::{Command, Language, request, response};
use serde_json::Value;
use tempfile::TempDir;

use crate::security::{INNER, PROTECTED};
use crate::store::support::{Faults, failing_world};
use crate::support::{Client, Tools, commit_offset, eventually, heartbeat_of, lite, put, send_command};

/// Each segment has expired once the next one begins, and is due for deletion in every hour.
const KEEP_NOTHING: &str = "mappedFileSizeCommitLog=65536\nfileReservedTime=0\ncleanResourceInterval=100\n\
    diskSpaceEnoughBytes=0\ndeleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23\n";

struct Scene {
    cluster: Embedded,
    env: Env,
    settings: String,
    faults: std::sync::Arc<Faults>,
    data: TempDir,
}

impl Scene {
    /// Runs the commands `lines`, and then fills some segments with another topic.
    async fn after(lines: &[&str]) -> Scene {
        Scene::with("", lines).await.aged().await
    }

    /// Runs the commands `lines` at a broker with further `settings`.
    async fn with(settings: &str, lines: &[&str]) -> Scene {
        let (env, faults) = failing_world();
        let data = TempDir::new().unwrap();
        *faults.space.lock() = Some(Space { total: 100 << 30, available: 90 << 30 });
        let settings = format!("{KEEP_NOTHING}{settings}");
        let cluster = Embedded::start_in(&env, data.path(), &settings).await.unwrap();
        let scene = Scene { cluster, env, settings, faults, data };
        for line in lines {
            scene.done(line).await;
        }
        scene
    }

    /// Fills some segments with another topic.
    async fn aged(self) -> Scene {
        for _ in 0..3 {
            self.done(&format!("send Filler --compress none {}", "x".repeat(40_000))).await;
        }
        // A restart syncs the queues, which a deletion waits for.
        self.cluster.stop().await.unwrap();
        Scene { cluster: Embedded::start_in(&self.env, self.data.path(), &self.settings).await.unwrap(), ..self }
    }

    async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.done(&format!("{line} --json")).await).unwrap()
    }

    async fn wait_health(&self, words: &str) {
        eventually(async || self.tools().run_async("cluster health").await.says(words)).await;
    }

    fn tools(&self) -> Tools {
        Tools::new(self.cluster.nameserver())
    }

    async fn done(&self, line: &str) -> String {
        let ran = self.tools().run_async(line).await;
        assert_eq!(ran.code, Some(0), "{ran:?}");
        ran.out
    }

    async fn client(&self) -> Client {
        Client::connect(self.done("cluster list --format {address}").await.trim()).await
    }

    fn fill_to(&self, percent: u64) {
        *self.faults.space.lock() = Some(Space { total: 100 << 30, available: (100 - percent) << 30 });
    }

    fn has_first_segment(&self) -> bool {
        self.data.path().join("commitlog/00000000000000000000").exists()
    }

    async fn assert_kept(&self) {
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert!(self.has_first_segment());
    }

    async fn wait_deleted(&self) {
        eventually(async || !self.has_first_segment()).await;
    }
}

const HALF: [(&str, &str); 3] = [("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "A1")];
const DEAD: [&str; 2] = ["group create g", "topic create %DLQ%g -q 1"];
const OWED: [&str; 4] = ["topic create T -q 1", "group create g", "group reset g T --to begin --yes", "send T unread"];

#[tokio::test(flavor = "multi_thread")]
async fn health_and_a_refused_send_name_the_group_that_holds_the_disk_and_the_way_out() {
    let scene = Scene::after(&[&OWED[..], &["group pause g"]].concat()).await;
    let way_out = "metaq group reset g T --to end";
    scene.fill_to(80);
    eventually(async || scene.tools().run_async("cluster health").await.says(way_out)).await;
    scene.wait_health("it is paused: run `metaq group resume g`").await;
    scene.fill_to(95);
    eventually(async || scene.tools().run_async("send Filler more").await.says(way_out)).await;
    assert_eq!(scene.done("tail T --from begin --format {body}").await.trim(), "unread");

    scene.done("group reset g T --to end --yes").await;
    scene.wait_deleted().await;
    scene.fill_to(50);
    eventually(async || scene.tools().run_async("send Filler more").await.code == Some(0)).await;
    assert!(!scene.done("cluster health").await.contains("retention"));
}

#[tokio::test(flavor = "multi_thread")]
async fn with_access_control_only_health_names_who_holds_the_disk() {
    let mut scene = Scene::with("", &[&OWED[..], &["group pause g"]].concat()).await;
    for _ in 0..3 {
        scene.done(&format!("send Filler --compress none {}", "x".repeat(40_000))).await;
    }
    scene.cluster.stop().await.unwrap();
    let settings = format!("{}{PROTECTED}{INNER}", scene.settings);
    scene.cluster = Embedded::start_in(&scene.env, scene.data.path(), &settings).await.unwrap();
    let login = format!("--user admin --secret-file {}", put(scene.data.path(), "secret", "secret of admin"));
    let run = async |line: &str| scene.tools().run_async(&*format!("{line} {login}")).await;

    scene.fill_to(95);
    let refused =
        eventually(async || Some(run("send Filler more").await).filter(|it| it.says("retention keeps"))).await;
    assert!(refused.says("metaq cluster health") && !refused.says("group g"), "{refused:?}");
    assert!(run("cluster health").await.says("metaq group reset g T --to end"));
}

#[tokio::test(flavor = "multi_thread")]
async fn health_names_all_who_hold_the_oldest_segment() {
    let other = ["topic create U -q 1", "group create h", "group reset h U --to begin --yes", "send U unread"];
    let scene = Scene::after(&[&OWED[..], &other, &["group pause g", "group pause h"]].concat()).await;
    scene.fill_to(95);
    eventually(async || scene.tools().run_async("send Filler more").await.says("others hold the same segment")).await;
    let health = scene.tools().run_async("cluster health").await;
    assert!(health.says("group reset g T") && health.says("group reset h U"), "{health:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_abandoned_group_loses_expired_messages_only_at_the_disks_limit() {
    let scene = Scene::after(&OWED).await;
    scene.fill_to(84);
    scene.assert_kept().await;
    scene.fill_to(86);
    scene.wait_deleted().await;
    eventually(async || scene.done("group missed g").await.contains("retention")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unread_messages_expire_once_that_is_allowed() {
    let scene = Scene::after(&OWED).await;
    scene.assert_kept().await;
    scene.done("cluster config set broker-a keepUnreadMessages=false --force").await;
    scene.wait_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_dead_letter_outlives_its_segment_and_is_listed_as_before() {
    let letters = ["send %DLQ%g first -p RETRY_TOPIC=T", "send %DLQ%g second -p RETRY_TOPIC=T", "send %DLQ%g third"];
    let scene = Scene::with("", &[&DEAD[..], &letters, &["dlq discard g --contains third --yes"]].concat()).await;
    let shown = async |scene: &Scene| scene.done("dlq show g --format {id},{stored},{state},{body}").await;
    let (before, listed) = (shown(&scene).await, scene.json("dlq list").await);
    let scene = scene.aged().await;
    scene.wait_deleted().await;

    assert_eq!(shown(&scene).await, before);
    let row = &scene.json("dlq list").await[0];
    assert_eq!([&row["messages"], &row["new"], &row["discarded"]], [2, 2, 0]);
    assert_eq!(row["newest"], listed[0]["newest"]);
    assert!(!scene.tools().run_async("group explain g").await.says("dead letter"), "a copy is no new letter");
    scene.done("dlq redrive g --contains first --yes").await;
    assert_eq!(scene.done("tail %RETRY%g --from begin --format {body}").await.trim(), "first");
    scene.done("dlq discard g --state open --yes").await;
    assert_eq!(scene.json("dlq list").await[0]["new"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_that_fill_the_log_are_held_and_named_and_not_rewritten() {
    let scene = Scene::with("", &DEAD).await;
    let client = scene.client().await;
    for _ in 0..6 {
        client.send("%DLQ%g", &"x".repeat(30_000), &[]).await;
    }
    let scene = scene.aged().await;
    scene.fill_to(95);
    let way_out = "metaq topic delete %DLQ%g";
    eventually(async || scene.tools().run_async("send Filler more").await.says(way_out)).await;
    let offsets = async || scene.done("dlq show g --format {offset}").await;
    let before = offsets().await;
    scene.assert_kept().await;
    assert_eq!((before.lines().count(), &before), (6, &offsets().await));
    scene.done("topic delete %DLQ%g --yes").await;
    scene.wait_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_given_up_transaction_outlives_its_segment_on_a_full_disk_and_can_be_committed() {
    let settings = "transactionCheckMax=0\ntransactionCheckInterval=100\n";
    let scene = Scene::with(settings, &[&OWED[..], &["group pause g", "topic create Paid -q 1"]].concat()).await;
    scene.done("cluster config set broker-a transactionTimeOut=0").await;
    scene.client().await.send("Paid", "undecided", &HALF).await;
    eventually(async || scene.done("txn list").await.contains("given up")).await;
    let scene = scene.aged().await;
    scene.fill_to(95);
    scene.wait_health("what group g has").await;
    scene.done("group reset g T --to end --yes").await;
    scene.wait_deleted().await;

    assert_eq!(scene.done("txn list --format {id},{state}").await.trim(), "A1,given up");
    scene.fill_to(50);
    scene.wait_health("given up, and are undecided: 1;").await;
    scene.done("cluster config set broker-a transactionTimeOut=600000").await;
    eventually(async || scene.tools().run_async("txn commit A1 --yes").await.code == Some(0)).await;
    assert_eq!(scene.done("tail Paid --from begin --format {body}").await.trim(), "undecided");
    assert_eq!(scene.json("txn list").await, serde_json::json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_message_that_a_full_disk_cannot_move_stays_and_is_named() {
    for (properties, topic, listing) in [
        (&[("DELAY", "18")][..], "SCHEDULE_TOPIC_XXXX", "message waiting T"),
        (&HALF[..], "RMQ_SYS_TRANS_HALF_TOPIC", "txn list"),
    ] {
        let scene = Scene::with("", &[&OWED[..], &["group pause g"]].concat()).await;
        scene.client().await.send("T", &"x".repeat(30_000), properties).await;
        let scene = scene.aged().await;
        scene.faults.allocations_fail.store(true, Ordering::Relaxed);
        // A segment may have been prepared already.
        let client = scene.client().await;
        for _ in 0..4 {
            client.ask(send_command("Filler", &"x".repeat(40_000), &[])).await;
        }
        scene.fill_to(95);
        scene.done("group reset g T --to end --yes").await;
        scene.wait_health(&format!("the waiting messages in {topic}")).await;
        // The delay levels try to move it within a second.
        tokio::time::sleep(Duration::from_secs(1)).await;
        scene.assert_kept().await;

        assert_eq!(scene.done(&format!("{listing} --format {{id}}")).await.lines().count(), 1, "{topic}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_whose_send_back_was_refused_is_kept_until_its_miss_is_dismissed() {
    let scene = Scene::with("", &[&OWED[..], &["topic create %RETRY%g -q 1 --perm r"]].concat()).await;
    let client = scene.client().await;
    let failed = client.wait_messages("g", "T", 0).await.remove(0);
    // This client goes on after a refusal.
    let send_back = Command { language: Language::Cpp, ..Command::request(request::CONSUMER_SEND_MSG_BACK) };
    let send_back = send_back.with("group", "g").with("offset", &failed.position.to_string()).with("delayLevel", "0");
    assert_ne!(client.ask(send_back).await.code, response::SUCCESS);
    let mut commit = commit_offset("g", 1);
    commit.ext.set("topic", "T");
    client.get(commit).await;
    let scene = scene.aged().await;
    assert!(scene.done("group lag g --format {topic},{lag}").await.lines().any(|line| line == "T,0"));
    scene.assert_kept().await;
    scene.done("group missed g --dismiss --yes").await;
    scene.wait_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lite_groups_message_is_kept_and_named_until_it_is_acknowledged() {
    let lines = ["topic create Chat -q 1 --type lite", "group create web --lite Chat"];
    let scene =
        Scene::with("", &[&lines[..], &["send Chat done --lite a", "send Chat unread --lite a"]].concat()).await;
    let finish = async |scene: &Scene, offset| {
        let client = scene.client().await;
        client.get(lite::subscribe("web", "PARTIAL_ADD", &["a"])).await;
        let received = client.get(lite::receive("web", 1)).await;
        client.get(lite::ack("web", "a", offset, &received)).await;
    };
    finish(&scene, 0).await;
    scene.done("group pause web").await;
    let scene = scene.aged().await;
    scene.fill_to(95);
    scene.wait_health("metaq topic update Chat --attribute lite.topic.expiration=MINUTES").await;
    scene.assert_kept().await;

    scene.fill_to(50);
    scene.done("group resume web").await;
    scene.assert_kept().await;
    finish(&scene, 1).await;
    scene.wait_deleted().await;
    assert!(!scene.done("group missed web").await.contains("retention"));
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_hand_failed_messages_back_while_one_of_them_holds_a_full_disk() {
    let scene = Scene::after(&[&OWED[..], &["group create other", "group pause g"]].concat()).await;
    let client = scene.client().await;
    let failed = client.wait_messages("CID_RMQ_SYS_TEST", "T", 0).await.remove(0);
    scene.fill_to(95);
    eventually(async || scene.tools().run_async("send Filler more").await.says("what group g has")).await;
    for (group, retries_max) in [("g", 16), ("g", 0), ("other", 16)] {
        assert_eq!(client.send_back(group, &failed, 0, retries_max).await.code, response::SUCCESS);
    }
    let to_retry_topic = |attempts: &str| {
        let mut send = send_command("%RETRY%g", "failed", &[]);
        send.ext.set("j", attempts);
        client.ask(send)
    };
    assert_eq!(to_retry_topic("3").await.code, response::SUCCESS, "as an orderly consumer does");
    assert_eq!(to_retry_topic("0").await.code, response::SERVICE_NOT_AVAILABLE);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_queue_is_kept_until_its_miss_is_dismissed() {
    let lines =
        ["topic create T -q 2", "group create g", "group reset g T --to begin --yes", "send T unread --queue 1"];
    let scene = Scene::after(&[&lines[..], &["topic update T -q 1 --force", "group pause g"]].concat()).await;
    scene.assert_kept().await;
    scene.done("group missed g --dismiss --yes").await;
    scene.wait_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_offsets_hold_nothing_once_their_group_broadcasts_or_is_deleted() {
    for broadcasts in [true, false] {
        let scene = Scene::after(&OWED).await;
        let client = scene.client().await;
        if broadcasts {
            let message_model = MessageModel::Broadcasting;
            client
                .get(heartbeat_of("c", ConsumerData { group_name: "g".into(), message_model, ..Default::default() }))
                .await;
        } else {
            scene.done("group delete g --keep-offsets --yes").await;
        }
        scene.wait_deleted().await;
    }
}
