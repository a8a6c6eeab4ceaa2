//! A master and its slaves as processes: the master is killed under load, and one of the slaves takes its place.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::{ConsumeFrom, Message, Producer};
use metaq::env::real;
use metaq::proto::body::{BrokerData, ClusterInfo, HaClientRuntimeInfo, HaRuntimeInfo, to_vec};
use metaq::proto::remoting::requests::PromoteBrokerResponse;
use metaq::proto::remoting::{Command, Response, own_request, request, response};
use parking_lot::Mutex;
use serde_json::json;
use tempfile::TempDir;

use super::group::Group;
use crate::support::{Ended, LIMIT, ScriptedServer, Server, Tools, eventually, eventually_blocking, run, text};

/// Sends until it is told to stop, and keeps what was acknowledged.
async fn load(producer: Arc<Producer>, name: usize, acknowledged: Arc<Mutex<BTreeSet<String>>>, stop: Arc<AtomicBool>) {
    for n in 0.. {
        if stop.load(Ordering::Acquire) {
            return;
        }
        let body = format!("{name}-{n}");
        if producer.send(Message::new("Orders", body.clone())).await.is_ok() {
            acknowledged.lock().insert(body);
        }
    }
}

/// SYNC_MASTER with two copies: kill -9 of the master under load, promotion, and nothing that was acknowledged is lost.
#[tokio::test]
async fn a_master_is_killed_under_load_and_nothing_acknowledged_is_lost() {
    let mut group = Group::start(&[]);
    let client = group.client();
    client.admin().create_topic("Orders", 4).await.unwrap();
    group.wait_in_sync(&client).await;
    let producer = Arc::new(client.producer("pg").timeout(Duration::from_secs(2)).start().unwrap());
    let acknowledged = Arc::<Mutex<BTreeSet<String>>>::default();
    let stop = Arc::<AtomicBool>::default();
    let count = || acknowledged.lock().len();
    let loads: Vec<_> =
        (0..8).map(|name| tokio::spawn(load(producer.clone(), name, acknowledged.clone(), stop.clone()))).collect();
    eventually(async || count() > 500).await;
    let master = group.members.remove(&0).unwrap();
    assert_eq!(master.end(libc::SIGKILL).code, None);

    let promoted = run(&["broker", "promote", "broker-a", "-n", group.nameserver.nameserver(), "--yes"]);
    assert_eq!(promoted.code, Some(0), "{promoted:?}");
    assert!(promoted.says("is the master of broker-a; its log ended at "), "{promoted:?}");
    let before = count();
    eventually(async || count() > before + 200).await;
    stop.store(true, Ordering::Release);
    for load in loads {
        load.await.unwrap();
    }

    let builder = client.pull_consumer("auditors").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
    let mut consumer = builder.start().await.unwrap();
    let mut missing = acknowledged.lock().clone();
    let deadline = real::env().clock.monotonic() + LIMIT;
    while !missing.is_empty() && real::env().clock.monotonic() < deadline {
        for message in consumer.poll(Duration::from_secs(1)).await.unwrap() {
            missing.remove(&*String::from_utf8_lossy(&message.body));
        }
    }
    assert_eq!(missing, BTreeSet::new(), "of {} acknowledged", count());
    consumer.close().await.unwrap();
    client.close().await;
    for id in [1, 2] {
        group.stop_member(id);
    }
    let check = |id: u64| run(&["store", "check", text(&group.nameserver.directory().join(id.to_string()))]).code;
    assert_eq!((check(1), check(2)), (Some(0), Some(0)));
}

#[test]
fn a_master_that_has_had_a_slave_waits_for_one_until_the_operator_takes_healths_way_out() {
    let directory = TempDir::new().unwrap();
    let role = |server: &Server| server.json("cluster config broker-a --key brokerRole")[0]["value"].clone();
    for (slaves, expected) in [("0", "ASYNC_MASTER"), ("1", "SYNC_MASTER")] {
        let server = Server::in_directory(directory.path(), &["--slaves", slaves]);
        assert_eq!(role(&server), expected);
        server.stop();
    }

    let server = Server::in_directory(directory.path(), &[]);
    assert_eq!(role(&server), "SYNC_MASTER");
    let way_out = "cluster config set broker-a brokerRole=ASYNC_MASTER";
    let health = server.run("cluster health");
    assert!(health.code == Some(1) && health.says(way_out), "{health:?}");
    server.done(way_out);
    server.done("send Orders a");
    server.stop();

    let server = Server::in_directory(directory.path(), &["--slaves", "1"]);
    assert_eq!(role(&server), "ASYNC_MASTER", "a written role holds");
}

