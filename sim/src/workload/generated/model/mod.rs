//! The reference model: what the manual allows a cluster to respond, given the requests so far. It does no I/O.
//!
//! Requests overlap, and some get no response, so the model does not know one state. It keeps each [`Call`] with its times,
//! and each [`Fact`] with the calls that wrote it. From those follows what a response *can* show and what it *must* show:
//!
//! - [`facts`]: topics, groups, offsets, members, settings and rights
//! - [`messages`]: what a queue holds
//! - [`starts`]: where a new group begins
//! - [`leases`]: POP deliveries and queue locks
//! - [`attempts`]: how deliveries are counted
//! - [`losses`]: what an allowed loss undoes
//! - [`lite`]: what lite groups are given
//! - [`changes`]: the record of changes
//! - [`rights`]: what a user may do
//! - [`archive`]: the bucket, and restored backups
//! - [`replica_groups`]: commands for the whole cluster
//! - [`reading`] and [`shown`]: all that a server shows, and where each fact is in that

pub(crate) mod archive;
mod attempts;
mod changes;
mod facts;
mod leases;
mod lite;
mod losses;
mod messages;
mod reading;
#[cfg(test)]
mod reading_tests;
mod replica_groups;
pub(crate) mod rights;
mod shown;
mod starts;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(super) use self::attempts::Source;
pub(super) use self::changes::Change;
pub(crate) use self::changes::RECORDED;
use self::facts::Write;
pub(crate) use self::facts::{exactly, Fact, Hold, Values, ABSENT, ANY, PRESENT};
pub(crate) use self::facts::{FACTS, VALID};
pub(crate) use self::leases::{Delivery, DEFAULT_RETRIES};
pub(crate) use self::leases::{LEASES, LOCKS};
pub(crate) use self::lite::{CHOSEN, IN_TURN};
pub(super) use self::messages::{tag_of, Kind, Pulled};
pub(crate) use self::messages::{Place, Sent, KEPT, SHOWN, TOLD};
pub(crate) use self::reading::{items, Reading, Server, Table, UNCHANGED};
pub(crate) use self::replica_groups::Edit;
pub(crate) use self::starts::BEGUN;
use crate::exemptions::Losses;
use crate::history::Message;

/// A time that never comes.
pub(crate) const NEVER: Duration = Duration::MAX;

/// A topic or a consumer group at one broker.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub broker: usize,
    pub name: &'static str,
}

impl std::fmt::Debug for Name {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "broker-{}/{}", self.broker, self.name)
    }
}

/// What a client knows of a request's effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// It is under way, or has failed in a way that says nothing.
    Unknown,
    Done,
    /// It has had no effect.
    Refused,
}

/// One request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    /// Its place in [`Model::calls`].
    pub id: usize,
    pub asked: Duration,
    pub answered: Duration,
    /// It has no effect after this time. A request without a response may still be on its way.
    pub ended: Duration,
    pub outcome: Outcome,
    /// The master's process that served it. `None` if another member may have, or the master changed meanwhile.
    pub master: Option<u64>,
    /// Since when a healthy majority had been left alone, if that lasted until the response.
    pub calm_since: Option<Duration>,
    /// What it wrote with [`Hold::Lazy`] has been saved since.
    pub is_saved: bool,
}

impl Call {
    /// What a read at a master would know now, without a request.
    pub fn look(now: Duration, master: Option<u64>, calm_since: Option<Duration>) -> Call {
        Call {
            id: usize::MAX,
            asked: now,
            answered: now,
            ended: now,
            outcome: Outcome::Done,
            master: master.or(Some(u64::MAX)),
            calm_since,
            is_saved: false,
        }
    }

    /// The response shows the state of some moment between this time and [`Call::answered`].
    pub fn shows_from(&self) -> Duration {
        if self.master.is_some() {
            self.asked
        } else {
            Duration::ZERO
        }
    }
}

/// All that clients have asked and seen.
#[derive(Default)]
pub(crate) struct Model {
    pub calls: Vec<Call>,
    facts: BTreeMap<Fact, Vec<Write>>,
    /// By the name of their topic. A message that is sent back has a second entry, under the retry topic.
    pub messages: BTreeMap<(&'static str, Message), Sent>,
    /// Each state that a user was given.
    users: Vec<rights::User>,
    pub deliveries: Vec<Delivery>,
    pub changes: Vec<Change>,
    /// Each receive, by its call.
    pub receives: BTreeMap<usize, Source>,
    /// The broker that each call was meant for.
    pub brokers: BTreeMap<usize, usize>,
    /// By broker: when its master was last seen to have ended or changed.
    pub master_lost_at: BTreeMap<usize, Duration>,
    losses: Arc<Losses>,
}

impl Model {
    /// Enters a request before it is sent.
    pub fn begin(&mut self, now: Duration) -> Call {
        let call = Call {
            id: self.calls.len(),
            asked: now,
            answered: NEVER,
            ended: NEVER,
            outcome: Outcome::Unknown,
            master: None,
            calm_since: None,
            is_saved: false,
        };
        self.calls.push(call);
        call
    }
}
