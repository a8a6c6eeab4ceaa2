//! Reports the backlog in lite topics. These functions scan all of them, so run them on a blocking thread.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::actors::state::Tables;
use crate::actors::state::lite::groups_of;
use crate::broker::BrokerError;
use crate::broker::lite::LiteGroup;
use crate::env::Millis;
use crate::proto::body::lite::{LiteGroupReport, LiteReport, LiteRow, ROWS_MAX};
use crate::store::Store;
use crate::store::lite::IncarnationView;

/// The maximum number of subscribers that a report lists for one lite topic in one group.
const SUBSCRIBERS_MAX: usize = 20;

/// The numbers of a group's undelivered (`unread`) and unacknowledged (`open`) messages in lite topics.
#[derive(Clone, Copy, Default)]
pub(super) struct Backlog {
    pub unread: i64,
    pub open: i64,
    /// The oldest message of the backlog was stored at this time or earlier.
    pub stored_by: Option<Millis>,
}

/// A consumer group's progress in one incarnation (lifetime) of a lite topic.
#[derive(Clone, Copy)]
struct IncarnationProgress {
    backlog: Backlog,
    has_offset: bool,
    /// Whether the group consumes the lite topic. It does if it reads all lite topics of the parent (a wildcard group),
    /// if a member has subscribed to this one, or if it has no members but an offset in this one.
    consumes: bool,
}

/// The scope of a report on lite topics: a parent topic, and optionally one lite topic and one group.
pub(crate) struct LiteQuery {
    pub parent: String,
    pub name: Option<String>,
    pub group: Option<String>,
}

/// Sums a group's backlog in the lite topics that it consumes, by the parent's queue to which each lite topic was last
/// sent.
pub(super) fn backlog_by_queue(
    tables: &Tables,
    store: &Store,
    group: &str,
    lite: LiteGroup<'_>,
) -> BTreeMap<i32, Backlog> {
    let mut sums = BTreeMap::<i32, Backlog>::new();
    store.lite.each_piece(|incarnations| {
        let incarnations = of_parent(incarnations, lite.parent);
        for (incarnation, progress) in incarnations.iter().zip(incarnation_progress(tables, &incarnations, group, lite))
        {
            let IncarnationProgress { backlog, consumes: true, .. } = progress else { continue };
            let sum = sums.entry(incarnation.last.queue_id).or_default();
            sum.unread += backlog.unread;
            sum.open += backlog.open;
            sum.stored_by = sum.stored_by.into_iter().chain(backlog.stored_by).min();
        }
    });
    sums
}

/// Counts a lite group's unconsumed messages in the lite topics that it does not subscribe to at present. Lite topics
/// that only other groups have read or subscribed to are left out.
pub(super) fn without_subscriber(tables: &Tables, store: &Store, group: &str, parent: &str) -> i64 {
    let views = groups_of(tables, parent);
    let groups = Vec::from_iter(views.iter().filter_map(|view| Some((&**view.name(), LiteGroup::of(view.config())?))));
    let Some((_, lite)) = groups.iter().find(|(name, lite)| *name == group && !lite.is_wildcard) else { return 0 };
    let mut messages = 0;
    store.lite.each_piece(|incarnations| {
        let incarnations = of_parent(incarnations, parent);
        let mut unclaimed = Vec::new();
        for (incarnation, progress) in
            incarnations.iter().zip(incarnation_progress(tables, &incarnations, group, *lite))
        {
            match progress {
                IncarnationProgress { consumes: true, .. } => {}
                IncarnationProgress { has_offset: true, backlog, .. } => messages += backlog.unread + backlog.open,
                IncarnationProgress { backlog, .. } => unclaimed.push((*incarnation, backlog.unread)),
            }
        }
        for (other, lite) in groups.iter().filter(|(name, lite)| *name != group && !lite.is_wildcard) {
            let incarnations = Vec::from_iter(unclaimed.iter().map(|(incarnation, _)| *incarnation));
            let mut theirs = incarnation_progress(tables, &incarnations, other, *lite).into_iter();
            unclaimed.retain(|_| theirs.next().is_some_and(|it| !it.consumes && !it.has_offset));
        }
        messages += unclaimed.iter().map(|(_, unread)| unread).sum::<i64>();
    });
    messages
}

fn of_parent<'a>(incarnations: &'a [IncarnationView], parent: &str) -> Vec<&'a IncarnationView> {
    incarnations.iter().filter(|incarnation| *incarnation.parent == *parent).collect()
}

