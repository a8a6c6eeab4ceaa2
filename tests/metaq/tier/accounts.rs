//! What a cloud account demands: roles, encryption and a proxy. The scripted server plays all their parts.

use super::faults::with_server;
use super::s3::header;
use crate::support::{Process, eventually_blocking, put};

#[test]
fn the_key_comes_from_the_source_that_is_named() {
    let (mut site, s3) = with_server();
    let token = put(&site.directory, "token", "the/token\n");
    let printed = put(&site.directory, "key.json", r#"{"Version":1,"AccessKeyId":"TOOLKEY","SecretAccessKey":"s"}"#);
    let url = site.bucket.remove(0);
    let address = &s3.address;
    for (key, asked, settings) in [
        (
            "ROLEKEY",
            "RoleArn=arn%3Ar&WebIdentityToken=the%2Ftoken",
            format!("Source=webIdentity,Url=http://{address}/sts"),
        ),
        ("PODKEY", "authorization: the/token", format!("Source=container,Url=http://{address}/container")),
        ("TOOLKEY", "", format!("Source=process,Command=cat {printed}")),
    ] {
        site.bucket =
            settings.split(',').map(|pair| format!("tieredStoreCredentials{pair}")).chain([url.clone()]).collect();
        site.bucket.extend((key != "TOOLKEY").then(|| format!("tieredStoreTokenFile={token}")));
        site.bucket.extend((key == "ROLEKEY").then(|| "tieredStoreRoleArn=arn:r".to_owned()));
        let server = site.start(&[]);
        server.until("tier flush", |ran| ran.code == Some(0));
        let heads = std::mem::take(&mut s3.state().heads);
        let upload = heads.iter().rfind(|head| head.starts_with("PUT")).unwrap();
        assert!(header(upload, "authorization").unwrap().contains(key), "{upload}");
        assert!(heads.iter().any(|head| head.contains(asked)), "{heads:?}");
        if key == "PODKEY" {
            let is_renewed = || s3.state().heads.iter().any(|head| head.starts_with("GET /container"));
            eventually_blocking(|| server.run("tier flush").code == Some(0) && is_renewed());
        }
        server.exits("cluster config set broker-a tieredStoreCredentialsCommand=true", 1, "a request cannot change");
        server.stop();
    }

    site.bucket = vec![url, "tieredStoreRoleArn=arn:r".to_owned()];
    let refused = Process::spawn(site.command(&[])).ended();
    assert!(refused.says("tieredStoreRoleArn needs tieredStoreCredentialsSource=webIdentity"), "{refused:?}");
}

#[test]
fn uploads_ask_for_encryption_and_go_through_a_proxy() {
    let (mut site, s3) = with_server();
    site.bucket[0] = "tieredStoreUrl=http://bucket.invalid/bucket/prefix".to_owned();
    let proxy = format!("tieredStoreProxy={}", s3.address);
    let server = site.start(&[&proxy, "tieredStoreEncryption=aws:kms", "tieredStoreKmsKeyId=key-1"]);
    server.until("tier flush", |ran| ran.code == Some(0));
    let heads = s3.state().heads.clone();
    assert!(heads.iter().all(|head| head.contains(" http://bucket.invalid/bucket")), "{heads:?}");
    let upload = heads.iter().find(|head| head.starts_with("PUT")).unwrap();
    assert_eq!(header(upload, "x-amz-server-side-encryption"), Some("aws:kms"));
    assert_eq!(header(upload, "x-amz-server-side-encryption-aws-kms-key-id"), Some("key-1"));
    assert!(header(upload, "authorization").unwrap().contains("x-amz-server-side-encryption"));
    assert!(server.stop().says("does not confirm tieredStoreEncryption"));
}

#[test]
fn only_https_gets_a_tunnel_through_the_proxy() {
    let (mut site, s3) = with_server();
    site.bucket[0] = "tieredStoreUrl=https://bucket.invalid/bucket/prefix".to_owned();
    let _server = site.start(&[&format!("tieredStoreProxy={}", s3.address)]);
    eventually_blocking(|| s3.state().heads.iter().any(|head| head.starts_with("CONNECT bucket.invalid:443 ")));
}

#[test]
fn an_earlier_store_is_found_behind_an_empty_page() {
    let (site, s3) = with_server();
    s3.state().has_empty_pages = true;
    s3.state().objects.insert("prefix/DefaultCluster/broker-a/00000000000000aa/pack/0".to_owned(), vec![0]);
    let server = site.start(&[]);
    server.until("tier flush", |ran| ran.code == Some(0));
    assert!(server.stop().says("the bucket has an earlier one"));
}

#[test]
fn the_command_of_a_key_may_have_quotes() {
    let (mut site, _s3) = with_server();
    let printed = put(&site.directory, "my key.json", r#"{"AccessKeyId":"TOOLKEY","SecretAccessKey":"s"}"#);
    site.bucket.truncate(1);
    let command = format!("tieredStoreCredentialsCommand=cat \"{printed}\" -u");
    let server = site.start(&["tieredStoreCredentialsSource=process", &command]);
    server.until("tier flush", |ran| ran.code == Some(0));
}

#[test]
fn a_key_that_could_not_restore_is_not_ok() {
    for (refused, says) in [("list-type", "a restore would fail too"), ("DELETE", "cannot delete")] {
        let (site, s3) = with_server();
        s3.state().refuses = Some((refused, 403, "AccessDenied"));
        let server = site.start(&[]);
        server.until("tier flush", |ran| ran.code == Some(0));
        server.until("tier status", |ran| ran.says("failing") && ran.says(says));
        assert!(server.run("cluster health").says(says));
        s3.state().refuses = None;
        server.until("tier status --format {state}", |ran| ran.out == "ok\n");
    }
}

#[test]
fn the_cure_of_a_refused_temporary_key_names_its_source() {
    let (mut site, s3) = with_server();
    let printed = put(&site.directory, "key.json", r#"{"AccessKeyId":"TOOLKEY","SecretAccessKey":"s"}"#);
    site.bucket.truncate(1);
    s3.state().failure = Some((400, "ExpiredToken"));
    let command = format!("tieredStoreCredentialsCommand=cat {printed}");
    let server = site.start(&["tieredStoreCredentialsSource=process", &command]);
    server.until("tier status", |ran| ran.says("asking tieredStoreCredentialsSource for another key"));
}
