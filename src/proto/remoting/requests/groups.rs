//! Headers of the requests for heartbeats and group membership.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// The response to HEART_BEAT (34). A broker that says it supports version 2 is sent heartbeats without
    /// subscriptions.
    pub struct HeartbeatResponse {
        is_support_heart_beat_v2: Option<bool> = "IS_SUPPORT_HEART_BEAT_V2",
        /// Whether the client should send its subscriptions with the next heartbeat.
        is_sub_change: Option<bool> = "IS_SUB_CHANGE",
    }
}

ext_fields! {
    /// UNREGISTER_CLIENT (35): a client leaves a group. The C++ client sends the unused group field empty, which counts
    /// as absent.
    pub struct UnregisterClient<'a> {
        client_id: Cow<'a, str> = "clientID",
        producer_group: Option<Cow<'a, str>> = "producerGroup",
        consumer_group: Option<Cow<'a, str>> = "consumerGroup",
    }
}

ext_fields! {
    /// GET_CONSUMER_LIST_BY_GROUP (38): returns the client ids of a consumer group's members.
    pub struct GetConsumerListByGroup<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
    }
}

ext_fields! {
    /// NOTIFY_CONSUMER_IDS_CHANGED (40), from the broker to a group's members: triggers a rebalance.
    pub struct NotifyConsumerIdsChanged<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
    }
}

ext_fields! {
    /// Marks a HEART_BEAT (34) that a broker sends for a gRPC client, which never pulls. metaq only.
    pub lenient struct OfGrpcClient {
        is_set: bool = "grpc",
    }
}
