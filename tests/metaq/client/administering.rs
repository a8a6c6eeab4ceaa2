//! Looking after a cluster.

use std::collections::BTreeSet;

use metaq::client::{Client, Error, Message, MessageQueue, ResetTo};
use metaq::env::Millis;
use metaq::proto::body::{SubscriptionGroupConfig, TopicConfig, to_vec};
use metaq::proto::remoting::{Response, request, response};

use super::support::{Seen, push, send};
use crate::support::{Cluster, LIMIT, ScriptedServer, eventually, route};

#[tokio::test]
async fn topics_are_made_changed_and_deleted() {
    let cluster = Cluster::start(2, "").await;
    let admin = cluster.client().admin();
    assert!(matches!(admin.create_topic("no blanks", 4).await, Err(Error::Refused { .. })));
    cluster.make_topic("Orders", 4).await;
    assert_eq!(admin.queues("Orders").await.unwrap().len(), 8);
    admin.put_topic(&TopicConfig::new("Orders", 6, 6)).await.unwrap();
    let configs = admin.topic_configs("Orders").await.unwrap();
    assert_eq!(configs.keys().collect::<Vec<_>>(), ["broker-a", "broker-b"]);
    assert!(configs.values().all(|config| config.read_queue_nums == 6));
    let all = admin.all_topic_configs().await.unwrap();
    assert!(configs.iter().all(|(broker, config)| all[broker].as_ref().unwrap()["Orders"] == *config));
    assert_eq!(admin.topic_traffic("Orders").await.unwrap().in_day, 0);
    let missing = admin.topic_traffic("Missing").await;
    assert_eq!(missing, Err(Error::NoRoute { topic: "Missing".into() }));
    let nameservers = admin.each_nameserver().await;
    assert_eq!(nameservers.len(), 1);
    assert_eq!(nameservers[0].1.as_ref().unwrap().broker_addr_table.len(), 2);
    assert!(admin.topics().await.unwrap().contains(&"Orders".to_owned()));
    let stats = admin.topic_stats("Orders").await.unwrap();
    assert!(stats.offset_table.len() >= 8 && stats.offset_table.values().all(|offsets| offsets.max_offset == 0));
    admin.delete_topic("Orders").await.unwrap();
    assert_eq!(admin.route("Orders").await, Err(Error::NoRoute { topic: "Orders".into() }));
}

#[tokio::test]
async fn groups_offsets_and_messages_are_shown_and_changed() {
    let cluster = Cluster::with_orders(1, 1).await;
    let client = cluster.client();
    let admin = client.admin();
    let producer = client.producer("pg").start().unwrap();
    send(&producer, "Orders", 0..4).await;
    let sent = producer.send(Message::new("Orders", "found").key("k1")).await.unwrap();
    admin
        .put_group(&SubscriptionGroupConfig { retry_max_times: 3, ..SubscriptionGroupConfig::new("cg") })
        .await
        .unwrap();
    assert_eq!(admin.groups().await.unwrap()["cg"].retry_max_times, 3);

    let seen = Seen::default();
    let consumer = push(&client).concurrently(seen.listener()).await.unwrap();
    seen.wait(5).await;
    let members = admin.consumers("cg").await.unwrap().unwrap();
    assert_eq!(members.connection_set[0].client_id, client.id());
    assert!(members.subscription_table.contains_key("Orders"));
    assert_eq!(admin.producers("pg", "Orders").await.unwrap().connection_set[0].client_id, client.id());
    let info = String::from_utf8(admin.running_info("cg", client.id()).await.unwrap()).unwrap();
    assert!(
        info.contains("\"PROP_CONSUME_TYPE\":\"CONSUME_PASSIVELY\"") && info.contains("\"commitOffset\":5"),
        "{info}"
    );
    let again = admin.consume_directly("cg", client.id(), &sent.offset_message_id).await.unwrap();
    assert!(again.auto_commit && seen.bodies().iter().filter(|body| *body == "found").count() == 2);
    consumer.stop(LIMIT).await.unwrap();

    let queue = admin.queues("Orders").await.unwrap().remove(0);
    assert_eq!((admin.min_offset(&queue).await, admin.max_offset(&queue).await), (Ok(0), Ok(5)));
    assert_eq!(admin.lag("cg", None).await.unwrap().total(), 0);
    assert_eq!(admin.reset("cg", "Orders", ResetTo::Begin).await.unwrap()[&queue], 0);
    assert_eq!(admin.lag("cg", None).await.unwrap().total(), 5);
    admin.reset_queue("cg", &queue, 2).await.unwrap();
    admin.clone_offsets("cg", "copy", Some("Orders")).await.unwrap();
    assert_eq!(admin.committed("copy", &queue).await.unwrap(), Some(2));
    // Regression test: a reset to the end left one message waiting.
    assert_eq!(admin.reset("cg", "Orders", ResetTo::End).await.unwrap()[&queue], 5);
    assert_eq!(admin.topics_of_group("cg").await.unwrap(), BTreeSet::from(["Orders".to_owned()]));
    assert!(admin.groups_of_topic("Orders").await.unwrap().contains("cg"));

    let found = eventually(async || {
        let found = admin.messages_by_key("Orders", "k1", Millis(0).into(), Millis(i64::MAX).into(), 10).await.unwrap();
        (!found.is_empty()).then_some(found)
    })
    .await;
    assert_eq!(found[0].message_id(), sent.message_id);
    assert_eq!(admin.messages_by_unique_key("Orders", &sent.message_id).await.unwrap(), found);
    assert!(matches!(admin.message_by_id("nonsense").await, Err(Error::Invalid(_))));
    admin.delete_group("cg", true).await.unwrap();
    assert!(!admin.groups().await.unwrap().contains_key("cg"));

    let address = admin.clusters().await.unwrap().broker_addr_table["broker-a"].broker_addrs[&0].clone();
    assert!(admin.broker_state(&address).await.unwrap().contains_key("putTps"));
    assert!(admin.broker_settings(&address).await.unwrap().contains("brokerName=broker-a"));
    admin.broker_stats(&address, "TOPIC_PUT_NUMS", "Orders").await.unwrap();
}

