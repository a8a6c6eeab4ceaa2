//! Every message that a consumer group is owed reaches it, or is recorded as missed (INV-ACC-1 to 4).

use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use metaq::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, MessageModel};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::remoting::{Command, Language, own_request, request, response};
use serde_json::{Value, json};

use crate::store::support::copy_tree;
use crate::support::{
    Broker, Client, Cluster, Message, Tools, commit_offset, create_group, create_topic, delete_topic, eventually,
    heartbeat_of, machine, messages, next_offset, pull_command, query_offset, send_command, update_settings,
};

/// No queue with a message is young.
const OLD_LOG: &str = "accessMessageInMemoryMaxRatio=0\n";
const HOUR_MS: i64 = 3_600_000;

fn push() -> ConsumerData {
    ConsumerData { group_name: "cg".into(), ..Default::default() }
}

fn pull() -> ConsumerData {
    ConsumerData { consume_type: ConsumeType::ConsumeActively, ..push() }
}

fn broadcasting() -> ConsumerData {
    ConsumerData { message_model: MessageModel::Broadcasting, ..push() }
}

fn with(mut command: Command, field: &str, value: impl ToString) -> Command {
    command.ext.set(field, &value.to_string());
    command
}

/// A pull of `Orders` by Java's `DefaultLitePullConsumer`.
fn lite_pull(queue: i32, offset: i64) -> Command {
    with(with(pull_command("cg", "Orders", offset, Duration::ZERO), "sysFlag", 22), "queueId", queue)
}

/// A pull of queue 0 by a push consumer that has finished all before it.
fn push_pull(offset: i64) -> Command {
    with(with(pull_command("cg", "Orders", offset, Duration::ZERO), "sysFlag", 5), "commitOffset", offset)
}

/// Sends `count` messages to a queue of `Orders`, in later milliseconds than whatever came before.
async fn send(client: &Client, queue: i32, count: usize) {
    tokio::time::sleep(Duration::from_millis(3)).await;
    for _ in 0..count {
        client.get(with(send_command("Orders", "body", &[]), "e", queue)).await;
    }
    tokio::time::sleep(Duration::from_millis(3)).await;
}

/// The code and the next offset of a pull's response.
async fn outcome(client: &Client, pull: Command) -> (i32, i64) {
    let answer = client.ask(pull).await;
    (answer.code, next_offset(&answer))
}

async fn report(client: &Client, group: &str) -> Value {
    let answer = client.get(Command::request(own_request::GET_GROUP_REPORT).with("group", group)).await;
    serde_json::from_slice(&answer.body).unwrap()
}

/// Each recorded miss of `cg` as `[queue, from, to, cause]`.
async fn missed(client: &Client) -> Value {
    let report = report(client, "cg").await;
    let queues = report["missed"].as_array().unwrap().iter();
    let rows = queues.flat_map(|queue| {
        queue["misses"].as_array().unwrap().iter().map(|it| json!([queue["queue"], it["from"], it["to"], it["cause"]]))
    });
    rows.collect()
}

/// The group's position in each queue of `Orders`, as its lag counts from there.
async fn positions(client: &Client, group: &str) -> Vec<i64> {
    let report = report(client, group).await;
    let topic = report["topics"].as_array().unwrap().iter().find(|topic| topic["topic"] == "Orders");
    let queues = topic.into_iter().flat_map(|topic| topic["queues"].as_array().unwrap());
    queues.map(|queue| queue["committed"].as_i64().unwrap()).collect()
}

/// `member` has read ten messages, and a power cut has taken the last five of them.
async fn after_a_power_cut(member: ConsumerData) -> Broker {
    let broker = Broker::start("").await;
    send(&broker.client().await, 0, 5).await;
    let synced = tempfile::tempdir().unwrap();
    let broker = broker.restarted_after(async |_, root| copy_tree(root, synced.path())).await;
    let client = broker.client().await;
    send(&client, 0, 5).await;
    client.join_as(member.clone(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 0)).await, (response::SUCCESS, 10));
    if member.message_model == MessageModel::Clustering {
        client.get(commit_offset("cg", 10)).await;
    }
    cut_power(broker, synced.path()).await
}

/// Restarts a broker with its present tables, and with the log of the earlier copy `synced`.
async fn cut_power(broker: Broker, synced: &Path) -> Broker {
    broker
        .restarted_after(async |_, root| {
            copy_tree(&root.join("config"), &synced.join("config"));
            std::fs::remove_dir_all(root).unwrap();
            copy_tree(synced, root);
            std::fs::write(root.join("abort"), "").unwrap();
        })
        .await
}

