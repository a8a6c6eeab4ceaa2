//! The protobuf messages that the gRPC requests and responses share.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::code;
use super::declare::messages;

messages! {
    /// A point in time since 1970, or a duration.
    Time {
        1 seconds: i64 = (int64),
        2 nanos: i32 = (int32),
    }
    Status {
        1 code: i32 = (int32),
        2 message: String = (string),
    }
    /// A topic or a group. A namespace does not change which one is meant.
    Resource {
        1 resource_namespace: String = (string),
        2 name: String = (string),
    }
    Endpoints {
        1 scheme: i32 = (int32),
        2 addresses: Vec<Address> = (message, repeated),
    }
    Address {
        1 host: String = (string),
        2 port: i32 = (int32),
    }
    Broker {
        1 name: String = (string),
        2 id: i32 = (int32),
        3 endpoints: Option<Endpoints> = (message, optional),
    }
    MessageQueue {
        1 topic: Option<Resource> = (message, optional),
        2 id: i32 = (int32),
        3 permission: i32 = (int32),
        4 broker: Option<Broker> = (message, optional),
        5 accept_message_types: Vec<i32> = (int32, repeated),
    }
    Assignment {
        1 message_queue: Option<MessageQueue> = (message, optional),
    }
    FilterExpression {
        1 kind: i32 = (int32),
        2 expression: String = (string),
    }
    Message {
        1 topic: Option<Resource> = (message, optional),
        2 user_properties: BTreeMap<String, String> = (btree_map = "string, string"),
        3 system_properties: Option<SystemProperties> = (message, optional),
        4 body: Bytes = (bytes = "bytes"),
    }
    SystemProperties {
        1 tag: Option<String> = (string, optional),
        2 keys: Vec<String> = (string, repeated),
        3 message_id: String = (string),
        4 body_digest: Option<Digest> = (message, optional),
        5 body_encoding: i32 = (int32),
        6 message_type: i32 = (int32),
        7 born_timestamp: Option<Time> = (message, optional),
        8 born_host: String = (string),
        9 store_timestamp: Option<Time> = (message, optional),
        10 store_host: String = (string),
        11 delivery_timestamp: Option<Time> = (message, optional),
        12 receipt_handle: Option<String> = (string, optional),
        13 queue_id: i32 = (int32),
        14 queue_offset: Option<i64> = (int64, optional),
        15 invisible_duration: Option<Time> = (message, optional),
        16 delivery_attempt: Option<i32> = (int32, optional),
        17 message_group: Option<String> = (string, optional),
        18 trace_context: Option<String> = (string, optional),
        19 orphaned_transaction_recovery_duration: Option<Time> = (message, optional),
        20 dead_letter_queue: Option<DeadLetterQueue> = (message, optional),
        21 lite_topic: Option<String> = (string, optional),
        22 priority: Option<i32> = (int32, optional),
    }
    Digest {
        1 kind: i32 = (int32),
        2 checksum: String = (string),
    }
    /// Where a dead letter came from.
    DeadLetterQueue {
        1 topic: String = (string),
        2 message_id: String = (string),
    }
    SendResultEntry {
        1 status: Option<Status> = (message, optional),
        2 message_id: String = (string),
        3 transaction_id: String = (string),
        4 offset: i64 = (int64),
        5 recall_handle: String = (string),
    }
    AckMessageEntry {
        1 message_id: String = (string),
        2 receipt_handle: String = (string),
        3 lite_topic: Option<String> = (string, optional),
    }
    AckMessageResultEntry {
        1 message_id: String = (string),
        2 receipt_handle: String = (string),
        3 status: Option<Status> = (message, optional),
    }
    /// A back-check.
    RecoverOrphanedTransaction {
        1 message: Option<Message> = (message, optional),
        2 transaction_id: String = (string),
    }
    /// The id that matches a Telemetry command to its reply.
    Nonce {
        1 nonce: String = (string),
    }
    /// Tells a client that it is no longer subscribed to a lite topic.
    UnsubscribeLite {
        1 lite_topic: String = (string),
    }
    ThreadStackTrace {
        1 nonce: String = (string),
        2 thread_stack_trace: Option<String> = (string, optional),
    }
    /// Has a consumer's listener consume one message.
    VerifyMessage {
        1 nonce: String = (string),
        2 message: Option<Message> = (message, optional),
    }
    /// A client's settings. Either `publishing` or `subscription` is set.
    Settings {
        1 client_type: Option<i32> = (int32, optional),
        2 access_point: Option<Endpoints> = (message, optional),
        3 backoff_policy: Option<RetryPolicy> = (message, optional),
        4 request_timeout: Option<Time> = (message, optional),
        5 publishing: Option<Publishing> = (message, optional),
        6 subscription: Option<Subscription> = (message, optional),
        7 user_agent: Option<UserAgent> = (message, optional),
        8 metric: Option<Metric> = (message, optional),
        9 client_properties: BTreeMap<String, String> = (btree_map = "string, string"),
    }
    UserAgent {
        1 language: i32 = (int32),
        2 version: String = (string),
        3 platform: String = (string),
        4 hostname: String = (string),
    }
    Metric {
        1 on: bool = (bool),
        2 endpoints: Option<Endpoints> = (message, optional),
    }
    /// A retry policy. One of the two backoffs is set.
    RetryPolicy {
        1 max_attempts: i32 = (int32),
        2 exponential_backoff: Option<ExponentialBackoff> = (message, optional),
        3 customized_backoff: Option<CustomizedBackoff> = (message, optional),
    }
    ExponentialBackoff {
        1 initial: Option<Time> = (message, optional),
        2 max: Option<Time> = (message, optional),
        3 multiplier: f32 = (float),
    }
    CustomizedBackoff {
        1 next: Vec<Time> = (message, repeated),
    }
    Publishing {
        1 topics: Vec<Resource> = (message, repeated),
        2 max_body_size: i32 = (int32),
        3 validate_message_type: bool = (bool),
    }
    Subscription {
        1 group: Option<Resource> = (message, optional),
        2 subscriptions: Vec<SubscriptionEntry> = (message, repeated),
        3 fifo: Option<bool> = (bool, optional),
        4 receive_batch_size: Option<i32> = (int32, optional),
        5 long_polling_timeout: Option<Time> = (message, optional),
        6 lite_subscription_quota: Option<i32> = (int32, optional),
        7 max_lite_topic_size: Option<i32> = (int32, optional),
    }
    SubscriptionEntry {
        1 topic: Option<Resource> = (message, optional),
        2 expression: Option<FilterExpression> = (message, optional),
    }
}

