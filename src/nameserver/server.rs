//! [`NameServer`]: dispatches each request, and returns its response and effects.

use crate::config::keys::SetError;
use crate::config::nameserver::{ChangeError, NameServerSettings};
use crate::config::pending::Pending;
use crate::config::pins::Pins;
use crate::config::used;
use crate::env::{Canaries, ConnectionId, Millis};
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::body::{self, KvTable, TopicList};
use crate::proto::message::system::AUTO_CREATE_TOPIC;
use crate::proto::remoting::requests::{
    AddWritePermOfBroker, AddWritePermOfBrokerResponse, DeleteKvConfig, DeleteTopicInNamesrv, GetBrokerMemberGroup,
    GetKvConfig, GetKvConfigResponse, GetKvListByNamespace, GetRouteInfoByTopic, GetRouteResponse, GetTopicsByCluster,
    KvDigests, PutKvConfig, RouteOptions, WipeWritePermOfBroker, WipeWritePermOfBrokerResponse,
};
use crate::proto::remoting::{ExtFields, FieldError, Head, Reason, Response, own_request, request, response};

use super::kv::KvConfig;
use super::names::UnsavedNames;
use super::registration::legal_name;
use super::views::UnitList;
use super::{Effect, ManagedGroup, RouteTable, Side};

/// What RocketMQ adds to remarks that users search for.
const FAQ: &str = "\nSee https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.";

/// The state of one NameServer. It handles requests without blocking or I/O.
pub struct NameServer {
    pub(super) routes: RouteTable,
    pub(super) kv: KvConfig,
    pub(super) unsaved_names: UnsavedNames,
    pub(super) managed_groups: Vec<ManagedGroup>,
    started: Millis,
    /// The settings at startup. Those that need a restart still have these values.
    started_with: NameServerSettings,
    pins: Pins,
}

impl NameServer {
    /// Creates a NameServer with the KV config read from its file.
    ///
    /// In all methods, `now` is in milliseconds of the node's monotonic clock, because a step of the wall clock would
    /// expire every broker at once.
    pub fn new(settings: NameServerSettings, kv: KvConfig, now: Millis) -> Self {
        let unsaved_names = UnsavedNames::new();
        NameServer {
            routes: RouteTable::new(settings.clone()),
            kv,
            unsaved_names,
            managed_groups: Vec::new(),
            started: now,
            started_with: settings,
            pins: Pins::default(),
        }
    }

    /// Enables planted bugs, for testing the simulator's checkers.
    pub fn with_canaries(mut self, canaries: Canaries) -> Self {
        self.routes.canaries = canaries;
        self
    }

    /// With the keys that each start sets, whatever a request has saved.
    pub(crate) fn with_pins(self, mut pins: Pins) -> Self {
        pins.retain(|key| !self.settings().protects(key));
        NameServer { pins, ..self }
    }

    pub(crate) fn pins(&self) -> &Pins {
        &self.pins
    }

    /// The saved values that wait for a restart.
    pub(crate) fn pending_settings(&self) -> Pending {
        Pending::between(&self.started_with, self.settings(), |key| !NameServerSettings::is_live(key))
    }

    /// The settings in force.
    pub fn settings(&self) -> &NameServerSettings {
        &self.routes.settings
    }

    /// The route table.
    pub fn routes(&self) -> &RouteTable {
        &self.routes
    }

    /// Whether requests with this code may change a file. The next such request must wait until that save has ended.
    pub fn saves(code: i32) -> bool {
        matches!(code, request::PUT_KV_CONFIG | request::DELETE_KV_CONFIG | request::UPDATE_NAMESRV_CONFIG)
    }

    /// Puts the config of an [`Effect::SaveKvConfig`] into effect, once it is saved.
    pub fn kv_saved(&mut self, kv: KvConfig) {
        self.kv = kv;
    }

    /// Removes the brokers whose latest connection was `connection`, which has closed.
    pub fn connection_closed(&mut self, connection: ConnectionId, effects: &mut Vec<Effect>) {
        self.routes.connection_closed(connection, effects);
    }

