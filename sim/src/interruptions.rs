//! The part of a plan that says which commands are interrupted, where and how. `scenarios/commands/` plays it.

use serde::{Deserialize, Serialize};

use crate::plan::is_default;

/// Each case meets each mishap at each of the points, all on one cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Interruptions {
    /// The commands.
    pub cases: Vec<Case>,
    /// What happens to them.
    pub mishaps: Vec<Mishap>,
    /// Where it happens.
    pub points: Points,
}

/// What happens when a command has sent the request of a point, or just before its first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mishap {
    /// The command is killed.
    End,
    /// The connection is reset in place of the response.
    LostResponse,
    /// The host that gets the request is killed.
    LostHost,
    /// The host of a master is killed just before the command begins. Its points are the replica groups.
    LostMaster,
    /// The command stands still, and a producer with an old route sends to the case's [`Case::removes`].
    StaleSend,
}

/// A choice among the points of a command's undisturbed run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Points {
    /// Every one.
    All,
    /// The one that has so many percent of them before it. A stale send comes at the first point too.
    Percent(usize),
    /// These, counted from 0.
    Numbers(Vec<usize>),
}

/// A command line, the state that it starts from, and how to see what it has done.
///
/// In a line, `{n}` stands for a number that is new at each point, and `{host}` for the address of the first host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    /// The line, without `metaq`.
    pub line: String,
    /// Leads to the same state from a new cluster, and from the end of an earlier run.
    pub prepare: Vec<Step>,
    /// The state that the command changes.
    pub views: Vec<View>,
    /// What a finding of `cluster health` has to mention while the command is unfinished.
    #[serde(default, skip_serializing_if = "is_default")]
    pub health_names: String,
    /// Each `USER:SECRET` with which the operator tries the line. Without any, the administrator runs it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub logins: Vec<String>,
    /// It may say "already exists" or "not found" once nothing is left to do.
    #[serde(default, skip_serializing_if = "is_default")]
    pub refuses_when_done: bool,
    /// A second run undoes a finished one, so the operator repeats it only if something is left to do.
    #[serde(default, skip_serializing_if = "is_default")]
    pub toggles: bool,
    /// It places masters, which an election or a restart undoes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub places_masters: bool,
    /// The broker name and id of a queue of `Plain` that it takes away after checking that it is consumed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub removes: Option<(String, u32)>,
}

/// One step of a preparation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// A command line that has to succeed.
    Run(String),
    /// One that may find nothing to do.
    Try(String),
    /// Writes the operator's file with this path and text.
    File(String, String),
    /// Sends a message to this topic at each master.
    Fill(String),
    /// Gives this consumer group a dead letter at each master.
    DeadLetters(String),
    /// Opens a transaction with this id.
    Transaction(String),
    /// Stops and starts the members of this replica group.
    Restart(usize),
}

/// A part of the cluster's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    /// Where it is read.
    #[serde(flatten)]
    pub source: Source,
    /// The keys that count, of each response or row. Without any, the whole body does.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keys: Vec<String>,
}

/// Where a view is read. A request is written as its name and its fields: `GET_TOPIC_CONFIG topic=Fifo`.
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
    /// A command that changes nothing.
    Command(String),
}
