//! Passes a reply on to the other replica groups, if its requester has no connection to this broker.
//!
//! A requester connects only to the brokers that have its topics, but a replier picks any broker of the reply topic.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;

use crate::actors::state::Node;
use crate::net::{Remote, RemoteLimits, Request};
use crate::proto::body::TopicRouteData;
use crate::proto::remoting::{Command, response};

/// How long one broker may be silent before the next gets the reply too. They are asked in turn, because a requester
/// that is connected to several would get the reply from each.
const PATIENCE: Duration = Duration::from_millis(500);
const LIMITS: RemoteLimits = RemoteLimits {
    connect: Duration::from_secs(1),
    redial_after: Duration::from_millis(100),
    silence: Some(Duration::from_secs(5)),
};
/// The most connections that are kept. Beyond it, those that have not delivered for the longest time are closed.
const LINKS_MAX: usize = 256;

/// Connections to other brokers. The one that has delivered last comes first.
#[derive(Default)]
pub(crate) struct ReplyLinks(Mutex<VecDeque<Arc<Remote>>>);

impl ReplyLinks {
    /// Sends a replier's `command` to the other replica groups of `route`, until one has delivered it. Returns whether
    /// one has. Each gets `limit` for its response.
    pub(super) async fn pass_on(&self, node: &Node, route: &TopicRouteData, command: Command, limit: Duration) -> bool {
        let mut untried = self.links_to(node, route).into_iter();
        let mut attempts = FuturesUnordered::new();
        loop {
            if let Some(link) = untried.next() {
                let request = Request::forwarded(command.clone());
                attempts.push(async move {
                    let answer = link.send(request, limit).await;
                    answer.is_ok_and(|answer| answer.code == response::SUCCESS).then_some(link)
                });
            }
            match node.env.clock.timeout(PATIENCE, attempts.next()).await {
                Some(None) => return false,
                Some(Some(Some(link))) => {
                    self.prefer(link);
                    return true;
                }
                Some(Some(None)) | None => {}
            }
        }
    }

    /// One link for each other replica group: to its master, or else to a slave, which relays with failover.
    fn links_to(&self, node: &Node, route: &TopicRouteData) -> Vec<Arc<Remote>> {
        let settings = node.settings();
        let others = route.broker_datas.iter().filter(|broker| broker.broker_name != settings.config.broker_name);
        let addresses = Vec::from_iter(others.filter_map(|broker| Some(broker.broker_addrs.values().next()?.as_str())));

        let mut links = self.0.lock();
        for address in &addresses {
            if !links.iter().any(|link| link.address() == *address) {
                links.push_back(Arc::new(Remote::new(&node.env, address, LIMITS)));
            }
        }
        let wanted = links.iter().filter(|link| addresses.contains(&link.address())).cloned().collect();
        links.truncate(LINKS_MAX);
        wanted
    }

    fn prefer(&self, link: Arc<Remote>) {
        let mut links = self.0.lock();
        links.retain(|other| other.address() != link.address());
        links.push_front(link);
        links.truncate(LINKS_MAX);
    }
}
