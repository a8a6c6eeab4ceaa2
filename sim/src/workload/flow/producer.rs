//! A flow's producer. It never retries a send, so any duplicate in the topic was made by a broker.

use std::time::Duration;

use metaq::proto::grpc::kinds::message_type;
use metaq::proto::grpc::{SendResultEntry, SystemProperties, Time, code};
use metaq::proto::message::system::TIMER_TOPIC;
use metaq::proto::message::{batch, ids, properties};

use super::book::{Fate, MessageState};
use super::content::Content;
use super::{App, Link, PAUSE, transactions};
use crate::client::requests::{self, SendMessage};
use crate::client::sdk::Sdk;
use crate::client::stubborn::Stubborn;
use crate::history::Message;
use crate::kit::calls;
use crate::plan::{Phase, Sends};
use crate::random::Stream;
use crate::sometimes;
use crate::trace::What;

/// After the servers have recovered from the last fault, the producer goes on until it has successfully sent this many
/// messages that the consumer group must receive.
const LATE_MESSAGES: usize = 4;
/// The clocks of two machines differ by this much at most.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);

/// The fields of a successful send's response, for one message.
#[derive(Clone, Default)]
pub(super) struct Receipt {
    pub message: Message,
    pub offset: u64,
    /// The recall handle of a timed message, or the transaction id of a half message sent over gRPC.
    pub handle: String,
    /// The name of the broker that stored the message. Like `position`, its place in that commit log, it is set only
    /// over remoting.
    pub broker: String,
    pub position: u64,
}

pub(super) async fn produce(app: &App) {
    let mut link = app.link(app.flow.sends_via);
    let mut random = app.random("sends");
    for phase in [Phase::Faults, Phase::Struck] {
        app.stage.reach(phase).await;
        for _ in 0..app.flow.messages {
            if app.stage.phase() != phase {
                break;
            }
            // The sends spread over about 10 s.
            app.sleep(Duration::from_micros(random.below(20_000_000 / app.flow.messages + 1))).await;
            send(app, &mut link, &mut random).await;
        }
    }
    app.stage.reach(Phase::Settled).await;
    while app.shared().late_messages < LATE_MESSAGES && !app.is_over() {
        let required = send(app, &mut link, &mut random).await;
        app.shared().late_messages += required;
        app.sleep(if required == 0 { PAUSE } else { PAUSE / 4 }).await;
    }
    app.shared().is_sent = true;
}

/// Makes one send request, followed by any commit, rollback or recall. Returns how many of its messages the group must
/// receive.
async fn send(app: &App, link: &mut Link, random: &mut Stream) -> usize {
    let world = &app.stage.world;
    let flow = &*app.flow;
    let asked = app.now();
    let count = if flow.sends == Sends::Plain { *random.pick(&[1, 1, 1, 3]) } else { 1 };
    let contents: Vec<Content> = (0..count).map(|_| Content::new(flow, world.next_message())).collect();
    let delay = (flow.sends == Sends::Timed).then(|| Duration::from_millis(random.between(1_500, 5_000)));
    for &Content { number, .. } in &contents {
        world.note(app.node, What::Sending, &[number], "");
        let is_filtered_out = !flow.matches(number);
        let key = flow.key_of(number);
        let not_before = asked + delay.map_or(Duration::ZERO, |delay| delay - CLOCKS_DIFFER);
        *app.shared().book.life(number) =
            MessageState { sent_at: asked, is_filtered_out, key, not_before, ..MessageState::default() };
    }
    let due_ms = delay.map(|delay| world.env(app.node).clock.now().0 + delay.as_millis() as i64);
    let receipts = match link {
        Link::Remoting(client) => send_remoting(app, client, &contents, due_ms, random.draw()).await,
        Link::Grpc(sdk) => send_grpc(app, sdk, &contents, due_ms).await,
    };
    for &Content { number, .. } in &contents {
        let Some(receipt) = receipts.iter().flatten().find(|receipt| receipt.message == number) else {
            world.note(app.node, What::Unknown, &[number], "");
            transactions::roll_back_undecided(app);
            continue;
        };
        app.stage.must_keep(asked, number, None);
        match (flow.sends, delay) {
            (Sends::Transactional, _) => transactions::decide(app, link, receipt, random).await,
            (_, Some(delay)) => {
                world.note(app.node, What::Scheduled, &[number, delay.as_millis() as u64], "");
                app.shared().book.life(number).fate = Fate::Required;
                if random.chance(300) {
                    app.sleep(delay * *random.pick(&[0, 0, 0, 1, 4]) / 4).await;
                    recall(app, link, receipt).await;
                }
            }
            _ => {
                world.note(app.node, What::Acknowledged, &[number, receipt.offset], &flow.topic);
                let mut shared = app.shared();
                let life = shared.book.life(number);
                life.fate = Fate::Required;
                life.offset = Some(receipt.offset);
                life.queued_at = Some(app.now());
            }
        }
    }
    contents
        .iter()
        .filter(|it| flow.matches(it.number) && app.shared().book.life(it.number).fate == Fate::Required)
        .count()
}

