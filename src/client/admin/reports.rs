//! Fetches one broker's reports on consumer groups and topics. If it lacks metaq's report requests, they are assembled
//! from RocketMQ's.

use std::collections::{BTreeMap, BTreeSet};

use futures::stream::{self, StreamExt, TryStreamExt};

use super::{Admin, RunningInfo};
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::maps::CollectMap;
use crate::proto::body::group_history::GroupStart;
use crate::proto::body::reports::{
    GroupReport, GroupSummary, MinuteSample, MinuteSamples, QueueProgress, Rows, TopicFigures, TopicProgress,
    TopicReport,
};
use crate::proto::body::{
    BrokerData, ConsumeStats, ConsumerConnection, GroupList, MessageModel, QueryConsumeTimeSpanBody, TopicList,
    from_slice,
};
use crate::proto::message::names::is_retry_topic;
use crate::proto::remoting::requests::{
    GetConsumeStats, GetConsumerConnectionList, GetGroupReport, GetGroupSummaries, GetTopicReports, NameRange,
    QueryConsumeTimeSpan, QueryTopicConsumeByWho, QueryTopicsByConsumer,
};
use crate::proto::remoting::{Command, own_request, request, response};

/// The most concurrent requests that an admin command sends to one broker.
pub(crate) const IN_FLIGHT: usize = 16;

/// The optional parts of topic reports, in addition to the topics' settings.
#[derive(Clone, Copy, Default)]
pub(crate) struct Wanted<'a> {
    /// If set, reports include statistics. For a broker without metaq's report requests, it selects the topics to
    /// query.
    pub figures: Option<&'a (dyn Fn(&str) -> bool + Sync)>,
    pub waiting: bool,
}

fn is_unsupported<T>(answer: &Result<T, Error>) -> bool {
    answer.as_ref().is_err_and(|error| error.code() == Some(response::REQUEST_CODE_NOT_SUPPORTED))
}

/// Turns a refusal into `None`, and keeps other errors.
fn unless_refused<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(Error::Refused { .. }) => Ok(None),
        answer => answer.map(Some),
    }
}

impl Admin {
    pub(crate) async fn group_summaries(&self, broker: &BrokerData) -> Result<Rows<GroupSummary>, Error> {
        self.group_summaries_in(broker, &NameRange::ALL).await
    }

    /// The summaries of the groups in a range of names. Apache's brokers return those of all groups.
    pub(crate) async fn group_summaries_in(
        &self,
        broker: &BrokerData,
        names: &NameRange<'_>,
    ) -> Result<Rows<GroupSummary>, Error> {
        let request = Command::request(own_request::GET_GROUP_SUMMARIES).with_ext(names);
        let own = self.read_with(broker, |address| self.pages_of(address, &request)).await;
        if !is_unsupported(&own) {
            return own;
        }
        let summary = async |group: String| {
            let members = self.members_on(broker, &group).await?;
            let progress = self.progress_on(broker, &group, None).await?;
            let ids = members.iter().flat_map(|members| &members.connection_set).map(|it| it.client_id.clone());
            Ok(GroupSummary {
                members: ids.collect(),
                is_broadcasting: members.is_some_and(|members| members.message_model == MessageModel::Broadcasting),
                topics: self.known_topics_on(broker, &group).await?,
                lag: progress.iter().flat_map(|topic| &topic.queues).map(QueueProgress::lag).sum(),
                per_second: progress.iter().map(|topic| topic.per_second).sum(),
                finished_per_second: None,
                idle_ms: None,
                has_missed: false,
                is_paused: false,
                rate: None,
                hides_dead_letters: false,
                group,
            })
        };
        let groups = stream::iter(self.groups_on(broker).await?.into_keys());
        Ok(Rows { rows: groups.map(summary).buffered(IN_FLIGHT).try_collect::<Vec<_>>().await?, is_partial: false })
    }

    /// Fetches the last hour's per-minute samples for one group, one topic, or everything that the caller may see.
    /// Brokers without metaq's report requests have none.
    pub(crate) async fn last_hour(
        &self,
        broker: &BrokerData,
        group: Option<&str>,
        topic: Option<&str>,
    ) -> Result<Vec<MinuteSample>, Error> {
        let header =
            GetGroupSummaries { last_hour: Some(true), group: group.map(Into::into), topic: topic.map(Into::into) };
        let request = Command::request(own_request::GET_GROUP_SUMMARIES).with_ext(&header);
        let own = self.read(broker, &request).await;
        if is_unsupported(&own) {
            return Ok(Vec::new());
        }
        Ok(read_body::<MinuteSamples>(&own?)?.samples)
    }

