//! A new group begins at one moment, and waits at all masters at once.

use futures::future::join;
use metaq::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, MessageModel};

use super::*;

/// No queue with a message is young.
const OLD_LOG: &str = "accessMessageInMemoryMaxRatio=0";

impl Scene {
    async fn send_at_each_master(&self, topic: &str, body: &str) {
        for broker in self.holders() {
            broker.client().await.send(topic, body, &[]).await;
        }
    }
}

fn member_of(group: &str) -> ConsumerData {
    ConsumerData { group_name: group.into(), ..Default::default() }
}

#[tokio::test]
async fn a_grpc_group_begins_at_all_masters_with_its_settings_a_route_or_a_receive() {
    let scene = Scene::start(Topics::Both, OLD_LOG).await;
    let topics = [TOPIC, "Routed", "Received"];
    for topic in topics {
        scene.topic(topic, 1, "").await;
        scene.send_at_each_master(topic, "old").await;
        for broker in scene.holders() {
            broker.client().await.add_first_group(topic).await;
        }
    }
    let _telemetry = introduce(&scene.grpc, consumer()).await;
    scene.call(&routing("Routed")).await;
    assert_eq!(scene.receive(&receiving("Received", "broker-a")).await, []);

    // Another member, which has told no master of anything.
    let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
    for topic in topics {
        scene.send_at_each_master(topic, "new").await;
        for broker in ["broker-a", "broker-b"] {
            let (_, got) = other.receive(&receiving(topic, broker), LIMIT).await.unwrap();
            assert_eq!(bodies(&got), ["new"], "{topic} at {broker}");
        }
    }
}

#[tokio::test]
async fn a_group_gets_an_ordered_topic_in_order_unless_it_declines() {
    let groups = [(false, false), (true, false), (true, true)];
    for (topics, (is_created, declines)) in BOTH_WAYS.into_iter().flat_map(|topics| groups.map(|it| (topics, it))) {
        let scene = Scene::start(topics, "").await;
        scene.topic("Steps", 1, "+message.type=FIFO").await;
        if is_created {
            scene.group(|group| group.declines_order = declines).await;
        }
        let holder = scene.holders().next().unwrap().client().await;
        for step in ["placed", "paid"] {
            holder.send("Steps", step, &[("__SHARDINGKEY", "order-1")]).await;
        }
        let one = ReceiveMessageRequest { batch_size: 1, ..receiving("Steps", scene.holder()) };
        assert_eq!(bodies(&scene.receive(&one).await), ["placed"]);
        assert_eq!(scene.receive(&one).await.len(), usize::from(declines));
        let settings = introduce(&scene.grpc, consumer()).await.1.settings.unwrap();
        assert_eq!(settings.subscription.unwrap().fifo, Some(!declines));
    }
}

#[tokio::test]
async fn a_push_consumer_begins_at_its_subscription_and_other_members_choose_for_themselves() {
    let scene = Scene::start(Topics::Local, OLD_LOG).await;
    let client = scene.remoting().await;
    client.send(TOPIC, "old", &[]).await;
    client.add_first_group(TOPIC).await;
    let subscribed = scene.cluster.env.clock.now();
    eventually(async || scene.cluster.env.clock.now() > subscribed).await;
    client.send(TOPIC, "before the heartbeat", &[]).await;

    let members = [
        (member_of("timed"), subscribed.0, Some(1)),
        (member_of("counted"), 1, Some(2)),
        (ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromFirstOffset, ..member_of("first") }, 1, None),
        (ConsumerData { consume_type: ConsumeType::ConsumeActively, ..member_of("pull") }, 1, None),
        (ConsumerData { message_model: MessageModel::Broadcasting, ..member_of("all") }, 1, None),
    ];
    for (member, version, expected) in members {
        let group = member.group_name.clone();
        client.join_as(member.clone(), version).await;
        if version == 1 {
            client.send(TOPIC, "new", &[]).await;
        }
        client.join_as(member, 2).await;
        assert_eq!(client.first_offset(&group).await, expected, "{group}");
    }
}

