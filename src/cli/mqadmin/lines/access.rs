//! The output of the `mqadmin` commands that list users and their rights.

use anyhow::Result;

use super::table::{Table, list_text, or_null};
use crate::admin::users::{self, ListUsers};
use crate::admin::{Cluster, rights};

/// RocketMQ's tool prints the password in this column, but metaq's brokers never return one.
const HIDDEN: &str = "******";

pub(super) async fn users(cluster: Cluster, args: ListUsers) -> Result<()> {
    let users = users::list(cluster, args).await?;
    if users.is_empty() {
        return Ok(());
    }
    let table = Table::begin("  ", [("#UserName", -16), ("#Password", -22), ("#UserType", -22), ("#UserStatus", 0)]);
    for it in users {
        let user_type = if it.r#type == "super" { "Super" } else { "Normal" };
        let status = if it.enabled { "enable" } else { "disable" };
        table.row([&or_null(it.user), &HIDDEN, &user_type, &status]);
    }
    Ok(())
}

pub(super) async fn rights(cluster: Cluster, args: ListUsers) -> Result<()> {
    let entries = rights::list(cluster, args).await?;
    if entries.is_empty() {
        return Ok(());
    }
    let table = Table::begin(
        "  ",
        [
            ("#Subject", -16),
            ("#PolicyType", -10),
            ("#Resource", -22),
            ("#Actions", -20),
            ("#SourceIp", -24),
            ("#Decision", 0),
        ],
    );
    for it in entries {
        let subject = format!("User:{}", it.user);
        let from = or_null((!it.from.is_empty()).then(|| list_text(&it.from)));
        table.row([&subject, &it.policy, &it.resource, &list_text(&it.actions), &from, &it.decision]);
    }
    Ok(())
}
