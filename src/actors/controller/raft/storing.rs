//! Finds the controllers that respond but store no new entries, and mends those that have lost some.
//!
//! Raft's heartbeats write nothing, so they do not show that a voter could take part in the next election. A leader
//! that was elected after a voter's loss notices nothing. That voter then catches up like one that was down, and stores
//! a later vote than any that it has lost.

use std::time::Duration;

use futures::future::{join, join_all};
use openraft::ReadPolicy;

use super::formats::{Call, Message, Roster};
use super::links::CALL_LIMIT;
use super::network::STORE_LIMIT;
use super::peers::REVERTED;
use super::voter::Voter;

/// How often a controller tests its disk. An idle cluster writes nothing else.
const TEST_DISK_EVERY: Duration = Duration::from_secs(3);
/// How often the leader reviews the others. A follower has at least this long to store an entry.
const REVIEW_EVERY: Duration = Duration::from_secs(1);

impl Voter {
    /// Tests this controller's disk, and reviews the others while it leads. Never returns.
    pub(super) async fn watch_storing(&self) {
        join(self.test_disk(), self.review_followers()).await;
    }

    async fn test_disk(&self) {
        let clock = &self.site.env.clock;
        let note = |why: Option<String>| {
            let trouble = why.map(|why| format!("it cannot write to {}: {why}", self.site.folder.display()));
            let before = std::mem::replace(&mut self.notes().disk_trouble, trouble.clone());
            if let (None, Some(trouble)) = (before, trouble) {
                tracing::warn!("this controller would fail at the next election: {trouble}");
            }
        };
        loop {
            clock.sleep(TEST_DISK_EVERY).await;
            let mut test = Box::pin(self.files.test());
            let outcome = match clock.timeout(STORE_LIMIT, &mut test).await {
                Some(outcome) => outcome,
                None => {
                    note(Some(format!("the disk takes more than {} s", STORE_LIMIT.as_secs())));
                    test.await
                }
            };
            note(outcome.err().map(|error| error.to_string()));
        }
    }

    async fn review_followers(&self) {
        let mut last = None;
        loop {
            self.site.env.clock.sleep(REVIEW_EVERY).await;
            let is_elected = self.is_elected();
            let due = std::mem::replace(&mut last, self.files.state().last().filter(|_| is_elected));
            self.peers().due = due.filter(|_| is_elected);
            let roster = self.roster();
            let others = roster.addresses.iter().filter(|(id, _)| is_elected && **id != self.id);
            let ask = async |(id, address): (&u64, &String)| Some((*id, self.site.links.greet(address).await.ok()?));
            let responses = join_all(others.map(ask)).await;
            self.peers().responses = responses.into_iter().flatten().collect();
            self.peers().keep_listed(&self.roster());
            for (id, address) in roster.addresses.iter().filter(|(id, _)| is_elected && self.has_lost_state(**id)) {
                self.mend(*id, address, &roster).await;
            }
        }
    }

    /// Whether the follower `id` has lost entries, or has committed some that the majority has lost since.
    fn has_lost_state(&self, id: u64) -> bool {
        let committed = self.peers().responses.get(&id).and_then(|hello| hello.as_ref().ok()?.committed);
        let is_overruled = |committed| self.files.state().records.iter().any(|own| own.place.overrules(committed));
        committed.is_some_and(is_overruled) || self.peers().has_reverted(id)
    }

    /// Has the voter `id` draw a new id, because it may have lost votes too. If the others have no majority for that
    /// change, sends it the entries again, but only once no controller is absent: that one may follow a later leader.
    async fn mend(&self, id: u64, address: &str, roster: &Roster) {
        let responses = self.peers().responses.clone();
        let Some(Ok(hello)) = responses.get(&id).filter(|it| it.as_ref().is_ok_and(|hello| hello.voter == id)) else {
            return;
        };
        if roster.has_majority(|other| other != id && self.stores(other)) {
            if let Ok(Ok(_)) = self.within(self.raft.ensure_linearizable(ReadPolicy::ReadIndex)).await {
                crate::sometimes!("a voter that had lost entries was told to draw a new id");
                tracing::warn!(
                    address,
                    "a controller's log has gone back or differs, so it has to rejoin with a new id"
                );
                let cluster = self.files.state().cluster;
                let renew = Call::To { cluster, voter: id, message: Message::Renew { run: hello.run } };
                // The next review repeats a request that has failed.
                let _ = self.site.links.call(address, renew, CALL_LIMIT).await;
            }
            return;
        }
        let is_accounted_for = |other: &u64| {
            let is_replaced_or_reverted = |voter| voter != *other || self.peers().has_reverted(voter);
            let response = responses.get(other).and_then(|it| it.as_ref().ok());
            self.is_alive(*other) || response.is_some_and(|hello| is_replaced_or_reverted(hello.voter))
        };
        let has_reverted = self.peers().has_reverted(id);
        if has_reverted && roster.voters.iter().flatten().all(is_accounted_for) {
            crate::sometimes!("a majority of voters had lost entries, and got them again");
            tracing::warn!(address, "a controller gets the log again: {REVERTED}");
            self.peers().readmit(id);
        }
    }

