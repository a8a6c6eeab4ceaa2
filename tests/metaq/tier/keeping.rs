//! Nothing is deleted by surprise, and a restore works.

use std::fs;
use std::time::{Duration, Instant};

use metaq::Embedded;
use metaq::env::Space;
use metaq::proto::remoting::{Command, own_request, request};

use super::faults::{client_of, with_server};
use super::{EXPIRED, FILES, Site, assert_filled, fill, orders, read_all};
use crate::store::support::{copy_tree, failing_world};
use crate::support::trio::Trio;
use crate::support::{
    Cluster, HANG_LIMIT, Process, Server, bodies, commit_offset, create_group, create_topic, eventually,
    eventually_blocking, metaq, serve, text, update_settings,
};

fn flush(server: &Server) {
    server.until("tier flush", |ran| ran.code == Some(0));
}

#[tokio::test]
async fn forced_cleaning_keeps_delayed_messages_and_open_transactions() {
    let site = Site::with_folder();
    let (env, faults) = failing_world();
    let leave_percent = |free: u64| *faults.space.lock() = Some(Space { total: 100 << 20, available: free << 20 });
    leave_percent(90);
    let quick =
        "diskSpaceEnoughBytes=0\ncleanResourceInterval=100\nflushConsumerOffsetInterval=100\nmessageDelayLevel=20s";
    let settings = [&FILES.join("\n"), &site.bucket.join("\n"), quick].join("\n");
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings).await.unwrap();
    let client = client_of(&cluster).await;
    client.get(create_topic("Orders", 1, "")).await;
    client.send("Reminders", "delayed", &[("DELAY", "1")]).await;
    let half =
        client.send("Payments", "undecided", &[("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "A1")]).await;
    fill(&client, "Orders").await;
    leave_percent(13);
    eventually(async || !site.has_segment(0)).await;
    leave_percent(90);

    let commit = Command::request(request::END_TRANSACTION).with("producerGroup", "pg").with("commitOrRollback", "8");
    let commit = commit
        .with("tranStateTableOffset", &half.queue_offset.to_string())
        .with("commitLogOffset", &u64::from_str_radix(&half.message_id[16..], 16).unwrap().to_string());
    client.get(commit).await;
    assert_eq!(bodies(&client.wait_messages("g", "Payments", 0).await), ["undecided"]);
    assert_eq!(bodies(&client.wait_messages("g", "Reminders", 0).await), ["delayed"]);
}

/// The command polls too seldom to meet the moment between a backup's upload and its record in the catalog.
#[tokio::test]
async fn a_flush_that_is_done_shows_its_own_backup() {
    let site = Site::with_folder();
    let server = site.start(&["flushDiskType=SYNC_FLUSH"]);
    flush(&server);
    let client = server.client().await;
    let ask = async |command| serde_json::from_slice::<serde_json::Value>(&client.get(command).await.body).unwrap();
    for _ in 0..10 {
        tokio::time::sleep(Duration::from_millis(2)).await;
        let before = ask(Command::request(own_request::GET_TIER_STATUS)).await;
        let mut status = ask(Command::request(own_request::ORDER_TIER).with_body(r#"{"order":"flush"}"#)).await;
        let started = Instant::now();
        while status["flushesDone"] != status["flushesAsked"] {
            assert!(started.elapsed() < HANG_LIMIT, "{status}");
            status = ask(Command::request(own_request::GET_TIER_STATUS)).await;
        }
        assert!(status["newestBackup"].as_i64() > before["newestBackup"].as_i64(), "{before}, then {status}");
    }
}

#[tokio::test]
async fn a_topic_that_was_deleted_by_mistake_comes_back() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    flush(&server);
    let before = server.json("tier status")[0]["newestBackup"].to_string();
    server.done("topic delete Orders --yes");
    flush(&server);
    flush(&server);
    assert_eq!(site.restore(&site.path("copy"), &["--at", &format!("@{before}ms")]).code, Some(0));
    let copy = Server::spawn(serve::up(&site.path("copy"), &site.flags(&[])));
    assert_filled(&read_all(&copy.client().await, "Orders").await);
}

#[tokio::test]
async fn a_start_with_a_lower_setting_expires_nothing() {
    let site = Site::with_folder();
    let server = site.start(&[]);
    fill(&server.client().await, "Logs").await;
    let server = site.aged(server, &["tieredStoreFileReservedTime=0"]);
    server.until("cluster health", |ran| ran.says("is 72 hours, and tieredStoreFileReservedTime is 0 here"));
    flush(&server);
    assert_filled(&read_all(&server.client().await, "Logs").await);

    server.done("topic update Logs -a reserve.time=8760");
    flush(&server);
    server.done("topic update Logs -a reserve.time=87");
    server.until("tier shorten Logs --dry-run --format {hours}>{newHours}", |ran| ran.out == "8760>87\n");
    server.exits("topic update Logs -a reserve.time=80 --expire-now", 0, "the shorter retention is in force");
    server.until("tier shorten Logs --dry-run", |ran| ran.code == Some(1));
}

#[tokio::test]
async fn a_setting_that_was_lowered_at_a_slave_shortens_nothing_after_its_promotion() {
    let site = Site::with_folder();
    let cluster = Cluster::without_brokers().await;
    let settings = format!("{}\ntieredBackupInterval=100", site.bucket[0]);
    let master = cluster.start_broker(&settings).await;
    let slave = cluster.start_broker(&format!("{settings}\nbrokerRole=SLAVE\nbrokerId=1")).await;
    let (at_master, at_slave) = (master.client().await, slave.client().await);
    master.wait_in_sync(2).await;
    at_master.get(create_topic("Orders", 1, "")).await;
    eventually(async || at_slave.topics().await.topic_config_table.contains_key("Orders")).await;
    orders::flush(&at_master).await;

    at_slave.get(update_settings("tieredStoreFileReservedTime=1")).await;
    // A slave that knows a later backup has seen the setting.
    let later = orders::flush(&at_master).await["newestBackup"].as_i64();
    orders::wait_status(&at_slave, |status| status["newestBackup"].as_i64() >= later).await;
    master.stop().await;
    eventually(async || !slave.backend().node.role.master_is_registered()).await;
    at_slave.get(Command::request(own_request::PROMOTE_BROKER)).await;
    let status = orders::wait_status(&at_slave, |status| status["shortenings"][0]["hours"] == 72).await;
    assert!(status["shortenings"][0]["due"].is_null(), "{status}");
}

#[tokio::test]
async fn the_bucket_keeps_what_a_group_has_not_read_unless_that_is_turned_off() {
    let site = Site::with_folder();
    let settings = ["tieredStoreFileReservedTime=0"];
    let server = site.start(&settings);
    let client = server.client().await;
    client.send("Orders", "unread", &[]).await;
    client.get(create_group(r#"{"groupName":"billing"}"#)).await;
    client.get(commit_offset("billing", 0)).await;
    fill(&client, "Logs").await;
    let server = site.aged(server, &settings);
    let client = server.client().await;
    let has_lost_any = async |topic: &str| {
        let min = Command::request(request::GET_MIN_OFFSET).with("topic", topic).with("queueId", "0");
        client.get(min).await.ext("offset").unwrap() != "0"
    };
    eventually(async || has_lost_any("Logs").await).await;
    assert!(!has_lost_any("Orders").await);
    client.get(update_settings("keepUnreadMessages=false")).await;
    eventually(async || has_lost_any("Orders").await).await;
}

#[tokio::test]
async fn a_check_writes_lost_objects_again_from_the_local_log() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    flush(&server);
    let lost = [site.objects("pack").remove(0), site.objects("index").remove(1), site.objects("tail").pop().unwrap()];
    let contents = lost.each_ref().map(|path| fs::read(path).unwrap());
    lost.iter().for_each(|path| fs::remove_file(path).unwrap());
    assert_eq!(server.rows("tier check", "{damaged} {repaired}"), "0 3");
    assert_eq!(lost.map(|path| fs::read(path).unwrap()), contents);
}

#[tokio::test]
async fn a_restore_outlasts_a_fault_and_goes_on_where_it_stopped() {
    let (site, s3) = with_server();
    flush(&site.filled(&[]).await);
    let copy = site.path("copy");
    fs::create_dir_all(copy.join("lost+found")).unwrap();
    let restore = || Process::spawn(metaq(&[&["store", "restore", text(&copy)], &site.flags(&[])[..]].concat()));
    const FOURTH_SEGMENT: &str = "/pack/00000000000000049152";
    s3.state().refuses = Some((FOURTH_SEGMENT, 503, "SlowDown"));
    let interrupted = restore();
    interrupted.wait_for("503 SlowDown; trying again");
    drop(interrupted);

    s3.state().heads.clear();
    let resumed = restore();
    resumed.wait_for("503 SlowDown; trying again");
    s3.state().refuses = None;
    assert_eq!(resumed.ended().code, Some(0));
    assert!(!s3.state().heads.iter().any(|head| head.contains("/pack/00000000000000000000")));
    let server = Server::spawn(serve::up(&copy, &site.flags(&[])));
    assert_filled(&read_all(&server.client().await, "Orders").await);
}

#[tokio::test]
async fn a_copy_says_that_it_has_no_backup_and_the_old_owner_notices_a_take_over() {
    let site = Site::with_folder();
    let old = site.filled(&[]).await;
    flush(&old);
    assert_eq!(site.restore(&site.path("copy"), &[]).code, Some(0));
    let copy = Server::spawn(serve::up(&site.path("copy"), &site.flags(&[])));
    eventually_blocking(|| {
        copy.run("send Orders x").code == Some(0) && copy.run("cluster health").says("`metaq tier take-over`")
    });
    copy.done("tier take-over --yes");
    flush(&copy);

    old.until("tier flush --timeout 1s", |ran| ran.says("has taken this bucket over"));
    old.until("cluster health", |ran| ran.code == Some(1) && ran.says("has taken this bucket over"));
    assert_eq!(copy.rows("tier check --deep", "{damaged}"), "0");

    copy.stop();
    old.done("tier take-over --yes");
    flush(&old);
    assert_eq!(old.rows("tier check --deep", "{damaged}"), "0");
}

const PARTED: &str = "the newest backup is not of this store's log";

/// Gives a site a stopped store that has a backup and the topic `Orders`, and a copy of that store in `copy`.
pub(super) async fn with_copy(site: Site) -> Site {
    let server = site.start(&[]);
    server.client().await.get(create_topic("Orders", 1, "")).await;
    flush(&server);
    server.stop();
    copy_tree(&site.path("data"), &site.path("copy"));
    site
}

async fn bodies_of_newest_backup(site: &Site, folder: &str) -> Vec<String> {
    assert_eq!(site.restore(&site.path(folder), &[]).code, Some(0));
    let server = Server::spawn(serve::up(&site.path(folder), &site.flags(&[])));
    read_all(&server.client().await, "Orders").await.into_iter().map(|it| it.body).collect()
}

#[tokio::test]
async fn a_started_copy_of_a_store_only_reads_the_bucket_until_it_takes_it_over() {
    let site = with_copy(Site::with_folder()).await;
    let original = site.start(&[]);
    for body in ["real1", "real2"] {
        original.done(&format!("send Orders {body}"));
        flush(&original);
    }
    original.stop();
    let objects = || ["backup", "tail", "pack", "index", "charter"].map(|kind| site.objects(kind));
    let before = objects();

    let copy = Server::spawn(serve::up(&site.path("copy"), &site.flags(&[])));
    copy.until("cluster health", |ran| ran.says(PARTED) && ran.says("`metaq tier take-over`"));
    let long = "c".repeat(8_000);
    copy.done(&format!("send Orders {long}"));
    copy.until("tier flush --timeout 1s", |ran| ran.code == Some(3) && ran.says(PARTED));
    copy.fails("tier check --delete-orphans", 1, &["unless this store owns the bucket"]);
    assert_eq!(objects(), before);
    assert_eq!(bodies_of_newest_backup(&site, "first").await, ["real1", "real2"]);

    copy.done("tier take-over --yes");
    flush(&copy);
    let health = copy.run("cluster health");
    assert!(!health.says(PARTED), "no job's old failure is still reported: {health:?}");
}

#[tokio::test]
async fn of_a_store_and_its_copy_that_start_together_only_one_goes_on_with_backups() {
    let site = with_copy(Site::with_folder()).await;
    let both = [site.start(&[]), Server::spawn(serve::up(&site.path("copy"), &site.flags(&[])))];
    let has_parted = |server: &Server| server.run("cluster health").says(PARTED);
    eventually_blocking(|| {
        for server in &both {
            server.done("send Orders x");
            server.run("tier flush --timeout 1s");
        }
        both.iter().any(has_parted)
    });
    let owner = both.iter().find(|it| !has_parted(it)).expect("one goes on");
    owner.done("send Orders last");
    flush(owner);
    assert_eq!(bodies_of_newest_backup(&site, "restored").await.last().unwrap(), "last");
}

#[tokio::test]
async fn a_broker_on_an_empty_disk_names_the_earlier_store() {
    let site = Site::with_folder();
    let server = site.start(&EXPIRED);
    flush(&server);
    let id = server.rows("tier status", "{id}");
    server.stop();
    fs::remove_dir_all(site.path("data")).unwrap();
    site.start(&[]).until("cluster health", |ran| ran.says(&id) && ran.says("`metaq store restore`"));
}

#[test]
fn a_catalog_begins_once_the_in_sync_set_has_the_url() {
    let site = Site::with_folder();
    let mut trio = Trio::start(&[]);
    trio.settings.clone_from(&site.bucket);
    for n in 0..3 {
        trio.stop(n);
        trio.start_node(n);
        let group = trio.whole();
        if n == 0 {
            let id = group.members.iter().find(|(_, member)| member.address == trio.nodes[0].broker).unwrap().0;
            trio.until(&format!("broker promote broker-a --id {id} --yes"), |_| trio.master() == 0);
            trio.until("cluster health", |ran| ran.says("uploads begin once the member at"));
        }
        trio.send(&n.to_string());
    }
    trio.until("tier flush", |ran| ran.code == Some(0));
}

#[tokio::test]
async fn a_lower_default_says_what_it_expires() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    fill(&server.client().await, "Logs").await;
    server.exits(
        "cluster config set broker-a tieredStoreFileReservedTime=0",
        0,
        "100 messages will be older than 0 hours",
    );
    server.exits("topic update Logs --queues 5 --expire-now", 2, "needs a `reserve.time`");
    server.done("topic update Logs -a reserve.time=8760");
    let file = crate::support::put(
        site.path("files"),
        "logs.yaml",
        "topics: [{name: Logs, queues: 1, attributes: {reserve.time: 12}}]",
    );
    server.exits(&format!("cluster apply {file} --dry-run"), 0, "100 messages of Logs will be older than 12 hours");
    server.exits("topic update Logs -a reserve.time=-1", 0, "100 messages of Logs will be older than 0 hours");
}

#[tokio::test]
async fn a_restore_goes_past_missing_objects_and_names_their_messages() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    flush(&server);
    server.stop();
    // The second segment's messages, and the rest of the third.
    let packs = site.objects("pack");
    fs::remove_file(packs.iter().find(|path| text(path).contains("00000000000000016384-")).unwrap()).unwrap();
    fs::remove_file(packs.iter().rfind(|path| text(path).contains("00000000000000032768-")).unwrap()).unwrap();
    let copy = site.path("copy");
    assert!(site.restore(&copy, &[]).says("go on with --skip-damaged"));
    const ONE_FILE: &str = "mappedFileSizeConsumeQueue=4000";
    let restored = site.restore(&copy, &["--skip-damaged", "--set", ONE_FILE]);
    let server = Server::spawn(serve::up(&copy, &site.flags(&[ONE_FILE])));
    let bodies = server.done("tail Orders --from begin --format {body}");
    let numbers = Vec::from_iter(bodies.lines().map(|body| body.parse::<usize>().unwrap()));
    let lost = Vec::from_iter((0..super::COUNT).filter(|number| !numbers.contains(number)));
    let named = format!("offsets {} to {} of Orders/0", lost[0], lost[0] + lost.len() - 1);
    assert!(restored.says(&named) && restored.says("the broker's own records"), "{restored:?}");
    server.until("tier take-over --yes", |ran| ran.says("--skip-damaged"));
}

#[tokio::test]
async fn a_stop_makes_a_last_backup_which_names_its_broker() {
    let site = Site::with_folder();
    let server = site.start(&[]);
    flush(&server);
    fill(&server.client().await, "Orders").await;
    let address = server.rows("cluster list", "{address}");
    server.stop();
    assert!(site.restore(&site.path("copy"), &[]).says(&address));
    let copy = Server::spawn(serve::up(&site.path("copy"), &site.flags(&[])));
    assert_filled(&read_all(&copy.client().await, "Orders").await);
}

#[test]
fn the_copy_of_a_secure_broker_does_not_serve_everybody() {
    let site = Site::with_folder();
    let mut secure = site.command(&[]);
    secure.arg("--secure");
    let server = Server::spawn(secure);
    eventually_blocking(|| !site.objects("backup").is_empty());
    server.stop();
    let copy = site.path("copy");
    assert!(site.restore(&copy, &[]).says("start the store with --secure"));
    assert!(
        Process::spawn(serve::up(&copy, &site.flags(&[]))).ended().says("restored from a broker with access control")
    );
    Server::spawn(serve::up(&copy, &[&site.flags(&[])[..], &["--secure"]].concat())).stop();
}

#[test]
fn a_store_that_never_uploaded_starts_without_its_url() {
    let (mut site, s3) = with_server();
    s3.state().failure = Some((403, "AccessDenied"));
    let server = site.start(&[]);
    server.until("tier status", |ran| ran.says("AccessDenied"));
    server.stop();
    site.bucket.clear();
    site.start(&[]).done("send Orders x");
}

#[test]
fn a_slave_says_that_its_key_fails() {
    let (site, s3) = with_server();
    let mut trio = Trio::start(&Vec::from_iter(site.bucket.iter().map(String::as_str)));
    trio.until("tier flush", |ran| ran.code == Some(0));
    s3.state().refuses = Some(("STALE", 403, "InvalidAccessKeyId"));
    let stale = crate::support::put(&site.directory, "stale.key", "STALE\nsecret\n");
    trio.settings[1] = format!("tieredStoreCredentialsFile={stale}");
    let slave = (trio.master() + 1) % 3;
    trio.stop(slave);
    trio.start_node(slave);
    trio.until("cluster health", |ran| ran.says("this slave could not use the bucket"));
}

#[tokio::test]
async fn entries_below_the_local_log_are_said_to_be_in_the_bucket() {
    let site = Site::with_folder();
    site.aged(site.filled(&[]).await, &[]).exits("offset entries Orders --queue 0 --from 0", 1, "is in the bucket");
}

/// The cache holds 16 blocks, and 32 readers take turns.
#[tokio::test]
async fn many_readers_download_less_than_three_times_what_they_read() {
    const QUEUES: usize = 8;
    const EACH: usize = 1_024;
    let site = Site::with_folder();
    let sizes =
        ["mappedFileSizeCommitLog=4194304", "mappedFileSizeConsumeQueue=60000", "tieredStoreCacheBytes=1100000"];
    let server = site.start(&sizes);
    server.done(&*format!("topic create Wide --queues {QUEUES}"));
    let random = metaq::env::real::env().rng;
    let line = |_| (0..125).map(|_| format!("{:08x}", random.next_u64() as u32)).collect::<String>() + "\n";
    assert_eq!(server.run_with("send Wide", (0..QUEUES * EACH).map(line).collect::<String>()).code, Some(0));
    flush(&server);
    server.stop();
    let server = site.start(&[&sizes[..], &EXPIRED].concat());
    eventually_blocking(|| !site.has_segment(256));
    let client = server.client().await;
    let downloaded = || server.json("tier status")[0]["bytesRead"].as_f64().unwrap();
    let before = downloaded();
    let mut read = 0;
    let mut readers = Vec::from_iter((0..QUEUES * 4).map(|reader| (reader % QUEUES, (reader / QUEUES * 200) as i64)));
    for _ in 0..6 {
        for (queue, offset) in &mut readers {
            let pull = crate::support::pull_command("g", "Wide", *offset, std::time::Duration::ZERO);
            let answer = client.get(pull.with("queueId", &queue.to_string())).await;
            read += answer.body.len();
            *offset = crate::support::next_offset(&answer);
        }
    }
    let ratio = (downloaded() - before) / read as f64;
    assert!((0.5..3.0).contains(&ratio), "{ratio}");
}

#[tokio::test]
async fn a_check_outlasts_a_short_fault() {
    let (site, s3) = with_server();
    let server = site.filled(&[]).await;
    flush(&server);
    s3.state().heads.clear();
    s3.state().refuses = Some(("/pack/", 503, "SlowDown"));
    let fault = std::thread::spawn(move || {
        eventually_blocking(|| s3.state().heads.iter().any(|head| head.starts_with("GET") && head.contains("/pack/")));
        std::thread::sleep(std::time::Duration::from_millis(1_500));
        s3.state().refuses = None;
    });
    server.done("tier check --deep");
    fault.join().unwrap();
}

#[tokio::test]
async fn the_bucket_keeps_open_dead_letters_and_names_a_group_that_nobody_uses() {
    let site = Site::with_folder();
    let settings = ["tieredStoreFileReservedTime=0"];
    let server = site.start(&settings);
    for line in ["topic create T -q 1", "group create g", "group reset g T --to begin --yes", "send T unread"] {
        server.done(line);
    }
    server.done("topic create %DLQ%g -q 1");
    server.done("send %DLQ%g letter");
    let client = server.client().await;
    client.get(create_topic("Orders", 1, "")).await;
    fill(&client, "Orders").await;
    let server = site.aged(server, &settings);

    server.until("cluster health", |ran| ran.says("group g, which nobody uses") && ran.says("metaq group forget g T"));
    server.until("dlq show g --format {offset},{body}", |ran| ran.out == "1,letter\n");
    assert_eq!(server.done("tail T --from begin --format {body}"), "unread\n");
    server.done("group forget g T --yes");
    server.until("cluster health", |ran| !ran.says("nobody uses"));
    assert_eq!(server.json("dlq list")[0]["new"], 1);
}
