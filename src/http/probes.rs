//! `/metrics`, `/healthz`, `/readyz` and `/masterz`: the state of this process's own servers. They need no login,
//! except for the names in metrics.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hyper::StatusCode;

use super::probes_failover::{add_controller, controller_failure};
use super::reply::{Problem, Reply, reply};
use super::scraper::Scraper;
use super::{Site, standby_metrics};
use crate::actors::broker::role::serving::check_master;
use crate::admin::brokers::health::own_failure;
use crate::client::{Client, Scope};
use crate::env::real::{self, process};
use crate::frontend::Backend;
use crate::frontend::metrics::{Report, add_broker, add_security};
use crate::server::Watched;

const TEXT: &str = "text/plain; charset=utf-8";
const METRICS_TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";
/// How long the servers' thread may take to run a task.
const STALL_LIMIT: Duration = Duration::from_secs(5);
const STALLED: &str = "the server's thread does not respond";
const FAILS: &str = "the broker has a fault; `metaq cluster health` names it";

const READY: (&str, &str) = ("metaq_ready", "1 if /readyz responds with 200.");
const BROKERS: (&str, &str) = ("metaq_registered_brokers", "Masters and slaves that this NameServer knows.");

/// `/healthz`: fails only if the servers' thread hangs, which a restart cures. It passes during startup, because
/// recovering a store may keep that thread busy.
pub(super) async fn liveness(site: &Site) -> Reply {
    let is_alive = site.servers.get().is_none()
        || site.env.clock.timeout(STALL_LIMIT, site.runtime.spawn(async {})).await.is_some();
    verdict((!is_alive).then(|| STALLED.to_owned()))
}

/// `/readyz`. With `?relay`, it also fails if a broker has no automatic failover, and so would not relay to its master.
pub(super) async fn readiness(site: &Arc<Site>, query: Option<&str>) -> Result<Reply, Problem> {
    if query == Some("relay") && !brokers(site).all(|broker| broker.node.member().is_some()) {
        return Ok(verdict(Some("a broker here has no automatic failover, so it does not relay".to_owned())));
    }
    run_serially(site, |site| verdict(failure(site))).await
}

/// Whether a request for `/masterz` is a load balancer's health check, which is marked with `?balancer`.
pub(super) fn is_balancer_check(query: Option<&str>) -> bool {
    query.is_some_and(|query| query.split('&').any(|word| word == "balancer"))
}

/// `/masterz`: passes only if this process serves as the master of `?broker=NAME`, of any replica group with `?any`, or
/// by default of its first group. The check runs on the servers' thread, so a hung master fails it.
pub(super) async fn mastership(site: &Site, balancer: Option<IpAddr>, query: Option<&str>) -> Reply {
    let parameters = || query.into_iter().flat_map(|query| query.split('&'));
    let named = parameters().find_map(|pair| pair.strip_prefix("broker="));
    let takes_any = named.is_none() && parameters().any(|word| word == "any");
    let name = named.or_else(|| Some(site.servers.get()?.groups.first()?));
    let is_selected = |it: &Arc<Backend>| takes_any || name == Some(&it.node.settings().config.broker_name);
    let brokers: Vec<_> = brokers(site).filter(is_selected).collect();
    if let Some(from) = balancer {
        for broker in &brokers {
            broker.node.on_balancer_check(from, takes_any);
        }
    }
    let asked = site.runtime.spawn(async move {
        let mut failure = "the broker that was asked for does not run here".to_owned();
        for broker in brokers {
            failure = check_master(&broker.node, &broker.tables, &broker.replication).await.err()?.to_string();
        }
        Some(failure)
    });
    verdict(match site.env.clock.timeout(STALL_LIMIT, asked).await {
        Some(Ok(failure)) => failure,
        Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Some(Err(_)) | None => Some(STALLED.to_owned()),
    })
}

pub(super) async fn metrics(site: &Arc<Site>, scraper: Scraper) -> Result<Reply, Problem> {
    let lags = standby_metrics::lags(site).await;
    let registered =
        match site.servers.get().filter(|servers| servers.standby.is_none()).and_then(|servers| servers.own_nameserver)
        {
            Some(nameserver) => registered_brokers(site, nameserver).await,
            None => None,
        };
    run_serially(site, move |site| {
        let mut report = Report::default();
        for broker in brokers(site) {
            let hides_names = !scraper.sees_names(&broker.node.access);
            add_broker(&mut report, &broker, hides_names.then_some(&site.pseudonyms));
        }
        if let Some(count) = registered {
            report.gauge(BROKERS, &[], count as f64);
        }
        if let Some(controller) = site.servers.get().and_then(|servers| servers.controller.as_ref()) {
            add_controller(&mut report, &controller.status());
        }
        standby_metrics::add(&mut report, &lags);
        report.gauge(READY, &[], f64::from(u8::from(failure(site).is_none())));
        add_non_broker_security(&mut report, site);
        add_process(&mut report, site);
        reply(StatusCode::OK, METRICS_TEXT, report.into_text())
    })
    .await
}

