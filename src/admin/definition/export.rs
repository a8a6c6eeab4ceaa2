//! `metaq cluster export`: writes the cluster's topics, consumer groups and users as a definition file.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;
use serde::Serialize;

use super::file::written;
use super::inventory::{Inventory, is_application_topic, users_of};
use crate::admin::brokers::import::Kind;
use crate::admin::text::data_line;
use crate::admin::{Cluster, Failure, Needs};
use crate::client::Error;
use crate::config::yaml;
use crate::proto::remoting::response;

#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Write only these, as the JSON array that `metaq cluster import` reads
    #[arg(value_enum)]
    kind: Option<Kind>,
    /// Write JSON instead of YAML
    #[arg(long)]
    json: bool,
    /// Leave out the users and their rights, which need `Get` on the cluster
    #[arg(long)]
    without_users: bool,
}

/// Returns the text of the definition file.
pub async fn export(cluster: Cluster, args: ExportArgs) -> Result<String> {
    let mut all = Vec::new();
    let has_users = args.kind.is_none() && !args.without_users;
    for broker in cluster.every_group(Needs::Tables).await? {
        let mut has = Inventory::of(&cluster, &broker).await?.before_pauses();
        if has_users {
            match users_of(&cluster, &broker).await {
                Err(error) if error.downcast_ref::<Error>().and_then(Error::code) == Some(response::NO_PERMISSION) => {
                    let failure = Failure::refused(format!("the users cannot be exported: {error}"));
                    return Err(failure.hint("`--without-users` leaves them out").into());
                }
                users => has.users = users?,
            }
        }
        all.push((broker.broker_name, has));
    }
    let all: Vec<_> = all.iter().map(|(broker, has)| (broker.as_str(), has)).collect();
    let each = || all.iter().map(|(_, has)| has);
    let text = match args.kind {
        Some(Kind::Topics) => {
            agreed("topic", each().flat_map(|has| &has.topics).filter(|(name, _)| is_application_topic(name)))
        }
        Some(Kind::Groups) => {
            agreed("group", each().flat_map(|has| &has.groups).map(|(name, group)| (name, &group.config)))
        }
        None if args.json => Ok(serde_json::to_string_pretty(&written(&all))? + "\n"),
        None => Ok(yaml::write(&written(&all))?),
    };
    text.map(|text| with_escapes(&text))
}

/// Escapes the characters that would reorder or hide text when the file is reviewed.
pub(super) fn with_escapes(text: &str) -> String {
    text.lines().map(|line| data_line(line) + "\n").collect()
}

/// Writes the entries as a JSON array. Fails if brokers differ in an entry, which an array cannot express.
fn agreed<'a, T: PartialEq + Serialize + 'a>(
    noun: &str,
    all: impl Iterator<Item = (&'a String, &'a T)>,
) -> Result<String> {
    let mut entries = BTreeMap::new();
    for (name, entry) in all {
        if *entries.entry(name).or_insert(entry) != entry {
            crate::sometimes!("an export of brokers that differ was refused");
            return Err(Failure::refused(format!("the brokers differ in {noun} `{name}`"))
                .hint("choose one with `--broker NAME`")
                .into());
        }
    }
    Ok(serde_json::to_string_pretty(&Vec::from_iter(entries.values()))? + "\n")
}
