//! Only the store that owns a bucket writes and deletes there.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use metaq::files::snapshot::{self, Kind};
use serde_json::{Value, json};

use super::faults::with_server;
use super::keeping::with_copy;
use super::orders::{check_deleting_orphans, flush, order, status, wait_error, wait_replaced};
use super::{Site, fill, sealed};
use crate::support::trio::{NAME, overview};
use crate::support::{Client, Server, eventually_blocking, free_address, serve};

/// Also makes the broker look for work that often.
const OFTEN: [&str; 1] = ["tieredBackupInterval=100"];

fn start_copy(site: &Site) -> Server {
    Server::spawn(serve::up(&site.path("copy"), &site.flags(&OFTEN)))
}

fn all_objects(site: &Site) -> Vec<PathBuf> {
    ["backup", "tail", "pack", "index", "charter"].map(|kind| site.objects(kind)).concat()
}

fn corrupt_policy(site: &Site) {
    site.objects("charter").iter().for_each(|path| fs::write(path, "junk").unwrap());
}

/// Whether a check refuses to delete orphans, and has repaired nothing.
async fn only_reads(client: &Client) -> bool {
    let report = check_deleting_orphans(client).await;
    assert_eq!(report["repaired"], 0, "{report}");
    let Some(error) = report["error"].as_str() else { return false };
    assert!(error.contains("unless this store owns the bucket"), "{error}");
    true
}

#[tokio::test]
async fn a_copy_that_is_segments_behind_takes_over_and_then_has_the_newest_backup() {
    let site = with_copy(Site::with_folder()).await;
    // The original's epoch, with which its backups' names begin, gets ahead of the copy's.
    site.start(&[]).stop();
    let original = site.start(&OFTEN);
    let client = original.client().await;
    fill(&client, "Orders").await;
    flush(&client).await;
    original.stop();
    let before = site.objects("backup");

    let copy = start_copy(&site);
    let client = copy.client().await;
    wait_replaced(&client, true).await;
    order(&client, json!({ "order": "takeOver" })).await;
    wait_replaced(&client, false).await;
    flush(&client).await;
    assert!(site.objects("backup").last() > before.last());
}

#[tokio::test]
async fn a_copy_begins_no_backup_while_it_cannot_read_the_newest_one() {
    let (site, s3) = with_server();
    let site = with_copy(site).await;
    let original = site.start(&OFTEN);
    let client = original.client().await;
    client.send("Orders", "real", &[]).await;
    flush(&client).await;
    original.stop();
    let names = || Vec::from_iter(s3.state().objects.keys().cloned());
    let before = names();

    s3.state().refuses = Some(("/backup/", 503, "SlowDown"));
    let copy = start_copy(&site);
    let client = copy.client().await;
    wait_error(&client, "SlowDown").await;
    s3.state().refuses = None;
    wait_replaced(&client, true).await;
    assert_eq!(names(), before);
}

#[tokio::test]
async fn a_store_goes_on_after_a_crash_has_taken_the_record_of_its_newest_backup() {
    let site = with_copy(Site::with_folder()).await;
    let known = site.objects("backup").len();
    let original = site.start(&OFTEN);
    flush(&original.client().await).await;
    original.stop();
    // The copy's log ends where the first backup of that start does.
    site.objects("backup")[known + 1..].iter().for_each(|path| fs::remove_file(path).unwrap());
    let crashed = start_copy(&site);
    flush(&crashed.client().await).await;
}

#[tokio::test]
async fn a_store_whose_bucket_was_taken_over_changes_nothing_there() {
    let site = Site::with_folder();
    let old = site.start(&OFTEN);
    let client = old.client().await;
    flush(&client).await;
    let (own_backups, own_tail) = (site.objects("backup"), site.objects("tail").pop().unwrap());
    assert_eq!(site.restore(&site.path("copy"), &["--take-over"]).code, Some(0));
    let successor = start_copy(&site);
    flush(&successor.client().await).await;
    successor.stop();
    assert!(only_reads(&client).await, "although it is idle, and has not noticed");

    order(&client, json!({ "order": "flush" })).await;
    wait_replaced(&client, true).await;
    // Before the successor's first backup, only the retention policy names it.
    let others = site.objects("backup").into_iter().filter(|path| !own_backups.contains(path));
    others.chain([own_tail]).for_each(|path| fs::remove_file(path).unwrap());
    let before = all_objects(&site);
    assert!(only_reads(&client).await);

    corrupt_policy(&site);
    wait_error(&client, "charter/").await;
    assert_eq!(all_objects(&site), before);
    assert_eq!(status(&client).await["isReplaced"], true);
}

#[tokio::test]
async fn with_a_corrupt_retention_policy_backups_go_on_and_a_check_only_reads() {
    let site = Site::with_folder();
    let server = site.start(&OFTEN);
    flush(&server.client().await).await;
    server.stop();
    corrupt_policy(&site);
    let server = site.start(&OFTEN);
    let client = server.client().await;
    flush(&client).await;
    fs::remove_file(site.objects("tail").pop().unwrap()).unwrap();
    assert!(only_reads(&client).await);
}

/// A backup of the log's first byte, by a master of this epoch.
fn backup_of(epoch: i32, origin: &Value) -> Vec<u8> {
    let (time, segment_size, start, end, empty) = (0_i64, 16_384_u64, 0_u64, 1_u64, 0_u64);
    let epochs = format!("1\n0\n{epoch}-0\n");
    let tables = BTreeMap::from([("restoredFrom.json", origin.to_string().into_bytes())]);
    let backup = (time, segment_size, start, end, empty, empty, epochs, empty, empty, tables);
    sealed(&snapshot::encode(Kind { magic: *b"metaqTBK", version: 1 }, &backup).unwrap())
}

#[tokio::test]
async fn an_elected_master_follows_a_backup_of_another_log_only_from_an_earlier_master_of_its_group() {
    let site = Site::with_folder();
    let peer = free_address();
    let flags = [&["--nameserver", &*peer, "--peers", &*peer][..], &site.flags(&["minInSyncReplicas=1"])].concat();
    let node = Server::spawn(serve::up(&site.path("data"), &flags));
    node.until("broker promote broker-a --force --yes", |ran| ran.code == Some(0));
    node.until("tier flush", |ran| ran.code == Some(0));
    let group = eventually_blocking(|| overview(&peer)?.groups.remove(NAME)?.group);
    let own = group.master_member().unwrap().address.as_str();
    let client = Client::connect(own).await;
    let first = site.objects("backup").remove(0);

    // Without a checksum, a backup counts as one of this log.
    let (same_log, other_log) = (None, Some(0));
    // A master that has seen a foreign backup stays replaced for a while, so those come last.
    let cases = [
        (group.id, own, group.epoch - 1, other_log, false),
        (group.id, own, group.epoch, same_log, false),
        (group.id + 1, own, group.epoch - 1, other_log, true),
        (group.id, "elsewhere:10911", group.epoch - 1, other_log, true),
        (group.id, own, group.epoch + 1, same_log, true),
    ];
    for (number, (id, address, epoch, checksum, is_foreign)) in (group.epoch + 10..).zip(cases) {
        let origin = json!({ "group": id, "address": address, "logChecksum": checksum });
        let newest = first.with_file_name(format!("{number:010}-{:010}-{:016x}", 0, 0));
        fs::write(newest, backup_of(epoch, &origin)).unwrap();
        assert_eq!(only_reads(&client).await, is_foreign, "{origin} in epoch {epoch}, seen from {}", group.epoch);
    }
}
