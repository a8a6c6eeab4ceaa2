//! Tests that `ops` is enough to build a front end, with one that has no sockets or frames.

use std::cell::RefCell;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::task::Poll;
use std::thread::LocalKey;
use std::time::Duration;

use super::BrokerHandle;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::log_writer::Durability;
use crate::broker::BrokerError;
use crate::broker::flow::SessionFlow;
use crate::broker::pull::{PullRequest, flag};
use crate::broker::send::SendRequest;
use crate::broker::send_back::Keeps;
use crate::broker::timer::DueSecond;
use crate::config::broker::BrokerSettings;
use crate::env::{ConnectionId, Millis, real};
use crate::frontend::Backend;
use crate::ops::admin::changes;
use crate::ops::offsets::{self, Committer, GroupQueue};
use crate::ops::pull::{Attempt, Lookups, Pull, PullParameters};
use crate::ops::recall::{Recall, recall};
use crate::ops::send::{Message, ReplyToken, Sends, Session, Spare, Taken};
use crate::proto::QueueOffset;
use crate::proto::body::TopicConfig;
use crate::proto::message::{BodyCrc, Parsed, RecallHandle, parse};

const CONNECTION: ConnectionId = ConnectionId(1);

#[derive(Clone, Copy, Debug, PartialEq)]
struct RequestNumber(u32);

impl ReplyToken for RequestNumber {
    fn wants_response(&self) -> bool {
        true
    }

    fn spare() -> &'static LocalKey<RefCell<Spare<Self>>> {
        thread_local!(static SPARE: RefCell<Spare<RequestNumber>> = const { Spare::new() });
        &SPARE
    }
}

fn peer() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

async fn send(backend: &Backend, body: &[u8]) -> (RequestNumber, Durability, QueueOffset) {
    let request = SendRequest {
        topic: "Orders",
        queue_id: 0,
        sys_flag: 0,
        properties: "",
        reconsume_times: 0,
        max_reconsume_times: None,
        body,
        client_version: 0,
        peer: peer(),
    };
    let message = Message {
        producer_group: "",
        connection: CONNECTION,
        request,
        flag: 0,
        born_timestamp: Millis(1),
        batch: false,
        default_topic: "",
        default_topic_queue_nums: 0,
        unit_mode: false,
    };
    let mut sends = Sends::default();
    let flow = SessionFlow::new(1 << 20, backend.node.flow.clone());
    let session =
        Session { topics: &mut Default::default(), queues: &mut Default::default(), flow: &flow, caller: None };
    assert!(matches!(sends.take(&backend.writer(), session, &message, RequestNumber(7)), Ok(Taken::Batched)));
    assert_eq!(sends.submit(&backend.node, &backend.log), 1);
    poll_fn(|cx| {
        let mut outcome = Poll::Pending;
        sends.poll(&backend.node, cx, |number, _, sent| {
            outcome = Poll::Ready(sent.map(|sent| (number, sent.durability, sent.queue_offset)).unwrap());
        });
        outcome
    })
    .await
}

fn begin_pull(backend: &Backend) -> Pull {
    let request = PullRequest {
        lite: false,
        group: "billing",
        topic: "Orders",
        queue_id: 0,
        sys_flag: flag::SUSPEND | flag::SUBSCRIPTION,
        subscription: Some("*"),
        sub_version: 0,
        expression_type: None,
        connection: CONNECTION,
        peer: peer(),
    };
    let wanted = PullParameters {
        request,
        from: 0,
        commit_offset: 0,
        hold_ms: 60_000,
        records_max: 32,
        bytes_max: None,
        compares_tags: false,
        keeps: Keeps::Always,
    };
    let mut topics = Default::default();
    let mut groups = Default::default();
    let mut consumed = Default::default();
    let mut expressions = Default::default();
    let lookups =
        Lookups { topics: &mut topics, groups: &mut groups, consumed: &mut consumed, expressions: &mut expressions };
    Pull::begin(backend.reader(), lookups, &wanted).unwrap()
}

async fn start(root: &Path) -> BrokerHandle {
    let mut settings = BrokerSettings::default();
    settings.config.store_path_root_dir = root.display().to_string();
    settings.config.recall_message_enable = true;
    settings.apply(super::colocated::SMALL).unwrap();
    settings.set("diskSpaceEnoughBytes", "1").unwrap();
    BrokerHandle::start(&real::env(), settings, peer(), None).await.unwrap()
}

#[tokio::test]
async fn a_topic_is_created_written_long_polled_and_committed_without_a_socket() {
    let data = tempfile::tempdir().unwrap();
    let broker = start(data.path()).await;
    let backend = &*broker.backend();
    let Backend { node, log, tables, long_polls, .. } = backend;
    changes::update_topics(node, log, tables, None, vec![TopicConfig::new("Orders", 1, 6)]).await.unwrap();

    let lane = log.cold_reads.lane(None);
    let mut pull = begin_pull(backend);
    let mut records = Vec::new();
    assert!(matches!(pull.read(backend.reader(), &mut records), Ok(Attempt::Wait)));
    let pulled = {
        let mut long_poll = pin!(pull.finish(Attempt::Wait, backend.reader(), &lane, &mut records));
        assert!(futures::poll!(long_poll.as_mut()).is_pending());
        assert_eq!(long_polls.waiting(), 1);
        assert_eq!(send(backend, b"a book").await, (RequestNumber(7), Durability::AsPromised, QueueOffset(0)));
        long_poll.await.unwrap()
    };
    assert!(matches!(parse(&records, BodyCrc::Verify), Ok(Parsed::Record(record)) if record.body() == b"a book"));
    assert_eq!((pulled.answer.next, long_polls.waiting()), (1, 0));

    let queue = GroupQueue { group: "billing", topic: "Orders", queue_id: 0 };
    let sender = Committer { connection: CONNECTION, is_one_way: false, keeps: Keeps::Always };
    offsets::commit(node, log, tables, queue, pulled.answer.next, sender).await.unwrap();
    assert_eq!(tables.offsets().committed_offset("billing", "Orders", 0), Some(1));
    broker.stop(Duration::from_secs(30)).await.unwrap();
}

#[tokio::test]
async fn a_recall_fails_if_the_second_begins_while_its_marker_is_stored() {
    let data = tempfile::tempdir().unwrap();
    let broker = start(data.path()).await;
    let backend = &*broker.backend();
    let Backend { node, log, tables, .. } = backend;
    changes::update_topics(node, log, tables, None, vec![TopicConfig::new("Orders", 1, 6)]).await.unwrap();
    let deliver_at = node.wall().plus(600_000);
    let name = node.settings().config.broker_name.clone();
    let handle = RecallHandle { topic: "Orders".into(), broker: name, deliver_at, unique_key: "K".into() }.encode();
    let request = Recall { topic: "Orders", handle: &handle, producer_group: "pg", peer: peer() };
    let timer = TimerStatus::default();

    // The log writer may respond within the first poll. Such a recall was in time, so try another.
    let overtaken = loop {
        let mut recalling = Box::pin(recall(node, log, tables, &timer, &request));
        match futures::poll!(recalling.as_mut()) {
            Poll::Ready(in_time) => assert_eq!(in_time.unwrap(), "K"),
            Poll::Pending => break recalling,
        }
    };
    timer.begin(DueSecond::at(deliver_at));
    assert_eq!(overtaken.await, Err(BrokerError::RecallIllegal { what: "recall failed, the message is already due" }));
    broker.stop(Duration::from_secs(30)).await.unwrap();
}
