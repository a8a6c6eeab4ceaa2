//! Remembers the brokers that have let a request time out, so that a second survey does not wait for them again.

use std::collections::BTreeMap;
use std::future::Future;

use parking_lot::{Mutex, MutexGuard};

use crate::admin::Cluster;
use crate::client::Error;
use crate::client::silence::SLOW_FAILURE;
use crate::env::Canary;

/// The error of each silent broker, by its address.
#[derive(Default)]
pub(super) struct SilentBrokers(Mutex<BTreeMap<String, Error>>);

impl SilentBrokers {
    /// Runs `request` to `address`. If that broker has timed out before, returns the earlier error without sending the
    /// request.
    pub async fn unless_silent<T>(
        &self,
        cluster: &Cluster,
        address: &str,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let earlier = self.errors().get(address).cloned();
        if let Some(error) = earlier {
            crate::sometimes!("a second survey left out a silent broker");
            if !cluster.env.canary(Canary::SilentBrokerAskedAgain) {
                return Err(error);
            }
        }

        let began = cluster.env.clock.monotonic();
        let outcome = request.await;
        let took = cluster.env.clock.monotonic().saturating_sub(began);
        match &outcome {
            Ok(_) | Err(Error::Refused { .. }) => {}
            Err(_) if took < SLOW_FAILURE => {}
            Err(error) => drop(self.errors().insert(address.to_owned(), error.clone())),
        }
        outcome
    }

    fn errors(&self) -> MutexGuard<'_, BTreeMap<String, Error>> {
        self.0.lock()
    }
}
