//! Bounds the memory of decompressed bodies. A body of 60 KB can expand to 60 MiB. So messages stay compressed in the
//! buffer, and are decompressed one bounded batch at a time for the application.

use std::borrow::Cow;
use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};

use super::compression::{unpack_within, UnpackError, UNPACKED_MAX};
use super::message::Received;

/// Unpacked bytes of one batch: one poll, or one call of a listener. The longest body fits.
const BATCH_BYTES_MAX: u64 = UNPACKED_MAX;
/// Unpacked bytes of all listener calls of one consumer, and of one query: 64 bodies of 4 MiB, a broker's default maximum.
const TOTAL_BYTES_MAX: u64 = 256 << 20;

impl Received {
    /// This message with its body unpacked, if [`UnpackError::Deferred`] says that it is still packed. Afterwards
    /// `body_error` is `None` or the reason why the body cannot be unpacked.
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

/// Bytes that may still be unpacked.
pub(crate) struct Allowance(u64);

impl Allowance {
    /// For messages that are listed together: the bound of a query, or `bytes` if that is less.
    pub(crate) fn of_list(bytes: usize) -> Allowance {
        Allowance(TOTAL_BYTES_MAX.min(bytes as u64))
    }

    /// [`Allowance::unpack`] in place.
    pub(crate) fn apply(&mut self, message: &mut Received) {
        if let Cow::Owned(unpacked) = self.unpack(message) {
            *message = unpacked;
        }
    }

    /// The message unpacked, or still [`UnpackError::Deferred`] if it does not fit.
    fn unpack<'a>(&mut self, message: &'a Received) -> Cow<'a, Received> {
        if !message.is_deferred() {
            return Cow::Borrowed(message);
        }
        let (body, body_error) = match unpack_within(message.sys_flag, &message.body, self.0.min(UNPACKED_MAX)) {
            Ok(body) => {
                self.0 -= body.len() as u64;
                (body, None)
            }
            Err(UnpackError::TooLong) if self.0 < UNPACKED_MAX => return Cow::Borrowed(message),
            Err(error) => (message.body.clone(), Some(error)),
        };
        Cow::Owned(Received { body, body_error, ..message.clone() })
    }
}

/// Unpacks the results of a query as far as its allowance goes.
pub(super) fn unpack_list(messages: &mut [Received]) {
    let mut allowance = Allowance::of_list(usize::MAX);
    messages.iter_mut().for_each(|message| allowance.apply(message));
}

/// Unpacks messages in place, and removes those from the first one on that does not fit the batch. The first always fits.
/// Returns the unpacked bytes.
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

/// The unpacked bytes that the listener calls of one consumer hold together.
pub(super) struct UnpackBudget(Semaphore);

impl Default for UnpackBudget {
    fn default() -> UnpackBudget {
        UnpackBudget(Semaphore::new(TOTAL_BYTES_MAX as usize))
    }
}

impl UnpackBudget {
    /// [`unpack_batch`], once there is room. The permit is to be held while the unpacked messages are.
    pub(super) async fn unpack(&self, batch: &mut Vec<Arc<Received>>) -> Option<SemaphorePermit<'_>> {
        if !batch.iter().any(|message| message.is_deferred()) {
            return None;
        }
        // A body's length is known only afterwards. Nobody closes the semaphore.
        let mut whole_batch = self.0.acquire_many(BATCH_BYTES_MAX as u32).await.ok()?;
        whole_batch.split(unpack_batch(batch) as usize)
    }
}
