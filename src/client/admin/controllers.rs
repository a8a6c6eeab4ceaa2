//! Admin requests to the controllers of automatic failover.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use serde::Serialize;

use super::Admin;
use crate::client::error::Error;
use crate::client::remote::ANSWER_LIMIT;
use crate::maps::CollectMap;
use crate::proto::body::BrokerData;
use crate::proto::controller::{ControllerChange, ControllerReport, Group, GroupReport, Order, Overview};
use crate::proto::remoting::requests::AskedOutside;
use crate::proto::remoting::{Command, own_request, response};
use crate::proto::standby::StandbyStatus;

/// How long to wait for the other NameServers once one has responded, for example that it runs no controller.
pub(super) const OTHERS_LIMIT: Duration = Duration::from_millis(300);

/// The cluster's state as one controller reports it. Callers keep the report of the best-informed controller.
pub(crate) struct Controllers {
    /// The address of the controller that responded.
    pub asked: String,
    /// Whether `asked` is a NameServer's port for clients outside the cluster's network.
    pub is_outside: bool,
    /// The controllers and the replica groups. `Admin::controllers` limits the groups to the client's scope.
    pub overview: Overview,
}

impl Controllers {
    pub(super) fn read(asked: &str, answer: &Command) -> Result<Controllers, Error> {
        let is_outside = AskedOutside::of(answer).is_set;
        Ok(Controllers { asked: asked.to_owned(), is_outside, overview: read(asked, answer)? })
    }

    pub fn is_leader(&self, controller: &ControllerReport) -> bool {
        self.overview.leads && self.overview.leader.as_ref() == Some(&controller.address)
    }

    /// Whether the leader reaches `controller`, and `controller` can store new log entries. `None` if the report is not
    /// the leader's.
    pub fn reaches(&self, controller: &ControllerReport) -> Option<bool> {
        let responds = self.is_leader(controller) || controller.reached == Some(true);
        self.overview.leads.then(|| responds && controller.defect.is_none())
    }

    pub fn voters(&self) -> impl Iterator<Item = &ControllerReport> {
        self.overview.controllers.iter().filter(|controller| controller.votes)
    }

    /// Whether the report is from a leader that reaches a majority. A partitioned leader still claims to lead.
    pub fn have_majority(&self) -> bool {
        2 * self.voters().filter(|voter| self.reaches(voter) == Some(true)).count() > self.voters().count()
    }

    /// The replica group `name` and its report. `None` if it is unknown, or its master is promoted manually.
    pub fn managed(&self, name: &str) -> Option<(&Group, &GroupReport)> {
        let report = self.overview.groups.get(name)?;
        Some((report.group.as_ref().filter(|group| !group.manual)?, report))
    }

    /// Whether the replica group has failover, and a live member that can be elected master.
    pub fn can_elect(&self, name: &str) -> bool {
        self.managed(name).is_some_and(|(group, report)| group.trusted().any(|id| report.living.contains_key(&id)))
    }

    pub(super) fn rank(&self) -> (bool, bool, u64) {
        let versions = self.overview.groups.values().filter_map(|report| Some(report.group.as_ref()?.version));
        (self.have_majority(), self.overview.leads, versions.fold(0, u64::saturating_add))
    }
}

impl Admin {
    /// Queries the NameServers and the leader that they name, and returns the best-informed report. Returns `None` if
    /// those that respond run no controller.
    pub(crate) async fn controllers(&self) -> Result<Option<Controllers>, Error> {
        let ask = |address: String| async move {
            let answer = self.ask(&address, Command::request(own_request::GET_CONTROLLERS)).await?;
            Controllers::read(&address, &answer)
        };
        let mut asked: BTreeSet<String> = self.awaited_nameservers().into_iter().collect();
        let mut answers: FuturesUnordered<_> = asked.iter().cloned().map(ask).collect();
        let mut best = None::<Controllers>;
        let mut failed = None;
        let mut runs_none = false;
        while !best.as_ref().is_some_and(Controllers::have_majority) {
            let limit = if runs_none && best.is_none() { OTHERS_LIMIT } else { 2 * ANSWER_LIMIT };
            match self.client.env.clock.timeout(limit, answers.next()).await.flatten() {
                None => break,
                Some(Err(Error::Refused { code: response::REQUEST_CODE_NOT_SUPPORTED, .. })) => runs_none = true,
                Some(Err(error)) => failed = Some(error),
                Some(Ok(answer)) => {
                    // Follow only a leader that a configured NameServer names, so that the number of requests is
                    // bounded.
                    let is_followed = self.nameservers().contains(&answer.asked) && !answer.is_outside;
                    if let Some(leader) = &answer.overview.leader
                        && is_followed
                        && !answer.overview.leads
                        && asked.insert(leader.clone())
                    {
                        answers.push(ask(leader.clone()));
                    }
                    best = best.into_iter().chain([answer]).max_by_key(Controllers::rank);
                }
            }
        }
        match (best, failed) {
            (Some(mut best), _) => {
                best.overview.groups.retain(|name, report| self.client.scope.holds(&as_registered(name, report)));
                Ok(Some(best))
            }
            (None, Some(error @ Error::Refused { .. })) => Err(error),
            (None, Some(error)) if !runs_none => Err(Error::no_nameserver(Some(&error))),
            (None, _) => Ok(None),
        }
    }

    /// The status of the first standby among the addresses that were given as NameServers.
    pub(crate) async fn own_standby(&self) -> Option<StandbyStatus> {
        for address in self.awaited_nameservers() {
            if let Ok(answer) = self.ask(&address, Command::request(own_request::GET_STANDBY)).await {
                return read(&address, &answer).ok();
            }
        }
        None
    }

    /// Sends an operator's order for a replica group to the controllers' leader, and returns the group's new state.
    pub(crate) async fn order(&self, leader: &str, order: &Order) -> Result<Group, Error> {
        read(leader, &self.change(leader, request(own_request::ORDER_GROUP, order)).await?)
    }

    /// Requests that the controllers' leader add or remove a controller.
    pub(crate) async fn change_controllers(&self, leader: &str, change: &ControllerChange) -> Result<(), Error> {
        self.send_change(leader, request(own_request::CHANGE_CONTROLLERS, change)).await
    }
}

pub(super) fn request(code: i32, body: &impl Serialize) -> Command {
    Command::request(code).with_body(serde_json::to_vec(body).expect("the body has only texts and numbers"))
}

pub(super) fn read<T: serde::de::DeserializeOwned>(address: &str, answer: &Command) -> Result<T, Error> {
    serde_json::from_slice(&answer.body)
        .map_err(|error| Error::Malformed { address: address.to_owned(), what: error.to_string() })
}

/// A replica group as a NameServer would list it if all of its brokers were running.
fn as_registered(name: &str, report: &GroupReport) -> BrokerData {
    let members = report.group.iter().flat_map(|group| group.members.values()).map(|member| &member.address);
    BrokerData {
        broker_name: name.to_owned(),
        cluster: report.group.as_ref().map(|group| group.cluster.clone()).unwrap_or_default(),
        broker_addrs: (0..).zip(members.chain(&report.applicants).cloned()).collect_map(),
        ..BrokerData::default()
    }
}
