//! Each of Apache's keys is served, harmless or refused.

use std::net::{SocketAddr, TcpStream};

use metaq::config::broker::BrokerSettings;
use metaq::env::real;
use metaq::server::BrokerHandle;
use tempfile::TempDir;

use super::{assert_refused, printed, value};
use crate::support::{ANY, Process, Server, free_port, metaq, put, run_command, serve, text};

const BROKER: &str = include_str!("../../../vectors/settings/apache-broker.properties");
const NAMESRV: &str = include_str!("../../../vectors/settings/apache-namesrv.properties");

/// A key in none of the three lists would get a warning.
#[test]
fn every_key_of_apache_is_known_and_silent_at_its_default() {
    assert!(BROKER.lines().count() > 500 && NAMESRV.lines().count() > 100);
    for (server, all) in [("broker", BROKER), ("nameserver", NAMESRV)] {
        let shown = printed(server, all, &[]);
        assert_eq!((shown.code, shown.err.as_str()), (Some(0), ""), "{server}");
    }
}

#[test]
fn a_broker_starts_with_all_of_apaches_defaults_and_no_warning() {
    let directory = TempDir::new().unwrap();
    let ports = format!("{BROKER}haListenPort={}\n", free_port());
    let file = put(&directory, "broker.conf", ports.as_bytes());
    let data = directory.path().join("store");
    let ended =
        Server::spawn(metaq(&["broker", "-c", &file, "--listen", ANY, "--data", text(&data)])).end(libc::SIGTERM);
    let warnings: Vec<&str> = ended.lines_with("warning: ").filter(|line| !line.contains("no NameServer")).collect();
    assert_eq!((ended.code, warnings), (Some(0), vec![]));
}

#[test]
fn a_broker_that_cannot_give_the_protection_asked_for_does_not_start() {
    let directory = TempDir::new().unwrap();
    let data = directory.path().join("store");
    let file = put(&directory, "broker.conf", b"brokerName=a\naclEnable=true\nauthenticationEnabled=TRUE\n");
    let refused = run_command(metaq(&["broker", "-c", &file, "--listen", ANY, "--data", text(&data)]), "");
    assert_refused(&refused, 1, &["aclEnable excludes authenticationEnabled"]);
    assert_refused(&printed("broker", "authorizationEnabled=true", &[]), 1, &["needs authenticationEnabled"]);
    let up = Process::spawn(serve::up(&data, &["--set", "aclEnable=true"])).ended();
    assert!(up.code == Some(1) && up.says("plain_acl.yml"), "{up:?}");
    assert!(!data.exists(), "nothing was touched");
}

/// Values that ask for a feature that is not there.
pub(super) const UNSERVED: [&str; 12] = [
    "enableControllerMode=true",
    "enableDLegerCommitLog=true",
    "enableSlaveActingMaster=true",
    "allAckInSyncStateSet=true",
    "storeType=defaultRocksDB",
    "configManagerVersion=v2",
    "timerRocksDBEnable=true",
    "transRocksDBEnable=true",
    "messageStorePlugIn=org.example.Tiered",
    "enableLmq=true",
    "enableMultiDispatch=true",
    "timerPrecisionMs=200",
];

#[test]
fn files_flags_and_the_library_give_the_same_verdict() {
    let in_file = printed("broker", UNSERVED.join("\n"), &[]);
    let sets: Vec<&str> = UNSERVED.iter().flat_map(|pair| ["--set", pair]).collect();
    let by_flag = printed("broker", "", &sets);
    for pair in UNSERVED {
        let refusal = format!("`{pair}` is not supported");
        assert_refused(&in_file, 1, &[&refusal]);
        assert_refused(&by_flag, 2, &[&refusal]);
        assert!(BrokerSettings::default().apply(pair).unwrap_err().to_string().starts_with(&refusal));
    }
    let pair = "enableControllerInNamesrv=true";
    assert_refused(&printed("nameserver", pair, &[]), 1, &[pair]);
}

#[test]
fn only_the_last_value_of_a_key_is_judged() {
    for (content, more) in [
        ("aclEnable=true\naclEnable=false\n", &[][..]),
        ("aclEnable=true\n", &["--set", "aclEnable=false"]),
        ("namesrvAddr=${NAMESRV}\nsendMessageThreadPoolNums=${N}\n", &["-n", "127.0.0.1:1"]),
    ] {
        let shown = printed("broker", content, more);
        assert_eq!((shown.code, shown.err.as_str()), (Some(0), ""), "{content}");
    }
    assert!(printed("broker", "aclenable=true", &[]).err.contains("did you mean `aclEnable`?"));
}

#[test]
fn the_start_lines_of_apaches_guides_serve_grpc() {
    for (content, more, port) in [
        ("", &["--enable-proxy", "--namesrvAddr", "127.0.0.1:1"][..], "8081"),
        ("grpcServerPort=7001", &["--enable-proxy"], "7001"),
        ("", &["--enable-proxy", "--grpc", "127.0.0.1:7002"], "7002"),
        ("", &[], "0"),
    ] {
        assert_eq!(value(&printed("broker", content, more), "grpcServerPort"), port, "{more:?}");
    }
}

