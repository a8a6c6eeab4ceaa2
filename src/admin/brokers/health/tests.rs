//! Tests of the health findings, on cluster states that are built in memory.

use super::compare::{self, Settings, Side, Table};
use super::*;
use crate::admin::brokers::memberships;
use crate::admin::text::Value;
use crate::config::broker::BrokerSettings;
use crate::config::properties;
use crate::proto::body::SubscriptionGroupConfig;
use crate::proto::body::access::{AclInfo, EntryInfo, PolicyInfo, UserInfo};
use crate::proto::controller::{ControllerReport, Group, GroupReport, Member, Overview, Report};

const NAME: &str = "broker-a";

/// A whole cluster with one node on each of these hosts. The first leads the controllers and is the master.
fn nodes(hosts: &[&str]) -> Controllers {
    let mut group = Group { master: Some(1), min_in_sync: 2, ..Group::default() };
    let mut overview = Overview { leads: true, ..Overview::default() };
    let mut living = BTreeMap::new();
    for (id, host) in (1..).zip(hosts) {
        let address = format!("{host}:987{id}");
        overview.controllers.push(ControllerReport { id, address, votes: true, reached: Some(true), defect: None });
        group.members.insert(id, Member { address: format!("{host}:109{id}1"), ..Member::default() });
        group.set.insert(id);
        living.insert(id, Report::default());
    }
    let asked = overview.controllers[0].address.clone();
    overview.leader = Some(asked.clone());
    overview.groups.insert(NAME.to_owned(), GroupReport { group: Some(group), living, ..GroupReport::default() });
    Controllers { asked, is_outside: false, overview }
}

fn report(all: &mut Controllers) -> &mut GroupReport {
    all.overview.groups.get_mut(NAME).unwrap()
}

fn group(all: &mut Controllers) -> &mut Group {
    report(all).group.as_mut().unwrap()
}

/// Makes this node unreachable for the controller that was queried.
fn lose(all: &mut Controllers, id: u64) {
    all.overview.controllers[id as usize - 1].reached = Some(false);
    report(all).living.remove(&id);
    group(all).set.remove(&id);
}

fn broker(id: i64, address: &str, state: &[(&str, &str)]) -> Broker {
    let state = Ok(state.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect());
    let cluster = String::new();
    let name = NAME.to_owned();
    let address = address.to_owned();
    Broker { cluster, name, id, address, state, replication: None, membership: None }
}

/// The rows that are not `ok`. Members with heartbeats count as registered; the others respond if their controllers do.
fn complaints(mut controllers: Controllers, reach: &Reach) -> Vec<String> {
    let GroupReport { group, living, .. } = report(&mut controllers).clone();
    let members = group.unwrap().members.into_iter().filter(|(id, _)| living.contains_key(id));
    let mut all: Vec<Broker> = members.map(|(id, member)| broker(id as i64 - 1, &member.address, &[])).collect();
    let mut unlisted = memberships::assign(&controllers, &mut all);
    unlisted.iter_mut().for_each(|member| member.is_cut_off = !reach.responding.is_empty());
    let rows = surveyed_rows(&Survey { all, unlisted, controllers: Some(controllers) }, reach);
    let bad = rows.iter().filter(|row| row.state != State::Ok);
    bad.map(|row| format!("{:?} {} {}: {}", row.state, row.kind, row.address, row.what)).collect()
}

#[track_caller]
fn assert_says(rows: &[String], expected: &[&str]) {
    assert_eq!(rows.len(), expected.len(), "{rows:#?}");
    for (row, expected) in rows.iter().zip(expected) {
        assert!(expected.split(" … ").all(|part| row.contains(part)), "{row}\n{expected}");
    }
}

#[test]
fn three_nodes_are_well_on_three_machines_and_on_one() {
    for hosts in [["a", "b", "c"], ["10.0.0.1"; 3], ["127.0.0.1", "127.0.0.2", "localhost"]] {
        assert_says(&complaints(nodes(&hosts), &Reach::default()), &[]);
    }
}

