//! Reading large messages, and many.

use metaq::client::{Client, Message};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Process, Server, eventually_blocking, put};

const LETTERS: &str = "%DLQ%g";
const BROWSE: &str = "/topics/%25DLQ%25g/messages";
const FIND: &str = "/messages?topic=%25DLQ%25g&key=k";

/// A server that may have `mib` MiB of data, and a group with a dead-letter topic.
fn capped(mib: libc::rlim_t, queues: usize) -> Server {
    let up = Server::with_http(&["--set", "mappedFileSizeCommitLog=8388608"]);
    let limit = libc::rlimit { rlim_cur: mib << 20, rlim_max: mib << 20 };
    // SAFETY: `limit` outlives the call, and the old limit is not asked for.
    assert_eq!(unsafe { libc::prlimit(up.process.id() as i32, libc::RLIMIT_DATA, &limit, std::ptr::null_mut()) }, 0);
    up.done("group create g");
    up.done("topic create %RETRY%g -q 1");
    up.done(&format!("topic create {LETTERS} -q {queues}"));
    up
}

/// Returns the offset ids.
async fn send(up: &Server, message: Message, count: usize, compress_above: Option<usize>) -> Vec<String> {
    let client = Client::new(up.nameserver()).unwrap();
    let producer = client.producer("p").compress_above(compress_above).timeout(std::time::Duration::from_secs(30));
    let producer = producer.start().unwrap();
    let mut ids = Vec::new();
    for _ in 0..count {
        ids.push(producer.send(message.clone()).await.unwrap().offset_message_id);
    }
    ids
}

fn wait_for_letters(up: &Server, count: usize) {
    eventually_blocking(|| up.http().data("GET", "/dead-letters", "")[0]["messages"] == count);
}

fn four_at_once(work: impl Fn() + Sync) {
    std::thread::scope(|threads| (0..4).for_each(|_| drop(threads.spawn(&work))));
}

fn column(rows: &Value, key: &str) -> Vec<Value> {
    rows.as_array().unwrap().iter().map(|row| row[key].clone()).collect()
}

#[tokio::test]
async fn lists_of_compressed_bodies_stay_within_memory() {
    let up = capped(512, 1);
    let body = "a".repeat(3_000_000);
    let ids = send(&up, Message::new(LETTERS, body.clone()).key("k"), 100, Some(4096)).await;
    wait_for_letters(&up, 100);
    for (method, path, rows) in
        [("GET", "/dead-letters/g?max=100", 100), ("POST", "/dead-letters/g/redrive?dryRun", 100), ("GET", FIND, 64)]
    {
        let port = up.http();
        four_at_once(|| {
            let whole = port.ask(&format!("{method} /api/v1{path}"), &[], "");
            assert!(whole.status == 400 && whole.body.contains("`bodyMax`"), "{path}: {}", whole.status);
            assert_eq!(column(&port.data(method, &format!("{path}&bodyMax=3"), ""), "body"), vec!["aaa"; rows]);
        });
    }
    assert_eq!(column(&up.http().data("GET", &format!("{BROWSE}?last=50&bodyMax=3"), ""), "body"), ["aaa"; 50]);
    assert!(up.http().data("GET", &format!("/messages/{}", ids[99]), "")["body"] == body);
}

#[tokio::test]
#[ignore = "long tier"]
async fn many_queues_and_half_messages_stay_within_memory() {
    let up = capped(192, 40);
    let message = Message::new(LETTERS, vec![b'a'; 3_000_000]).key("k");
    let ids = send(&up, message.clone(), 45, None).await;
    send(&up, message.property("TRAN_MSG", "true").property("PGROUP", "p"), 45, None).await;
    wait_for_letters(&up, 45);
    assert_eq!(up.http().get("/api/v1/dead-letters/g").status, 400);
    assert_eq!(column(&up.http().data("GET", &format!("{BROWSE}?last=50&bodyMax=3"), ""), "offsetId"), ids);
    assert_eq!(column(&up.http().data("GET", "/transactions", ""), "state"), ["open"; 45]);
}

#[test]
fn the_start_of_a_text_is_a_text() {
    let up = capped(512, 1);
    let folder = TempDir::new().unwrap();
    let long = put(&folder, "long", "é".repeat(5000).as_bytes());
    for kind in ["zlib", "lz4", "zstd", "none"] {
        up.done(&format!("send {LETTERS} --file {long} --compress {kind}"));
    }
    up.done(&format!("send {LETTERS} whole"));
    wait_for_letters(&up, 5);
    let rows = up.http().data("GET", "/dead-letters/g?bodyMax=5", "");
    assert_eq!(column(&rows, "body"), ["éé", "éé", "éé", "éé", "whole"]);
    assert_eq!(column(&rows, "bodyTruncated"), [true, true, true, true, false]);
}

#[tokio::test]
#[ignore = "long tier"]
async fn commands_read_many_messages_in_order() {
    let count: usize = 100_000;
    let up = capped(512, 8);
    let producer = Client::new(up.nameserver()).unwrap().producer("p").start().unwrap();
    // Filters and large messages end pulls early or late, which must not lose or repeat what was pulled ahead.
    let message = |number: usize| {
        let body = if number % 10_000 == 300 { vec![b'a'; 300_000] } else { number.to_string().into() };
        Message::new(LETTERS, body).flag(number as i32).tag(if (100..200).contains(&(number % 1000)) {
            "some"
        } else {
            "most"
        })
    };
    for first in (0..count).step_by(500) {
        producer.send_batch((first..first + 500).map(message).collect()).await.unwrap();
    }
    wait_for_letters(&up, count);
    let tail = |tag| -> Vec<usize> {
        let lines = up.done(&["tail", LETTERS, "--from", "begin", "--tag", tag, "--format", "{flag}"]);
        lines.lines().map(|line| line.parse().unwrap()).collect()
    };
    assert!(tail("*").into_iter().eq(0..count));
    assert!(tail("some").into_iter().eq((0..count).filter(|number| (100..200).contains(&(number % 1000)))));
    let found = up.json(&["dlq", "show", "g", "--contains", &(count - 1).to_string()]);
    assert_eq!(column(&found, "flag"), [count - 1]);

    let pulls = || {
        let metrics = up.http().get("/metrics").body;
        let counters = metrics
            .lines()
            .filter(|line| line.starts_with("rocketmq_rpc_latency_count") && line.contains("pull_message"));
        counters.map(|line| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap()).sum::<usize>()
    };
    let before = pulls();
    let one = json!({ "id": found[0]["offsetId"] }).to_string();
    assert_eq!(up.http().data("POST", "/dead-letters/g/redrive", &one)["redriven"], 1);
    assert_eq!(pulls() - before, 2, "fetched once for the plan and once to be sent");

    // A redrive saves its position while it runs.
    let _redrive = Process::start(&["dlq", "redrive", "g", "--max", "20000", "--yes", "-n", up.nameserver()]);
    let open = || up.http().data("GET", "/dead-letters", "")[0]["new"].as_u64().unwrap() as usize;
    eventually_blocking(|| (count - 19_999..count - 1).contains(&open()));
}

#[tokio::test]
#[ignore = "long tier"]
async fn a_read_is_limited_by_its_json_and_not_by_its_properties() {
    let up = Server::with_http(&[]);
    let message = (0..300).fold(Message::new("T", "x"), |message, at| message.property(format!("p{at}"), "v"));
    send(&up, message, 1000, None).await;
    assert_eq!(column(&up.http().data("GET", "/topics/T/messages?last=1000", ""), "body").len(), 1000);
}
