//! What a broker tells `metaq message explain` about a message.

use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::Value;

use super::ask_json;
use crate::support::{Broker, Client, commit_offset, eventually, send_command};

fn by_key(key: &str) -> Command {
    Command::request(own_request::GET_MESSAGE_STATES).with("topic", "Orders").with("key", key)
}

/// The response once the key index has caught up.
async fn states(client: &Client, question: Command) -> Value {
    eventually(async || Some(ask_json(client, question.clone()).await).filter(|states| states["isCut"] == false)).await
}

#[tokio::test]
async fn a_message_is_explained_by_its_position_and_its_dead_letter_by_its_key() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[("KEYS", "k")]).await;
    let message = client.wait_messages("cg", "Orders", 0).await.remove(0);
    let named = states(&client, by_key("none").with("position", &message.position.to_string())).await;
    assert_eq!(named["messages"][0]["state"], "stored", "{named}");

    assert_eq!(client.send_back("cg", &message, -1, 16).await.code, response::SUCCESS);
    client.get(commit_offset("cg", 1)).await;
    let failed = states(&client, by_key("k")).await;
    assert_eq!(failed["failures"][0]["reader"]["state"], "deadLetter", "{failed}");
}

#[tokio::test]
async fn a_message_that_an_earlier_recall_of_its_id_does_not_cancel_is_explained_as_waiting() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let due = broker.env.clock.now().plus(3_600_000);
    for (id, more, due_again) in [("chosen", ("CHOSEN_ID", "true"), due), ("moved", ("note", "-"), due.plus(60_000))] {
        let timed =
            |at: i64| send_command("Orders", "a", &[("TIMER_DELIVER_MS", &at.to_string()), ("UNIQ_KEY", id), more]);
        let sent = client.get(timed(due.0)).await;
        let recall = Command::request(request::RECALL_MESSAGE).with("topic", "Orders");
        client.get(recall.with("recallHandle", sent.ext("recallHandle").unwrap())).await;
        assert_eq!(states(&client, by_key(id)).await["messages"][0]["state"], "recalled", "{id}");
        client.get(timed(due_again.0)).await;
        assert_eq!(states(&client, by_key(id)).await["messages"][0]["state"], "waiting", "{id}");
    }
}
