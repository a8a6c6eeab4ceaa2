//! Attributes of topics and properties of messages are served, or refused by name.

use metaq::proto::remoting::{Command, request, response};
use serde_json::json;

use super::{ask_json, batch, store_topic};
use crate::support::{
    Broker, Cluster, SMALL_INDEX, Server, bodies, create_group, create_topic, eventually, send_command, serve,
    set_flags,
};

#[tokio::test]
async fn attributes_that_are_not_served_are_refused_by_name() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let refused = client.ask(create_topic("Orders", 1, "+cleanup.policy=COMPACTION")).await;
    assert_ne!(refused.code, response::SUCCESS);
    assert!(refused.remark.unwrap().contains("cleanup.policy=COMPACTION is not supported"));
    assert!(broker.backend().tables.topic_directory.get("Orders").is_none());
    client.get(create_topic("Orders", 1, "+reserve.time=-1,+cleanup.policy=DELETE,+queue.type=SimpleCQ")).await;
    let group = json!({"groupName": "cg", "attributes": {"+priority.factor": "101"}}).to_string();
    let refused = client.ask(create_group(group)).await;
    assert!(refused.remark.unwrap().contains("key: priority.factor value: 101"));
}

#[tokio::test]
async fn a_deduplication_window_above_a_week_is_refused() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 1, "+deduplication.window=604800000")).await;
    let refused = client.ask(create_topic("Orders", 1, "+deduplication.window=604800001")).await;
    assert_ne!(refused.code, response::SUCCESS);
    assert!(refused.remark.unwrap().contains("604800000 ms (one week)"));
}

#[tokio::test]
async fn properties_that_are_not_served_are_refused_by_name() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    // A priority is served for a single message, if it is a number from 0.
    for (name, single) in [("_SYS_MSG_PRIORITY_", "-1"), ("__LITE_TOPIC", "3")] {
        for send in [send_command("Orders", "a", &[(name, single)]), batch(&format!("{name}\u{1}3\u{2}"), |_| ())] {
            let refused = client.ask(send).await;
            assert_eq!(refused.code, response::MESSAGE_ILLEGAL);
            assert!(refused.remark.unwrap().contains(name));
        }
        client.send("%RETRY%cg", "stored earlier, and consumed in vain", &[(name, "3")]).await;
    }
    assert_eq!(client.send("Orders", "first", &[]).await.queue_offset, 0);
}

#[tokio::test]
async fn a_folder_with_unserved_attributes_opens_with_a_warning_for_each() {
    let (store, _) = Broker::start("").await.stop_and_keep().await;
    store_topic(store.path(), "Compact", &json!({"cleanup.policy": "COMPACTION", "queue.type": "BatchCQ"}));
    store_topic(store.path(), "Newer", &json!({"newer.attribute": "5", "reserve.time": "-1"}));
    let ended = Server::spawn(serve::broker(store.path(), &set_flags(&SMALL_INDEX))).end(libc::SIGTERM);
    let warnings: Vec<_> = ended.lines_with("unsupported attribute").collect();
    assert_eq!(warnings.len(), 3, "{ended:?}");
    for (line, (topic, key)) in
        warnings.iter().zip([("Compact", "cleanup.policy"), ("Compact", "queue.type"), ("Newer", "newer.attribute")])
    {
        assert!(line.contains(topic) && line.contains(key), "{line}");
    }
}

#[tokio::test]
async fn such_a_topic_can_be_updated_and_a_slave_copies_it() {
    let mut cluster = Cluster::start(1, "").await;
    let stored = json!({"queue.type": "BatchCQ", "newer.attribute": "5"});
    let master = cluster.brokers[0].take().unwrap();
    let master = master.restarted_after(async |_, store| store_topic(store, "Old", &stored)).await;
    master.handle().registered().await;
    let client = master.client().await;
    client.get(create_topic("Old", 2, "+queue.type=BatchCQ,+newer.attribute=5")).await;
    client.send("Old", "a", &[]).await;

    let slave = cluster.start_broker("brokerRole=SLAVE\nbrokerId=1\nslaveReadEnable=true\n").await;
    client.get(create_topic("Young", 1, "")).await;
    let backend = slave.backend();
    eventually(async || {
        backend.tables.topic_directory.get("Young").filter(|_| backend.log.store.stored_end("Old", 0) == 1)
    })
    .await;
    let at_slave = slave.client().await;
    let config = ask_json(&at_slave, Command::request(request::GET_TOPIC_CONFIG).with("topic", "Old")).await;
    assert_eq!(config["attributes"], stored);
    assert_eq!(bodies(&at_slave.wait_messages("cg", "Old", 0).await), ["a"]);
}
