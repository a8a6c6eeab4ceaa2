//! Requests to all NameServers. They skip one that is down, unresponsive, or partitioned from its cluster.

use futures::future::join_all;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::internal;
use crate::proto::body::ClusterInfo;
use crate::proto::remoting::requests::MayBeStale;
use crate::proto::remoting::{Command, Reason};

impl Admin {
    internal! {
        /// Fetches the cluster information from each of the client's NameServers. Healthy ones return the same.
        pub async fn each_nameserver(&self) -> Vec<(String, Result<ClusterInfo, Error>)> {
            let nameservers = self.client.look_up_nameservers().await;
            let answers = join_all(nameservers.iter().map(|address| self.clusters_at(address))).await;
            nameservers.into_iter().zip(answers).collect()
        }
    }

    /// Fetches the cluster information from one NameServer, limited to the client's scope.
    pub(crate) async fn clusters_at(&self, nameserver: &str) -> Result<ClusterInfo, Error> {
        Ok(self.client.scope.narrow_clusters(read_body(&self.client.probe(nameserver).await?)?))
    }

    /// The NameServers that are not known to be unresponsive; at least one.
    pub(crate) fn awaited_nameservers(&self) -> Vec<String> {
        self.nameservers().into_iter().filter(|address| !self.client.is_skipped(address)).collect()
    }

    /// The NameServers that respond; at least one. Those that report stale routes are omitted, unless all do. A single
    /// NameServer is not probed.
    pub(crate) async fn working_nameservers(&self) -> Result<Vec<String>, Error> {
        self.look_up_nameservers().await;
        let awaited = self.awaited_nameservers();
        if awaited.len() == 1 {
            return Ok(awaited);
        }
        let answers = join_all(awaited.iter().map(|address| self.client.probe(address))).await;
        let mut fresh = Vec::new();
        let mut stale = Vec::new();
        let mut failed = None;
        for (address, answer) in awaited.into_iter().zip(answers) {
            match answer {
                Ok(answer) if MayBeStale::of(&answer).is_set => stale.push(address),
                Ok(_) | Err(Error::Refused { .. }) => fresh.push(address),
                Err(Error::Closed) => return Err(Error::Closed),
                Err(error) => failed = Some(error),
            }
        }
        [fresh, stale].into_iter().find(|found| !found.is_empty()).ok_or_else(|| Error::no_nameserver(failed.as_ref()))
    }

    /// Sends a change to all working NameServers concurrently. Returns the NameServers that lack it.
    ///
    /// # Errors
    /// If a NameServer refuses the change, or none applies it.
    pub(super) async fn change_nameservers(&self, command: Command) -> Result<Vec<String>, Error> {
        let lacking = self.change_working_nameservers(command).await?;
        self.missed_masters().nameservers.extend(lacking.iter().cloned());
        Ok(lacking)
    }

    /// Like [`Admin::change_nameservers`], but does not record the NameServers that lack the change, so the command
    /// prints no warning about them.
    pub(super) async fn change_working_nameservers(&self, command: Command) -> Result<Vec<String>, Error> {
        let working = self.working_nameservers().await?;
        let outcomes = join_all(working.iter().map(|address| self.send_change(address, command.clone()))).await;
        let is_made = outcomes.iter().any(Result::is_ok);
        let mut lacking = self.nameservers();
        for (address, outcome) in working.iter().zip(outcomes) {
            match outcome {
                Ok(()) => lacking.retain(|other| other != address),
                // This NameServer is partitioned from the brokers, and has not noticed that yet.
                Err(error) if is_made && error.reason() == Some(Reason::UserUnchecked) => {}
                Err(error) if error.code().is_some() || !is_made => return Err(error),
                Err(_) => self.client.watch(address),
            }
        }
        Ok(lacking)
    }

    /// All clusters and brokers, also those outside the client's scope.
    pub(crate) async fn all_clusters(&self) -> Result<ClusterInfo, Error> {
        self.client.all_clusters().await
    }
}
