//! What a group is owed reaches it, and counts as its lag until then.

use futures::future::{join, join_all};
use metaq::proto::body::ConsumerData;
use metaq::proto::filter::{ExpressionType, SubscriptionData};

use super::*;
use crate::support::{self, send_command};

impl Scene {
    async fn lag(&self) -> i64 {
        self.cluster.client().admin().lag(GROUP, None).await.unwrap().total()
    }

    async fn send_to_queue(&self, queue: &str, body: &str) {
        let mut command = send_command(TOPIC, body, &[]);
        command.ext.set("e", queue);
        self.remoting().await.get(command).await;
    }

    async fn dead_letters(&self) -> Vec<support::Message> {
        self.wait_for_route("%DLQ%cg").await;
        self.remoting().await.wait_messages("reader", "%DLQ%cg", 0).await
    }
}

#[tokio::test]
async fn a_message_that_its_consumer_cannot_read_becomes_a_dead_letter_alone() {
    let run = |(topics, is_ordered)| async move {
        let scene = Scene::start(topics, "").await;
        scene.group(|group| (group.consume_message_orderly, group.retry_max_times) = (is_ordered, 0)).await;
        scene.call(&SendMessageRequest { messages: ["a", "unreadable", "b"].map(plain).into() }).await;
        let mut consumed = Vec::new();
        let mut failures = 0;
        while scene.lag().await > 0 || consumed.is_empty() {
            let attempt_id = Some(consumed.len().to_string());
            let long_polling_timeout = Some(Time::of_ms(500));
            let request =
                ReceiveMessageRequest { auto_renew: true, attempt_id, long_polling_timeout, ..scene.receiving() };
            let batch = scene.receive(&request).await;
            if batch.is_empty() || bodies(&batch).contains(&"unreadable") {
                failures += 1;
                assert!(failures < 100, "{topics:?}: {:?}", bodies(&batch));
            } else {
                assert_eq!(scene.code(&acking(&batch)).await, code::OK);
                consumed.extend(batch);
            }
        }
        assert_eq!(bodies(&consumed), ["a", "b"]);
        assert_eq!(support::bodies(&scene.dead_letters().await), ["unreadable"]);
    };
    join_all([(Topics::Local, false), (Topics::Forwarded, false), (Topics::Local, true)].map(run)).await;
}

#[tokio::test]
async fn a_large_message_shares_no_response() {
    let scene = Scene::start(Topics::Local, "mappedFileSizeCommitLog=8388608").await;
    scene.send(plain("small")).await;
    let first = scene.receive(&scene.receiving()).await;
    scene.call(&changing(&first[0], 0)).await;
    scene.send(Message { body: vec![b'a'; 2 << 20].into(), ..plain("large") }).await;
    for bytes in [5, 2 << 20] {
        assert_eq!(scene.receive(&scene.waiting()).await.iter().map(|it| it.body.len()).collect::<Vec<_>>(), [bytes]);
    }
}

#[tokio::test]
async fn many_waiting_receives_get_one_message_each_in_the_order_in_which_they_came() {
    let scene = Scene::start(Topics::Local, "").await;
    let request = ReceiveMessageRequest { batch_size: 1, ..scene.waiting() };
    let send = async {
        scene.wait_for_polls(50).await;
        scene.send(plain("first")).await;
        scene.wait_for_polls(49).await;
        scene.call(&SendMessageRequest { messages: vec![plain("a"); 49] }).await;
    };
    let others = async {
        scene.wait_for_polls(1).await;
        join(join_all((1..50).map(|_| scene.receive(&request))), send).await.0
    };
    let (first, others) = join(scene.receive(&request), others).await;
    assert_eq!((bodies(&first), bodies(&others.concat())), (vec!["first"], vec!["a"; 49]));
}

#[tokio::test]
async fn a_dead_letter_is_stored_without_the_properties_that_do_not_fit() {
    let scene = Scene::start(Topics::Local, "").await;
    scene.group(|group| (group.consume_message_orderly, group.retry_max_times) = (true, 0)).await;
    let client = scene.remoting().await;
    client.send(TOPIC, "full", &[("big", &"v".repeat(32_600)), ("small", "kept")]).await;
    let first = scene.receive(&scene.receiving()).await;
    scene.send(plain("next")).await;
    scene.call(&changing(&first[0], 0)).await;
    assert_eq!(bodies(&scene.receive(&scene.waiting()).await), ["next"]);
    // A pulling member's retry does not fit either.
    assert_eq!(client.send_back(GROUP, &client.wait_messages("other", TOPIC, 0).await[0], 0, 16).await.code, 0);

    let letters = scene.dead_letters().await;
    let kept =
        letters.iter().map(|it| ["big", "small", "RETRY_TOPIC", "DROPPED_PROPERTIES"].map(|name| it.property(name)));
    assert_eq!(kept.collect::<Vec<_>>(), [[None, Some("kept"), Some(TOPIC), Some("1")]; 2]);
}

