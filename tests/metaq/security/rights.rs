//! What each request needs, and when a change is in force.

use std::time::Duration;

use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::json;

use super::{LONG, User, about_user, policy, protected};
use crate::support::{bodies, eventually, heartbeat, messages, pull_command, send_command};

/// A request with every field that any handler asks for.
fn full(code: i32) -> Command {
    let mut command = send_command("Orders", "", &[]);
    command.code = code;
    let names = "topic consumerGroup group groupName producerGroup srcGroup destGroup compareGroup key clientId clientID recallHandle \
                 statsName statsKey defaultTopic namespace value peer extraInfo";
    let numbers = "queueId offset queueOffset maxMsgNums maxMsgNum sysFlag commitOffset suspendTimeoutMillis subVersion timestamp maxNum \
                   beginTimestamp endTimestamp delayLevel readQueueNums writeQueueNums perm index count tranStateTableOffset \
                   commitLogOffset commitOrRollback defaultTopicQueueNums bornTimestamp flag invisibleTime position";
    command.ext.extend(
        names.split_whitespace().map(|name| (name, "Orders")).chain(numbers.split_whitespace().map(|name| (name, "0"))),
    );
    let body = json!({
        "consumerDataSet": [{ "groupName": "g" }],
        "acks": [{ "c": "g", "t": "Orders" }],
        "topicConfigList": [{ "topicName": "Orders" }],
        "topicList": ["Orders"],
        "groupNameList": ["g"],
        "subscriptionSet": [{ "action": "PARTIAL_ADD", "clientId": "c", "group": "g", "topic": "Orders" }],
        "groupConfigList": [{ "groupName": "g" }],
    });
    command.with("msgId", "7F00000100002A9F0000000000000000").with("isForce", "true").with_body(body.to_string())
}

