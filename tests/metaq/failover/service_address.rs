//! A group with one address for its clients, and the probe by which a load balancer finds the master.

use std::collections::BTreeMap;

use metaq::env::real;
use metaq::proto::body::{from_slice, TopicRouteData};
use metaq::proto::remoting::{request, Command};

use super::operating::get;
use super::trio::{until, Trio};
use crate::cluster::support::{free_port, Client};

/// The addresses that a foreign client gets for `Orders`.
fn routed(nameserver: &str) -> BTreeMap<i64, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let response = runtime.block_on(async {
        let client = Client::connect(&real::env(), nameserver.parse().unwrap()).await;
        client.get(Command::request(request::GET_ROUTEINFO_BY_TOPIC).with("topic", "Orders")).await
    });
    let mut route: TopicRouteData = from_slice(&response.body).unwrap();
    assert_eq!(route.queue_datas.iter().map(|queues| queues.perm).collect::<Vec<_>>(), [6]);
    route.broker_datas.remove(0).broker_addrs
}

/// Nothing listens at the service address, so whatever works has used the members' own. The members have the lines of
/// Apache's file for controller mode.
#[test]
fn cu_7_routes_keep_the_service_address_and_only_the_master_passes_the_probe() {
    let service = format!("127.0.0.1:{}", free_port());
    let of_apache = ["brokerId=-1", "brokerRole=SLAVE", "allAckInSyncStateSet=true"];
    let mut trio = Trio::new(&[&["metricsExporterType=PROM", "standbyRoutes=true"][..], &of_apache].concat());
    let ports = [0, 1, 2].map(|n| {
        let port = free_port();
        trio.settings.push(format!("metricsPromExporterPort={port}"));
        trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.peers, "--service-address", &service]));
        port
    });
    trio.whole();
    trio.send("a");
    let passes = |n: usize| get(ports[n], "/masterz").starts_with("HTTP/1.1 200");
    let (first, expected) = (trio.master(), BTreeMap::from([(0, service.clone())]));
    until("only the master to pass", || (0..3).all(|n| passes(n) == (n == first)).then_some(()));
    for node in &trio.nodes {
        trio.until(&["cluster", "list"], |ran| ran.out.contains(&node.broker) && !ran.out.contains(&service));
    }

    trio.kill(first);
    let others: Vec<usize> = (0..3).filter(|n| *n != first).collect();
    let second = until("another master to pass", || {
        others.iter().for_each(|n| assert_eq!(routed(&trio.nodes[*n].nameserver), expected));
        others.iter().copied().find(|n| passes(*n))
    });
    trio.send("b");
    assert_eq!(trio.bodies(), ["a", "b"].map(str::to_owned).into());

    // To the last node, this is the same as being cut off.
    trio.kill(others.into_iter().find(|n| *n != second).unwrap());
    let failed = until("the master to fail", || {
        Some(get(ports[second], "/masterz")).filter(|it| it.starts_with("HTTP/1.1 503"))
    });
    assert!(failed.contains("may have been replaced"), "{failed}");
    assert_eq!(routed(&trio.nodes[second].nameserver), expected);
}
