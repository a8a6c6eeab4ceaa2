//! Bounds the memory of decompressed bodies. A body of 60 KB can expand to 60 MiB. So messages stay compressed in the
//! buffer, and are decompressed one bounded batch at a time for the application.

use std::borrow::Cow;
use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};

use super::compression::{UNPACKED_MAX, UnpackError, unpack_within};
use super::message::Received;

/// The most decompressed bytes of one poll or one listener call. The largest allowed body fits.
const BATCH_BYTES_MAX: u64 = UNPACKED_MAX;
/// The most decompressed bytes in all listener calls of one consumer, or in one query. This is 64 bodies of 4 MiB, a
/// broker's default maximum.
const TOTAL_BYTES_MAX: u64 = 256 << 20;

impl Received {
    /// Returns this message with its body decompressed, if [`UnpackError::Deferred`] says that it is still compressed.
    /// Afterwards `body_error` is `None`, or the reason why decompression failed.
    pub fn unpacked(&self) -> Cow<'_, Received> {
        Allowance(UNPACKED_MAX).unpack(self)
    }

    pub(super) fn into_unpacked(self) -> Received {
        match self.unpacked() {
            Cow::Owned(unpacked) => unpacked,
            Cow::Borrowed(_) => self,
        }
    }

    pub(crate) fn is_deferred(&self) -> bool {
        self.body_error == Some(UnpackError::Deferred)
    }
}

/// A budget of decompressed bytes, which each decompressed body reduces.
pub(crate) struct Allowance(u64);

impl Allowance {
    /// The budget for a list of messages: `bytes`, but at most `TOTAL_BYTES_MAX`.
    pub(crate) fn of_list(bytes: usize) -> Allowance {
        Allowance(TOTAL_BYTES_MAX.min(bytes as u64))
    }

    /// [`Allowance::unpack`] in place.
    pub(crate) fn apply(&mut self, message: &mut Received) {
        if let Cow::Owned(unpacked) = self.unpack(message) {
            *message = unpacked;
        }
    }

    /// Returns the message with its body decompressed. It stays [`UnpackError::Deferred`] if the body exceeds the
    /// budget.
    fn unpack<'a>(&mut self, message: &'a Received) -> Cow<'a, Received> {
        if !message.is_deferred() {
            return Cow::Borrowed(message);
        }
        let (body, body_error) = match unpack_within(message.sys_flag, &message.body, self.0.min(UNPACKED_MAX)) {
            Ok(body) => {
                self.0 -= body.len() as u64;
                (body.into_boxed_slice().into(), None)
            }
            Err(UnpackError::TooLong) if self.0 < UNPACKED_MAX => return Cow::Borrowed(message),
            Err(error) => (message.body.clone(), Some(error)),
        };
        Cow::Owned(Received { body, body_error, ..message.clone() })
    }
}

/// Decompresses the results of a query. Bodies that exceed the query's budget stay compressed.
pub(super) fn unpack_list(messages: &mut [Received]) {
    let mut allowance = Allowance::of_list(usize::MAX);
    for message in messages {
        allowance.apply(message);
    }
}

/// Decompresses messages in place, and truncates `batch` at the first one that exceeds `BATCH_BYTES_MAX` in total. The
/// first message always fits. Returns the decompressed bytes.
pub(super) fn unpack_batch(batch: &mut Vec<Arc<Received>>) -> u64 {
    let mut allowance = Allowance(BATCH_BYTES_MAX);
    let mut fits = |message: &mut Arc<Received>| {
        if let Cow::Owned(unpacked) = allowance.unpack(message) {
            *message = Arc::new(unpacked);
        }
        !message.is_deferred()
    };
    if let Some(len) = batch.iter_mut().position(|message| !fits(message)) {
        batch.truncate(len);
    }
    BATCH_BYTES_MAX - allowance.0
}

/// Limits the decompressed bytes that all listener calls of one consumer hold together.
pub(super) struct UnpackBudget(Semaphore);

impl Default for UnpackBudget {
    fn default() -> UnpackBudget {
        UnpackBudget(Semaphore::new(TOTAL_BYTES_MAX as usize))
    }
}

impl UnpackBudget {
    /// Waits for room in the budget, then calls [`unpack_batch`]. Hold the permit for as long as the messages.
    pub(super) async fn unpack(&self, batch: &mut Vec<Arc<Received>>) -> Option<SemaphorePermit<'_>> {
        if !batch.iter().any(|message| message.is_deferred()) {
            return None;
        }
        // Reserve a full batch, since the decompressed size is known only afterwards. The semaphore is never closed.
        let mut whole_batch = self.0.acquire_many(BATCH_BYTES_MAX as u32).await.ok()?;
        whole_batch.split(unpack_batch(batch) as usize)
    }
}
