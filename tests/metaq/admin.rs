//! Answers to tools, from real tables and a real store.

use metaq::broker::BrokerError;
use metaq::broker::admin::facts::{DelayProgress, TimerFacts};
use metaq::broker::admin::health::Health;
use metaq::broker::admin::statistics::Statistics;
use metaq::broker::clients::{Clients, Connection, Registration};
use metaq::broker::offsets::{OffsetTable, PullStep, Who};
use metaq::broker::topics::{TopicRules, TopicTable};
use metaq::config::broker::BrokerConfig;
use metaq::env::{ConnectionId, Millis, Space};
use metaq::ops::admin::progress::{self, Wanted};
use metaq::ops::admin::queues::{EntryQuery, asked_subscription, entries};
use metaq::ops::admin::runtime::{Copies, Copy, RuntimeFacts, runtime_info};
use metaq::ops::admin::{clients, offsets, topics};
use metaq::proto::body::{ConsumeStats, ConsumerData, TopicConfig, TopicConfigSerializeWrapper, from_slice, to_vec};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::message::hash::java_hash;
use metaq::proto::message::system::BootOptions;
use metaq::proto::remoting::{Command, Language, request, response};
use metaq::store::FlushMode;
use serde::Serialize;
use serde_json::Value;

use super::store::support::{Running, START, World};

const WALL: Millis = Millis(START + 60_000);

/// A broker's tables around an open store: topic T with 2 queues, 5 messages in queue 0; group g consumed 3 of them and
/// pulled 4.
struct Broker {
    topics: TopicTable,
    clients: Clients,
    offsets: OffsetTable,
    statistics: Statistics,
    running: Running,
    _world: World,
}

async fn broker() -> Broker {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    for body in 0..5u8 {
        world.clock.0.fetch_add(1_000, std::sync::atomic::Ordering::Relaxed);
        running.send("T", 0, &[body; 10]).await.unwrap();
    }
    let rules = TopicRules { auto_create: true, validate_system: true, topics_max: 100 };
    let boot = BootOptions {
        cluster: "C",
        broker: "broker-a",
        auto_create_topic: true,
        default_topic_queues: 8,
        cluster_topic: true,
        broker_topic: true,
        trace_topic: false,
        trace_topic_name: "",
        timer: false,
        revive_queues: 8,
    };
    let mut topics = TopicTable::new(rules, &boot, TopicConfigSerializeWrapper::default(), WALL, &mut Vec::new());
    let order = TopicConfig { order: true, ..TopicConfig::new("Ordered", 1, 6) };
    topics.update(vec![TopicConfig::new("T", 2, 6), order], WALL, &mut Vec::new()).unwrap();
    let mut offsets = OffsetTable::new(1, 100);
    offsets.commit("g", ("T", 0), 3, (Who::Other, None), Millis(0), &mut Vec::new());
    let pull = PullStep {
        group: "g",
        topic: topics.get("T").unwrap().name(),
        queue_id: 0,
        from: 4,
        commit: None,
        by: Who::Other,
        holder: None,
    };
    offsets.pull(pull, Millis(0), &mut Vec::new());
    let statistics = Statistics::new(Millis(0), 10);
    Broker { topics, clients: Clients::new(100, 1000), offsets, statistics, running, _world: world }
}

impl Broker {
    fn join(&mut self, group: &str, subscriptions: &[(&str, &str)]) {
        let subscription = |(topic, tags): &(&str, &str)| SubscriptionData::new(topic, ExpressionType::Tag, tags, 1);
        let data = ConsumerData {
            group_name: group.to_owned(),
            subscription_data_set: subscriptions.iter().map(|pair| subscription(pair).unwrap()).collect(),
            ..ConsumerData::default()
        };
        let registration = Registration {
            connection: connection(7),
            client: "client-1",
            data: &data,
            fingerprint: 0,
            without_subscriptions: false,
            notify: true,
        };
        self.clients.consumers.register(&registration, Millis(500), &mut Vec::new());
    }

    fn progress(&self, group: &str, wanted: Wanted<'_>) -> Vec<progress::Progress> {
        progress::progress(group, wanted, self.topics.directory(), &self.clients, &self.offsets)
    }

    fn consume_stats(&self, wanted: Wanted<'_>) -> String {
        let progress = self.progress("g", wanted);
        text(progress::consume_stats("broker-a", &self.running.store, &self.statistics, &progress).unwrap())
    }
}

