//! The [`Bucket`] trait: object storage, such as an S3 bucket or a folder.

use std::ops::Range;

use bytes::Bytes;
use futures::future::BoxFuture;

use super::Millis;

/// Why a call to a [`Bucket`] failed. A failed PUT or DELETE may still take effect, even later.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BucketError {
    /// The bucket exists, but has no such object.
    #[error("it is missing")]
    Missing,
    /// A transient failure: a retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// A permanent failure: retries fail until an operator fixes the cause.
    #[error("{0}")]
    Refused(String),
}

/// An object, as a listing shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The object's full name, including the prefix.
    pub name: String,
    /// Its size in bytes.
    pub len: u64,
    /// When it was stored, by the bucket's clock.
    pub modified: Millis,
}

/// A running call to a [`Bucket`]. It may never complete, so the caller sets a timeout.
pub type BucketCall<'a, T> = BoxFuture<'a, Result<T, BucketError>>;

/// A store of immutable objects, each written in one call. A name consists of letters, digits and `-._~/`.
pub trait Bucket: Send + Sync + 'static {
    /// Stores an object durably.
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BucketCall<'a, ()>;
    /// Reads a non-empty byte range of an object. The result may be short or corrupt.
    fn get<'a>(&'a self, name: &'a str, part: Range<u64>) -> BucketCall<'a, Bytes>;
    /// Deletes an object. Deleting a missing object succeeds.
    fn delete<'a>(&'a self, name: &'a str) -> BucketCall<'a, ()>;
    /// Lists one page of the objects below `prefix`, which ends in `/`, and returns the token of the next page. Objects
    /// come in any order, and recent ones may be missing.
    fn list<'a>(&'a self, prefix: &'a str, token: Option<String>) -> BucketCall<'a, (Vec<Listed>, Option<String>)>;
}
