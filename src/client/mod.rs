//! The client library: producers, consumers and an admin API for a metaq or Apache RocketMQ cluster.
//!
//! Create a [`Client`] from the NameServer addresses, then build producers and consumers from it. This example runs
//! against [`Embedded`](crate::Embedded), a NameServer and a broker inside the process:
//!
//! ```
//! use std::time::Duration;
//!
//! use metaq::client::{Client, ConsumeFrom, Message};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let data = tempfile::tempdir()?;
//! // The last argument holds broker.conf settings. This one allows sends on a nearly full disk.
//! let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
//! let client = Client::new(cluster.nameserver())?;
//!
//! let producer = client.producer("shop").start()?;
//! producer.send(Message::new("Orders", "a book")).await?;
//!
//! let billing = client.pull_consumer("billing").subscribe("Orders", "*");
//! let mut consumer = billing.consume_from(ConsumeFrom::First).start().await?;
//! let messages = consumer.poll(Duration::from_secs(5)).await?;
//! assert_eq!(messages[0].body, "a book");
//!
//! consumer.close().await?;
//! client.close().await;
//! cluster.stop().await?;
//! # Ok(())
//! # }
//! ```
//!
//! | to | use |
//! | --- | --- |
//! | send messages | [`Client::producer`], [`Producer`] |
//! | send atomically with a local transaction | [`ProducerBuilder::transactional`], [`TransactionProducer`] |
//! | consume with a listener, retries and a dead-letter queue | [`Client::push_consumer`], [`PushConsumer`] |
//! | receive and acknowledge single messages, with any number of consumers | [`Client::simple_consumer`], [`SimpleConsumer`] |
//! | poll, with or without a consumer group | [`Client::pull_consumer`], [`Client::reader`], [`PullConsumer`] |
//! | pull each queue on your own schedule | [`PullConsumerBuilder::scheduled`], [`ScheduledConsumer`] |
//! | answer a readiness probe | `status` of each consumer, [`ConsumerStatus`] |
//! | connect with TLS and credentials | [`Client::with_options`], [`ClientOptions`] |
//! | manage topics, groups and offsets | [`Client::admin`], [`Admin`] |
//! | record a history for `metaq audit` | [`Client::record`], [`Recorder`] |
//!
//! A queue ([`MessageQueue`]) corresponds to a Kafka partition. NameServers map topics to brokers and queues.
//!
//! The library logs failures that it retries as `tracing` events at debug level, and a consumer's lasting failure as a
//! warning. Its spans are `send` for each send, `queue` for a consumer's work on one queue, `rebalance`, and `request`
//! for each request to a server.

mod admin;
mod compression;
mod connections;
mod consumer;
mod error;
#[cfg(all(feature = "servers", feature = "internals"))]
#[doc(hidden)]
#[allow(missing_debug_implementations)]
pub mod grpc;
#[cfg(all(feature = "servers", not(feature = "internals")))]
pub(crate) mod grpc;
mod follow;
mod instance;
mod keys;
mod members;
mod message;
mod nameservers;
mod options;
mod producer;
mod recorder;
mod remote;
mod requests;
mod rules;
mod scope;
mod server_requests;
pub(crate) mod silence;
mod simple;
mod status;
mod timing;
mod trace;
mod unpacking;

pub use crate::env::Credentials;
pub use crate::proto::body::group::{CustomizedRetryPolicy, ExponentialRetryPolicy, GroupRetryPolicyType};
pub use crate::proto::body::{
    BrokerData, ClusterInfo, Connection, ConsumeFromWhere, ConsumeType, ConsumerConnection, GroupRetryPolicy,
    MessageModel, MessageQueue, OffsetWrapper, ProducerConnection, QueueData, SimpleSubscriptionData,
    SubscriptionGroupConfig, TopicConfig, TopicFilterType, TopicOffset, TopicRouteData, TopicStatsTable,
};
pub use crate::proto::filter::{ExpressionType, SubscriptionData};
pub use crate::proto::message::trace::{Trace, TraceKind};
pub use crate::proto::remoting::Reason;
pub use admin::{Admin, GroupLag, ResetTo, TopicTraffic};
pub(crate) use admin::{Controllers, IN_FLIGHT, KnownGroups, RunningInfo, Wanted};
pub use bytes::Bytes;
pub use compression::{CompressionType, UnpackError};
pub use consumer::{
    Action, CommitError, ConsumeFrom, NextPull, OrderlyAction, Position, PullConsumer, PullConsumerBuilder,
    PushConsumer, PushConsumerBuilder, ScheduledConsumer,
};
pub use error::{ConnectionFailure, Error};
pub use instance::Client;
pub use message::{Message, Received};
pub use options::{ClientOptions, TlsOptions};
pub use producer::{
    Attempt, AutoBatch, Durability, LocalTransaction, Producer, ProducerBuilder, RequestError, SendError, Sent,
    Transacted, TransactionError, TransactionProducer,
};
pub use recorder::Recorder;
#[cfg(feature = "simulation")]
pub(crate) use recorder::found_event;
pub use rules::allocation::{Allocation, AllocationError, MachineRooms};
pub(crate) use scope::Scope;
pub use simple::{Leased, SimpleConsumer, SimpleConsumerBuilder};
pub use status::ConsumerStatus;
#[cfg(feature = "operations")]
pub(crate) use {
    admin::Gaps, admin::REPLACEMENTS, admin::Search, admin::UNFINISHED_COMMANDS, consumer::Scanner,
    unpacking::Allowance,
};
