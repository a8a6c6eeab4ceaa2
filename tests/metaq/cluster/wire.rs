//! Connections that send what no client sends, and many that come and go.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;

use futures::future::{join, join_all};
use metaq::env::Stream;
use metaq::proto::remoting::requests::{GetMaxOffset, UnregisterClient};
use metaq::proto::remoting::{Command, Language, Serialization, frame, request};

use crate::support::{Broker, eventually, send_command};

/// A connection without a session behind it.
struct Raw(Box<dyn Stream>);

impl Raw {
    async fn connect(broker: &Broker) -> Raw {
        Raw(broker.env.net.connect(&broker.address().to_string()).await.unwrap())
    }

    async fn write(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let written = poll_fn(|cx| self.0.poll_write(cx, bytes)).await?;
            bytes = &bytes[written..];
        }
        Ok(())
    }

    /// Reads answers until the one numbered `last` has come: by number, all that came.
    async fn answers_until(&mut self, last: i32) -> BTreeMap<i32, Vec<Command>> {
        let mut bytes = Vec::new();
        let mut buffer = vec![0; 1 << 16];
        let mut answers: BTreeMap<i32, Vec<Command>> = BTreeMap::new();
        while !answers.contains_key(&last) {
            let read = poll_fn(|cx| self.0.poll_read(cx, &mut buffer)).await.unwrap();
            assert_ne!(read, 0, "the broker closed the connection");
            bytes.extend_from_slice(&buffer[..read]);
            while let Some(frame) = frame::next(&bytes).unwrap() {
                let answer = Command::decode(&frame).unwrap();
                let used = frame.len;
                answers.entry(answer.opaque).or_default().push(answer);
                bytes.drain(..used);
            }
        }
        answers
    }

    /// True once the broker has ended the connection without a word.
    async fn is_closed(&mut self) -> bool {
        let mut buffer = [0; 64];
        matches!(poll_fn(|cx| self.0.poll_read(cx, &mut buffer)).await, Ok(0) | Err(_))
    }
}

fn encoded(mut command: Command, opaque: i32, serialization: Serialization) -> Vec<u8> {
    command.opaque = opaque;
    let mut out = Vec::new();
    command.encode(serialization, &mut out).unwrap();
    out
}

fn max_offset() -> Command {
    let header = GetMaxOffset { topic: "Orders".into(), queue_id: 0, committed: true };
    Command::request(request::GET_MAX_OFFSET).with_ext(&header)
}

fn malformed_frames() -> Vec<Vec<u8>> {
    let frame = |length: u32, kind: u8, header: u32| {
        let mut bytes = length.to_be_bytes().to_vec();
        bytes.extend_from_slice(&(u32::from(kind) << 24 | header).to_be_bytes());
        bytes.extend_from_slice(b"{\"code\":34}.....");
        bytes
    };
    let mut frames = Vec::new();
    frames.extend((0..4).map(|length| frame(length, 0, 0)));
    frames.extend([u32::MAX, 1 << 31, 17 << 20].map(|length| frame(length, 0, 0)));
    frames.extend((2..=255).map(|kind| frame(15, kind, 11)));
    frames.extend([0, 1].map(|kind| frame(15, kind, 12)));
    frames.extend([0, 1].map(|kind| frame(15, kind, 0xFF_FFFF)));
    frames.extend([0, 1].map(|kind| frame(4, kind, 0)));
    frames.push(frame(15, 1, 11));
    frames
}

/// Malformed frames close their own connection and nothing else.
#[tokio::test]
async fn malformed_frames_close_only_their_connection() {
    let broker = Broker::start("").await;
    let bystander = broker.client().await;
    bystander.send("Orders", "a", &[]).await;
    for bytes in malformed_frames() {
        let mut raw = Raw::connect(&broker).await;
        // The broker may close before all is written.
        let _ = raw.write(&bytes).await;
        assert!(raw.is_closed().await, "{bytes:x?}");
    }
    assert_eq!(bystander.send("Orders", "b", &[]).await.queue_offset, 1);
}

