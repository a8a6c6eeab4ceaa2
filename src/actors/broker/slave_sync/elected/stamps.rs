//! An elected master's side of [`table_copy`](crate::broker::table_copy): it numbers each table change with a stamp,
//! and waits for the in-sync set to acknowledge that stamp.

use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use futures::future::select;

use crate::actors::log_writer::NotConfirmed;
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::BrokerError;
use crate::broker::table_copy::{Commits, StillMaster, TableChangeRequest, TableChanges};

/// How often a slave's long poll checks for changes that send no notification, and for a closed connection.
const POLL_INTERVAL_MS: u64 = 500;

/// Raises the stamp, the counter of table changes. The future completes once the whole in-sync set has saved the tables
/// up to it.
pub(crate) fn stamp(replication: &Replication) -> impl Future<Output = Result<(), NotConfirmed>> + use<> {
    let quorum = replication.ha.quorum().clone();
    let stamp = quorum.tables_changed();
    replication.metadata_changed.notify_waiters();
    async move {
        match stamp {
            0 => Err(NotConfirmed),
            stamp => quorum.tables_confirmed(stamp).await,
        }
    }
}

/// For a switch-over: completes once the whole in-sync set has the current consumer offsets and delay progress.
pub(crate) async fn copy_progress(tables: &Tables, replication: &Replication) -> Result<(), NotConfirmed> {
    tables.on_reset();
    stamp(replication).await
}

/// Refuses unless this broker serves as the master of `epoch`.
pub(crate) fn check_master(
    node: &Node,
    log: &Log,
    replication: &Replication,
    epoch: i32,
) -> Result<StillMaster, BrokerError> {
    let leads = replication.ha.quorum().counted().is_some_and(|(own, _)| own == epoch);
    match leads && node.role.takes_writes() {
        true => Ok(StillMaster { run: node.incarnation as i64, log_end: log.store.end().0 }),
        false => Err(BrokerError::NotAMaster),
    }
}

/// Serves a slave's long poll: records its acknowledgement, then waits until there are table changes to return.
pub(crate) async fn news(
    (node, log, tables, replication): (&Node, &Log, &Tables, &Replication),
    question: &TableChangeRequest,
    is_closed: impl Fn() -> bool,
) -> Result<TableChanges, BrokerError> {
    let quorum = replication.ha.quorum();
    let began = node.now();
    let failover = node.member().ok_or(BrokerError::NotAMaster)?;
    let mut standing = failover.watch();
    loop {
        // Subscribe before the checks, so that no notification is missed.
        let changed = replication.metadata_changed.notified();
        standing.mark_unchanged();
        let run = check_master(node, log, replication, question.epoch)?.run;
        // Record the acknowledgement after each wait: the in-sync set ignores one from a member that it does not know
        // yet.
        if !question.is_of_standby() {
            quorum.tables_saved(question.id, question.start, question.epoch, question.stamp);
        }
        let moment = question.is_of_standby().then(|| (node.wall(), log.store.confirmed().0));
        // Read the stamp first, so that the table versions in `marks` include every change up to it.
        let stamp = quorum.tables_stamp();
        let marks = tables.table_marks();
        let waited_ms = node.now().since(began);
        let lacks_subscriptions = waited_ms >= question.rest_ms
            && question.subscriptions.is_some_and(|digest| digest != tables.clients().consumers.kept.digest());
        if question.is_due(stamp, &marks, waited_ms) || lacks_subscriptions || is_closed() {
            let seen = question.seen.filter(|seen| seen.run == run);
            let topics = seen.and_then(|seen| tables.topics().delta(seen.topics));
            let (groups, starts) = seen.and_then(|seen| tables.groups().delta(seen.groups)).unzip();
            let commits = question.commits.map(|count| Commits::of(&tables.offsets(), seen.and(Some(count))));
            let settings = node.settings();
            let subscriptions = lacks_subscriptions.then(|| tables.clients().consumers.kept.snapshot());
            return Ok(TableChanges {
                stamp,
                marks,
                log_min: log.store.min().0,
                topics,
                groups,
                starts: starts.unwrap_or_default(),
                commits,
                writable: settings.config.is_writable(),
                unreadable: !settings.config.is_readable(),
                retirement: settings.config.unfinished_retirement.clone(),
                group_settings: failover.group_settings.values(),
                promises: settings.promises.clone(),
                segment_size: log.store.segment_size(),
                subscriptions,
                moment,
            });
        }
        let rest_ms = question.rest_ms.checked_sub(waited_ms).filter(|left| *left > 0).unwrap_or(POLL_INTERVAL_MS);
        let pause = node.env.clock.sleep(Duration::from_millis(rest_ms.min(POLL_INTERVAL_MS).min(question.hold_ms())));
        select(select(pin!(changed), pin!(standing.changed())), pause).await;
    }
}
