//! The JSON API.

use serde_json::{Value, json};

use crate::support::{ANY, Process, Server, eventually_blocking};

#[test]
fn a_topic_is_created_used_and_deleted() {
    let up = Server::with_http(&[]);
    let port = up.http();
    port.data("POST", "/topics", r#"{"topic":"Orders","queues":2}"#);
    let body = "--file=/x <b>\u{1b}\n";
    let sent = port.data("POST", "/topics/Orders/messages", &json!({ "body": body, "key": ["k1"] }).to_string());
    assert_eq!(sent.as_array().unwrap().len(), 1);
    for query in ["", "?last=5", "?from=begin&max=3"] {
        assert_eq!(port.data("GET", &format!("/topics/Orders/messages{query}"), "")[0]["body"], body);
    }
    eventually_blocking(|| port.get("/api/v1/messages?topic=Orders&key=k1").body.contains("--file"));
    port.data("POST", "/groups", r#"{"group":"billing"}"#);
    port.data("POST", "/groups/billing/reset", r#"{"topic":"Orders","to":"begin"}"#);
    assert!(port.data("GET", "/groups/billing/lag", "").to_string().contains(r#""lag":1"#));

    assert!(port.data("DELETE", "/topics/Orders?dryRun=true", "").to_string().contains("broker-a"));
    assert_eq!(port.data("GET", "/topics", "")[0]["topic"], "Orders");
    port.data("DELETE", "/topics/Orders", "");
    assert_eq!(port.data("GET", "/topics", ""), json!([]));
}

#[test]
fn bad_requests_get_their_status_and_a_reason() {
    let up = Server::with_http(&[]);
    up.done("topic create T");
    for (request, body, status, says) in [
        ("GET /topics/Nothing", "", 404, "not found"),
        ("GET /topics/%FF%00", "", 404, "not found"),
        ("GET /nothing", "", 404, "no such operation"),
        ("PUT /topics", "", 405, "GET, POST"),
        ("POST /topics", "[", 400, "not a JSON object"),
        ("POST /topics", "{}", 400, "`topic` is missing"),
        ("POST /topics", r#"{"topic":"U","queues":"many"}"#, 400, "many"),
        ("POST /topics", r#"{"topic":{}}"#, 400, "not a string"),
        ("POST /topics", r#"{"topic":"T","queues":1}"#, 409, "exists"),
        ("POST /topics/T/messages", r#"{"body":[]}"#, 400, "`body` is missing"),
        ("POST /topics/T/messages", r#"{"body":"x","file":"x"}"#, 400, "unknown parameter `file`"),
        ("GET /topics?namesrv=127.0.0.1:1", "", 400, "unknown parameter"),
        ("GET /topics/T/messages?follow=true", "", 400, "unknown parameter"),
        ("GET /topics/T/messages?last=1001", "", 400, "at most 1000"),
    ] {
        let response = up.http().ask(&request.replacen(' ', " /api/v1", 1), &[], body);
        assert!(response.status == status && response.body.contains(says), "{request} {body}: {response:?}");
    }
}

#[test]
fn every_described_list_responds() {
    let up = Server::with_http(&[]);
    let document: Value = serde_json::from_str(&up.http().get("/api/v1/openapi.json").body).unwrap();
    let paths = document["paths"].as_object().unwrap();
    let lists = paths
        .iter()
        .filter(|(path, _)| !path.contains('{') && !["/session", "/messages", "/definition"].contains(&&***path));
    assert_eq!(lists.map(|(path, _)| assert!(up.http().data("GET", path, "").is_array(), "{path}")).count(), 17);
}

#[test]
fn the_last_hour_begins_at_the_start() {
    let up = Server::with_http(&[]);
    let port = up.http();
    let first = eventually_blocking(|| port.data("GET", "/stats/last-hour", "").get(0).cloned());
    let at = first["at"].as_i64().unwrap();
    assert_eq!(first, json!({ "at": at, "inPerSecond": 0.0, "outPerSecond": 0.0, "lag": 0, "isPartial": false }));
    let of_group = port.data("GET", "/stats/last-hour?group=billing", "");
    let expected = json!({ "at": at, "inPerSecond": null, "outPerSecond": null, "lag": 0, "isPartial": false });
    assert_eq!(of_group[0], expected);
    assert_eq!(port.data("GET", "/stats/last-hour?topic=Orders", "")[0], first);
}

#[test]
fn a_setting_has_its_entry_of_the_reference() {
    let up = Server::with_http(&[]);
    let reference = include_str!("../../../docs/reference/settings.md");
    for (server, key, unit, default, change) in [
        ("broker-a", "fileReservedTime", json!("h"), "72", "live"),
        ("broker-a", "listenPort", json!(null), "10911", "restart"),
        ("broker-a", "authenticationEnabled", json!(null), "false", "startup only"),
        ("nameserver", "scanNotActiveBrokerInterval", json!("ms"), "5000", "restart"),
    ] {
        let all = up.http().data("GET", &format!("/brokers/{server}/settings"), "");
        let row = all.as_array().unwrap().iter().find(|row| row["key"] == key).unwrap();
        assert_eq!([&row["unit"], &row["default"], &row["change"]], [&unit, &json!(default), &json!(change)]);
        let line = format!("| `{key}` | `{default}` | {change} | {} |", row["meaning"].as_str().unwrap());
        assert!(reference.contains(&line), "{line}");
    }
}

#[test]
fn a_topics_retention_is_the_longer_of_its_own_and_the_logs() {
    let up = Server::with_http(&[]);
    up.done("topic create T");
    for (own, hours) in [(0, 72), (168, 168), (1, 72)] {
        up.done(&format!("topic update T --attribute reserve.time={own}"));
        assert_eq!(up.http().data("GET", "/topics/T", "")["brokers"][0]["retentionHours"], hours);
    }
}

#[test]
fn a_message_is_resent_but_not_by_a_dry_run() {
    let up = Server::with_http(&[]);
    let port = up.http();
    up.done("topic create T");
    port.data("POST", "/topics/T/messages", r#"{"body":"x"}"#);
    let stored = port.data("GET", "/topics/T/messages", "");
    let route = format!("/messages/{}/resend", stored[0]["offsetId"].as_str().unwrap());
    assert_eq!(port.data("POST", &route, r#"{"dryRun":true}"#)[0]["body"], "x");
    assert_eq!(port.data("POST", &route, "{}")["topic"], "T");
    eventually_blocking(|| port.data("GET", "/topics/T", "")["messages"] == 2);
}

#[test]
fn concurrent_sends_wait_for_the_cluster_together() {
    let up = Server::with_http(&[]);
    let mut console = Process::start(&["console", "-n", up.nameserver(), "--http", ANY]);
    let port = console.http_port("console");
    assert_eq!(port.get("/api/v1/topics").status, 200);
    up.process.signal(libc::SIGSTOP);
    std::thread::scope(|scope| {
        let sends = [(); 16].map(|()| scope.spawn(|| port.ask("POST /api/v1/topics/T/messages?body=a", &[], "")));
        // A request is logged once it may run.
        for _ in &sends {
            console.line_with("a change is requested over HTTP");
        }
        let has_one_ended = sends.iter().any(|send| send.is_finished());
        up.process.signal(libc::SIGCONT);
        assert!(!has_one_ended);
    });
}

#[test]
fn the_console_alone_shows_a_dead_cluster_as_an_error() {
    let up = Server::with_http(&[]);
    let console = Process::start(&["console", "-n", up.nameserver(), "--http", ANY]);
    let port = console.http_port("console");
    assert_eq!(port.data("GET", "/brokers", "")[0]["broker"], "broker-a");
    assert!(port.get("/").body.contains("/assets/"));
    drop(up);
    assert_eq!(["/api/v1/topics", "/api/v1/groups"].map(|path| port.get(path).status), [502, 502]);
}