    /// Fetches a group's report with only its settings, the topics in which it has offsets, and the last refusal.
    pub(crate) async fn group_settings(&self, broker: &BrokerData, group: &str) -> Result<GroupReport, Error> {
        let header = GetGroupReport { group: group.into(), topic: None, settings_only: Some(true) };
        let own = self.read(broker, &Command::request(own_request::GET_GROUP_REPORT).with_ext(&header)).await;
        if !is_unsupported(&own) {
            return read_body(&own?);
        }
        // Fetch all groups, because RocketMQ's request for one group's settings would create that group.
        let config = self.groups_on(broker).await?.remove(group);
        let known_topics = unless_refused(self.known_topics_on(broker, group).await)?.unwrap_or_default();
        Ok(GroupReport { config, known_topics, ..GroupReport::default() })
    }

    /// Whether the broker is metaq's. It is asked about `group`, so a right on that group is enough.
    pub(crate) async fn is_metaq(&self, broker: &BrokerData, group: &str) -> Result<bool, Error> {
        let header = GetGroupReport { group: group.into(), topic: None, settings_only: Some(true) };
        let own = self.read(broker, &Command::request(own_request::GET_GROUP_REPORT).with_ext(&header)).await;
        if is_unsupported(&own) { Ok(false) } else { own.map(|_| true) }
    }

    /// Fetches the record of where a group started consuming a topic. `None` also if the broker keeps no such records.
    pub(crate) async fn group_start(
        &self,
        broker: &BrokerData,
        group: &str,
        topic: &str,
    ) -> Result<Option<GroupStart>, Error> {
        let header = GetGroupReport { group: group.into(), topic: Some(topic.into()), settings_only: Some(true) };
        let own = self.read(broker, &Command::request(own_request::GET_GROUP_REPORT).with_ext(&header)).await;
        if is_unsupported(&own) {
            return Ok(None);
        }
        Ok(read_body::<GroupReport>(&own?)?.start)
    }

    pub(crate) async fn group_report(
        &self,
        broker: &BrokerData,
        group: &str,
        topic: Option<&str>,
    ) -> Result<GroupReport, Error> {
        let header = GetGroupReport { group: group.into(), topic: topic.map(Into::into), settings_only: None };
        let own = self.read(broker, &Command::request(own_request::GET_GROUP_REPORT).with_ext(&header)).await;
        if !is_unsupported(&own) {
            return read_body(&own?);
        }
        let members = self.members_on(broker, group).await?;
        let topics = self.progress_on(broker, group, topic).await?;
        let mut report = GroupReport { members, topics, ..self.group_settings(broker, group).await? };
        self.ask_members(&mut report, broker, group).await;
        for topic in report.topics.iter_mut().filter(|topic| topic.queues.iter().any(|queue| queue.lag() > 0)) {
            let header = QueryConsumeTimeSpan { topic: topic.topic.as_str().into(), group: group.into() };
            let command = Command::request(request::QUERY_CONSUME_TIME_SPAN).with_ext(&header);
            let Some(answer) = unless_refused(self.read(broker, &command).await)? else { continue };
            for span in read_body::<QueryConsumeTimeSpanBody>(&answer)?.consume_time_span_set {
                let queue = topic.queues.iter_mut().find(|it| it.queue == span.message_queue.queue_id && it.lag() > 0);
                if let Some(queue) = queue {
                    queue.oldest_ms = Some(span.delay_time);
                }
            }
        }
        Ok(report)
    }

    /// Queries the group's members, and adds to `report` each queue's owner and any differing subscriptions. A member
    /// that does not respond is omitted.
    async fn ask_members(&self, report: &mut GroupReport, broker: &BrokerData, group: &str) {
        let asked = report.members.iter().flat_map(|members| &members.connection_set).map(|member| async {
            let info = self.running_info(group, &member.client_id).await.ok()?;
            Some((member.client_id.clone(), from_slice::<RunningInfo>(&info).ok()?))
        });
        for (id, info) in stream::iter(asked).buffered(IN_FLIGHT).collect::<Vec<_>>().await.into_iter().flatten() {
            for owned in info.mq_table.keys().filter(|queue| queue.broker_name == broker.broker_name) {
                let queues =
                    report.topics.iter_mut().filter(|it| it.topic == owned.topic).flat_map(|it| &mut it.queues);
                for queue in queues.filter(|it| it.queue == owned.queue_id) {
                    queue.owner = Some(id.clone());
                }
            }
            let own = info.subscription_set.iter().filter(|it| !is_retry_topic(&it.topic));
            let own: BTreeSet<_> = own.map(|it| format!("{} {}", it.topic, it.sub_string)).collect();
            report.differing.insert(id, own.into_iter().collect());
        }
        if report.differing.values().collect::<BTreeSet<_>>().len() < 2 {
            report.differing.clear();
        }
    }

    pub(crate) async fn members_on(
        &self,
        broker: &BrokerData,
        group: &str,
    ) -> Result<Option<ConsumerConnection>, Error> {
        let header = GetConsumerConnectionList { consumer_group: group.into() };
        match self.read(broker, &Command::request(request::GET_CONSUMER_CONNECTION_LIST).with_ext(&header)).await {
            Err(error) if error.code() == Some(response::CONSUMER_NOT_ONLINE) => Ok(None),
            answer => read_body(&answer?).map(Some),
        }
    }

