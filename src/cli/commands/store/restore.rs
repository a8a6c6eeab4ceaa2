//! `metaq store restore`: rebuilds a store from a backup in object storage.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;

use super::unfinished_groups::UnfinishedGroups;
use super::warn_of_owner;
use crate::admin::text::{When, Zone, size, zoned_text};
use crate::admin::{Failure, record};
use crate::cli::support::environment;
use crate::cli::support::layers::Layers;
use crate::cli::support::output::{start_logging, tell};
use crate::cli::support::show::{ListArgs, Progress};
use crate::config::broker::BrokerSettings;
use crate::config::group_layout::{self, GROUPS_MAX};
use crate::env::{Env, Millis, real};
use crate::server::restore::{Backups, FoundBackup, Purpose};
use crate::store::paths::RESTORING_GROUPS;
use crate::store::tier::restore::NO_DATA;

/// Make a store from a backup in the bucket
///
/// The settings are the broker's: tieredStoreUrl with its credentials, brokerClusterName, brokerName and the file sizes. The
/// store gets the local log, topics, groups, offsets, timers, open transactions and the replica group's settings, but no users. Older messages stay in the
/// bucket, where the broker reads them.
#[derive(Debug, Args)]
pub(super) struct RestoreArgs {
    /// An empty or missing directory, or that of a restore that was interrupted
    #[arg(value_name = "DIR", required_unless_present = "list")]
    directory: Option<PathBuf>,
    /// The broker's settings file
    #[arg(short, long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Set a broker.conf key; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Only list the backups
    #[arg(long, conflicts_with_all = ["at", "id", "take_over", "skip_damaged"])]
    list: bool,
    /// Take the newest backup from this time or before
    #[arg(long, value_name = "TIME")]
    at: Option<When>,
    /// Take the newest backup whose name begins with this: a store's ID, or a whole name; once for each replica group
    #[arg(long)]
    id: Vec<String>,
    /// Restore N replica groups, into the folders of `metaq up --groups`; fails if the bucket has more
    #[arg(long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(GROUPS_MAX)))]
    groups: Option<u16>,
    /// Do not look for backups of further replica groups, such as retired ones
    #[arg(long)]
    skip_other_groups: bool,
    /// Let the store write to the bucket and delete from it. Only if the old brokers are gone for good
    #[arg(long)]
    take_over: bool,
    /// Go on without objects that are missing or corrupt, and name the messages that they had
    #[arg(long, conflicts_with = "take_over")]
    skip_damaged: bool,
    #[command(flatten)]
    output: ListArgs,
}

record! {
    BackupRow, "the bucket has no backup of this broker; check brokerClusterName and brokerName";
    name: String, "NAME";
    time: Millis, "TIME";
    log_start: u64, "";
    log_end: u64, "LOG END";
    log: String, "LOCAL LOG";
    /// The address of the master that made the backup; absent before 0.4.0.
    address: Option<String>, "MADE BY";
    broker: String, "BROKER";
}

/// A replica group that is to be restored.
struct Group {
    name: String,
    store: PathBuf,
    backups: Backups,
}

impl Group {
    /// Finds the backups of the replica group with this `number`, counted from 1.
    async fn find(env: &Env, mut settings: BrokerSettings, number: u16) -> Result<Group> {
        let config = &mut settings.config;
        if number > 1 {
            config.broker_name = group_layout::name(&config.broker_name, number);
            config.store_path_root_dir =
                group_layout::folder(Path::new(&config.store_path_root_dir), number).display().to_string();
            config.store_path_commit_log.clear();
        }
        let name = config.broker_name.clone();
        let store = PathBuf::from(&config.store_path_root_dir);
        Ok(Group { name, store, backups: Backups::find(env, &settings).await? })
    }

    fn has_backup(&self, id: &str) -> bool {
        let unusable = self.backups.unusable.iter().map(|(name, _)| name.clone());
        self.backups.all.iter().map(FoundBackup::name).chain(unusable).any(|name| name.starts_with(id))
    }

    fn choose(&self, ids: &[String], at: Option<Millis>) -> Result<&FoundBackup> {
        let own = Vec::from_iter(ids.iter().filter(|id| self.has_backup(id)));
        ensure!(own.len() < 2, "several --id name backups of {}", self.name);
        self.backups.choose(own.first().map(|id| id.as_str()), at)
    }

    fn row(&self, backup: &FoundBackup) -> BackupRow {
        let FoundBackup { time, start, end, .. } = *backup;
        let address = Some(backup.origin.address.clone()).filter(|address| !address.is_empty());
        let log = size((end - start) as i64);
        BackupRow { name: backup.name(), time, log_start: start, log_end: end, log, address, broker: self.name.clone() }
    }
}

