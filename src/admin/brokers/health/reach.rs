//! Queries each controller for two facts that the leader cannot know: whether this command reaches it, and its
//! `--peers` list.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join, join_all};

use crate::admin::Cluster;
use crate::admin::brokers::responds;
use crate::client::Controllers;
use crate::config::{properties, values};

/// The controllers as this command sees them.
#[derive(Default)]
pub struct Reach {
    /// The NameServers that respond.
    pub responding: BTreeSet<String>,
    /// Each address in a `--peers` list, with a NameServer that lists it.
    pub peers: BTreeMap<String, String>,
}

impl Reach {
    /// Probes the controllers. `responding` lists the command's NameServers that are known to respond.
    pub async fn ask(cluster: &Cluster, responding: &[&str], controllers: Option<&Controllers>) -> Reach {
        let Some(all) = controllers else { return Reach::default() };
        let admin = &cluster.admin;
        let unreached = all.overview.controllers.iter().filter(|controller| all.reaches(controller) != Some(true));
        let unasked = unreached.map(|it| it.address.clone());
        let unasked = unasked.filter(|address| !all.is_outside && !admin.nameservers().contains(address));
        let probe = async |address: String| {
            let runs = responds(cluster, admin.nameserver_settings(&address)).await;
            runs.then_some(address)
        };
        let lists = join_all(responding.iter().map(|address| admin.nameserver_settings(address)));
        let (running, lists) = join(join_all(unasked.map(probe)), lists).await;

        let mut reach = Reach { responding: running.into_iter().flatten().collect(), ..Reach::default() };
        for (address, settings) in responding.iter().map(|address| address.to_string()).zip(lists) {
            let settings = properties::parse(&settings.unwrap_or_default());
            let listed = settings.iter().filter(|(key, _)| key == "controllerPeers");
            for peer in listed.flat_map(|(_, list)| values::addresses(list)) {
                reach.peers.entry(peer.to_owned()).or_insert_with(|| address.clone());
            }
            reach.responding.insert(address);
        }
        reach
    }
}
