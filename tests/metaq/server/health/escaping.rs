//! Clients' text on terminals, in hints and in the log.

use metaq::proto::body::ConsumerData;
use metaq::proto::filter::SubscriptionData;
use metaq::proto::remoting::{Command, request};

use super::start_broker;
use crate::support::{Client, Server, eventually, heartbeat, heartbeat_of};

const HOSTILE: &str = "\x1b[31mRED\x1b]0;title\x07\nFORGED\u{202e}it's`x`$(y)\\";

#[track_caller]
fn assert_harmless(text: &str) {
    assert!(!text.contains(['\x1b', '\x07', '\u{202e}']), "{text:?}");
    assert!(!text.lines().any(|line| line.starts_with("FORGED")), "{text:?}");
}

#[tokio::test]
async fn commands_escape_clients_text_and_a_hint_can_be_pasted() {
    let cluster = Server::start_nameserver(&[]);
    let broker = start_broker(&cluster, "").await;
    let client = broker.client().await;
    client.send("a|b", HOSTILE, &[("UNIQ_KEY", HOSTILE), ("KEYS", "k")]).await;
    let find = ["message", "find", "a|b", "-k", "k"];
    let found = eventually(async || Some(cluster.run_async(&find).await).filter(|ran| ran.code == Some(0))).await;
    assert_harmless(&format!("{}{}", found.out, found.err));

    let hint = found.err.lines().find_map(|line| line.strip_prefix("hint: see a message's details with `")).unwrap();
    let script = format!("metaq() {{ printf '%s\\0' \"$@\"; }}; {}", hint.strip_suffix('`').unwrap());
    let words = std::process::Command::new("bash").args(["-c", &script]).output().unwrap().stdout;
    assert_eq!(String::from_utf8(words).unwrap(), format!("message\0show\0{HOSTILE}\0--topic\0a|b\0"));

    for args in [&find[..], &["tail", "a|b", "--from", "begin", "--max", "1"]] {
        let json = cluster.run_async(&[args, &["--json"]].concat()).await.out;
        assert_harmless(&json);
        let value: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value.get(0).unwrap_or(&value)["body"], HOSTILE, "programs get the text whole");
    }
    let error = cluster.run_async(&["group", "show", HOSTILE]).await;
    assert!(error.err.contains("RED"), "{error:?}");
    assert_harmless(&error.err);
}

#[tokio::test]
async fn each_event_is_one_bounded_line_of_the_log() {
    let cluster = Server::start_nameserver(&[]);
    let broker = cluster.start_broker("a", &[]);
    let first = broker.client().await;
    let second = broker.client().await;
    first.get(heartbeat(HOSTILE, "cg", "Orders", ("*", 1))).await;
    let topic = |n| SubscriptionData { topic: format!("Topic{n}"), sub_string: "*".into(), ..Default::default() };
    let subscription_data_set = (0..2000).map(topic).collect();
    let consumer = ConsumerData { group_name: "cg".into(), subscription_data_set, ..Default::default() };
    second.get(heartbeat_of(&"long".repeat(5000), consumer)).await;
    let unknown = "\x1b[31mRED\\nFORGED\u{202e}=1";
    Client::connect(cluster.nameserver())
        .await
        .ask(Command::request(request::UPDATE_NAMESRV_CONFIG).with_body(unknown))
        .await;
    for server in [broker, cluster] {
        let ended = server.end(libc::SIGTERM);
        assert!(ended.says("RED"), "{ended:?}");
        for line in ended.lines_with("") {
            assert_harmless(line);
            assert!(line.len() < 4400, "{} bytes", line.len());
        }
    }
}
