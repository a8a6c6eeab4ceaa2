//! Asks the other masters of a topic when a consumer group first subscribed there. A group that is new at this broker
//! must not skip messages stored since that time (INV-OFF-3).

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::members::connect_to;
use super::route_lookup::{RouteResponse, ask_all};
use crate::actors::state::{Elsewhere, Node, Tables};
use crate::broker::groups::start::{clock_shift, merged, shifted};
use crate::env::Millis;
use crate::proto::body::from_slice;
use crate::proto::body::group_history::Readers;
use crate::proto::body::reports::GroupReport;
use crate::proto::message::system::{AUTO_CREATE_TOPIC, TOOLS_GROUP};
use crate::proto::remoting::requests::GetGroupReport;
use crate::proto::remoting::{Command, own_request};

/// The time limit for querying all other masters. A consumer waits meanwhile, and clients time out after 3 s.
const LIMIT: Duration = Duration::from_millis(800);

/// How long a partial result is cached after a master has timed out. A consumer queries its queues one by one, and
/// would wait each time.
const KEPT_MS: i64 = 5_000;

pub(crate) async fn ask(node: &Node, tables: &Tables, group: &str, topic: &str) -> Elsewhere {
    if let Some(kept) = tables.neighbours.kept_start((group, topic), node.now()) {
        return kept;
    }
    let mut found = Elsewhere::default();
    let collect = Box::pin(async {
        let (RouteResponse::Route(route) | RouteResponse::MayBeStale(route)) = ask_all(node, topic, None).await else {
            return;
        };
        let own_name = &node.settings().config.broker_name;
        let others = route.broker_datas.iter().filter(|broker| broker.broker_name != *own_name);
        let masters = others.filter_map(|broker| broker.broker_addrs.get(&0));
        let mut reports: FuturesUnordered<_> = masters.map(|master| report_at(node, master, group, topic)).collect();
        while let Some(report) = reports.next().await {
            let Some((report, shift_ms)) = report else { continue };
            if let Some(start) = report.start.filter(|start| start.readers != Readers::Broadcasting) {
                found.start = Some(merged(found.start, shifted(start, shift_ms)));
            }
        }
    });
    let is_late = node.env.clock.timeout(LIMIT, collect).await.is_none();
    if is_late {
        tables.neighbours.keep_start((group, topic), found, node.now().plus(KEPT_MS));
    }
    found
}

/// The milliseconds to add to the timestamps of `master` to convert them to this broker's clock. `None` if it does not
/// respond.
pub(crate) async fn clock_shift_of(node: &Node, master: &str) -> Option<i64> {
    Some(report_at(node, master, TOOLS_GROUP, AUTO_CREATE_TOPIC).await?.1)
}

/// Fetches a consumer group's report from `master`, with that master's [`clock_shift`]. Apache's brokers refuse the
/// request.
async fn report_at(node: &Node, master: &str, group: &str, topic: &str) -> Option<(GroupReport, i64)> {
    let header = GetGroupReport { group: group.into(), topic: Some(topic.into()), settings_only: Some(true) };
    let command = Command::request(own_request::GET_GROUP_REPORT).with_ext(&header);
    let connection = connect_to(&node.env, master).await?;
    let sent_at = node.wall();
    let answer = connection.call(&*node.env.clock, command, 2 * LIMIT).await.ok()?;
    let report: GroupReport = from_slice(&answer.body).ok()?;
    let shift_ms = report.clock_ms.map_or(0, |theirs| clock_shift(Millis(theirs), sent_at..=node.wall()));
    Some((report, shift_ms))
}
