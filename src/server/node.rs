//! Starts the NameServer of a node that also runs brokers, as `metaq up` does.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;

use super::standby::take_over::refuse_standby_folder;
use super::{membership, opening, recovery};
use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::controller::{self, Founding};
use crate::actors::failover::Announcement;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::state::Node;
use crate::config::broker::BrokerSettings;
use crate::config::nameserver::NameServerSettings;
use crate::env::{Canary, Env, spawn};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Tells the controllers, for each broker name, that this node is still opening its store. They then do not form a new
/// replica group of that name.
pub struct StoresOpening(BTreeMap<String, Announcement>);

impl StoresOpening {
    /// Keeps each announcement until the controllers' leader has responded to a heartbeat of its broker. Call this once
    /// the node's brokers have started.
    pub fn hand_over_to(mut self, brokers: impl Iterator<Item = Arc<Node>>) {
        for node in brokers {
            let Some(announcement) = self.0.remove(&node.settings().config.broker_name) else { continue };
            let Some(member) = node.member().cloned() else { continue };
            let clock = Arc::clone(&node.env.clock);
            spawn(async move {
                while !member.is_heard() {
                    clock.sleep(POLL_INTERVAL).await;
                }
                drop(announcement);
            });
        }
    }
}

/// Starts the NameServer in `data`. `brokers` are the node's brokers, which start later and share its security settings.
///
/// # Errors
/// As [`NameServerHandle::start`], or if the folder is a standby's, or its recovery was interrupted.
pub async fn start_nameserver(
    env: &Env,
    settings: NameServerSettings,
    address: SocketAddr,
    beside: Beside,
    data: &Path,
    brokers: &[BrokerSettings],
) -> Result<(NameServerHandle, StoresOpening)> {
    opening::refuse_unfinished_recovery(env, data)?;
    refuse_standby_folder(env, data)?;
    let mut founders = BTreeSet::new();
    let mut with_past = Vec::new();
    for broker in brokers.iter().filter(|it| it.config.enable_failover && !settings.peers().is_empty()) {
        let file = MemberFile::read(env, Path::new(&broker.config.store_path_root_dir))?;
        if file.as_ref().is_some_and(|file| file.record().recovery.is_some()) {
            founders.insert(broker.config.broker_name.clone());
        }
        if membership::has_run(env, &broker.config) {
            with_past.push(broker);
        }
    }
    let may_adopt = !founders.is_empty() || !controller::has_state(&*env.disk, data);
    let mut announcements = BTreeMap::new();
    if !with_past.is_empty() && may_adopt && !env.canary(Canary::OpeningNotAwaited) {
        let (env, ..) = super::security::open(env, with_past[0]).await?;
        announcements.extend(with_past.iter().map(|it| (it.config.broker_name.clone(), Announcement::start(&env, it))));
    }
    let security = &brokers[0].security;
    let mut retired = BTreeMap::new();
    if !founders.is_empty() {
        let former = recovery::groups_set_aside(env, data);
        let kept = former.iter().filter(|(name, group)| group.retired && !founders.contains(*name));
        retired.extend(kept.map(|(name, group)| (name.to_owned(), group.clone())));
    }
    let beside = Beside { founding: Founding { founders, retired, is_prepared: false }, ..beside };
    let nameserver = NameServerHandle::start(env, settings, security, address, data, beside).await?;
    Ok((nameserver, StoresOpening(announcements)))
}
