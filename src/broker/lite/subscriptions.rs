//! Each consumer's subscribed lite topics, and which of them may have messages. This is kept only in memory.
//!
//! A method that may have made messages available returns which long-polling requests to wake.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sha1::{Digest, Sha1};
use smallvec::SmallVec;

use super::ready::Ready;
use super::subscribers::Subscribers;
use crate::broker::BrokerError;
use crate::broker::pop::Holder;
use crate::env::{ConnectionId, Millis};

/// A client's subscriptions expire this long after its last subscription or receive request.
pub(super) const SILENCE_MS_MAX: u64 = 180_000;
/// How many subscriptions above the quota are tolerated. SDKs enforce the quota themselves, and their concurrent calls
/// can exceed it.
const BEYOND_QUOTA: usize = 300;

pub(crate) type Names = BTreeSet<Arc<str>>;
type SetDigest = [u8; 20];

/// A consumer of lite topics: one member of a group, or all members of a wildcard group together (`member` is `None`).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reader {
    pub parent: Arc<str>,
    pub group: Arc<str>,
    pub member: Option<Holder>,
}

/// How a request changes a client's set of subscribed lite topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Add,
    Remove,
    Replace,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    /// The group's `lite.sub.client.quota`.
    pub quota: usize,
    /// `maxLiteSubscriptionCount`, the broker's limit on subscriptions. A member without any counts as one.
    pub all: usize,
    /// Whether each lite topic has at most one subscriber in the group.
    pub is_exclusive: bool,
}

/// Where to notify a member that another has taken over one of its lite topics: the connection of its last subscription
/// request.
#[derive(Clone, Debug)]
pub(crate) struct Contact {
    pub client_id: Arc<str>,
    pub connection: ConnectionId,
}

/// The result of changing a member's subscriptions.
#[derive(Debug, Default)]
pub(crate) struct Changed {
    pub had_set: bool,
    /// The lite topics that the member has unsubscribed from.
    pub removed: Names,
    /// The lite topics that the member has taken over from other members.
    pub taken: Names,
    /// Each lite topic that a member has lost to another one, with the member to notify.
    pub notices: Vec<(Arc<str>, Contact)>,
}

#[derive(Debug)]
struct Member {
    /// Where to send the member's notifications; `None` for a wildcard group.
    contact: Option<Contact>,
    /// The key under which the member's long-polling requests wait ([`Reader::line`]). Cached, because every new
    /// message needs it to wake them.
    line: Arc<str>,
    ready: Ready,
    /// A digest of the set of subscribed lite topics; `None` if the set has changed since the client last sent it
    /// whole. Clients resend their sets every 30 s, and comparing digests avoids a CPU cache miss for each name.
    digest: Option<SetDigest>,
    /// The monotonic time of the member's last request.
    seen: Millis,
    /// For a wildcard group, which subscribes to all lite topics of a parent topic: the lite topic id at which its
    /// initial scan of the existing ones continues. `None` once that scan is complete.
    unvisited: Option<u64>,
}

#[derive(Debug, Default)]
struct Group {
    members: BTreeMap<Option<Holder>, Member>,
    by_name: Subscribers,
}

#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    /// The lite groups, by parent topic and group name.
    groups: BTreeMap<Arc<str>, BTreeMap<Arc<str>, Group>>,
    count: usize,
}

impl Reader {
    /// The key under which this consumer's long-polling requests wait. It cannot collide with a group's name.
    pub(crate) fn line(&self) -> Arc<str> {
        format!("{} {:?}", self.group, self.member).into()
    }
}

impl Member {
    fn new(reader: &Reader, now: Millis) -> Member {
        let is_wildcard = reader.member.is_none();
        Member {
            contact: None,
            line: reader.line(),
            ready: Ready::new(is_wildcard),
            digest: None,
            seen: now,
            unvisited: is_wildcard.then_some(0),
        }
    }

    fn count(&self) -> usize {
        self.ready.set_len().max(1)
    }

