//! Decides when and how a NameServer with possibly stale routes makes its clients switch to another one.
//!
//! | client | leaves its NameServer |
//! | --- | --- |
//! | Java | when the connection is closed |
//! | C++ | when a request times out; after a close it connects to the same one |
//! | Go | at each request, so it comes back; it repeats a request that times out at the next one |
//! | metaq's | when a response says that it may be stale |

use std::collections::{BTreeMap, BTreeSet};

use super::MASTER_ID;
use crate::env::{ConnectionId, Millis};
use crate::proto::controller::{GroupReport, Overview};
use crate::proto::remoting::requests::{About, GetRouteInfoByTopic, GetRouteResponse, MayBeStale, RegistrationOptions};
use crate::proto::remoting::{Head, Language, Response, request};

/// How long the controllers may lack a leader before routes count as stale. Longer than an election, during which a
/// client could switch to the node that has just died.
const LEADERLESS_MS: u64 = 3_000;
/// How long a master may be silent before routes count as stale. Longer than the election of a leader and then of a
/// master.
const MASTER_UNHEARD_MS: u64 = 8_000;
/// How long a connection must be idle before it is closed. A request that crosses the close is lost, so it is closed
/// between two bursts.
const QUIET_MS: u64 = 600;
/// How long a close waits for a connection to idle. A producer whose route has no master requests it at each send, and
/// never idles.
const BUSY_MS_MAX: u64 = 3_000;

/// How far the routes here can be trusted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Freshness {
    #[default]
    Fresh,
    /// Other NameServers may have newer routes.
    MayBeStale,
    /// As `MayBeStale`, and no replica group's whole in-sync set reaches this NameServer. The routes here are stale, or
    /// lead to no working master.
    CutOff,
}

impl Freshness {
    /// What a client gets in place of `response`. `None` lets its request time out.
    pub(crate) fn apply(self, code: i32, language: Language, response: Response) -> Option<Response> {
        let is_about_brokers = matches!(code, request::GET_ROUTEINFO_BY_TOPIC | request::GET_BROKER_CLUSTER_INFO);
        if self == Freshness::Fresh || !is_about_brokers {
            return Some(response);
        }
        let has_failover = GetRouteResponse::of(&response).failover_epochs.is_some();
        let is_withheld = self == Freshness::CutOff && has_failover && matches!(language, Language::Cpp | Language::Go);
        (!is_withheld).then(|| response.with_ext(&MayBeStale { is_set: true }))
    }
}

/// A connection that has asked for a route.
struct Client {
    is_java: bool,
    last_request: Millis,
    /// Since when the client has stayed connected although the routes may be stale.
    overdue_since: Option<Millis>,
}

/// Decides when this NameServer makes its clients move to another one.
#[derive(Default)]
pub(crate) struct Shedding {
    /// The setting `closeClientsBesideMaster`: close Java clients' idle connections while a master runs on this
    /// machine.
    closes_beside_master: bool,
    clients: BTreeMap<ConnectionId, Client>,
    brokers: BTreeSet<ConnectionId>,
    /// The connections in `brokers` that belong to elected masters on this machine.
    local_masters: BTreeSet<ConnectionId>,
    leaderless_since: Option<Millis>,
    master_unheard_since: Option<Millis>,
    freshness: Freshness,
}

impl Shedding {
    pub(crate) fn new(closes_beside_master: bool) -> Shedding {
        Shedding { closes_beside_master, ..Shedding::default() }
    }

    pub(crate) fn freshness(&self) -> Freshness {
        self.freshness
    }

