//! Looking into a broker: what it has, how far its groups are, who is connected.

use super::{found_room, only_on_master, Call, Refused};
use crate::actors::broker::delayed;
use crate::broker::admin::progress::{progress, Progress, Wanted};
use crate::broker::admin::queues::{asked_subscription, entries, EntryQuery};
use crate::broker::admin::runtime::{broker_settings, runtime_info_with, stats_data, Copies, Copy, RuntimeFacts};
use crate::broker::admin::{clients, offsets, progress as consumption, topics};
use crate::broker::timer::record::TIMER_QUEUE;
use crate::broker::{BrokerError, Effect};
use crate::frontend::remoting::health::health;
use crate::frontend::Backend;
use crate::ha::replicas::{SlaveId, SlaveView};
use crate::proto::message::{names, system};
use crate::proto::remoting::requests::{
    CloneGroupOffset, GetBrokerConsumeStats, GetConsumeStats, GetConsumerConnectionList, GetProducerConnectionList,
    GetTopicStatsInfo, QueryConsumeQueue, QueryConsumeTimeSpan, QueryCorrectionOffset, QuerySubscriptionByConsumer,
    QueryTopicConsumeByWho, QueryTopicsByConsumer, ViewBrokerStatsData,
};
use crate::proto::remoting::Response;
use crate::proto::QueueOffset;

/// 26
pub fn config(call: &Call) -> Result<Response, Refused> {
    let version = call.backend.tables.topics().version();
    Ok(broker_settings(&call.backend.node.stored_settings(), &version)?)
}

/// 28
pub fn runtime(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    let settings = backend.node.settings();
    let options = backend.log.store.options();
    let space = |path: &std::path::Path| backend.node.env.disk.space(path).ok();
    let status = backend.replication.ha.status();
    let slaves: Vec<Copy> = status.slaves.into_iter().map(copy).collect();
    let copies = Copies { needed: status.needed, in_sync: status.in_sync, slaves: &slaves };
    let facts = RuntimeFacts {
        config: &settings.config,
        started: backend.node.started,
        wall: backend.node.wall(),
        space: (space(&options.commit_log_dir), space(backend.log.store.root())),
        delays: &delayed::progress(&backend.node, &backend.log, &backend.tables),
        parked_pulls: backend.long_polls.waiting(),
        copies: (!status.is_slave).then_some(copies),
        timer: backend.timer.facts(backend.node.wall(), timed_end(backend)),
    };
    Ok(runtime_info_with(&facts, &backend.log.store, &backend.node.statistics, &health(backend))?)
}

fn copy(slave: SlaveView) -> Copy {
    let name = match slave.id {
        SlaveId::Broker(id) => id.to_string(),
        SlaveId::Machine(address) => address.to_string(),
    };
    Copy { name, behind: slave.behind, behind_ms: slave.behind_ms, in_sync: slave.in_sync }
}

/// Where the timer topic ends.
fn timed_end(backend: &Backend) -> QueueOffset {
    let queue = backend.log.store.queue(system::TIMER_TOPIC, TIMER_QUEUE);
    queue.map_or(QueueOffset(0), |queue| queue.max())
}

/// 202
pub fn topic_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetTopicStatsInfo::decode(&ext)?;
    let backend = &call.backend;
    let view = backend.tables.topic_directory.get(&header.topic);
    let broker = &backend.node.settings().config.broker_name;
    Ok(topics::topic_stats(broker, &header.topic, view.as_deref(), &backend.log.store, &backend.node.statistics)?)
}

/// 203
pub fn consumer_connections(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumerConnectionList::decode(&ext)?;
    Ok(clients::consumer_connections(&header.consumer_group, &call.backend.tables.clients())?)
}

/// 204
pub fn producer_connections(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetProducerConnectionList::decode(&ext)?;
    Ok(clients::producer_connections(&header.producer_group, &call.backend.tables.clients())?)
}

/// 328
pub fn all_producers(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    Ok(clients::all_producers(&backend.tables.clients(), backend.node.now(), backend.node.wall())?)
}

/// 208
pub fn consume_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumeStats::decode(&ext)?;
    let backend = &call.backend;
    let wanted = Wanted::of(header.topic.as_deref(), header.topic_list.as_deref());
    let found = progress_of(backend, &header.consumer_group, wanted);
    let broker = &backend.node.settings().config.broker_name;
    Ok(consumption::consume_stats(broker, &backend.log.store, &backend.node.statistics, &found)?)
}

