//! The part of a plan that says which CLI commands are interrupted, where and how. `scenarios/commands/` executes it.

use serde::{Deserialize, Serialize};

use crate::plan::is_default;

/// The interruptions of CLI commands in a plan. Each command is run once for each way of interrupting it ([`Mishap`])
/// and each request at which it is interrupted, all on one cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Interruptions {
    /// The commands to interrupt.
    pub cases: Vec<Case>,
    /// The ways in which the commands are interrupted.
    pub mishaps: Vec<Mishap>,
    /// The requests at which the commands are interrupted.
    pub points: Points,
}

/// A way to interrupt a CLI command. It strikes when the command has sent a chosen request, or just before its first
/// one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mishap {
    /// The command is killed.
    End,
    /// The connection is reset in place of the response.
    LostResponse,
    /// The host that gets the request is killed.
    LostHost,
    /// The host of a master is killed just before the CLI command under test begins. For this mishap, [`Points`]
    /// selects which replica group loses its master. For the others, it selects one of the command's requests.
    LostMaster,
    /// The command is paused while a producer with a stale route sends to the queue in [`Case::removes`].
    StaleSend,
}

/// Selects the points at which a CLI command is interrupted. Each request that the command sends when it runs
/// undisturbed is a point, but consecutive read-only requests count as one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Points {
    /// The command is interrupted at every point, one per execution.
    All,
    /// The command is interrupted once, this many percent of the way through its requests. [`Mishap::StaleSend`] is
    /// also tried at the first request.
    Percent(usize),
    /// The points with these indexes, counted from 0.
    Numbers(Vec<usize>),
}

/// A CLI command to interrupt, with the state that it starts from and the way to observe its effect.
///
/// In a command line, `{n}` is replaced by a number that is new for each interruption, and `{host}` by the address of
/// the first host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    /// The command line, without the leading `metaq`.
    pub line: String,
    /// The steps that set up the command's initial state. They must work both on a new cluster and after an earlier
    /// execution of the command.
    pub prepare: Vec<Step>,
    /// The state that the command changes.
    pub views: Vec<View>,
    /// The text that a finding of `cluster health` must contain while the command is unfinished.
    #[serde(default, skip_serializing_if = "is_default")]
    pub health_names: String,
    /// Each `USER:SECRET` with which the operator tries the command. If this is empty, the administrator runs it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub logins: Vec<String>,
    /// Whether the command may fail with "already exists" or "not found" when it is repeated after it has finished.
    #[serde(default, skip_serializing_if = "is_default")]
    pub refuses_when_done: bool,
    /// Whether repeating the finished command undoes it. If so, the operator repeats it only while it is unfinished.
    #[serde(default, skip_serializing_if = "is_default")]
    pub toggles: bool,
    /// Whether the command's effect is to choose which brokers are masters. A later election or restart undoes that
    /// effect.
    #[serde(default, skip_serializing_if = "is_default")]
    pub places_masters: bool,
    /// The broker name and queue id of a queue of the topic `Plain` that the command removes, after checking that it is
    /// fully consumed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub removes: Option<(String, u32)>,
}

/// One step in setting up the state from which an interrupted command starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// A command line that has to succeed.
    Run(String),
    /// A command line that may fail because there is nothing to do.
    Try(String),
    /// Writes the operator's file with this path and text.
    File(String, String),
    /// Sends a message to this topic at each master.
    Fill(String),
    /// Gives this consumer group a dead letter at each master.
    DeadLetters(String),
    /// Makes this consumer group miss a new message at each master, by a pull that jumps over it.
    Miss(String),
    /// Opens a transaction with this id.
    Transaction(String),
    /// Stops and starts the members of this replica group.
    Restart(usize),
}

/// A part of the cluster's state that is read to observe the effect of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    /// Where the state is read from.
    #[serde(flatten)]
    pub source: Source,
    /// The keys that are compared, of each response or output row. If this is empty, the whole body is compared.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keys: Vec<String>,
}

/// Where a part of the cluster's state is read from. A request is written as its name and its fields: `GET_TOPIC_CONFIG
/// topic=Fifo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// A request to each master.
    Masters(String),
    /// A request to each master and slave.
    Members(String),
    /// A request to each NameServer.
    Nameservers(String),
    /// Whether each master accepts this `USER:SECRET`.
    Login(String),
    /// The output of a read-only CLI command.
    Command(String),
}
