//! What an operator sees of a cluster with failover, and does to it: commands, probes, metrics and `mqadmin`'s requests.

use metaq::proto::remoting::{Command, request};
use serde_json::{Value, json};

use crate::support::trio::{NAME, Trio, overview};
use crate::support::{Client, HttpPort, eventually_blocking, free_port};

#[test]
#[ignore = "long tier"]
fn an_operator_sees_and_steers_the_group() {
    let mut trio = Trio::new(&["metricsExporterType=PROM"]);
    let ports = [0, 1, 2].map(|n| {
        let port = free_port();
        trio.settings.push(format!("metricsPromExporterPort={port}"));
        trio.start_node(n);
        HttpPort(format!("127.0.0.1:{port}"))
    });
    let group = trio.whole();
    for port in &ports {
        eventually_blocking(|| port.get("/readyz").status == 200);
    }
    let warns = |row: &str| row.starts_with("warning");
    trio.until(&["cluster", "health"], |ran| ran.code == Some(0) && !ran.out.lines().any(warns));
    let roles = trio.json(&["cluster", "controllers"]);
    assert_eq!(rows(&roles).map(|row| row["role"] == "leader").filter(|leads| *leads).count(), 1, "{roles}");
    let master = row(&trio, |row| row["role"] == "master");
    let shown = ["id", "memberId", "epoch", "inSync"].map(|key| master[key].clone());
    assert_eq!(shown, [json!(0), json!(group.master), json!(group.epoch), json!("2 of 2")]);
    let metrics = ports[trio.master()].get("/metrics").body;
    for (series, value) in
        [("metaq_failover_master{", " 1"), ("metaq_slaves_in_sync{", " 2"), ("metaq_controller_voter", " 1")]
    {
        assert!(metrics.lines().any(|line| line.starts_with(series) && line.ends_with(value)), "{series}\n{metrics}");
    }

    let old = group.master.unwrap();
    let id = group.trusted().find(|id| Some(*id) != group.master).unwrap();
    trio.exits(&["broker", "promote", NAME, "--id", &old.to_string(), "--yes"], 0, "is the master");
    trio.exits(&["broker", "forget", NAME, "--id", &id.to_string(), "--yes"], 1, "is running");
    trio.exits(&["broker", "manual", "broker-b", "--yes"], 1, "did you mean `broker-a`");
    trio.done(&["broker", "promote", NAME, "--id", &id.to_string(), "--yes"]);
    let group = trio.whole();
    assert_eq!(group.master, Some(id));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(as_mqadmin(&trio, id, old));

    // The node that does not lead the controllers goes, so that no election of theirs takes time.
    let group = trio.whole();
    let leads = |n: usize| overview(&trio.nodes[n].nameserver).unwrap().leads;
    let lost = (0..3).find(|n| *n != trio.master() && !leads(*n)).unwrap();
    let id = *group.members.iter().find(|(_, member)| member.address == trio.nodes[lost].broker).unwrap().0;
    trio.kill(lost);
    let way_out = format!("metaq broker forget {NAME} --id {id}");
    let health = trio.until(&["cluster", "health"], |ran| ran.out.contains(&way_out));
    assert_eq!(health.code, Some(0), "one node less is a warning: {health:?}");
    let absent = row(&trio, |row| row["memberId"] == id);
    assert_eq!([&absent["state"], &absent["inSet"]], [&json!("down"), &json!(false)]);
    trio.exits(&["broker", "promote", NAME, "--id", &id.to_string(), "--force", "--yes"], 1, "is down");
    trio.done(&["broker", "forget", NAME, "--id", &id.to_string(), "--yes"]);
    trio.exits(&["broker", "forget", NAME, "--id", &id.to_string(), "--yes"], 0, "any more");
    assert_eq!(rows(&trio.json(&["cluster", "list"])).count(), 2);

    let last = (0..3).find(|n| *n != trio.master() && *n != lost).unwrap();
    trio.kill(trio.master());
    trio.until(&["cluster", "health"], |ran| ran.code == Some(1) && ran.out.contains("no controller leads a majority"));
    eventually_blocking(|| ports[last].get("/readyz").status == 503);
}

