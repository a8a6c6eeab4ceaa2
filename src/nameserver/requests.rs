//! Handles brokers' requests to a NameServer: register, unregister, heartbeat, and query the data version.

use crate::env::{ConnectionId, Millis};
use crate::maps::CollectMap;
use crate::proto::body::{self, DataVersion, KvTable, QueueData, RegisterBrokerBody, TopicConfig, TopicRouteData};
use crate::proto::key_queues;
use crate::proto::remoting::requests::{
    BrokerHeartbeat, QueryDataVersion, QueryDataVersionResponse, RegisterBroker, RegisterBrokerResponse,
    RegisterTopicInNamesrv, RegistrationOptions, UnregisterBroker,
};
use crate::proto::remoting::{ExtFields, FieldError, Reason, Response, response};

use super::kv::ORDER_TOPIC_CONFIG;
use super::registration::{Master, RegisterError, Registered, Registration};
use super::server::json;
use super::topics::Queues;
use super::{Effect, NameServer};

impl NameServer {
    pub(super) fn register_broker(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        ext: &ExtFields<'_>,
        body: &[u8],
        effects: &mut Vec<Effect>,
    ) -> Result<Response, FieldError> {
        let refused = |remark: String| Ok(Response::error(response::SYSTEM_ERROR, remark));
        let header = RegisterBroker::decode(ext)?;
        if header.body_crc32 != 0 && header.body_crc32 != body_checksum(body) {
            return refused("crc32 not match".into());
        }
        let RegistrationOptions { is_complete, removed_topics, has_failover, service_address, outside_address, .. } =
            RegistrationOptions::of(ext);
        if !has_failover && let Some(remark) = self.refusal_of_retired(&header.broker_name) {
            return refused(remark);
        }
        // Reads all three forms: plain, compressed (whatever the header says) and, before version 37, the bare table.
        let registered = match RegisterBrokerBody::decode(body) {
            Ok(registered) => registered,
            Err(error) => return refused(error.to_string()),
        };
        let table = &registered.topic_config_serialize_wrapper;
        let topics: Vec<(&str, Queues)> =
            table.topic_config_table.iter().map(|(name, topic)| (name.as_str(), queues_of(topic))).collect();
        let lists = table.topic_config_table.iter().filter_map(|(name, topic)| {
            let list = topic.attributes.get(key_queues::ATTRIBUTE).filter(|list| key_queues::is_valid(list))?;
            Some((name.as_str(), list.as_str()))
        });
        let lists = lists.collect_map();
        let removed = removed_topics.map(|names| serde_json::from_str::<Vec<String>>(&names));
        let Ok(removed) = removed.transpose() else {
            return refused("removedTopics must be a JSON array of names".into());
        };
        let registration = Registration {
            cluster: &header.cluster_name,
            broker: &header.broker_name,
            broker_id: header.broker_id,
            address: &header.broker_addr,
            ha_address: &header.ha_server_addr,
            zone: header.zone_name.as_deref(),
            timeout_ms: header.heartbeat_timeout_millis,
            acting_master: header.enable_acting_master,
            version: table.data_version,
            topics: &topics,
            complete: is_complete,
            filter_servers: &registered.filter_server_list,
            has_failover,
            service_address: service_address.as_deref(),
            outside_address: outside_address.as_deref(),
            key_queues: Some(&lists),
            removed: removed.as_deref(),
        };
        let Registered { master, displaced, outranked_by } =
            match self.routes.register(now, connection, &registration, effects) {
                Ok(registered) => registered,
                Err(error) => {
                    let reason = matches!(error, RegisterError::NameTaken { .. }).then_some(Reason::NameTaken);
                    return refused(error.to_string()).map(|response| response.with_reason(reason));
                }
            };
        self.note_name(&header.broker_name, (!has_failover).then_some(&header.cluster_name));
        let is_from_metaq = registration.complete || removed.is_some();
        let (master_addr, ha_server_addr) =
            master.map(|Master { address, ha_address }| (address.into(), ha_address.into())).unzip();
        let mut answer = Response::success().with_ext(&RegisterBrokerResponse {
            has_topic_table: is_from_metaq && self.routes.has_table_of(connection, &registration),
            ha_server_addr,
            master_addr,
            displaced: displaced.map(Into::into),
            outranked_by: outranked_by.map(Into::into),
        });
        if self.settings().return_order_topic_config_to_broker
            && let Some(table) = self.kv.namespace(ORDER_TOPIC_CONFIG)
        {
            answer.body = body::to_vec(&KvTable { table: table.clone() });
        }
        Ok(answer)
    }

