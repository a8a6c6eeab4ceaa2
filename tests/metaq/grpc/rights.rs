//! Signatures and rights.

use futures::future::join;
use metaq::client::grpc::GrpcError;
use metaq::proto::grpc::code::{OK, UNAUTHORIZED, transport};
use serde_json::json;

use super::*;

/// The brokers sign their own requests as members of the cluster, who may do everything.
const PROTECTED: &str = r#"authenticationEnabled=true
authorizationEnabled=true
initAuthenticationUser={"username":"admin","password":"secret of admin"}
innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"secret of inner"}"#;

async fn about_shop(broker: &Broker, code: i32, body: serde_json::Value) {
    let command =
        Command::request(code).with("username", "shop").with("subject", "User:shop").with_body(body.to_string());
    broker.client().await.get(command.signed(&Credentials::new(ADMIN.0, ADMIN.1))).await;
}

async fn allow(broker: &Broker, action: &[&str], resource: &str) {
    let entry = json!({ "decision": "Allow", "actions": action, "resource": resource });
    about_shop(broker, request::AUTH_CREATE_ACL, json!({ "policies": [{ "entries": [entry] }] })).await;
}

/// Its calls are signed by `shop`, who has no rights yet.
async fn protected(topics: Topics) -> Scene {
    let mut scene = Scene::start(topics, PROTECTED).await;
    for broker in scene.cluster.brokers.iter().flatten() {
        about_shop(broker, request::AUTH_CREATE_USER, json!({ "password": "secret of shop" })).await;
    }
    scene.grpc = scene.grpc.signed_by(Some(&Credentials::new("shop", "secret of shop")));
    scene
}

#[tokio::test]
async fn each_call_needs_a_signature_and_its_rights() {
    let scene = protected(Topics::Local).await;
    let broker = scene.holders().next().unwrap();
    for (credentials, why) in [(None, "not signed"), (Some(Credentials::new("admin", "a guess")), "secret is wrong")] {
        let status =
            status_of(&scene.grpc.signed_by(credentials.as_ref()), "QueryRoute", frame::encode(&routing(TOPIC))).await;
        assert!(status.code == UNAUTHORIZED && status.message.contains(why), "{status:?}");
    }
    let topic = Resource::named(TOPIC);
    let group = Resource::named(GROUP);
    let handled = message("a", |system| system.receipt_handle = Some("0 1 1 1000 0 broker-a 0 0 0".into()));
    let refused = async || {
        let heartbeat = HeartbeatRequest { group: group.clone(), client_type: client_type::SIMPLE_CONSUMER };
        let producing = [
            scene.code(&sending(plain("a"))).await,
            scene.code(&RecallMessageRequest { topic: topic.clone(), recall_handle: String::new() }).await,
            introduce(&scene.grpc.named("p"), producer()).await.1.status.unwrap().code,
        ];
        let consuming = [
            scene.code(&heartbeat).await,
            scene.code(&QueryAssignmentRequest { topic: topic.clone(), group: group.clone(), endpoints: None }).await,
            scene.code(&scene.receiving()).await,
            scene.code(&acking([&handled])).await,
            scene.code(&changing(&handled, 0)).await,
            scene
                .code(&ForwardToDeadLetterQueueRequest {
                    topic: topic.clone(),
                    group: group.clone(),
                    ..Default::default()
                })
                .await,
            introduce(&scene.grpc.named("c"), consumer()).await.1.status.unwrap().code,
        ];
        let count = |codes: &[i32]| codes.iter().filter(|code| **code == UNAUTHORIZED).count();
        (count(&[scene.code(&routing(TOPIC)).await]), count(&producing), count(&consuming))
    };
    assert_eq!(refused().await, (1, 3, 7));
    allow(broker, &["Sub"], "Topic:Orders").await;
    assert_eq!(refused().await, (0, 3, 7));
    allow(broker, &["Sub"], "Group:cg").await;
    assert_eq!(refused().await, (0, 3, 0));
    allow(broker, &["Pub"], "Topic:Orders").await;
    assert_eq!(refused().await, (0, 0, 6));
}

