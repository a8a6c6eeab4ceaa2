//! A confirmed change holds, and no mistake in the settings keeps less than was written.

use metaq::Embedded;
use metaq::config::broker::{BrokerSettings, UpdateError};
use metaq::config::keys::SetError;
use metaq::proto::remoting::{Command, request};
use tempfile::TempDir;

use super::{assert_refused, printed};
use crate::support::{
    ANY_DISK_SPACE, Client, Server, Tools, eventually_blocking, metaq, run_command, serve, update_settings,
};

#[track_caller]
fn value_at(tools: &Tools, server: &str, key: &str) -> String {
    let show = ["cluster", "config", server, "--format", "{key}={value}"];
    let shown = tools.until(&show, |ran| ran.code == Some(0)).out;
    shown.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap().to_owned()
}

/// Starts a master and a slave with these flags, and waits until the slave is in sync.
fn pair(nameserver: &Server, of_slave: &[&str]) -> [Server; 2] {
    let name = ["--set", "brokerName=broker-a"];
    let master = nameserver.start_broker("master", &name);
    let slave = nameserver.start_broker("slave", &[&name, &["--broker-id", "1"], of_slave].concat());
    value_at(nameserver, &slave.broker().to_string(), "brokerId");
    eventually_blocking(|| value_at(nameserver, "broker-a", "brokerRole") == "SYNC_MASTER");
    [master, slave]
}

#[test]
fn a_change_at_a_master_reaches_its_slave_except_for_addresses() {
    let nameserver = Server::start_nameserver(&[]);
    let [master, slave] = pair(&nameserver, &[]);
    let at_slave = |key: &str| value_at(&nameserver, &slave.broker().to_string(), key);
    nameserver.done("cluster config set broker-a fileReservedTime=720 outsideAddress=mq.example.com:1");
    assert_eq!([at_slave("fileReservedTime"), at_slave("outsideAddress")], ["720", ""]);
    // The console and `mqadmin -b` name the master by its address.
    nameserver.done(&format!("cluster config set {} keepUnreadMessages=false", master.broker()));
    assert_eq!(at_slave("keepUnreadMessages"), "false");

    slave.stop();
    nameserver.exits("cluster config set broker-a fileReservedTime=800", 3, "a slave of broker-a is down");
    nameserver.done("cluster config set broker-a brokerRole=ASYNC_MASTER");
    nameserver.exits("cluster config set broker-a fileReservedTime=900", 3, "a slave of broker-a is down");
}

#[test]
fn no_member_changes_if_one_would_not_keep_the_change() {
    let nameserver = Server::start_nameserver(&[]);
    let _members = pair(&nameserver, &["--set", "fileReservedTime=48", "--set", "configBlackList=traceOn"]);
    nameserver.exits("cluster config set broker-a fileReservedTime=720", 1, "set by the server's command line");
    nameserver.exits("cluster config set broker-a traceOn=false", 1, "configBlackList");
    assert_eq!(["fileReservedTime", "traceOn"].map(|key| value_at(&nameserver, "broker-a", key)), ["72", "true"]);
}

