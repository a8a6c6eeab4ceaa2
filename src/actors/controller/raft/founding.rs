//! The first start of a node that `metaq store recover` has prepared.
//!
//! Its controller founds a cluster alone, and reserves a place for each peer as a learner. It lets the peers in only
//! once its stores have founded their replica groups, so that empty members cannot form one without them.

use std::collections::{BTreeMap, BTreeSet};

use openraft::ChangeMembers;

use super::Proposal;
use super::formats::Hello;
use super::site::draw_id;
use super::survey::{Finding, Responses, not_listed};
use super::voter::Voter;
use crate::controller::{Change, Step};
use crate::proto::controller::Group;

/// What a recovered node's controller has still to do. Empty at any other.
#[derive(Clone, Default)]
pub(crate) struct Founding {
    /// The broker names of the node's stores that have not founded their groups yet.
    pub founders: BTreeSet<String>,
    /// The groups that were retired before the recovery, and stay so.
    pub retired: BTreeMap<String, Group>,
    /// The peers' places and the retirements are committed.
    pub is_prepared: bool,
}

impl Founding {
    /// Whether no store may found its group yet. A start after that is no recovery any more, and would not make up for
    /// what is missing.
    pub(super) fn holds_back(&self) -> bool {
        !self.founders.is_empty() && !self.is_prepared
    }
}

/// Decides whether a recovered node founds its cluster. `None` if the usual rules apply. Without `has_waited`, a silent
/// peer may only be slow to respond.
pub(super) fn judge(own: &Hello, responses: &Responses, has_waited: bool) -> Option<Finding> {
    let responded = Vec::from_iter(responses.iter().filter_map(|(address, it)| Some((address, it.as_ref().ok()?))));
    let is_running = |hello: &Hello| hello.led || has_majority(hello, &responded);
    if !own.is_recovered || own.cluster.is_some() || responded.iter().any(|(_, hello)| is_running(hello)) {
        return None;
    }
    if let Some((rival, _)) = responded.iter().find(|(_, hello)| hello.is_recovered && hello.run != own.run) {
        return Some(Finding::Wrong(format!(
            "both this node and {rival} were recovered. Stop the one with the older messages, keep its folder under \
             another name, and start it again"
        )));
    }
    let own_address = responded.iter().find(|(_, hello)| hello.run == own.run).map(|(address, _)| *address);
    Some(match own_address {
        _ if responded.len() < responses.len() && !has_waited => {
            Finding::Waiting("this node was recovered; checking that its former cluster does not run".to_owned())
        }
        Some(address) => Finding::Found([(own.voter, address.clone())].into()),
        None => Finding::Wrong(not_listed(own)),
    })
}

/// Whether most voters of the cluster that `hello` comes from have responded, so that they will elect a leader.
fn has_majority(hello: &Hello, responded: &[(&String, &Hello)]) -> bool {
    let Some(voters) = hello.roster.voters.first() else { return false };
    let present = BTreeSet::from_iter(responded.iter().map(|(_, other)| other.voter));
    2 * voters.intersection(&present).count() > voters.len()
}

impl Voter {
    /// Reserves the peers' places, repeats the retirements, and notes which of this node's stores have founded their groups.
    pub(super) async fn go_on_founding(&self) {
        let roster = self.roster();
        if !self.site.is_founding() || roster.voters.is_empty() {
            return;
        }
        if roster.voters == [BTreeSet::from([self.id])] {
            let unlisted = self.site.peers.iter().filter(|peer| roster.at(peer).next().is_none());
            let places = BTreeMap::from_iter(unlisted.map(|peer| (draw_id(&self.site.env), peer.clone())));
            let Ok(_changing) = self.changing.try_lock() else { return };
            if !places.is_empty() && (!self.leads() || self.change(ChangeMembers::AddNodes(places)).await.is_err()) {
                return;
            }
            let retired = self.site.founding().retired.clone();
            for (name, group) in retired {
                let change = Change { name, step: Step::Adopt(Box::new(group)) };
                // A refusal means that an earlier attempt has succeeded.
                if !matches!(self.within(self.raft.client_write(Proposal(change))).await, Ok(Ok(_))) {
                    return;
                }
            }
        }
        let image = self.machine.image();
        let mut founding = self.site.founding();
        founding.retired.clear();
        founding.is_prepared = true;
        founding.founders.retain(|name| image.groups.managed(name).is_none());
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::super::survey::tests::{empty, member, responses};
    use super::super::tests::{Nodes, add_group, bootstrap, until, with_nodes};
    use super::*;

    fn recovered(voter: u64) -> Hello {
        Hello { is_recovered: true, ..empty(voter) }
    }

    #[test]
    fn a_recovered_node_founds_alone_unless_its_former_cluster_or_another_recovered_node_runs() {
        let led = Hello { led: true, ..member(2) };
        for (others, has_waited, expected) in [
            ([Some(empty(2)), Some(empty(3))], false, "Some(Found({9: \"a:1\"}))"),
            ([None, None], false, "Some(Waiting"),
            ([None, None], true, "Some(Found"),
            ([Some(member(2)), Some(empty(4))], false, "Some(Found"),
            ([Some(member(2)), Some(member(3))], true, "None"),
            ([Some(led), None], true, "None"),
            ([Some(recovered(2)), None], true, "Some(Wrong(\"both this node and b:1"),
        ] {
            let [second, third] = others;
            let found =
                format!("{:?}", judge(&recovered(9), &responses([Some(recovered(9)), second, third]), has_waited));
            assert!(found.starts_with(expected), "{found}");
        }
    }

    #[test]
    fn a_recovered_node_founds_at_its_own_address_if_only_half_of_the_former_voters_run() {
        let mut former = member(1);
        former.roster.voters = vec![BTreeSet::from([1, 2])];
        let found = judge(&recovered(9), &responses([Some(former), Some(recovered(9)), None]), true);
        assert_eq!(found, Some(Finding::Found([(9, "b:1".to_owned())].into())));
    }

    #[test]
    fn a_recovered_node_that_is_in_a_cluster_founds_no_other() {
        let own = Hello { cluster: Some(8), ..recovered(9) };
        assert_eq!(judge(&own, &responses([Some(own.clone()), None, None]), true), None);
    }

    #[test]
    fn no_store_founds_its_group_before_the_peers_places_and_the_retirements_are_committed() {
        assert!(!Founding::default().holds_back());
        with_nodes(async |nodes: &Nodes| {
            let retired = Group { retired: true, ..Group::default() };
            let founding = Founding {
                founders: ["broker-a".to_owned()].into(),
                retired: [("broker-b".to_owned(), retired)].into(),
                is_prepared: false,
            };
            let voter = nodes[0].start(1, founding).boxed_local().await;
            voter.go_on_founding().boxed_local().await;
            assert!(voter.site.founding().holds_back(), "it has no cluster yet");

            bootstrap(&voter, &nodes[..1]).boxed_local().await;
            voter.go_on_founding().boxed_local().await;
            assert!(!voter.site.founding().holds_back());
            assert!(voter.machine.image().groups.get("broker-b").is_some_and(|group| group.retired));
            until(async || voter.roster().listed() == voter.site.peers).await;
            assert_eq!(voter.roster().voters, [BTreeSet::from([1_u64])]);
            assert!(voter.site.is_founding());

            add_group(&voter, "broker-a").await;
            voter.go_on_founding().boxed_local().await;
            assert!(!voter.site.is_founding());
        });
    }
}
