//! Reports on groups and topics for tools. A list holds only the rows that the caller has a right to see.

use std::sync::Arc;

use super::exports::{page, requested_page};
use super::{Call, Refused, json};
use crate::access::{Actions, Kind, Need};
use crate::ops::admin::topics::topic_figures;
use crate::ops::admin::whereabouts::counts::Deletions;
use crate::ops::admin::{last_hour, usage};
use crate::proto::body::reports::{GroupSummary, MinuteSample, MinuteSamples, Rows, TopicReport};
use crate::proto::body::usage::USAGE_ROWS_MAX;
use crate::proto::message::names::dlq_topic;
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::{GetGroupReport, GetGroupSummaries, GetTopicReports, NameRange};

/// Approximate size of a row, for sizing a page.
const ROW_BYTES: usize = 512;

/// Responds with the requested page of rows. `names` are sorted, and `row` returns `None` for what the caller may not
/// see.
fn rows<T: serde::Serialize>(
    call: &Call,
    names: &[Arc<str>],
    mut row: impl FnMut(&str) -> Result<Option<T>, Refused>,
) -> Result<Response, Refused> {
    let (after, bytes) = requested_page(call)?.unwrap_or((None, usize::MAX));
    let rest = &names[names.partition_point(|name| Some(&**name) <= after.as_deref())..];
    let mut rows = Vec::new();
    let mut is_partial = false;
    for (at, name) in rest.iter().enumerate() {
        match row(name)? {
            Some(row) => rows.push(row),
            None => is_partial = true,
        }
        // A page ends on a row that the caller may see, so its key reveals no other name.
        if rows.len() > bytes / ROW_BYTES && at + 1 < rest.len() {
            return Ok(page((Rows { rows, is_partial }, Some(name.to_string()))));
        }
    }
    Ok(page((Rows { rows, is_partial }, None)))
}

/// GET_GROUP_SUMMARIES (70033): returns a summary of each consumer group, or the samples of the last hour.
pub fn group_summaries(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetGroupSummaries::decode(&ext)?;
    if header.last_hour == Some(true) {
        let samples = visible_samples(call, &header);
        return Ok(json(&MinuteSamples { samples, topic: header.topic.map(Into::into) }));
    }
    let NameRange { first, last } = NameRange::decode(&ext)?;
    let names = call.backend.tables.groups().names_between(first.as_deref().unwrap_or_default(), last.as_deref());
    let reporter = call.backend.group_reporter();
    let summary = |group: &str| GroupSummary {
        hides_dead_letters: !call.may(&Need::topic(dlq_topic(group), Actions::WATCH)),
        ..reporter.summary(group)
    };
    rows(call, &names, |group| Ok(call.may(&Need::group(group, Actions::WATCH)).then(|| summary(group))))
}

/// The last hour's samples that the caller may see. `Get` on the cluster shows the broker's rates, and so the traffic
/// of all topics.
fn visible_samples(call: &Call, header: &GetGroupSummaries<'_>) -> Vec<MinuteSample> {
    let backend = &call.backend;
    let sees_all_traffic = call.may(&Need::cluster(Actions::GET));
    let sees_group = |group: &str| call.may(&Need::group(group, Actions::WATCH));
    let sees_topic = |topic: &str| sees_all_traffic || call.may(&Need::topic(topic, Actions::WATCH | Actions::PUB));
    match (header.group.as_deref(), header.topic.as_deref()) {
        (None, None) => last_hour::of_all(&backend.node, &backend.tables, sees_group, sees_topic),
        (Some(group), None) if sees_group(group) => last_hour::of_group(&backend.node, &backend.tables, group),
        (None, Some(topic)) if sees_topic(topic) => last_hour::of_topic(&backend.node, &backend.tables, topic),
        _ => Vec::new(),
    }
}