#[tokio::test]
async fn a_transaction_belongs_to_the_topic_of_its_half_message() {
    for topics in BOTH_WAYS {
        let scene = protected(topics).await;
        scene.topic("Payments", 1, "").await;
        for broker in scene.cluster.brokers.iter().flatten() {
            allow(broker, &["Pub"], "Topic:Orders").await;
        }
        let admin = scene.grpc.named("admin").signed_by(Some(&Credentials::new(ADMIN.0, ADMIN.1)));
        let foreign = admin.call(&sending(to("Payments", half("a"))), LIMIT).await.unwrap().entries.remove(0);
        assert_eq!(scene.code(&committing(&foreign.transaction_id)).await, UNAUTHORIZED);
        assert_eq!(scene.code(&committing(&scene.send(half("b")).await.transaction_id)).await, OK);
    }
}

#[tokio::test]
async fn a_forwarded_call_needs_its_rights_at_both_brokers() {
    let scene = protected(Topics::Forwarded).await;
    let [Some(port), Some(holder)] = &scene.cluster.brokers[..] else { panic!() };
    scene.topic("Payments", 1, "").await;
    allow(port, &["Pub"], "Topic:Orders").await;
    allow(holder, &["Get"], "Topic:Orders").await;
    allow(holder, &["Pub"], "Topic:Payments").await;
    for topic in [TOPIC, "Payments"] {
        let status = scene.call(&sending(to(topic, plain("a")))).await.status.unwrap();
        assert!(status.code == UNAUTHORIZED && status.message.contains("lacks the right Pub"), "{status:?}");
    }
    allow(holder, &["Pub"], "Topic:Orders").await;
    assert_eq!(scene.send(plain("a")).await.offset, 0);
}

#[tokio::test]
async fn a_revocation_ends_waiting_receives_and_the_telemetry_stream() {
    for topics in BOTH_WAYS {
        let scene = protected(topics).await;
        for broker in scene.cluster.brokers.iter().flatten() {
            allow(broker, &["Sub"], "Topic:Orders").await;
            allow(broker, &["Sub"], "Group:cg").await;
        }
        let (mut telemetry, _) = introduce(&scene.grpc, consumer()).await;
        let revoke = async {
            scene.wait_for_polls(1).await;
            about_shop(scene.cluster.broker(0), request::AUTH_DELETE_USER, json!({})).await;
        };
        assert_eq!(join(scene.code(&scene.waiting()), revoke).await.0, UNAUTHORIZED);
        assert!(matches!(telemetry.next(LIMIT).await, Err(GrpcError::Failed(transport::UNAVAILABLE, _))));
    }
}

#[tokio::test]
async fn a_large_request_is_not_read_for_a_user_without_any_right() {
    let scene = protected(Topics::Local).await;
    let large = sending(Message { body: vec![0; 100_000].into(), ..plain("large") });
    let status = status_of(&scene.grpc, "SendMessage", frame::encode(&large)).await;
    assert!(status.code == UNAUTHORIZED && status.message.contains("has no right at all"), "{status:?}");
    allow(scene.holders().next().unwrap(), &["Pub"], &format!("Topic:{TOPIC}")).await;
    assert_eq!(scene.code(&large).await, OK);
}

#[tokio::test]
async fn a_user_above_its_rate_gets_the_code_to_back_off_on() {
    for topics in BOTH_WAYS {
        let scene = protected(topics).await;
        for broker in scene.cluster.brokers.iter().flatten() {
            allow(broker, &["Pub"], "Topic:Orders").await;
            about_shop(
                broker,
                request::AUTH_UPDATE_USER,
                json!({ "limits": { "sendRate": 10_000, "connections": 1 } }),
            )
            .await;
        }
        let of_size = |bytes: usize| Message { body: vec![b'x'; bytes].into(), ..plain("a") };
        let began = std::time::Instant::now();
        scene.send(of_size(15_000)).await;
        scene.send(of_size(500_000)).await;
        assert!(began.elapsed() >= Duration::from_millis(500), "{topics:?}");
        assert_eq!(scene.code(&sending(plain("b"))).await, code::TOO_MANY_REQUESTS, "{topics:?}");
        let admin = scene.grpc.signed_by(Some(&Credentials::new(ADMIN.0, ADMIN.1)));
        assert_eq!(status_of(&admin, "SendMessage", frame::encode(&sending(plain("c")))).await.code, OK);

        let second = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        let second = second.signed_by(Some(&Credentials::new("shop", "secret of shop")));
        let status = status_of(&second, "QueryRoute", frame::encode(&routing(TOPIC))).await;
        assert!(status.code == code::TOO_MANY_REQUESTS && status.message.contains("its limit"), "{status:?}");
    }
}
