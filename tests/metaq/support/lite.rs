//! The remoting requests of lite topics, for the parent `Chat`.

use metaq::proto::remoting::{Command, request};
use serde_json::json;

pub fn send(name: &str, body: &str) -> Command {
    super::send_command("Chat", body, &[("__LITE_TOPIC", name)])
}

/// The client `c` changes its set.
pub fn subscribe(group: &str, action: &str, names: &[&str]) -> Command {
    let change = json!({ "action": action, "clientId": "c", "group": group, "topic": "Chat", "liteTopicSet": names });
    Command::request(request::LITE_SUBSCRIPTION_CTL).with_body(json!({ "subscriptionSet": [change] }).to_string())
}

/// It does not wait.
pub fn receive(group: &str, most: u32) -> Command {
    Command::request(request::POP_LITE_MESSAGE)
        .with("clientId", "c")
        .with("consumerGroup", group)
        .with("topic", "Chat")
        .with("maxMsgNum", &most.to_string())
        .with("invisibleTime", "60000")
}

/// Acknowledges the message of this offset in a name, which the response `received` has brought.
pub fn ack(group: &str, name: &str, offset: u64, received: &Command) -> Command {
    let terms = ["popTime", "invisibleTime", "reviveQid"].map(|field| received.ext(field).unwrap()).join(" ");
    Command::request(request::ACK_MESSAGE)
        .with("consumerGroup", group)
        .with("topic", "Chat")
        .with("queueId", "0")
        .with("offset", &offset.to_string())
        .with("extraInfo", &format!("{offset} {terms} 0 broker-a 0 {offset}"))
        .with("liteTopic", name)
}
