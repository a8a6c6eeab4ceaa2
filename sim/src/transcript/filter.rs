//! The command-line filters that select the lines of a trace.

use std::time::Duration;

use super::{Kind, Line};
use crate::history::Message;

/// A line must pass every filter that is given. The violation passes all but the time window.
#[derive(Clone, Debug, Default, clap::Args)]
#[non_exhaustive]
pub struct Filter {
    /// Only what happens on this machine, and the frames that it sends. May be repeated.
    #[arg(long = "node", value_name = "NAME", value_delimiter = ',')]
    pub nodes: Vec<String>,
    /// Nothing that happens on this machine or comes from it. May be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub without: Vec<String>,
    /// Only the client events, frames, writes and fsyncs that carry this message, and the faults. May be repeated.
    #[arg(long = "message", value_name = "NUMBER", value_delimiter = ',', value_parser = message)]
    pub messages: Vec<Message>,
    /// Only faults and their ends.
    #[arg(long, conflicts_with = "messages")]
    pub faults: bool,
    /// Only from this simulated time on.
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub from: Option<Duration>,
    /// Only up to this simulated time.
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub to: Option<Duration>,
}

impl Filter {
    pub(super) fn passes(&self, line: &Line) -> bool {
        // Round to microseconds, as trace lines do, so that a time copied from a line includes that line.
        let micros = |time: Duration| (time.as_nanos() + 500) / 1_000;
        let is_early = self.from.is_some_and(|from| micros(line.at) < micros(from));
        if is_early || self.to.is_some_and(|to| micros(line.at) > micros(to)) {
            return false;
        }
        if matches!(line.what, "violated" | "panic") {
            return true;
        }
        let is_fault = line.kind == Kind::Fault;
        let has_message = line.messages.iter().any(|message| self.messages.contains(message));
        (self.nodes.is_empty() || self.nodes.iter().any(|node| concerns(line, node)))
            && (self.messages.is_empty() || has_message || is_fault)
            && !self.without.iter().any(|node| concerns(line, node))
            && (!self.faults || is_fault)
    }

    /// Fails if a filter names a machine that is not among `machines`.
    pub fn check_nodes(&self, machines: &[String]) -> anyhow::Result<()> {
        match self.nodes.iter().chain(&self.without).find(|node| !machines.is_empty() && !machines.contains(node)) {
            Some(node) => anyhow::bail!("this run has no machine `{node}`; it has {}", machines.join(", ")),
            None => Ok(()),
        }
    }
}

fn concerns(line: &Line, node: &str) -> bool {
    let is_named = || line.text.split([' ', ',', ':']).any(|word| word == node);
    *line.machine == *node || line.sender.as_deref() == Some(node) || (line.kind == Kind::Fault && is_named())
}

fn message(text: &str) -> Result<Message, &'static str> {
    text.trim_start_matches('#').parse().map_err(|_| "a message is a number, such as 10017")
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    let seconds = text.trim_end_matches('s').parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    seconds.ok_or("a time is a number of seconds, such as 1.25")
}
