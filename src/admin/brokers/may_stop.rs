//! `metaq cluster may-stop`: says whether sends and elections go on without a host, and waits until they would.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::future::{join, join_all};

use super::controllers::require_inside;
use super::links::{BrokenLink, Reports};
use super::replica_groups::addresses;
use super::silent::SilentBrokers;
use super::{Broker, SIGN_OF_LIFE_LIMIT, Survey, host, survey_of, with_all_members, within};
use crate::admin::failure::{self, story};
use crate::admin::moving::named;
use crate::admin::text::{count, seconds, words};
use crate::admin::{Cluster, Failure, note};
use crate::client::{Controllers, Error};
use crate::config::group_layout::{GROUPS_MAX, last_number};
use crate::config::{properties, values};
use crate::env::{Canary, Pinned, Retry};
use crate::maps::CollectMap;
use crate::proto::body::BrokerData;
use crate::proto::body::peers::Checker;
use crate::proto::body::permission::is_writable;
use crate::proto::remoting::response;
use crate::proto::standby::StandbyLag;

#[derive(Debug, Args)]
pub struct MayStopArgs {
    /// The host's name or IP address, or a standby's name (default: this machine)
    host: Option<String>,
    /// Check every second until it may stop, at most for this time
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    wait: Option<Duration>,
    /// Return only once it could have stopped for this long without a break
    #[arg(long, value_name = "DURATION", value_parser = seconds, env = "METAQ_MAY_STOP_STEADY", hide_env_values = true)]
    steady: Option<Duration>,
    /// Also fail if the host could not start again with this `metaq up --groups`, because a further replica group is not retired
    #[arg(long, value_name = "N", env = "METAQ_NEXT_GROUPS", hide_env_values = true)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(GROUPS_MAX)))]
    next_groups: Option<u16>,
    /// Do not count the checks from this address, because it is no load balancer that clients use; repeatable
    #[arg(long, value_name = "IP")]
    ignore_balancer: Vec<IpAddr>,
}

pub async fn may_stop(cluster: Cluster, args: MayStopArgs) -> Result<()> {
    if cluster.is_narrowed() {
        let failure = Failure::usage("a host may have brokers of any cluster");
        return Err(failure.hint("leave out `--cluster` and `--broker`").into());
    }
    let name = args.host.unwrap_or_else(|| cluster.env.net.own_address().to_string());
    let mut retry = Retry::every(&cluster.env.clock, Duration::from_secs(1)).within(args.wait.unwrap_or_default());
    let mut free_since = None;
    let standbys = loop {
        let why = match judge(&cluster, &name, &args.ignore_balancer).await {
            Ok(Verdict { objections, standbys }) if objections.is_empty() => {
                let now = cluster.env.clock.monotonic();
                if now >= *free_since.get_or_insert(now) + args.steady.unwrap_or_default() {
                    break standbys;
                }
                cluster.env.clock.sleep(Duration::from_secs(1)).await;
                continue;
            }
            Ok(Verdict { objections, .. }) => objections.join("; "),
            Err(error) if args.wait.is_some() && failure::is_transient(&error) => story(&error),
            Err(error) => return Err(error),
        };
        free_since = None;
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
    };
    if let Some(groups) = args.next_groups.filter(|_| standbys.on_host.is_empty()) {
        refuse_fewer_groups(&cluster, &name, groups).await?;
    }
    for remark in standbys.remarks() {
        note!(cluster, "{remark}");
    }
    note!(cluster, "{name} may stop");
    Ok(())
}

/// Applies the rule by which `metaq up` refuses to start, while the host still runs.
async fn refuse_fewer_groups(cluster: &Cluster, name: &str, groups: u16) -> Result<()> {
    let known = cluster.admin.known_groups().await?;
    let voters = known.controllers.iter().flat_map(|all| all.voters()).map(|voter| &voter.address);
    let host = Host::find(cluster, name, known.roster.values().flat_map(addresses).chain(voters)).await?;
    let on_host = known.roster.iter().filter(|(_, listed)| addresses(listed).any(|address| host.has(address)));
    let on_host = Vec::from_iter(on_host.map(|(name, _)| name.as_str()));
    let all = Vec::from_iter(known.roster.keys().chain(&known.retired).map(String::as_str));
    let needed = last_number(&on_host, &all);
    if needed <= groups {
        return Ok(());
    }
    let failure = Failure::refused(format!("{name} needs `--groups {needed}`: it has members of {}", named(on_host)));
    Err(failure.hint("first retire the replica groups that would be left out, with `metaq broker retire`").into())
}

