//! A user who never gives up: it sends, polls and looks at both brokers, over connections that stay open.

use std::sync::Arc;
use std::time::Duration;

use metaq::env::Credentials;
use metaq::proto::message::{BodyCrc, Parsed, parse};
use metaq::proto::remoting::{Command, request};
use parking_lot::Mutex;

use super::checker::{Attempt, Journal};
use crate::client::Remote;
use crate::client::requests::{Pull, SendMessage};
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::world::{NodeId, World};

pub(super) const NAME: &str = "alice";
pub(super) const SECRET: &str = "of alice";

/// What one connection of the user does again and again.
#[derive(Clone, Copy)]
pub(super) enum Habit {
    Send,
    /// A long poll.
    Pull,
    /// Asks for the message at the log's start, which is confidential.
    View,
}

pub(super) async fn keep_trying(
    world: World,
    node: NodeId,
    broker: NodeId,
    habit: Habit,
    journal: Arc<Mutex<Journal>>,
) {
    let mut remote = Remote::new(world.env(node), format!("{}:{BROKER_PORT}", world.ip(broker)));
    remote.user = Some(Credentials::new(NAME, SECRET));
    let mut offset = 0;
    loop {
        let sent = format!("user {}", world.next_message());
        let (command, pause_ms) = match habit {
            Habit::Send => (send(TOPIC, &sent), 400),
            Habit::Pull => (pull(offset, 3_000), 100),
            Habit::View => {
                (Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", "0").with("topic", TOPIC), 700)
            }
        };
        let request = command.code;
        let began = world.now();
        if let Ok(answer) = remote.call(command, Duration::from_secs(5)).await {
            offset = answer.ext("nextBeginOffset").and_then(|next| next.parse().ok()).unwrap_or(offset);
            let during = began..world.now();
            let received = bodies(&answer.body);
            journal.lock().attempts.push(Attempt { broker, during, request, response: answer.code, sent, received });
        }
        world.sleep(Duration::from_millis(pause_ms)).await;
    }
}

pub(super) fn send(topic: &str, body: &str) -> Command {
    SendMessage { group: "shop", template_queues: 1, ..SendMessage::new(topic, 0) }.command(body)
}

pub(super) fn pull(offset: i64, hold_ms: i64) -> Command {
    Pull { hold: Some(Duration::from_millis(hold_ms as u64)), ..Pull::new(GROUP, TOPIC, 0, offset as u64) }.command()
}

pub(super) fn bodies(mut records: &[u8]) -> Vec<String> {
    let mut bodies = Vec::new();
    while let Ok(Parsed::Record(record)) = parse(records, BodyCrc::Verify) {
        bodies.push(String::from_utf8_lossy(record.body()).into_owned());
        records = &records[record.total_size() as usize..];
    }
    bodies
}
