//! Reads and updates the bucket's retention policy at the start of each job. It says which store owns the bucket, and
//! how long messages are kept.
//!
//! This exercises LIST, GET, PUT and DELETE, so credentials or a URL that would fail a restore are noticed early.

use std::sync::Arc;

use super::jobs::Job;
use crate::actors::state::tier::{Concern, KnownPolicy};
use crate::broker::tier::{DesiredPolicy, HOUR_MS, Work};
use crate::env::Canary;
use crate::proto::tier::{Name, Object, TierRetentionPolicy};
use crate::store::tier::TierError;

const NEVER_WRITTEN: Name = Name::RetentionPolicy { serial: 0, run: 0 };
const REPLACED: &str = "a restored store has taken this bucket over, so this one neither writes nor deletes there; stop this one, \
                        or stop the other and run `metaq tier take-over` here";
const PARTED: &str = "the newest backup is not of this store's log, so this store only reads the bucket; \
                      if the other store is gone, run `metaq tier take-over`";

struct Listing {
    /// The newest retention policy.
    known: Option<KnownPolicy>,
    /// The outdated policy objects to delete.
    stale: Vec<Name>,
    /// Whether the bucket has no retention policy.
    is_missing: bool,
}

impl Job {
    /// Reads the bucket's retention policy, and updates it if needed. Returns `Ok(false)` if it is unreadable, so the
    /// bucket's owner is unknown: uploads continue then, and deletions wait. A backup waits too, if the error may pass.
    pub(super) async fn consult(&self, work: Work) -> Result<bool, TierError> {
        let read = async { Ok::<_, TierError>((self.read_policy().await?, self.finds_foreign_backup().await?)) };
        let (Listing { known, stale, is_missing }, has_parted) = match read.await {
            Ok(read) => read,
            Err(error) => {
                let cure = match error.may_pass() {
                    true => "",
                    false => {
                        "; a restore would fail too. The access key needs the ListBucket permission, and \
                         tieredStorePathStyle has to be false exactly if the URL's host names the bucket"
                    }
                };
                crate::sometimes!("the retention in force could not be read from the bucket");
                self.tier.note(Concern::RetentionPolicy, Some(format!("{error}{cure}")));
                self.tier.governance().known = None;
                let backup_waits = work == Work::Backup && error.may_pass() && !error.is_missing_or_corrupt();
                return if backup_waits || self.tier.is_replaced() { Err(error) } else { Ok(false) };
            }
        };
        let desired = self.desired_policy();
        let rival = known.as_ref().map(|it| it.in_force.owner).filter(|owner| *owner > desired.owner);
        self.tier.governance().rival = rival.or(has_parted.then_some(desired.owner));
        if self.tier.is_replaced() && rival.is_none() && !has_parted {
            self.tier.forget_failed_jobs();
        }
        self.tier.note(Concern::Owner, rival.map(|_| REPLACED));
        self.tier.note(Concern::History, (has_parted && rival.is_none()).then_some(PARTED));
        if rival.is_some() {
            crate::sometimes!("an old master noticed that its bucket was taken over");
            return Err(TierError::Other(REPLACED.to_owned()));
        }
        if has_parted {
            crate::sometimes!("a master found another store's backup in its bucket");
            return Err(TierError::Other(PARTED.to_owned()));
        }
        if known.is_none() {
            self.look_for_other_stores().await;
        }
        let in_force = desired.applied_to(known.as_ref().map(|it| &*it.in_force), self.parts.node.env.expiry_time());
        let mut known = KnownPolicy { in_force: Arc::new(in_force), saved: known.and_then(|it| it.saved) };
        self.log_changes(&known.in_force);
        // A failed save does not fail the job: a full bucket rejects the write, and needs the deletions to go ahead.
        let saved = self.save(&mut known, stale, is_missing).await;
        self.tier.note(Concern::RetentionPolicy, saved.err());
        let mut governance = self.tier.governance();
        governance.known = Some(known);
        governance.at_once.retain(|order, _| !desired.at_once.contains(order));
        Ok(true)
    }