#[test]
fn up_goes_on_with_the_master_that_was_promoted() {
    let directory = TempDir::new().unwrap();
    let start = || Server::in_directory(directory.path(), &["--slaves", "1"]);
    let server = start();
    // The slave learns with its next poll that its master waits for it.
    let group = || std::fs::read_to_string(directory.path().join("slave-1/config/replicaGroup.json"));
    eventually_blocking(|| group().is_ok_and(|json| json.contains(r#""nodesNeeded":2"#)));
    let promoted = server.run("broker promote broker-a --yes --force");
    assert!(promoted.says("it is a SYNC_MASTER"), "{promoted:?}");
    server.stop();

    let server = start();
    let slave = server.process.announced("slave ");
    assert!(slave.starts_with("99"), "the first master is the slave now: {slave}");
    server.done("send Orders a");
    assert!(run(&["store", "parked", text(directory.path())]).says("no quarantined messages"));
}

/// `up --slaves` is ready once its slaves are in sync, and `cluster list` says so.
#[test]
fn up_starts_slaves_and_tells_how_they_are() {
    let server = Server::with(&["--slaves", "2", "--set", "brokerRole=SYNC_MASTER"]);
    server.process.announced("slave 1");
    server.process.announced("slave 2");
    let list = server.run("cluster list --json");
    assert_eq!(list.code, Some(0), "{list:?}");
    for shown in ["\"role\":\"slave\"", "\"inSync\":\"2 of 2\"", "\"inSync\":\"yes\"", "\"lagBytes\":0"] {
        assert!(list.says(shown) || list.says(&shown.replace("\":", "\": ")), "{shown}: {list:?}");
    }
    let refused = server.run("broker promote broker-a --yes");
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.says("the master of broker-a is still responding at"), "{refused:?}");
    assert!(server.directory().join("slave-2/commitlog").exists());
    server.stop();
}

/// A NameServer that knows these slaves of `broker-a`, by id from 1 on, and no master of it.
async fn nameserver_of(slaves: &[&ScriptedServer]) -> ScriptedServer {
    let addresses = slaves.iter().map(|slave| slave.address.clone());
    let broker = BrokerData { broker_addrs: (1..).zip(addresses).collect(), ..BrokerData::default() };
    let info = ClusterInfo { broker_addr_table: [("broker-a".into(), broker)].into(), ..ClusterInfo::default() };
    ScriptedServer::start(move |_| Some(Response::success().with_body(to_vec(&info)))).await
}

/// A slave whose log ends at each of these positions in turn, and at the last one from then on; asked to be the master it
/// refuses as long as `longest` is not there.
async fn slave(ends: &'static [i64], longest: i64) -> ScriptedServer {
    let looks = AtomicUsize::new(0);
    ScriptedServer::start(move |command: &Command| {
        let now = looks.load(Ordering::Acquire).min(ends.len() - 1);
        Some(match command.code {
            request::GET_BROKER_HA_STATUS => {
                looks.fetch_add(1, Ordering::AcqRel);
                let itself = HaClientRuntimeInfo { max_offset: ends[now], ..HaClientRuntimeInfo::default() };
                let state = HaRuntimeInfo { ha_client_runtime_info: itself, ..HaRuntimeInfo::default() };
                Response::success().with_body(to_vec(&state))
            }
            own_request::PROMOTE_BROKER if ends[now] < longest => {
                Response::error(response::SYSTEM_ERROR, "another slave has more of the log")
            }
            _ => Response::success().with_ext(&PromoteBrokerResponse { epoch: 2, end: ends[now] }),
        })
    })
    .await
}

async fn promote(slaves: &[&ScriptedServer], more: &[&str]) -> Ended {
    let nameserver = nameserver_of(slaves).await;
    Tools::new(nameserver.address).run_async(&[&["broker", "promote", "broker-a", "--yes"], more].concat()).await
}

/// The slave that seemed to have most of the log was asked while another one still wrote what its socket held: that one is
/// chosen then, and a few changes of mind are enough.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_promotion_looks_again_when_another_slave_turns_out_to_have_more() {
    let one = slave(&[100], 120).await;
    let other = slave(&[90, 120], 120).await;
    let promoted = promote(&[&one, &other], &[]).await;
    assert_eq!(promoted.code, Some(0), "{promoted:?}");
    assert!(promoted.says("slave 1 was not promoted, and slave 2 now has a newer log"), "{promoted:?}");
    assert!(promoted.says("slave 2 at ") && promoted.says("its log ended at 120"), "{promoted:?}");

    let one = slave(&[100], 120).await;
    let other = slave(&[90, 120], 120).await;
    let named = promote(&[&one, &other], &["--id", "1"]).await;
    assert_eq!(named.code, Some(1), "who names a slave is told, and no other one is taken: {named:?}");
    assert!(named.says("slave 2 has a newer log than slave 1"), "{named:?}");

    let one = slave(&[10, 10, 30, 30, 50], 99).await;
    let other = slave(&[9, 20, 20, 40], 99).await;
    let given_up = promote(&[&one, &other], &[]).await;
    assert_eq!(given_up.code, Some(1), "{given_up:?}");
    assert_eq!(given_up.lines_with("was not promoted").count(), 2, "{given_up:?}");
}

/// A controller that refuses its first order. By then the group has `version` in place of 1, and the in-sync set `set`.
/// Member 1 is the master, and member 2 is down.
async fn refusing_controller(version: u64, set: &'static [u64]) -> ScriptedServer {
    let unknown = || Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "unknown");
    let address = ScriptedServer::start(move |_| Some(unknown())).await.address;
    let has_refused = AtomicBool::new(false);
    ScriptedServer::start(move |command| {
        let (version, set) = if has_refused.load(Ordering::SeqCst) { (version, set) } else { (1, &[1, 3][..]) };
        let member = json!({ "address": address });
        let members = json!({ "1": member, "2": member, "3": member });
        let group = json!({ "version": version, "epoch": 1, "master": 1, "members": members, "set": set });
        let body = match command.code {
            own_request::GET_CONTROLLERS => json!({
                "leads": true,
                "leader": "self",
                "controllers": [{ "id": 1, "address": "self", "votes": true }],
                "groups": { "a": { "group": group, "living": { "1": { "ready": true }, "3": { "ready": true } } } },
            }),
            own_request::ORDER_GROUP if has_refused.swap(true, Ordering::SeqCst) => group,
            own_request::ORDER_GROUP => return Some(Response::error(response::SYSTEM_ERROR, "not now")),
            request::GET_BROKER_CLUSTER_INFO => {
                let broker_addrs = [(0, address.clone())].into();
                let broker = BrokerData { broker_name: "a".into(), broker_addrs, ..BrokerData::default() };
                let info = ClusterInfo { broker_addr_table: [("a".into(), broker)].into(), ..ClusterInfo::default() };
                return Some(Response::success().with_body(to_vec(&info)));
            }
            _ => return Some(unknown()),
        };
        Some(Response::success().with_body(body.to_string().into_bytes()))
    })
    .await
}

