//! The transactions of a flow's producer: it commits or rolls back half messages, and responds to back-checks. The
//! flow's book of messages serves as its local database.

use std::time::Duration;

use metaq::client::grpc::{GrpcError, Telemetry};
use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::message::sys_flag::{TRANSACTION_COMMIT, TRANSACTION_ROLLBACK};
use metaq::proto::message::system::TRANS_OP_HALF_TOPIC;

use super::book::Fate;
use super::content::Content;
use super::producer::Receipt;
use super::{App, Link, PAUSE};
use crate::client::requests;
use crate::client::sdk::Sdk;
use crate::client::stubborn::Stubborn;
use crate::kit::calls;
use crate::plan::{Sends, Via, broker_name};
use crate::random::Stream;
use crate::sometimes;
use crate::trace::What;

const HEARTBEAT_EVERY: Duration = Duration::from_secs(3);

/// Marks every undecided transaction as rolled back. No local transaction runs for a half message whose send failed, or
/// whose producer crashed.
pub(super) fn roll_back_undecided(app: &App) {
    if app.flow.sends == Sends::Transactional {
        let mut shared = app.shared();
        let undecided = shared.book.messages_sent.values_mut().filter(|life| life.fate == Fate::Open);
        undecided.for_each(|life| life.fate = Fate::Withdrawn);
    }
}

/// Runs the local transaction of a half message, and usually sends the commit or rollback. Otherwise a back-check has
/// to resolve it.
pub(super) async fn decide(app: &App, link: &mut Link, half: &Receipt, random: &mut Stream) {
    let message = half.message;
    app.stage.world.note(app.node, What::Prepared, &[message], "");
    app.sleep(Duration::from_millis(random.below(50))).await;
    let commits = random.chance(700);
    let asked = app.now();
    app.shared().book.life(message).not_before = asked;
    app.shared().book.life(message).fate = if commits { Fate::Required } else { Fate::Withdrawn };
    if random.chance(750) && end(app, link, half, commits, false).await && !app.shared().book.life(message).was_checked
    {
        app.stage.must_keep(asked, message, (!commits).then_some(TRANS_OP_HALF_TOPIC));
    }
}

async fn end(app: &App, link: &mut Link, half: &Receipt, commits: bool, is_checked: bool) -> bool {
    let world = &app.stage.world;
    let topic = &app.flow.topic;
    let message = half.message;
    world.note(app.node, What::Deciding, &[message, commits.into()], "");
    let is_done = match link {
        Link::Remoting(client) => {
            let id = calls::id_of(message);
            let decision = if commits { TRANSACTION_COMMIT } else { TRANSACTION_ROLLBACK };
            let request =
                requests::end_transaction(topic, &id, half.offset as i64, half.position as i64, decision, is_checked);
            client.ask(&half.broker, request).await.is_some()
        }
        Link::Grpc(sdk) => sdk.is_ok(&calls::end_transaction(topic, message, &half.handle, commits, is_checked)).await,
    };
    if is_done {
        world.note(app.node, What::Decided, &[message, commits.into()], "");
    }
    is_done
}

pub(super) async fn answer_back_checks(app: &App) {
    // `Via::Proxy` simulates a proxy by opening a new connection for each call. Back-checks arrive on a long-lived
    // Telemetry stream, which keeps one connection even behind a proxy, so use plain gRPC for it.
    let mut link = app.link(if app.flow.sends_via == Via::Proxy { Via::Grpc } else { app.flow.sends_via });
    let mut stream = None;
    while app.flow.sends == Sends::Transactional && !app.is_over() {
        let halves = match &mut link {
            Link::Remoting(client) => checked_by_remoting(app, client).await,
            Link::Grpc(sdk) => Vec::from_iter(checked_by_grpc(app, sdk, &mut stream).await),
        };
        for half in halves {
            sometimes!(app.flow.sends_via != Via::Remoting, "a back-check came over gRPC");
            app.shared().book.life(half.message).was_checked = true;
            let fate = app.shared().book.life(half.message).fate;
            if fate != Fate::Open {
                end(app, &mut link, &half, fate == Fate::Required, true).await;
            }
        }
    }
}

async fn checked_by_remoting(app: &App, client: &mut Stubborn) -> Vec<Receipt> {
    app.sleep(HEARTBEAT_EVERY).await;
    for broker in (0..app.stage.members.len()).map(broker_name) {
        client.ask(&broker, requests::producer_heartbeat(&app.flow.topic, &app.client_id())).await;
    }
    let halves = client.take_back_checks().into_iter().filter_map(|check| {
        let number = |name| check.ext(name)?.parse().ok();
        Some(Receipt {
            message: Content::of_record(&record::iterate(&check.body, BodyCrc::Verify).next()?.ok()?).number,
            offset: number("tranStateTableOffset")?,
            position: number("commitLogOffset")?,
            broker: check.ext("bname")?.to_owned(),
            handle: String::new(),
        })
    });
    halves.collect()
}

/// Waits briefly for a back-check over gRPC, and returns its half message. `stream` holds the Telemetry stream, and the
/// value of `sdk.attempts` when it was opened. It is reopened if the client has reconnected since.
async fn checked_by_grpc(app: &App, sdk: &mut Sdk, stream: &mut Option<(Telemetry, usize)>) -> Option<Receipt> {
    let Some((open, _)) = stream.as_mut().filter(|(_, connection)| *connection == sdk.attempts) else {
        *stream = None;
        app.sleep(PAUSE).await;
        let mut open = sdk.with_channel(async |channel| channel.telemetry().await).await.ok()?;
        open.send(&calls::settings(None, &app.flow.topic)).ok()?;
        *stream = Some((open, sdk.attempts));
        return None;
    };
    match open.next(HEARTBEAT_EVERY).await {
        Ok(Some(command)) => {
            let check = command.recover_orphaned_transaction?;
            return Some(Receipt {
                message: calls::number_of(&check.message?),
                handle: check.transaction_id,
                ..Receipt::default()
            });
        }
        Err(GrpcError::TimedOut) => drop(sdk.call(&calls::heartbeat(None)).await),
        Ok(None) | Err(_) => *stream = None,
    }
    None
}
