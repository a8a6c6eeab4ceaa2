//! Lite topics through gRPC, at the broker that has them and forwarded.

use super::*;

const PARENT: &str = "Chat";
const PARTIAL_ADD: i32 = 0;
const PARTIAL_REMOVE: i32 = 1;
const COMPLETE_ADD: i32 = 2;

async fn start(topics: Topics, settings: &str, attribute: Option<(&str, &str)>) -> Scene {
    let scene = Scene::start(topics, settings).await;
    scene.topic(PARENT, 2, "+message.type=LITE").await;
    let attributes = [("+lite.bind.topic", PARENT)].into_iter().chain(attribute);
    scene.group(|group| group.attributes.extend(attributes.map(|(key, value)| (key.into(), value.into())))).await;
    scene
}

fn lite(name: &str, body: &str) -> Message {
    to(PARENT, message(body, |system| system.lite_topic = Some(name.into())))
}

fn syncing(action: i32, names: &[&str]) -> SyncLiteSubscriptionRequest {
    SyncLiteSubscriptionRequest {
        action,
        topic: Resource::named(PARENT),
        group: Resource::named(GROUP),
        lite_topic_set: names.iter().map(|name| (*name).to_owned()).collect(),
        offset_option: None,
    }
}

/// Adds the name `a` with an offset option.
fn starting(set: impl FnOnce(&mut OffsetOption)) -> SyncLiteSubscriptionRequest {
    let mut option = OffsetOption::default();
    set(&mut option);
    SyncLiteSubscriptionRequest { offset_option: Some(option), ..syncing(PARTIAL_ADD, &["a"]) }
}

async fn receive(scene: &Scene) -> Vec<Message> {
    scene.receive(&receiving(PARENT, scene.holder())).await
}

async fn ack(scene: &Scene, messages: &[Message]) {
    assert_eq!(scene.code(&AckMessageRequest { topic: Resource::named(PARENT), ..acking(messages) }).await, code::OK);
}

#[tokio::test]
async fn each_name_keeps_its_order_and_holds_up_no_other() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", None).await;
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["a", "b"])).await, code::OK);
        for (name, body) in [("a", "a0"), ("c", "c0"), ("a", "a1")] {
            scene.send(lite(name, body)).await;
        }
        let out = receive(&scene).await;
        assert_eq!(bodies(&out), ["a0", "a1"]);
        assert_eq!(system(&out[0]).lite_topic(), "a");
        scene.send(lite("a", "a2")).await;
        scene.send(lite("b", "b0")).await;
        assert_eq!(bodies(&receive(&scene).await), ["b0"]);
        ack(&scene, &out).await;
        let next = receive(&scene).await;
        assert_eq!(bodies(&next), ["a2"]);
        ack(&scene, &next).await;

        assert_eq!(scene.code(&syncing(PARTIAL_REMOVE, &["a"])).await, code::OK);
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["c"])).await, code::OK);
        scene.send(lite("a", "a3")).await;
        assert_eq!(bodies(&receive(&scene).await), ["c0"]);
    }
}

#[tokio::test]
async fn a_wildcard_group_gets_every_name() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.wildcard", "true"))).await;
        scene.send(lite("a", "a0")).await;
        assert_eq!(bodies(&receive(&scene).await), ["a0"]);
        scene.send(lite("b", "b0")).await;
        assert_eq!(bodies(&receive(&scene).await), ["b0"]);
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["a"])).await, code::ILLEGAL_CONSUMER_GROUP);
    }
}