/// Every code, with nothing in the request, gets exactly one answer that is marked as one; a one-way request
/// gets none. Unknown codes are answered with 3.
#[tokio::test]
async fn every_request_has_one_answer_and_a_oneway_none() {
    let broker = Broker::start("").await;
    let codes = || (1..=420).chain(900..=1010).chain(200_049..=200_060).chain([-7, 3_000, 999_999]);
    for serialization in [Serialization::Json, Serialization::RocketMq] {
        let mut raw = Raw::connect(&broker).await;
        let mut requests = Vec::new();
        let mut number = 1;
        for code in codes().filter(|code| serialization == Serialization::Json || i16::try_from(*code).is_ok()) {
            requests.extend(encoded(Command::request(code).oneway(), number, serialization));
            requests.extend(encoded(Command::request(code), number + 1, serialization));
            number += 2;
        }
        raw.write(&requests).await.unwrap();
        // The last handlers are still at work when a later request is answered: ask until no more is to come.
        let mut answers: BTreeMap<i32, Vec<Command>> = BTreeMap::new();
        let mut last = number;
        while answers.len() < number as usize / 2 {
            last += 1;
            raw.write(&encoded(max_offset(), last, serialization)).await.unwrap();
            let mut more = raw.answers_until(last).await;
            more.remove(&last);
            for (number, more) in more {
                answers.entry(number).or_default().extend(more);
            }
        }
        for (opaque, answers) in answers {
            assert!(opaque % 2 == 0, "a one-way request was answered: {answers:?}");
            let [answer] = answers.as_slice() else { panic!("not one answer: {answers:?}") };
            assert!(answer.is_response() && answer.language == Language::Java && answer.version == 479);
        }
    }
    let client = broker.client().await;
    let unknown = client.ask(Command::request(999_999)).await;
    assert_eq!((unknown.code, unknown.remark.as_deref()), (3, Some(" request type 999999 not supported")));
}

/// A batch has one answer, stored or refused, whatever comes with it in one read.
#[tokio::test]
async fn a_batch_is_answered_once() {
    let broker = Broker::start("").await;
    let mut item = 31_u32.to_be_bytes().to_vec();
    item.extend_from_slice(&[0; 12]);
    item.extend_from_slice(&4_u32.to_be_bytes());
    item.extend_from_slice(b"body\0\x05K\x01v\x02.");
    let batch = |topic: &str| {
        let mut command = send_command(topic, "", &[]).with_body([item.as_slice(), &item].concat());
        command.code = request::SEND_BATCH_MESSAGE;
        command.ext.set("m", "true");
        command
    };
    let mut raw = Raw::connect(&broker).await;
    let mut requests = Vec::new();
    let commands = [batch("Orders"), batch("%RETRY%cg"), batch("Orders"), send_command("Orders", "", &[])];
    for (command, number) in commands.into_iter().zip(1..) {
        requests.extend(encoded(command, number, Serialization::Json));
    }
    raw.write(&requests).await.unwrap();
    let mut answers = BTreeMap::new();
    for last in 100.. {
        raw.write(&encoded(max_offset(), last, Serialization::Json)).await.unwrap();
        let mut more = raw.answers_until(last).await;
        more.remove(&last);
        answers.append(&mut more);
        if answers.len() == 4 {
            break;
        }
    }
    let codes: Vec<Vec<i32>> =
        answers.values().map(|answers| answers.iter().map(|answer| answer.code).collect()).collect();
    assert_eq!(codes, [vec![0], vec![13], vec![0], vec![13]]);
    assert_eq!(answers[&1][0].ext("msgId").map(str::len), Some(32 + 1 + 32), "one id for each message");
}

/// Producers and consumers that leave, in order or by a cut, leave nothing behind.
#[tokio::test]
async fn who_has_left_leaves_nothing_behind() {
    let broker = Broker::start("").await;
    let clients = join_all((0..200).map(|_| broker.client())).await;
    for (client, n) in clients.iter().zip(0..) {
        client.produce_as(&format!("c{n}"), &format!("p{n}")).await;
        if n % 10 == 0 {
            client.join(&format!("c{n}"), "cg", "Orders", Language::Java).await;
        }
        if n % 2 == 0 {
            let header = UnregisterClient {
                client_id: format!("c{n}").into(),
                producer_group: Some(format!("p{n}").into()),
                consumer_group: None,
            };
            client.get(Command::request(request::UNREGISTER_CLIENT).with_ext(&header)).await;
        }
    }
    let backend = broker.backend();
    let present = || {
        let clients = backend.tables.clients();
        (clients.producers.len(), clients.consumers.len())
    };
    assert_eq!(present(), (100, 20));
    clients.iter().for_each(|client| client.handle.close());
    eventually(async || backend.connections().is_empty()).await;
    assert_eq!(present(), (0, 0));
}

