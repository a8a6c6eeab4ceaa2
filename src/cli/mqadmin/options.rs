//! The options of RocketMQ's `mqadmin` commands, with the same short and long names.
//!
//! A field whose name starts with `_` is accepted and ignored. It may only concern the layout of what is printed.

use clap::Args;

/// The `-c` and `-b` options, which select brokers.
#[derive(Debug, Args)]
pub struct Brokers {
    /// Only this cluster
    #[arg(short = 'c', long = "clusterName")]
    pub cluster: Option<String>,
    /// Only this broker
    #[arg(short = 'b', long = "brokerAddr")]
    pub broker: Option<String>,
}

/// Like [`Brokers`], but `-c` may have no value: for `topicList` it chooses a layout.
#[derive(Debug, Args)]
pub struct Listed {
    /// Only this cluster
    #[arg(short = 'c', long = "clusterName", alias = "clusterModel", num_args = 0..=1)]
    pub cluster: Option<Option<String>>,
    /// Only this broker
    #[arg(short = 'b', long = "brokerAddr")]
    pub broker: Option<String>,
}

#[derive(Debug, Args)]
pub struct OfTopic {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'l', long = "list", hide = true)]
    pub list: bool,
    /// Only this cluster
    #[arg(short = 'c', long = "clusterName", alias = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct OfGroup {
    #[arg(short = 'g', long = "consumerGroup", alias = "groupName")]
    pub group: String,
    #[arg(short = 'i', long = "clientId", hide = true)]
    pub client: Option<String>,
    #[arg(short = 's', long = "jstack", hide = true)]
    pub stacks: bool,
    /// Only this broker
    #[arg(short = 'b', long = "brokerAddr")]
    pub broker: Option<String>,
}

#[derive(Debug, Args)]
pub struct UpdateTopic {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[command(flatten)]
    pub brokers: Brokers,
    #[arg(short = 'r', long = "readQueueNums")]
    pub read: Option<i32>,
    #[arg(short = 'w', long = "writeQueueNums")]
    pub write: Option<i32>,
    #[arg(short = 'p', long = "perm")]
    pub perm: Option<String>,
    #[arg(short = 'o', long = "order")]
    pub order: Option<bool>,
    #[arg(short = 'a', long = "attributes")]
    pub attributes: Option<String>,
    #[arg(short = 'u', long = "unit", hide = true)]
    pub unit: Option<bool>,
    #[arg(short = 's', long = "hasUnitSub", hide = true)]
    pub has_unit_sub: Option<bool>,
}

#[derive(Debug, Args)]
pub struct UpdateOrderConf {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'v', long = "orderConf")]
    pub value: Option<String>,
    #[arg(short = 'm', long = "method")]
    pub method: String,
}

#[derive(Debug, Args)]
pub struct OfBroker {
    #[arg(short = 'b', long = "brokerAddr", required_unless_present = "cluster")]
    pub broker: Option<String>,
    /// Only this cluster
    #[arg(short = 'c', long = "clusterName", alias = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct ProducerConnection {
    #[arg(short = 'g', long = "producerGroup")]
    pub group: String,
    #[arg(short = 't', long = "topic")]
    pub topic: String,
}

#[derive(Debug, Args)]
pub struct SetConsumeMode {
    #[arg(short = 't', long = "topicName")]
    pub topic: String,
    #[arg(short = 'g', long = "groupName")]
    pub group: String,
    /// PULL or POP
    #[arg(short = 'm', long = "mode")]
    pub mode: String,
    #[arg(short = 'q', long = "popShareQueueNum", allow_negative_numbers = true)]
    pub share: Option<i32>,
    #[command(flatten)]
    pub brokers: Brokers,
}

#[derive(Debug, Args)]
pub struct UpdateSubGroup {
    #[arg(short = 'g', long = "groupName")]
    pub group: String,
    #[command(flatten)]
    pub brokers: Brokers,
    #[arg(short = 's', long = "consumeEnable")]
    pub consume: Option<bool>,
    #[arg(short = 'm', long = "consumeFromMinEnable")]
    pub from_min: Option<bool>,
    #[arg(short = 'd', long = "consumeBroadcastEnable")]
    pub broadcast: Option<bool>,
    #[arg(short = 'o', long = "consumeMessageOrderly")]
    pub orderly: Option<bool>,
    #[arg(short = 'q', long = "retryQueueNums")]
    pub retry_queues: Option<i32>,
    #[arg(short = 'r', long = "retryMaxTimes")]
    pub retries: Option<i32>,
    #[arg(short = 'i', long = "brokerId")]
    pub read_from: Option<i64>,
    #[arg(short = 'w', long = "whichBrokerWhenConsumeSlowly")]
    pub read_slowly_from: Option<i64>,
    #[arg(short = 'a', long = "notifyConsumerIdsChanged")]
    pub notify: Option<bool>,
    #[arg(short = 'p', long = "groupRetryPolicy")]
    pub retry_policy: Option<String>,
    #[arg(long = "attributes", allow_hyphen_values = true)]
    pub attributes: Option<String>,
}

