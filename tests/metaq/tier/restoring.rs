//! `metaq store restore`.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use metaq::proto::body::ConsumerData;
use metaq::proto::remoting::request;

use super::{COUNT, FILES, Site, assert_filled, fill, read_all, sealed};
use crate::released::unpack;
use crate::support::trio::Trio;
use crate::support::{
    Client, Process, Server, bodies, commit_offset, create_group, eventually_blocking, lite, run, serve, text,
};

/// What `tests/released/write_tier_store.py` and the first test store besides the messages of `Orders`.
async fn has_everything(server: &Server) {
    let client = server.client().await;
    assert_filled(&read_all(&client, "Orders").await);
    assert_eq!(client.committed("billing").await, 7);
    server.until("topic show Orders --json", |ran| ran.says("8760"));
    assert_eq!(bodies(&client.wait_messages("readers", "Reminders", 0).await), ["timed"]);
    client.produce_as("producer", "pg").await;
    let check = client.wait_asked(request::CHECK_TRANSACTION_STATE).await;
    assert!(String::from_utf8_lossy(&check.body).contains("undecided"));
}

const CHECKS_AT_ONCE: [&str; 2] = ["transactionTimeOut=0", "transactionCheckInterval=100"];

#[tokio::test]
async fn a_lost_disk_comes_back_with_messages_offsets_timers_and_transactions() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    server.stop();
    let server = site.start(&["tieredBackupHours=0"]);
    let client = server.client().await;
    client.get(create_group(r#"{"groupName":"billing"}"#)).await;
    client.get(commit_offset("billing", 7)).await;
    client.send("Payments", "undecided", &[("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "A1")]).await;
    client.send("Reminders", "timed", &[("TIMER_DELAY_SEC", "3")]).await;
    server.until("tier flush", |ran| ran.code == Some(0));
    // The last backup's catalog names the one before it.
    server.done("tier flush");
    eventually_blocking(|| site.objects("backup").len() == 1);
    server.end(libc::SIGKILL);
    let data = site.path("data");
    assert!(site.restore(&data, &[]).says("is not empty"));

    // A rehearsal leaves the bucket as it is.
    let objects = || ["pack", "index", "tail", "backup"].map(|kind| site.objects(kind));
    let before = objects();
    fs::remove_dir_all(&data).unwrap();
    assert!(site.restore(&data, &[]).says("it only reads the bucket"));
    let server = site.start(&CHECKS_AT_ONCE);
    has_everything(&server).await;
    server.fails("tier flush", 1, &["restored without --take-over"]);
    server.stop();
    assert_eq!(objects(), before);

    fs::remove_dir_all(&data).unwrap();
    assert_eq!(site.restore(&data, &["--take-over"]).code, Some(0));
    let server = site.start(&CHECKS_AT_ONCE);
    has_everything(&server).await;
    server.done("tier flush");
    assert_eq!(server.rows("tier check --deep", "{damaged}"), "0");
}

#[tokio::test]
async fn a_restore_keeps_the_length_of_a_queue_that_is_only_in_the_bucket() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    fill(&server.client().await, "Logs").await;
    let server = site.aged(server, &[]);
    eventually_blocking(|| !site.has_segment(7));
    server.until("tier flush", |ran| ran.code == Some(0));
    server.end(libc::SIGKILL);

    fs::remove_dir_all(site.path("data")).unwrap();
    assert_eq!(site.restore(&site.path("data"), &["--take-over"]).code, Some(0));
    assert!(!site.has_segment(4), "the restored log has messages of Orders");
    let server = site.start(&[]);
    let next = server.client().await.send("Orders", "next", &[]).await;
    assert_eq!(next.queue_offset, COUNT as i64);
}

#[tokio::test]
async fn a_change_of_a_table_alone_causes_a_backup() {
    let site = Site::with_folder();
    let server = site.start(&["tieredBackupInterval=100"]);
    let client = server.client().await;
    client.send("Orders", "a", &[]).await;
    client.get(create_group(r#"{"groupName":"billing"}"#)).await;
    // An offset is the one change that leaves no record in the log.
    for offset in [0, 1] {
        server.until("tier flush", |ran| ran.code == Some(0));
        let before = site.objects("backup");
        client.get(commit_offset("billing", offset)).await;
        eventually_blocking(|| site.objects("backup").iter().any(|backup| !before.contains(backup)));
    }
}

#[tokio::test]
async fn a_message_alone_causes_a_backup() {
    let site = Site::with_folder();
    let server = site.start(&["tieredBackupInterval=100"]);
    let client = server.client().await;
    // The first message also changes a table, since it creates its topic.
    client.send("Orders", "a", &[]).await;
    for body in ["b", "c"] {
        server.until("tier flush", |ran| ran.code == Some(0));
        let before = site.objects("backup");
        client.send("Orders", body, &[]).await;
        eventually_blocking(|| site.objects("backup").iter().any(|backup| !before.contains(backup)));
    }
}

#[tokio::test]
async fn a_backup_has_lite_topics_and_the_progress_of_their_groups() {
    let site = Site::with_folder();
    let server = site.start(&[]);
    server.done("topic create Chat -q 1 --type lite");
    server.done("group create web --lite Chat --wildcard");
    let client = server.client().await;
    // More than two segments.
    for number in 0..60 {
        client.get(lite::send("a", &format!("{number:0600}"))).await;
    }
    let received = client.get(lite::receive("web", 1)).await;
    client.get(lite::ack("web", "a", 0, &received)).await;
    server.until("tier flush", |ran| ran.code == Some(0));
    server.end(libc::SIGKILL);

    fs::remove_dir_all(site.path("data")).unwrap();
    assert_eq!(site.restore(&site.path("data"), &["--take-over"]).code, Some(0));
    let server = site.start(&[]);
    server.done("send Chat next --lite a");
    let name = &server.json("topic lite Chat a")["lags"][0];
    assert_eq!([&name["offset"], &name["end"]], [1, 61]);
    assert_eq!(server.done("tail Chat --lite a --from begin --format {offset}").lines().count(), 61);
}

#[tokio::test]
async fn a_store_and_a_bucket_of_version_6_open_whole() {
    opens_whole(Site::around(unpack("6/tier.tar.gz"))).await;
}

#[tokio::test]
async fn a_store_and_a_bucket_of_version_7_open_whole_and_the_retention_policy_holds() {
    opens_whole(Site::around(unpack("7/tier.tar.gz"))).await;
    let site = Site::around(unpack("7/tier.tar.gz"));
    let server = site.start(&["fileReservedTime=876000", "tieredStoreFileReservedTime=1"]);
    server.until("tier status", |ran| ran.says("the default retention is 72 hours"));
}

async fn opens_whole(site: Site) {
    let settings = [&CHECKS_AT_ONCE[..], &["fileReservedTime=876000", "tieredStoreReadOnly=true"]].concat();
    assert!(!site.has_segment(0));
    let server = site.start(&settings);
    has_everything(&server).await;
    assert_eq!(server.rows("tier check --deep", "{damaged}"), "0");
    server.stop();

    fs::remove_dir_all(site.path("data")).unwrap();
    assert_eq!(site.restore(&site.path("data"), &[]).code, Some(0));
    has_everything(&site.start(&settings)).await;
}

#[tokio::test]
async fn a_read_only_master_that_takes_sends_says_that_it_makes_no_backup() {
    let site = Site::with_folder();
    let server = site.filled(&[]).await;
    server.until("tier flush", |ran| ran.code == Some(0));
    server.stop();
    let before = site.objects("backup");
    let server = site.start(&["tieredStoreReadOnly=true"]);
    eventually_blocking(|| {
        server.run("send Orders x").code == Some(0) && server.run("cluster health").says("without tieredStoreReadOnly")
    });
    server.stop();
    assert_eq!(site.objects("backup"), before);
}

#[tokio::test]
async fn several_stores_need_a_choice_and_a_corrupt_object_leaves_no_store() {
    let site = Site::with_folder();
    let mut ids = Vec::new();
    for _ in 0..2 {
        let server = site.filled(&[]).await;
        server.until("tier flush", |ran| ran.code == Some(0));
        ids.push(server.rows("tier status", "{id}"));
        server.stop();
        fs::remove_dir_all(site.path("data")).unwrap();
    }
    let data = site.path("data");
    let refused = site.restore(&data, &[]);
    assert!(refused.code == Some(1) && refused.says("--id") && ids.iter().all(|id| refused.says(id)), "{refused:?}");
    assert_eq!(site.restore(&site.path("first"), &["--id", &ids[0]]).code, Some(0));

    let pack = site.objects("pack").into_iter().find(|path| text(path).contains(&ids[1])).unwrap();
    let mut bytes = fs::read(&pack).unwrap();
    bytes[20] ^= 1;
    fs::write(&pack, bytes).unwrap();
    let refused = site.restore(&data, &["--id", &ids[1]]);
    assert!(refused.code == Some(1) && refused.says("a checksum is wrong"), "{refused:?}");
    let started = Process::spawn(site.command(&[])).ended();
    assert!(started.code != Some(0) && started.says("restore"), "{started:?}");
}

#[test]
fn three_nodes_come_back_after_all_their_disks_are_lost() {
    let site = Site::with_folder();
    let mut trio = Trio::start(&[FILES[0], FILES[1], &site.bucket[0]]);
    let send = |trio: &Trio, from: usize| (from..from + 6).for_each(|number| trio.send(&format!("{number:04000}")));
    send(&trio, 0);
    let first = trio.master();
    trio.done("cluster config set all fileReservedTime=168");
    trio.kill(first);
    send(&trio, 6);
    trio.until("tier flush", |ran| ran.code == Some(0));
    let sent = trio.bodies();
    assert_eq!(sent.len(), 12);

    (0..3).filter(|n| *n != first).for_each(|n| trio.kill(n));
    trio.nodes.iter().for_each(|node| fs::remove_dir_all(&node.data).unwrap());
    assert_eq!(site.restore(&trio.nodes[1].data, &["--take-over"]).code, Some(0));
    assert_eq!(fs::metadata(&trio.nodes[1].data).unwrap().permissions().mode() & 0o777, 0o700);
    [0, 2, 1].into_iter().for_each(|n| trio.start_node(n));
    trio.whole();
    trio.until("cluster config broker-a", |ran| ran.says("168"));
    trio.until("tail Orders --from begin --format {body}", |ran| sent.iter().all(|body| ran.says(body)));
    trio.send("afterwards");
    trio.until("tier flush", |ran| ran.code == Some(0));
}

#[tokio::test]
async fn restored_nodes_lead_a_running_consumer_back_to_what_its_group_had_committed() {
    let site = Site::with_folder();
    let mut trio = Trio::start(&[FILES[0], FILES[1], &site.bucket[0]]);
    let member = async |trio: &Trio| {
        let client = Client::connect(&trio.nodes[trio.master()].broker).await;
        client.join_as(ConsumerData { group_name: "cg".into(), ..Default::default() }, 1).await;
        client
    };
    trio.until("topic create Orders -q 1", |ran| ran.code == Some(0));
    (0..5).for_each(|number| trio.send(&number.to_string()));
    let client = member(&trio).await;
    client.read_to("cg", 2).await;
    client.get(commit_offset("cg", 2)).await;
    assert_eq!(client.committed("cg").await, 2);
    trio.until("tier flush", |ran| ran.code == Some(0));

    (0..3).for_each(|n| trio.kill(n));
    trio.nodes.iter().for_each(|node| fs::remove_dir_all(&node.data).unwrap());
    assert_eq!(site.restore(&trio.nodes[1].data, &["--take-over"]).code, Some(0));
    trio.start_all();
    trio.whole();
    trio.send("afterwards");
    let served_at = member(&trio).await.served_at("cg", 5).await;
    assert_eq!(served_at, 2, "it may have sent 2 to 4 back, and the backup lacks their retries");
}

#[test]
fn a_backup_of_a_newer_format_is_refused() {
    let site = Site::around(unpack("6/tier.tar.gz"));
    let content = [&b"metaqTBK"[..], &2u32.to_be_bytes(), &[0; 8]].concat();
    fs::write(site.objects("backup").pop().unwrap(), sealed(&content)).unwrap();
    let refused = site.restore(&site.path("copy"), &[]);
    assert!(refused.code == Some(1) && refused.says("a newer release of metaq has written it"), "{refused:?}");
}

#[test]
fn a_restore_takes_settings_from_the_environment_too() {
    let site = Site::around(unpack("6/tier.tar.gz"));
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_metaq"));
    let url = site.bucket[0].split_once('=').unwrap().1;
    let listed = command.args(["store", "restore", "--list"]).env("METAQ_SET_TIERED_STORE_URL", url).output().unwrap();
    assert!(listed.status.success() && listed.stdout.starts_with(b"NAME"), "{listed:?}");
}

#[test]
fn one_command_restores_all_groups_and_can_be_repeated() {
    let site = Site::with_folder();
    let data = site.path("data");
    let up = || serve::up(&data, &[&["--groups", "2"], &site.flags(&[])[..]].concat());
    let server = Server::spawn(up());
    server.done("topic create Orders -q 1");
    server.done("send Orders a b");
    server.until("tier flush", |ran| ran.code == Some(0));
    server.stop();
    let both = ["--groups", "2", "--take-over"];
    assert!(site.restore(&data, &both).says("is not empty"));
    fs::remove_dir_all(&data).unwrap();
    assert!(site.restore(&data, &["--groups", "3"]).says("broker-c"));
    assert!(!data.exists());

    // The second group fails half-way.
    let tail = site.objects("tail").pop().unwrap();
    fs::rename(&tail, site.path("aside")).unwrap();
    assert_eq!(site.restore(&data, &both).code, Some(1));
    assert!(Process::spawn(up()).ended().says("was not finished"));
    assert!(Process::spawn(serve::broker(&data.join("group-3"), &[])).ended().says("was not finished"));
    for other in [&[][..], &["--groups", "2", "--take-over", "--at", "now"]] {
        assert!(site.restore(&data, other).says("repeat that line"));
    }
    fs::rename(site.path("aside"), &tail).unwrap();
    let repeated = site.restore(&data, &both);
    assert!(repeated.code == Some(0) && repeated.says("broker-a stays"), "{repeated:?}");
    assert_eq!(Server::spawn(up()).done("tail Orders --from begin").lines().count(), 2);

    let without_size = site.path("copy");
    assert_eq!(run(&["store", "restore", text(&without_size), "--set", &site.bucket[0]]).code, Some(0));
    assert!(run(&["broker", "--data", text(&without_size), "-p"]).says(FILES[0]));
}

#[test]
fn a_restore_of_too_few_groups_names_the_others() {
    let site = Site::with_folder();
    let server = Server::spawn(serve::up(&site.path("data"), &[&["--groups", "3"], &site.flags(&[])[..]].concat()));
    server.done("topic create Orders -q 1");
    server.done("send Orders a b c");
    server.until("tier flush", |ran| ran.code == Some(0));
    server.stop();

    let copy = site.path("copy");
    let refused = site.restore(&copy, &["--groups", "2"]);
    assert!(refused.code == Some(1) && refused.says("of broker-c") && refused.says("`--groups 3`"), "{refused:?}");
    assert!(!copy.exists());
    assert_eq!(site.restore(&copy, &["--groups", "2", "--skip-other-groups"]).code, Some(0));
    assert!(copy.join("group-2").exists() && !copy.join("group-3").exists());

    for flags in [&["--list", "--groups", "1"][..], &[]] {
        let warned = site.restore(&site.path("single"), flags);
        assert!(warned.code == Some(0) && warned.says("also has backups of broker-b, broker-c"), "{warned:?}");
    }
}
