//! Admin requests for replication status, promotion, and brokers that are missing from the routes.

use std::collections::BTreeSet;

use futures::future::join_all;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::client::remote::ANSWER_LIMIT;
use crate::env::internal;
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::{BrokerData, HaRuntimeInfo};
use crate::proto::remoting::requests::{PromoteBroker, PromoteBrokerResponse, UnregisterBroker};
use crate::proto::remoting::{Command, own_request, request, response};

impl Admin {
    internal! {
        /// The replication status of the broker at `address`. A master reports on its slaves, a slave on itself.
        pub async fn replication(&self, address: &str) -> Result<HaRuntimeInfo, Error> {
            let answer = self.ask(address, Command::request(request::GET_BROKER_HA_STATUS)).await?;
            read_body(&answer)
        }
    }

    /// Promotes the metaq slave at `address` to master and returns the end of its log. What the old master had beyond
    /// that is lost, unless it rejoins as a slave and quarantines that tail.
    ///
    /// - `despite_master`: promote although NameServers still list a master. Use it only if that master is known to be
    ///   down.
    /// - `despite_others`: promote although other slaves do not respond. They may still follow the old master, or have
    ///   more of its log.
    ///
    /// # Errors
    /// Why the promotion failed; the broker is then still a slave.
    pub(crate) async fn promote(
        &self,
        address: &str,
        despite_master: bool,
        despite_others: bool,
    ) -> Result<i64, Error> {
        let command =
            Command::request(own_request::PROMOTE_BROKER).with_ext(&PromoteBroker { despite_master, despite_others });
        // A promotion waits for requests in flight and for the disk, so allow it more time.
        let answer = self.client.ask(address, command, ANSWER_LIMIT * 5).await?;
        let malformed = |what: String| Error::Malformed { address: address.to_owned(), what };
        let fields = answer.ext_fields().map_err(|error| malformed(error.to_string()))?;
        Ok(PromoteBrokerResponse::decode(&fields).map_err(|error| malformed(error.to_string()))?.end)
    }

    /// The brokers that a working NameServer knows but omits from its routes. RocketMQ's NameServers report none.
    pub(crate) async fn unrouted_brokers(&self) -> Vec<UnroutedBroker> {
        let working = self.working_nameservers().await.unwrap_or_default();
        let lists = join_all(working.iter().map(|address| self.unrouted_at(address))).await;
        let mut brokers: Vec<UnroutedBroker> = lists.into_iter().flatten().flatten().collect();
        brokers.retain(|broker| {
            let broker_name = broker.broker_name.clone();
            let cluster = broker.cluster.clone();
            let broker_addrs = [(broker.broker_id, broker.address.clone())].into();
            self.client.scope.holds(&BrokerData { broker_addrs, broker_name, cluster, ..BrokerData::default() })
        });
        brokers.sort_by(|a, b| (&a.address, b.lost).cmp(&(&b.address, a.lost)));
        brokers.dedup_by(|a, b| a.address == b.address);
        brokers
    }

    /// The broker names that belong to the cluster, but have no member left in the routes.
    pub(crate) async fn lost_brokers(&self) -> BTreeSet<String> {
        let answer = self.client.ask_nameservers(Command::request(own_request::GET_UNROUTED_BROKERS)).await;
        let unrouted: Vec<UnroutedBroker> = answer.and_then(|answer| read_body(&answer)).unwrap_or_default();
        let is_meant = |it: &UnroutedBroker| {
            let broker_name = it.broker_name.clone();
            let cluster = it.cluster.clone();
            it.lost && self.client.scope.holds(&BrokerData { broker_name, cluster, ..BrokerData::default() })
        };
        let mut lost: BTreeSet<_> = unrouted.into_iter().filter(is_meant).map(|broker| broker.broker_name).collect();
        if !lost.is_empty() {
            let registered = self.clusters().await.unwrap_or_default().broker_addr_table;
            lost.retain(|name| !registered.contains_key(name));
        }
        if let Ok(known) = self.known_groups().await {
            lost.retain(|name| !known.retired.contains(name));
            lost.extend(known.down().cloned());
        }
        lost
    }

    /// Unregisters the lost broker at `address` from every working NameServer. Returns how many of them still listed
    /// it.
    pub(crate) async fn forget_lost_broker(&self, address: &str) -> Result<usize, Error> {
        let mut forgot = 0;
        for nameserver in &self.working_nameservers().await? {
            let unrouted = self.unrouted_at(nameserver).await?;
            if let Some(broker) = unrouted.iter().find(|broker| broker.lost && broker.address == address) {
                let header = UnregisterBroker {
                    broker_name: broker.broker_name.as_str().into(),
                    broker_addr: address.into(),
                    cluster_name: broker.cluster.as_str().into(),
                    broker_id: broker.broker_id,
                };
                self.send_change(nameserver, Command::request(request::UNREGISTER_BROKER).with_ext(&header)).await?;
                forgot += 1;
            }
        }
        Ok(forgot)
    }

    async fn unrouted_at(&self, nameserver: &str) -> Result<Vec<UnroutedBroker>, Error> {
        match self.ask(nameserver, Command::request(own_request::GET_UNROUTED_BROKERS)).await {
            Err(Error::Refused { code: response::REQUEST_CODE_NOT_SUPPORTED, .. }) => Ok(Vec::new()),
            answer => read_body(&answer?),
        }
    }
}
