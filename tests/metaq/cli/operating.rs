//! Changing running servers: settings, draining, upkeep, and how a server is started in a container.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Args, Ended, Process, Server, metaq, put, serve, text};

const SUPER_USER: &str = r#"initAuthenticationUser={"username":"root","password":"root-secret-1"}"#;

/// Runs a command that has to succeed, and returns all that it printed.
#[track_caller]
fn said(server: &Server, line: &str) -> String {
    let Ended { out, err, .. } = server.exits(line, 0, "");
    out + &err
}

#[test]
fn settings_change_and_say_when_they_count() {
    let server = Server::start();
    let effects = |line: &str| server.done(&[line.words(), vec!["--format", "{key} {old} {new} {effect}"]].concat());
    assert_eq!(
        effects(
            "cluster config set broker-a fileReservedTime=48 flushDiskType=ASYNC_FLUSH sendMessageThreadPoolNums=4"
        )
        .lines()
        .map(|line| line.rsplit(' ').next().unwrap())
        .collect::<Vec<_>>(),
        ["now", "restart", "none"]
    );
    server.fails("cluster config set all fileReservedTime=1 traceOm=true", 1, &["did you mean `traceOn`?"]);
    server.fails("cluster config set all fileReservedTime=1 aclEnable=true", 1, &["settings file"]);
    server.fails("cluster config set all fileReservedTime", 2, &["is not KEY=VALUE"]);
    let changed = said(&server, "mqadmin updateBrokerConfig -c DefaultCluster -k fileReservedTime -v 24");
    assert!(changed.contains("48   24   now"), "the refused commands changed nothing: {changed}");
    assert_eq!(
        effects("cluster config set nameserver orderMessageEnable=true scanNotActiveBrokerInterval=900"),
        "orderMessageEnable false true now\nscanNotActiveBrokerInterval 5000 900 restart\n"
    );
    said(&server, "mqadmin updateNamesrvConfig -k maxBrokers -v 77");
    let shown = said(&server, "mqadmin getNamesrvConfig");
    assert!(shown.lines().any(|line| line.contains("maxBrokers") && line.ends_with(" 77")), "{shown}");
}

#[test]
fn a_drained_broker_serves_only_consumers_also_after_a_restart() {
    let data = TempDir::new().unwrap();
    let server = Server::in_directory(data.path(), &[]);
    said(&server, "topic create Orders -q 1");
    said(&server, "send Orders one");
    assert!(said(&server, "broker drain broker-a").contains("lasts across restarts"));
    drop(server);

    let server = Server::in_directory(data.path(), &[]);
    assert_ne!(server.run("send Orders two --timeout 200ms").code, Some(0));
    assert_eq!(server.done("tail Orders --from begin --format {body}"), "one\n");
    assert!(said(&server, "broker undrain broker-a").contains("takes sends again"));
    said(&server, "mqadmin wipeWritePerm -b broker-a");
    assert_ne!(server.run("send Orders two --timeout 200ms").code, Some(0));
    said(&server, "mqadmin addWritePerm -b broker-a");
    assert!(said(&server, "send Orders two").starts_with("broker-a/0@1"));
    server.fails("broker drain all", 2, &["neither a broker name"]);
}

