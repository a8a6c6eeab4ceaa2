//! A group with one address for its clients, and the probe by which a load balancer finds the master.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::body::{TopicRouteData, from_slice};
use metaq::proto::remoting::{Command, Language, response};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::support::trio::Trio;
use crate::support::{
    Client, HttpPort, bodies, eventually, eventually_blocking, free_address, free_port, messages, pull_command,
    query_route,
};

/// Over a new connection.
fn ask(address: &str, command: Command) -> Command {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { Client::connect(address).await.ask(command).await })
}

/// The addresses that a foreign client gets for `Orders`.
fn routed(nameserver: &str) -> BTreeMap<i64, String> {
    let response = ask(nameserver, query_route("Orders"));
    assert_eq!(response.code, response::SUCCESS, "{:?}", response.remark);
    let mut route: TopicRouteData = from_slice(&response.body).unwrap();
    assert_eq!(route.queue_datas.iter().map(|queues| queues.perm).collect::<Vec<_>>(), [6]);
    route.broker_datas.remove(0).broker_addrs
}

/// Nothing listens at the service address, so whatever works has used the members' own. The members have the lines of
/// Apache's file for controller mode.
#[test]
fn routes_keep_the_service_address_and_only_the_master_passes_the_probe() {
    let service = free_address();
    let of_apache = ["brokerId=-1", "brokerRole=SLAVE", "allAckInSyncStateSet=true"];
    let mut trio = Trio::new(&[&["metricsExporterType=PROM", "standbyRoutes=true"][..], &of_apache].concat());
    let ports = [0, 1, 2].map(|n| {
        let port = free_port();
        trio.settings.push(format!("metricsPromExporterPort={port}"));
        trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.nameservers, "--service-address", &service]));
        HttpPort(format!("127.0.0.1:{port}"))
    });
    trio.whole();
    trio.send("a");
    let passes = |n: usize| ports[n].get("/masterz").status == 200;
    let first = trio.master();
    let expected = BTreeMap::from([(0, service.clone())]);
    eventually_blocking(|| (0..3).all(|n| passes(n) == (n == first)));
    for node in &trio.nodes {
        trio.until(&["cluster", "list"], |ran| ran.out.contains(&node.broker) && !ran.out.contains(&service));
    }

    trio.kill(first);
    let others: Vec<usize> = (0..3).filter(|n| *n != first).collect();
    let second = eventually_blocking(|| {
        others.iter().for_each(|n| assert_eq!(routed(&trio.nodes[*n].nameserver), expected));
        others.iter().copied().find(|n| passes(*n))
    });
    trio.send("b");
    assert_eq!(trio.bodies(), ["a", "b"].map(str::to_owned).into());

    // A push consumer's first pull at the new master comes before its heartbeat.
    let master = trio.nodes[second].broker.clone();
    let pull = |language, queue_id: i32| {
        let pull = pull_command("billing", "Orders", 0, Duration::ZERO).with("sysFlag", "0");
        ask(&master, Command { language, ..pull.with("queueId", queue_id.to_string().as_str()) })
    };
    let pulled: Vec<_> = (0..4).flat_map(|queue_id| messages(&pull(Language::Java, queue_id).body)).collect();
    assert!(bodies(&pulled).contains(&"b"), "{:?}", bodies(&pulled));
    assert_eq!(pull(Language::Go, 0).code, response::SUBSCRIPTION_NOT_EXIST);

    // A master that refuses sends stays ready: consumers have no other address.
    let refuse = ["cluster", "config", "set", &master, "startAcceptSendRequestTimeStamp=9999999999999"];
    trio.until(&refuse, |ran| ran.code == Some(0));
    trio.until(&["cluster", "health"], |ran| ran.out.contains("unable to service"));
    eventually_blocking(|| ports[second].get("/readyz").status == 200);

    // To the last node, this is the same as being cut off.
    trio.kill(others.into_iter().find(|n| *n != second).unwrap());
    let failed = eventually_blocking(|| Some(ports[second].get("/masterz")).filter(|it| it.status == 503));
    assert!(failed.body.contains("may have been replaced"), "{failed:?}");
    assert_eq!(routed(&trio.nodes[second].nameserver), expected);
    let is_sent_on =
        |response: Command| response.remark.is_some_and(|remark| remark.contains("cut off from its group"));
    eventually_blocking(|| is_sent_on(pull(Language::Java, 0)));
}

/// Leads a port's connections to `target`. They end when this future is dropped.
async fn forward(port: TcpListener, target: String) {
    let mut connections = JoinSet::new();
    while let Ok((mut client, _)) = port.accept().await {
        let target = target.clone();
        connections.spawn(async move {
            let mut server = TcpStream::connect(target).await?;
            tokio::io::copy_bidirectional(&mut client, &mut server).await
        });
    }
}

/// A member that is not cut off may hold the pull.
async fn sends_client_on(address: &str) -> bool {
    let client = Client::connect(address).await;
    let pull = pull_command("billing", "Orders", 0, Duration::ZERO);
    let response = client.handle.call(&*client.env.clock, pull, Duration::from_millis(500)).await;
    response.is_ok_and(|response| response.remark.is_some_and(|remark| remark.contains("cut off from its group")))
}

/// The members advertise forwarded request ports, and replicate directly. All three ports close, so no election helps.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn slaves_that_get_the_log_but_cannot_reach_the_masters_request_port_send_their_clients_on() {
    let service = free_address();
    let mut trio = Trio::new(&[]);
    let listened = trio.nodes.each_ref().map(|node| node.broker.clone());
    let mut forwarded = JoinSet::new();
    for (n, target) in listened.iter().enumerate() {
        let advertised = free_address();
        forwarded.spawn(forward(TcpListener::bind(&advertised).await.unwrap(), target.clone()));
        let flags = ["--peers", &trio.nameservers, "--service-address", &service, "--advertise", &advertised];
        let process = trio.up(n, &flags);
        trio.nodes[n].process = Some(process);
        trio.nodes[n].broker = advertised;
    }
    trio.whole();

    forwarded.shutdown().await;
    eventually(async || {
        let mut sending_on = 0;
        for address in &listened {
            sending_on += usize::from(sends_client_on(address).await);
        }
        sending_on >= 2
    })
    .await;
}

#[test]
fn health_fails_if_the_service_address_leads_to_another_cluster() {
    let mut former = Trio::new(&[]);
    let service = format!("serviceAddress={}", former.nodes[0].broker);
    former.settings.push(service.clone());
    former.start_all();
    let trio = Trio::start(&[&service]);
    former.whole();
    trio.until("cluster health", |ran| ran.code == Some(1) && ran.says("leads to another cluster"));
}
