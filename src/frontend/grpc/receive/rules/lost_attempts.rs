//! Tracks forwarded receives whose master failed before it responded.
//!
//! That master may have leased messages. SDKs repeat an attempt id only after a timeout of their own, so the forwarding
//! broker repeats it for them, with their next receive.

use std::collections::VecDeque;
use std::net::SocketAddr;

use super::Source;
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::Millis;

/// Maximum number of lost attempts of one client. The leases of further ones expire.
pub(super) const ATTEMPTS_MAX: usize = 64;

/// The lost attempts of one client.
#[derive(Default)]
pub(crate) struct LostAttempts {
    lost: Vec<Lost>,
    /// The oldest first.
    substitutes: VecDeque<Substitute>,
}

struct Lost {
    source: Source,
    id: String,
    at: Millis,
    /// The peer address, which identifies the client's connection.
    peer: SocketAddr,
}

impl Lost {
    fn is(&self, source: &Source, id: &str) -> bool {
        self.source.broker_name == source.broker_name && self.id == id
    }
}

/// A receive with the id `asked` got the batch of the attempt `lost`.
struct Substitute {
    source: Source,
    asked: String,
    lost: String,
}

impl LostAttempts {
    /// Records a lost attempt of the client's connection from `peer`.
    pub(crate) fn note(&mut self, source: &Source, id: &str, peer: SocketAddr, now: Millis) {
        if self.lost.len() < ATTEMPTS_MAX && !self.lost.iter().any(|lost| lost.is(source, id)) {
            self.lost.push(Lost { source: source.clone(), id: id.to_owned(), at: now, peer });
        }
    }

    /// Forgets the attempts of the client's other connections. A client that has reconnected may have repeated them
    /// itself at other brokers.
    pub(super) fn forget_other_connections(&mut self, peer: SocketAddr) {
        self.lost.retain(|lost| lost.peer == peer);
    }

    /// The attempt ids to repeat at `source`, the oldest first. Attempts whose leases have expired are forgotten.
    pub(crate) fn at(&mut self, source: &Source, now: Millis) -> Vec<String> {
        self.lost.retain(|lost| now.since(lost.at) < HELD_AFTER_LOSS_MS);
        self.lost.iter().filter(|lost| lost.source == *source).map(|lost| lost.id.clone()).collect()
    }

    /// Forgets an attempt. `true` for the first caller, who repeats it.
    pub(super) fn take(&mut self, source: &Source, id: &str) -> bool {
        self.lost.extract_if(.., |lost| lost.is(source, id)).next().is_some()
    }

    /// Records that a receive with the id `asked` is about to be served under the id `lost`.
    pub(super) fn substitute(&mut self, source: &Source, asked: Option<&str>, lost: &str) {
        let Some(asked) = asked.filter(|id| !id.is_empty()) else { return };
        if self.substitutes.len() == ATTEMPTS_MAX {
            self.substitutes.pop_front();
        }
        self.substitutes.push_back(Substitute {
            source: source.clone(),
            asked: asked.to_owned(),
            lost: lost.to_owned(),
        });
    }

    /// Undoes [`LostAttempts::substitute`] for a receive that got no batch.
    pub(super) fn cancel_substitute(&mut self, source: &Source, asked: Option<&str>, lost: &str) {
        self.substitutes.retain(|it| it.source != *source || Some(it.asked.as_str()) != asked || it.lost != lost);
    }

    /// The id under which the master knows the batch that the client got for `asked`, if it is another one.
    pub(crate) fn substitute_of(&self, source: &Source, asked: &str) -> Option<String> {
        let mut id = asked;
        for substitute in &self.substitutes {
            if substitute.source == *source && substitute.asked == id {
                id = &substitute.lost;
            }
        }
        (id != asked).then(|| id.to_owned())
    }
}
