//! Reports unfinished commands, from the notes that they have stored at the NameServers.

use super::HealthCheck;
use super::findings::State;
use crate::admin::Cluster;
use crate::admin::text::{Value, sentence, words};
use crate::admin::unfinished::StoredNote;
use crate::client::UNFINISHED_COMMANDS;

const ROWS_MAX: usize = 20;

/// Health warns if a command was interrupted, and has left its note at the NameServers.
pub async fn find(cluster: &Cluster, nameservers: &[&str]) -> Vec<HealthCheck> {
    let row = |(subject, value): (String, String)| {
        crate::sometimes!("health found an unfinished command");
        let line = StoredNote::parse(&value).line;
        let drop = words!("`metaq cluster kv delete {} {}`", UNFINISHED_COMMANDS, subject);
        let what = sentence!(
            "a command is unfinished: unless it is running, finish it with {0}, or leave it so with {1}",
            Value::Command(format!("metaq {line}")),
            Value::command(&drop)
        );
        HealthCheck::new("cluster", None, "-", (State::Warning, what))
    };
    cluster.admin.unfinished_commands(nameservers).await.into_iter().take(ROWS_MAX).map(row).collect()
}
