//! The steps for broker settings, rights, a NameServer's key-value entries, and read-only admin requests.

use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::json;

use super::super::client::{Client, TENANT, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, Fact, RECORDED};
use super::{PULLERS, body, number};
use crate::checkers::Violation;
use crate::client::requests;
use crate::kit::{changes, users};
use crate::plan::broker_name;
use crate::world::NodeId;

/// The broker setting that steps change. Its values here are far above what any run reaches, so they have no effect.
pub const SETTING: &str = "popOpenMax";
pub const SETTING_BASE: i64 = 700_000;
/// The namespace of the one key-value entry that steps write at each NameServer.
pub const NAMESPACE: &str = "generated";
pub const ENTRY: &str = "key";

/// Whether `node` is the one machine whose disk may lose fsynced data in this run, and with it saved settings.
pub fn may_have_lost_files(c: &Client, node: NodeId) -> bool {
    c.run.stage.watch().data_loss_node == Some(node)
}

/// Converts the text of [`SETTING`] to the value of [`Fact::Setting`]. Returns `ABSENT` for a value that no step has
/// set.
pub fn setting_value(text: Option<&str>) -> i64 {
    let value = text.and_then(|text| text.parse::<i64>().ok()).map_or(ABSENT, |value| value - SETTING_BASE);
    Some(value).filter(|value| (0..100).contains(value)).unwrap_or(ABSENT)
}

/// Adds a change of [`SETTING`] at the master to `intent`. With failover it holds at every member, and so after any
/// election.
pub fn sets_setting(c: &Client, intent: Intent, value: i64) -> Intent {
    let stage = &c.run.stage;
    let master = stage.present_master(c.topic.broker);
    let members = stage.members[c.topic.broker].iter().filter(|node| stage.plan.failover.is_some() && **node != master);
    members.chain([&master]).fold(intent, |intent, node| intent.sets(Fact::Setting(*node), value))
}

pub async fn configure(c: &mut Client) -> Taken {
    let value = c.dice.below(100) as i64;
    let change = format!("{SETTING}={}", SETTING_BASE + value);
    let has_failover = c.run.stage.plan.failover.is_some();
    let request = if has_failover { requests::configure_master(change) } else { requests::configure(change) };
    c.ask(sets_setting(c, Intent::new(), value), request).await.map(drop)
}

pub async fn read_settings(c: &mut Client) -> Taken {
    let master = c.run.stage.present_master(c.topic.broker);
    let (call, answer) = c.ask(Intent::new(), Command::request(request::GET_BROKER_CONFIG)).await?;
    let text = String::from_utf8_lossy(&answer.body);
    let value = setting_value(text.lines().find_map(|line| line.strip_prefix(SETTING)?.strip_prefix('=')));
    match may_have_lost_files(c, master) {
        true => Ok(()),
        false => Ok(c.model(|model| model.saw(&call, &Fact::Setting(master), value))?),
    }
}

pub async fn grant(c: &mut Client) -> Taken {
    let allows = c.dice.chance(600);
    let resources = [format!("Topic:{}", c.topic.name)];
    let request = users::decide(TENANT, if allows { "Allow" } else { "Deny" }, &["Pub", "Sub"], &resources);
    c.ask(Intent::new().sets(Fact::Right(c.topic), allows), request).await.map(drop)
}

/// Sets or reads the ordinary user's send rate limit. The rates are so high that sends are seldom throttled.
pub async fn limit(c: &mut Client) -> Taken {
    let fact = Fact::SendRate(c.topic.broker);
    if c.dice.chance(500) {
        let rate = c.dice.between(4_000, 5_000);
        let request = users::about(TENANT, request::AUTH_UPDATE_USER, &json!({ "limits": { "sendRate": rate } }));
        return c.ask(Intent::new().sets(fact, rate), request).await.map(drop);
    }
    let request = Command::request(request::AUTH_GET_USER).with("username", TENANT);
    let (call, answer) = c.ask(Intent::new().to(To::Master), request).await?;
    let rate = body::<serde_json::Value>(&answer)?["limits"]["sendRate"].as_i64().unwrap_or(ABSENT);
    Ok(c.model(|model| model.saw(&call, &fact, rate))?)
}

pub async fn read_changes(c: &mut Client) -> Taken {
    let (call, answer) = c.ask(Intent::new().to(To::Master), changes::list()).await?;
    let record = changes::read(&answer);
    let required = c.model(|model| model.required_changes(c.topic.broker, &call));
    match required.into_iter().find(|((request, name), required)| record.count(request, name) < *required) {
        Some(((request, name), required)) if record.is_whole() => {
            let finding = format!("the record has {} of {required} {request} for {name}", record.count(request, &name));
            Err(Violation::new(RECORDED, finding).into())
        }
        _ => Ok(()),
    }
}

