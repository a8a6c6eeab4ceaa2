//! A group's pause and rate.

use super::*;

async fn set(scene: &Scene, key: &str, value: &str) {
    scene.group(|group| drop(group.attributes.insert(key.to_owned(), value.to_owned()))).await;
}

#[tokio::test]
async fn a_pause_holds_receives_and_takes_acknowledgements() {
    for topics in [Topics::Local, Topics::Forwarded, Topics::Both] {
        let scene = Scene::start(topics, "").await;
        scene.send(plain("first")).await;
        let in_hand = scene.receive(&scene.waiting()).await;
        set(&scene, "+paused", "true").await;
        scene.send(plain("held")).await;

        let brief = ReceiveMessageRequest { long_polling_timeout: Some(Time::of_ms(50)), ..scene.receiving() };
        assert!(scene.receive(&brief).await.is_empty(), "{topics:?}");
        assert_eq!(scene.code(&acking(&in_hand)).await, code::OK);
        let waiting = scene.waiting();
        let (resumed, ()) = futures::future::join(scene.receive(&waiting), set(&scene, "-paused", "")).await;
        assert_eq!(bodies(&resumed), ["held"], "{topics:?}");
    }
}

#[tokio::test]
async fn a_rate_gives_a_simple_consumer_the_messages_of_all_masters_in_small_portions() {
    let scene = Scene::start(Topics::Both, "").await;
    set(&scene, "+rate", "15").await;
    assert!(scene.receive(&scene.receiving()).await.is_empty());
    for number in 0..6 {
        scene.send(plain(&number.to_string())).await;
    }
    for _ in 0..6 {
        assert_eq!(scene.receive(&scene.waiting()).await.len(), 1);
    }
}
