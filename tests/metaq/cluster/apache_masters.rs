//! A slave of a master that behaves as Apache's: it sends whatever it is asked for, and only heartbeats if it does not have that.

use std::net::SocketAddr;
use std::sync::Arc;

use metaq::actors::ha::FollowState;
use metaq::broker::offsets::Who;
use metaq::env::{Millis, real};
use metaq::proto::PhysicalOffset;
use metaq::proto::body::{KvTable, SubscriptionGroupWrapper, TopicConfig, TopicConfigSerializeWrapper, to_vec};
use metaq::proto::ha::plain::{DataHeader, REPORT_SIZE};
use metaq::proto::remoting::requests::RegisterBrokerResponse;
use metaq::proto::remoting::{Response, own_request, request};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::replication::send_many;
use super::split_batches::push_record;
use crate::support::{ANY, Broker, ClientService, Server, bodies, eventually, free_port, set_flags};

const FILE: usize = 16384;
const SMALL_FILES: &str = "mappedFileSizeCommitLog=16384\nmaxMessageSize=4096\n";

/// What it has of a log.
#[derive(Clone, Default)]
struct Held {
    oldest: usize,
    log: Vec<u8>,
}

/// The master, and a NameServer that names it.
struct Apache {
    held: Arc<Mutex<Held>>,
    service: Arc<ClientService>,
    address: SocketAddr,
}

impl Apache {
    async fn start() -> Apache {
        let held = Arc::<Mutex<Held>>::default();
        let (service, address) = ClientService::listen().await;
        let slaves = TcpListener::bind(ANY).await.unwrap();
        let named = RegisterBrokerResponse {
            ha_server_addr: Some(slaves.local_addr().unwrap().to_string().into()),
            master_addr: Some(address.to_string().into()),
            ..RegisterBrokerResponse::default()
        };
        service.answers(request::REGISTER_BROKER, Some(Response::success().with_ext(&named)));
        let ours = own_request::WAIT_METADATA_CHANGE;
        service.answers(ours, Some(Response::not_supported(ours)));
        let log = Arc::clone(&held);
        tokio::spawn(async move {
            while let Ok((stream, _)) = slaves.accept().await {
                tokio::spawn(serve(stream, Arc::clone(&log)));
            }
        });
        Apache { held, service, address }
    }

    /// From now on it has this part of the log.
    fn holds(&self, oldest: usize, log: &[u8]) {
        *self.held.lock() = Held { oldest, log: log.to_vec() };
        let numbers = [("commitLogMinOffset", oldest), ("commitLogMaxOffset", log.len())];
        let table = numbers.map(|(key, number)| (key.to_owned(), number.to_string()));
        let info = KvTable { table: table.into_iter().collect() };
        self.service.answers(request::GET_BROKER_RUNTIME_INFO, Some(Response::success().with_body(to_vec(&info))));
    }

    async fn slave_settings(&self) -> String {
        let nameserver = self.address;
        let port = free_port();
        format!("{SMALL_FILES}brokerRole=SLAVE\nbrokerId=1\nnamesrvAddr={nameserver}\nhaListenPort={port}\n")
    }
}

/// One connection of a slave, from its first report on.
async fn serve(mut stream: TcpStream, held: Arc<Mutex<Held>>) {
    let mut said = [0; 64];
    let read = stream.read(&mut said).await.unwrap();
    let last = said[..read].as_chunks::<REPORT_SIZE>().0.last().unwrap();
    let mut at = u64::from_be_bytes(*last) as usize;
    let Held { oldest, log } = held.lock().clone();
    let header = |at: usize, size: usize| DataHeader { at: PhysicalOffset(at as u64), size: size as u32 }.encode();
    stream.write_all(&header(at, 0)).await.unwrap();
    while at >= oldest && at < log.len() {
        let end = (at + 3000).min((at / FILE + 1) * FILE).min(log.len());
        let frame = [&header(at, end - at)[..], &log[at..end]].concat();
        if stream.write_all(&frame).await.is_err() {
            return;
        }
        at = end;
    }
    while stream.read(&mut said).await.is_ok_and(|read| read > 0) {}
}

/// A log of at least four files.
async fn some_log() -> Vec<u8> {
    let log = log_after(async |source| send_many(source, 0, 130).await).await;
    assert!(log.len() > 3 * FILE);
    log
}