#[tokio::test]
async fn after_a_power_cut_a_running_consumer_gets_the_messages_that_reuse_its_offsets() {
    for (member, stale, sent) in [(push(), push_pull(10), 10), (pull(), lite_pull(0, 10), 3)] {
        // A second, orderly restart does not forget that offsets were reused.
        let broker = after_a_power_cut(member.clone()).await;
        send(&broker.client().await, 0, sent).await;
        let broker = broker.restarted().await;
        let client = broker.client().await;
        assert_ne!(client.ask(commit_offset("cg", 10)).await.code, response::SUCCESS);
        assert_eq!(outcome(&client, stale).await, (response::PULL_OFFSET_MOVED, 5));

        client.join_as(member, 1).await;
        assert_eq!(outcome(&client, lite_pull(0, 5)).await, (response::SUCCESS, 5 + sent as i64));
        client.ask(commit_offset("cg", 10)).await;
        assert_eq!((client.committed("cg").await, missed(&client).await), (5, json!([])));
    }
}

#[tokio::test]
async fn a_broadcasting_member_is_led_back_with_the_code_that_every_client_follows() {
    let broker = after_a_power_cut(broadcasting()).await;
    let client = broker.client().await;
    send(&client, 0, 10).await;
    client.join_as(broadcasting(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::PULL_RETRY_IMMEDIATELY, 5));

    client.get(delete_topic("Orders")).await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 0, 12).await;
    assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::PULL_RETRY_IMMEDIATELY, 15));
    assert_eq!(outcome(&client, lite_pull(0, 15)).await, (response::SUCCESS, 27));

    // A new member begins where this log says that the queue ends.
    let newcomer = broker.client().await;
    newcomer.get(heartbeat_of("new", broadcasting())).await;
    newcomer.get(Command::request(request::GET_MAX_OFFSET).with("topic", "Orders").with("queueId", "0")).await;
    assert_eq!(outcome(&newcomer, lite_pull(0, 27)).await, (response::PULL_NOT_FOUND, 27));
}

#[tokio::test]
async fn a_broadcasting_member_that_has_followed_is_led_back_until_it_has_passed_its_old_offset() {
    let mut broker = after_a_power_cut(broadcasting()).await;
    for (sent, end) in [(2, 7), (28, 35)] {
        let client = broker.client().await;
        send(&client, 0, sent).await;
        client.join_as(broadcasting(), 1).await;
        assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::PULL_RETRY_IMMEDIATELY, 5), "{end}");
        let mut next = 5;
        while next < end {
            next = outcome(&client, lite_pull(0, next)).await.1;
        }
        client.ask(lite_pull(0, end)).await;
        broker = broker.restarted().await;
    }
    let client = broker.client().await;
    client.join_as(broadcasting(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 35)).await, (response::PULL_NOT_FOUND, 35));
}

#[tokio::test]
async fn after_a_restore_a_group_that_the_copy_lacks_gets_all_new_messages() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 0, 5).await;
    client.add_first_group("Orders").await;
    let copy = tempfile::tempdir().unwrap();
    let broker = broker.restarted_after(async |_, root| copy_tree(root, copy.path())).await;
    let broker = cut_power(broker, copy.path()).await;
    let client = broker.client().await;
    send(&client, 0, 20).await;
    send(&client, 1, 20).await;

    assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::PULL_RETRY_IMMEDIATELY, 10));
    assert_eq!(outcome(&client, lite_pull(1, 5)).await, (response::PULL_OFFSET_MOVED, 0));
    assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::PULL_OFFSET_MOVED, 5));
    assert_eq!(outcome(&client, lite_pull(0, 5)).await, (response::SUCCESS, 25));
    let receive = Command::request(request::POP_MESSAGE).with("consumerGroup", "receiver").with("topic", "Orders");
    let receive = receive.with("queueId", "0").with("maxMsgNums", "32").with("invisibleTime", "600000");
    assert_eq!(messages(&client.get(receive.with("initMode", "1")).await.body).len(), 20);
}

#[tokio::test]
async fn after_a_power_cut_a_stopped_broadcasting_member_is_led_back_also_in_a_queue_that_was_removed() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    for queue in 0..2 {
        send(&client, queue, 5).await;
    }
    let synced = tempfile::tempdir().unwrap();
    let broker = broker.restarted_after(async |_, root| copy_tree(root, synced.path())).await;
    let client = broker.client().await;
    client.join_as(broadcasting(), 1).await;
    for queue in 0..2 {
        send(&client, queue, 5).await;
        client.get(lite_pull(queue, 0)).await;
    }
    client.get(create_topic("Orders", 1, "")).await;

    let broker = cut_power(broker, synced.path()).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    for queue in 0..2 {
        send(&client, queue, 10).await;
    }
    let is_led_back = async |client: &Client, member: &str| {
        client.get(heartbeat_of(member, broadcasting())).await;
        for queue in 0..2 {
            let led = outcome(client, lite_pull(queue, 10)).await;
            assert_eq!(led, (response::PULL_RETRY_IMMEDIATELY, 5), "{member} in queue {queue}");
            client.get(lite_pull(queue, 5)).await;
        }
    };
    is_led_back(&client, "running").await;

    // An orderly restart ends the wait for the running members, but not that for a stopped one.
    let broker = broker.restarted().await;
    is_led_back(&broker.client().await, "stopped").await;
}

