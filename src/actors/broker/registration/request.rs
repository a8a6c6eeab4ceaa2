//! Sends one registration to one NameServer, and decodes the response.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::actors::by_name;
use crate::actors::state::options::boot_options;
use crate::actors::state::{Node, Tables};
use crate::broker::topics::{Rows, hide_switched_off};
use crate::config::broker::BrokerConfig;
use crate::env::{Millis, offload_if_many};
use crate::nameserver::Master;
use crate::net::{ConnectionHandle, NoRequests, Output, OwnedConnection, Service, connect};
use crate::proto::body::small::KvTable;
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::{RegisterBrokerBody, from_slice, to_vec};
use crate::proto::remoting::frame::MAX_FRAME_LEN;
use crate::proto::remoting::requests::{RegisterBroker, RegisterBrokerResponse, RegistrationOptions, UnregisterBroker};
use crate::proto::remoting::{Command, Head, RawFrame, Reason, own_request, request, response};

/// The timeout for connecting to a NameServer.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// The timeout for reporting a fenced master, and for unregistering a former address.
const REPORT_LIMIT: Duration = Duration::from_secs(3);

/// The state of the topic table that a NameServer has received. The next registration sends only what changed since.
#[derive(Clone, Copy)]
pub(super) struct RegisteredTopics {
    /// The topic table's change counter at the registration.
    changes: u64,
    /// The broker id that was registered. A NameServer treats a slave's topics as read-only, so a new master sends the
    /// whole table again.
    broker_id: u64,
    /// The broker's permission mask, which was applied to every topic.
    permission: i32,
    /// Which optional system topics were included: the template for new topics, the trace topic, and the topics named
    /// after the cluster and the broker.
    shown: [bool; 4],
    /// Whether the NameServer has confirmed having the whole table, in every response since that table was last sent.
    is_confirmed: bool,
}

/// The topics that one registration carries.
struct Topics {
    rows: Rows,
    /// The deleted topics. `None` if `rows` is the whole table.
    removed: Option<Vec<String>>,
    /// The state of the topic table at the NameServer after this registration.
    registered: RegisteredTopics,
}

/// A registration that a NameServer has accepted.
pub struct Accepted {
    /// The connection to the NameServer, which the next registration reuses.
    pub(super) connection: ConnectionHandle,
    /// The broker address that was registered.
    address: Box<str>,
    /// The monotonic time at which the registration began.
    pub(super) began: Millis,
    /// The state of the topic table that the NameServer has received.
    pub(super) topics: RegisteredTopics,
    /// The address of another broker with the same name and id, which this registration replaced.
    pub(super) displaced: Option<String>,
    /// The address of another broker that holds this one's name and id with a newer epoch.
    pub(super) outranked_by: Option<String>,
    /// In a response to a slave: the master of its replica group.
    pub(super) master: Option<Master>,
    /// The ordered topics, each with its fixed list of queues (`orderTopicConf`).
    pub(super) ordered: KvTable,
}

/// A NameServer's error response to a registration.
#[derive(Debug, thiserror::Error)]
#[error("refused with code {code}: {}", remark.escape_debug())]
pub(super) struct Refused {
    code: i32,
    remark: String,
}

/// Connects to a NameServer, or reuses the connection of `known`. Also returns the topics already registered over it.
pub(super) async fn reach(
    node: &Node,
    on_notice: impl Fn(Notice) + Send + Sync + 'static,
    address: &str,
    known: Option<Accepted>,
) -> anyhow::Result<(ConnectionHandle, Option<RegisteredTopics>)> {
    if let Some(known) = known.filter(|known| !known.connection.is_closed()) {
        if *known.address == node.route_address() {
            return Ok((known.connection, Some(known.topics)));
        }
        // Unregister the former address, or the NameServer would treat it as another broker of this name.
        let unregistration = unregistration(node, &known.address, known.topics.broker_id);
        let _ = known.connection.call(&*node.env.clock, unregistration, REPORT_LIMIT).await;
        return Ok((known.connection, None));
    }
    let notices = Arc::new(Notices(on_notice));
    let service = Arc::clone(&notices);
    let on_misled = move || (service.0)(Notice::Misled);
    let (connection, _) = by_name::connect(&node.env, address, notices, CONNECT_LIMIT, on_misled).await?;
    Ok((connection, None))
}

/// Registers the topics that changed since `registered`. With `repairs`, a NameServer that may lack some gets the whole
/// table.
pub(super) async fn register_on(
    node: &Arc<Node>,
    tables: &Tables,
    connection: &ConnectionHandle,
    registered: Option<RegisteredTopics>,
    repairs: bool,
    limit: Duration,
) -> anyhow::Result<Accepted> {
    let registered = registered.filter(|registered| registered.is_confirmed || !repairs);
    let outcome = register_once(node, tables, connection, registered, limit).await;
    let has_forgotten = match &outcome {
        Ok(accepted) => !accepted.topics.is_confirmed,
        Err(error) => error.is::<Refused>(),
    };
    match repairs && registered.is_some() && has_forgotten {
        true => register_once(node, tables, connection, None, limit).await,
        false => outcome,
    }
}