    /// The lite topics to add and to remove so that the member subscribes to exactly the given ones, which are sorted.
    fn difference<'a>(&self, target: &[&'a Arc<str>]) -> (Vec<&'a Arc<str>>, Names) {
        let added = Vec::from_iter(target.iter().copied().filter(|name| !self.ready.wants(name)));
        let surplus = self.ready.set_len() + added.len() - target.len();
        let removed = self.ready.set().filter(|name| target.binary_search(name).is_err()).take(surplus);
        (added, removed.cloned().collect())
    }
}

impl Group {
    fn subscribers(&self, name: &str) -> impl Iterator<Item = Option<Holder>> + '_ {
        self.by_name.of(name).map(Some).chain(self.members.contains_key(&None).then_some(None))
    }

    /// The members other than `of` that subscribe to the lite topic `name`.
    fn other_subscribers<'a>(&'a self, of: &'a Reader, name: &str) -> impl Iterator<Item = Holder> + 'a {
        self.by_name.of(name).filter(|member| Some(*member) != of.member)
    }

    /// Unsubscribes all other members from `names`. Returns by how much the broker's count of subscriptions drops.
    fn displace(&mut self, by: &Reader, names: &Names, changed: &mut Changed) -> usize {
        let mut lost = BTreeMap::<_, Names>::new();
        for name in names {
            self.other_subscribers(by, name)
                .for_each(|rival| _ = lost.entry(rival).or_default().insert(Arc::clone(name)));
        }
        let mut fewer = 0;
        for (rival, names) in lost {
            let Some(member) = self.members.get_mut(&Some(rival)) else { continue };
            let before = member.count();
            member.digest = None;
            member.ready.remove(&names);
            for name in names {
                crate::sometimes!("a subscriber of a lite topic was displaced");
                self.by_name.remove(&name, rival);
                changed.notices.extend(member.contact.clone().map(|contact| (Arc::clone(&name), contact)));
                changed.taken.insert(name);
            }
            fewer += before - member.count();
        }
        fewer
    }
}

impl Subscriptions {
    /// Changes a member's set of subscribed lite topics. After an error all sets are unchanged.
    ///
    /// In an exclusive group, only [`Action::Add`] displaces another member. A member that missed the notice of its
    /// displacement still lists the lite topic when it sends its whole set, and is notified again.
    pub(crate) fn change(
        &mut self,
        (reader, contact): (&Reader, Contact),
        action: Action,
        names: &Names,
        terms: Terms,
        now: Millis,
    ) -> Result<Changed, BrokerError> {
        let known = self.member(reader);
        let mut changed = Changed { had_set: known.is_some(), ..Changed::default() };
        let own_len = known.map_or(0, |member| member.ready.set_len());
        let is_own = |name: &&Arc<str>| known.is_some_and(|member| member.ready.wants(name));
        let mut digest = None;
        let (added, removed): (Vec<_>, Names) = match action {
            Action::Add => (names.iter().filter(|name| !is_own(name)).collect(), Names::new()),
            Action::Remove => (Vec::new(), names.iter().filter(is_own).cloned().collect()),
            Action::Replace => {
                let held = if terms.is_exclusive { self.held_by_others(reader, names) } else { Names::new() };
                changed.notices.extend(held.iter().map(|name| (Arc::clone(name), contact.clone())));
                let target = Vec::from_iter(names.iter().filter(|name| !held.contains(*name)));
                digest = Some(digest_of(&target));
                match known {
                    Some(member) if member.digest == digest => (Vec::new(), Names::new()),
                    Some(member) => member.difference(&target),
                    None => (target, Names::new()),
                }
            }
        };
        let len = own_len + added.len() - removed.len();
        if len > own_len.max(terms.quota.saturating_add(BEYOND_QUOTA)) {
            return Err(BrokerError::LiteSubscriptionsFull { limit: terms.quota, setting: super::CLIENT_QUOTA });
        }
        let count = self.count + len.max(1) - known.map_or(0, Member::count);
        if count > self.count.max(terms.all) {
            return Err(BrokerError::LiteSubscriptionsFull { limit: terms.all, setting: "maxLiteSubscriptionCount" });
        }
        self.count = count;
        let group = self.groups.entry(Arc::clone(&reader.parent)).or_default();
        let group = group.entry(Arc::clone(&reader.group)).or_default();
        if terms.is_exclusive && action == Action::Add {
            self.count -= group.displace(reader, names, &mut changed);
        }
        let member = group.members.entry(reader.member).or_insert_with(|| Member::new(reader, now));
        member.contact = Some(contact);
        member.seen = now;
        member.digest = digest;
        member.ready.remove(&removed);
        added.iter().for_each(|name| member.ready.add(Arc::clone(name)));
        if let Some(holder) = reader.member {
            removed.iter().for_each(|name| group.by_name.remove(name, holder));
            added.iter().for_each(|name| group.by_name.insert(name, holder));
        }
        Ok(Changed { removed, ..changed })
    }

