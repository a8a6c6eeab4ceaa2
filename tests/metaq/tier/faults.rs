//! Buckets that fail, and settings that are wrong.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use metaq::Embedded;
use metaq::env::Space;
use metaq::proto::remoting::{Command, request, response};

use super::s3::{S3, header};
use super::{EXPIRED, FILES, Site, assert_filled, fill, read_all};
use crate::store::support::failing_world;
use crate::support::{
    Client, Process, Server, Tools, bodies, create_topic, delete_topic, eventually, eventually_blocking, messages,
    next_offset, put, send_command, set_flags, update_settings,
};

const SECRETS: [&str; 3] = ["KEYOFTHETEST", "secret-of-the-test", "token-of-the-test"];

pub(super) fn with_server() -> (Site, S3) {
    let mut site = Site::with_folder();
    let s3 = S3::start();
    let [id, secret, token] = SECRETS;
    let profile =
        format!("[default]\naws_access_key_id={id}\naws_secret_access_key={secret}\naws_session_token={token}\n");
    let key = put(&site.directory, "s3.key", profile);
    site.bucket = vec![
        format!("tieredStoreUrl=http://{}/bucket/prefix", s3.address),
        format!("tieredStoreCredentialsFile={key}"),
    ];
    (site, s3)
}

#[tokio::test]
async fn a_failing_server_is_named_and_moves_no_offset() {
    let (site, s3) = with_server();
    site.aged(site.filled(&[]).await, &[]).stop();
    let mut command = site.command(&[]);
    command.env("METAQ_LOG", "trace");
    let server = Server::spawn(command);
    let client = server.client().await;
    let failures = [
        (503, "SlowDown", "503 SlowDown"),
        (429, "", "429"),
        (403, "AccessDenied", "check tieredStoreCredentialsFile"),
        (404, "NoSuchBucket", "create the bucket"),
        (400, "AuthorizationHeaderMalformed", "check tieredStoreRegion"),
        (403, "RequestTimeTooSkewed", "clock differs"),
        (307, "TemporaryRedirect", "no redirect is followed"),
    ];
    for (status, code, says) in failures {
        s3.state().failure = Some((status, code));
        let answer = client.pull("readers", "Orders", 0, Duration::ZERO).await;
        assert_eq!(answer.code, response::SYSTEM_BUSY, "{code}: {answer:?}");
        server.until("tier status", |ran| ran.says("failing") && ran.says(says));
        assert!(server.run("cluster health").says(says), "{code}");
        client.send("Logs", "sends go on", &[]).await;
    }
    s3.state().failure = Some((0, ""));
    assert_eq!(client.pull("readers", "Orders", 0, Duration::ZERO).await.code, response::SYSTEM_BUSY);
    let status = server.run("tier status --json");
    let ended = server.stop();
    assert!(!SECRETS.iter().any(|secret| ended.says(secret) || status.says(secret)));

    s3.state().failure = None;
    let server = site.start(&[]);
    assert_filled(&read_all(&server.client().await, "Orders").await);
    server.until("tier check --deep", |ran| ran.code == Some(0));
    assert_eq!(site.restore(&site.path("copy"), &[]).code, Some(0));
    for head in &s3.state().heads {
        assert!(header(head, "authorization").unwrap().contains(SECRETS[0]) && !head.contains("/elsewhere"), "{head}");
        assert_eq!(header(head, "x-amz-security-token"), Some(SECRETS[2]));
    }
}

#[tokio::test]
async fn the_key_comes_from_its_file_alone_and_is_read_again() {
    let (mut site, s3) = with_server();
    let server = site.start(&[]);
    put(&site.directory, "s3.key", "NEWKEY\nnew-secret\n");
    eventually_blocking(|| {
        server.run("tier flush").code == Some(0) && s3.state().heads.last().unwrap().contains("NEWKEY")
    });
    server.stop();

    site.bucket.pop();
    let mut command = site.command(&[]);
    command.env("AWS_ACCESS_KEY_ID", "OTHERKEY").env("AWS_SECRET_ACCESS_KEY", "other-secret");
    let server = Server::spawn(command);
    server.until("tier flush", |ran| ran.code == Some(0));
    assert_eq!(header(s3.state().heads.last().unwrap(), "authorization"), None);
}