    pub(super) fn unregister_broker(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        ext: &ExtFields<'_>,
        effects: &mut Vec<Effect>,
    ) -> Result<Response, FieldError> {
        let gone = UnregisterBroker::decode(ext)?;
        self.routes.note_if_master_leaves(now, &gone.broker_name, &gone.broker_addr);
        self.routes.unregister(connection, &gone.broker_name, gone.broker_id, &gone.broker_addr, effects);
        Ok(Response::success())
    }

    pub(super) fn broker_heartbeat(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        ext: &ExtFields<'_>,
    ) -> Result<Response, FieldError> {
        let header = BrokerHeartbeat::decode(ext)?;
        self.routes.heard(now, connection, &header.broker_name, &header.broker_addr);
        Ok(Response::success())
    }

    pub(super) fn query_data_version(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        ext: &ExtFields<'_>,
        body: &[u8],
    ) -> Result<Response, FieldError> {
        let version: DataVersion = match body::from_slice(body) {
            Ok(version) => version,
            Err(error) => {
                let remark = format!("malformed data version: {error}");
                return Ok(Response::error(response::SYSTEM_ERROR, remark));
            }
        };
        let header = QueryDataVersion::decode(ext)?;
        let known = self.routes.heard(now, connection, &header.broker_name, &header.broker_addr);
        let answer = known.map_or_else(Response::success, |known| json(&known));
        Ok(answer.with_ext(&QueryDataVersionResponse { changed: known != Some(version) }))
    }

    pub(super) fn register_topic(&mut self, ext: &ExtFields<'_>, body: &[u8]) -> Result<Response, FieldError> {
        let topic = RegisterTopicInNamesrv::decode(ext)?.topic;
        let route: TopicRouteData = match body::from_slice(body) {
            Ok(route) => route,
            Err(error) => {
                let remark = format!("malformed queue data of the topic: {error}");
                return Ok(Response::error(response::SYSTEM_ERROR, remark));
            }
        };
        let queues: Vec<(&str, Queues)> =
            route.queue_datas.iter().map(|data| (data.broker_name.as_str(), Queues::from(data))).collect();
        Ok(match self.routes.register_topic(&topic, &queues) {
            Ok(()) => Response::success(),
            Err(error) => Response::error(response::SYSTEM_ERROR, error.to_string()),
        })
    }
}

/// The checksum that goes with a registration's body, over the bytes as sent.
pub fn body_checksum(body: &[u8]) -> i32 {
    (crc32fast::hash(body) & 0x7FFF_FFFF) as i32
}

fn queues_of(topic: &TopicConfig) -> Queues {
    Queues {
        read: topic.read_queue_nums,
        write: topic.write_queue_nums,
        perm: topic.perm,
        system_flag: topic.topic_sys_flag,
    }
}

