//! Sends one registration to one NameServer, and decodes the response.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::actors::by_name;
use crate::actors::state::options::boot_options;
use crate::actors::state::{Node, Tables};
use crate::broker::topics::{hide_switched_off, Rows};
use crate::config::broker::BrokerConfig;
use crate::env::{offload_if_many, Millis};
use crate::nameserver::{
    Master, COMPLETE_TOPIC_TABLE, DISPLACED_ADDRESS, GROUP_ID, HAS_FAILOVER, HAS_TOPIC_TABLE, OUTRANKED_BY,
    OUTSIDE_ADDRESS, REMOVED_TOPICS, SERVICE_ADDRESS,
};
use crate::net::{connect, ConnectionHandle, NoRequests, Output, OwnedConnection, Service};
use crate::proto::body::small::KvTable;
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::{from_slice, to_vec, RegisterBrokerBody};
use crate::proto::remoting::frame::MAX_FRAME_LEN;
use crate::proto::remoting::requests::{RegisterBroker, RegisterBrokerResponse, UnregisterBroker};
use crate::proto::remoting::{own_request, request, response, Command, Head, RawFrame};

/// How long a connection attempt may take.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// How long the response to the report of a fenced master, or of a former address, may take.
const REPORT_LIMIT: Duration = Duration::from_secs(3);

/// What a NameServer was told of topics.
#[derive(Clone, Copy)]
pub(super) struct ToldTopics {
    /// As of this many changes.
    changes: u64,
    /// By the broker of this id: a NameServer takes what a slave says for read-only, so a master has to say it all again.
    broker_id: u64,
    /// With these bits of their permissions.
    permission: i32,
    /// With or without the template for new topics, the trace topic, and the topics of the cluster's and the broker's name.
    shown: [bool; 4],
    /// It has said after each registration since the last whole table that it has all of them.
    is_confirmed: bool,
}

/// What one registration says of topics.
struct Topics {
    rows: Rows,
    /// The names that are gone; `None` if the rows are the whole table.
    removed: Option<Vec<String>>,
    /// What the NameServer knows afterwards.
    told: ToldTopics,
}

/// A registration that a NameServer has taken.
pub struct Accepted {
    /// Serves the next one.
    pub(super) connection: ConnectionHandle,
    /// The address that it gave.
    address: Box<str>,
    /// When it began.
    pub(super) began: Millis,
    /// The topics that are known there.
    pub(super) topics: ToldTopics,
    /// Another broker had this one's name and id until then.
    pub(super) displaced: Option<String>,
    /// Another broker holds this one's name and id with a newer epoch.
    pub(super) outranked_by: Option<String>,
    /// To a slave: the master of its name.
    pub(super) master: Option<Master>,
    /// Topics with a fixed list of queues.
    pub(super) ordered: KvTable,
}

/// A NameServer has responded, and has not taken the registration.
#[derive(Debug, thiserror::Error)]
#[error("refused with code {code}: {}", remark.escape_debug())]
pub(super) struct Refused {
    code: i32,
    remark: String,
}

/// A connection to a NameServer, and what it was told over that one.
pub(super) async fn reach(
    node: &Node,
    on_notice: impl Fn(Notice) + Send + Sync + 'static,
    address: &str,
    known: Option<Accepted>,
) -> anyhow::Result<(ConnectionHandle, Option<ToldTopics>)> {
    if let Some(known) = known.filter(|known| !known.connection.is_closed()) {
        if *known.address == node.route_address() {
            return Ok((known.connection, Some(known.topics)));
        }
        // The NameServer would take the former address for another broker of this name.
        let goodbye = goodbye(node, &known.address, known.topics.broker_id);
        let _ = known.connection.call(&*node.env.clock, goodbye, REPORT_LIMIT).await;
        return Ok((known.connection, None));
    }
    let notices = Arc::new(Notices(on_notice));
    let told = Arc::clone(&notices);
    let on_misled = move || (told.0)(Notice::Misled);
    let (connection, _) = by_name::connect(&node.env, address, notices, CONNECT_LIMIT, on_misled).await?;
    Ok((connection, None))
}

