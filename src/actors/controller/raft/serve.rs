//! Serves the requests of other controllers.

use openraft::Snapshot;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use serde::Deserialize;

use super::formats::{Ballot, Call, Envelope, Hello, Message, Place, Reply, WIRE_VERSION, is_sequence};
use super::voter::Voter;
use super::{Id, Observation, Served};

impl Voter {
    /// Serves another controller's request. The error is the reason for a refusal.
    pub(super) async fn serve(&self, body: &[u8]) -> Result<Served, String> {
        let reply = match decode(body)? {
            Call::Hello => Reply::Hello(self.hello()),
            Call::Relay { cluster, request } if self.files.state().bound() == Some(cluster) => {
                return Ok(Served::Relayed(request));
            }
            Call::Relay { cluster, .. } => return Err(format!("this controller is not of cluster {}", Id(cluster))),
            Call::To { voter, .. } if voter != self.id => {
                return Err(format!("this is voter {}, not {}", Id(self.id), Id(voter)));
            }
            Call::To { cluster, message, .. } => {
                // A voter with an empty log serves one request at a time, so that its first entry binds it to one cluster.
                let is_empty = self.files.state().bound().is_none();
                let _binding = if is_empty { Some(self.binding.lock().await) } else { None };
                self.admit(cluster)?;
                self.receive(message).await?
            }
        };
        serde_json::to_vec(&reply).map(Served::Reply).map_err(text)
    }

    pub(super) fn hello(&self) -> Hello {
        let cluster = self.files.state().bound();
        let peers = self.site.peers.clone();
        let led = self.leader().is_some();
        let committed = self.files.state().committed;
        let disk_trouble = self.notes().disk_trouble.clone();
        Hello {
            voter: self.id,
            run: self.site.run,
            cluster,
            peers,
            roster: self.roster(),
            led,
            committed,
            disk_trouble,
            knows_marks: true,
            knows_shared_marks: true,
            knows_standbys: true,
            is_recovered: self.site.is_founding(),
        }
    }

    fn admit(&self, cluster: u64) -> Result<(), String> {
        let mut state = self.files.state();
        match state.bound() {
            Some(own) if own != cluster => {
                Err(format!("this controller is of cluster {}, not {}", Id(own), Id(cluster)))
            }
            _ => {
                state.cluster = cluster;
                Ok(())
            }
        }
    }

    /// Refuses the entries or the snapshot of a current leader that lacks what is committed here. Raft would take the two
    /// logs for equal, and panic at the snapshot.
    fn check_history(&self, leader: Ballot, mut places: impl Iterator<Item = Place>) -> Result<(), String> {
        let state = self.files.state();
        let is_current = state.ballot.is_none_or(|own| (own.term, own.candidate) <= (leader.term, leader.candidate));
        match state.committed.filter(|_| is_current) {
            Some(committed) if places.any(|place| place.overrules(committed)) => {
                Err("the leader has lost entries that are committed here".to_owned())
            }
            _ => Ok(()),
        }
    }