#[tokio::test]
async fn a_broadcasting_pull_consumer_that_pulls_before_its_heartbeat_leaves_its_group_no_position() {
    let broker = Broker::start("").await;
    send(&broker.client().await, 0, 3).await;
    // First as a new group, and then after a reconnect.
    for _ in 0..2 {
        let client = broker.client().await;
        client.get(lite_pull(0, 0)).await;
        client
            .get(heartbeat_of("c", ConsumerData { consume_type: ConsumeType::ConsumeActively, ..broadcasting() }))
            .await;
        client.ask(lite_pull(0, 3)).await;
        assert_eq!(report(&client, "cg").await["knownTopics"], json!([]));
    }
}

#[tokio::test]
async fn a_consumer_that_outlives_its_brokers_volume_gets_all_of_the_new_store() {
    for (has_heartbeat, sent) in [(false, 3), (true, 3), (true, 15)] {
        let broker = Broker::start("").await;
        let client = broker.client().await;
        send(&client, 0, sent).await;
        if has_heartbeat {
            client.join_as(push(), 1).await;
            client.ask(commit_offset("cg", 10)).await;
        }
        assert_eq!(outcome(&client, push_pull(10)).await, (response::PULL_OFFSET_MOVED, 0), "{sent}");
    }
}

#[tokio::test]
async fn a_broadcasting_member_that_outlives_its_brokers_volume_gets_all_of_the_new_store() {
    for (pulls_first, age_ms, expected) in [(false, HOUR_MS, 0), (true, HOUR_MS, 0), (false, 0, 4)] {
        let broker = Broker::start("").await;
        let client = broker.client().await;
        send(&client, 0, 4).await;
        let pull = || Command { language: Language::Cpp, ..with(lite_pull(0, 4), "sysFlag", 4) };
        if pulls_first {
            client.ask(pull()).await;
        }
        client.join_as(broadcasting(), machine().0.clock.now().0 - age_ms).await;
        assert_eq!(outcome(&client, pull()).await.1, expected, "{pulls_first} {age_ms}");
    }
}

#[tokio::test]
async fn a_stopped_group_is_owed_a_topic_that_was_created_again_however_late_it_returns() {
    let (env, ahead_ms) = machine();
    let broker = Broker::start_in(env, OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0, 2).await;
    client.join_as(push(), 1).await;
    // This group has only the offsets of a tool.
    client.get(create_group(r#"{"groupName":"prepared"}"#)).await;
    client.get(commit_offset("prepared", 2)).await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    client.get(delete_topic("Orders")).await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 0, 4).await;
    assert_eq!([positions(&client, "cg").await, positions(&client, "prepared").await], [[2, 0], [2, 0]]);

    let broker = broker.restarted_after(async |_, _| ahead_ms.store(25 * HOUR_MS, Ordering::Relaxed)).await;
    let client = broker.client().await;
    client.join_as(push(), 1).await;
    assert_eq!([client.first_offset("cg").await, client.first_offset("prepared").await], [Some(2); 2]);
}

#[tokio::test]
async fn a_broadcasting_members_offset_skips_nothing_of_a_topic_that_was_created_again_a_week_later() {
    let (env, ahead_ms) = machine();
    let broker = Broker::start_in(env, OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0, 20).await;
    client.join_as(broadcasting(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 0)).await, (response::SUCCESS, 20));
    client.get(delete_topic("Orders")).await;

    let broker = broker.restarted_after(async |_, _| ahead_ms.store(170 * HOUR_MS, Ordering::Relaxed)).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 0, 30).await;
    let broker = broker.restarted_after(async |_, _| ahead_ms.store(200 * HOUR_MS, Ordering::Relaxed)).await;
    let client = broker.client().await;
    client.join_as(broadcasting(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 20)).await, (response::SUCCESS, 50));
}

