//! Chooses who gets a back-check. The sender of a half message is most likely to know the outcome. Another member of
//! its producer group may belong to another service, and roll back what it does not know.
//!
//! A half message has its sender's client id in `TRAN_SENDER`, which the commit removes. A remoting send before its
//! connection's first heartbeat has none. Its back-checks wait for that heartbeat. If the connection is gone, they go
//! to a member with the address and process id in the message's `UNIQ_KEY`, or else to one on its born host.

use std::cmp::Reverse;
use std::net::{Ipv4Addr, SocketAddr};

use crate::broker::clients::Producer;
use crate::env::{ConnectionId, Millis};
use crate::proto::message::record::PROPERTIES_MAX;

/// After this many back-checks in a row without a response, another member gets the next one.
const UNANSWERED_MAX: u32 = 3;
/// How long back-checks wait for the first heartbeat of a connected sender. Clients send one every 30 s.
const HEARTBEAT_WAIT_MS: u64 = 35_000;
/// The longest client id that a half message records.
const CLIENT_ID_BYTES_MAX: usize = 255;
/// A half message records its sender only if its properties leave this much room, so that no send fails for it.
const SPARE_BYTES: usize = 2 << 10;

/// Whether a half message with these `properties` can record `client` as its sender.
pub(crate) fn can_record(client: &str, properties: &str) -> bool {
    (1..=CLIENT_ID_BYTES_MAX).contains(&client.len())
        && !client.contains(char::is_control)
        && properties.len() + SPARE_BYTES <= PROPERTIES_MAX
}

/// What is known about the sender of a half message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender<'a> {
    /// The client id in the half message. There is none if the send came before the connection's first heartbeat.
    pub client: Option<&'a str>,
    /// The half message's UNIQ_KEY.
    pub unique_key: &'a str,
    /// The half message's born host.
    pub address: SocketAddr,
    /// The connection of the send is open, and has had no heartbeat yet.
    pub owes_heartbeat: bool,
}

/// Who gets a transaction's next back-check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Recipients {
    /// The sender's connections, in the order in which to try them.
    Sender(Vec<ConnectionId>),
    /// Any one of these members of the group.
    AnyOf(Vec<ConnectionId>),
    /// Nobody in this round, because the sender may be back soon.
    Later,
}

impl Recipients {
    pub(crate) fn connections(&self) -> &[ConnectionId] {
        match self {
            Recipients::Sender(connections) | Recipients::AnyOf(connections) => connections,
            Recipients::Later => &[],
        }
    }
}

/// How the sender of one open transaction has met its back-checks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Attendance {
    unanswered: u32,
    /// The time of the first round in which its group had members, and the sender was none.
    absent_since: Option<Millis>,
}

impl Attendance {
    /// Chooses among `members` for one round. `is_last` says that the transaction is given up after this back-check.
    pub(crate) fn choose(
        &mut self,
        sender: Sender<'_>,
        members: &[Producer],
        is_last: bool,
        now: Millis,
    ) -> Recipients {
        let is_sender = |member: &&Producer| match sender.client {
            Some(client) => *member.client == *client,
            None => member.connection.peer == sender.address,
        };
        let (mut own, others): (Vec<&Producer>, Vec<&Producer>) = members.iter().partition(is_sender);
        if own.is_empty() {
            return self.choose_without(sender, members, now);
        }
        self.absent_since = None;
        let is_silent = self.unanswered >= UNANSWERED_MAX || is_last && self.unanswered > 0;
        if is_silent && !others.is_empty() {
            self.unanswered = 0;
            return Recipients::AnyOf(connections(others));
        }
        // Two processes can have one client id, so the connection of the send comes first. If that is silent, it may be
        // dead, and the client has reconnected.
        let is_first = |member: &Producer| self.unanswered == 0 && member.connection.peer == sender.address;
        own.sort_by_key(|member| Reverse((is_first(member), member.last_seen)));
        Recipients::Sender(connections(own))
    }