async fn send_remoting(
    app: &App,
    client: &mut Stubborn,
    contents: &[Content],
    due_ms: Option<i64>,
    any: u64,
) -> Option<Vec<Receipt>> {
    let flow = &*app.flow;
    let masters = client.masters().await;
    let queues: Vec<(&String, i32)> =
        masters.iter().flat_map(|(name, master)| (0..master.write_queues).map(move |id| (name, id))).collect();
    let choice = flow.key_of(contents[0].number).unwrap_or(any).checked_rem(queues.len() as u64)?;
    let (broker, queue) = queues[choice as usize];
    let broker = broker.clone();
    let mut send = SendMessage::new(&flow.topic, queue);
    let mut body = Vec::new();
    send.group = &flow.topic;
    send.is_batch = contents.len() > 1;
    for content in contents {
        if send.is_batch {
            let item = batch::Item { flag: 0, body: &content.body, properties: &content.properties() };
            batch::push_item(&mut body, &item).expect("it is small");
        } else {
            send.properties = content.properties();
            body = content.body.clone();
        }
    }
    if let Some(due_ms) = due_ms {
        send = send.with(properties::TIMER_DELIVER_MS, &due_ms.to_string());
    }
    if flow.sends == Sends::Transactional {
        send = send.with(properties::TRANSACTION_PREPARED, "true").with(properties::PRODUCER_GROUP, &flow.topic);
    }
    let answer = client.ask(&broker, send.command(body)).await?;
    let first: u64 = answer.ext("queueOffset")?.parse().ok()?;
    let handle = answer.ext("recallHandle").unwrap_or_default();
    let position = ids::parse_offset_message_id(answer.ext("msgId")?).map_or(0, |(_, at)| at.0);
    let all = Receipt { handle: handle.to_owned(), broker, position, ..Receipt::default() };
    Some(
        contents
            .iter()
            .zip(first..)
            .map(|(it, offset)| Receipt { message: it.number, offset, ..all.clone() })
            .collect(),
    )
}

async fn send_grpc(app: &App, sdk: &mut Sdk, contents: &[Content], due_ms: Option<i64>) -> Option<Vec<Receipt>> {
    let mark = |system: &mut SystemProperties| {
        system.delivery_timestamp = due_ms.map(Time::of_ms);
        system.message_type = match app.flow.sends {
            Sends::Plain => message_type::NORMAL,
            Sends::Ordered => message_type::FIFO,
            Sends::Transactional => message_type::TRANSACTION,
            Sends::Timed => message_type::DELAY,
        };
    };
    let response = sdk.call(&calls::send(contents.iter().map(|it| it.to_grpc(&app.flow.topic, mark)))).await?;
    let receipt = |(content, entry): (&Content, SendResultEntry)| {
        entry.status.filter(|status| status.code == code::OK)?;
        let handle = if due_ms.is_some() { entry.recall_handle } else { entry.transaction_id };
        Some(Receipt { message: content.number, offset: entry.offset as u64, handle, ..Receipt::default() })
    };
    Some(contents.iter().zip(response.entries).filter_map(receipt).collect())
}

async fn recall(app: &App, link: &mut Link, receipt: &Receipt) {
    let topic = &app.flow.topic;
    let message = receipt.message;
    let asked = app.now();
    app.trace(&format!("recalling #{message}"));
    app.shared().book.life(message).fate = Fate::Open;
    let is_recalled = match link {
        Link::Remoting(client) => client.ask(&receipt.broker, requests::recall(topic, &receipt.handle)).await.is_some(),
        Link::Grpc(sdk) => sdk.is_ok(&calls::recall(topic, &receipt.handle)).await,
    };
    if is_recalled {
        sometimes!("a timed message was taken back");
        app.trace(&format!("recalled #{message}"));
        app.shared().book.life(message).fate = Fate::Withdrawn;
        app.shared().book.life(message).recalled = Some(asked..app.now());
        app.stage.must_keep(asked, message, Some(TIMER_TOPIC));
    }
}
