//! Receivers of one group with different filters.

use futures::future::join_all;

use super::*;

const TAG: i32 = 1;
const SQL: i32 = 2;

fn tagged(tag: &str) -> Message {
    message(tag, |system| system.tag = Some(tag.to_owned()))
}

fn filter(kind: i32, expression: &str) -> Option<FilterExpression> {
    Some(FilterExpression { kind, expression: expression.to_owned() })
}

async fn join(scene: &Scene, grpc: &Channel, name: &str, expression: Option<FilterExpression>) -> Telemetry {
    let mut settings = consumer();
    settings.subscription.as_mut().unwrap().subscriptions[0].expression = expression;
    let (telemetry, _) = introduce(grpc, settings).await;
    eventually(async || is_member(scene, name).await).await;
    telemetry
}

async fn is_member(scene: &Scene, name: &str) -> bool {
    let members = Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with("consumerGroup", GROUP);
    String::from_utf8(scene.remoting().await.ask(members).await.body).unwrap().contains(name)
}

#[tokio::test]
async fn a_receive_leaves_to_another_member_what_only_that_one_wants() {
    let run = |(topics, wide): (Topics, Option<FilterExpression>)| async move {
        let scene = Scene::start(topics, "enablePropertyFilter=true").await;
        let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        let _old = join(&scene, &scene.grpc, "c1", filter(TAG, "paid")).await;
        let new = join(&scene, &other, "c2", wide.clone()).await;
        let narrow = ReceiveMessageRequest { filter_expression: filter(TAG, "paid"), ..scene.receiving() };
        let wide = ReceiveMessageRequest { filter_expression: wide, ..scene.waiting() };
        scene.call(&SendMessageRequest { messages: ["other", "paid", "refunded"].map(tagged).into() }).await;
        assert_eq!(bodies(&scene.receive(&narrow).await), ["paid"]);
        assert_eq!(scene.receive(&narrow).await, []);
        let (_, got) = other.receive(&wide, LIMIT).await.unwrap();
        assert_eq!(bodies(&got), ["refunded"]);

        scene.call(&changing(&got[0], 1)).await;
        let patient = ReceiveMessageRequest { long_polling_timeout: Some(Time::of_ms(300)), ..narrow.clone() };
        assert_eq!(scene.receive(&patient).await, [], "nor does it get the redelivery");
        scene.send(tagged("paid")).await;
        assert_eq!(bodies(&scene.receive(&narrow).await), ["paid"], "not even beside a message of its own");
        let (_, got) = other.receive(&wide, LIMIT).await.unwrap();
        assert_eq!((bodies(&got), scene.code(&acking(&got)).await), (vec!["refunded"], code::OK));

        scene.call(&SendMessageRequest { messages: ["refunded", "paid"].map(tagged).into() }).await;
        assert_eq!(scene.receive(&narrow).await, []);
        drop((new, other));
        eventually(async || !is_member(&scene, "c2").await).await;
        assert_eq!(bodies(&scene.receive(&narrow).await), ["paid"], "nothing waits for a member that has left");
    };
    let cases = [
        (Topics::Local, filter(TAG, "paid || refunded")),
        (Topics::Forwarded, filter(TAG, "refunded")),
        (Topics::Local, filter(SQL, "TAGS = 'refunded'")),
    ];
    join_all(cases.map(run)).await;
}

#[tokio::test]
async fn a_receive_behind_another_members_message_waits_until_that_is_taken() {
    let scene = Scene::start(Topics::Local, "").await;
    let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
    let _first = join(&scene, &scene.grpc, "c1", filter(TAG, "paid")).await;
    let _second = join(&scene, &other, "c2", filter(TAG, "refunded")).await;
    let [paid, refunded] = ["paid", "refunded"]
        .map(|tag| ReceiveMessageRequest { filter_expression: filter(TAG, tag), ..scene.waiting() });
    scene.call(&SendMessageRequest { messages: ["refunded", "paid"].map(tagged).into() }).await;
    let backend = scene.cluster.broker(0).backend();
    let waits = async { assert_eq!(bodies(&scene.receive(&paid).await), ["paid"]) };
    let takes = async {
        eventually(async || backend.long_polls.waiting() == 1).await;
        assert_eq!(bodies(&other.receive(&refunded, LIMIT).await.unwrap().1), ["refunded"]);
    };
    futures::join!(waits, takes);
}

/// An SDK sends its settings only every five minutes.
#[tokio::test]
async fn the_filter_of_a_members_latest_receive_counts() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        let _first = join(&scene, &scene.grpc, "c1", filter(TAG, "old")).await;
        let _second = join(&scene, &other, "c2", filter(TAG, "old")).await;
        let changed = ReceiveMessageRequest { filter_expression: filter(TAG, "new"), ..scene.receiving() };
        scene.call(&SendMessageRequest { messages: ["old", "new"].map(tagged).into() }).await;
        assert_eq!(scene.receive(&changed).await, []);
        assert_eq!(bodies(&other.receive(&changed, LIMIT).await.unwrap().1), ["new"]);
    };
    join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn a_member_that_subscribes_after_its_start_counts_from_its_first_receive() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        scene.topic("Later", 1, "").await;
        let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        let _first = join(&scene, &scene.grpc, "c1", None).await;
        let _second = join(&scene, &other, "c2", None).await;
        let by =
            |tags| ReceiveMessageRequest { filter_expression: filter(TAG, tags), ..receiving("Later", scene.holder()) };
        assert_eq!(other.receive(&by("paid || refunded"), LIMIT).await.unwrap().1, []);
        scene.send(to("Later", tagged("refunded"))).await;
        assert_eq!(scene.receive(&by("paid")).await, []);
        assert_eq!(bodies(&other.receive(&by("paid || refunded"), LIMIT).await.unwrap().1), ["refunded"]);
    };
    join_all(BOTH_WAYS.map(run)).await;
}