    /// At the leader: whether the controller `id` responds, and would store a new entry.
    pub(super) fn stores(&self, id: u64) -> bool {
        self.is_alive(id) && self.defect(id).is_none()
    }

    /// At the leader: why the controller `id` stores no new entries although it responds.
    pub(super) fn defect(&self, id: u64) -> Option<String> {
        if id == self.id {
            return self.notes().disk_trouble.clone();
        }
        let is_alive = self.is_alive(id);
        let matched = self.matched(id);
        let peers = self.peers();
        match peers.responses.get(&id) {
            Some(Ok(hello)) if hello.voter == id && peers.has_reverted(id) => Some(REVERTED.to_owned()),
            Some(Ok(hello)) if hello.disk_trouble.is_some() => hello.disk_trouble.clone(),
            Some(Err(refusal)) if !is_alive => Some(refusal.clone()),
            _ => (is_alive && matched < peers.due).then(|| "it has not stored the latest entries".to_owned()),
        }
    }

    /// At the leader: the defects of the voters, if they leave no majority.
    pub(super) fn fatal_defects(&self) -> Option<String> {
        let roster = self.roster();
        if !self.is_elected() || roster.has_majority(|id| self.stores(id)) {
            return None;
        }
        let named = |(id, address): (&u64, &String)| Some(format!("{address} does not count: {}", self.defect(*id)?));
        roster.addresses.iter().filter_map(named).reduce(|all, next| format!("{all}; {next}"))
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::Ordering;
    use std::task::Poll;

    use futures::FutureExt;
    use futures::future::{LocalBoxFuture, select};

    use super::super::Founding;
    use super::super::formats::{Hello, Place};
    use super::super::tests::{Nodes, add_group, form_cluster, has_to_renew, until, with_nodes};
    use super::*;

    #[test]
    fn a_voter_that_has_lost_entries_gets_no_others_and_has_to_draw_a_new_id() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, sound, _] = form_cluster(nodes).boxed_local().await;
            let reverted = nodes[2].start(3, Founding::default()).boxed_local().await;
            add_group(&leader, "broker-a").await;
            until(async || leader.peers().has_reverted(3)).await;

