//! A clean stop responds to the requests that wait. The scenario `polls_at_a_stop` also has those on their way.

use futures::future::{join, join_all};
use metaq::proto::remoting::{Command, request, response};
use serde_json::json;

use crate::support::{
    Broker, Client, LIMIT, Server, create_group, create_topic, eventually, free_address, lite, pull_command,
};

/// A pull, a POP and a notification at the empty topic `Quiet`.
fn polls() -> Vec<Command> {
    let pop = Command::request(request::POP_MESSAGE).with("consumerGroup", "poppers").with("topic", "Quiet");
    let pop =
        pop.with("queueId", "-1").with("maxMsgNums", "1").with("invisibleTime", "60000").with("pollTime", "30000");
    let notification = Command { code: request::NOTIFICATION, ..pop.clone() };
    vec![pull_command("pullers", "Quiet", 0, LIMIT), pop, notification]
}

/// Runs `stop` once all `polls` wait. Each has to get an error, after which a client pauses.
async fn fail_at(client: &Client, polls: Vec<Command>, stop: impl Future<Output = ()>) {
    let count = polls.len().to_string();
    let stop = async {
        eventually(async || client.runtime_info().await["parkedPulls"] == count).await;
        stop.await;
    };
    let (answers, ()) = join(join_all(polls.into_iter().map(|poll| client.ask(poll))), stop).await;
    for answer in answers {
        assert_eq!((answer.code, answer.remark.as_deref()), (response::SYSTEM_ERROR, Some("the broker is stopping")));
    }
}

#[tokio::test]
async fn a_stop_responds_to_every_kind_of_long_poll() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Quiet", 1, "")).await;
    client.get(create_topic("Chat", 1, "+message.type=LITE")).await;
    let group = json!({ "groupName": "web", "attributes": { "+lite.bind.topic": "Chat" } });
    client.get(create_group(group.to_string())).await;
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["a"])).await;
    let mut polls = polls();
    polls.push(lite::receive("web", 1).with("pollTime", "30000"));
    fail_at(&client, polls, broker.stop()).await;
}

#[tokio::test]
async fn a_master_with_nobody_to_hand_over_to_responds_to_its_long_polls() {
    let address = free_address();
    let server = Server::with(&["--nameserver", &address, "--peers", &address, "--set", "minInSyncReplicas=1"]);
    server.until("broker promote broker-a --force --yes", |ran| ran.code == Some(0));
    server.until("topic create Quiet -q 1", |ran| ran.code == Some(0));
    let client = server.client().await;
    fail_at(&client, polls(), async { drop(server.stop()) }).await;
}