#[tokio::test]
async fn a_suspended_delivery_does_not_count_and_the_last_one_ends_as_a_dead_letter() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.wildcard", "true"))).await;
        scene.group(|group| group.retry_max_times = 1).await;
        scene.send(lite("a", "bad")).await;
        let waiting = ReceiveMessageRequest { long_polling_timeout: None, ..receiving(PARENT, scene.holder()) };
        for (attempt, suspend) in [(1, true), (1, false), (2, false)] {
            let out = scene.receive(&waiting).await;
            assert_eq!((bodies(&out), system(&out[0]).delivery_attempt), (vec!["bad"], Some(attempt)));
            let topic = Resource::named(PARENT);
            let change = ChangeInvisibleDurationRequest { topic, suspend: Some(suspend), ..changing(&out[0], 20) };
            assert_eq!(scene.code(&change).await, code::OK);
        }
        scene.send(lite("a", "good")).await;
        assert_eq!(bodies(&scene.receive(&waiting).await), ["good"]);
        let dead = scene.remoting().await.wait_messages("reader", "%DLQ%cg", 0).await;
        assert_eq!(crate::support::bodies(&dead), ["bad"]);
    }
}

#[tokio::test]
async fn bounds_and_bad_requests_are_refused_by_their_codes() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "maxLmqConsumeQueueNum=1\nmaxLiteSubscriptionCount=2", None).await;
        let in_group = |system: &mut SystemProperties| {
            system.lite_topic = Some("a".into());
            system.message_group = Some("g".into());
        };
        for (sent, expected) in [
            (lite("a", "first"), code::OK),
            (lite("b", "new-name"), code::LITE_TOPIC_QUOTA_EXCEEDED),
            (lite("a", "known-name"), code::OK),
            (lite("a b", "bad-name"), code::ILLEGAL_LITE_TOPIC),
            (lite(&"a".repeat(65), "long-name"), code::ILLEGAL_LITE_TOPIC),
            (to(PARENT, plain("no-name")), code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE),
            (to(PARENT, message("two-kinds", in_group)), code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE),
        ] {
            assert_eq!(scene.code(&sending(sent.clone())).await, expected, "{topics:?}: {:?}", sent.body);
        }
        scene.topic("Plain", 1, "+message.type=NORMAL").await;
        let elsewhere = sending(to("Plain", lite("a", "other-type")));
        assert_eq!(scene.code(&elsewhere).await, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE);

        let add = || syncing(PARTIAL_ADD, &["a"]);
        for (request, expected) in [
            (syncing(PARTIAL_ADD, &["a", "b", "c"]), code::LITE_SUBSCRIPTION_QUOTA_EXCEEDED),
            (syncing(PARTIAL_ADD, &["a b"]), code::ILLEGAL_LITE_TOPIC),
            (syncing(9, &["a"]), code::BAD_REQUEST),
            (SyncLiteSubscriptionRequest { topic: Resource::named(TOPIC), ..add() }, code::ILLEGAL_TOPIC),
            (starting(|it| it.offset = Some(-1)), code::BAD_REQUEST),
            (starting(|it| it.tail_n = Some(-1)), code::BAD_REQUEST),
            (starting(|it| it.policy = Some(3)), code::BAD_REQUEST),
            (
                SyncLiteSubscriptionRequest { action: COMPLETE_ADD, ..starting(|it| it.offset = Some(0)) },
                code::BAD_REQUEST,
            ),
            (add(), code::OK),
        ] {
            assert_eq!(scene.code(&request).await, expected, "{topics:?}: {request:?}");
        }
        let (_, reply) = introduce(&scene.grpc, consumer()).await;
        assert_eq!(reply.status.unwrap().code, code::ILLEGAL_CONSUMER_GROUP);
    }
}

#[tokio::test]
async fn a_client_may_pass_its_quota_by_300_names() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.client.quota", "1"))).await;
        let names = Vec::from_iter((0..301).map(|number| format!("n{number}")));
        assert_eq!(
            scene.code(&syncing(PARTIAL_ADD, &Vec::from_iter(names.iter().map(String::as_str)))).await,
            code::OK
        );
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["more"])).await, code::LITE_SUBSCRIPTION_QUOTA_EXCEEDED);
        scene.send(lite("more", "unwanted")).await;
        scene.send(lite("n300", "wanted")).await;
        assert_eq!(bodies(&receive(&scene).await), ["wanted"]);
    }
}

