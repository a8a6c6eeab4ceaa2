//! Remembers whether each client requests routes at the NameServer's ordinary port or at its outside port. Clients
//! inside and outside the cluster's network reach the same port of a broker, so only a NameServer knows which of the
//! broker's addresses a client was given.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::Side;
use crate::env::Millis;
use crate::proto::message::names::is_retry_topic;

/// How long a route request is remembered. Clients repeat theirs every 30 s.
const KEPT_MS: u64 = 120_000;
/// The most pairs of a topic and a client that are remembered.
const ENTRIES_MAX: usize = 100_000;
/// The longest topic name that is remembered. No retry topic's name is this long.
const TOPIC_BYTES_MAX: usize = 512;

/// The port at which a NameServer has seen a client. If NameServers disagree, the greatest value wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sighting {
    /// No request came from this IP address, but a member of its consumer group has used the outside port. Behind
    /// address translation, a NameServer and a broker may see different addresses of one client.
    GroupOutside,
    Inside,
    Outside,
}

impl Sighting {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Sighting::GroupOutside => "groupOutside",
            Sighting::Inside => "inside",
            Sighting::Outside => "outside",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Sighting> {
        [Sighting::GroupOutside, Sighting::Inside, Sighting::Outside].into_iter().find(|it| it.name() == name)
    }
}

/// When a client last asked for one topic at each port.
#[derive(Clone, Copy, Debug, Default)]
struct LastRequests {
    inside: Option<Millis>,
    outside: Option<Millis>,
}

impl LastRequests {
    fn sighting(self, now: Millis) -> Option<Sighting> {
        let is_recent = |at: Option<Millis>| at.is_some_and(|at| now.since(at) < KEPT_MS);
        if is_recent(self.outside) {
            Some(Sighting::Outside)
        } else {
            is_recent(self.inside).then_some(Sighting::Inside)
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct ClientSides {
    topics: BTreeMap<String, BTreeMap<IpAddr, LastRequests>>,
    entries: usize,
    swept: Option<Millis>,
}

impl ClientSides {
    pub(crate) fn note(&mut self, topic: &str, client: IpAddr, side: Side, now: Millis) {
        if self.swept.is_none_or(|swept| now.since(swept) > KEPT_MS) {
            self.sweep(now);
        }
        let is_new = !self.topics.get(topic).is_some_and(|clients| clients.contains_key(&client));
        // Inside requests are recorded only for retry topics, where they can override `GroupOutside`.
        let matters = side == Side::Outside || is_retry_topic(topic);
        if !matters || is_new && (self.entries == ENTRIES_MAX || topic.len() > TOPIC_BYTES_MAX) {
            return;
        }
        self.entries += usize::from(is_new);
        let requests = self.topics.entry(topic.to_owned()).or_default().entry(client).or_default();
        match side {
            Side::Inside => requests.inside = Some(now),
            Side::Outside => requests.outside = Some(now),
        }
    }

    pub(crate) fn find(&self, topic: &str, client: IpAddr, now: Millis) -> Option<Sighting> {
        let clients = self.topics.get(topic)?;
        if let Some(own) = clients.get(&client).and_then(|requests| requests.sighting(now)) {
            return Some(own);
        }
        let is_outside = |requests: &LastRequests| requests.sighting(now) == Some(Sighting::Outside);
        (is_retry_topic(topic) && clients.values().any(is_outside)).then_some(Sighting::GroupOutside)
    }

    fn sweep(&mut self, now: Millis) {
        self.topics.retain(|_, clients| {
            clients.retain(|_, requests| requests.sighting(now).is_some());
            !clients.is_empty()
        });
        self.entries = self.topics.values().map(BTreeMap::len).sum();
        self.swept = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_known_by_its_address_or_else_by_its_group() {
        let [inside, outside, unseen] = [1, 2, 3].map(|host| IpAddr::from([10, 0, 0, host]));
        let mut sides = ClientSides::default();
        for topic in ["Orders", "%RETRY%g"] {
            sides.note(topic, inside, Side::Inside, Millis(0));
            sides.note(topic, outside, Side::Outside, Millis(0));
        }
        let found = |topic, now| [inside, outside, unseen].map(|client| sides.find(topic, client, Millis(now)));
        assert_eq!(found("Orders", 1), [None, Some(Sighting::Outside), None]);
        assert_eq!(found("%RETRY%g", 1), [Sighting::Inside, Sighting::Outside, Sighting::GroupOutside].map(Some));
        assert_eq!(found("%RETRY%g", KEPT_MS as i64), [None; 3]);

        sides.note("Orders", outside, Side::Outside, Millis(KEPT_MS as i64 + 1));
        assert_eq!(sides.entries, 1, "the others have expired");
    }

    #[test]
    fn a_full_table_renews_its_clients_and_takes_others_once_some_have_expired() {
        let client = |number: usize| IpAddr::from((number as u32).to_be_bytes());
        let mut sides = ClientSides::default();
        sides.note("Old", client(0), Side::Outside, Millis(0));
        sides.note(&"T".repeat(TOPIC_BYTES_MAX + 1), client(0), Side::Outside, Millis(0));
        assert_eq!(sides.entries, 1, "no topic has such a long name");
        (0..ENTRIES_MAX).for_each(|number| sides.note("Orders", client(number), Side::Outside, Millis(0)));
        assert_eq!(sides.entries, ENTRIES_MAX);

        sides.note("Orders", client(0), Side::Outside, Millis(30_000));
        let later = Millis(KEPT_MS as i64 + 1);
        sides.note("Orders", client(ENTRIES_MAX), Side::Outside, later);
        let is_known = |number: usize| sides.find("Orders", client(number), later).is_some();
        assert_eq!([0, 1, ENTRIES_MAX].map(is_known), [true, false, true]);
        assert_eq!((sides.entries, sides.topics.len()), (2, 1));
    }

    #[test]
    fn a_sighting_reads_back_from_its_name() {
        for sighting in [Sighting::GroupOutside, Sighting::Inside, Sighting::Outside] {
            assert_eq!(Sighting::named(sighting.name()), Some(sighting));
        }
    }
}
