//! The flags and commands of automatic failover, as far as they need no cluster of three.

use std::net::TcpListener;

use serde_json::json;
use tempfile::TempDir;

use crate::support::{ANY, Process, Server, run, serve, text};

#[test]
fn flags_that_cannot_work_with_peers_are_refused_before_anything_is_made() {
    let directory = TempDir::new().unwrap();
    let data = directory.path().join("node");
    let peers = "127.0.0.1:1;127.0.0.1:2;127.0.0.1:3";
    for (flags, says) in [
        (&["--peers", peers, "--slaves", "1"][..], "--slaves cannot be used with --peers"),
        (&["--peers", peers, "--secure"], "metaq secure init --hosts"),
        (&["--peers", peers, "--set", "authenticationEnabled=true"], "needs the inner credentials"),
        (&["--peers", peers, "--set", "tls.server.mode=enforcing"], "needs a tls.server.certPath"),
        (&["--peers", ""], "it lists no address"),
        (&["--peers", "a;b;c"], "`a` is not HOST:PORT"),
        (&["--set", "standbyRoutes=maybe"], "true or false"),
    ] {
        let ended = Process::spawn(serve::up(&data, flags)).ended();
        assert!(ended.code == Some(2) && ended.says(says), "{flags:?}: {ended:?}");
    }
    let ended = run(&["up", "--data", text(&data), "--peers", "a.invalid:1;b.invalid:1"]);
    assert!(ended.code == Some(2) && ended.says("--broker 0.0.0.0:10911"), "{ended:?}");
    assert!(!data.exists());
}

#[test]
fn the_flags_set_their_keys() {
    assert!(run(&["nameserver", "-p", "--peers", "a:1;b:1"]).says("controllerPeers=a"));
    assert!(run(&["broker", "-p", "-n", "a:1", "--failover"]).says("enableFailover=true"));
}

#[test]
fn print_with_failover_shows_and_refuses_what_a_start_does() {
    let print = |more: &[&str]| run(&[&["broker", "-p", "-n", "a:1", "--failover"][..], more].concat());
    assert!(print(&[]).says("minInSyncReplicas=2"));
    assert!(print(&["--set", "minInSyncReplicas=1"]).says("minInSyncReplicas=1"));
    let refused = print(&["--set", "brokerHeartbeatInterval=5000"]);
    assert!(refused.code == Some(1) && refused.says("at most half of"), "{refused:?}");
}

#[test]
fn up_gives_its_nameserver_the_keys_that_it_has() {
    let server = Server::with(&["--set", "orderMessageEnable=true"]);
    let shown = server.run("cluster config nameserver");
    assert!(shown.lines_with("orderMessageEnable").any(|line| line.contains("true")), "{shown:?}");
    assert!(!server.end(libc::SIGTERM).says("unknown setting"));
}

#[test]
fn without_controllers_the_commands_say_so() {
    let server = Server::start();
    assert_eq!(server.json(&["cluster", "controllers"]), json!([]));
    assert!(!server.done(&["cluster", "list"]).contains("EPOCH"));
    for command in [
        &["broker", "forget", "broker-a", "--id", "1"][..],
        &["broker", "manual", "broker-a"],
        &["cluster", "controllers", "--remove", "127.0.0.1:1"],
    ] {
        server.fails(command, 1, &["no NameServer runs a controller", "--peers"]);
    }
}

#[test]
fn a_node_starts_without_its_peers_and_health_says_what_is_missing() {
    // The other two stay bound, so that no other test's server gets their ports.
    let [own, second, third] = [(); 3].map(|()| TcpListener::bind(ANY).unwrap());
    let addresses = [&own, &second, &third].map(|listener| listener.local_addr().unwrap().to_string());
    drop(own);
    let node = Server::with(&["--nameserver", &addresses[0], "--peers", &addresses.join(";")]);
    assert!(node.process.announced("peers").contains(&addresses[2]));
    let health = run(&["cluster", "health", "-n", &addresses[0]]);
    let controllers = health.lines_with("FAILED").find(|line| line.contains("controller")).unwrap_or_default();
    assert!(health.code == Some(1) && controllers.contains(&addresses[1]), "{health:?}");
    let promoted = run(&["broker", "manual", "broker-a", "--yes", "-n", &addresses[0]]);
    assert_eq!(promoted.code, Some(3), "{promoted:?}");
}
