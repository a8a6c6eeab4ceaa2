//! Which changes a broker saves as its replica group's. No controller has adopted it, so its role is what a test says.

use serde_json::{Value, json};

use crate::support::{Broker, Cluster, create_topic, update_settings};

/// Changes settings, and returns those that the broker then keeps for its group.
async fn kept_after(broker: &Broker, lines: &str) -> Value {
    broker.client().await.get(update_settings(lines)).await;
    let file = std::fs::read(broker.directory().join("config/groupSettings.json")).unwrap();
    serde_json::from_slice::<Value>(&file).unwrap()["settings"].take()
}

#[tokio::test]
async fn a_master_keeps_all_that_a_request_sets_and_a_slave_only_keys_that_the_group_has() {
    let cluster = Cluster::without_brokers().await;
    let broker = Broker::start("").await;
    broker.client().await.get(create_topic("Orders", 1, "")).await;
    let failover = cluster.settings("enableFailover=true");

    // The request repeats one value, and changes `diskSpaceEnoughBytes` without naming it.
    let master = broker.restarted_with(&format!("{failover}\nfileReservedTime=48\ndiskSpaceEnoughBytes=auto")).await;
    let mut expected = json!({ "fileReservedTime": "48", "diskMaxUsedSpaceRatio": "80", "diskSpaceEnoughBytes": "0" });
    assert_eq!(kept_after(&master, "fileReservedTime=48\ndiskMaxUsedSpaceRatio=80").await, expected);

    let slave = master.restarted_with(&format!("{failover}\nbrokerRole=SLAVE\nbrokerId=1")).await;
    expected["fileReservedTime"] = json!("720");
    assert_eq!(kept_after(&slave, "fileReservedTime=720\nmaxMessageSize=1000000").await, expected);
}