#[test]
fn two_nodes_cannot_lose_one() {
    let voters = "Warning controller - … 2 voters in reach, and an election needs 2 … controllers --add";
    let set = "Warning replicas … one more loss stops sends, as minInSyncReplicas is 2: start another broker";
    assert_says(&complaints(nodes(&["a", "b"]), &Reach::default()), &[voters, set]);
    let mut all = nodes(&["a", "b"]);
    group(&mut all).min_in_sync = 1;
    assert_says(&complaints(all, &Reach::default()), &[voters]);
}

#[test]
fn five_nodes_keep_a_margin_after_one_loss() {
    let mut all = nodes(&["a", "b", "c", "d", "e"]);
    lose(&mut all, 5);
    let rows = ["controller e:9875: the leader does not reach it", "member 5 is down or out of reach … forget"];
    assert_says(&complaints(all, &Reach::default()), &rows);
}

#[test]
fn learners_and_doubted_members_are_no_margin() {
    let mut all = nodes(&["a", "b", "c"]);
    group(&mut all).doubted.insert(3);
    assert_says(&complaints(all, &Reach::default()), &["stops sends … bring member 3 back", "member 3 is doubted"]);
    let mut all = nodes(&["a", "b", "c"]);
    group(&mut all).set.remove(&3);
    group(&mut all).members.get_mut(&3).unwrap().learner = true;
    assert_says(&complaints(all, &Reach::default()), &["stops sends … start another broker"]);
}

#[test]
fn a_host_counts_if_its_loss_stops_sends() {
    let rows = ["2 voters run on b", "2 members run on b"];
    assert_says(&complaints(nodes(&["a", "b", "b"]), &Reach::default()), &rows);
    assert_says(&complaints(nodes(&["a", "b", "b", "c", "c"]), &Reach::default()), &[]);
}

#[test]
fn a_listed_peer_has_to_vote() {
    let peers = ["a:9871", "d:9876"].map(|peer| (peer.to_owned(), "b:9872".to_owned())).into();
    let row = "controller d:9876: is in the --peers of b:9872 … `metaq cluster controllers --add d:9876`";
    assert_says(&complaints(nodes(&["a", "b", "c"]), &Reach { peers, ..Reach::default() }), &[row]);
}

#[test]
fn a_sync_master_needs_a_spare_slave() {
    let is_thin = |needed, in_sync| {
        margin::of_sync_master(&broker(0, "a:1", &[("haNodesNeeded", needed), ("haNodesInSync", in_sync)])).is_some()
    };
    assert_eq!([is_thin("1", "1"), is_thin("2", "2"), is_thin("2", "3")], [false, true, false]);
}

fn all_respond() -> Reach {
    Reach { responding: ["a:9871", "b:9872", "c:9873"].map(str::to_owned).into(), ..Reach::default() }
}

#[test]
fn a_node_that_is_cut_off_is_not_called_down() {
    let mut all = nodes(&["a", "b", "c"]);
    lose(&mut all, 3);
    let rows = [
        "controller c:9873: runs, but the leader a:9871 does not reach it",
        "after one more loss no master can be elected; bring back c:9873",
        "one more loss stops sends … bring member 3 back",
        "member 3 runs, but its heartbeats do not reach the controller a:9871",
    ];
    assert_says(&complaints(all, &all_respond()), &rows);
}

#[test]
fn a_node_that_is_cut_off_says_whom_it_misses_and_advises_no_force() {
    let mut all = nodes(&["a", "b", "c"]);
    [2, 3].into_iter().for_each(|id| lose(&mut all, id));
    group(&mut all).master = Some(2);
    report(&mut all).awaited = Some("member 2".to_owned());
    let rows = complaints(all, &all_respond());
    let first = "Failed controller … as far as a:9871 knows … cannot reach b:9872 and c:9873";
    assert_says(&rows, &[first, "has no master, as far as a:9871 knows", "member 2 runs", "member 3 runs"]);
}

