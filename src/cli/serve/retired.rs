//! Decides which replica groups of `metaq up --groups` do not run because they are retired.
//!
//! A retired name starts as a new group only if the operator has deleted its folder. A node that has lost all its files
//! skips the group, and creates an empty folder for it, so that the next start skips it too.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use futures::FutureExt;
use futures::future::{LocalBoxFuture, Shared};

use super::groups::left_out;
use super::{own_cluster, store_of};
use crate::admin::text::words;
use crate::admin::{Cluster, Failure};
use crate::cli::support::output::tell;
use crate::config::broker::BrokerSettings;
use crate::config::group_layout::{folder, name};
use crate::env::{Env, Retry};

/// How long a starting node waits to learn which groups are retired.
const START_LIMIT: Duration = Duration::from_secs(1);
/// How long a node with stores beyond `--groups` waits to learn which groups are retired. The node starts only if the
/// groups of all those stores are retired.
const LEFT_OUT_LIMIT: Duration = Duration::from_secs(8);

/// The retired broker names that a node learns only after its start. The node has to stop their members itself, because
/// the controllers do not refuse new stores.
#[derive(Clone)]
pub struct LateNews(Shared<LocalBoxFuture<'static, BTreeSet<String>>>);

impl LateNews {
    fn none() -> LateNews {
        LateNews(std::future::pending().boxed_local().shared())
    }

    /// Polls for the retired names until the controllers' leader responds.
    fn ask(cluster: Cluster, reused: BTreeSet<String>) -> LateNews {
        let asking = async move {
            let mut retry = Retry::every(&cluster.env.clock, Duration::from_millis(500));
            loop {
                let response = RetiredGroups::ask(&cluster).await;
                if response.is_current {
                    cluster.client.close().await;
                    return &response.retired - &reused;
                }
                retry.pause().await;
            }
        };
        LateNews(asking.boxed_local().shared())
    }

    /// Completes if this replica group turns out to be retired.
    pub async fn of(self, name: &str) {
        if !self.0.await.contains(name) {
            std::future::pending::<()>().await;
        }
    }
}

#[derive(Default)]
struct RetiredGroups {
    retired: BTreeSet<String>,
    is_current: bool,
}

impl RetiredGroups {
    async fn ask(cluster: &Cluster) -> RetiredGroups {
        let Ok(known) = cluster.admin.known_groups().await else { return RetiredGroups::default() };
        let is_current = known.controllers.as_ref().is_none_or(|all| all.have_majority());
        RetiredGroups { retired: known.retired, is_current }
    }
}

/// The broker names that start even if they are retired, because their folders were deleted. Call it before anything is
/// written to the stores.
pub fn reused(env: &Env, data: &Path, first: &BrokerSettings, groups: u16) -> BTreeSet<String> {
    let (kept, deleted): (Vec<u16>, Vec<u16>) = (2..=groups).partition(|group| env.disk.exists(&folder(data, *group)));
    let (_, is_first_new) = store_of(&first.config);
    let is_wiped = is_first_new && kept.is_empty();
    // Without failover, NameServers cannot tell a new store from the retired one.
    if is_wiped || !first.config.enable_failover {
        return BTreeSet::new();
    }
    deleted.into_iter().map(|group| name(&first.config.broker_name, group)).collect()
}

/// Removes the retired groups from `configs`, except the `reused` names. The first remaining group gets the gRPC port.
pub async fn leave_out(
    env: &Env,
    data: &Path,
    groups: u16,
    reused: BTreeSet<String>,
    configs: &mut Vec<BrokerSettings>,
) -> Result<LateNews> {
    let left_out = left_out(data, groups);
    if groups == 1 && left_out.is_empty() {
        return Ok(LateNews::none());
    }
    let first = configs[0].clone();
    let cluster = own_cluster(env, &first, None)?;
    let response = query_retired(&cluster, &first.config.broker_name, &left_out).await;
    cluster.client.close().await;
    let response = response?;

    for name in response.retired.intersection(&reused) {
        tell!("note: {name} was retired and has no folder here, so it starts as a new replica group");
    }
    let retired = &response.retired - &reused;
    for settings in configs.extract_if(.., |settings| retired.contains(&settings.config.broker_name)) {
        tell!("note: {} is retired, and is not started", settings.config.broker_name);
        env.disk.create_dir_all(Path::new(&settings.config.store_path_root_dir))?;
    }
    let remaining =
        configs.first_mut().ok_or_else(|| Failure::refused("every replica group of this node is retired"))?;
    remaining.config.grpc_server_port = first.config.grpc_server_port;
    Ok(if response.is_current { LateNews::none() } else { LateNews::ask(own_cluster(env, &first, None)?, reused) })
}

/// Queries which groups are retired. Fails unless all groups in `left_out` are, because their messages would be
/// unreachable.
async fn query_retired(cluster: &Cluster, first: &str, left_out: &[u16]) -> Result<RetiredGroups> {
    let missed = |response: &RetiredGroups| {
        left_out.iter().copied().rfind(|group| !response.retired.contains(&name(first, *group)))
    };
    let mut response = RetiredGroups::default();
    let is_settled = async || {
        response = RetiredGroups::ask(cluster).await;
        response.is_current || !left_out.is_empty() && missed(&response).is_none()
    };
    cluster.until(if left_out.is_empty() { START_LIMIT } else { LEFT_OUT_LIMIT }, is_settled).await;
    let Some(group) = missed(&response) else { return Ok(response) };
    let name = name(first, group);
    let failure = Failure::usage(format!("the data directory has a store of {name}, which is not retired"));
    let retire = words!("`metaq broker retire {}`", name);
    Err(failure.hint(format!("start with `--groups {group}`; after {retire}, the number may be smaller")).into())
}
