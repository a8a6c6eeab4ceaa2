//! What a server does for a caller is judged by the caller's address.

use std::net::SocketAddr;

use metaq::client::grpc::Channel;
use metaq::env::{Credentials, real};
use metaq::proto::grpc::code::{OK, UNAUTHORIZED};
use metaq::proto::remoting::{Command, request, response};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::{TcpListener, TcpSocket};

use super::members::{nameserver, slave_of};
use super::{INNER, LONG, PROTECTED, User, about_user, policy, protected};
use crate::grpc::{plain, sending};
use crate::support::trio::Trio;
use crate::support::{Broker, Client, Cluster, Server, eventually, free_address, free_port, put, send_command};

/// An address that leads one connection to `server`, which sees it come from 127.0.0.`host`.
async fn from(host: u8, server: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, host], 0).into()).unwrap();
    let address = listener.local_addr().unwrap();
    let mut onward = socket.connect(server).await.unwrap();
    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut listener.accept().await?.0, &mut onward).await });
    address
}

/// The code of a gRPC send to `Orders`.
async fn send(host: u8, port: SocketAddr, user: Option<&Credentials>) -> i32 {
    let address = from(host, port).await.to_string();
    let id = format!("client-{host}");
    let channel = Channel::connect(&real::env(), &address, &id).await.unwrap().signed_by(user);
    channel.call(&sending(plain("book")), LONG).await.unwrap().status.unwrap().code
}

/// The first has the gRPC port, the second has `Orders`.
async fn two_masters(settings: &str) -> (Cluster, [Broker; 2], SocketAddr) {
    let cluster = Cluster::without_brokers().await;
    let settings = cluster.settings(settings);
    let entrance = Broker::start(&format!("{settings}\ngrpcServerPort={}", free_port())).await;
    let owner = Broker::start(&format!("{settings}\nbrokerName=broker-b")).await;
    User::of(&owner, "admin").await.get(send_command("Orders", "the first", &[])).await;
    let admin = cluster.client().admin();
    let port = entrance.handle().grpc_address().unwrap();
    eventually(async || admin.route("Orders").await.ok()).await;
    (cluster, [entrance, owner], port)
}

#[tokio::test]
async fn another_master_judges_a_grpc_call_by_the_clients_address() {
    for (inner, if_only_from_there) in [(INNER, OK), ("", UNAUTHORIZED)] {
        let (_cluster, [entrance, owner], port) = two_masters(&format!("{PROTECTED}{inner}")).await;
        User::of(&entrance, "admin").await.creates(&entrance, "shop", &["Allow Pub Topic:Orders"]).await;
        let admin = User::of(&owner, "admin").await;
        let shop = admin.creates(&owner, "shop", &["Allow Pub Topic:Orders 127.0.0.9"]).await.credentials;
        let codes = async || [send(9, port, Some(&shop)).await, send(8, port, Some(&shop)).await];
        assert_eq!(codes().await, [if_only_from_there, UNAUTHORIZED]);
        admin.get(policy("shop", &["Allow Pub Topic:Orders", "Deny Pub Topic:Orders 127.0.0.9"])).await;
        assert_eq!(codes().await, [UNAUTHORIZED, OK]);
        admin.get(policy("shop", &["Allow Pub Topic:Orders 127.0.0.1"])).await;
        assert_eq!(codes().await, [UNAUTHORIZED; 2], "the broker's own address grants nothing");
    }
}

#[tokio::test]
async fn whitelists_hold_for_a_forwarded_call_and_not_for_a_claim() {
    let folder = TempDir::new().unwrap();
    let accounts = "globalWhiteRemoteAddresses: [127.0.0.9]\naccounts:\n";
    let admin = "- {accessKey: admin, secretKey: secret of admin, admin: true}\n";
    let shop = "- {accessKey: shop, secretKey: secret of shop, whiteRemoteAddress: 127.0.0.8, defaultTopicPerm: PUB}\n";
    let file = put(folder.path(), "plain_acl.yml", [accounts, admin, shop].concat());
    let (_cluster, [_entrance, owner], port) = two_masters(&format!("{INNER}aclEnable=true\naclFile={file}")).await;
    let shop = User::with(&owner, "shop", "none").await;
    assert_eq!([send(9, port, None).await, send(8, port, Some(&shop.credentials)).await], [OK; 2]);
    for address in ["127.0.0.9:1", "127.0.0.8:1"] {
        shop.refused(send_command("Orders", "x", &[]).with("callerAddr", address), "secret is wrong").await;
    }
}