#[tokio::test]
async fn a_group_that_is_created_again_has_lost_none_of_its_predecessors_retries() {
    let cluster = Cluster::with_orders(1, 1).await;
    let tools = Tools::new(cluster.nameserver());
    let client = cluster.broker(0).client().await;
    for _ in 0..2 {
        client.get(delete_topic("%RETRY%cg")).await;
        client.send("%RETRY%cg", "again", &[]).await;
    }
    client.get(commit_offset("cg", 0)).await;
    let lag = tools.run_async("group lag cg --format {topic},{lag},{expired}").await;
    assert!(lag.out.lines().any(|line| line == "%RETRY%cg,1,0"), "{lag:?}");
}

#[tokio::test]
async fn the_backlog_of_a_deleted_topic_is_no_miss_in_the_next_and_its_queues_are_young() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send(&client, 0, 10).await;
    client.join_as(push(), 1).await;
    client.get(delete_topic("Orders")).await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 0, 3).await;
    client.get(commit_offset("cg", 4)).await;
    assert_eq!(outcome(&client, lite_pull(0, 4)).await, (response::PULL_OFFSET_MOVED, 10));
    assert_eq!((positions(&client, "cg").await, missed(&client).await), (vec![10], json!([])));

    let broker = broker.restarted().await;
    let second = broker.client().await;
    second.join_as(ConsumerData { group_name: "second".into(), ..push() }, 1).await;
    assert_eq!(second.first_offset("second").await, Some(10));
}

#[tokio::test]
async fn a_subscription_counts_also_if_its_topic_comes_later() {
    for member in [push(), pull()] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"end"}}"#)).await;
        client.join_as(member.clone(), 1).await;
        let broker = broker.restarted().await;
        let client = broker.client().await;
        send(&client, 0, 5).await;
        client.join_as(member, broker.env.clock.now().0).await;
        assert_eq!(client.first_offset("cg").await, Some(0));
    }
}

#[tokio::test]
async fn a_group_that_begins_at_the_end_gets_what_is_sent_between_its_start_and_its_first_heartbeat() {
    let subscription = |topic, version| SubscriptionData::new(topic, ExpressionType::Tag, "*", version).unwrap();
    for (member, is_renewed) in [(pull(), false), (push(), true)] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"end"}}"#)).await;
        send(&client, 0, 2).await;
        let started = broker.env.clock.now().0;
        send(&client, 0, 3).await;
        let subscription_data_set = match is_renewed {
            true => vec![subscription("Orders", broker.env.clock.now().0), subscription("%RETRY%cg", started)],
            false => vec![subscription("Orders", started)],
        };
        client.get(heartbeat_of("c", ConsumerData { subscription_data_set, ..member })).await;
        assert_eq!(client.first_offset("cg").await, Some(2));
    }

    // A consumer that assigns queues to itself tells no time, and asks before any heartbeat.
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"end"}}"#)).await;
    send(&client, 0, 1).await;
    assert_eq!(client.first_offset("cg").await, Some(0));
}

/// Two queues have five old messages each. A pull consumer without a heartbeat has got one more in queue 0.
async fn with_assigned_consumer() -> Cluster {
    let cluster = Cluster::start(1, OLD_LOG).await;
    cluster.make_topic("Orders", 2).await;
    let client = cluster.broker(0).client().await;
    send(&client, 0, 5).await;
    send(&client, 1, 5).await;
    client.add_first_group("Orders").await;
    assert_eq!(client.first_offset("cg").await, None);
    assert_eq!(outcome(&client, lite_pull(0, 5)).await, (response::PULL_NOT_FOUND, 5));
    send(&client, 0, 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 5)).await, (response::SUCCESS, 6));
    client.get(commit_offset("cg", 6)).await;
    cluster
}

#[tokio::test]
async fn a_pull_consumer_keeps_its_position_in_a_queue_where_it_has_never_committed() {
    let mut cluster = with_assigned_consumer().await;
    let tools = Tools::new(cluster.nameserver());
    let client = cluster.broker(0).client().await;
    assert_eq!(positions(&client, "cg").await, [6, 5]);
    send(&client, 1, 3).await;

    // A clone gets the same position, and a start that is set later changes none.
    assert_eq!(tools.run_async("group clone cg copy --yes").await.code, Some(0));
    assert_eq!(tools.run_async("group update cg --start begin").await.code, Some(0));
    let broker = cluster.brokers[0].take().unwrap().restarted().await;
    let client = broker.client().await;
    client.join_as(pull(), 1).await;
    assert_eq!([positions(&client, "cg").await, positions(&client, "copy").await], [[6, 5], [6, 5]]);
    assert_eq!(client.ask(with(query_offset("cg", true), "queueId", 1)).await.code, response::QUERY_NOT_FOUND);
    assert_eq!(outcome(&client, lite_pull(1, 8)).await, (response::PULL_OFFSET_MOVED, 5));
    assert_eq!((outcome(&client, lite_pull(1, 5)).await, missed(&client).await), ((response::SUCCESS, 8), json!([])));
}

