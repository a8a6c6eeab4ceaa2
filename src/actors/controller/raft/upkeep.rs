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

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use futures::FutureExt;
    use futures::future::select;

    use super::super::Founding;
    use super::super::formats::{Ballot, Call, Message, Reply};
    use super::super::links::CALL_LIMIT;
    use super::super::tests::{CLUSTER, Nodes, bootstrap, form_cluster, has_to_renew, until, with_nodes};
    use super::*;

    async fn survey_once(voter: &Voter) {
        let mut absent = BTreeSet::new();
        voter.survey(&mut absent, true).boxed_local().await;
    }

    /// Whether the committed membership has `id`, as a voter or a learner.
    fn is_listed(leader: &Voter, id: u64) -> bool {
        leader.machine.image().roster.addresses.contains_key(&id)
    }

    #[test]
    fn a_controller_that_has_lost_its_files_replaces_its_former_self_only_once_it_has_the_log() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, _, _] = form_cluster(nodes).boxed_local().await;
            nodes[2].refuses_entries.store(true, Ordering::SeqCst);
            nodes[2].start(9, Founding::default()).boxed_local().await;
            until(async || {
                survey_once(&leader).await;
                is_listed(&leader, 9)
            })
            .await;
            until(async || leader.is_alive(9)).await;
            leader.settle().boxed_local().await.unwrap();
            assert!(!leader.machine.image().roster.is_voter(9));

            nodes[2].refuses_entries.store(false, Ordering::SeqCst);
            let has_joined = until(async || leader.roster().voters == [BTreeSet::from([1_u64, 2, 9])]);
            select(leader.keep_up().boxed_local(), has_joined.boxed_local()).await;
        });
    }

    #[test]
    fn after_a_survey_a_voter_supports_no_candidate_that_lacks_what_is_committed() {
        with_nodes(async |nodes: &Nodes| {
            let [_, second, _] = form_cluster(nodes).boxed_local().await;
            assert!(second.peers().check_election(None).is_ok());
            until(async || {
                survey_once(&second).await;
                second.peers().check_election(None).is_err()
            })
            .await;
        });
    }

    #[test]
    fn a_controller_that_has_joined_a_cluster_since_its_survey_bootstraps_no_other() {
        with_nodes(async |nodes: &Nodes| {
            let [_, second, _] = form_cluster(nodes).boxed_local().await;
            second.found([(2, nodes[1].address.clone())].into()).boxed_local().await;
            assert_eq!(second.files.state().bound(), Some(CLUSTER));
            assert!(!has_to_renew(&second));
        });
    }

    #[test]
    fn an_empty_controller_that_has_voted_draws_a_new_id_before_it_bootstraps() {
        with_nodes(async |nodes: &Nodes| {
            let voter = nodes[0].start(1, Founding::default()).boxed_local().await;
            until(async || {
                let ballot = Ballot { term: 3, candidate: 9, won: false };
                let message = Message::Vote { ballot, last: None, trial: false, invited: false };
                let call = Call::To { cluster: CLUSTER, voter: 1, message };
                let reply = voter.site.links.call(&nodes[0].address, call, CALL_LIMIT).boxed_local().await;
                matches!(reply, Ok(Reply::Vote { granted: true, .. }))
            })
            .await;
            voter.found([(1, nodes[0].address.clone())].into()).boxed_local().await;
            assert_eq!(voter.files.state().bound(), None);
            assert!(has_to_renew(&voter));
        });
    }

    #[test]
    fn a_recovered_node_lets_no_peer_in_before_its_stores_have_founded_their_groups() {
        with_nodes(async |nodes: &Nodes| {
            let recovered = Founding { founders: ["broker-a".to_owned()].into(), ..Founding::default() };
            let leader = nodes[0].start(1, recovered).boxed_local().await;
            nodes[1].start(2, Founding::default()).boxed_local().await;
            bootstrap(&leader, &nodes[..1]).boxed_local().await;
            leader.go_on_founding().boxed_local().await;
            until(async || leader.roster().listed().len() == 3).await;
            for _ in 0..3 {
                survey_once(&leader).await;
            }
            assert!(!is_listed(&leader, 2));

            leader.site.founding().founders.clear();
            until(async || {
                survey_once(&leader).await;
                is_listed(&leader, 2)
            })
            .await;
        });
    }
}
