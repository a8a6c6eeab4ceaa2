//! The settings that a slave copies from its elected master: whether it is drained of sends, an unfinished retirement
//! of the replica group, and run-time changes of the settings that all members must share.

use std::sync::atomic::Ordering;

use anyhow::{Result, bail};

use crate::actors::failover::Failover;
use crate::actors::ha::{HaState, SettingsCopy};
use crate::actors::state::{Node, SettingsError, Tables};
use crate::broker::table_copy::TableChanges;
use crate::config::promises::{self, Values};
use crate::config::{properties, retirement, shared};
use crate::env::Canary;
use crate::ha::member::messages::StartRefusal;
use crate::proto::body::permission::{READ, WRITE};
use crate::store::Store;

/// Applies the master's settings from `news`. When this returns `Ok`, they are saved.
pub(super) async fn follow(node: &Node, tables: &Tables, failover: &Failover, news: &TableChanges) -> Result<()> {
    let own = node.settings();
    if news.writable != own.config.is_writable() || news.unreadable == own.config.is_readable() {
        crate::sometimes!("a slave copied a drain or its end");
        let write = if news.writable { WRITE } else { 0 };
        let read = if news.unreadable { 0 } else { READ };
        let permission = (own.config.broker_permission & !(READ | WRITE)) | read | write;
        take(tables, &[("brokerPermission", &permission.to_string())]).await?;
    }
    if news.retirement != own.config.unfinished_retirement {
        crate::sometimes!("a slave copied the state of an unfinished retirement");
        take(tables, &[(retirement::KEY, &news.retirement)]).await?;
    }
    if !node.env.canary(Canary::SettingsNotCopied) {
        let mut of_group = news.group_settings.clone();
        if failover.standby.is_some() {
            of_group = shared::for_another_site(of_group);
        }
        take_of_group(tables, &shared::to_take(&own.config, &own.stored_shared, &of_group)).await?;
        failover.group_settings.change(|values| *values = of_group).await?;
    }
    let promises_less = promises::is_less(&node.settings().promises, &news.promises);
    failover.promises_less.store(promises_less, Ordering::Relaxed);
    if let Some(copy) = &failover.standby {
        // A take-over starts the store again, with the saved values.
        *copy.weaker_settings.lock() =
            promises::weaker_keys(&node.settings().stored_promises, &news.promises).collect();
    }
    Ok(())
}

/// Fails the broker if its new store is configured with another segment size than the master's, since it could not
/// replicate the log.
pub(super) fn check_segment_size(store: &Store, failover: &Failover, news: &TableChanges) -> Result<()> {
    let own = store.segment_size();
    let of_master = news.segment_size;
    if of_master == own || store.may_change_segment_size() {
        return Ok(());
    }
    let reason = format!(
        "this member has mappedFileSizeCommitLog={own}, but its master has {of_master}: set that size, keep its \
         folder under another name, and start it again"
    );
    failover.fail_as_refused(StartRefusal::WrongSetup, reason.clone());
    bail!("{reason}")
}

/// Called after the first [`follow`] since the store was opened. Fails if a copied setting needs a restart, as it may
/// for a member that was down or wiped. That member acknowledges nothing, and so cannot join the in-sync set, until it
/// reopens its store.
pub(super) fn finish_first_copy(node: &Node, ha: &HaState) -> Result<()> {
    let settings = node.settings();
    if settings.promises != settings.stored_promises {
        ha.set_settings_copy(SettingsCopy::AwaitsReopening);
        bail!("this member first opens its store again, with the settings of its replica group");
    }
    ha.set_settings_copy(SettingsCopy::InEffect);
    Ok(())
}

/// Makes this slave open its store again if the master of `epoch` runs with delay levels that the slave has only saved.
/// Otherwise the slave's consume queues would give that master's messages the old delays.
pub(super) fn check_delay_levels(node: &Node, ha: &HaState, news: &TableChanges, epoch: i32) -> Result<()> {
    let settings = node.settings();
    let pending = promises::pending_delay_levels(&settings.promises, &settings.stored_promises);
    if pending.is_some() && pending == news.promises.get(promises::DELAY_LEVELS) {
        ha.set_settings_copy(SettingsCopy::AwaitsReopening);
        bail!("this member first opens its store again, with the delay levels of its master");
    }
    ha.set_levels_checked(epoch);
    Ok(())
}

