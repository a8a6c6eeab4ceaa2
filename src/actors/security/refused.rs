//! Remembers the consumers that were recently denied access, so that a report can say why their group gets no messages.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::access::{Actions, Denied, Kind, Need, Right, Rules, User, shown};
use crate::env::Millis;
use crate::proto::body::reports::{ConsumerRefusal, FailedLogin};
use crate::proto::message::names::GROUP_MAX;

/// The most entries in each table of refusals. Unauthenticated callers can fill only the table of failed logins.
const ENTRIES_MAX: usize = 1024;
const GROUPS_OF_REQUEST_MAX: usize = 16;
/// How long a refusal is remembered. Clients retry every 30 s, which renews it.
const KEPT_MS: u64 = 120_000;

/// The consumer group or topic under which a refused request is remembered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Group(String),
    /// The topic of a route request, which names no group.
    Topic(String),
}

impl Subject {
    fn of(need: &Need<'_>) -> Option<Subject> {
        let Need::Right(Right { kind, name: Some(name), actions }) = need else { return None };
        let is_route = *actions == Actions::PUB | Actions::SUB | Actions::GET;
        match kind {
            _ if name.len() > GROUP_MAX => None,
            Kind::Group if *actions == Actions::SUB => Some(Subject::Group(name.to_string())),
            Kind::Topic if is_route => Some(Subject::Topic(name.to_string())),
            _ => None,
        }
    }
}

struct Entry<T> {
    at: Millis,
    peer: SocketAddr,
    what: T,
}

struct Table<T>(BTreeMap<Subject, Entry<T>>);

impl<T> Default for Table<T> {
    fn default() -> Table<T> {
        Table(BTreeMap::new())
    }
}

impl<T: Clone> Table<T> {
    fn note(&mut self, subjects: Vec<Subject>, what: &T, peer: SocketAddr, now: Millis) {
        if self.0.len() >= ENTRIES_MAX {
            self.0.retain(|_, entry| now.since(entry.at) <= KEPT_MS);
        }
        for subject in subjects {
            if self.0.len() < ENTRIES_MAX || self.0.contains_key(&subject) {
                self.0.insert(subject, Entry { at: now, peer, what: what.clone() });
            }
        }
    }

    fn recent(&self, now: Millis) -> impl Iterator<Item = (&Subject, &Entry<T>)> {
        self.0.iter().filter(move |(_, entry)| now.since(entry.at) <= KEPT_MS)
    }
}

/// Recent refusals of consumers, for missing rights and for failed logins. All times are monotonic.
#[derive(Default)]
pub(crate) struct RefusedConsumers {
    rights: Table<(String, Right<'static>)>,
    logins: Table<FailedLogin>,
}

impl RefusedConsumers {
    pub(super) fn note(&mut self, peer: SocketAddr, needs: &[Need<'_>], denied: &Denied, now: Millis) {
        let subjects = Vec::from_iter(needs.iter().filter_map(Subject::of).take(GROUPS_OF_REQUEST_MAX));
        let user = match denied {
            Denied::Lacks { user, right } => {
                return self.rights.note(subjects, &(user.clone(), right.clone()), peer, now);
            }
            Denied::Signature(user) | Denied::Revoked(user) | Denied::Disabled(user) => Some(shown(user).to_string()),
            Denied::Unsigned => None,
            _ => return,
        };
        let is_disabled = matches!(denied, Denied::Disabled(_));
        let names_group = subjects.iter().any(|subject| matches!(subject, Subject::Group(_)));
        self.logins.note(
            subjects,
            &FailedLogin { user, is_disabled, names_group, ..FailedLogin::default() },
            peer,
            now,
        );
    }

    /// The latest refusal of one of `group`'s consumers for a permission that its user still lacks. `topics` are those
    /// that the group has read.
    pub(crate) fn lacking(
        &self,
        rules: &Rules,
        group: &str,
        topics: &[String],
        now: Millis,
    ) -> Option<ConsumerRefusal> {
        let refusals = self.rights.recent(now).filter_map(|(subject, entry)| {
            let (name, right) = &entry.what;
            let user = rules.table.users.get(name)?;
            let is_of_group = match subject {
                Subject::Group(named) => named == group,
                Subject::Topic(topic) => topics.contains(topic) && may_join(user, group, entry.peer),
            };
            is_of_group.then(|| refusal(user, right, entry.peer, now.since(entry.at)))?
        });
        refusals.min_by_key(|refusal| refusal.age_ms)
    }

    /// The last failed login of one of `group`'s consumers. If there is none, that of a client that may be one, because
    /// it asked for the route of one of the group's `topics`.
    pub(crate) fn failed_login(
        &self,
        rules: &Rules,
        group: &str,
        topics: &[String],
        now: Millis,
    ) -> Option<FailedLogin> {
        let logins = self.logins.recent(now).filter(|(subject, entry)| match subject {
            Subject::Group(named) => named == group,
            Subject::Topic(topic) => {
                let user = entry.what.user.as_ref().and_then(|name| rules.table.users.get(name));
                topics.contains(topic) && user.is_none_or(|user| may_join(user, group, entry.peer))
            }
        });
        let (_, last) =
            logins.max_by_key(|(_, entry)| (entry.what.names_group, entry.what.user.is_some(), entry.at))?;
        Some(FailedLogin { address: last.peer.to_string(), age_ms: now.since(last.at) as i64, ..last.what.clone() })
    }
}

fn may_join(user: &User, group: &str, peer: SocketAddr) -> bool {
    let right = Right { kind: Kind::Group, name: Some(group.into()), actions: Actions::SUB };
    user.policy.decide(&right, Some(peer.ip())).is_some_and(|entry| entry.allows)
}

/// Describes why `user` lacks `right`, for a report. `None` if the user has been granted it since.
fn refusal(user: &User, right: &Right<'_>, peer: SocketAddr, age_ms: u64) -> Option<ConsumerRefusal> {
    let right = Right { actions: Actions::SUB, ..right.clone() };
    let deciding = user.policy.decide(&right, Some(peer.ip()));
    deciding.is_none_or(|entry| !entry.allows).then(|| ConsumerRefusal {
        user: user.name.clone(),
        resource: right.resource(),
        address: peer.to_string(),
        age_ms: age_ms as i64,
        denied_by: deciding.map(ToString::to_string),
        limited_by: user.policy.allowing_elsewhere(&right).map(ToString::to_string),
    })
}
