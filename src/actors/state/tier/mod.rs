//! A broker's bucket, as sessions and the `TierActor` share it.

mod ahead;
mod reader;
mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use crate::actors::address::{Address, Stopping};
use crate::broker::tier::Work;
use crate::env::{Env, Millis, Retry};
use crate::proto::tier::{Catalog, Change, Name, Object, TierRetentionPolicy, TierStatus};
use crate::store::Store;
use crate::store::tier::{Objects, TierError};

/// How long a failed read from the bucket is reported, unless a later read succeeds.
const READ_FAILURE_MS: u64 = 600_000;
/// How long an operator's command to shorten the retention in the bucket stays pending: a little longer than the
/// command-line tool waits. Any later, it could apply to a retention time that the operator has not confirmed.
const ORDER_MS: i64 = 70_000;
const LAST_BACKUP_LIMIT: Duration = Duration::from_secs(3);

/// Messages of the `TierActor`.
pub(crate) enum TierMessage {
    /// Reads new log records into the catalog, the list of what is in the bucket. At a master, also starts the next job
    /// that is due, such as an upload. Schedules the next `Tick`.
    Tick,
    /// Does the work of a `Tick` at once, for example after an operator's command.
    Wake,
    /// A job has finished. `changes` are to be appended to the catalog, even if the job failed part way.
    Ended { work: Work, changes: Vec<Change>, result: Result<(), TierError> },
    /// Replaces a corrupt catalog with one that `tier check` has rebuilt from the bucket's objects.
    Rebuilt { catalog: Box<Catalog>, done: oneshot::Sender<Result<(), TierError>> },
    /// Makes this store the owner of the bucket (`tier take-over`).
    TakeOver,
    /// Stops starting jobs and changing the catalog. All later messages are ignored.
    Stop { done: oneshot::Sender<()> },
}

pub(crate) type TierHandle = Address<TierMessage>;

impl TierHandle {
    pub(crate) fn wake(&self) {
        self.tell(TierMessage::Wake);
    }

    /// Replaces a corrupt catalog with a rebuilt one.
    pub(crate) async fn adopt(&self, catalog: Catalog) -> Result<(), TierError> {
        let written = self.ask(|done| TierMessage::Rebuilt { catalog: Box::new(catalog), done }).await;
        written.map_err(|stopping| TierError::Other(stopping.into()))?
    }

    /// Makes this store the bucket's owner. The status shows when that is done.
    pub(crate) fn take_over(&self) {
        self.tell(TierMessage::TakeOver);
    }

    /// At shutdown: requests a last backup, and waits briefly for it. Returns at once if the bucket is known to fail.
    pub(crate) async fn back_up_last(&self, tier: &Tier) {
        if tier.report().backup_age_ms.is_none() || !tier.errors().is_empty() {
            return;
        }
        let requested = {
            let mut status = tier.report();
            status.flushes_asked += 1;
            status.flushes_asked
        };
        let mut retry = Retry::every(&tier.env.clock, Duration::from_millis(30)).within(LAST_BACKUP_LIMIT);
        while tier.report().flushes_done < requested {
            if retry.is_over() {
                return tracing::warn!("stopping without a last backup");
            }
            self.wake();
            retry.pause().await;
        }
    }

    /// Abandons any upload in progress, and stops the actor's work. Never waits for the bucket.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.ask(|done| TierMessage::Stop { done }).await
    }
}

/// An aspect of object storage that can fail independently, and is reported separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Concern {
    /// Another store has taken the bucket over.
    Owner,
    /// The bucket's newest backup is of another log, such as that of a copy of this store.
    History,
    Catalog,
    Journal,
    /// A member of the in-sync set has no bucket configured yet.
    Members,
    Job(Work),
    RetentionPolicy,
    /// A slave cannot list the bucket with its access key.
    Key,
    /// The last `metaq tier check` found corruption that it could not repair.
    Check,
    Reads,
    /// An object is missing or corrupt.
    Damage,
}

/// A master's knowledge of the bucket's retention policy, and the changes that it has yet to make to it.
#[derive(Default)]
pub(crate) struct Governance {
    /// The retention policy. `None` until it has been read, and while it is unreadable.
    pub known: Option<KnownPolicy>,
    /// `tieredStoreFileReservedTime` when this broker became the master, and whether a request has changed it since.
    pub started_with_hours: u32,
    pub is_default_requested: bool,
    /// Operators' pending commands to shorten a topic's retention at once, each with the monotonic time at which it
    /// lapses. The key `None` stands for the default retention.
    pub at_once: BTreeMap<Option<String>, Millis>,
    /// Set if another broker's store has the bucket: the owner that the bucket's retention policy names. An
    /// owner is identified by a timestamp, and the later one wins.
    pub rival: Option<Millis>,
    /// The newest backup in the last listing.
    pub newest_backup: Option<Name>,
    /// The objects that the last check could not repair. The next check reads them in full.
    pub damaged: BTreeSet<Name>,
    /// A notice for the operator if the bucket also holds objects that an earlier store uploaded under this broker
    /// name.
    pub predecessor: Option<String>,
}

