//! Admin operations on brokers and NameServers: health, statistics, settings, promotion and draining.

pub mod clean;
mod closing;
pub mod controllers;
pub mod drain;
pub mod forget;
pub mod health;
pub mod import;
pub mod inspect;
pub mod kv;
mod links;
pub mod list;
pub mod may_stop;
pub mod orders;
pub mod promote;
pub mod replica_groups;
mod reporting;
pub mod retire;
mod memberships;
pub mod settings;
mod silent;
pub mod spelling;
pub mod standbys;
pub mod stats;
pub mod target;
pub mod tier;
pub mod tier_orders;
pub mod vacate;

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, ready};
use std::time::Duration;

use anyhow::Result;
use futures::future::{join, join_all};

use self::memberships::{Membership, Unlisted};
use self::silent::SilentBrokers;
use crate::admin::Cluster;
use crate::admin::text::{size, span};
use crate::broker::admin::health::KNOWN_SLAVES;
use crate::client::{Controllers, Error};
use crate::proto::body::{BrokerData, HaConnectionRuntimeInfo, HaRuntimeInfo};
use crate::proto::remoting::response;

/// The time-out of a request that probes whether a server is running, although the controllers do not reach it.
const SIGN_OF_LIFE_LIMIT: Duration = Duration::from_millis(1_500);

/// A broker process.
struct Broker {
    cluster: String,
    name: String,
    id: i64,
    address: String,
    /// The broker's runtime information, or the error of the request for it.
    state: Result<BTreeMap<String, String>, Error>,
    /// The broker's replication state, if it reports one.
    replication: Option<HaRuntimeInfo>,
    /// The broker's membership, if its group has automatic failover.
    membership: Option<Membership>,
}

impl Broker {
    /// A broker that has not been queried yet. Its state is empty until [`Broker::ask`].
    fn unasked(cluster: &str, name: &str, id: i64, address: &str) -> Broker {
        Broker {
            cluster: cluster.to_owned(),
            name: name.to_owned(),
            id,
            address: address.to_owned(),
            state: Ok(BTreeMap::new()),
            replication: None,
            membership: None,
        }
    }

    async fn ask(&mut self, cluster: &Cluster, silent: &SilentBrokers) {
        let admin = &cluster.admin;
        self.state = silent.unless_silent(cluster, &self.address, admin.broker_state(&self.address)).await;
        if matches!(self.state, Ok(_) | Err(Error::Refused { .. })) {
            // RocketMQ before 5.0 does not support this request.
            self.replication = admin.replication(&self.address).await.ok();
        }
    }

    fn text(&self, key: &str) -> Option<&str> {
        self.state.as_ref().ok()?.get(key).map(String::as_str)
    }

