//! `metaq store`: offline tools. `check` verifies every byte of a stopped broker's store, metaq's or Apache's.

mod parked;
mod recover;
mod restore;
mod unfinished_groups;
mod settings;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand};
use serde_json::json;

use self::settings::StoreSettings;
use crate::cli::support::EXIT_REFUSED;
use crate::cli::support::output::{say, tell};
use crate::env::real::process::owner;
use crate::env::{Disk, real};
use crate::proto::message::DelayLevels;
use crate::store::check::{CheckOptions, CheckReport, Severity, check_store};
use crate::store::recovery::unserved;
use crate::store::{OpenError, format};

/// Arguments of `metaq store`.
#[derive(Debug, Args)]
pub struct StoreArgs {
    #[command(subcommand)]
    command: StoreCommand,
}

#[derive(Debug, Subcommand)]
enum StoreCommand {
    /// Verify every record, queue entry and index entry of a stopped broker's store; exit code 1 on corruption
    ///
    /// The store is not modified. There are three kinds of finding:
    ///
    ///   corruption         bytes differ from what a broker wrote, or point nowhere
    ///   repaired at start  data derived from the log is missing and will be rebuilt
    ///   note               for information only
    ///
    /// After an unclean shutdown, a torn write at the end of the log is not
    /// corruption: recovery truncates it. After a clean shutdown it is corruption,
    /// because complete records were there. The next start truncates it in both cases.
    ///
    /// If there is corruption, back up the directory first. Then, if it is in
    ///
    ///   commitlog      start the broker: it keeps every readable message
    ///   consumequeue   move `queueTable` and `queueTable.bak` away and start the
    ///                  broker: it checks every entry against the log
    ///   index          move `index` away and start the broker: it rebuilds the index
    ///
    /// Apache RocketMQ data that metaq cannot serve is reported as REFUSED, also with
    /// exit code 1. The broker reports any other obstacle itself when it starts.
    #[command(verbatim_doc_comment)]
    Check(CheckArgs),
    Parked(parked::ParkedArgs),
    Recover(recover::RecoverArgs),
    Restore(restore::RestoreArgs),
}

#[derive(Debug, Args)]
struct CheckArgs {
    /// The broker's store directory (storePathRootDir), which contains `commitlog` and `consumequeue`
    #[arg(value_name = "DIR", required_unless_present = "config")]
    directory: Option<PathBuf>,
    /// Read paths, delay levels and checksum settings from this broker.conf; other arguments override it
    #[arg(short, long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Commit log directory, if it is not in the store (storePathCommitLog)
    #[arg(long, value_name = "DIR")]
    commit_log: Option<PathBuf>,
    /// The broker's delay levels (messageDelayLevel), if they were changed and are not saved in the store
    #[arg(long, value_name = "LEVELS")]
    delay_levels: Option<String>,
    /// Require a property checksum at the end of each record (enabledAppendPropCRC)
    #[arg(long)]
    property_crc: bool,
    /// Maximum number of findings to list per kind; all are counted
    #[arg(long, value_name = "N", default_value_t = 100)]
    max: usize,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs `metaq store`.
pub fn run(args: StoreArgs) -> Result<ExitCode> {
    match args.command {
        StoreCommand::Check(args) => check(args),
        StoreCommand::Parked(args) => parked::run(&args),
        StoreCommand::Recover(args) => recover::run(args),
        StoreCommand::Restore(args) => restore::run(args),
    }
}

fn check(args: CheckArgs) -> Result<ExitCode> {
    let env = real::env();
    let disk = env.disk.clone();
    let mut file = StoreSettings::read(&*disk, args.config.as_deref())?;
    let directory = &match args.directory {
        Some(directory) => directory,
        None => file.root()?,
    };
    format::check(&*disk, directory)?;
    let unsaved_levels = file.delay_levels().map(str::to_owned);
    if let Err(error) = file.add_saved(&env, directory, args.config.is_some()) {
        tell!("warning: the settings that are saved in the store are left out: {error:#}");
    }
    let log_directory = args.commit_log.or(file.commit_log()).unwrap_or_else(|| directory.join("commitlog"));
    if !disk.exists(&log_directory) && !disk.exists(&directory.join("consumequeue")) {
        if let Err(error) = disk.read_dir(directory)
            && error.kind() == std::io::ErrorKind::PermissionDenied
        {
            bail!("cannot read {}: {error}; run this as the store's owner", directory.display());
        }
        bail!("there is no store in {}: neither `commitlog` nor `consumequeue`", directory.display());
    }
    let _lock = lock(&*disk, directory)?;

    let refused = match unserved::check(&disk, directory, &log_directory) {
        Ok(()) => None,
        Err(refused @ OpenError::Unserved { .. }) => Some(refused),
        Err(error) => return Err(error.into()),
    };
    let check_with = |levels: Option<&str>| -> Result<CheckReport> {
        let delay_levels = match levels {
            Some(levels) => DelayLevels::parse(levels).with_context(|| format!("the delay levels `{levels}`"))?,
            None => DelayLevels::default(),
        };
        let options = CheckOptions {
            commit_log_directory: Some(log_directory.clone()),
            property_crc: args.property_crc || file.property_crc(),
            findings_max: args.max,
            ..CheckOptions::new(delay_levels)
        };
        check_store(&disk, directory, &options)
            .with_context(|| format!("the store in {} cannot be read", directory.display()))
    };
    let mut report = check_with(args.delay_levels.as_deref().or(file.delay_levels()))?;
    // Saved levels take effect only at a start, so the broker may still have run with the others.
    let has_saved_levels = args.delay_levels.is_none() && file.delay_levels() != unsaved_levels.as_deref();
    if has_saved_levels && report.other_delays > 0 {
        let with_unsaved = check_with(unsaved_levels.as_deref())?;
        if with_unsaved.other_delays < report.other_delays {
            report = with_unsaved;
        }
    }
    if args.json {
        say!("{}", to_json(&report, refused.as_ref()));
    } else {
        print(&report, directory);
        if let Some(refused) = &refused {
            say!("REFUSED   {refused}");
            if let Some(hint) = refused.hint() {
                tell!("hint: {hint}");
            }
        }
    }
    Ok(if report.is_sound() && refused.is_none() { ExitCode::SUCCESS } else { ExitCode::from(EXIT_REFUSED) })
}

/// Takes the store's lock, so that no broker starts during the check. A folder that is read-only or has no lock file
/// needs no lock.
fn lock(disk: &dyn Disk, directory: &Path) -> Result<Option<Box<dyn crate::env::FileLock>>> {
    let path = directory.join("lock");
    if !disk.exists(&path) {
        return Ok(None);
    }
    match disk.lock(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
            bail!("a broker is running on {}: stop it first", directory.display())
        }
        other => Ok(other.ok()),
    }
}

