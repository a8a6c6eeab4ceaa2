//! What a release stored opens whole. `tests/released/write_store.py` says what the fixtures hold.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use flate2::read::GzDecoder;
use metaq::proto::remoting::requests::{GetKvConfig, GetKvConfigResponse};
use metaq::proto::remoting::{Command, request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Client, Message, Server, bodies, commit_offset, eventually, messages, run, set_flags};

const LEVELS: &str = "1s 60s";
/// The settings that the fixtures were written with.
pub const SETTINGS: [&str; 7] = [
    "mappedFileSizeCommitLog=16384",
    "mappedFileSizeConsumeQueue=400",
    "maxHashSlotNum=64",
    "maxIndexNum=64",
    "fileReservedTime=876000",
    "messageDelayLevel=1s 60s",
    "recallMessageEnable=true",
];

#[tokio::test]
async fn a_store_of_version_1_that_was_stopped_opens_whole() {
    opens_whole(1, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_1_that_was_killed_opens_whole() {
    opens_whole(1, "killed").await;
}

#[tokio::test]
async fn a_store_of_version_2_that_was_stopped_opens_whole() {
    opens_whole(2, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_2_that_was_killed_opens_whole() {
    opens_whole(2, "killed").await;
}

#[tokio::test]
async fn a_store_of_version_7_that_was_stopped_opens_whole() {
    opens_whole(7, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_7_that_was_killed_opens_whole() {
    opens_whole(7, "killed").await;
}

#[tokio::test]
async fn a_store_of_version_8_that_was_stopped_opens_whole() {
    opens_whole(8, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_8_that_was_killed_opens_whole() {
    opens_whole(8, "killed").await;
}

#[tokio::test]
async fn a_store_of_version_9_that_was_stopped_opens_whole() {
    opens_whole(9, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_9_that_was_killed_opens_whole() {
    opens_whole(9, "killed").await;
}

#[tokio::test]
async fn a_store_of_version_10_that_was_stopped_opens_whole() {
    opens_whole(10, "stopped").await;
}

#[tokio::test]
async fn a_store_of_version_10_that_was_killed_opens_whole() {
    opens_whole(10, "killed").await;
}

async fn opens_whole(version: u32, ending: &str) {
    let folder = unpack(&format!("{version}/{ending}.tar.gz"));
    let data = folder.path().to_str().unwrap();
    let stores = [data.to_owned(), format!("{data}/slave-1")];
    check_stores(&stores);

    let fixture = Fixture::start(folder.path()).await;
    fixture.has_roles_and_settings().await;
    fixture.has_topics_and_messages().await;
    match version {
        1 => fixture.has_topics_with_unserved_attributes().await,
        _ => fixture.has_overrides_and_journaled_groups().await,
    }
    fixture.has_groups_and_locks().await;
    fixture.has_transactions().await;
    fixture.delivers_what_waited().await;
    fixture.server.stop();

    assert!(stores.iter().all(|store| Path::new(store).join("format-11").exists()));
    check_stores(&stores);
    assert!(run(&["store", "parked", data]).says("only on the old master"));
    let audit = run(&["audit", &format!("{data}/history")]);
    assert!(audit.code == Some(0) && audit.says("guarantees held"), "{audit:?}");
}

pub fn unpack(fixture: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(fixture);
    tar::Archive::new(GzDecoder::new(File::open(archive).unwrap())).unpack(&folder).unwrap();
    folder
}

fn check_stores(stores: &[String]) {
    for store in stores {
        let check = run(&["store", "check", store, "--delay-levels", LEVELS]);
        assert_eq!(check.code, Some(0), "{check:?}");
    }
}

/// `metaq up --slaves 1` on a fixture.
struct Fixture {
    server: Server,
    nameserver: Client,
    broker: Client,
}

impl Fixture {
    async fn start(data: &Path) -> Fixture {
        let server = Server::in_directory(data, &[vec!["--slaves", "1"], set_flags(&SETTINGS)].concat());
        Fixture { nameserver: Client::connect(server.nameserver()).await, broker: server.client().await, server }
    }

    /// The values of `keys` in each row that a command lists.
    fn rows(&self, args: &[&str], keys: &[&str]) -> Value {
        let row = |row: &Value| keys.iter().map(|key| row[key].clone()).collect::<Value>();
        self.server.json(args).as_array().unwrap().iter().map(row).collect()
    }

    /// All of a topic's queue 0.
    async fn queue(&self, topic: &str) -> Vec<Message> {
        let mut all = Vec::new();
        loop {
            let more = messages(&self.broker.pull("reader", topic, all.len() as i64, Duration::ZERO).await.body);
            if more.is_empty() {
                return all;
            }
            all.extend(more);
        }
    }

    async fn queue_of_at_least(&self, topic: &str, length: usize) -> Vec<Message> {
        eventually(async || Some(self.queue(topic).await).filter(|all| all.len() >= length)).await
    }

    async fn has_roles_and_settings(&self) {
        assert_eq!(self.rows(&["cluster", "list"], &["id", "role"]), json!([[0, "master"], [99, "slave"]]));
        assert!(self.broker.settings().await.contains("maxMessageSize=12345\n"));
        let settings = self.nameserver.get(Command::request(request::GET_NAMESRV_CONFIG)).await;
        assert!(String::from_utf8_lossy(&settings.body).contains("scanNotActiveBrokerInterval=4321\n"));
        let header = GetKvConfig { namespace: "fixture".into(), key: "key".into() };
        let answer = self.nameserver.get(Command::request(request::GET_KV_CONFIG).with_ext(&header)).await;
        assert_eq!(GetKvConfigResponse::of(&answer).value.as_deref(), Some("value"));
        assert_eq!(self.rows(&["topic", "order", "Orders"], &["broker", "queues"]), json!([["broker-a", 2]]));
    }

    async fn has_topics_and_messages(&self) {
        let topics = self.broker.get(Command::request(request::GET_ALL_TOPIC_CONFIG)).await;
        let topics = &serde_json::from_slice::<Value>(&topics.body).unwrap()["topicConfigTable"];
        assert!((0..1034).all(|n| topics[format!("Many{n}")]["readQueueNums"] == 1));
        assert_eq!((&topics["Last"]["perm"], &topics["Deleted"]), (&json!(6), &Value::Null));
        assert_eq!(topics["Orders"]["attributes"]["deduplication.window"], "600000");

        let orders = self.queue("Orders").await;
        assert_eq!(bodies(&orders), (0..100).map(|n| format!("{:.<300}", format!("order {n} "))).collect::<Vec<_>>());
        assert_eq!((orders[7].property("TAGS"), orders[7].property("n")), (Some("paid"), Some("7")));
        assert_eq!(bodies(&self.queue("Last").await), ["last"]);
        assert_eq!(
            self.server.done(&["tail", "Compressed", "--from", "begin", "--format", "{body}"]).trim(),
            "x".repeat(5000)
        );
        for (topic, key, offset) in [("Orders", "key-0", 0), ("Orders", "key-99", 99), ("Last", "last", 0)] {
            let find = ["message", "find", topic, "--key", key, "--from", "2026-01-01"];
            assert_eq!(self.rows(&find, &["offset"]), json!([[offset]]));
        }
        assert_eq!(self.broker.send("Deleted", "new", &[]).await.queue_offset, 0, "its old message stays deleted");
        assert_eq!(self.broker.send("Orders", "new", &[]).await.queue_offset, 100);
    }

    /// Version 1 accepted `cleanup.policy=COMPACTION` and `queue.type=BatchCQ`.
    async fn has_topics_with_unserved_attributes(&self) {
        for topic in ["Compacted", "Batched"] {
            assert_eq!(bodies(&self.queue(topic).await), [topic]);
        }
    }

    async fn has_overrides_and_journaled_groups(&self) {
        assert!(self.broker.settings().await.contains("transactionCheckMax=7\n"));
        let settings = self.nameserver.get(Command::request(request::GET_NAMESRV_CONFIG)).await;
        assert!(String::from_utf8_lossy(&settings.body).contains("maxBrokers=77\n"));
        let groups = self.broker.get(Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await;
        let groups = &serde_json::from_slice::<Value>(&groups.body).unwrap()["subscriptionGroupTable"];
        assert!((0..266).all(|n| groups[format!("many{n}")].is_object()));
        assert_eq!(groups["last"]["retryMaxTimes"], 5);
    }

    async fn has_groups_and_locks(&self) {
        let committed = |group| {
            let rows = self.rows(&["group", "lag", group], &["topic", "queue", "committed"]);
            rows.as_array().unwrap().iter().find(|row| row[0] == "Orders" && row[1] == 0).unwrap()[2].clone()
        };
        assert_eq!(self.server.json(&["group", "show", "billing"])["retriesMax"], 3);
        assert_eq!(committed("billing"), 60);
        self.broker.join("member", "rewound", "Orders", metaq::proto::remoting::Language::Java).await;
        self.broker.ask(commit_offset("rewound", 90)).await;
        assert_eq!(committed("rewound"), 10, "the reset still wins over a member's late commit");
        assert!(self.queue("%DLQ%billing").await[0].body.starts_with("order 0 "));

        for (client, locks) in [("other", 0), ("holder", 1)] {
            assert_eq!(self.broker.lock(client, "billing", "Orders", 1..2).await, locks, "{client}");
        }
    }

    async fn has_transactions(&self) {
        assert_eq!(self.rows(&["txn", "list"], &["id", "state"]), json!([["open", "open"], ["given up", "given up"]]));
        self.server.done(&["txn", "commit", "open", "--yes"]);
        assert_eq!(bodies(&self.queue_of_at_least("Payments", 2).await), ["committed", "open"]);
    }

    async fn delivers_what_waited(&self) {
        assert!(self.queue_of_at_least("%RETRY%billing", 1).await[0].body.starts_with("order 1 "));
        // It is delivered after everything that was overdue in the timer log.
        self.broker.send("Later", "timer, new", &[("TIMER_DELAY_MS", "1000")]).await;
        let later = self.queue_of_at_least("Later", 5).await;
        let mut later = bodies(&later);
        later.sort_unstable();
        assert_eq!(later, ["level, delivered", "level, waiting", "timer, delivered", "timer, new", "timer, waiting"]);
    }
}
