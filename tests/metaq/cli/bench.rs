//! The benchmarks that compare, at sizes that measure nothing.

use serde_json::Value;
use tempfile::TempDir;

use crate::support::{Ended, Process, SMALL_FILES, Server, run, set_flags, text};

/// Runs a benchmark of one round in a folder below `parent`, which it has to leave empty.
fn bench(parent: &str, words: &str) -> Ended {
    let data = TempDir::new_in(parent).unwrap();
    let common = "--rounds 1 --warmup 0 --set maxHashSlotNum=1000 --set maxIndexNum=100000";
    let words: Vec<&str> = words.split(' ').chain(common.split(' ')).collect();
    let ended = run(&[&["bench"], &words[..], &["--data", text(data.path())], &set_flags(&SMALL_FILES)].concat());
    assert_eq!(data.path().read_dir().unwrap().count(), 0, "{ended:?}");
    ended
}

/// The system's temporary directory may be in memory.
const ON_DISK: &str = env!("CARGO_TARGET_TMPDIR");

#[test]
fn ceiling_shows_progress_and_prints_the_chosen_rows() {
    let ended = bench(ON_DISK, "ceiling --only lone --seconds 50ms --markdown");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert!(ended.says("lone send: round 1 of 1"), "{ended:?}");
    assert_eq!(ended.lines_with("| lone send, p").count(), 2, "{ended:?}");
    assert!(!ended.says("batch"), "{ended:?}");
}

#[test]
fn pop_acknowledges_messages_over_both_protocols() {
    let ended = bench(ON_DISK, "pop --start --messages 50 --in-flight 4 --seconds 20 --json");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let result: Value = serde_json::from_str(ended.lines_with("\"grpc\"").next().unwrap()).unwrap();
    for protocol in ["pop", "grpc"] {
        assert!(result[protocol]["messages"].as_u64().unwrap() >= 50, "{result}");
        assert!(result[protocol]["serverCpuMicrosPerMessage"].is_number(), "{result}");
    }
}

#[test]
fn produce_fails_if_every_send_is_refused() {
    let ended = bench(ON_DISK, "produce --start --delay 400d --seconds 1 --in-flight 1");
    assert!(ended.code == Some(1) && ended.says("code 13") && ended.says("every request was refused"), "{ended:?}");
}

#[test]
#[ignore = "long tier"]
fn each_neighbour_does_its_work() {
    // The backlog ends long before the time does.
    let ended = bench(ON_DISK, "neighbour --messages 4000 --size 8192 --seconds 20 --json");
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let result: Value = serde_json::from_str(ended.lines_with("\"rows\"").next().unwrap()).unwrap();
    let rows = result["rows"].as_array().unwrap();
    assert_eq!(rows.iter().map(|row| &row["neighbour"]).collect::<Vec<_>>(), ["backlog", "query", "expiry"]);
    for key in ["p99Micros", "aloneP99Micros", "controlP99Micros", "neighbourRate", "controlNeighbourRate"] {
        assert!(rows.iter().all(|row| row[key].as_f64().unwrap() > 0.0), "{key}: {result}");
    }
}

#[test]
fn neighbour_refuses_a_backlog_that_stays_in_memory() {
    let ended = bench("/dev/shm", "neighbour --only backlog --messages 100");
    assert_eq!(ended.code, Some(1), "{ended:?}");
    assert!(ended.says("the data is not cold: 100 % of the backlog"), "{ended:?}");
}

#[test]
fn produce_exits_with_3_when_its_broker_dies() {
    let server = Server::start();
    server.done("topic create B -q 4");
    let bench = Process::spawn(server.command("bench produce --topic B --rate 20 --size 10 --seconds 600"));
    server.until("tail B --from begin", |ran| !ran.out.is_empty());
    server.end(libc::SIGKILL);
    let ended = bench.ended();
    assert!(ended.code == Some(3) && ended.says("the server closed a connection"), "{ended:?}");
}

#[test]
fn a_rate_must_be_above_zero() {
    for words in [["bench", "produce", "--rate=0"], ["bench", "roundtrip", "--rate=-5"]] {
        let ended = run(&words);
        assert!(ended.code == Some(2) && ended.says("--rate"), "{ended:?}");
    }
}
