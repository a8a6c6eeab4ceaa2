//! The objects of one broker name in a bucket. Each call has a time limit, and is tried a few times.

use std::future::Future;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;

use super::Flaw;
use crate::env::{Bucket, BucketCall, BucketError, Env, Listed, Retry, offload};
use crate::files::snapshot::SnapshotError;
use crate::proto::tier::{Name, Object};
use crate::store::StoreError;

/// The base timeout of one request to the bucket. The transfer time at [`BYTES_PER_MS`] is added to it.
const LIMIT_MS: u64 = 10_000;
const BYTES_PER_MS: u64 = 100;
/// An upper bound on the size of any object that metaq writes.
const OBJECT_BYTES_MAX: u64 = 1 << 30;
/// The most objects in a listing: more than a full catalog has, including orphaned ones.
const LISTED_MAX: usize = 20_000_000;

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum TierError {
    #[error("cannot {action} {object}: {error}")]
    Bucket { action: &'static str, object: String, error: BucketError },
    #[error("cannot read {object}: {flaw}")]
    Flawed { object: String, flaw: Flaw },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("{0}")]
    Other(String),
}

impl From<SnapshotError> for TierError {
    fn from(_: SnapshotError) -> TierError {
        TierError::Other("the catalog or a table is larger than 256 MiB".to_owned())
    }
}

impl TierError {
    /// Whether the bucket responded, but the object is missing or corrupt.
    pub(crate) fn is_missing_or_corrupt(&self) -> bool {
        matches!(
            self,
            TierError::Bucket { error: BucketError::Missing, .. } | TierError::Flawed { flaw: Flaw::Corrupt(_), .. }
        )
    }

    /// If an object is missing or corrupt, adds the `messages` that it holds to the error, so that an operator can move
    /// a consumer group past them.
    pub(crate) fn holding(mut self, messages: &str) -> TierError {
        if let (true, TierError::Bucket { object, .. } | TierError::Flawed { object, .. }) =
            (self.is_missing_or_corrupt(), &mut self)
        {
            *object += &format!(", which has {messages}");
        }
        self
    }

    pub(crate) fn may_pass(&self) -> bool {
        matches!(
            self,
            TierError::Bucket { error: BucketError::Unavailable(_), .. }
                | TierError::Flawed { flaw: Flaw::Corrupt(_), .. }
        )
    }
}

/// A client for one broker name's objects in a bucket, with timeouts and retries. It is cheap to clone.
#[derive(Clone)]
pub(crate) struct Objects {
    env: Env,
    bucket: Arc<dyn Bucket>,
    /// The prefix of all object names: `CLUSTER/BROKER/`, followed by `ID/` after [`Objects::of`].
    prefix: Arc<str>,
    traffic: Arc<[AtomicU64; 3]>,
    /// How long a request is still retried after its usual attempts, while the bucket is unavailable.
    retry_timeout: Duration,
}

const REQUESTS: usize = 0;
const READ: usize = 1;
const WRITTEN: usize = 2;

impl Objects {
    pub(crate) fn new(env: &Env, bucket: Arc<dyn Bucket>, cluster: &str, broker: &str) -> Objects {
        let prefix = format!("{}/{}/", escaped(cluster), escaped(broker)).into();
        Objects { env: env.clone(), bucket, prefix, traffic: Arc::default(), retry_timeout: Duration::ZERO }
    }

    /// Returns a client for the bucket's subfolder `id`, which holds the objects of one catalog (a store's list of its
    /// uploads). Object names are relative to that folder.
    pub(crate) fn of(&self, id: u64) -> Objects {
        Objects { prefix: format!("{}{id:016x}/", self.prefix).into(), ..self.clone() }
    }

    pub(crate) fn with_retry_timeout(self, retry_timeout: Duration) -> Objects {
        Objects { retry_timeout, ..self }
    }

    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Requests, bytes read and bytes written so far.
    pub(crate) fn traffic(&self) -> [u64; 3] {
        [REQUESTS, READ, WRITTEN].map(|which| self.traffic[which].load(Ordering::Relaxed))
    }

    pub(crate) async fn put(&self, name: Name, bytes: Bytes) -> Result<Object, TierError> {
        let key = self.key(name);
        let len = bytes.len() as u64;
        self.repeat(|| self.call("write", &key, len, self.bucket.put(&key, bytes.clone()))).await?;
        self.traffic[WRITTEN].fetch_add(len, Ordering::Relaxed);
        Ok(Object { name, len })
    }

