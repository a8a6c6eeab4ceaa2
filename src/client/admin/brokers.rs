//! Chooses the broker for an admin request. Changes go to masters; reads fall back to a slave while the master is down.

use std::collections::BTreeSet;

use parking_lot::MutexGuard;

use super::Admin;
use super::elections::may_have_lost_master;
use crate::client::error::ANY_BROKER;
use crate::client::error::Error;
use crate::client::rules::route::MASTER_ID;
use crate::proto::body::BrokerData;
use crate::proto::remoting::Command;

/// The masters and NameServers that an `Admin` has failed to reach so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct MissedMasters {
    /// The broker names for which a slave served a read in place of the master.
    pub read_from_slave: BTreeSet<String>,
    /// The addresses of NameServers that lack a change which others have.
    pub nameservers: BTreeSet<String>,
    /// The addresses of members that were skipped after a read timed out.
    silent: BTreeSet<String>,
}

impl Admin {
    pub(crate) fn missed_masters(&self) -> MutexGuard<'_, MissedMasters> {
        self.missed.lock()
    }

    /// All brokers, with or without a master; at least one.
    pub(crate) async fn brokers(&self) -> Result<Vec<BrokerData>, Error> {
        let brokers: Vec<_> = self.clusters().await?.broker_addr_table.into_values().collect();
        if brokers.is_empty() {
            return Err(Error::NoBroker { broker: ANY_BROKER.into() });
        }
        Ok(brokers)
    }

    /// The brokers that have a topic, with or without a master.
    pub(crate) async fn brokers_of(&self, topic: &str) -> Result<Vec<BrokerData>, Error> {
        Ok(self.client.fetch_route(topic).await?.broker_datas)
    }

    /// Runs `read` on a broker's master or, if that is unregistered or unreachable, on the first reachable slave. A
    /// master that is only slow is not skipped, because its slaves may be behind. With failover, a master that times
    /// out or refuses is skipped if the controllers report it as lost or deposed.
    pub(crate) async fn read_with<'a, T, F>(
        &self,
        broker: &'a BrokerData,
        read: impl Fn(&'a str) -> F,
    ) -> Result<T, Error>
    where
        F: std::future::Future<Output = Result<T, Error>>,
    {
        if let Some(slave) = self.client.scope.named_slave(broker) {
            return read(slave).await;
        }
        let mut failure = None;
        for (id, address) in self.reading_order(broker).await {
            let mut is_repeat = false;
            let error = loop {
                match read(address).await {
                    // Retry once: a new connection shows whether the broker is gone.
                    Err(Error::Disconnected { .. }) if !is_repeat => is_repeat = true,
                    Err(error) if may_have_lost_master(&error) => break error,
                    answer => {
                        self.missed_masters().silent.remove(address);
                        self.note_read(broker, *id);
                        return answer;
                    }
                }
            };
            let is_gone = matches!(error, Error::Unreachable { .. } | Error::Disconnected { .. });
            let has_others = broker.broker_addrs.len() > 1;
            if !(is_gone || has_others && self.is_no_living_master(&broker.broker_name, address).await) {
                self.note_read(broker, *id);
                return Err(error);
            }
            if matches!(error, Error::TimedOut { .. }) {
                self.missed_masters().silent.insert(address.clone());
            }
            // Prefer to report a refusal, since every member may respond with the same one.
            if failure.is_none() || error.code().is_some() {
                failure = Some(error);
            }
        }
        Err(failure.unwrap_or_else(|| Error::NoBroker { broker: broker.broker_name.clone() }))
    }

    /// The members in the order in which a read tries them: by id. One that has timed out before comes last unless it
    /// is the live master, so that a command waits for it only once.
    async fn reading_order<'a>(&self, broker: &'a BrokerData) -> Vec<(&'a i64, &'a String)> {
        let mut first = Vec::new();
        let mut last = Vec::new();
        for (id, address) in &broker.broker_addrs {
            let was_silent = self.missed_masters().silent.contains(address);
            if was_silent && self.is_no_living_master(&broker.broker_name, address).await {
                last.push((id, address));
            } else {
                first.push((id, address));
            }
        }
        [first, last].concat()
    }

    fn note_read(&self, broker: &BrokerData, id: i64) {
        if id != MASTER_ID {
            self.missed_masters().read_from_slave.insert(broker.broker_name.clone());
        }
    }

    /// [`Admin::read_with`] for one request.
    pub(super) async fn read(&self, broker: &BrokerData, command: &Command) -> Result<Command, Error> {
        self.read_with(broker, |address| self.ask(address, command.clone())).await
    }

    /// The addresses of a topic's masters, or with `only` of that broker's master. Fails if one is missing, because a
    /// change must reach them all.
    pub(crate) async fn all_masters_of(&self, topic: &str, only: Option<&str>) -> Result<Vec<String>, Error> {
        let mut brokers = self.brokers_of(topic).await?;
        brokers.retain(|broker| only.is_none_or(|only| only == broker.broker_name));
        if let (Some(only), []) = (only, &brokers[..]) {
            return Err(Error::NoBroker { broker: only.to_owned() });
        }
        brokers.iter().map(|broker| self.master(broker)).collect()
    }

    pub(crate) fn master(&self, broker: &BrokerData) -> Result<String, Error> {
        let name = &broker.broker_name;
        if let Some(slave) = self.client.scope.named_slave(broker) {
            return Err(Error::Invalid(format!("{slave} is a slave of `{name}`; only its master accepts changes")));
        }
        broker.broker_addrs.get(&MASTER_ID).cloned().ok_or_else(|| Error::NoBroker { broker: name.clone() })
    }
}
