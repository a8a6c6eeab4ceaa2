//! Fetches routes and cluster information from the NameServers, trying the next if one fails or is slow.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use super::error::Error;
use super::instance::Shared;
use super::remote::ANSWER_LIMIT;
use super::rules::route::{MASTER_ID, Route, TEMPLATE_TOPIC};
use super::timing::Deadline;
use crate::proto::body::{BrokerData, ClusterInfo, TopicList, TopicRouteData, from_slice};
use crate::proto::message::names::{dlq_topic, group_of_retry_topic};
use crate::proto::remoting::requests::{GetRouteInfoByTopic, GetRouteResponse, MayBeStale, RouteOptions};
use crate::proto::remoting::{Command, request, response};

/// How long to wait for a NameServer before also sending the request to the next one.
const NEXT_AFTER: Duration = Duration::from_millis(300);
/// After one NameServer has refused, how long to wait for a success from the others. A send to a new topic must fetch
/// two routes within 3 s.
const WAIT_AFTER_REFUSAL: Duration = Duration::from_secs(1);
/// After the first route has arrived, how long to wait for another NameServer that knows a newer master.
const WAIT_FOR_NEWER: Duration = Duration::from_millis(100);

/// The NameServer addresses of a cluster, and the index of the one to try first: the last that gave a usable response.
pub(super) struct NameServers {
    addresses: Vec<String>,
    current: AtomicUsize,
}

impl NameServers {
    /// Reads a list like `10.0.0.1:9876;10.0.0.2:9876`. A missing port is 9876.
    pub fn parse(list: &str) -> Result<NameServers, Error> {
        let entries = list.split([';', ',']).map(str::trim).filter(|entry| !entry.is_empty());
        let entries = entries.map(|entry| entry.strip_prefix("http://").unwrap_or(entry));
        let addresses: Vec<String> =
            entries.map(|entry| if entry.contains(':') { entry.to_owned() } else { format!("{entry}:9876") }).collect();
        if addresses.is_empty() {
            return Err(Error::Invalid("no NameServer address: give HOST:PORT, or several separated by `;`".into()));
        }
        Ok(NameServers { addresses, current: AtomicUsize::new(0) })
    }

    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }
}

impl Shared {
    /// The address of each NameServer. A host name that stands for several NameServers is expanded.
    pub fn all_nameservers(&self) -> Vec<String> {
        self.env.servers_of(self.nameservers.addresses.iter().map(String::as_str))
    }

    /// Like `all_nameservers`, but resolves such a host name first, unless it was resolved recently.
    pub async fn look_up_nameservers(&self) -> Vec<String> {
        self.env.look_up_servers(self.nameservers.addresses.iter().map(String::as_str).collect()).await;
        self.all_nameservers()
    }

    /// Sends a request to the NameServers in turn, and returns the first successful response. A slow one does not hold
    /// up the next. A refusal, or a response marked as possibly stale, is returned only if nothing better arrives soon:
    /// a NameServer that has just started may know less than the others. A stale route is discarded if most NameServers
    /// lack its topic.
    pub async fn ask_nameservers(&self, command: Command) -> Result<Command, Error> {
        let addresses = self.look_up_nameservers().await;
        let current = &self.nameservers.current;
        let first = current.load(Ordering::Relaxed);
        let in_turn = (0..addresses.len()).map(|step| (first + step) % addresses.len());
        let in_turn: Vec<usize> = in_turn.filter(|index| !self.is_skipped(&addresses[*index])).collect();
        let ask = |index: usize| {
            self.ask(&addresses[index], command.clone(), ANSWER_LIMIT).map(move |answer| (index, answer))
        };
        let mut asked = FuturesUnordered::new();
        let mut refused = None;
        let mut failed = None;
        let mut stale = None;
        let mut lacking = 0;
        for step in 0.. {
            if step < in_turn.len() {
                asked.push(ask(in_turn[step]));
            }
            let is_last = step + 1 >= in_turn.len();
            let timeout = if is_last && stale.is_none() { WAIT_AFTER_REFUSAL } else { NEXT_AFTER };
            match self.env.clock.timeout(timeout, asked.next()).await {
                Some(Some((_, Ok(answer)))) if MayBeStale::of(&answer).is_set => stale = stale.or(Some(answer)),
                Some(Some((index, Ok(answer)))) => {
                    current.store(index, Ordering::Relaxed);
                    return Ok(answer);
                }
                Some(Some((_, Err(error @ Error::Refused { .. })))) => {
                    lacking += usize::from(error.code() == Some(response::TOPIC_NOT_EXIST));
                    refused = Some(error);
                }
                Some(Some((_, Err(Error::Closed)))) => return Err(Error::Closed),
                Some(Some((_, Err(error)))) => failed = Some(error),
                None if !is_last || refused.is_none() && stale.is_none() => {}
                None | Some(None) => break,
            }
        }
        match (stale, refused) {
            (Some(stale), _) if lacking <= addresses.len() / 2 => Ok(stale),
            (_, Some(refused)) => Err(refused),
            (_, None) => Err(Error::no_nameserver(failed.as_ref())),
        }
    }

