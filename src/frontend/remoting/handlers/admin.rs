//! Handlers that manage topics, consumer groups and settings. A change is saved before the response is sent.

use std::future::Future;

use super::users::forward;
use super::{Call, Refused, json};
use crate::access::shown;
use crate::actors::broker::pinned::pinned_settings;
use crate::actors::state::SettingsError;
use crate::broker::{BrokerError, Effect, attributes};
use crate::config::broker::{MOVED_TO, UpdateError};
use crate::config::{properties, used};
use crate::frontend::Backend;
use crate::frontend::remoting::responses::refusal;
use crate::ops::admin::{changes, closing};
use crate::ops::misses;
use crate::proto::body::lists::{DeletedGroups, QueueMapping};
use crate::proto::body::topic::TopicConfigList;
use crate::proto::body::{
    GroupForbidden, SubscriptionGroupConfig, SubscriptionGroupList, TopicConfig, TopicFilterType, TopicList, from_slice,
};
use crate::proto::controller::Group;
use crate::proto::remoting::requests::{
    About, DeleteSubscriptionGroup, DeleteTopicInBroker, ForgetOffsets, GetSubscriptionGroupConfig, GetTopicConfig,
    MasterOnly, OrderlyGroup, PassedOn, UpdateAndCreateTopic, UpdateAndGetGroupForbidden,
};
use crate::proto::remoting::{Response, request, response};

/// UPDATE_AND_CREATE_TOPIC (17): creates a topic or changes its settings.
pub async fn update_topic(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = UpdateAndCreateTopic::decode(&ext)?;
    let config = TopicConfig {
        attributes: attributes::parse(header.attributes.as_deref().unwrap_or_default()),
        order: header.order,
        perm: header.perm,
        read_queue_nums: header.read_queue_nums,
        topic_filter_type: TopicFilterType::of_name(header.topic_filter_type.as_deref().unwrap_or_default()),
        topic_name: header.topic.into_owned(),
        topic_sys_flag: header.topic_sys_flag,
        write_queue_nums: header.write_queue_nums,
    };
    update_topics(call, vec![config]).await
}

/// UPDATE_AND_CREATE_TOPIC_LIST (18): creates or changes several topics.
pub async fn update_topic_list(call: &Call) -> Result<Response, Refused> {
    let body: TopicConfigList = from_slice(&call.command.body)?;
    update_topics(call, body.topic_config_list).await
}

/// UPDATE_AND_CREATE_STATIC_TOPIC (513): creates an ordinary topic in place of a static one. Refuses a mapping that has
/// moved a queue.
pub async fn update_static_topic(call: &Call) -> Result<Response, Refused> {
    if !from_slice::<QueueMapping>(&call.command.body)?.is_unmoved() {
        let why = "static topics are not supported: each queue needs one place, with generation 0 and offsets 0";
        return Err(why.to_owned().into());
    }
    let response = update_topic(call).await?;
    let topic = shown(&About::of(&call.command).topic.unwrap_or_default());
    tracing::info!(
        topic,
        "created an ordinary topic in place of a static one; each broker numbers its queues separately"
    );
    Ok(response)
}

/// Forwards UPDATE_AND_CREATE_TOPIC from a slave to its master, because some tools create a topic at every broker of a
/// cluster. `None` if the request is to be handled here.
pub(super) fn forward_topic_update(call: &Call) -> Option<impl Future<Output = Response> + '_> {
    let Backend { node, routes, .. } = &*call.backend;
    // Forward only once, so that stale routes cannot cause a loop.
    let is_direct = || !PassedOn::of(&call.command).is_set;
    (call.command.code == request::UPDATE_AND_CREATE_TOPIC && node.role.is_slave() && is_direct()).then_some(async {
        let settings = node.settings();
        // Every broker has a topic named after its cluster, so that topic's route lists the master.
        let route = routes.of_own(node, &settings.config.broker_cluster_name).await;
        let own = route.broker_datas.iter().find(|broker| broker.broker_name == settings.config.broker_name);
        let Some(master) = own.and_then(|own| own.broker_addrs.get(&0)) else {
            return refusal(&BrokerError::ChangeOnSlave { what: "its topics are" });
        };
        let marked = call.command.clone().with_ext(&PassedOn { is_set: true });
        forward(call, marked, master).await.unwrap_or_else(|refused| refused.0)
    })
}

