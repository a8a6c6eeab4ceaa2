//! Handlers that report a broker's settings, runtime information, connections, and topic and consumer statistics.

use std::collections::BTreeMap;

use super::{Call, Refused, json};
use crate::actors::broker::pinned::pinned_settings;
use crate::broker::BrokerError;
use crate::broker::admin::statistics::Statistics;
use crate::config::broker::{BrokerRole, BrokerSettings};
use crate::ops::admin::progress::{Progress, Wanted, progress_of};
use crate::ops::admin::queues::{EntryQuery, asked_subscription, entries};
use crate::ops::admin::{clients, offsets, progress as consumption, topics};
use crate::proto::body::{DataVersion, KvTable};
use crate::proto::remoting::requests::{
    GetBrokerConfigResponse, GetBrokerConsumeStats, GetConsumeStats, GetConsumerConnectionList,
    GetProducerConnectionList, GetTopicStatsInfo, QueryConsumeQueue, QueryConsumeTimeSpan, QueryCorrectionOffset,
    QuerySubscriptionByConsumer, QueryTopicConsumeByWho, QueryTopicsByConsumer, SettingsState, ViewBrokerStatsData,
};
use crate::proto::remoting::{Response, response, version};

/// GET_BROKER_CONFIG (26): returns the broker's settings as properties.
pub fn config(call: &Call) -> Result<Response, Refused> {
    let version = call.backend.tables.topics().version();
    let mut settings = call.backend.node.settings().stored.clone();
    // A slave may have adopted its master's segment size since it started.
    settings.config.mapped_file_size_commit_log = call.backend.log.store.segment_size();
    // Tools know only RocketMQ's roles, so a running `MASTER` shows the one that it has at present.
    if settings.config.broker_role == BrokerRole::Master {
        let waits = call.backend.replication.ha.quorum().waits() && call.backend.node.member().is_none();
        settings.config.broker_role = if waits { BrokerRole::SyncMaster } else { BrokerRole::AsyncMaster };
    }
    let node = &call.backend.node;
    let group = node.member().and_then(|member| member.group());
    let has_service_address = !settings.config.service_address.is_empty();
    Ok(settings_response(&settings, &version).with_ext(&SettingsState {
        replica_group_id: if has_service_address { group.map(|group| group.id) } else { None },
        shares_settings: node.member().is_some(),
        pinned: pinned_settings(node).to_text().map(Into::into),
        in_effect: node.pending_settings().in_effect().map(Into::into),
    }))
}

pub(crate) fn settings_response(settings: &BrokerSettings, version: &DataVersion) -> Response {
    let version = GetBrokerConfigResponse { version: version.to_text().into() };
    Response::success().with_ext(&version).with_body(settings.to_properties())
}

/// GET_BROKER_RUNTIME_INFO (28): returns the broker's runtime information as key-value pairs.
pub fn runtime(call: &Call) -> Result<Response, Refused> {
    let status = call.backend.status();
    let mut table = status.runtime_info();
    table.extend(status.digests());
    table.extend(status.key_findings());
    Ok(runtime_response(table))
}

/// Adds the protocol's version to the runtime information.
pub(crate) fn runtime_response(mut table: BTreeMap<String, String>) -> Response {
    table.insert("brokerVersion".to_owned(), version::CURRENT.to_string());
    table.insert("brokerVersionDesc".to_owned(), version::name(version::CURRENT));
    json(&KvTable { table })
}

/// GET_TOPIC_STATS_INFO (202): returns the offset range of each queue of a topic.
pub fn topic_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetTopicStatsInfo::decode(&ext)?;
    let backend = &call.backend;
    let view = backend.tables.topic_directory.get(&header.topic);
    let broker = &backend.node.settings().config.broker_name;
    Ok(json(&topics::topic_stats(
        broker,
        &header.topic,
        view.as_deref(),
        &backend.log.store,
        &backend.node.statistics,
    )?))
}

/// GET_CONSUMER_CONNECTION_LIST (203): lists a consumer group's connections.
pub fn consumer_connections(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumerConnectionList::decode(&ext)?;
    Ok(json(&clients::consumer_connections(&header.consumer_group, &call.backend.tables.clients())?))
}

/// GET_PRODUCER_CONNECTION_LIST (204): lists a producer group's connections.
pub fn producer_connections(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetProducerConnectionList::decode(&ext)?;
    Ok(json(&clients::producer_connections(&header.producer_group, &call.backend.tables.clients())?))
}

/// GET_ALL_PRODUCER_INFO (328): lists all connected producers.
pub fn all_producers(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    Ok(json(&clients::all_producers(&backend.tables.clients(), backend.node.now(), backend.node.wall())))
}

