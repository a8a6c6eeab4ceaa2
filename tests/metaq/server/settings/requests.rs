//! What a request may save.

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::actors::settings_file::SettingsFile;
use metaq::config::nameserver::NameServerSettings;
use metaq::config::properties::BYTES_MAX;
use metaq::config::security::SecurityConfig;
use metaq::env::real;
use metaq::proto::remoting::{Command, request};
use tempfile::TempDir;

use super::keys::UNSERVED;
use super::value;
use crate::support::{ANY, Broker, Client, Process, metaq, run_command, text};

async fn assert_answer(client: &Client, request: i32, body: &str, code: i32, says: &str) {
    let answer = client.ask(Command::request(request).with_body(body)).await;
    let remark = answer.remark.unwrap_or_default();
    assert!(answer.code == code && remark.contains(says), "{body:.80}: {} {remark}", answer.code);
}

#[tokio::test]
async fn a_request_for_a_missing_feature_is_refused() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let update = request::UPDATE_BROKER_CONFIG;
    for pair in UNSERVED {
        assert_answer(&client, update, &format!("traceOn=false\n{pair}"), 1, "is not supported").await;
    }
    assert_answer(&client, update, "aclEnable=false\nsendMessageThreadPoolNums=4", 0, "has no effect").await;
    assert_answer(&client, update, "aclEnable=true", 16, "black list").await;
    assert!(!broker.directory().join("config/broker.properties").exists(), "nothing was saved");

    assert_answer(&client, update, "bindAddress=127.0.0.2", 0, "restart required for: bindAddress").await;
    let shown = client.get(Command::request(request::GET_BROKER_CONFIG)).await;
    assert!(String::from_utf8(shown.body).unwrap().contains("bindAddress=127.0.0.2\n"));
    assert_eq!(broker.backend().node.settings().config.bind_address, "127.0.0.1");
}

#[tokio::test]
async fn a_broker_saves_nothing_that_the_next_start_would_refuse() {
    let broker = Broker::start("configBlackList=traceOn\n").await;
    let client = broker.client().await;
    for (body, code, says) in [
        (format!("deleteWhen={}", "04;".repeat(700_000)).as_str(), 1, "at most"),
        (&format!("deleteWhen={}", "04;".repeat(7_000)), 1, "21000 bytes"),
        (&format!("regionId={}", "r".repeat(300)), 1, "300 bytes"),
        (&(0..2_000).map(|n| format!("key{n}=\n")).collect::<String>(), 1, "at most"),
        ("listenPort=7000\nhaListenPort=7000", 1, "have to differ"),
        ("sessionsMax=0", 1, "1 or more"),
        ("inFlightBytesPerBroker=0", 1, "1 or more"),
        ("namesrvAddr=nowhere", 1, "HOST:PORT"),
        ("haMasterAddress=nowhere", 1, "HOST:PORT"),
        ("brokerIP1=0.0.0.0", 1, "wildcard"),
        ("brokerIP1=no..name", 1, "cannot resolve this name"),
        ("serviceAddress=nowhere", 1, "HOST:PORT"),
        ("bindAddress=192.0.2.1", 1, "only set a loopback"),
        ("bindAddress=0.0.0.0", 1, "only set a loopback"),
        ("filterModulesDir=/elsewhere", 16, "black list"),
        ("brokerConfigPath=/elsewhere", 16, "black list"),
    ] {
        assert_answer(&client, request::UPDATE_BROKER_CONFIG, body, code, says).await;
    }
    assert!(!broker.directory().join("config/broker.properties").exists(), "nothing was saved");
}

#[tokio::test]
async fn a_nameserver_saves_nothing_that_the_next_start_would_refuse() {
    let env = real::env();
    let directory = TempDir::new().unwrap();
    let settings = NameServerSettings { config_black_list: String::new(), ..NameServerSettings::default() };
    let nameserver = NameServerHandle::start(
        &env,
        settings,
        &SecurityConfig::default(),
        ANY.parse().unwrap(),
        directory.path(),
        Beside::default(),
    )
    .await
    .unwrap();
    let client = Client::connect(nameserver.address()).await;
    for (body, code, says) in [
        ("bindAddress=not an address", 1, "`bindAddress`"),
        ("bindAddress=nowhere.invalid", 1, "only set a loopback"),
        ("maxBrokers=0", 1, "1 or more"),
        ("enableControllerInNamesrv=true", 1, "no controller"),
        ("kvConfigPath=/elsewhere", 16, "black list"),
        ("configStorePath=/elsewhere", 16, "black list"),
    ] {
        assert_answer(&client, request::UPDATE_NAMESRV_CONFIG, body, code, says).await;
    }
    assert!(!directory.path().join("namesrv/namesrv.properties").exists(), "nothing was saved");
    nameserver.stop().await;
}

#[tokio::test]
async fn a_settings_file_does_not_grow_beyond_what_a_start_reads() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("broker.conf");
    std::fs::write(&path, vec![b'#'; BYTES_MAX]).unwrap();
    let saved = SettingsFile::new(real::env().disk, path.clone()).save(&[("a".to_owned(), "b".to_owned())]).await;
    assert!(saved.unwrap_err().contains("would exceed the limit"));
    assert_eq!(std::fs::metadata(&path).unwrap().len(), BYTES_MAX as u64);
}

/// Earlier releases saved these values when a request asked for them.
#[test]
fn a_store_with_saved_values_that_are_refused_now_still_opens() {
    let directory = TempDir::new().unwrap();
    let saved = "sessionsMax=0\nnamesrvAddr=nowhere\nstorePathRootDir=moved\nmappedFileSizeCommitLog=4194304\n";
    std::fs::create_dir(directory.path().join("config")).unwrap();
    std::fs::write(directory.path().join("config/broker.properties"), saved).unwrap();
    let args = ["broker", "--listen", ANY, "--data", text(directory.path())];
    let shown = run_command(metaq(&[&args[..], &["-p"]].concat()), "");
    let values =
        ["sessionsMax", "namesrvAddr", "mappedFileSizeCommitLog", "storePathRootDir"].map(|key| value(&shown, key));
    assert_eq!(values, ["50000", "", "4194304", text(directory.path())]);
    assert!(shown.err.contains("ignored: `0` is not a valid value for `sessionsMax`"), "{shown:?}");
    Process::start(&args).line("ready");
}