#[tokio::test]
async fn a_group_that_begins_at_a_time_is_told_of_no_offset_in_a_young_queue() {
    let scene = Scene::start(Topics::Local, "").await;
    let client = scene.remoting().await;
    let member = ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromTimestamp, ..member_of(GROUP) };
    client.join_as(member, 1).await;
    assert_eq!(client.first_offset(GROUP).await, Some(0), "the queue is empty");
    client.send(TOPIC, "a", &[]).await;
    assert_eq!([client.first_offset(GROUP).await, client.first_offset("other").await], [None, Some(0)]);
}

#[tokio::test]
async fn a_simple_consumer_gets_a_message_of_any_master_whichever_it_names() {
    for is_ordered in [false, true] {
        let scene = Scene::start(Topics::Both, "").await;
        scene.group(|group| group.consume_message_orderly = is_ordered).await;
        let waiting_at = |broker| ReceiveMessageRequest { long_polling_timeout: None, ..receiving(TOPIC, broker) };
        let [at_a, at_b] = ["broker-a", "broker-b"].map(waiting_at);
        scene.remoting().await.send(TOPIC, "waits", &[]).await;
        let got = scene.receive(&at_a).await;
        assert_eq!((bodies(&got), scene.code(&acking(&got)).await), (vec!["waits"], code::OK));

        for (holder, elsewhere) in scene.holders().zip([&at_b, &at_a]) {
            let send = async {
                scene.wait_for_polls(1).await;
                holder.client().await.send(TOPIC, "comes", &[]).await;
            };
            let (got, ()) = join(scene.receive(elsewhere), send).await;
            assert_eq!((bodies(&got), scene.code(&acking(&got)).await), (vec!["comes"], code::OK));
        }
    }
}

#[tokio::test]
async fn a_master_that_refuses_ends_only_the_receives_that_name_it() {
    let scene = Scene::start(Topics::Both, "").await;
    let disabled = SubscriptionGroupConfig { consume_enable: false, ..SubscriptionGroupConfig::new(GROUP) };
    scene.remoting().await.get(create_group(to_vec(&disabled))).await;
    for (broker, expected) in [("broker-a", code::MESSAGE_NOT_FOUND), ("broker-b", code::FORBIDDEN)].repeat(2) {
        let request = ReceiveMessageRequest { long_polling_timeout: Some(Time::of_ms(50)), ..receiving(TOPIC, broker) };
        assert_eq!(scene.code(&request).await, expected, "{broker}");
    }
}

#[tokio::test]
async fn a_consumer_without_settings_begins_at_its_route_query_and_is_a_member_at_every_master() {
    let scene = Scene::start(Topics::Forwarded, OLD_LOG).await;
    let master = scene.remoting().await;
    master.send(TOPIC, "old", &[]).await;
    master.add_first_group(TOPIC).await;
    scene.call(&routing(TOPIC)).await;
    let routed = scene.cluster.env.clock.now();
    eventually(async || scene.cluster.env.clock.now() > routed).await;
    master.send(TOPIC, "new", &[]).await;
    assert_eq!(bodies(&scene.receive(&scene.receiving()).await), ["new"]);

    scene.call(&HeartbeatRequest { group: Resource::named(GROUP), client_type: client_type::SIMPLE_CONSUMER }).await;
    let members = Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with("consumerGroup", GROUP);
    eventually(async || master.ask(members.clone()).await.body == br#"{"consumerIdList":["c1"]}"#).await;
}

/// Otherwise a crash would move the group's start past what was sent meanwhile. The offsets of all groups are not saved.
#[tokio::test]
async fn a_start_is_saved_with_the_subscription() {
    let broker = Broker::start(&format!("{OLD_LOG}\nflushConsumerOffsetInterval=600000")).await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 2, "")).await;
    client.send(TOPIC, "old", &[]).await;
    client.join_as(member_of(GROUP), 1).await;

    let file = std::fs::read(broker.directory().join("config/subscriptionGroup.json")).unwrap();
    let saved: serde_json::Value = serde_json::from_slice(&file).unwrap();
    assert!(saved["historyTable"][GROUP]["starts"][TOPIC]["logEnd"].as_u64() > Some(0), "{saved}");
    assert!(!broker.directory().join("config/consumerOffset.json").exists());
}
