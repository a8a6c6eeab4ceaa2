//! Object storage.

use std::ops::Range;

use bytes::Bytes;
use futures::future::BoxFuture;

use super::Millis;

/// Why a call to a [`Bucket`] failed. A failed PUT or DELETE may still take effect, even later.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BucketError {
    /// The bucket is there, and has no such object.
    #[error("it is missing")]
    Missing,
    /// The same call may succeed soon.
    #[error("{0}")]
    Unavailable(String),
    /// It fails until an operator acts.
    #[error("{0}")]
    Refused(String),
}

/// An object, as a listing shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its whole name.
    pub name: String,
    /// Its size in bytes.
    pub len: u64,
    /// When it was stored, by the bucket's clock.
    pub modified: Millis,
}

/// The result of a call. It may never come, so the caller sets a time limit.
pub type BucketCall<'a, T> = BoxFuture<'a, Result<T, BucketError>>;

/// Objects that are written whole, and never changed. A name consists of letters, digits and `-._~/`.
pub trait Bucket: Send + Sync + 'static {
    /// Stores an object durably.
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()>;
    /// A part of an object, which is not empty. The result may be short or corrupt.
    fn get<'a>(&'a self, name: &'a str, part: Range<u64>) -> BucketCall<'a, Bytes>;
    /// Succeeds also if there is no such object.
    fn delete<'a>(&'a self, name: &'a str) -> BucketCall<'a, ()>;
    /// One page of the objects below `prefix`, which ends in `/`, and the token of the next page. They come in any order, and
    /// new ones may be absent.
    fn list<'a>(&'a self, prefix: &'a str, token: Option<String>) -> BucketCall<'a, (Vec<Listed>, Option<String>)>;
}