#[derive(Debug, Args)]
pub struct StatsAll {
    #[arg(short = 't', long = "topic")]
    pub topic: Option<String>,
    #[arg(short = 'a', long = "activeTopic", hide = true)]
    pub active: bool,
}

#[derive(Debug, Args)]
pub struct ClusterList {
    #[arg(short = 'i', long = "interval", hide = true)]
    pub interval: Option<u64>,
    #[arg(short = 'm', long = "moreStats")]
    pub more: bool,
    /// Only this cluster
    #[arg(short = 'c', long = "clusterName", alias = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct ConsumerProgress {
    #[arg(short = 'g', long = "groupName")]
    pub group: Option<String>,
    #[arg(short = 't', long = "topicName")]
    pub topic: Option<String>,
    #[arg(short = 's', long = "showClientIP", num_args = 0..=1, default_missing_value = "true", hide = true)]
    pub show_client: Option<String>,
    /// Only this cluster
    #[arg(short = 'c', long = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct DeleteSubGroup {
    #[arg(short = 'g', long = "groupName")]
    pub group: String,
    #[command(flatten)]
    pub brokers: Brokers,
    #[arg(short = 'r', long = "removeOffset", num_args = 0..=1, default_missing_value = "true")]
    pub remove_offset: Option<bool>,
}

#[derive(Debug, Args)]
pub struct ResetOffsetByTime {
    /// Only this cluster. Without a value it is the old `--cplus` flag, which has no effect
    #[arg(short = 'c', long = "cluster", alias = "cplus", num_args = 0..=1)]
    pub cluster: Option<Option<String>>,
    #[arg(short = 'g', long = "group")]
    pub group: String,
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    /// `now`, `currentTimeMillis`, milliseconds, or `2026-11-30#12:30:05:123`
    #[arg(short = 's', long = "timestamp", allow_hyphen_values = true)]
    pub time: String,
    /// With `false`, never skip messages
    #[arg(short = 'f', long = "force", num_args = 0..=1, default_missing_value = "true")]
    pub force: Option<String>,
    #[arg(short = 'b', long = "broker")]
    pub broker: Option<String>,
    #[arg(short = 'q', long = "queue", allow_negative_numbers = true)]
    pub queue: Option<i32>,
    #[arg(short = 'o', long = "offset")]
    pub offset: Option<i64>,
}

#[derive(Debug, Args)]
pub struct ResetToEnd {
    /// Only this cluster
    #[arg(short = 'c', long = "cluster")]
    pub cluster: Option<String>,
    #[arg(short = 'g', long = "group")]
    pub group: String,
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    /// With `false`, never skip messages
    #[arg(short = 'f', long = "force", num_args = 0..=1, default_missing_value = "true")]
    pub force: Option<String>,
}

#[derive(Debug, Args)]
pub struct CloneGroupOffset {
    #[arg(short = 's', long = "srcGroup")]
    pub from: String,
    #[arg(short = 'd', long = "destGroup")]
    pub to: String,
    #[arg(short = 't', long = "topic")]
    pub topic: Option<String>,
    // RocketMQ's tool does not read it either.
    #[arg(short = 'o', long = "offline", num_args = 0..=1, hide = true)]
    pub _offline: Option<String>,
}

#[derive(Debug, Args)]
pub struct QueryMsg {
    #[arg(short = 'i', long = "msgId")]
    pub id: String,
    #[arg(short = 't', long = "topic")]
    pub topic: Option<String>,
    #[arg(short = 'g', long = "consumerGroup")]
    pub group: Option<String>,
    #[arg(short = 'd', long = "clientId")]
    pub client: Option<String>,
    #[arg(short = 's', long = "sendMessage", num_args = 0..=1, default_missing_value = "true")]
    pub send: Option<bool>,
    #[command(flatten)]
    pub shown: Shown,
}

