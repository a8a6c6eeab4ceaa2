//! The steps of the generated workload, as data. [`crate::workload::generated`] draws and runs them.

use serde::{Deserialize, Serialize};

use super::is_default;

/// The part of a plan that describes the generated workload: its clients, its topics and its steps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Script {
    /// The number of clients. Their machines are named `client-0` and so on.
    pub(crate) clients: usize,
    /// The number of topics that exist at the start, with two queues each.
    pub(crate) topics: usize,
    /// Whether the last broker is a spare for `broker replace`. No step addresses it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_spare: bool,
    pub(crate) steps: Vec<Step>,
}

impl Script {
    pub(crate) fn machines(&self) -> Vec<String> {
        (0..self.clients).map(|index| format!("client-{index}")).collect()
    }
}

/// One operation of one client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Step {
    #[serde(skip_serializing_if = "is_default")]
    pub phase: Phase,
    /// The step's start time, from the beginning of its phase. It starts later if the client is still busy with its
    /// previous step.
    pub at_us: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub client: usize,
    /// The name of the operation, which is a row of the generated workload's table.
    pub row: String,
    #[serde(skip_serializing_if = "is_default")]
    pub broker: usize,
    #[serde(skip_serializing_if = "is_default")]
    pub topic: usize,
    /// The seed for the operation's other random choices, such as its queue.
    pub dice: u32,
}

/// The phases of a run with workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    /// Temporary faults are being injected.
    #[default]
    Faults,
    /// The temporary faults have healed, and the lasting ones have struck.
    Struck,
    /// The servers have adapted to the lasting faults, and no further fault strikes.
    Settled,
}