#[test]
fn apaches_file_for_controller_mode_needs_failover() {
    let controlled = "brokerId = -1\nbrokerRole = SLAVE\nallAckInSyncStateSet=true\nnamesrvAddr = 127.0.0.1:1\n";
    let shown = printed("broker", controlled, &["--failover"]);
    assert_eq!((shown.code, shown.err.as_str()), (Some(0), ""));
    assert_eq!(BrokerSettings::default().apply(&format!("{controlled}enableFailover = true")), Ok(Vec::new()));
    let refused = printed("broker", controlled, &[]);
    assert_eq!(refused.err.lines().filter(|line| line.contains("enableFailover")).count(), 2, "{refused:?}");
}

#[test]
fn files_for_dledger_and_the_controller_are_refused_by_name() {
    let dledger = "brokerName=RaftNode00\nenableDLegerCommitLog=true\ndLegerGroup=RaftNode00\n\
                   dLegerPeers=n0-127.0.0.1:40911;n1-127.0.0.1:40912\ndLegerSelfId=n0\nsendMessageThreadPoolNums=16\n";
    let refused = printed("broker", dledger, &[]);
    assert_refused(&refused, 1, &["`enableDLegerCommitLog=true`", "(line 2)"]);
    assert_eq!(refused.err.lines().count(), 1, "{refused:?}");

    let controlled =
        "brokerId = -1\nbrokerRole = SLAVE\nenableControllerMode = true\ncontrollerAddr = 127.0.0.1:9878\n";
    let refused = printed("broker", controlled, &[]);
    assert!(refused.err.lines().next().unwrap().contains("`enableControllerMode=true`"), "{refused:?}");
    assert!(BrokerSettings::default().apply(controlled).unwrap_err().to_string().contains("controller mode"));
}

#[test]
fn all_three_ports_are_bound_to_bind_address() {
    let directory = TempDir::new().unwrap();
    let port = free_port();
    let settings = format!("bindAddress=127.0.0.1\nlistenPort={port}\nmappedFileSizeCommitLog=4194304\n");
    assert_eq!(value(&printed("broker", &settings, &[]), "bindAddress"), "127.0.0.1");
    let file = put(&directory, "broker.conf", settings.as_bytes());
    let mut broker = Process::start(&["broker", "-c", &file, "--data", text(&directory.path().join("store"))]);
    let line = broker.line("broker ");
    assert!(line.starts_with(&format!("127.0.0.1:{port} ")) && line.ends_with(&format!("told 127.0.0.1:{port}")));
    let sockets = std::fs::read_to_string("/proc/net/tcp").unwrap();
    for port in [port - 2, port, port + 1] {
        TcpStream::connect(("127.0.0.1", port)).unwrap();
        assert!(
            sockets.contains(&format!(" 0100007F:{port:04X} 00000000:0000 0A ")),
            "{port} listens on loopback only"
        );
    }
}

#[tokio::test]
async fn bind_address_narrows_a_wildcard_and_loses_to_a_flag_with_a_warning() {
    let directory = TempDir::new().unwrap();
    let mut settings = BrokerSettings::default();
    settings.apply("bindAddress=127.0.0.1\nlistenPort=0\nmappedFileSizeCommitLog=4194304\n").unwrap();
    settings.config.store_path_root_dir = text(directory.path()).to_owned();
    let broker = BrokerHandle::start(&real::env(), settings, SocketAddr::from(([0; 4], 0)), None).await.unwrap();
    assert!(broker.address().ip().is_loopback() && broker.ha_address().unwrap().ip().is_loopback());
    broker.stop(std::time::Duration::from_secs(20)).await.unwrap();

    for server in ["broker", "nameserver"] {
        let shown = printed(server, "bindAddress=127.0.0.1", &["--listen", "0.0.0.0:7000"]);
        assert_eq!((value(&shown, "bindAddress"), value(&shown, "listenPort")), ("0.0.0.0", "7000"));
        assert!(shown.err.contains("--listen overrides bindAddress=127.0.0.1"), "{shown:?}");
    }
}

#[test]
fn every_default_is_apaches_or_documented() {
    let page = include_str!("../../../../docs/compatibility.md");
    let (_, differences) = page.split_once("### Defaults that differ").unwrap();
    let (differences, _) = differences.split_once("\n## ").unwrap();
    // These depend on the machine or on `-c`.
    let computed = ["brokerName", "brokerIP1", "brokerConfigPath", "configStorePath", "mappedFileSizeCommitLog"];
    for (server, all) in [("broker", BROKER), ("nameserver", NAMESRV)] {
        let working = TempDir::new().unwrap();
        let mut command = metaq(&[server, "-p"]);
        command.env("HOME", "/home/rocketmq").current_dir(working.path());
        let ours = run_command(command, "");
        let apaches = printed(server, all, &[]);
        for (key, default) in ours.out.lines().filter_map(|line| line.split_once('=')) {
            let listed = computed.contains(&key) || differences.contains(&format!("\n| `{key}` |"));
            assert!(listed || value(&apaches, key) == default, "{key}={default}");
        }
    }
}
