//! A controller's background work beside Raft: it bootstraps the cluster, handles absent controllers, and reports
//! problems.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;

use super::Id;
use super::founding;
use super::site::draw_id;
use super::survey::{Finding, Responses, is_unverified, judge, list};
use super::voter::Voter;
use crate::env::Canary;
use crate::maps::CollectMap;

const PAUSE: Duration = Duration::from_millis(100);
/// How often a controller queries its peers while it has no cluster. `TROUBLED_SURVEY_EVERY` applies while it has a
/// problem, and `CALM_SURVEY_EVERY` otherwise.
const EMPTY_SURVEY_EVERY: Duration = Duration::from_millis(100);
const TROUBLED_SURVEY_EVERY: Duration = Duration::from_millis(500);
const CALM_SURVEY_EVERY: Duration = Duration::from_secs(10);
/// How long a recovered node waits for silent peers before it founds a cluster without them.
const FOUND_AFTER: Duration = Duration::from_secs(3);

/// The state that was last logged, so that only changes are logged.
#[derive(Default)]
struct Logged {
    leader: Option<String>,
    listed: Vec<String>,
    absent: BTreeSet<String>,
}

impl Voter {
    /// Runs the background work forever: queries the peers, bootstraps the cluster, and completes membership changes.
    pub(super) async fn keep_up(&self) {
        let clock = &self.site.env.clock;
        let mut logged = Logged::default();
        let mut surveyed: Option<Duration> = None;
        let began = clock.monotonic();
        loop {
            self.go_on_founding().await;
            let roster = self.roster();
            let leads = self.leads();
            let leader = self.leader().and_then(|id| roster.addresses.get(&id));
            if let Some(leader) = leader.filter(|leader| logged.leader.as_ref() != Some(leader)) {
                tracing::info!(leader, term = self.term(), "the controllers have a leader");
                self.site.clear_trouble();
                surveyed = None;
            }
            logged.leader = leader.cloned();
            if leader.is_some() && logged.listed != roster.listed() {
                logged.listed = roster.listed();
                self.compare_peers(&logged.listed);
            }
            let has_absent = leads && roster.addresses.keys().any(|id| !self.is_alive(*id));
            let every = if roster.voters.is_empty() {
                EMPTY_SURVEY_EVERY
            } else if leader.is_none() || has_absent || !logged.absent.is_empty() || self.site.trouble().is_some() {
                TROUBLED_SURVEY_EVERY
            } else {
                CALM_SURVEY_EVERY
            };
            if surveyed.is_none_or(|at| clock.monotonic() >= at + every) {
                self.survey(&mut logged.absent, clock.monotonic() >= began + FOUND_AFTER).await;
                surveyed = Some(clock.monotonic());
            }
            if let Some(_changing) = self.changing.try_lock().ok().filter(|_| self.leads())
                && let Err(reason) = self.settle().await
            {
                tracing::debug!(reason, "the change of the controllers has to wait");
            }
            clock.sleep(PAUSE).await;
        }
    }

    fn compare_peers(&self, listed: &[String]) {
        if listed != self.site.peers {
            tracing::warn!(
                "the cluster's controllers are `{}`, and --peers has `{}`. The cluster's list applies: change it with `metaq \
                 cluster controllers`, or correct --peers for the next start",
                list(listed),
                list(&self.site.peers)
            );
        }
    }

    async fn survey(&self, absent: &mut BTreeSet<String>, has_waited: bool) {
        let addresses: BTreeSet<String> = self.site.peers.iter().cloned().chain(self.roster().listed()).collect();
        self.site.links.keep(|address| addresses.contains(address));
        let hellos = join_all(addresses.iter().map(|address| self.site.links.hello(address))).await;
        let responses: Responses = addresses.into_iter().zip(hellos).collect_map();
        let refusal = if self.leads() && !self.site.is_founding() {
            self.look_after(&responses, absent).await
        } else {
            absent.clear();
            None
        };
        let own = self.hello();
        self.peers().on_survey(&own, &responses);
        for (address, response) in &responses {
            let may_be_misled = response.as_ref().is_ok_and(|hello| is_unverified(&own, address, hello));
            if may_be_misled && !self.site.env.canary(Canary::MisledControllerStays) {
                self.site.links.redial(address);
            }
        }
        let finding = refusal.map(Finding::Wrong).or_else(|| founding::judge(&own, &responses, has_waited));
        match finding.unwrap_or_else(|| judge(&own, &responses)) {
            Finding::Fine => self.site.clear_trouble(),
            Finding::Found(voters) => self.found(voters).await,
            Finding::Waiting(text) => self.site.report(text, false),
            Finding::Wrong(text) => self.site.report(text, true),
        }
    }

    /// At the leader: logs the controllers that do not respond. If one responds with an unexpected voter id, for
    /// example after losing its files, begins to add it to the cluster again. Returns the reason if that fails.
    async fn look_after(&self, responses: &Responses, absent: &mut BTreeSet<String>) -> Option<String> {
        let _changing = self.changing.try_lock().ok()?;
        let mut refusal = None;
        let listed = self.roster().listed();
        absent.retain(|address| listed.contains(address));
        for (address, response) in responses.iter().filter(|(address, _)| listed.contains(address)) {
            match response {
                Ok(hello) => {
                    if absent.remove(address) {
                        tracing::info!(address, "a controller answers again");
                    }
                    refusal = self.enrol(address, hello).await.err().or(refusal);
                }
                Err(reason) if absent.insert(address.clone()) => {
                    tracing::warn!(address, reason, "a controller does not answer");
                }
                Err(_) => {}
            }
        }
        refusal.filter(|_| self.leads())
    }

    async fn found(&self, voters: BTreeMap<u64, String>) {
        let _binding = self.binding.lock().await;
        let cluster = draw_id(&self.site.env);
        {
            let mut state = self.files.state();
            if state.bound().is_some() {
                return;
            }
            state.cluster = cluster;
        }
        match self.raft.initialize(voters).await {
            Ok(()) => tracing::info!(cluster = %Id(cluster), "bootstrapped a cluster of controllers"),
            Err(error) if error.api_error().is_some() => {
                self.renew("this state has a vote from a cluster that no longer exists")
            }
            // Raft has failed, which [`Voter::ended`] reports.
            Err(_) => {}
        }
    }
}