pub(super) fn run(args: RestoreArgs) -> Result<ExitCode> {
    start_logging("warn");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let env = real::env();
        let settings = settings(&args)?;
        let mut groups = Vec::new();
        for number in 1..=args.groups.unwrap_or(1) {
            groups.push(Group::find(&env, settings.clone(), number).await?);
        }
        if !args.skip_other_groups {
            check_other_groups(&env, &args, &settings).await?;
        }
        if args.list { list(&args, &groups) } else { restore(&env, &args, &groups).await }
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Fails if the bucket has backups of replica groups beyond `--groups`. Without that flag it only warns, since they may
/// be independent brokers.
async fn check_other_groups(env: &Env, args: &RestoreArgs, settings: &BrokerSettings) -> Result<()> {
    let requested = args.groups.unwrap_or(1);
    let only_warns = args.list || args.groups.is_none();
    let mut others = Vec::new();
    for number in requested + 1..=GROUPS_MAX {
        let found = Group::find(env, settings.clone(), number).await;
        match found.context("cannot look for further replica groups; `--skip-other-groups` leaves that out") {
            Ok(group) if group.backups.all.is_empty() && group.backups.unusable.is_empty() => break,
            Ok(group) => others.push(group.name),
            Err(error) if only_warns => {
                tell!("warning: {error:#}");
                break;
            }
            Err(error) => return Err(error),
        }
    }
    if others.is_empty() {
        return Ok(());
    }
    let what = format!("the bucket also has backups of {}", others.join(", "));
    let all = usize::from(requested) + others.len();
    let hint = format!("`--groups {all}` includes them, and `--skip-other-groups` leaves them out");
    if only_warns {
        tell!("warning: {what}; {hint}");
        return Ok(());
    }
    Err(Failure::refused(format!("nothing was restored: {what}")).hint(hint).into())
}

fn list(args: &RestoreArgs, groups: &[Group]) -> Result<()> {
    for (name, why) in groups.iter().flat_map(|group| &group.backups.unusable) {
        tell!("warning: backup {name} cannot be used: {why}");
    }
    let rows = groups.iter().flat_map(|group| group.backups.all.iter().map(|backup| group.row(backup)));
    args.output.print(Vec::from_iter(rows))
}

/// Restores the replica groups. Writes nothing unless each has a backup.
async fn restore(env: &Env, args: &RestoreArgs, groups: &[Group]) -> Result<()> {
    if let Some(id) = args.id.iter().find(|id| !groups.iter().any(|group| group.has_backup(id))) {
        bail!("the bucket has no backup that fits --id {id}; --list shows all");
    }
    let at = args.at.map(|at| at.resolve(env.clock.now(), at.local_zone()?)).transpose()?;
    let chosen = groups.iter().map(|group| group.choose(&args.id, at)).collect::<Result<Vec<_>>>()?;
    let purpose = match (args.take_over, args.skip_damaged) {
        (true, _) => Purpose::TakeOver,
        (_, true) => Purpose::Salvage,
        _ => Purpose::Copy,
    };
    let directory = &groups[0].store;
    if env.disk.read_dir(directory).unwrap_or_default().iter().all(|entry| NO_DATA.contains(&&*entry.name))
        && let Err(error) = env.disk.create_private_dir(directory)
    {
        tell!("warning: cannot make {} a private folder: {error}", directory.display());
    }
    let mut unfinished = None;
    if groups.len() > 1 || env.disk.exists(&directory.join(RESTORING_GROUPS)) {
        let flags = format!("{} {} {:?} {:?}", groups.len(), args.take_over, args.at, args.id);
        unfinished = Some(UnfinishedGroups::begin(env, directory, &flags).await?);
    }
    let mut rows = Vec::new();
    for (group, backup) in groups.iter().zip(&chosen) {
        if unfinished.as_ref().is_some_and(|it| it.has_restored(&group.store)) {
            tell!("{} stays as an earlier run has restored it", group.name);
            continue;
        }
        tell!("restoring the backup of {} for {}", zoned_text(backup.time, Zone::LOCAL), group.name);
        let mut progress = Progress::new(&env.clock, "bytes", Some(backup.end - backup.start));
        for skipped in group.backups.restore_as(backup, purpose, &mut move |done| progress.at(done)).await? {
            tell!("warning: {skipped}");
        }
        rows.push(group.row(backup));
    }
    if let Some(unfinished) = unfinished {
        unfinished.finish().await?;
    }
    if chosen.iter().any(|backup| backup.origin.has_access_control) {
        tell!("the broker had access control, and a backup has no users: start the store with --secure, or as before");
    }
    let has_failover = chosen.iter().all(|backup| backup.origin.group.is_some());
    if has_failover {
        tell!("note: of the settings, a backup has only those of the replica group; start with the former others");
    } else {
        tell!("note: a backup has no settings; start with the former ones, also those from `metaq cluster config set`");
    }
    warn_of_owner(directory);
    if !rows.is_empty() {
        args.output.print(rows)?;
    }
    if !args.take_over {
        tell!("the store is ready; it only reads the bucket, since --take-over was not given");
    } else if has_failover {
        tell!("{}", super::recover::NEXT_STEP);
    } else {
        tell!(
            "the store is ready; start it as the master, before any slave. For failover, first run `metaq store recover`"
        );
    }
    Ok(())
}

fn settings(args: &RestoreArgs) -> Result<BrokerSettings> {
    let mut settings = BrokerSettings::default();
    let mut layers = Layers::default();
    // The default broker name of `metaq up`.
    "broker-a".clone_into(&mut settings.config.broker_name);
    if let Some(path) = &args.config {
        layers.file(path)?;
    }
    layers.extend(environment::of_broker()?);
    layers.extend(Layers::sets(&args.set)?);
    layers.apply(&mut settings, BrokerSettings::set)?;
    if let Some(directory) = &args.directory {
        settings.config.store_path_root_dir =
            directory.to_str().context("the directory's name is not UTF-8")?.to_owned();
    }
    Ok(settings)
}