/// Takes the replica group's values together, since some are valid only in combination. If this member refuses them,
/// it takes each one that it can.
async fn take_of_group(tables: &Tables, values: &Values) -> Result<()> {
    if values.is_empty() {
        return Ok(());
    }
    crate::sometimes!("a slave took a shared setting from its master");
    let pairs = Vec::from_iter(values.iter().map(|(key, value)| (key.as_str(), value.as_str())));
    if !take(tables, &pairs).await? && pairs.len() > 1 {
        for pair in pairs {
            take(tables, &[pair]).await?;
        }
    }
    Ok(())
}

/// Changes and saves settings, as an operator's request would. Returns whether they were accepted.
async fn take(tables: &Tables, pairs: &[(&str, &str)]) -> Result<bool> {
    let mut text = String::new();
    for (key, value) in pairs {
        properties::write(&mut text, key, value);
    }
    match tables.flusher.update_settings(text).await? {
        Ok(update) => {
            for (key, value) in pairs {
                let needs_restart = update.at_next_start.iter().any(|waiting| waiting == key);
                tracing::info!(key, value, needs_restart, "copied a setting from the master");
            }
            Ok(true)
        }
        // The slave keeps its own value if `configBlackList` forbids the change, or the master's value conflicts with
        // its other settings. `metaq cluster health` shows the difference.
        Err(SettingsError::Refused(_)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::members_for_tests::TestBroker;

    const RETIREMENT: &str = "broker retire broker-a --abandon";
    const RETENTION: (&str, &str) = ("fileReservedTime", "720");
    const REFUSED: (&str, &str) = ("sessionsMax", "0");

    /// The response of a master that takes sends, and whose replica group has these settings.
    fn master_with(of_group: &[(&str, &str)]) -> TableChanges {
        let group_settings = of_group.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        TableChanges { writable: true, group_settings, ..TableChanges::default() }
    }

    async fn copy(broker: &TestBroker, failover: &Failover, news: &TableChanges) -> Result<()> {
        follow(&broker.backend.node, &broker.backend.tables, failover, news).await
    }

    #[tokio::test]
    async fn a_slave_closes_with_its_master_and_a_standby_stays_open_when_the_other_site_closes() {
        let broker = TestBroker::alone().await;
        let node = &broker.backend.node;
        let site = master_with(&[("startAcceptSendRequestTimeStamp", "9999999999999")]);
        let standby = broker.detached_failover(Some(Default::default()));
        copy(&broker, &standby, &site).await.unwrap();
        assert_eq!(node.settings().config.start_accept_send_request_timestamp, 0);

        let slave = broker.detached_failover(None);
        let closed = TableChanges { unreadable: true, retirement: RETIREMENT.to_owned(), ..site };
        copy(&broker, &slave, &closed).await.unwrap();
        let own = node.settings();
        assert_eq!(own.config.start_accept_send_request_timestamp, 9_999_999_999_999);
        assert_eq!(own.config.unfinished_retirement, RETIREMENT);
        assert!(own.config.is_writable() && !own.config.is_readable());
        broker.stop().await;
    }

    #[tokio::test]
    async fn a_slave_that_refuses_one_setting_of_its_group_takes_the_others() {
        let broker = TestBroker::alone().await;
        let failover = broker.detached_failover(None);
        copy(&broker, &failover, &master_with(&[RETENTION, REFUSED])).await.unwrap();
        assert_eq!(broker.backend.node.settings().config.file_reserved_time, 720);
        broker.stop().await;
    }

    #[tokio::test]
    async fn a_slave_acknowledges_no_setting_that_it_could_not_save() {
        let broker = TestBroker::alone().await;
        let failover = broker.detached_failover(None);
        let disk = &broker.backend.node.env.disk;
        let obstacle = broker.data.path().join("config/broker.overrides.properties");
        disk.create_dir_all(&obstacle).unwrap();
        for news in [
            TableChanges { writable: false, ..master_with(&[]) },
            TableChanges { retirement: RETIREMENT.to_owned(), ..master_with(&[]) },
            master_with(&[RETENTION]),
            master_with(&[RETENTION, REFUSED]),
        ] {
            assert!(copy(&broker, &failover, &news).await.is_err(), "{news:?}");
        }
        disk.remove_dir_all(&obstacle).unwrap();

        let obstacle = broker.data.path().join("config/groupSettings.json.tmp");
        disk.create_dir_all(&obstacle).unwrap();
        let news = master_with(&[RETENTION]);
        assert!(copy(&broker, &failover, &news).await.is_err());
        disk.remove_dir_all(&obstacle).unwrap();
        copy(&broker, &failover, &news).await.unwrap();
        broker.stop().await;
    }
}