fn connection(id: u64) -> Connection {
    let peer = "10.0.0.9:55555".parse().unwrap();
    Connection { id: ConnectionId(id), peer, language: Language::Java, version: 479 }
}

fn text(body: impl Serialize) -> String {
    String::from_utf8(to_vec(&body)).unwrap()
}

fn refusal<T>(answer: Result<T, BrokerError>) -> (i32, String) {
    let error = answer.err().unwrap();
    (error.code(), error.to_string())
}

const QUEUE_0: &str = r#"{"brokerName":"broker-a","queueId":0,"topic":"T"}"#;
const QUEUE_1: &str = r#"{"brokerName":"broker-a","queueId":1,"topic":"T"}"#;

#[tokio::test]
async fn a_topics_statistics_list_every_queue() {
    let broker = broker().await;
    broker.statistics.topic("T").puts.add(50);
    broker.statistics.on_tick(Millis(10_000), 1);
    let stats = |topic| {
        let view = broker.topics.get(topic).map(|view| &**view);
        topics::topic_stats("broker-a", topic, view, &broker.running.store, &broker.statistics)
    };
    let expected = format!(
        r#"{{"offsetTable":{{{QUEUE_0}:{{"lastUpdateTimestamp":{},"maxOffset":5,"minOffset":0}},{QUEUE_1}:{{"lastUpdateTimestamp":0,"maxOffset":0,"minOffset":0}}}},"topicPutTps":5.0}}"#,
        START + 5_000
    );
    assert_eq!(text(stats("T").unwrap()), expected);
    assert_eq!(refusal(stats("U")), (response::TOPIC_NOT_EXIST, "topic[U] not exist".into()));
}

#[tokio::test]
async fn consume_stats_say_how_far_a_group_is() {
    let broker = broker().await;
    broker.statistics.group("T", "g").gets.add(20);
    broker.statistics.on_tick(Millis(10_000), 1);
    let expected = format!(
        r#"{{"consumeTps":2.0,"offsetTable":{{{QUEUE_0}:{{"brokerOffset":5,"consumerOffset":3,"lastTimestamp":{},"pullOffset":4}},{QUEUE_1}:{{"brokerOffset":0,"consumerOffset":0,"lastTimestamp":0,"pullOffset":0}}}}}}"#,
        START + 3_000
    );
    for wanted in [Wanted::All, Wanted::Topic("T"), Wanted::List("Gone;T;")] {
        assert_eq!(broker.consume_stats(wanted), expected, "{wanted:?}");
    }
    let nothing = r#"{"consumeTps":0.0,"offsetTable":{}}"#;
    assert_eq!(broker.consume_stats(Wanted::Topic("Gone")), nothing);
    let read: ConsumeStats = from_slice(expected.as_bytes()).unwrap();
    assert_eq!((read.total_diff(), read.total_inflight_diff()), (2, 1));
}

