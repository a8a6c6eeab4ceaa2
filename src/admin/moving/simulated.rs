//! `metaq broker replace` for the simulator.

use std::rc::Rc;

use anyhow::Result;
use clap::{Args, Command, FromArgMatches};

use super::replace::{self, ReplaceWithFile};
use crate::admin::cluster::{Caller, Limits, ScopeArgs, Session};
use crate::client::ClientOptions;
use crate::env::Env;

struct Notes<F>(F);

impl<F: Fn(&str)> Caller for Notes<F> {
    fn note(&self, text: &str) {
        (self.0)(text);
    }
}

/// Runs the command with these arguments, without asking. `note` gets what it prints.
///
/// # Errors
/// Those of the command.
pub async fn replace(
    env: Env,
    (nameservers, options): (String, ClientOptions),
    words: &[&str],
    note: impl Fn(&str) + 'static,
) -> Result<()> {
    let matches =
        ReplaceWithFile::augment_args(Command::new("replace")).no_binary_name(true).try_get_matches_from(words)?;
    let scope = ScopeArgs::default();
    let caller = Rc::new(Notes(note));
    let cluster = Session {
        nameservers,
        options,
        scope,
        awaits_brokers: false,
        hint_flags: String::new(),
        limits: Limits::NONE,
        caller,
    }
    .open(env)?;
    let outcome =
        async { replace::replace(cluster.clone(), ReplaceWithFile::from_arg_matches(&matches)?).await?.apply.await }
            .await;
    cluster.client.close().await;
    outcome
}
