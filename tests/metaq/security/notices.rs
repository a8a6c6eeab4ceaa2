//! What servers tell their operators about their own protection.

use metaq::Embedded;
use metaq::env::Credentials;
use metaq::proto::remoting::{Command, request};
use rcgen::{CertificateParams, KeyPair};
use serde_json::{Value, json};
use tempfile::TempDir;
use time::{Duration, OffsetDateTime};

use super::tls::{serving, vector};
use super::{INNER, PROTECTED, User, about_user, policy, protected};
use crate::support::{Broker, Client, Server, put, send_command};

/// `metaq up` with `settings`, `key=value` a line.
fn start(settings: &str) -> Server {
    Server::with_http(&["--set", settings])
}

/// The values of the series with this name and label: the broker's, then the NameServer's.
fn series(up: &Server, name: &str, label: &str) -> Vec<i64> {
    let text = up.http().get("/metrics").body;
    let lines = text.lines().filter(|line| line.starts_with(name) && line.contains(label));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse().unwrap()).collect()
}

async fn user(server: impl ToString, name: &str, secret: &str) -> User {
    User { client: Client::connect(server).await, credentials: Credentials::new(name, secret) }
}

#[test]
fn the_start_and_acl_check_say_what_is_not_enforced() {
    for (more, enforced, warns) in [
        ("", "logins, rights; not enforced: TLS", false),
        ("authorizationEnabled=false", "logins; not enforced: rights, TLS", true),
    ] {
        let up = start(&format!("{PROTECTED}{more}"));
        assert_eq!(up.process.announced("enforced "), enforced);
        let secret = put(up.directory(), "secret", "secret of admin");
        let ran = up.run(&["acl", "check", "admin", "Pub", "Topic:T", "--user", "admin", "--secret-file", &secret]);
        assert_eq!((ran.code, ran.err.contains("does not enforce rights")), (Some(0), warns), "{ran:?}");
    }
}

#[tokio::test]
async fn a_denial_has_its_effect_or_is_refused() {
    let folder = TempDir::new().unwrap();
    let settings = |default: &str, lines: &str| {
        let account =
            format!("accessKey: shop, secretKey: secret of shop, defaultTopicPerm: {default}, topicPerms: [{lines}]");
        format!("aclEnable=true\naclFile={}", put(folder.path(), "plain_acl.yml", format!("accounts: [{{{account}}}]")))
    };
    for line in ["Clo*=DENY", "Closed,Other=DENY", "Closed，Other=SUB", "%RETRY%g=DENY"] {
        let error = Embedded::start(folder.path(), &settings("PUB", &format!("'{line}'"))).await.err().unwrap();
        assert!(format!("{error:#}").contains(&format!("`{line}` would have no effect")), "{error:#}");
    }
    start(&settings("DENY", "'Op*=PUB'")).process.wait_for("`Op*=PUB` has no effect");
    let broker = Broker::start(&settings("DENY", "Twice=PUB, Twice=DENY, RMQ_SYS_TRACE_TOPIC=DENY")).await;
    for topic in ["Twice", "RMQ_SYS_TRACE_TOPIC"] {
        User::of(&broker, "shop").await.refused(send_command(topic, "x", &[]), "Pub on").await;
    }

    let (broker, admin) = protected("").await;
    admin.creates(&broker, "shop", &["Allow Sub Topic:%RETRY%g"]).await;
    for entry in ["Deny Pub Topic:Closed,Other", "Deny Sub Topic:%RETRY%*"] {
        assert!(admin.ask(policy("shop", &[entry])).await.remark.unwrap().contains("would have no effect"));
    }
}

/// Writes a certificate that ends in so many days, with its key. Returns the file, and that end in seconds since 1970.
fn ending_in(folder: &TempDir, days: i64) -> (String, i64) {
    let key = KeyPair::generate().unwrap();
    let mut parameters = CertificateParams::default();
    parameters.not_after = OffsetDateTime::now_utc() + Duration::days(days);
    let pem = parameters.self_signed(&key).unwrap().pem() + &key.serialize_pem();
    (put(folder.path(), "server.pem", pem), parameters.not_after.unix_timestamp())
}

const EXPIRY: &str = "metaq_certificate_expiry_timestamp_seconds";

