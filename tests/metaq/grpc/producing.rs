//! Sends of every type.

use std::io::{Read, Write};

use metaq::proto::grpc::kinds::{encoding, transaction_source};
use metaq::proto::remoting::requests::UpdateConsumerOffset;

use super::*;
use crate::support::send_command;

#[tokio::test]
async fn a_message_reaches_consumers_of_both_protocols_whole() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.orderly_bystander().await;
        let mut sent = message("abc", |system| {
            system.tag = Some("paid".into());
            system.keys = vec!["k1".into(), "k2".into()];
            system.born_host = "shop-1".into();
            system.born_timestamp = Some(Time::of_ms(1234));
            system.message_group = Some("order-1".into());
            system.trace_context = Some("00-0af7-01".into());
        });
        sent.user_properties =
            [("colour", "grün \"x\""), ("empty", "")].map(|(name, value)| (name.into(), value.into())).into();
        assert_eq!(scene.send(sent.clone()).await.message_id, "id-of-abc");

        let fields = [("__SHARDINGKEY", "order-1"), ("TRACE_CONTEXT", "00-0af7-01")];
        sent.user_properties.extend(fields.map(|(name, value)| (name.into(), value.into())));
        let [got] = &scene.receive(&scene.receiving()).await[..] else { panic!("{topics:?}") };
        assert_eq!((&got.topic, &got.user_properties, &got.body), (&sent.topic, &sent.user_properties, &sent.body));
        let own = system(got).clone();
        let expected = SystemProperties {
            body_digest: Some(Digest { kind: 1, checksum: "352441C2".into() }),
            body_encoding: encoding::IDENTITY,
            message_type: message_type::FIFO,
            store_timestamp: own.store_timestamp.clone(),
            store_host: scene.remoting().await.address.to_string(),
            receipt_handle: own.receipt_handle.clone(),
            queue_offset: Some(0),
            invisible_duration: Some(Time::of_ms(30_000)),
            delivery_attempt: Some(1),
            ..system(&sent).clone()
        };
        assert_eq!(own, expected);

        let pulled = scene.remoting().await.wait_messages("other", TOPIC, 0).await.remove(0);
        let properties =
            ["UNIQ_KEY", "TAGS", "KEYS", "__SHARDINGKEY", "colour"].map(|name| pulled.property(name).unwrap());
        assert_eq!((&*pulled.body, properties), ("abc", ["id-of-abc", "paid", "k1 k2", "order-1", "grün \"x\""]));
    }
}

#[tokio::test]
async fn compressed_bodies_cross_between_the_protocols_unpacked() {
    let scene = Scene::start(Topics::Local, "").await;
    let body = "a book ".repeat(50_000);
    let mut zlib = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    zlib.write_all(body.as_bytes()).unwrap();
    let mut command = send_command(TOPIC, "", &[("TAGS", "t"), ("own", "1")]).with_body(zlib.finish().unwrap());
    command.ext.set("f", "1");
    for _ in 0..3 {
        scene.remoting().await.get(command.clone()).await;
    }
    let got = scene.receive(&scene.receiving()).await;
    assert_eq!(bodies(&got), [&body; 3]);
    assert_eq!((system(&got[0]).body_encoding, system(&got[0]).tag()), (encoding::IDENTITY, "t"));
    assert_eq!(got[0].user_properties, [("own".to_owned(), "1".to_owned())].into());

    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(body.as_bytes()).unwrap();
    let packed = message("x", |system| system.body_encoding = encoding::GZIP);
    scene.send(Message { body: gzip.finish().unwrap().into(), ..packed }).await;
    assert_eq!(scene.remoting().await.wait_messages("other", TOPIC, 3).await[0].body, body);
}

#[tokio::test]
async fn a_body_that_unpacks_beyond_the_size_limit_comes_as_real_gzip() {
    let body = "a book ".repeat(20_000).into_bytes();
    let mut lz4 = lz4_flex::frame::FrameEncoder::new(Vec::new());
    lz4.write_all(&body).unwrap();
    let zstd = ruzstd::encoding::compress_to_vec(&body[..], ruzstd::encoding::CompressionLevel::Fastest);
    let mut zlib = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    zlib.write_all(&body).unwrap();
    let packed = [(0x101, lz4.finish().unwrap()), (0x201, zstd), (0x301, zlib.finish().unwrap())];
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "maxMessageSize=100000").await;
        for (flags, packed) in &packed {
            let mut command = send_command(TOPIC, "", &[]).with_body(packed.clone());
            command.ext.set("f", &flags.to_string());
            scene.remoting().await.get(command).await;
            let got = scene.receive(&scene.waiting()).await.remove(0);
            let mut unpacked = Vec::new();
            flate2::read::GzDecoder::new(&got.body[..]).read_to_end(&mut unpacked).unwrap();
            assert!(system(&got).body_encoding == encoding::GZIP && unpacked == body, "{flags:x}");
        }
    }
}

