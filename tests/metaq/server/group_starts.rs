//! Where a consumer group begins, how an operator decides that, and how long a group has been idle.

use std::time::{Duration, Instant};

use metaq::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, MessageModel};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::remoting::requests::{QueryConsumerOffset, UpdateConsumerOffset};
use metaq::proto::remoting::{Command, Response, request, response};

use crate::support::{
    Broker, Client, Cluster, LIMIT, ScriptedServer, Server, Tools, commit_offset, create_group, create_topic,
    delete_topic, eventually, heartbeat_of, next_offset, pull_command, put, query_offset, set_flags,
};

/// No queue with a message is young.
const OLD_LOG: &str = "accessMessageInMemoryMaxRatio=0\n";
/// How long a master waits for the starts of the others. On an overloaded machine it may go on without them.
const ASK_LIMIT: Duration = Duration::from_millis(800);
/// How long a query or a pull waits for the save of a start.
const SAVE_LIMIT: Duration = Duration::from_secs(1);

fn push(group: &str) -> ConsumerData {
    ConsumerData { group_name: group.into(), ..Default::default() }
}

fn pull(group: &str) -> ConsumerData {
    ConsumerData { consume_type: ConsumeType::ConsumeActively, ..push(group) }
}

fn timed(group: &str) -> ConsumerData {
    ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromTimestamp, ..push(group) }
}

fn broadcasting(group: &str) -> ConsumerData {
    ConsumerData { message_model: MessageModel::Broadcasting, ..push(group) }
}

/// Fills queue 0 of `Orders` from one offset to another, in later milliseconds than whatever came before.
async fn send(client: &Client, offsets: std::ops::Range<i64>) {
    tokio::time::sleep(Duration::from_millis(3)).await;
    for offset in offsets {
        client.send("Orders", &offset.to_string(), &[]).await;
        client.wait_messages("audit", "Orders", offset).await;
    }
    client.add_first_group("Orders").await;
    tokio::time::sleep(Duration::from_millis(3)).await;
}

/// Two masters, each with two old messages.
async fn old_cluster() -> (Cluster, Client, Client) {
    let cluster = Cluster::start(2, OLD_LOG).await;
    cluster.make_topic("Orders", 1).await;
    let (first, second) = (cluster.broker(0).client().await, cluster.broker(1).client().await);
    send(&first, 0..2).await;
    send(&second, 0..2).await;
    (cluster, first, second)
}

/// Two masters, each with two old messages. The second knows the first only from the route of `Orders`, so it copies no
/// starts in the background.
async fn old_masters() -> (Broker, Broker) {
    let first = Broker::start(OLD_LOG).await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("broker-a", &first.address().to_string())]).await;
    let second = Broker::start(&format!("brokerName=broker-b\nnamesrvAddr={}\n{OLD_LOG}", nameserver.address)).await;
    send(&first.client().await, 0..2).await;
    send(&second.client().await, 0..2).await;
    (first, second)
}

/// Waits until the NameServer has saved the first master's name. From then on the others miss that master while it is down.
async fn wait_first_master_known(cluster: &Cluster) {
    let nameserver = Client::connect(cluster.nameserver()).await;
    let query =
        || Command::request(request::GET_KV_CONFIG).with("namespace", "METAQ_BROKER_NAMES").with("key", "broker-a");
    eventually(async || nameserver.ask(query()).await.code == response::SUCCESS).await;
}

/// Waits until a start is on disk. An orderly stop would save it in any case, and so would a group that becomes idle.
async fn wait_start_saved(broker: &Broker) {
    let file = broker.directory().join("config/subscriptionGroup.json");
    let saved = eventually(async || std::fs::read_to_string(&file).is_ok_and(|groups| groups.contains("\"starts\"")));
    tokio::time::timeout(LIMIT, saved).await.expect("the start was not saved");
}

#[tokio::test]
async fn a_master_that_has_had_no_heartbeat_yet_begins_the_group_where_the_other_has() {
    let (mut cluster, first, second) = old_cluster().await;
    assert_eq!(second.first_offset("cg").await, None);
    first.join_as(push("cg"), 1).await;
    send(&second, 2..5).await;
    assert_eq!(second.first_offset("cg").await, Some(2));

    // From now on it does not need the other master.
    wait_start_saved(cluster.broker(1)).await;
    cluster.stop_broker(0).await;
    assert_eq!(second.first_offset("cg").await, Some(2));
}

