//! What servers keep, and what they say when several meet or are pestered.

use std::future::poll_fn;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use futures::future::join_all;
use metaq::proto::remoting::{Command, request};
use tempfile::TempDir;

use crate::support::{Client, Server, eventually, serve, text, update_settings};

/// They used to be lost at the next start.
#[tokio::test]
async fn settings_changed_by_request_are_kept_in_the_store() {
    let directory = TempDir::new().unwrap();
    let server = Server::in_directory(directory.path(), &[]);
    server.client().await.get(update_settings("maxMessageSize=1000\nfileReservedTime=5\n")).await;
    server.stop();
    let kept = std::fs::read_to_string(directory.path().join("config/broker.properties")).unwrap();
    assert_eq!(kept, "maxMessageSize=1000\nfileReservedTime=5\n");

    let server = Server::in_directory(directory.path(), &["--set", "fileReservedTime=7"]);
    let client = server.client().await;
    assert!(client.has_setting("maxMessageSize=1000").await);
    assert!(client.has_setting("fileReservedTime=7").await, "the command line wins");
    server.stop();
}

/// With `-c` that file is the one that is kept up to date, and stays the operator's own.
#[tokio::test]
async fn settings_changed_by_request_are_written_to_the_settings_file() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("broker.conf");
    let own = "# our broker\nbrokerName = shop\n\nmaxMessageSize: 2000   \n# the end\n";
    std::fs::write(&file, own).unwrap();
    let data = directory.path().join("store");
    let start = || Server::spawn(serve::broker(&data, &["-c", text(&file)]));
    let server = start();
    server.client().await.get(update_settings("maxMessageSize=1000\ntraceOn=false\n")).await;
    let kept = "# our broker\nbrokerName = shop\n\nmaxMessageSize=1000\n# the end\ntraceOn=false\n";
    assert_eq!(std::fs::read_to_string(&file).unwrap(), kept);
    server.stop();
    let server = start();
    let client = server.client().await;
    assert!(client.has_setting("maxMessageSize=1000").await && client.has_setting("brokerName=shop").await);
    server.stop();
    assert!(!data.join("config/broker.properties").exists());
}

/// The same for a NameServer, which never read what it had written.
#[tokio::test]
async fn a_nameservers_settings_are_kept_too() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("namesrv.conf");
    std::fs::write(&file, "# ours\norderMessageEnable=false\n").unwrap();
    let change = Command::request(request::UPDATE_NAMESRV_CONFIG).with_body("orderMessageEnable=true\n");
    for (config, kept) in
        [(["-c", text(&file)].as_slice(), file.clone()), (&[], directory.path().join("namesrv/namesrv.properties"))]
    {
        for changed in [true, false] {
            let server = Server::spawn(serve::nameserver(directory.path(), config));
            let client = Client::connect(server.nameserver()).await;
            if changed {
                client.get(change.clone()).await;
            }
            let shown = client.get(Command::request(request::GET_NAMESRV_CONFIG)).await;
            assert!(String::from_utf8(shown.body).unwrap().contains("orderMessageEnable=true\n"), "{config:?}");
            server.stop();
        }
        let kept = std::fs::read_to_string(kept).unwrap();
        assert_eq!(kept.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>(), ["orderMessageEnable=true"]);
    }
    assert!(std::fs::read_to_string(&file).unwrap().starts_with("# ours\n"));
}

/// Anybody can open connections and send rubbish; that must not fill the log.
#[tokio::test]
async fn malformed_connections_are_logged_once_and_counted() {
    const CONNECTIONS: usize = 300;
    let server = Server::start();
    let address = server.broker();
    for _ in 0..CONNECTIONS {
        let mut connection = TcpStream::connect(address).unwrap();
        connection.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        connection.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
        let closed = connection.read(&mut [0; 16]);
        assert!(matches!(closed, Ok(0)) || closed.is_err_and(|e| e.kind() == std::io::ErrorKind::ConnectionReset));
    }
    let ended = server.end(libc::SIGTERM);
    let lines: Vec<_> = ended.lines_with("closed a connection: malformed input").collect();
    assert!((1..=3).contains(&lines.len()), "one in 10 s, not {}: {ended:?}", lines.len());
    let counted = |line: &str, name: &str| -> usize {
        let Some((_, rest)) = line.split_once(&format!("{name}=")) else { return 0 };
        rest.split_whitespace().next().unwrap().parse().unwrap()
    };
    let held_back: usize = lines.iter().map(|line| counted(line, "held_back")).sum();
    let more = ended.lines_with("more connections were closed for the same reason");
    let more: usize = more.map(|line| counted(line, "connections")).sum();
    assert_eq!(lines.len() + held_back + more, CONNECTIONS, "{ended:?}");
}

/// Buffers of large frames are given back to the system, also when many came at once.
#[tokio::test]
async fn large_frames_leave_no_memory_behind() {
    const BYTES: usize = 12_000_000;
    let server = Server::start();
    let client = server.client().await;
    let mut frame = ((BYTES - 4) as u32).to_be_bytes().to_vec();
    let header = br#"{"code":34,"opaque":1}"#;
    frame.extend_from_slice(&(header.len() as u32).to_be_bytes());
    frame.extend_from_slice(header);
    frame.resize(BYTES, b'x');
    for _ in 0..2 {
        let asking = (0..16).map(|_| {
            let env = client.env.clone();
            let frame = frame.clone();
            let address = client.address.to_string();
            async move {
                let mut stream = env.net.connect(&address).await.unwrap();
                let mut rest = &frame[..];
                while !rest.is_empty() {
                    rest = &rest[poll_fn(|cx| stream.poll_write(cx, rest)).await.unwrap()..];
                }
                assert!(poll_fn(|cx| stream.poll_read(cx, &mut [0; 64])).await.unwrap() > 0, "it is answered");
            }
        });
        join_all(asking).await;
    }
    eventually(async || server.process.memory() < 2 * BYTES as u64).await;
    server.stop();
}