async fn register_once(
    node: &Arc<Node>,
    tables: &Tables,
    connection: &ConnectionHandle,
    registered: Option<RegisteredTopics>,
    limit: Duration,
) -> anyhow::Result<Accepted> {
    // Read the state now, not when the registration was requested, so that the last one to arrive is the newest.
    let began = node.now();
    let address = node.route_address();
    let to_send = Topics::after(registered, &node.settings().config, node.role.broker_id(), tables);
    let mut topics = to_send.registered;
    let rows = to_send.rows.count();
    let encode = {
        let node = Arc::clone(node);
        let address = address.clone();
        move || registration(&node, &address, to_send)
    };
    let command = offload_if_many(&*node.env.disk, rows, encode).await;
    let answer = connection.call(&*node.env.clock, command, limit).await?;
    node.is_name_taken.store(answer.reason() == Some(Reason::NameTaken), Ordering::Relaxed);
    if answer.code != response::SUCCESS {
        return Err(Refused { code: answer.code, remark: answer.remark.unwrap_or_default() }.into());
    }
    let header = RegisterBrokerResponse::of(&answer);
    let master = master_of(&header);
    let displaced = header.displaced.map(String::from);
    let outranked_by = header.outranked_by.map(String::from);
    // The body lists the ordered topics. The registration counts even if the body is empty or unreadable.
    let ordered = from_slice(&answer.body).unwrap_or_default();
    topics.is_confirmed &= header.has_topic_table;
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

/// The master that a NameServer names in its response to a slave.
fn master_of(header: &RegisterBrokerResponse<'_>) -> Option<Master> {
    let address = header.master_addr.as_deref().filter(|address| !address.is_empty())?;
    let ha_address = header.ha_server_addr.as_deref().unwrap_or_default();
    Some(Master { address: address.to_owned(), ha_address: ha_address.to_owned() })
}

impl Topics {
    /// Selects the topics that changed since `registered`. Selects all if the broker id or the settings differ, or an
    /// incremental registration cannot express the change.
    fn after(registered: Option<RegisteredTopics>, config: &BrokerConfig, broker_id: u64, tables: &Tables) -> Topics {
        let permission = config.route_permission();
        let boot = boot_options(config);
        let shown = [boot.auto_create_topic, boot.trace_topic, boot.cluster_topic, boot.broker_topic];
        let table = tables.topics();
        let now = RegisteredTopics { changes: table.changes(), broker_id, permission, shown, is_confirmed: true };
        let registered = registered.filter(|registered| {
            (registered.broker_id, registered.permission, registered.shown) == (broker_id, permission, shown)
        });
        let changed =
            registered.and_then(|registered| Some((table.routed_since(registered.changes)?, registered.is_confirmed)));
        // A change of the trace topic can take it out of the routes, which needs the whole table.
        match changed.filter(|((rows, _), _)| boot.trace_topic || !rows.has(boot.trace_topic_name)) {
            // A NameServer that does not confirm having the table removes topics only when it gets the whole table.
            Some(((rows, removed), is_confirmed)) if is_confirmed || removed.is_empty() => {
                Topics { rows, removed: Some(removed), registered: RegisteredTopics { is_confirmed, ..now } }
            }
            _ => Topics { rows: table.routed_rows(), removed: None, registered: now },
        }
    }
}

fn registration(node: &Node, address: &str, Topics { rows, removed, registered }: Topics) -> Command {
    let RegisteredTopics { broker_id, permission, .. } = registered;
    let settings = node.settings();
    let config = &settings.config;
    let mut topics = rows.into_table();
    hide_switched_off(&mut topics.topic_config_table, &boot_options(config));
    topics.topic_config_table.values_mut().for_each(|topic| topic.perm &= permission);
    let version = topics.data_version;
    let body = RegisterBrokerBody::new(topics, version);
    // Uncompressed, about 80,000 topics exceed the frame limit, and this broker would drop out of all routes.
    let plain = (!config.compressed_register).then(|| body.encode()).filter(|plain| plain.len() < MAX_FRAME_LEN - 4096);
    let compressed = plain.is_none();
    let body = plain.unwrap_or_else(|| body.encode_compressed());
    let unless_empty = |address: &str| (!address.is_empty()).then(|| address.to_owned().into());
    let options = RegistrationOptions {
        is_complete: removed.is_none(),
        removed_topics: removed.map(|removed| serde_json::Value::from(removed).to_string().into()),
        has_failover: node.member().is_some(),
        group_id: node.member().and_then(|member| member.group()).map(|group| group.id),
        service_address: unless_empty(&settings.config.service_address),
        outside_address: unless_empty(&settings.config.outside_address),
    };
    Command::request(request::REGISTER_BROKER)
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
        .with_ext(&options)
        .with_body(body)
}

/// Builds the UNREGISTER_BROKER request for this broker's `address` and `broker_id`.
pub(super) fn unregistration(node: &Node, address: &str, broker_id: u64) -> Command {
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

/// An event on a connection to a NameServer between two registrations.
pub(super) enum Notice {
    /// The lowest broker id in this replica group has changed, so there may be a new master.
    NewMaster,
    /// The connection was closed: the NameServer has dropped this broker, or has stopped.
    Closed,
    /// A DNS name that stands for several NameServers first led to another one than intended. That NameServer may have
    /// dropped this broker's route when the mistaken connection closed.
    Misled,
}

/// The service for a connection to a NameServer: calls the wrapped function with each [`Notice`].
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
