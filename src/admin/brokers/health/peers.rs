//! Checks that the servers can still open new connections to each other, and that the balancer reaches all of them.
//! Existing connections hide a wrong certificate or inner secret, and a broken link goes unnoticed while it is unused,
//! until the next election or restart.

use std::collections::{BTreeMap, BTreeSet};

use super::HealthCheck;
use super::findings::State;
use super::hosts::HostNames;
use super::phrases::listed;
use crate::admin::brokers::links::{BrokenLink, Reports};
use crate::admin::brokers::{Broker, host};
use crate::admin::text::{Sentence, Value, sentence};
use crate::proto::body::peers::{PeerRefusal, PeerReport};

/// One row for each of metaq's brokers that another server does not accept, or that does not accept that server.
///
/// Health fails if a broker cannot open a new connection to another server, because of a certificate or the inner
/// secret.
pub fn refusals(reports: &Reports<'_>) -> Vec<HealthCheck> {
    let row = |(broker, report): &(&Broker, PeerReport)| {
        let PeerRefusal { address, is_tls, why } = report.refusals.last()?;
        let remedy = if *is_tls {
            sentence!("each server's trust file needs the CAs of all certificates")
        } else {
            sentence!("each server has to accept the inner secret that the others sign with")
        };
        let what = sentence!(
            "a new connection to {0} fails, and an election or a restart needs one: {1}; {2}",
            address,
            Value::reported(why),
            remedy
        );
        Some(HealthCheck::new("broker", Some(&broker.name), &broker.address, (State::Failed, what)))
    };
    reports.0.iter().filter_map(row).collect()
}

/// One row for each pair of hosts with a broken link between them.
///
/// Health warns if a network link that an election would need is cut: between two hosts, or from a load balancer to a
/// host.
pub fn links(broken_links: &BTreeSet<BrokenLink>, reports: &Reports<'_>, names: &HostNames) -> Vec<HealthCheck> {
    let mut ports = BTreeMap::<(&str, &str), BTreeSet<&str>>::new();
    let mut stalled = BTreeSet::<(&str, &str)>::new();
    // `None` stands for the checks about any replica group.
    let mut checks = BTreeMap::<(String, &str), BTreeSet<Option<&str>>>::new();
    for link in broken_links {
        match link {
            BrokenLink::Connection { from, to } => {
                let port = to.rsplit_once(':').map_or("", |(_, port)| port);
                ports.entry((names.of(host(from)), names.of(host(to)))).or_default().insert(port);
            }
            BrokenLink::LargePackets { from, to } => {
                stalled.insert((names.of(host(from)), names.of(host(to))));
            }
            // The balancer refuses this member's certificate as the other servers do, and their rows report that.
            BrokenLink::Checks { to, .. } if has_refused_certificate(reports, to) => {}
            BrokenLink::Checks { checker, group, to } => {
                let balancer = names.of(&checker.from.to_string()).to_owned();
                let subject = (!checker.is_for_any).then_some(group.as_str());
                checks.entry((balancer, names.of(host(to)))).or_default().insert(subject);
            }
        }
    }
    let mut findings = BTreeMap::<String, Vec<Sentence>>::new();
    for ((from, to), ports) in ports {
        let what = sentence!("{0} cannot connect to {1} at {2}", from, to, listed(ports));
        findings.entry(format!("{}, {}", from.min(to), from.max(to))).or_default().push(what);
    }
    for (from, to) in stalled {
        let what = sentence!("{0} connects to {1}, but gets no response to a request of 4 KB", from, to);
        findings.entry(format!("{}, {}", from.min(to), from.max(to))).or_default().push(what);
    }
    for ((balancer, to), subjects) in checks {
        let named = |subject: Option<&str>| match subject {
            Some(group) => Value::from(group),
            None => sentence!("the NameServer and gRPC ports").into(),
        };
        let subjects = listed(subjects.into_iter().map(named));
        let what = sentence!("the balancer {0} reaches the other hosts, but not {1}, for {2}", &balancer, to, subjects);
        findings.entry(format!("{balancer}, {to}")).or_default().push(what);
    }
    let row = |(hosts, mut sentences): (String, Vec<Sentence>)| {
        crate::sometimes!("health named a broken link");
        sentences
            .push(sentence!("check the network, its MTU and the firewalls between them before you stop another host"));
        HealthCheck::joining("link", None, &hosts, (State::Warning, sentences))
    };
    findings.into_iter().map(row).collect()
}

fn has_refused_certificate(reports: &Reports<'_>, address: &str) -> bool {
    let mut refusals = reports.0.iter().flat_map(|(_, report)| &report.refusals);
    refusals.any(|refusal| refusal.is_tls && refusal.address == address)
}
