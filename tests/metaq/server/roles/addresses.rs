//! What a broker tells others of where it is.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::time::Duration;

use metaq::env::real;
use metaq::proto::message::ids::parse_offset_message_id;
use metaq::proto::message::{BodyCrc, Parsed, parse};
use metaq::proto::remoting::{Command, own_request, request};
use tempfile::TempDir;

use super::update;
use crate::support::{Broker, Client, Cluster, Process, SMALL_FILES, eventually, run, serve, set_flags, text};

#[tokio::test]
async fn a_host_name_is_advertised_as_written() {
    let cluster = Cluster::without_brokers().await;
    let named = cluster.settings("brokerIP1=localhost\n");
    let master = Broker::start(&named).await;
    let slave = Broker::start(&format!("{named}brokerRole=SLAVE\nbrokerId=1\n")).await;
    master.handle().registered().await;
    slave.handle().registered().await;
    let by_name = |address: SocketAddr| format!("localhost:{}", address.port());
    let route = cluster.route("TBW102").await;
    let addresses: Vec<&String> = route.broker_datas[0].broker_addrs.values().collect();
    assert_eq!(addresses, [&by_name(master.address()), &by_name(slave.address())]);

    let client = master.client().await;
    let told = client.get(Command::request(request::EXCHANGE_BROKER_HA_INFO)).await;
    assert_eq!(told.ext("masterHaAddress"), Some(&*by_name(master.handle().ha_address().unwrap())));
    let sent = client.send("Orders", "a", &[]).await;
    assert_eq!(parse_offset_message_id(&sent.message_id).unwrap().0, master.address(), "ids hold numbers");
    eventually(async || slave.handle().ha_status().end > 0).await;

    master.stop().await;
    // It has to know itself among the members, or it would ask itself to leave the old master.
    slave.backend().promote(true, false).await.unwrap();
    slave.handle().registered().await;
    slave.stop().await;
    cluster.wait_route("TBW102", &[]).await;
}

/// Id 0 in a client's route.
async fn routed(cluster: &Cluster) -> Option<String> {
    cluster.route("TBW102").await.broker_datas.pop()?.broker_addrs.remove(&0)
}

#[tokio::test]
async fn requests_move_the_advertised_address_and_no_port() {
    let cluster = Cluster::without_brokers().await;
    let broker = Broker::start(&cluster.settings("")).await;
    broker.handle().registered().await;
    let client = broker.client().await;
    let port = broker.address().port();
    // The first three are what Testcontainers sends.
    for (change, address) in [
        ("brokerIP1=localhost", format!("localhost:{port}")),
        ("listenPort=7000", "localhost:7000".to_owned()),
        ("brokerPermission=6", "localhost:7000".to_owned()),
        ("advertisedPort=7100", "localhost:7100".to_owned()),
    ] {
        let remark = update(&client, change).await.unwrap_or_default();
        assert_eq!(remark.contains("restart required"), change.starts_with("listenPort"), "{change}: {remark}");
        assert_eq!(routed(&cluster).await, Some(address), "{change}");
    }
    broker.client().await.send("Orders", "a", &[]).await;
    let rivals =
        Client::connect(cluster.nameserver()).await.get(Command::request(own_request::GET_UNROUTED_BROKERS)).await;
    assert_eq!(rivals.body, b"[]", "a former address is no other broker");

    assert_eq!(update(&client, "serviceAddress=localhost:7200").await, None);
    eventually(async || routed(&cluster).await.filter(|address| address == "localhost:7200")).await;
    broker.stop().await;
    cluster.wait_route("TBW102", &[]).await;
}

#[tokio::test]
async fn a_flag_gives_the_advertised_address() {
    let cluster = Cluster::without_brokers().await;
    let directory = TempDir::new().unwrap();
    let flags = ["-n", &cluster.nameserver(), "--advertise", "127.0.0.2:7000"];
    let broker = Process::spawn(serve::broker(directory.path(), &flags));
    let listens = broker.address("broker");
    assert_eq!(eventually(async || routed(&cluster).await).await, "127.0.0.2:7000");
    let sent = Client::connect(listens).await.send("Orders", "a", &[]).await;
    assert_eq!(parse_offset_message_id(&sent.message_id).unwrap().0.to_string(), "127.0.0.2:7000");
    broker.stop();

    for (wrong, says) in
        [("a", "HOST:PORT"), ("a:0", "HOST:PORT"), ("0.0.0.0:1", "wildcard"), ("fd00::5:1", "brackets")]
    {
        for flag in ["--advertise", "--service-address"] {
            let refused = run(&["broker", "-p", flag, wrong]);
            assert!(refused.code == Some(2) && refused.says(says), "{flag} {wrong}: {refused:?}");
        }
    }
}

#[test]
fn a_node_waits_for_its_own_name_and_can_be_stopped_meanwhile() {
    let directory = TempDir::new().unwrap();
    // The resolver refuses an empty label without asking a server.
    let mut node = Process::spawn(serve::up(directory.path(), &["--advertise", "not..yet:10911"]));
    node.line_with("for this broker's own name `not..yet`");
    node.stop();
}

#[test]
fn a_node_that_advertises_ipv6_and_listens_on_ipv4_warns() {
    let directory = TempDir::new().unwrap();
    let warning =
        Process::spawn(serve::up(directory.path(), &["--set", "brokerIP1=::1"])).line_with("listens on IPv4 only");
    assert!(warning.contains("--broker [::]:"), "{warning}");
}

#[tokio::test]
async fn a_broker_with_an_ipv6_address_serves_both_families() {
    if TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_err() {
        return eprintln!("not run: this machine has no IPv6");
    }
    let directory = TempDir::new().unwrap();
    let mut args = vec!["broker", "--data", text(directory.path()), "--set", "brokerIP1=::1", "--set", "listenPort=0"];
    args.extend(set_flags(&SMALL_FILES));
    args.push("--set=authenticationEnabled=false");
    let mut broker = Process::start(&args);
    let line = broker.line("broker ");
    let port = line.rsplit(':').next().unwrap().parse().unwrap();
    assert!(line.starts_with("[::]:") && line.ends_with(&format!("clients are told [::1]:{port}")), "{line}");
    broker.line("ready");
    for (offset, ip) in [Ipv6Addr::LOCALHOST.into(), Ipv4Addr::LOCALHOST.into()].into_iter().enumerate() {
        let client = Client::connect(SocketAddr::new(ip, port)).await;
        client.send("Orders", "a", &[]).await;
        let pulled = client.pull("cg", "Orders", offset as i64, Duration::from_secs(20)).await;
        let Ok(Parsed::Record(record)) = parse(&pulled.body, BodyCrc::Verify) else { panic!("{pulled:?}") };
        assert_eq!(record.born_host().ip(), ip, "an IPv4 peer is stored as IPv4");
    }
    broker.stop();
}

#[test]
fn the_own_address_is_one_of_this_machine() {
    let own = real::env().net.own_address();
    assert!(!own.is_unspecified() && TcpListener::bind((own, 0)).is_ok(), "{own}");
}