impl Time {
    pub fn of_ms(ms: i64) -> Time {
        Time { seconds: ms.div_euclid(1000), nanos: ms.rem_euclid(1000) as i32 * 1_000_000 }
    }

    /// The value in milliseconds, saturating on overflow.
    pub fn ms(&self) -> i64 {
        self.seconds.saturating_mul(1000).saturating_add(i64::from(self.nanos / 1_000_000))
    }
}

impl Status {
    pub fn new(code: i32, message: impl Into<String>) -> Status {
        Status { code, message: message.into() }
    }

    /// An error status whose text ends with the code's name: Java's SDK throws one class for many codes, so programs
    /// search the text.
    pub(crate) fn refusal(code: i32, why: impl std::fmt::Display) -> Status {
        Status::new(code, format!("{why} ({})", code::name(code)))
    }

    pub fn ok() -> Status {
        Status::new(code::OK, "OK")
    }

    /// The status of a call from those of its entries.
    pub(crate) fn of_all<'a>(mut entries: impl Iterator<Item = &'a Status>) -> Status {
        match entries.next() {
            Some(first) if entries.all(|other| other.code == first.code) => first.clone(),
            Some(_) => Status::new(code::MULTIPLE_RESULTS, "the entries have different results"),
            None => Status::ok(),
        }
    }
}

impl Resource {
    pub fn named(name: impl Into<String>) -> Option<Resource> {
        Some(Resource { resource_namespace: String::new(), name: name.into() })
    }

    /// The resource's name, or an empty string if the field is absent.
    pub fn name_of(resource: &Option<Resource>) -> &str {
        resource.as_ref().map_or("", |resource| &resource.name)
    }
}
