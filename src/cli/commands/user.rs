//! `metaq user`: manages users, and shows their usage.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{ArgGroup, Args, Subcommand};

use crate::admin::Failure;
use crate::admin::usage::{self, TopArgs};
use crate::admin::users::{self, CreateUser, ListUsers, OneUser, Secret, UpdateUser};
use crate::cli::support::command::{Change, Confirm, List};
use crate::cli::support::login::ask_secret;
use crate::cli::support::output::say;
use crate::env::real;

/// Users: list, top, create, update, rotate, delete
///
/// A change goes to every master, which passes it on to its slaves. It is in force at once, also on open connections. `metaq acl` gives a user rights.
#[derive(Debug, Args)]
pub struct UserArgs {
    #[command(subcommand)]
    command: UserCommand,
}

#[derive(Debug, Subcommand)]
enum UserCommand {
    /// List the users, or one
    List(List<ListUsers>),
    /// Show who uses what: rates, connections, topics and time spent waiting. Without access control, by address
    Top(List<TopArgs>),
    /// Create a user without rights. Prints its secret, unless you give one
    Create {
        #[command(flatten)]
        it: Change<CreateUser>,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Change a user's type, status or limits, or replace its secret at once
    #[command(group = ArgGroup::new("change").args(["user_type", "status", "send_rate", "connections", "topics", "reset_secret"]).required(true).multiple(true))]
    Update {
        #[command(flatten)]
        it: Change<UpdateUser>,
        /// Replace the secret; earlier ones stop working. Prints the new one, unless you give it
        #[arg(long)]
        reset_secret: bool,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Add a new secret and keep the old one valid until --finish. Prints the new one, unless you give it
    Rotate {
        #[command(flatten)]
        it: Change<OneUser>,
        /// End the rotation: the old secret stops working
        #[arg(long, conflicts_with_all = ["new_secret_file", "prompt"])]
        finish: bool,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Delete a user and its rights
    Delete(Confirm<OneUser>),
}

#[derive(Debug, Args)]
struct NewSecret {
    /// Take the new secret from the first line of this file (default: METAQ_NEW_SECRET, then a random one)
    #[arg(long, value_name = "FILE")]
    new_secret_file: Option<PathBuf>,
    /// Ask for the new secret at the terminal
    #[arg(long, conflicts_with = "new_secret_file")]
    prompt: bool,
}

impl NewSecret {
    /// Reads the new secret from the prompt, the file or METAQ_NEW_SECRET. Otherwise one is generated and passed to
    /// `print`.
    fn read<'a>(&self, print: &'a mut dyn FnMut(&str)) -> Result<Secret<'a>> {
        if self.prompt {
            let secret = ask_secret("New secret: ")?;
            if ask_secret("Once more: ")? != secret {
                return Err(Failure::usage("the two secrets differ").into());
            }
            return Ok(Secret::Given(secret));
        }
        match &self.new_secret_file {
            Some(file) => users::read_new_secret(&*real::env().disk, file).map(Secret::Given),
            None => Ok(std::env::var("METAQ_NEW_SECRET").map_or(Secret::Generated(print), Secret::Given)),
        }
    }
}

pub fn run(args: UserArgs) -> Result<ExitCode> {
    let print = &mut |secret: &str| say!("{secret}");
    match args.command {
        UserCommand::List(it) => it.run(users::list),
        UserCommand::Top(it) => it.run(usage::top),
        UserCommand::Create { it, secret } => {
            it.run(async |cluster, args| users::create(&cluster, args, secret.read(print)?).await)
        }
        UserCommand::Update { it, reset_secret, secret } => it.run(async |cluster, args| {
            let has_new = reset_secret || secret.prompt || secret.new_secret_file.is_some();
            users::update(&cluster, args, has_new.then(|| secret.read(print)).transpose()?).await
        }),
        UserCommand::Rotate { it, finish, secret } => it.run(async |cluster, args| {
            users::rotate(&cluster, args, (!finish).then(|| secret.read(print)).transpose()?).await
        }),
        UserCommand::Delete(it) => it.run(users::delete),
    }
}