/// 317
pub fn broker_consume_stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetBrokerConsumeStats::decode(&ext)?;
    let backend = &call.backend;
    let groups: Vec<_> = backend.tables.groups().iter().map(|group| group.name().clone()).collect();
    let found: Vec<Progress> =
        groups.iter().flat_map(|group| progress_of(backend, group, Wanted::of(None, None))).collect();
    Ok(consumption::broker_consume_stats(
        &backend.node.settings().config.broker_name,
        &backend.node.route_address(),
        &backend.log.store,
        &backend.node.statistics,
        &found,
        header.is_order,
    )?)
}

fn progress_of(backend: &Backend, group: &str, wanted: Wanted<'_>) -> Vec<Progress> {
    progress(group, wanted, &backend.tables.topic_directory, &backend.tables.clients(), &backend.tables.offsets())
}

/// 303
pub fn consume_time_span(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryConsumeTimeSpan::decode(&ext)?;
    let backend = &call.backend;
    let Some(topic) = backend.tables.topic_directory.get(&header.topic) else {
        return Err(BrokerError::StatsTopicNotExist { topic: header.topic.into_owned() }.into());
    };
    let found = Progress::of(topic, &header.group, &backend.tables.offsets());
    let broker = &backend.node.settings().config.broker_name;
    Ok(consumption::consume_time_span(broker, &backend.log.store, &found, backend.node.wall())?)
}

/// 300
pub fn groups_of_topic(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryTopicConsumeByWho::decode(&ext)?;
    Ok(topics::groups_of_topic(&header.topic, &call.backend.tables.clients(), &call.backend.tables.offsets())?)
}

/// 343
pub fn topics_of_group(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryTopicsByConsumer::decode(&ext)?;
    Ok(topics::topics_of_group(&header.group, &call.backend.node.route_address(), &call.backend.tables.offsets())?)
}

/// 345
pub fn subscription(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QuerySubscriptionByConsumer::decode(&ext)?;
    let topic = header.topic.unwrap_or_default();
    Ok(clients::subscription(&header.group, &topic, &call.backend.tables.clients())?)
}

/// 305
pub fn system_topics(call: &Call) -> Result<Response, Refused> {
    Ok(topics::system_topics(&call.backend.tables.topics())?)
}

/// 308
pub fn correction_offsets(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = QueryCorrectionOffset::decode(&ext)?;
    let filter = header.filter_groups.unwrap_or_default();
    let backend = &call.backend;
    Ok(offsets::correction_offsets(
        &header.topic,
        &header.compare_group,
        &filter,
        &backend.tables.offsets(),
        &backend.log.store,
    )?)
}

/// 314
pub async fn clone_offsets(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = CloneGroupOffset::decode(&ext)?;
    names::validate_group(&header.dest_group).map_err(BrokerError::from)?;
    only_on_master(call, "its offsets are")?;
    let backend = &call.backend;
    let mut effects = Vec::new();
    let copied = offsets::clone_offsets(
        &header.src_group,
        &header.dest_group,
        (header.topic.as_deref(), header.offline),
        (&backend.tables.topic_directory, &backend.tables.clients()),
        &mut backend.tables.offsets(),
        &mut effects,
    );
    tracing::info!(from = &*header.src_group, to = &*header.dest_group, queues = copied, "offsets were cloned");
    effects.push(Effect::PersistOffsets);
    let moved: Vec<_> = backend.tables.offsets().topics_of(&header.dest_group).cloned().collect();
    for topic in moved.iter().filter_map(|topic| backend.tables.topic_directory.get(topic)) {
        backend.long_polls.wake_for_reset(&backend.log, topic.name(), 0..topic.queues());
    }
    let room = found_room(&effects);
    backend.tables.apply(effects).await?;
    room?;
    Ok(Response::success())
}

/// 315
pub fn stats(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ViewBrokerStatsData::decode(&ext)?;
    let cluster = &call.backend.node.settings().config.broker_cluster_name;
    Ok(stats_data(&header.stats_name, &header.stats_key, cluster, &call.backend.node.statistics)?)
}

/// 316
pub async fn clean_unused_topics(call: &Call) -> Result<Response, Refused> {
    // A slave may have messages of topics that it has not heard of yet.
    only_on_master(call, "its topics are")?;
    let backend = &call.backend;
    let stored = backend.log.store.topics();
    let unused = topics::unused_topics(&stored, &backend.tables.topics());
    let effects = unused.into_iter().map(|topic| Effect::DropQueues { topic }).collect();
    backend.tables.apply(effects).await?;
    Ok(Response::success())
}

/// 321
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
    Ok(entries(&query, subscription, &call.backend.log.store)?)
}
