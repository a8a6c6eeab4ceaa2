//! Assignment of queues by the broker, and the modes that it follows.

use std::sync::atomic::Ordering;

use metaq::proto::body::{TopicConfig, TopicConfigList, from_slice, to_vec};
use metaq::proto::remoting::{Command, Language, own_request, request, response};
use serde_json::{Value, json};

use super::slaves::{SLAVE, wait_master_registered};
use crate::store::support::failing_world;
use crate::support::{Broker, Client, Cluster, create_group, delete_topic, eventually, update_settings};

async fn create(client: &Client, topic: &str, group: &str) {
    let topics = TopicConfigList { topic_config_list: vec![TopicConfig::new(topic, 4, 6)] };
    client.get(Command::request(request::UPDATE_AND_CREATE_TOPIC_LIST).with_body(to_vec(&topics))).await;
    let group = json!({ "groupName": group }).to_string();
    client.get(create_group(group)).await;
}

fn set_mode(topic: &str, group: &str, mode: &str) -> Command {
    let body = json!({ "topic": topic, "consumerGroup": group, "mode": mode, "popShareQueueNum": 0 });
    Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(body.to_string())
}

/// `topic/group=mode` of each mode that is set.
async fn modes(client: &Client) -> Vec<String> {
    let all: Value =
        from_slice(&client.get(Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE)).await.body).unwrap();
    let topics = all["messageRequestModeMap"].as_object().unwrap().values();
    let modes = topics.flat_map(|groups| groups.as_object().unwrap().values());
    modes.map(|set| format!("{}/{}={}", set["topic"], set["consumerGroup"], set["mode"]).replace('"', "")).collect()
}

fn query(topic: &str, member: &str, strategy: &str, model: &str) -> Command {
    let body = json!({
        "topic": topic, "consumerGroup": "cg", "clientId": member, "strategyName": strategy, "messageModel": model,
    });
    Command::request(request::QUERY_ASSIGNMENT).with_body(body.to_string())
}