/// The log of a broker after this.
async fn log_after(work: impl AsyncFnOnce(&Broker)) -> Vec<u8> {
    let source = Broker::start(&format!("{SMALL_FILES}haListenPort={}\n", free_port())).await;
    work(&source).await;
    let end = source.backend().log.store.end().0 as usize;
    let (directory, _) = source.stop_and_keep().await;
    let mut files: Vec<_> =
        std::fs::read_dir(directory.path().join("commitlog")).unwrap().map(|file| file.unwrap().path()).collect();
    files.sort();
    let mut log: Vec<u8> = files.iter().flat_map(|file| std::fs::read(file).unwrap()).collect();
    log.truncate(end);
    log
}

async fn refuses(slave: &Broker, why: &str) {
    eventually(async || match slave.handle().ha_status().following {
        FollowState::Refusing(said) => said.contains(why).then_some(()),
        _ => None,
    })
    .await;
}

/// Its oldest files have expired, as they have on any master that has run for some days.
#[tokio::test]
async fn a_fresh_slave_begins_with_an_apache_masters_oldest_file() {
    let apache = Apache::start().await;
    let log = some_log().await;
    apache.holds(2 * FILE, &log);
    let slave = Broker::start(&apache.slave_settings().await).await;
    let store = &slave.backend().log.store;
    eventually(async || store.end().0 as usize == log.len()).await;
    assert_eq!(store.min().0 as usize, 2 * FILE);
    let file = std::fs::read(slave.directory().join(format!("commitlog/{:020}", 2 * FILE))).unwrap();
    assert!(file == log[2 * FILE..3 * FILE], "the file is the master's, byte for byte");
    let promoted = slave.backend().promote(true, true).await.unwrap();
    assert_eq!(promoted.end.0 as usize, log.len(), "where its log ended then");
    let client = slave.client().await;
    assert_eq!(client.send("orders", "130", &[]).await.queue_offset, 130);
    let messages = client.wait_messages("audit", "orders", 129).await;
    assert_eq!(bodies(&messages)[0].split(' ').next(), Some("129"));
    slave.stop().await;
}

/// Apache's own slave waits for ever, or appends foreign bytes later.
#[tokio::test]
async fn a_slave_that_an_apache_master_has_nothing_for_says_so() {
    let apache = Apache::start().await;
    let log = some_log().await;
    apache.holds(0, &log[..FILE + 100]);
    let slave = Broker::start(&apache.slave_settings().await).await;
    let store = &slave.backend().log.store;
    eventually(async || store.end().0 as usize > FILE / 2).await;
    apache.holds(2 * FILE, &log);
    let slave = slave.restarted().await;
    refuses(&slave, "the master has nothing before 32768").await;
    apache.holds(0, &log[..200]);
    let slave = slave.restarted().await;
    refuses(&slave, "the master's at 200: promote this slave").await;
    slave.stop().await;
}

#[tokio::test]
async fn a_store_of_another_history_copies_no_table_of_an_apache_master() {
    let apache = Apache::start().await;
    let log = some_log().await;
    apache.holds(0, &log);
    let single = Broker::start(&format!("{SMALL_FILES}haListenPort={}\n", free_port())).await;
    send_many(&single, 0, 5).await;
    let slave = single.restarted_with(&apache.slave_settings().await).await;
    refuses(&slave, "has other records").await;
    let attempts = || apache.service.asked(request::GET_BROKER_HA_STATUS).len();
    let before = attempts();
    eventually(async || attempts() > before).await;
    assert!(apache.service.asked(request::GET_ALL_TOPIC_CONFIG).is_empty());
    assert!(slave.backend().tables.topics().get("orders").is_some());
    slave.stop().await;
}