#[test]
fn a_promoted_slave_takes_another_role_despite_its_flag() {
    let nameserver = Server::start_nameserver(&[]);
    let [master, slave] = pair(&nameserver, &["--set", "fileReservedTime=720"]);
    let change = format!("cluster config set {} brokerRole=ASYNC_MASTER", slave.broker());
    nameserver.exits(&change, 1, "set by --broker-id");
    master.stop();
    nameserver.until("broker promote broker-a --yes --force", |ran| ran.code == Some(0));
    nameserver.until(&change, |ran| ran.code == Some(0));
    let of_another_flag = format!("cluster config set {} fileReservedTime=800", slave.broker());
    nameserver.exits(&of_another_flag, 1, "set by the server's command line");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_a_flag_or_a_variable_would_undo_is_refused() {
    let data = TempDir::new().unwrap();
    let mut up = serve::up(data.path(), &["--set", "fileReservedTime=48", "--set", "maxBrokers=9"]);
    up.env("METAQ_SET_TRACE_ON", "false");
    let server = Server::spawn(up);
    let broker = server.client().await;
    let nameserver = Client::connect(server.nameserver()).await;
    for (name, change, source) in [
        ("broker-a", "fileReservedTime=720", "the server's command line"),
        ("broker-a", "traceOn=true", "METAQ_SET_TRACE_ON"),
        ("broker-a", "listenPort=4000", "--broker"),
        ("broker-a", "namesrvAddr=127.0.0.1:1", "--nameserver"),
        ("nameserver", "maxBrokers=10", "the server's command line"),
        ("nameserver", "listenPort=4000", "--nameserver"),
    ] {
        let why = format!("is set by {source}, which would undo this change");
        server.exits(&["cluster", "config", "set", name, change], 1, &why);
        // Apache's tools send the request without asking first.
        let refused = match name {
            "nameserver" => nameserver.ask(Command::request(request::UPDATE_NAMESRV_CONFIG).with_body(change)).await,
            _ => broker.ask(update_settings(change)).await,
        };
        assert!(refused.code == 1 && refused.remark.as_ref().is_some_and(|it| it.contains(&why)), "{refused:?}");
    }
    server.done("cluster config set broker-a fileReservedTime=48 traceOn=FALSE");
}

#[test]
fn a_temporary_broker_takes_a_change_of_any_flag() {
    let mut up = metaq(&["up", "--temporary", "--nameserver", "127.0.0.1:0", "--broker", "127.0.0.1:0"]);
    up.args(["--set", "fileReservedTime=48"]);
    let server = Server::spawn(up);
    server.done("cluster config set broker-a fileReservedTime=1");
    server.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_embedded_cluster_keeps_a_change_unless_its_program_sets_the_key() {
    let data = TempDir::new().unwrap();
    let settings = format!("{ANY_DISK_SPACE}traceOn=false");
    let cluster = Embedded::start(data.path(), &settings).await.unwrap();
    let tools = Tools::new(cluster.nameserver());
    tools.exits("cluster config set broker-a traceOn=true", 1, "set by the program");
    tools.done("cluster config set broker-a fileReservedTime=720");
    tools.done("cluster config set nameserver maxBrokers=77");
    cluster.stop().await.unwrap();

    let cluster = Embedded::start(data.path(), &settings).await.unwrap();
    let tools = Tools::new(cluster.nameserver());
    assert_eq!(value_at(&tools, "broker-a", "fileReservedTime"), "720");
    assert_eq!(value_at(&tools, "nameserver", "maxBrokers"), "77");
    cluster.stop().await.unwrap();
}

#[test]
fn a_misspelt_key_is_refused_if_ignoring_it_would_keep_less() {
    for (lines, meant) in [
        ("fileReserveTime=720", Some("fileReservedTime")),
        ("fileReserveTime=72", None),
        ("fileReserveTime=48", None),
        ("fileReserveTime=48\nfileReservedTime=24", Some("fileReservedTime")),
        ("fileReserveTime=30d", Some("fileReservedTime")),
        ("cleanFileForcibly=false", Some("cleanFileForciblyEnable")),
        ("cleanFileForcibly=true", None),
        ("flushDiskTyp=SYNC_FLUSH", None),
        ("flushDiskTyp=SYNC_FLUSH\nflushDiskType=ASYNC_FLUSH", Some("flushDiskType")),
        ("brokerRol=SYNC_MASTER", Some("brokerRole")),
        ("brokerRol=ASYNC_MASTER", None),
        ("minInSyncReplica=2", Some("minInSyncReplicas")),
        ("tieredStoreURL=file:///bucket", Some("tieredStoreUrl")),
        ("tieredBackupIntervall=1000", Some("tieredBackupInterval")),
        ("storePathRoot=/data", Some("storePathRootDir")),
        ("traceOm=false", None),
    ] {
        let of_request = match BrokerSettings::default().update(lines) {
            Err(UpdateError::Value(error)) => Some(error),
            other => other.map(|_| None).unwrap(),
        };
        for error in [BrokerSettings::default().apply(lines).err(), of_request] {
            match (&error, meant) {
                (Some(SetError::KeepsLess { nearest, .. }), Some(meant)) => assert_eq!(nearest, meant),
                (None, None) => {}
                _ => panic!("{lines}: {error:?}"),
            }
        }
    }
}

#[test]
fn a_mistake_that_would_keep_less_stops_the_start_and_its_preview() {
    let says = ["did you mean `fileReservedTime`?", "could lose data"];
    assert_refused(&printed("broker", "fileReserveTime=720", &[]), 1, &[says[0], says[1], "line 1"]);
    assert_refused(&printed("nameserver", "kvConfigPth=/data/kv.json", &[]), 1, &["did you mean `kvConfigPath`?"]);
    assert_eq!(printed("broker", "fileReserveTime=720", &["--set", "fileReservedTime=720"]).code, Some(0));
    assert_eq!(printed("nameserver", "fileReservedTime=720", &[]).code, Some(0), "a NameServer keeps no messages");

    let data = TempDir::new().unwrap();
    assert_refused(&run_command(serve::up(data.path(), &["--set", "fileReserveTime=720"]), ""), 2, &says);
    for (variable, says) in
        [("METAQ_SET_FILE_RESERVE_TIME", says[0]), ("fileReservedTime", "METAQ_SET_fileReservedTime")]
    {
        let mut command = metaq(&["broker", "-p"]);
        command.env(variable, "720");
        assert_refused(&run_command(command, ""), 2, &[says]);
    }
}
