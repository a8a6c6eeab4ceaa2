//! A broker's bucket, as sessions and the `TierActor` share it.

mod reader;
mod search;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::oneshot;

use super::lock;
use crate::actors::address::{Address, Stopping};
use crate::broker::tier::Work;
use crate::env::{Env, Millis};
use crate::proto::tier::{Catalog, Change, TierStatus};
use crate::store::tier::{Objects, TierError};
use crate::store::Store;

/// A read that has failed is reported for so long, unless a later one shows that the bucket is back.
const READ_FAILURE_MS: u64 = 600_000;

pub(crate) enum TierMessage {
    Tick,
    /// Look at once: an order has come.
    Wake,
    /// A job has ended, with what it has changed in the bucket so far.
    Ended {
        work: Work,
        changes: Vec<Change>,
        result: Result<(), TierError>,
    },
    /// `tier check` has made a catalog from the objects.
    Rebuilt {
        catalog: Box<Catalog>,
        done: oneshot::Sender<Result<(), TierError>>,
    },
    Stop {
        done: oneshot::Sender<()>,
    },
}

pub(crate) type TierHandle = Address<TierMessage>;

impl TierHandle {
    pub(crate) fn wake(&self) {
        self.tell(TierMessage::Wake);
    }

    /// Puts a rebuilt catalog in place of a corrupt one.
    pub(crate) async fn adopt(&self, catalog: Catalog) -> Result<(), TierError> {
        let written = self.ask(|done| TierMessage::Rebuilt { catalog: Box::new(catalog), done }).await;
        written.map_err(|stopping| TierError::Other(stopping.into()))?
    }

    /// Gives up what is being uploaded. It never waits for the bucket.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.ask(|done| TierMessage::Stop { done }).await
    }
}

/// What can fail on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Concern {
    Catalog,
    Journal,
    Job(Work),
    Reads,
    /// An object is missing or corrupt.
    Damage,
}

pub(crate) struct Tier {
    env: Env,
    store: Arc<Store>,
    /// Of the broker's name, not of one catalog.
    pub objects: Objects,
    /// Without errors and traffic.
    status: Mutex<TierStatus>,
    failures: Mutex<BTreeMap<Concern, (String, Millis)>>,
    reads: reader::Reads,
}

impl Tier {
    pub(crate) fn new(env: &Env, store: &Arc<Store>, objects: Objects, url: &str) -> Arc<Tier> {
        let status =
            TierStatus { url: url.to_owned(), run: format!("{:x}", env.rng.next_u64()), ..TierStatus::default() };
        let status = Mutex::new(status);
        let failures = Mutex::default();
        let reads = reader::Reads::default();
        Arc::new(Tier { env: env.clone(), store: Arc::clone(store), objects, status, failures, reads })
    }

    pub(crate) fn status(&self) -> TierStatus {
        let [requests, bytes_read, bytes_written] = self.objects.traffic();
        let errors = self.errors();
        TierStatus { requests, bytes_read, bytes_written, errors, ..self.report().clone() }
    }

    /// For changing the status.
    pub(crate) fn report(&self) -> MutexGuard<'_, TierStatus> {
        lock(&self.status)
    }

    pub(crate) fn errors(&self) -> Vec<String> {
        let mut failures = lock(&self.failures);
        let now = self.env.clock.monotonic_ms();
        failures.retain(|concern, (_, at)| *concern < Concern::Reads || now.since(*at) < READ_FAILURE_MS);
        let mut errors = Vec::from_iter(failures.values().map(|(what, _)| what.clone()));
        errors.dedup();
        errors
    }

    pub(crate) fn read_failure(&self) -> Option<String> {
        let failures = lock(&self.failures);
        let now = self.env.clock.monotonic_ms();
        let mut recent = failures.range(Concern::Reads..).filter(|(_, (_, at))| now.since(*at) < READ_FAILURE_MS);
        recent.next().map(|(_, (what, _))| what.clone())
    }

    pub(crate) fn fails(&self, concern: Concern) -> bool {
        lock(&self.failures).contains_key(&concern)
    }

    /// Logs when a concern begins to fail, and when it works again.
    pub(crate) fn note(&self, concern: Concern, failure: Option<impl ToString>) {
        let mut failures = lock(&self.failures);
        match failure.map(|failure| failure.to_string()) {
            Some(error) => {
                let was_failing = failures.insert(concern, (error.clone(), self.env.clock.monotonic_ms())).is_some();
                if !was_failing {
                    tracing::warn!(error, "tiered storage fails; `metaq tier status` shows the latest error");
                }
            }
            None if failures.remove(&concern).is_some() => tracing::info!(?concern, "tiered storage works again"),
            None => {}
        }
    }

    /// Notes how a read for a client has ended.
    pub(crate) fn note_read<T>(&self, result: &Result<T, TierError>) {
        match result {
            Err(error) if error.is_damage() => self.note(Concern::Damage, Some(error)),
            result => self.note(Concern::Reads, result.as_ref().err()),
        }
    }
}