impl QueryMsg {
    /// Whether the message is to be sent again, to its topic or to one consumer.
    pub fn resends(&self) -> bool {
        self.send == Some(true) || self.group.is_some() && self.client.is_some()
    }
}

/// The display options and the cluster option of the `queryMsg…` commands.
#[derive(Debug, Args)]
pub struct Shown {
    #[arg(short = 'f', long = "bodyFormat", hide = true)]
    pub _body_format: Option<String>,
    #[arg(short = 'a', long = "showAll", hide = true)]
    pub all: bool,
    /// Only this cluster
    #[arg(short = 'c', long = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct QueryMsgTrace {
    #[arg(short = 'i', long = "msgId")]
    pub id: String,
    #[arg(short = 't', long = "traceTopic")]
    pub topic: Option<String>,
    #[arg(short = 'b', long = "beginTimestamp", hide = true)]
    pub begin: Option<String>,
    #[arg(short = 'e', long = "endTimestamp", hide = true)]
    pub end: Option<String>,
    #[arg(short = 'c', long = "maxNum", hide = true)]
    pub max: Option<u32>,
}

#[derive(Debug, Args)]
pub struct QueryMsgByKey {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'k', long = "msgKey")]
    pub key: String,
    #[arg(short = 'b', long = "beginTimestamp")]
    pub begin: Option<String>,
    #[arg(short = 'e', long = "endTimestamp")]
    pub end: Option<String>,
    #[arg(short = 'm', long = "maxNum")]
    pub max: Option<u32>,
    /// Only this cluster
    #[arg(short = 'c', long = "cluster")]
    pub cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct QueryMsgByOffset {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'b', long = "brokerName")]
    pub broker: String,
    #[arg(short = 'i', long = "queueId")]
    pub queue: i32,
    #[arg(short = 'o', long = "offset")]
    pub offset: i64,
    #[command(flatten)]
    pub shown: Shown,
}

#[derive(Debug, Args)]
pub struct SendMessage {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'p', long = "body", allow_hyphen_values = true)]
    pub body: String,
    #[arg(short = 'k', long = "key")]
    pub key: Option<String>,
    #[arg(short = 'c', long = "tags")]
    pub tags: Option<String>,
    #[arg(short = 'b', long = "broker", requires = "queue")]
    pub broker: Option<String>,
    #[arg(short = 'i', long = "qid")]
    pub queue: Option<i32>,
    #[arg(short = 'm', long = "msgTraceEnable")]
    pub traced: Option<bool>,
}

#[derive(Debug, Args)]
pub struct PrintMsg {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 's', long = "subExpression")]
    pub tags: Option<String>,
    #[arg(short = 'b', long = "beginTimestamp")]
    pub begin: Option<String>,
    #[arg(short = 'e', long = "endTimestamp")]
    pub end: Option<String>,
    #[arg(short = 'd', long = "printBody", num_args = 0..=1, hide = true)]
    pub _body: Option<String>,
    #[arg(short = 'c', long = "charsetName", hide = true)]
    pub _charset: Option<String>,
}

#[derive(Debug, Args)]
pub struct PrintMsgByQueue {
    #[arg(short = 'a', long = "brokerName")]
    pub broker: String,
    #[arg(short = 'i', long = "queueId")]
    pub queue: i32,
    #[command(flatten)]
    pub print: PrintMsg,
    #[arg(short = 'p', long = "print", num_args = 0..=1, hide = true)]
    pub _print: Option<String>,
}

#[derive(Debug, Args)]
pub struct ConsumeMessage {
    #[arg(short = 't', long = "topic")]
    pub topic: String,
    #[arg(short = 'b', long = "brokerName", requires = "queue")]
    pub broker: Option<String>,
    #[arg(short = 'i', long = "queueId")]
    pub queue: Option<i32>,
    #[arg(short = 'o', long = "offset")]
    pub offset: Option<i64>,
    #[arg(short = 'g', long = "consumerGroup")]
    pub group: Option<String>,
    #[arg(short = 'c', long = "MessageNumber")]
    pub max: Option<u64>,
    #[arg(short = 's', long = "beginTimestamp")]
    pub begin: Option<String>,
    #[arg(short = 'e', long = "endTimestamp")]
    pub end: Option<String>,
}
