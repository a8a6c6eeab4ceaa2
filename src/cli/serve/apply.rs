//! `metaq up --apply`: creates a definition file's topics, consumer groups and users before `ready` is printed.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::own_cluster;
use crate::admin::definition::{self, Definition, Secrets};
use crate::admin::failure::{self, Kind, story};
use crate::cli::support::output::tell;
use crate::env::{Env, Retry};
use crate::server::BrokerHandle;

/// How long a refused change is retried. Changes are refused during an election, for example.
const REFUSED_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct ApplyAtStart {
    /// Apply this file of topics, groups and users before `ready`, as `metaq cluster apply` does; it deletes nothing
    #[arg(long, value_name = "FILE")]
    apply: Option<PathBuf>,
    /// With --apply: a folder with a file for each new user, named after it, whose first line is its secret. A missing file is
    /// created
    #[arg(long, value_name = "DIR", requires = "apply")]
    secrets: Option<PathBuf>,
}

impl ApplyAtStart {
    /// Reads the `--apply` file. Call it before any server starts.
    pub fn read(&self, env: &Env) -> Result<Option<Definition>> {
        self.apply.as_ref().map(|file| Definition::read(&*env.disk, file)).transpose()
    }

    /// Applies the definition with the broker's inner credentials. With peers, it waits for them, and for a master in
    /// the broker's replica group and in each of the `others` that this process runs.
    pub async fn run(
        &self,
        env: &Env,
        definition: Option<Definition>,
        broker: &BrokerHandle,
        mut others: Vec<String>,
    ) -> Result<()> {
        let Some(definition) = definition else { return Ok(()) };
        let settings = &broker.node().settings().stored;
        let inner = broker.node().access.snapshot().rules.members.first().map(|member| (**member).clone());
        let cluster = own_cluster(env, settings, inner.or_else(|| settings.access.initial_user()))?;
        if !others.is_empty() {
            others.push(settings.config.broker_name.clone());
            let have_masters = async || {
                let brokers = cluster.admin.clusters().await.unwrap_or_default().broker_addr_table;
                others.iter().all(|name| brokers.get(name).is_some_and(|broker| broker.broker_addrs.contains_key(&0)))
            };
            if !cluster.until(REFUSED_LIMIT, have_masters).await {
                tell!("note: waiting to apply the file until each of {} has a master", others.join(", "));
                while !cluster.until(REFUSED_LIMIT, have_masters).await {}
            }
        }
        let mut retry = Retry::every(&env.clock, Duration::from_millis(250)).within(REFUSED_LIMIT);
        let mut has_printed_note = false;
        let outcome = loop {
            let plan = definition::apply(
                cluster.clone(),
                definition.clone(),
                Default::default(),
                Secrets::in_folder(self.secrets.clone()),
            );
            let Err(error) = async { plan.await?.plan.apply.await }.await else { break Ok(()) };
            match failure::kind(&error) {
                Kind::Unreachable if settings.config.enable_failover => retry.reset(),
                Kind::Usage => break Err(error),
                _ if retry.is_over() => break Err(error),
                _ => {}
            }
            if !std::mem::replace(&mut has_printed_note, true) {
                tell!("note: waiting to apply the file: {}", story(&error));
            }
            retry.pause().await;
        };
        cluster.client.close().await;
        outcome
    }
}
