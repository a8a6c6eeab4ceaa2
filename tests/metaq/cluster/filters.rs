//! Pulling members of one group with different filters.

use std::time::Duration;

use futures::future::join;
use metaq::proto::body::{ConsumeType, ConsumerData, MessageModel};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::remoting::{Command, request, response};

use crate::support::{
    Broker, Client, LIMIT, bodies, create_topic, eventually, heartbeat, heartbeat_of, messages, next_offset,
    pull_command,
};

async fn member(broker: &Broker, name: &str, tags: &str) -> Client {
    let client = broker.client().await;
    client.get(heartbeat(name, "cg", "Orders", (tags, 0))).await;
    client
}

async fn pull(client: &Client, tags: &str, from: i64) -> Command {
    let mut command = pull_command("cg", "Orders", from, Duration::ZERO);
    command.ext.set("subscription", tags);
    client.ask(command).await
}

async fn broker_with(tags: &[&str]) -> Broker {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for tag in tags {
        client.send("Orders", tag, &[("TAGS", tag)]).await;
    }
    broker
}

async fn warns(client: &Client) -> bool {
    client.runtime_info().await.values().any(|text| text.contains("group cg have different filters for Orders"))
}

#[tokio::test]
async fn a_pull_stops_before_a_message_that_only_another_member_wants() {
    let broker = broker_with(&["other", "paid", "refunded", "paid"]).await;
    let old = member(&broker, "old", "paid").await;
    let new = member(&broker, "new", "paid || refunded").await;
    let pulled = pull(&old, "paid", 0).await;
    assert_eq!((bodies(&messages(&pulled.body)), next_offset(&pulled)), (vec!["paid"], 2));
    let pulled = pull(&old, "paid", 2).await;
    assert_eq!((pulled.code, next_offset(&pulled)), (response::PULL_NOT_FOUND, 2));
    assert!(warns(&old).await);
    assert_eq!(bodies(&messages(&pull(&new, "paid || refunded", 2).await.body)), ["refunded", "paid"]);

    old.get(heartbeat("old", "cg", "Orders", ("refunded||paid", 1))).await;
    assert!(!warns(&old).await);
}

#[tokio::test]
async fn no_pull_waits_for_a_former_connection_or_a_broadcasting_member() {
    let broker = broker_with(&["refunded", "paid"]).await;
    let _former = member(&broker, "a", "paid || refunded").await;
    let current = member(&broker, "a", "paid").await;
    let subscription_data_set = vec![SubscriptionData::new("Orders", ExpressionType::Tag, "other", 0).unwrap()];
    let message_model = MessageModel::Broadcasting;
    let data =
        ConsumerData { group_name: "cg".into(), message_model, subscription_data_set, ..ConsumerData::default() };
    let broadcaster = broker.client().await;
    broadcaster.get(heartbeat_of("b", data)).await;
    assert!(!warns(&current).await);
    assert_eq!(bodies(&messages(&pull(&current, "paid", 0).await.body)), ["paid"]);

    let _wide = member(&broker, "c", "paid || refunded").await;
    assert!(warns(&current).await);
    assert_eq!(next_offset(&pull(&broadcaster, "other", 0).await), 2);
}

/// Java's `DefaultMQPullConsumer` subscribes to `*`, and names its tags in each pull.
#[tokio::test]
async fn no_pull_waits_for_the_subscription_of_its_own_member() {
    let broker = broker_with(&["refunded", "paid"]).await;
    let _other = member(&broker, "other", "paid").await;
    let puller = member(&broker, "puller", "*").await;
    assert_eq!(bodies(&messages(&pull(&puller, "paid", 0).await.body)), ["paid"]);
    assert!(!warns(&puller).await);
    pull(&puller, "*", 0).await;
    assert!(warns(&puller).await);
}

/// Java's push consumer raises its subscription's version at each rebalance, and drops the tags that it does not want.
#[tokio::test]
async fn a_pull_whose_filter_is_unknown_is_refused_while_the_members_differ() {
    let broker = broker_with(&["refunded"]).await;
    let old = member(&broker, "old", "paid").await;
    let _new = member(&broker, "new", "paid || refunded").await;
    let mut ahead = pull_command("cg", "Orders", 0, Duration::ZERO);
    ahead.ext.set("sysFlag", "0");
    ahead.ext.set("subVersion", "1");
    assert_eq!(old.ask(ahead.clone()).await.code, response::SUBSCRIPTION_NOT_LATEST);
    assert_eq!(broker.client().await.ask(ahead.clone()).await.code, response::SUBSCRIPTION_NOT_LATEST);
    old.get(heartbeat("old", "cg", "Orders", ("paid", 1))).await;
    assert_eq!(old.ask(ahead).await.code, response::PULL_NOT_FOUND);
}

#[tokio::test]
async fn pull_consumers_that_subscribe_to_everything_count_with_the_tags_of_their_pulls() {
    let broker = broker_with(&["other", "paid", "refunded"]).await;
    let join = async |name| {
        let subscription_data_set = vec![SubscriptionData::new("Orders", ExpressionType::Tag, "*", 0).unwrap()];
        let consume_type = ConsumeType::ConsumeActively;
        let data = ConsumerData { group_name: "cg".into(), consume_type, subscription_data_set, ..Default::default() };
        let client = broker.client().await;
        client.get(heartbeat_of(name, data)).await;
        client
    };
    let (old, new, _idle) = (join("old").await, join("new").await, join("idle").await);
    assert_eq!(next_offset(&pull(&old, "paid", 0).await), 3, "no pull waits for a member that has not pulled");
    assert!(!warns(&old).await);
    pull(&new, "paid || refunded", 3).await;
    assert_eq!(next_offset(&pull(&old, "paid", 0).await), 2);
    pull(&new, "*", 3).await;
    assert_eq!(next_offset(&pull(&old, "paid", 0).await), 0);
    pull(&old, "*", 3).await;
    assert!(!warns(&old).await);
}

/// The response to a long poll by the member's subscription, during which it sends `change` and then a message with the
/// tag `refunded` and one with `paid`.
async fn poll_across(member: &Client, change: Command) -> Command {
    member.get(create_topic("Orders", 1, "")).await;
    let mut poll = pull_command("cg", "Orders", 0, LIMIT);
    poll.ext.set("sysFlag", "2");
    let meanwhile = async {
        eventually(async || member.runtime_info().await["parkedPulls"] == "1").await;
        member.get(change).await;
        for tag in ["refunded", "paid"] {
            member.send("Orders", tag, &[("TAGS", tag)]).await;
        }
    };
    join(member.ask(poll), meanwhile).await.0
}

#[tokio::test]
async fn a_long_poll_gets_nothing_that_its_member_has_unsubscribed_from_meanwhile() {
    let broker = Broker::start("").await;
    let client = member(&broker, "a", "*").await;
    let pulled = poll_across(&client, heartbeat("a", "cg", "Orders", ("paid", 1))).await;
    assert!(!bodies(&messages(&pulled.body)).contains(&"refunded"));
}

#[tokio::test]
async fn the_long_poll_of_a_member_that_has_left_is_not_served_with_the_filter_of_another() {
    let broker = Broker::start("").await;
    let old = member(&broker, "old", "paid").await;
    let _new = member(&broker, "new", "paid || refunded").await;
    let leave = Command::request(request::UNREGISTER_CLIENT).with("clientID", "old").with("consumerGroup", "cg");
    assert_eq!(poll_across(&old, leave).await.code, response::SUBSCRIPTION_NOT_LATEST);
}
