//! Headers of the requests to a NameServer.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// PUT_KV_CONFIG (100): stores a key-value entry. Apache has a specific remark for a missing namespace or key, so
    /// the handler checks for them.
    pub struct PutKvConfig<'a> {
        namespace: Option<Cow<'a, str>> = "namespace",
        key: Option<Cow<'a, str>> = "key",
        value: Cow<'a, str> = "value",
    }
}

ext_fields! {
    /// GET_KV_CONFIG (101): returns the value of a key-value entry.
    pub struct GetKvConfig<'a> {
        namespace: Cow<'a, str> = "namespace",
        key: Cow<'a, str> = "key",
    }
}

ext_fields! {
    /// The response to GET_KV_CONFIG (101).
    pub lenient struct GetKvConfigResponse<'a> {
        value: Option<Cow<'a, str>> = "value",
    }
}

ext_fields! {
    /// DELETE_KV_CONFIG (102): deletes a key-value entry.
    pub struct DeleteKvConfig<'a> {
        namespace: Cow<'a, str> = "namespace",
        key: Cow<'a, str> = "key",
    }
}

ext_fields! {
    /// GET_KVLIST_BY_NAMESPACE (219): returns all key-value entries of a namespace.
    pub struct GetKvListByNamespace<'a> {
        namespace: Cow<'a, str> = "namespace",
    }
}

ext_fields! {
    /// REGISTER_BROKER (103): a broker registers its address and topics.
    pub struct RegisterBroker<'a> {
        broker_name: Cow<'a, str> = "brokerName",
        /// `ip:port`, handed to clients.
        broker_addr: Cow<'a, str> = "brokerAddr",
        cluster_name: Cow<'a, str> = "clusterName",
        ha_server_addr: Cow<'a, str> = "haServerAddr",
        /// 0 is the master.
        broker_id: i64 = "brokerId",
        /// Unreliable: brokers of 5.3.2 send `false` with a compressed body.
        compressed: bool = "compressed" or false,
        /// The body's CRC-32 without its highest bit; 0 is not checked.
        body_crc32: i32 = "bodyCrc32" or 0,
        /// How long the registration lasts, in ms.
        heartbeat_timeout_millis: Option<i64> = "heartbeatTimeoutMillis",
        /// Brokers before 5.0 do not send it.
        enable_acting_master: Option<bool> = "enableActingMaster",
        zone_name: Option<Cow<'a, str>> = "__ZONE_NAME",
    }
}

ext_fields! {
    /// The response to REGISTER_BROKER (103). The master's two addresses are set only for a slave with a live master.
    /// The other fields are metaq's.
    pub lenient struct RegisterBrokerResponse<'a> {
        /// The registrant's whole table would change no route. This NameServer also reads `removedTopics`.
        has_topic_table: bool = "hasTopicTable",
        ha_server_addr: Option<Cow<'a, str>> = "haServerAddr",
        master_addr: Option<Cow<'a, str>> = "masterAddr",
        /// The `ip:port` that the registrant has replaced.
        displaced: Option<Cow<'a, str>> = "displacedBrokerAddr",
        /// The `ip:port` of the broker that holds the registrant's name and id with a newer epoch. The registration was
        /// ignored.
        outranked_by: Option<Cow<'a, str>> = "outrankingBrokerAddr",
    }
}

ext_fields! {
    /// UNREGISTER_BROKER (104): removes a broker from the routes.
    pub struct UnregisterBroker<'a> {
        broker_name: Cow<'a, str> = "brokerName",
        broker_addr: Cow<'a, str> = "brokerAddr",
        cluster_name: Cow<'a, str> = "clusterName",
        broker_id: i64 = "brokerId",
    }
}

ext_fields! {
    /// GET_ROUTEINFO_BY_TOPIC (105): returns a topic's route.
    pub struct GetRouteInfoByTopic<'a> {
        topic: Cow<'a, str> = "topic",
        /// Requests standard JSON, with quoted map keys, regardless of the client's version.
        accept_standard_json_only: Option<bool> = "acceptStandardJsonOnly",
    }
}