    fn held_by_others(&self, reader: &Reader, names: &Names) -> Names {
        let Some(group) = self.group(&reader.parent, &reader.group) else { return Names::new() };
        names.iter().filter(|name| group.other_subscribers(reader, name).next().is_some()).cloned().collect()
    }

    /// Records a receive request. Returns `false` for a member that has not subscribed. A wildcard group needs no
    /// subscription: its first request starts a scan of all existing lite topics.
    pub(crate) fn on_receive(&mut self, reader: &Reader, now: Millis) -> bool {
        if reader.member.is_none() && self.member(reader).is_none() {
            let groups = self.groups.entry(Arc::clone(&reader.parent)).or_default();
            groups.entry(Arc::clone(&reader.group)).or_default().members.insert(None, Member::new(reader, now));
            self.count += 1;
        }
        self.member_mut(reader).map(|member| member.seen = now).is_some()
    }

    /// Records that the lite topic `name` may have messages for the group `only`, or for all groups. Returns the
    /// [keys](Reader::line) of the long-polling requests to wake.
    pub(crate) fn on_change(
        &mut self,
        parent: &Arc<str>,
        only: Option<&str>,
        name: &Arc<str>,
    ) -> SmallVec<Arc<str>, 2> {
        let mut woken = SmallVec::new();
        let groups = self.groups.get_mut(parent).into_iter().flatten();
        for (_, group) in groups.filter(|(group, _)| only.is_none_or(|only| only == &***group)) {
            for holder in group.by_name.of_shared(name).map(Some).chain([None]) {
                let Some(member) = group.members.get_mut(&holder) else { continue };
                if member.ready.push(name) {
                    woken.push(Arc::clone(&member.line));
                }
            }
        }
        woken
    }

    /// The id at which a wildcard group's first scan of all lite topics continues, if fewer than `enough` are queued
    /// for reading.
    pub(crate) fn unvisited(&self, reader: &Reader, enough: usize) -> Option<u64> {
        self.member(reader).filter(|member| member.ready.len() < enough)?.unvisited
    }

