//! What was made on every broker does not reach a later one, and `cluster health` says so.

use metaq::env::real;
use metaq::proto::remoting::{request, Command};
use serde_json::json;

use super::Cluster;
use crate::cluster::support::until;

impl Cluster {
    /// Runs a command that has to succeed, and returns what it said besides its data.
    async fn done(&self, line: &str) -> String {
        let ran = self.run(&line.split(' ').collect::<Vec<_>>()).await;
        assert_eq!(ran.code, Some(0), "{line}: {ran:?}");
        ran.err
    }

    async fn warnings(&self) -> Vec<String> {
        let rows = self.json(&["cluster", "health"]).await;
        let warnings = rows.as_array().unwrap().iter().filter(|row| row["state"] != "ok");
        warnings.map(|row| row["what"].as_str().unwrap().to_owned()).collect()
    }
}

#[tokio::test]
async fn cu_9_a_later_broker_is_told_apart_also_among_10_000_groups() {
    let cluster = Cluster::start();
    let first = cluster.broker("").await;
    let secret = cluster.directory.path().join("secret");
    std::fs::write(&secret, "of the shop").unwrap();
    let create_user = format!("user create shop --new-secret-file {}", secret.display());
    for line in ["topic create Orders --type fifo", "group create zbilling --orderly true --retries 3", &create_user] {
        cluster.done(line).await;
    }
    let _second = cluster.broker("brokerName=broker-b\nmaxMessageSize=1024\n").await;
    for (kind, name) in [("topic", "Orders"), ("group", "zbilling")] {
        let refused = cluster.run(&[kind, "create", name]).await;
        assert!(refused.err.contains(&format!("`metaq {kind} create {name} --broker broker-b`")), "{refused:?}");
    }
    cluster.done("topic create Orders --type fifo --broker broker-b").await;
    assert!(cluster
        .run(&["topic", "create", "Orders"])
        .await
        .err
        .contains("hint: `metaq topic update Orders` changes it"));

    // They sort before the one that differs, and are as a heartbeat would make them.
    let plain: Vec<_> = (0..10_000).map(|n| json!({ "groupName": format!("g{n}") })).collect();
    let create = Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST);
    first.client().await.get(create.with_body(json!({ "groupConfigList": plain }).to_string())).await;
    let warnings = cluster.warnings().await;
    let expected = ["maxMessageSize (`4194304`, `1024`);", ": `zbilling`;", ": `shop` (only at broker-a);"];
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    assert!(warnings.iter().zip(expected).all(|(warning, it)| warning.contains(it)), "{warnings:?}");

    cluster.done("cluster config set all --slaves maxMessageSize=2048").await;
    cluster.done("group create zbilling --replace --orderly true --retries 3").await;
    cluster.done(&format!("{create_user} --broker broker-b")).await;
    assert_eq!(cluster.warnings().await, [""; 0]);
}

#[tokio::test]
async fn cu_10_cu_12_a_plain_slave_gets_users_and_a_drain_and_is_no_margin_alone() {
    let cluster = Cluster::start();
    let master = cluster.broker("brokerRole=SYNC_MASTER\n").await;
    let slave = cluster.broker("brokerId=1\nbrokerRole=SLAVE\n").await;
    until(&real::env(), async || (master.handle().ha_status().in_sync == 2).then_some(())).await;
    assert!(!cluster.done("user create alice").await.contains("warning"));
    cluster.done("broker drain broker-a").await;
    let at_slave = slave.client().await;
    for (code, shows) in [(request::AUTH_LIST_USER, "alice"), (request::GET_BROKER_CONFIG, "brokerPermission=4")] {
        assert!(String::from_utf8(at_slave.get(Command::request(code)).await.body).unwrap().contains(shows), "{shows}");
    }
    cluster.done("broker undrain broker-a").await;
    let warnings = cluster.warnings().await;
    assert!(warnings.len() == 1 && warnings[0].contains("after one more loss they get no SEND_OK"), "{warnings:?}");
}