#[tokio::test]
async fn no_segment_goes_before_the_bucket_has_it() {
    let (site, s3) = with_server();
    s3.state().failure = Some((403, "AccessDenied"));
    site.filled(&[]).await.stop();
    let server = site.start(&EXPIRED);
    server.until("tier flush --timeout 1s", |ran| ran.says("AccessDenied"));
    assert!(site.has_segment(0));

    s3.state().failure = None;
    eventually_blocking(|| !site.has_segment(0));
    assert_filled(&read_all(&server.client().await, "Orders").await);
}

#[tokio::test]
async fn an_outage_on_a_full_disk_ends_in_refused_sends_and_not_in_loss() {
    let (site, s3) = with_server();
    let (env, faults) = failing_world();
    s3.state().failure = Some((503, "SlowDown"));
    let settings = [&FILES.join("\n"), &site.bucket.join("\n"), "diskSpaceEnoughBytes=0", "cleanResourceInterval=100"];
    let leave_percent = |free: u64| *faults.space.lock() = Some(Space { total: 100 << 20, available: free << 20 });
    leave_percent(90);
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings.join("\n")).await.unwrap();
    let client = client_of(&cluster).await;
    client.get(create_topic("Orders", 1, "")).await;
    fill(&client, "Orders").await;
    client.get(create_topic("Logs", 1, "")).await;

    leave_percent(5);
    eventually(async || client.ask(send_command("Logs", "more", &[])).await.code == response::SERVICE_NOT_AVAILABLE)
        .await;
    let tried = s3.state().heads.len();
    eventually(async || s3.state().heads.len() > tried + 3).await;
    assert!(site.has_segment(0));

    s3.state().failure = None;
    eventually(async || !site.has_segment(2)).await;
    assert_filled(&read_all(&client, "Orders").await);
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn a_disk_without_room_for_another_segment_recovers_after_an_outage() {
    let (site, s3) = with_server();
    let (env, faults) = failing_world();
    s3.state().failure = Some((403, "AccessDenied"));
    let settings = [&site.bucket.join("\n"), "mappedFileSizeCommitLog=65536", &EXPIRED.join("\n")];
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings.join("\n")).await.unwrap();
    let client = client_of(&cluster).await;
    client.get(create_topic("Orders", 1, "")).await;
    let send = async || client.ask(send_command("Orders", "small", &[])).await.code == response::SUCCESS;
    let mut sent = 0;
    while send().await {
        sent += 1;
        faults.allocations_fail.store(site.path("data/commitlog/00000000000000131072").exists(), Ordering::Relaxed);
    }

    s3.state().failure = None;
    eventually(async || !site.has_segment(0)).await;
    faults.allocations_fail.store(false, Ordering::Relaxed);
    eventually(async || send().await).await;
    assert_eq!(read_all(&client, "Orders").await.len(), sent + 1);
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn a_machine_without_cas_says_so_and_names_the_setting() {
    let site = Site::with_folder();
    let s3 = S3::start();
    let (env, faults) = failing_world();
    faults.no_system_cas.store(true, Ordering::Relaxed);
    let settings =
        format!("tieredStoreUrl=https://{}/bucket\ndiskSpaceEnoughBytes=1\n{}", s3.address, FILES.join("\n"));
    let cluster = Embedded::start_in(&env, &site.path("data"), &settings).await.unwrap();
    fill(&client_of(&cluster).await, "Orders").await;
    let tools = Tools::new(cluster.nameserver());
    eventually(async || {
        let status = tools.run_async("tier status").await;
        status.says("no CA certificates") && status.says("tieredStoreTrustCertPath")
    })
    .await;
    cluster.stop().await.unwrap();
}

pub(super) async fn client_of(cluster: &Embedded) -> Client {
    let listed = Tools::new(cluster.nameserver()).run_async(&["cluster", "list", "--format", "{address}"]).await;
    Client::connect(listed.out.trim()).await
}

