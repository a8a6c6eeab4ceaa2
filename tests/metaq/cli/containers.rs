//! Servers as tests, containers and systemd run them: temporary stores, mapped ports, and readiness.

use std::os::unix::net::UnixDatagram;
use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::proto::body::{TopicRouteData, from_slice};
use metaq::proto::grpc::Status;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, Language, request, response};
use tempfile::TempDir;

use crate::grpc::{plain, sending};
use crate::support::trio::Trio;
use crate::support::{
    ANY, LIMIT, Peer, Server, Tools, free_address, free_port, metaq, pull_command, put, query_route, run, run_command,
    serve,
};

/// A loopback host on which no test listens, as a mapped port is none inside its container.
const ELSEWHERE: &str = "127.0.75.1";

/// The brokers' addresses in the route of `Orders` at the port with this label.
fn routed(server: &Server, label: &str) -> Vec<String> {
    let answer = Peer::connect(server.process.address(label)).get(&query_route("Orders"));
    let route: TopicRouteData = from_slice(&answer.body).unwrap();
    route.broker_datas.into_iter().flat_map(|broker| broker.broker_addrs.into_values()).collect()
}

#[test]
fn a_temporary_broker_has_small_files_and_leaves_none() {
    let folder = TempDir::new().unwrap();
    let stores = || Vec::from_iter(folder.path().read_dir().unwrap().map(|entry| entry.unwrap().path()));
    let up = |flags: &str| {
        let mut command = metaq(&format!("up --temporary --nameserver {ANY} {flags}"));
        command.env("TMPDIR", folder.path());
        command
    };
    let server = Server::spawn(up(&format!("--broker {ANY}")));
    server.done("send Orders book -k key");
    assert_eq!(stores()[0].join("commitlog/00000000000000000000").metadata().unwrap().len(), 16 << 20);

    assert!(run_command(up(&format!("--broker {}", server.broker())), "").says("cannot listen"));
    for lasting in ["--data kept", "--peers 127.0.0.1:1", "--set storePathRootDir=kept"] {
        assert_eq!(run_command(up(lasting), "").code, Some(2), "{lasting}");
    }
    server.stop();
    assert_eq!(stores().len(), 0);
}

#[test]
fn a_pulled_record_has_the_store_host_of_its_consumers_route() {
    let outside = format!("{ELSEWHERE}:7000");
    let server = Server::with(&["--nameserver", &free_address(), "--outside-address", &outside]);
    server.done("topic create Orders -q 1");
    server.done("send Orders book");
    let store_host = |language| {
        let pull = Command { language, ..pull_command("cg", "Orders", 0, Duration::ZERO) };
        let records = Peer::connect(server.broker()).get(&pull).body;
        iterate(&records, BodyCrc::Verify).flatten().map(|it| it.store_host().to_string()).collect::<Vec<_>>()
    };
    assert_eq!(store_host(Language::Cpp), [server.broker().to_string()]);
    assert_eq!(store_host(Language::Cpp), routed(&server, "nameserver"));

    let route = routed(&server, "outside");
    assert_eq!([store_host(Language::Cpp), store_host(Language::Go)], [route.clone(), route]);
    assert_eq!(store_host(Language::Java), [server.broker().to_string()], "its offset ids stay those of the send");
}

#[test]
fn the_outside_port_gives_the_outside_address_of_each_group() {
    let outside = format!("{ELSEWHERE}:7000");
    let server = Server::with(&["--nameserver", &free_address(), "--groups", "2", "--outside-address", &outside]);
    server.done("topic create Orders -q 1");
    assert_eq!(server.process.address("outside").port(), server.process.address("nameserver").port() + 1);
    assert_eq!(routed(&server, "outside"), [outside, format!("{ELSEWHERE}:7100")]);
    assert_eq!(routed(&server, "nameserver")[0], server.broker().to_string());
    assert!(server.run("cluster health").err.ends_with("healthy\n"));

    let registration =
        Peer::connect(server.process.address("outside")).ask(&Command::request(request::REGISTER_BROKER));
    assert_eq!(registration.unwrap().code, response::NO_PERMISSION);
}

#[test]
fn a_mapped_port_can_be_told_after_the_start() {
    let server = Server::with(&["--outside-port", &free_port().to_string()]);
    server.done("topic create Orders -q 1");
    assert!(server.run("cluster health").says("members of broker-a have no outsideAddress"));
    assert!(server.run("cluster config set broker-a outsideAddress=nowhere").says("HOST:PORT"));

    let mapped = format!("localhost:{}", server.broker().port());
    server.done(&format!("cluster config set broker-a outsideAddress={mapped}"));
    assert_eq!(routed(&server, "outside"), [&*mapped]);
    let outside = Tools::new(server.process.address("outside").to_string());
    assert_eq!(outside.rows("cluster list", "{address}"), mapped);
    outside.done("send Orders book");
    assert_eq!(server.rows("tail Orders --from begin", "{body}"), "book");
}