#[test]
fn a_certificate_warns_ahead_and_no_expired_one_replaces_it() {
    let folder = TempDir::new().unwrap();
    let (file, end) = ending_in(&folder, 1);
    let pinned = put(folder.path(), "pinned.pem", std::fs::read(&file).unwrap());
    let as_client = format!("tls.enable=true\ntls.client.trustCertPath={pinned}\n")
        + &serving(&file, &file).replace("tls.server", "tls.client");
    let mut up = start(&(serving(&file, &file) + &as_client));
    ending_in(&folder, -1);
    // The broker, the NameServer and the HTTP port.
    for _ in 0..3 {
        assert!(up.process.line_with("cannot reload the server's certificates").contains("the certificate expired on"));
    }
    assert_eq!(series(&up, EXPIRY, ""), [end; 4]);
    let health = up.done(&["cluster", "health", "--tls-ca", &pinned, "--format", "{kind} {state} {what}"]);
    for kind in ["nameserver warning", "broker warning"] {
        let row = health.lines().find(|row| row.starts_with(kind)).expect(&health);
        assert!(
            ["server", "client"].iter().all(|side| row.contains(&format!("tls.{side}.certPath expires on"))),
            "{row}"
        );
    }
}

#[test]
fn a_start_names_an_expired_certificate_and_a_new_one_ends_the_warning() {
    let folder = TempDir::new().unwrap();
    let (file, _) = ending_in(&folder, -1);
    let mut up = start(&serving(&file, &file));
    assert!(up.done(&["cluster", "health"]).contains("certPath expired on"));
    // Dates after 2049 have another encoding.
    let (_, end) = ending_in(&folder, 20_000);
    (0..3).for_each(|_| drop(up.process.line_with("reloaded the server's certificates")));
    assert_eq!(series(&up, EXPIRY, r#"certificate="server""#), [end; 2]);
    assert!(!up.done(&["cluster", "health"]).contains("certPath"));
    assert!(up.end(libc::SIGKILL).says("the certificate in tls.server.certPath expired on"));
}

#[tokio::test]
async fn every_refusal_is_counted() {
    let up = start(PROTECTED);
    let name = "metaq_refused_requests_total";
    let guesser = user(up.broker(), "admin", "a guess").await;
    for _ in 0..200 {
        guesser.refused(send_command("Orders", "x", &[]), "secret is wrong").await;
    }
    user(up.nameserver(), "", "").await.refused(Command::request(request::UPDATE_NAMESRV_CONFIG), "not signed").await;
    let create = about_user(request::AUTH_CREATE_USER, "shop", json!({ "password": "secret of shop" }));
    user(up.broker(), "admin", "secret of admin").await.get(create).await;
    user(up.broker(), "shop", "secret of shop").await.refused(send_command("Orders", "x", &[]), "lacks").await;
    assert_eq!(
        ["credentials", "unsigned", "rights"].map(|reason| series(&up, name, reason)),
        [[200, 0], [0, 1], [1, 0]]
    );
}

#[tokio::test]
async fn only_the_inner_credentials_get_a_secret_and_only_with_the_setting() {
    let secret = async |asker: User| {
        let answer = asker.get(about_user(request::AUTH_GET_USER, "admin", json!({}))).await;
        serde_json::from_slice::<Value>(&answer.body).unwrap()["password"].take()
    };
    let mut up = start(&format!("{PROTECTED}{INNER}"));
    assert_eq!(secret(user(up.broker(), "inner", "secret of inner").await).await, Value::Null);
    up.process.line_with("secretsForInnerClients=true");

    let (broker, admin) = protected(&format!("{INNER}secretsForInnerClients=true")).await;
    assert_eq!(secret(User::of(&broker, "inner").await).await, "secret of admin");
    assert_eq!(secret(admin).await, Value::Null);
    let open = broker.restarted_with(&format!("{INNER}secretsForInnerClients=true")).await;
    assert_eq!(secret(User::with(&open, "inner", "a guess").await).await, Value::Null);
}

#[test]
fn a_certificate_of_version_1_is_refused_with_the_line_that_reissues_it() {
    let [old, key, ca] = ["version-1.pem", "ec-sec1.key", "rsa.pem"].map(vector);
    let required = "tls.server.mode=permissive\ntls.server.need.client.auth=require";
    let mut up = start(&format!("{}{required}\ntls.server.trustCertPath={ca}", serving(&old, &key)));
    assert_ne!(up.run(&["topic", "list", "--tls-insecure", "--tls-cert", &old, "--tls-key", &key]).code, Some(0));
    assert!(up.process.line_with("X.509 version 1").contains("openssl x509 -in client.pem"));
    assert!(series(&up, "metaq_refused_connections_total", "nameserver")[0] > 0);
    assert_eq!(series(&up, EXPIRY, "").len(), 2, "its dates are read");
    let ran = up.run(&["topic", "list", "--tls-ca", &ca]);
    assert!(ran.err.contains("X.509 version 1") && ran.err.contains("openssl x509 -in server.pem"), "{ran:?}");
}
