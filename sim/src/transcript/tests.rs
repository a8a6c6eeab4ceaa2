use metaq::proto::grpc;
use metaq::proto::ha::switch::{self, DataHeader, Epoch, MasterHandshake, SlaveHandshake};
use metaq::proto::message::record::MAGIC_V1;
use metaq::proto::remoting::{own_request, request, response};
use metaq::proto::{PhysicalOffset, QueueOffset};
use metaq::store::timer::{Pending, PendingKind, Unit};

use super::*;
use crate::faults::{Draw, Roster, kinds};
use crate::payload::body_of;
use crate::random::Stream;
use crate::trace::{Recording, What};

const BROKER: u32 = 1;
const PRODUCER: u32 = 2;
const SLAVE: u32 = 3;
const SEGMENT: &str = "/data/store/commitlog/00000000000000032768";

fn names() -> Vec<String> {
    ["world", "broker-0", "producer-1", "slave"].map(str::to_owned).to_vec()
}

fn noted(ms: u64, node: u32, what: What, numbers: &[u64], words: &str) -> Noted {
    Noted { at: Duration::from_millis(ms), node: NodeId(node), what, numbers: numbers.into(), words: words.into() }
}

/// A remoting frame with a JSON header.
fn frame(code: i32, flag: i32, fields: &str, body: &[u8]) -> Vec<u8> {
    let header = format!(r#"{{"code":{code},"flag":{flag},"opaque":7,"extFields":{{{fields}}}}}"#);
    let lengths = [4 + header.len() + body.len(), header.len()].map(|len| (len as u32).to_be_bytes());
    [&lengths.concat(), header.as_bytes(), body].concat()
}

/// A stored record whose other fields are zero.
fn record(topic: &str, body: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; 84];
    bytes.extend([&(body.len() as u32).to_be_bytes(), body, &[topic.len() as u8], topic.as_bytes(), &[0, 0]].concat());
    let head = [bytes.len() as u32, MAGIC_V1].map(u32::to_be_bytes).concat();
    bytes[..8].copy_from_slice(&head);
    bytes
}

/// A transcript that is fed by hand. Connection 1 is the producer's, 2 the slave's; inode 9 is [`SEGMENT`].
struct Run(Transcript);

impl Run {
    fn new() -> Run {
        let mut run = Run(Transcript::new(&names()));
        run.see(Observed::Connected { connection: 1, ends: [NodeId(PRODUCER), NodeId(BROKER)] });
        run.see(Observed::Connected { connection: 2, ends: [NodeId(SLAVE), NodeId(BROKER)] });
        run.event(What::DiskCreate, &[9], SEGMENT);
        run
    }

    /// Feeds in an observation, and returns its trace lines without their times and padding.
    fn see(&mut self, observed: Observed) -> String {
        let plain = |line: &Line| Vec::from_iter(line.to_string().split_whitespace().skip(1)).join(" ");
        Vec::from_iter(self.0.read(observed).iter().map(plain)).join("\n")
    }

    fn event(&mut self, what: What, numbers: &[u64], words: &str) -> String {
        self.see(Observed::Event(noted(0, BROKER, what, numbers, words)))
    }

    fn arrives(&mut self, node: u32, connection: u64, bytes: &[u8]) -> String {
        self.see(Observed::Payload { bytes: bytes.to_vec(), mark: 0 });
        let numbers = [connection, u64::from(node != BROKER), bytes.len() as u64];
        self.see(Observed::Event(noted(0, node, What::NetData, &numbers, "")))
    }

    fn write(&mut self, offset: u64, bytes: &[u8], mark: u64) -> String {
        self.see(Observed::Payload { bytes: bytes.to_vec(), mark });
        self.event(What::DiskWrite, &[9, offset, bytes.len() as u64], "")
    }
}

