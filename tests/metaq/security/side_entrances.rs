//! A right is checked on what a request touches, whatever its header claims.

use std::time::Duration;

use metaq::proto::message::ids;
use metaq::proto::remoting::{Command, request, response};

use super::{LONG, User, protected};
use crate::support::{Broker, eventually, heartbeat, messages, producer_heartbeat, pull_command, send_command};

/// `mallory` may do everything with the topic `Own` and the group `own`.
async fn with_mallory(settings: &str) -> (Broker, User, User) {
    let (broker, admin) = protected(settings).await;
    let mallory = admin.creates(&broker, "mallory", &["Allow All Topic:Own", "Allow All Group:own"]).await;
    (broker, admin, mallory)
}

fn position(sent: &Command) -> u64 {
    ids::parse_offset_message_id(sent.ext("msgId").unwrap()).unwrap().1.0
}

fn view(position: u64) -> Command {
    Command::request(request::VIEW_MESSAGE_BY_ID).with("topic", "Own").with("offset", &position.to_string())
}

fn send_back(position: u64) -> Command {
    let command = Command::request(request::CONSUMER_SEND_MSG_BACK).with("group", "own").with("originTopic", "Own");
    command.with("offset", &position.to_string()).with("delayLevel", "-1")
}

async fn half(user: &User, topic: &str) -> Command {
    let mut half = send_command(topic, "undecided", &[("TRAN_MSG", "true"), ("PGROUP", "pg"), ("UNIQ_KEY", "t-1")]);
    half.ext.set("f", "4");
    user.get(half).await
}

#[tokio::test]
async fn a_message_named_by_its_position_belongs_to_its_own_topic() {
    let (_broker, admin, mallory) = with_mallory("").await;
    let own = position(&mallory.get(send_command("Own", "mine", &[("DELAY", "18")])).await);
    assert_eq!(messages(&mallory.get(view(own)).await.body)[0].body, "mine");
    mallory.get(send_back(position(&mallory.get(send_command("Own", "mine", &[])).await))).await;
    for properties in [&[][..], &[("DELAY", "18")], &[("TIMER_DELAY_SEC", "900")], &[("REAL_TOPIC", "Own")]] {
        let sent = admin.get(send_command("Salaries", "confidential", properties)).await;
        mallory.refused(view(position(&sent)), "on Topic:Salaries").await;
        mallory.refused(send_back(position(&sent)), "Sub on Topic:Salaries").await;
        let directly =
            Command::request(request::CONSUME_MESSAGE_DIRECTLY).with("consumerGroup", "own").with("topic", "Own");
        mallory.refused(directly.with("msgId", sent.ext("msgId").unwrap()), "Sub on Topic:Salaries").await;
    }
    assert_eq!(messages(&mallory.get(pull_command("own", "%DLQ%own", 0, LONG)).await.body).len(), 1);
}

#[tokio::test]
async fn a_record_forged_in_a_body_reveals_nothing_behind_it() {
    let (_broker, admin, mallory) = with_mallory("").await;
    // The record of a topic's creation would lie between the messages.
    mallory.get(send_command("Own", "x", &[])).await;
    admin.get(send_command("Salaries", "x", &[])).await;
    let sent = mallory.get(send_command("Own", "x", &[])).await;
    let mut forged = mallory.get(view(position(&sent))).await.body;
    // A copy of that record, at the position where the next body will lie, whose properties reach into the following record.
    const BODY_AT: u64 = 88;
    const REACH: usize = 300;
    let at = position(&sent) + forged.len() as u64 + BODY_AT;
    let len = forged.len();
    let properties_len_at = BODY_AT as usize + "x".len() + 1 + "Own".len();
    forged[..4].copy_from_slice(&((len + REACH) as u32).to_be_bytes());
    forged[28..36].copy_from_slice(&at.to_be_bytes());
    forged[properties_len_at..][..2].copy_from_slice(&((len - properties_len_at - 2 + REACH) as u16).to_be_bytes());
    mallory.get(send_command("Own", "", &[]).with_body(forged)).await;
    admin.get(send_command("Salaries", &"confidential".repeat(30), &[])).await;

    assert!(String::from_utf8_lossy(&admin.get(view(at)).await.body).contains("confidential"), "the forgery is sound");
    for request in [view(at), send_back(at)] {
        let answer = mallory.ask(request).await;
        assert_eq!((answer.code, answer.body.len()), (response::SYSTEM_ERROR, 0));
    }
}

