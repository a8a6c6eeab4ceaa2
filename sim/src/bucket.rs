//! The simulated object storage bucket that all brokers of a run share, with its fault injection.
//!
//! A request takes effect when it arrives, even if its sender has died or timed out by then.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::channel::oneshot;
use metaq::env::{Bucket, BucketCall, BucketError, Listed, Millis};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use crate::agenda::Agenda;
use crate::disk::Drive;
use crate::marks;
use crate::random::Stream;
use crate::trace::{Trace, What};
use crate::world::{Life, NodeId};

/// Objects on one page of a listing.
const PAGE: usize = 7;
/// How many snapshots of the bucket, each taken right after a DELETE, are kept for the checkers.
const SAMPLES: usize = 2;

/// A snapshot of the bucket's objects.
#[derive(Clone, Default)]
pub(crate) struct Content {
    pub at: Duration,
    pub objects: BTreeMap<String, Bytes>,
}

/// The bucket's current content and the observations that the checkers examine.
#[derive(Clone, Default)]
pub(crate) struct Seen {
    pub content: Content,
    pub samples: Vec<Content>,
    /// When each object was first deleted.
    pub deleted: BTreeMap<String, Duration>,
    /// Describes the first illegal upload: of log data that its sender had not fsynced, or of different bytes under an
    /// existing name.
    pub wrong_upload: Option<String>,
}

pub(crate) struct SimBucket {
    agenda: Arc<Agenda>,
    trace: Arc<Trace>,
    state: Mutex<State>,
}

/// Faults of object storage. Each affects the requests that are sent during `for_us`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[allow(clippy::enum_variant_names, reason = "a variant's name is its kind in plans")]
pub enum BucketFault {
    /// Requests get no response.
    BucketDown { for_us: u64 },
    /// Requests are refused, as with a wrong access key.
    BucketRefuses { for_us: u64 },
    /// Requests take effect, but their senders get an error.
    BucketLosesResponses { for_us: u64 },
    /// Requests arrive `later_us` late, which may be after their timeout.
    BucketSlow { later_us: u64, for_us: u64 },
    /// Objects that are read come truncated, or with a flipped bit.
    BucketCorrupts { for_us: u64 },
    /// Every object that is read is reported as missing.
    BucketForgets { for_us: u64 },
}

/// Returns the name of a fault's kind, for [`marks::mattered`].
type KindOf = fn(BucketFault) -> &'static str;

struct State {
    seen: Seen,
    random: Stream,
    /// The active faults, each with the time at which it ends.
    faults: Vec<((BucketFault, KindOf), Duration)>,
    is_unreachable: bool,
}

impl SimBucket {
    pub(crate) fn new(random: Stream, agenda: Arc<Agenda>, trace: Arc<Trace>) -> Arc<SimBucket> {
        let state = State { seen: Seen::default(), random, faults: Vec::new(), is_unreachable: false };
        Arc::new(SimBucket { agenda, trace, state: Mutex::new(state) })
    }

    /// Creates another bucket with this content and no faults.
    pub(crate) fn copy(&self, content: Content) -> Arc<SimBucket> {
        let copy = SimBucket::new(self.lock().random.clone(), self.agenda.clone(), self.trace.clone());
        copy.lock().seen.content = content;
        copy
    }

    /// Returns the bucket client for one process.
    pub(crate) fn client_for(self: &Arc<Self>, node: NodeId, life: Life, drive: Arc<Drive>) -> Arc<dyn Bucket> {
        Arc::new(BucketClient { bucket: self.clone(), node, life, drive })
    }

    pub(crate) fn disturb(&self, fault: BucketFault, kind_of: KindOf, lasts: Duration) {
        self.lock().faults.push(((fault, kind_of), self.agenda.now() + lasts));
    }

    pub(crate) fn heal(&self) {
        self.lock().faults.clear();
    }

    /// Makes all further requests hang, even after [`SimBucket::heal`].
    pub(crate) fn make_unreachable(&self) {
        self.lock().is_unreachable = true;
    }