/// GET_CONSUME_STATS (208): returns a consumer group's progress in each queue.
pub fn consume_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumeStats::decode(&ext)?;
    let backend = &call.backend;
    let wanted = Wanted::of(header.topic.as_deref(), header.topic_list.as_deref());
    let found = progress_of(&backend.tables, &backend.log.store, &header.consumer_group, wanted);
    let broker = &backend.node.settings().config.broker_name;
    Ok(json(&consumption::consume_stats(broker, &backend.log.store, &backend.node.statistics, &found)?))
}

/// GET_BROKER_CONSUME_STATS (317): returns the progress of all consumer groups.
pub fn broker_consume_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetBrokerConsumeStats::decode(&ext)?;
    let backend = &call.backend;
    let groups: Vec<_> = backend.tables.groups().iter().map(|group| group.name().clone()).collect();
    let found: Vec<Progress> = groups
        .iter()
        .flat_map(|group| progress_of(&backend.tables, &backend.log.store, group, Wanted::of(None, None)))
        .collect();
    Ok(json(&consumption::broker_consume_stats(
        &backend.node.settings().config.broker_name,
        &backend.node.route_address(),
        &backend.log.store,
        &backend.node.statistics,
        &found,
        header.is_order,
    )?))
}

/// QUERY_CONSUME_TIME_SPAN (303): returns a consumer group's progress in a topic as timestamps.
pub fn consume_time_span(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryConsumeTimeSpan::decode(&ext)?;
    let backend = &call.backend;
    let Some(topic) = backend.tables.topic_directory.get(&header.topic) else {
        return Err(BrokerError::StatsTopicNotExist { topic: header.topic.into_owned() }.into());
    };
    let found = Progress::of(topic, &header.group, &backend.tables.offsets());
    let broker = &backend.node.settings().config.broker_name;
    Ok(json(&consumption::consume_time_span(broker, &backend.log.store, &found, backend.node.wall())?))
}

/// QUERY_TOPIC_CONSUME_BY_WHO (300): lists the consumer groups of a topic.
pub fn groups_of_topic(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryTopicConsumeByWho::decode(&ext)?;
    Ok(json(&topics::all_groups_of_topic(&call.backend.tables, &header.topic)))
}

/// QUERY_TOPICS_BY_CONSUMER (343): lists the topics in which a consumer group has offsets.
pub fn topics_of_group(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryTopicsByConsumer::decode(&ext)?;
    Ok(json(&topics::topics_of_group(
        &header.group,
        &call.backend.node.route_address(),
        &call.backend.tables.offsets(),
    )))
}

/// QUERY_SUBSCRIPTION_BY_CONSUMER (345): returns a consumer group's subscription to a topic.
pub fn subscription(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QuerySubscriptionByConsumer::decode(&ext)?;
    let topic = header.topic.unwrap_or_default();
    Ok(json(&clients::subscription(&header.group, &topic, &call.backend.tables.clients())))
}

/// GET_SYSTEM_TOPIC_LIST_FROM_BROKER (305): lists the system topics.
pub fn system_topics(call: &Call) -> Result<Response, Refused> {
    Ok(json(&topics::system_topics(&call.backend.tables.topics())))
}

/// QUERY_CORRECTION_OFFSET (308): compares one consumer group's offsets in a topic with those of the other groups.
pub fn correction_offsets(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryCorrectionOffset::decode(&ext)?;
    let filter = header.filter_groups.unwrap_or_default();
    let backend = &call.backend;
    Ok(json(&offsets::correction_offsets(
        &header.topic,
        &header.compare_group,
        &filter,
        &backend.tables.offsets(),
        &backend.log.store,
    )))
}

/// VIEW_BROKER_STATS_DATA (315): returns one statistic, by name and key.
pub fn stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ViewBrokerStatsData::decode(&ext)?;
    let cluster = &call.backend.node.settings().config.broker_cluster_name;
    Ok(stats_response(&header.stats_name, &header.stats_key, cluster, &call.backend.node.statistics))
}

pub(crate) fn stats_response(name: &str, key: &str, cluster: &str, statistics: &Statistics) -> Response {
    match statistics.view(name, key, cluster) {
        Some(data) => json(&data),
        None => Response::error(response::SYSTEM_ERROR, format!("The stats <{name}> <{key}> not exist")),
    }
}

/// QUERY_CONSUME_QUEUE (321): returns entries of a consume queue.
pub fn queue_entries(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryConsumeQueue::decode(&ext)?;
    let query = EntryQuery {
        topic: &header.topic,
        queue_id: header.queue_id,
        index: header.index,
        count: header.count,
        group: header.consumer_group.as_deref(),
    };
    let subscription = asked_subscription(&query, &call.backend.tables.clients());
    Ok(json(&entries(&query, subscription, &call.backend.log.store)?))
}
