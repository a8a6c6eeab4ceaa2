//! How the leader changes the set of controllers: it replaces a voter that has lost its files, adds one, removes one.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::{ChangeMembers, ReadPolicy};

use super::Id;
use super::formats::{Call, Hello, Message};
use super::links::CALL_LIMIT;
use super::serve::text;
use super::survey::{list, misled, other_cluster};
use super::voter::Voter;
use crate::config::controller::{CONTROLLERS_MAX, check_peer};
use crate::env::{Retry, name_and_port};

/// How long [`Voter::add`] waits for the new controller to catch up with the log.
const LEARN_LIMIT: Duration = Duration::from_secs(8);

impl Voter {
    /// Adds the controller at `address`, which must not belong to another cluster, to this cluster as a voter.
    pub(super) async fn add(&self, address: &str) -> Result<(), String> {
        check_peer(address)?;
        let _changing = self.changing.try_lock().map_err(|_| BUSY)?;
        let listed = self.roster().listed();
        if listed.len() >= CONTROLLERS_MAX && !listed.iter().any(|known| known == address) {
            return Err(format!("a cluster can have {CONTROLLERS_MAX} controllers at most"));
        }
        let mut retry = Retry::every(&self.site.env.clock, Duration::from_millis(50)).within(LEARN_LIMIT);
        let mut has_responded = false;
        while !retry.is_over() {
            match self.site.links.hello(address).await {
                Ok(hello) => {
                    has_responded = true;
                    self.enrol(address, &hello).await?;
                    self.settle().await?;
                    let roster = self.roster();
                    if roster.is_voter(hello.voter) && roster.at(address).any(|id| id == hello.voter) {
                        return Ok(());
                    }
                }
                // The new controller is restarting its Raft node with a new id, so retry.
                Err(_) if has_responded => {}
                Err(reason) => {
                    return Err(format!(
                        "no controller answers at {address} ({reason}). Start a NameServer there whose --peers names \
                         itself and `{}`",
                        list(&listed)
                    ));
                }
            }
            retry.pause().await;
        }
        Err(format!(
            "{address} has not caught up in time; `metaq cluster controllers` shows whether it is still learning"
        ))
    }

    /// Removes the controller at `address` from the cluster, whether or not it is running.
    pub(super) async fn remove(&self, address: &str) -> Result<(), String> {
        let _changing = self.changing.try_lock().map_err(|_| BUSY)?;
        self.settle().await?;
        let roster = self.roster();
        let (voters, learners): (BTreeSet<u64>, BTreeSet<u64>) =
            roster.at(address).partition(|id| roster.is_voter(*id));
        if voters.is_empty() && learners.is_empty() {
            return Err(format!("that address is not among the controllers `{}`", list(&roster.listed())));
        }
        let staying: BTreeSet<u64> =
            roster.voters.iter().flatten().filter(|id| !voters.contains(id)).copied().collect();
        if staying.is_empty() {
            return Err("the last controller cannot be removed".to_owned());
        }
        if staying.iter().filter(|id| self.stores(**id)).count() * 2 <= staying.len() {
            return Err(
                "no majority of the remaining controllers answers. Start or remove the absent ones first".to_owned()
            );
        }
        if !learners.is_empty() {
            self.change(ChangeMembers::RemoveNodes(learners)).await?;
        }
        if !voters.is_empty() {
            self.change(ChangeMembers::ReplaceAllVoters(staying)).await?;
        }
        tracing::info!(address, "controller removed");
        Ok(())
    }