#[tokio::test]
async fn no_request_is_served_without_a_signature_or_a_right() {
    let (broker, admin) = protected("").await;
    admin.get(send_command("Orders", "a book", &[])).await;
    let nobody = admin.creates(&broker, "nobody", &[]).await;
    let guesser = User::with(&broker, "admin", "a guess").await;
    for code in (0..300_000).filter(|code| request::name(*code).or(own_request::name(*code)).is_some()) {
        assert_eq!(nobody.client.ask(full(code)).await.code, response::NO_PERMISSION, "{code}");
        guesser.refused(full(code), "does not exist, or the secret is wrong").await;
        let answer = nobody.ask(full(code)).await;
        // These lists hold what the caller has a right to.
        if matches!(code, 70_033 | 70_035) {
            let list = nobody.ask(Command::request(code)).await.body;
            assert_eq!(list, br#"{"rows":[],"isPartial":true}"#, "{code}");
        }
        if code == own_request::GET_CHANGES {
            assert_eq!(answer.body, br#"{"changes":[],"isPartial":true,"isWhole":true}"#);
            let all = nobody.get(Command::request(code).with_body(r#"{"limit":99}"#)).await;
            assert_eq!(all.body, answer.body);
        }
        if code == own_request::GET_USAGE {
            let rows = serde_json::from_slice::<serde_json::Value>(&answer.body).unwrap()["rows"].clone();
            assert!(rows[0]["name"] == "nobody" && rows[1].is_null(), "{rows}");
        }
        if matches!(code, 70_033 | own_request::GET_CHANGES | own_request::GET_USAGE) {
            continue;
        }
        let expected = match code {
            request::UNREGISTER_CLIENT => &[response::SUCCESS][..],
            _ => &[response::NO_PERMISSION, response::REQUEST_CODE_NOT_SUPPORTED],
        };
        assert!(
            expected.contains(&answer.code) && answer.body.is_empty(),
            "{code}: {} {:?}",
            answer.code,
            answer.remark
        );
    }
    assert_eq!(bodies(&messages(&admin.get(pull_command("g", "Orders", 0, Duration::ZERO)).await.body)), ["a book"]);
}

#[tokio::test]
async fn a_refusal_names_the_missing_right() {
    let (broker, admin) = protected("").await;
    let shop = admin.creates(&broker, "shop", &["Allow Pub Topic:Orders", "Allow Pub Topic:Local 10.0.0.0/8"]).await;
    let billing = admin.creates(&broker, "billing", &["Allow Sub Topic:Ord*", "Allow Sub Group:billing"]).await;
    shop.get(send_command("Orders", "a book", &[])).await;
    let pull = |group, topic| pull_command(group, topic, 0, Duration::ZERO);
    assert_eq!(bodies(&messages(&billing.get(pull("billing", "Orders")).await.body)), ["a book"]);
    billing.get(send_command("%RETRY%billing", "again", &[])).await;

    shop.refused(send_command("Local", "x", &[]), "user `shop` lacks the right Pub on Topic:Local").await;
    shop.refused(pull("billing", "Orders"), "lacks the right Sub on Topic:Orders").await;
    shop.refused(send_command("%RETRY%billing", "x", &[]), "Sub on Group:billing").await;
    shop.refused(Command::request(request::GET_BROKER_CONFIG), "Get on Cluster:DefaultCluster").await;
    billing.refused(pull("other", "Orders"), "Sub on Group:other").await;
    billing.refused(pull("billing", "%DLQ%other"), "Sub on Topic:%DLQ%other").await;
    billing.refused(heartbeat("c", "billing", "Salaries", ("*", 0)), "Sub on Topic:Salaries").await;
}

#[tokio::test]
async fn a_revocation_ends_waiting_pulls_and_membership() {
    let (broker, admin) = protected("").await;
    admin.get(send_command("Orders", "a book", &[])).await;
    let rights = ["Allow Sub Topic:Orders", "Allow Sub Group:billing"];
    let puller = admin.creates(&broker, "billing", &rights).await;
    let member = User::of(&broker, "billing").await;
    member.get(heartbeat("c", "billing", "Orders", ("*", 0))).await;
    let revoke = async {
        eventually(async || (broker.backend().log.store.queue("Orders", 0)?.waiting() == 1).then_some(())).await;
        admin.creates(&broker, "bystander", &[]).await;
        member.get(heartbeat("c", "billing", "Orders", ("*", 0))).await;
        admin.get(policy("billing", &["Deny Sub Topic:Orders"])).await;
    };
    futures::join!(puller.refused(pull_command("billing", "Orders", 1, LONG), "Sub on Topic:Orders"), revoke);
    // Without a limit, the broker would close it as idle in the end.
    let closed = eventually(async || member.client.handle.is_closed());
    tokio::time::timeout(LONG, closed).await.expect("the member keeps its connection");

    admin.get(policy("billing", &rights)).await;
    puller.get(pull_command("billing", "Orders", 0, LONG)).await;
    admin.get(about_user(request::AUTH_UPDATE_USER, "billing", json!({ "userStatus": "disable" }))).await;
    puller.refused(pull_command("billing", "Orders", 0, LONG), "user `billing` is disabled").await;
}

#[tokio::test]
async fn whitelists_and_authentication_alone_do_what_apaches_do() {
    let (broker, admin) = protected("authenticationWhitelist=310,26\nauthorizationWhitelist=310,11\n").await;
    let nobody = admin.creates(&broker, "nobody", &[]).await;
    nobody.client.send("Orders", "unsigned", &[]).await;
    nobody.get(pull_command("g", "Orders", 0, LONG)).await;
    assert_eq!(nobody.client.pull("g", "Orders", 0, LONG).await.code, response::NO_PERMISSION);
    assert_eq!(nobody.client.ask(Command::request(request::GET_BROKER_CONFIG)).await.code, response::NO_PERMISSION);

    let broker = broker.restarted_with("authenticationEnabled=true").await;
    let nobody = User::of(&broker, "nobody").await;
    nobody.get(Command::request(request::GET_BROKER_CONFIG)).await;
    nobody
        .refused(about_user(request::AUTH_UPDATE_USER, "nobody", json!({ "userType": "Super" })), "only a super user")
        .await;
    assert_eq!(nobody.client.ask(send_command("Orders", "unsigned", &[])).await.code, response::NO_PERMISSION);
}

#[tokio::test]
async fn a_right_on_a_group_opens_no_topic_that_a_request_names() {
    let (broker, admin) = protected("").await;
    admin.get(send_command("Orders", "a book", &[])).await;
    let user = admin.creates(&broker, "shop", &["Allow All Group:*", "Allow Sub Topic:Own"]).await;
    let stats = || Command::request(request::GET_CONSUME_STATS).with("consumerGroup", "g");
    let with_body = |code, body: serde_json::Value| Command::request(code).with_body(body.to_string());
    let requests = [
        stats().with("topic", "Orders"),
        stats().with("topicList", "Own; Orders;"),
        stats().with("topic", " ").with("topicList", "Orders"),
        full(request::CLONE_GROUP_OFFSET),
        full(request::INVOKE_BROKER_TO_GET_CONSUMER_STATUS),
        full(request::QUERY_SUBSCRIPTION_BY_CONSUMER),
        full(request::UPDATE_AND_GET_GROUP_FORBIDDEN),
        full(own_request::FORGET_OFFSETS),
        with_body(request::SET_MESSAGE_REQUEST_MODE, json!({ "consumerGroup": "g", "topic": "Orders", "mode": "POP" })),
        with_body(request::CHECK_CLIENT_CONFIG, json!({ "group": "g", "subscriptionData": { "topic": "Orders" } })),
    ];
    for request in &requests {
        user.refused(request.clone(), "on Topic:Orders").await;
    }
    user.get(stats().with("topic", "")).await;

    admin.get(policy("shop", &["Allow Sub Topic:Orders"])).await;
    for request in requests {
        assert_ne!(user.ask(request.clone()).await.code, response::NO_PERMISSION, "{}", request.code);
    }
}
