//! Rights on the messages in retry topics.

use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::proto::grpc::code;
use metaq::proto::remoting::requests::PullHeader;
use metaq::proto::remoting::{Command, own_request, request, response};

use super::{LONG, User, protected};
use crate::grpc::receiving;
use crate::support::{Broker, free_port, messages, pull_command, query_by_key, send_command};

const RETRIES: &str = "%RETRY%payroll";

fn pull(offset: i64, hold: Duration) -> Command {
    pull_command("payroll", RETRIES, offset, hold)
}

/// Matches no message, which also tells something about them.
fn filtered_pull() -> Command {
    let plain = pull(0, Duration::ZERO);
    let ext = plain.ext_fields().unwrap();
    let header = PullHeader { subscription: Some("tag".into()), ..PullHeader::decode(&ext).unwrap() };
    Command::request(request::PULL_MESSAGE).with_ext(&header)
}

fn send_back(group: &str, position: i64) -> Command {
    let command = Command::request(request::CONSUMER_SEND_MSG_BACK).with("group", group).with("delayLevel", "1");
    command.with("offset", &position.to_string())
}

/// Has the group `payroll` fail a message of `topic`.
async fn fail(admin: &User, topic: &str) {
    admin.get(send_command(topic, &format!("of {topic}"), &[("KEYS", "k")])).await;
    let pulled = admin.get(pull_command("payroll", topic, 0, LONG)).await;
    admin.get(send_back("payroll", messages(&pulled.body)[0].position)).await;
}

async fn start() -> (Broker, User) {
    protected(&format!("messageDelayLevel=1s 1s 1s 1s\ngrpcServerPort={}", free_port())).await
}

#[tokio::test]
async fn a_wildcard_for_groups_opens_no_retry_of_a_topic_that_the_user_may_not_read() {
    let (broker, admin) = start().await;
    fail(&admin, "Pay").await;
    let position = messages(&admin.get(pull(0, LONG)).await.body)[0].position;
    let about = |code| {
        let command = Command::request(code).with("topic", RETRIES).with("consumerGroup", "own").with("queueId", "0");
        command.with("maxMsgNums", "1").with("invisibleTime", "1000").with("pollTime", "0").with("bornTime", "0")
    };
    let reads = [
        pull(0, Duration::ZERO),
        pull_command("TOOLS_CONSUMER", RETRIES, 0, Duration::ZERO),
        filtered_pull(),
        about(request::PEEK_MESSAGE),
        about(request::POP_MESSAGE).with("initMode", "0"),
        about(own_request::GET_MESSAGE_STATES).with("key", "k"),
        about(own_request::GET_WAITING_MESSAGES),
        query_by_key(RETRIES, "k", false),
        Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", &position.to_string()),
        send_back("own", position),
    ];
    for (name, entries, may_read) in [
        ("news", &["Allow Sub Topic:News", "Allow Sub Group:*"][..], false),
        ("prefix", &["Allow Sub Group:pay*", "Allow Sub Group:own"], false),
        ("denied", &["Allow Sub *", "Deny Sub Topic:Pay"], false),
        ("topics", &["Allow Sub Topic:*", "Allow Sub Group:own"], false),
        ("elsewhere", &["Allow Sub Topic:*", "Allow Sub Group:*", "Deny Sub Group:other", "Deny Pub Topic:Pay"], true),
        ("member", &["Allow Sub Group:payroll", "Allow Sub Group:*"], true),
        ("all", &["Allow Sub Topic:*", "Allow Sub Group:*"], true),
    ] {
        let user = admin.creates(&broker, name, entries).await;
        for read in &reads {
            let answer = user.ask(read.clone()).await;
            assert_eq!(answer.code != response::NO_PERMISSION, may_read, "{name}: {}: {:?}", read.code, answer.remark);
            assert!(may_read || answer.body.is_empty());
        }
        let port = broker.handle().grpc_address().unwrap().to_string();
        let grpc = Channel::connect(&broker.env, &port, name).await.unwrap().signed_by(Some(&user.credentials));
        let (status, _) = grpc.receive(&receiving(RETRIES, ""), LONG).await.unwrap();
        assert_eq!(status.code != code::UNAUTHORIZED, may_read, "{name}: {status:?}");
    }
}

#[tokio::test]
async fn a_team_with_a_wildcard_gets_its_own_retries_and_a_waiting_pull_no_foreign_one() {
    let (broker, admin) = start().await;
    let team = admin.creates(&broker, "team", &["Allow Sub Topic:Own*", "Allow Sub Group:pay*"]).await;
    fail(&admin, "Owned").await;
    let own = messages(&team.get(pull(0, LONG)).await.body).remove(0);
    assert_eq!(own.body, "of Owned");
    team.get(Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", &own.position.to_string())).await;

    futures::join!(team.refused(pull(1, LONG), "Sub on Topic:Foreign"), fail(&admin, "Foreign"));
    admin.get(super::policy("team", &["Allow Sub Topic:Foreign"])).await;
    assert_eq!(messages(&team.get(pull(1, LONG)).await.body)[0].body, "of Foreign");
}
