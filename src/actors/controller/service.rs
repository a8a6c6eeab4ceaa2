//! Decodes and serves the requests to the controller that arrive on the NameServer's port.
//!
//! | response code | meaning |
//! | --- | --- |
//! | 2007 | This controller does not lead. Nothing was proposed. |
//! | 2 | No majority has responded in time, or the leader has changed. The change may still be committed. |
//! | 1 | The request is refused, and the remark has the reason. |
//! | 3 | The NameServer has no `--peers`. |
//!
//! Rights apply if the NameServer has inner credentials. Controllers sign with those, so they need no broker. A user's
//! right is confirmed by a master, or by a slave where a replica group has none.

use std::net::IpAddr;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::raft::Served;
use super::relay::Relayed;
use super::{ControllerHandle, Declined};
use crate::config::keys::shown;
use crate::controller::Refusal;
use crate::env::ConnectionId;
use crate::proto::controller::Heartbeat;
use crate::proto::remoting::own_request::{
    CHANGE_CONTROLLERS, CHANGE_GROUP, CONTROLLER_HEARTBEAT, CONTROLLER_RAFT, GET_CONTROLLERS, MARK_CHANGE, ORDER_GROUP,
    STANDBY_HEARTBEAT,
};
use crate::proto::remoting::{Response, response};

/// Whether requests with this code are for a controller.
pub(crate) fn handles(code: i32) -> bool {
    matches!(
        code,
        CONTROLLER_HEARTBEAT
            | CHANGE_GROUP
            | ORDER_GROUP
            | GET_CONTROLLERS
            | CHANGE_CONTROLLERS
            | CONTROLLER_RAFT
            | MARK_CHANGE
            | STANDBY_HEARTBEAT
    )
}

/// The response of a NameServer that has no controller.
pub(crate) fn absent() -> Response {
    Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "this NameServer runs no controller: start it with --peers")
}

/// Where a request comes from.
#[derive(Clone, Copy)]
pub(crate) struct Caller {
    pub connection: ConnectionId,
    pub ip: IpAddr,
    /// Whether the request is marked with [`WantsRelay`](crate::proto::remoting::requests::WantsRelay).
    pub wants_relay: bool,
}

impl ControllerHandle {
    /// Serves a request whose code [`handles`] accepts.
    pub(crate) async fn serve(&self, caller: Caller, code: i32, body: &[u8]) -> Response {
        match self.answer(caller, code, body).await {
            Ok(response) => response,
            Err(declined @ Declined::NotLeader { .. }) => {
                Response::error(response::CONTROLLER_NOT_LEADER, declined.to_string())
            }
            Err(declined @ Declined::Unsure(_)) => Response::error(response::SYSTEM_BUSY, declined.to_string()),
            Err(Declined::Refused(refusal)) => Response::error(response::SYSTEM_ERROR, refusal.to_string()),
        }
    }

    async fn answer(&self, caller: Caller, code: i32, body: &[u8]) -> Result<Response, Declined> {
        Ok(match code {
            CONTROLLER_RAFT => match self.consensus.serve(body).await.map_err(Refusal::Because)? {
                Served::Reply(body) => Response::success().with_body(body),
                Served::Relayed(Relayed::Heartbeat(heartbeat)) => json(&self.relayed_heartbeat(heartbeat).await?),
                Served::Relayed(Relayed::Request(request)) => json(&self.change_group(request).await?),
            },
            CONTROLLER_HEARTBEAT => {
                let heartbeat = Heartbeat { from: Some(caller.ip), ..parse(body)? };
                json(&match caller.wants_relay {
                    true => self.relay_heartbeat(caller.connection, heartbeat).await?,
                    false => self.heartbeat(caller.connection, heartbeat).await?,
                })
            }
            CHANGE_GROUP if caller.wants_relay => json(&self.relay_request(parse(body)?).await?),
            CHANGE_GROUP => json(&self.change_group(parse(body)?).await?),
            ORDER_GROUP => json(&self.order(parse(body)?).await?),
            MARK_CHANGE => self.defer_change(parse(body)?).await.map(|()| Response::success())?,
            STANDBY_HEARTBEAT => json(&self.standby_heartbeat(parse(body)?).await?),
            GET_CONTROLLERS => json(&self.overview().await?),
            CHANGE_CONTROLLERS => {
                self.consensus.change_controllers(&parse(body)?).await.map(|()| Response::success())?
            }
            other => Response::not_supported(other),
        })
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Refusal> {
    serde_json::from_slice(body)
        .map_err(|error| Refusal::Because(format!("the body cannot be read: {}", shown(&error.to_string()))))
}

fn json(body: &impl Serialize) -> Response {
    match serde_json::to_vec(body) {
        Ok(body) => Response::success().with_body(body),
        Err(error) => Response::error(response::SYSTEM_ERROR, error.to_string()),
    }
}