#[tokio::test]
async fn a_pull_consumer_that_has_never_committed_goes_on_where_its_pulls_began() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    client.add_first_group("Orders").await;
    for queue in [0, 1] {
        send(&client, queue, 5).await;
    }
    for queue in [0, 1] {
        client.ask(lite_pull(queue, 5)).await;
        send(&client, queue, 3).await;
    }
    // It fetches queue 0 to its end, and crashes.
    for from in [5, 8] {
        client.ask(lite_pull(0, from)).await;
    }
    let broker = broker.restarted().await;
    let client = broker.client().await;
    for queue in [0, 1] {
        assert_eq!(client.get(with(query_offset("cg", true), "queueId", queue)).await.ext("offset"), Some("5"));
    }
}

#[tokio::test]
async fn a_topics_first_group_gets_all_its_messages_and_a_later_one_only_new_ones() {
    for member in [push(), pull()] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        send(&client, 0, 5).await;
        assert_eq!(client.first_offset("cg").await, Some(0), "before its heartbeat");
        client.join_as(member, 1).await;
        assert_eq!(client.first_offset("cg").await, Some(0));
        let later = broker.client().await;
        later.join_as(ConsumerData { group_name: "later".into(), ..push() }, 1).await;
        assert_eq!(later.first_offset("later").await, Some(5));
    }
}

#[tokio::test]
async fn a_consumers_first_pull_gives_its_group_a_position_in_each_queue_without_a_heartbeat() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 0, 10).await;
    send(&client, 1, 5).await;
    client.add_first_group("Orders").await;
    let by_code = Command { code: request::LITE_PULL_MESSAGE, ..with(lite_pull(0, 4), "sysFlag", 4) };
    for (group, command) in [("flag", lite_pull(0, 4)), ("code", by_code), ("commit", push_pull(4))] {
        client.get(with(command, "consumerGroup", group)).await;
        assert_eq!(positions(&client, group).await, [4, 5], "{group}");
    }
}

#[tokio::test]
async fn a_consumer_with_offsets_of_its_own_has_no_lag_and_gets_all_of_a_topic_that_was_created_again() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0, 10).await;
    // A new store knows of no earlier log, so the first `seek` works.
    assert_eq!(outcome(&client, lite_pull(0, 4)).await, (response::SUCCESS, 10));
    client.ask(lite_pull(0, 10)).await;
    assert_eq!((positions(&client, "cg").await, missed(&client).await), (vec![10], json!([])));

    client.get(delete_topic("Orders")).await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 0, 15).await;
    assert_eq!(outcome(&client, lite_pull(0, 10)).await, (response::SUCCESS, 25));
}

#[tokio::test]
async fn a_reset_and_its_undo_read_the_position_that_the_lag_counts_from() {
    let cluster = Cluster::start(1, OLD_LOG).await;
    cluster.make_topic("Orders", 2).await;
    let tools = Tools::new(cluster.nameserver());
    let client = cluster.broker(0).client().await;
    send(&client, 1, 7).await;
    client.join_as(ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromFirstOffset, ..push() }, 1).await;
    client.get(commit_offset("cg", 0)).await;
    assert_eq!(positions(&client, "cg").await, [0, 0]);

    let plan = tools.run_async("group reset cg Orders --to end --dry-run --json").await.out;
    assert!(plan.contains("-7") && !plan.contains("null"), "{plan}");
    assert_eq!(tools.run_async("group reset cg Orders --to end --yes").await.code, Some(0));
    assert_eq!(tools.run_async("group reset cg Orders --undo --yes").await.code, Some(0));
    assert_eq!(positions(&client, "cg").await, [0, 0]);
}

#[tokio::test]
async fn a_removed_queue_is_missed_by_a_cpp_pull_consumer_that_has_sent_no_heartbeat_yet() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 1, 1).await;
    let pull = Command { language: Language::Cpp, ..with(lite_pull(1, 0), "sysFlag", 4) };
    assert_eq!(outcome(&client, pull).await, (response::SUCCESS, 1));
    send(&client, 1, 3).await;
    client.get(create_topic("Orders", 1, "")).await;
    assert_eq!(missed(&client).await, json!([[1, 0, 4, "removedQueue"]]));
}