async fn update_topics(call: &Call, mut configs: Vec<TopicConfig>) -> Result<Response, Refused> {
    for config in &mut configs {
        let stored = call.backend.tables.topic_directory.get(&config.topic_name);
        attributes::simplify_queue_type(
            stored.as_ref().map(|topic| &topic.config().attributes),
            &mut config.attributes,
        );
    }
    changes::update_topics(&call.backend.node, &call.backend.log, &call.backend.tables, call.ordinary_user(), configs)
        .await?;
    Ok(Response::success())
}

/// DELETE_TOPIC_IN_BROKER (215): deletes a topic at this broker.
pub async fn delete_topic(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = DeleteTopicInBroker::decode(&ext)?;
    changes::delete_topics(&call.backend.node, &call.backend.tables, &[&header.topic]).await?;
    Ok(Response::success())
}

/// DELETE_TOPIC_IN_BROKER_LIST (5002): deletes several topics at this broker.
pub async fn delete_topic_list(call: &Call) -> Result<Response, Refused> {
    let list: TopicList = from_slice(&call.command.body)?;
    let topics = Vec::from_iter(list.topic_list.iter().map(String::as_str));
    changes::delete_topics(&call.backend.node, &call.backend.tables, &topics).await?;
    Ok(Response::success())
}

/// CLEAN_UNUSED_TOPIC (316): deletes the stored queues of topics that no longer exist.
pub async fn clean_unused_topics(call: &Call) -> Result<Response, Refused> {
    changes::delete_unused_queues(&call.backend.node, &call.backend.log, &call.backend.tables).await?;
    Ok(Response::success())
}

/// GET_TOPIC_CONFIG (351): returns a topic's settings.
pub fn topic_config(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetTopicConfig::decode(&ext)?;
    let tables = &call.backend.tables;
    let Some(topic) = tables.topic_directory.get(&header.topic) else {
        return Err(BrokerError::TopicConfigMissing { topic: header.topic.into_owned() }.into());
    };
    let exists = OrderlyGroup::of(&call.command).exists.map(|_| tables.has_orderly_group(&header.topic));
    Ok(json(topic.config()).with_ext(&OrderlyGroup { exists }))
}

/// UPDATE_AND_CREATE_SUBSCRIPTIONGROUP (200): creates a consumer group or changes its settings.
pub async fn update_group(call: &Call) -> Result<Response, Refused> {
    update_groups(call, vec![from_slice::<SubscriptionGroupConfig>(&call.command.body)?]).await
}

/// UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST (225): creates or changes several consumer groups.
pub async fn update_group_list(call: &Call) -> Result<Response, Refused> {
    let body: SubscriptionGroupList = from_slice(&call.command.body)?;
    update_groups(call, body.group_config_list).await
}

async fn update_groups(call: &Call, configs: Vec<SubscriptionGroupConfig>) -> Result<Response, Refused> {
    changes::update_groups(&call.backend.node, &call.backend.tables, configs).await?;
    Ok(Response::success())
}

/// DELETE_SUBSCRIPTIONGROUP (207): deletes a consumer group, and optionally its offsets.
pub async fn delete_group(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = DeleteSubscriptionGroup::decode(&ext)?;
    changes::delete_groups(&call.backend.node, &call.backend.tables, &[&header.group_name], header.clean_offset)
        .await?;
    Ok(Response::success())
}

/// DELETE_SUBSCRIPTION_GROUP_LIST (5003): deletes several consumer groups, and optionally their offsets.
pub async fn delete_group_list(call: &Call) -> Result<Response, Refused> {
    let DeletedGroups { group_name_list, clean_offset } = from_slice(&call.command.body)?;
    let groups = Vec::from_iter(group_name_list.iter().map(String::as_str));
    changes::delete_groups(&call.backend.node, &call.backend.tables, &groups, clean_offset).await?;
    Ok(Response::success())
}

/// FORGET_OFFSETS (70045): deletes a consumer group's offsets in one topic.
pub async fn forget_offsets(call: &Call) -> Result<Response, Refused> {
    let ForgetOffsets { group, topic } = ForgetOffsets::decode(&call.ext()?)?;
    changes::forget_offsets(&call.backend.node, &call.backend.tables, &group, &topic).await?;
    Ok(Response::success())
}

/// END_MISSES (70047): clears ranges from the record of messages that a consumer group has missed.
pub async fn end_misses(call: &Call) -> Result<Response, Refused> {
    misses::end(&call.backend.node, &call.backend.tables, &from_slice(&call.command.body)?).await?;
    Ok(Response::success())
}