    /// Downloads the byte range `part` of an object, and runs `decode` on it on a thread that may block.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        name: Name,
        part: Range<u64>,
        decode: impl Fn(Bytes) -> Result<T, Flaw> + Clone + Send + Sync + 'static,
    ) -> Result<T, TierError> {
        let key = self.key(name);
        let len = part.end.saturating_sub(part.start);
        let flawed = |flaw| TierError::Flawed { object: key.clone(), flaw };
        if !(1..=OBJECT_BYTES_MAX).contains(&len) {
            return Err(flawed(Flaw::Corrupt("its length is impossible")));
        }
        self.repeat(|| async {
            let bytes = self.call("read", &key, len, self.bucket.get(&key, part.clone())).await?;
            self.traffic[READ].fetch_add(bytes.len() as u64, Ordering::Relaxed);
            if bytes.len() as u64 != len {
                return Err(flawed(Flaw::Corrupt("it is too short")));
            }
            let decode = decode.clone();
            offload(&*self.env.disk, async move { decode(bytes) }).await.map_err(flawed)
        })
        .await
    }

    pub(crate) async fn delete(&self, name: Name) -> Result<(), TierError> {
        let key = self.key(name);
        self.repeat(|| self.call("delete", &key, 0, self.bucket.delete(&key))).await
    }

    /// The objects below `folder`, which is empty or ends in `/`, sorted by their relative names.
    pub(crate) async fn list(&self, folder: &str) -> Result<Vec<Listed>, TierError> {
        let prefix = format!("{}{folder}", self.prefix);
        let mut all = Vec::new();
        let mut token = None::<String>;
        let mut pages = 0;
        loop {
            let (page, next) =
                self.repeat(|| self.call("list", &prefix, 0, self.bucket.list(&prefix, token.clone()))).await?;
            let relative = |it: Listed| Some(Listed { name: it.name.strip_prefix(&*self.prefix)?.to_owned(), ..it });
            all.extend(page.into_iter().filter_map(relative));
            pages += 1;
            match next {
                None => break,
                next if next == token || all.len() + pages * 100 > LISTED_MAX => {
                    return Err(TierError::Other(format!("cannot list {prefix}: the listing does not end")));
                }
                next => token = next,
            }
        }
        let sorted = async move {
            all.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            all.dedup_by(|one, other| one.name == other.name);
            all
        };
        Ok(offload(&*self.env.disk, sorted).await)
    }

    /// The first non-empty page of the listing, with full object names. A server may send empty pages first.
    pub(crate) async fn first_page(&self) -> Result<Vec<Listed>, TierError> {
        const EMPTY_PAGES_MAX: usize = 1_000;
        let prefix: &str = &self.prefix;
        let mut token = None::<String>;
        for _ in 0..EMPTY_PAGES_MAX {
            let (page, next) =
                self.repeat(|| self.call("list", prefix, 0, self.bucket.list(prefix, token.clone()))).await?;
            if !page.is_empty() || next.is_none() {
                return Ok(page);
            }
            token = next;
        }
        Err(TierError::Other(format!("cannot list {prefix}: the listing does not end")))
    }

    fn key(&self, name: Name) -> String {
        format!("{}{name}", self.prefix)
    }

    async fn call<T>(
        &self,
        action: &'static str,
        key: &str,
        len: u64,
        call: BucketCall<'_, T>,
    ) -> Result<T, TierError> {
        self.traffic[REQUESTS].fetch_add(1, Ordering::Relaxed);
        let limit = Duration::from_millis(LIMIT_MS + len / BYTES_PER_MS);
        let result = self.env.clock.timeout(limit, call).await;
        let result = result.unwrap_or_else(|| Err(BucketError::Unavailable("the request timed out".to_owned())));
        result.map_err(|error| TierError::Bucket { action, object: key.to_owned(), error })
    }

    async fn repeat<T, F: Future<Output = Result<T, TierError>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> Result<T, TierError> {
        let mut retry = Retry::every(&self.env.clock, Duration::from_millis(100))
            .with_backoff(4, Duration::from_millis(400))
            .at_most(2);
        while !retry.is_over() {
            match attempt().await {
                Err(error) if error.may_pass() => retry.pause().await,
                result => return result,
            }
        }
        let mut retry = Retry::every(&self.env.clock, Duration::from_secs(2)).within(self.retry_timeout);
        loop {
            match attempt().await {
                Err(error) if error.may_pass() && !error.is_missing_or_corrupt() && !retry.is_over() => {
                    tracing::warn!("{error}; trying again");
                    retry.pause().await;
                }
                result => return result,
            }
        }
    }
}

/// Escapes a name for use as one component of an object's path.
fn escaped(name: &str) -> String {
    let one = |(at, byte): (usize, u8)| match byte {
        b'.' if at > 0 => ".".to_owned(),
        b'-' | b'_' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        _ => format!("~{byte:02X}"),
    };
    name.bytes().enumerate().map(one).collect()
}
