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
    pub struct GetKvConfigResponse<'a> {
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
    /// The response to REGISTER_BROKER (103). Both fields are set only for a slave with a live master.
    pub struct RegisterBrokerResponse<'a> {
        ha_server_addr: Option<Cow<'a, str>> = "haServerAddr",
        master_addr: Option<Cow<'a, str>> = "masterAddr",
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
