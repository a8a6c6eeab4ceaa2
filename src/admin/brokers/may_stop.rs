//! `metaq cluster may-stop`: says whether sends and elections go on without a host, and waits until they would.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::future::{join, join_all};

use super::{host, responds, survey_of, Broker, Survey};
use crate::admin::failure::{self, story, Kind};
use crate::admin::text::{count, seconds, words};
use crate::admin::{note, Cluster, Failure};
use crate::client::{Controllers, Error};
use crate::config::{properties, values};
use crate::env::{Canary, Retry};
use crate::proto::body::permission::is_writable;

#[derive(Debug, Args)]
pub struct MayStopArgs {
    /// The host's name or IP address (default: this machine)
    host: Option<String>,
    /// Check every second until it may stop, at most for this time
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    wait: Option<Duration>,
}

pub async fn may_stop(cluster: Cluster, args: MayStopArgs) -> Result<()> {
    if cluster.is_narrowed() {
        let failure = Failure::usage("a host may have brokers of any cluster");
        return Err(failure.hint("leave out `--cluster` and `--broker`").into());
    }
    let name = args.host.unwrap_or_else(|| cluster.env.net.own_address().to_string());
    let mut retry = Retry::every(&cluster.env.clock, Duration::from_secs(1)).within(args.wait.unwrap_or_default());
    loop {
        let why = match objections(&cluster, &name).await {
            Ok(objections) if objections.is_empty() => break,
            Ok(objections) => objections.join("; "),
            Err(error) if args.wait.is_some() && failure::kind(&error) == Kind::Unreachable => story(&error),
            Err(error) => return Err(error),
        };
        if args.wait.is_none() {
            let wait = cluster.command(&words!("cluster may-stop {} --wait 10m", name));
            return Err(Failure::refused(format!("{name} may not stop: {why}")).hint(format!("{wait} waits")).into());
        }
        if retry.is_over() {
            let failure = Failure::unreachable(format!("{name} may still not stop: {why}"));
            return Err(failure.hint(format!("{} shows what is wrong", cluster.command("cluster health"))).into());
        }
        if retry.is_new_reason(&why) {
            note!(cluster, "  waiting: {why}");
        }
        retry.pause().await;
    }
    note!(cluster, "{name} may stop");
    Ok(())
}

/// What would fail if the host stopped now.
///
/// The controllers hear of a lost server only after a time-out. So a server counts only if it also responds to this command.
pub(super) async fn objections(cluster: &Cluster, name: &str) -> Result<Vec<String>> {
    let table = cluster.admin.clusters().await?.broker_addr_table;
    let controllers = cluster.admin.controllers().await?;
    let nameservers: Vec<String> = match &controllers {
        Some(all) => all.voters().map(|voter| voter.address.clone()).collect(),
        None => cluster.admin.nameservers().to_vec(),
    };
    let probes = nameservers.iter().map(|address| responds(cluster, cluster.admin.nameserver_settings(address)));
    let (survey, responses) = join(survey_of(cluster, &table, ready(controllers)), join_all(probes)).await;
    let responding = BTreeSet::from_iter(nameservers.iter().zip(responses).filter(|(_, it)| *it).map(|(it, _)| it));
    if let Some(Err(denied @ Error::Refused { .. })) = survey.all.iter().map(|it| &it.state).find(is_refusal) {
        return Err(denied.clone().into());
    }

    let brokers = survey.all.iter().map(|it| &it.address).chain(survey.unlisted.iter().map(|it| &it.address));
    let host = Host::find(cluster, name, brokers.chain(&nameservers)).await?;
    let mut objections = Vec::from_iter(match &survey.controllers {
        Some(all) => of_controllers(all, &responding, &host),
        None => of_nameservers(&responding, &host),
    });
    let mut groups = BTreeMap::<&str, Vec<&Broker>>::new();
    survey.all.iter().for_each(|broker| groups.entry(&broker.name).or_default().push(broker));
    survey.unlisted.iter().for_each(|member| _ = groups.entry(&member.name).or_default());
    for (name, brokers) in groups {
        objections.extend(match survey.controllers.as_ref().and_then(|all| all.managed(name)) {
            Some(_) if cluster.env.canary(Canary::MayStopIgnoresSet) => None,
            Some((group, _)) => of_set(name, group.min_in_sync.max(1), &brokers, &survey, &host),
            None => of_manual(cluster, &brokers, &survey.all, &host).await?,
        });
    }
    Ok(objections)
}

fn is_refusal<T>(outcome: &&Result<T, Error>) -> bool {
    matches!(outcome, Err(Error::Refused { .. }))
}