#[tokio::test]
async fn a_new_subscriber_of_an_exclusive_group_displaces_the_old_one() {
    for (topics, resets, expected) in
        [(Topics::Local, "true", &["a0", "a1"][..]), (Topics::Forwarded, "false", &["a1"])]
    {
        let mut scene = start(topics, "", Some(("+lite.sub.model", "Exclusive"))).await;
        scene
            .group(|group| drop(group.attributes.insert("+lite.sub.reset.offset.exclusive".into(), resets.into())))
            .await;
        let subscriptions = vec![SubscriptionEntry { topic: Resource::named(PARENT), expression: None }];
        let subscription = Subscription { group: Resource::named(GROUP), subscriptions, ..Subscription::default() };
        let client_type = Some(client_type::LITE_PUSH_CONSUMER);
        let (mut told, reply) =
            introduce(&scene.grpc, Settings { client_type, subscription: Some(subscription), ..Settings::default() })
                .await;
        let completed = reply.settings.unwrap().subscription.unwrap();
        assert_eq!(completed.fifo, Some(true));
        assert!(completed.lite_subscription_quota > Some(0) && completed.max_lite_topic_size > Some(0));
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["a"])).await, code::OK);
        scene.send(lite("a", "a0")).await;
        ack(&scene, &receive(&scene).await).await;

        let mut other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        std::mem::swap(&mut scene.grpc, &mut other);
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["a"])).await, code::OK);
        std::mem::swap(&mut scene.grpc, &mut other);
        let unsubscribe_lite = Some(UnsubscribeLite { lite_topic: "a".into() });
        let notice = Some(TelemetryCommand { unsubscribe_lite, ..TelemetryCommand::default() });
        assert_eq!(told.next(LIMIT).await.unwrap(), notice);
        assert_eq!(scene.code(&syncing(COMPLETE_ADD, &["a"])).await, code::OK);
        assert_eq!(told.next(LIMIT).await.unwrap(), notice);
        scene.send(lite("a", "a1")).await;
        assert_eq!(receive(&scene).await, []);
        scene.grpc = other;
        assert_eq!(bodies(&receive(&scene).await), expected);
    }
}

#[tokio::test]
async fn an_offset_option_or_a_removal_moves_the_group() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.reset.offset.unsubscribe", "true"))).await;
        for body in ["0", "1", "2", "3"] {
            tokio::time::sleep(ms(3)).await;
            scene.send(lite("a", body)).await;
        }
        assert_eq!(scene.code(&starting(|it| it.tail_n = Some(3))).await, code::OK);
        let out = receive(&scene).await;
        assert_eq!(bodies(&out), ["1", "2", "3"], "without an offset of the group, it counts from the end");
        let third = system(&out[1]).store_timestamp.as_ref().unwrap().ms();
        // Each batch stays out, so the group's offset is its first.
        for (request, expected) in [
            (starting(|it| it.timestamp = Some(third)), "23"),
            (starting(|it| it.tail_n = Some(1)), "123"),
            (starting(|it| it.policy = Some(0)), ""),
            (starting(|it| it.offset = Some(3)), "3"),
            (starting(|it| it.policy = Some(1)), "0123"),
            (starting(|it| it.policy = Some(2)), ""),
            (starting(|it| it.offset = Some(99)), ""),
        ] {
            assert_eq!(scene.code(&request).await, code::OK);
            assert_eq!(bodies(&receive(&scene).await).concat(), expected, "{topics:?}: {request:?}");
        }
        scene.send(lite("a", "4")).await;
        assert_eq!(bodies(&receive(&scene).await), ["4"]);
        for action in [PARTIAL_REMOVE, PARTIAL_ADD] {
            assert_eq!(scene.code(&syncing(action, &["a"])).await, code::OK);
        }
        assert_eq!(bodies(&receive(&scene).await).concat(), "01234");
    }
}

