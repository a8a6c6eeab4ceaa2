//! Checks the service addresses, at which clients reach the cluster through a load balancer (INV-OP-4).
//!
//! A fault is only a warning unless the master confirms it, since the command's machine may be unable to reach the
//! balancer.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::{join_all, join3};

use super::HealthCheck;
use super::findings::{Finding, State};
use crate::admin::Cluster;
use crate::admin::brokers::links::{BrokenLink, Reports};
use crate::admin::brokers::{Broker, Survey, host, within};
use crate::admin::text::{Sentence, Value, sentence};
use crate::broker::admin::health::GRPC_PORT;
use crate::client::Error;
use crate::client::grpc::{Channel, GrpcError};
use crate::config::properties;
use crate::env::Canary;
use crate::proto::grpc::{QueryRouteRequest, Resource, code};
use crate::proto::remoting::response;

const GRPC_LIMIT: Duration = Duration::from_secs(3);

/// A replica group whose routes have another address than its master's.
struct Service<'a> {
    name: &'a str,
    address: String,
    /// The group's id, with failover. A cluster that was recovered from this one has the same names, but other ids.
    group_id: Option<u64>,
}

/// Checks each service address. `nameservers` are the NameServers that respond.
///
/// Health fails if a service address leads to another replica group or cluster.
///
/// Health fails if a service address does not respond, and the load balancer's checks do not arrive at that group's
/// master either.
///
/// Health warns if a service address does not respond. Your machine may merely be unable to reach the load balancer.
pub async fn find(cluster: &Cluster, nameservers: &[&str], survey: &Survey) -> Vec<HealthCheck> {
    let all = &survey.all;
    if cluster.env.canary(Canary::HealthSkipsServiceAddress) {
        return Vec::new();
    }
    // A master that does not respond has a row of its own.
    let masters =
        all.iter().filter(|broker| broker.id == 0 && matches!(broker.state, Ok(_) | Err(Error::Refused { .. })));
    let services = join_all(masters.map(|master| Service::of(cluster, master, survey))).await;
    let services = Vec::from_iter(services.into_iter().flatten());

    let mut grpc_ports = BTreeSet::new();
    let mut nameserver_ports = BTreeSet::new();
    for service in &services {
        let at = |port: &str| format!("{}:{port}", host(&service.address));
        let members = all.iter().filter(|broker| broker.name == service.name);
        grpc_ports.extend(members.filter_map(|member| member.text(GRPC_PORT)).take(1).map(at));
        nameserver_ports.extend(nameservers.iter().filter_map(|it| it.rsplit_once(':')).map(|(_, port)| at(port)));
    }
    nameserver_ports.retain(|address| !cluster.admin.nameservers().contains(address));

    let (of_groups, of_grpc, of_nameservers) = join3(
        join_all(services.iter().map(|service| service.row(cluster))),
        join_all(grpc_ports.iter().map(|address| grpc_row(cluster, address, &services))),
        join_all(nameserver_ports.iter().map(|address| nameserver_row(cluster, address))),
    )
    .await;
    of_groups.into_iter().chain(of_grpc).chain(of_nameservers.into_iter().flatten()).collect()
}

/// Turns a warning into a failure if the group's master gets no health checks from the balancer, and its service
/// address still does not respond. It retries because a balancer that is looking for a slave can fail the first
/// request.
pub async fn confirm(
    cluster: &Cluster,
    rows: &mut [HealthCheck],
    broken_links: &BTreeSet<BrokenLink>,
    reports: &Reports<'_>,
    survey: &Survey,
) {
    let is_master = |address: &String| survey.all.iter().any(|broker| broker.id == 0 && broker.address == *address);
    let is_unchecked = |name: &String| {
        broken_links.iter().any(|link| {
            matches!(link, BrokenLink::Checks { checker, group, to } if group == name && !checker.is_for_any && is_master(to))
        })
    };
    let ask_again = async |row: &mut HealthCheck| {
        if row.state != State::Warning {
            return;
        }
        let Some(name) = row.name.clone() else { return };
        let why = if reports.have_checks_ceased(&name) {
            sentence!("no client can send: the balancer has stopped checking the members; start it")
        } else if is_unchecked(&name) {
            sentence!("the balancer does not reach the master, and has to use a slave then")
        } else {
            return;
        };
        *row =
            Service { name: &name, address: row.address.clone(), group_id: group_id(survey, &name) }.row(cluster).await;
        if row.state == State::Warning {
            row.add((State::Failed, why));
        }
    };
    join_all(rows.iter_mut().map(ask_again)).await;
}

fn group_id(survey: &Survey, name: &str) -> Option<u64> {
    Some(survey.controllers.as_ref()?.managed(name)?.0.id)
}

