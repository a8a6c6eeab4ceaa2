//! Asks the NameServers about the topics of replica groups that are down.

use std::collections::BTreeSet;

use futures::stream::{FuturesUnordered, StreamExt};

use super::Admin;
use crate::proto::remoting::requests::{GetUnroutedBrokers, GetUnroutedBrokersResponse};
use crate::proto::remoting::{Command, own_request};

impl Admin {
    /// Whether a majority of the NameServers confirm that none of `brokers` had the topic. One NameServer is not
    /// enough: it may have been partitioned from a broker before the topic was created.
    pub(crate) async fn left_without(&self, brokers: &BTreeSet<String>, topic: &str) -> bool {
        let header = GetUnroutedBrokers { topic: Some(topic.into()) };
        let command = Command::request(own_request::GET_UNROUTED_BROKERS).with_ext(&header);
        let nameservers = self.nameservers();
        let mut asked: FuturesUnordered<_> = nameservers.iter().map(|at| self.ask(at, command.clone())).collect();
        let mut agreeing = 0;
        while let Some(answer) = asked.next().await {
            let without: Option<BTreeSet<String>> = answer
                .ok()
                .and_then(|it| serde_json::from_str(&GetUnroutedBrokersResponse::of(&it).without_topic?).ok());
            agreeing += usize::from(without.is_some_and(|without| brokers.is_subset(&without)));
            if agreeing > nameservers.len() / 2 {
                return true;
            }
        }
        false
    }
}
