//! Receives, and what consumers do with their handles.

use futures::future::join;
use metaq::client::grpc::GrpcError;
use metaq::proto::grpc::kinds::filter_type;

use super::*;
use crate::support::Tools;

#[tokio::test]
async fn a_handle_acts_only_on_its_own_delivery() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.call(&SendMessageRequest { messages: vec![plain("a"), plain("b")] }).await;
        let first = scene.receive(&scene.receiving()).await;
        assert_eq!(bodies(&first), ["a", "b"]);
        assert_eq!(scene.receive(&scene.receiving()).await, []);

        let changed = scene.call(&changing(&first[1], 0)).await;
        assert_eq!(changed.status, Some(Status::ok()));
        assert_ne!(changed.receipt_handle, system(&first[1]).receipt_handle());
        let second = scene.receive(&scene.waiting()).await;
        assert_eq!((bodies(&second), system(&second[0]).delivery_attempt), (vec!["b"], Some(2)));

        let refused = scene.call(&changing(&first[1], 0)).await;
        assert_eq!(refused.status.unwrap().code, code::INVALID_RECEIPT_HANDLE);
        assert_eq!(refused.receipt_handle, system(&first[1]).receipt_handle());
        let acked = scene.call(&acking(&first)).await;
        let codes: Vec<_> = acked.entries.iter().flat_map(|entry| &entry.status).map(|status| status.code).collect();
        assert_eq!(
            (acked.status.unwrap().code, codes),
            (code::MULTIPLE_RESULTS, vec![code::OK, code::INVALID_RECEIPT_HANDLE])
        );
        assert_eq!(scene.code(&acking([&first[0], &second[0]])).await, code::OK);
        assert_eq!(scene.cluster.client().admin().lag(GROUP, Some(TOPIC)).await.unwrap().total(), 0);
    }
}

#[tokio::test]
async fn a_waiting_receive_gets_the_next_message_that_passes_its_filter() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        let filter_expression = Some(FilterExpression { kind: filter_type::TAG, expression: "paid || sent".into() });
        let request = ReceiveMessageRequest { filter_expression, ..scene.waiting() };
        let send = async {
            scene.wait_for_polls(1).await;
            for tag in ["new", "paid"] {
                scene.send(message(tag, |system| system.tag = Some(tag.into()))).await;
            }
        };
        assert_eq!(bodies(&join(scene.receive(&request), send).await.0), ["paid"]);
    }
}

#[tokio::test]
async fn a_poll_ends_before_the_deadline_with_a_status_and_a_timestamp() {
    let scene = Scene::start(Topics::Local, "").await;
    let items = scene.grpc.responses(&scene.waiting(), ms(1500)).await.unwrap();
    let [first, last] = &items[..] else { panic!("{items:?}") };
    assert_eq!(
        (first.status.as_ref().unwrap().code, last.delivery_timestamp.is_some()),
        (code::MESSAGE_NOT_FOUND, true)
    );
}

#[tokio::test]
async fn a_cancelled_receive_keeps_no_message_back() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        let request = scene.waiting();
        futures::future::select(Box::pin(scene.grpc.receive(&request, LIMIT)), Box::pin(scene.wait_for_polls(1))).await;
        scene.send(plain("a")).await;
        let got = scene.receive(&request).await;
        assert_eq!((bodies(&got), system(&got[0]).delivery_attempt), (vec!["a"], Some(1)));
    }
}

#[tokio::test]
async fn a_fifo_group_gets_one_batch_of_a_queue_until_it_is_acknowledged_or_dead() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.group(|group| (group.consume_message_orderly, group.retry_max_times) = (true, 2)).await;
        let settings = introduce(&scene.grpc, consumer()).await.1.settings.unwrap();
        assert_eq!(
            (settings.subscription.unwrap().fifo, settings.backoff_policy.unwrap().max_attempts),
            (Some(true), 3)
        );
        scene.call(&SendMessageRequest { messages: vec![plain("a"), plain("b")] }).await;

        let attempt =
            |id: &str| ReceiveMessageRequest { batch_size: 1, attempt_id: Some(id.into()), ..scene.receiving() };
        assert_eq!(bodies(&scene.receive(&attempt("1")).await), ["a"]);
        assert_eq!(scene.receive(&attempt("2")).await, []);
        let again = scene.receive(&attempt("1")).await;
        assert_eq!(bodies(&again), ["a"]);

        let group = Resource::named(GROUP);
        let topic = Resource::named(TOPIC);
        let receipt_handle = system(&again[0]).receipt_handle().into();
        let give_up = ForwardToDeadLetterQueueRequest { group, topic, receipt_handle, ..Default::default() };
        // Dead letter and ack are one step, also at another broker, so it can be repeated.
        assert_eq!([scene.code(&give_up).await, scene.code(&give_up).await], [code::OK; 2]);
        assert_eq!(bodies(&scene.receive(&attempt("2")).await), ["b"]);
        scene.wait_for_route("%DLQ%cg").await;
        let letters = scene
            .receive(&ReceiveMessageRequest { group: Resource::named("other"), ..receiving("%DLQ%cg", scene.holder()) })
            .await;
        let origin = DeadLetterQueue { topic: TOPIC.into(), message_id: "id-of-a".into() };
        assert_eq!((bodies(&letters), &system(&letters[0]).dead_letter_queue), (vec!["a"], &Some(origin)));
    }
}