#[tokio::test]
async fn a_client_is_the_same_on_each_of_its_connections() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        let connect = async || Channel::connect(&scene.cluster.env, &scene.address, "push").await.unwrap();
        let first = connect().await;
        let _telemetry = introduce(&first, consumer()).await;
        scene.send(plain("a")).await;
        let renewed = ReceiveMessageRequest { auto_renew: true, ..scene.waiting() };
        assert_eq!(bodies(&connect().await.receive(&renewed, LIMIT).await.unwrap().1), ["a"]);
        // Only its settings say what this client is.
        assert_eq!(connect().await.call(&HeartbeatRequest::default(), LIMIT).await.unwrap().status, Some(Status::ok()));
        connect().await.call(&NotifyClientTerminationRequest::default(), LIMIT).await.unwrap();
        assert_eq!(bodies(&scene.receive(&scene.waiting()).await), ["a"]);
    };
    join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn a_removed_queue_is_finished() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.topic(TOPIC, 2, "").await;
        scene.send_to_queue("1", "failed").await;
        scene.call(&changing(&scene.receive(&scene.receiving()).await[0], 0)).await;
        scene.send_to_queue("1", "unread").await;
        scene.topic(TOPIC, 1, "").await;
        assert_eq!(scene.lag().await, 2);
        let got = scene.receive(&scene.waiting()).await;
        assert_eq!((bodies(&got), scene.code(&acking(&got)).await), (vec!["failed", "unread"], code::OK));
        assert_eq!(scene.lag().await, 0);
    }
}

#[tokio::test]
async fn a_retry_follows_its_group_from_pulling_to_grpc_and_back() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        scene.topic(TOPIC, 2, "").await;
        let client = scene.remoting().await;
        let commit =
            Command::request(request::UPDATE_CONSUMER_OFFSET).with("consumerGroup", GROUP).with("topic", TOPIC);
        let commit = commit.with("queueId", "0").with("commitOffset", "1");
        client.send(TOPIC, "a", &[]).await;
        client.send_back(GROUP, &client.wait_messages(GROUP, TOPIC, 0).await[0], 1, 16).await;
        client.get(commit.clone()).await;

        let telemetry = introduce(&scene.grpc, consumer()).await;
        eventually(async || scene.lag().await == 1).await;
        let got = scene.receive(&scene.waiting()).await;
        assert_eq!((bodies(&got), system(&got[0]).delivery_attempt, scene.lag().await), (vec!["a"], Some(2), 1));
        assert_eq!(scene.code(&changing(&got[0], 0)).await, code::OK);
        drop(telemetry);
        // The ledger of the removed queue stays.
        scene.topic(TOPIC, 1, "").await;

        let subscription_data_set =
            [TOPIC, "%RETRY%cg"].map(|topic| SubscriptionData::new(topic, ExpressionType::Tag, "*", 1).unwrap()).into();
        let member = ConsumerData { group_name: GROUP.into(), subscription_data_set, ..Default::default() };
        client.get(commit).await;
        client.get(support::heartbeat_of("puller", member)).await;
        let back = client.wait_messages(GROUP, "%RETRY%cg", 1).await;
        assert_eq!((back.len(), &*back[0].body, back[0].property("RETRY_TOPIC")), (1, "a", Some(TOPIC)));
        eventually(async || scene.lag().await == 1).await;
    };
    join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn only_a_new_group_starts_at_the_end_of_an_added_queue() {
    let scene = Scene::start(Topics::Local, "accessMessageInMemoryMaxRatio=0").await;
    assert_eq!(scene.receive(&scene.receiving()).await, []);
    scene.topic(TOPIC, 2, "").await;
    for queue in ["0", "1"].repeat(3) {
        scene.send_to_queue(queue, queue).await;
    }
    assert_eq!((scene.lag().await, scene.receive(&scene.receiving()).await.len()), (6, 6));
    assert_eq!(scene.receive(&ReceiveMessageRequest { group: Resource::named("new"), ..scene.receiving() }).await, []);
}
