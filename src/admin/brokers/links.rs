//! Finds broken links between running servers, and from a load balancer to them, also links that nothing uses yet.

use std::collections::BTreeSet;

use futures::stream::{self, StreamExt};

use super::{Broker, Survey, host};
use crate::admin::Cluster;
use crate::broker::admin::health::FENCED;
use crate::env::Canary;
use crate::proto::body::peers::{BalancerCheck, Checker, PeerReport};

/// The most concurrent requests.
const PROBES_MAX: usize = 32;
/// A member counts as missing a balancer's health checks only if members on this many other hosts get them. Some
/// balancers check only the host of their own zone.
const WITNESSES_MIN: usize = 2;
/// A series of health checks that is older or slower than this is not from a balancer that is in use.
const SERIES_MS_MAX: u64 = 180_000;
/// Allows for checks that time out, and for reports that are made at different moments.
const SLACK_MS: u64 = 4_000;

/// A broken network link.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BrokenLink {
    /// The broker at the address `from` cannot connect to the address `to`.
    Connection { from: String, to: String },
    /// The broker at `from` connects to `to`, and gets no response to a request that needs large packets.
    LargePackets { from: String, to: String },
    /// A balancer's checks do not arrive at the member of `group` at the address `to`.
    Checks { checker: Checker, group: String, to: String },
}

/// Each metaq broker's report on opening new connections to its peers.
pub(super) struct Reports<'a>(pub Vec<(&'a Broker, PeerReport)>);

impl<'a> Reports<'a> {
    /// Has each of metaq's brokers probe its peers. Brokers that do not respond are left out.
    pub async fn ask(cluster: &Cluster, all: &'a [Broker]) -> Reports<'a> {
        let probe = async |broker: &'a Broker| Some((broker, cluster.admin.probe_peers(&broker.address).await.ok()?));
        let brokers = all.iter().filter(|broker| broker.text(FENCED).is_some());
        let reports: Vec<_> = stream::iter(brokers).map(probe).buffered(PROBES_MAX).collect().await;
        Reports(reports.into_iter().flatten().collect())
    }

    /// The broken links that a second round of probes confirms. `nameservers` are the NameServers known to be running.
    pub async fn broken_links(
        &self,
        cluster: &Cluster,
        survey: &Survey,
        nameservers: &BTreeSet<String>,
    ) -> BTreeSet<BrokenLink> {
        let running = running_members(survey).into_iter().chain(nameservers.iter().map(String::as_str)).collect();
        let first = self.suspects(&running);
        if first.is_empty() || cluster.env.canary(Canary::LinksNotTried) {
            return BTreeSet::new();
        }
        let second = Reports::ask(cluster, &survey.all).await.suspects(&running);
        first.intersection(&second).cloned().collect()
    }

    /// Whether a balancer has checked the members of this replica group, and no balancer does any more.
    pub fn have_checks_ceased(&self, group: &str) -> bool {
        let reports = self.0.iter().filter(|(broker, _)| broker.name == group);
        let checks = reports.flat_map(|(_, report)| &report.checks).filter(|check| !check.checker.is_for_any);
        let has_ceased = |check: &BalancerCheck| {
            let took_ms = check.series_ms?.saturating_sub(check.silent_ms);
            Some(check.silent_ms > took_ms + SLACK_MS)
        };
        let series = Vec::from_iter(checks.filter_map(has_ceased));
        !series.is_empty() && !series.contains(&false)
    }

    fn suspects(&self, running: &BTreeSet<&str>) -> BTreeSet<BrokenLink> {
        let mut broken_links = BTreeSet::new();
        for (broker, report) in &self.0 {
            let unreachable = report.unreachable.iter().filter(|to| running.contains(to.as_str()));
            for to in unreachable.cloned() {
                let from = broker.address.clone();
                if report.stalled.contains(&to) {
                    broken_links.insert(BrokenLink::LargePackets { from, to });
                } else {
                    broken_links.insert(BrokenLink::Connection { from, to });
                }
            }
            broken_links.extend(self.missed_checkers(broker, report).into_iter().map(|checker| BrokenLink::Checks {
                checker,
                group: broker.name.clone(),
                to: broker.address.clone(),
            }));
        }
        broken_links
    }

    /// The balancers from which other members have received a whole series of health checks, while this member has
    /// received none.
    fn missed_checkers(&self, broker: &Broker, own: &PeerReport) -> Vec<Checker> {
        let mut witnesses = BTreeSet::new();
        let is_candidate = broker.membership.as_ref().is_some_and(|it| !it.is_learner);
        for (other, report) in self.0.iter().filter(|(other, _)| is_candidate && other.name == broker.name) {
            for check in &report.checks {
                let last = own.checks.iter().find(|it| it.checker == check.checker);
                let silent_ms = last.map_or(own.listened_ms, |it| it.silent_ms);
                if check.series_ms.is_some_and(|ms| ms <= SERIES_MS_MAX && silent_ms > ms + SLACK_MS) {
                    witnesses.insert((check.checker, host(&other.address)));
                }
            }
        }
        let checkers = BTreeSet::from_iter(witnesses.iter().map(|(checker, _)| *checker));
        // A balancer can have another address for this host.
        let has_own = |checker: &Checker| {
            let mut fresh = own.checks.iter().filter(|it| it.series_ms.is_some_and(|ms| ms <= SERIES_MS_MAX));
            fresh.any(|it| it.checker.is_for_any == checker.is_for_any && self.hosts_checked_by(it.checker) == 1)
        };
        let count = |checker: &Checker| witnesses.iter().filter(|(it, _)| it == checker).count();
        checkers.into_iter().filter(|checker| count(checker) >= WITNESSES_MIN && !has_own(checker)).collect()
    }

    fn hosts_checked_by(&self, checker: Checker) -> usize {
        let checked = self.0.iter().filter(|(_, report)| report.checks.iter().any(|it| it.checker == checker));
        BTreeSet::from_iter(checked.map(|(broker, _)| host(&broker.address))).len()
    }
}

/// The client and replication addresses of each member that responds to this command. A member that is reopening its
/// store has no replication port.
fn running_members(survey: &Survey) -> Vec<&str> {
    let routed = survey.all.iter().filter(|broker| broker.state.is_ok()).map(|broker| &broker.address);
    let unrouted = survey.unlisted.iter().filter(|member| member.is_cut_off).map(|member| &member.address);
    let responding = BTreeSet::from_iter(routed.chain(unrouted));
    let reports = survey.controllers.iter().flat_map(|all| all.overview.groups.values());
    let members = reports.flat_map(|report| &report.group).flat_map(|group| group.members.values());
    let running = members.filter(|member| responding.contains(&member.address));
    running.flat_map(|member| [member.address.as_str(), member.ha_address.as_str()]).collect()
}

#[cfg(test)]
mod tests {
    use super::super::memberships::Membership;
    use super::*;

