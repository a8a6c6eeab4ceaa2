//! The settings that a slave copies from its elected master: a drain, an unfinished retirement, and the promised
//! settings that requests have changed.

use std::sync::atomic::Ordering;

use anyhow::Result;

use crate::actors::failover::Failover;
use crate::actors::state::{Node, SettingsError, Tables};
use crate::broker::table_copy::News;
use crate::config::{promises, properties, retirement};
use crate::env::Canary;
use crate::proto::body::permission::WRITE;

/// When this returns `Ok`, they are saved.
pub(super) async fn follow(node: &Node, tables: &Tables, failover: &Failover, news: &News) -> Result<()> {
    let own = node.settings();
    if news.writable.is_some_and(|writable| writable != own.config.is_writable()) {
        crate::sometimes!("a slave copied a drain or its end");
        let permission = own.config.broker_permission ^ WRITE;
        take(tables, "brokerPermission", &permission.to_string()).await?;
    }
    if let Some(line) = news.retirement.as_ref().filter(|line| **line != own.extra.unfinished_retirement) {
        crate::sometimes!("a slave copied the state of an unfinished retirement");
        take(tables, retirement::KEY, line).await?;
    }
    if let Some(of_group) = news.group_settings.as_ref().filter(|_| !node.env.canary(Canary::SettingsNotCopied)) {
        for (key, value) in promises::to_take(&own.config, &own.stored_promises, of_group) {
            crate::sometimes!("a slave took a promised setting from its master");
            take(tables, &key, &value).await?;
        }
        failover.group_settings.change(|values| values.clone_from(of_group)).await?;
    }
    let promises_less = promises::is_less(&node.settings().promises, &news.promises);
    failover.promises_less.store(promises_less, Ordering::Relaxed);
    Ok(())
}

/// Changes a setting as a request does.
async fn take(tables: &Tables, key: &str, value: &str) -> Result<()> {
    let mut text = String::new();
    properties::write(&mut text, key, value);
    match tables.flusher.update_settings(text).await? {
        Ok(_) => tracing::info!(key, value, "copied a setting from the master"),
        // `configBlackList` pins this member's value, or its other settings rule this one out. `metaq cluster health`
        // shows the difference.
        Err(SettingsError::Refused(_)) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}