            let is_told = until(async || has_to_renew(&reverted));
            select(leader.watch_storing().boxed_local(), is_told.boxed_local()).await;
            assert_eq!(leader.defect(3).as_deref(), Some(REVERTED));
            assert!(!leader.stores(3));
            assert_eq!(reverted.files.state().last(), None);
            assert!(!has_to_renew(&sound));
        });
    }

    #[test]
    fn without_a_majority_of_others_a_voter_keeps_its_id_and_counts_again_only_once_none_is_absent() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, second, third] = form_cluster(nodes).boxed_local().await;
            let unchanged = second.hello();
            let replaced = Hello { voter: 9, ..second.hello() };
            nodes[1].stop().await;
            until(async || !leader.is_alive(2) && leader.stores(3)).await;

            let is_held_out_after_mending = async |of_second: Option<Result<Hello, String>>| {
                let own = third.hello();
                leader.peers().responses = [(3, Ok(own))].into();
                leader.peers().responses.extend(of_second.map(|response| (2_u64, response)));
                let roster = leader.roster();
                leader.mend(3, &nodes[2].address, &roster).boxed_local().await;
                assert!(!has_to_renew(&third), "the others could not commit its new id");
                leader.peers().has_reverted(3)
            };
            // A voter whose log only differs still stores entries, but is no part of the majority that replaces it.
            assert!(!is_held_out_after_mending(None).await);

            leader.peers().on_reverted(3);
            assert!(is_held_out_after_mending(None).await);
            assert!(is_held_out_after_mending(Some(Err("it is starting".to_owned()))).await);
            assert!(is_held_out_after_mending(Some(Ok(unchanged.clone()))).await, "it may follow a later leader");
            assert!(!is_held_out_after_mending(Some(Ok(replaced))).await);

            leader.peers().on_reverted(2);
            leader.peers().on_reverted(3);
            assert!(!is_held_out_after_mending(Some(Ok(unchanged))).await);
        });
    }

    #[test]
    fn a_voter_that_has_committed_what_the_leaders_log_contradicts_has_lost_its_state() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, second, _] = form_cluster(nodes).boxed_local().await;
            let last = leader.files.state().last().unwrap();
            let of_earlier_leader = Place { term: last.term - 1, leader: 2, ..last };
            for (committed, has_lost) in [(None, false), (Some(last), false), (Some(of_earlier_leader), true)] {
                let hello = Hello { committed, ..second.hello() };
                leader.peers().responses.insert(2, Ok(hello));
                assert_eq!(leader.has_lost_state(2), has_lost, "{committed:?}");
            }
        });
    }

    #[test]
    fn a_voter_that_responds_does_not_count_while_it_lags_or_cannot_write() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, second, _] = form_cluster(nodes).boxed_local().await;
            let last = leader.files.state().last().unwrap();
            leader.peers().due = Some(last);
            until(async || leader.stores(1) && leader.stores(2) && leader.stores(3)).await;

            let hello = Hello { disk_trouble: Some("its disk is full".to_owned()), ..second.hello() };
            leader.peers().responses.insert(2, Ok(hello));
            assert!(!leader.stores(2));
            until(async || leader.fatal_defects().is_none()).await;

            leader.peers().due = Some(Place { index: last.index + 1, ..last });
            assert!(!leader.stores(3));
            assert!(leader.fatal_defects().is_some());

            leader.notes().disk_trouble = Some("its disk is full".to_owned());
            assert!(!leader.stores(1));
        });
    }

    /// Drives `reviews`, which is the voter's [`Voter::review_followers`], through one review and no further.
    async fn review_once(voter: &Voter, reviews: &mut LocalBoxFuture<'_, ()>) {
        // A review replaces all responses, and no voter has the id 0.
        voter.peers().responses.insert(0, Err(String::new()));
        poll_fn(|cx| {
            let _ = reviews.poll_unpin(cx);
            if voter.peers().responses.contains_key(&0) { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
    }

    #[test]
    fn a_follower_stops_counting_once_it_has_lacked_an_entry_from_one_review_to_the_next() {
        with_nodes(async |nodes: &Nodes| {
            let [leader, _, _] = form_cluster(nodes).boxed_local().await;
            nodes[2].refuses_entries.store(true, Ordering::SeqCst);
            add_group(&leader, "broker-a").await;
            leader.peers().on_reverted(9);
            let mut reviews = leader.review_followers().boxed_local();

            review_once(&leader, &mut reviews).await;
            assert_eq!(leader.defect(3), None);
            assert!(!leader.peers().has_reverted(9), "a controller that has left is not held out when it returns");

            review_once(&leader, &mut reviews).await;
            until(async || leader.defect(3).is_some() && leader.stores(2)).await;
        });
    }

    #[test]
    fn only_the_leader_reviews_the_others_and_a_change_of_leader_gives_them_a_whole_review_again() {
        with_nodes(async |nodes: &Nodes| {
            let [old, _, new] = form_cluster(nodes).boxed_local().await;
            let mut of_old = old.review_followers().boxed_local();
            let mut of_new = new.review_followers().boxed_local();
            join(review_once(&old, &mut of_old), review_once(&new, &mut of_new)).await;
            assert!(!old.peers().responses.contains_key(&old.id));
            assert!(new.peers().responses.is_empty());

            let own = new.hello();
            new.peers().on_survey(&own, &[(nodes[2].address.clone(), Ok(own.clone()))].into());
            old.hand_over().boxed_local().await;
            nodes[0].stop().await;
            until(async || new.is_elected() && !old.is_elected()).await;
            join(review_once(&old, &mut of_old), review_once(&new, &mut of_new)).await;
            assert_eq!(old.peers().due, None);
            assert_eq!(new.peers().due, None);
        });
    }
}
