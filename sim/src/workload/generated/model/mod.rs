//! The reference model: it decides which responses the manual allows, given the requests so far. It does no I/O.
//!
//! Requests overlap, and some get no response, so the model cannot know a single state. It keeps each [`Call`] with its
//! times, and each [`Fact`] with the calls that wrote it. From those it derives what a response *can* show and what it
//! *must* show:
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
//! - [`reading`] and [`shown`]: a snapshot of a server's state, and where each fact appears in it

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
pub(crate) use self::facts::{ABSENT, ANY, Fact, Hold, PRESENT, Values, exactly};
pub(crate) use self::facts::{FACTS, VALID};
pub(crate) use self::leases::{DEFAULT_RETRIES, Delivery};
pub(crate) use self::leases::{LEASES, LOCKS};
pub(crate) use self::lite::{CHOSEN, IN_TURN};
pub(crate) use self::messages::{KEPT, Place, SHOWN, Sent, TOLD};
pub(super) use self::messages::{Kind, Pulled, tag_of};
pub(crate) use self::reading::{Reading, Server, Table, UNCHANGED, items};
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
    /// The request is in flight, or failed in a way that leaves open whether it took effect.
    Unknown,
    Done,
    /// The request certainly had no effect.
    Refused,
}

/// The model's record of one request: its times, its outcome, and the server process that served it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    /// The call's index in [`Model::calls`].
    pub id: usize,
    pub requested_at: Duration,
    pub responded_at: Duration,
    /// The time after which the request can no longer take effect. [`NEVER`] if it may still be in flight, as after a
    /// timeout.
    pub ended: Duration,
    pub outcome: Outcome,
    /// A number for the master process that served the request. `None` if another member may have served it, or the
    /// master changed meanwhile.
    pub master: Option<u64>,
    /// The time since which the cluster had had a healthy majority and no new fault. `None` unless that lasted until
    /// the response.
    pub calm_since: Option<Duration>,
    /// Whether the master has since saved the request's [`Hold::Lazy`] writes.
    pub is_saved: bool,
}

impl Call {
    /// An imaginary read at a master at the time `now`, for querying the model without sending a request.
    pub fn look(now: Duration, master: Option<u64>, calm_since: Option<Duration>) -> Call {
        Call {
            id: usize::MAX,
            requested_at: now,
            responded_at: now,
            ended: now,
            outcome: Outcome::Done,
            master: master.or(Some(u64::MAX)),
            calm_since,
            is_saved: false,
        }
    }

    /// The earliest time whose state the response may show. It is zero if a slave, which may lag behind, may have
    /// served the request.
    pub fn shows_from(&self) -> Duration {
        if self.master.is_some() { self.requested_at } else { Duration::ZERO }
    }
}

/// The reference model: all requests of the clients, and what their responses have shown.
#[derive(Default)]
pub(crate) struct Model {
    pub calls: Vec<Call>,
    facts: BTreeMap<Fact, Vec<Write>>,
    /// The sent messages, by topic name and number. A message that is sent back has a second entry, under the retry
    /// topic.
    pub messages: BTreeMap<(&'static str, Message), Sent>,
    /// Every state that a request gave to any user. [`Fact::User`] holds an index into this list.
    users: Vec<rights::User>,
    pub deliveries: Vec<Delivery>,
    pub changes: Vec<Change>,
    /// The messages of which `metaq group skip` has reported that they are dead letters, each with its group.
    pub skipped: Vec<(Name, Message)>,
    /// The group and topic of each receive request, by call id.
    pub receives: BTreeMap<usize, Source>,
    /// The index of the broker that each request was meant for, by call id.
    pub brokers: BTreeMap<usize, usize>,
    /// By broker index, when its master was last seen to be down or replaced.
    pub master_lost_at: BTreeMap<usize, Duration>,
    losses: Arc<Losses>,
}

impl Model {
    /// Records a request before it is sent.
    pub fn begin(&mut self, now: Duration) -> Call {
        let call = Call {
            id: self.calls.len(),
            requested_at: now,
            responded_at: NEVER,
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
