//! The receive of a simple consumer whose topic is on several masters. An SDK names one broker and waits there, while messages
//! may come at any.
//!
//! A long poll at every master would lease messages at several. So the receive polls, without waiting, the masters that
//! may have messages. Each other master holds one NOTIFICATION long poll for the client, which leases nothing and
//! outlasts the receive.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Mutex;
use std::time::Duration;

use futures::future::{select, Either};

use super::acks::Consuming;
use super::calls::Call;
use super::exchange::Responder;
use super::group_start;
use super::links::{Forwarder, SHORT_LIMIT_MS};
use super::places::{self, ConsumeKind, Master, Place};
use super::receive::{from_one, nothing, while_wanted, POLL_MS_MAX};
use crate::actors::state::lock;
use crate::broker::pop::Hide;
use crate::broker::BrokerError;
use crate::env::{spawn, Canary, Changes};
use crate::ops::pop::{self, ReceiveRequest};
use crate::proto::filter::ExpressionType;
use crate::proto::grpc::{code, Status};
use crate::proto::remoting::requests::{PopQueue, INIT_MODE, IS_LITE_CONSUMER, LITE_CLIENT};
use crate::proto::remoting::{request, response, Command};

/// How soon a master that could not hold a long poll is polled again, and how often a waiting receive rechecks the
/// route.
const AGAIN: Duration = Duration::from_secs(1);
/// The pause after a notification that led to no message: another member was faster, or the filter skipped it.
const AFTER_FALSE_ALARM: Duration = Duration::from_millis(20);
/// Above this number of sources, a client forgets those that it does not watch.
const SOURCES_MAX: usize = 256;
/// Approximate memory of a notification's task.
const WATCH_BYTES: usize = 4 << 10;

/// What one client knows of the masters of its topics.
#[derive(Default)]
pub(super) struct Sources {
    lite_group: Mutex<String>,
    all: Mutex<BTreeMap<Key, Source>>,
    /// Counts the notifications that have ended.
    ended: Changes,
}

/// Group, topic and broker name.
type Key = [String; 3];

#[derive(Default)]
struct Source {
    /// The last receive at this master returned nothing, and no notification has reported messages since.
    is_quiet: bool,
    is_watched: bool,
    /// The delay before the next notification request.
    pause: Duration,
    /// The last receive at this master failed.
    has_failed: bool,
    /// A receive at this master has succeeded, so the group has its start position there.
    has_begun: bool,
    /// When this master last delivered messages, by the monotonic clock.
    served_at: Duration,
}

impl Sources {
    /// Whether `group` is known to be a lite group. If so, a receive does not depend on the broker that it names.
    pub(super) fn is_lite_group(&self, group: &str) -> bool {
        *lock(&self.lite_group) == group
    }

    pub(super) fn note_lite_group(&self, group: &str) {
        group.clone_into(&mut lock(&self.lite_group));
    }

    fn with<T>(&self, of: Consuming<'_>, broker_name: &str, change: impl FnOnce(&mut Source) -> T) -> T {
        change(lock(&self.all).entry([of.group, of.topic, broker_name].map(str::to_owned)).or_default())
    }

    fn make_room_for(&self, of: Consuming<'_>) {
        let mut all = lock(&self.all);
        if all.len() > SOURCES_MAX {
            all.retain(|[group, topic, _], source| source.is_watched || group == of.group && topic == of.topic);
        }
    }
}

/// Whether more than one broker has readable queues of a topic.
pub(super) async fn are_several(call: &Call, topic: &str) -> bool {
    !call.node().env.canary(Canary::ReceiveWaitsAtOneMaster)
        && readable(call, topic).await.is_ok_and(|(_, brokers)| brokers > 1)
}

/// The masters with readable queues, and the number of such brokers, with a master or without.
async fn readable(call: &Call, topic: &str) -> Result<(Vec<(String, Place)>, usize), Status> {
    let route = places::route(call.backend(), topic).await?;
    let mut holders = places::holders(&route);
    holders.retain(|holder| holder.readable() > 0);
    Ok((places::masters(&holders, call.node()), holders.len()))
}