#[test]
fn the_routes_of_a_deposed_master_are_not_believed() {
    let answer = |addresses: &[&str]| {
        let broker_addrs = (0..).zip(addresses.iter().map(|address| address.to_string())).collect();
        let broker_addr_table = [(NAME.to_owned(), BrokerData { broker_addrs, ..BrokerData::default() })].into();
        (String::new(), Ok(ClusterInfo { broker_addr_table, ..ClusterInfo::default() }))
    };
    let answers = [answer(&["c:10931", "a:10911", "b:10921"]), answer(&["a:10911", "b:10921"]), answer(&[])];
    assert_eq!(best_informed(&answers, Some(&nodes(&["a", "b", "c"]))), answers[1].1.as_ref().ok());
    assert_eq!(best_informed(&answers, None), answers[0].1.as_ref().ok());
}

#[test]
fn a_silent_nameserver_is_a_warning_only_if_another_lists_the_brokers() {
    let controllers = nodes(&["a", "b", "c"]);
    let states = |answers: &Answers| {
        let rows = nameserver_rows(answers, best_informed(answers, Some(&controllers)), Some(&controllers));
        Vec::from_iter(rows.iter().map(|row| row.state))
    };
    let broker = BrokerData { broker_addrs: [(0, "a:10911".to_owned())].into(), ..BrokerData::default() };
    let routes = ClusterInfo { broker_addr_table: [(NAME.to_owned(), broker)].into(), ..ClusterInfo::default() };
    let refused = Error::NoNameServer { reason: "connection refused".to_owned(), failure: None };
    let answers = [("a:9871".to_owned(), Err(refused)), ("b:9872".to_owned(), Ok(routes))];

    assert_eq!(states(&answers), [State::Warning, State::Ok]);
    assert_eq!(states(&answers[..1]), [State::Failed]);
}

fn settings(text: &str) -> Settings {
    let mut settings = BrokerSettings::default();
    assert_eq!(settings.apply(text), Ok(Vec::new()));
    properties::parse(&settings.to_properties()).into_iter().collect()
}

#[test]
fn settings_differ_unless_they_are_each_members_own() {
    let own = "brokerId=2\nbrokerRole=SLAVE\nbrokerIP1=b\nlistenPort=7\nstorePathRootDir=b\ntls.server.keyPath=b\n\
               initAuthenticationUser={\"username\":\"admin\",\"password\":\"secret\"}\n";
    let master = settings("");
    let mut slave = settings(own);
    slave.remove("traceOn");
    assert_eq!(compare::settings([&master, &slave], compare::is_group_key), None);
    let slave = settings("fileReservedTime=48\nslaveReadEnable=true");
    let found = |is_shared: fn(&str) -> bool| compare::settings([&master, &slave], is_shared).unwrap().to_string();
    assert_eq!(found(compare::is_group_key), "fileReservedTime (`72`, `48`), slaveReadEnable (`false`, `true`)");
    assert_eq!(found(crate::config::promises::is_promised), "fileReservedTime (`72`, `48`)");
}

fn differing(digests: [Option<&str>; 2], [one, other]: [Option<&Table>; 2]) -> Option<String> {
    let found = compare::tables([
        Side { label: &Value::from("a"), digest: digests[0], table: one },
        Side { label: &Value::from("b"), digest: digests[1], table: other },
    ]);
    found.map(|names| names.to_string())
}

/// Groups by name and `retryMaxTimes`, whose default is 16.
fn groups(retries: &[(&str, i32)], read_to: Option<&str>, creates: bool) -> Table {
    let groups = retries.iter().map(|&(name, retry_max_times)| {
        (name.to_owned(), SubscriptionGroupConfig { retry_max_times, ..SubscriptionGroupConfig::new(name) })
    });
    Table::of_groups(groups.collect(), read_to.map(str::to_owned), creates)
}

#[test]
fn a_group_differs_unless_its_first_heartbeat_makes_it_equal() {
    let first = groups(&[("billing", 3), ("plain", 16), ("TOOLS_CONSUMER", 1)], None, true);
    let against = |other: Table| differing([None; 2], [Some(&first), Some(&other)]);
    assert_eq!(against(groups(&[("billing", 3)], None, true)), None);
    assert_eq!(against(groups(&[], None, true)).unwrap(), "`billing`");
    assert_eq!(against(groups(&[("billing", 16)], None, false)).unwrap(), "`billing`, `plain` (only at a)");
    let many = groups(&["c", "d", "e", "f", "g", "h"].map(|name| (name, 1)), None, true);
    assert_eq!(against(many).unwrap(), "`billing`, `c`, `d`, `e`, `f`, and 2 more");
}

