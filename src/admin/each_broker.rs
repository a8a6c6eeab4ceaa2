//! Queries several brokers concurrently. A broker that does not respond causes a warning or an error, never a silent
//! gap.

use std::future::Future;

use anyhow::{Context, Result};
use futures::future::{join, join_all, try_join_all};

use super::{Cluster, note};
use crate::client::Error;
use crate::proto::body::BrokerData;

impl Cluster {
    /// Sends a request to all `brokers` concurrently. Returns each broker's name and result.
    pub async fn ask<'a, T, F>(
        &self,
        brokers: &'a [BrokerData],
        ask: impl Fn(&'a BrokerData) -> F,
    ) -> Vec<(String, Result<T, Error>)>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let names = brokers.iter().map(|broker| broker.broker_name.clone());
        names.zip(join_all(brokers.iter().map(ask)).await).collect()
    }

    /// Queries all `brokers` for a result that is useful even if incomplete. A broker that fails causes a warning; if
    /// all fail, the call fails.
    pub async fn ask_each<'a, T, F>(
        &self,
        brokers: &'a [BrokerData],
        ask: impl Fn(&'a BrokerData) -> F,
    ) -> Result<Vec<(String, T)>>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let (answers, ()) = join(self.ask(brokers, ask), self.name_lost_brokers()).await;
        if answers.iter().all(|(_, answer)| answer.is_err()) {
            return named(answers);
        }
        let known = |(broker, answer)| match answer {
            Ok(answer) => Some((broker, answer)),
            Err(error) => {
                note!(self, "warning: the data of {broker} is missing: {error}");
                None
            }
        };
        Ok(answers.into_iter().filter_map(known).collect())
    }

    /// Queries all `brokers`, and fails if any of them does. For figures that would be wrong with a broker missing.
    pub async fn ask_all<'a, T, F>(
        &self,
        brokers: &'a [BrokerData],
        ask: impl Fn(&'a BrokerData) -> F,
    ) -> Result<Vec<(String, T)>>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let answers = named(self.ask(brokers, ask).await)?;
        self.name_lost_brokers().await;
        Ok(answers)
    }

    /// Like [`Cluster::ask_all`], for data that only masters have. After an election it queries the new master.
    pub async fn ask_masters<T>(
        &self,
        brokers: &[BrokerData],
        ask: impl AsyncFn(&BrokerData) -> Result<T, Error>,
    ) -> Result<Vec<(String, T)>> {
        let read = async |master: &BrokerData, _: &str| {
            let name = &master.broker_name;
            of_broker(name, ask(master).await).map(|answer| (name.clone(), answer))
        };
        let answers = try_join_all(brokers.iter().map(|broker| self.read_master(broker, &read))).await?;
        self.name_lost_brokers().await;
        Ok(answers)
    }

    /// Warns, once in an operation, of brokers that have died and left the routes.
    pub async fn name_lost_brokers(&self) {
        if !self.has_warned_of_lost_brokers.replace(true) {
            for broker in self.admin.lost_brokers().await {
                note!(self, "warning: the data of {broker} is missing: it is down");
            }
        }
    }

    /// If `is_partial`, adds a hint that the list has only the entries that the user may see.
    pub fn hint_if_partial(&self, is_partial: bool, what: &str) {
        if is_partial {
            self.closing_note(format!("hint: these are the {what} that this user has a right to"));
        }
    }
}

/// Drops a broker's slave addresses, for a read that a change depends on. A slave's copy may have a change that its
/// master has lost, or lack one.
pub fn only_master(broker: &BrokerData) -> BrokerData {
    let mut broker = broker.clone();
    broker.broker_addrs.retain(|id, _| *id == 0);
    broker
}

/// Adds the broker's name to the error if the broker did not respond.
pub fn of_broker<T>(broker: &str, answer: Result<T, Error>) -> Result<T> {
    match answer {
        Err(refusal @ (Error::Refused { .. } | Error::Invalid(_))) => Err(refusal.into()),
        answer => answer.with_context(|| format!("{broker} does not respond")),
    }
}

fn named<T>(answers: Vec<(String, Result<T, Error>)>) -> Result<Vec<(String, T)>> {
    answers.into_iter().map(|(broker, answer)| of_broker(&broker, answer).map(|answer| (broker, answer))).collect()
}

/// The most concurrent requests about single table rows that a command sends to one server.
pub const REQUESTS_AT_ONCE: usize = 32;
/// The most concurrent changes that a command sends to a NameServer. A NameServer checks a user's rights for 16 at a
/// time, and refuses further ones.
pub const ROUTE_CHANGES_AT_ONCE: usize = 8;