/// Receives from any master of the topic that has messages.
///
/// A master's error reaches the consumer only if that is the `named` broker, so that one failing master does not end
/// every poll. A lite consumer always names the same broker, and gets all errors.
pub(super) async fn receive(
    call: &Call,
    of: Consuming<'_>,
    (wanted, consume_kind): (&ReceiveRequest<'_>, ConsumeKind),
    named: &str,
    responder: &mut Responder,
) -> Result<(), Status> {
    let node = call.node();
    let sources = &call.client.sources;
    let deadline = node.now().plus(wanted.wait_ms as i64);
    sources.make_room_for(of);
    if consume_kind != ConsumeKind::Lite {
        sources.with(of, named, |source| source.is_quiet &= !source.has_failed);
    }
    loop {
        let ended = sources.ended.count();
        let (mut masters, brokers) = readable(call, of.topic).await?;
        if brokers == 0 {
            return Err(Status::refusal(code::FORBIDDEN, format!("topic `{}` has no readable queue", of.topic)));
        }
        if let ([(name, place)], 1) = (&masters[..], brokers) {
            let wanted = ReceiveRequest { wait_ms: deadline.since(node.now()), ..wanted.clone() };
            return from_one(call, of, (&wanted, consume_kind), (name, place), responder).await;
        }
        masters.sort_by_cached_key(|(name, _)| (sources.with(of, name, |source| source.served_at), name != named));
        // Start the notifications first, so that a busy broker cannot keep the idle ones unwatched.
        masters.iter().try_for_each(|(name, place)| watch_if_quiet(call, of, consume_kind, name, place))?;
        for (name, place) in &masters {
            if wanted.wait_ms > 0 && sources.with(of, name, |source| source.is_quiet) {
                continue;
            }
            let Err(status) = take(call, of, (wanted, consume_kind), (name, place), responder).await else {
                let served_at = node.env.clock.monotonic();
                sources.with(of, name, |it| {
                    *it = Source { served_at, has_begun: true, is_watched: it.is_watched, ..Source::default() }
                });
                return Ok(());
            };
            let has_failed = status.code != code::MESSAGE_NOT_FOUND;
            sources.with(of, name, |source| {
                source.is_quiet = true;
                source.has_failed = has_failed;
                source.has_begun |= !has_failed;
                source.pause = if has_failed { AGAIN } else { source.pause };
            });
            if has_failed && (name == named || consume_kind == ConsumeKind::Lite) {
                return Err(status);
            }
            watch_if_quiet(call, of, consume_kind, name, place)?;
        }
        let left = Duration::from_millis(deadline.since(node.now()));
        if left.is_zero() {
            return Err(nothing());
        }
        let pause = node.env.clock.sleep(left.min(AGAIN));
        while_wanted(call, responder, select(pin!(sources.ended.since(ended)), pause)).await?;
    }
}

/// Receives at one master without waiting, by the group's settings there.
async fn take(
    call: &Call,
    of: Consuming<'_>,
    (wanted, consume_kind): (&ReceiveRequest<'_>, ConsumeKind),
    (broker_name, place): (&str, &Place),
    responder: &mut Responder,
) -> Result<(), Status> {
    let consume_kind = if consume_kind == ConsumeKind::Lite {
        consume_kind
    } else {
        places::consume_kind(call, place, of.group).await?
    };
    let at_once = ReceiveRequest { wait_ms: 0, is_ordered: consume_kind != ConsumeKind::Plain, ..wanted.clone() };
    from_one(call, of, (&at_once, consume_kind), (broker_name, place), responder).await
}

fn watch_if_quiet(
    call: &Call,
    of: Consuming<'_>,
    consume_kind: ConsumeKind,
    broker_name: &str,
    place: &Place,
) -> Result<(), Status> {
    let charge = call.backend().grpc.keep(WATCH_BYTES)?;
    let begins = |source: &mut Source| {
        (source.is_quiet && !std::mem::replace(&mut source.is_watched, true)).then(|| std::mem::take(&mut source.pause))
    };
    let Some(pause) = call.client.sources.with(of, broker_name, begins) else { return Ok(()) };
    let watch = Watch {
        by: call.forwarder(),
        key: [of.group, of.topic, broker_name].map(str::to_owned),
        place: place.clone(),
        consume_kind,
    };
    spawn(async move {
        watch.run(pause).await;
        drop(charge);
    });
    Ok(())
}

/// One NOTIFICATION long poll at one master.
struct Watch {
    by: Forwarder,
    key: Key,
    place: Place,
    consume_kind: ConsumeKind,
}

/// How a notification ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum News {
    Messages,
    Nothing,
    /// The master refused. A receive follows, which reports the reason to the consumer.
    Refusal,
    /// The master did not respond. No receive follows, so that none blocks on it.
    Silence,
}

impl News {
    fn of(has_messages: bool) -> News {
        if has_messages {
            News::Messages
        } else {
            News::Nothing
        }
    }
}

impl Watch {
    async fn run(&self, pause: Duration) {
        let client = &self.by.client;
        let clock = &client.backend.node.env.clock;
        let [group, topic, broker_name] = &self.key;
        let of = Consuming { group, topic };
        let asked = async {
            if !pause.is_zero() {
                clock.sleep(pause).await;
            }
            let news = self.ask(of, broker_name).await;
            if matches!(news, News::Refusal | News::Silence) {
                clock.sleep(AGAIN).await;
            }
            news
        };
        let news = match select(Box::pin(asked), pin!(client.until_receives_end())).await {
            Either::Left((news, _)) => news,
            Either::Right(_) => News::Nothing,
        };
        client.sources.with(of, broker_name, |source| {
            source.is_watched = false;
            source.is_quiet &= matches!(news, News::Nothing | News::Silence);
            source.pause = if news == News::Messages { AFTER_FALSE_ALARM } else { Duration::ZERO };
        });
        client.sources.ended.add();
    }

    async fn ask(&self, of: Consuming<'_>, broker_name: &str) -> News {
        let client = &self.by.client;
        if group_start::tell(&self.by, of, broker_name, &self.place).await.is_err() {
            return News::Silence;
        }
        // Receive first: at a master of 0.4.0, a notification would start a new group at the oldest message.
        if self.consume_kind != ConsumeKind::Lite && !client.sources.with(of, broker_name, |source| source.has_begun) {
            return News::Messages;
        }
        // What a lost attempt has leased is invisible, so only a receive finds it.
        let has_lost = !client.lost_attempts.at(of, broker_name, client.backend.node.now()).is_empty();
        let wait_ms = if has_lost { 0 } else { POLL_MS_MAX as u64 };
        let news = match &self.place {
            Place::Here => self.ask_here(of, wait_ms).await,
            Place::There(master) => self.ask_there(of, master, wait_ms).await,
        };
        if has_lost && news == News::Nothing {
            return News::Messages;
        }
        news
    }

    async fn ask_here(&self, of: Consuming<'_>, wait_ms: u64) -> News {
        let client = &self.by.client;
        let pop_context = client.backend.pop_context();
        let wanted = ReceiveRequest {
            group: of.group,
            topic: of.topic,
            queue_id: None,
            messages_max: 1,
            hide: Hide::For(1),
            wait_ms,
            from_first: false,
            expression: (ExpressionType::Tag, ""),
            is_ordered: self.consume_kind != ConsumeKind::Plain,
            attempt_id: None,
            client_limit: None,
        };
        let result = match self.consume_kind {
            ConsumeKind::Lite => pop::lite::has_ready_names(pop_context, &wanted, client.holder).await,
            ConsumeKind::Plain | ConsumeKind::Fifo => {
                pop::has_messages(pop_context, &pop_context.log.cold_reads.lane(None), &wanted).await
            }
        };
        match result {
            // The receive that follows sends the client's lite subscriptions again.
            Err(BrokerError::LiteNotSubscribed) => News::Messages,
            result => result.map_or(News::Refusal, News::of),
        }
    }

    async fn ask_there(&self, of: Consuming<'_>, master: &Master, wait_ms: u64) -> News {
        let client = &self.by.client;
        let header = PopQueue {
            consumer_group: of.group.into(),
            topic: of.topic.into(),
            queue_id: -1,
            max_msg_nums: 1,
            poll_time: wait_ms as i64,
            order: self.consume_kind != ConsumeKind::Plain,
            attempt_id: None,
        };
        let command = Command::request(request::NOTIFICATION).with_ext(&header);
        let command = match self.consume_kind {
            ConsumeKind::Lite => command.with(IS_LITE_CONSUMER, "true").with(LITE_CLIENT, &client.name),
            // Apache's broker counts the poll time from `bornTime`.
            ConsumeKind::Plain | ConsumeKind::Fifo => {
                command.with(INIT_MODE, "1").with("bornTime", &client.backend.node.wall().0.to_string())
            }
        };
        let asked = async { client.link(master).await?.call(&self.by, command, wait_ms + SHORT_LIMIT_MS).await };
        match asked.await {
            Ok(answer) if answer.code == response::SUBSCRIPTION_NOT_EXIST => News::Messages,
            Ok(answer) if answer.code != response::SUCCESS || answer.ext("pollingFull") == Some("true") => {
                News::Refusal
            }
            Ok(answer) => News::of(answer.ext("hasMsg") == Some("true")),
            Err(_) => News::Silence,
        }
    }
}