    /// The hosts that miss the balancer's checks. `checks` has, for each host, the ms since its last check and the ms
    /// that its last series took.
    fn missing(listened_ms: u64, checks: [Option<(u64, Option<u64>)>; 3]) -> Vec<String> {
        missing_from([1; 3], listened_ms, checks)
    }

    /// `sources` has the last byte of the balancer's address, as each host sees it.
    fn missing_from(sources: [u8; 3], listened_ms: u64, checks: [Option<(u64, Option<u64>)>; 3]) -> Vec<String> {
        let membership = Membership {
            id: 1,
            epoch: 1,
            is_master: false,
            in_set: true,
            is_doubted: false,
            is_learner: false,
            is_alive: true,
            misses_master: false,
            slaves: [2, 2],
        };
        let members = ["a:1", "b:1", "c:1"]
            .map(|address| Broker { membership: Some(membership.clone()), ..Broker::unasked("", "g", 1, address) });
        let report = |(source, check): (u8, Option<(u64, Option<u64>)>)| {
            let checker = Checker { from: [192, 0, 2, source].into(), is_for_any: false };
            let check = check.map(|(silent_ms, series_ms)| BalancerCheck { checker, silent_ms, series_ms });
            PeerReport { listened_ms, checks: Vec::from_iter(check), ..PeerReport::default() }
        };
        let reports = sources.into_iter().zip(checks).map(report);
        let broken_links = Reports(members.iter().zip(reports).collect()).suspects(&BTreeSet::new());
        let to = |(BrokenLink::Checks { to, .. }
                  | BrokenLink::Connection { to, .. }
                  | BrokenLink::LargePackets { to, .. }): BrokenLink| to;
        broken_links.into_iter().map(to).collect()
    }

    #[test]
    fn a_member_misses_the_checks_that_two_others_get() {
        let fresh = Some((100, Some(2_000)));
        assert_eq!(missing(60_000, [fresh, Some((7_000, Some(9_000))), fresh]), ["b:1"]);
        assert_eq!(missing(60_000, [fresh, fresh, None]), ["c:1"]);
    }

    #[test]
    fn a_balancer_may_have_another_address_for_one_host() {
        assert_eq!(missing_from([1, 1, 2], 60_000, [Some((100, Some(2_000))); 3]), [""; 0]);
    }

    #[test]
    fn checks_have_ceased_only_if_a_balancer_was_known_and_no_member_gets_any() {
        let have_ceased = |checks: [Option<(u64, Option<u64>)>; 2]| {
            let members = ["a:1", "b:1"].map(|address| Broker::unasked("", "g", 1, address));
            let checker = Checker { from: [192, 0, 2, 1].into(), is_for_any: false };
            let reports = checks.map(|check| {
                let check = check.map(|(silent_ms, series_ms)| BalancerCheck { checker, silent_ms, series_ms });
                PeerReport { checks: Vec::from_iter(check), ..PeerReport::default() }
            });
            Reports(members.iter().zip(reports).collect()).have_checks_ceased("g")
        };
        let stopped = Some((10_000, Some(13_000)));
        assert!(have_ceased([stopped, stopped]));
        assert!(have_ceased([stopped, None]), "one member has restarted since");
        assert!(!have_ceased([stopped, Some((100, Some(3_100)))]), "one link is cut");
        assert!(!have_ceased([Some((29_000, Some(119_000))); 2]), "it checks every 30 s");
        assert!(!have_ceased([None, Some((60_000, None))]), "no balancer asks for /masterz");
    }

    #[test]
    fn no_link_is_blamed_without_evidence() {
        let fresh = Some((100, Some(2_000)));
        let (stopped, slow, by_hand) = (Some((50_000, Some(52_000))), Some((1_000, Some(91_000))), Some((100, None)));
        for (why, listened_ms, checks) in [
            ("it has just started", 3_000, [fresh, fresh, None]),
            ("the balancer has stopped", 60_000, [stopped; 3]),
            ("it checks every 30 s", 600_000, [slow, slow, Some((29_000, Some(119_000)))]),
            ("it checks only its own zone", 60_000, [fresh, None, None]),
            ("somebody has asked by hand", 60_000, [by_hand, by_hand, None]),
        ] {
            assert_eq!(missing(listened_ms, checks), [""; 0], "{why}");
        }
    }
}