    /// Expires brokers whose heartbeat has timed out. Call it every `scanNotActiveBrokerInterval` milliseconds.
    pub fn tick(&mut self, now: Millis, effects: &mut Vec<Effect>) {
        self.routes.expire(now, effects);
    }

    /// Handles a request. The caller applies `effects` before it sends the response, and sends none for a one-way
    /// request.
    pub fn handle(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        head: &Head<'_>,
        body: &[u8],
        effects: &mut Vec<Effect>,
    ) -> Response {
        let ext = &head.ext;
        let answer = match head.code {
            request::GET_ROUTEINFO_BY_TOPIC => self.route(now, ext, Side::Inside),
            request::REGISTER_BROKER => self.register_broker(now, connection, ext, body, effects),
            request::UNREGISTER_BROKER => self.unregister_broker(now, connection, ext, effects),
            request::BROKER_HEARTBEAT => self.broker_heartbeat(now, connection, ext),
            request::QUERY_DATA_VERSION => self.query_data_version(now, connection, ext, body),
            request::GET_BROKER_CLUSTER_INFO => Ok(json(&self.routes.cluster_info())),
            request::GET_BROKER_MEMBER_GROUP => self.member_group(ext),
            request::REGISTER_TOPIC_IN_NAMESRV => self.register_topic(ext, body),
            request::DELETE_TOPIC_IN_NAMESRV => self.delete_topic(ext),
            request::WIPE_WRITE_PERM_OF_BROKER => self.wipe_write_permission(ext),
            request::ADD_WRITE_PERM_OF_BROKER => self.add_write_permission(ext),
            request::GET_ALL_TOPIC_LIST_FROM_NAMESERVER => Ok(self.all_topics()),
            request::GET_TOPICS_BY_CLUSTER => self.topics_of_cluster(ext),
            request::GET_SYSTEM_TOPIC_LIST_FROM_NS => Ok(json(&self.routes.system_topics())),
            request::GET_UNIT_TOPIC_LIST => Ok(self.unit_topics(UnitList::Unit)),
            request::GET_HAS_UNIT_SUB_TOPIC_LIST => Ok(self.unit_topics(UnitList::UnitSubscription)),
            request::GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST => Ok(self.unit_topics(UnitList::UnitSubscriptionOnly)),
            request::PUT_KV_CONFIG => self.put_kv(ext, effects),
            request::GET_KV_CONFIG => self.get_kv(ext),
            request::DELETE_KV_CONFIG => self.delete_kv(ext, effects),
            request::GET_KVLIST_BY_NAMESPACE => self.list_kv(ext),
            request::UPDATE_NAMESRV_CONFIG => Ok(self.update_settings(body, effects)),
            request::GET_NAMESRV_CONFIG => Ok(Response::success().with_body(self.settings().to_properties())),
            own_request::GET_UNROUTED_BROKERS => Ok(self.unrouted_brokers(ext)),
            own_request::REPORT_FENCED => Ok(self.report_fenced(now, body)),
            other => Ok(Response::not_supported(other)),
        };
        answer.unwrap_or_else(Response::from)
    }

    /// Handles a request at the outside port if its response has broker addresses. All others get `None`, and go to
    /// [`NameServer::handle`].
    pub(crate) fn handle_outside(&self, now: Millis, head: &Head<'_>) -> Option<Response> {
        match head.code {
            request::GET_ROUTEINFO_BY_TOPIC => {
                Some(self.route(now, &head.ext, Side::Outside).unwrap_or_else(Response::from))
            }
            request::GET_BROKER_CLUSTER_INFO => Some(json(&self.routes.outside_cluster_info())),
            request::GET_SYSTEM_TOPIC_LIST_FROM_NS => {
                let list = self.routes.system_topics();
                let outside = self.routes.outside_address_of(list.broker_addr.as_deref()?)?;
                Some(json(&TopicList { broker_addr: Some(outside.to_owned()), ..list }))
            }
            _ => None,
        }
    }

