//! Whether the store takes writes, and if not, why.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, MutexGuard};

use super::error::{Refusal, StoreError};

/// The reasons for which writes are refused at present.
#[derive(Default)]
pub(crate) struct WriteState {
    refusing: AtomicBool,
    reasons: Mutex<BTreeMap<Refusal, Arc<str>>>,
}

impl WriteState {
    /// The error every write gets at present; the most serious one if there are several.
    #[inline]
    pub(crate) fn refusal(&self) -> Option<StoreError> {
        if !self.refusing.load(Ordering::Acquire) {
            return None;
        }
        let reasons = self.reasons();
        let (refusal, reason) = reasons.first_key_value()?;
        Some(StoreError::Refused { refusal: *refusal, reason: Arc::clone(reason) })
    }

    /// Rejects writes until [`WriteState::allow`], and returns the error that they get. If this kind of refusal is
    /// already active, its first reason is kept.
    pub(crate) fn refuse(&self, refusal: Refusal, reason: impl FnOnce() -> String) -> StoreError {
        let mut reasons = self.reasons();
        let reason = reasons.entry(refusal).or_insert_with(|| {
            let reason = reason();
            match refusal {
                Refusal::Closing => tracing::debug!(reason, "the store refuses writes"),
                _ => tracing::error!(?refusal, reason, "the store refuses writes"),
            }
            reason.into()
        });
        self.refusing.store(true, Ordering::Release);
        StoreError::Refused { refusal, reason: Arc::clone(reason) }
    }

    /// Refuses writes, and replaces the reason that an earlier call has given.
    pub(crate) fn refuse_anew(&self, refusal: Refusal, reason: String) {
        drop(self.refuse(refusal, || reason.clone()));
        self.reasons().entry(refusal).and_modify(|known| *known = reason.into());
    }

    /// Clears one kind of refusal. Writes resume once none is left.
    pub(crate) fn allow(&self, refusal: Refusal) {
        assert_ne!(refusal, Refusal::Poisoned, "only opening the store again cures it");
        if !self.refusing.load(Ordering::Acquire) {
            return;
        }
        let mut reasons = self.reasons();
        if reasons.remove(&refusal).is_some() {
            tracing::info!(?refusal, "a condition that blocked writes has cleared");
        }
        self.refusing.store(!reasons.is_empty(), Ordering::Release);
    }

    /// The error for writes if the store is poisoned, that is, if a write or fsync has failed.
    pub(crate) fn poisoned(&self) -> Option<StoreError> {
        let refused = self.refusal()?;
        // Poisoning is the most serious reason, so `refusal` returns it before any other.
        matches!(refused, StoreError::Refused { refusal: Refusal::Poisoned, .. }).then_some(refused)
    }

    fn reasons(&self) -> MutexGuard<'_, BTreeMap<Refusal, Arc<str>>> {
        self.reasons.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_go_on_when_every_reason_is_gone() {
        let state = WriteState::default();
        state.refuse(Refusal::DiskFull, || "91 %".into());
        state.refuse(Refusal::QueueFiles, || "no space".into());
        assert_eq!(state.refusal().map(|error| error.to_string()), Some("91 %".to_owned()));
        state.allow(Refusal::DiskFull);
        assert_eq!(state.refusal().map(|error| error.to_string()), Some("no space".to_owned()));
        state.allow(Refusal::QueueFiles);
        assert!(state.refusal().is_none());
    }

    #[test]
    fn the_first_cause_of_poisoning_is_told() {
        let state = WriteState::default();
        state.refuse(Refusal::Poisoned, || "first".into());
        state.refuse(Refusal::Poisoned, || "second".into());
        assert_eq!(state.refusal().map(|error| error.to_string()), Some("first".to_owned()));
    }
}