#[tokio::test]
async fn internal_topics_and_recalls_reach_no_other_topic() {
    let (broker, admin, mallory) = with_mallory("").await;
    let reader = admin.creates(&broker, "reader", &["Allow All *", "Deny All Topic:Salaries"]).await;
    for topic in
        ["SCHEDULE_TOPIC_XXXX", "RMQ_SYS_TRANS_HALF_TOPIC", "TRANS_CHECK_MAX_TIME_TOPIC", "rmq_sys_wheel_timer"]
    {
        reader.refused(pull_command("g", topic, 0, Duration::ZERO), "only a super user").await;
        reader.refused(send_command(topic, "x", &[("REAL_TOPIC", "Salaries")]), "only a super user").await;
    }
    let recall = |name| send_command("Own", "0", &[("TIMER_DELAY_SEC", "900"), ("TIMER_DEL_UNIQKEY", name)]);
    mallory.get(recall("Own+key")).await;
    mallory.refused(recall("Salaries+key"), "Pub on Topic:Salaries").await;

    let sent = admin.get(send_command("Salaries", "later", &[("TIMER_DELAY_SEC", "900"), ("UNIQ_KEY", "k")])).await;
    let recall = |topic| {
        Command::request(request::RECALL_MESSAGE)
            .with("topic", topic)
            .with("recallHandle", sent.ext("recallHandle").unwrap())
    };
    mallory.refused(recall("Salaries"), "Pub on Topic:Salaries").await;
    assert_ne!(mallory.ask(recall("Own")).await.code, response::SUCCESS);
}

#[tokio::test]
async fn only_who_may_publish_ends_a_transaction_or_gets_its_back_check() {
    let (broker, admin, mallory) =
        with_mallory("transactionTimeOut=1\ntransactionCheckInterval=20\ntransactionCheckMax=10000\n").await;
    let shop = admin.creates(&broker, "shop", &["Allow Pub Topic:Orders"]).await;
    mallory.get(producer_heartbeat("mallory", "pg")).await;
    shop.get(producer_heartbeat("shop", "pg")).await;
    mallory.refused(producer_heartbeat("shop", "pg"), "another user's connection has the client id `shop`").await;
    let sent = half(&shop, "Orders").await;
    let checks = async || shop.client.asked(request::CHECK_TRANSACTION_STATE).len() >= 12;
    eventually(checks).await;
    assert_eq!(mallory.client.asked(request::CHECK_TRANSACTION_STATE), []);

    let commit = Command::request(request::END_TRANSACTION)
        .with("topic", "Own")
        .with("producerGroup", "pg")
        .with("commitOrRollback", "8");
    let commit = commit.with("tranStateTableOffset", "0").with("commitLogOffset", &position(&sent).to_string());
    mallory.refused(commit.clone(), "Pub on Topic:Orders").await;
    shop.get(commit).await;
    assert_eq!(messages(&admin.get(pull_command("g", "Orders", 0, LONG)).await.body)[0].body, "undecided");
}

#[tokio::test]
async fn a_relayed_request_does_not_give_a_consumer_the_callers_signature() {
    let (_broker, admin, mallory) = with_mallory("").await;
    mallory.get(heartbeat("c", "own", "Own", ("*", 0))).await;
    admin
        .get(Command::request(request::GET_CONSUMER_RUNNING_INFO).with("consumerGroup", "own").with("clientId", "c"))
        .await;
    let relayed = mallory.client.wait_asked(request::GET_CONSUMER_RUNNING_INFO).await;
    assert_eq!((relayed.ext("clientId"), relayed.ext("Signature")), (Some("c"), None));
}

#[tokio::test]
async fn a_large_body_is_not_decoded_for_a_user_without_any_right() {
    let (broker, admin, mallory) = with_mallory("").await;
    let nobody = admin.creates(&broker, "nobody", &["Deny All Topic:Own"]).await;
    let large = || Command::request(request::HEART_BEAT).with_body(format!("{{{}}}", " ".repeat(100_000)));
    nobody.refused(large(), "has no right at all").await;
    nobody.refused(send_command("Own", "small", &[]), "lacks the right Pub").await;
    mallory.get(large()).await;
}
