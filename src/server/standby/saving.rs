//! Keeps `groups.json` up to date. The file never calls a copy more complete than its store is on disk.

use anyhow::Result;

use super::copy::Site;
use crate::env::Millis;
use crate::ha::standby::known::{KnownCluster, KnownGroup};
use crate::proto::standby::Completeness;
use crate::store::Trouble;

/// How often the standby saves how far each copy has caught up, in ms. The copies' logs and offsets reach the disk
/// within that time.
const SAVE_EVERY_MS: u64 = 10_000;

pub(super) struct Saving {
    /// The content of `groups.json`.
    saved: KnownCluster,
    /// The state at the last periodic save. It is saved one period later, when the stores have that data on disk.
    pending: KnownCluster,
    pending_since: Millis,
    /// Why the last save has failed. Only the next periodic save tries again.
    failure: Option<String>,
    trouble: Trouble,
}

impl Saving {
    pub(super) fn new(saved: KnownCluster, now: Millis) -> Saving {
        Saving { pending: saved.clone(), saved, pending_since: now, failure: None, trouble: Trouble::default() }
    }

    /// Whether `store recover` would find that the copy has caught up once.
    pub(super) fn is_whole(&self, name: &str) -> bool {
        self.saved.is_whole(name)
    }

    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    pub(super) fn on_failure(&mut self, why: String) {
        self.failure = Some(why);
    }

    /// Sets the progress of a copy back to the saved one, because its store was not closed cleanly.
    pub(super) fn set_back(&self, name: &str, known: &mut KnownGroup) {
        known.limit_to(self.saved.groups.get(name));
    }

    /// Saves the copies' progress periodically. Saves at once if the set of groups has changed, if a copy is no longer
    /// whole, or if `synced` lists copies that have become whole on disk.
    ///
    /// # Errors
    /// If a changed set of groups is not saved. No store may exist without its group's id in the file.
    pub(super) async fn save(
        &mut self,
        site: &Site,
        known: &KnownCluster,
        synced: Vec<(String, Completeness)>,
    ) -> Result<()> {
        let now = site.env.clock.monotonic_ms();
        let is_due = now.since(self.pending_since) >= SAVE_EVERY_MS;
        let has_new_groups = !known.has_same_groups(&self.saved);
        let has_lost_copy = known.groups.keys().any(|name| self.is_whole(name) && !known.is_whole(name));
        let is_urgent = has_new_groups || !synced.is_empty() || (has_lost_copy && self.failure.is_none());
        if !is_due && !is_urgent {
            return Ok(());
        }

        let mut durable = known.with_completeness_of(if is_due { &self.pending } else { &self.saved });
        if is_due {
            self.pending = known.clone();
            self.pending_since = now;
            self.failure = None;
        } else {
            self.pending = known.with_completeness_of(&self.pending);
        }
        for (name, completeness) in synced {
            durable.set_completeness(&name, completeness);
            self.pending.set_completeness(&name, completeness);
        }
        if durable == self.saved {
            return Ok(());
        }
        let saved = site.folder.save(&durable).await;
        self.trouble.note("save what the standby knows of its cluster", &saved);
        match saved {
            Ok(()) => self.saved = durable,
            Err(error) if has_new_groups => return Err(error.into()),
            Err(error) => self.on_failure(error.to_string()),
        }
        Ok(())
    }
}