    /// An absent sender gets one round to reconnect, as it has to after a restart or an election.
    fn choose_without(&mut self, sender: Sender<'_>, members: &[Producer], now: Millis) -> Recipients {
        if members.is_empty() {
            return Recipients::AnyOf(Vec::new());
        }
        let is_first_round = self.absent_since.is_none();
        let absent_ms = now.since(*self.absent_since.get_or_insert(now));
        if is_first_round || sender.owes_heartbeat && absent_ms < HEARTBEAT_WAIT_MS {
            return Recipients::Later;
        }
        // Without a client id, the best guess is the process that has made the message's id, and else a member on the
        // sender's host, unless those are silent too. Behind a load balancer all members have one host.
        let guesses = sender.client.is_none() && self.unanswered < UNANSWERED_MAX;
        let mut likely = Vec::from_iter(members.iter().filter(|it| has_made(&it.client, sender.unique_key)));
        if likely.is_empty() {
            likely.extend(members.iter().filter(|it| it.connection.peer.ip() == sender.address.ip()));
        }
        if guesses && !likely.is_empty() {
            self.unanswered += 1;
            return Recipients::AnyOf(connections(likely));
        }
        Recipients::AnyOf(connections(members))
    }

    /// Records that the sender owes the response to a back-check.
    pub(crate) fn on_asked(&mut self) {
        self.unanswered = self.unanswered.saturating_add(1);
    }

    /// Records a response that left the transaction open.
    pub(crate) fn on_answered(&mut self) {
        self.unanswered = 0;
    }
}

/// Whether `unique_key` may come from the client with this id. Java and Go begin such a key with their IPv4 address and
/// the low 16 bits of their process id. Their client id is `ADDRESS@PID#…`, unless the application has named the instance.
fn has_made(client: &str, unique_key: &str) -> bool {
    let Some((address, instance)) = client.split_once('@') else { return false };
    let Ok(address) = address.parse::<Ipv4Addr>() else { return false };
    let process = instance.split('#').next().and_then(|id| id.parse::<u32>().ok());
    let process = process.map_or_else(String::new, |id| format!("{:04X}", id & 0xFFFF));
    unique_key.starts_with(&format!("{:08X}{process}", address.to_bits()))
}

