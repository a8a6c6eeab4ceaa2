//! The workloads that a plan can list, as data. [`crate::workload`] runs them.

use serde::{Deserialize, Serialize};

use super::{Script, is_default};

/// A workload: one way of using a cluster. Each uses separate topics, and has checkers for its results.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Work {
    /// An application with one producer and one consumer group.
    Flow(Flow),
    /// Clients make random requests of all kinds that the servers support, and a reference model checks the responses.
    Generated(Script),
    /// A preset of [`Work::Generated`]: topics and groups are created, changed and deleted, and offsets are reset.
    Changes,
    /// An administrator changes users and rights, and those users try every kind of request.
    Rights,
    /// A gRPC client runs fixed sequences of calls, and checks that each gets its documented response.
    Rules,
    /// The oldest log segments have expired, and retention deletes them while the other workloads run.
    Retention,
    /// All brokers use object storage. A consumer reads old messages, and backups are restored at the end.
    Tier(Tiering),
}

/// The variants of the object storage workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Tiering {
    /// Object storage beside other workloads. With [`Work::Retention`], the oldest messages leave the local log.
    Plain,
    /// All clocks jump ahead by hours every few seconds. No other workload can run under these jumps.
    Aging,
    /// The bucket never responds, from before the first start on.
    Unreachable,
}

/// A producer, a topic, and a group of two consumers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Flow {
    /// The name of the flow's topic and of its consumer group. Its machines and users are named after it.
    pub topic: String,
    /// The kind of messages that the producer sends.
    pub sends: Sends,
    /// The protocol over which the producer connects.
    pub sends_via: Via,
    pub consumes: Consumes,
    /// The protocol over which the consumers connect.
    pub consumes_via: Via,
    /// The filter with which the consumers subscribe.
    #[serde(default, skip_serializing_if = "is_default")]
    pub filter: Filter,
    /// Whether an operator adds queues to the topic, and later removes queues that hold messages.
    #[serde(default, skip_serializing_if = "is_default")]
    pub resized: bool,
    /// The most send requests that the producer makes in each of two phases: while temporary faults are injected, and
    /// after the permanent faults have begun.
    pub messages: u64,
}

/// The kind of messages that a flow's producer sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Sends {
    /// Single messages and batches.
    Plain,
    /// FIFO messages with three different keys.
    Ordered,
    /// Half messages, which the producer commits, rolls back, or leaves to the back-check.
    Transactional,
    /// Timed messages, some of which the producer recalls.
    Timed,
}

/// How a flow's group consumes. All kinds but `Orderly` fail some messages once, and some at every attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Consumes {
    /// Pulls messages and commits offsets. Remoting only.
    Pull,
    /// Pulls while holding queue locks, for which the members compete.
    Orderly,
    /// Receives by POP, with an explicit invisible time.
    Pop,
    /// Receives by POP in a FIFO group.
    Fifo,
    /// A gRPC push consumer, whose leases the broker renews. It cannot decode one of the messages.
    Push,
    /// A gRPC push consumer that works on one message for longer than a lease lasts without renewal.
    SlowPush,
    /// Pulls at first, and leaves its retries to the gRPC consumers that replace it.
    PullThenPop,
}

/// How a client reaches the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Via {
    /// The remoting protocol. The client keeps to one NameServer, and fetches routes every 30 s.
    Remoting,
    /// gRPC. The client keeps to one endpoint until that connection fails.
    Grpc,
    /// gRPC through a proxy, so that each call takes a new connection.
    Proxy,
}

/// The filter of a flow's subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Filter {
    /// Every message.
    #[default]
    All,
    /// A tag filter that matches six of seven messages.
    Tag,
    /// An SQL92 filter on a user property that matches six of seven messages.
    Sql,
}

impl Work {
    /// The most clients of this workload that are connected at one time.
    pub(crate) fn clients(&self) -> usize {
        match self {
            Work::Flow(_) | Work::Rights | Work::Rules | Work::Tier(_) => 3,
            Work::Retention => 1,
            // Each command and each send through the client library opens new connections.
            Work::Generated(_) | Work::Changes => 40,
        }
    }

    /// The names of the machines that this workload adds. Workloads that add none run on the administrator's machine.
    pub(crate) fn machines(&self) -> Vec<String> {
        match self {
            Work::Flow(flow) => flow.machines().into(),
            Work::Generated(script) => script.machines(),
            _ => Vec::new(),
        }
    }
}

impl Consumes {
    /// The protocols over which this kind of consumer can connect.
    pub fn vias(self) -> &'static [Via] {
        match self {
            Consumes::Pull | Consumes::Orderly => &[Via::Remoting],
            Consumes::Pop | Consumes::Fifo => &[Via::Remoting, Via::Grpc, Via::Proxy],
            Consumes::Push | Consumes::SlowPush | Consumes::PullThenPop => &[Via::Grpc, Via::Proxy],
        }
    }

    /// Whether the group consumes only by POP, and never pulls.
    pub(crate) fn is_pop(self) -> bool {
        !matches!(self, Consumes::Pull | Consumes::Orderly | Consumes::PullThenPop)
    }

    pub(crate) fn is_push(self) -> bool {
        matches!(self, Consumes::Push | Consumes::SlowPush)
    }
}

impl Flow {
    /// The names of the machines of the producer and the two consumers.
    pub(crate) fn machines(&self) -> [String; 3] {
        let topic = &self.topic;
        [format!("producer-{topic}"), format!("consumer-{topic}-0"), format!("consumer-{topic}-1")]
    }
}