    async fn known_topics_on(&self, broker: &BrokerData, group: &str) -> Result<Vec<String>, Error> {
        let command = Command::request(request::QUERY_TOPICS_BY_CONSUMER)
            .with_ext(&QueryTopicsByConsumer { group: group.into() });
        Ok(read_body::<TopicList>(&self.read(broker, &command).await?)?.topic_list.into_iter().collect())
    }

    async fn progress_on(
        &self,
        broker: &BrokerData,
        group: &str,
        topic: Option<&str>,
    ) -> Result<Vec<TopicProgress>, Error> {
        let header = GetConsumeStats { consumer_group: group.into(), topic: topic.map(Into::into), topic_list: None };
        let stats: ConsumeStats =
            read_body(&self.read(broker, &Command::request(request::GET_CONSUME_STATS).with_ext(&header)).await?)?;
        let mut topics = BTreeMap::<String, Vec<QueueProgress>>::new();
        for (queue, at) in stats.offset_table {
            topics.entry(queue.topic).or_default().push(QueueProgress {
                queue: queue.queue_id,
                end: at.broker_offset,
                committed: at.consumer_offset.max(0),
                pulled: at.pull_offset,
                last_consumed: at.last_timestamp,
                ..QueueProgress::default()
            });
        }
        let mut all = Vec::new();
        for (topic, mut queues) in topics {
            // The response lacks the queues' minimum offsets, so fetch them if there is lag.
            let waits = queues.iter().any(|queue| queue.lag() > 0);
            let ends = if waits { unless_refused(self.topic_stats_on(broker, &topic).await)? } else { None };
            let begins = ends
                .into_iter()
                .flat_map(|it| it.offset_table)
                .map(|(at, ends)| (at.queue_id, ends.min_offset))
                .collect_map();
            for queue in &mut queues {
                queue.begin = begins.get(&queue.queue).copied().unwrap_or(0);
                queue.oldest = queue.resumes_at();
            }
            // The broker reports one rate for all of the group's topics. Attribute it to the first.
            let per_second = if all.is_empty() { stats.consume_tps } else { 0.0 };
            all.push(TopicProgress { topic, queues, per_second, ..TopicProgress::default() });
        }
        Ok(all)
    }

    /// Fetches a broker's reports on all topics, or on the topic `only`.
    pub(crate) async fn topic_reports(
        &self,
        broker: &BrokerData,
        only: Option<&str>,
        wanted: Wanted<'_>,
    ) -> Result<Rows<TopicReport>, Error> {
        let header = GetTopicReports {
            topic: only.map(Into::into),
            with_figures: Some(wanted.figures.is_some()),
            with_waiting: Some(wanted.waiting),
        };
        let request = Command::request(own_request::GET_TOPIC_REPORTS).with_ext(&header);
        let own = self.read_with(broker, |address| self.pages_of(address, &request)).await;
        if !is_unsupported(&own) {
            return own;
        }
        let configs = self.topics_on(broker).await?.into_values();
        let report = async |config: crate::proto::body::TopicConfig| {
            let figures = if wanted.figures.is_some_and(|wants| wants(&config.topic_name)) {
                unless_refused(self.figures_on(broker, &config.topic_name).await)?
            } else {
                None
            };
            Ok(TopicReport { config, figures, waiting: None })
        };
        let configs = stream::iter(configs.filter(|config| only.is_none_or(|only| only == config.topic_name)));
        Ok(Rows { rows: configs.map(report).buffered(IN_FLIGHT).try_collect::<Vec<_>>().await?, is_partial: false })
    }

    async fn figures_on(&self, broker: &BrokerData, topic: &str) -> Result<TopicFigures, Error> {
        let queues: Vec<_> = self.topic_stats_on(broker, topic).await?.offset_table.into_values().collect();
        let command = Command::request(request::QUERY_TOPIC_CONSUME_BY_WHO)
            .with_ext(&QueryTopicConsumeByWho { topic: topic.into() });
        let groups = read_body::<GroupList>(&self.read(broker, &command).await?)?.group_list;
        let traffic = self.traffic_on(broker, topic, &groups).await?;
        Ok(TopicFigures {
            messages: queues.iter().map(|queue| queue.max_offset - queue.min_offset).sum(),
            estimated_bytes: None,
            retention_hours: None,
            newest: queues.iter().map(|queue| queue.last_update_timestamp).max().unwrap_or(0),
            in_per_second: traffic.in_per_second,
            out_per_second: traffic.out_per_second,
            in_day: traffic.in_day,
            out_day: traffic.out_day,
            queues,
            removed_queues: BTreeMap::new(),
            groups: groups.into_iter().collect(),
        })
    }
}