/// Mode and id of each queue, or `keep`.
async fn assigned(client: &Client, query: Command) -> String {
    let body: Value = from_slice(&client.get(query).await.body).unwrap();
    let Some(queues) = body["messageQueueAssignments"].as_array() else { return "keep".into() };
    let named = queues.iter().map(|one| format!("{}{}", one["mode"].as_str().unwrap(), one["messageQueue"]["queueId"]));
    named.collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn a_broker_assigns_queues_by_strategy_mode_and_settings() {
    let cluster = Cluster::without_brokers().await;
    let broker = cluster.start_broker("").await;
    let anna = broker.client().await;
    let ben = broker.client().await;
    let bens = || query("Orders", "ben", "AVG", "CLUSTERING");
    assert_eq!(assigned(&ben, bens()).await, "keep", "the topic has no route");
    create(&anna, "Orders", "cg").await;
    assert_eq!(assigned(&ben, bens()).await, "keep", "the group has no member");
    anna.join("anna", "cg", "Orders", Language::Java).await;
    ben.join("ben", "cg", "Orders", Language::Java).await;
    assert_eq!(assigned(&ben, bens()).await, "PULL2 PULL3", "a new topic is found at once");
    assert_eq!(assigned(&anna, query("Orders", "anna", "AVG_BY_CIRCLE", "CLUSTERING")).await, "PULL0 PULL2");
    assert_eq!(assigned(&ben, query("Orders", "stranger", "AVG", "CLUSTERING")).await, "");
    let unknown = ben.ask(query("Orders", "ben", "CONSISTENT_HASH", "CLUSTERING")).await;
    assert!(unknown.remark.unwrap().contains("not by `CONSISTENT_HASH`"));

    assert_ne!(anna.ask(update_settings("defaultMessageRequestMode=PUSH")).await.code, response::SUCCESS);
    anna.get(update_settings("defaultMessageRequestMode=POP")).await;
    assert_eq!(assigned(&ben, bens()).await, "POP-1");
    assert_eq!(assigned(&anna, query("%RETRY%cg", "anna", "AVG", "CLUSTERING")).await, "PULL0");
    assert_eq!(assigned(&ben, query("Orders", "ben", "AVG", "BROADCASTING")).await, "PULL0 PULL1 PULL2 PULL3");
    anna.get(set_mode("Orders", "cg", "PULL")).await;
    assert_eq!(assigned(&ben, bens()).await, "PULL2 PULL3", "a group's own mode comes before the default");
    anna.get(update_settings("serverLoadBalancerEnable=false")).await;
    assert_eq!(assigned(&ben, bens()).await, "PULL0 PULL1 PULL2 PULL3");
}

#[tokio::test]
async fn the_last_route_serves_while_the_nameserver_is_down() {
    let cluster = Cluster::without_brokers().await;
    let broker = cluster.start_broker("").await;
    let client = broker.client().await;
    create(&client, "Orders", "cg").await;
    let all = || query("Orders", "anna", "AVG", "BROADCASTING");
    assert_eq!(assigned(&client, all()).await, "PULL0 PULL1 PULL2 PULL3");
    cluster.stop_nameserver().await;
    broker.env.clock.sleep(std::time::Duration::from_millis(2_050)).await;
    assert_eq!(assigned(&client, all()).await, "PULL0 PULL1 PULL2 PULL3");
}

#[tokio::test]
async fn modes_are_saved_and_go_with_their_topic_or_group() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for (topic, group) in [("A", "a"), ("B", "b"), ("C", "c")] {
        create(&client, topic, group).await;
        client.get(set_mode(topic, group, "POP")).await;
    }
    for (command, code) in [
        (set_mode("%RETRY%a", "a", "POP"), response::NO_PERMISSION),
        (set_mode("Unknown", "a", "POP"), response::TOPIC_NOT_EXIST),
        (set_mode("A", "no such name", "POP"), response::SUBSCRIPTION_GROUP_NOT_EXIST),
        (set_mode("A", "a", "PUSH"), response::SYSTEM_ERROR),
    ] {
        assert_eq!(client.ask(command).await.code, code);
    }
    let file = broker.directory().join("config/messageRequestMode.json");
    assert_eq!(std::fs::read_to_string(&file).unwrap().matches(r#""mode":"POP""#).count(), 3);
    client.get(delete_topic("B")).await;
    client.get(Command::request(request::DELETE_SUBSCRIPTIONGROUP).with("groupName", "c")).await;
    create(&client, "B", "c").await;
    create(&client, "TopicTest", "g1").await;
    let broker = broker.restarted().await;
    assert_eq!(modes(&broker.client().await).await, ["A/a=POP"]);

    let apaches = include_bytes!("../../vectors/store/config-samples/messageRequestMode.json");
    let broker = broker.restarted_after(async |_, _| std::fs::write(&file, apaches).unwrap()).await;
    assert_eq!(modes(&broker.client().await).await, ["TopicTest/g1=PULL"]);
}

#[tokio::test]
async fn a_mode_that_cannot_be_saved_is_not_acknowledged() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "").await;
    let client = broker.client().await;
    create(&client, "A", "a").await;
    faults.quota_used_up.store(true, Ordering::Relaxed);
    assert_ne!(client.ask(set_mode("A", "a", "POP")).await.code, response::SUCCESS);
    faults.quota_used_up.store(false, Ordering::Relaxed);
    client.get(set_mode("A", "a", "POP")).await;
    assert_eq!(modes(&broker.restarted().await.client().await).await, ["A/a=POP"]);
}

#[tokio::test]
async fn a_slave_copies_modes_and_keeps_them_as_the_master() {
    let cluster = Cluster::without_brokers().await;
    let master = cluster.start_broker("").await;
    let slave = cluster.start_broker(SLAVE).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    for topic in ["A", "B"] {
        create(&at_master, topic, "cg").await;
        at_master.get(set_mode(topic, "cg", "POP")).await;
    }
    eventually(async || modes(&at_slave).await == ["A/cg=POP", "B/cg=POP"]).await;
    at_master.get(delete_topic("B")).await;
    eventually(async || modes(&at_slave).await == ["A/cg=POP"]).await;
    assert!(at_slave.ask(set_mode("A", "cg", "PULL")).await.remark.unwrap().contains("is a slave"));

    master.stop().await;
    wait_master_registered(&slave, false).await;
    at_slave.get(Command::request(own_request::PROMOTE_BROKER)).await;
    assert_eq!(modes(&slave.restarted().await.client().await).await, ["A/cg=POP"]);
}