/// GET_GROUP_REPORT (70034): returns a detailed report on one consumer group.
pub fn group_report(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetGroupReport::decode(&ext)?;
    let reporter = call.backend.group_reporter();
    let mut report = match header.settings_only {
        Some(true) => reporter.settings(&header.group, header.topic.as_deref()),
        _ => reporter.report(&header.group, header.topic.as_deref())?,
    };
    if let (Some(topic), Some(true)) = (header.topic.as_deref(), header.settings_only) {
        report.start = call.backend.starts().known(&header.group, topic);
        report.clock_ms = Some(call.backend.node.wall().0);
    }
    // A failed login that named no group may come from another team's client.
    let own_name = call.ticket.as_ref().and_then(|ticket| ticket.caller.name());
    let sees_all = call.may(&Need::cluster(Actions::GET));
    report.failed_login.take_if(|login| !login.names_group && !sees_all && login.user.as_deref() != own_name);
    for topic in report.topics.iter_mut().filter(|it| !call.may(&Need::topic(&*it.topic, Actions::WATCH))) {
        topic.unmatched = None;
    }
    // A right on the group reveals only the topics that the group has read. Other topics need their own right.
    let read = &report.known_topics;
    let all = report.topics.len();
    report.topics.retain(|it| read.contains(&it.topic) || call.may(&Need::topic(&*it.topic, Actions::WATCH)));
    report.is_partial = report.topics.len() < all;
    Ok(json(&report))
}

/// GET_TOPIC_REPORTS (70035): returns the settings, and optionally the statistics, of one topic or of all.
pub async fn topic_reports(call: Call) -> Result<Response, Refused> {
    let wants_waiting = GetTopicReports::decode(&call.ext()?)?.with_waiting == Some(true);
    let deletions = if wants_waiting { Some(call.backend.log.store.deletions().await) } else { None };
    let lane = call.lane.clone();
    let size = |answer: &Result<Response, Refused>| answer.as_ref().map_or(0, |answer| answer.body.len());
    lane.run_for_response(move || topic_rows(&call, deletions.as_ref()), size).await
}

/// Builds the rows of a topic report. With `deletions`, they also count the waiting messages.
fn topic_rows(call: &Call, deletions: Option<&Deletions>) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let backend = &call.backend;
    let GetTopicReports { topic: only, with_figures, .. } = GetTopicReports::decode(&ext)?;
    let names: Vec<Arc<str>> = match &only {
        Some(topic) => vec![(**topic).into()],
        None => backend.tables.topics().iter().map(|topic| Arc::clone(topic.name())).collect(),
    };
    let count = |deletions| backend.waiting.count(backend.group_reporter(), &backend.half_messages, deletions);
    // The list is useful even if the waiting messages cannot be read.
    let waiting = deletions.and_then(|deletions| count(deletions).ok());
    let uses = Actions::WATCH | Actions::PUB;
    let lists_all = call.may(&Need::every(Kind::Topic, Actions::LIST));
    rows(call, &names, |name| {
        let has_figures = call.may(&Need::topic(name, uses));
        let is_listed = has_figures || lists_all || call.may(&Need::topic(name, Actions::CREATE | Actions::UPDATE));
        if !is_listed {
            return Ok(None);
        }
        let Some(topic) = backend.tables.topic_directory.get(name) else { return Ok(None) };
        let figures = (has_figures && with_figures == Some(true))
            .then(|| topic_figures((&backend.node, &backend.log, &backend.tables), &topic, only.is_some()));
        let waiting = if has_figures { waiting.as_ref().map(|all| all.of(name)) } else { None };
        Ok(Some(TopicReport { config: topic.config().clone(), figures: figures.transpose()?, waiting }))
    })
}

/// GET_USAGE (70041): returns the usage of each user or address. Without `Get` on the cluster, a user sees only its own
/// row.
pub fn usage(call: &Call) -> Result<Response, Refused> {
    let is_partial = !call.may(&Need::cluster(Actions::GET));
    let own_name = call.ticket.as_ref().and_then(|ticket| ticket.caller.name());
    let mut rows = usage::of_all(&call.backend.node, &call.backend.tables);
    rows.retain(|row| !is_partial || !row.is_address && Some(&*row.name) == own_name);
    rows.truncate(USAGE_ROWS_MAX);
    Ok(json(&Rows { rows, is_partial }))
}
