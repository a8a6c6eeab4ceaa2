//! `metaq store restore`: rebuilds a store from a backup in object storage.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::Args;

use crate::admin::record;
use crate::admin::text::{size, zoned_text, When, Zone};
use crate::cli::support::environment;
use crate::cli::support::layers::Layers;
use crate::cli::support::output::{start_logging, tell};
use crate::cli::support::show::{ListArgs, Progress};
use crate::config::broker::BrokerSettings;
use crate::env::real::process::owner;
use crate::env::{real, Millis};
use crate::server::restore::{Backups, FoundBackup, Purpose};

/// Make a store from a backup in the bucket
///
/// The settings are the broker's: tieredStoreUrl with its credentials, brokerClusterName, brokerName and the file sizes. The
/// store gets the local log, topics, groups, offsets, timers and open transactions, but no users. Older messages stay in the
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
    /// Take the newest backup whose name begins with this: a store's ID, or a whole name
    #[arg(long)]
    id: Option<String>,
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
    /// Of the master that made it; absent before 0.4.0.
    address: Option<String>, "MADE BY";
}

pub(super) fn run(args: RestoreArgs) -> Result<ExitCode> {
    start_logging("warn");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let env = real::env();
        let backups = Backups::find(&env, &settings(&args)?).await?;
        if args.list {
            backups.unusable.iter().for_each(|(name, why)| tell!("warning: backup {name} cannot be used: {why}"));
            return args.output.print(Vec::from_iter(backups.all.iter().map(row)));
        }
        let at = args.at.map(|at| at.resolve(env.clock.now(), at.local_zone()?)).transpose()?;
        let backup = backups.choose(args.id.as_deref(), at)?;
        tell!("restoring the backup of {}", zoned_text(backup.time, Zone::LOCAL));
        let mut progress = Progress::new(&env.clock, "bytes", Some(backup.end - backup.start));
        let purpose = match (args.take_over, args.skip_damaged) {
            (true, _) => Purpose::TakeOver,
            (_, true) => Purpose::Salvage,
            _ => Purpose::Copy,
        };
        for skipped in backups.restore_as(backup, purpose, &mut move |done| progress.at(done)).await? {
            tell!("warning: {skipped}");
        }
        if backup.origin.has_access_control {
            tell!(
                "the broker had access control, and a backup has no users: start the store with --secure, or as before"
            );
        }
        args.directory.as_deref().inspect(|directory| warn_of_owner(directory));
        args.output.print(vec![row(backup)])?;
        match args.take_over {
            true => tell!("the store is ready; start it as the master, before any slave"),
            false => tell!("the store is ready; it only reads the bucket, since --take-over was not given"),
        }
        Ok(())
    })?;
    Ok(ExitCode::SUCCESS)
}

/// After `sudo`, the files belong to root, and their folder or the one above it to the broker's user.
fn warn_of_owner(directory: &Path) {
    let around = directory.ancestors().take(2).filter_map(owner).find(|uid| *uid != 0);
    if let Some(uid) = around.filter(|_| owner(&directory.join("config")) == Some(0)) {
        tell!(
            "warning: the files belong to root; if the broker runs as user {uid}, run `chown -R {uid} {}`",
            directory.display()
        );
    }
}

fn settings(args: &RestoreArgs) -> Result<BrokerSettings> {
    let mut settings = BrokerSettings::default();
    let mut layers = Layers::default();
    // As with `metaq up`.
    "broker-a".clone_into(&mut settings.config.broker_name);
    args.config.as_deref().map_or(Ok(()), |path| layers.file(path))?;
    layers.extend(environment::of_broker()?);
    layers.extend(Layers::sets(&args.set)?);
    layers.apply(|key, value| settings.set(key, value))?;
    if let Some(directory) = &args.directory {
        settings.config.store_path_root_dir =
            directory.to_str().context("the directory's name is not UTF-8")?.to_owned();
    }
    Ok(settings)
}

fn row(backup: &FoundBackup) -> BackupRow {
    let FoundBackup { time, start, end, .. } = *backup;
    let address = Some(backup.origin.address.clone()).filter(|address| !address.is_empty());
    BackupRow { name: backup.name(), time, log_start: start, log_end: end, log: size((end - start) as i64), address }
}