pub(super) struct Verdict {
    /// What would fail if the host stopped now.
    pub objections: Vec<String>,
    standbys: Standbys,
}

/// The cluster's standbys. No send or election waits for them, so they never cause an objection.
#[derive(Default)]
struct Standbys {
    /// The names of those on the host, if the host has no other server.
    on_host: BTreeSet<String>,
    lags: Vec<StandbyLag>,
}

impl Standbys {
    /// Says what the second site lacks while the host is down.
    fn remarks(&self) -> Vec<String> {
        let stopping = self.on_host.iter().map(|name| format!("the standby {name} copies nothing while it is down"));
        let warnings = self.lags.iter().filter_map(|lag| {
            let StandbyLag { standby, broker, .. } = lag;
            if lag.is_silent() {
                return Some(format!("warning: the standby {standby} is silent"));
            }
            let trouble = lag.trouble.as_ref()?.escape_debug();
            Some(format!("warning: the standby {standby} does not copy {broker}: {trouble}"))
        });
        let mut remarks = Vec::from_iter(warnings.chain(stopping));
        remarks.dedup();
        remarks
    }
}

/// Judges the stop of the host `name`.
///
/// The controllers notice a lost server only after a time-out, so a server counts only if it also responds to this
/// command. Health checks from the addresses in `no_balancers` are ignored.
pub(super) async fn judge(cluster: &Cluster, name: &str, no_balancers: &[IpAddr]) -> Result<Verdict> {
    let mut table = cluster.admin.clusters().await?.broker_addr_table;
    let controllers = cluster.admin.controllers().await?;
    if let Some(all) = &controllers {
        require_inside(all)?;
    }
    let mut lacking = Vec::new();
    if controllers.is_none() {
        let answers = cluster.admin.each_nameserver().await.into_iter();
        lacking = merge_broker_tables(
            &mut table,
            answers.filter_map(|(at, it)| Some((at, it.ok()?.broker_addr_table))).collect(),
        );
    }
    let nameservers: Vec<String> = match &controllers {
        Some(all) => all.voters().map(|voter| voter.address.clone()).collect(),
        None => cluster.admin.nameservers(),
    };
    let silent = SilentBrokers::default();
    let surveying = survey_of(cluster, &table, ready(controllers), &silent);
    let (survey, responding) = join(surveying, probe(cluster, &nameservers)).await;
    let survey = with_all_members(cluster, survey, &silent).await;
    let mut errors = survey.all.iter().filter_map(|it| it.state.as_ref().err());
    if let Some(denied) = errors.find(|error| error.code() == Some(response::NO_PERMISSION)) {
        return Err(denied.clone().into());
    }

    let brokers = survey.all.iter().map(|it| &it.address).chain(survey.unlisted.iter().map(|it| &it.address));
    let servers = brokers.chain(&nameservers);
    let lags = survey.controllers.as_ref().map(|all| all.overview.standbys.clone()).unwrap_or_default();
    let mut standbys = Standbys { lags, ..Standbys::default() };
    let host = match Host::find(cluster, name, servers.clone()).await {
        Ok(host) => host.with_aliases(&responding),
        Err(failure) if standbys.lags.is_empty() => return Err(failure.into()),
        // The cluster knows a standby only by its name, which is its machine's by default.
        Err(failure) => {
            let names = standbys.lags.iter().map(|lag| &lag.standby);
            let hint = format!("for a standby, give the name that {} shows", cluster.command("standby list"));
            let host = Host::find(cluster, name, servers.chain(names)).await.map_err(|_| failure.hint(hint))?;
            standbys.on_host.clone_from(&host.0);
            host
        }
    };
    let mut objections = Vec::from_iter(match &survey.controllers {
        Some(all) => of_controllers(all, &responding, &host),
        None => of_nameservers(&responding, &lacking, &host),
    });
    let mut groups = BTreeMap::<&str, Vec<&Broker>>::new();
    for broker in &survey.all {
        groups.entry(&broker.name).or_default().push(broker);
    }
    for member in &survey.unlisted {
        groups.entry(&member.name).or_default();
    }
    for (name, brokers) in groups {
        objections.extend(match survey.controllers.as_ref().and_then(|all| all.managed(name)) {
            Some(_) if cluster.env.canary(Canary::MayStopIgnoresSet) => None,
            Some((group, _)) => of_set(name, group.min_in_sync.max(1), &brokers, &survey, &host),
            None => of_manual(cluster, &brokers, &survey.all, &host).await?,
        });
    }
    if objections.is_empty() && survey.controllers.is_some() && standbys.on_host.is_empty() {
        let reports = Reports::ask(cluster, &survey.all).await;
        let broken_links = reports.broken_links(cluster, &survey, &responding.into_keys().collect()).await;
        objections.extend(broken_links.iter().find_map(|link| of_link(link, &host, no_balancers)));
        objections.extend(of_untried_links(cluster, &survey, &reports, &host).await);
    }
    Ok(Verdict { objections, standbys })
}