#[test]
fn a_member_can_be_forgotten_right_after_its_stop() {
    let mut trio = Trio::start(&[]);
    let group = trio.whole();
    // An election of the controllers would make the command wait anyway.
    let leads = |n: usize| overview(&trio.nodes[n].nameserver).unwrap().leads;
    let stopped = (0..3).find(|n| *n != trio.master() && !leads(*n)).unwrap();
    let id = *group.members.iter().find(|(_, member)| member.address == trio.nodes[stopped].broker).unwrap().0;
    trio.stop(stopped);
    trio.done(&["broker", "forget", NAME, "--id", &id.to_string(), "--yes"]);
    assert!(!trio.group_when(|_| true).members.contains_key(&id));
}

#[test]
fn a_controller_is_not_removed_if_half_of_the_remaining_ones_are_down() {
    let mut trio = Trio::start(&[]);
    let lost = (0..3).find(|n| overview(&trio.nodes[*n].nameserver).is_some_and(|it| !it.leads)).unwrap();
    trio.kill(lost);
    let [down, running, other] = [0, 1, 2].map(|n| trio.nodes[(lost + n) % 3].nameserver.as_str());
    eventually_blocking(|| {
        let leading = [running, other].into_iter().filter_map(overview).find(|it| it.leads)?;
        leading.controllers.into_iter().find(|it| it.address == down && it.reached == Some(false))
    });
    trio.until(&["cluster", "controllers", "--remove", running, "--yes"], |ran| {
        assert_ne!(ran.code, Some(0), "{ran:?}");
        ran.says("no majority of the remaining controllers")
    });
    assert_eq!(eventually_blocking(|| overview(other)).controllers.len(), 3);
}

/// The requests of Apache's five commands. They make member `next` the master.
async fn as_mqadmin(trio: &Trio, master: u64, next: u64) {
    let body = |answer: Command| serde_json::from_slice::<Value>(&answer.body).unwrap();
    let metadata = Client::connect(&trio.nodes[0].nameserver)
        .await
        .get(Command::request(request::CONTROLLER_GET_METADATA_INFO))
        .await;
    assert_eq!(metadata.ext("peers").unwrap().matches(';').count(), 3);
    let leader = Client::connect(metadata.ext("controllerLeaderAddress").unwrap()).await;

    let sets = Command::request(request::CONTROLLER_GET_SYNC_STATE_DATA).with_body(json!([NAME, "other"]).to_string());
    let table = body(leader.get(sets).await)["replicasInfoTable"].take();
    assert_eq!((&table[NAME]["masterBrokerId"], rows(&table[NAME]["inSyncReplicas"]).count()), (&json!(master), 3));
    let broker = Client::connect(table[NAME]["masterAddress"].as_str().unwrap()).await;
    let epochs = body(broker.get(Command::request(request::GET_BROKER_EPOCH_CACHE)).await);
    assert_eq!(rows(&epochs["epochList"]).last().unwrap()["epoch"], table[NAME]["masterEpoch"]);

    let named = |code| Command::request(code).with("brokerName", NAME).with("clusterName", "DefaultCluster");
    let elect = named(request::CONTROLLER_ELECT_MASTER).with("brokerId", &next.to_string());
    let clean = named(request::CLEAN_BROKER_DATA);
    for (command, code, says) in [
        (named(1012), 3, "only metaq's brokers"),
        (elect.clone(), 3, "only metaq's brokers"),
        (clean.clone(), 2009, "name the members"),
        (clean.clone().with("brokerControllerIdsToClean", "x"), 2005, "not a list of ids"),
        (clean.with("brokerControllerIdsToClean", &next.to_string()), 2009, "stop it first"),
    ] {
        let answer = leader.ask(command).await;
        assert!(answer.code == code && answer.remark.as_ref().is_some_and(|it| it.contains(says)), "{answer:?}");
    }
    let elected = leader.get(elect.with("designateElect", "true")).await;
    assert_eq!(elected.ext("masterBrokerId"), Some(next.to_string().as_str()));
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().unwrap().iter()
}

/// The row of `cluster list` that is `so`.
fn row(trio: &Trio, so: impl Fn(&Value) -> bool) -> Value {
    let list = trio.json(&["cluster", "list"]);
    let found = rows(&list).find(|row| so(row)).cloned();
    found.unwrap_or_else(|| panic!("{list}"))
}