    /// The text shown for a broker whose runtime information could not be fetched.
    fn unavailable_text(&self) -> &'static str {
        match self.state {
            Err(Error::Refused { code: response::NO_PERMISSION, .. }) => "no access",
            _ => "does not answer",
        }
    }

    /// The first number in this entry of the runtime information. A rate's entry has three: over 10 s, 1 min and 10
    /// min.
    fn number(&self, key: &str) -> Option<f64> {
        self.text(key)?.split_whitespace().next()?.parse().ok()
    }

    /// This slave's replication state, as its master reports it.
    fn at_master<'a>(&self, all: &'a [Broker]) -> Option<&'a HaConnectionRuntimeInfo> {
        let master = all.iter().find(|other| other.id == 0 && other.name == self.name && self.id != 0)?;
        let slaves = &master.replication.as_ref()?.ha_connection_info;
        // An Apache master reports only a slave's address, not its id.
        let same_host = |slave: &&HaConnectionRuntimeInfo| host(&slave.addr) == host(&self.address);
        let same = slaves.iter().find(|slave| slave.broker_id == Some(self.id));
        same.or_else(|| slaves.iter().filter(|slave| slave.broker_id.is_none()).find(same_host))
    }

    /// For a master: the ids of the slaves that are registered now, or that the master remembers from earlier.
    fn slave_ids(&self, all: &[Broker]) -> BTreeSet<i64> {
        let known = self.text(KNOWN_SLAVES).unwrap_or_default().split(',').filter_map(|id| id.parse().ok());
        let registered = all.iter().filter(|other| self.id == 0 && other.name == self.name).map(|other| other.id);
        known.chain(registered).filter(|id| *id != 0).collect()
    }

    /// For a master: how many slaves are in sync, and how many there should be.
    fn slave_counts(&self, all: &[Broker]) -> Option<[i64; 2]> {
        if self.id != 0 {
            return None;
        }
        if let Some(membership) = &self.membership {
            return Some(membership.slaves);
        }
        let state = self.replication.as_ref()?;
        Some([i64::from(state.in_sync_slave_nums), self.slave_ids(all).len() as i64])
    }

    fn sync_state(&self, all: &[Broker]) -> SyncState {
        let counts = self.slave_counts(all);
        let at_master = self.at_master(all);
        let is_in_sync =
            self.membership.as_ref().map_or(at_master.is_some_and(|slave| slave.in_sync), Membership::is_trusted);
        let in_sync = match &self.membership {
            _ if self.id == 0 => counts.map(|[in_sync, slaves]| format!("{in_sync} of {slaves}")),
            Some(membership) => Some(membership.in_sync().to_owned()),
            None => Some(if is_in_sync { "yes" } else { "no" }.to_owned()),
        };
        let lag_bytes = at_master.map(|slave| slave.diff).filter(|bytes| *bytes >= 0);
        SyncState {
            in_sync,
            slaves_in_sync: counts.map(|[in_sync, _]| in_sync),
            slaves: counts.map(|[_, slaves]| slaves),
            is_in_sync: (self.id != 0).then_some(is_in_sync),
            lag_bytes,
            lag_millis: at_master.and_then(|slave| slave.behind_millis),
            lag: at_master.map(|slave| lag_text(lag_bytes, slave.behind_millis)),
        }
    }
}

/// The replication columns of `cluster list` and `cluster stats`: which slaves are in sync, and a slave's lag.
struct SyncState {
    in_sync: Option<String>,
    slaves_in_sync: Option<i64>,
    slaves: Option<i64>,
    is_in_sync: Option<bool>,
    lag_bytes: Option<i64>,
    lag_millis: Option<i64>,
    lag: Option<String>,
}

/// The state of the cluster, as the brokers and the controllers report it.
struct Survey {
    /// The broker processes that are registered at the NameServers.
    all: Vec<Broker>,
    /// The broker processes that only the controllers know.
    unlisted: Vec<Unlisted>,
    controllers: Option<Controllers>,
}

impl Survey {
    /// Whether a broker of this name is registered, or is applying to the controllers.
    fn has(&self, name: &str) -> bool {
        self.all.iter().any(|it| it.name == name) || self.unlisted.iter().any(|it| it.name == name)
    }
}

async fn survey(cluster: &Cluster) -> Result<Survey> {
    let table = cluster.admin.clusters().await?.broker_addr_table;
    // The NameServers need no probe: the request for the broker table has shown whether they respond.
    let silent = SilentBrokers::default();
    let surveying = survey_of(cluster, &table, controllers_if_known(cluster), &silent);
    let (survey, ()) = join(surveying, cluster.name_lost_brokers()).await;
    Ok(with_all_members(cluster, survey, &silent).await)
}

/// Repeats the survey if the routes lack a live member, this time with the routes of the NameServer whose controller is
/// the leader. A NameServer lacks the members to which its network link is broken, but the leader's NameServer has every
/// member whose heartbeats reach the controllers.
async fn with_all_members(cluster: &Cluster, survey: Survey, silent: &SilentBrokers) -> Survey {
    let lacks_one = survey.unlisted.iter().any(|member| member.membership.as_ref().is_some_and(|it| it.is_alive));
    let Some(all) = survey.controllers.as_ref().filter(|all| lacks_one && all.have_majority()) else { return survey };
    match within(cluster, SIGN_OF_LIFE_LIMIT, &all.asked, cluster.admin.clusters_at(&all.asked)).await {
        Ok(known) => Box::pin(survey_of(cluster, &known.broker_addr_table, ready(survey.controllers), silent)).await,
        Err(_) => survey,
    }
}

async fn controllers_if_known(cluster: &Cluster) -> Option<Controllers> {
    cluster.admin.controllers().await.ok().flatten()
}

