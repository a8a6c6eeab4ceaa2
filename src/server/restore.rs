//! `metaq store restore`: finds a broker's backups in its bucket, and makes a store of one.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;

use super::tier::open_objects;
use crate::actors::failover::GroupSettings;
use crate::actors::state::options::store_options;
use crate::broker::tier::RESTORE_PAUSE_MS;
use crate::config::broker::BrokerSettings;
use crate::env::{Env, Millis};
use crate::ha::member::record::MemberRecord;
use crate::proto::PhysicalOffset;
use crate::proto::body::config_files::ConfigFile;
use crate::proto::controller::Recovery;
use crate::proto::tier::{Change, Name, Object};
use crate::store::epoch::{Epochs, Parting};
use crate::store::tier::restore::Restore;
use crate::store::tier::{Backup, Objects, Origin, TierError};

/// How long each call to an unavailable bucket is retried.
const BUCKET_RETRY_TIMEOUT: Duration = Duration::from_secs(300);

/// A backup in the bucket.
#[derive(Clone, Debug)]
pub struct FoundBackup {
    id: u64,
    object: Object,
    /// When the backup was taken.
    pub time: Millis,
    /// The start position of the backup's log.
    pub start: u64,
    /// The end position of the backup's log.
    pub end: u64,
    /// The broker from which the backup was taken. A backup of 0.3.0 has the default value.
    #[cfg_attr(not(feature = "tokio"), expect(dead_code))]
    pub(crate) origin: Origin,
    epochs: Epochs,
}

impl FoundBackup {
    /// The backup's name, in the form `ID/EPOCH-SERIAL-RUN`.
    pub fn name(&self) -> String {
        format!("{:016x}/{}", self.id, self.object.name.to_string().trim_start_matches("backup/"))
    }

    /// The sort key, oldest first. The serial is not enough: a backup whose PUT seemed to fail shares it with the next
    /// one.
    fn order(&self) -> (i32, u64, u64, Millis, Name) {
        let (epoch, serial) = match self.object.name {
            Name::Backup { epoch, serial, .. } => (epoch, serial),
            _ => (0, 0),
        };
        (epoch, serial, self.end, self.time, self.object.name)
    }

    /// Whether `newer` continues this one's log.
    fn leads_to(&self, newer: &FoundBackup) -> bool {
        let parting = self.epochs.parting(PhysicalOffset(self.end), newer.epochs.list(), PhysicalOffset(newer.end));
        self.id == newer.id
            && (parting == Parting::At(PhysicalOffset(self.end)) || matches!(parting, Parting::Before(_)))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Copy,
    TakeOver,
    /// A copy without the packs that are missing or corrupt.
    Salvage,
}

/// The backups of one broker name.
pub struct Backups {
    env: Env,
    settings: BrokerSettings,
    objects: Objects,
    /// The usable backups, oldest first within each ID.
    pub all: Vec<FoundBackup>,
    /// The name of each unusable backup, and the reason.
    pub unusable: Vec<(String, String)>,
}

impl Backups {
    /// Lists the bucket that the settings name, and reads each backup.
    pub async fn find(env: &Env, settings: &BrokerSettings) -> Result<Backups> {
        let objects = open_objects(env, settings)?.context("the settings have no tieredStoreUrl")?;
        let mut all = Vec::new();
        let mut unusable = Vec::new();
        for listed in objects.clone().with_retry_timeout(BUCKET_RETRY_TIMEOUT).list("").await? {
            let Some((id, name)) = listed.name.split_once('/') else { continue };
            let (Ok(id), Some(name @ Name::Backup { .. })) = (u64::from_str_radix(id, 16), Name::parse(name)) else {
                continue;
            };
            let object = Object { name, len: listed.len };
            match read(&objects.of(id).with_retry_timeout(BUCKET_RETRY_TIMEOUT), object).await {
                Ok(backup @ Backup { time, start, end, .. }) => {
                    let epochs = Epochs::decode(backup.epochs.as_bytes())?;
                    all.push(FoundBackup { id, object, time, start, end, origin: backup.origin(), epochs });
                }
                Err(TierError::Flawed { flaw, .. }) => {
                    unusable.push((listed.name.replace("backup/", ""), flaw.to_string()))
                }
                // The broker has deleted this backup since the listing.
                Err(error) if error.is_missing_or_corrupt() => {}
                Err(error) => return Err(error.into()),
            }
        }
        all.sort_by_key(|it| (it.id, it.order()));
        Ok(Backups { env: env.clone(), settings: settings.clone(), objects, all, unusable })
    }

