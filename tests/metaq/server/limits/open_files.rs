//! More queues, segments and connections than the process may open files.

use std::path::Path;
use std::time::Duration;

use metaq::env::real;
use metaq::proto::body::{TopicConfig, TopicConfigList, to_vec};
use metaq::proto::remoting::{Command, request};
use tempfile::TempDir;

use super::{broker_port, start};
use crate::support::{Broker, Peer, Server, eventually, eventually_blocking, messages, pull_command, send_command};

const OPEN_FILES: u32 = 128;
/// Each has one queue.
const TOPICS: usize = 150;
/// Each message takes a segment of its own, and four fill an index file.
const TINY_FILES: [&str; 3] = ["mappedFileSizeCommitLog=131072", "maxMessageSize=65536", "maxIndexNum=5"];

fn topic(number: usize) -> String {
    format!("topic-{number}")
}

fn body(number: usize) -> String {
    format!("{number:04}").repeat(16_384)
}

fn make_topics(count: usize) -> Command {
    let topic_config_list = (0..count).map(|number| TopicConfig::new(topic(number), 1, 6)).collect();
    Command::request(request::UPDATE_AND_CREATE_TOPIC_LIST).with_body(to_vec(&TopicConfigList { topic_config_list }))
}

fn fill(server: &Server) {
    let mut peer = Peer::connect(server.broker());
    peer.get(&make_topics(TOPICS));
    for number in 0..TOPICS {
        peer.get(&send_command(&topic(number), &body(number), &[("KEYS", "a b c d")]));
    }
}

fn assert_all_are_read(server: &Server) {
    let mut peer = Peer::connect(server.broker());
    for number in 0..TOPICS {
        let found = messages(&peer.get(&pull_command("cg", &topic(number), 0, Duration::ZERO)).body);
        assert!(found.len() == 1 && found[0].body == body(number), "{number}");
    }
}

fn assert_never_out_of_files(server: Server) {
    assert!(!server.end(libc::SIGKILL).says("Too many open files"));
}

fn files_in(directory: &Path, below: &str) -> usize {
    let count = |entry: std::fs::DirEntry| match entry.path() {
        path if path.is_dir() => files_in(&path, below),
        path => usize::from(path.components().any(|part| part.as_os_str() == below)),
    };
    std::fs::read_dir(directory).unwrap().flatten().map(count).sum()
}

#[test]
fn a_store_with_more_files_than_may_be_open_serves_all_and_starts_again() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), OPEN_FILES, &TINY_FILES);
    fill(&server);
    eventually_blocking(|| ["consumequeue", "index"].map(|kind| files_in(data.path(), kind) >= TOPICS) == [true; 2]);
    assert!(files_in(data.path(), "commitlog") >= TOPICS);
    assert_all_are_read(&server);
    server.process.wait_for("more consume queue files are in use than may stay open");
    assert_never_out_of_files(server);
    let server = start(data.path(), OPEN_FILES, &TINY_FILES);
    assert_all_are_read(&server);
    assert_never_out_of_files(server);
}

#[test]
fn connections_take_no_files_from_the_store_or_from_other_ports() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), OPEN_FILES, &[]);
    let mut first = Peer::connect(server.broker());
    first.get(&make_topics(TOPICS));
    let ports = [server.broker(), broker_port(&server, 1)];
    let crowd: Vec<Peer> = (0..2 * OPEN_FILES as usize).map(|n| Peer::connect(ports[n % 2])).collect();
    server.process.wait_for("connections are in use (ulimit -n)");
    server.process.wait_for("replication connections have used up their share of the open files");

    for number in 0..TOPICS {
        first.get(&send_command(&topic(number), "a", &[]));
    }
    first.get(&make_topics(TOPICS + 1));
    eventually_blocking(|| files_in(data.path(), "consumequeue") >= TOPICS);
    Peer::connect(server.process.address("nameserver")).get(&Command::request(request::GET_BROKER_CLUSTER_INFO));

    drop(crowd);
    eventually_blocking(|| Peer::connect(server.broker()).ask(&send_command(&topic(0), "b", &[])).is_ok());
    assert_never_out_of_files(server);
}

/// Queue files below `directory` that this process has open.
fn open_queue_files(directory: &Path) -> usize {
    let queues = directory.canonicalize().unwrap().join("consumequeue");
    let targets = std::fs::read_dir("/proc/self/fd").unwrap().flatten().flat_map(|fd| std::fs::read_link(fd.path()));
    // The folder itself is open for its lock.
    targets.filter(|target| target.starts_with(&queues) && *target != queues).count()
}

#[tokio::test]
async fn brokers_of_one_process_share_the_queue_files() {
    let env = real::env().with_open_files_max(128);
    let with_queues = async || {
        let broker = Broker::start_in(env.clone(), "").await;
        let client = broker.client().await;
        client.get(make_topics(40)).await;
        for number in 0..40 {
            client.send(&topic(number), "a", &[]).await;
        }
        broker
    };
    let until_open =
        async |broker: &Broker, files| eventually(async || open_queue_files(broker.directory()) == files).await;
    let first = with_queues().await;
    until_open(&first, 32).await;
    let second = with_queues().await;
    until_open(&first, 16).await;
    until_open(&second, 16).await;
}

#[test]
fn sessions_max_counts_both_ports_of_a_broker() {
    let data = TempDir::new().unwrap();
    let server = start(data.path(), 1024, &["sessionsMax=2"]);
    let mut peers = [server.broker(), broker_port(&server, -2)].map(Peer::connect);
    peers.iter_mut().for_each(|peer| drop(peer.get(&make_topics(1))));
    let mut third = Peer::connect(broker_port(&server, -2));
    assert!(third.ask(&make_topics(1)).unwrap().remark.unwrap().contains("no free connection slot"));
    assert!(third.is_closed());
}