#[tokio::test]
async fn an_overtaken_order_is_given_again_unless_it_could_lose_more() {
    let promote = "broker promote a --id 3 --force --yes";
    let forget = "broker forget a --id 2 --yes";
    let cases: [(&str, u64, &'static [u64], Option<&str>); 5] = [
        (promote, 2, &[1, 3], None),
        (forget, 2, &[1, 3], None),
        ("broker manual a --yes", 2, &[1, 3], None),
        (promote, 2, &[1], Some("could lose further messages")),
        (forget, 1, &[1, 3], Some("not now")),
    ];
    for (line, version, set, refusal) in cases {
        let controller = refusing_controller(version, set).await;
        let ran = Tools::new(controller.address.clone()).run_async(line).await;
        let orders = controller.asked(own_request::ORDER_GROUP).len();
        match refusal {
            None => assert!(ran.code == Some(0) && orders == 2, "{line}: {ran:?}"),
            Some(text) => assert!(ran.code == Some(1) && orders == 1 && ran.says(text), "{line}: {ran:?}"),
        }
    }
}

/// A controller whose first three reports have member 2 in the in-sync set, although that member is down.
async fn controller_with_a_stopped_member(min_in_sync: usize) -> ScriptedServer {
    let reports = AtomicUsize::new(0);
    ScriptedServer::start(move |command| {
        let set = if reports.load(Ordering::SeqCst) < 3 { &[1, 2, 3][..] } else { &[1, 3] };
        let members = json!({ "1": {}, "2": {}, "3": {} });
        let group = json!({ "version": 1, "master": 1, "members": members, "set": set, "minInSync": min_in_sync });
        let body = match command.code {
            own_request::GET_CONTROLLERS => {
                reports.fetch_add(1, Ordering::SeqCst);
                json!({
                    "leads": true,
                    "leader": "self",
                    "controllers": [{ "id": 1, "address": "self", "votes": true }],
                    "groups": { "a": { "group": group, "living": { "1": { "ready": true }, "3": { "ready": true } } } },
                })
            }
            own_request::ORDER_GROUP => group,
            _ => return Some(Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "unknown")),
        };
        Some(Response::success().with_body(body.to_string().into_bytes()))
    })
    .await
}