/// Registers what has changed since what was `told`. With `repairs`, a NameServer that may lack something gets the whole table.
pub(super) async fn register_on(
    node: &Arc<Node>,
    tables: &Tables,
    connection: &ConnectionHandle,
    told: Option<ToldTopics>,
    repairs: bool,
    limit: Duration,
) -> anyhow::Result<Accepted> {
    let told = told.filter(|told| told.is_confirmed || !repairs);
    let outcome = register_once(node, tables, connection, told, limit).await;
    let has_forgotten = match &outcome {
        Ok(accepted) => !accepted.topics.is_confirmed,
        Err(error) => error.is::<Refused>(),
    };
    match repairs && told.is_some() && has_forgotten {
        true => register_once(node, tables, connection, None, limit).await,
        false => outcome,
    }
}

async fn register_once(
    node: &Arc<Node>,
    tables: &Tables,
    connection: &ConnectionHandle,
    told: Option<ToldTopics>,
    limit: Duration,
) -> anyhow::Result<Accepted> {
    // Taken now, not when the registration was asked for: what arrives last is then the newest.
    let began = node.now();
    let address = node.route_address();
    let to_tell = Topics::after(told, &node.settings().config, node.role.broker_id(), tables);
    let mut topics = to_tell.told;
    let rows = to_tell.rows.count();
    let encode = {
        let node = Arc::clone(node);
        let address = address.clone();
        move || registration(&node, &address, to_tell)
    };
    let command = offload_if_many(&*node.env.disk, rows, encode).await;
    let answer = connection.call(&*node.env.clock, command, limit).await?;
    if answer.code != response::SUCCESS {
        return Err(Refused { code: answer.code, remark: answer.remark.unwrap_or_default() }.into());
    }
    let displaced = answer.ext(DISPLACED_ADDRESS).map(str::to_owned);
    let outranked_by = answer.ext(OUTRANKED_BY).map(str::to_owned);
    let master = master_of(&answer)?;
    // A NameServer without such topics sends none. One that says something else is registered with all the same.
    let ordered = from_slice(&answer.body).unwrap_or_default();
    topics.is_confirmed &= answer.ext(HAS_TOPIC_TABLE) == Some("true");
    Ok(Accepted {
        connection: connection.clone(),
        address: address.into(),
        began,
        topics,
        displaced,
        outranked_by,
        master,
        ordered,
    })
}

/// The master that an answer names, to a slave.
fn master_of(answer: &Command) -> anyhow::Result<Option<Master>> {
    let answer = RegisterBrokerResponse::decode(&answer.ext_fields()?)?;
    let address = answer.master_addr.filter(|address| !address.is_empty());
    Ok(address.map(|address| Master {
        address: address.into_owned(),
        ha_address: answer.ha_server_addr.unwrap_or_default().into_owned(),
    }))
}

impl Topics {
    /// Those that changed since what was `told` under the same broker id and settings, if a registration can say that much. Else all.
    fn after(told: Option<ToldTopics>, config: &BrokerConfig, broker_id: u64, tables: &Tables) -> Topics {
        let permission = config.route_permission();
        let boot = boot_options(config);
        let shown = [boot.auto_create_topic, boot.trace_topic, boot.cluster_topic, boot.broker_topic];
        let table = tables.topics();
        let now = ToldTopics { changes: table.changes(), broker_id, permission, shown, is_confirmed: true };
        let told = told.filter(|told| (told.broker_id, told.permission, told.shown) == (broker_id, permission, shown));
        let changed = told.and_then(|told| Some((table.routed_since(told.changes)?, told.is_confirmed)));
        // A change of the trace topic can take it out of the routes.
        match changed.filter(|((rows, _), _)| boot.trace_topic || !rows.has(boot.trace_topic_name)) {
            // Other NameServers take a topic out of the routes only for a whole table.
            Some(((rows, removed), is_confirmed)) if is_confirmed || removed.is_empty() => {
                Topics { rows, removed: Some(removed), told: ToldTopics { is_confirmed, ..now } }
            }
            _ => Topics { rows: table.routed_rows(), removed: None, told: now },
        }
    }
}

