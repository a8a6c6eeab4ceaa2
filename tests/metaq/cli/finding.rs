//! Searches by key that are cut, periods that are reversed, and copies of large messages.

use serde_json::Value;

use crate::support::{Server, send_command, set_flags};

const MORE: &str = "there may be more at broker-a";
/// Four such bodies fit a response, and five do not.
const LARGE: usize = 3_500_000;

/// Stores five messages with these properties, uncompressed.
async fn send_large(server: &Server, topic: &str, body_start: &str, properties: &[(&str, &str)]) {
    let client = server.client().await;
    let body = body_start.to_owned() + &"x".repeat(LARGE - body_start.len());
    for _ in 0..5 {
        client.get(send_command(topic, &body, properties)).await;
    }
}

fn notes(server: &Server, path: &str) -> String {
    let response = server.http().get(&format!("/api/v1{path}"));
    assert_eq!(response.status, 200, "{response:?}");
    serde_json::from_str::<Value>(&response.body).unwrap()["notes"].to_string()
}

#[tokio::test]
async fn a_search_by_key_says_when_large_messages_have_cut_it() {
    let server = Server::with_http(&[]);
    server.done("topic create T -q 1");
    server.done("send T small -k other");
    send_large(&server, "T", "", &[("KEYS", "k"), ("UNIQ_KEY", "U1")]).await;

    let found = server.until("message find T --key k --format {offset}", |ran| ran.out == "2\n3\n4\n5\n");
    assert!(found.err.contains(MORE), "{found:?}");
    server.exits("mqadmin queryMsgByKey -t T -k k", 0, MORE);
    assert!(notes(&server, "/messages?topic=T&key=k&bodyMax=1").contains(MORE));
    server.exits("message explain T --key k", 0, "there may be more messages");
    server.exits("message show U1 --topic T --json", 0, "4 or more messages");

    assert_eq!(notes(&server, "/messages?topic=T&key=other"), "[]");
    assert!(!server.exits("message explain T --key other", 0, "").err.contains("more"));
}

#[tokio::test]
async fn a_search_says_when_it_lacks_waiting_messages_or_traces() {
    let server = Server::with(&set_flags(&["traceTopicEnable=true"]));
    server.done("topic create T -q 1");
    send_large(&server, "T", "", &[("KEYS", "k"), ("DELAY", "18")]).await;
    server.exits("message find T --key k --format {state}", 0, "may be waiting at broker-a");

    let trace = "Pub|1700000000000|region|pg|T|U1||k|127.0.0.1:10911|1|2|0|O1|true|".replace('|', "\u{1}") + "\u{2}";
    send_large(&server, "RMQ_SYS_TRACE_TOPIC", &trace, &[("KEYS", "U1")]).await;
    let traced = server.until("message trace U1 --format {what}", |ran| ran.err.contains(MORE));
    assert_eq!(traced.out, "sent\n".repeat(4));
}

#[test]
fn a_search_by_key_says_when_its_count_has_cut_it() {
    let server = Server::start();
    server.done("send T one two three -k k");
    server.done("send T later -k k --delay 1h");
    let whole = server.until("message find T --key k --format {body}", |ran| ran.out.lines().count() == 4);
    assert!(!whole.err.contains("more"), "{whole:?}");
    let cut = server.exits("message find T --key k --max 2", 0, MORE);
    assert!(cut.err.contains("may be waiting at broker-a"), "{cut:?}");
}

#[tokio::test]
async fn a_period_that_ends_before_it_begins_is_refused() {
    let server = Server::start();
    server.done("topic create T -q 1");
    server.done("send T one -k k");
    let client = server.client().await;
    client.send_back("g", &client.wait_messages("g", "T", 0).await[0], -1, 16).await;
    server.until("dlq show g", |ran| ran.code == Some(0));
    for command in ["message find T --key k", "message search T --contains one", "tail T", "dlq show g"] {
        server.fails(&format!("{command} --from 1h --to 2h"), 2, &["the times are reversed"]);
    }
}

#[test]
fn a_message_that_fits_only_compressed_is_resent() {
    let server = Server::start();
    let body = "x".repeat(6 << 20);
    let sent = server.run_with("send T --json", &body);
    let sent: Value = serde_json::from_str(&sent.out).unwrap_or_else(|_| panic!("{sent:?}"));
    server.done(&format!("message resend {} --yes", sent["offsetId"].as_str().unwrap()));
    assert!(server.rows("tail T", "{body}") == format!("{body}|{body}"));
}