/// What an Apache master has delivered of messages with a time of delivery is not delivered again by the slave that takes its
/// place: the master's timer checkpoint says how far it was.
#[tokio::test]
async fn timed_messages_that_an_apache_master_has_delivered_do_not_come_again() {
    let log = log_after(async |source| {
        let client = source.client().await;
        let at = source.env.clock.now().plus(3_000).0.to_string();
        for body in ["delivered", "waits"] {
            client.send("Orders", body, &[("TIMER_DELIVER_MS", &at)]).await;
        }
    })
    .await;
    let apache = Apache::start().await;
    apache.holds(0, &log);
    let read_to = real::env().clock.now().plus(3_600_000).0;
    // | lastReadTimeMs | lastTimerLogFlushPos | lastTimerQueueOffset | masterTimerQueueOffset | dataVersion 3 × 8 |
    let checkpoint: Vec<u8> = [read_to, 0, 1, 1, 0, 0, 0].into_iter().flat_map(i64::to_be_bytes).collect();
    apache.service.answers(request::GET_TIMER_CHECK_POINT, Some(Response::success().with_body(checkpoint)));
    let mut topics = TopicConfigSerializeWrapper::default();
    topics.data_version.counter = 100;
    topics.topic_config_table.insert("Orders".into(), TopicConfig::new("Orders", 4, 6));
    apache.service.answers(request::GET_ALL_TOPIC_CONFIG, Some(Response::success().with_body(to_vec(&topics))));
    let slave = Broker::start(&apache.slave_settings().await).await;
    let store = &slave.backend().log.store;
    let has_log = async || store.end().0 as usize == log.len();
    eventually(has_log).await;
    // What was copied counts as a whole.
    eventually(async || slave.backend().tables.topics().get("Orders").is_some()).await;
    slave.backend().promote(true, true).await.unwrap();
    let client = slave.client().await;
    let sent = client.send("Orders", "first", &[]).await;
    let came = client.wait_messages("cg", "Orders", sent.queue_offset + 1).await;
    assert_eq!(bodies(&came), ["waits"]);
    slave.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slave_of_an_apache_master_logs_that_it_follows_and_does_not_warn() {
    let apache = Apache::start().await;
    apache.holds(0, &some_log().await);
    let settings = apache.slave_settings().await;
    let data = tempfile::TempDir::new().unwrap();
    let flags = set_flags(&Vec::from_iter(settings.lines()));
    let slave = Server::spawn(crate::support::serve::broker(data.path(), &flags));
    slave.process.wait_for("this slave follows its master, with Apache's protocol");
    let log = slave.process.log();
    assert!(!log.contains("does not follow"), "{log}");
}

#[tokio::test]
async fn a_slave_copies_the_consume_modes_of_an_apache_master_and_half_a_batch_at_the_end_of_its_log() {
    let mut log = Vec::new();
    push_record(&mut log, 0, b"the rest is lost", true);
    let apache = Apache::start().await;
    apache.holds(0, &log);
    let modes = r#"{"messageRequestModeMap":{"Orders":{"cg":{"topic":"Orders","consumerGroup":"cg","mode":"POP"}}}}"#;
    for (code, body) in [
        (request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG, to_vec(&SubscriptionGroupWrapper::default())),
        (request::GET_ALL_MESSAGE_REQUEST_MODE, modes.as_bytes().to_vec()),
    ] {
        apache.service.answers(code, Some(Response::success().with_body(body)));
    }
    let slave = Broker::start(&apache.slave_settings().await).await;
    eventually(async || slave.handle().ha_status().end == log.len() as u64).await;
    let saved = slave.directory().join("config/messageRequestMode.json");
    eventually(async || std::fs::read_to_string(&saved).is_ok_and(|saved| saved.contains("POP"))).await;
    slave.stop().await;
}

/// An Apache master numbers the new topic's messages from 0 again, so a group would skip the first ones.
#[tokio::test]
async fn a_promoted_slave_drops_the_offsets_of_a_topic_that_its_master_has_deleted_and_created_again() {
    let mut log = Vec::new();
    for offset in [0, 1, 2, 0, 1, 2] {
        push_record(&mut log, offset, b"an order", false);
    }
    let apache = Apache::start().await;
    apache.holds(0, &log);
    let slave = Broker::start(&apache.slave_settings().await).await;
    let backend = slave.backend();
    eventually(async || slave.handle().ha_status().end == log.len() as u64).await;
    // The master's offsets cannot be fetched, so the slave still has this one of the deleted topic.
    backend.tables.offsets().commit("cg", ("Orders", 0), 2, (Who::Other, None), Millis(0), &mut Vec::new());

    backend.promote(true, true).await.unwrap();

    assert_eq!(backend.tables.offsets().committed_offset("cg", "Orders", 0), None);
    slave.stop().await;
}