#[tokio::test]
async fn a_producer_is_told_to_pause_for_a_second_or_more() {
    let scene = Scene::start(Topics::Local, "").await;
    let policy = introduce(&scene.grpc, producer()).await.1.settings.unwrap().backoff_policy.unwrap();
    let backoff = policy.exponential_backoff.unwrap();
    assert_eq!([backoff.initial, backoff.max].map(|pause| pause.unwrap().ms()), [1_000, 4_000]);
}

#[tokio::test]
async fn a_delayed_message_comes_at_its_time_unless_it_is_recalled() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "recallMessageEnable=true").await;
        let due = Time { seconds: (scene.cluster.env.clock.now().0 + 2200) / 1000, nanos: 0 };
        let delayed = |body| message(body, |system| system.delivery_timestamp = Some(due.clone()));
        let recall_handle = scene.send(delayed("recalled")).await.recall_handle;
        let recalled = scene.call(&RecallMessageRequest { topic: Resource::named(TOPIC), recall_handle }).await;
        assert_eq!((recalled.status, &*recalled.message_id), (Some(Status::ok()), "id-of-recalled"));
        scene.send(delayed("kept")).await;

        let got = scene.receive(&scene.waiting()).await;
        assert!(scene.cluster.env.clock.now().0 >= due.ms());
        assert_eq!(bodies(&got), ["kept"]);
        assert_eq!(
            (system(&got[0]).message_type, &system(&got[0]).delivery_timestamp),
            (message_type::DELAY, &Some(due))
        );
    };
    futures::future::join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn the_first_decision_about_a_transaction_stands() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        let [kept, dropped] =
            [scene.send(half("kept")).await, scene.send(half("dropped")).await].map(|it| it.transaction_id);
        assert_eq!(scene.receive(&scene.receiving()).await, []);
        let rollback = |id| EndTransactionRequest { resolution: resolution::ROLLBACK, ..committing(id) };
        assert_eq!(scene.code(&rollback(&dropped)).await, code::OK);
        assert_eq!(scene.code(&committing(&kept)).await, code::OK);
        assert_eq!(scene.code(&committing(&kept)).await, code::OK);
        assert_eq!(scene.code(&committing(&dropped)).await, code::PRECONDITION_FAILED);
        assert_eq!(scene.code(&rollback(&kept)).await, code::PRECONDITION_FAILED);
        let got = scene.receive(&scene.receiving()).await;
        assert_eq!((bodies(&got), system(&got[0]).message_type), (vec!["kept"], message_type::TRANSACTION));
    }
}

/// An SDK may stay silent while it does not know the outcome.
#[tokio::test]
async fn a_connected_sender_gets_all_back_checks_also_on_a_new_connection() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "transactionTimeOut=500\ntransactionCheckInterval=100").await;
        let (mut other, _) = introduce(&scene.grpc.named("other service"), producer()).await;
        let (mut telemetry, _) = introduce(&scene.grpc, producer()).await;
        let second = Channel::connect(&scene.cluster.env, &scene.address, "c1").await.unwrap();
        second.call(&sending(half("own")), LIMIT).await.unwrap();
        drop(second);

        for _ in 0..6 {
            let check = telemetry.next(LIMIT).await.unwrap().unwrap().recover_orphaned_transaction.unwrap();
            assert!(!check.message.unwrap().user_properties.contains_key("TRAN_SENDER"));
        }
        assert!(!matches!(other.next(ms(50)).await, Ok(Some(_))));
    };
    futures::future::join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn another_producer_of_the_topic_gets_the_back_check_if_its_sender_is_gone() {
    let run = |topics| async move {
        let scene = Scene::start(topics, "transactionTimeOut=100\ntransactionCheckInterval=100").await;
        let (mut telemetry, _) = introduce(&scene.grpc.named("another producer"), producer()).await;
        let gone = Channel::connect(&scene.cluster.env, &scene.address, "gone").await.unwrap();
        let receipt = gone.call(&sending(half("orphan")), LIMIT).await.unwrap().entries.remove(0);
        drop(gone);

        let check = telemetry.next(LIMIT).await.unwrap().unwrap().recover_orphaned_transaction.unwrap();
        let orphan = check.message.unwrap();
        assert_eq!((Resource::name_of(&orphan.topic), &*system(&orphan).message_id), (TOPIC, "id-of-orphan"));
        let commit =
            EndTransactionRequest { source: transaction_source::SERVER_CHECK, ..committing(&check.transaction_id) };
        assert_eq!(scene.code(&commit).await, code::OK);
        let got = scene.receive(&scene.waiting()).await;
        assert_eq!(
            (bodies(&got), &got[0].user_properties["__transactionId__"]),
            (vec!["orphan"], &receipt.transaction_id)
        );
    };
    futures::future::join_all(BOTH_WAYS.map(run)).await;
}