    /// Records a request, whose code tells brokers from clients. `is_local` says that the connection comes from this
    /// machine.
    pub(crate) fn on_request(&mut self, connection: ConnectionId, is_local: bool, head: &Head<'_>, now: Millis) {
        match head.code {
            request::REGISTER_BROKER | request::BROKER_HEARTBEAT | request::QUERY_DATA_VERSION => {
                self.clients.remove(&connection);
                self.brokers.insert(connection);
                let is_master = About::of(&head.ext).broker_id == Some(MASTER_ID);
                if is_local && is_master && RegistrationOptions::of(&head.ext).has_failover {
                    self.local_masters.insert(connection);
                } else {
                    self.local_masters.remove(&connection);
                }
            }
            request::GET_ROUTEINFO_BY_TOPIC if !self.brokers.contains(&connection) && !is_from_metaq(head) => {
                let new = Client { is_java: head.language == Language::Java, last_request: now, overdue_since: None };
                self.clients.entry(connection).or_insert(new);
            }
            _ => {}
        }
        if let Some(client) = self.clients.get_mut(&connection) {
            client.last_request = now;
        }
    }

    pub(crate) fn on_closed(&mut self, connection: ConnectionId) {
        self.clients.remove(&connection);
        self.brokers.remove(&connection);
        self.local_masters.remove(&connection);
    }

    /// Updates the freshness from the view of this NameServer's controller. Call it several times a second.
    pub(crate) fn on_overview(&mut self, overview: &Overview, now: Millis) {
        let duration_ms = |since: &mut Option<Millis>, condition: bool| {
            *since = if condition { since.or(Some(now)) } else { None };
            since.map_or(0, |since| now.since(since))
        };
        let managed = overview.groups.values().filter(|report| report.group.as_ref().is_some_and(|it| !it.manual));
        let leaderless_ms = duration_ms(&mut self.leaderless_since, overview.leader.is_none());
        let has_no_heartbeats = managed.clone().all(|report| report.living.is_empty());
        // A group that is stopped, or has lost its master, looks the same at every NameServer.
        let may_serve = |report: &&GroupReport| has_no_heartbeats || report.living.values().any(|it| !it.misses_master);
        let misses_a_master = managed.clone().filter(may_serve).any(has_unheard_master);
        let unheard_ms = duration_ms(&mut self.master_unheard_since, misses_a_master);
        let groups = managed.clone().count();
        let alive_groups = managed.filter(|report| is_in_sync_set_alive(report)).count();
        self.freshness = match (groups, alive_groups) {
            _ if leaderless_ms < LEADERLESS_MS && unheard_ms < MASTER_UNHEARD_MS => Freshness::Fresh,
            (0, _) => Freshness::MayBeStale,
            (_, 0) => Freshness::CutOff,
            // Only controllers are lost: every electable broker registers here, and the other NameServers may be dead.
            _ if alive_groups == groups => Freshness::Fresh,
            _ => Freshness::MayBeStale,
        };
    }

    /// The connections to close now, after their responses.
    pub(crate) fn on_tick(&mut self, now: Millis) -> Vec<ConnectionId> {
        let may_be_stale = self.freshness != Freshness::Fresh;
        let is_beside_master = self.closes_beside_master && !self.local_masters.is_empty();
        let is_due = |client: &mut Client| {
            client.overdue_since = if may_be_stale { client.overdue_since.or(Some(now)) } else { None };
            let is_quiet = now.since(client.last_request) >= QUIET_MS;
            match client.overdue_since {
                Some(since) => is_quiet || now.since(since) >= BUSY_MS_MAX,
                None => is_quiet && is_beside_master && client.is_java,
            }
        };
        let due: Vec<_> = self.clients.iter_mut().filter_map(|(id, client)| is_due(client).then_some(*id)).collect();
        self.clients.retain(|id, _| due.binary_search(id).is_err());
        due
    }
}

/// Whether a route request comes from metaq's library or broker. In every release they report the language Java and set
/// `acceptStandardJsonOnly`, which Java's client never does. A close would only make them reconnect.
fn is_from_metaq(head: &Head<'_>) -> bool {
    let header = GetRouteInfoByTopic::decode(&head.ext);
    head.language == Language::Java && header.is_ok_and(|header| header.accept_standard_json_only == Some(true))
}

/// Whether the group's master sends no heartbeats to this controller. Then its registrations, which take the same path,
/// do not arrive either.
fn has_unheard_master(report: &GroupReport) -> bool {
    report.group.as_ref().and_then(|group| group.master).is_some_and(|id| !report.living.contains_key(&id))
}