    /// Takes the next step to make the controller that sent `hello` from `address` a member of this cluster. One with
    /// an empty Raft log is added as a learner. One with an outdated or copied Raft state is told to discard it first.
    pub(super) async fn enrol(&self, address: &str, hello: &Hello) -> Result<(), String> {
        let cluster = self.files.state().cluster;
        if let Some(theirs) = hello.cluster.filter(|theirs| *theirs != cluster) {
            return Err(other_cluster(address, theirs, cluster));
        }
        if self.roster().at(address).any(|id| id == hello.voter) {
            return Ok(());
        }
        // A deposed leader may not know a voter that has joined since.
        self.within(self.raft.ensure_linearizable(ReadPolicy::ReadIndex)).await?.map_err(text)?;
        let roster = self.roster();
        match roster.addresses.get(&hello.voter) {
            Some(home) if home == address => return Ok(()),
            Some(home) => self.check_copy(address, home, hello).await?,
            None if hello.cluster.is_some() => {}
            None => {
                let listed = roster.listed();
                if !hello.peers.iter().any(|peer| peer != address && listed.contains(peer)) {
                    return Err(format!(
                        "the peer lists differ: {address} has `{}`, and this cluster's controllers are `{}`. Start it \
                         with these in --peers",
                        list(&hello.peers),
                        list(&listed)
                    ));
                }
                let earlier: BTreeSet<u64> = roster.at(address).filter(|id| !roster.is_voter(*id)).collect();
                let newcomer = ChangeMembers::AddNodes([(hello.voter, address.to_owned())].into());
                return self.change(ChangeMembers::Batch(vec![ChangeMembers::RemoveNodes(earlier), newcomer])).await;
            }
        }
        let renew = Call::To { cluster, voter: hello.voter, message: Message::Renew { run: hello.run } };
        self.site.links.call(address, renew, CALL_LIMIT).await.map(drop)
    }

    /// Checks that the process at `address`, which reports the same voter id as the controller at `home`, is a second
    /// process that runs on a copy of that controller's files. Only then may it be told to discard its Raft state.
    async fn check_copy(&self, address: &str, home: &str, hello: &Hello) -> Result<(), String> {
        let may_be_stale = name_and_port(address).is_some() && self.roster().at(address).next().is_some();
        match self.site.links.hello(home).await {
            Ok(original) if original.voter == hello.voter && original.run != hello.run => Ok(()),
            _ if may_be_stale => Err(misled(address, home)),
            Ok(original) if original.run == hello.run => {
                Err(format!("{address} and the controller {home} are one process"))
            }
            _ => Err(format!(
                "{address} has the folder controller/ of {home}. Start it with its own --data, or remove only \
                 controller/ there"
            )),
        }
    }

    /// Finishes a membership change that another leader began, or promotes a learner that has caught up. The learner
    /// replaces any voter at the same address.
    pub(super) async fn settle(&self) -> Result<(), String> {
        let roster = self.roster();
        let [voters] = &roster.voters[..] else {
            return self.change(ChangeMembers::AddVoterIds(BTreeSet::new())).await;
        };
        let learners = Vec::from_iter(roster.addresses.iter().filter(|(id, _)| !voters.contains(id)));
        // Two voters need each other. So a single one that expects several others, as after a recovery, takes two at once.
        let needed = if voters.len() == 1 && learners.len() > 1 { 2 } else { 1 };
        let ready = learners.into_iter().filter(|(id, _)| self.is_alive(**id) && self.has_caught_up(**id));
        let joining = Vec::from_iter(ready.take(needed));
        if joining.len() < needed {
            return Ok(());
        }
        let stays = |id: &&u64| joining.iter().all(|(_, address)| roster.addresses.get(id) != Some(address));
        let new = voters.iter().filter(stays).chain(joining.iter().map(|(id, _)| *id));
        self.change(ChangeMembers::ReplaceAllVoters(new.copied().collect())).await?;
        for (learner, address) in joining {
            tracing::info!(address, voter = %Id(*learner), "controller joined");
        }
        Ok(())
    }

    pub(super) async fn change(&self, change: ChangeMembers<u64, String>) -> Result<(), String> {
        let changed = self.within(self.raft.change_membership(change, false)).await?;
        changed.map(drop).map_err(|error| {
            tracing::debug!(%error, "the controllers were not changed");
            "the leader or the set of controllers has changed meanwhile; try again".to_owned()
        })
    }
}

const BUSY: &str = "another change of the controllers is under way; try again";