#[tokio::test]
async fn forget_waits_for_a_stopped_member_to_leave_a_set_that_can_do_without_it() {
    let forget = "broker forget a --id 2 --yes";
    let controller = controller_with_a_stopped_member(2).await;
    let forgotten = Tools::new(controller.address.clone()).run_async(forget).await;
    assert!(forgotten.code == Some(0) && forgotten.says("waiting for member 2"), "{forgotten:?}");
    assert_eq!(controller.asked(own_request::ORDER_GROUP).len(), 1);

    let controller = controller_with_a_stopped_member(3).await;
    let refused = Tools::new(controller.address.clone()).run_async(forget).await;
    assert!(refused.code == Some(1) && refused.says("is in the in-sync set"), "{refused:?}");
    assert!(!refused.says("waiting") && controller.asked(own_request::ORDER_GROUP).is_empty(), "{refused:?}");
}

/// A controller that knows no leader at its first report, and loses the lead during its first order.
async fn controller_amid_elections() -> ScriptedServer {
    let has_reported = AtomicBool::new(false);
    let has_taken_an_order = AtomicBool::new(false);
    ScriptedServer::start(move |command| {
        let members = json!({ "1": {}, "2": {}, "3": {} });
        let group = json!({ "version": 1, "master": 1, "members": members, "set": [1, 3] });
        let body = match command.code {
            own_request::GET_CONTROLLERS => {
                let leads = has_reported.swap(true, Ordering::SeqCst);
                json!({
                    "leads": leads,
                    "leader": leads.then_some("self"),
                    "controllers": [{ "id": 1, "address": "self", "votes": true }],
                    "groups": { "a": { "group": group, "living": { "1": { "ready": true }, "3": { "ready": true } } } },
                })
            }
            own_request::ORDER_GROUP if has_taken_an_order.swap(true, Ordering::SeqCst) => group,
            own_request::ORDER_GROUP => return Some(Response::error(response::SYSTEM_BUSY, "the outcome is unknown")),
            _ => return Some(Response::error(response::REQUEST_CODE_NOT_SUPPORTED, "unknown")),
        };
        Some(Response::success().with_body(body.to_string().into_bytes()))
    })
    .await
}

#[tokio::test]
async fn an_order_outlasts_elections_of_the_controllers() {
    for line in ["broker manual a --yes", "broker forget a --id 2 --yes"] {
        let controller = controller_amid_elections().await;
        let ran = Tools::new(controller.address.clone()).run_async(line).await;
        assert_eq!(ran.code, Some(0), "{line}: {ran:?}");
        assert_eq!(controller.asked(own_request::ORDER_GROUP).len(), 2, "{line}");
    }
}