/// Returns the group's progress in each of the given lite topics, in the same order.
fn incarnation_progress(
    tables: &Tables,
    incarnations: &[&IncarnationView],
    group: &str,
    lite: LiteGroup<'_>,
) -> Vec<IncarnationProgress> {
    let subscriptions = tables.ledgers.subscriptions();
    let subscribed = Vec::from_iter(
        incarnations.iter().map(|incarnation| subscriptions.is_subscribed(lite.parent, group, &incarnation.name)),
    );
    drop(subscriptions);
    let lost_below = tables.lost_below(group, incarnations);
    let incarnation_progress = tables.ledgers.read(|book| {
        let progress = |((incarnation, is_subscribed), lost_below): ((&IncarnationView, Option<bool>), u64)| {
            let next = book.next_in(group, incarnation.id);
            let unread_from = next.unwrap_or(0).max(lost_below);
            let unread = incarnation.next.saturating_sub(unread_from) as i64;
            let open = book.of_incarnation(group, incarnation.id).map_or(0, |ledger| ledger.open() as u64);
            let open = open.min(unread_from - lost_below) as i64;
            let backlog = Backlog { unread, open, stored_by: (unread + open > 0).then_some(incarnation.last.stored) };
            let has_offset = next.is_some();
            IncarnationProgress {
                backlog,
                has_offset,
                consumes: lite.is_wildcard || is_subscribed.unwrap_or(has_offset),
            }
        };
        incarnations.iter().copied().zip(subscribed).zip(lost_below).map(progress).collect()
    });
    incarnation_progress.unwrap_or_default()
}

/// Builds the report on a parent's lite topics and their groups. Leaves out the groups that the caller may not see.
pub(crate) fn lite_report(
    tables: &Tables,
    store: &Store,
    query: &LiteQuery,
    may_see: impl Fn(&str) -> bool,
) -> Result<LiteReport, BrokerError> {
    let parent = &*query.parent;
    if !tables.is_master() {
        return Err(BrokerError::PopOnSlave);
    }
    if !tables.topic_directory.get(parent).is_some_and(|topic| topic.is_lite()) {
        return Err(BrokerError::LiteParent {
            topic: parent.to_owned(),
            why: "does not have the type LITE".to_owned(),
        });
    }
    let mut views = groups_of(tables, parent);
    views.retain(|view| query.group.as_ref().is_none_or(|only| **only == **view.name()));
    let is_partial = views.iter().any(|view| !may_see(view.name()));
    let groups = views.iter().filter_map(|view| Some((&**view.name(), LiteGroup::of(view.config())?)));
    let groups = Vec::from_iter(groups.filter(|(group, _)| may_see(group)));

    let sums = groups.iter().map(|(group, _)| LiteGroupReport { group: (*group).to_owned(), ..Default::default() });
    let mut report = LiteReport { groups: sums.collect(), is_partial, ..LiteReport::default() };
    let mut add = |incarnations: &[IncarnationView]| {
        add_incarnations(&mut report, tables, &of_parent(incarnations, parent), &groups, query)
    };
    match &query.name {
        Some(name) => add(store.lite.incarnation(parent, name).as_slice()),
        None => store.lite.each_piece(add),
    }
    let subscriptions = tables.ledgers.subscriptions();
    for row in &mut report.rows {
        let name = row.name.as_str().into();
        let subscribers = row.group.iter().flat_map(|group| subscriptions.subscribers(parent, group, &name));
        row.subscribers = subscribers.take(SUBSCRIBERS_MAX).map(str::to_owned).collect();
    }
    Ok(report)
}

fn add_incarnations(
    report: &mut LiteReport,
    tables: &Tables,
    incarnations: &[&IncarnationView],
    groups: &[(&str, LiteGroup<'_>)],
    query: &LiteQuery,
) {
    let lists_all_groups = query.name.is_some() && !groups.is_empty();
    let row = |incarnation: &IncarnationView| LiteRow {
        name: incarnation.name.to_string(),
        end: incarnation.next,
        last_stored: incarnation.last.stored.0,
        ..LiteRow::default()
    };
    let mut is_consumed = vec![false; incarnations.len()];
    for ((group, lite), sum) in groups.iter().zip(&mut report.groups) {
        for (at, IncarnationProgress { backlog, consumes, .. }) in
            incarnation_progress(tables, incarnations, group, *lite).into_iter().enumerate()
        {
            let open = backlog.open as u64;
            let lag = backlog.unread as u64 + open;
            if consumes {
                is_consumed[at] = true;
                sum.names += 1;
                sum.lag += lag;
                sum.open += open;
            }
            if consumes || lists_all_groups {
                report.rows.push(LiteRow { group: Some((*group).to_owned()), lag, open, ..row(incarnations[at]) });
            }
        }
        keep_first(&mut report.rows);
    }
    for (incarnation, is_consumed) in incarnations.iter().zip(is_consumed) {
        report.names += 1;
        if !is_consumed {
            let furthest = tables
                .ledgers
                .read(|book| groups.iter().filter_map(|(group, _)| book.oldest_in(group, incarnation.id)).max());
            report.unsubscribed += incarnation.next.saturating_sub(furthest.flatten().unwrap_or(0));
            report.rows.extend((!lists_all_groups).then(|| row(incarnation)));
        }
    }
    keep_first(&mut report.rows);
}

fn keep_first(rows: &mut Vec<LiteRow>) {
    rows.sort_by_key(|row| Reverse(row.weight()));
    rows.truncate(ROWS_MAX);
}