ext_fields! {
    /// BROKER_HEARTBEAT (904): keeps a broker's registration alive.
    pub struct BrokerHeartbeat<'a> {
        cluster_name: Cow<'a, str> = "clusterName",
        broker_addr: Cow<'a, str> = "brokerAddr",
        broker_name: Cow<'a, str> = "brokerName",
        broker_id: Option<i64> = "brokerId",
        epoch: Option<i32> = "epoch",
        max_offset: Option<i64> = "maxOffset",
        confirm_offset: Option<i64> = "confirmOffset",
        /// In ms; the spelling is RocketMQ's.
        heartbeat_timeout_millis: Option<i64> = "heartbeatTimeoutMills",
        election_priority: Option<i32> = "electionPriority",
    }
}

ext_fields! {
    /// QUERY_DATA_VERSION (322): a broker checks whether the NameServer has the current version of its topic table.
    pub struct QueryDataVersion<'a> {
        broker_name: Cow<'a, str> = "brokerName",
        broker_addr: Cow<'a, str> = "brokerAddr",
        cluster_name: Cow<'a, str> = "clusterName",
        broker_id: i64 = "brokerId",
    }
}

ext_fields! {
    /// The response to QUERY_DATA_VERSION (322).
    pub struct QueryDataVersionResponse {
        changed: bool = "changed",
    }
}

ext_fields! {
    /// GET_BROKER_MEMBER_GROUP (901): returns the brokers of a replica group.
    pub struct GetBrokerMemberGroup<'a> {
        cluster_name: Cow<'a, str> = "clusterName",
        broker_name: Cow<'a, str> = "brokerName",
    }
}

ext_fields! {
    /// NOTIFY_MIN_BROKER_ID_CHANGE (905), from the NameServer to brokers: the lowest broker id of their replica group
    /// has changed.
    pub struct NotifyMinBrokerIdChange<'a> {
        min_broker_id: Option<i64> = "minBrokerId",
        broker_name: Option<Cow<'a, str>> = "brokerName",
        min_broker_addr: Option<Cow<'a, str>> = "minBrokerAddr",
        offline_broker_addr: Option<Cow<'a, str>> = "offlineBrokerAddr",
        ha_broker_addr: Option<Cow<'a, str>> = "haBrokerAddr",
    }
}

ext_fields! {
    /// WIPE_WRITE_PERM_OF_BROKER (205): removes the write permission from a broker name's queues in all routes.
    pub struct WipeWritePermOfBroker<'a> {
        broker_name: Cow<'a, str> = "brokerName",
    }
}

ext_fields! {
    /// The response to WIPE_WRITE_PERM_OF_BROKER (205).
    pub struct WipeWritePermOfBrokerResponse {
        wipe_topic_count: i32 = "wipeTopicCount",
    }
}

ext_fields! {
    /// ADD_WRITE_PERM_OF_BROKER (327): restores the write permission of a broker name's queues in all routes.
    pub struct AddWritePermOfBroker<'a> {
        broker_name: Cow<'a, str> = "brokerName",
    }
}

ext_fields! {
    /// The response to ADD_WRITE_PERM_OF_BROKER (327).
    pub struct AddWritePermOfBrokerResponse {
        add_topic_count: i32 = "addTopicCount",
    }
}

ext_fields! {
    /// GET_TOPICS_BY_CLUSTER (224): lists a cluster's topics.
    pub struct GetTopicsByCluster<'a> {
        cluster: Cow<'a, str> = "cluster",
    }
}

ext_fields! {
    /// DELETE_TOPIC_IN_NAMESRV (216): deletes a topic's route.
    pub struct DeleteTopicInNamesrv<'a> {
        topic: Cow<'a, str> = "topic",
        /// If absent, the topic is deleted in all clusters.
        cluster_name: Option<Cow<'a, str>> = "clusterName",
    }
}