#[tokio::test]
async fn a_silent_server_gets_4_reads_for_a_connection_and_16_in_all() {
    let (site, s3) = with_server();
    let server = site.filled(&[]).await;
    for _ in 0..5 {
        fill(&server.client().await, "Orders").await;
    }
    let server = site.aged(server, &[]);
    eventually_blocking(|| !site.has_segment(24));
    server.done("tier flush");
    s3.state().heads.clear();
    s3.state().failure = Some((0, ""));
    let reads = || s3.state().heads.iter().filter(|head| head.starts_with("GET /bucket/")).count();
    // Each needs the index of another range.
    let view = async |client: &Client, segment: usize| {
        let view = Command::request(request::VIEW_MESSAGE_BY_ID).with("topic", "Orders");
        client.ask(view.with("offset", &(segment * 16_384).to_string())).await.code
    };
    let first = server.client().await;
    let others = join_all((6..24).map(|_| server.client())).await;
    assert_eq!(join_all((0..6).map(|segment| view(&first, segment))).await, [response::SYSTEM_BUSY; 6]);
    assert_eq!(reads(), 4);
    let codes = join_all(others.iter().zip(6..).map(|(client, segment)| view(client, segment))).await;
    assert_eq!((codes, reads()), (vec![response::SYSTEM_BUSY; 18], 16));
}

#[tokio::test]
async fn a_missing_or_corrupt_object_fails_only_its_own_reads() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let client = server.client().await;
    let pack = site.objects("pack").remove(0);
    let name = pack.file_name().unwrap().to_str().unwrap();
    let bytes = fs::read(&pack).unwrap();
    server.done("group create late");
    for (content, says) in [(None, "it is missing"), (Some(vec![7; bytes.len()]), "it is corrupt")] {
        content.map_or_else(|| fs::remove_file(&pack), |content| fs::write(&pack, content)).unwrap();
        let answer = client.pull("readers", "Orders", 0, Duration::ZERO).await;
        assert_eq!(answer.code, response::SYSTEM_BUSY, "{answer:?}");
        server.until("cluster health", |ran| ran.says(name) && ran.says(says));
        server.exits("tier check --deep", 1, name);
        let remark = answer.remark.unwrap();
        assert!(remark.contains("which has offsets 0 to") && remark.contains("of queue 0 of Orders"), "{remark}");
        server.done("group reset late Orders --to 0 --yes");
        assert!(server.run("group explain late --json").says("bucketFails"));
        assert_eq!(client.pull("readers", "Orders", 40, Duration::ZERO).await.code, response::SUCCESS);
    }
    fs::write(&pack, bytes).unwrap();
    assert_filled(&read_all(&client, "Orders").await);
    server.done("tier check --deep");
    assert_eq!(server.rows("tier status", "{state}"), "ok");
}

#[test]
fn wrong_settings_are_refused_at_the_start_by_name() {
    let mut site = Site::with_folder();
    let inside = format!("tieredStoreUrl=file://{}", site.path("data/bucket").display());
    let [missing, empty] = [site.path("none.key").display().to_string(), put(&site.directory, "empty.key", "")]
        .map(|path| format!("tieredStoreCredentialsFile={path}"));
    let cases: [(&[&str], &str); 7] = [
        (&["tieredStoreUrl=https://user:hunter2@127.0.0.1/bucket"], "a user or a password"),
        (&["tieredStoreUrl=https://127.0.0.1/bucket?token=hunter2"], "a query"),
        (&["tieredStoreUrl=s3://bucket"], "is expected"),
        (&["tieredStoreUrl=http://127.0.0.1"], "names no bucket"),
        (&[&inside], "inside the store's folder"),
        (&["tieredStoreUrl=http://127.0.0.1/bucket", &missing], "tieredStoreCredentialsFile"),
        (&["tieredStoreUrl=http://127.0.0.1/bucket", &empty], "each alone on a line"),
    ];
    site.bucket.clear();
    for (settings, says) in cases {
        let ended = Process::spawn(site.command(settings)).ended();
        assert!(ended.code != Some(0) && ended.says("tieredStore") && ended.says(says), "{ended:?}");
        assert!(!ended.says("hunter2"), "{ended:?}");
    }
}