/// The group is saved beforehand, since the save of a new group would include the start.
#[tokio::test]
async fn a_master_saves_the_start_that_it_takes_over_for_an_existing_group() {
    let (cluster, first, second) = old_cluster().await;
    second.get(create_group(r#"{"groupName":"cg"}"#)).await;
    first.join_as(push("cg"), 1).await;
    assert_eq!(second.first_offset("cg").await, Some(2));
    wait_start_saved(cluster.broker(1)).await;
}

#[tokio::test]
async fn a_group_that_has_offsets_but_no_start_is_owed_all_messages_at_another_master() {
    let (_cluster, first, second) = old_cluster().await;
    // A broadcasting member does not begin its group.
    for (group, members) in [("cg", vec![]), ("mixed", vec![broadcasting("mixed"), push("mixed")])] {
        first.get(create_group(format!(r#"{{"groupName":"{group}"}}"#))).await;
        first.get(commit_offset(group, 1)).await;
        for member in members {
            first.join_as(member, 1).await;
        }
        // The deletion of another topic gives the group no start in this one.
        first.get(create_topic("Other", 1, "")).await;
        first.get(delete_topic("Other")).await;
        second.join_as(push(group), 1).await;
        assert_eq!(second.committed(group).await, 0, "{group}");
    }
}

#[tokio::test]
async fn a_group_that_has_not_consumed_is_moved_back_when_a_master_returns_with_an_earlier_start() {
    let (mut cluster, first, _) = old_cluster().await;
    wait_first_master_known(&cluster).await;
    let (second_directory, second_settings) = cluster.brokers[1].take().unwrap().stop_and_keep().await;
    let before_all_sends = cluster.env.clock.now().0 - 100_000;
    first.join_as(push("cg"), before_all_sends).await;
    let (first_directory, first_settings) = cluster.brokers[0].take().unwrap().stop_and_keep().await;

    let second_broker = Broker::start_again(second_directory, &second_settings).await;
    let second = second_broker.client().await;
    second.join_as(push("cg"), 1).await;
    assert_eq!(second.committed("cg").await, 2);

    let _first_broker = Broker::start_again(first_directory, &first_settings).await;
    cluster.wait_route("Orders", &["broker-a", "broker-b"]).await;
    // A new topic makes the master ask the others before its next retry.
    second.get(create_topic("Other", 1, "")).await;
    eventually(async || second.committed("cg").await == 0).await;
}

#[tokio::test]
async fn any_group_is_owed_all_of_a_new_topic_while_another_master_cannot_say_who_consumes_it() {
    let mut cluster = Cluster::start(2, OLD_LOG).await;
    wait_first_master_known(&cluster).await;
    cluster.stop_broker(0).await;
    let client = cluster.broker(1).client().await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 0..2).await;
    eventually(async || client.first_offset("absent").await == Some(0)).await;
    for (group, member) in [("push", push("push")), ("timed", timed("timed"))] {
        client.join_as(member, 1).await;
        assert_eq!(client.first_offset(group).await, Some(0), "{group}");
    }

    // This outlasts a restart, also while no NameServer says that there are other masters.
    eventually(async || client.ask(query_offset("CID_RMQ_SYS_UNSEEDED", false)).await.code == response::SUCCESS).await;
    let failing = ScriptedServer::start(|_| Some(Response::error(response::SYSTEM_ERROR, "out of order"))).await;
    let settings = format!("brokerName=broker-b\nnamesrvAddr={}\n{OLD_LOG}", failing.address);
    let broker = cluster.brokers[1].take().unwrap().restarted_with(&settings).await;
    assert_eq!(broker.client().await.first_offset("late").await, Some(0));
}

#[tokio::test]
async fn a_slave_does_not_acknowledge_the_subscription_of_a_grpc_consumer() {
    let cluster = Cluster::with_orders(1, 1).await;
    let slave = cluster.start_broker("brokerId=1\nbrokerRole=SLAVE\n").await;
    let client = slave.client().await;
    eventually(async || client.ask(query_offset("cg", false)).await.code == response::QUERY_NOT_FOUND).await;

    // An endpoint takes either code to mean that the start is saved.
    let answer = client.ask(query_offset("cg", false).with("subscribedAt", "1")).await;
    assert!(![response::SUCCESS, response::QUERY_NOT_FOUND].contains(&answer.code), "{answer:?}");
}

#[tokio::test]
async fn a_push_consumer_is_owed_what_its_group_was_owed_before_it_joined() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..2).await;
    client.join_as(pull("pulled"), 1).await;
    client.join_as(broadcasting("broadcast"), 1).await;
    client.get(create_group(r#"{"groupName":"all","attributes":{"+start":"begin"}}"#)).await;
    client.join_as(broadcasting("all"), 1).await;
    // A pull consumer that assigns queues to itself shows its topic only by asking for an offset.
    client.get(heartbeat_of("c", pull("assigned"))).await;
    assert_eq!(client.first_offset("assigned").await, None);
    client.get(heartbeat_of("c", pull("late"))).await;
    send(&client, 2..3).await;
    // It is owed what was sent between its first heartbeat and that query.
    assert_eq!(client.first_offset("late").await, None);

    // Broadcasting members are owed nothing as a group, and leave the group's `start` in force.
    for (group, owed_from) in [("pulled", 2), ("assigned", 2), ("late", 2), ("broadcast", 3), ("all", 0)] {
        client.join_as(push(group), 1).await;
        assert_eq!(client.first_offset(group).await, Some(owed_from), "{group}");
    }
}

#[tokio::test]
async fn a_group_that_subscribed_before_its_topic_was_created_is_owed_all_of_it() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.join_as(push("cg"), broker.env.clock.now().0).await;
    send(&client, 0..2).await;
    // This waits for all earlier saves of groups, so that none of them includes the start.
    client.get(create_group(r#"{"groupName":"other"}"#)).await;
    assert_eq!(client.first_offset("cg").await, Some(0));
    wait_start_saved(&broker).await;
}

#[tokio::test]
async fn a_group_is_owed_all_its_retries_wherever_it_begins_in_other_topics() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+start":"end"}}"#)).await;
    client.send("%RETRY%cg", "failed", &[]).await;
    client.wait_messages("audit", "%RETRY%cg", 0).await;
    let subscription = |topic| SubscriptionData::new(topic, ExpressionType::Tag, "*", 1).unwrap();
    let subscription_data_set = vec![subscription("Orders"), subscription("%RETRY%cg")];
    client.get(heartbeat_of("c", ConsumerData { subscription_data_set, ..timed("cg") })).await;
    let query = Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&QueryConsumerOffset {
        consumer_group: "cg".into(),
        topic: "%RETRY%cg".into(),
        queue_id: 0,
        set_zero_if_not_found: true,
    });
    assert_eq!(client.get(query).await.ext("offset"), Some("0"));
}

#[tokio::test]
async fn a_group_that_has_begun_at_one_master_is_not_new_at_another() {
    let (_cluster, first, second) = old_cluster().await;
    first.join_as(push("cg"), 1).await;
    send(&second, 2..5).await;
    second.join_as(push("cg"), 1).await;
    assert_eq!(second.committed("cg").await, 2);
}

#[tokio::test]
async fn a_pull_consumer_that_commits_is_moved_back_from_the_end_of_a_queue_that_it_finds_late() {
    let (_cluster, first, second) = old_cluster().await;
    first.join_as(pull("cg"), 1).await;
    first.get(commit_offset("cg", 2)).await;
    send(&second, 2..5).await;
    second.join_as(pull("cg"), 1).await;
    assert_eq!(second.first_offset("cg").await, None);
    let moved = second.pull("cg", "Orders", 5, Duration::ZERO).await;
    assert_eq!((moved.code, next_offset(&moved)), (response::PULL_OFFSET_MOVED, 2));
}

#[tokio::test]
async fn a_topics_first_group_gets_the_old_messages_of_a_master_that_has_had_no_heartbeat() {
    let cluster = Cluster::start(2, OLD_LOG).await;
    cluster.make_topic("Orders", 1).await;
    let (empty, filled) = (cluster.broker(0).client().await, cluster.broker(1).client().await);
    filled.send("Orders", "old", &[]).await;
    filled.wait_messages("audit", "Orders", 0).await;
    tokio::time::sleep(Duration::from_millis(3)).await;
    empty.join_as(push("cg"), 1).await;
    assert_eq!(filled.first_offset("cg").await, Some(0));
}

#[tokio::test]
async fn a_topics_first_group_gets_its_old_messages_despite_its_own_offset_in_another_queue_and_a_tools() {
    for member in [push("cg"), pull("cg")] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        client.get(create_topic("Orders", 2, "")).await;
        client.send("Orders", "old", &[]).await;
        client.wait_messages("audit", "Orders", 0).await;
        client.get(create_group(r#"{"groupName":"cg"}"#)).await;
        for group in ["cg", "TOOLS_CONSUMER"] {
            let mut commit = commit_offset(group, 0);
            commit.ext.set("queueId", "1");
            client.get(commit).await;
        }
        let kind = member.consume_type;
        client.join_as(member, 1).await;
        assert_eq!(client.first_offset("cg").await, Some(0), "{kind:?}");
    }
}

#[tokio::test]
async fn a_pull_before_any_heartbeat_is_moved_back_to_the_groups_start_at_another_master() {
    let (first_broker, second_broker) = old_masters().await;
    let first = first_broker.client().await;
    let second = second_broker.client().await;
    // A tool has set this group's offset before its first member came.
    first.get(create_group(r#"{"groupName":"prepared"}"#)).await;
    first.get(commit_offset("prepared", 0)).await;
    for group in ["new", "prepared"] {
        first.join_as(pull(group), 1).await;
        first.get(commit_offset(group, 2)).await;
    }
    send(&second, 2..5).await;

    for group in ["new", "prepared"] {
        let began = Instant::now();
        let offset = second.served_at(group, 5).await;
        assert!(offset == 2 || began.elapsed() >= ASK_LIMIT, "{group} is served at {offset}");
    }
}

#[tokio::test]
async fn a_start_whose_offsets_were_lost_still_holds_if_the_group_has_committed_at_another_master() {
    let (first_broker, second_broker) = old_masters().await;
    let first = first_broker.client().await;
    let second = second_broker.client().await;
    // The start at the first master is later than the messages at the second.
    for client in [&second, &first] {
        client.get(create_group(r#"{"groupName":"cg"}"#)).await;
        client.get(commit_offset("cg", 0)).await;
        client.join_as(pull("cg"), 1).await;
        send(client, 2..5).await;
    }
    first.get(commit_offset("cg", 2)).await;

    let began = Instant::now();
    let second_broker = second_broker
        .restarted_after(async |_, root| {
            std::fs::write(root.join("config/consumerOffset.json"), "{}").unwrap();
        })
        .await;
    let second = second_broker.client().await;
    second.join_as(pull("cg"), 1).await;
    assert_eq!(second.first_offset("cg").await, None);
    let offset = second.served_at("cg", 5).await;
    assert!(offset == 2 || began.elapsed() >= ASK_LIMIT, "served at {offset}");
}

#[tokio::test]
async fn a_pull_consumer_that_commits_in_one_queue_is_moved_back_from_the_end_of_another() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 0..2).await;
    client.join_as(pull("cg"), 1).await;
    let commit = Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&UpdateConsumerOffset {
        consumer_group: "cg".into(),
        topic: "Orders".into(),
        queue_id: Some(1),
        commit_offset: Some(0),
    });
    client.get(commit).await;
    send(&client, 2..5).await;
    assert_eq!(client.first_offset("cg").await, None);
    let moved = client.pull("cg", "Orders", 5, Duration::ZERO).await;
    assert_eq!((moved.code, next_offset(&moved)), (response::PULL_OFFSET_MOVED, 2));
}

#[tokio::test]
async fn a_pull_consumer_that_has_never_committed_goes_on_where_its_predecessor_pulled() {
    let broker = Broker::start(OLD_LOG).await;
    let first = broker.client().await;
    send(&first, 0..2).await;
    first.join_as(pull("cg"), 1).await;
    assert_eq!(first.first_offset("cg").await, None);
    assert_eq!(first.pull("cg", "Orders", 2, Duration::ZERO).await.code, response::PULL_NOT_FOUND);
    send(&first, 2..5).await;

    let second = broker.client().await;
    second.join_as(pull("cg"), 1).await;
    assert_eq!(second.first_offset("cg").await, Some(2));
    assert_eq!(next_offset(&second.pull("cg", "Orders", 2, Duration::ZERO).await), 5);

    // It may ask again while it runs.
    assert_eq!(second.first_offset("cg").await, Some(2));
    assert_eq!(second.pull("cg", "Orders", 5, Duration::ZERO).await.code, response::PULL_NOT_FOUND);
}

#[tokio::test]
async fn a_start_is_saved_without_the_offsets_and_gives_them_again_after_a_crash() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..2).await;
    client.join_as(push("cg"), 1).await;
    send(&client, 2..5).await;
    let broker = broker
        .restarted_after(async |_, root| {
            std::fs::write(root.join("config/consumerOffset.json"), "{}").unwrap();
        })
        .await;
    assert_eq!(broker.client().await.first_offset("cg").await, Some(2));
}

/// After a power cut, only the start shows that the group may hold reused offsets.
#[tokio::test]
async fn a_start_is_saved_before_the_response_to_the_query_or_pull_that_has_caused_it() {
    for command in [query_offset("cg", true), pull_command("cg", "Orders", 0, Duration::ZERO)] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        send(&client, 0..2).await;
        client.get(create_group(r#"{"groupName":"cg"}"#)).await;
        client.get(heartbeat_of("c", pull("cg"))).await;
        let has_start = |suffix: &str| {
            let file = broker.directory().join(format!("config/subscriptionGroup.json{suffix}"));
            std::fs::read_to_string(file).is_ok_and(|groups| groups.contains("logEnd"))
        };

        let code = command.code;
        let began = Instant::now();
        client.ask(command).await;
        let is_saved = has_start(".changes") || has_start("") || has_start(".bak");
        assert!(is_saved || began.elapsed() >= SAVE_LIMIT, "request {code}");
    }
}

#[tokio::test]
async fn an_offset_of_a_deleted_topic_gets_all_of_the_next_after_a_restart_and_at_a_broadcasting_member() {
    for model in [MessageModel::Clustering, MessageModel::Broadcasting] {
        let broker = Broker::start(OLD_LOG).await;
        let client = broker.client().await;
        send(&client, 0..2).await;
        client.join_as(ConsumerData { message_model: model, ..push("cg") }, 1).await;
        client.get(delete_topic("Orders")).await;
        client.get(create_topic("Orders", 1, "")).await;
        let broker = broker.restarted().await;
        let client = broker.client().await;
        send(&client, 2..6).await;
        let pulled = client.pull("cg", "Orders", 2, Duration::ZERO).await;
        assert_eq!((pulled.code, next_offset(&pulled)), (response::SUCCESS, 6), "{model:?}");
    }
}

#[tokio::test]
async fn a_running_group_that_has_only_offsets_in_a_deleted_topic_is_owed_all_of_its_successor() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..2).await;
    client.get(heartbeat_of("c", pull("cg"))).await;
    client.get(commit_offset("cg", 2)).await;
    client.get(delete_topic("Orders")).await;
    client.get(create_topic("Orders", 1, "")).await;
    send(&client, 2..6).await;
    assert_eq!(client.first_offset("cg").await, Some(2));
    let pulled = client.pull("cg", "Orders", 2, Duration::ZERO).await;
    assert_eq!((pulled.code, next_offset(&pulled)), (response::SUCCESS, 6));
}

#[tokio::test]
async fn a_start_decides_for_every_member_that_asks() {
    let cluster = Cluster::start(1, "").await;
    let tools = Tools::new(cluster.nameserver());
    let client = cluster.broker(0).client().await;
    send(&client, 0..2).await;
    let time = cluster.env.clock.now().0.to_string();
    send(&client, 2..5).await;
    let first =
        |group: &str| ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromFirstOffset, ..push(group) };
    let kinds: [&dyn Fn(&str) -> ConsumerData; 4] = [&push, &pull, &first, &timed];
    for (start, expected) in [("begin", 0), ("end", 5), (&*time, 2)] {
        for (number, member) in kinds.iter().enumerate() {
            let group = format!("g{expected}-{number}");
            assert_eq!(tools.run_async(&["group", "create", &group, "--start", start]).await.code, Some(0));
            client.join_as(member(&group), 1).await;
            assert_eq!(client.first_offset(&group).await, Some(expected), "{group}");
        }
    }
}

#[test]
fn a_start_is_in_a_definition_and_what_cannot_be_one_is_refused() {
    let server = Server::start();
    server.fails("group create g --start 5", 2, &["not an offset"]);
    server.fails("group create g --start 2999-01-01", 2, &["in the future"]);
    server.fails("group create g --start end --lite Parent", 2, &["--start"]);
    let apply = |start: &str| {
        let file = put(server.directory(), "groups.yaml", format!("groups:\n  - name: g\n    start: {start}\n"));
        server.run(&["cluster", "apply", &file, "--yes"])
    };
    assert_eq!(apply("2h").code, Some(2));
    assert_eq!(apply("2999-01-01T00:00:00Z").code, Some(1));
    assert_eq!(apply("2026-11-30T12:30:00Z").code, Some(0));
    assert_eq!(server.json("group show g")["attributes"][0], "start=1796041800000");
    let exported = server.done("cluster export");
    assert!(exported.contains("2026-11-30 12:30:00.000 +00:00"), "{exported}");
    assert_eq!(apply("2026-11-30 12:30:00.000 +00:00").code, Some(0));
}

#[test]
fn a_reset_of_a_group_that_is_not_there_names_group_create() {
    let server = Server::start();
    server.done("topic create T");
    server.fails("group reset g T --to end --yes", 1, &["not found", "group create g --start end"]);
}

#[test]
fn a_reset_of_one_queue_leaves_the_others_at_the_groups_start() {
    let server = Server::start();
    server.done("topic create T --queues 2");
    server.done("send T old --queue 1");
    server.done("group create g --start end");
    server.done("group reset g T --to end --queue 0 --yes");
    assert_eq!(server.json("group show g")["lag"], 0);
}

#[tokio::test]
async fn a_reset_of_one_queue_does_not_begin_a_new_group_at_the_end_of_the_others() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 2, "")).await;
    send(&client, 0..2).await;
    client.get(create_group(r#"{"groupName":"cg"}"#)).await;
    let reset = Command::request(request::INVOKE_BROKER_TO_RESET_OFFSET).with("topic", "Orders").with("group", "cg");
    client.get(reset.with("queueId", "1").with("timestamp", "-1").with("isForce", "true")).await;

    let member = ConsumerData { consume_from_where: ConsumeFromWhere::ConsumeFromFirstOffset, ..push("cg") };
    client.join_as(member, 1).await;
    // If it is told no offset, this member begins at the first message.
    assert_eq!(client.first_offset("cg").await.unwrap_or(0), 0);
}

#[test]
fn an_undo_goes_back_also_in_a_queue_that_had_no_offset() {
    let server = Server::start();
    server.done("topic create T --queues 4");
    server.done("send T first --queue 0");
    assert_eq!(server.done("tail T -g billing --from begin --format {body}").trim(), "first");
    server.done("send T second --queue 1");
    server.done("group reset billing T --to end --queue 1 --yes");
    server.done("group reset billing T --undo --yes");
    assert_eq!(server.done("tail T -g billing --format {body}").trim(), "second");

    server.done("send T third --queue 2");
    server.done("group reset billing T --to end --yes");
    server.done("group reset billing T --undo --yes");
    assert_eq!(server.done("tail T -g billing --format {body}").trim(), "third");
}

#[tokio::test]
async fn a_deletion_of_idle_groups_spares_one_that_any_master_sees() {
    let (cluster, first, second) = old_cluster().await;
    let tools = Tools::new(cluster.nameserver());
    for group in ["left", "runs"] {
        first.pull(group, "Orders", 0, Duration::ZERO).await;
    }
    second.join_as(push("runs"), 1).await;
    eventually(async || tools.run_async("group delete --idle 2s --dry-run").await.out.contains("left")).await;
    let listed = tools.run_async("group list --format {group}:{idleMs}").await.out;
    assert!(listed.lines().any(|line| line == "runs:") && !listed.lines().any(|line| line == "left:"), "{listed}");
    assert_eq!(tools.run_async("group delete --idle 30").await.code, Some(2));

    cluster.make_topic("%RETRY%left", 1).await;
    assert_eq!(tools.run_async("group delete --idle 2s --with-topics --yes").await.code, Some(0));
    cluster.wait_route("%RETRY%left", &[]).await;
    let listed = tools.run_async("group list --format {group}").await.out;
    assert!(listed.contains("runs") && !listed.contains("left"), "{listed}");
}

/// Stores the start of a group that chooses its first offsets and has no position, as format 9 did.
fn put_start_of_version_9(root: &std::path::Path, group: &str) {
    let file = root.join("config/subscriptionGroup.json");
    let mut groups: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    let start = serde_json::json!({ "time": 1, "logEnd": 0, "withYoung": true, "readers": "choosing" });
    groups["historyTable"][group] = serde_json::json!({ "starts": { "Orders": start } });
    std::fs::write(file, groups.to_string()).unwrap();
    std::fs::remove_file(root.join("format-11")).unwrap();
}

/// The position that a heartbeat has given the group `cg`, before any pull.
async fn position(broker: &Broker) -> i64 {
    let table = || broker.backend().tables.offsets().snapshot(metaq::env::Millis(0)).offset_table;
    crate::support::eventually(async || table().contains_key("Orders@cg")).await;
    table()["Orders@cg"][&0]
}

#[tokio::test]
async fn a_group_of_version_9_that_never_committed_goes_on_where_it_pulls() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..5).await;
    client.get(create_group(r#"{"groupName":"cg"}"#)).await;

    let broker = broker.restarted_after(async |_, root| put_start_of_version_9(root, "cg")).await;
    let client = broker.client().await;
    client.join_as(pull("cg"), 1).await;
    assert_eq!(position(&broker).await, 5, "the old start would give it a lag of all that it has read");
    assert_eq!(client.served_at("cg", 5).await, 5);
}

#[tokio::test]
async fn an_old_start_holds_if_the_offsets_are_only_a_copy() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..5).await;
    client.get(create_group(r#"{"groupName":"cg"}"#)).await;

    let broker = broker.restarted_after(async |_, root| {
        put_start_of_version_9(root, "cg");
        std::fs::write(root.join("config/consumerOffset.json"), r#"{"isCopy":true,"offsetTable":{}}"#).unwrap();
    });
    let broker = broker.await;
    let client = broker.client().await;
    client.join_as(pull("cg"), 1).await;
    assert_eq!(position(&broker).await, 0);
}

#[tokio::test]
async fn a_master_on_a_copy_leads_a_running_consumer_back_to_what_its_group_had_committed() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send(&client, 0..5).await;
    client.join_as(push("cg"), 1).await;
    client.get(commit_offset("cg", 2)).await;

    let broker = broker.restarted_after(async |_, root| {
        let file = root.join("config/consumerOffset.json");
        std::fs::write(file, r#"{"isCopy":true,"offsetTable":{"Orders@cg":{0:2}}}"#).unwrap();
    });
    let broker = broker.await;
    let client = broker.client().await;
    client.join_as(push("cg"), 1).await;
    assert_eq!(client.served_at("cg", 5).await, 2, "it may have sent 2 to 4 back, and the copy lacks their retries");
}

#[tokio::test]
async fn a_group_that_subscribed_before_a_master_took_over_is_owed_all_since_its_subscription() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    send(&client, 0..1).await;
    let subscribed = broker.env.clock.now().0;
    send(&client, 1..3).await;

    let broker = broker.restarted_after(async |_, root| {
        let file = root.join("config/consumerOffset.json");
        std::fs::write(file, r#"{"isCopy":true,"offsetTable":{"Orders@earlier":{0:0}}}"#).unwrap();
    });
    let broker = broker.await;
    let client = broker.client().await;
    client.join_as(push("cg"), subscribed).await;
    assert_eq!(client.first_offset("cg").await, Some(1));
}

#[test]
fn version_9_opens_with_its_starts_and_idle_times() {
    let folder = crate::released::unpack("9/starts.tar.gz");
    let server = Server::in_directory(&folder.path().join("data"), &set_flags(&crate::released::SETTINGS));
    let idle_ms = server.rows("group list", "{idleMs}");
    assert!(idle_ms.trim().parse::<i64>().unwrap() >= 60_000, "{idle_ms}");
    assert_eq!(server.done("tail Orders -g billing --format {body}").trim(), "new");
}