pub async fn entry(c: &mut Client) -> Taken {
    // Skip the step: a stale DNS name may lead to another NameServer, which has other entries.
    if c.run.stage.plan.has_fault("stale_names") {
        return Ok(());
    }
    let index = c.dice.below(c.run.stage.controllers.len() as u64) as usize;
    let node = c.run.stage.controllers[index];
    let fact = Fact::Entry(node);
    let intent = Intent::new().to(To::NameServer(index));
    let about = |code| Command::request(code).with("namespace", NAMESPACE).with("key", ENTRY);
    match c.dice.below(5) {
        0 => c.ask(intent.sets(fact, ABSENT), about(request::DELETE_KV_CONFIG)).await.map(drop),
        1 | 2 => {
            let value = c.dice.below(100);
            c.ask(intent.sets(fact, value), about(request::PUT_KV_CONFIG).with("value", &value.to_string()))
                .await
                .map(drop)
        }
        _ => {
            let (call, answer) =
                c.ask(intent.answered_by(&[response::QUERY_NOT_FOUND]), about(request::GET_KV_CONFIG)).await?;
            match may_have_lost_files(c, node) {
                true => Ok(()),
                false => Ok(c.model(|model| model.saw(&call, &fact, number(&answer, "value")))?),
            }
        }
    }
}

/// The codes of read-only requests to a broker, of which only the success is checked.
const BROKER_REPORTS: [i32; 26] = [
    request::GET_BROKER_RUNTIME_INFO,
    request::GET_EARLIEST_MSG_STORETIME,
    request::GET_ALL_DELAY_OFFSET,
    request::GET_TIMER_CHECK_POINT,
    request::GET_TIMER_METRICS,
    request::GET_CONSUME_STATS,
    request::QUERY_TOPIC_CONSUME_BY_WHO,
    request::QUERY_CONSUME_TIME_SPAN,
    request::GET_SYSTEM_TOPIC_LIST_FROM_BROKER,
    request::QUERY_CORRECTION_OFFSET,
    request::GET_BROKER_CONSUME_STATS,
    request::GET_ALL_PRODUCER_INFO,
    request::QUERY_TOPICS_BY_CONSUMER,
    request::QUERY_SUBSCRIPTION_BY_CONSUMER,
    request::GET_BROKER_HA_STATUS,
    request::EXCHANGE_BROKER_HA_INFO,
    request::CHECK_CLIENT_CONFIG,
    own_request::GET_STANDING,
    own_request::GET_RESUMED_TRANSACTIONS,
    own_request::GET_GROUP_SUMMARIES,
    own_request::GET_GROUP_REPORT,
    own_request::GET_TOPIC_REPORTS,
    own_request::GET_TIER_STATUS,
    own_request::GET_DELETED_TOPICS,
    own_request::GET_USAGE,
    own_request::PROBE_PEERS,
];

/// The codes of read-only requests to a NameServer, of which only the success is checked.
const NAMESERVER_REPORTS: [i32; 10] = [
    request::GET_BROKER_CLUSTER_INFO,
    request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER,
    request::GET_TOPICS_BY_CLUSTER,
    request::GET_SYSTEM_TOPIC_LIST_FROM_NS,
    request::GET_UNIT_TOPIC_LIST,
    request::GET_HAS_UNIT_SUB_TOPIC_LIST,
    request::GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST,
    request::GET_NAMESRV_CONFIG,
    request::GET_BROKER_MEMBER_GROUP,
    own_request::GET_UNROUTED_BROKERS,
];

/// Builds a read-only request with this code. It has every header field that any of those requests needs.
fn report(c: &mut Client, code: i32) -> Command {
    let cluster = &c.run.stage.clients.config.broker_cluster_name;
    let broker = broker_name(c.topic.broker);
    let group = PULLERS[0];
    let fields = [
        ("topic", c.topic.name),
        ("queueId", "0"),
        ("group", group),
        ("consumerGroup", group),
        ("compareGroup", group),
        ("cluster", cluster),
        ("clusterName", cluster),
        ("brokerName", &broker),
    ];
    let request = fields.into_iter().fold(Command::request(code), |request, (name, value)| request.with(name, value));
    let subscription = json!({ "topic": c.topic.name, "subString": "red", "expressionType": "TAG" });
    match code {
        request::CHECK_CLIENT_CONFIG => {
            request.with_body(json!({ "group": group, "subscriptionData": subscription }).to_string())
        }
        _ => request,
    }
}

pub async fn broker_report(c: &mut Client) -> Taken {
    let code = *c.dice.pick(&BROKER_REPORTS);
    let request = report(c, code);
    let group = c.group(&PULLERS[..1]);
    c.ask(Intent::new().assumes_queue(c.topic, 0).assumes_group(group), request).await.map(drop)
}

pub async fn nameserver_report(c: &mut Client) -> Taken {
    let code = *c.dice.pick(&NAMESERVER_REPORTS);
    let request = report(c, code);
    let index = c.dice.below(c.run.stage.controllers.len() as u64) as usize;
    c.ask(Intent::new().to(To::NameServer(index)), request).await.map(drop)
}
