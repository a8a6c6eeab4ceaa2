//! Decodes and serves the requests to the controller that arrive on the NameServer's port.

use serde::de::DeserializeOwned;
use serde::Serialize;

use super::{ControllerHandle, Declined};
use crate::config::keys::shown;
use crate::controller::Refusal;
use crate::env::ConnectionId;
use crate::proto::remoting::own_request::{
    CHANGE_CONTROLLERS, CHANGE_GROUP, CONTROLLER_HEARTBEAT, CONTROLLER_RAFT, GET_CONTROLLERS, MARK_CHANGE, ORDER_GROUP,
};
use crate::proto::remoting::{response, Response};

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
    )
}

/// The response of a NameServer that has no controller.
pub(crate) fn absent() -> Response {
    Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "this NameServer runs no controller: start it with --peers")
}

impl ControllerHandle {
    /// Serves a request whose code [`handles`] accepts.
    pub(crate) async fn serve(&self, connection: ConnectionId, code: i32, body: &[u8]) -> Response {
        match self.answer(connection, code, body).await {
            Ok(response) => response,
            Err(declined @ Declined::NotLeader { .. }) => {
                Response::error(response::CONTROLLER_NOT_LEADER, declined.to_string())
            }
            Err(declined @ Declined::Unsure(_)) => Response::error(response::SYSTEM_BUSY, declined.to_string()),
            Err(Declined::Refused(refusal)) => Response::error(response::SYSTEM_ERROR, refusal.to_string()),
        }
    }

    async fn answer(&self, connection: ConnectionId, code: i32, body: &[u8]) -> Result<Response, Declined> {
        Ok(match code {
            CONTROLLER_RAFT => {
                Response::success().with_body(self.consensus.serve(body).await.map_err(Refusal::Because)?)
            }
            CONTROLLER_HEARTBEAT => json(&self.heartbeat(connection, parse(body)?).await?),
            CHANGE_GROUP => json(&self.change_group(parse(body)?).await?),
            ORDER_GROUP => json(&self.order(parse(body)?).await?),
            MARK_CHANGE => self.defer_change(parse(body)?).await.map(|()| Response::success())?,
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