fn is_in_sync_set_alive(report: &GroupReport) -> bool {
    let is_alive = |id| report.living.contains_key(id);
    report.group.as_ref().is_some_and(|group| group.master.is_some() && group.set.iter().all(is_alive))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::controller::{Group, Report};
    use crate::proto::remoting::Serialization;

    const ROUTE: &str = r#"{"code":105,"extFields":{"topic":"T"}}"#;
    const ROUTE_OF_GO: &str = r#"{"code":105,"language":"GO","extFields":{"topic":"T"}}"#;
    const ROUTE_OF_METAQ: &str = r#"{"code":105,"extFields":{"topic":"T","acceptStandardJsonOnly":"true"}}"#;
    const MASTER: &str = r#"{"code":103,"extFields":{"brokerId":"0","failover":"true"}}"#;
    const SLAVE: &str = r#"{"code":103,"extFields":{"brokerId":"2","failover":"true"}}"#;
    const CONTROLLER: &str = r#"{"code":70020}"#;

    fn ask(shedding: &mut Shedding, connection: u64, header: &str, now: i64) {
        let head = Head::parse(Serialization::Json, header.as_bytes()).unwrap();
        // Even connections are local.
        shedding.on_request(ConnectionId(connection), connection.is_multiple_of(2), &head, Millis(now));
    }

    fn closed(shedding: &mut Shedding, now: i64) -> Vec<u64> {
        shedding.on_tick(Millis(now)).into_iter().map(|connection| connection.0).collect()
    }

    /// Of a group whose master is member 1, after this has lasted for `ms`.
    fn after(ms: i64, has_leader: bool, living: &[u64]) -> Shedding {
        let group = Some(Group { master: Some(1), set: [1, 2, 3].into(), ..Group::default() });
        let living = living.iter().map(|id| (*id, Report::default())).collect();
        let groups = [("a".to_owned(), GroupReport { group, living, ..GroupReport::default() })].into();
        let overview = Overview { leader: has_leader.then(String::new), groups, ..Overview::default() };
        let mut shedding = Shedding::new(false);
        shedding.on_overview(&overview, Millis(-ms));
        shedding.on_overview(&overview, Millis(0));
        shedding
    }

    #[test]
    fn routes_are_doubted_once_an_election_should_have_ended() {
        for (ms, has_leader, living, expected) in [
            (60_000, true, &[1, 2][..], Freshness::Fresh),
            (2_900, false, &[1], Freshness::Fresh),
            (60_000, false, &[1, 2, 3], Freshness::Fresh),
            (3_000, false, &[1], Freshness::CutOff),
            (7_900, true, &[2, 3], Freshness::Fresh),
            (8_000, true, &[2, 3], Freshness::CutOff),
            (8_000, true, &[], Freshness::CutOff),
        ] {
            assert_eq!(after(ms, has_leader, living).freshness(), expected, "{ms} {has_leader} {living:?}");
        }
        let mut knows_no_group = Shedding::new(false);
        knows_no_group.on_overview(&Overview::default(), Millis(0));
        knows_no_group.on_overview(&Overview::default(), Millis(3_000));
        assert_eq!(knows_no_group.freshness(), Freshness::MayBeStale);
    }

    #[test]
    fn a_group_that_is_down_casts_no_doubt_on_the_routes_of_another() {
        let report = |living: &[(u64, bool)]| GroupReport {
            group: Some(Group { master: Some(1), set: [1, 2].into(), ..Group::default() }),
            living: living
                .iter()
                .map(|&(id, misses_master)| (id, Report { misses_master, ..Report::default() }))
                .collect(),
            ..GroupReport::default()
        };
        for (living, expected) in
            [(&[][..], Freshness::Fresh), (&[(2, true)], Freshness::Fresh), (&[(2, false)], Freshness::MayBeStale)]
        {
            let groups = [("a".to_owned(), report(&[(1, false), (2, false)])), ("b".to_owned(), report(living))].into();
            let overview = Overview { leader: Some(String::new()), groups, ..Overview::default() };
            let mut shedding = Shedding::new(false);
            shedding.on_overview(&overview, Millis(0));
            shedding.on_overview(&overview, Millis(60_000));
            assert_eq!(shedding.freshness(), expected, "{living:?}");
        }
    }

    #[test]
    fn a_stale_nameserver_closes_clients_and_no_servers() {
        let mut shedding = after(3_000, false, &[1]);
        let requests = [ROUTE, ROUTE_OF_GO, ROUTE_OF_METAQ, CONTROLLER, ROUTE, SLAVE, SLAVE, ROUTE];
        for (connection, header) in [1, 2, 3, 4, 5, 5, 6, 6].into_iter().zip(requests) {
            ask(&mut shedding, connection, header, 0);
        }
        assert_eq!(closed(&mut shedding, 500), [0; 0]);
        assert_eq!(closed(&mut shedding, 600), [1, 2]);
        assert_eq!(closed(&mut shedding, 60_000), [0; 0]);
    }

    #[test]
    fn a_client_that_never_rests_is_closed_too() {
        let mut shedding = after(3_000, false, &[2]);
        let closed_at = (0..10_000).step_by(100).find(|now| {
            ask(&mut shedding, 1, ROUTE, *now);
            !closed(&mut shedding, *now).is_empty()
        });
        assert_eq!(closed_at, Some(3_000));
    }

    #[test]
    fn beside_a_master_only_quiet_java_clients_are_closed() {
        for (is_on, registrations, expected) in [
            (true, &[(8, MASTER)][..], &[1][..]),
            (false, &[(8, MASTER)], &[]),
            (true, &[(9, MASTER), (8, SLAVE)], &[]),
            (true, &[(8, MASTER), (8, SLAVE)], &[]),
        ] {
            let mut shedding = Shedding::new(is_on);
            for (connection, header) in [&[(1, ROUTE), (2, ROUTE_OF_GO), (3, ROUTE_OF_METAQ)], registrations].concat() {
                ask(&mut shedding, connection, header, 0);
            }
            ask(&mut shedding, 4, ROUTE, 9_900);
            assert_eq!(closed(&mut shedding, 10_000), expected);
        }
    }

    #[test]
    fn only_clients_that_no_close_moves_go_without_a_response() {
        let route = Response::success().with("failoverEpochs", "{}");
        let gets = |freshness: Freshness, language, route: &Response| {
            freshness.apply(request::GET_ROUTEINFO_BY_TOPIC, language, route.clone())
        };
        let marked = Some(route.clone().with("mayBeStale", "true"));
        assert_eq!(gets(Freshness::Fresh, Language::Go, &route), Some(route.clone()));
        assert_eq!(gets(Freshness::MayBeStale, Language::Cpp, &route), marked);
        assert_eq!(gets(Freshness::CutOff, Language::Java, &route), marked);
        assert_eq!(gets(Freshness::CutOff, Language::Cpp, &route), None);
        assert!(gets(Freshness::CutOff, Language::Go, &Response::success()).is_some());
    }

    #[test]
    fn without_a_leader_a_group_that_has_no_master_does_not_count_as_alive() {
        let group = Some(Group { master: None, set: [1].into(), ..Group::default() });
        let report = GroupReport { group, living: [(1, Report::default())].into(), ..GroupReport::default() };
        let overview = Overview { groups: [("a".to_owned(), report)].into(), ..Overview::default() };
        let mut shedding = Shedding::new(false);
        shedding.on_overview(&overview, Millis(0));
        shedding.on_overview(&overview, Millis(3_000));
        assert_eq!(shedding.freshness(), Freshness::CutOff);
    }

    #[test]
    fn clients_stay_once_the_local_master_has_disconnected() {
        let mut shedding = Shedding::new(true);
        ask(&mut shedding, 8, MASTER, 0);
        ask(&mut shedding, 1, ROUTE, 0);
        shedding.on_closed(ConnectionId(8));
        assert_eq!(closed(&mut shedding, 10_000), [0; 0]);
    }
}