#[tokio::test]
async fn a_removed_queue_is_missed_until_it_returns_and_a_later_group_begins_there_by_its_start() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 1, 4).await;
    client.join_as(push(), 1).await;
    client.get(create_topic("Orders", 1, "")).await;
    assert_eq!(missed(&client).await, json!([[1, 0, 4, "removedQueue"]]));

    // The plan of a reset does not list that queue, so the reset leaves it alone.
    let reset = Command::request(request::INVOKE_BROKER_TO_RESET_OFFSET).with("topic", "Orders").with("group", "cg");
    client.get(reset.with("timestamp", "-1").with("isForce", "true")).await;
    assert_eq!(missed(&client).await, json!([[1, 0, 4, "removedQueue"]]));

    client.get(create_group(r#"{"groupName":"later","attributes":{"+start":"end"}}"#)).await;
    client.join_as(ConsumerData { group_name: "later".into(), ..push() }, 1).await;
    client.get(create_topic("Orders", 3, "")).await;
    assert_eq!([positions(&client, "cg").await, positions(&client, "later").await], [[0, 0, 0], [0, 4, 0]]);
    assert_eq!(missed(&client).await, json!([]));
}

#[tokio::test]
async fn a_seek_is_recorded_until_the_group_gets_the_messages() {
    let mut cluster = Cluster::with_orders(1, 1).await;
    let tools = Tools::new(cluster.nameserver());
    let client = cluster.broker(0).client().await;
    client.join_as(pull(), 1).await;
    client.ask(lite_pull(0, 0)).await;
    send(&client, 0, 10).await;
    assert_eq!(outcome(&client, lite_pull(0, 7)).await, (response::SUCCESS, 10));

    let broker = cluster.brokers[0].take().unwrap().restarted().await;
    let client = broker.client().await;
    assert_eq!(missed(&client).await, json!([[0, 0, 7, "seek"]]));
    assert_eq!(report(&client, "cg").await["passedOver"], json!({ "Orders": 7 }));
    eventually(async || tools.run_async("group reset cg Orders --to begin --yes").await.code == Some(0)).await;
    assert_eq!(tools.run_async("group reset cg Orders --undo --yes").await.code, Some(0));
    assert_eq!(missed(&client).await, json!([[0, 0, 7, "seek"]]));
    assert_eq!(tools.run_async("group reset cg Orders --to begin --yes").await.code, Some(0));
    client.join_as(pull(), 1).await;
    assert_eq!(outcome(&client, lite_pull(0, 0)).await, (response::SUCCESS, 10));
    assert_eq!((missed(&client).await, &report(&client, "cg").await["passedOver"]), (json!([]), &json!({})));
}

#[tokio::test]
async fn retention_is_recorded_for_the_messages_that_a_group_has_received_and_not_acknowledged() {
    let settings = "mappedFileSizeCommitLog=65536\nfileReservedTime=0\ncleanResourceInterval=600000\n";
    let broker = Broker::start(&format!("{settings}keepUnreadMessages=false\n")).await;
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"begin"}}"#)).await;
    send(&client, 0, 3).await;
    for _ in 0..2 {
        client.send("Filler", &"x".repeat(40_000), &[]).await;
    }
    send(&client, 0, 1).await;
    // The stop syncs the queues, which a deletion waits for.
    let broker = broker.restarted().await;
    let client = broker.client().await;

    let request_of = |code| Command::request(code).with("consumerGroup", "cg").with("topic", "Orders");
    let receive = request_of(request::POP_MESSAGE).with("queueId", "-1").with("maxMsgNums", "32");
    let began = Instant::now();
    let received = client.get(receive.with("invisibleTime", "600000").with("pollTime", "10000")).await;
    assert_eq!(messages(&received.body).len(), 4);
    let lease = ["popTime", "invisibleTime", "reviveQid"].map(|name| received.ext(name).unwrap()).join(" ");
    let ack = request_of(request::ACK_MESSAGE).with("queueId", "0").with("offset", "1");
    client.get(ack.with("extraInfo", &format!("1 {lease} 0 broker-a 0 1"))).await;
    eventually(async || {
        client.get(Command::request(request::DELETE_EXPIRED_COMMITLOG)).await;
        let oldest = Command::request(request::GET_MIN_OFFSET).with("topic", "Orders").with("queueId", "0");
        client.get(oldest).await.ext("offset") == Some("3")
    })
    .await;

    // Once a second the broker drops the leases of deleted messages. If that comes first, only health counts them.
    let recorded = missed(&client).await;
    let expected = json!([[0, 0, 1, "retention"], [0, 2, 3, "retention"]]);
    assert!(recorded == expected || began.elapsed() >= Duration::from_secs(1), "{recorded}");
}

fn send_back(language: Language, message: &Message) -> Command {
    let command = Command { language, ..Command::request(request::CONSUMER_SEND_MSG_BACK) };
    command.with("group", "cg").with("offset", &message.position.to_string()).with("delayLevel", "0")
}

