//! Failover with the settings for production of docs/security.md.

use metaq::env::Credentials;
use metaq::proto::remoting::{Command, own_request, response};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use time::OffsetDateTime;

use crate::support::trio::{NAME, Trio};
use crate::support::{Client, eventually_blocking, put, send_command};

/// A slave signs with the inner credentials, but what it relays has only the rights of the client.
#[tokio::main(flavor = "current_thread")]
async fn relays_with_the_rights_of(user: &Credentials, slave: &str) {
    let client = Client::connect(slave).await;
    client.get(send_command("Orders", "relayed", &[]).signed(user)).await;
    let as_a_relay = Command::request(own_request::RELAY_OPEN).signed(user);
    for refused in [send_command("Orders", "unsigned", &[]), send_command("Other", "", &[]).signed(user), as_a_relay] {
        assert_eq!(client.ask(refused).await.code, response::NO_PERMISSION);
    }
}

#[test]
#[ignore = "long tier"]
fn a_cluster_with_tls_and_credentials_fails_over_and_keeps_its_users() {
    let mut trio = Trio::new(&["tls.server.mode=enforcing", "tls.enable=true"]);
    let folder = trio.directory.path().to_owned();
    let put = |name: &str, content: &str| put(&folder, name, content);
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let certificate = put("cert.pem", &made.cert.pem());
    let key = put("key.pem", &made.signing_key.serialize_pem());
    trio.settings.extend([
        format!("tls.server.certPath={certificate}"),
        format!("tls.server.keyPath={key}"),
        format!("tls.client.trustCertPath={certificate}"),
        format!("innerCredentialsFile={}", put("inner.json", r#"{"accessKey":"inner","secretKey":"of the servers"}"#)),
        "authenticationEnabled=true".to_owned(),
        "authorizationEnabled=true".to_owned(),
        r#"initAuthenticationUser={"username":"admin","password":"of the admin"}"#.to_owned(),
    ]);
    let signed_by = |user: &str, secret: &str| {
        ["--tls-ca", &certificate, "--user", user, "--secret-file", &put(user, secret)].map(str::to_owned).to_vec()
    };
    let admin = signed_by("admin", "of the admin");
    trio.tools.connection.clone_from(&admin);
    trio.start_all();
    trio.send("before");
    let secret = trio.done(&["user", "create", "shop"]);
    let shop = signed_by("shop", &secret);
    trio.done(&["acl", "grant", "shop", "Pub", "Topic:Orders"]);

    let members = |trio: &Trio| {
        let list = ["cluster", "list", "--format", "{id} {address} {inSet} {doubted}"];
        let is_whole = |out: &str| out.lines().filter(|line| line.ends_with(" yes no")).count() == 3;
        // A NameServer that has just restarted may not have heard from the master yet.
        trio.until(&list, |ran| is_whole(&ran.out) && ran.out.lines().any(|line| line.starts_with("0 "))).out
    };
    let master = |trio: &Trio| {
        let listed = members(trio);
        trio.nodes.iter().position(|node| listed.contains(&format!("0 {} ", node.broker))).unwrap()
    };
    let old = master(&trio);
    trio.kill(old);
    trio.tools.connection.clone_from(&shop);
    trio.send("by a user");
    trio.tools.connection.clone_from(&admin);
    // For the test's own client, which has no TLS.
    trio.settings.push("tls.server.mode=permissive".to_owned());
    trio.start_node(old);
    assert_ne!(master(&trio), old);
    relays_with_the_rights_of(&Credentials::new("shop", secret.trim()), &trio.nodes[old].broker);

    // Only a user with the right gives orders to the controllers.
    for connection in [signed_by("nobody", "a guess"), shop] {
        trio.tools.connection = connection;
        let refused = trio.run(&["broker", "manual", NAME, "--yes"]);
        assert!(refused.code == Some(1) && refused.err.contains("NO_PERMISSION"), "{refused:?}");
    }
    trio.tools.connection = admin;
    trio.done(&["broker", "promote", NAME, "--yes"]);
    assert_eq!(trio.bodies(), ["before", "by a user", "relayed"].map(str::to_owned).into());
}

type Authority = CertifiedIssuer<'static, KeyPair>;

const LONG: time::Duration = time::Duration::days(100);

fn authority(name: &str) -> Authority {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, name);
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

/// Writes the certificate and the key of node `n` into one file.
fn issue(trio: &Trio, n: usize, authority: &Authority, lasts: time::Duration) -> String {
    let key = KeyPair::generate().unwrap();
    let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    parameters.not_after = OffsetDateTime::now_utc() + lasts;
    let both = parameters.signed_by(&key, authority).unwrap().pem() + &key.serialize_pem();
    put(trio.directory.path(), &format!("{n}.pem"), both)
}

fn trust(trio: &Trio, n: usize, authorities: &[&Authority]) -> String {
    put(trio.directory.path(), &format!("ca-{n}.pem"), String::from_iter(authorities.iter().map(|it| it.pem())))
}

/// Three nodes with TLS, each with its own certificate and trust file. The commands trust `authority`.
fn trio_under(authority: &Authority) -> Trio {
    let mut trio = Trio::new(&["tls.enable=true"]);
    for n in 0..3 {
        let own = issue(&trio, n, authority, LONG);
        let trusted = trust(&trio, n, &[authority]);
        trio.settings.extend([
            format!("tls.server.certPath={own}"),
            format!("tls.server.keyPath={own}"),
            format!("tls.client.trustCertPath={trusted}"),
        ]);
        trio.start_node(n);
    }
    trio.whole();
    trio.tools.connection = vec!["--tls-ca".to_owned(), put(trio.directory.path(), "ca.pem", authority.pem())];
    trio
}

#[track_caller]
fn hands_over_and_health_names_the_certificate(trio: &Trio, old: usize) {
    eventually_blocking(|| trio.master() != old);
    trio.send("after");
    let health = trio.run(&["cluster", "health", "--format", "{state} {what}"]);
    let first = health.out.lines().find(|row| !row.starts_with("ok")).unwrap();
    assert!(first.contains("certificate") && !health.out.contains("no controller leads"), "{health:?}");
}

/// An expired certificate does not replace a valid one, so the master gets one that is about to expire.
#[test]
#[ignore = "long tier"]
fn a_master_whose_certificate_expires_hands_over_and_health_names_it_first() {
    let authority = authority("the CA");
    let trio = trio_under(&authority);
    let old = trio.master();
    issue(&trio, old, &authority, time::Duration::seconds(5));
    hands_over_and_health_names_the_certificate(&trio, old);
}

#[test]
fn a_master_whose_new_ca_only_it_trusts_hands_over() {
    let [old_ca, new_ca] = ["the CA", "the next CA"].map(authority);
    let trio = trio_under(&old_ca);
    let old = trio.master();
    trust(&trio, old, &[&old_ca, &new_ca]);
    issue(&trio, old, &new_ca, LONG);
    hands_over_and_health_names_the_certificate(&trio, old);
}