    async fn receive(&self, message: Message) -> Result<Reply, String> {
        match message {
            Message::Append { ballot, after, records, committed } => {
                let last = records.last().map(|record| record.place);
                let is_the_leaders =
                    last.is_none_or(|last| (last.term, last.leader) <= (ballot.term, ballot.candidate));
                if !ballot.won || !is_the_leaders || !is_sequence(after, &records) {
                    return Err("the Raft log entries are not valid".to_owned());
                }
                self.check_history(ballot, after.into_iter().chain(records.iter().map(|record| record.place)))?;
                let request = AppendEntriesRequest {
                    vote: ballot.into(),
                    prev_log_id: after.map(Into::into),
                    entries: records.into_iter().map(Into::into).collect(),
                    leader_commit: committed.map(Into::into),
                };
                let reply = match self.raft.append_entries(request).await.map_err(text)? {
                    Err(AppendError::HigherVote(higher)) => return Ok(Reply::Ballot(higher.into())),
                    Err(AppendError::Conflict { .. }) => Reply::Conflict,
                    Ok(stored) if stored.map(Place::from) == last.or(after) => Reply::Done,
                    Ok(_) => return Err("only some of the Raft log entries were stored".to_owned()),
                };
                if let (Reply::Done, Some(last)) = (&reply, last) {
                    self.site.observe(|| Observation::Stored { voter: self.id, term: ballot.term, index: last.index });
                }
                self.heard(ballot.candidate, committed);
                Ok(reply)
            }
            Message::Vote { ballot, last, trial, invited } => {
                self.peers().check_election(last)?;
                // After a leadership transfer, openraft needs to know the old leader, but the request does not name it.
                // So assume that it is the one in this voter's current vote. A wrong guess may end that leader's lease
                // early, but no read depends on the lease.
                let inviter = self.files.state().ballot.filter(|_| invited);
                let request = VoteRequest {
                    vote: ballot.into(),
                    last_log_id: last.map(Into::into),
                    leadership_transfer_from: inviter.map(Into::into),
                };
                let voter = self.id;
                let term = ballot.term;
                let candidate = ballot.candidate;
                if !trial {
                    self.site.observe(|| Observation::Asked { voter, term, candidate });
                }
                let answer = if trial { self.raft.pre_vote(request).await } else { self.raft.vote(request).await };
                let answer = answer.map_err(text)?;
                if answer.vote_granted && !trial {
                    self.site.observe(|| Observation::Voted { voter, term, candidate });
                }
                let last = answer.last_log_id.map(Into::into);
                Ok(Reply::Vote { ballot: answer.vote.into(), last, granted: answer.vote_granted })
            }
            Message::Snapshot { ballot, image } => {
                if !ballot.won
                    || image.applied.is_none_or(|last| (last.term, last.leader) > (ballot.term, ballot.candidate))
                {
                    return Err("the Raft snapshot is not valid".to_owned());
                }
                self.check_history(ballot, image.applied.into_iter())?;
                let snapshot = Snapshot { meta: image.meta(), snapshot: *image };
                let answer = self.raft.install_full_snapshot(ballot.into(), snapshot).await.map_err(text)?;
                Ok(Reply::Ballot(answer.vote.into()))
            }
            Message::HandOver { ballot, successor, last } => {
                let request = TransferLeaderRequest::new(ballot.into(), successor, last.map(Into::into));
                self.raft.handle_transfer_leader(request).await.map_err(text)?.map_err(text)?;
                Ok(Reply::Done)
            }
            Message::Renew { run } if run == self.site.run => {
                self.renew(
                    "the leader reports that this state is a copy, has gone back, or belongs to a removed voter",
                );
                Ok(Reply::Done)
            }
            Message::Renew { .. } => Err("this controller has restarted since".to_owned()),
        }
    }
}

pub(super) fn decode(body: &[u8]) -> Result<Call, String> {
    #[derive(Deserialize)]
    struct Versioned {
        version: u32,
    }
    match serde_json::from_slice(body) {
        Ok(Envelope { version: WIRE_VERSION, call }) => Ok(call),
        _ => Err(match serde_json::from_slice(body) {
            Ok(Versioned { version }) if version != WIRE_VERSION => {
                format!("this controller speaks version {WIRE_VERSION} of the controllers' protocol, not {version}")
            }
            _ => "the body is not a request that this controller knows".to_owned(),
        }),
    }
}

