//! What the broker answers to requests of slaves and tools about the timer, and which requests of RocketMQ it refuses.

use metaq::proto::remoting::requests::ExchangeBrokerHaInfo;
use metaq::proto::remoting::{Command, request, response};

use super::bad_input::broker_request;
use crate::support::{Broker, Client, create_group, eventually};

/// Requests of RocketMQ to a broker that metaq does not know, each answered with REQUEST_CODE_NOT_SUPPORTED: the
/// first access control, what a master orders its slaves to do, and the rollback of Apache's RocksDB store for POP.
const REFUSED: &[i32] = &[
    request::UPDATE_AND_CREATE_ACL_CONFIG,
    request::DELETE_ACL_CONFIG,
    request::GET_BROKER_CLUSTER_ACL_INFO,
    request::UPDATE_GLOBAL_WHITE_ADDRS_CONFIG,
    request::GET_BROKER_CLUSTER_ACL_CONFIG,
    request::RESET_MASTER_FLUSH_OFFSET,
    request::POP_ROLLBACK,
    // Only with failover.
    request::GET_BROKER_EPOCH_CACHE,
];

/// Requests that go to clients or NameServers: a broker answers nothing of them.
const OTHERS: &[i32] = &[
    request::CHECK_TRANSACTION_STATE,
    request::NOTIFY_CONSUMER_IDS_CHANGED,
    request::PUT_KV_CONFIG,
    request::GET_KV_CONFIG,
    request::DELETE_KV_CONFIG,
    request::REGISTER_BROKER,
    request::UNREGISTER_BROKER,
    request::GET_ROUTEINFO_BY_TOPIC,
    request::GET_BROKER_CLUSTER_INFO,
    request::WIPE_WRITE_PERM_OF_BROKER,
    request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER,
    request::DELETE_TOPIC_IN_NAMESRV,
    request::REGISTER_TOPIC_IN_NAMESRV,
    request::GET_KVLIST_BY_NAMESPACE,
    request::RESET_CONSUMER_CLIENT_OFFSET,
    request::GET_CONSUMER_STATUS_FROM_CLIENT,
    request::GET_TOPICS_BY_CLUSTER,
    request::GET_SYSTEM_TOPIC_LIST_FROM_NS,
    request::GET_UNIT_TOPIC_LIST,
    request::GET_HAS_UNIT_SUB_TOPIC_LIST,
    request::GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST,
    request::UPDATE_NAMESRV_CONFIG,
    request::GET_NAMESRV_CONFIG,
    request::QUERY_DATA_VERSION,
    request::PUSH_REPLY_MESSAGE_TO_CLIENT,
    request::ADD_WRITE_PERM_OF_BROKER,
    request::GET_BROKER_MEMBER_GROUP,
    request::BROKER_HEARTBEAT,
    request::NOTIFY_MIN_BROKER_ID_CHANGE,
    request::NOTIFY_UNSUBSCRIBE_LITE,
    request::CONTROLLER_ELECT_MASTER,
    request::CONTROLLER_GET_METADATA_INFO,
    request::CONTROLLER_GET_SYNC_STATE_DATA,
    request::CLEAN_BROKER_DATA,
];

/// Every code of RocketMQ's is either answered or in one of the lists, so none is forgotten.
#[tokio::test]
async fn every_code_is_answered_or_refused_as_not_supported() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for code in (0..4096).chain(200_000..200_256).filter(|code| request::name(*code).is_some()) {
        let listed = REFUSED.contains(&code) || OTHERS.contains(&code);
        assert_eq!(broker_request(code).is_none(), listed, "{code} is in one of two lists");
        if listed {
            let answer = client.ask(Command::request(code)).await;
            let remark = format!(" request type {code} not supported");
            assert_eq!(answer.code, response::REQUEST_CODE_NOT_SUPPORTED, "{code}");
            assert_eq!(answer.remark, Some(remark));
        }
    }
}

async fn runtime(client: &Client, keys: [&str; 3]) -> [String; 3] {
    let table = client.runtime_info().await;
    keys.map(|key| table[key].clone())
}

