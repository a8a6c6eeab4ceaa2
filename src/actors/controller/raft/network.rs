//! openraft's requests to other controllers.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{Either, select};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use parking_lot::{Mutex, MutexGuard};

use super::Types;
use super::files::Files;
use super::formats::{Call, Image, Message, RaftSnapshot, RaftVote, Reply};
use super::links::{CALL_LIMIT, Links, UNEXPECTED};
use super::peers::{Peers, REVERTED};
use crate::env::{Canaries, Canary};

/// The timeout of requests that wait for an fsync at the receiver.
pub(super) const STORE_LIMIT: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct Network {
    pub links: Arc<Links>,
    pub files: Arc<Files>,
    pub peers: Arc<Mutex<Peers>>,
    pub canaries: Canaries,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, voter: u64, address: &String) -> Peer {
        Peer { network: self.clone(), voter, address: address.clone() }
    }
}

pub(super) struct Peer {
    network: Network,
    voter: u64,
    address: String,
}

impl Peer {
    fn peers(&self) -> MutexGuard<'_, Peers> {
        self.network.peers.lock()
    }

    async fn send(&self, message: Message, limit: Duration) -> Result<Reply, Unreachable<Types>> {
        let call = Call::To { cluster: self.network.files.state().cluster, voter: self.voter, message };
        self.network.links.call(&self.address, call, limit).await.map_err(Unreachable::from_string)
    }

    async fn ask_vote(&self, request: VoteRequest<Types>, trial: bool) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let ballot = request.vote.into();
        let last = request.last_log_id.map(Into::into);
        self.peers().check_candidacy(last).map_err(Unreachable::<Types>::from_string)?;
        let invited = request.leadership_transfer_from.is_some();
        match self.send(Message::Vote { ballot, last, trial, invited }, CALL_LIMIT).await? {
            Reply::Vote { ballot, last, granted } => {
                Ok(VoteResponse { vote: ballot.into(), vote_granted: granted, last_log_id: last.map(Into::into) })
            }
            _ => Err(unexpected().into()),
        }
    }
}

fn unexpected() -> Unreachable<Types> {
    Unreachable::from_string(UNEXPECTED)
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Image;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let limit = if request.entries.is_empty() { CALL_LIMIT } else { STORE_LIMIT };
        let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        let ballot = request.vote.into();
        let acknowledged =
            self.peers().before_request(ballot, self.voter).map_err(Unreachable::<Types>::from_string)?;
        let acknowledged = acknowledged.filter(|_| !self.network.canaries.has(Canary::RevertedVoterKeepsId));
        let message = Message::Append {
            ballot,
            after: request.prev_log_id.map(Into::into),
            records: request.entries.into_iter().map(Into::into).collect(),
            committed: request.leader_commit.map(Into::into),
        };
        match (self.send(message, limit).await?, request.prev_log_id) {
            (Reply::Done, _) => {
                self.peers().on_acknowledged(ballot, self.voter, last.map(Into::into));
                Ok(Ok(last))
            }
            (Reply::Conflict, Some(log_id)) if Some(log_id.into()) <= acknowledged => {
                self.peers().on_reverted(self.voter);
                Err(Unreachable::<Types>::from_string(REVERTED).into())
            }
            (Reply::Conflict, Some(log_id)) => Ok(Err(AppendError::Conflict { log_id, hint: None })),
            (Reply::Ballot(higher), _) => Ok(Err(AppendError::HigherVote(higher.into()))),
            _ => Err(unexpected().into()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.ask_vote(request, false).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.ask_vote(request, true).await
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let own = vote.into();
        self.peers().before_request(own, self.voter).map_err(Unreachable::<Types>::from_string)?;
        let applied = snapshot.snapshot.applied;
        let message = Message::Snapshot { ballot: own, image: Box::new(snapshot.snapshot) };
        match select(pin!(self.send(message, STORE_LIMIT)), pin!(cancel)).await {
            Either::Left((Ok(Reply::Ballot(ballot)), _)) => {
                self.peers().on_acknowledged(own, self.voter, applied.filter(|_| ballot == own));
                Ok(SnapshotResponse::new(ballot.into()))
            }
            Either::Left((reply, _)) => Err(reply.err().unwrap_or_else(unexpected).into()),
            Either::Right((closed, _)) => Err(closed.into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let ballot = (*request.from_leader()).into();
        let last = request.last_log_id().copied().map(Into::into);
        self.send(Message::HandOver { ballot, successor: *request.to_node_id(), last }, CALL_LIMIT).await?;
        Ok(Ok(()))
    }
}