/// Queries the controllers and all brokers concurrently, so that an unresponsive host costs one time-out, however many
/// servers it has.
async fn survey_of(
    cluster: &Cluster,
    table: &BTreeMap<String, BrokerData>,
    controllers: impl Future<Output = Option<Controllers>>,
    silent: &SilentBrokers,
) -> Survey {
    let mut all = Vec::new();
    for (name, data) in table {
        all.extend(data.broker_addrs.iter().map(|(id, address)| Broker::unasked(&data.cluster, name, *id, address)));
    }
    let routed = Vec::from_iter(all.iter().map(|broker| broker.address.clone()));
    let mut placed = Vec::from_iter(all.iter().map(|it| Broker::unasked(&it.cluster, &it.name, it.id, &it.address)));
    let members = async {
        let controllers = controllers.await;
        let mut unlisted = controllers.as_ref().map_or_else(Vec::new, |known| memberships::assign(known, &mut placed));
        if controllers.as_ref().is_some_and(|known| !known.is_outside) {
            memberships::find_cut_off(cluster, &routed, &mut unlisted, silent).await;
        }
        (controllers, unlisted)
    };
    let brokers = join_all(all.iter_mut().map(|broker| broker.ask(cluster, silent)));
    let (_, (controllers, unlisted)) = join(brokers, members).await;
    for (broker, placed) in all.iter_mut().zip(placed) {
        broker.membership = placed.membership;
    }
    Survey { all, unlisted, controllers }
}

/// Whether the server responds to `request` within [`SIGN_OF_LIFE_LIMIT`]. A refusal counts as a response.
async fn responds<T>(cluster: &Cluster, request: impl Future<Output = Result<T, Error>>) -> bool {
    matches!(within(cluster, SIGN_OF_LIFE_LIMIT, "", request).await, Ok(_) | Err(Error::Refused { .. }))
}

/// The outcome of a request to `address`, or its time-out after `limit`.
async fn within<T>(
    cluster: &Cluster,
    limit: Duration,
    address: &str,
    request: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let late = || Err(Error::TimedOut { address: address.to_owned(), limit_ms: limit.as_millis() as u64 });
    cluster.env.clock.timeout(limit, request).await.unwrap_or_else(late)
}

/// Looks up a broker by its name or, as Apache's tools do, by its master's address. Returns the name and that address.
///
/// # Errors
/// If there is no such broker.
pub async fn master(cluster: &Cluster, broker: &str) -> Result<(String, String)> {
    let table = cluster.admin.clusters().await?.broker_addr_table;
    let registered = spelling::registered_address(cluster, broker).await;
    let broker = registered.as_deref().unwrap_or(broker);
    if let Some(address) = table.get(broker).and_then(|data| data.broker_addrs.get(&0)) {
        return Ok((broker.to_owned(), address.clone()));
    }
    let has_this_master = |data: &&BrokerData| data.broker_addrs.get(&0).is_some_and(|address| address == broker);
    if let Some(data) = table.values().find(has_this_master) {
        return Ok((data.broker_name.clone(), broker.to_owned()));
    }
    Err(cluster.no_broker(broker, table.keys()).into())
}

fn host(address: &str) -> &str {
    let without_name = address.rsplit_once('/').map_or(address, |(_, at)| at);
    without_name.rsplit_once(':').map_or(address, |(host, _)| host)
}

/// Formats a replication lag as `0 B` or `1.5 KiB, 2 s`. An unknown lag is shown as `unknown`, so that it is not
/// mistaken for none.
fn lag_text(bytes: Option<i64>, millis: Option<i64>) -> String {
    match (bytes, millis) {
        (None, _) => "unknown".to_owned(),
        (Some(bytes @ 0), _) | (Some(bytes), None) => size(bytes),
        (Some(bytes), Some(millis)) => format!("{}, {}", size(bytes), span(millis)),
    }
}

#[cfg(test)]
mod tests {
    use super::{lag_text, size};

    #[test]
    fn sizes() {
        assert_eq!(lag_text(None, None), "unknown");
        assert_eq!(
            (lag_text(Some(0), Some(0)), lag_text(Some(1536), Some(2000))),
            ("0 B".into(), "1.5 KiB, 2s".into())
        );
        assert_eq!((size(12), size(1536), size(5 << 30)), ("12 B".into(), "1.5 KiB".into(), "5.0 GiB".into()));
    }
}
