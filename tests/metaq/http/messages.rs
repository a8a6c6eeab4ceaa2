//! Paging through a topic, sending and resending, and the plan of a topic's update.

use serde_json::{Value, json};

use crate::cluster::transactions::send_half;
use crate::support::{HttpPort, Server};

fn page(port: &HttpPort, query: &str) -> Value {
    port.data("GET", &format!("/topics/T/search?{query}"), "")
}

fn numbers(page: &Value) -> Vec<usize> {
    page["messages"].as_array().unwrap().iter().map(|it| it["body"].as_str().unwrap().parse().unwrap()).collect()
}

/// The numbers on all pages before the cursor `end`. Another message arrives after each page.
fn all_pages(port: &HttpPort, query: &str, end: &str) -> Vec<usize> {
    let mut all = Vec::new();
    let mut cursors = format!("before={end}");
    loop {
        let page = page(port, &format!("{query}&{cursors}"));
        all.extend(numbers(&page));
        port.data("POST", "/topics/T/messages", r#"{"body": "1000", "tag": "rare"}"#);
        let Some(next) = page["next"].as_str() else { return all };
        let is_backwards = query.contains("newestFirst");
        cursors = if is_backwards { format!("before={next}") } else { format!("before={end}&after={next}") };
    }
}

/// Sends the numbers in order, to one queue.
fn send(port: &HttpPort, numbers: std::ops::Range<usize>, queue: usize, tag: &str) {
    let bodies = Vec::from_iter(numbers.map(|number| number.to_string()));
    let message =
        json!({ "body": bodies, "queue": queue.to_string(), "tag": tag, "properties": { "__SHARDINGKEY": "g" } });
    port.data("POST", "/topics/T/messages", &message.to_string());
}

#[test]
fn pages_have_each_message_once_in_both_directions_while_others_arrive() {
    let server = Server::with_http(&[]);
    let port = &server.http();
    server.done("topic create T -q 4");
    let sends = [(0..3, 0, "rare"), (3..6, 1, "rare"), (6..70, 0, "x"), (70..90, 1, "x"), (90..92, 2, "rare")];
    for (numbers, queue, tag) in sends {
        send(port, numbers, queue, tag);
    }
    let first = page(port, "newestFirst&max=3");
    assert_eq!((numbers(&first), &first["left"]), (vec![91, 90, 89], &json!(89)));
    let end = first["end"].as_str().unwrap();

    assert_eq!(all_pages(port, "max=25", end), Vec::from_iter(0..92));
    assert_eq!(all_pages(port, "max=25&newestFirst", end), Vec::from_iter((0..92).rev()));
    assert_eq!(all_pages(port, "max=3&tag=rare", end), [0, 1, 2, 3, 4, 5, 90, 91]);
    assert_eq!(all_pages(port, "max=3&tag=rare&newestFirst", end), [91, 90, 5, 4, 3, 2, 1, 0]);
    assert!(server.run("message search T --newest-first --max 2").says("`--before "));
    assert!(port.get("/api/v1/topics/T/messages?from=begin").body.contains("there may be more"));
}

#[test]
fn a_follower_gets_a_whole_burst_or_the_number_that_is_left_out() {
    let server = Server::with_http(&[]);
    let port = &server.http();
    server.done("topic create T -q 2");
    send(port, 0..5, 0, "x");
    let since = |page: &Value| format!("newestFirst&after={}", page["end"].as_str().unwrap());
    let before = since(&page(port, "newestFirst&max=1"));
    send(port, 5..25, 1, "x");
    send(port, 25..45, 0, "x");

    let whole = page(port, &before);
    assert_eq!((numbers(&whole), &whole["left"]), (Vec::from_iter((5..45).rev()), &json!(0)));
    assert_eq!(page(port, &format!("{before}&max=10"))["left"], 30);
    assert_eq!(page(port, &since(&whole))["messages"], json!([]));
}

#[test]
fn a_fifo_topic_keeps_a_key_or_a_message_group_in_one_queue() {
    let server = Server::with_http(&[]);
    let port = server.http();
    server.done("topic create T -q 8 --type fifo");
    assert_eq!(server.json("topic show T")["ordered"], true);
    let queues = |mut message: Value| {
        message["body"] = json!(["placed", "paid", "shipped"]);
        let sent = port.data("POST", "/topics/T/messages", &message.to_string());
        [0, 1, 2].map(|at| sent[at]["queue"].as_i64().unwrap())
    };
    let home = server.json("send T x -k order-1 --ordered")["queue"].as_i64().unwrap();
    assert_eq!(queues(json!({ "key": "order-1" })), [home; 3]);
    // Of eight queues, a gRPC send gives this message group the same one.
    assert_eq!(queues(json!({ "property": "__SHARDINGKEY=order-1", "key": "other" })), [3; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_is_not_in_its_topic_has_no_place_there_and_is_not_resent() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    let half = send_half(&server.client().await, "half", "id").await.message_id;
    server.fails(&format!("message resend {half} --to Orders --yes"), 1, &["only a commit may deliver"]);
    for delay in ["1h", "61m"] {
        let sent = server.json(&format!("send Orders later -k k --delay {delay}"));
        for id in ["id", "offsetId"].map(|key| sent[key].as_str().unwrap()) {
            server.until(&format!("message resend {id} --topic Orders --to Orders --yes"), |ran| {
                ran.code == Some(1) && ran.says("only at its time")
            });
        }
    }
    assert_eq!(server.json("topic show Orders")["messages"], 0);

    let found = server.until("message find Orders -k k", |ran| ran.out.matches("waiting").count() == 2);
    for row in found.out.lines().skip(1) {
        assert!(row.split_whitespace().skip(1).take(2).all(|cell| cell.parse::<i64>().is_err()), "{row}");
    }
}

#[test]
fn the_plan_of_a_resend_refuses_a_topic_that_would_refuse_the_copy() {
    let server = Server::start();
    server.done("topic create Closed --perm r");
    server.done("topic create Chat --type lite");
    server.done("topic create Plain");
    let [plain, lite] = ["send Plain x", "send Chat x --lite room"].map(|line| server.json(line)["offsetId"].take());
    for (id, topic, why) in [
        (&plain, "Closed", "is not writable"),
        (&plain, "SCHEDULE_TOPIC_XXXX", "takes no sends"),
        (&plain, "Chat", "has no lite topic"),
        (&lite, "Plain", "is not lite"),
    ] {
        server.fails(&format!("message resend {} --to {topic} --dry-run", id.as_str().unwrap()), 1, &[why]);
    }
    server.done(&format!("message resend {} --yes", lite.as_str().unwrap()));
}

#[test]
fn the_plan_of_an_update_warns_of_moving_keys_and_changes_nothing() {
    let server = Server::with_http(&[]);
    let port = server.http();
    server.done("topic create Steps -q 2 --type fifo");
    server.done("topic create Plain -q 2");
    let plan = |topic| port.ask(&format!("PATCH /api/v1/topics/{topic}?dryRun&queues=3"), &[], "").body;
    assert!(plan("Steps").contains("warning: the keys of Steps move"));
    assert!(plan("Plain").contains("writeQueueNums") && !plan("Plain").contains("warning"));
    assert_eq!(server.rows("topic list", "{queues}"), "2|2");
    assert_eq!(port.data("PATCH", "/topics/Steps?queues=3", ""), Value::Null);
    assert_eq!(server.rows("topic list", "{queues}"), "2|3");
}

#[test]
fn a_retention_below_the_brokers_is_said_to_have_no_effect() {
    let server = Server::start();
    server.exits("topic create T -a reserve.time=1", 0, "a retention of 1 h has no effect at broker-a");
    server.exits("topic update T -a reserve.time=2", 0, "keeps messages for 72 h");
    assert!(!server.run("topic update T -a reserve.time=100").says("no effect"));
}

#[test]
fn a_page_with_a_rare_filter_is_bounded_and_the_pages_miss_no_match() {
    let server = Server::with_http(&[]);
    server.done("topic create Orders -q 1");
    for line in ["first -t rare", "a b c d e f g h -t usual", "last -t rare"] {
        server.done(&format!("send Orders {line}"));
    }
    for (way, cursor, expected) in [("", "after", ["first", "last"]), ("&newestFirst", "before", ["last", "first"])] {
        let (mut found, mut next) = (Vec::new(), Some(String::new()));
        while let Some(at) = next {
            let page =
                server.http().data("GET", &format!("/topics/Orders/search?tag=rare&max=2&readMax=3{way}{at}"), "");
            assert!(page["read"].as_u64() <= Some(3), "{page}");
            found.extend(page["messages"].as_array().unwrap().iter().map(|message| message["body"].clone()));
            next = page["next"].as_str().map(|next| format!("&{cursor}={next}"));
        }
        assert_eq!(found, expected);
    }
}

#[test]
fn the_messages_of_today_are_counted_over_a_restart() {
    let folder = tempfile::TempDir::new().unwrap();
    let server = Server::in_directory(folder.path(), &[]);
    server.done("send Orders a b c");
    server.stop();
    let server = Server::in_directory(folder.path(), &[]);
    server.done("send Orders d");
    server.until("cluster stats --format {inToday}", |ran| ran.out.trim() == "4");
}
