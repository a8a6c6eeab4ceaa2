//! The port itself: its flag, TLS, the PROXY header, and headers that `h2` would refuse.

use metaq::client::{ClientOptions, TlsOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::*;
use crate::support::{ANY, Process, serve};

#[tokio::test]
async fn up_names_its_port_before_it_is_ready_and_a_taken_one_stops_the_start() {
    let data = tempfile::tempdir().unwrap();
    let first = data.path().join("1");
    let second = data.path().join("2");
    let mut process = Process::spawn(serve::up(&first, &["--grpc", ANY]));
    let address = process.line("grpc        ");
    process.line("ready");
    let grpc = Channel::connect(&metaq::env::real::env(), &address, "c1").await.unwrap();
    assert_eq!(grpc.call(&routing(TOPIC), LIMIT).await.unwrap().status.unwrap().code, code::TOPIC_NOT_FOUND);

    let ended = Process::spawn(serve::up(&second, &["--grpc", &address])).ended();
    assert!(ended.code != Some(0) && ended.says(&format!("cannot listen on {address} (--grpc)")), "{ended:?}");
}

#[tokio::test]
async fn tls_and_plain_text_share_the_port_as_the_mode_says() {
    for (mode, expected) in [("permissive", [true, true]), ("enforcing", [false, true]), ("disabled", [true, false])] {
        let broker = Broker::start(&format!("grpcServerPort={}\ntls.server.mode={mode}", free_port())).await;
        let address = broker.handle().grpc_address().unwrap().to_string();
        let is_served = async |options| match Channel::connect_with(&broker.env, &address, "c1", options).await {
            Ok(grpc) => grpc.call(&routing(TOPIC), LIMIT).await.is_ok(),
            Err(_) => false,
        };
        let tls = ClientOptions::new().tls(TlsOptions::new().insecure());
        assert_eq!([is_served(ClientOptions::new()).await, is_served(tls).await], expected, "{mode}");
    }
}

#[tokio::test]
async fn a_call_behind_a_proxy_header_with_a_list_as_its_authority_is_served() {
    let scene = Scene::start(Topics::Local, "proxyProtocolAddresses=127.0.0.1").await;
    let http2 = |kind: u8, flags: u8, stream: u8, payload: &[u8]| {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags, 0, 0, 0, stream], payload].concat()
    };
    let path = format!("{PATH_PREFIX}Heartbeat");
    let mut block = b"\x83\x86".to_vec();
    let headers = [
        (":authority", "10.0.0.1:8081,10.0.0.2:8081"),
        (":path", &path),
        ("content-type", "application/grpc"),
        ("x-mq-client-id", "py"),
    ];
    for (name, value) in headers {
        block.extend([&[0x40, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat());
    }
    let heartbeat = HeartbeatRequest { group: Resource::named(GROUP), client_type: client_type::SIMPLE_CONSUMER };
    let bytes = [
        b"PROXY TCP4 10.1.2.3 10.0.0.1 4000 8081\r\nPRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
        http2(4, 0, 0, b""),
        http2(1, 4, 1, &block),
        http2(0, 1, 1, &frame::encode(&heartbeat)),
    ];
    let mut stream = TcpStream::connect(&scene.address).await.unwrap();
    let mut read = Vec::new();
    stream.write_all(&bytes.concat()).await.unwrap();
    let ok = frame::encode(&StatusResponse { status: Some(Status::ok()) });
    while !read.windows(ok.len()).any(|window| window == ok) {
        assert!(tokio::time::timeout(LIMIT, stream.read_buf(&mut read)).await.unwrap().unwrap() > 0);
    }
    let members = Command::request(request::GET_CONSUMER_CONNECTION_LIST).with("consumerGroup", GROUP);
    assert!(String::from_utf8(scene.remoting().await.get(members).await.body).unwrap().contains("10.1.2.3:4000"));
}
