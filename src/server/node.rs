//! Starts the NameServer of a node that also runs brokers, as `metaq up` does.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;

use anyhow::Result;

use super::{membership, opening};
use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::controller;
use crate::actors::failover::Announcement;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::config::broker::BrokerSettings;
use crate::config::controller::ControllerConfig;
use crate::config::nameserver::NameServerSettings;
use crate::env::{Canary, Env};

/// Until it is dropped, the controllers form no replica group for which this node has a store. Drop it once the
/// node's brokers have started.
pub struct StoresOpening(#[expect(dead_code, reason = "they end when dropped")] Vec<Announcement>);

/// Starts the NameServer in `data`. `brokers` are the node's brokers, which start later and share its security settings.
///
/// # Errors
/// As [`NameServerHandle::start_with_controller`], or if a recovery of the folder was interrupted.
pub async fn start_nameserver(
    env: &Env,
    settings: NameServerSettings,
    controller: &ControllerConfig,
    address: SocketAddr,
    data: &Path,
    brokers: &[BrokerSettings],
) -> Result<(NameServerHandle, StoresOpening)> {
    opening::refuse_unfinished_recovery(env, data)?;
    let mut founders = BTreeSet::new();
    let mut with_past = Vec::new();
    for broker in brokers.iter().filter(|it| it.extra.enable_failover && !controller.peers().is_empty()) {
        let file = MemberFile::read(env, Path::new(&broker.config.store_path_root_dir))?;
        if file.as_ref().is_some_and(|file| file.record().recovery.is_some()) {
            founders.insert(broker.config.broker_name.clone());
        }
        if membership::has_run(env, &broker.config) {
            with_past.push(broker);
        }
    }
    let may_adopt = !founders.is_empty() || !controller::has_state(&*env.disk, data);
    let mut announcements = Vec::new();
    if let Some(first) = with_past.first().filter(|_| may_adopt && !env.canary(Canary::OpeningNotAwaited)) {
        let (env, ..) = super::security::open(env, first).await?;
        announcements.extend(with_past.iter().map(|broker| Announcement::start(&env, broker)));
    }
    let security = &brokers[0].security;
    let beside = Beside { founders, observer: None };
    let nameserver = NameServerHandle::start_beside(env, settings, security, controller, address, data, beside).await?;
    Ok((nameserver, StoresOpening(announcements)))
}