#[tokio::test]
async fn a_push_consumer_is_a_member_and_holds_its_messages_until_it_terminates() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "").await;
        let push = scene.grpc.named("push");
        let (_telemetry, reply) = introduce(&push, consumer()).await;
        assert_eq!(reply.settings.unwrap().backoff_policy.unwrap().customized_backoff.unwrap().next.len(), 18);
        assert_eq!(push.call(&HeartbeatRequest::default(), LIMIT).await.unwrap().status, Some(Status::ok()));
        let at_holder = scene.remoting().await;
        let members = Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with("consumerGroup", GROUP);
        let is_member = async || String::from_utf8(at_holder.ask(members.clone()).await.body).unwrap().contains("push");
        eventually(async || is_member().await).await;

        scene.send(plain("a")).await;
        let renewed = ReceiveMessageRequest { auto_renew: true, invisible_duration: None, ..scene.waiting() };
        assert_eq!(bodies(&push.receive(&renewed, LIMIT).await.unwrap().1), ["a"]);
        assert_eq!(scene.receive(&scene.receiving()).await, []);
        let leave = async {
            scene.wait_for_polls(1).await;
            push.call(&NotifyClientTerminationRequest::default(), LIMIT).await.unwrap().status
        };
        let (waited, left) = join(push.receive(&renewed, LIMIT), leave).await;
        assert_eq!((waited.unwrap().0.code, left), (code::MESSAGE_NOT_FOUND, Some(Status::ok())));
        assert_eq!(bodies(&scene.receive(&scene.waiting()).await), ["a"]);
        assert!(!is_member().await);
    };
    futures::future::join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn a_stop_ends_waiting_calls_and_keeps_what_was_acknowledged() {
    let mut scene = Scene::start(Topics::Local, "").await;
    scene.call(&SendMessageRequest { messages: vec![plain("done"), plain("open")] }).await;
    let got = scene.receive(&scene.receiving()).await;
    assert_eq!(scene.code(&acking(&got[..1])).await, code::OK);
    let (mut telemetry, _) = introduce(&scene.grpc, consumer()).await;
    let grpc = scene.grpc.clone();
    let request = scene.waiting();
    let restart = async {
        scene.wait_for_polls(1).await;
        let restarted = scene.cluster.brokers[0].take().unwrap().restarted().await;
        scene.cluster.brokers[0] = Some(restarted);
    };
    assert_eq!(join(grpc.receive(&request, LIMIT), restart).await.0.unwrap().0.code, code::MESSAGE_NOT_FOUND);
    assert!(matches!(telemetry.next(LIMIT).await, Err(GrpcError::Failed(code::transport::UNAVAILABLE, _))));

    scene.grpc = Channel::connect(&scene.cluster.env, &scene.address, "c1").await.unwrap();
    assert_eq!(scene.code(&changing(&got[1], 0)).await, code::OK);
    assert_eq!(bodies(&scene.receive(&request).await), ["open"]);
}

#[tokio::test]
async fn a_tool_reads_a_consumers_subscriptions_and_has_it_consume_one_message() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        let (mut telemetry, _) = introduce(&scene.grpc, consumer()).await;
        let tool = scene.remoting().await;
        let admin = scene.cluster.client().admin();
        let about =
            Command::request(request::GET_CONSUMER_RUNNING_INFO).with("consumerGroup", GROUP).with("clientId", "c1");
        let info = eventually(async || Some(tool.ask(about.clone()).await).filter(|info| info.code == 0)).await;
        let info = String::from_utf8(info.body).unwrap();
        for part in [
            r#""topic":"Orders""#,
            r#""PROP_CONSUME_TYPE":"CONSUME_PASSIVELY""#,
            r#""PROP_CONSUMER_START_TIMESTAMP":"1"#,
        ] {
            assert!(info.contains(part), "{info}");
        }

        let id = tool.send(TOPIC, "a", &[]).await.message_id;
        let fail = async {
            let VerifyMessage { nonce, message } =
                telemetry.next(LIMIT).await.unwrap().unwrap().verify_message.unwrap();
            assert_eq!(message.unwrap().body, "a");
            let status = Some(Status::new(60000, "no"));
            let verify_message_result = Some(Nonce { nonce });
            telemetry.send(&TelemetryCommand { status, verify_message_result, ..TelemetryCommand::default() }).unwrap();
        };
        assert_eq!(
            join(admin.consume_directly(GROUP, "c1", &id), fail).await.0.unwrap().remark.unwrap(),
            "status 60000 no"
        );
    }
}

#[tokio::test]
async fn a_skip_frees_a_fifo_queue_from_a_consumer_that_hangs_with_its_batch() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.group(|group| group.consume_message_orderly = true).await;
        let _telemetry = introduce(&scene.grpc, consumer()).await;
        scene.call(&SendMessageRequest { messages: vec![plain("a"), plain("b"), plain("c")] }).await;
        let held = scene.receive(&ReceiveMessageRequest { batch_size: 2, auto_renew: true, ..scene.receiving() }).await;
        assert_eq!(bodies(&held), ["a", "b"]);

        let tools = Tools::new(scene.cluster.nameserver());
        let skip = async || tools.run_async("group skip cg --patience 1s --yes").await;
        eventually(async || skip().await.says("has skipped offset 0")).await;
        let repeat = format!("group skip cg --queue {}/0 --offset 0 --yes", scene.holder());
        assert!(tools.run_async(&repeat).await.says("is already past offset 0"));

        let rest = scene.receive(&scene.receiving()).await;
        assert_eq!((bodies(&rest), system(&rest[0]).delivery_attempt), (vec!["b"], Some(1)));
        assert_eq!(scene.code(&acking(&rest)).await, code::OK);
        assert_eq!(bodies(&scene.receive(&scene.receiving()).await), ["c"]);
        scene.wait_for_route("%DLQ%cg").await;
        assert_eq!(tools.run_async("dlq show cg --format {topic}:{body}").await.out, "Orders:a\n");
    }
}
