//! The addresses and names in a request, and what the port makes of them.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};

use metaq::client::{Client, Error};
use metaq::env::real;
use serde_json::Value;
use tempfile::TempDir;
use tokio::net::TcpSocket;

use super::safety::basic;
use crate::support::{ANY, HttpPort, Process, Server, eventually_blocking, metaq, put, set_flags};

#[tokio::test]
async fn the_address_in_an_id_is_used_only_if_it_is_a_brokers() {
    let up = Server::with_http(&[]);
    let stranger = TcpListener::bind(ANY).unwrap();
    up.done("topic create %DLQ%g -q 1");
    up.done("send %DLQ%g letter");
    let id = format!("7F000001{:08X}{:016X}", stranger.local_addr().unwrap().port(), 0);
    for query in ["", "?topic=%25DLQ%25g"] {
        assert_eq!(up.http().get(&format!("/api/v1/messages/{id}{query}")).status, 404);
    }
    assert_eq!(up.http().data("GET", &format!("/dead-letters/g?id={id}"), "").to_string(), "[]");
    let admin = Client::new(up.nameserver()).unwrap().admin();
    assert!(matches!(admin.consume_directly("g", "member", &id).await, Err(Error::NoBroker { .. })));
    stranger.set_nonblocking(true).unwrap();
    assert_eq!(stranger.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn the_host_name_is_checked_at_a_containers_address() {
    let up = Server::with_http(&[]);
    let own = SocketAddr::new(real::env().net.own_address(), 0);
    // A machine without a network has only loopback, where every request is checked.
    let unchecked = if own.ip().is_loopback() { 403 } else { 200 };
    let rebound = ["Host: other.test:8082", "Origin: http://other.test:8082"];
    let own = own.to_string();
    let mut command = metaq(&["console", "-n", up.nameserver(), "--http", &own, "--http-allow-changes"]);
    command.args(["--http-host", "mq.test"]).env("METAQ_SET_authenticationEnabled", "false");
    let console = Process::spawn(command);
    let port = console.http_port("console");
    let status = |request, headers: &[&str]| port.ask(request, headers, "").status;
    let create = "POST /api/v1/topics?topic=T&replace";
    assert_eq!(status(create, &["Host: localhost:8082", "Origin: http://localhost:8082"]), 200);
    assert_eq!(status("DELETE /api/v1/topics/T", &rebound), 403);
    assert_eq!([create, "GET /api/v1/topics", "GET /"].map(|request| status(request, &rebound[..1])), [403; 3]);
    for name in ["mq.test", &real::env().net.own_name()] {
        assert_eq!(status("GET /api/v1/topics", &[&format!("Host: {name}:8082")]), 200, "{name}");
    }
    assert_eq!(status("GET /metrics", &rebound[..1]), unchecked);
}

#[test]
fn probes_pass_while_client_certificates_are_required() {
    let folder = TempDir::new().unwrap();
    let ca = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
    let trusted = format!("tls.server.trustCertPath={}", put(&folder, "ca.pem", ca.cert.pem().as_bytes()));
    let tls =
        ["tls.server.mode=enforcing", "tls.server.need.client.auth=require", "tls.server.authClient=true", &trusted];
    for (plain, metrics) in [("metricsPlainText=false", 403), ("metricsPlainText=true", 200)] {
        let up = Server::with_http(&set_flags(
            &[&tls[..], &["metricsExporterType=PROM", "metricsPromExporterPort=0", plain]].concat(),
        ));
        let exporter = up.process.http_port("metrics");
        let status = |path| exporter.ask(&format!("GET {path}"), &["Host: broker-0.metaq"], "").status;
        eventually_blocking(|| status("/readyz") == 200);
        assert_eq!(["/healthz", "/metrics", "/masterz", "/api/v1/topics"].map(status), [200, metrics, 403, 403]);
        assert_eq!(exporter.get("/metrics").status, metrics);
        assert_eq!(up.end(libc::SIGKILL).says("`metricsPlainText=true`"), metrics == 403);
    }
}

async fn send_from(port: &HttpPort, visitor: u8, login: &str) -> u16 {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, visitor], 0).into()).unwrap();
    let stream = socket.connect(port.0.parse().unwrap()).await.unwrap().into_std().unwrap();
    stream.set_nonblocking(false).unwrap();
    port.ask_over(stream, "POST /api/v1/topics/T/messages?body=x", &[login, "X-Forwarded-For: 127.0.0.8"], "").status
}

#[tokio::test]
async fn rights_and_logs_have_the_visitors_address() {
    let mut up = Server::with_http(&set_flags(&[
        "authenticationEnabled=true",
        "authorizationEnabled=true",
        r#"initAuthenticationUser={"username":"admin","password":"first"}"#,
        r#"innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"between servers"}"#,
    ]));
    let post = |path: &str| {
        let response = up.http().ask(&format!("POST /api/v1{path}"), &[&basic("admin", "first")], "");
        assert_eq!(response.status, 200, "{response:?}");
        serde_json::from_str::<Value>(&response.body).unwrap()["data"].take()
    };
    post("/topics?topic=T");
    let [bob, eve] = ["bob", "eve"].map(|name| basic(name, post(&format!("/users?name={name}")).as_str().unwrap()));
    post("/users/bob/grant?actions=Pub&resource=Topic:T");
    post("/users/bob/grant?actions=Pub&resource=Topic:T&deny&from=127.0.0.9");
    post("/users/eve/grant?actions=Pub&resource=Topic:T&from=127.0.0.8");
    assert_eq!((send_from(&up.http(), 8, &eve).await, send_from(&up.http(), 1, &eve).await), (200, 403));

    let mut console = Process::start(&["console", "-n", up.nameserver(), "--http", ANY]);
    for (port, process) in [(&up.http(), &mut up.process), (&console.http_port("console"), &mut console)] {
        assert_eq!((send_from(port, 8, &bob).await, send_from(port, 9, &bob).await), (200, 403));
        assert!(process.line_with("a login over HTTP peer=127.0.0.9:").contains("bob"));
        assert_eq!(send_from(port, 77, &basic("bob", "wrong")).await, 401);
        assert!(process.line_with("a login over HTTP was refused").contains("peer=127.0.0.77:"));
    }
}