/// Probes again each remaining member that sent no report on its links, and objects unless it refuses. A refusal means
/// that its release lacks the request.
async fn of_untried_links(cluster: &Cluster, survey: &Survey, reports: &Reports<'_>, host: &Host) -> Option<String> {
    let has_reported = |address: &str| reports.0.iter().any(|(broker, _)| broker.address == address);
    let left = survey.all.iter().filter(|it| it.membership.is_some() && it.state.is_ok() && !host.has(&it.address));
    for Broker { address, .. } in left.filter(|member| !has_reported(&member.address)) {
        if !matches!(cluster.admin.probe_peers(address).await, Err(Error::Refused { .. })) {
            return Some(format!("{address} has not said in time whether it reaches the other hosts"));
        }
    }
    None
}

/// Objects to a broken link between the remaining servers. They need every link, since any of them may become a master
/// or the leader.
fn of_link(link: &BrokenLink, host: &Host, no_balancers: &[IpAddr]) -> Option<String> {
    const NEEDED: &str = "the hosts that are left need that link";
    let objection = match link {
        BrokenLink::Connection { from, to } | BrokenLink::LargePackets { from, to }
            if host.has(from) || host.has(to) =>
        {
            return None;
        }
        BrokenLink::Checks { checker, to, .. } if host.has(to) || no_balancers.contains(&checker.from) => return None,
        BrokenLink::Connection { from, to } => format!("{from} cannot connect to {to}, and {NEEDED}"),
        BrokenLink::LargePackets { from, to } => {
            format!("{from} gets no response to large requests from {to}, and {NEEDED}")
        }
        BrokenLink::Checks { checker: Checker { from, .. }, to, .. } => format!(
            "the balancer {from} does not reach {to}, and {NEEDED} (if clients do not use it, add `--ignore-balancer {from}`)"
        ),
    };
    crate::sometimes!("a host could not stop because of a link between others");
    Some(objection)
}

/// The addresses at which a NameServer responds, if only with a refusal, each with the id that it gives.
type Responding = BTreeMap<String, Option<String>>;

async fn probe(cluster: &Cluster, nameservers: &[String]) -> Responding {
    let asked =
        nameservers.iter().map(|at| within(cluster, SIGN_OF_LIFE_LIMIT, at, cluster.admin.nameserver_status(at)));
    let outcomes = nameservers.iter().cloned().zip(join_all(asked).await);
    outcomes
        .filter_map(|(address, outcome)| match outcome {
            Ok(status) => Some((address, status.id)),
            Err(Error::Refused { .. }) => Some((address, None)),
            Err(_) => None,
        })
        .collect_map()
}

type Table = BTreeMap<String, BrokerData>;