/// A member of `cg` that holds three messages, at a broker whose retries wait for a second.
async fn holding_three(broker: &Broker) -> (Client, Vec<Message>) {
    let client = broker.client().await;
    send(&client, 0, 3).await;
    client.join_as(push(), 1).await;
    let held = messages(&client.get(push_pull(0)).await.body);
    (client, held)
}

async fn permit_retries(client: &Client, permission: i32) {
    client.get(with(create_topic("%RETRY%cg", 1, ""), "perm", permission)).await;
}

async fn retried(client: &Client) -> Vec<Message> {
    messages(&client.get(pull_command("cg", "%RETRY%cg", 0, Duration::from_secs(10))).await.body)
}

#[tokio::test]
async fn a_drained_broker_retries_failed_messages() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let (client, held) = holding_three(&broker).await;
    client.get(update_settings("brokerPermission=4")).await;
    client.get(send_back(Language::Go, &held[1])).await;
    assert_eq!((retried(&client).await.len(), missed(&client).await), (1, json!([])));
}

#[tokio::test]
async fn a_refused_send_back_of_a_client_that_goes_on_is_missed_until_the_broker_has_made_up_for_it() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let (client, held) = holding_three(&broker).await;
    permit_retries(&client, 4).await;
    assert_ne!(client.ask(send_back(Language::Java, &held[0])).await.code, response::SUCCESS);
    assert_ne!(client.ask(send_back(Language::Cpp, &held[1])).await.code, response::SUCCESS);
    assert_eq!(missed(&client).await, json!([[0, 1, 2, "refusedSendBack"]]), "Java keeps its message");

    let broker = broker.restarted().await;
    let client = broker.client().await;
    // Each heartbeat begins an attempt, unless one is still running.
    for _ in 0..3 {
        client.join_as(push(), 1).await;
        assert_eq!(missed(&client).await, json!([[0, 1, 2, "refusedSendBack"]]));
    }
    permit_retries(&client, 6).await;
    eventually(async || {
        client.join_as(push(), 1).await;
        missed(&client).await == json!([])
    })
    .await;
    assert_eq!(retried(&client).await.len(), 1);
}

#[tokio::test]
async fn a_client_that_takes_any_response_for_a_success_gets_none_to_a_refused_send_back() {
    let broker = Broker::start("").await;
    let (client, held) = holding_three(&broker).await;
    permit_retries(&client, 4).await;
    let refused = client.ask(send_back(Language::Go, &held[0]));
    assert!(tokio::time::timeout(Duration::from_millis(300), refused).await.is_err());
    assert_eq!(missed(&client).await, json!([]));
}

#[tokio::test]
async fn a_member_that_drops_failures_while_it_connects_for_a_send_back_is_led_back_once() {
    let broker = Broker::start("").await;
    let (client, held) = holding_three(&broker).await;
    let pull = |offset| Command { language: Language::Cpp, ..push_pull(offset) };
    assert_eq!(outcome(&client, pull(0)).await, (response::SUCCESS, 3));

    let second = broker.client().await;
    second.get(send_back(Language::Cpp, &held[2])).await;
    assert_eq!(outcome(&client, pull(3)).await, (response::PULL_OFFSET_MOVED, 0));
    assert_eq!(outcome(&client, pull(0)).await, (response::SUCCESS, 3));
    for failed in &held[1..] {
        second.get(send_back(Language::Cpp, failed)).await;
    }
    assert_eq!(outcome(&client, pull(3)).await, (response::PULL_NOT_FOUND, 3));
    let waiting = Command::request(request::GET_MAX_OFFSET).with("topic", "SCHEDULE_TOPIC_XXXX").with("queueId", "2");
    assert_eq!(client.get(waiting).await.ext("offset"), Some("2"), "the repeated failure has no second retry");
}

#[tokio::test]
async fn a_retry_offset_from_a_lost_store_skips_no_retry() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let (client, held) = holding_three(&broker).await;
    for failed in &held {
        client.get(send_back(Language::Java, failed)).await;
    }
    let end = Command::request(request::GET_MAX_OFFSET).with("topic", "%RETRY%cg").with("queueId", "0");
    eventually(async || client.get(end.clone()).await.ext("offset") == Some("3")).await;

    client.get(with(commit_offset("cg", 2), "topic", "%RETRY%cg")).await;
    assert_eq!(outcome(&client, with(push_pull(2), "topic", "%RETRY%cg")).await, (response::PULL_OFFSET_MOVED, 0));
}

#[tokio::test]
async fn a_pull_consumer_with_offsets_from_a_lost_store_skips_nothing_in_any_queue() {
    let cluster = Cluster::with_orders(1, 3).await;
    let client = cluster.broker(0).client().await;
    for (queue, count) in [(0, 3), (1, 4), (2, 8)] {
        send(&client, queue, count).await;
    }
    for queue in 0..3 {
        assert_eq!(outcome(&client, lite_pull(queue, 6)).await.1, 0, "queue {queue}");
        assert_eq!(outcome(&client, lite_pull(queue, 0)).await.0, response::SUCCESS);
    }
}

