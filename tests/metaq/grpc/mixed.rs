//! One group with members that pull and members that receive.

use futures::future::join_all;
use metaq::client::{Action, ConsumeFrom};
use metaq::proto::body::{HeartbeatData, MessageModel, from_slice};
use metaq::proto::remoting::Language;

use super::*;
use crate::support::{self, Server, commit_offset};

async fn text_of(client: &Client, code: i32) -> String {
    String::from_utf8(client.ask(Command::request(code).with("consumerGroup", GROUP)).await.body).unwrap()
}

#[tokio::test]
async fn a_queue_goes_to_a_pulling_member_and_back_without_its_acknowledged_messages() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        let puller = scene.remoting().await;
        let _telemetry = introduce(&scene.grpc, consumer()).await;
        eventually(async || text_of(&puller, request::GET_CONSUMER_LIST_BY_GROUP).await.contains("c1")).await;
        scene.call(&SendMessageRequest { messages: ["0", "1", "2"].map(plain).into() }).await;
        let got = scene.receive(&scene.receiving()).await;
        assert_eq!(scene.code(&acking([&got[0], &got[2]])).await, code::OK);

        puller.join("puller", GROUP, TOPIC, Language::Java).await;
        assert_eq!(text_of(&puller, request::GET_CONSUMER_LIST_BY_GROUP).await, r#"{"consumerIdList":["puller"]}"#);
        assert_eq!(support::bodies(&puller.wait_messages(GROUP, TOPIC, 0).await), ["1"]);
        puller.get(commit_offset(GROUP, 0)).await;
        assert_eq!(puller.committed(GROUP).await, 1);

        scene.send(plain("3")).await;
        assert_eq!(scene.receive(&scene.receiving()).await, [], "it stands by");
        assert_eq!(support::bodies(&puller.wait_messages(GROUP, TOPIC, 2).await), ["3"]);
        puller.get(commit_offset(GROUP, 4)).await;
        scene.send(plain("4")).await;
        puller
            .get(Command::request(request::UNREGISTER_CLIENT).with("clientID", "puller").with("consumerGroup", GROUP))
            .await;
        assert_eq!(bodies(&scene.receive(&scene.waiting()).await), ["4"]);
    };
    join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn receivers_stand_by_until_the_last_puller_has_left_and_never_for_a_broadcasting_member() {
    let scene = Scene::start(Topics::Local, "").await;
    scene.call(&SendMessageRequest { messages: ["open", "done"].map(plain).into() }).await;
    scene.call(&acking(&scene.receive(&scene.receiving()).await[1..])).await;
    let [first, second, stray] = [scene.remoting().await, scene.remoting().await, scene.remoting().await];
    let leaving = Command::request(request::UNREGISTER_CLIENT).with("clientID", "any").with("consumerGroup", GROUP);
    first.join("first", GROUP, TOPIC, Language::Java).await;
    second.join("second", GROUP, TOPIC, Language::Java).await;
    first.wait_messages(GROUP, TOPIC, 0).await;
    first.get(leaving.clone()).await;
    assert_eq!(scene.receive(&scene.receiving()).await, []);

    let mut beat: HeartbeatData = from_slice(&support::heartbeat("stray", GROUP, TOPIC, ("*", 0)).body).unwrap();
    beat.consumer_data_set[0].message_model = MessageModel::Broadcasting;
    stray.get(Command::request(request::HEART_BEAT).with_body(to_vec(&beat))).await;
    second.get(leaving).await;
    let got = scene.receive(&scene.receiving()).await;
    assert_eq!(stray.wait_messages(GROUP, TOPIC, 0).await.len(), 2);
    assert_eq!((bodies(&got), scene.code(&acking(&got)).await), (vec!["open"], code::OK));
}