fn connections<'a>(members: impl IntoIterator<Item = &'a Producer>) -> Vec<ConnectionId> {
    members.into_iter().map(|member| member.connection.id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::clients::Connection;
    use crate::proto::remoting::Language;

    /// The member on connection `id`. A higher id has the later heartbeat.
    fn member(id: u64, client: &str, peer: &str) -> Producer {
        let peer = peer.parse().unwrap();
        let connection = Connection { id: ConnectionId(id), peer, language: Language::Java, version: 0 };
        Producer { client: client.into(), connection, last_seen: Millis(id as i64) }
    }

    fn sender(client: Option<&str>) -> Sender<'_> {
        Sender { client, unique_key: "0A0100070009ABCD", address: "10.0.0.1:1".parse().unwrap(), owes_heartbeat: false }
    }

    /// The first recipient in each of five rounds, 10 s apart, in which nobody responds. 0 stands for nobody.
    fn rounds(sender: Sender<'_>, members: &[Producer]) -> [u64; 5] {
        let mut attendance = Attendance::default();
        [0, 1, 2, 3, 4].map(|round| {
            let recipients = attendance.choose(sender, members, false, Millis(round * 10_000));
            if matches!(recipients, Recipients::Sender(_)) {
                attendance.on_asked();
            }
            recipients.connections().first().map_or(0, |connection| connection.0)
        })
    }

    #[test]
    fn another_member_is_asked_only_if_the_sender_is_silent_or_gone() {
        let other = || member(1, "other", "10.0.0.2:1");
        let own = || member(2, "shop", "10.0.0.1:1");
        let reconnected = || member(3, "shop", "10.0.0.1:2");
        let shop = sender(Some("shop"));
        assert_eq!(rounds(shop, &[other(), own()]), [2, 2, 2, 1, 2]);
        assert_eq!(rounds(shop, &[own()]), [2; 5]);
        assert_eq!(rounds(shop, &[other(), own(), reconnected()]), [2, 3, 3, 1, 2]);
        assert_eq!(rounds(shop, &[other()]), [0, 1, 1, 1, 1]);
        assert_eq!(rounds(shop, &[member(1, "other", "10.0.0.1:1"), reconnected()])[0], 3, "a reused address");

        assert_eq!(rounds(sender(None), &[other(), own()]), [2, 2, 2, 1, 2]);
        assert_eq!(rounds(sender(None), &[other(), reconnected()]), [0, 3, 3, 3, 1]);
        assert_eq!(rounds(Sender { owes_heartbeat: true, ..sender(None) }, &[other()]), [0, 0, 0, 0, 1]);
    }

    #[test]
    fn the_senders_round_to_reconnect_begins_when_its_group_has_a_member() {
        let mut attendance = Attendance::default();
        attendance.choose(sender(Some("shop")), &[], false, Millis(0));
        let members = [member(1, "other", "10.0.0.2:1")];
        assert_eq!(attendance.choose(sender(Some("shop")), &members, false, Millis(1)), Recipients::Later);
    }

    #[test]
    fn behind_a_load_balancer_a_sender_without_a_recorded_id_is_known_by_its_messages_id() {
        let others = || [member(1, "10.1.0.8@9#1", "10.0.0.1:2"), member(2, "10.1.0.7@10#1", "10.0.0.1:3")];
        for id in ["10.1.0.7@65545#1", "10.1.0.7@9", "10.1.0.7@shop"] {
            let members = Vec::from_iter(others().into_iter().chain([member(3, id, "10.0.0.1:4")]));
            assert_eq!(rounds(sender(None), &members), [0, 3, 3, 3, 1], "{id}");
        }
    }

    #[test]
    fn the_last_back_check_goes_to_the_sender_only_if_it_has_answered() {
        let members = [member(1, "other", "10.0.0.2:1"), member(2, "shop", "10.0.0.1:1")];
        let last = |mut attendance: Attendance| attendance.choose(sender(Some("shop")), &members, true, Millis(0));
        let mut attendance = Attendance::default();
        attendance.on_asked();
        assert_eq!(last(attendance), Recipients::AnyOf(vec![ConnectionId(1)]));
        attendance.on_answered();
        assert_eq!(last(attendance), Recipients::Sender(vec![ConnectionId(2)]));
    }

    #[test]
    fn a_client_id_cannot_break_the_properties() {
        assert!(can_record("10.0.0.1@7#1", ""));
        assert!(["", "a\u{2}TAGS\u{1}b", "a\0", &"a".repeat(256)].iter().all(|client| !can_record(client, "")));
        assert!(!can_record("shop", &"a".repeat(PROPERTIES_MAX - 300)));
    }

    #[test]
    fn a_sender_gets_a_round_to_reconnect_each_time_that_it_is_gone() {
        let members = [member(1, "other", "10.0.0.2:1"), member(2, "shop", "10.0.0.1:1")];
        let mut attendance = Attendance::default();
        let chosen =
            [1, 2, 1].map(|count| attendance.choose(sender(Some("shop")), &members[..count], false, Millis(0)));
        assert_eq!(chosen, [Recipients::Later, Recipients::Sender(vec![ConnectionId(2)]), Recipients::Later]);
    }

    #[test]
    fn the_maker_of_a_messages_id_is_asked_without_the_others_of_its_host() {
        let members = [member(1, "other", "10.0.0.1:2"), member(2, "10.1.0.7@9", "10.0.0.1:3")];
        let mut attendance = Attendance::default();
        let chosen = [0, 10_000].map(|now| attendance.choose(sender(None), &members, false, Millis(now)));
        assert_eq!(chosen, [Recipients::Later, Recipients::AnyOf(vec![ConnectionId(2)])]);
    }
}