    /// Queues the lite topics that a wildcard group's first scan has found. The scan continues at the id `next`, if
    /// any.
    pub(crate) fn on_visited<'a>(
        &mut self,
        reader: &Reader,
        names: impl Iterator<Item = &'a Arc<str>>,
        next: Option<u64>,
    ) {
        if let Some(member) = self.member_mut(reader).filter(|member| member.unvisited.is_some()) {
            names.for_each(|name| _ = member.ready.push(name));
            member.unvisited = next;
        }
    }

    /// Takes up to `count` lite topics that may have messages. The caller scans each, or [puts it
    /// back](Subscriptions::put_back).
    pub(crate) fn take(&mut self, reader: &Reader, count: usize, now: Millis) -> Vec<Arc<str>> {
        self.member_mut(reader).map(|member| member.ready.take(count, now)).unwrap_or_default()
    }

    /// Returns lite topics to the ready queue: `unseen` ones, which were not scanned, to its front, and `later` ones at
    /// their times. Returns `true` if long-polling requests should be woken.
    pub(crate) fn put_back(&mut self, reader: &Reader, unseen: Vec<Arc<str>>, later: Vec<(Arc<str>, Millis)>) -> bool {
        let Some(member) = self.member_mut(reader) else { return false };
        let mut wakes = !unseen.is_empty();
        for name in unseen.into_iter().rev() {
            member.ready.push_front(name);
        }
        for (name, at) in later {
            wakes |= member.ready.push_at(name, at);
        }
        wakes
    }

    /// Whether any of the reader's lite topics may have messages now.
    pub(crate) fn has_ready(&self, reader: &Reader, now: Millis) -> bool {
        self.member(reader).is_some_and(|member| {
            member.ready.len() > 0
                || member.unvisited.is_some()
                || member.ready.next_timer().is_some_and(|at| at <= now)
        })
    }

    pub(crate) fn next_timer(&self, reader: &Reader) -> Option<Millis> {
        self.member(reader)?.ready.next_timer()
    }

    /// Whether the consumer subscribes to the lite topic `name`. It may get messages only of such lite topics
    /// (INV-LITE-3).
    pub(crate) fn wants(&self, reader: &Reader, name: &str) -> bool {
        self.member(reader).is_some_and(|member| member.ready.wants(name))
    }

    /// Whether any member of the group subscribes to the lite topic `name`; `None` if the group has no members.
    pub(crate) fn is_subscribed(&self, parent: &str, group: &str, name: &Arc<str>) -> Option<bool> {
        Some(self.group(parent, group)?.subscribers(name).next().is_some())
    }

    /// The client ids of the members that subscribe to the lite topic `name`.
    pub(crate) fn subscribers<'a>(
        &'a self,
        parent: &str,
        group: &str,
        name: &'a Arc<str>,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        let members = self.group(parent, group).into_iter();
        let members = members.flat_map(|group| group.subscribers(name).filter_map(|member| group.members.get(&member)));
        members.filter_map(|member| Some(&*member.contact.as_ref()?.client_id))
    }

    pub(crate) fn end_silent(&mut self, now: Millis) {
        self.end_where(|_, _, member| now.since(member.seen) > SILENCE_MS_MAX);
    }

    pub(crate) fn end_client(&mut self, client: Holder) {
        self.end_where(|_, holder, _| holder == Some(client));
    }

    pub(crate) fn end_groups(&mut self, groups: &BTreeSet<&str>) {
        self.end_where(|group, _, _| groups.contains(group));
    }

    fn end_where(&mut self, ends: impl Fn(&str, Option<Holder>, &Member) -> bool) {
        for (name, group) in self.groups.values_mut().flatten() {
            let ended = group.members.iter().filter(|(holder, member)| ends(name, **holder, member));
            let ended = Vec::from_iter(ended.map(|(holder, _)| *holder));
            let group_stays = ended.len() < group.members.len();
            for holder in ended {
                let Some(member) = group.members.remove(&holder) else { continue };
                self.count -= member.count();
                if let Some(holder) = holder.filter(|_| group_stays) {
                    member.ready.set().for_each(|name| group.by_name.remove(name, holder));
                }
            }
        }
        self.groups.values_mut().for_each(|groups| groups.retain(|_, group| !group.members.is_empty()));
        self.groups.retain(|_, groups| !groups.is_empty());
    }

    fn group(&self, parent: &str, group: &str) -> Option<&Group> {
        self.groups.get(parent)?.get(group)
    }

    fn member(&self, reader: &Reader) -> Option<&Member> {
        self.group(&reader.parent, &reader.group)?.members.get(&reader.member)
    }

    fn member_mut(&mut self, reader: &Reader) -> Option<&mut Member> {
        self.groups.get_mut(&reader.parent)?.get_mut(&reader.group)?.members.get_mut(&reader.member)
    }
}

fn digest_of(names: &[&Arc<str>]) -> SetDigest {
    let mut digest = Sha1::new();
    for name in names {
        digest.update(name.as_bytes());
        // This byte separates the names, because it never occurs in UTF-8.
        digest.update([0xff]);
    }
    digest.finalize().into()
}
