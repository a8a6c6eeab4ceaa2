//! Exchanges demands with the cluster's other brokers every second, while this broker serves a group that has a rate.
//! Slaves take part, since they may serve pulls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::join_all;

use super::roster;
use crate::actors::state::{Node, Throttles};
use crate::env::Millis;
use crate::net::{Remote, RemoteLimits};
use crate::proto::body::rates::Demands;
use crate::proto::body::{from_slice, to_vec};
use crate::proto::remoting::{Command, own_request, response};
use crate::proto::roster::Roster;

const PERIOD: Duration = Duration::from_secs(1);
/// The timeout for connecting, and for a response.
const LIMIT: Duration = Duration::from_millis(700);
/// How often the NameServers are asked for the cluster's brokers.
const ROSTER_MS: u64 = 5_000;

/// Ends when no throttle is left, or the broker has stopped.
pub(crate) async fn run(throttles: Weak<Throttles>) {
    let mut others = Others::default();
    while let Some(throttles) = throttles.upgrade() {
        let Some(own) = throttles.next_demands() else { return };
        let node = throttles.node();
        let pause = node.env.clock.sleep(PERIOD);
        let neighbours = others.look_up(node).await;
        join_all(others.brokers.values().map(|other| other.exchange(&throttles, &own))).await;
        throttles.on_exchange(neighbours);
        drop(throttles);
        pause.await;
    }
}

#[derive(Default)]
struct Others {
    /// By address.
    brokers: BTreeMap<String, Other>,
    looked_up_at: Option<Millis>,
}

struct Other {
    name: String,
    id: u64,
    remote: Arc<Remote>,
}

impl Others {
    /// Renews the list of brokers if it is time to, and then returns the names of the other replica groups.
    async fn look_up(&mut self, node: &Node) -> Option<BTreeSet<String>> {
        if self.looked_up_at.is_some_and(|at| node.now().since(at) < ROSTER_MS) {
            return None;
        }
        self.looked_up_at = Some(node.now());
        let roster = roster::of_own_cluster(node).await.ok()?;
        self.renew(node, &roster);
        let settings = node.settings();
        Some(roster.into_keys().filter(|name| *name != settings.config.broker_name).collect())
    }

    fn renew(&mut self, node: &Node, roster: &Roster) {
        let known = std::mem::take(&mut self.brokers);
        let own_address = node.route_address();
        for (name, listed) in roster {
            let members = listed.routed.iter().flat_map(|broker| &broker.broker_addrs);
            for (id, address) in members.filter(|(_, address)| **address != own_address) {
                let remote = match known.get(address) {
                    Some(other) => Arc::clone(&other.remote),
                    None => Arc::new(Remote::new(&node.env, address, RemoteLimits::connect_within(LIMIT))),
                };
                self.brokers.insert(address.clone(), Other { name: name.clone(), id: *id as u64, remote });
            }
        }
    }
}

impl Other {
    async fn exchange(&self, throttles: &Throttles, own: &Demands) {
        let request = Command::request(own_request::SHARE_RATES).with_body(to_vec(own));
        let Ok(answer) = self.remote.call(request, LIMIT).await else { return };
        let theirs = match answer.code {
            response::SUCCESS => from_slice(&answer.body).ok(),
            // Apache's brokers know no rates, and so need no share.
            response::REQUEST_CODE_NOT_SUPPORTED => {
                Some(Demands { broker_name: self.name.clone(), broker_id: self.id, groups: BTreeMap::new() })
            }
            _ => None,
        };
        if let Some(theirs) = theirs {
            throttles.on_demands(theirs);
        }
    }
}