/// Adds to `table` the brokers that any NameServer knows, because a NameServer that has just started lacks some.
/// Returns the NameServers that lack a broker name.
fn merge_broker_tables(table: &mut Table, of_each: Vec<(String, Table)>) -> Vec<String> {
    for (name, data) in of_each.iter().flat_map(|(_, known)| known) {
        table.entry(name.clone()).or_insert_with(|| data.clone()).broker_addrs.extend(data.broker_addrs.clone());
    }
    of_each.into_iter().filter(|(_, known)| known.len() < table.len()).map(|(address, _)| address).collect()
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
        let found = Host::among((name, own), known.into_iter().zip(resolved).collect(), cluster.env.net.own_address());
        if found.0.is_empty() {
            let failure = Failure::not_found(format!("no server of the cluster is on `{name}`"));
            return Err(failure.hint(format!("{} shows the hosts", cluster.command("cluster groups"))));
        }
        Ok(found)
    }

    /// Finds the host's spellings among `known`. If the cluster has non-loopback addresses, a loopback address means
    /// this machine: Debian resolves its own name to 127.0.1.1.
    fn among((name, own_ips): (&str, Vec<IpAddr>), known: Vec<(&str, Vec<IpAddr>)>, this_machine: IpAddr) -> Host {
        let has_network = known.iter().flat_map(|(_, ips)| ips).any(|ip| !ip.is_loopback());
        let machine = |ip: &IpAddr| if has_network && ip.is_loopback() { this_machine } else { *ip };
        let own_machines = BTreeSet::from_iter(own_ips.iter().map(machine));
        let is_this_host = |(spelling, ips): &(&str, Vec<IpAddr>)| {
            // The names of a stopped pod do not resolve, so compare them as text. One may be the other plus a domain.
            let adds_domain = spelling.strip_prefix(name).is_some_and(|domain| domain.starts_with('.'));
            let is_unresolved = own_machines.is_empty() && ips.is_empty();
            *spelling == name
                || is_unresolved && adds_domain
                || ips.iter().any(|ip| own_machines.contains(&machine(ip)))
        };
        Host(known.into_iter().filter(is_this_host).map(|(spelling, _)| spelling.to_owned()).collect())
    }

    /// Adds the other addresses at which this host's NameServers respond.
    fn with_aliases(mut self, responding: &Responding) -> Host {
        let own_ids: Vec<&String> =
            responding.iter().filter(|(at, _)| self.has(at)).filter_map(|(_, id)| id.as_ref()).collect();
        for (address, id) in responding {
            if id.as_ref().is_some_and(|id| own_ids.contains(&id)) {
                self.0.insert(host(address).to_owned());
            }
        }
        self
    }

    fn has(&self, address: &str) -> bool {
        self.0.contains(host(address))
    }
}

fn of_controllers(all: &Controllers, responding: &Responding, host: &Host) -> Option<String> {
    if !all.have_majority() {
        return Some("the controllers have no majority now".to_owned());
    }
    let working = all.voters().filter(|it| all.reaches(it) == Some(true) && responding.contains_key(&it.address));
    let left = working.filter(|voter| !host.has(&voter.address)).count();
    (2 * left <= all.voters().count())
        .then(|| "the controllers have no majority without it, and elect no master".to_owned())
}

fn of_nameservers(responding: &Responding, lacking: &[String], host: &Host) -> Option<String> {
    let mut others = Vec::from_iter(responding.keys().filter(|address| !host.has(address)));
    if others.is_empty() {
        return Some("no other NameServer responds".to_owned());
    }
    others.retain(|address| !lacking.contains(address));
    if others.is_empty() {
        return Some("the other NameServers still lack routes".to_owned());
    }
    let is_unidentified = |address: &str| Pinned::parse(address).is_some() && responding[address].is_none();
    let may_be_one = responding.keys().any(|address| host.has(address) && is_unidentified(address))
        && others.iter().all(|address| is_unidentified(address));
    may_be_one.then(|| {
        "the addresses of the NameServers' name may all lead to this host (list each NameServer in `-n`)".to_owned()
    })
}

/// Objects if a replica group with failover, whose sends need `needed` members, cannot do without the host.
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
    crate::sometimes!(left < needed, "an in-sync set could not do without a host");
    (left < needed).then(|| {
        format!("sends to {name} need {}, and other hosts have {left} in sync", count(needed as i64, "member"))
    })
}