pub(super) fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::FutureExt;

    use super::super::files::{Files, Saved};
    use super::super::formats::{Content, Image, Record, Roster};
    use super::super::runtime::scoped;
    use super::super::site::Site;
    use super::super::{Founding, Setup};
    use super::*;
    use crate::actors::controller::relay::Relayed;
    use crate::env::real;

    const CLUSTER: u64 = 7;
    const COMMITTED: Place = Place { term: 2, leader: 9, index: 1 };
    const BALLOT: Ballot = Ballot { term: 4, candidate: 8, won: true };

    /// Runs `test` on a controller whose log ends with `COMMITTED`, and that follows the leader with `BALLOT`. The
    /// controller has no vote in its cluster, so it sends nothing.
    fn with_voter(test: impl AsyncFnOnce(&Voter)) {
        let folder = tempfile::tempdir().unwrap();
        let setup = Setup {
            env: real::env(),
            folder: folder.path().to_owned(),
            peers: Vec::new(),
            listens_on: "127.0.0.1:0".parse().unwrap(),
            observer: None,
            founding: Founding::default(),
        };
        let site = Arc::new(Site::new(setup, Box::new(|| ())));
        let roster = Roster { voters: vec![[8, 9].into()], addresses: [(8, "b".into()), (9, "c".into())].into() };
        let records = vec![
            Record { place: Place { term: 0, leader: 9, index: 0 }, content: Content::Roster(roster) },
            Record { place: COMMITTED, content: Content::Blank },
        ];
        let saved = Saved {
            voter: 1,
            cluster: CLUSTER,
            ballot: Some(BALLOT),
            committed: Some(COMMITTED),
            records,
            ..Saved::default()
        };
        let run = async {
            let files = Arc::new(Files::open(&site.env.disk, &site.folder, 1).await.unwrap());
            *files.state() = saved;
            let voter = Voter::start(&site, &files).boxed_local().await.unwrap();
            test(&voter).await;
            let _ = voter.raft.shutdown().await;
        };
        real::block_on(scoped(&site.env, run.boxed_local()));
    }

    #[test]
    fn a_leader_that_lacks_a_committed_entry_is_refused_and_a_deposed_one_learns_the_newer_ballot() {
        with_voter(async |voter: &Voter| {
            let append = |term| Message::Append {
                ballot: Ballot { term, ..BALLOT },
                after: Some(Place { term: 3, leader: 8, ..COMMITTED }),
                records: Vec::new(),
                committed: None,
            };
            let reply = voter.receive(append(3)).boxed_local().await;
            assert!(matches!(reply, Ok(Reply::Ballot(BALLOT))));
            for term in [4, 5] {
                let refusal = voter.receive(append(term)).boxed_local().await.err();
                assert_eq!(refusal.as_deref(), Some("the leader has lost entries that are committed here"));
            }
        });
    }

    #[test]
    fn a_snapshot_that_contradicts_a_committed_entry_is_refused_and_raft_goes_on() {
        with_voter(async |voter: &Voter| {
            let snapshot = |term, index| {
                let applied = Some(Place { term: 3, leader: 8, index });
                let image = Box::new(Image { applied, roster: voter.roster(), ..Image::default() });
                Message::Snapshot { ballot: Ballot { term, ..BALLOT }, image }
            };
            for index in [0, COMMITTED.index] {
                let refusal = voter.receive(snapshot(4, index)).boxed_local().await.err();
                assert_eq!(refusal.as_deref(), Some("the leader has lost entries that are committed here"));
            }
            let to_deposed = voter.receive(snapshot(3, 0)).boxed_local().await;
            assert!(matches!(to_deposed, Ok(Reply::Ballot(BALLOT))));
        });
    }

    #[test]
    fn a_candidate_is_refused_that_lacks_what_another_controller_has_committed() {
        with_voter(async |voter: &Voter| {
            let own = voter.hello();
            let other = Hello { voter: 8, run: 8, committed: Some(Place { index: 2, ..COMMITTED }), ..own.clone() };
            voter.peers().on_survey(&own, &[("b".to_owned(), Ok(other))].into());
            let ballot = Ballot { term: 5, candidate: 9, won: false };
            let vote = Message::Vote { ballot, last: Some(COMMITTED), trial: false, invited: false };
            let refusal = voter.receive(vote).boxed_local().await.err();
            assert_eq!(refusal.as_deref(), Some("the candidate lacks entries that are committed"));
        });
    }

    #[test]
    fn only_a_controller_of_the_same_cluster_can_relay_a_brokers_request() {
        with_voter(async |voter: &Voter| {
            for cluster in [CLUSTER, CLUSTER + 1] {
                let call = Call::Relay { cluster, request: Relayed::Heartbeat(Box::default()) };
                let body = serde_json::to_vec(&Envelope { version: WIRE_VERSION, call }).unwrap();
                let served = voter.serve(&body).boxed_local().await;
                assert_eq!(matches!(served, Ok(Served::Relayed(_))), cluster == CLUSTER);
            }
        });
    }
}