#[tokio::test]
async fn a_store_with_a_catalog_needs_its_bucket_until_it_forgets_it() {
    let mut site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let changed = server.client().await.ask(update_settings("tieredStoreUrl=forget")).await;
    assert_eq!(changed.code, response::NO_PERMISSION, "{changed:?}");
    server.stop();

    site.bucket.clear();
    let ended = Process::spawn(site.command(&[])).ended();
    assert!(ended.code != Some(0) && ended.says("tieredStoreUrl=forget"), "{ended:?}");
    let server = site.start(&["tieredStoreUrl=forget"]);
    server.process.wait_for("giving up the bucket");
    server.stop();
    let server = site.start(&[]);
    let answer = server.client().await.pull("readers", "Orders", 0, Duration::ZERO).await;
    assert!(answer.code == response::PULL_OFFSET_MOVED && next_offset(&answer) > 0, "{answer:?}");
}

#[tokio::test]
async fn no_segment_waits_for_a_bucket_that_is_given_up() {
    let mut site = Site::with_folder();
    site.bucket = vec!["tieredStoreUrl=forget".to_owned()];
    let server = site.start(&[]);
    fill(&server.client().await, "Logs").await;
    server.stop();
    let _server = site.start(&EXPIRED);
    eventually_blocking(|| !site.has_segment(0));
}

#[tokio::test]
async fn a_slave_without_the_url_stops_following_and_says_why() {
    let site = Site::with_folder();
    let nameserver = Server::start_nameserver(&[]);
    let name = "brokerName=broker-a";
    let master = nameserver.start_broker("master", &site.flags(&[name]));
    fill(&master.client().await, "Orders").await;
    let slave = [FILES[0], FILES[1], name, "brokerId=1", "brokerRole=SLAVE"];
    let slave = nameserver.start_broker("slave", &set_flags(&slave));
    eventually(async || slave.process.log().contains("tieredStoreUrl")).await;
    nameserver.until("cluster health", |ran| ran.says("tieredStoreUrl"));
}

/// Flips a bit in the catalog's change that has so many others behind it. Returns the segments.
fn corrupt_change(site: &Site, behind: usize) -> Vec<PathBuf> {
    let mut segments = Vec::from_iter(fs::read_dir(site.path("data/commitlog")).unwrap().map(|it| it.unwrap().path()));
    segments.sort();
    let changes = segments.iter().flat_map(|segment| {
        let bytes = fs::read(segment).unwrap();
        (0..bytes.len()).filter(move |at| bytes[*at..].starts_with(b"metaqTCC")).map(move |at| (segment, at))
    });
    let (segment, at) = changes.rev().nth(behind).unwrap();
    let mut bytes = fs::read(segment).unwrap();
    bytes[at + 17] ^= 1;
    fs::write(segment, bytes).unwrap();
    segments
}

#[tokio::test]
async fn a_rebuilt_catalog_has_all_of_a_topic_that_was_created_again_and_nothing_of_the_deleted_one() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let client = server.client().await;
    client.get(delete_topic("Orders")).await;
    eventually(async || client.ask(create_topic("Orders", 1, "")).await.code == response::SUCCESS).await;
    client.send("Orders", "new", &[]).await;
    fill(&client, "Logs").await;
    let server = site.aged(server, &[]);
    eventually_blocking(|| !site.has_segment(6));
    server.done("tier flush");
    server.done("tier flush");
    server.stop();
    corrupt_change(&site, 1);
    let server = site.start(&[]);
    server.until("tier status", |ran| ran.says("of the catalog cannot be used"));
    server.exits("tier check", 0, "has been rebuilt");
    let tail = server.until("tail Orders --from begin --format {body}", |ran| ran.code == Some(0));
    assert_eq!(tail.out, "new\n");
}

#[tokio::test]
async fn a_rehearsal_stays_read_only_when_its_catalog_is_rebuilt() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    server.done("tier flush");
    server.done("tier flush");
    server.stop();
    fs::remove_dir_all(site.path("data")).unwrap();
    assert_eq!(site.restore(&site.path("data"), &[]).code, Some(0));
    site.start(&[]).stop();
    corrupt_change(&site, 1);
    let server = site.start(&[]);
    server.until("tier status", |ran| ran.says("of the catalog cannot be used"));
    server.exits("tier check", 0, "has been rebuilt");
    server.until("tier status", |ran| ran.says("read-only"));
}

