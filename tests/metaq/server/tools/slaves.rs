//! Commands while a master is gone.

use metaq::proto::body::{BrokerData, ClusterInfo, to_vec};
use metaq::proto::remoting::Response;

use super::{kill, start_broker, start_site};
use crate::support::{ScriptedServer, free_address};

#[test]
fn commands_that_only_read_ask_the_slave() {
    let site = start_site();
    let master = start_broker(&site, "C", "a", 0, &[]);
    let _other = start_broker(&site, "C", "b", 0, &[]);
    site.done("topic create T -q 1");
    site.done("topic create %DLQ%g -q 1 -b a");
    site.done("send %DLQ%g dead");
    site.done("send T 0 1 2 3 -b a");
    let id = site.json("send T 4 -k last -b a")["offsetId"].as_str().unwrap().to_owned();
    site.done("group create g -b a");
    site.done("group reset g T --to 2 -b a --yes");
    let slave = start_broker(&site, "C", "a", 1, &[]);
    site.until(&format!("group lag g -b {} --format {{lag}}", slave.broker()), |ran| ran.out == "3\n");
    site.until(&format!("message find T -k last -b {}", slave.broker()), |ran| ran.code == Some(0));
    site.exits(&format!("mqadmin deleteSubGroup -g g -b {}", slave.broker()), 2, "is a slave of `a`");
    kill(&site, master);

    assert_eq!(site.rows("group lag g", "{broker}:{lag}"), "a:3|b:0");
    site.exits("group lag g", 0, "the master of a is down; this data comes from a slave");
    assert_eq!(site.rows("group list", "{group}:{lag}"), "g:3");
    assert_eq!(site.json("group show g")["lag"], 3);
    assert_eq!(site.rows("topic list", "{topic}:{brokers}"), "T:2");
    assert_eq!(site.json("topic show T")["messages"], 5);
    assert_eq!(site.rows("topic stats T", "{messages}"), "5");
    assert_eq!(site.rows("offset search T --time 1h", "{since}"), "5|0");
    assert_eq!(site.rows("tail T", "{body}"), "0|1|2|3|4");
    assert_eq!(site.rows("message find T -k last", "{body}"), "4");
    assert_eq!(site.json(&format!("message show {id}"))["body"], "4");
    assert_eq!(site.rows("dlq list", "{group}:{messages}"), "g:1");
    assert_eq!(site.rows("dlq show g", "{body}"), "dead");
    assert_eq!(site.rows("cluster config a -k brokerId", "{value}"), "1");
    site.done("txn list");
    site.done("group producers p T");

    site.exits("topic update T --perm r", 3, "made at b, but not at a");
    site.exits("group clone g copy --yes", 3, "a has no master");
    site.exits("group reset g T --to 0 --yes", 3, "broker `a`");
}

/// NameServers keep a master whose host is lost for two minutes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_master_that_is_routed_but_unreachable_is_passed_over() {
    let site = start_site();
    let alive = start_broker(&site, "C", "a", 0, &[]);
    site.done("topic create T -q 1");
    site.done("send T 0 1 2 3 4");
    site.done("group create g");
    site.done("group reset g T --to 2 --yes");
    let broker_addrs = [(0, free_address()), (1, alive.broker().to_string())].into();
    let broker = BrokerData { broker_name: "a".into(), broker_addrs, ..BrokerData::default() };
    let info = to_vec(&ClusterInfo { broker_addr_table: [("a".into(), broker)].into(), ..ClusterInfo::default() });
    let stale = ScriptedServer::start(move |_| Some(Response::success().with_body(info.clone()))).await;
    assert_eq!(site.rows(&format!("group lag g -n {}", stale.address), "{lag}"), "3");
}