#[tokio::test]
async fn a_commit_behind_its_members_unregistration_undoes_no_ack() {
    let scene = Scene::start(Topics::Local, "").await;
    let puller = scene.remoting().await;
    let _telemetry = introduce(&scene.grpc, consumer()).await;
    scene.call(&SendMessageRequest { messages: ["0", "1", "2", "3"].map(plain).into() }).await;
    let got = scene.receive(&scene.receiving()).await;
    scene.call(&acking([&got[1], &got[3]])).await;
    puller.join("puller", GROUP, TOPIC, Language::Java).await;
    puller.wait_messages(GROUP, TOPIC, 0).await;
    let leaving = Command::request(request::UNREGISTER_CLIENT).with("clientID", "puller").with("consumerGroup", GROUP);
    puller.get(leaving).await;
    for expected in [&["2"][..], &[]] {
        puller.get(commit_offset(GROUP, 1)).await;
        assert_eq!(bodies(&scene.receive(&scene.receiving()).await), expected);
    }
}

#[tokio::test]
async fn a_member_that_seeks_back_gets_what_receivers_have_acknowledged() {
    let scene = Scene::start(Topics::Local, "").await;
    let puller = scene.remoting().await;
    scene.send(plain("a")).await;
    scene.call(&acking(&scene.receive(&scene.receiving()).await)).await;
    eventually(async || puller.committed(GROUP).await == 1).await;
    puller.join("puller", GROUP, TOPIC, Language::Java).await;
    assert_eq!(support::bodies(&puller.wait_messages(GROUP, TOPIC, 0).await), ["a"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redriven_letter_follows_its_group_to_pulling_members() {
    let server = Server::start();
    server.done("topic create Orders -q 2");
    server.done("group create cg --retries 0");
    server.done("send Orders failed");
    let client = metaq::client::Client::new(server.nameserver()).unwrap();
    let receiver = client.simple_consumer(GROUP).subscribe(TOPIC, "*").start().await.unwrap();
    let mut failed = receiver.receive(LIMIT).await.unwrap().remove(0);
    receiver.change_invisible(&mut failed, ms(1)).await.unwrap();
    assert!(receiver.receive(ms(300)).await.unwrap().is_empty());
    receiver.close().await;
    server.until("dlq show cg", |ran| ran.out.contains("failed"));
    server.done("dlq redrive cg --yes");

    let (tell, mut told) = tokio::sync::mpsc::unbounded_channel();
    let puller = client.push_consumer(GROUP).subscribe(TOPIC, "*").concurrently(move |message| {
        let _ = tell.send(message);
        async { Action::Done }
    });
    let _puller = puller.await.unwrap();
    let message = eventually(async || told.try_recv().ok()).await;
    assert_eq!((&*message.queue.topic, &message.body[..]), ("%RETRY%cg", &b"failed"[..]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_simple_consumer_receives_the_redelivery_of_missed_messages() {
    let scene = Scene::start(Topics::Local, "").await;
    let tools = support::Tools::new(scene.cluster.nameserver());
    scene.call(&SendMessageRequest { messages: ["0", "1"].map(plain).into() }).await;
    crate::cli::missed::seek(&tools, &scene.remoting().await, GROUP, 2).await;
    let settings = Settings { client_type: Some(client_type::SIMPLE_CONSUMER), ..consumer() };
    let _telemetry = introduce(&scene.grpc, settings).await;
    assert_eq!(scene.receive(&scene.receiving()).await, []);
    assert_eq!(tools.json("group missed cg --redeliver --yes")["redelivered"], 2);
    assert_eq!(bodies(&scene.receive(&scene.waiting()).await), ["0", "1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_names_an_unordered_group_of_a_fifo_topic_and_mixed_members_once() {
    let server = Server::start();
    server.done("topic create Orders -q 1 --type fifo");
    server.done(&format!("group create {GROUP} --orderly false"));
    let client = metaq::client::Client::new(server.nameserver()).unwrap();
    let receiver = client.simple_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
    let receiver = receiver.start().await.unwrap();
    assert!(receiver.receive(ms(300)).await.unwrap().is_empty());
    let puller = server.client().await;
    puller.join("puller", GROUP, TOPIC, Language::Java).await;
    puller.pull(GROUP, TOPIC, 0, ms(0)).await;
    assert!(receiver.receive(ms(300)).await.unwrap().is_empty());
    let log = server.stop().err;
    for line in ["FIFO topic Orders can overtake each other", "puller pulls over remoting"] {
        assert_eq!(log.matches(line).count(), 1, "{log}");
    }
}