    fn route(&self, now: Millis, ext: &ExtFields<'_>, side: Side) -> Result<Response, FieldError> {
        let topic = GetRouteInfoByTopic::decode(ext)?.topic;
        // A NameServer that has just started knows only some of the brokers. An error is better than a partial route,
        // which would make clients drop their good one.
        let settings = self.settings();
        if settings.need_wait_for_service
            && now.since(self.started) < settings.wait_seconds_for_service.saturating_mul(1000)
        {
            return Ok(Response::error(response::SYSTEM_ERROR, "name server not ready"));
        }
        let options = RouteOptions::of(ext);
        let zone = if options.is_by_zone { options.zone_name } else { None };
        let Some(mut route) = self.routes.route(&topic, zone.as_deref()) else {
            let remark = format!("No topic route info in name server for the topic: {topic}{FAQ}");
            return Ok(Response::error(response::TOPIC_NOT_EXIST, remark));
        };
        if topic == AUTO_CREATE_TOPIC
            && let Err(remark) = self.narrow_template(&mut route)
        {
            return Ok(Response::error(response::TOPIC_NOT_EXIST, remark));
        }
        route.order_topic_conf = self.key_queues(&topic).map(str::to_owned);
        if side == Side::Outside {
            self.routes.bridge_switch_overs(now, &topic, &mut route);
            self.routes.show_outside_route(&topic, &mut route);
        } else if !options.wants_member_addresses {
            self.routes.bridge_switch_overs(now, &topic, &mut route);
            self.routes.show_service_addresses(&mut route);
        }
        let epochs = self.routes.epochs(&route);
        if epochs.is_empty() {
            return Ok(json(&route));
        }
        let epochs = String::from_utf8_lossy(&body::to_vec(&epochs)).into_owned();
        if self.settings().standby_routes {
            self.routes.add_standbys(&topic, &mut route);
        }
        Ok(json(&route).with_ext(&GetRouteResponse { failover_epochs: Some(epochs.into()), client_side: None }))
    }

    fn report_fenced(&mut self, now: Millis, body: &[u8]) -> Response {
        let is_legal = |broker: &UnroutedBroker| {
            [&broker.address, &broker.broker_name, &broker.cluster].into_iter().all(|name| legal_name(name))
        };
        let Some(broker) = body::from_slice(body).ok().filter(is_legal) else {
            return Response::error(response::SYSTEM_ERROR, "the body needs a legal address, brokerName and cluster");
        };
        self.routes.unrouted.note(now, UnroutedBroker { lost: false, ..broker });
        Response::success()
    }

    fn member_group(&self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let header = GetBrokerMemberGroup::decode(ext)?;
        let group = self.routes.member_group(&header.cluster_name, &header.broker_name);
        Ok(json(&body::route::GetBrokerMemberGroupResponseBody { broker_member_group: group }))
    }

    fn delete_topic(&mut self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let header = DeleteTopicInNamesrv::decode(ext)?;
        let cluster = header.cluster_name.filter(|cluster| !cluster.is_empty());
        self.routes.delete_topic(&header.topic, cluster.as_deref());
        Ok(Response::success())
    }

    fn wipe_write_permission(&mut self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let count = self.routes.wipe_write_permission(&WipeWritePermOfBroker::decode(ext)?.broker_name);
        Ok(Response::success().with_ext(&WipeWritePermOfBrokerResponse { wipe_topic_count: count as i32 }))
    }

    fn add_write_permission(&mut self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let count = self.routes.add_write_permission(&AddWritePermOfBroker::decode(ext)?.broker_name);
        Ok(Response::success().with_ext(&AddWritePermOfBrokerResponse { add_topic_count: count as i32 }))
    }

    fn all_topics(&self) -> Response {
        list_if(self.settings().enable_all_topic_list, || self.routes.all_topics())
    }

    fn topics_of_cluster(&self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let cluster = GetTopicsByCluster::decode(ext)?.cluster;
        Ok(list_if(self.settings().enable_topic_list, || self.routes.topics_of_cluster(&cluster)))
    }

