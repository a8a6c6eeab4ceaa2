//! Buckets that fail, and settings that are wrong.

use std::fs;
use std::time::Duration;

use metaq::proto::remoting::response;

use super::s3::{header, S3};
use super::{assert_filled, fill, read_all, Site, EXPIRED, FILES};
use crate::support::{eventually, eventually_blocking, next_offset, put, set_flags, update_settings, Process, Server};

const SECRETS: [&str; 3] = ["KEYOFTHETEST", "secret-of-the-test", "token-of-the-test"];

fn with_server() -> (Site, S3) {
    let (mut site, s3) = (Site::with_folder(), S3::start());
    let key = put(&site.directory, "s3.key", SECRETS.join("\n"));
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
async fn a_missing_or_corrupt_object_fails_only_its_own_reads() {
    let site = Site::with_folder();
    let server = site.aged(site.filled(&[]).await, &[]);
    let (client, pack) = (server.client().await, site.objects("pack").remove(0));
    let (name, bytes) = (pack.file_name().unwrap().to_str().unwrap(), fs::read(&pack).unwrap());
    for (content, says) in [(None, "it is missing"), (Some(vec![7; bytes.len()]), "it is corrupt")] {
        content.map_or_else(|| fs::remove_file(&pack), |content| fs::write(&pack, content)).unwrap();
        let answer = client.pull("readers", "Orders", 0, Duration::ZERO).await;
        assert_eq!(answer.code, response::SYSTEM_BUSY, "{answer:?}");
        server.until("cluster health", |ran| ran.says(name) && ran.says(says));
        server.exits("tier check --deep", 1, name);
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
async fn a_slave_without_the_url_stops_following_and_says_why() {
    let (site, nameserver) = (Site::with_folder(), Server::start_nameserver(&[]));
    let name = "brokerName=broker-a";
    let master = nameserver.start_broker("master", &site.flags(&[name]));
    fill(&master.client().await, "Orders").await;
    let slave = [FILES[0], FILES[1], name, "brokerId=1", "brokerRole=SLAVE"];
    let slave = nameserver.start_broker("slave", &set_flags(&slave));
    eventually(async || slave.process.log().contains("tieredStoreUrl")).await;
    nameserver.until("cluster health", |ran| ran.says("tieredStoreUrl"));
}

#[tokio::test]
async fn a_corrupt_catalog_moves_no_offset_and_is_rebuilt_from_the_objects() {
    let site = Site::with_folder();
    site.aged(site.filled(&[]).await, &[]).stop();
    let server = site.start(&[]);
    server.done("tier flush");
    fill(&server.client().await, "Logs").await;
    server.stop();
    let mut segments: Vec<_> =
        fs::read_dir(site.path("data/commitlog")).unwrap().map(|it| it.unwrap().path()).collect();
    segments.sort();
    // No later State follows this change.
    let mut bytes = fs::read(&segments[1]).unwrap();
    let change = bytes.windows(8).rposition(|magic| magic == b"metaqTCC");
    let (segment, change) = change.map(|at| (&segments[1], at)).unwrap_or_else(|| {
        bytes = fs::read(&segments[0]).unwrap();
        (&segments[0], bytes.windows(8).rposition(|magic| magic == b"metaqTCC").unwrap())
    });
    bytes[change + 17] ^= 1;
    fs::write(segment, bytes).unwrap();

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