#[test]
fn with_failover_commands_for_topics_work_outside_and_those_for_members_are_refused() {
    let mut trio = Trio::new(&[]);
    for n in 0..3 {
        let mapped = trio.nodes[n].broker.replace("127.0.0.1", "localhost");
        trio.nodes[n].process = Some(trio.up(n, &["--peers", &trio.nameservers, "--outside-address", &mapped]));
    }
    trio.whole();
    let ports = trio.nodes.each_ref().map(|node| node.process.as_ref().unwrap().address("outside"));
    let outside = ports.map(|port| Tools::new(port.to_string()));
    for (tools, topic) in outside.iter().zip(["A", "B", "C"]) {
        tools.until(&["topic", "create", topic, "--replace"], |ran| ran.code == Some(0));
    }
    for line in ["cluster may-stop localhost", "cluster groups", "cluster controllers"] {
        outside[0].fails(line, 1, &["is an outside port"]);
    }
    // The routes and the controllers name the members by different addresses.
    let all = Tools::new(ports.map(|port| port.to_string()).join(";"));
    all.until("cluster health", |ran| ran.code == Some(0) && ran.err.trim_end().ends_with("healthy"));
    assert_eq!(all.rows("cluster list", "{state} {inSet}"), "up yes|up yes|up yes");
}

#[tokio::test]
async fn a_process_reaches_its_brokers_behind_a_mapped_port() {
    let folder = TempDir::new().unwrap();
    let file = put(&folder, "cluster.yaml", "topics: [{name: Orders, queues: 1}]");
    let mapped = format!("{ELSEWHERE}:7000");
    for more in [["--groups", "2"], ["--slaves", "1"]] {
        let grpc = free_address();
        let server =
            Server::with_http(&[&["--advertise", &mapped, "--apply", &file, "--grpc", &grpc], &more[..]].concat());
        assert!(!server.process.log().contains("not in sync"));
        let channel = Channel::connect(&metaq::env::real::env(), &grpc, "client").await.unwrap();
        for body in ["one", "two"] {
            assert_eq!(channel.call(&sending(plain(body)), LIMIT).await.unwrap().status, Some(Status::ok()));
        }
        assert_eq!(server.http().data("GET", "/topics/Orders/messages?last=5", "").as_array().unwrap().len(), 2);
    }
}

#[test]
fn a_command_reaches_a_broker_at_the_address_that_it_was_given() {
    let mapped = format!("{ELSEWHERE}:7000");
    let own = free_address();
    let server = Server::with(&["--broker", &own, "--advertise", &mapped]);
    server.done(&format!("mqadmin updateTopic -b {own} -t Orders"));
    assert_eq!(routed(&server, "nameserver"), [mapped]);
    server.done(&format!("send Orders book -b {own}"));
    assert_eq!(server.rows(&format!("tail Orders -b {own}"), "{body}"), "book");
}

#[test]
fn a_nameserver_names_the_flag_for_its_address() {
    assert!(run("nameserver -n 127.0.0.1:9876").says("`--listen HOST:PORT`"));
}

#[test]
fn ready_needs_no_credentials_and_fails_with_1() {
    let http = free_address();
    let server = Server::with(&["--secure", "--http", &http]);
    assert_eq!(run(&["ready", &http]).code, Some(0));
    server.stop();
    assert_eq!(run(&["ready", &http]).code, Some(1));

    let own = free_address();
    let _alone =
        Server::with(&["--nameserver", &own, "--peers", &format!("{own};{}", free_address()), "--http", &http]);
    let unready = run(&["ready", &http]);
    assert!(unready.code == Some(1) && unready.says("is not ready"), "{unready:?}");
}

#[test]
fn systemd_hears_of_a_start_and_a_variable_without_its_prefix_is_named() {
    for line in [serve::up, serve::broker, serve::nameserver] {
        let folder = TempDir::new().unwrap();
        let socket = folder.path().join("notify");
        let systemd = UnixDatagram::bind(&socket).unwrap();
        systemd.set_read_timeout(Some(LIMIT)).unwrap();
        let mut command = line(&folder.path().join("data"), &[]);
        command.env("NOTIFY_SOCKET", socket).env("autoCreateTopicEnable", "false");
        let server = Server::spawn(command);
        let mut told = [0; 7];
        systemd.recv(&mut told).unwrap();
        assert_eq!(&told, b"READY=1");
        server.process.wait_for("name it METAQ_SET_autoCreateTopicEnable");
    }
}