/// The spellings of one host in the servers' addresses.
struct Host(BTreeSet<String>);

impl Host {
    async fn find(cluster: &Cluster, name: &str, addresses: impl Iterator<Item = &String>) -> Result<Host, Failure> {
        let resolve = async |name: &str| -> Vec<IpAddr> {
            match values::ip(name) {
                Some(ip) => vec![ip],
                None => cluster.env.net.resolve(name).await.unwrap_or_default(),
            }
        };
        let known = BTreeSet::from_iter(addresses.map(|address| host(address)));
        let (own, resolved) = join(resolve(name), join_all(known.iter().map(|it| resolve(it)))).await;
        let is_it = |(spelling, ips): &(&str, Vec<IpAddr>)| *spelling == name || ips.iter().any(|ip| own.contains(ip));
        let spellings = known.iter().copied().zip(resolved).filter(is_it).map(|(spelling, _)| spelling.to_owned());
        let spellings = BTreeSet::from_iter(spellings);
        if spellings.is_empty() {
            let failure = Failure::not_found(format!("no server of the cluster is on `{name}`"));
            return Err(failure.hint(format!("{} shows the hosts", cluster.command("cluster groups"))));
        }
        Ok(Host(spellings))
    }

    fn has(&self, address: &str) -> bool {
        self.0.contains(host(address))
    }
}

fn of_controllers(all: &Controllers, responding: &BTreeSet<&String>, host: &Host) -> Option<String> {
    if !all.have_majority() {
        return Some("the controllers have no majority now".to_owned());
    }
    let working = all.voters().filter(|it| all.reaches(it) == Some(true) && responding.contains(&it.address));
    let left = working.filter(|voter| !host.has(&voter.address)).count();
    (2 * left <= all.voters().count())
        .then(|| "the controllers have no majority without it, and elect no master".to_owned())
}

fn of_nameservers(responding: &BTreeSet<&String>, host: &Host) -> Option<String> {
    responding.iter().all(|address| host.has(address)).then(|| "no other NameServer responds".to_owned())
}

/// Of a replica group with failover, whose sends need `needed` members.
fn of_set(name: &str, needed: usize, brokers: &[&Broker], survey: &Survey, host: &Host) -> Option<String> {
    let unrouted = survey.unlisted.iter().filter(|it| it.name == name && (it.is_joining || it.is_cut_off));
    let mut running = brokers.iter().map(|it| &it.address).chain(unrouted.map(|it| &it.address));
    if !running.any(|address| host.has(address)) {
        return None;
    }
    let can_take_over = |broker: &&&Broker| {
        let is_in_sync = broker.id == 0 || broker.at_master(&survey.all).is_some_and(|slave| slave.in_sync);
        let is_trusted = broker.membership.as_ref().is_some_and(|it| it.is_trusted() && it.is_alive);
        broker.state.is_ok() && is_trusted && is_in_sync && !host.has(&broker.address)
    };
    let left = brokers.iter().filter(can_take_over).count();
    (left < needed).then(|| {
        format!("sends to {name} need {}, and other hosts have {left} in sync", count(needed as i64, "member"))
    })
}

/// Of a replica group without failover. One that is drained takes no sends anyway.
async fn of_manual(cluster: &Cluster, brokers: &[&Broker], all: &[Broker], host: &Host) -> Result<Option<String>> {
    let Some(master) = brokers.iter().find(|it| it.id == 0 && it.state.is_ok()) else { return Ok(None) };
    let is_lost = |slave: &&&Broker| host.has(&slave.address) && slave.at_master(all).is_some_and(|it| it.in_sync);
    let lost = brokers.iter().filter(is_lost).count() as f64;
    let figures = master.number("haNodesNeeded").zip(master.number("haNodesInSync"));
    let why = if host.has(&master.address) {
        "its master is there, and it has no automatic failover"
    } else if lost > 0.0 && figures.is_some_and(|(needed, in_sync)| in_sync - lost < needed) {
        "they wait for its slave there"
    } else {
        return Ok(None);
    };
    let settings = properties::parse(&cluster.admin.broker_settings(&master.address).await?);
    let is_drained = |(key, value): &(String, String)| {
        key == "brokerPermission" && value.parse().is_ok_and(|permission: i32| !is_writable(permission))
    };
    let drain = words!("`metaq broker drain {}`", master.name);
    Ok((!settings.iter().any(is_drained))
        .then(|| format!("sends to {} would fail: {why} (first run {drain})", master.name)))
}