    /// Fetches a topic's route, bypassing the cache. It asks for the members' own addresses instead of a service
    /// address: this client follows an election sooner than a load balancer does, and admin commands address particular
    /// members.
    pub async fn fetch_route(&self, topic: &str) -> Result<TopicRouteData, Error> {
        let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
        let options = RouteOptions { wants_member_addresses: true, ..RouteOptions::default() };
        let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header).with_ext(&options);
        let answer = if self.topic_has_failover(topic) {
            self.ask_for_newest(command).await
        } else {
            self.ask_nameservers(command).await
        };
        let answer = answer.map_err(|error| match error.code() {
            Some(response::TOPIC_NOT_EXIST) => Error::NoRoute { topic: topic.to_owned() },
            _ => error,
        })?;
        let route = read_body::<TopicRouteData>(&answer)?.without_standbys();
        let epochs = epochs_in(&answer);
        for BrokerData { broker_name, .. } in &route.broker_datas {
            self.note_failover(broker_name, epochs.contains_key(broker_name));
        }
        self.scope.narrow_route(route).ok_or_else(|| Error::NoRoute { topic: topic.to_owned() })
    }

    /// Requests a route from all NameServers, and returns the one with the newest epochs and then the most masters. A
    /// NameServer that is partitioned together with a deposed master still lists that master, and topics deleted since.
    async fn ask_for_newest(&self, command: Command) -> Result<Command, Error> {
        let clock = &*self.env.clock;
        let addresses = self.look_up_nameservers().await;
        let current = &self.nameservers.current;
        let ask = |index: usize| {
            self.ask(&addresses[index], command.clone(), ANSWER_LIMIT).map(move |answer| (index, answer))
        };
        let mut asked: FuturesUnordered<_> =
            (0..addresses.len()).filter(|index| !self.is_skipped(&addresses[*index])).map(ask).collect();
        let mut best = None;
        let mut lacking = 0;
        let mut until = Deadline::after(clock, ANSWER_LIMIT);
        let reason = format!("no response within {} ms", ANSWER_LIMIT.as_millis());
        let mut failure = Error::NoNameServer { reason, failure: None };
        while let Some(Some((index, answer))) = clock.timeout(until.left(clock), asked.next()).await {
            let timeout = match answer {
                Ok(answer) => {
                    let rank = rank_of(&answer);
                    if best.as_ref().is_none_or(|(best, _)| rank > *best) {
                        current.store(index, Ordering::Relaxed);
                        best = Some((rank, answer));
                    }
                    WAIT_FOR_NEWER
                }
                Err(Error::Closed) => return Err(Error::Closed),
                Err(error @ Error::Refused { .. }) => {
                    lacking += usize::from(error.code() == Some(response::TOPIC_NOT_EXIST));
                    failure = error;
                    WAIT_AFTER_REFUSAL
                }
                Err(error) if failure.code().is_none() => {
                    failure = Error::no_nameserver(Some(&error));
                    continue;
                }
                Err(_) => continue,
            };
            until = Deadline::after(clock, until.left(clock).min(timeout));
        }
        let counts = |answer: &Command| !MayBeStale::of(answer).is_set || lacking <= addresses.len() / 2;
        best.map(|(_, answer)| answer).filter(counts).ok_or(failure)
    }

    /// As [`Shared::fetch_route`], but a missing topic gets the route that it will have once a broker creates it.
    pub async fn fetch_route_or_template(&self, topic: &str, queues: i32) -> Result<Route, Error> {
        match self.fetch_route(topic).await {
            Ok(data) => Ok(Route::new(topic, data)),
            Err(error @ Error::NoRoute { .. }) => {
                let template = match (self.fetch_route(TEMPLATE_TOPIC).await, group_of_retry_topic(topic)) {
                    // Brokers create retry topics without a template. The dead-letter topic's route shows which brokers
                    // serve the group.
                    (Err(_), Some(group)) => self.fetch_route(&dlq_topic(group)).await,
                    (template, _) => template,
                };
                template.map(|data| Route::from_template(topic, data, queues)).map_err(|_| error)
            }
            Err(error) => Err(error),
        }
    }

    /// The clusters and brokers of this client's scope.
    pub async fn cluster_info(&self) -> Result<ClusterInfo, Error> {
        Ok(self.scope.narrow_clusters(self.all_clusters().await?))
    }

    /// Fetches all clusters and brokers, regardless of this client's scope.
    pub async fn all_clusters(&self) -> Result<ClusterInfo, Error> {
        read_body(&self.ask_nameservers(Command::request(request::GET_BROKER_CLUSTER_INFO)).await?)
    }

    /// Fetches the names of all topics from a NameServer.
    pub async fn topic_list(&self) -> Result<TopicList, Error> {
        read_body(&self.ask_nameservers(Command::request(request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER)).await?)
    }
}

/// Reads from a route response the epoch of each replica group with failover, by broker name.
fn epochs_in(answer: &Command) -> BTreeMap<String, i64> {
    GetRouteResponse::of(answer)
        .failover_epochs
        .and_then(|epochs| from_slice(epochs.as_bytes()).ok())
        .unwrap_or_default()
}

/// A sort key for route responses, higher for the newer route. The number of members counts last, because a partitioned
/// NameServer may still list members that the others have dropped.
fn rank_of(answer: &Command) -> (i64, usize, bool, usize) {
    let brokers = read_body::<TopicRouteData>(answer).unwrap_or_default().without_standbys().broker_datas;
    let masters = brokers.iter().filter(|broker| broker.broker_addrs.contains_key(&MASTER_ID)).count();
    let members = brokers.iter().map(|broker| broker.broker_addrs.len()).sum();
    let is_fresh = !MayBeStale::of(answer).is_set;
    (epochs_in(answer).into_values().fold(0, i64::saturating_add), masters, is_fresh, members)
}

/// Decodes the JSON body of a response.
pub(super) fn read_body<T: serde::de::DeserializeOwned>(answer: &Command) -> Result<T, Error> {
    from_slice(&answer.body).map_err(|error| Error::Malformed { address: "the server".into(), what: error.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_of_nameservers() {
        let servers = NameServers::parse(" a:1 ; http://b:2,c;").unwrap();
        assert_eq!(servers.addresses(), ["a:1", "b:2", "c:9876"]);
        assert!(NameServers::parse(" ; ").is_err());
    }
}
