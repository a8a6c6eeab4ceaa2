//! A start, `-p` and a request give the same settings, and health names those that wait for a restart.

use std::collections::{BTreeMap, BTreeSet};

use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;
use metaq::config::properties;
use metaq::proto::remoting::{Command, request};
use tempfile::TempDir;

use super::{assert_refused, printed, value};
use crate::support::{
    ANY, ANY_DISK_SPACE_VARIABLE, Broker, Client, Ended, Process, Server, metaq, put, run, send_command, set_flags,
    text, update_settings,
};

const EXTREMES: [&str; 5] = ["-1", "0", "1", "4294967295", "9223372036854775807"];

/// The keys that take a number, but for ports and the sizes of the store's files.
fn numeric_keys(defaults: &str) -> Vec<String> {
    let mut pairs = properties::parse(defaults);
    pairs.retain(|(key, value)| value.parse::<i64>().is_ok() && !key.ends_with("Port") && !key.starts_with("mapped"));
    pairs.into_iter().map(|(key, _)| key).collect()
}

fn lines(keys: &[&str], value: &str) -> String {
    Vec::from_iter(keys.iter().map(|key| format!("{key}={value}"))).join("\n")
}

/// The keys that a command's errors name, and the others.
fn refused_and_taken<'a>(keys: &'a [String], ran: &Ended) -> (Vec<&'a str>, Vec<&'a str>) {
    keys.iter().map(String::as_str).partition(|key| ran.err.contains(&format!("is not a valid value for `{key}`")))
}

/// Each of the `keys` has the value that `-p` printed, and comes with a warning exactly if that is not the given one.
#[track_caller]
fn assert_same(keys: &[&str], given: &str, print: &Ended, remark: &str, shown: [&str; 2]) {
    let shown = shown.map(|text| BTreeMap::from_iter(properties::parse(text)));
    for key in keys {
        let used = value(print, key);
        assert_eq!([shown[0][*key].as_str(), shown[1][*key].as_str()], [used, used], "{key}={given}");
        let mut warnings = print.err.lines().filter_map(|line| line.strip_prefix(&format!("warning: {key} ")));
        let warning = warnings.find(|warning| warning.ends_with(&format!(": {used} is used")));
        assert_eq!(warning.is_some(), used != given, "{key}={given}");
        // A master keeps the id that it is given, for a later change of its role.
        let is_told = warning.is_some_and(|warning| remark.contains(&format!("{key} {warning}")));
        assert!(used == given || *key == "brokerId" || is_told, "{key}={given}: {remark}");
    }
}

#[tokio::test]
#[ignore = "long tier"]
async fn a_start_print_and_a_request_agree_on_the_extremes_of_every_key_of_a_broker() {
    let keys = numeric_keys(&BrokerSettings::default().to_properties());
    let asked = Broker::start("").await;
    let client = asked.client().await;
    let directory = TempDir::new().unwrap();
    let mut ever_taken = BTreeSet::new();
    for given in EXTREMES {
        let all = lines(&Vec::from_iter(keys.iter().map(String::as_str)), given);
        let file = put(&directory, "broker.conf", all.as_bytes());
        let store = directory.path().join("store");
        let flags = ["-c", file.as_str(), "--data", text(&store), "--listen", ANY];
        let (refused, taken) = refused_and_taken(&keys, &run(&[&["broker", "-p"][..], &flags].concat()));
        // Without the variables that tests give each start. Some key refuses each of the values, so it ends.
        let mut start = metaq("broker");
        start.args(flags).env_remove(ANY_DISK_SPACE_VARIABLE.0);
        assert_eq!(refused_and_taken(&keys, &Process::spawn(start).ended()).0, refused, "{given}");
        for key in refused {
            assert_eq!(client.ask(update_settings(&format!("{key}={given}"))).await.code, 1, "{key}={given}");
        }

        let accepted = lines(&taken, given);
        let print = printed("broker", &accepted, &[]);
        let remark = client.get(update_settings(&accepted)).await.remark.unwrap_or_default();
        let started = Broker::start(&accepted).await;
        let backend = started.backend();
        let running = BrokerSettings::from(backend.node.settings().config.clone());
        assert_same(&taken, given, &print, &remark, [&client.settings().await, &running.to_properties()]);
        started.stop().await;
        ever_taken.extend(taken);
    }
    assert_eq!(ever_taken, BTreeSet::from_iter(keys.iter().map(String::as_str)));
}

#[tokio::test]
async fn a_start_print_and_a_request_agree_on_the_extremes_of_every_key_of_a_nameserver() {
    let keys = numeric_keys(&NameServerSettings::default().to_properties());
    let asked = Server::start_nameserver(&[]);
    let client = Client::connect(asked.nameserver()).await;
    let change = |text: &str| Command::request(request::UPDATE_NAMESRV_CONFIG).with_body(text);
    let shown = async |client: &Client| {
        String::from_utf8(client.get(Command::request(request::GET_NAMESRV_CONFIG)).await.body).unwrap()
    };
    for given in EXTREMES {
        let all = lines(&Vec::from_iter(keys.iter().map(String::as_str)), given);
        let (refused, taken) = refused_and_taken(&keys, &printed("nameserver", all, &[]));
        for key in refused {
            assert_eq!(client.ask(change(&format!("{key}={given}"))).await.code, 1, "{key}={given}");
        }
        let text = lines(&taken, given);
        let print = printed("nameserver", &text, &[]);
        let remark = client.get(change(&text)).await.remark.unwrap_or_default();
        let started = Server::start_nameserver(&set_flags(&Vec::from_iter(text.lines())));
        let at_start = shown(&Client::connect(started.nameserver()).await).await;
        assert_same(&taken, given, &print, &remark, [&shown(&client).await, &at_start]);
    }
}