/// Connections that send most of a large frame and do not go on hold a bounded number of bytes: others with large frames wait for
/// room, everybody else goes on.
#[tokio::test]
async fn large_frames_that_do_not_come_hold_bounded_memory() {
    let broker = Broker::start("inFlightBytesPerBroker=8000000\nstalledConnectionMillis=600000\n").await;
    let bystander = broker.client().await;
    let mut stuck = Raw::connect(&broker).await;
    stuck.write(&[&[0, 0x70, 0, 0, 0, 0, 0, 100][..], &vec![b' '; 7_000_000]].concat()).await.unwrap();
    for n in 0..50 {
        assert_eq!(bystander.send("Orders", "a", &[]).await.queue_offset, n, "small frames need no room");
    }
    let mut waiting = Raw::connect(&broker).await;
    let large = encoded(send_command("Orders", &"x".repeat(3_000_000), &[]), 1, Serialization::Json);
    let written = join(waiting.write(&large), async {
        for n in 50..250 {
            assert_eq!(bystander.send("Orders", "a", &[]).await.queue_offset, n, "the large one was not read");
        }
        drop(stuck);
    });
    written.await.0.unwrap();
    let answers = waiting.answers_until(1).await;
    assert_eq!((answers[&1][0].code, answers[&1][0].ext("queueOffset")), (0, Some("250")));
}

#[tokio::test]
async fn the_send_that_makes_a_topic_is_stored_first_though_its_sender_has_left() {
    let broker = Broker::start("").await;
    let mut raw = Raw::connect(&broker).await;
    raw.write(&encoded(send_command("New", "first", &[]).oneway(), 1, Serialization::Json)).await.unwrap();
    drop(raw);
    eventually(async || broker.backend().tables.topic_directory.get("New")).await;
    assert_eq!(broker.client().await.send("New", "second", &[]).await.queue_offset, 1);
}

#[tokio::test]
async fn requests_to_a_client_that_does_not_read_do_not_pile_up() {
    let broker = Broker::start("").await;
    let _deaf = Raw::connect(&broker).await;
    let peer = eventually(async || broker.backend().connections().values().next().cloned()).await;
    let large = || Command::request(1).with_body(vec![0; 4 << 20]);
    (0..16).for_each(|_| peer.send_one_way(large()).unwrap());
    let refused = peer.call(&*broker.env.clock, large(), std::time::Duration::from_secs(5)).await;
    assert_eq!(refused.err(), Some(metaq::net::CallError::Busy));
}

fn batch_of(items: usize, shared: &str) -> Command {
    let item = [&23_u32.to_be_bytes()[..], &[0; 12], &1_u32.to_be_bytes(), b"x\0\0"].concat();
    let mut command = send_command("Orders", "", &[("shared", shared)]).with_body(item.repeat(items));
    command.code = request::SEND_BATCH_MESSAGE;
    command.ext.set("m", "true");
    command
}

/// Every item gets the header's properties, so a small request can stand for gigabytes.
#[tokio::test]
async fn a_batch_counts_for_what_it_becomes() {
    let broker = Broker::start("inFlightBytesPerSession=1000000\n").await;
    let client = broker.client().await;
    let shared = "v".repeat(30_000);
    client.send("Orders", "first", &[]).await;
    let refused = client.ask(batch_of(1_000, &shared)).await;
    assert!(refused.code == 13 && refused.remark.as_ref().unwrap().contains("grows by"), "{refused:?}");
    let mut raw = Raw::connect(&broker).await;
    let both = [1, 2].map(|number| encoded(batch_of(1_000, &shared[..1_000]), number, Serialization::Json));
    raw.write(&both.concat()).await.unwrap();
    let answers = raw.answers_until(1).await;
    assert_eq!((answers[&1][0].code, answers[&2][0].code), (0, 2), "the first one has used up the budget");
}

#[tokio::test]
async fn the_largest_message_that_is_taken_can_be_pulled() {
    let broker = Broker::start("maxMessageSize=16777216\nmappedFileSizeCommitLog=33554432\n").await;
    let client = broker.client().await;
    let most = (16 << 20) - (64 << 10);
    assert_eq!(client.ask(send_command("Orders", &"x".repeat(most + 1), &[])).await.code, 13);
    client.send("Orders", &"x".repeat(most), &[("long", &"v".repeat(32_500))]).await;
    assert_eq!(client.wait_messages("cg", "Orders", 0).await[0].body.len(), most);
}
