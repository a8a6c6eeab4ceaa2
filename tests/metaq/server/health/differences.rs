//! What was made on every broker does not reach a later one, and `cluster health` says so.

use metaq::proto::remoting::{Command, request};
use serde_json::json;

use super::{json_of, start_broker};
use crate::support::{Server, Tools};

/// Runs a command that has to succeed, and returns what it said besides its data.
async fn done(tools: &Tools, line: &str) -> String {
    let ran = tools.run_async(line).await;
    assert_eq!(ran.code, Some(0), "{line}: {ran:?}");
    ran.err
}

async fn warnings_of(tools: &Tools) -> Vec<String> {
    let rows = json_of(tools, "cluster health").await;
    let warnings = rows.as_array().unwrap().iter().filter(|row| row["state"] != "ok");
    warnings.map(|row| row["what"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn a_later_broker_is_told_apart_also_among_10_000_groups() {
    let cluster = Server::start_nameserver(&[]);
    let first = start_broker(&cluster, "").await;
    let secret = cluster.directory().join("secret");
    std::fs::write(&secret, "of the shop").unwrap();
    let create_user = format!("user create shop --new-secret-file {}", secret.display());
    for line in ["topic create Orders --type fifo", "group create zbilling --orderly true --retries 3", &create_user] {
        done(&cluster, line).await;
    }
    let _second = start_broker(&cluster, "brokerName=broker-b\nmaxMessageSize=1024\n").await;
    for (kind, name) in [("topic", "Orders"), ("group", "zbilling")] {
        let refused = cluster.run_async(&[kind, "create", name]).await;
        assert!(refused.err.contains(&format!("`metaq {kind} create {name} --broker broker-b`")), "{refused:?}");
    }
    done(&cluster, "topic create Orders --type fifo --broker broker-b").await;
    assert!(
        cluster
            .run_async(&["topic", "create", "Orders"])
            .await
            .err
            .contains("hint: `metaq topic update Orders` changes it")
    );

    // They sort before the one that differs, and are as a heartbeat would make them.
    let plain: Vec<_> = (0..10_000).map(|n| json!({ "groupName": format!("g{n}") })).collect();
    let create = Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST);
    first.client().await.get(create.with_body(json!({ "groupConfigList": plain }).to_string())).await;
    let warnings = warnings_of(&cluster).await;
    let expected = ["maxMessageSize (`4194304`, `1024`);", ": `zbilling`;", ": `shop` (only at broker-a);"];
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    assert!(warnings.iter().zip(expected).all(|(warning, it)| warning.contains(it)), "{warnings:?}");

    done(&cluster, "cluster config set all --slaves maxMessageSize=2048").await;
    done(&cluster, "group create zbilling --replace --orderly true --retries 3").await;
    done(&cluster, &format!("{create_user} --broker broker-b")).await;
    assert_eq!(warnings_of(&cluster).await, [""; 0]);
}

#[tokio::test]
async fn a_plain_slave_gets_users_and_a_drain_and_is_no_margin_alone() {
    let cluster = Server::start_nameserver(&[]);
    let master = start_broker(&cluster, "brokerRole=SYNC_MASTER\n").await;
    let slave = start_broker(&cluster, "brokerId=1\nbrokerRole=SLAVE\n").await;
    master.wait_in_sync(2).await;
    assert!(!done(&cluster, "user create alice").await.contains("warning"));
    done(&cluster, "broker drain broker-a").await;
    let at_slave = slave.client().await;
    for (code, shows) in [(request::AUTH_LIST_USER, "alice"), (request::GET_BROKER_CONFIG, "brokerPermission=4")] {
        assert!(String::from_utf8(at_slave.get(Command::request(code)).await.body).unwrap().contains(shows), "{shows}");
    }
    done(&cluster, "broker undrain broker-a").await;
    let warnings = warnings_of(&cluster).await;
    assert!(warnings.len() == 1 && warnings[0].contains("after one more loss they get no SEND_OK"), "{warnings:?}");
}

/// `--broker` leaves what an interruption after the first request does.
#[tokio::test]
async fn health_names_a_half_made_change_and_the_same_line_finishes_it() {
    let cluster = Server::start_nameserver(&[]);
    let _brokers = [start_broker(&cluster, "").await, start_broker(&cluster, "brokerName=broker-b\n").await];
    let asks_to_repeat = async || json_of(&cluster, "cluster health").await.to_string().contains("repeat");
    for line in [
        "topic create Plain -q 2",
        "topic update Plain -q 3",
        "topic create Fifo -q 2 --type fifo",
        "group create g --retries 3",
        "group delete g --yes",
        "user create shop",
        "acl grant shop Pub Topic:Plain",
    ] {
        done(&cluster, &format!("{line} --broker broker-a")).await;
        assert!(asks_to_repeat().await, "{line}");
        done(&cluster, line).await;
        assert!(!asks_to_repeat().await, "{line}");
    }
    assert_eq!(json_of(&cluster, "topic order Fifo").await.as_array().unwrap().len(), 2);

    // A secret that may be in use is not replaced, and none is printed.
    done(&cluster, "user rotate shop --broker broker-a").await;
    done(&cluster, "user create used --broker broker-a").await;
    done(&cluster, "acl grant used Pub Topic:Plain --broker broker-a").await;
    for line in ["user rotate shop", "user create used", "user create shop"] {
        let refused = cluster.run_async(line).await;
        assert!(refused.code == Some(1) && refused.out.is_empty(), "{line}: {refused:?}");
    }
}
