//! Puts a host that is down first, and the findings that it explains below it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use futures::future::join_all;

use super::findings::State;
use super::phrases::named;
use super::reach::Reach;
use super::{Answers, HealthCheck};
use crate::admin::Cluster;
use crate::admin::brokers::{SIGN_OF_LIFE_LIMIT, Survey, host, within};
use crate::admin::text::{Sentence, Value, sentence};
use crate::client::{ConnectionFailure, Error};
use crate::config::values;

/// The fewest servers that a host needs to get a row of its own. A single server that is down has only one row anyway.
const SERVERS_MIN: usize = 2;

/// One spelling for each host. `--peers` often has names where the routes have IP addresses.
#[derive(Default)]
pub struct HostNames(BTreeMap<String, String>);

impl HostNames {
    /// Resolves the host names in these addresses.
    pub async fn among(cluster: &Cluster, addresses: impl Iterator<Item = &str>) -> HostNames {
        let names = BTreeSet::from_iter(addresses.map(host).filter(|host| values::ip(host).is_none()));
        let look_up = async |name: &str| -> Vec<IpAddr> {
            let found = async { Ok(cluster.env.resolve(name).await.unwrap_or_default()) };
            within(cluster, SIGN_OF_LIFE_LIMIT / 3, name, found).await.unwrap_or_default()
        };
        let found = join_all(names.iter().map(|name| look_up(name))).await;
        let mut by_address = BTreeMap::new();
        for (name, addresses) in names.into_iter().zip(found) {
            // A name with several addresses of one family stands for several hosts.
            for address in addresses.iter().filter(|it| is_alone(it, &addresses)) {
                by_address.insert(address.to_string(), name.to_owned());
            }
        }
        HostNames(by_address)
    }

    pub fn of<'a>(&'a self, host: &'a str) -> &'a str {
        self.0.get(host.trim_matches(['[', ']'])).map_or(host, String::as_str)
    }
}

fn is_alone(address: &IpAddr, all: &[IpAddr]) -> bool {
    all.iter().all(|other| other == address || other.is_ipv4() != address.is_ipv4())
}

/// Each server's address, and whether it has responded to this command.
pub struct Servers<'a>(pub BTreeMap<&'a str, bool>);

impl<'a> Servers<'a> {
    pub fn of(answers: &'a Answers, survey: &'a Survey, reach: &Reach) -> Servers<'a> {
        let responds = |error: Option<&Error>| error.is_none_or(|error| matches!(error, Error::Refused { .. }));
        let mut servers = BTreeMap::new();
        if let Some(all) = &survey.controllers {
            // A controller that only the leader reaches says nothing about whether this command can reach its host.
            let unreached = all.overview.controllers.iter().filter(|it| all.reaches(it) == Some(false));
            servers.extend(unreached.map(|it| (&*it.address, reach.responding.contains(&it.address))));
        }
        servers.extend(survey.unlisted.iter().map(|it| (&*it.address, it.is_cut_off)));
        servers.extend(survey.all.iter().map(|it| (&*it.address, responds(it.state.as_ref().err()))));
        servers.extend(answers.iter().map(|(address, answer)| (&**address, responds(answer.as_ref().err()))));
        Servers(servers)
    }

    /// The hosts with several servers, none of which responds. Empty if no server responds at all, because then this
    /// machine is the cause.
    pub fn lost_hosts(&self, names: &HostNames) -> Vec<String> {
        let mut hosts = BTreeMap::<&str, Vec<bool>>::new();
        for (address, responds) in &self.0 {
            hosts.entry(names.of(host(address))).or_default().push(*responds);
        }
        let has_survivor = self.0.values().any(|responds| *responds);
        hosts.retain(|_, servers| has_survivor && servers.len() >= SERVERS_MIN && !servers.contains(&true));
        hosts.into_keys().map(str::to_owned).collect()
    }
}