#[test]
fn mqadmin_imports_inspects_and_cleans() {
    let server = Server::start();
    let directory = TempDir::new().unwrap();
    let topics = put(&directory, "topics.json", br#"[{"topicName":"T","readQueueNums":1,"writeQueueNums":1}]"#);
    server.done(&["mqadmin", "updateTopicList", "-c", "DefaultCluster", "-f", &topics]);
    let groups = put(&directory, "groups.json", br#"[{"groupName":"g","retryMaxTimes":3}]"#);
    server.done(&["mqadmin", "updateSubGroupList", "-b", "broker-a", "-f", &groups]);
    assert_eq!(server.json("group show g")["retriesMax"], 3);
    server.fails(&["cluster", "import", "topics", &groups, "--yes"], 2, &["each with a `topicName`"]);
    server.until("mqadmin topicClusterList -t T", |ran| ran.out == "DefaultCluster\n");
    said(&server, "send T one two");
    let entries = server.until("mqadmin queryCq -t T -q 0 -i 1", |ran| ran.code == Some(0)).out;
    assert_eq!(entries.lines().nth(1).unwrap().split_whitespace().nth(1), Some("1"), "{entries}");
    said(&server, "group reset g T --to begin --yes");
    assert_eq!(server.done("broker lag all --format {group}/{topic}/{lag}"), "g/T/2\n");
    assert!(server.done("mqadmin brokerConsumeStats -b broker-a -l 3").ends_with("#LastTime\n\nDiff Total: 2\n"));
    assert!(said(&server, "mqadmin producer -b broker-a").contains("metaq broker producers"));
    assert!(said(&server, "mqadmin haStatus -c DefaultCluster").contains("#InSyncSlaveNum"));
    for command in ["cleanExpiredCQ", "cleanUnusedTopic", "deleteExpiredCommitLog"] {
        assert!(said(&server, &format!("mqadmin {command}")).contains(" is deleting "));
    }
    said(&server, "mqadmin updateKvConfig -s space -k key -v value");
    assert_eq!(server.json("cluster kv list space"), json!([{"key": "key", "value": "value"}]));
    said(&server, "mqadmin deleteKvConfig -s space -k key");
    assert_eq!(server.json("cluster kv list space"), json!([]));
    server.fails("mqadmin updateStaticTopic -t T", 2, &["metaq has no static topics"]);
}

#[test]
fn mqadmin_manages_users_and_prints_no_password() {
    let server = Server::with(&["--set", "authenticationEnabled=true", "--set", SUPER_USER]);
    let run = |(user, secret): (&str, &str), line: &str| {
        let mut command = server.command(line);
        command.env("METAQ_USER", user).env("METAQ_SECRET", secret);
        Process::spawn(command).ended()
    };
    let done = |line: &str| {
        let ended = run(("root", "root-secret-1"), &format!("mqadmin {line} -c DefaultCluster"));
        assert!(ended.code == Some(0) && !ended.says("shop-secret"), "{line}: {ended:?}");
        ended
    };
    done("createUser -u shop -p shop-secret-1");
    done("createAcl -s User:shop -r Topic:A,Topic:B -a Pub,Sub -d Deny -i 10.0.0.0/8");
    done("deleteAcl -s User:shop -r Topic:A");
    let rights = done("getAcl -s User:shop");
    let entries = Vec::from_iter(rights.out.lines().skip(1).flat_map(str::split_whitespace)).join(" ");
    assert_eq!(entries, "User:shop Custom Topic:B [Pub, Sub] [10.0.0.0/8] Deny");
    done("updateUser -u shop -p shop-secret-2 -t Super");
    let itself = run(("shop", "shop-secret-2"), "mqadmin getUser -u shop");
    assert!(itself.lines_with("shop").any(|line| line.contains(" Super ")) && !itself.says("root"), "{itself:?}");
    done("deleteUser -u shop");
    assert!(!done("listUser").says("shop"));
}

#[test]
fn the_environment_ranks_between_file_and_flags() {
    let directory = TempDir::new().unwrap();
    let conf = put(&directory, "broker.conf", b"brokerName=file\nfileReservedTime=1\nregionId=file\n");
    let print = |args: &[&str], variables: &[(&str, &str)]| {
        let mut command = metaq(&[args, &["--data", text(directory.path()), "-p"]].concat());
        command.envs(variables.iter().map(|(name, value)| (format!("METAQ_SET_{name}"), value)));
        Process::spawn(command).ended()
    };
    let (key, secret) = SUPER_USER.split_once('=').unwrap();
    let variables = [("BROKER_NAME", "env"), ("fileReservedTime", "2"), (key, secret), ("FIRST_USER", secret)];
    let ended = print(&["broker", "-c", &conf, "--set", "fileReservedTime=3"], &variables);
    let warning = "warning: METAQ_SET_FIRST_USER: unknown setting";
    for line in ["regionId=file\n", "brokerName=env\n", "fileReservedTime=3\n", "User=(hidden)\n", warning] {
        assert!(ended.says(line), "{line}: {ended:?}");
    }
    assert!(!ended.says("root-secret"), "{ended:?}");
    let ended = print(&["broker"], &[("INIT_AUTHENTICATON_USER", secret)]);
    assert!(ended.code == Some(2) && ended.says("unknown setting") && !ended.says("root-secret"), "{ended:?}");
    assert!(print(&["nameserver"], &[("MAX_BROKERS", "7")]).says("maxBrokers=7\n"));
    let ended = print(&["broker"], &[("ENABLE_CONTROLLER_MODE", "true")]);
    assert!(ended.code == Some(2) && ended.says("error: METAQ_SET_ENABLE_CONTROLLER_MODE: "), "{ended:?}");
}

#[test]
fn every_line_of_a_json_log_is_json() {
    let directory = TempDir::new().unwrap();
    let mut command = serve::up(directory.path(), &["--log-format", "json"]);
    command.env("METAQ_SET_no\nSuchKey", "1");
    let ended = Server::spawn(command).end(libc::SIGTERM);
    let is_data = |line: &&str| {
        ["nameserver ", "broker ", "data ", "note ", "enforced ", "ready "].iter().any(|it| line.starts_with(it))
    };
    let parse = |line: &str| serde_json::from_str::<Value>(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    let log: Vec<Value> = ended.lines_with("").filter(|line| !is_data(line)).map(parse).collect();
    let has = |level: &str, message: &str| {
        log.iter().any(|line| line["level"] == level && line["message"].as_str().unwrap().starts_with(message))
    };
    assert!(has("WARN", "METAQ_SET_no\nSuchKey: unknown setting") && has("INFO", "stopping"), "{log:?}");
    assert!(log.iter().all(|line| line["time"].as_str().unwrap().ends_with('Z')), "{log:?}");
}

#[test]
fn the_plan_of_an_import_refuses_an_illegal_name() {
    let server = Server::start();
    let directory = tempfile::TempDir::new().unwrap();
    let path = directory.path().join("entries.json");
    for (kind, entries) in [("topics", r#"[{"topicName":" Orders "}]"#), ("groups", r#"[{"groupName":" Orders "}]"#)] {
        std::fs::write(&path, entries).unwrap();
        server.fails(&["cluster", "import", kind, path.to_str().unwrap(), "--dry-run"], 2, &["` Orders `"]);
    }
}
