//! A port whose NameServer restarts, or does not respond.

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::security::SecurityConfig;
use metaq::env::real;
use metaq::proto::remoting::Response;
use tempfile::TempDir;

use super::*;
use crate::support::{ScriptedServer, route};

/// A broker with the topic `Orders`, and a connection to its port.
async fn broker_of(nameserver: &str) -> (Broker, Channel) {
    let port = free_port();
    let broker = Broker::start(&format!("namesrvAddr={nameserver}\ngrpcServerPort={port}")).await;
    broker.client().await.get(create_topic(TOPIC, 1, "")).await;
    let grpc = Channel::connect(&broker.env, &format!("127.0.0.1:{port}"), "c1").await.unwrap();
    (broker, grpc)
}

async fn code_of<T: Rpc>(grpc: &Channel, request: &T) -> i32 {
    status_of(grpc, T::METHOD.name(), frame::encode(request)).await.code
}

fn knows_nothing(asked: &Command) -> Option<Response> {
    match asked.code {
        request::GET_ROUTEINFO_BY_TOPIC => {
            Some(Response::error(metaq::proto::remoting::response::TOPIC_NOT_EXIST, "no"))
        }
        _ => Some(Response::success()),
    }
}

#[tokio::test]
async fn a_broker_serves_its_own_queues_whatever_nameservers_say() {
    let is_silent = |asked: &Command| (asked.code != request::GET_ROUTEINFO_BY_TOPIC).then(Response::success);
    for nameserver in [ScriptedServer::start(knows_nothing).await, ScriptedServer::start(is_silent).await] {
        let (_broker, grpc) = broker_of(&nameserver.address).await;
        assert_eq!(grpc.call(&routing(TOPIC), LIMIT).await.unwrap().message_queues.len(), 1);
        assert_eq!(code_of(&grpc, &sending(plain("a"))).await, code::OK);
        assert_eq!(bodies(&grpc.receive(&receiving(TOPIC, "broker-a"), LIMIT).await.unwrap().1), ["a"]);
        assert_ne!(code_of(&grpc, &routing("Missing")).await, code::OK);
    }
}

#[tokio::test]
async fn a_nameserver_that_is_cut_off_brings_back_no_topic_that_most_others_lack() {
    let first = ScriptedServer::start(knows_nothing).await;
    let second = ScriptedServer::start(knows_nothing).await;
    let former_master = ScriptedServer::start(knows_nothing).await;
    let stale = to_vec(&route([("broker-b", 0, former_master.address.as_str())].into_iter()));
    let cut_off = ScriptedServer::start(move |asked| match asked.ext("topic") {
        Some("Deleted") => Some(Response::success().with("mayBeStale", "true").with_body(stale.clone())),
        _ => knows_nothing(asked),
    })
    .await;
    let (_broker, grpc) = broker_of(&[cut_off.address, first.address, second.address].join(";")).await;
    // The stale route is served for a while if the others respond late.
    eventually(async || code_of(&grpc, &routing("Deleted")).await == code::TOPIC_NOT_FOUND).await;
}

#[tokio::test]
async fn a_broker_without_a_route_takes_no_key_of_another_replica_group() {
    let nameserver = ScriptedServer::start(knows_nothing).await;
    let (broker, grpc) = broker_of(&nameserver.address).await;
    broker.client().await.get(create_topic("Fifo", 1, "+message.type=FIFO,+key.queues=broker-a:1;broker-b:1")).await;
    let mut codes = std::collections::BTreeSet::new();
    for key in 0..16 {
        let grouped = message("x", |system| system.message_group = Some(format!("key-{key}")));
        codes.insert(code_of(&grpc, &sending(to("Fifo", grouped))).await);
    }
    assert_eq!(codes, [code::OK, code::HA_NOT_AVAILABLE].into());
}

#[tokio::test]
async fn a_restart_of_the_nameserver_fails_no_send_and_its_routes_return_at_once() {
    let env = real::env();
    let folder = TempDir::new().unwrap();
    let address = ([127, 0, 0, 1], free_port()).into();
    let start = async || {
        NameServerHandle::start(
            &env,
            Default::default(),
            &SecurityConfig::default(),
            address,
            folder.path(),
            Beside::default(),
        )
        .await
        .unwrap()
    };
    let nameserver = start().await;
    // Within the limit of this test, no periodic registration comes.
    let (_broker, grpc) = broker_of(&format!("{address}\nregisterNameServerPeriod=60000")).await;
    assert_eq!(code_of(&grpc, &sending(plain("before"))).await, code::OK);

    nameserver.stop().await;
    assert_eq!(code_of(&grpc, &sending(plain("meanwhile"))).await, code::OK);
    let _nameserver = start().await;
    let admin = metaq::client::Client::new(&address.to_string()).unwrap().admin();
    eventually(async || {
        assert_eq!(code_of(&grpc, &sending(plain("after"))).await, code::OK);
        admin.route(TOPIC).await.ok()
    })
    .await;
}