    pub(crate) fn seen(&self) -> Seen {
        self.lock().seen.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl State {
    /// Picks one of the active faults for a request, if there is any.
    fn fault(&mut self, now: Duration) -> Option<(BucketFault, KindOf)> {
        self.faults.retain(|(_, until)| *until > now);
        (!self.faults.is_empty()).then(|| self.random.pick(&self.faults).0)
    }

    fn put(&mut self, name: String, bytes: Bytes) {
        if self.seen.content.objects.insert(name.clone(), bytes.clone()).is_some_and(|old| old != bytes) {
            self.seen.wrong_upload.get_or_insert(format!("{name} got other bytes"));
        }
    }

    fn delete(&mut self, name: String, now: Duration) {
        let Seen { content, samples, deleted, .. } = &mut self.seen;
        content.objects.remove(&name);
        if name.contains("/charter/") {
            return;
        }
        content.at = now;
        deleted.entry(name).or_insert(now);
        if samples.len() < SAMPLES {
            samples.push(content.clone());
        } else if let Some(sample) = samples.get_mut(self.random.below(deleted.len() as u64) as usize) {
            *sample = content.clone();
        }
    }

    fn get(&mut self, name: &str, part: Range<u64>, fault: Option<BucketFault>) -> Result<Bytes, BucketError> {
        let object = self.seen.content.objects.get(name).ok_or(BucketError::Missing)?;
        let [start, end] = [part.start, part.end].map(|at| object.len().min(at as usize));
        let mut bytes = object[start..end].to_vec();
        match fault {
            Some(BucketFault::BucketForgets { .. }) => return Err(BucketError::Missing),
            Some(BucketFault::BucketCorrupts { .. }) if !bytes.is_empty() => {
                let at = self.random.below(bytes.len() as u64) as usize;
                match self.random.chance(500) {
                    true => bytes[at] ^= 1 << self.random.below(8),
                    false => bytes.truncate(at),
                }
            }
            _ => {}
        }
        Ok(bytes.into())
    }

    /// Returns one page of a listing and the continuation token. Names are in descending order.
    fn list(&self, prefix: &str, before: Option<String>) -> (Vec<Listed>, Option<String>) {
        let is_due = |name: &String| name.starts_with(prefix) && before.as_ref().is_none_or(|before| name < before);
        let page = self.seen.content.objects.iter().rev().filter(|(name, _)| is_due(name)).take(PAGE);
        let page: Vec<_> = page
            .map(|(name, bytes)| Listed { name: name.clone(), len: bytes.len() as u64, modified: Millis(0) })
            .collect();
        let next = page.get(PAGE - 1).map(|last| last.name.clone());
        (page, next)
    }
}

struct BucketClient {
    bucket: Arc<SimBucket>,
    node: NodeId,
    life: Life,
    drive: Arc<Drive>,
}

impl BucketClient {
    fn call<T: Send + 'static>(
        &self,
        (what, name): (What, &str),
        work: impl FnOnce(&mut State, Duration, Option<BucketFault>) -> Result<T, BucketError> + Send + 'static,
    ) -> BucketCall<'_, T> {
        let bucket = self.bucket.clone();
        let node = self.node;
        let name = name.to_owned();
        Box::pin(async move {
            let now = bucket.agenda.now();
            let (picked, mut delay_us, is_unreachable) = {
                let mut state = bucket.lock();
                (state.fault(now), state.random.between(500, 30_000), state.is_unreachable)
            };
            picked.inspect(|(fault, kind_of)| marks::mattered(kind_of(*fault)));
            let fault = picked.map(|(fault, _)| fault);
            match fault {
                _ if is_unreachable || !self.life.is_alive() => std::future::pending::<()>().await,
                Some(BucketFault::BucketDown { .. }) => std::future::pending::<()>().await,
                Some(BucketFault::BucketSlow { later_us, .. }) => delay_us += later_us,
                _ => {}
            }
            let (done, result) = oneshot::channel();
            let arrives = now + Duration::from_micros(delay_us);
            self.bucket.agenda.at(arrives, move || {
                bucket.trace.note(node, what, &[], &name);
                let outcome = match fault {
                    Some(BucketFault::BucketRefuses { .. }) => Err(BucketError::Refused("access is denied".to_owned())),
                    _ => work(&mut bucket.lock(), arrives, fault),
                };
                let _ = done.send(match fault {
                    Some(BucketFault::BucketLosesResponses { .. }) => Err(lost()),
                    _ => outcome,
                });
            });
            result.await.map_err(|_| lost())?
        })
    }
}

fn lost() -> BucketError {
    BucketError::Unavailable("the connection was reset".to_owned())
}

/// The commit log position that the object called `name` is known to reach, parsed from that name. `None` for backups
/// and retention policies, which hold no part of the log.
fn log_end_of(name: &str) -> Option<u64> {
    let mut parts = name.rsplit('/');
    let mut numbers = parts.next()?.split('-');
    let kind = parts.next()?;
    numbers.nth(usize::from(kind == "tail")).filter(|_| !["backup", "charter"].contains(&kind))?.parse().ok()
}

impl Bucket for BucketClient {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()> {
        if log_end_of(name).is_some_and(|end| self.drive.has_hole_before(end)) {
            self.bucket.lock().seen.wrong_upload.get_or_insert(format!("{name} was sent before its log was fsynced"));
        }
        let own = name.to_owned();
        self.call((What::BucketPut, name), move |state, _, _| {
            state.put(own, bytes);
            Ok(())
        })
    }

    fn get<'a>(&'a self, name: &'a str, part: Range<u64>) -> BucketCall<'a, Bytes> {
        let own = name.to_owned();
        self.call((What::BucketGet, name), move |state, _, fault| state.get(&own, part, fault))
    }

    fn delete<'a>(&'a self, name: &'a str) -> BucketCall<'a, ()> {
        let own = name.to_owned();
        self.call((What::BucketDelete, name), move |state, now, _| {
            state.delete(own, now);
            Ok(())
        })
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<String>) -> BucketCall<'a, (Vec<Listed>, Option<String>)> {
        let own = prefix.to_owned();
        self.call((What::BucketList, prefix), move |state, _, _| Ok(state.list(&own, token)))
    }
}
