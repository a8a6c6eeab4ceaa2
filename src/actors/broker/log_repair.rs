//! `LogRepair`: repairs corrupt records of the commit log with copies from the other brokers of the replica group.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::members;
use crate::actors::state::{as_written, Log, Node};
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Env, Millis};
use crate::net::{Remote, RemoteLimits};
use crate::proto::controller::Group;
use crate::proto::remoting::requests::ViewMessageById;
use crate::proto::remoting::{request, response, Command};
use crate::proto::PhysicalOffset;
use crate::store::{Opened, Store};

/// How long another broker may take to answer.
const LIMIT: Duration = Duration::from_secs(3);
/// How often a record is asked for before it is given up.
const TRIES: u32 = 3;
/// With failover the other members have every confirmed record, but may be away for an election or a restart. They are awaited
/// for so long, and only once in the second time, since readers wait too.
const PATIENCE_MS: u64 = 60_000;
const PATIENCE_EVERY_MS: u64 = 600_000;
/// Questions in a row that a broker leaves unanswered before a round goes on without it.
const FAILURES_MAX: u32 = 2;
/// Pause before the others are asked again: one of them may be about to come back.
const PAUSE: Duration = Duration::from_secs(2);

/// Messages of [`LogRepair`].
pub(crate) enum RepairMessage {
    /// The store has found corrupt records. Fetches copies of those that do not already wait for a `Retry`.
    Scan,
    /// Tries again to repair the records for which no broker has supplied a copy.
    Retry,
}

pub(crate) struct LogRepair;

pub(crate) struct State {
    node: Arc<Node>,
    log: Arc<Log>,
    /// Records that were asked for in vain, and how often. While there are some, one `Retry` is on its way.
    tried: BTreeMap<PhysicalOffset, u32>,
    /// Since when a member that does not respond was last awaited.
    patient_since: Option<Millis>,
}

impl Actor for LogRepair {
    type Msg = RepairMessage;
    type State = State;
    type Arguments = (Arc<Node>, Arc<Log>);

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        (node, log): Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        log.store.on_damage(move || {
            // An actor that is gone means that the broker is stopping.
            let _ = myself.cast(RepairMessage::Scan);
        });
        Ok(State { node, log, tried: BTreeMap::new(), patient_since: None })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        State { node, log, tried, patient_since }: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let before = match message {
            RepairMessage::Scan => BTreeMap::new(),
            RepairMessage::Retry => std::mem::take(tried),
        };
        let pauses = !tried.is_empty();
        let mut damaged = log.store.damaged();
        damaged.retain(|at| !tried.contains_key(at));
        if damaged.is_empty() {
            return Ok(());
        }
        let mut others = Others::at(&node.env, members::all_others(node).await);
        for at in damaged {
            if others.mend(&log.store, at).await.is_some() {
                continue;
            }
            let tries = before.get(&at).map_or(1, |tries| tries + 1);
            let awaits_a_member = others.lack_a_member(node) && is_patient(patient_since, node.now());
            crate::sometimes!(awaits_a_member && tries >= TRIES, "a repair went on waiting for a silent member");
            if awaits_a_member || tries < TRIES && !others.0.is_empty() {
                tried.insert(at, tries);
                continue;
            }
            crate::sometimes!("no broker had a copy of a corrupt record");
            tracing::error!(
                position = at.0,
                "a record in the commit log is corrupt and no other broker has a copy: the message is lost"
            );
            log.store.give_up_record(at);
        }
        if !pauses && !tried.is_empty() {
            myself.send_after(PAUSE, || RepairMessage::Retry);
        }
        Ok(())
    }
}

fn is_patient(since: &mut Option<Millis>, now: Millis) -> bool {
    since.take_if(|since| now.since(*since) >= PATIENCE_EVERY_MS);
    now.since(*since.get_or_insert(now)) < PATIENCE_MS
}

/// The other brokers during one round. A bad sector may hold hundreds of records: a connection serves for all of them, and a
/// broker that fails twice in a row is not waited for again. Once may be the fault of one record.
struct Others(Vec<Other>);

struct Other {
    remote: Remote,
    failures: u32,
}

impl Others {
    fn at(env: &Env, addresses: impl IntoIterator<Item = String>) -> Others {
        let remote = |address: String| Remote::new(env, &address, RemoteLimits::connect_within(members::LIMIT));
        Others(addresses.into_iter().map(|address| Other { remote: remote(address), failures: 0 }).collect())
    }

    /// Whether a member of this broker's group has not responded to the last question.
    fn lack_a_member(&self, node: &Node) -> bool {
        let responding = self.0.iter().filter(|other| other.failures == 0).count();
        let has_more = |group: &Group| responding + 1 < group.members.len();
        node.member().is_some_and(|member| member.standing().group.as_deref().is_none_or(has_more))
    }

    /// Asks one after the other for the record at a position, and writes it again. Gives its length in bytes.
    async fn mend(&mut self, store: &Store, at: PhysicalOffset) -> Option<usize> {
        for other in &mut self.0 {
            let Some(record) = other.record(at).await else { continue };
            let other = other.remote.address();
            match store.mend(at, &record).await {
                Ok(true) => {
                    crate::sometimes!("a corrupt record was repaired with another broker's copy");
                    tracing::warn!(position = at.0, other, "repaired a corrupt record with another broker's copy");
                    return Some(record.len());
                }
                Ok(false) => {}
                Err(error) => tracing::error!(position = at.0, %error, "cannot repair a corrupt record"),
            }
        }
        None
    }
}

impl Other {
    /// The bytes that it has at a position.
    async fn record(&mut self, at: PhysicalOffset) -> Option<Vec<u8>> {
        if self.failures >= FAILURES_MAX {
            return None;
        }
        self.failures += 1;
        let header = ViewMessageById { offset: at.0 as i64, topic: None };
        let view = Command::request(request::VIEW_MESSAGE_BY_ID).with_ext(&header);
        let answer = self.remote.call(view, LIMIT).await.ok()?;
        self.failures = 0;
        (answer.code == response::SUCCESS).then_some(answer.body)
    }
}

/// Mends what a start has found damaged, from what other brokers have; `true` if something was. The log has to be read anew
/// then: what was damaged is in no queue.
pub(crate) async fn repair_at_start(env: &Env, config: &BrokerConfig, own: SocketAddr, opened: &Opened) -> bool {
    let damaged: Vec<(PhysicalOffset, PhysicalOffset)> = opened.report.damage().collect();
    if env.canary(Canary::DamageSkipped) {
        return false;
    }
    if damaged.is_empty() {
        return false;
    }
    let own = as_written(&config.broker_ip1, own);
    let others = members::members_of(env, config).await.into_iter().map(|(_, address)| address);
    let mut others = Others::at(env, others.filter(|address| *address != own));
    let mut mended = false;
    for (mut at, end) in damaged {
        while at < end {
            let Some(len) = others.mend(&opened.store, at).await else { break };
            at.0 += len as u64;
            mended = true;
        }
    }
    mended
}
