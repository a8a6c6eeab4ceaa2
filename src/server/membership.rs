//! Whether a start is that of a member with failover, by the flag and by `config/member.json`.

use std::path::Path;
use std::time::Duration;

use anyhow::{bail, Result};
use futures::future::join_all;

use crate::actors::broker::failover_agent::member_file::{MemberFile, Stage};
use crate::actors::broker::members::ask;
use crate::actors::broker::promotion_record::PromotionRecord;
use crate::actors::state::options::is_slave;
use crate::config::broker::{BrokerConfig, BrokerRole};
use crate::env::Env;
use crate::proto::controller::Overview;
use crate::proto::remoting::{own_request, Command};
use crate::store::epoch::EpochFile;

const ASK_LIMIT: Duration = Duration::from_secs(1);

pub(super) fn is_member(stage: Option<Stage>) -> bool {
    stage == Some(Stage::Member)
}

/// Gives `config` the role that the store opens in, and writes nothing. The stage is `None` without failover.
pub(super) async fn settle(
    env: &Env,
    config: &mut BrokerConfig,
    has_flag: bool,
) -> Result<(Option<MemberFile>, Option<Stage>)> {
    let root = Path::new(&config.store_path_root_dir).to_owned();
    let file = MemberFile::read(env, &root)?;
    let stage = match file.as_ref().map(|file| file.record()) {
        Some(record) if !has_flag && record.stage == Stage::Member && record.id.is_some() => bail!(
            "the store in {} is a member of a group with automatic failover: start it with --failover (or `up --peers`). To \
             leave that mode, run `metaq broker manual {}` while this broker runs",
            root.display(),
            config.broker_name
        ),
        Some(record) => record.stage,
        None if !has_flag => return Ok((None, None)),
        None if env.disk.exists(&EpochFile::path(&root)) || has_log(env, config) => Stage::MovingIn,
        None => Stage::Member,
    };
    // A store that comes late must not serve beside the elected master.
    let is_late = has_flag && stage == Stage::MovingIn && is_adopted(env, config).await;
    let stage = if is_late { Stage::Member } else { stage };
    let id = file.as_ref().and_then(|file| file.record().id);
    let was_promoted = PromotionRecord::of(env, config).read().is_some();
    let as_slave = match stage {
        Stage::Member if has_flag => Some(id.unwrap_or(config.broker_id.max(1))),
        // Its settings may still be those of every member.
        Stage::ReleasedSlave if !is_slave(config) && !was_promoted => id,
        // The record of its promotion then makes it the master, unless another has taken over since.
        Stage::ReleasedMaster if was_promoted && config.broker_role != BrokerRole::SyncMaster => id,
        _ => None,
    };
    if let Some(id) = as_slave {
        (config.broker_role, config.broker_id) = (BrokerRole::Slave, id);
    }
    Ok((file, has_flag.then_some(stage)))
}

/// Once the store is locked: makes the file, or removes it from a store that runs without failover.
pub(super) async fn keep(
    env: &Env,
    root: &Path,
    file: Option<MemberFile>,
    stage: Option<Stage>,
) -> Result<Option<MemberFile>> {
    match (file, stage) {
        (None, None) => Ok(None),
        (Some(_), None) => MemberFile::remove(env, root).await.map(|()| None),
        (None, Some(stage)) => MemberFile::create(env, root, stage).await.map(Some),
        (Some(mut file), Some(stage)) => {
            file.change(|record| record.stage = stage).await.map_err(anyhow::Error::msg)?;
            Ok(Some(file))
        }
    }
}

/// Apache's stores have no epochs.
fn has_log(env: &Env, config: &BrokerConfig) -> bool {
    let store = crate::actors::state::options::store_options(config, env);
    env.disk.read_dir(&store.commit_log_dir).is_ok_and(|files| !files.is_empty())
}

async fn is_adopted(env: &Env, config: &BrokerConfig) -> bool {
    let request = || Command::request(own_request::GET_CONTROLLERS);
    let answers = join_all(config.name_servers().map(|address| ask(env, address, request(), ASK_LIMIT))).await;
    let overviews = answers.into_iter().flatten().filter_map(|it| serde_json::from_slice::<Overview>(&it.body).ok());
    overviews.filter_map(|mut it| it.groups.remove(&config.broker_name)?.group).any(|group| !group.manual)
}