/// Warns if the store's files belong to root, as after `sudo`, while their folder or its parent belongs to another
/// user.
fn warn_of_owner(directory: &Path) {
    let Some(uid) = directory.ancestors().take(2).filter_map(owner).find(|uid| *uid != 0) else { return };
    if ["config", "config/member.json"].iter().any(|it| owner(&directory.join(it)) == Some(0)) {
        tell!(
            "warning: files there belong to root; if the broker runs as user {uid}, run `chown -R {uid} {}`",
            directory.display()
        );
    }
}

fn print(report: &CheckReport, directory: &Path) {
    let closed = if report.closed { "cleanly closed" } else { "not closed cleanly: the next start recovers it" };
    say!("store     {}, {closed}", directory.display());
    say!(
        "log       {}, {}, bytes {} to {}",
        count(report.segments as u64, "segment", "segments"),
        count(report.records, "record", "records"),
        report.log_min.0,
        report.log_end.0
    );
    say!("queues    {}, {}", count(report.queues, "queue", "queues"), count(report.queue_entries, "entry", "entries"));
    say!(
        "index     {}, {}",
        count(report.index_files, "file", "files"),
        count(report.index_entries, "entry", "entries")
    );
    for finding in &report.findings {
        say!("{finding}");
    }
    let listed = report.findings.len() as u64;
    let found = SEVERITIES.iter().map(|severity| report.count(*severity)).sum::<u64>();
    if listed < found {
        say!("          {} more are not listed (--max)", found - listed);
    }
    let repairs = match report.count(Severity::Repairable) {
        0 => String::new(),
        repairs => format!(", {repairs} to be repaired at the next start"),
    };
    match report.count(Severity::Damage) {
        0 => say!("ok        no corruption{repairs}"),
        delays if delays == report.other_delays => {
            say!(
                "UNSURE    {} with other delay levels, no other corruption{repairs}",
                count(delays, "entry", "entries")
            );
        }
        damages => {
            say!("CORRUPT   {}{repairs}", count(damages, "finding", "findings"));
            for line in CORRUPTION_HINTS.lines() {
                tell!("{line}");
            }
        }
    }
    if report.other_delays > 0 {
        tell!(
            "hint: pass the broker's messageDelayLevel with --delay-levels LEVELS, or its settings with -c broker.conf"
        );
    }
}

const CORRUPTION_HINTS: &str = "\
hint: back up the store directory first
hint: in commitlog: start the broker; it keeps every readable message and logs what is lost
hint: in consumequeue: move `queueTable` and `queueTable.bak` away and start the broker; it repairs every entry
hint: in index: move the `index` directory away and start the broker; it rebuilds the index from the log
hint: `metaq store check --help` explains the findings";

const SEVERITIES: [Severity; 3] = [Severity::Note, Severity::Repairable, Severity::Damage];

fn count(number: u64, one: &str, many: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { many })
}

fn to_json(report: &CheckReport, refused: Option<&OpenError>) -> serde_json::Value {
    let findings = report.findings.iter().map(|finding| {
        json!({
            "severity": match finding.severity {
                Severity::Note => "note",
                Severity::Repairable => "repairable",
                Severity::Damage => "damage",
            },
            "file": finding.file.display().to_string(),
            "byte": finding.at,
            "what": finding.what,
        })
    });
    json!({
        "sound": report.is_sound(),
        "closed": report.closed,
        "segments": report.segments,
        "logMin": report.log_min.0,
        "logEnd": report.log_end.0,
        "records": report.records,
        "blanks": report.blanks,
        "queues": report.queues,
        "queueEntries": report.queue_entries,
        "indexFiles": report.index_files,
        "indexEntries": report.index_entries,
        "notes": report.count(Severity::Note),
        "repairable": report.count(Severity::Repairable),
        "damage": report.count(Severity::Damage),
        "otherDelayLevels": report.other_delays,
        "refused": refused.map(ToString::to_string),
        "findings": findings.collect::<Vec<_>>(),
    })
}
