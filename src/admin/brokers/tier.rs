//! `metaq tier status`, `flush` and `check`: the masters' object storage.

use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::target::{self, Target};
use crate::admin::each_broker::of_broker;
use crate::admin::text::{seconds, size, span};
use crate::admin::{Cluster, Failure, NoArgs, Partial, note, record};
use crate::client::Error;
use crate::env::{Millis, Retry};
use crate::proto::remoting::response;
use crate::proto::tier::{TierOrder, TierStatus};

const POLL_EVERY: Duration = Duration::from_millis(100);

record! {
    /// The object storage status of one master.
    BucketStatus, "no broker has a tieredStoreUrl";
    broker: String, "BROKER";
    url: String, "";
    /// The store's id. Its objects are under `CLUSTER/BROKER/ID/`.
    id: Option<String>, "ID";
    is_read_only: bool, "";
    bytes: u64, "";
    /// Display text: the size of the objects in the bucket.
    size: String, "IN BUCKET";
    ranges: u64, "";
    /// Bytes of the commit log that are not packed yet.
    lag_bytes: u64, "";
    lag: String, "LAG";
    backups: u64, "BACKUPS";
    newest_backup: Option<Millis>, "NEWEST BACKUP";
    /// How long ago a backup last held everything.
    backup_age_millis: Option<u64>, "";
    backup_age: Option<String>, "AGE";
    /// `ok`, `read-only` or `failing`.
    state: &'static str, "STATE";
    errors: Vec<String>, "";
    /// The number of requests to the bucket since the broker started.
    requests: u64, "";
    bytes_read: u64, "";
    bytes_written: u64, "";
}

record! {
    BucketCheck, "no broker has a tieredStoreUrl";
    broker: String, "BROKER";
    objects: u64, "OBJECTS";
    /// Objects that are missing or corrupt.
    damaged: u64, "DAMAGED";
    /// The problem with each of the first 100 damaged objects.
    findings: Vec<String>, "";
    /// Objects that were damaged, and have been written again from the local log.
    repaired: u64, "REPAIRED";
    /// Objects that the catalog does not know.
    orphans: u64, "ORPHANS";
    orphan_bytes: u64, "";
    orphan_size: String, "THEIR SIZE";
    orphans_deleted: u64, "DELETED";
    /// The catalog was corrupt, and has been rebuilt from the objects.
    is_rebuilt: bool, "";
}

#[derive(Debug, Args)]
pub struct FlushTier {
    /// Give up when the broker has uploaded nothing for this long
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = seconds)]
    timeout: Duration,
}

#[derive(Debug, Args)]
pub struct CheckTier {
    /// Download every object and verify its checksums
    #[arg(long)]
    deep: bool,
    /// Delete objects that the catalog does not know and that are older than a day
    #[arg(long)]
    delete_orphans: bool,
}

pub async fn status(cluster: Cluster, _: NoArgs) -> Result<Vec<BucketStatus>> {
    let mut rows = Vec::new();
    for (master, status) in masters(&cluster).await? {
        for error in status.errors.iter().chain(&status.notices) {
            cluster.closing_note(format!("warning: {}: {error}", master.name));
        }
        rows.push(row(&master, status));
    }
    Ok(rows)
}

/// Returns once each master has a backup of all that it had acknowledged before.
pub async fn flush(cluster: Cluster, args: FlushTier) -> Result<Vec<BucketStatus>> {
    let mut rows = Vec::new();
    for master in some_masters(&cluster).await? {
        let asked = of_broker(&master.name, cluster.admin.order_tier(&master.address, TierOrder::Flush).await)?;
        let mut progress = cluster.progress("bytes uploaded", asked.lag_bytes);
        let mut written = asked.bytes_written;
        let mut retry = Retry::every(&cluster.env.clock, POLL_EVERY).within(args.timeout);
        let done = loop {
            retry.pause().await;
            let status = poll(&cluster, &master, &asked).await?;
            if status.flushes_done >= asked.flushes_asked {
                break status;
            }
            progress(asked.lag_bytes.saturating_sub(status.lag_bytes));
            if std::mem::replace(&mut written, status.bytes_written) != written {
                retry.reset();
            } else if retry.is_over() {
                let why =
                    status.errors.first().map_or("the log is not confirmed, or the bucket is slow", |error| error);
                return Err(Failure::unreachable(format!("{} has made no new backup: {why}", master.name)).into());
            }
        };
        rows.push(row(&master, done));
    }
    Ok(rows)
}

