use std::time::Duration;

use metaq::Embedded;
use metaq::client::{Client, ConsumeFrom, LocalTransaction, Message, Producer};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::time::timeout;

const SETTINGS: &str = "diskSpaceEnoughBytes=1\n";
const LIMIT: Duration = Duration::from_secs(60);

/// A cluster with the topic `Orders` of one queue, and a client.
async fn start(data: &TempDir) -> (Embedded, Client, Producer) {
    let cluster = Embedded::start(data.path(), SETTINGS).await.unwrap();
    let client = Client::new(cluster.nameserver()).unwrap();
    client.admin().create_topic("Orders", 1).await.unwrap();
    let producer = client.producer("shop").timeout(LIMIT).start().unwrap();
    (cluster, client, producer)
}

async fn send(producer: &Producer, body: &'static str) -> i64 {
    producer.send(Message::new("Orders", body)).await.unwrap().offset
}

/// The id and the body of the first `count` messages of `Orders`.
async fn read(client: &Client, count: usize) -> Vec<(String, String)> {
    let queues = client.admin().queues("Orders").await.unwrap();
    let mut reader = client.reader().assign(queues).consume_from(ConsumeFrom::First).start().await.unwrap();
    let mut read = Vec::new();
    while read.len() < count {
        let messages = reader.poll(LIMIT).await.unwrap();
        assert!(!messages.is_empty(), "only {read:?}");
        read.extend(messages.iter().map(|it| (it.message_id(), String::from_utf8_lossy(&it.body).into_owned())));
    }
    read
}

fn bodies(read: &[(String, String)]) -> Vec<&str> {
    read.iter().map(|(_, body)| body.as_str()).collect()
}

#[tokio::test]
async fn a_client_goes_on_after_a_crash_and_after_a_restart() {
    let data = TempDir::new().unwrap();
    let (mut cluster, client, producer) = start(&data).await;
    let address = cluster.nameserver().to_owned();
    let brokers = client.admin().route("Orders").await.unwrap().broker_datas;
    send(&producer, "before").await;

    cluster.crash();
    assert!(data.path().join("abort").exists(), "the store was not closed");
    assert!(TcpStream::connect(&address).await.is_err());
    cluster.restart().await.unwrap();
    send(&producer, "after the crash").await;

    cluster.restart().await.unwrap();
    send(&producer, "after the restart").await;
    assert_eq!(cluster.nameserver(), address);
    assert_eq!(client.admin().route("Orders").await.unwrap().broker_datas, brokers);
    assert_eq!(bodies(&read(&client, 3).await), ["before", "after the crash", "after the restart"]);
    cluster.stop().await.unwrap();
    assert!(!data.path().join("abort").exists());
}

#[tokio::test]
async fn a_dropped_cluster_frees_its_folder_even_in_a_pause() {
    let data = TempDir::new().unwrap();
    let (mut cluster, _client, producer) = start(&data).await;
    send(&producer, "kept").await;
    cluster.pause().await;
    drop(cluster);

    let cluster = Embedded::start(data.path(), SETTINGS).await.unwrap();
    assert_eq!(bodies(&read(&Client::new(cluster.nameserver()).unwrap(), 1).await), ["kept"]);
}

#[tokio::test]
async fn a_paused_cluster_responds_once_it_is_resumed() {
    let data = TempDir::new().unwrap();
    let (mut cluster, _client, producer) = start(&data).await;
    send(&producer, "before").await;

    cluster.pause().await;
    let mut sending = Box::pin(send(&producer, "during"));
    assert!(timeout(Duration::from_millis(300), &mut sending).await.is_err());
    cluster.resume();
    assert_eq!(sending.await, 1);

    cluster.pause().await;
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn the_broker_listens_on_the_port_that_its_settings_name() {
    let data = TempDir::new().unwrap();
    // Both this socket and the broker allow the reuse of the address, so no other test can take the port.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    let _held = cfg!(target_os = "linux").then_some(socket);

    let cluster = Embedded::start(data.path(), &format!("{SETTINGS}listenPort={}", address.port())).await.unwrap();
    let route = Client::new(cluster.nameserver()).unwrap().admin().route("TBW102").await.unwrap();
    assert_eq!(route.broker_datas[0].broker_addrs[&0], address.to_string());
}

#[tokio::test]
async fn each_kind_of_message_is_delivered_twice_also_after_a_crash() {
    let data = TempDir::new().unwrap();
    let (mut cluster, client, producer) = start(&data).await;
    send(&producer, "once").await;
    cluster.deliver_twice(true);
    send(&producer, "plain").await;
    producer.send_batch(vec![Message::new("Orders", "one"), Message::new("Orders", "two")]).await.unwrap();
    let transactions = client.producer("till").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    transactions.send(Message::new("Orders", "committed"), |_| async { LocalTransaction::Commit }).await.unwrap();

    cluster.crash();
    cluster.restart().await.unwrap();
    producer.send(Message::new("Orders", "delayed").delay_level(1)).await.unwrap();
    let read = read(&client, 11).await;
    let twice = ["plain", "plain", "one", "two", "one", "two", "committed", "committed", "delayed", "delayed"];
    assert_eq!(bodies(&read)[1..], twice);
    assert!(read[1..].iter().all(|message| read.iter().filter(|other| *other == message).count() == 2), "{read:?}");

    cluster.deliver_twice(false);
    assert_eq!([send(&producer, "once").await, send(&producer, "once").await], [11, 12]);
}