#[test]
fn what_was_not_read_is_judged_by_the_digests() {
    let whole = groups(&[("a", 1), ("z", 1)], None, true);
    let page = groups(&[("a", 1)], Some("a"), true);
    let unequal = [Some("1"), Some("2")];
    assert_eq!(differing(unequal, [Some(&whole), Some(&page)]).unwrap(), "names after `a`");
    assert_eq!(differing(unequal, [Some(&whole), None]).unwrap(), "their lists cannot be read");
    assert_eq!(differing(unequal, [Some(&whole); 2]), None);
    for other in [Some(&page), None] {
        assert_eq!(differing([Some("1"), None], [Some(&whole), other]), None, "Apache's broker has no digest");
    }
}

#[test]
fn users_differ_by_their_rights_in_any_order() {
    let shop = |resources: &[&str]| {
        let entries = resources.iter().map(|it| EntryInfo { resource: it.to_string(), ..EntryInfo::default() });
        let policies = vec![PolicyInfo { entries: entries.collect(), policy_type: None }];
        let user = UserInfo { username: Some("shop".to_owned()), ..UserInfo::default() };
        Table::of_users(&[user], &[AclInfo { policies, subject: Some("User:shop".to_owned()) }])
    };
    let against = |other: Table| differing([None; 2], [Some(&shop(&["Topic:A", "Topic:B"])), Some(&other)]);
    assert_eq!(against(shop(&["Topic:B", "Topic:A"])), None);
    assert_eq!(against(shop(&["Topic:A"])).unwrap(), "`shop`");
    assert_eq!(against(Table::default()).unwrap(), "`shop` (only at a)");
}

#[test]
fn a_row_has_each_of_its_findings_as_data() {
    let all = vec![broker(0, "a:1", &[("healthWarning_0", "as it says"), ("brokerActive", "false")])];
    let rows = surveyed_rows(&Survey { all, unlisted: Vec::new(), controllers: None }, &Reach::default());
    assert_eq!(rows[0].what, "does not accept messages; as it says");
    let sentences = serde_json::json!([
        { "pattern": "does not accept messages", "values": [] },
        { "pattern": "{0}", "values": [{ "reported": "as it says" }] },
    ]);
    assert_eq!(serde_json::json!(rows)[0]["sentences"], sentences);
    assert_eq!(serde_json::json!(crate::admin::record::Listing::from(rows))[0]["sentences"], sentences);
}

#[test]
fn async_flush_is_named_and_is_a_warning_only_during_an_upgrade() {
    // A member without a value has an older release, and its default.
    for (members, expected) in [
        (["", ""], Some((State::Ok, "at a:1, b:1"))),
        (["SYNC_FLUSH", ""], Some((State::Warning, "at b:1: finish the upgrade"))),
        (["", "SYNC_FLUSH"], Some((State::Warning, "at a:1: finish the upgrade"))),
        (["ASYNC_FLUSH", ""], Some((State::Ok, "at a:1, b:1"))),
        (["SYNC_FLUSH", "ASYNC_FLUSH"], Some((State::Ok, "at b:1"))),
        (["SYNC_FLUSH", "SYNC_FLUSH"], None),
    ] {
        let all = Vec::from_iter([(0, "a:1"), (1, "b:1")].map(|(id, address)| match members[id] {
            "" => broker(id as i64, address, &[]),
            flush => broker(id as i64, address, &[("flushDiskType", flush)]),
        }));
        let rows = unsynced::rows(all.iter().filter(|it| it.text("flushDiskType") != Some("SYNC_FLUSH")), &all);
        assert_eq!(Vec::from_iter(rows.iter().map(|row| row.state)), Vec::from_iter(expected.map(|it| it.0)));
        assert!(expected.is_none_or(|(_, words)| rows[0].what.contains(words)), "{members:?}: {}", rows[0].what);
    }
}