#[test]
fn the_command_shows_the_value_that_is_used() {
    let server = Server::start();
    let line = "cluster config set broker-a diskSpaceCleanForciblyRatio=95 --format {new}";
    assert_eq!(server.exits(line, 0, "95, which is outside of 30 to 85: 85 is used").out, "85\n");
    let print = printed("broker", "diskMaxUsedSpaceRatio=99", &[]);
    assert!(print.err.contains("diskMaxUsedSpaceRatio (95) is not below diskSpaceCleanForciblyRatio"), "{print:?}");
}

#[tokio::test]
async fn a_larger_max_message_size_counts_at_once() {
    let broker = Broker::start("maxMessageSize=1000").await;
    let client = broker.client().await;
    client.get(update_settings("maxMessageSize=200000")).await;
    client.get(send_command("Orders", &"x".repeat(200_000), &[])).await;
}

#[test]
fn health_names_each_saved_value_until_the_restart() {
    let data = TempDir::new().unwrap();
    let server = Server::in_directory(data.path(), &[]);
    server.done("cluster config set broker-a flushDiskType=ASYNC_FLUSH fileReservedTime=48");
    server.done("cluster config set nameserver scanNotActiveBrokerInterval=900 maxBrokers=77");
    let health = server.done("cluster health");
    for waiting in [
        "wait for a restart: `flushDiskType=ASYNC_FLUSH` (`SYNC_FLUSH` is in effect)",
        "wait for a restart: `scanNotActiveBrokerInterval=900` (`5000` is in effect)",
    ] {
        assert!(health.contains(waiting), "{health}");
    }
    assert!(!health.contains("fileReservedTime") && !health.contains("maxBrokers"), "{health}");
    let flush = |server: &Server| server.json("cluster config broker-a -k flushDiskType")[0].clone();
    assert_eq!(flush(&server)["inEffect"], "SYNC_FLUSH");
    server.stop();

    let server = Server::in_directory(data.path(), &[]);
    let restarted = flush(&server);
    assert_eq!(
        [&restarted["value"], &restarted["inEffect"]],
        [&serde_json::json!("ASYNC_FLUSH"), &serde_json::Value::Null]
    );
    assert!(!server.run("cluster health").says("wait for a restart"));
}

#[tokio::test]
async fn a_request_is_checked_by_the_rules_of_the_next_start() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let failover = "enableFailover=true\ncontrollerAddr=127.0.0.1:1";
    for (text, why) in [
        ("enableFailover=true".to_owned(), "failover needs controllers"),
        (format!("{failover}\nbrokerHeartbeatInterval=2000"), "at most half of"),
        (format!("{failover}\nhaMaxTimeSlaveNotCatchup=0"), "at most half of"),
        (format!("{failover}\nhaMasterAddress=127.0.0.1:2"), "cannot be used with failover"),
        (format!("{failover}\nbrokerId=4294967296"), "below 4294967296"),
        ("listenPort=7000\ngrpcServerPort=7000".to_owned(), "have to differ"),
        ("listenPort=7000\nhaListenPort=0\ngrpcServerPort=7001".to_owned(), "have to differ"),
        ("metricsExporterType=PROM\nmetricsPromExporterPort=7000\nlistenPort=7000".to_owned(), "have to differ"),
        ("metricsPromExporterHost=192.0.2.1".to_owned(), "only set a loopback"),
    ] {
        let answer = client.ask(update_settings(&text)).await;
        assert!(answer.code == 1 && answer.remark.as_ref().unwrap().contains(why), "{text}: {:?}", answer.remark);
    }
    assert!(!broker.directory().join("config/broker.properties").exists(), "nothing was saved");
    client.get(update_settings(failover)).await;
    assert!(client.has_setting("minInSyncReplicas=1").await, "failover's default waits for the start");
}

/// Release 0.5.0 saved this value when a request asked for it.
#[test]
fn a_saved_conflict_is_skipped_and_one_in_a_given_file_names_its_line() {
    let interval = "brokerHeartbeatInterval=2000\n";
    let failover = ["--failover", "-n", "127.0.0.1:1"];
    let directory = TempDir::new().unwrap();
    std::fs::create_dir(directory.path().join("config")).unwrap();
    std::fs::write(directory.path().join("config/broker.properties"), interval).unwrap();
    let print = run(&[&["broker", "-p", "--data", text(directory.path())][..], &failover].concat());
    assert_eq!(value(&print, "brokerHeartbeatInterval"), "250");
    assert!(print.err.contains("broker.properties: ignored: `2000` is not a valid value"), "{print:?}");
    assert_refused(&printed("broker", interval, &failover), 1, &["server.conf: ", "at most half of", "(line 1)"]);
}

#[test]
fn a_settings_file_that_is_json_is_refused() {
    for json in [r#"{"authenticationEnabled": true}"#, "# ours\n{\n  \"rocketMQClusterName\": \"C\"\n}\n"] {
        for server in ["broker", "nameserver"] {
            assert_refused(&printed(server, json, &[]), 1, &["server.conf", "it is JSON", "migrate.md"]);
        }
    }
}