/// GET_SUBSCRIPTIONGROUP_CONFIG (352): returns a consumer group's settings. It may create the group.
pub async fn group_config(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetSubscriptionGroupConfig::decode(&ext)?;
    Ok(json(changes::find_or_create_group(&call.backend.node, &call.backend.tables, &header.group).await?.config()))
}

/// UPDATE_AND_GET_GROUP_FORBIDDEN (353): returns whether a consumer group may read a topic, and optionally changes
/// that.
pub async fn group_forbidden(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = UpdateAndGetGroupForbidden::decode(&ext)?;
    let group = header.group.into_owned();
    let topic = header.topic.into_owned();
    let readable =
        changes::set_readable(&call.backend.node, &call.backend.tables, (&group, &topic), header.readable).await?;
    Ok(json(&GroupForbidden { group, readable, topic }))
}

/// UPDATE_BROKER_CONFIG (25): changes the broker's settings. They are saved, and a new address is registered, before
/// the response is sent.
pub async fn update_config(call: &Call) -> Result<Response, Refused> {
    let text = String::from_utf8_lossy(&call.command.body).into_owned();
    let node = &call.backend.node;
    let tables = &call.backend.tables;
    if MasterOnly::of(&call.command).is_set && node.member().is_some() && !node.role.takes_writes() {
        return Err(Refused(Response::error(response::SERVICE_NOT_AVAILABLE, BrokerError::NotAMaster.to_string())));
    }
    if let Some(group) = node.member().and_then(|member| member.group()) {
        check_min_in_sync(&text, &group).map_err(|why| Refused(Response::error(response::SYSTEM_ERROR, why)))?;
    }
    let before = node.settings();
    if let Err(pinned) = pinned_settings(node).check_request(&before.stored, &text) {
        return Err(Refused(Response::error(response::SYSTEM_ERROR, pinned.to_string())));
    }
    let old_address = node.route_address();
    match tables.flusher.update_settings(text.clone()).await? {
        Ok(update) => {
            tracing::info!(now = ?update.now, at_next_start = ?update.at_next_start, "settings were changed by request");
            changes::share_settings(node, &call.backend.replication, &before.stored_shared, &update).await?;
            let address = node.route_address();
            let mut remarks = vec![update.to_string()];
            remarks.extend(used::remarks(&text, &update.changes));
            closing::await_sends(node, &call.backend.log, &update).await?;
            if address != old_address || update.now.iter().any(|key| key == "outsideAddress") {
                // If this fails, a later registration informs the NameServer.
                let _ = tables.apply(vec![Effect::Register]).await;
            }
            if address != old_address {
                remarks.push(format!("{MOVED_TO}{address}"));
            }
            remarks.retain(|remark| !remark.is_empty());
            let remark = Some(remarks.join("; ")).filter(|remark| !remark.is_empty());
            Ok(Response { remark, ..Response::success() })
        }
        Err(SettingsError::Refused(UpdateError::Protected)) => Err(BrokerError::ProtectedKey.into()),
        Err(error) => Err(Refused(Response::error(response::SYSTEM_ERROR, error.to_string()))),
    }
}

/// Refuses to raise `minInSyncReplicas` above the members that are in sync, because all sends would fail.
fn check_min_in_sync(changes: &str, group: &Group) -> Result<(), String> {
    let values = properties::parse(changes).into_iter().filter(|(key, _)| key == "minInSyncReplicas");
    let requested = values.filter_map(|(_, value)| value.trim().parse::<usize>().ok()).max().unwrap_or(0);
    let in_sync = group.set.len();
    if requested <= in_sync.max(group.min_in_sync) {
        return Ok(());
    }
    let members = group.members.values().filter(|member| !member.learner).count();
    Err(format!(
        "minInSyncReplicas={requested} would stop all sends: {in_sync} of the replica group's {members} members are in sync"
    ))
}

/// Starts a cleanup of expired consume queues (request 306) or, with `delete`, of expired commit log segments (request
/// 329). As in RocketMQ, the response does not wait for it.
pub fn clean(call: &Call, delete: bool) -> Result<Response, Refused> {
    if delete && let Some(clock) = &call.backend.node.env.checked_clock {
        clock.confirm();
    }
    call.backend.maintenance.clean(delete);
    Ok(Response::success())
}
