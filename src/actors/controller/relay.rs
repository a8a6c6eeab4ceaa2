//! A follower passes a broker's requests on to the leader, if the broker cannot reach the leader itself.

use std::pin::pin;

use futures::future::{Either, select};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::actor::Message;
use super::{ControllerHandle, Declined};
use crate::controller::Refusal;
use crate::env::ConnectionId;
use crate::proto::controller::{Group, Heartbeat, HeartbeatAnswer, MasterRequest};

/// A broker's request on its way from a follower to the leader, which never passes it on again.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Relayed {
    Heartbeat(Box<Heartbeat>),
    Request(MasterRequest),
}

impl ControllerHandle {
    /// Serves a heartbeat, and adds the leader's response if that arrives before the long poll ends.
    pub(super) async fn relay_heartbeat(
        &self,
        connection: ConnectionId,
        heartbeat: Heartbeat,
    ) -> Result<HeartbeatAnswer, Declined> {
        let relayed = pin!(self.ask_leader::<HeartbeatAnswer>(Relayed::Heartbeat(Box::new(heartbeat.clone()))));
        match select(relayed, pin!(self.heartbeat(connection, heartbeat))).await {
            Either::Left((Ok(leaders), own)) if leaders.leads => {
                let own = own.await?;
                // This controller may have become the leader meanwhile.
                if own.leads {
                    return Ok(own);
                }
                let HeartbeatAnswer { group, controllers, time, .. } = own;
                Ok(HeartbeatAnswer { group: group.or(leaders.group), controllers, time, is_relayed: true, ..leaders })
            }
            Either::Left((_, own)) => own.await,
            Either::Right((own, _)) => own,
        }
    }

    /// Executes a master's request here if this controller leads, and otherwise at the leader.
    pub(super) async fn relay_request(&self, request: MasterRequest) -> Result<Group, Declined> {
        match self.change_group(request.clone()).await {
            Err(Declined::NotLeader { leader: Some(_) }) => self.ask_leader(Relayed::Request(request)).await,
            outcome => outcome,
        }
    }

    async fn ask_leader<T: DeserializeOwned>(&self, relayed: Relayed) -> Result<T, Declined> {
        let body = self.consensus.relay(relayed).await?;
        serde_json::from_slice(&body).map_err(|error| Refusal::Because(error.to_string()).into())
    }

    /// At the leader: serves a heartbeat that a follower has passed on. The follower holds the long poll.
    pub(super) async fn relayed_heartbeat(&self, mut heartbeat: Box<Heartbeat>) -> Result<HeartbeatAnswer, Declined> {
        crate::sometimes!("a broker reached the leader through another controller");
        heartbeat.is_relayed = true;
        // All brokers share the follower's connection, so each process gets an id that no real connection has.
        let connection = ConnectionId(!heartbeat.report.process);
        let answer = self.actor.ask(|reply| Message::RelayedHeartbeat(connection, heartbeat, reply));
        answer.await?
    }
}