#[derive(Clone)]
pub(crate) struct KnownPolicy {
    pub in_force: Arc<TierRetentionPolicy>,
    /// The newest policy that is stored in the bucket, and its object.
    pub saved: Option<(Object, Arc<TierRetentionPolicy>)>,
}

pub(crate) struct Tier {
    env: Env,
    store: Arc<Store>,
    /// Access to the objects that are stored in the bucket under this broker name, whichever catalog lists them.
    pub objects: Objects,
    /// The status for operators, except for errors and traffic, which [`Tier::status`] adds.
    status: Mutex<TierStatus>,
    failures: Mutex<BTreeMap<Concern, (String, Millis)>>,
    governance: Mutex<Governance>,
    reads: reader::Reads,
}

impl Tier {
    pub(crate) fn new(env: &Env, store: &Arc<Store>, objects: Objects, url: &str) -> Arc<Tier> {
        let status =
            TierStatus { url: url.to_owned(), run: format!("{:x}", env.rng.next_u64()), ..TierStatus::default() };
        let status = Mutex::new(status);
        let failures = Mutex::default();
        let reads = reader::Reads::default();
        Arc::new(Tier {
            env: env.clone(),
            store: Arc::clone(store),
            objects,
            status,
            failures,
            governance: Mutex::default(),
            reads,
        })
    }

    pub(crate) fn status(&self) -> TierStatus {
        let [requests, bytes_read, bytes_written] = self.objects.traffic();
        let errors = self.errors();
        let orders_open = self.governance().at_once.len();
        let is_replaced = self.is_replaced();
        TierStatus { requests, bytes_read, bytes_written, errors, orders_open, is_replaced, ..self.report().clone() }
    }

    /// Whether another store has the bucket, so that this one neither writes nor deletes there.
    pub(crate) fn is_replaced(&self) -> bool {
        self.fails(Concern::Owner) || self.fails(Concern::History)
    }

    pub(crate) fn governance(&self) -> MutexGuard<'_, Governance> {
        self.governance.lock()
    }

    /// Orders the retention of `topic` to be shortened at once. `None` stands for the default retention.
    pub(crate) fn order_shortening(&self, topic: Option<String>) {
        self.governance().at_once.insert(topic, self.env.clock.monotonic_ms().plus(ORDER_MS));
    }

    /// Locks the status, to read or change it.
    pub(crate) fn report(&self) -> MutexGuard<'_, TierStatus> {
        self.status.lock()
    }

    pub(crate) fn errors(&self) -> Vec<String> {
        let mut failures = self.failures.lock();
        let now = self.env.clock.monotonic_ms();
        failures.retain(|concern, (_, at)| *concern < Concern::Reads || now.since(*at) < READ_FAILURE_MS);
        // Omit the retention policy's error if a job has failed too, since both have the same cause.
        let has_failed_job =
            failures.keys().any(|concern| matches!(concern, Concern::Job(work) if *work != Work::Consult));
        let reported = failures.iter().filter(|(concern, _)| **concern != Concern::RetentionPolicy || !has_failed_job);
        let reported = reported.filter(|(concern, _)| {
            **concern != Concern::Job(Work::Consult) || !failures.contains_key(&Concern::RetentionPolicy)
        });
        let mut errors = Vec::from_iter(reported.map(|(_, (what, _))| what.clone()));
        errors.dedup();
        errors
    }

    pub(crate) fn read_failure(&self) -> Option<String> {
        let failures = self.failures.lock();
        let now = self.env.clock.monotonic_ms();
        let mut recent = failures.range(Concern::Reads..).filter(|(_, (_, at))| now.since(*at) < READ_FAILURE_MS);
        recent.next().map(|(_, (what, _))| what.clone())
    }

    pub(crate) fn fails(&self, concern: Concern) -> bool {
        self.failures.lock().contains_key(&concern)
    }

    /// Records the current failure of `concern`, or its absence. Logs when it begins to fail, and when it works again.
    pub(crate) fn note(&self, concern: Concern, failure: Option<impl ToString>) {
        let mut failures = self.failures.lock();
        match failure.map(|failure| failure.to_string()) {
            Some(error) => {
                let was_failing = failures.insert(concern, (error.clone(), self.env.clock.monotonic_ms())).is_some();
                if !was_failing {
                    tracing::warn!(error, "object storage is failing; `metaq tier status` shows the latest error");
                }
            }
            None if failures.remove(&concern).is_some() => tracing::info!(?concern, "object storage works again"),
            None => {}
        }
    }

    /// Forgets the failures of all jobs. Each would otherwise stay until a job of its kind runs again.
    pub(crate) fn forget_failed_jobs(&self) {
        self.failures.lock().retain(|concern, _| !matches!(concern, Concern::Job(_)));
    }

    /// Records the result of a client's read from the bucket, for the status.
    pub(crate) fn note_read<T>(&self, result: &Result<T, TierError>) {
        match result {
            Err(error) if error.is_missing_or_corrupt() => self.note(Concern::Damage, Some(error)),
            result => self.note(Concern::Reads, result.as_ref().err()),
        }
    }
}
