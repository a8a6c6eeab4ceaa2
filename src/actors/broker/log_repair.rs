//! `LogRepair`: repairs corrupt records of the commit log with copies from the other brokers of the replica group.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::members;
use crate::actors::state::{Log, Node, as_written};
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Env, Millis};
use crate::net::{Remote, RemoteLimits};
use crate::proto::PhysicalOffset;
use crate::proto::controller::Group;
use crate::proto::remoting::requests::ViewMessageById;
use crate::proto::remoting::{Command, request, response};
use crate::store::{Opened, Store};

/// The timeout for fetching a record from another broker.
const LIMIT: Duration = Duration::from_secs(3);
/// The attempts to fetch a copy of a corrupt record before it is given up as lost.
const TRIES: u32 = 3;
/// How long the repair of a corrupt record waits for unresponsive members of the replica group. With automatic failover
/// they have every confirmed record, but may be away for an election or a restart. Readers of the record wait too, so
/// this happens at most once per [`MEMBER_WAIT_INTERVAL_MS`].
const MEMBER_WAIT_MS: u64 = 60_000;
const MEMBER_WAIT_INTERVAL_MS: u64 = 600_000;
/// The consecutive failed requests after which a repair pass skips a broker.
const FAILURES_MAX: u32 = 2;
/// The pause before a repair is retried: another broker may be about to come back.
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
    /// The failed attempts for each corrupt record. While this is not empty, one `Retry` message is scheduled.
    tried: BTreeMap<PhysicalOffset, u32>,
    /// When the latest wait for an unresponsive member began.
    member_wait_began: Option<Millis>,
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
        Ok(State { node, log, tried: BTreeMap::new(), member_wait_began: None })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        State { node, log, tried, member_wait_began }: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let before = match message {
            RepairMessage::Scan => BTreeMap::new(),
            RepairMessage::Retry => std::mem::take(tried),
        };
        let pauses = !tried.is_empty();
        let mut corrupt = log.store.damaged();
        corrupt.retain(|at| !tried.contains_key(at));
        if corrupt.is_empty() {
            return Ok(());
        }
        let mut others = Others::at(&node.env, members::all_others(node).await);
        for at in corrupt {
            if others.mend(&log.store, at).await.is_some() {
                continue;
            }
            let tries = before.get(&at).map_or(1, |tries| tries + 1);
            let awaits_a_member = others.lack_a_member(node) && may_wait_for_member(member_wait_began, node.now());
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

fn may_wait_for_member(since: &mut Option<Millis>, now: Millis) -> bool {
    since.take_if(|since| now.since(*since) >= MEMBER_WAIT_INTERVAL_MS);
    now.since(*since.get_or_insert(now)) < MEMBER_WAIT_MS
}

/// The other brokers during one repair pass. A bad sector may hold hundreds of records, so they share one connection,
/// and a broker that fails twice in a row is skipped. A single failure may be due to one record.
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

    /// Whether some other member of the replica group is unreachable, or did not respond to the last request.
    fn lack_a_member(&self, node: &Node) -> bool {
        let responding = self.0.iter().filter(|other| other.failures == 0).count();
        let has_more = |group: &Group| responding + 1 < group.members.len();
        node.member().is_some_and(|member| member.standing().group.as_deref().is_none_or(has_more))
    }

    /// Requests the record at `at` from each broker in turn, and rewrites it with the first valid copy. Returns its
    /// length in bytes.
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
    /// Fetches the other broker's copy of the record at `at`.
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

/// Repairs the corrupt records that recovery found, with copies from other brokers. Returns `true` if any was repaired:
/// the store must then be reopened, since those records are in no consume queue.
pub(crate) async fn repair_at_start(env: &Env, config: &BrokerConfig, own: SocketAddr, opened: &Opened) -> bool {
    let corrupt: Vec<(PhysicalOffset, PhysicalOffset)> = opened.report.damage().collect();
    if env.canary(Canary::DamageSkipped) {
        return false;
    }
    if corrupt.is_empty() {
        return false;
    }
    let own = as_written(&config.broker_ip1, own);
    let others = members::members_of(env, config).await.into_iter().map(|(_, address)| address);
    let mut others = Others::at(env, others.filter(|address| *address != own));
    let mut mended = false;
    for (mut at, end) in corrupt {
        while at < end {
            let Some(len) = others.mend(&opened.store, at).await else { break };
            at.0 += len as u64;
            mended = true;
        }
    }
    mended
}
