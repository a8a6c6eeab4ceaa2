//! Folders that cannot be served whole.

use super::*;
use crate::support::run;

const FIRST: &str = "00000000000000000000";

/// The files of a RocksDB. An empty one has a write-ahead log without content.
fn rocksdb(root: &Path, folder: &str, data: Option<&str>) {
    put(root, &format!("{folder}/CURRENT"), b"MANIFEST-000005\n");
    put(root, &format!("{folder}/MANIFEST-000005"), [7; 120]);
    put(root, &format!("{folder}/OPTIONS-000007"), [b'#'; 700]);
    put(root, &format!("{folder}/000004.log"), b"");
    if let Some(name) = data {
        put(root, &format!("{folder}/{name}"), [7; 200]);
    }
}

/// A queue whose one entry points to the log's first record.
fn queue(root: &Path, topic: &str) {
    let entry = &fs::read(root.join("consumequeue/Orders/0").join(FIRST)).unwrap()[..20];
    put(root, &format!("consumequeue/{topic}/0/{FIRST}"), [entry, &[0; 1980]].concat());
}

fn copy_of(root: &TempDir) -> TempDir {
    let copy = TempDir::new().unwrap();
    crate::store::support::copy_tree(root.path(), copy.path());
    copy
}

#[tokio::test]
async fn a_folder_without_its_log_is_refused_and_opens_with_it() {
    for root in [apaches().await, filled().await] {
        let log = root.path().join("commitlog");
        let away = root.path().join("away");
        fs::rename(&log, &away).unwrap();
        assert!(refusal(root.path(), "").await.contains("holds no commit log segment"));
        // A mount point without its disk.
        fs::create_dir(&log).unwrap();
        assert!(refusal(root.path(), "").await.contains("holds no commit log segment"));
        fs::rename(&away, &log).unwrap();
        let elsewhere = format!("storePathCommitLog={}", away.display());
        assert!(refusal(root.path(), &elsewhere).await.contains("away holds no commit log segment"));
        assert_whole(root.path()).await;
    }
}

#[tokio::test]
async fn queues_checkpoint_and_offsets_each_tell_of_a_log() {
    let whole = apaches().await;
    for witness in [&format!("consumequeue/Orders/0/{FIRST}"), "checkpoint", "config/consumerOffset.json"] {
        let root = TempDir::new().unwrap();
        put(root.path(), witness, fs::read(whole.path().join(witness)).unwrap());
        assert!(refusal(root.path(), "").await.contains("holds no commit log segment"), "{witness}");
    }
    // The way out.
    let root = TempDir::new().unwrap();
    for table in ["config/topics.json", "config/subscriptionGroup.json"] {
        put(root.path(), table, fs::read(whole.path().join(table)).unwrap());
    }
    start(root.path(), "").await.0.stop(LIMIT).await.unwrap();
}

