//! Runs a command's work on the cluster that its flags, the environment or a context name.

use std::future::Future;
use std::process::{ExitCode, Termination};
use std::rc::Rc;

use anyhow::Result;
use clap::Args;

use super::login::LoginArgs;
use super::output::{start_logging, write_talk};
use super::show::Progress;
use crate::admin::Cluster;
use crate::admin::cluster::{Caller, Limits, ScopeArgs, Session};
use crate::env::Env;

/// The options that select a cluster and connect to it.
#[derive(Clone, Debug, Args)]
pub struct ClusterArgs {
    #[command(flatten)]
    login: LoginArgs,
    #[command(flatten)]
    scope: ScopeArgs,
    /// See [`Session::awaits_brokers`].
    #[arg(skip)]
    pub awaits_brokers: bool,
}

impl ClusterArgs {
    /// Selects all brokers of these NameServers. With `None`, the NameServers come from the environment, the context or
    /// the default.
    pub fn all_at(nameservers: Option<String>) -> Result<ClusterArgs> {
        Ok(ClusterArgs {
            login: LoginArgs::of_environment(nameservers)?,
            scope: ScopeArgs::default(),
            awaits_brokers: false,
        })
    }

    pub fn within(self, scope: ScopeArgs) -> ClusterArgs {
        ClusterArgs { scope, ..self }
    }

    /// Connects and runs `work`, which returns `()` or an exit code.
    pub fn run<T: Termination, F: Future<Output = Result<T>>>(
        &self,
        work: impl FnOnce(Cluster) -> F,
    ) -> Result<ExitCode> {
        self.session()?.run(work).map(T::report)
    }

    fn session(&self) -> Result<Session> {
        start_logging("error");
        let login = self.login.resolve()?;
        Ok(Session {
            nameservers: login.nameservers().to_owned(),
            options: login.client_options()?,
            scope: self.scope.clone(),
            awaits_brokers: self.awaits_brokers,
            hint_flags: self.login.flags(),
            limits: Limits::NONE,
            caller: Rc::new(StandardError { context: self.login.context_name() }),
        })
    }
}

#[derive(Default)]
pub struct StandardError {
    context: Option<String>,
}

impl Caller for StandardError {
    fn note(&self, text: &str) {
        write_talk(text);
    }

    fn context(&self) -> Option<&str> {
        self.context.as_deref()
    }

    fn is_at_terminal(&self) -> bool {
        true
    }

    fn progress(&self, env: &Env, what: &'static str, total: u64) -> Box<dyn FnMut(u64)> {
        let mut progress = Progress::new(&env.clock, what, Some(total));
        Box::new(move |done| progress.at(done))
    }
}