#[tokio::test]
async fn a_simple_consumer_gets_the_names_of_all_brokers_whichever_it_names() {
    let scene = start(Topics::Both, "", Some(("+lite.sub.wildcard", "true"))).await;
    let waiting = ReceiveMessageRequest { long_polling_timeout: None, ..receiving(PARENT, "broker-a") };
    let mut brokers = std::collections::BTreeSet::new();
    for name in ["a", "b", "c", "d", "e", "f"] {
        let late = async {
            tokio::time::sleep(ms(50)).await;
            scene.send(lite(name, name)).await
        };
        let (out, _) = futures::future::join(scene.receive(&waiting), late).await;
        assert_eq!(bodies(&out), [name]);
        brokers.extend(system(&out[0]).receipt_handle().split(' ').nth(5).map(str::to_owned));
        ack(&scene, &out).await;
    }
    assert_eq!(brokers.len(), 2);
}

#[tokio::test]
async fn a_master_that_lacks_a_set_gets_it_with_the_next_receive() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", None).await;
        assert_eq!(receive(&scene).await, []);
        assert_eq!(scene.code(&syncing(COMPLETE_ADD, &["a"])).await, code::OK);
        // The sets of a group end with it, as they do with a master.
        let deletion =
            Command::request(request::DELETE_SUBSCRIPTIONGROUP).with("groupName", GROUP).with("cleanOffset", "true");
        scene.administer(deletion).await;
        scene.group(|group| drop(group.attributes.insert("+lite.bind.topic".into(), PARENT.into()))).await;
        scene.send(lite("a", "a0")).await;
        assert_eq!(receive(&scene).await, []);
        assert_eq!(bodies(&receive(&scene).await), ["a0"]);
    }
}

#[tokio::test]
async fn a_push_consumer_that_repeats_its_attempt_id_gets_the_names_of_that_batch_again() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.wildcard", "true"))).await;
        scene.send(lite("a", "a0")).await;
        scene.send(lite("b", "b0")).await;
        let pushing = |id: &str| ReceiveMessageRequest {
            auto_renew: true,
            attempt_id: Some(id.into()),
            ..receiving(PARENT, scene.holder())
        };
        assert_eq!(scene.receive(&pushing("lost")).await.len(), 2);
        for (id, expected) in [("lost", "a0"), ("next", "b0")] {
            let alone = scene.receive(&pushing(id)).await;
            assert_eq!((bodies(&alone), system(&alone[0]).delivery_attempt), (vec![expected], Some(1)));
        }
    }
}

#[tokio::test]
async fn a_consumer_resumes_behind_the_offset_of_its_last_message() {
    let offsets = |messages: &[Message]| Vec::from_iter(messages.iter().map(|it| system(it).queue_offset()));
    for topics in BOTH_WAYS {
        let scene = start(topics, "", None).await;
        let remoting = scene.remoting().await;
        for body in ["0", "1", "2", "3"] {
            remoting.get(crate::support::lite::send("other", "x")).await;
            remoting.get(crate::support::lite::send("a", body)).await;
        }
        assert_eq!(scene.code(&syncing(PARTIAL_ADD, &["a"])).await, code::OK);
        let seen = offsets(&receive(&scene).await);
        assert_eq!(seen, [0, 1, 2, 3]);
        assert_eq!(scene.code(&starting(|it| it.offset = Some(seen[1] + 1))).await, code::OK);
        assert_eq!(bodies(&receive(&scene).await), ["2", "3"]);

        let ordinary = ReceiveMessageRequest { group: Resource::named("plain"), ..receiving(PARENT, scene.holder()) };
        scene.receive(&ordinary).await;
        remoting.get(crate::support::lite::send("a", "4")).await;
        assert_eq!(offsets(&scene.receive(&ordinary).await), [8]);
    }
}