/// Objects if a replica group without failover cannot do without the host. A drained group takes no sends anyway.
async fn of_manual(cluster: &Cluster, brokers: &[&Broker], all: &[Broker], host: &Host) -> Result<Option<String>> {
    let Some(master) = brokers.iter().find(|it| it.id == 0) else { return Ok(None) };
    if master.state.is_err() {
        let has_member = brokers.iter().any(|it| host.has(&it.address));
        return Ok(
            has_member.then(|| format!("the master of {} does not say whether its sends need that host", master.name))
        );
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_without_an_address_is_found_with_and_without_its_domain() {
        let ip = IpAddr::from([192, 0, 2, 1]);
        let known = vec![("mq-2", vec![]), ("mq-2.example", vec![]), ("mq-2.other", vec![ip]), ("mq-20", vec![])];
        assert_eq!(Vec::from_iter(Host::among(("mq-2", vec![]), known, ip).0), ["mq-2", "mq-2.example"]);
    }

    #[test]
    fn an_operator_can_say_that_an_address_is_no_balancer() {
        let from = IpAddr::from([192, 0, 2, 9]);
        let checker = Checker { from, is_for_any: false };
        let link = BrokenLink::Checks { checker, group: "broker-a".to_owned(), to: "c:10911".to_owned() };
        let objection = |ignored: IpAddr| of_link(&link, &Host(["a".to_owned()].into()), &[ignored]);
        assert!(objection([192, 0, 2, 8].into()).unwrap().contains("`--ignore-balancer 192.0.2.9`"));
        assert_eq!(objection(from), None);
    }

    fn at<'a>(name: &'a str, ip: &str) -> (&'a str, Vec<IpAddr>) {
        (name, vec![ip.parse().unwrap()])
    }

    #[test]
    fn a_name_that_resolves_to_loopback_is_this_machine_unless_all_hosts_are_loopback() {
        let here = "10.0.0.2".parse().unwrap();
        let known = vec![at("a", "10.0.0.1"), at("b", "127.0.1.1"), at("10.0.0.2", "10.0.0.2")];
        for name in [at("b", "127.0.1.1"), at("10.0.0.2", "10.0.0.2")] {
            assert_eq!(Vec::from_iter(Host::among(name, known.clone(), here).0), ["10.0.0.2", "b"]);
        }
        let local = vec![at("one", "127.0.0.1"), at("two", "127.0.0.2")];
        assert_eq!(Vec::from_iter(Host::among(at("two", "127.0.0.2"), local, here).0), ["two"]);
    }

    #[test]
    fn a_second_address_of_a_name_counts_only_if_it_is_known_to_be_another_nameserver() {
        let objection = |own: Option<&str>, other: Option<&str>| {
            let ids = [("ns/10.0.0.1:9876", own), ("ns/10.0.0.2:9876", other)];
            let responding = Responding::from(ids.map(|(at, id)| (at.to_owned(), id.map(str::to_owned))));
            of_nameservers(&responding, &[], &Host(["10.0.0.1".to_owned()].into()).with_aliases(&responding))
        };
        assert_eq!(objection(Some("a"), Some("a")).as_deref(), Some("no other NameServer responds"));
        assert!(objection(None, None).unwrap().contains("list each NameServer"));
        for (own, other) in [(Some("a"), Some("b")), (Some("a"), None), (None, Some("b"))] {
            assert_eq!(objection(own, other), None);
        }
    }

    #[test]
    fn a_nameserver_that_has_just_started_hides_no_broker_and_replaces_no_other() {
        let full = Table::from([("broker-a".to_owned(), BrokerData::default())]);
        let [new, old] = ["a:9876", "b:9876"].map(str::to_owned);
        let mut table = Table::new();
        let lacking = merge_broker_tables(&mut table, vec![(new.clone(), Table::new()), (old.clone(), full.clone())]);
        assert_eq!(table, full);
        let responding = Responding::from([(new, None), (old, None)]);
        let objection = |name: &str| of_nameservers(&responding, &lacking, &Host([name.to_owned()].into()));
        assert_eq!(
            (objection("a"), objection("b").as_deref()),
            (None, Some("the other NameServers still lack routes"))
        );
    }
}