    fn unit_topics(&self, list: UnitList) -> Response {
        list_if(self.settings().enable_topic_list, || self.routes.unit_topics(list))
    }

    fn put_kv(&self, ext: &ExtFields<'_>, effects: &mut Vec<Effect>) -> Result<Response, FieldError> {
        let PutKvConfig { namespace: Some(namespace), key: Some(key), value } = PutKvConfig::decode(ext)? else {
            return Ok(Response::error(response::SYSTEM_ERROR, "namespace or key is null"));
        };
        let mut kv = self.kv.clone();
        if let Err(error) = kv.put(&namespace, &key, &value, self.settings().max_kv_config_entries) {
            return Ok(Response::error(response::SYSTEM_ERROR, error.to_string()));
        }
        effects.push(Effect::SaveKvConfig(kv));
        Ok(Response::success())
    }

    fn get_kv(&self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        let GetKvConfig { namespace, key } = GetKvConfig::decode(ext)?;
        Ok(match self.kv.get(&namespace, &key) {
            Some(value) => Response::success().with_ext(&GetKvConfigResponse { value: Some(value.into()) }),
            None => {
                Response::error(response::QUERY_NOT_FOUND, format!("No config item, Namespace: {namespace} Key: {key}"))
            }
        })
    }

    fn delete_kv(&self, ext: &ExtFields<'_>, effects: &mut Vec<Effect>) -> Result<Response, FieldError> {
        let header = DeleteKvConfig::decode(ext)?;
        let mut kv = self.kv.clone();
        // Saved also if the key is not there: a put whose save failed may have left it in the file.
        kv.delete(&header.namespace, &header.key);
        effects.push(Effect::SaveKvConfig(kv));
        Ok(Response::success())
    }

    fn list_kv(&self, ext: &ExtFields<'_>) -> Result<Response, FieldError> {
        if KvDigests::of(ext).is_set {
            return Ok(json(&KvTable { table: self.kv.digests() }).with_ext(&KvDigests { is_set: true }));
        }
        let namespace = GetKvListByNamespace::decode(ext)?.namespace;
        Ok(match self.kv.namespace(&namespace) {
            Some(table) => json(&KvTable { table: table.clone() }),
            None => Response::error(response::QUERY_NOT_FOUND, format!("No config item, Namespace: {namespace}")),
        })
    }

    fn update_settings(&mut self, body: &[u8], effects: &mut Vec<Effect>) -> Response {
        let text = String::from_utf8_lossy(body);
        if let Err(pinned) = self.pins.check_request(self.settings(), &text) {
            return Response::error(response::SYSTEM_ERROR, pinned.to_string());
        }
        match self.settings().changed_by(&text) {
            Ok((settings, _)) if settings.outside_port != 0 && settings.listen_port == settings.outside_port => {
                let reason = "it is this NameServer's outsidePort".to_owned();
                let error = SetError::bad_value("listenPort", &settings.outside_port.to_string(), reason);
                Response::error(response::SYSTEM_ERROR, error.to_string())
            }
            Ok((settings, changes)) => {
                let remarks = used::remarks(&text, &changes);
                if !changes.is_empty() {
                    effects.push(Effect::SaveSettings(changes));
                }
                self.routes.settings = settings;
                Response { remark: (!remarks.is_empty()).then(|| remarks.join("; ")), ..Response::success() }
            }
            Err(error @ ChangeError::Protected) => {
                Response::error(response::NO_PERMISSION, error.to_string()).with_reason(Some(Reason::ProtectedSetting))
            }
            Err(error) => Response::error(response::SYSTEM_ERROR, error.to_string()),
        }
    }
}

/// Success with a JSON body.
pub(super) fn json(body: &impl serde::Serialize) -> Response {
    Response::success().with_body(body::to_vec(body))
}

fn list_if(enabled: bool, list: impl FnOnce() -> TopicList) -> Response {
    if enabled { json(&list()) } else { Response::error(response::SYSTEM_ERROR, "disable") }
}