#[tokio::test]
async fn nothing_is_reset_or_deleted_past_a_broker_without_a_master() {
    let only_a_slave = to_vec(&route([("broker-a", 1, "127.0.0.1:1")].into_iter()));
    let nameserver = ScriptedServer::start(move |_| Some(Response::success().with_body(only_a_slave.clone()))).await;
    let admin = Client::new(&nameserver.address).unwrap().admin();
    let queue = MessageQueue { topic: "Orders".into(), broker_name: "broker-a".into(), queue_id: 0 };
    let refusal = Err(Error::NoBroker { broker: "broker-a".into() });
    assert_eq!(admin.reset_queue("billing", &queue, 0).await, refusal);
    assert_eq!(admin.delete_topic("Orders").await, refusal);
}

#[tokio::test]
async fn no_call_strands_the_messages_of_a_topic() {
    let cluster = Cluster::with_orders(1, 4).await;
    let client = cluster.client();
    let admin = client.admin();
    send(&client.producer("pg").start().unwrap(), "Orders", 0..4).await;
    admin.put_topic(&TopicConfig::new("Orders", 4, 4)).await.unwrap();
    let before = admin.topic_configs("Orders").await.unwrap();

    assert_eq!(admin.create_topic("Orders", 2).await, Err(Error::TopicExists { topic: "Orders".into(), queues: 4 }));
    admin.create_topic("Orders", 4).await.unwrap();
    assert!(matches!(admin.create_topic("Empty", 0).await, Err(Error::Invalid(_))));
    let unread = TopicConfig { write_queue_nums: 8, ..TopicConfig::new("Orders", 4, 6) };
    for config in [TopicConfig::new("Orders", 2, 6), unread] {
        assert!(matches!(admin.put_topic(&config).await, Err(Error::Invalid(_))), "{config:?}");
    }
    let one_queue = [("broker-a".to_owned(), 1)].into();
    assert!(matches!(admin.fix_queues("Orders", &one_queue).await, Err(Error::Invalid(_))));
    assert_eq!(admin.topic_configs("Orders").await.unwrap(), before, "it is still read-only");
}

#[tokio::test]
async fn groups_and_offsets_have_the_guards_of_their_commands() {
    let cluster = Cluster::with_orders(1, 1).await;
    let admin = cluster.client().admin();
    let attributes = [("+lite.bind.topic".to_owned(), "Orders".to_owned())].into();
    admin.put_group(&SubscriptionGroupConfig { attributes, ..SubscriptionGroupConfig::new("lite") }).await.unwrap();
    let refusals = [
        admin.put_group(&SubscriptionGroupConfig::new("CID_RMQ_SYS_TRANS")).await,
        admin.put_group(&SubscriptionGroupConfig::new("g".repeat(121))).await,
        admin.delete_group("CID_RMQ_SYS_TRANS", true).await,
        admin.reset("cg", "Orders", ResetTo::Time(std::time::SystemTime::now() + LIMIT)).await.map(drop),
        admin.clone_offsets("lite", "copy", Some("Orders")).await,
    ];
    assert!(refusals.iter().all(|refusal| matches!(refusal, Err(Error::Invalid(_)))), "{refusals:?}");
}

#[tokio::test]
async fn no_topic_is_created_at_a_broker_that_is_too_busy_to_say_whether_it_exists() {
    let broker = ScriptedServer::start(|_| Some(Response::error(response::SYSTEM_BUSY, "busy"))).await;
    let brokers = route([("a", 0, &*broker.address)].into_iter()).broker_datas;
    let cluster = serde_json::json!({ "brokerAddrTable": { "a": brokers[0] }, "clusterAddrTable": { "": ["a"] } });
    let nameserver = ScriptedServer::start(move |command| {
        Some(match command.code {
            request::GET_BROKER_CLUSTER_INFO => Response::success().with_body(cluster.to_string()),
            request::GET_ROUTEINFO_BY_TOPIC => Response::error(response::TOPIC_NOT_EXIST, "no such topic"),
            _ => Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "not supported"),
        })
    });
    let nameserver = nameserver.await;
    let error = Client::new(&nameserver.address).unwrap().admin().create_topic("Orders", 2).await.unwrap_err();
    assert_eq!(error.code(), Some(response::SYSTEM_BUSY), "{error}");
    assert!(broker.asked(request::UPDATE_AND_CREATE_TOPIC).is_empty());
}