/// A slave has its master's offsets before it has the log, and may be started as a master then.
#[tokio::test]
async fn a_slave_that_has_offsets_and_no_log_yet_opens() {
    let root = TempDir::new().unwrap();
    put(root.path(), "config/consumerOffset.json", br#"{"offsetTable":{"Orders@cg":{0:30}}}"#);
    for role in ["brokerRole=SLAVE\nbrokerId=1", ""] {
        start(root.path(), role).await.0.stop(LIMIT).await.unwrap();
    }
}

#[tokio::test]
async fn a_closed_folder_without_its_newest_segment_is_refused() {
    for root in [apaches().await, filled().await] {
        fs::remove_file(root.path().join("commitlog/00000000000000024576")).unwrap();
        let refused = refusal(root.path(), "").await;
        assert!(refused.contains("commitlog end at 24576") && refused.contains("`abort`"), "{refused}");
        put(root.path(), "abort", b"");
        let (broker, client) = start(root.path(), "").await;
        assert!((1..MESSAGES).contains(&client.send("Orders", "next", &[]).await.queue_offset));
        broker.stop(LIMIT).await.unwrap();
    }
}

#[tokio::test]
async fn files_of_another_size_are_refused_without_a_change() {
    let root = apaches().await;
    for setting in ["mappedFileSizeCommitLog=16384", "mappedFileSizeConsumeQueue=1000"] {
        assert!(refusal(root.path(), setting).await.contains(setting.split('=').next().unwrap()));
    }
    let one = TempDir::new().unwrap();
    put(one.path(), &format!("commitlog/{FIRST}"), fs::read(root.path().join("commitlog").join(FIRST)).unwrap());
    assert!(refusal(one.path(), "mappedFileSizeCommitLog=16384").await.contains("has 8192 bytes"));
    assert_whole(root.path()).await;
}

#[tokio::test]
async fn a_dledger_log_is_refused() {
    let root = apaches().await;
    let record = fs::read(root.path().join("commitlog").join(FIRST)).unwrap();
    let entry = [&[0, 0, 0, 1][..], &[0; 44], &record[..8192 - 48]].concat();
    put(root.path(), &format!("dledger-n0/data/{FIRST}"), &entry);
    assert!(refusal(root.path(), "").await.contains("dledger-n0 holds a DLedger commit log"));
    fs::remove_dir_all(root.path().join("dledger-n0")).unwrap();
    put(root.path(), &format!("raft/{FIRST}"), &entry);
    let named = format!("storePathCommitLog={}/raft", root.path().display());
    assert!(refusal(root.path(), &named).await.contains("raft holds a DLedger commit log"));
}

#[tokio::test]
async fn topics_of_a_kind_that_is_not_served_are_refused_by_name() {
    let whole = apaches().await;
    let mapping = br#"{"topicQueueMappingInfoMap":{"Fixed":{"bname":"broker-a","hostedQueues":{0:[]}}}}"#;
    for (file, bytes, told) in [
        (&*format!("batchconsumequeue/Batches/0/{FIRST}"), &[1_u8; 92][..], "batch queues of topic Batches"),
        (&format!("compaction/compactionLog/Latest/0/{FIRST}"), &[1; 200], "the compacted log of topic Latest"),
        (&format!("consumequeue/%LMQ%one/0/{FIRST}"), &[1; 20], "the light message queue %LMQ%one"),
        ("config/topicQueueMapping.json", mapping, "the static topic Fixed"),
        ("config/tieredStoreMetadata.json", b"{}", "tiered storage"),
    ] {
        let root = copy_of(&whole);
        put(root.path(), file, bytes);
        let refused = refusal(root.path(), "").await;
        assert!(refused.contains(told), "{refused}");
        let check = run(&["store", "check", text(root.path())]);
        assert!(check.code == Some(1) && check.says(told), "{told}");
    }
}

#[tokio::test]
async fn what_is_in_rocksdb_is_refused() {
    let whole = apaches().await;
    for (folder, data, topic, told) in [
        ("config/rdb", "000004.log", None, "configManagerVersion=v2"),
        ("config/topics", "000009.sst", None, "topics, groups or offsets in RocksDB"),
        ("config/consumerOffsets", "000009.sst", None, "rocksDBConfigToJson"),
        ("consumequeue", "000009.sst", None, "consume queues in RocksDB"),
        ("consumequeue_rocksdb", "000004.log", None, "consume queues in RocksDB"),
        ("kvStore", "000009.sst", None, "POP consumers"),
        ("rocksdbstore", "000004.log", Some("rmq_sys_wheel_timer"), "timed messages in RocksDB"),
        ("rocksdbstore", "000009.sst", Some("RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC"), "transactions in RocksDB"),
    ] {
        let root = copy_of(&whole);
        rocksdb(root.path(), folder, Some(data));
        topic.inspect(|topic| queue(root.path(), topic));
        let refused = refusal(root.path(), "").await;
        assert!(refused.contains(&format!("{folder} holds")) && refused.contains(told), "{refused}");
    }
}

#[tokio::test]
async fn what_a_stock_broker_leaves_is_not_refused() {
    let root = apaches().await;
    rocksdb(root.path(), "rocksdbstore", None);
    rocksdb(root.path(), "kvStore", None);
    rocksdb(root.path(), "config/users", Some("000009.sst"));
    queue(root.path(), "rmq_sys_wheel_timer");
    fs::create_dir_all(root.path().join("batchconsumequeue/Unused/0")).unwrap();
    put(root.path(), &format!("compaction/compactionLog/Unused/0/{FIRST}"), [0; 4096]);
    put(root.path(), "compaction/position-checkpoint", b"{}");
    put(root.path(), "config/topicQueueMapping.json", br#"{"dataVersion":{},"topicQueueMappingInfoMap":{}}"#);
    put(root.path(), "timerwheel", [0; 4096]);
    put(root.path(), "abort.bak", b"");
    assert_whole(root.path()).await;
}

#[tokio::test]
async fn data_from_before_metaqs_last_run_is_ignored_and_newer_data_refused() {
    let root = filled().await;
    rocksdb(root.path(), "config/rdb", Some("000009.sst"));
    let table = fs::File::options().write(true).open(root.path().join("config/rdb/000009.sst")).unwrap();
    let hour = Duration::from_secs(3600);
    table.set_modified(SystemTime::now() + hour).unwrap();
    assert!(refusal(root.path(), "").await.contains("in RocksDB"));
    table.set_modified(SystemTime::now() - hour).unwrap();
    assert_whole(root.path()).await;
}

/// With `enableConsumeQueueExt` an entry has an address in `consumequeue_ext` in place of its tag's hash.
#[tokio::test]
async fn queues_with_extensions_get_their_tags_from_the_log() {
    let root = apaches().await;
    let path = root.path().join("consumequeue/Orders/0").join(FIRST);
    let plain = fs::read(&path).unwrap();
    let mut extended = plain.clone();
    extended.chunks_mut(20).take(MESSAGES as usize).for_each(|entry| entry[12] = 0x80);
    fs::write(&path, extended).unwrap();
    start(root.path(), "").await.0.stop(LIMIT).await.unwrap();
    assert_eq!(fs::read(&path).unwrap(), plain);
}

#[tokio::test]
async fn a_store_of_a_later_format_is_refused_by_name_and_left_as_it_is() {
    let root = filled().await;
    let topics = fs::read(root.path().join("config/topics.json")).unwrap();
    put(root.path(), "format-100", b"");
    // A later format may change any file.
    put(root.path(), "config/topics.json", b"unreadable");
    let _ = fs::remove_file(root.path().join("config/topics.json.bak"));
    let named = "has format 100, and this release of metaq reads formats up to 11";
    let why = refusal(root.path(), "").await;
    assert!(why.contains(named) && why.contains("use the release that last ran"), "{why}");

    let before = contents(root.path());
    let data = root.path().to_str().unwrap();
    let up = ["up", "--data", data, "--nameserver", "127.0.0.1:0", "--broker", "127.0.0.1:0"];
    for line in [&up[..], &["up", "--data", data, "-p"], &["store", "check", data]] {
        let outcome = run(line);
        assert!(outcome.code == Some(1) && outcome.says(named), "{outcome:?}");
    }
    assert!(contents(root.path()) == before, "a command has changed the store");

    fs::remove_file(root.path().join("format-100")).unwrap();
    put(root.path(), "config/topics.json", topics);
    assert_whole(root.path()).await;
}
