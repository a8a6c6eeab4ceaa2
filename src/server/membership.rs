//! Decides whether a broker starts with automatic failover, from its flag and `config/member.json`.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::join_all;

use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::broker::members::ask;
use crate::actors::broker::promotion_record::PromotionRecord;
use crate::actors::failover::GroupSettings;
use crate::config::broker::{BrokerConfig, BrokerRole, BrokerSettings};
use crate::controller::OTHER_HISTORY;
use crate::env::{Env, OpenMode};
use crate::ha::member::record::{Opening, Stage};
use crate::proto::controller::{Group, Overview};
use crate::proto::remoting::{Command, own_request};
use crate::store::epoch::{EpochFile, Epochs};
use crate::store::paths;

const ASK_LIMIT: Duration = Duration::from_secs(1);

pub(super) fn is_member(stage: Option<Stage>) -> bool {
    stage == Some(Stage::Member)
}

/// Whether a broker has run on this store before. The controllers may then have to adopt its replica group, that is,
/// continue from its data instead of forming an empty group.
pub(super) fn has_past(file: Option<&MemberFile>, stage: Option<Stage>) -> bool {
    let has_group = file.map(MemberFile::record).is_some_and(|it| it.group.is_some() || it.recovery.is_some());
    stage == Some(Stage::MovingIn) || is_member(stage) && has_group
}

/// Refuses a store whose log is unrelated to its replica group's, as the broker's start would. `up` calls this before
/// its controller writes to the same folder.
#[cfg(feature = "tokio")]
pub(crate) async fn check_history(env: &Env, settings: &BrokerSettings) -> Result<()> {
    let config = &settings.config;
    let file = MemberFile::read(env, Path::new(&config.store_path_root_dir))?;
    if file.as_ref().map_or_else(|| has_run(env, config), |file| file.record().stage == Stage::MovingIn) {
        let (env, ..) = super::security::open(env, settings).await?;
        is_group_adopted(&env, settings, file.as_ref()).await?;
    }
    Ok(())
}

/// Decides the role in which the store opens, and puts it into `settings`. Returns the store's `member.json` and its
/// stage in the switch to failover, which is `None` without failover. Writes no file.
pub(super) async fn resolve_role_and_stage(
    env: &Env,
    settings: &mut BrokerSettings,
) -> Result<(Option<MemberFile>, Option<Stage>)> {
    let config = &settings.config;
    let has_flag = settings.config.enable_failover;
    let root = Path::new(&config.store_path_root_dir).to_owned();
    let file = MemberFile::read(env, &root)?;
    let opening = Opening { settings, record: file.as_ref().map(MemberFile::record) };
    if opening.needs_failover() {
        bail!(
            "the store in {} is a member of a group with automatic failover: start it with --failover (or `up --peers`). To \
             leave that mode, run `metaq broker manual {}` while this broker runs",
            root.display(),
            config.broker_name
        );
    }
    let Some(stage) = opening.stage(|| has_run(env, config)) else { return Ok((None, None)) };
    // A store whose group was already adopted must not serve beside the elected master.
    let is_adopted = has_flag && stage == Stage::MovingIn && is_group_adopted(env, settings, file.as_ref()).await?;
    let stage = if is_adopted { Stage::Member } else { stage };
    if let Some(id) = opening.slave_id(stage, PromotionRecord::of(env, config).read().is_some()) {
        settings.config.broker_role = BrokerRole::Slave;
        settings.config.broker_id = id;
    }
    Ok((file, has_flag.then_some(stage)))
}

/// Creates or updates `member.json`, or removes it from a store that runs without failover. The store must be locked.
pub(super) async fn update_member_file(
    env: &Env,
    root: &Path,
    file: Option<MemberFile>,
    stage: Option<Stage>,
) -> Result<Option<MemberFile>> {
    match (file, stage) {
        (None, None) => Ok(None),
        (Some(_), None) => {
            GroupSettings::remove(env, root).await?;
            MemberFile::remove(env, root).await.map(|()| None)
        }
        (None, Some(stage)) => MemberFile::create(env, root, stage).await.map(Some),
        (Some(mut file), Some(stage)) => {
            file.change(|record| record.stage = stage).await.map_err(anyhow::Error::msg)?;
            Ok(Some(file))
        }
    }
}

/// Whether a broker has served from the store. No single file tells: Apache RocketMQ's stores have no epoch file, and a
/// first start that crashed leaves an empty segment.
pub(super) fn has_run(env: &Env, config: &BrokerConfig) -> bool {
    let root = Path::new(&config.store_path_root_dir);
    let files = [EpochFile::path(root), paths::config_dir(root).join("topics.json")];
    files.iter().any(|path| env.disk.exists(path)) || has_records(env, config)
}

/// Whether the commit log has a record. A record begins with its size, so an empty segment begins with zeros.
pub(super) fn has_records(env: &Env, config: &BrokerConfig) -> bool {
    let folder = crate::actors::state::options::store_options(config, env).commit_log_dir;
    let segments = env.disk.read_dir(&folder).unwrap_or_default();
    segments.iter().filter(|entry| paths::file_base(&entry.name).is_some()).any(|segment| {
        let mut size = [0; 4];
        let read = env.disk.open(&folder.join(&segment.name), OpenMode::Read).and_then(|it| it.read_at(0, &mut size));
        read.is_ok() && size != [0; 4]
    })
}

/// For a store that switches to failover: whether the controllers have already adopted its group. Fails if they adopted
/// it with an unrelated log.
async fn is_group_adopted(env: &Env, settings: &BrokerSettings, file: Option<&MemberFile>) -> Result<bool> {
    let Some(group) = adopted_group(env, settings).await else { return Ok(false) };
    let config = &settings.config;
    let root = Path::new(&config.store_path_root_dir);
    let is_listed = file.is_some_and(|file| group.id_of(file.record().store).is_some());
    let is_log_related = match EpochFile::open(&env.disk, root)?.epochs().last() {
        Some(last) => Epochs::are_related(last.number, group.epoch),
        None => !has_records(env, config),
    };
    if !is_listed && !is_log_related {
        crate::sometimes!("a store of another history was refused at its start");
        bail!("{} cannot join {}, and was left as it is: {OTHER_HISTORY}", root.display(), config.broker_name);
    }
    Ok(true)
}

async fn adopted_group(env: &Env, settings: &BrokerSettings) -> Option<Group> {
    let request = || Command::request(own_request::GET_CONTROLLERS);
    let controllers = env.servers_of(settings.controllers().iter().map(String::as_str));
    let answers = join_all(controllers.iter().map(|address| ask(env, address, request(), ASK_LIMIT))).await;
    let overviews = answers.into_iter().flatten().filter_map(|it| serde_json::from_slice::<Overview>(&it.body).ok());
    let groups = overviews.filter_map(|mut it| it.groups.remove(&settings.config.broker_name)?.group);
    groups.filter(|group| !group.manual).max_by_key(|group| group.version)
}
