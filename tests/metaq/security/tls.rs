//! TLS and the PROXY protocol on the ports.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use metaq::Embedded;
use metaq::client::{Client, ClientOptions, ConnectionFailure, ConsumeFrom, Error, Message, TlsOptions};
use metaq::env::Credentials;
use metaq::proto::remoting::{Command, Serialization, frame, response};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;

use super::{LONG, protected};
use crate::support::{ANY_DISK_SPACE, eventually, put, send_command};

/// A CA, whose certificate is in a file.
pub(super) struct Authority<'a> {
    folder: &'a Path,
    issuer: CertifiedIssuer<'static, KeyPair>,
    pub file: String,
}

impl<'a> Authority<'a> {
    pub(super) fn new(folder: &'a Path, name: &str) -> Authority<'a> {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.distinguished_name.push(DnType::CommonName, name);
        let issuer = CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap();
        Authority { folder, file: put(folder, name, issuer.pem()), issuer }
    }

    /// A file with a certificate for `host` and its key.
    pub(super) fn issue(&self, file: &str, host: &str) -> String {
        let key = KeyPair::generate().unwrap();
        let certificate = CertificateParams::new([host.to_owned()]).unwrap().signed_by(&key, &self.issuer).unwrap();
        put(self.folder, file, certificate.pem() + &key.serialize_pem())
    }
}

pub(super) fn vector(name: &str) -> String {
    format!("{}/tests/vectors/tls/{name}", env!("CARGO_MANIFEST_DIR"))
}

pub(super) fn serving(certificate: &str, key: &str) -> String {
    format!("tls.server.certPath={certificate}\ntls.server.keyPath={key}\n")
}

async fn start(settings: &str) -> (Embedded, TempDir) {
    let data = TempDir::new().unwrap();
    (start_in(&data, settings).await, data)
}

async fn start_in(data: &TempDir, settings: &str) -> Embedded {
    Embedded::start(data.path(), &format!("{}{settings}", ANY_DISK_SPACE)).await.unwrap()
}

/// Asks the NameServer and the broker over new connections.
async fn reach(cluster: &Embedded, tls: Option<TlsOptions>) -> Result<(), String> {
    let options = tls.into_iter().fold(ClientOptions::new(), ClientOptions::tls);
    let client = Client::with_options(cluster.nameserver(), options).unwrap();
    let groups = client.admin().groups().await;
    client.close().await;
    groups.map(drop).map_err(|error| error.to_string())
}

fn trusting(file: impl AsRef<Path>) -> Option<TlsOptions> {
    Some(TlsOptions::new().ca_file(file.as_ref()))
}

#[tokio::test]
async fn each_mode_serves_what_it_says() {
    for (mode, plain, tls) in [("permissive", true, true), ("disabled", true, false), ("enforcing", false, true)] {
        let (cluster, data) = start(&format!("tls.server.mode={mode}")).await;
        assert_eq!(reach(&cluster, None).await.is_ok(), plain, "{mode}");
        assert_eq!(data.path().join("tls").exists(), mode == "enforcing", "no certificate before it is needed");
        assert_eq!(reach(&cluster, Some(TlsOptions::new().insecure())).await.is_ok(), tls, "{mode}");
        assert!(reach(&cluster, Some(TlsOptions::new())).await.is_err(), "a self-signed certificate is not trusted");
        cluster.stop().await.unwrap();
    }
}

#[tokio::test]
async fn a_consumer_that_does_not_trust_the_certificate_fails_to_start() {
    let (cluster, data) = start("tls.server.mode=enforcing").await;
    let options = ClientOptions::new().tls(TlsOptions::new().ca_file(Authority::new(data.path(), "other").file));
    let client = Client::with_options(cluster.nameserver(), options).unwrap();
    let start = async |group: &str| client.pull_consumer(group).subscribe(group, "*").start().await.unwrap_err();
    // The second one shares the connection attempt of the first.
    for error in <[Error; 2]>::from(futures::future::join(start("first"), start("second")).await) {
        assert!(matches!(error, Error::NoNameServer { failure: Some(ConnectionFailure::Certificate), .. }), "{error}");
    }
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn large_messages_cross_whole_and_the_certificate_outlasts_a_restart() {
    let (first, data) = start("tls.server.mode=enforcing").await;
    let pinned = put(data.path(), "pinned.pem", std::fs::read(data.path().join("tls/cert.pem")).unwrap());
    first.stop().await.unwrap();
    let cluster = start_in(&data, "tls.server.mode=enforcing").await;
    let options = ClientOptions::new().tls(TlsOptions::new().ca_file(pinned));
    let client = Client::with_options(cluster.nameserver(), options).unwrap();
    client.admin().create_topic("Orders", 1).await.unwrap();
    // They do not compress, and together they are more than the sockets hold.
    let random =
        |len: usize| (0..len.div_ceil(8)).flat_map(|_| client.env().rng.next_u64().to_be_bytes()).take(len).collect();
    let mut bodies: Vec<Vec<u8>> = [1, 3_000, 16_384, 70_000, 1_500_000].map(random).to_vec();
    let producer = client.producer("shop").start().unwrap();
    futures::future::try_join_all(bodies.iter().map(|body| producer.send(Message::new("Orders", body.clone()))))
        .await
        .unwrap();
    let mut consumer =
        client.pull_consumer("g").subscribe("Orders", "*").consume_from(ConsumeFrom::First).start().await.unwrap();
    while !bodies.is_empty() {
        let messages = consumer.poll(LONG).await.unwrap();
        let before = bodies.len();
        bodies.retain(|body| messages.iter().all(|message| message.body != *body));
        assert_eq!(before - bodies.len(), messages.len().max(1));
    }
}

#[tokio::test]
async fn keys_are_read_in_each_form_or_refused_by_name() {
    for (certificate, key) in [("rsa.pem", "rsa-pkcs1.key"), ("rsa.pem", "rsa-pkcs8.key"), ("ec.pem", "ec-sec1.key")] {
        let (cluster, _data) =
            start(&(serving(&vector(certificate), &vector(key)) + "tls.protocols=TLSv1.1,TLSv1.2")).await;
        assert_eq!(reach(&cluster, trusting(vector(certificate))).await, Ok(()), "{key}");
    }
    for (settings, why) in [
        (serving(&vector("rsa.pem"), &vector("encrypted-pkcs8.key")), "encrypted keys are not supported"),
        (serving(&vector("rsa.pem"), &vector("encrypted-pkcs1.key")), "encrypted keys are not supported"),
        (serving(&vector("rsa.pem"), &vector("ec-sec1.key")), "is not the key of"),
        (serving(&vector("ec-sec1.key"), &vector("ec.pem")), "holds no PEM certificate"),
        (serving(&vector("missing.pem"), &vector("ec-sec1.key")), "missing.pem"),
        ("tls.protocols=SSLv3".to_owned(), "TLSv1.3, TLSv1.2"),
        ("tls.ciphers=RC4".to_owned(), "TLS_AES_128_GCM_SHA256"),
        ("tls.server.need.client.auth=require".to_owned(), "needs tls.server.trustCertPath"),
        ("authorizationEnabled=true".to_owned(), "needs authenticationEnabled"),
        ("authenticationEnabled=true\nauthenticationProvider=com.example.Ldap".to_owned(), "no plugins"),
    ] {
        let error = Embedded::start(TempDir::new().unwrap().path(), &settings).await.expect_err(why);
        assert!(format!("{error:#}").contains(why), "{error:#}");
    }
}

#[tokio::test]
async fn both_sides_verify_and_a_new_certificate_needs_no_restart() {
    let folder = TempDir::new().unwrap();
    let ours = Authority::new(folder.path(), "ours");
    let other = Authority::new(folder.path(), "other");
    let server = ours.issue("server", "127.0.0.1");
    let client = ours.issue("client", "client");
    let tls_file = format!(
        "{}tls.server.mode=enforcing\ntls.server.need.client.auth=require\ntls.server.authClient=true\ntls.server.trustCertPath={ca}\n\
         tls.client.certPath={client}\ntls.client.keyPath={client}\ntls.client.trustCertPath={ca}\n",
        serving(&server, &server),
        ca = ours.file
    );
    let (cluster, _data) = start(&format!("tls.config.file={}", put(folder.path(), "tls.properties", tls_file))).await;
    let presenting = |ca: &str, own: &str| trusting(ca).map(|tls| tls.client_certificate(own, own));
    assert_eq!(reach(&cluster, presenting(&ours.file, &client)).await, Ok(()));
    assert!(reach(&cluster, trusting(&ours.file)).await.is_err());
    assert!(reach(&cluster, presenting(&ours.file, &other.issue("stranger", "client"))).await.is_err());
    assert!(reach(&cluster, presenting(&other.file, &client)).await.unwrap_err().contains("UnknownIssuer"));

    other.issue("server", "127.0.0.1");
    eventually(async || reach(&cluster, presenting(&other.file, &client)).await.ok()).await;
    ours.issue("server", "another.example");
    let is_misnamed = async || {
        reach(&cluster, presenting(&ours.file, &client)).await.err().filter(|why| why.contains("not valid for name"))
    };
    eventually(is_misnamed).await;
}

/// Sends `prefix` and a request of `shop`; `None` if the connection is closed.
async fn behind(address: SocketAddr, prefix: &[u8]) -> Option<i32> {
    let mut bytes = prefix.to_vec();
    let send = send_command("Orders", "x", &[]).signed(&Credentials::new("shop", "secret of shop"));
    send.encode(Serialization::Json, &mut bytes).unwrap();
    let exchange = move || {
        let mut stream = TcpStream::connect(address).unwrap();
        let mut answer = [0; 4096];
        stream.set_read_timeout(Some(LONG)).unwrap();
        stream.write_all(&bytes[..7]).unwrap();
        std::thread::sleep(Duration::from_millis(5));
        let read = stream.write_all(&bytes[7..]).and_then(|()| stream.read(&mut answer)).ok()?;
        Some(Command::decode(&frame::next(&answer[..read]).unwrap()?).unwrap().code)
    };
    tokio::task::spawn_blocking(exchange).await.unwrap()
}

#[tokio::test]
async fn a_proxy_header_is_believed_only_from_listed_addresses() {
    let v1 = b"PROXY TCP4 10.1.2.3 10.0.0.1 4000 10911\r\n";
    let v2 = [&b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"[..], &[10, 1, 2, 3, 10, 0, 0, 1, 0, 1, 0, 2]].concat();
    for (listed, expected) in [("127.0.0.0/8", Some(response::SUCCESS)), ("10.9.9.9", None)] {
        let (broker, admin) = protected(&format!("proxyProtocolAddresses={listed}")).await;
        admin.creates(&broker, "shop", &["Allow Pub Topic:Orders 10.1.0.0/16"]).await;
        assert_eq!((behind(broker.address(), v1).await, behind(broker.address(), &v2).await), (expected, expected));
        assert_eq!(behind(broker.address(), b"").await, Some(response::NO_PERMISSION));
        assert_eq!(behind(broker.address(), b"PROXY TCP4 nonsense\r\n").await, None);
    }
}

#[tokio::test]
async fn a_stalled_handshake_is_closed_and_holds_nobody_up() {
    let (cluster, _data) = start("").await;
    let mut stalled = TcpStream::connect(cluster.nameserver()).unwrap();
    stalled.write_all(&[0x16, 3, 1, 0, 200]).unwrap();
    stalled.set_read_timeout(Some(2 * LONG)).unwrap();
    assert_eq!(reach(&cluster, Some(TlsOptions::new().insecure())).await, Ok(()));
    assert_eq!(tokio::task::spawn_blocking(move || stalled.read(&mut [0; 64])).await.unwrap().unwrap(), 0);
}