pub async fn check(cluster: Cluster, args: CheckTier) -> Result<Partial<Vec<BucketCheck>>> {
    let mut rows = Vec::new();
    let order = TierOrder::Check { is_deep: args.deep, deletes_orphans: args.delete_orphans };
    for master in some_masters(&cluster).await? {
        let asked = of_broker(&master.name, cluster.admin.order_tier(&master.address, order.clone()).await)?;
        let mut progress = (0, cluster.progress("objects", 0));
        let mut retry = Retry::every(&cluster.env.clock, POLL_EVERY);
        let report = loop {
            retry.pause().await;
            let report = poll(&cluster, &master, &asked).await?.check.unwrap_or_default();
            if report.is_done {
                break report;
            }
            if progress.0 != report.objects {
                progress = (report.objects, cluster.progress("objects", report.objects));
            }
            (progress.1)(report.checked);
        };
        if let Some(error) = report.error {
            return Err(Failure::refused(format!("{}: {error}", master.name)).into());
        }
        if report.is_rebuilt {
            note!(cluster, "{}: the catalog was corrupt, and has been rebuilt from the objects", master.name);
        }
        for finding in &report.findings {
            note!(cluster, "warning: {}: {finding}", master.name);
        }
        rows.push(BucketCheck {
            broker: master.name,
            objects: report.objects,
            damaged: report.damaged,
            findings: report.findings,
            repaired: report.repaired,
            orphans: report.orphans,
            orphan_bytes: report.orphan_bytes,
            orphan_size: size(report.orphan_bytes as i64),
            orphans_deleted: report.orphans_deleted,
            is_rebuilt: report.is_rebuilt,
        });
    }
    let failure = Failure::refused("objects are missing or corrupt")
        .hint("put them back from a copy of the bucket, or move the groups past them with `metaq group reset`")
        .hint("a read that fails names the topic, the queue and the offsets");
    Ok(Partial {
        outcome: if rows.iter().any(|row| row.damaged > 0) { Err(failure.into()) } else { Ok(()) },
        data: rows,
    })
}

pub(super) async fn masters(cluster: &Cluster) -> Result<Vec<(Target, TierStatus)>> {
    let mut all = Vec::new();
    for mut master in target::brokers(cluster, target::ALL, false).await? {
        let name = master.name.clone();
        let read = async |address: &str| match cluster.admin.tier_status(address).await {
            Err(Error::Refused { code: response::REQUEST_CODE_NOT_SUPPORTED, .. }) => Ok(None),
            status => of_broker(&name, status).map(Some),
        };
        let status = master.read(cluster, read).await?;
        if let Some(status) = status.filter(|status| !status.url.is_empty()) {
            all.push((master, status));
        }
    }
    Ok(all)
}

async fn some_masters(cluster: &Cluster) -> Result<Vec<Target>> {
    let all: Vec<_> = masters(cluster).await?.into_iter().map(|(master, _)| master).collect();
    if all.is_empty() {
        return Err(Failure::not_found("no broker has a tieredStoreUrl").into());
    }
    Ok(all)
}

async fn poll(cluster: &Cluster, master: &Target, asked: &TierStatus) -> Result<TierStatus> {
    let status = of_broker(&master.name, cluster.admin.tier_status(&master.address).await)?;
    if status.run != asked.run {
        return Err(
            Failure::unreachable(format!("{} has restarted or changed its master; try again", master.name)).into()
        );
    }
    Ok(status)
}

fn row(master: &Target, status: TierStatus) -> BucketStatus {
    BucketStatus {
        broker: master.name.clone(),
        state: match (status.errors.is_empty(), status.is_read_only) {
            (false, _) => "failing",
            (true, true) => "read-only",
            (true, false) => "ok",
        },
        url: status.url,
        id: status.id,
        is_read_only: status.is_read_only,
        bytes: status.bytes,
        size: size(status.bytes as i64),
        ranges: status.ranges,
        lag_bytes: status.lag_bytes,
        lag: size(status.lag_bytes as i64),
        backups: status.backups,
        newest_backup: status.newest_backup,
        backup_age_millis: status.backup_age_ms,
        backup_age: status.backup_age_ms.map(|age| span(age as i64)),
        errors: status.errors,
        requests: status.requests,
        bytes_read: status.bytes_read,
        bytes_written: status.bytes_written,
    }
}