#[tokio::test]
async fn topics_that_nobody_subscribes_to_any_more_are_left_out() {
    let mut broker = broker().await;
    broker.join("g", &[("Ordered", "*")]);
    assert_eq!(broker.consume_stats(Wanted::All), r#"{"consumeTps":0.0,"offsetTable":{}}"#);
    broker.join("g", &[("Ordered", "*"), ("T", "*")]);
    assert!(broker.consume_stats(Wanted::All).contains(QUEUE_0));
}

#[test]
fn what_the_fields_ask_for() {
    for (topic, list, wanted) in [
        (None, None, Wanted::All),
        (Some(""), Some(" "), Wanted::All),
        (Some("T"), Some("U"), Wanted::Topic("T")),
        (None, Some("T;U"), Wanted::List("T;U")),
    ] {
        assert_eq!(Wanted::of(topic, list), wanted);
    }
}

#[tokio::test]
async fn the_whole_brokers_groups() {
    let broker = broker().await;
    let all = broker.progress("g", Wanted::All);
    let stats = |ordered_only| {
        let store = &broker.running.store;
        let statistics = &broker.statistics;
        text(progress::broker_consume_stats("broker-a", "a:1", store, statistics, &all, ordered_only).unwrap())
    };
    let body: Value = serde_json::from_str(&stats(true)).unwrap();
    assert_eq!(body["consumeStatsList"], Value::Array(Vec::new()), "T is not ordered");
    let body = stats(false);
    assert!(body.starts_with(r#"{"brokerAddr":"a:1","consumeStatsList":[{"g":[{"consumeTps":0.0,"#), "{body}");
    assert!(body.ends_with(r#""totalDiff":2,"totalInflightDiff":1}"#), "{body}");
}

#[tokio::test]
async fn time_spans_of_a_group() {
    let broker = broker().await;
    let progress = broker.progress("g", Wanted::Topic("T"));
    let body = text(progress::consume_time_span("broker-a", &broker.running.store, &progress[0], WALL).unwrap());
    let body: Value = serde_json::from_str(&body).unwrap();
    let times = |queue: usize| {
        let span = &body["consumeTimeSpanSet"][queue];
        ["minTimeStamp", "maxTimeStamp", "consumeTimeStamp", "delayTime"].map(|name| span[name].as_i64().unwrap())
    };
    assert_eq!(times(0), [START + 1_000, START + 5_000, START + 3_000, 56_000]);
    assert_eq!(times(1), [-1, -1, -1, 0], "an empty queue");
}

#[tokio::test]
async fn connections_of_groups() {
    let mut broker = broker().await;
    let refused = (response::CONSUMER_NOT_ONLINE, "the consumer group[g] not online".to_owned());
    assert_eq!(refusal(clients::consumer_connections("g", &broker.clients)), refused);
    broker.join("g", &[("T", "TagA")]);
    let body = text(clients::consumer_connections("g", &broker.clients).unwrap());
    let connections = r#"{"connectionSet":[{"clientAddr":"10.0.0.9:55555","clientId":"client-1","language":"JAVA","version":479}],"consumeFromWhere":""#;
    assert!(body.starts_with(connections), "{body}");
    let body: Value = serde_json::from_str(&body).unwrap();
    assert_eq!(body["subscriptionTable"]["T"]["tagsSet"], serde_json::json!(["TagA"]));
    for name in ["consumeType", "messageModel"] {
        assert!(body[name].is_string(), "{name}");
    }

    let refused = (response::SYSTEM_ERROR, "the producer group[p] not exist".to_owned());
    assert_eq!(refusal(clients::producer_connections("p", &broker.clients)), refused);
    broker.clients.producers.register("p", "client-2", connection(8), Millis(1_000));
    let body = text(clients::producer_connections("p", &broker.clients).unwrap());
    assert!(body.contains(r#""clientId":"client-2""#), "{body}");
    let body = text(clients::all_producers(&broker.clients, Millis(3_000), WALL));
    let expected = format!(
        r#"{{"data":{{"p":[{{"clientId":"client-2","language":"JAVA","lastUpdateTimestamp":{},"remoteIP":"10.0.0.9","version":479}}]}}}}"#,
        WALL.0 - 2_000
    );
    assert_eq!(body, expected);
}

#[tokio::test]
async fn who_consumes_what() {
    let mut broker = broker().await;
    broker.join("online", &[("T", "*")]);
    broker.clients.pull_subscriptions.note("puller", "T", (ExpressionType::Tag, "TagB", 1), Millis(0));
    let body = text(topics::groups_of_topic("T", &broker.clients, &broker.offsets));
    assert_eq!(body, r#"{"groupList":["g","online"]}"#);
    let body = text(topics::topics_of_group("g", "a:1", &broker.offsets));
    assert_eq!(body, r#"{"brokerAddr":"a:1","topicList":["T"]}"#);
    for (group, expression) in [("online", Some("*")), ("puller", Some("TagB")), ("g", None)] {
        let body: Value = serde_json::from_str(&text(clients::subscription(group, "T", &broker.clients))).unwrap();
        assert_eq!(body["group"], group);
        assert_eq!(body["subscriptionData"]["subString"].as_str(), expression);
    }
}

#[tokio::test]
async fn system_topics_and_unused_ones() {
    let mut broker = broker().await;
    let body: Value = serde_json::from_str(&text(topics::system_topics(&broker.topics))).unwrap();
    let names: Vec<&str> = body["topicList"].as_array().unwrap().iter().map(|name| name.as_str().unwrap()).collect();
    assert!(names.contains(&"C") && names.contains(&"broker-a") && names.contains(&"TBW102"), "{names:?}");
    assert!(!names.contains(&"T"), "{names:?}");
    broker.running.send("SCHEDULE_TOPIC_XXXX", 1, b"later").await.unwrap();
    broker.running.send("Unused", 0, b"left over").await.unwrap();
    let unused = topics::unused_topics(&broker.running.store.topics(), &broker.topics);
    assert_eq!(unused.iter().map(|topic| &**topic).collect::<Vec<_>>(), ["Unused"]);
}

#[tokio::test]
async fn offsets_beside_each_other() {
    let mut broker = broker().await;
    broker.offsets.commit("h", ("T", 0), 1, (Who::Other, None), Millis(0), &mut Vec::new());
    broker.offsets.commit("h", ("T", 1), 0, (Who::Other, None), Millis(0), &mut Vec::new());
    let correction = |compare, filter| {
        text(offsets::correction_offsets("T", compare, filter, &broker.offsets, &broker.running.store))
    };
    assert_eq!(correction("g", "x"), r#"{"correctionOffsets":{"0":1,"1":0}}"#);
    assert_eq!(correction("h", "h"), format!(r#"{{"correctionOffsets":{{"0":{max},"1":{max}}}}}"#, max = i64::MAX));
}

#[tokio::test]
async fn a_group_goes_on_where_another_is() {
    let mut broker = broker().await;
    broker.join("g", &[("Ordered", "*")]);
    let mut clone = |topic, offline| {
        let tables = (&**broker.topics.directory(), &broker.clients);
        offsets::clone_offsets("g", "copy", (topic, offline), tables, &mut broker.offsets, &mut Vec::new())
    };
    assert_eq!(clone(Some("T"), false), 0, "g does not subscribe to T any more");
    assert_eq!(clone(Some("Gone"), true), 0);
    assert_eq!(clone(None, true), 1, "all topics if none is named");
    assert_eq!(broker.offsets.committed_offset("copy", "T", 0), Some(3));
}

#[tokio::test]
async fn entries_of_a_queue() {
    let mut broker = broker().await;
    broker.join("g", &[("T", "TagA")]);
    let query = EntryQuery { topic: "T", queue_id: 0, index: 3, count: 10, group: Some("g") };
    let ask = |query: EntryQuery<'_>| {
        let subscription = asked_subscription(&query, &broker.clients);
        entries(&query, subscription, &broker.running.store)
    };
    let body: Value = serde_json::from_str(&text(ask(query).unwrap())).unwrap();
    assert_eq!((body["minQueueIndex"].as_i64(), body["maxQueueIndex"].as_i64()), (Some(0), Some(5)));
    let found = body["queueData"].as_array().unwrap();
    assert_eq!(found.len(), 2);
    assert_eq!(found[0]["tagsCode"].as_i64(), Some(i64::from(java_hash("TagA"))));
    assert_eq!(found[0]["eval"], true);
    assert!(found[1]["physicOffset"].as_i64() > found[0]["physicOffset"].as_i64());
    let body: Value =
        serde_json::from_str(&text(ask(EntryQuery { count: 1, group: Some("h"), ..query }).unwrap())).unwrap();
    assert_eq!(body["queueData"].as_array().unwrap().len(), 1);
    assert_eq!(body["filterData"], "h@T is not online!");
    for (query, remark) in [
        (EntryQuery { queue_id: 9, ..query }, "9@T is not exist!"),
        (EntryQuery { queue_id: -1, ..query }, "-1@T is not exist!"),
        (EntryQuery { index: 5, ..query }, "Index 5 of 0@T is not exist!"),
        (EntryQuery { index: -1, ..query }, "Index -1 of 0@T is not exist!"),
    ] {
        assert_eq!(refusal(ask(query)), (response::SYSTEM_ERROR, remark.to_owned()));
    }
    assert!(ask(EntryQuery { count: i32::MIN, ..query }).is_ok());
    assert!(ask(EntryQuery { count: i32::MAX, ..query }).is_ok());
}

#[tokio::test]
async fn runtime_info_has_every_key_that_tools_read() {
    let broker = broker().await;
    broker.statistics.broker.puts.add(5);
    broker.statistics.on_tick(Millis(10_000), 1);
    let space = Some(Space { total: 200 << 30, available: 50 << 30 });
    let config = BrokerConfig::default();
    let copy = |name: &str, behind, behind_ms, in_sync| Copy { name: name.into(), behind, behind_ms, in_sync };
    let slaves = [copy("1", Some(1536), 2500, true), copy("2", None, 0, false)];
    let facts = RuntimeFacts {
        config: &config,
        started: Millis(START),
        wall: WALL,
        space: (space, space),
        delays: &[DelayProgress { level: 3, delivered: 7, max: 9 }],
        parked_pulls: 4,
        copies: Some(Copies { needed: 2, in_sync: 2, slaves: &slaves }),
        timer: TimerFacts { seconds_behind: 1, not_taken_in: 2, under_way: 3 },
    };
    let table = runtime_info(&facts, &broker.running.store, &broker.statistics, &Health::default());
    for key in "putTps getTransferredTps getTransferedTps getTotalTps getFoundTps getMissTps \
        msgPutTotalYesterdayMorning msgPutTotalTodayMorning msgPutTotalTodayNow msgGetTotalYesterdayMorning \
        msgGetTotalTodayMorning msgGetTotalTodayNow sendThreadPoolQueueSize sendThreadPoolQueueHeadWaitTimeMills \
        pullThreadPoolQueueSize pullThreadPoolQueueHeadWaitTimeMills ackThreadPoolQueueSize \
        ackThreadPoolQueueHeadWaitTimeMills litePullThreadPoolQueueCapacity queryThreadPoolQueueSize \
        EndTransactionQueueSize pageCacheLockTimeMills earliestMessageTimeStamp commitLogDiskRatio \
        consumeQueueDiskRatio timerReadBehind timerOffsetBehind timerCongestNum timerEnqueueTps timerDequeueTps \
        brokerActive putMessageDistributeTime putLatency999 remainHowManyDataToFlush dispatchBehindBytes"
        .split_whitespace()
    {
        assert!(table.contains_key(key), "{key}");
    }
    for (key, value) in [
        ("bootTimestamp", "1700000000000"),
        ("runtime", "[ 0 days, 0 hours, 1 minutes, 0 seconds ]"),
        ("putTps", "0.0 0.0 0.0"),
        ("msgPutTotalTodayNow", "5"),
        ("putMessageTimesTotal", "5"),
        ("commitLogDiskRatio", "0.75"),
        ("haNodesNeeded", "2"),
        ("haNodesInSync", "2"),
        ("haSlaveInSync_1", "true"),
        ("haSlaveLagBytes_1", "1536"),
        ("haSlaveLagSeconds_1", "2.5"),
        ("haSlaveInSync_2", "false"),
        ("haSlaveLagBytes_2", "-1"),
        ("commitLogDirCapacity", "Total : 200.0 GiB, Free : 50.0 GiB."),
        ("earliestMessageTimeStamp", "1700000001000"),
        ("scheduleMessageOffset_3", "7,9"),
        ("pullThreadPoolQueueSize", "0"),
        ("parkedPulls", "4"),
    ] {
        assert_eq!(table[key], value, "{key}");
    }
}

#[tokio::test]
async fn settings_the_version_and_single_statistics() {
    let broker = crate::support::Broker::start("").await;
    let client = broker.client().await;
    assert_eq!(client.runtime_info().await["brokerVersionDesc"], "V5_3_3");
    let settings = client.get(Command::request(request::GET_BROKER_CONFIG)).await;
    assert!(settings.ext("version").unwrap().starts_with(r#"{"counter":"#));
    assert!(String::from_utf8(settings.body).unwrap().contains("brokerClusterName=DefaultCluster\n"));

    let view =
        Command::request(request::VIEW_BROKER_STATS_DATA).with("statsName", "TOPIC_PUT_NUMS").with("statsKey", "T");
    let missing = client.ask(view.clone()).await;
    let remark = missing.remark.as_deref();
    assert_eq!((missing.code, remark), (response::SYSTEM_ERROR, Some("The stats <TOPIC_PUT_NUMS> <T> not exist")));
    broker.backend().node.statistics.topic("T");
    let empty = r#"{"avgpt":0.0,"sum":0,"tps":0.0}"#;
    let expected = format!(r#"{{"statsDay":{empty},"statsHour":{empty},"statsMinute":{empty}}}"#);
    assert_eq!(String::from_utf8(client.get(view).await.body).unwrap(), expected);
}