#[tokio::test]
async fn a_master_that_was_added_reports_no_miss_of_what_the_group_has_got() {
    let cluster = Cluster::start(1, OLD_LOG).await;
    cluster.make_topic("Orders", 1).await;
    let group = r#"{"groupName":"cg","attributes":{"+start":"end"}}"#;
    let first = cluster.broker(0).client().await;
    first.get(create_group(group)).await;
    first.join_as(push(), cluster.env.clock.now().0 - 60_000).await;

    let added = cluster.start_broker(&format!("brokerName=broker-b\n{OLD_LOG}")).await;
    let client = added.client().await;
    client.get(create_group(group)).await;
    client.get(create_topic("Orders", 1, "")).await;
    eventually(async || positions(&client, "cg").await == [0]).await;
    send(&client, 0, 5).await;
    client.join_as(push(), 1).await;
    client.get(push_pull(0)).await;
    client.ask(push_pull(5)).await;

    let added = added.restarted().await;
    let client = added.client().await;
    let start = Command::request(own_request::GET_GROUP_REPORT).with("group", "cg").with("topic", "Orders");
    eventually(async || {
        let answer = client.get(start.clone().with("settingsOnly", "true")).await;
        let time = serde_json::from_slice::<Value>(&answer.body).unwrap()["start"]["time"].as_i64().unwrap();
        time < cluster.env.clock.now().0 - 59_000
    })
    .await;
    assert_eq!((positions(&client, "cg").await, missed(&client).await), (vec![5], json!([])));
}

#[tokio::test]
async fn a_clock_that_was_ahead_gives_a_group_nothing_from_before_its_start() {
    let (env, ahead_ms) = machine();
    let broker = Broker::start_in(env, "").await;
    let client = broker.client().await;
    for error_ms in [8 * HOUR_MS, 0] {
        ahead_ms.store(error_ms, Ordering::Relaxed);
        send(&client, 0, 2).await;
    }
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"end"}}"#)).await;
    client.join_as(push(), broker.env.clock.now().0).await;
    send(&client, 0, 2).await;
    assert_eq!(client.first_offset("cg").await, Some(4));
}

#[tokio::test]
async fn a_new_start_costs_one_journal_entry_however_many_topics_its_group_has() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let subscribe = async |topics: std::ops::Range<u32>| {
        let subscription = |n| SubscriptionData::new(&format!("T{n}"), ExpressionType::Tag, "*", 1).unwrap();
        let subscription_data_set = topics.map(subscription).collect();
        client.get(heartbeat_of("c", ConsumerData { subscription_data_set, ..push() })).await;
    };
    subscribe(0..1_000).await;
    subscribe(1_000..1_001).await;
    let journal = std::fs::read(broker.directory().join("config/subscriptionGroup.json.changes")).unwrap();
    assert!(journal.len() < 1_000, "{} bytes", journal.len());

    // A killed broker finds the start there.
    let killed = tempfile::tempdir().unwrap();
    copy_tree(&broker.directory().join("config"), &killed.path().join("config"));
    let broker = Broker::start_again(killed, OLD_LOG).await;
    let client = broker.client().await;
    client.send("T1000", "first", &[]).await;
    assert_eq!(client.get(with(query_offset("cg", false), "topic", "T1000")).await.ext("offset"), Some("0"));
}

#[tokio::test]
async fn version_10_opens_with_its_misses_marks_and_starts() {
    // The marks and the waiting start of the fixture last for a day.
    let (env, error_ms) = machine();
    error_ms.store(1_799_079_296_000 - env.clock.now().0, Ordering::Relaxed);
    let settings = format!("{}\n{OLD_LOG}", crate::released::SETTINGS.join("\n"));
    let broker = Broker::open(env, crate::released::unpack("10/accounts.tar.gz"), settings).await;
    let client = broker.client().await;
    let report = report(&client, "seeker").await;
    assert_eq!((&report["passedOver"], positions(&client, "seeker").await), (&json!({ "Orders": 2 }), vec![3]));
    assert_eq!(client.first_offset("seeker").await, Some(0));
    for group in ["billing", "everyone"] {
        assert_eq!(next_offset(&client.pull(group, "Again", 1, Duration::ZERO).await), 0, "{group}");
    }
    client.send("Later", "first", &[]).await;
    assert_eq!(client.get(with(query_offset("billing", false), "topic", "Later")).await.ext("offset"), Some("0"));
}
