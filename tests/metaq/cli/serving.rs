//! Health at the addresses that clients use, and whether a host may stop.

use crate::support::{Server, Tools, free_address, free_port, serve};

/// The state and the text of each row of this kind.
fn rows(server: &Server, flags: &str, kind: &str) -> Vec<String> {
    let ran = server.run(&format!("cluster health --json {flags}"));
    let all: Vec<serde_json::Value> = serde_json::from_str(&ran.out).unwrap();
    let text =
        |row: &serde_json::Value| format!("{} {}", row["state"].as_str().unwrap(), row["what"].as_str().unwrap());
    all.iter().filter(|row| row["kind"] == kind).map(text).collect()
}

fn serve_at(server: &Server, address: &str) {
    server.done(&format!("cluster config set broker-a serviceAddress={address}"));
    server.until("cluster health --json", |ran| ran.out.contains(address));
}

#[test]
fn health_tries_the_service_address_and_sees_who_responds() {
    let grpc = format!("127.0.0.1:{}", free_port());
    let server = Server::with(&["--grpc", &grpc]);
    assert_eq!(rows(&server, "", "service"), [""; 0]);

    serve_at(&server, &format!("localhost:{}", server.broker().port()));
    let working = ["ok responds to remoting clients", "ok responds to gRPC clients", "ok responds as a NameServer"];
    assert_eq!(rows(&server, "", "service"), working);
    assert!(rows(&server, "--probe", "probe")[0].starts_with("ok sent in "));

    serve_at(&server, &free_address());
    assert!(rows(&server, "", "service")[0].starts_with("warning remoting clients cannot reach the replica group"));
    assert!(rows(&server, "--probe", "probe")[0].starts_with("FAILED a send fails"));
    assert_eq!(server.run("cluster health --probe").code, Some(1));

    let other = Server::with(&["--set", "brokerName=other"]);
    serve_at(&server, &other.broker().to_string());
    assert!(rows(&server, "", "service")[0].starts_with("FAILED leads to other"));
    assert!(rows(&server, "--probe", "probe")[0].starts_with("FAILED a send fails"));
    assert_eq!(other.run("topic show broker-a").code, Some(1), "the probe creates no topic");
}

#[test]
fn health_names_routes_that_are_read_only_and_the_probe_fails_if_all_are() {
    let server = Server::with(&["--groups", "2"]);
    server.done("mqadmin wipeWritePerm -b broker-a");
    let warnings = rows(&server, "", "replicas");
    assert!(
        matches!(&warnings[..], [one] if one.contains("`metaq broker undrain broker-a --routes-only`")),
        "{warnings:?}"
    );
    server.done("cluster health --probe");

    server.done("broker drain broker-b");
    assert_eq!(rows(&server, "", "replicas"), warnings, "a drained broker has its own warning");
    for line in ["cluster health", "cluster health --probe"] {
        let ended = server.run(line);
        assert!(ended.code == Some(1) && ended.out.matches("no client can send").count() == 1, "{ended:?}");
    }

    server.done("broker undrain broker-a --routes-only");
    assert_eq!(rows(&server, "", "replicas"), [""; 0]);
    server.done("cluster health --probe");
    server.done("cluster health --probe --broker broker-b");
    assert_eq!(rows(&Server::with(&["--set", "brokerTopicEnable=false"]), "", "replicas"), [""; 0]);
}

#[test]
fn the_only_host_may_not_stop() {
    let server = Server::start();
    server.fails("cluster may-stop localhost", 1, &["no other NameServer responds", "`metaq broker drain broker-a`"]);
    server.done("broker drain broker-a");
    assert!(!server.exits("cluster may-stop 127.0.0.1 --wait 0.1", 3, "may still not stop").says("drain"));
    server.fails("cluster may-stop 127.0.0.9 --wait 60s", 1, &["no server of the cluster is on `127.0.0.9`"]);
}

#[test]
fn a_nameserver_with_two_addresses_counts_once() {
    let port = free_port();
    let _twice =
        Server::start_nameserver(&["--listen", &format!("0.0.0.0:{port}"), "--set=authenticationEnabled=false"]);
    let other = Server::start_nameserver(&["--listen", "127.0.0.3:0"]);
    let both = format!("127.0.0.1:{port};{}", other.nameserver());
    let _broker = Server::spawn(serve::broker(&other.directory().join("broker"), &["-n", &both]));
    let began = std::time::Instant::now();
    Tools::new(both).exits("cluster may-stop 127.0.0.3 --wait 30s --steady 2s", 0, "may stop");
    assert!(began.elapsed().as_secs() >= 2);

    let tools = Tools::new(format!("127.0.0.1:{port};127.0.0.2:{port}"));
    // The broker is at 127.0.0.1, which the NameServer shows to be the same host.
    tools.fails("cluster may-stop 127.0.0.2", 1, &["no other NameServer responds", "its master is there"]);
    assert!(tools.run("cluster health --json").says(&format!("the same NameServer as 127.0.0.1:{port}")));
}
