//! Detects a change of master quickly, in replica groups with automatic failover.
//!
//! A master that hangs or is partitioned closes no connection, so a long poll would wait for its full timeout. While a
//! broker leaves requests unanswered, the client refreshes its routes, and abandons the connection once they no longer
//! list that broker.
//!
//! A route of such a group is fetched from all NameServers, and the highest epoch wins. A failed send fetches the route
//! before its next attempt. If there is no other broker to turn to, an attempt that has reached no master does not
//! count as a retry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::MutexGuard;

use super::instance::Shared;
use super::rules::route::MASTER_ID;
use crate::env::{Env, spawn};
use crate::maps::CollectMap;

const TICK: Duration = Duration::from_millis(500);
/// After a broker has been silent for this many ticks, its routes are refreshed only on every other tick. The long
/// polls of an idle consumer are silent too.
const EAGER_TICKS: u32 = 8;
/// The most routes without a master that one tick refreshes.
const ROUTES_MAX: usize = 16;
/// A consumer's pause after an error from a replica group with failover.
const AFTER_ERROR: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(super) struct Followed {
    /// The broker names of the replica groups that have automatic failover.
    groups: BTreeSet<String>,
    is_watched: bool,
}

impl Shared {
    fn followed(&self) -> MutexGuard<'_, Followed> {
        self.followed.lock()
    }

    /// Whether controllers elect the master of this broker name.
    pub fn has_failover(&self, broker: &str) -> bool {
        self.followed().groups.contains(broker)
    }

    /// Whether any broker in the topic's cached route has automatic failover.
    pub fn topic_has_failover(&self, topic: &str) -> bool {
        let route = self.routes().peek(topic);
        route.is_some_and(|route| route.data.broker_datas.iter().any(|broker| self.has_failover(&broker.broker_name)))
    }

    /// How long a consumer pauses after an error of `broker`.
    pub fn pause_after_error(&self, broker: &str, usual: Duration) -> Duration {
        if self.has_failover(broker) { AFTER_ERROR } else { usual }
    }

    /// Records whether a broker name has failover, as a NameServer reports it. The first broker name with failover
    /// starts the `watch` task.
    pub fn note_failover(&self, broker: &str, has_failover: bool) {
        let mut followed = self.followed();
        if !has_failover {
            followed.groups.remove(broker);
        } else if followed.groups.insert(broker.to_owned()) && !std::mem::replace(&mut followed.is_watched, true) {
            spawn(watch(Weak::clone(&self.own), self.env.clone()));
        }
    }

    /// Runs one tick: refreshes the routes of replica groups with a silent or failing member, and abandons silent
    /// brokers that the routes no longer list. `silent` maps each member's address to its number of silent ticks in a
    /// row.
    async fn check_groups(&self, silent: &mut BTreeMap<String, u32>) {
        let members = self.members_of_groups();
        let mut doubted = BTreeSet::new();
        for address in members.keys() {
            silent.entry(address.clone()).or_default();
        }
        silent.retain(|address, ticks| {
            let activity = self.connections.take_activity(address);
            *ticks = if activity.is_waiting && !activity.has_answered { ticks.saturating_add(1) } else { 0 };
            // One silent tick proves nothing: the request may have been sent just before it.
            let is_silent = *ticks >= 2;
            match members.get(address) {
                Some(group) if activity.has_failed || is_silent && (*ticks <= EAGER_TICKS || *ticks % 2 == 0) => {
                    doubted.insert(group.as_str());
                }
                _ => {}
            }
            members.contains_key(address) || activity.is_waiting
        });
        let topics = self.topics_to_fetch(doubted);
        join_all(topics.iter().map(|topic| self.refresh_old(topic))).await;
        let members = self.members_of_groups();
        for (address, _) in silent.iter().filter(|(address, ticks)| **ticks >= 2 && !members.contains_key(*address)) {
            self.connections.abandon(address);
        }
    }

    /// Maps the address of each member of a replica group with failover to its broker name.
    fn members_of_groups(&self) -> BTreeMap<String, String> {
        let groups = self.followed().groups.clone();
        let routes = self.routes();
        let listed = groups.iter().filter_map(|name| Some((name, routes.brokers().get(name)?)));
        listed
            .flat_map(|(name, addresses)| addresses.values().map(|address| (address.clone(), name.clone())))
            .collect_map()
    }

    /// The topics whose routes to refresh: one for each replica group in `doubted`, and those whose route lacks a
    /// master that may have been elected since.
    fn topics_to_fetch(&self, mut doubted: BTreeSet<&str>) -> Vec<String> {
        let groups = self.followed().groups.clone();
        let routes = self.routes();
        let mut topics = Vec::new();
        let mut masterless = Vec::new();
        for (topic, route, fetched_at) in routes.all() {
            let mut brokers = route.data.broker_datas.iter().filter(|broker| groups.contains(&broker.broker_name));
            if brokers.clone().filter(|broker| doubted.remove(broker.broker_name.as_str())).count() > 0 {
                topics.push(topic);
            } else if brokers.any(|broker| !broker.broker_addrs.contains_key(&MASTER_ID)) {
                masterless.push((fetched_at, topic));
            }
        }
        masterless.sort_unstable();
        let masterless = masterless.into_iter().take(ROUTES_MAX).map(|(_, topic)| topic);
        topics.into_iter().chain(masterless).map(str::to_owned).collect()
    }
}

async fn watch(client: Weak<Shared>, env: Env) {
    let mut silent = BTreeMap::new();
    loop {
        env.clock.sleep(TICK).await;
        let Some(client) = client.upgrade().filter(|client| !client.is_closed()) else { return };
        client.check_groups(&mut silent).await;
    }
}