#[tokio::test]
async fn an_address_that_a_user_claims_can_only_take_rights_away() {
    let data = TempDir::new().unwrap();
    let (nameserver, found) = nameserver(&data, INNER).await;
    let (broker, admin) = protected(&format!("{INNER}{found}")).await;
    broker.handle().registered().await;
    let entries = ["Allow All Topic:There 127.0.0.9", "Allow All Topic:Here", "Deny All Topic:Here 127.0.0.9"];
    let credentials = admin.creates(&broker, "shop", &entries).await.credentials;
    for (server, code) in
        [(broker.address(), request::DELETE_TOPIC_IN_BROKER), (nameserver.address(), request::DELETE_TOPIC_IN_NAMESRV)]
    {
        let shop = User { client: Client::connect(server).await, credentials: credentials.clone() };
        let delete = |topic, caller| Command::request(code).with("topic", topic).with("callerAddr", caller);
        shop.refused(delete("There", "127.0.0.9:1"), "Delete on").await;
        shop.refused(delete("There", "127.0.0.9:1").with("callerVoucher", "AAAA"), "Delete on").await;
        shop.refused(delete("Here", "127.0.0.9:1"), "Delete on").await;
        shop.get(delete("Here", "127.0.0.8:1")).await;
        assert!(shop.ask(delete("Here", "nowhere")).await.remark.unwrap().contains("is not IP:PORT"));
    }
}

#[tokio::test]
async fn a_slave_passes_a_change_of_users_on_with_the_callers_address() {
    let data = TempDir::new().unwrap();
    let (_nameserver, found) = nameserver(&data, INNER).await;
    let (master, admin) = protected(&format!("{INNER}{found}")).await;
    let credentials = admin.creates(&master, "ops", &["Allow Update Cluster:* 127.0.0.9"]).await.credentials;
    master.handle().registered().await;
    let slave = slave_of(&master, 1, &format!("{PROTECTED}{INNER}{found}")).await;
    let ops = User { client: Client::connect(from(9, slave.address()).await).await, credentials };
    let create = about_user(request::AUTH_CREATE_USER, "new", json!({ "password": "secret of new" }));
    eventually(async || ops.ask(create.clone()).await.code == response::SUCCESS).await;
    assert!(!admin.get(about_user(request::AUTH_GET_USER, "new", json!({}))).await.body.is_empty());
}

#[tokio::test]
async fn every_grpc_port_of_a_failover_group_judges_by_the_clients_address() {
    let mut trio = Trio::start(&PROTECTED.trim().lines().chain(INNER.lines()).collect::<Vec<_>>());
    let secret = put(trio.directory.path(), "admin", "secret of admin");
    trio.tools.connection = ["--user", "admin", "--secret-file", &secret].map(str::to_owned).into();
    trio.send("the first");
    let shop = Credentials::new("shop", trio.done(&["user", "create", "shop"]).trim());
    trio.done(&["acl", "grant", "shop", "Pub", "Topic:Orders", "--from", "127.0.0.9"]);
    for port in trio.nodes.iter().map(|node| node.grpc.parse().unwrap()) {
        eventually(async || send(9, port, Some(&shop)).await == OK).await;
        assert_eq!(send(8, port, Some(&shop)).await, UNAUTHORIZED);
    }
}

#[tokio::test]
async fn an_entry_with_addresses_is_refused_while_a_load_balancer_hides_them() {
    for (proxies, holds) in [("", false), ("192.0.2.1", true), ("none", true)] {
        let (broker, admin) = protected(&format!("serviceAddress=mq:10911\nproxyProtocolAddresses={proxies}")).await;
        admin.creates(&broker, "shop", &["Allow Pub Topic:*"]).await;
        for entry in ["Deny Pub Topic:Orders 10.9.0.0/16", "Allow Sub Topic:Orders 10.0.0.0/8"] {
            let answer = admin.ask(policy("shop", &[entry])).await;
            assert_eq!(answer.code == response::SUCCESS, holds, "{entry}: {:?}", answer.remark);
            assert!(holds || answer.remark.unwrap().contains("proxyProtocolAddresses"));
        }
    }
}

#[test]
fn health_warns_of_an_older_entry_whose_addresses_a_load_balancer_hides() {
    let folder = TempDir::new().unwrap();
    let before = Server::in_directory(folder.path(), &[]);
    before.done("user create shop");
    before.done("acl grant shop Pub,Sub Topic:Orders --deny --from 10.9.0.0/16");
    assert!(!before.run("cluster health").says("name addresses"));
    before.stop();

    let address = free_address();
    let up = Server::in_directory(folder.path(), &["--broker", &address, "--service-address", &address]);
    up.until("cluster health", |ran| ran.says("rights of user shop name addresses"));
    up.exits("acl grant shop Pub Topic:Bills --deny --from 10.9.0.0/16", 1, "cannot hold");
    up.done("acl grant shop Get Topic:Orders");
    up.done("acl revoke shop Pub,Sub Topic:Orders --deny");
    assert!(!up.run("cluster health").says("name addresses"));
}

#[test]
fn a_revoke_lifts_only_the_denial_that_it_names() {
    let server = Server::start();
    server.done("user create shop");
    for from in [" --from 10.1.0.0/16,10.2.0.0/16", " --from 10.9.0.0/16", ""] {
        server.done(&format!("acl grant shop Sub Topic:Orders --deny{from}"));
    }
    let revoke = "acl revoke shop Sub Topic:Orders --deny";
    server.exits(revoke, 1, "several Deny entries");
    server.exits(&format!("{revoke} --from 10.1.0.0/16"), 1, "has no such entry");
    server.done(&format!("{revoke} --from 10.2.0.0/16,10.1.0.0/16"));
    server.done(&format!("{revoke} --from anywhere"));
    assert_eq!(server.rows("acl list shop", "{decision} {from}"), "Deny 10.9.0.0/16");
}