#[tokio::test]
async fn a_consumer_that_comes_from_another_endpoint_takes_no_name_back() {
    let scene = start(Topics::Local, "", Some(("+lite.sub.model", "Exclusive"))).await;
    let moved = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
    let request = receiving(PARENT, scene.holder());
    scene.call(&syncing(COMPLETE_ADD, &["a"])).await;
    moved.receive(&request, LIMIT).await.unwrap();
    moved.call(&syncing(COMPLETE_ADD, &["a"]), LIMIT).await.unwrap();
    scene.send(lite("a", "x")).await;
    assert_eq!(bodies(&scene.receive(&request).await), ["x"]);
}

#[tokio::test]
async fn a_name_displaces_when_it_is_new_in_a_whole_set_and_not_when_it_is_repeated() {
    for topics in BOTH_WAYS {
        let scene = start(topics, "", Some(("+lite.sub.model", "Exclusive"))).await;
        let other = Channel::connect(&scene.cluster.env, &scene.address, "c2").await.unwrap();
        other.call(&syncing(COMPLETE_ADD, &[]), LIMIT).await.unwrap();
        let members = [&scene.grpc, &other];
        let request = receiving(PARENT, scene.holder());
        for (sender, name, owner) in [(0, "a", 0), (1, "a", 1), (0, "a", 1), (0, "a", 1), (0, "b", 1), (0, "a", 0)] {
            let synced = members[sender].call(&syncing(COMPLETE_ADD, &[name]), LIMIT).await.unwrap();
            assert_eq!(synced.status, Some(Status::ok()));
            scene.send(lite("a", "x")).await;
            assert_eq!(members[1 - owner].receive(&request, LIMIT).await.unwrap().1, []);
            let (_, out) = members[owner].receive(&request, LIMIT).await.unwrap();
            assert_eq!(bodies(&out), ["x"]);
            ack(&scene, &out).await;
        }
    }
}

#[tokio::test]
async fn messages_behind_a_failing_one_get_their_own_attempts_in_lite_and_fifo_groups() {
    for is_lite in [true, false] {
        // The size of each receive, and the body and attempt of each message that it gets.
        for (retries, batches) in [
            (0, &[(32, "a1 b1 c1"), (32, "b1 c1"), (32, "c1")][..]),
            (1, &[(32, "a1 b1 c1"), (32, "a2 b2 c2"), (32, "b1 c1"), (1, "b2"), (32, "c1"), (32, "c2")]),
            (2, &[(32, "a1 b1 c1"), (32, "a2 b2 c2"), (32, "a3 b2 c2"), (32, "b1 c1")]),
        ] {
            let (scene, topic) = match is_lite {
                true => (start(Topics::Local, "", Some(("+lite.sub.wildcard", "true"))).await, PARENT),
                false => (Scene::start(Topics::Local, "").await, TOPIC),
            };
            let in_order = |group: &mut SubscriptionGroupConfig| {
                group.consume_message_orderly = true;
                group.retry_max_times = retries;
            };
            scene.group(in_order).await;
            assert_eq!(scene.receive(&receiving(topic, scene.holder())).await, []);
            for body in ["a", "b", "c"] {
                scene.send(if is_lite { lite("room", body) } else { plain(body) }).await;
            }
            for &(batch_size, expected) in batches {
                let waiting = ReceiveMessageRequest {
                    batch_size,
                    long_polling_timeout: None,
                    ..receiving(topic, scene.holder())
                };
                let out = scene.receive(&waiting).await;
                let mut got = Vec::new();
                for (message, body) in out.iter().zip(bodies(&out)) {
                    got.push(format!("{body}{}", system(message).delivery_attempt()));
                    let change =
                        ChangeInvisibleDurationRequest { topic: Resource::named(topic), ..changing(message, 20) };
                    assert_eq!(scene.code(&change).await, code::OK);
                }
                assert_eq!(got.join(" "), expected, "in {topic} with {retries} retries");
            }
        }
    }
}
