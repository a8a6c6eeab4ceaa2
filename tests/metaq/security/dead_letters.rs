//! Rights on dead-letter topics.

use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::proto::grpc::{QueryAssignmentRequest, Resource, code};
use metaq::proto::remoting::{Command, request, response};
use tempfile::TempDir;

use super::{LONG, User, protected};
use crate::support::{Broker, free_port, messages, pull_command, put, send_command};

const DEAD: &str = "%DLQ%payroll";

/// Has `consumer` give up a message of `Pay`, and returns the dead letter's position.
async fn dead_letter(admin: &User, consumer: &User) -> i64 {
    let first = async |topic| messages(&admin.get(pull_command("payroll", topic, 0, LONG)).await.body)[0].position;
    admin.get(send_command("Pay", "a salary", &[])).await;
    let back = Command::request(request::CONSUMER_SEND_MSG_BACK).with("group", "payroll").with("delayLevel", "-1");
    consumer.get(back.with("offset", &first("Pay").await.to_string())).await;
    first(DEAD).await
}

/// Whether the user, with the group `watch`, may read the dead letters, and send there. All ways to read must agree.
async fn rights(broker: &Broker, user: &User, position: i64) -> [bool; 2] {
    let pulled = user.ask(pull_command("watch", DEAD, 0, Duration::ZERO)).await;
    let reads = pulled.code != response::NO_PERMISSION;
    assert_eq!(messages(&pulled.body).is_empty(), !reads);
    let about = |code| Command::request(code).with("topic", DEAD).with("consumerGroup", "watch").with("queueId", "0");
    let by_key = about(request::QUERY_MESSAGE).with("key", "k").with("maxNum", "1");
    for read in [
        pull_command("TOOLS_CONSUMER", DEAD, 0, Duration::ZERO),
        about(request::PEEK_MESSAGE).with("maxMsgNums", "1"),
        by_key.with("beginTimestamp", "0").with("endTimestamp", "1"),
        Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", &position.to_string()),
    ] {
        assert_eq!(user.ask(read.clone()).await.code != response::NO_PERMISSION, reads, "{}", read.code);
    }
    let port = broker.handle().grpc_address().unwrap().to_string();
    let name = user.credentials.user();
    let grpc = Channel::connect(&broker.env, &port, name).await.unwrap().signed_by(Some(&user.credentials));
    let assign =
        QueryAssignmentRequest { topic: Resource::named(DEAD), group: Resource::named("watch"), endpoints: None };
    assert_eq!(grpc.call(&assign, LONG).await.unwrap().status.unwrap().code != code::UNAUTHORIZED, reads);
    [reads, user.ask(send_command(DEAD, "planted", &[])).await.code != response::NO_PERMISSION]
}

#[tokio::test]
async fn a_dead_letter_topic_follows_its_own_entries() {
    let (broker, admin) = protected(&format!("grpcServerPort={}", free_port())).await;
    let denied = ["Allow Sub Topic:*", "Allow Sub Group:*", "Deny Pub,Sub Topic:%DLQ%*"];
    let position = dead_letter(&admin, &admin.creates(&broker, "consumer", &denied).await).await;
    let cases = [
        (&denied[..], [false, false]),
        (&["Allow Sub Topic:%DLQ%payroll"], [true, false]),
        (&["Allow Sub Topic:%DLQ%payroll", "Deny All Group:*"], [true, false]),
        (&["Allow Pub Topic:%DLQ%*"], [false, true]),
        (&["Allow All Topic:%DLQ%*", "Deny All Group:pay*"], [false, false]),
        (&["Allow Sub Group:payroll"], [true, true]),
        (&["Allow Sub Group:payroll", "Deny Pub Topic:%DLQ%*"], [true, false]),
        (&["Allow Sub Group:payroll", "Deny All Topic:*"], [false, false]),
        (&["Allow Sub Group:*", "Allow Sub Group:pay*"], [false, false]),
        (&["Allow All Topic:*"], [false, false]),
        (&["Allow Sub Topic:*", "Allow Sub Group:*"], [true, false]),
        (&["Allow All *"], [true, true]),
    ];
    for (number, (entries, expected)) in cases.into_iter().enumerate() {
        let user =
            admin.creates(&broker, &format!("user{number}"), &[entries, &["Allow Sub Group:watch"]].concat()).await;
        assert_eq!(rights(&broker, &user, position).await, expected, "{entries:?}");
    }
}

#[tokio::test]
async fn the_default_for_groups_opens_no_dead_letters() {
    let cases = [
        ("admin", "admin: true", [true, true]),
        ("usual", "topicPerms: [Pay=DENY]", [false, false]),
        ("watcher", "topicPerms: ['%DLQ%payroll=SUB']", [true, false]),
        ("member", "groupPerms: [payroll=SUB]", [true, true]),
        ("barred", "groupPerms: [payroll=SUB], topicPerms: ['%DLQ%payroll=DENY']", [false, false]),
    ];
    let folder = TempDir::new().unwrap();
    let defaults = "defaultTopicPerm: DENY, defaultGroupPerm: SUB";
    let accounts = cases
        .map(|(name, own, _)| format!("- {{accessKey: {name}, secretKey: secret of {name}, {defaults}, {own}}}\n"));
    let file = put(folder.path(), "plain_acl.yml", format!("accounts:\n{}", accounts.concat()));
    let broker = Broker::start(&format!("aclEnable=true\naclFile={file}\ngrpcServerPort={}", free_port())).await;
    let admin = User::of(&broker, "admin").await;
    let position = dead_letter(&admin, &admin).await;
    for (name, _, expected) in cases {
        assert_eq!(rights(&broker, &User::of(&broker, name).await, position).await, expected, "{name}");
    }
}
