//! `metaq cluster import`: creates or replaces many topics or groups with one request to each master.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use serde::de::DeserializeOwned;

use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::fail::Failure;
use crate::cli::show::{confirmed, count, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::proto::body::{from_slice, to_vec, SubscriptionGroupList, TopicConfigList};
use crate::proto::remoting::request;

/// Half a frame, because the request spells out the defaults that a file may omit.
const FILE_BYTES_MAX: usize = 8 << 20;

/// Create or replace the topics or groups of a JSON file on every master
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// What the file holds
    #[arg(value_enum)]
    kind: Kind,
    /// A JSON array of RocketMQ's TopicConfig or SubscriptionGroupConfig objects; omitted fields get their defaults
    file: PathBuf,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    #[command(flatten)]
    confirm: ConfirmArgs,
    #[command(flatten)]
    list: ListArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    Topics,
    Groups,
}

/// `metaq cluster import`
pub async fn import(cluster: Cluster, args: ImportArgs) -> Result<ExitCode> {
    let (noun, code, names, body): (_, _, Vec<String>, _) = match args.kind {
        Kind::Topics => {
            let body = TopicConfigList { topic_config_list: read(&cluster, &args.file)? };
            let names = body.topic_config_list.iter().map(|topic| topic.topic_name.clone()).collect();
            ("topic", request::UPDATE_AND_CREATE_TOPIC_LIST, names, to_vec(&body))
        }
        Kind::Groups => {
            let body = SubscriptionGroupList { group_config_list: read(&cluster, &args.file)? };
            let names = body.group_config_list.iter().map(|group| group.group_name.clone()).collect();
            ("group", request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, names, to_vec(&body))
        }
    };
    if names.is_empty() || names.iter().any(String::is_empty) {
        let what = format!("{} needs at least one object, each with a `{noun}Name`", args.file.display());
        return Err(Failure::usage(what).into());
    }
    let counted = count(names.len() as i64, noun);
    let mut changes = Listing::new(&[("name", "NAME")], "");
    names.into_iter().for_each(|name| changes.push(vec![Cell::text(name)]));
    let plan = Plan { what: format!("create or replace {counted}{}", cluster.place()), changes };
    if confirmed(&cluster.screen, &plan, args.confirm, &args.list)? {
        let masters = cluster.admin.change_masters_with(code, body).await?;
        tell!("created or replaced {counted} on {}", count(masters as i64, "broker"));
    }
    Ok(ExitCode::SUCCESS)
}

fn read<T: DeserializeOwned>(cluster: &Cluster, file: &Path) -> Result<Vec<T>> {
    let bytes = cluster.env.disk.read_to_end(file, FILE_BYTES_MAX + 1);
    let bytes = bytes.with_context(|| format!("cannot read {}", file.display()))?;
    if bytes.len() > FILE_BYTES_MAX {
        return Err(Failure::usage(format!("{} has more than {FILE_BYTES_MAX} bytes; split it", file.display())).into());
    }
    from_slice(&bytes).map_err(|error| Failure::usage(format!("{}: {error}", file.display())).into())
}
