//! A broker and its NameServer.

use std::collections::BTreeSet;

use futures::future::join_all;
use metaq::proto::body::{ConsumerOffsetSerializeWrapper, RegisterBrokerBody, TopicConfigSerializeWrapper, from_slice};
use metaq::proto::remoting::{Command, Language, Response, request, response};

use crate::support::{
    Broker, ClientService, Cluster, bodies, commit_offset, create_topic, delete_topic, eventually, update_settings,
};

/// From an empty cluster to a consumed message, the way a client goes: route, send, heartbeat, retry topic's route.
#[tokio::test]
async fn clients_find_the_broker_by_its_routes() {
    let cluster = Cluster::without_brokers().await;
    let broker = cluster.start_broker("").await;
    let route = async |topic: &str| {
        cluster.wait_route(topic, &["broker-a"]).await;
        cluster.route(topic).await
    };
    let template = route("TBW102").await;
    assert_eq!(template.broker_datas[0].broker_addrs.values().next(), Some(&broker.address().to_string()));

    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    assert_eq!(route("Orders").await.queue_datas[0].write_queue_nums, 1);
    client.join("c1", "cg", "Orders", Language::Java).await;
    assert_eq!(route("%RETRY%cg").await.queue_datas[0].read_queue_nums, 1);
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["a"]);

    // A broker is drained by taking it out of the routes of producers.
    for permission in [4, 6] {
        client.get(update_settings(&format!("brokerPermission={permission}"))).await;
        eventually(async || route("Orders").await.queue_datas[0].perm == permission).await;
    }
    drop(broker.restarted().await);
    cluster.stop_nameserver().await;
}

/// What slaves and tools copy: all topics, groups and offsets.
#[tokio::test]
async fn whole_tables_are_handed_over() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let client = broker.client().await;
    client.join("c1", "cg", "Orders", Language::Java).await;
    client.send("Orders", "a", &[]).await;
    client.send("Orders", "b", &[("DELAY", "1")]).await;
    client.read_to("cg", 2).await;
    client.get(commit_offset("cg", 2)).await;

    let topics = client.topics().await;
    assert_eq!(topics.topic_config_table["Orders"].write_queue_nums, 1);
    assert!(topics.topic_config_table.contains_key("%RETRY%cg"));
    let groups = client.groups().await;
    assert_eq!(groups.subscription_group_table["cg"].retry_max_times, 16);
    let offsets = client.get(Command::request(request::GET_ALL_CONSUMER_OFFSET)).await;
    let offsets: ConsumerOffsetSerializeWrapper = from_slice(&offsets.body).unwrap();
    assert_eq!(offsets.offset_table["Orders@cg"][&0], 2);
    client.wait_delivered(1, 1).await;
}

/// What a NameServer that only listens was told: the topics of each registration, and whether it said they were all.
fn registrations(nameserver: &ClientService) -> Vec<(Vec<String>, bool)> {
    let told = nameserver.asked(request::REGISTER_BROKER).into_iter().map(|command| {
        let body = RegisterBrokerBody::decode(&command.body).unwrap();
        let topics = body.topic_config_serialize_wrapper.topic_config_table.into_keys().collect();
        (topics, command.ext("completeTopicTable") == Some("true"))
    });
    told.collect()
}

/// Topics made at the same time share saves and registrations, and each is saved and told once it is answered.
#[tokio::test]
async fn topics_made_together_are_saved_and_registered_together() {
    const TOPICS: usize = 200;
    let (nameserver, address) = ClientService::listen().await;
    let broker = Broker::start(&format!("namesrvAddr={address}\n")).await;
    let client = broker.client().await;
    eventually(async || registrations(&nameserver).pop()).await;
    join_all((0..TOPICS).map(|n| client.get(create_topic(&format!("T{n}"), 1, "")))).await;
    let told = registrations(&nameserver);
    assert!(told.len() < TOPICS / 2, "{} registrations", told.len());
    let told: BTreeSet<String> = told.into_iter().flat_map(|(topics, _)| topics).collect();
    assert!((0..TOPICS).all(|n| told.contains(&format!("T{n}"))));

    let file = broker.backend().log.store.root().join("config/topics.json");
    let saved: TopicConfigSerializeWrapper = from_slice(&std::fs::read(file).unwrap()).unwrap();
    assert!((0..TOPICS).all(|n| saved.topic_config_table.contains_key(&format!("T{n}"))));
}

/// A change is told by itself, and all of the table whenever that would not do. Who changed a topic has its answer once
/// the NameServers know.
#[tokio::test]
async fn a_change_is_registered_by_itself() {
    let (nameserver, address) = ClientService::listen().await;
    let broker = Broker::start(&format!("namesrvAddr={address}\n")).await;
    let client = broker.client().await;
    let make = async |topic: &str| {
        client.get(create_topic(topic, 1, "")).await;
        registrations(&nameserver)
    };
    eventually(async || registrations(&nameserver).pop()).await;
    assert!(make("Orders").await.len() == 2, "told before it was answered");
    let [(all, complete), (one, one_complete)] = registrations(&nameserver).try_into().unwrap();
    assert_eq!((complete, one_complete), (true, false));
    assert!(all.contains(&"TBW102".to_owned()) && one == ["Orders"], "{all:?} {one:?}");

    client.get(delete_topic("Orders")).await;
    let (left, complete) = registrations(&nameserver).pop().unwrap();
    assert!(complete && left.len() == all.len(), "only a whole table says that a topic is gone");

    nameserver.answers(request::REGISTER_BROKER, Some(Response::error(response::SYSTEM_ERROR, "not now")));
    assert_eq!(make("Missed").await.pop().unwrap(), (vec!["Missed".to_owned()], false));
    nameserver.answers(request::REGISTER_BROKER, Some(Response::success()));
    let (repaired, complete) = make("Next").await.pop().unwrap();
    assert!(complete && repaired.len() == all.len() + 2, "what was refused is repaired by the next");
}

#[tokio::test]
async fn a_broker_registers_topics_that_are_more_than_a_frame() {
    let cluster = Cluster::without_brokers().await;
    let broker = cluster.start_broker("").await;
    let backend = broker.backend();
    let name = |number: u32| format!("%RETRY%{number:0240}");
    for number in 0..28_000 {
        backend.tables.topics().ensure(&name(number), 1, false, 0, backend.node.wall(), &mut Vec::new()).unwrap();
    }
    backend.tables.submit(vec![metaq::broker::Effect::Register]);
    cluster.wait_route(&name(27_999), &["broker-a"]).await;
}
