//! POP consumers over real TCP. Names with ACK are cases of field faults.

mod delivery;
mod java_push;
mod lite;
mod passed_on;
#[cfg(feature = "sim")]
mod refused_appends;
mod state;

use std::time::Duration;

use metaq::proto::body::{ConsumeStats, SubscriptionGroupConfig, from_slice, to_vec};
use metaq::proto::remoting::{Command, request, response};

use crate::support::{Client, Message, create_group, messages};

const TOPIC: &str = "Orders";
const GROUP: &str = "cg";

/// A message of queue 0 and its receipt handle.
#[derive(Clone, Debug)]
struct Received {
    message: Message,
    handle: String,
}

fn of_queue(code: i32, queue_id: i32) -> Command {
    Command::request(code).with("consumerGroup", GROUP).with("topic", TOPIC).with("queueId", &queue_id.to_string())
}

fn pop(count: usize, invisible_ms: u64, poll_ms: u64) -> Command {
    let command = of_queue(request::POP_MESSAGE, -1).with("maxMsgNums", &count.to_string());
    command.with("invisibleTime", &invisible_ms.to_string()).with("pollTime", &poll_ms.to_string())
}

fn field(answer: &Command, name: &str) -> String {
    answer.ext_fields().unwrap().str(name).unwrap_or_else(|| panic!("no {name}: {answer:?}")).into_owned()
}

/// Makes the handles as Java's client does.
async fn receive(client: &Client, command: Command) -> Vec<Received> {
    let answer = client.ask(command).await;
    let lease = ["popTime", "invisibleTime", "reviveQid"].map(|name| field(&answer, name)).join(" ");
    assert!([response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code), "{answer:?}");
    let received =
        |message: Message| Received { handle: format!("{0} {lease} 0 broker-a 0 {0}", message.queue_offset), message };
    messages(&answer.body).into_iter().map(received).collect()
}

fn about(code: i32, Received { message, handle }: &Received) -> Command {
    let mut command = of_queue(code, 0).with("extraInfo", handle).with("offset", &message.queue_offset.to_string());
    command.ext.set("topic", &message.topic);
    command
}

async fn ack(client: &Client, received: &Received) {
    client.get(about(request::ACK_MESSAGE, received)).await;
}

fn change(received: &Received, invisible_ms: i64) -> Command {
    about(request::CHANGE_MESSAGE_INVISIBLETIME, received).with("invisibleTime", &invisible_ms.to_string())
}

fn offsets(received: &[Received]) -> Vec<i64> {
    received.iter().map(|one| one.message.queue_offset).collect()
}

async fn send_many(client: &Client, count: usize, properties: &[(&str, &str)]) {
    for number in 0..count {
        client.send(TOPIC, &number.to_string(), properties).await;
    }
}

async fn set_retries(client: &Client, retry_max_times: i32) {
    let config = SubscriptionGroupConfig { retry_max_times, ..SubscriptionGroupConfig::new(GROUP) };
    client.get(create_group(to_vec(&config))).await;
}

/// The group's lag, and how much of it is in flight.
async fn lag(client: &Client) -> (i64, i64) {
    let stats: ConsumeStats = from_slice(&client.get(of_queue(request::GET_CONSUME_STATS, 0)).await.body).unwrap();
    (stats.total_diff(), stats.total_inflight_diff())
}

async fn pause(client: &Client, ms: u64) {
    client.env.clock.sleep(Duration::from_millis(ms)).await;
}