    async fn read_policy(&self) -> Result<Listing, TierError> {
        let known = self.tier.governance().known.clone();
        let mut listed = self.objects.list_policies().await?;
        let newest = listed.pop();
        let probe = (known.is_none() || self.tier.fails(Concern::RetentionPolicy)).then_some(NEVER_WRITTEN);
        let stale = listed.iter().map(|it| it.name).chain(probe).collect();
        let own = known.as_ref().and_then(|it| it.saved.as_ref()).map(|(object, _)| object.name);
        let is_missing = newest.is_none();
        let known = match newest.filter(|newest| Some(newest.name) > own) {
            None => known,
            Some(object) => {
                let policy = Arc::new(self.objects.read_policy(object).await?);
                Some(KnownPolicy { saved: Some((object, Arc::clone(&policy))), in_force: policy })
            }
        };
        Ok(Listing { known, stale, is_missing })
    }

    fn desired_policy(&self) -> DesiredPolicy {
        let hours = self.parts.node.settings().config.tiered_store_file_reserved_time;
        let mut desired = DesiredPolicy { default_ms: i64::from(hours) * HOUR_MS, ..DesiredPolicy::default() };
        desired.topics.extend(self.parts.tables.topics().reserve_times().clone());
        self.parts.log.store.tier.catalog(|catalog| {
            desired.owner = catalog.paused_until;
            desired.oldest = catalog.ranges.front().map(|range| range.newest);
            let stored = catalog.queues.iter().filter(|(_, kept)| !kept.is_empty());
            desired.stored.extend(stored.map(|((topic, _), _)| Arc::clone(topic)));
        });
        let mut governance = self.tier.governance();
        governance.is_default_requested |= governance.started_with_hours != hours;
        desired.is_default_requested = governance.is_default_requested;
        governance.at_once.retain(|_, lapses_at| self.parts.node.now() < *lapses_at);
        desired.at_once.extend(governance.at_once.keys().cloned());
        if self.parts.node.env.canary(Canary::ShortenedAtOnce) {
            desired.stored.clear();
        }
        desired
    }

    async fn save(&self, known: &mut KnownPolicy, mut stale: Vec<Name>, is_missing: bool) -> Result<(), TierError> {
        if is_missing || known.saved.as_ref().is_none_or(|(_, saved)| *saved != known.in_force) {
            let old = known.saved.as_ref().map(|(object, _)| object.name);
            let serial =
                if let Some(Name::RetentionPolicy { serial, .. }) = old { serial.saturating_add(1) } else { 1 };
            let name = Name::RetentionPolicy { serial, run: self.parts.node.env.rng.next_u64() };
            let object: Object = self.objects.write_policy(name, &known.in_force).await?;
            self.objects.read_policy(object).await?;
            known.saved = Some((object, Arc::clone(&known.in_force)));
            stale.extend(old);
        }
        self.delete_all(stale).await
    }

    fn log_changes(&self, new: &TierRetentionPolicy) {
        let old = self.tier.governance().known.as_ref().map(|it| Arc::clone(&it.in_force));
        let before: Vec<_> = old.iter().flat_map(|old| old.shortenings(i64::MAX)).collect();
        for it in new.shortenings(i64::MAX).filter(|it| !before.contains(it)) {
            let topic = it.topic.as_deref().unwrap_or("the default");
            tracing::warn!(
                topic,
                from_hours = it.hours,
                to_hours = it.new_hours,
                "the bucket's retention will be shortened within a day"
            );
        }
    }

    /// Warns if this store is new and the bucket holds an earlier store of this broker name. The operator may have
    /// meant to restore that one.
    async fn look_for_other_stores(&self) {
        let is_new = self.parts.log.store.tier.catalog(|catalog| catalog.backups.is_empty()) == Some(true);
        let Some(Ok(page)) = futures::future::OptionFuture::from(is_new.then(|| self.tier.objects.first_page())).await
        else {
            return;
        };
        if let Some(other) = page.iter().find(|it| !it.name.starts_with(self.objects.prefix())) {
            let id =
                other.name.strip_prefix(self.tier.objects.prefix()).and_then(|rest| rest.get(..16)).unwrap_or_default();
            let notice = format!(
                "this store is new, and the bucket has an earlier one of this broker name, {}; if a disk was lost, \
                 `metaq store restore` brings it back",
                id.escape_debug()
            );
            tracing::warn!("{notice}");
            self.tier.governance().predecessor = Some(notice);
        }
    }
}
