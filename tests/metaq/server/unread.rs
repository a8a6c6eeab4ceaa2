//! Retention keeps the messages that somebody waits for (INV-RET-3).

use std::time::Duration;

use metaq::Embedded;
use metaq::env::Space;
use metaq::proto::body::{ConsumerData, MessageModel};
use metaq::proto::remoting::response;
use tempfile::TempDir;

use crate::store::support::{Faults, failing_world};
use crate::support::{Client, Tools, eventually, heartbeat_of};

/// Each segment has expired once the next one begins, and is due for deletion in every hour.
const KEEP_NOTHING: &str = "mappedFileSizeCommitLog=65536\nfileReservedTime=0\ncleanResourceInterval=100\n\
    diskSpaceEnoughBytes=0\ndeleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23\n";

struct Scene {
    cluster: Embedded,
    faults: std::sync::Arc<Faults>,
    data: TempDir,
}

impl Scene {
    /// Runs the commands `lines`, and then fills some segments with another topic.
    async fn after(lines: &[&str]) -> Scene {
        let (env, faults) = failing_world();
        let data = TempDir::new().unwrap();
        *faults.space.lock().unwrap() = Some(Space { total: 100 << 30, available: 90 << 30 });
        let cluster = Embedded::start(&env, data.path(), KEEP_NOTHING).await.unwrap();
        let scene = Scene { cluster, faults, data };
        for line in lines {
            scene.done(line).await;
        }
        for _ in 0..3 {
            scene.done(&format!("send Filler --compress none {}", "x".repeat(40_000))).await;
        }
        // A restart syncs the queues, which a deletion waits for.
        let Scene { cluster, faults, data } = scene;
        cluster.stop().await.unwrap();
        Scene { cluster: Embedded::start(&env, data.path(), KEEP_NOTHING).await.unwrap(), faults, data }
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
        *self.faults.space.lock().unwrap() = Some(Space { total: 100 << 30, available: (100 - percent) << 30 });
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

const OWED: [&str; 4] = ["topic create T -q 1", "group create g", "group reset g T --to begin --yes", "send T unread"];

#[tokio::test(flavor = "multi_thread")]
async fn health_and_a_refused_send_name_the_group_that_holds_the_disk_and_the_way_out() {
    let scene = Scene::after(&[&OWED[..], &["group pause g"]].concat()).await;
    let way_out = "metaq group reset g T --to end";
    scene.fill_to(80);
    eventually(async || scene.tools().run_async("cluster health").await.says(way_out)).await;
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
async fn a_dead_letter_outlives_its_time_until_it_is_discarded() {
    let scene = Scene::after(&["group create g", "topic create %DLQ%g -q 1", "send %DLQ%g letter"]).await;
    scene.assert_kept().await;
    scene.done("dlq discard g --yes").await;
    scene.wait_deleted().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_group_that_holds_a_full_disk_can_send_a_failed_message_back() {
    let scene = Scene::after(&[&OWED[..], &["group create other", "group pause g"]].concat()).await;
    let client = scene.client().await;
    let failed = client.wait_messages("CID_RMQ_SYS_TEST", "T", 0).await.remove(0);
    scene.fill_to(95);
    eventually(async || scene.tools().run_async("send Filler more").await.says("what group g has")).await;
    for retries_max in [16, 0] {
        assert_eq!(client.send_back("g", &failed, 0, retries_max).await.code, response::SUCCESS);
    }
    assert_ne!(client.send_back("other", &failed, 0, 16).await.code, response::SUCCESS);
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
