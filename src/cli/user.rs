//! `metaq user`: who may connect.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use super::connect::{run as run_on, Cluster, ClusterArgs};
use super::console::{say, tell, words};
use super::fail::Failure;
use super::login::{ask_secret, read_secret};
use super::show::{confirmed, count, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::proto::body::access::UserInfo;
use crate::proto::remoting::{own_request, request};
use crate::server::new_secret;

/// Users: list, create, update, rotate, delete
///
/// A change goes to every master, which passes it on to its slaves. It is in force at once, also on open connections. `metaq acl` gives a user rights.
#[derive(Debug, Args)]
pub(super) struct UserArgs {
    #[command(subcommand)]
    command: UserCommand,
}

#[derive(Debug, Subcommand)]
enum UserCommand {
    /// List the users, or one
    List {
        /// User name
        name: Option<String>,
        #[command(flatten)]
        list: ListArgs,
        #[command(flatten)]
        cluster: ClusterArgs,
    },
    /// Create a user without rights. Prints its secret, unless you give one
    Create {
        #[command(flatten)]
        user: Named,
        /// A super user has all rights
        #[arg(long = "super")]
        is_super: bool,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Change a user's type or status, or replace its secret at once
    #[command(group = clap::ArgGroup::new("change").required(true).multiple(true))]
    Update {
        #[command(flatten)]
        user: Named,
        /// The user's type
        #[arg(long = "type", value_parser = ["super", "normal"], value_name = "TYPE", group = "change")]
        user_type: Option<String>,
        /// A disabled user keeps its rights, but cannot connect
        #[arg(long, value_parser = ["enable", "disable"], group = "change")]
        status: Option<String>,
        /// Replace the secret; earlier ones stop working. Prints the new one, unless you give it
        #[arg(long, group = "change")]
        reset_secret: bool,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Add a new secret and keep the old one valid until --finish. Prints the new one, unless you give it
    Rotate {
        #[command(flatten)]
        user: Named,
        /// End the rotation: the old secret stops working
        #[arg(long, conflicts_with_all = ["new_secret_file", "prompt"])]
        finish: bool,
        #[command(flatten)]
        secret: NewSecret,
    },
    /// Delete a user and its rights
    Delete {
        #[command(flatten)]
        user: Named,
        #[command(flatten)]
        confirm: ConfirmArgs,
        #[command(flatten)]
        list: ListArgs,
    },
}

#[derive(Debug, Args)]
struct Named {
    /// User name
    name: String,
    #[command(flatten)]
    cluster: ClusterArgs,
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
    /// `None` if the user gave none.
    fn given(&self) -> Result<Option<String>> {
        if !self.prompt {
            return self.new_secret_file.as_deref().map_or(
                Ok(std::env::var("METAQ_NEW_SECRET").ok().filter(|_| super::hosted::connection().is_none())),
                |file| read_secret(file).map(Some),
            );
        }
        let secret = ask_secret("New secret: ")?;
        if ask_secret("Once more: ")? != secret {
            return Err(Failure::usage("the two secrets differ").into());
        }
        Ok(Some(secret))
    }
}

/// Runs `metaq user`.
pub(super) fn run(args: UserArgs) -> Result<ExitCode> {
    let none = UserInfo::default();
    match args.command {
        UserCommand::List { name, list, cluster } => run_on(&cluster, async |cluster| {
            let users = listing(&cluster, name.as_deref()).await?;
            if let Some(name) = name.as_ref().filter(|_| users.rows.is_empty()) {
                return Err(not_found(&cluster, name).into());
            }
            cluster.screen.list(&users, &list)?;
            Ok(ExitCode::SUCCESS)
        }),
        UserCommand::Create { user, is_super, secret } => run_on(&user.cluster, async |cluster| {
            let info = UserInfo { user_type: Some(if is_super { "Super" } else { "Normal" }.to_owned()), ..none };
            change(&cluster, &user.name, (request::AUTH_CREATE_USER, "created"), info, Some(&secret)).await?;
            if !is_super {
                cluster.hint("give it rights with", &words!("acl grant {} Pub Topic:NAME", user.name));
            }
            Ok(ExitCode::SUCCESS)
        }),
        UserCommand::Update { user, user_type, status, reset_secret, secret } => {
            run_on(&user.cluster, async |cluster| {
                let secret = (reset_secret || secret.prompt || secret.new_secret_file.is_some()).then_some(&secret);
                let info = UserInfo { user_type, user_status: status, ..none };
                change(&cluster, &user.name, (request::AUTH_UPDATE_USER, "updated"), info, secret).await
            })
        }
        UserCommand::Rotate { user, finish, secret } => run_on(&user.cluster, async |cluster| {
            let done = if finish { "revoked the old secret of" } else { "added a secret to" };
            change(&cluster, &user.name, (own_request::ROTATE_SECRET, done), none, (!finish).then_some(&secret))
                .await?;
            if !finish {
                cluster.hint(
                    "once all clients have it, revoke the old one with",
                    &words!("user rotate {} --finish", user.name),
                );
            }
            Ok(ExitCode::SUCCESS)
        }),
        UserCommand::Delete { user, confirm, list } => run_on(&user.cluster, async |cluster| {
            let plan = Plan {
                what: format!("delete user `{}`", user.name),
                changes: listing(&cluster, Some(&user.name)).await?,
            };
            if plan.changes.rows.is_empty() {
                return Err(not_found(&cluster, &user.name).into());
            }
            if confirmed(&cluster.screen, &plan, confirm, &list)? {
                change(&cluster, &user.name, (request::AUTH_DELETE_USER, "deleted"), none, None).await?;
            }
            Ok(ExitCode::SUCCESS)
        }),
    }
}

pub(super) fn not_found(cluster: &Cluster, user: &str) -> Failure {
    Failure::refused(format!("user `{user}` not found{}", cluster.place()))
        .hint(format!("list all with {}", cluster.command("user list")))
}

/// Sends the request to every master.
async fn change(
    cluster: &Cluster,
    name: &str,
    (code, done): (i32, &str),
    mut info: UserInfo,
    secret: Option<&NewSecret>,
) -> Result<ExitCode> {
    let given = secret.map(NewSecret::given).transpose()?;
    let mut generated = matches!(given, Some(None)).then(|| new_secret(&cluster.env));
    (info.username, info.password) = (Some(name.to_owned()), given.flatten().or(generated.clone()));
    let masters = cluster.admin.every_master().await?;
    for (broker, master) in &masters {
        warn(&broker.broker_name, cluster.admin.change_user(master, code, &info).await?);
        // At once: if the next master fails, this one has the secret already.
        if let Some(secret) = generated.take() {
            say!("{secret}");
        }
    }
    tell!("{done} user `{name}` on {}", count(masters.len() as i64, "broker"));
    Ok(ExitCode::SUCCESS)
}

/// Shows what a broker remarked on a change that it made.
pub(super) fn warn(broker: &str, remark: Option<String>) {
    if let Some(remark) = remark {
        tell!("warning: {broker}: {remark}");
    }
}

async fn listing(cluster: &Cluster, only: Option<&str>) -> Result<Listing> {
    let columns = [("user", "USER"), ("type", "TYPE"), ("enabled", "ENABLED"), ("rotating", "ROTATING")];
    let mut rows = ByBroker::default();
    for broker in cluster.admin.brokers().await? {
        for user in cluster.admin.users(&broker).await? {
            if only.is_none() || user.username.as_deref() == only {
                let kind = Cell::text(user.user_type.as_deref().unwrap_or("normal").to_lowercase());
                let enabled = Cell::Flag(user.user_status.as_deref() != Some("disable"));
                rows.add(
                    &broker.broker_name,
                    vec![Cell::maybe(user.username.as_deref()), kind, enabled, Cell::Flag(user.rotating)],
                );
            }
        }
    }
    Ok(rows.listing(&columns, "no users"))
}

/// Rows with the brokers that have them. What all brokers agree on is listed once.
#[derive(Default)]
pub(super) struct ByBroker(std::collections::BTreeMap<String, (Vec<Cell>, Vec<String>)>);

impl ByBroker {
    pub(super) fn add(&mut self, broker: &str, row: Vec<Cell>) {
        self.0.entry(format!("{row:?}")).or_insert((row, Vec::new())).1.push(broker.to_owned());
    }

    pub(super) fn listing(self, columns: &[(&'static str, &'static str)], empty: &'static str) -> Listing {
        let mut listing = Listing::new(&[columns, &[("brokers", "BROKERS")]].concat(), empty);
        self.0.into_values().for_each(|(row, brokers)| listing.push([row, vec![Cell::texts(brokers)]].concat()));
        listing
    }
}