impl<'a> Service<'a> {
    async fn of(cluster: &Cluster, master: &'a Broker, survey: &Survey) -> Option<Service<'a>> {
        let address = cluster.admin.address_for_clients(&master.name).await.ok()?;
        let is_member = survey.all.iter().any(|broker| broker.name == master.name && broker.address == address);
        (!is_member).then_some(Service { name: &master.name, address, group_id: group_id(survey, &master.name) })
    }

    async fn row(&self, cluster: &Cluster) -> HealthCheck {
        let finding = match cluster.admin.settings_and_group_id(&self.address).await {
            Ok((settings, group_id)) => self.judge(&settings, group_id),
            Err(error) if error.code() == Some(response::NO_PERMISSION) => {
                (State::Ok, sentence!("a broker responds to remoting clients; this user may not ask which"))
            }
            Err(error) => (
                State::Warning,
                sentence!(
                    "remoting clients cannot reach the replica group: {0}; {1}",
                    Value::reported(error),
                    remedy()
                ),
            ),
        };
        HealthCheck::new("service", Some(self.name), &self.address, finding)
    }

    fn judge(&self, settings: &str, group_id: Option<u64>) -> Finding {
        let is_foreign = self.group_id.zip(group_id).is_some_and(|(own, found)| own != found);
        match properties::parse(settings).into_iter().find(|(key, _)| key == "brokerName") {
            Some((_, name)) if name == self.name && is_foreign => (
                State::Failed,
                sentence!("leads to another cluster, such as a former site: correct the DNS record or the balancer"),
            ),
            Some((_, name)) if name == self.name => (State::Ok, sentence!("responds to remoting clients")),
            Some((_, name)) => {
                (State::Failed, sentence!("leads to {0}: correct the balancer's backend for this port", name))
            }
            None => (
                State::Failed,
                sentence!("leads to a server that is no broker: correct the balancer's backend for this port"),
            ),
        }
    }
}

async fn grpc_row(cluster: &Cluster, address: &str, services: &[Service<'_>]) -> HealthCheck {
    let asked = async { Ok(unknown_group(cluster, address, services).await) };
    let step = sentence!("{0}, or start the nodes with `--grpc off`", remedy());
    let finding = match within(cluster, GRPC_LIMIT, address, asked).await {
        Ok(Ok(None)) => (State::Ok, sentence!("responds to gRPC clients")),
        Ok(Ok(Some(refusal))) => {
            (State::Warning, sentence!("gives gRPC clients no route to {0}", Value::Reported(refusal)))
        }
        Ok(Err(error)) => {
            (State::Warning, sentence!("gRPC clients cannot connect: {0}; {1}", Value::reported(error), step))
        }
        Err(error) => {
            (State::Warning, sentence!("gRPC clients cannot connect: {0}; {1}", Value::reported(error), step))
        }
    };
    HealthCheck::new("service", None, address, finding)
}

/// The first replica group to which the gRPC port knows no route, with the reason. The route is that of the topic which
/// has the replica group's name.
async fn unknown_group(
    cluster: &Cluster,
    address: &str,
    services: &[Service<'_>],
) -> Result<Option<String>, GrpcError> {
    let channel = Channel::connect_with(&cluster.env, address, cluster.client.id(), cluster.client_options()).await?;
    let ask = async |service: &Service<'_>| {
        let query = QueryRouteRequest { topic: Resource::named(service.name), endpoints: None };
        let status = channel.call(&query, GRPC_LIMIT).await?.status.unwrap_or_default();
        let is_served = [code::OK, code::FORBIDDEN, code::UNAUTHORIZED].contains(&status.code);
        Ok((!is_served).then(|| format!("{}: {}", service.name, status.message)))
    };
    join_all(services.iter().map(ask)).await.into_iter().find_map(Result::transpose).transpose()
}

/// `None` if the balancer takes no connection at this port: clients may be meant to use the NameServers' own addresses.
async fn nameserver_row(cluster: &Cluster, address: &str) -> Option<HealthCheck> {
    let finding = match cluster.admin.nameserver_status(address).await {
        Ok(_) | Err(Error::Refused { .. }) => (State::Ok, sentence!("responds as a NameServer")),
        Err(error @ Error::Unreachable { .. }) if error.connection_failure().is_none() => return None,
        Err(error) => (State::Warning, sentence!("clients get no routes: {0}; {1}", Value::reported(error), remedy())),
    };
    Some(HealthCheck::new("service", None, address, finding))
}

fn remedy() -> Sentence {
    sentence!("check the balancer, and the names in the nodes' certificates")
}