impl From<&QueueData> for Queues {
    fn from(data: &QueueData) -> Self {
        Queues {
            read: data.read_queue_nums,
            write: data.write_queue_nums,
            perm: data.perm,
            system_flag: data.topic_sys_flag,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nameserver::KvConfig;
    use crate::proto::remoting::{Command, Head, own_request, request};
    use crate::proto::roster::{KNOWN_NAMES, RETIRED_NAMES};

    fn nameserver() -> NameServer {
        NameServer::new(Default::default(), KvConfig::default(), Millis(0))
    }

    fn ask(server: &mut NameServer, now: i64, command: &Command) -> Response {
        let head = Head { code: command.code, ext: command.ext_fields().unwrap(), ..Head::default() };
        server.handle(Millis(now), ConnectionId(1), &head, &command.body, &mut Vec::new())
    }

    fn field<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
        response.ext.iter().find(|(own, _)| *own == name).map(|(_, value)| value.as_str())
    }

    /// A request of the master of `a`.
    fn of_master(code: i32) -> Command {
        let fields = [("clusterName", "c"), ("brokerName", "a"), ("brokerAddr", "host:1"), ("brokerId", "0")];
        fields.into_iter().fold(Command::request(code), |command, (name, value)| command.with(name, value))
    }

    /// Registers the topics `Keyed`, which has key queues, and `Plain`. Like those of old brokers, it has no checksum.
    fn registration() -> Command {
        let mut keyed = TopicConfig::new("Keyed", 4, 6);
        keyed.attributes.insert(key_queues::ATTRIBUTE.to_owned(), "a:4".to_owned());
        let mut content = RegisterBrokerBody::default();
        for topic in [keyed, TopicConfig::new("Plain", 4, 6)] {
            content.topic_config_serialize_wrapper.topic_config_table.insert(topic.topic_name.clone(), topic);
        }
        of_master(request::REGISTER_BROKER).with("haServerAddr", "host:2").with_body(body::to_vec(&content))
    }

    fn registered() -> NameServer {
        let mut server = nameserver();
        assert_eq!(ask(&mut server, 0, &registration()).code, response::SUCCESS);
        server
    }

    #[test]
    fn a_name_without_failover_is_saved_and_refused_once_it_is_retired() {
        let mut server = registered();
        let Some(Effect::SaveKvConfig(mut kv)) = server.save_names() else { panic!("the name is not saved") };
        assert_eq!(kv.get(KNOWN_NAMES, "a"), Some("c"));

        kv.put(RETIRED_NAMES, "a", "c", 10).unwrap();
        server.kv_saved(kv);
        assert_eq!(ask(&mut server, 0, &registration()).code, response::SYSTEM_ERROR);
        assert_eq!(ask(&mut server, 0, &registration().with("failover", "true")).code, response::SUCCESS);
    }

    #[test]
    fn a_broker_is_told_that_changes_are_enough_only_after_its_whole_table() {
        let mut server = nameserver();
        let changes = registration().with("removedTopics", "[]");
        let whole = registration().with("completeTopicTable", "true");
        let responses = [&changes, &whole, &changes].map(|command| ask(&mut server, 0, command));
        assert_eq!(responses.map(|it| field(&it, "hasTopicTable").is_some()), [false, true, true]);
    }

    #[test]
    fn a_heartbeat_keeps_a_broker_in_the_routes() {
        let mut server = registered();
        ask(&mut server, 100_000, &of_master(request::BROKER_HEARTBEAT));
        server.tick(Millis(200_000), &mut Vec::new());
        assert_eq!(server.routes.member_count(), 1);
    }

    #[test]
    fn registered_key_queues_always_count_and_those_of_the_kv_config_only_if_enabled() {
        let mut server = registered();
        server.kv.put(ORDER_TOPIC_CONFIG, "Plain", "a:2", 10).unwrap();
        for (is_enabled, of_plain) in [(false, None), (true, Some("a:2"))] {
            server.routes.settings.order_message_enable = is_enabled;
            assert_eq!([server.key_queues("Keyed"), server.key_queues("Plain")], [Some("a:4"), of_plain]);
        }
    }

    #[test]
    fn the_topics_and_keys_of_a_departed_broker_are_remembered() {
        let mut server = registered();
        ask(&mut server, 0, &of_master(request::UNREGISTER_BROKER));
        assert_eq!(Vec::from_iter(server.routes.departed.with_keys()), ["a"]);
        for (topic, without) in [("Plain", "[]"), ("Other", r#"["a"]"#)] {
            let question = Command::request(own_request::GET_UNROUTED_BROKERS).with("topic", topic);
            assert_eq!(field(&ask(&mut server, 0, &question), "withoutTopic"), Some(without));
        }
    }

    #[test]
    fn the_brokers_of_other_zones_are_hidden_only_in_zone_mode() {
        let mut server = registered();
        for (zone_mode, brokers) in [("true", 0), ("false", 1)] {
            let question = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", "Plain");
            let question = question.with("__ZONE_NAME", "west").with("__ZONE_MODE", zone_mode);
            let route: TopicRouteData = body::from_slice(&ask(&mut server, 0, &question).body).unwrap();
            assert_eq!(route.broker_datas.len(), brokers);
        }
    }

    #[test]
    fn a_deletion_with_an_empty_cluster_name_applies_to_all_clusters() {
        for (cluster, stays) in [("other", true), ("", false)] {
            let mut server = registered();
            let deletion = Command::request(request::DELETE_TOPIC_IN_NAMESRV).with("topic", "Plain");
            ask(&mut server, 0, &deletion.with("clusterName", cluster));
            assert_eq!(server.routes.route("Plain", None).is_some(), stays, "`{cluster}`");
        }
    }
}
