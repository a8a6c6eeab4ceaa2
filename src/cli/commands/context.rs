//! `metaq context`: named sets of connection options.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use crate::admin::text::words;
use crate::admin::{Failure, record};
use crate::cli::support::contexts::Contexts;
use crate::cli::support::login::Login;
use crate::cli::support::output::tell;
use crate::cli::support::show::ListArgs;

/// Saved connection options: list, create, use, delete
///
/// A context names a cluster's NameServers, a user and TLS options. Commands use the current one, or that of `--context`. It holds the path of a secret file, never the secret. Contexts are kept in METAQ_CONFIG, or else in metaq/contexts.json in XDG_CONFIG_HOME or ~/.config.
#[derive(Debug, Args)]
pub struct ContextArgs {
    #[command(subcommand)]
    command: ContextCommand,
}

#[derive(Debug, Subcommand)]
enum ContextCommand {
    /// List the contexts
    List(ListArgs),
    /// Save connection options under a name. The first context becomes the current one
    Create {
        /// Context name
        name: String,
        /// Replace a context of this name
        #[arg(long)]
        replace: bool,
        /// Make it the current context
        #[arg(long = "use")]
        select: bool,
        #[command(flatten)]
        login: Login,
    },
    /// Make a context the current one
    Use {
        /// Context name
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Use no context from now on
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Delete a context
    Delete {
        /// Context name
        name: String,
    },
}

record! {
    SavedContext, "no contexts; `metaq context create NAME -n HOST:PORT` saves one";
    context: String, "CONTEXT";
    current: bool, "CURRENT";
    nameservers: String, "NAMESERVERS";
    user: Option<String>, "USER";
    tls: bool, "TLS";
}

fn saved(all: Contexts) -> Vec<SavedContext> {
    let saved = |(context, login): (String, Login)| SavedContext {
        current: all.current.as_ref() == Some(&context),
        nameservers: login.nameservers().to_owned(),
        tls: login.uses_tls(),
        user: login.user,
        context,
    };
    all.contexts.into_iter().map(saved).collect()
}

/// Runs `metaq context`.
pub fn run(args: ContextArgs) -> Result<ExitCode> {
    let mut all = Contexts::load()?;
    let done = match args.command {
        ContextCommand::List(list) => return list.print(saved(all)).map(|()| ExitCode::SUCCESS),
        ContextCommand::Create { name, replace, select, login } => {
            if all.contexts.insert(name.clone(), login.absolute()?).is_some() && !replace {
                return Err(Failure::refused(format!("context `{name}` exists already"))
                    .hint("choose another name, or add `--replace` to overwrite that context")
                    .into());
            }
            if select || all.contexts.len() == 1 || all.current.as_ref() == Some(&name) {
                format!("saved context `{}`; commands use it from now on", all.current.insert(name))
            } else {
                format!("saved context `{name}`; {}", words!("switch to it with `metaq context use {}`", name))
            }
        }
        ContextCommand::Use { name, .. } => {
            if let Some(name) = &name {
                all.get(name)?;
            }
            all.current.clone_from(&name);
            name.map_or_else(
                || "commands use no context from now on".to_owned(),
                |name| format!("commands use context `{name}` from now on"),
            )
        }
        ContextCommand::Delete { name } => {
            all.get(&name)?;
            all.contexts.remove(&name);
            all.current.take_if(|current| *current == name);
            format!("deleted context `{name}`")
        }
    };
    all.save()?;
    tell!("{done}");
    Ok(ExitCode::SUCCESS)
}