/// Runs work that may wait for the disk, one at a time.
async fn run_serially(site: &Arc<Site>, work: impl FnOnce(&Site) -> Reply + Send + 'static) -> Result<Reply, Problem> {
    let permit = Arc::clone(&site.scrapes).acquire_owned().await;
    let site = Arc::clone(site);
    let reply = process::on_blocking_thread(move || {
        let _permit = permit;
        work(&site)
    });
    reply.await.ok_or_else(Problem::internal)
}

fn verdict(failure: Option<String>) -> Reply {
    match failure {
        None => reply(StatusCode::OK, TEXT, "ok\n"),
        Some(why) => reply(StatusCode::SERVICE_UNAVAILABLE, TEXT, format!("{why}\n")),
    }
}

fn brokers(site: &Site) -> impl Iterator<Item = Arc<Backend>> + use<'_> {
    site.servers.get().into_iter().flat_map(|servers| &servers.brokers).filter_map(Watched::upgrade)
}

fn failure(site: &Site) -> Option<String> {
    let Some(servers) = site.servers.get() else { return Some("starting".to_owned()) };
    if site.is_applying.load(Ordering::Relaxed) {
        return Some("applying the definition file".to_owned());
    }
    let controller_reason = servers.controller.as_ref().and_then(|controller| controller_failure(&controller.status()));
    controller_reason.or_else(|| {
        servers.brokers.iter().find_map(|broker| {
            // In a process with several replica groups, a stopped broker may only have been retired.
            let is_stopping = || servers.groups.len() == 1 || brokers(site).next().is_none();
            let Some(broker) = broker.upgrade() else { return is_stopping().then(|| "stopping".to_owned()) };
            let standing = broker.node.failover.as_ref().map(|failover| failover.standing());
            // An added replica group forms only once a rolling update reaches a second node, so it must not block that
            // update.
            let is_added_group = servers.groups.first() != Some(&broker.node.settings().config.broker_name);
            if is_added_group && standing.as_ref().is_some_and(|standing| standing.id.is_none()) {
                return None;
            }
            let member_reason = standing.and_then(|standing| standing.why_not_ready()).map(str::to_owned);
            // Behind a service address, the broker's own failures do not count: replicas fill their disks together, and
            // consumers have no other address. A master hands over if another member can relieve it.
            let has_one_address =
                broker.node.failover.is_some() && !broker.node.settings().config.service_address.is_empty();
            if member_reason.is_some() || has_one_address {
                return member_reason;
            }
            // The findings name topics, groups and users, and this path has no login.
            let why = own_failure(broker.status().runtime_info())?;
            Some(if broker.node.access.is_on() { FAILS.to_owned() } else { why })
        })
    })
}

async fn registered_brokers(site: &Site, nameserver: SocketAddr) -> Option<usize> {
    let client = Client::within(&site.env, &nameserver.to_string(), Scope::default(), site.client.clone()).ok()?;
    let clusters = client.admin().clusters().await;
    client.close().await;
    Some(clusters.ok()?.broker_addr_table.values().map(|broker| broker.broker_addrs.len()).sum())
}

/// Adds the certificate and refusal metrics of the NameServer, or of `metaq console`.
fn add_non_broker_security(report: &mut Report, site: &Site) {
    let Some(servers) = site.servers.get() else { return };
    let (kind, entrance, audit) = match &servers.nameserver_security {
        Some(security) => ("nameserver", &security.entrance, Some(&*security.audit)),
        None if servers.brokers.is_empty() => ("console", &site.entrance, None),
        None => return,
    };
    report.set_common_labels(&[("node_type", kind)]);
    add_security(report, entrance, audit);
    report.set_common_labels(&[]);
}

/// Adds the process metrics, except those that the operating system does not provide.
fn add_process(report: &mut Report, site: &Site) {
    let id = std::process::id();
    if let Ok(time) = process::cpu_time(id) {
        report.counter(("process_cpu_seconds_total", "User and system CPU time."), &[], time.as_secs_f64());
    }
    for (name, value) in [
        (("process_resident_memory_bytes", "Resident memory, with mapped files."), process::resident_memory().ok()),
        (("metaq_anonymous_memory_bytes", "Resident memory without mapped files."), process::anonymous_memory(id).ok()),
        (("process_open_fds", "Open file descriptors."), process::open_files(id).ok().map(|count| count as u64)),
        (("process_max_fds", "The limit of open file descriptors."), Some(real::open_files_max() as u64)),
        (("process_start_time_seconds", "Start time, in seconds since 1970."), Some(site.started.0 as u64 / 1000)),
    ] {
        let Some(value) = value else { continue };
        report.gauge(name, &[], value as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_that_looks_for_the_master_is_no_balancer() {
        for query in [None, Some("any"), Some("broker=balancer")] {
            assert!(!is_balancer_check(query), "{query:?}");
        }
        assert!(is_balancer_check(Some("broker=broker-b&balancer")));
    }
}
