//! `metaq acl`: what users may do.

mod change;
mod check;

use std::process::ExitCode;

use anyhow::{anyhow, Result};
use clap::{Args, Subcommand};

use self::change::Edit;
use super::connect::{run as run_on, Cluster, ClusterArgs};
use super::show::{confirmed, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use super::user::ByBroker;
use super::UsageError;
use crate::access::{subject_user, Actions, Entry, PolicyType, Resource};
use crate::proto::addresses::Addresses;
use crate::proto::body::BrokerData;

/// Rights of users: list, grant, revoke, create, delete, check
///
/// An entry allows or denies actions on a resource. The most specific entry
/// decides, Deny wins a tie, and without an entry the action is denied.
///
///   metaq acl grant shop Pub Topic:Orders
///   metaq acl grant billing Sub Topic:Orders Group:billing
///   metaq acl grant audit Sub,Get 'Topic:*' --from 10.0.0.0/8
///   metaq acl grant audit All Topic:Salaries --deny
///   metaq acl check audit Sub Topic:Salaries
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub(super) struct AclArgs {
    #[command(subcommand)]
    command: AclCommand,
}

#[derive(Debug, Subcommand)]
enum AclCommand {
    /// List the entries of all users, or of one
    List {
        /// User name
        name: Option<String>,
        #[command(flatten)]
        list: ListArgs,
        #[command(flatten)]
        cluster: ClusterArgs,
    },
    /// Add actions to a user's entries for resources
    Grant(NewEntries),
    /// Take actions out of a user's entries for exactly these resources
    Revoke {
        #[command(flatten)]
        rights: Rights,
        /// Take them out of Deny entries instead of Allow entries
        #[arg(long)]
        deny: bool,
    },
    /// Replace a user's entries for resources, as `mqadmin createAcl` does
    Create(NewEntries),
    /// Delete a user's entries for resources, or all of them
    Delete {
        /// User name
        name: String,
        /// Resources, exactly as the entries have them (default: all)
        #[arg(value_name = "RESOURCE")]
        resources: Vec<Resource>,
        #[command(flatten)]
        confirm: ConfirmArgs,
        #[command(flatten)]
        list: ListArgs,
        #[command(flatten)]
        cluster: ClusterArgs,
    },
    Check(check::CheckArgs),
}

#[derive(Debug, Args)]
struct Rights {
    /// User name
    name: String,
    /// Actions, separated by `,`: Pub, Sub, Create, Update, Delete, Get, List or All
    #[arg(value_parser = actions)]
    actions: Actions,
    /// Topic:NAME, Group:NAME, Cluster:NAME or `*`; a name may end in `*`
    #[arg(value_name = "RESOURCE", required = true)]
    resources: Vec<Resource>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Debug, Args)]
struct NewEntries {
    #[command(flatten)]
    rights: Rights,
    /// Deny the actions instead of allowing them
    #[arg(long)]
    deny: bool,
    /// Only for clients at these addresses or networks, separated by `,`
    #[arg(long, value_name = "ADDRESSES")]
    from: Option<Addresses>,
}

fn actions(text: &str) -> Result<Actions, String> {
    Actions::parse(&text.split(',').collect::<Vec<_>>())
}

impl NewEntries {
    fn entry(&self, resource: &Resource) -> Entry {
        let (actions, from) = (self.rights.actions, self.from.clone().unwrap_or_default());
        Entry { policy: PolicyType::Custom, resource: resource.clone(), actions, from, allows: !self.deny }
    }

    fn apply(&self, edit: fn(Entry) -> Edit) -> Result<ExitCode> {
        if self.from.as_ref().is_some_and(Addresses::is_empty) {
            return Err(UsageError("`--from` names no address".to_owned()).into());
        }
        let edits: Vec<Edit> = self.rights.resources.iter().map(|resource| edit(self.entry(resource))).collect();
        run_on(&self.rights.cluster, async |cluster| change::apply(&cluster, &self.rights.name, &edits).await)
    }
}

/// Runs `metaq acl`.
pub(super) fn run(args: AclArgs) -> Result<ExitCode> {
    match args.command {
        AclCommand::List { name, list, cluster } => run_on(&cluster, async |cluster| {
            cluster.screen.list(&listing(&cluster, name.as_deref(), &[]).await?, &list)?;
            Ok(ExitCode::SUCCESS)
        }),
        AclCommand::Grant(args) => args.apply(Edit::Add),
        AclCommand::Create(args) => args.apply(Edit::Replace),
        AclCommand::Revoke { rights: Rights { name, actions, resources, cluster }, deny } => {
            let edits: Vec<Edit> =
                resources.into_iter().map(|resource| Edit::Remove { resource, actions, allows: !deny }).collect();
            run_on(&cluster, async |cluster| change::apply(&cluster, &name, &edits).await)
        }
        AclCommand::Delete { name, resources, confirm, list, cluster } => run_on(&cluster, async |cluster| {
            let changes = listing(&cluster, Some(&name), &resources).await?;
            let plan = Plan { what: format!("delete these entries of user `{name}`"), changes };
            if !plan.changes.rows.is_empty() && !confirmed(&cluster.screen, &plan, confirm, &list)? {
                return Ok(ExitCode::SUCCESS);
            }
            change::apply(&cluster, &name, &[Edit::Delete(resources)]).await
        }),
        AclCommand::Check(args) => check::run(args),
    }
}

/// A broker's entries with their users; with `only`, that user's.
async fn entries(cluster: &Cluster, broker: &BrokerData, only: Option<&str>) -> Result<Vec<(String, Entry)>> {
    let (mut all, unreadable) =
        (Vec::new(), |reason| anyhow!("{} has a policy that cannot be read: {reason}", broker.broker_name));
    for acl in cluster.admin.acls(broker).await? {
        let user = subject_user(acl.subject.as_deref().unwrap_or_default()).map_err(unreadable)?;
        if only.is_none_or(|only| only == user) {
            all.extend(
                Entry::parse_all(&acl.policies).map_err(unreadable)?.into_iter().map(|entry| (user.to_owned(), entry)),
            );
        }
    }
    Ok(all)
}

/// With `resources`, only their entries.
async fn listing(cluster: &Cluster, only: Option<&str>, resources: &[Resource]) -> Result<Listing> {
    let columns = [
        ("user", "USER"),
        ("resource", "RESOURCE"),
        ("decision", "DECISION"),
        ("actions", "ACTIONS"),
        ("from", "FROM"),
        ("policy", "POLICY"),
    ];
    let mut rows = ByBroker::default();
    for broker in cluster.admin.brokers().await? {
        for (user, entry) in entries(cluster, &broker, only).await? {
            if resources.is_empty() || resources.contains(&entry.resource) {
                let (info, policy) = (entry.info(), Cell::text(format!("{:?}", entry.policy)));
                let (resource, decision) = (Cell::text(info.resource), Cell::text(info.decision));
                let row = vec![
                    Cell::text(user),
                    resource,
                    decision,
                    Cell::texts(info.actions),
                    Cell::texts(entry.from.texts()),
                    policy,
                ];
                rows.add(&broker.broker_name, row);
            }
        }
    }
    Ok(rows.listing(&columns, "no entries"))
}
