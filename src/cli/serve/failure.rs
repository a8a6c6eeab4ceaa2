//! Why a running broker has to stop, and the resulting exit code.

use std::process::ExitCode;

use crate::cli::support::{EXIT_BUG, EXIT_REFUSED};
use crate::ha::member::messages::StartRefusal;
use crate::server::BrokerHandle;

#[derive(Debug, thiserror::Error)]
pub enum BrokerFailure {
    /// The broker's replica group was retired. Other groups in the process keep running.
    #[error("{0}")]
    Retired(String),
    /// The controllers refuse the broker because it is set up wrongly.
    #[error("{0}")]
    Refused(String),
    /// A component that the broker depends on has failed.
    #[error("{0}")]
    Internal(String),
}

impl BrokerFailure {
    /// Completes when the broker fails.
    pub async fn of(broker: &BrokerHandle) -> BrokerFailure {
        let why = broker.failed().await;
        match broker.start_refusal() {
            Some(StartRefusal::Retired) => BrokerFailure::Retired(why),
            Some(StartRefusal::WrongSetup) => BrokerFailure::Refused(why),
            None => BrokerFailure::Internal(why),
        }
    }

    pub fn is_retirement(&self) -> bool {
        matches!(self, BrokerFailure::Retired(_))
    }

    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            BrokerFailure::Retired(_) | BrokerFailure::Refused(_) => EXIT_REFUSED,
            BrokerFailure::Internal(_) => EXIT_BUG,
        })
    }
}
