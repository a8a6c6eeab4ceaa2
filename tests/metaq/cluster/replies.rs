//! A reply finds its requester at any broker, also before the requester's first heartbeat.

use metaq::proto::remoting::{Command, request, response};

use crate::support::{Broker, Client, Cluster, eventually, send_command};

pub const REPLIES: &str = "DefaultCluster_REPLY_TOPIC";
const PUSH: i32 = request::PUSH_REPLY_MESSAGE_TO_CLIENT;

pub fn reply_to(client: &str) -> Command {
    let properties = [("CORRELATION_ID", "c-1"), ("REPLY_TO_CLIENT", client), ("MSG_TYPE", "reply")];
    Command { code: request::SEND_REPLY_MESSAGE_V2, ..send_command(REPLIES, "yes", &properties) }
}

async fn stored_replies(client: &Client) -> u64 {
    let end = Command::request(request::GET_MAX_OFFSET).with("topic", REPLIES).with("queueId", "0");
    client.get(end).await.ext("offset").unwrap().parse().unwrap()
}

#[tokio::test]
async fn a_reply_reaches_a_requester_at_other_masters_once_and_is_stored_once() {
    let cluster = Cluster::start(4, "").await;
    cluster.wait_route(REPLIES, &["broker-a", "broker-b", "broker-c", "broker-d"]).await;
    let replier = cluster.broker(0).client().await;
    let connections = [cluster.broker(2).client().await, cluster.broker(3).client().await];
    for connection in &connections {
        connection.produce_as("asker", "pg").await;
    }
    for _ in 0..3 {
        replier.get(reply_to("asker")).await;
    }
    let pushed = Vec::from_iter(connections.iter().flat_map(|connection| connection.asked(PUSH)));
    // A broker that stalls for half a second causes a second push.
    assert!((3..6).contains(&pushed.len()), "{pushed:?}");
    assert_eq!((pushed[0].body.as_slice(), pushed[0].ext("passedOn")), (b"yes".as_slice(), None));
    assert_eq!(replier.ask(reply_to("nobody")).await.code, response::SYSTEM_ERROR);

    eventually(async || stored_replies(&replier).await == 4).await;
    for connection in &connections {
        assert_eq!(stored_replies(connection).await, 0);
    }
    let lost = |index: usize| {
        let metrics = cluster.broker(index).handle().metrics();
        let is_series = |line: &&str| line.starts_with("metaq_lost_messages_total{") && line.contains("\"reply\"");
        metrics.lines().find(is_series).unwrap().rsplit(' ').next().unwrap().to_owned()
    };
    assert_eq!([0, 1, 2, 3].map(lost), ["1", "0", "0", "0"]);
}

#[tokio::test]
async fn a_reply_reaches_a_requester_that_has_sent_no_heartbeat_yet() {
    let broker = Broker::start("").await;
    let [requester, forwarder, replier] = [broker.client().await, broker.client().await, broker.client().await];
    let request = [("CORRELATION_ID", "c-1"), ("REPLY_TO_CLIENT", "asker")];
    let consumed = [request[0], request[1], ("CLUSTER", "DefaultCluster")];
    forwarder.send("Later", "a question", &consumed).await;
    assert_eq!(replier.ask(reply_to("asker")).await.code, response::SYSTEM_ERROR, "a forwarder is no requester");

    requester.send("Questions", "a question", &request).await;
    replier.get(reply_to("asker")).await;
    assert_eq!((requester.asked(PUSH).len(), forwarder.asked(PUSH).len()), (1, 0));

    let again = broker.client().await;
    requester.handle.close();
    eventually(async || {
        again.send("Questions", "a question", &request).await;
        replier.ask(reply_to("asker")).await;
        !again.asked(PUSH).is_empty()
    })
    .await;
}