ext_fields! {
    /// REGISTER_TOPIC_IN_NAMESRV (217): registers the route in the body for a topic.
    pub struct RegisterTopicInNamesrv<'a> {
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// The entry that PUT_KV_CONFIG (100) or DELETE_KV_CONFIG (102) changes.
    pub lenient struct KvKey<'a> {
        namespace: Option<Cow<'a, str>> = "namespace",
        key: Option<Cow<'a, str>> = "key",
    }
}

ext_fields! {
    /// metaq's field of GET_KVLIST_BY_NAMESPACE (219) and of its response: the table has a checksum of each namespace
    /// instead.
    pub lenient struct KvDigests {
        is_set: bool = "kvDigests",
    }
}

ext_fields! {
    /// metaq's fields of REGISTER_BROKER (103).
    pub lenient struct RegistrationOptions<'a> {
        /// The body names every topic of the broker, so that others of it are gone.
        is_complete: bool = "completeTopicTable",
        /// The body has only the topics that have changed, and this JSON array those that are gone.
        removed_topics: Option<Cow<'a, str>> = "removedTopics",
        /// Controllers elect the master of this name.
        has_failover: bool = "failover",
        /// The id that the controllers gave this broker's group.
        group_id: Option<u64> = "groupId",
        /// The `host:port` that clients are to use for this broker name.
        service_address: Option<Cow<'a, str>> = "serviceAddress",
        /// The `host:port` at which clients of the outside port reach the registrant.
        outside_address: Option<Cow<'a, str>> = "outsideAddress",
    }
}

ext_fields! {
    /// The optional fields of GET_ROUTEINFO_BY_TOPIC (105).
    pub lenient struct RouteOptions<'a> {
        /// Requests only the brokers of the zone `zone_name`.
        is_by_zone: bool = "__ZONE_MODE",
        zone_name: Option<Cow<'a, str>> = "__ZONE_NAME",
        /// Requests the brokers' own addresses, also where a group has a service address. metaq only.
        wants_member_addresses: bool = "memberAddresses",
        /// A client's IP address. In place of the route, the response has `clientSide`. metaq only.
        side_of: Option<Cow<'a, str>> = "sideOf",
    }
}

ext_fields! {
    /// metaq's fields of the response to GET_ROUTEINFO_BY_TOPIC (105).
    pub lenient struct GetRouteResponse<'a> {
        /// A JSON object with the epoch of each broker name that has automatic failover.
        failover_epochs: Option<Cow<'a, str>> = "failoverEpochs",
        /// The port at which the client named by `sideOf` has requested the topic's route. Absent if the NameServer
        /// does not know.
        client_side: Option<Cow<'a, str>> = "clientSide",
    }
}

ext_fields! {
    /// metaq's mark on a response to GET_ROUTEINFO_BY_TOPIC (105) or GET_BROKER_CLUSTER_INFO (106): another NameServer
    /// may have newer data.
    pub lenient struct MayBeStale {
        is_set: bool = "mayBeStale" if present,
    }
}

ext_fields! {
    /// metaq's fields of the response to GET_NAMESRV_CONFIG (319).
    pub lenient struct NameServerConfigResponse<'a> {
        /// An id that one running NameServer gives at all its addresses.
        id: Option<Cow<'a, str>> = "nameServerId",
        /// As in [`SettingsState`](super::SettingsState).
        in_effect: Option<Cow<'a, str>> = "inEffect",
        /// As in [`SettingsState`](super::SettingsState).
        pinned: Option<Cow<'a, str>> = "pinned",
    }
}

ext_fields! {
    /// GET_UNROUTED_BROKERS: returns the brokers that a NameServer knows of and routes no client to.
    pub lenient struct GetUnroutedBrokers<'a> {
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// The response to GET_UNROUTED_BROKERS, if the request names a topic.
    pub lenient struct GetUnroutedBrokersResponse<'a> {
        /// A JSON array of the broker names that lacked the topic when they left the routes.
        without_topic: Option<Cow<'a, str>> = "withoutTopic",
    }
}