#[tokio::test]
async fn a_priority_chooses_the_queue_on_both_protocols_and_the_highest_comes_first() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "").await;
        scene.topic("Jobs", 4, "+message.type=PRIORITY").await;
        scene.group(|group| group.attributes = [("+priority.factor".into(), "100".into())].into()).await;
        for priority in [0, 9, 1] {
            scene.send(to("Jobs", message(&priority.to_string(), |system| system.priority = Some(priority)))).await;
        }
        scene.remoting().await.send("Jobs", "2", &[("_SYS_MSG_PRIORITY_", "2")]).await;

        let got = scene.receive(&receiving("Jobs", scene.holder())).await;
        let places: Vec<_> = got.iter().map(system).map(|system| (system.priority(), system.queue_id)).collect();
        assert_eq!(places, [(9, 3), (2, 2), (1, 1), (0, 0)]);
        assert_eq!(scene.call(&routing("Jobs")).await.message_queues[0].accept_message_types, [message_type::PRIORITY]);
        assert_eq!(scene.code(&sending(to("Jobs", plain("none")))).await, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE);
    }
}

#[tokio::test]
async fn without_priority_order_asc_the_lowest_number_comes_first() {
    let scene = Scene::start(Topics::Local, "priorityOrderAsc=false").await;
    scene.topic("Jobs", 4, "+message.type=PRIORITY").await;
    for priority in [2, 9, 0, 1] {
        scene.send(to("Jobs", message(&priority.to_string(), |system| system.priority = Some(priority)))).await;
    }
    assert_eq!(bodies(&scene.receive(&receiving("Jobs", scene.holder())).await), ["0", "1", "2", "9"]);
}

#[tokio::test]
async fn a_send_to_a_sync_master_without_its_slave_is_not_ok() {
    for topics in BOTH_WAYS {
        let scene = Scene::start(topics, "brokerRole=SYNC_MASTER").await;
        let status = scene.call(&sending(plain("alone"))).await.entries.remove(0).status.unwrap();
        assert_eq!(status.code, code::HA_NOT_AVAILABLE, "{topics:?}: {status:?}");
        assert!(status.message.contains("not at enough slaves"), "{topics:?}: {status:?}");
    }
}

#[tokio::test]
async fn a_broker_without_the_topic_takes_a_message_group_as_the_topics_broker_would() {
    let scene = Scene::start(Topics::Forwarded, "").await;
    let grouped = sending(message("a", |system| system.message_group = Some("order-1".into())));
    assert_eq!(scene.code(&grouped).await, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE);

    let begin = async |broker: usize, topic: &str| {
        let client = scene.cluster.brokers[broker].as_ref().unwrap().client().await;
        client.get(create_topic("Other", 1, "")).await;
        let (consumer_group, topic) = ("in-order".into(), topic.into());
        let commit = UpdateConsumerOffset { consumer_group, topic, queue_id: Some(0), commit_offset: Some(0) };
        client.get(Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&commit)).await;
    };
    scene.orderly_bystander().await;
    begin(0, "Other").await;
    begin(1, "Other").await;
    let refusal = scene.code(&grouped).await;
    assert_eq!(refusal, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "the orderly group consumes another topic");
    begin(1, TOPIC).await;
    assert_eq!(scene.code(&grouped).await, code::OK);
}

#[tokio::test]
async fn a_message_group_is_refused_where_nothing_would_keep_its_order() {
    let scene = Scene::start(Topics::Local, "").await;
    let grouped = |topic| sending(to(topic, message("a", |system| system.message_group = Some("order-1".into()))));
    assert_eq!(scene.code(&grouped(TOPIC)).await, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE);
    scene.topic("Keyed", 1, "+key.queues=broker-a:1").await;
    assert_eq!(scene.code(&grouped("Keyed")).await, code::OK);

    scene.receive(&receiving("Keyed", "broker-a")).await;
    let refusal = scene.code(&grouped(TOPIC)).await;
    assert_eq!(refusal, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "the orderly group consumes another topic");
    scene.receive(&scene.receiving()).await;
    assert_eq!(scene.code(&grouped(TOPIC)).await, code::OK);
}
