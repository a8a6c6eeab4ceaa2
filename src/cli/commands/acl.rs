//! `metaq acl`: lists, grants, revokes and checks users' rights.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::rights::check::{CheckArgs, check};
use crate::admin::rights::{self, DeleteEntries, NewEntries, RevokeArgs};
use crate::admin::users::ListUsers;
use crate::cli::support::EXIT_REFUSED;
use crate::cli::support::command::{Change, Confirm, List};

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
pub struct AclArgs {
    #[command(subcommand)]
    command: AclCommand,
}

#[derive(Debug, Subcommand)]
enum AclCommand {
    /// List the entries of all users, or of one
    List(List<ListUsers>),
    /// Add actions to a user's entries for resources
    Grant(Change<NewEntries>),
    /// Take actions out of a user's entries for exactly these resources
    Revoke(Change<RevokeArgs>),
    /// Replace a user's entries for resources, as `mqadmin createAcl` does
    Create(Change<NewEntries>),
    /// Delete a user's entries for resources, or all of them
    Delete(Confirm<DeleteEntries>),
    /// Explain whether a user has a right. Exits with 1 if any action is denied
    Check(List<CheckArgs>),
}

pub fn run(args: AclArgs) -> Result<ExitCode> {
    match args.command {
        AclCommand::List(it) => it.run(rights::list),
        AclCommand::Grant(it) => it.run(rights::grant),
        AclCommand::Revoke(it) => it.run(rights::revoke),
        AclCommand::Create(it) => it.run(rights::create),
        AclCommand::Delete(it) => it.run(rights::delete),
        AclCommand::Check(it) => it.run_with(async |cluster, args, list| {
            let decisions = check(cluster, args).await?;
            let all_allowed = decisions.iter().all(|decision| decision.allowed);
            list.print(decisions)?;
            Ok(if all_allowed { ExitCode::SUCCESS } else { ExitCode::from(EXIT_REFUSED) })
        }),
    }
}
