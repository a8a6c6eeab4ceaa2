//! `metaq cluster kv`: the key-value table of the NameServers.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::cli::connect::{run as run_on, Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::fail::Failure;
use crate::cli::show::{confirmed, count, Cell, ConfirmArgs, ListArgs, Listing, Plan};

/// The NameServers' key-value table (KV config): list, put, delete
#[derive(Debug, Args)]
pub struct KvArgs {
    #[command(subcommand)]
    command: KvCommand,
}

#[derive(Debug, Subcommand)]
enum KvCommand {
    /// List the keys and values of a namespace
    List {
        #[command(flatten)]
        of: Namespace,
        #[command(flatten)]
        list: ListArgs,
    },
    /// Set a key on every NameServer
    Put {
        #[command(flatten)]
        of: Namespace,
        /// The key
        key: String,
        /// Its value
        value: String,
    },
    /// Delete a key on every NameServer
    Delete {
        #[command(flatten)]
        of: Namespace,
        /// The key
        key: String,
        #[command(flatten)]
        confirm: ConfirmArgs,
        #[command(flatten)]
        list: ListArgs,
    },
}

#[derive(Debug, Args)]
struct Namespace {
    /// Namespace, such as ORDER_TOPIC_CONFIG
    namespace: String,
    #[command(flatten)]
    cluster: ClusterArgs,
}

/// Runs `metaq cluster kv`.
pub fn run(args: KvArgs) -> Result<ExitCode> {
    match args.command {
        KvCommand::List { of, list } => run_on(&of.cluster, async |cluster| {
            cluster.screen.list(&listing(&cluster, &of.namespace, None).await?, &list)?;
            Ok(ExitCode::SUCCESS)
        }),
        KvCommand::Put { of, key, value } => run_on(&of.cluster, async |cluster| {
            refuse_narrowed(&cluster)?;
            cluster.admin.put_kv(&of.namespace, &key, &value).await?;
            tell!("set `{key}` in `{}` on {}", of.namespace, nameservers(&cluster));
            Ok(ExitCode::SUCCESS)
        }),
        KvCommand::Delete { of, key, confirm, list } => run_on(&of.cluster, async |cluster| {
            refuse_narrowed(&cluster)?;
            // No error if it is missing: another NameServer may still have it.
            let changes = listing(&cluster, &of.namespace, Some(&key)).await?;
            let what = format!("`{key}` in `{}` on {}", of.namespace, nameservers(&cluster));
            if confirmed(&cluster.screen, &Plan { what: format!("delete {what}"), changes }, confirm, &list)? {
                cluster.admin.delete_kv(&of.namespace, &key).await?;
                tell!("deleted {what}");
            }
            Ok(ExitCode::SUCCESS)
        }),
    }
}

fn refuse_narrowed(cluster: &Cluster) -> Result<(), Failure> {
    if cluster.is_narrowed() {
        return Err(Failure::usage("all clusters share the KV config").hint("leave out `--cluster` and `--broker`"));
    }
    Ok(())
}

fn nameservers(cluster: &Cluster) -> String {
    count(cluster.admin.nameservers().len() as i64, "NameServer")
}

async fn listing(cluster: &Cluster, namespace: &str, only: Option<&str>) -> Result<Listing> {
    let mut listing = Listing::new(&[("key", "KEY"), ("value", "VALUE")], "no keys");
    for (key, value) in cluster.admin.kv_pairs(namespace).await? {
        if only.is_none_or(|only| only == key) {
            listing.push(vec![Cell::text(key), Cell::text(value)]);
        }
    }
    Ok(listing)
}