fn registration(node: &Node, address: &str, Topics { rows, removed, told }: Topics) -> Command {
    let ToldTopics { broker_id, permission, .. } = told;
    let settings = node.settings();
    let config = &settings.config;
    let mut topics = rows.into_table();
    hide_switched_off(&mut topics.topic_config_table, &boot_options(config));
    topics.topic_config_table.values_mut().for_each(|topic| topic.perm &= permission);
    let version = topics.data_version;
    let body = RegisterBrokerBody::new(topics, version);
    // Some 80,000 topics are more than a frame unless they are compressed, and no route would lead here any more.
    let plain = (!config.compressed_register).then(|| body.encode()).filter(|plain| plain.len() < MAX_FRAME_LEN - 4096);
    let compressed = plain.is_none();
    let body = plain.unwrap_or_else(|| body.encode_compressed());
    let command = Command::request(request::REGISTER_BROKER)
        .with_ext(&RegisterBroker {
            broker_name: config.broker_name.as_str().into(),
            broker_addr: address.into(),
            cluster_name: config.broker_cluster_name.as_str().into(),
            ha_server_addr: node.route_ha_address().into(),
            broker_id: broker_id as i64,
            compressed,
            body_crc32: (crc32fast::hash(&body) & 0x7FFF_FFFF) as i32,
            heartbeat_timeout_millis: None,
            enable_acting_master: Some(false),
            zone_name: None,
        })
        .with_body(body);
    let command = match removed {
        None => command.with(COMPLETE_TOPIC_TABLE, "true"),
        Some(removed) => command.with(REMOVED_TOPICS, &serde_json::Value::from(removed).to_string()),
    };
    let command = if node.member().is_some() { command.with(HAS_FAILOVER, "true") } else { command };
    let command = match node.member().and_then(|member| member.group()) {
        Some(group) => command.with(GROUP_ID, &group.id.to_string()),
        None => command,
    };
    [(SERVICE_ADDRESS, &settings.extra.service_address), (OUTSIDE_ADDRESS, &settings.extra.outside_address)]
        .into_iter()
        .filter(|(_, address)| !address.is_empty())
        .fold(command, |command, (field, address)| command.with(field, address))
}

/// The request that takes this broker, as it is registered, out of the routes.
pub(super) fn goodbye(node: &Node, address: &str, broker_id: u64) -> Command {
    let config = &node.settings().config;
    Command::request(request::UNREGISTER_BROKER).with_ext(&UnregisterBroker {
        broker_name: config.broker_name.as_str().into(),
        broker_addr: address.into(),
        cluster_name: config.broker_cluster_name.as_str().into(),
        broker_id: broker_id as i64,
    })
}

/// Tells a NameServer that this fenced master still runs. It does not register, so nothing else would show it.
pub(super) async fn report_fenced(node: Arc<Node>, nameserver: String) {
    let config = &node.settings().config;
    let own = UnroutedBroker {
        address: node.route_address(),
        broker_name: config.broker_name.clone(),
        cluster: config.broker_cluster_name.clone(),
        ..UnroutedBroker::default()
    };
    // A failure needs no handling: the report is repeated each period, and RocketMQ's NameServers do not know it.
    if let Ok(connection) = connect(&node.env, &nameserver, Arc::new(NoRequests), CONNECT_LIMIT).await {
        let report = Command::request(own_request::REPORT_FENCED).with_body(to_vec(&own));
        let _ = OwnedConnection(connection).0.call(&*node.env.clock, report, REPORT_LIMIT).await;
    }
}

/// What happens on a connection to a NameServer between two registrations.
pub(super) enum Notice {
    /// Another broker of this name has the lowest id now.
    NewMaster,
    /// The NameServer has forgotten this broker, or has stopped.
    Closed,
    /// The name had led to another NameServer, which may have forgotten this broker when that connection was closed.
    Misled,
}

/// Calls its function with each [`Notice`].
struct Notices<F>(F);

impl<F: Fn(Notice) + Send + Sync + 'static> Service for Notices<F> {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, (): &mut (), head: &Head<'_>, _: &RawFrame<'_>, _: &mut Output) -> Result<(), String> {
        if head.code == request::NOTIFY_MIN_BROKER_ID_CHANGE {
            (self.0)(Notice::NewMaster);
        }
        Ok(())
    }

    fn submit(&self, (): &mut (), _: &mut Output) {}

    fn disconnected(&self, (): ()) {
        (self.0)(Notice::Closed);
    }
}