#[tokio::test]
async fn a_master_writes_nothing_to_another_place_than_its_catalog_describes() {
    let mut site = Site::with_folder();
    site.aged(site.filled(&[]).await, &[]).stop();
    fs::create_dir(site.path("other")).unwrap();
    let right = std::mem::replace(
        &mut site.bucket,
        vec![format!("tieredStoreUrl=file://{}", site.directory.path().join("other").display())],
    );
    let server = site.start(&EXPIRED);
    fill(&server.client().await, "Logs").await;
    server.until("tier flush --timeout 1s", |ran| ran.says("this is not the bucket"));
    assert!(server.run("cluster health").says("this is not the bucket"));
    server.stop();
    assert_eq!(fs::read_dir(site.path("other")).unwrap().count(), 0);

    site.bucket = right;
    let server = site.aged(site.start(&[]), &[]);
    assert_filled(&read_all(&server.client().await, "Logs").await);
}

#[tokio::test]
async fn a_full_bucket_still_gets_its_deletions() {
    let (site, s3) = with_server();
    let server = site.filled(&[]).await;
    let client = server.client().await;
    server.until("tier flush", |ran| ran.code == Some(0));
    s3.state().is_full = true;
    fill(&client, "Logs").await;
    server.until("tier status", |ran| ran.says("QuotaExceeded"));
    s3.state().heads.clear();
    client.get(update_settings("tieredBackupHours=0")).await;
    eventually_blocking(|| s3.state().heads.iter().any(|head| head.starts_with("DELETE") && head.contains("/backup/")));
}

#[tokio::test]
async fn a_due_message_in_a_failing_bucket_holds_up_no_local_one() {
    let (site, s3) = with_server();
    let server = site.start(&[]);
    let pop = || {
        let pop = Command::request(request::POP_MESSAGE).with("topic", "Orders").with("queueId", "0");
        let pop = pop.with("consumerGroup", "cg").with("maxMsgNums", "8").with("initMode", "0");
        pop.with("invisibleTime", "1").with("pollTime", "0")
    };
    let client = server.client().await;
    client.send("Orders", "old", &[]).await;
    assert_eq!(bodies(&messages(&client.get(pop()).await.body)), ["old"]);
    fill(&client, "Logs").await;
    let server = site.aged(server, &[]);
    let client = server.client().await;
    s3.state().failure = Some((403, "AccessDenied"));
    eventually(async || client.ask(pop()).await.code == response::SYSTEM_BUSY).await;
    client.send("Orders", "new", &[]).await;
    assert_eq!(bodies(&messages(&client.get(pop()).await.body)), ["new"]);
}

#[tokio::test]
async fn a_corrupt_catalog_moves_no_offset_and_is_rebuilt_from_the_objects() {
    let mut site = Site::with_folder();
    // Without a catalog and a history of changes, the log's very first record is a message.
    let bucket = std::mem::take(&mut site.bucket);
    site.filled(&["changesReservedTime=0"]).await.stop();
    site.bucket = bucket;
    site.aged(site.start(&[]), &[]).stop();
    let server = site.start(&[]);
    server.done("tier flush");
    fill(&server.client().await, "Logs").await;
    server.stop();
    let segments = corrupt_change(&site, 0);

    let server = site.start(&EXPIRED);
    let client = server.client().await;
    server.until("tier status", |ran| ran.says("of the catalog cannot be used"));
    let answer = client.pull("readers", "Orders", 0, Duration::ZERO).await;
    assert!([response::SUCCESS, response::SYSTEM_BUSY].contains(&answer.code), "{answer:?}");
    assert!(segments[0].exists());
    server.exits("tier check --deep", 0, "has been rebuilt");
    eventually_blocking(|| !segments[2].exists());
    assert_filled(&read_all(&client, "Orders").await);
    assert_filled(&read_all(&client, "Logs").await);
}

#[tokio::test]
async fn a_check_deletes_only_orphans_that_are_a_day_old() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let pack = site.objects("pack").remove(0);
    let [old, young] = [1, 2].map(|run| pack.with_file_name(format!("{:020}-{run:016x}-0", 0)));
    fs::write(&young, "young").unwrap();
    fs::write(&old, "old").unwrap();
    for path in [&old, &pack] {
        fs::File::open(path).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    }
    assert_eq!(server.rows("tier check", "{orphansDeleted}"), "0");
    assert_eq!(server.rows("tier check --delete-orphans", "{orphansDeleted}"), "1");
    assert_eq!([old, young, pack].map(|path| path.exists()), [false, true, true]);
}