    /// The newest backup whose name begins with `id`, and that was taken at or before `at`.
    ///
    /// # Errors
    /// If there is no such usable backup, or the matching ones belong to logs that have diverged.
    pub fn choose(&self, id: Option<&str>, at: Option<Millis>) -> Result<&FoundBackup> {
        let is_named = |name: &str| name.starts_with(id.unwrap_or_default());
        let candidates: Vec<_> =
            self.all.iter().filter(|it| is_named(&it.name()) && at.is_none_or(|at| it.time <= at)).collect();
        let newest = candidates.iter().max_by_key(|it| it.order());
        let is_newer = |name: &str| is_named(name) && at.is_none() && newest.is_none_or(|it| *it.name() < *name);
        if let Some((name, why)) = self.unusable.iter().find(|(name, _)| is_newer(name)) {
            bail!("backup {name} cannot be used: {why}; --id names another, which --list shows");
        }
        let Some(newest) = newest else {
            let which = if self.all.is_empty() {
                "; check brokerClusterName and brokerName"
            } else {
                " that fits --id and --at"
            };
            bail!("the bucket has no backup under {}{which}", self.objects.prefix());
        };
        let diverged: Vec<_> = candidates.iter().filter(|it| !it.leads_to(newest)).collect();
        let tips =
            diverged.iter().filter(|it| !diverged.iter().any(|other| other.order() > it.order() && it.leads_to(other)));
        let tips: BTreeSet<_> = tips.map(|it| it.name()).chain([newest.name()]).collect();
        ensure!(
            tips.len() == 1,
            "the bucket has backups of several stores or histories; choose one with --id. The newest of each: {}",
            Vec::from_iter(tips).join(", ")
        );
        Ok(newest)
    }

    /// Writes a backup into the settings' store folder, which must be empty or hold an unfinished restore. `progress`
    /// is called with the number of log bytes restored.
    #[cfg(feature = "sim")]
    pub async fn restore(
        &self,
        found: &FoundBackup,
        takes_over: bool,
        progress: &mut (dyn FnMut(u64) + Send),
    ) -> Result<()> {
        self.restore_as(found, if takes_over { Purpose::TakeOver } else { Purpose::Copy }, progress).await.map(drop)
    }

    /// Restores a backup for `purpose`, and returns descriptions of what was skipped.
    pub(crate) async fn restore_as(
        &self,
        found: &FoundBackup,
        purpose: Purpose,
        progress: &mut (dyn FnMut(u64) + Send),
    ) -> Result<Vec<String>> {
        let takes_over = purpose == Purpose::TakeOver;
        let skips_corrupt = purpose == Purpose::Salvage;
        let env = &self.env;
        let objects = self.objects.of(found.id).with_retry_timeout(BUCKET_RETRY_TIMEOUT);
        let mut backup = read(&objects, found.object).await?;
        let mut settings = self.settings.clone();
        // Consume queues hold delivery times, so they have to be built with the group's delay levels.
        GroupSettings::take_from(&backup.tables, &mut settings)?;
        if takes_over && let Some(group) = backup.origin().group {
            let recovery = Recovery { former_groups: vec![group], serves_alone: false, time: None };
            let founder = MemberRecord::of_founder(env.rng.next_u64() >> 11, recovery);
            backup.tables.insert(MemberRecord::NAME.to_owned(), founder.print());
        }
        let mut options = store_options(&settings.config, env);
        if self.settings.leaves_segment_size_open() {
            options.segment_size = backup.segment_size;
        }
        ensure!(
            backup.segment_size == options.segment_size,
            "the backup needs mappedFileSizeCommitLog={}, and the settings have {}",
            backup.segment_size,
            options.segment_size
        );
        let restored =
            Change::Restored { is_read_only: !takes_over, paused_until: env.clock.now().plus(RESTORE_PAUSE_MS) };
        Ok(Restore {
            env,
            options: &options,
            objects: &objects,
            id: found.id,
            name: found.name(),
            backup: &backup,
            skips_corrupt,
        }
        .run(&restored, progress)
        .await?)
    }
}

async fn read(objects: &Objects, backup: Object) -> Result<Backup, TierError> {
    objects.read(backup.name, 0..backup.len, |bytes: Bytes| Backup::decode(&bytes)).await
}
