//! The replica groups that the cluster should have, and the changes that they have missed.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};
use futures::stream::{FuturesUnordered, StreamExt};

use super::controllers::{OTHERS_LIMIT, request};
use super::{Admin, Controllers};
use crate::client::error::Error;
use crate::proto::body::BrokerData;
use crate::proto::marks::MissedChange;
use crate::proto::remoting::{Command, own_request, request as code, response, version};
use crate::proto::roster::{self, KNOWN_NAMES, RETIRED_NAMES, Roster};

/// The replica groups in the client's scope, as NameServers and controllers know them. Apache's NameServers know only
/// the registered ones.
pub(crate) struct KnownGroups {
    pub roster: Roster,
    pub retired: BTreeSet<String>,
    pub controllers: Option<Controllers>,
}

impl KnownGroups {
    /// The replica groups that have no registered member.
    pub fn down(&self) -> impl Iterator<Item = &String> {
        self.roster.iter().filter(|(_, listed)| listed.routed.is_none()).map(|(name, _)| name)
    }

    /// The address of the controllers' leader, if it reaches a majority.
    pub fn leader(&self) -> Option<&str> {
        self.controllers.as_ref().filter(|all| all.have_majority()).map(|all| all.asked.as_str())
    }
}

/// After this long without a response, the client checks whether the NameServer runs RocketMQ 4.
const VERSION_CHECK_AFTER: Duration = Duration::from_millis(300);

/// One NameServer's lists of known and retired replica groups, and its controller's report.
struct NameServerReport {
    known: BTreeMap<String, String>,
    retired: BTreeMap<String, String>,
    controllers: Option<Controllers>,
}

impl Admin {
    /// # Errors
    /// [`Error::Invalid`] if the NameServers belong to different clusters.
    pub(crate) async fn known_groups(&self) -> Result<KnownGroups, Error> {
        let routes = self.all_clusters().await?;
        let reports = self.ask_for_groups().await?;
        refuse_two_clusters(&reports)?;
        let mut saved = BTreeMap::new();
        let mut retired = BTreeSet::new();
        let mut controllers = None::<Controllers>;
        for report in reports {
            saved.extend(report.known);
            retired.extend(report.retired.into_keys());
            controllers = controllers.into_iter().chain(report.controllers).max_by_key(Controllers::rank);
        }
        if controllers.as_ref().is_some_and(|best| !best.have_majority() && best.overview.leader.is_some()) {
            // The leader is slow, or not among the client's NameServers.
            controllers = self.controllers().await?.or(controllers);
        }
        saved.retain(|name, _| !retired.contains(name));
        let overview = controllers.as_ref().map(|all| &all.overview);
        retired.extend(overview.iter().flat_map(|overview| overview.retired.iter().cloned()));
        let mut roster = roster::of(routes, saved, overview);
        retired.retain(|name| roster.get(name).is_none_or(|listed| listed.managed.is_none()));
        roster.retain(|name, listed| {
            let unrouted =
                BrokerData { broker_name: name.clone(), cluster: listed.cluster.clone(), ..BrokerData::default() };
            !retired.contains(name) && self.client.scope.holds(listed.routed.as_ref().unwrap_or(&unrouted))
        });
        Ok(KnownGroups { roster, retired, controllers })
    }

    /// The report of the best-informed controller among the client's NameServers. Unlike `Admin::controllers`, this
    /// does not wait for a leader that does not respond.
    pub(super) async fn nearest_controllers(&self) -> Option<Controllers> {
        let reports = Box::pin(self.ask_for_groups()).await.ok()?;
        reports.into_iter().filter_map(|report| report.controllers).max_by_key(Controllers::rank)
    }

    /// Fetches the replica groups from all NameServers. One is not enough: if it has lost its files, it lacks the
    /// groups that are down.
    async fn ask_for_groups(&self) -> Result<Vec<NameServerReport>, Error> {
        let awaited = self.awaited_nameservers();
        let mut asked: FuturesUnordered<_> = awaited.iter().map(|address| self.report_of(address)).collect();
        let mut reports = Vec::new();
        let mut last_error = None;
        loop {
            let next = if reports.is_empty() {
                asked.next().await
            } else {
                self.client.env.clock.timeout(OTHERS_LIMIT, asked.next()).await.flatten()
            };
            match (next, last_error.take()) {
                (Some(Ok(report)), _) => reports.push(report),
                (Some(Err(error)), _) => last_error = Some(error),
                (None, Some(error)) if reports.is_empty() => {
                    return Err(Error::no_nameserver(Some(&error)));
                }
                (None, _) => break,
            }
        }
        if !asked.is_empty() {
            // Some NameServer has not responded. Probe them all to find out which.
            for address in &awaited {
                self.client.watch(address);
            }
        }
        Ok(reports)
    }

    async fn report_of(&self, address: &str) -> Result<NameServerReport, Error> {
        let controllers = async {
            match self.ask(address, Command::request(own_request::GET_CONTROLLERS)).await {
                Err(error) if error.code() == Some(response::REQUEST_CODE_NOT_SUPPORTED) => Ok(None),
                answer => Controllers::read(address, &answer?).map(Some),
            }
        };
        let controllers = async {
            match select(pin!(controllers), pin!(self.detect_rocketmq_4(address))).await {
                Either::Left((controllers, _)) => controllers,
                Either::Right(_) => Ok(None),
            }
        };
        let (known, retired, controllers) = futures::future::try_join3(
            self.kv_pairs_at(address, KNOWN_NAMES),
            self.kv_pairs_at(address, RETIRED_NAMES),
            controllers,
        )
        .await?;
        Ok(NameServerReport { known, retired, controllers })
    }

    /// Completes only if the NameServer runs RocketMQ 4, which never responds to an unknown request.
    async fn detect_rocketmq_4(&self, address: &str) {
        self.client.env.clock.sleep(VERSION_CHECK_AFTER).await;
        let answer = self.ask(address, Command::request(code::GET_BROKER_CLUSTER_INFO)).await;
        if !answer.is_ok_and(|answer| answer.version < version::V5_0_0) {
            std::future::pending().await
        }
    }

    /// Records a pending change at the controllers' leader, for the replica groups that have missed it.
    pub(crate) async fn defer_change(&self, leader: &str, change: &MissedChange) -> Result<(), Error> {
        self.send_change(leader, request(own_request::MARK_CHANGE, change)).await
    }
}

/// Fails if two controllers each have a leader and share no peer, which means that they belong to different clusters.
fn refuse_two_clusters(reports: &[NameServerReport]) -> Result<(), Error> {
    let with_leader =
        reports.iter().filter_map(|report| report.controllers.as_ref()).filter(|all| all.overview.leader.is_some());
    let with_leader: Vec<&Controllers> = with_leader.collect();
    let ids = |all: &Controllers| all.overview.controllers.iter().map(|it| it.id).collect::<BTreeSet<u64>>();
    match with_leader.iter().find(|other| ids(other).is_disjoint(&ids(with_leader[0]))) {
        Some(other) => {
            let mut both = [&with_leader[0].asked, &other.asked];
            both.sort();
            Err(Error::Invalid(format!(
                "the NameServers {} and {} belong to different clusters; list those of one",
                both[0], both[1]
            )))
        }
        None => Ok(()),
    }
}