/// The data that decides which rows a lost host explains.
pub struct Findings<'a> {
    pub survey: &'a Survey,
    pub names: &'a HostNames,
    pub answers: &'a Answers,
    /// The rows that say how many controllers, or members of one replica group, are left.
    pub summaries: Vec<HealthCheck>,
}

impl Findings<'_> {
    /// Reorders the rows: first a new row for each `lost` host, each followed by the rows that its loss explains.
    pub fn fold(&self, mut rows: Vec<HealthCheck>, lost: Vec<String>) -> Vec<HealthCheck> {
        let is_all_served = rows.iter().all(|row| row.state != State::Failed);
        let mut folded = Vec::new();
        for lost in lost {
            crate::sometimes!("health began with a host that is down");
            let explained = Vec::from_iter(rows.extract_if(.., |row| self.is_explained(row, &lost)));
            let mut members = self.survey.all.iter().filter(|broker| self.is_on(&broker.address, &lost));
            let has_heartbeats = members.any(|broker| broker.membership.as_ref().is_some_and(|it| it.is_alive));
            let state = explained.iter().map(|row| row.state).fold(State::Warning, State::max);
            let sentences = match self.refused_certificate(&lost) {
                Some(error) => vec![sentence!(
                    "the certificate of host {0} is refused: {1}; give that host a valid one",
                    &lost,
                    Value::reported(error)
                )],
                None => summary(&lost, has_heartbeats, is_all_served, &explained),
            };
            folded.push(HealthCheck::joining("host", None, &lost, (state, sentences)));
            folded.extend(explained.into_iter().map(|row| HealthCheck { host: Some(lost.clone()), ..row }));
        }
        folded.extend(rows);
        folded
    }

    /// The error with which this command has refused the certificate of a server on that host.
    fn refused_certificate(&self, host: &str) -> Option<&Error> {
        let of_brokers = self.survey.all.iter().map(|broker| (&broker.address, broker.state.as_ref().err()));
        let of_nameservers = self.answers.iter().map(|(address, answer)| (address, answer.as_ref().err()));
        let there = of_brokers.chain(of_nameservers).filter(|(address, _)| self.is_on(address, host));
        let mut errors = there.filter_map(|(_, error)| error);
        errors.find(|error| error.connection_failure() == Some(ConnectionFailure::Certificate))
    }

    fn is_on(&self, address: &str, lost: &str) -> bool {
        self.names.of(host(address)) == lost
    }

    fn is_explained(&self, row: &HealthCheck, lost: &str) -> bool {
        if row.state == State::Ok {
            return false;
        }
        let is_there = |address: &String| self.is_on(address, lost);
        let controllers = if self.summaries.contains(row) { self.survey.controllers.as_ref() } else { None };
        match (controllers, &row.name) {
            (None, _) => is_there(&row.address),
            (Some(all), None) => all.voters().any(|voter| is_there(&voter.address)),
            (Some(all), Some(name)) => {
                all.managed(name).is_some_and(|(group, _)| group.members.values().any(|it| is_there(&it.address)))
            }
        }
    }
}

fn summary(host: &str, has_heartbeats: bool, is_all_served: bool, explained: &[HealthCheck]) -> Vec<Sentence> {
    if has_heartbeats {
        return vec![sentence!(
            "host {0} does not respond, although the controllers have just heard it: if this lasts, check the network \
             between this machine and that host",
            host
        )];
    }
    let failed = explained.iter().filter(|row| row.state == State::Failed).filter_map(|row| row.name.as_ref());
    let meaning = match named(BTreeSet::from_iter(failed)) {
        Some(groups) => Some(sentence!("sends to {0} fail", groups)),
        None if !is_all_served => None,
        None if explained.iter().any(|row| row.address == "-") => {
            Some(sentence!("sends go on without it, but may not survive another loss"))
        }
        None => Some(sentence!("sends go on without it")),
    };
    let cause = sentence!("host {0} is down or out of reach: start it, or check its network", host);
    [cause].into_iter().chain(meaning).collect()
}