#[tokio::test]
async fn the_timer_says_how_far_it_is() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let keys = ["timerReadBehind", "timerOffsetBehind", "timerCongestNum"];
    assert_eq!(runtime(&client, keys).await, ["0", "0", "0"]);
    for body in ["a", "b", "c"] {
        client.send("Orders", body, &[("TIMER_DELAY_SEC", "3600")]).await;
    }
    client.send("Orders", "now", &[("TIMER_DELAY_MS", "1")]).await;
    client.wait_messages("cg", "Orders", 0).await;
    let before = broker.env.clock.now();
    let waiting = || async { client.get(Command::request(request::GET_TIMER_METRICS)).await.body };
    let metrics = eventually(async || {
        let metrics: serde_json::Value = serde_json::from_slice(&waiting().await).unwrap();
        (metrics["timingCount"]["rmq_sys_wheel_timer"]["count"] == 3).then_some(metrics)
    })
    .await;
    assert!(metrics["dataVersion"]["timestamp"].is_i64(), "{metrics}");
    assert_eq!(runtime(&client, keys).await, ["0", "0", "0"], "what waits for its time is not late");

    let checkpoint = client.get(Command::request(request::GET_TIMER_CHECK_POINT)).await.body;
    assert_eq!(checkpoint.len(), 56);
    let numbers: Vec<i64> = checkpoint.as_chunks::<8>().0.iter().map(|bytes| i64::from_be_bytes(*bytes)).collect();
    let [read, flushed, next, master_next, state, timestamp, _] = numbers[..] else { panic!("{numbers:?}") };
    assert!((0..=60_000).contains(&(before.0 - read)), "read up to {read}, now is {}", before.0);
    assert_eq!((flushed, next, master_next, state), (0, 4, 4, 0));
    assert!(timestamp > 0);
}

#[tokio::test]
async fn a_master_tells_where_slaves_reach_it() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    let answer = client.get(Command::request(request::EXCHANGE_BROKER_HA_INFO)).await;
    let fields = answer.ext_fields().unwrap();
    let info = ExchangeBrokerHaInfo::decode(&fields).unwrap();
    assert_eq!(info.master_address.as_deref(), Some(broker.address().to_string().as_str()));
    let ha = broker.handle().ha_address().unwrap().port();
    assert_eq!(info.master_ha_address, Some(format!("127.0.0.1:{ha}").into()));
    assert!(info.master_flush_offset.is_some());
    let order = ExchangeBrokerHaInfo {
        master_ha_address: Some("127.0.0.1:1".into()),
        master_flush_offset: None,
        master_address: None,
    };
    let refused = client.ask(Command::request(request::EXCHANGE_BROKER_HA_INFO).with_ext(&order)).await;
    assert_eq!(refused.code, response::REQUEST_CODE_NOT_SUPPORTED, "a broker's master is what the NameServers say");
}

/// The loop is that of Apache's tools 5.5.1, which end one row before the total.
#[tokio::test]
async fn apaches_tools_get_every_topic_and_group_in_numbered_pages() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for (code, [start, rows_max, total], table) in [
        (request::GET_ALL_TOPIC_CONFIG, ["topicSeq", "maxTopicNum", "totalTopicNum"], "topicConfigTable"),
        (
            request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
            ["groupSeq", "maxGroupNum", "totalGroupNum"],
            "subscriptionGroupTable",
        ),
    ] {
        let names_in = |answer: &Command| {
            let body: serde_json::Value = serde_json::from_slice(&answer.body).unwrap();
            Vec::from_iter(body[table].as_object().unwrap().keys().cloned())
        };
        let page = |from: i64, size: i64| {
            client.get(Command::request(code).with(start, &from.to_string()).with(rows_max, &size.to_string()))
        };
        let all = names_in(&client.get(Command::request(code)).await);
        let count = all.len() as i64;
        assert!(count > 4, "the broker's own rows fill several pages");
        for size in [-1, 0, 1, 2, count - 1, count, 2000] {
            let mut names = Vec::new();
            while names.len() < all.len() - 1 {
                let answer = page(names.len() as i64, size).await;
                assert_eq!(answer.ext(total), Some(&*count.to_string()));
                let rows = names_in(&answer);
                assert!((1..=size.max(1) + 1).contains(&(rows.len() as i64)), "{size}: {rows:?}");
                names.extend(rows);
            }
            assert_eq!(names, all, "pages of {size}");
        }
        assert!(names_in(&page(count + 5, 2).await).is_empty());
    }
}

/// `group delete --idle` asks so for each batch.
#[tokio::test]
async fn the_summaries_of_groups_can_be_narrowed_to_a_range_of_names() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for name in ["a", "b", "c", "d"] {
        client.get(create_group(serde_json::json!({ "groupName": name }).to_string())).await;
    }
    for (first, last, names) in [("b", "c", "bc"), ("aa", "z", "bcd"), ("c", "b", "")] {
        let answer = client.get(Command::request(70033).with("firstName", first).with("lastName", last)).await;
        let body: serde_json::Value = serde_json::from_slice(&answer.body).unwrap();
        let rows = body["rows"].as_array().unwrap();
        assert_eq!(String::from_iter(rows.iter().map(|row| row["group"].as_str().unwrap())), names);
    }
}