#[test]
fn a_frame_is_one_line_however_it_is_cut_and_its_response_names_the_request() {
    let send = frame(request::SEND_MESSAGE_V2, 0, r#""b":"orders","e":"2""#, &body_of(10_017, 30));
    for size in [1, 5, send.len()] {
        let mut run = Run::new();
        let lines: String = send.chunks(size).map(|piece| run.arrives(BROKER, 1, piece)).collect();
        assert_eq!(lines, "producer-1 -> broker-0 SEND_MESSAGE_V2 #10017 topic=orders queueId=2");
        assert_eq!(
            run.arrives(PRODUCER, 1, &frame(response::FLUSH_DISK_TIMEOUT, 1, r#""queueOffset":"4""#, &[])),
            "broker-0 -> producer-1 SEND_MESSAGE_V2 response FLUSH_DISK_TIMEOUT #10017 topic=orders queueId=2 queueOffset=4"
        );
    }
}

#[test]
fn a_decision_and_its_op_record_name_their_half_message() {
    let mut run = Run::new();
    run.write(100, &record("RMQ_SYS_TRANS_HALF_TOPIC", &body_of(10_017, 8)), 1);
    let end = frame(request::END_TRANSACTION, 2, r#""commitLogOffset":"32868","commitOrRollback":"8""#, &[]);
    assert_eq!(
        run.arrives(BROKER, 1, &end),
        "producer-1 -> broker-0 END_TRANSACTION commit #10017 commitLogOffset=32868 (one-way)"
    );
    let op = run.write(300, &record("RMQ_SYS_TRANS_OP_HALF_TOPIC", b"0,"), 2);
    assert!(op.starts_with("broker-0 write commitlog/000…32768 #10017 offset=300"), "{op}");
}

#[test]
fn replication_frames_name_the_messages_of_the_masters_log() {
    let mut run = Run::new();
    let stored = record("orders", &body_of(10_017, 8));
    run.write(0, &stored, 1);
    let start = PhysicalOffset(32_768);
    let end = PhysicalOffset(32_768 + 105);
    let epoch = Epoch { number: 3, start: PhysicalOffset(0) };
    let hello = SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 1 };
    assert_eq!(run.arrives(BROKER, 2, &hello.encode()), "slave -> broker-0 HA_HANDSHAKE brokerId=1");
    let answer = MasterHandshake { end, epochs: vec![epoch] }.encode();
    assert_eq!(run.arrives(SLAVE, 2, &answer), "broker-0 -> slave HA_HANDSHAKE response maxOffset=32873 epochs=3@0");
    assert_eq!(run.arrives(BROKER, 2, &switch::report(start)), "slave -> broker-0 HA_ACK slaveMaxOffset=32768");
    assert_eq!(run.arrives(SLAVE, 2, &DataHeader { size: 105, at: start, epoch, confirmed: start }.encode()), "");
    assert_eq!(
        run.arrives(SLAVE, 2, &stored),
        "broker-0 -> slave HA_TRANSFER #10017 offset=32768 bytes=105 epoch=3 confirmOffset=32768"
    );
    assert_eq!(run.arrives(BROKER, 2, &switch::report(end)), "slave -> broker-0 HA_ACK #10017 slaveMaxOffset=32873");
}

#[test]
fn bytes_that_are_no_frames_are_counted() {
    let mut run = Run::new();
    assert!(run.arrives(BROKER, 1, &[0xff; 12]).starts_with("producer-1 -> broker-0 data bytes=12 (no frame: "));
    assert_eq!(run.arrives(BROKER, 1, &[0; 3]), "producer-1 -> broker-0 data bytes=3");
}

#[test]
fn an_fsync_names_what_it_covers_and_a_power_cut_what_it_loses() {
    let mut run = Run::new();
    run.write(0, &record("orders", &body_of(10_001, 8)), 1);
    run.write(105, &record("orders", &body_of(10_002, 8)), 2);
    assert_eq!(run.event(What::DiskSync, &[9, 1], ""), "broker-0 fsync commitlog/000…32768 #10001");
    let lost = |ranges| Observed::Lost { at: Duration::ZERO, node: NodeId(BROKER), path: SEGMENT.into(), ranges };
    assert_eq!(
        run.see(lost(vec![110..120, 200..208])),
        "broker-0 LOST writes to commitlog/000…32768 #10002 (not synced: offsets 110..208)"
    );
    assert_eq!(run.see(lost(Vec::new())), "broker-0 LOST file commitlog/000…32768 #10001 (directory entry not synced)");
}

#[test]
fn a_file_keeps_its_name_through_a_rename() {
    let mut run = Run::new();
    run.event(What::DiskCreate, &[4], "/data/store/config/topics.json.tmp");
    run.event(What::DiskRename, &[], "/data/store/config/topics.json.tmp /data/store/config/topics.json");
    assert_eq!(run.event(What::DiskSync, &[4, 0], ""), "broker-0 fsync config/topics.json");
}

#[test]
fn an_event_without_a_template_shows_all_it_has() {
    let line = Run::new().event(What::Asked, &[3, 4], "by 10.0.0.2:10911, not 110.0.0.2 or 10.0.0.99");
    assert_eq!(line, "broker-0 asked 3 4 by producer-1:10911, not 110.0.0.2 or 10.0.0.99");
}

#[test]
fn a_long_list_of_messages_spells_out_the_wanted_one() {
    let mut transcript = Transcript::new(&names());
    transcript.focus.insert(9);
    assert_eq!(transcript.spell(&Vec::from_iter(1..=10)), "#9 #1 #2 (+7 more)");
}

#[test]
fn every_kind_of_fault_is_a_sentence() {
    let list = |names: &[&str]| names.iter().map(|name| name.to_string()).collect();
    let roster = Roster {
        nameservers: list(&["ns-0"]),
        brokers: list(&["broker-0", "broker-1"]),
        slaves: list(&["broker-0-slave-1"]),
        clients: list(&["producer-0"]),
    };
    for kind in kinds() {
        let fault = (kind.draw)(&mut Draw::new(Stream::new(1, kind.name), &roster));
        let sentence = faults::sentence(&serde_json::to_string(&fault).unwrap());
        assert!(sentence.starts_with(&format!("fault {}: ", kind.name)), "{sentence}");
        assert!(!sentence.contains(['?', '{', '"']), "{sentence}");
    }
    assert_eq!(faults::sentence(r#"{"meteor":{"machine":"ns-0","tons":3}}"#), "fault meteor: machine=ns-0 tons=3");
}

#[test]
fn later_steps_of_a_fault_are_told_from_faults_in_code() {
    let events = vec![
        noted(0, 0, What::Fault, &[], r#"{"crash_loop":{"machine":"broker-0","times":2,"life_us":5000}}"#),
        noted(0, BROKER, What::Killed, &[], ""),
        noted(10, BROKER, What::Killed, &[], ""),
        noted(12, BROKER, What::PowerCut, &[], ""),
        noted(30, BROKER, What::Link, &[2], "Cut"),
        noted(30, PRODUCER, What::Link, &[1], "Cut"),
        noted(40, BROKER, What::Link, &[2], "Open"),
        noted(50, BROKER, What::AskedToStop, &[], ""),
    ];
    let strikes = strikes(&Recording { names: names(), events });
    let told = Vec::from_iter(strikes.iter().map(|strike| (strike.index, strike.fault.is_some(), strike.loses_data)));
    assert_eq!(told, [(0, true, false), (2, true, false), (3, false, true), (4, false, false)]);
}

#[test]
fn filters_choose_by_node_message_and_time() {
    let mut transcript = Transcript::new(&names());
    let events = [
        noted(1, PRODUCER, What::Sending, &[10_001], ""),
        noted(2, PRODUCER, What::History, &[], "recalled #10002"),
        noted(3, BROKER, What::DiskWrite, &[10_001, 0, 9], ""),
        noted(4, 0, What::Fault, &[], r#"{"kill":{"machine":"broker-0","down_us":5}}"#),
        noted(5, 0, What::Violated, &[], "something"),
    ];
    let lines = Vec::from_iter(events.iter().map(|event| transcript.event(event)));
    let passing = |filter: Filter| {
        Vec::from_iter(lines.iter().filter(|line| filter.passes(line)).map(|line| line.at.as_millis()))
    };
    let all = Filter::default;
    let ms = |ms| Some(Duration::from_millis(ms));
    assert_eq!(passing(all()), [1, 2, 3, 4, 5]);
    assert_eq!(passing(Filter { nodes: vec!["broker-0".into()], ..all() }), [3, 4, 5]);
    assert_eq!(passing(Filter { without: vec!["producer-1".into()], ..all() }), [3, 4, 5]);
    assert_eq!(passing(Filter { messages: vec![10_001], ..all() }), [1, 4, 5]);
    assert_eq!(passing(Filter { messages: vec![10_002], nodes: vec!["producer-1".into()], ..all() }), [2, 5]);
    assert_eq!(passing(Filter { faults: true, ..all() }), [4, 5]);
    assert_eq!(passing(Filter { from: ms(2), to: ms(3), ..all() }), [2, 3]);
    assert!(Filter { nodes: vec!["broker-9".into()], ..all() }.check_nodes(&names()).is_err());
}

#[test]
fn tls_records_are_named() {
    let mut run = Run::new();
    assert_eq!(run.arrives(BROKER, 1, &[22, 3, 1, 0, 2, 1]), "");
    assert_eq!(run.arrives(BROKER, 1, &[0]), "producer-1 -> broker-0 TLS ClientHello bytes=2");
    assert_eq!(run.arrives(PRODUCER, 1, &[23, 3, 3, 0, 1, 9]), "broker-0 -> producer-1 TLS encrypted bytes=1");
}

#[test]
fn a_raft_frame_shows_what_follows_the_ids() {
    let body = br#"{"version":1,"call":{"to":{"cluster":3070394799570955,"voter":4106664093781586,
        "message":{"vote":{"ballot":{"candidate":792464249065416,"term":7},"last":null}}}}}"#;
    assert_eq!(
        Run::new().arrives(BROKER, 2, &frame(own_request::CONTROLLER_RAFT, 0, "", body)),
        "slave -> broker-0 CONTROLLER_RAFT {vote={ballot={candidate=…5416 term=7}}}"
    );
}

#[test]
fn replication_is_decoded_after_a_greeting_and_a_proof() {
    let marked = |len| [b"METAQ-PROOF1".to_vec(), vec![7; len]].concat();
    let greeting = [b"\xffMQ\x01\0\0\0\x03".to_vec(), [2, 9, 0].map(u64::to_be_bytes).concat()].concat();
    let hello = SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 2 };
    let epochs = vec![Epoch { number: 3, start: PhysicalOffset(0) }];
    let answer = MasterHandshake { end: PhysicalOffset(5), epochs };
    let mut run = Run::new();
    for (node, bytes, expected) in [
        (SLAVE, marked(16), "broker-0 -> slave HA_CHALLENGE"),
        (BROKER, greeting, "slave -> broker-0 HA_HELLO epoch=3 id=2 lostBefore=0"),
        (BROKER, hello.encode().to_vec(), "slave -> broker-0 HA_HANDSHAKE brokerId=2"),
        (BROKER, marked(32), "slave -> broker-0 HA_PROOF"),
        (SLAVE, vec![1], "broker-0 -> slave HA_PROOF response accepted"),
        (SLAVE, answer.encode(), "broker-0 -> slave HA_HANDSHAKE response maxOffset=5 epochs=3@0"),
    ] {
        assert_eq!(String::from_iter(bytes.chunks(1).map(|byte| run.arrives(node, 2, byte))), expected);
    }
}

#[test]
fn a_grpc_call_shows_its_method_status_and_messages() {
    let frame =
        |kind: u8, flags: u8, payload: &[u8]| [&[0, 0, payload.len() as u8, kind, flags, 0, 0, 0, 1], payload].concat();
    let path = format!("{}SendMessage", grpc::PATH_PREFIX);
    let headers = [&[0x44, path.len() as u8], path.as_bytes()].concat();
    let message = grpc::Message { body: body_of(10_017, 8).into(), ..Default::default() };
    let send = grpc::frame::encode(&grpc::SendMessageRequest { messages: vec![message] });
    let status = Some(grpc::Status { code: 50_001, message: "full".to_owned() });
    let refusal = grpc::frame::encode(&grpc::StatusResponse { status });
    let mut run = Run::new();
    for (node, bytes, expected) in [
        (PRODUCER, vec![0, 0, 0, 4, 0, 0, 0, 0, 0], "HTTP/2 SETTINGS bytes=0"),
        (BROKER, http2::PREFACE.to_vec(), "HTTP/2 preface"),
        (BROKER, frame(1, 4, &headers), "gRPC SendMessage begins stream=1"),
        (BROKER, frame(0, 0, &send[..7]), "HTTP/2 DATA bytes=7 stream=1"),
        (BROKER, frame(0, 1, &send[7..]), "gRPC SendMessage #10017 stream=1"),
        // The status comes first Huffman-coded, and then as an index into the dynamic table.
        (PRODUCER, frame(1, 4, &[0x48, 0x82, 0x64, 0x02, 0xbe]), "#10017 :status=302 :status=302 stream=1"),
        (PRODUCER, frame(0, 0, &refusal), "gRPC SendMessage response #10017 status=50001 \"full\" stream=1"),
        (BROKER, frame(3, 0, &[0, 0, 0, 8]), "gRPC SendMessage reset #10017 CANCEL stream=1"),
    ] {
        let line = String::from_iter(bytes.chunks(1).map(|byte| run.arrives(node, 1, byte)));
        assert!(line.ends_with(expected), "{line}");
    }
}

#[test]
fn lost_writes_of_the_timer_log_name_their_messages() {
    const PATH: &str = "/data/store/timer/00000000000000000000";
    let mut run = Run::new();
    run.write(0, &record("rmq_sys_wheel_timer", &body_of(10_017, 8)), 1);
    run.event(What::DiskCreate, &[9], PATH);
    let record = PhysicalOffset(32_768);
    let number = QueueOffset(0);
    let pending = Pending { kind: PendingKind::Deliver, second: 5, previous: None, record, size: 118, number };
    let written = run.write(0, &Unit::Pending(pending).encode(), 2);
    assert!(written.starts_with("broker-0 write timer/000…0 #10017"), "{written}");
    let ranges = vec![4..8, 12..16];
    assert_eq!(
        run.see(Observed::Lost { at: Duration::ZERO, node: NodeId(BROKER), path: PATH.into(), ranges }),
        "broker-0 LOST writes to timer/000…0 #10017 (not synced: offsets 4..16)"
    );
}
