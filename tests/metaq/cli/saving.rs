//! Finding messages by their content, saving and loading them, and the marks of dead letters.

use serde_json::{Value, json};

use crate::support::Server;

fn lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn a_search_pages_through_a_topic_and_finds_compressed_bodies() {
    let server = Server::with_http(&[]);
    let bodies: String = (0..300)
        .map(|n| format!("order {n:03} {}\n", if n % 100 == 7 { "needle".repeat(1000) } else { String::new() }))
        .collect();
    server.run_with("send T", bodies);
    assert_eq!(server.done("tail T --from begin --contains needle --format {body}").lines().count(), 3);
    assert_eq!(server.done("tail T --last 1 --contains needle --body-max 5 --format {body}"), "order\n");
    let mut after = String::new();
    let mut read = 0;
    let mut found = 0;
    for pages in 1.. {
        let page = server.http().data("GET", &format!("/topics/T/search?contains=needle&readMax=70{after}"), "");
        read += page["read"].as_u64().unwrap();
        found += page["messages"].as_array().unwrap().len();
        assert_eq!(page["left"], 300 - read);
        let Some(next) = page["next"].as_str() else {
            assert_eq!((pages, found), (5, 3));
            break;
        };
        after = format!("&after={next}");
    }
    assert!(server.json("message search T --contains needle --max 1")["next"].is_string());
    server.done("topic update T -q 9");
    server.fails(
        &format!("message search T --contains x --after {}", &after[7..]),
        1,
        &["the cursor is for other queues"],
    );
}

#[test]
fn saved_messages_keep_their_content_and_a_bad_line_stops_the_load() {
    let server = Server::start();
    server.run_with("send T -f - -t paid -k a -k b -p region=eu -p TIMER_ID=7", b"\xff\x00\n");
    server.done(&["send", "T", "line\nbreak \"é\""]);
    let saved = server.done("tail T --from begin --json");
    assert_eq!(server.run_with("send Copy --input json", &saved).code, Some(0));
    let content = |text: &str| {
        let mut all: Vec<_> = lines(text)
            .iter()
            .map(|it| {
                json!([it["body"], it["tag"], it["keys"], it["properties"]["region"], it["properties"]["TIMER_ID"]])
                    .to_string()
            })
            .collect();
        all.sort();
        all
    };
    assert_eq!(content(&server.done("tail Copy --from begin --json")), content(&saved));
    assert!(saved.contains(r#"{"base64":"/wAK"}"#) && saved.contains(r#""region":"eu""#), "{saved}");

    let good = "{\"body\":\"x\"}\n".repeat(100);
    for (topic, bad, reason) in [
        ("A", r#"{"body":"x","tga":"t"}"#, "unknown key `tga`"),
        ("B", "{", "each object needs one line"),
        ("C", r#"{"body":{"base64":"*"}}"#, "not base64"),
        ("D", r#"{"body":"x","properties":{"note":""}}"#, "the property `note`"),
        ("E", &json!({ "body": "x".repeat(17 << 20) }).to_string(), "more than 16777216"),
    ] {
        let ran = server.run_with(&format!("send {topic} --input json -q"), format!("{good}{bad}\n{good}"));
        assert!(
            ran.code == Some(2)
                && ran.says("line 101: ")
                && ran.says(reason)
                && ran.says("note: 100 messages had been sent"),
            "{ran:?}"
        );
        assert_eq!(server.json(&format!("topic show {topic}"))["messages"], 100);
    }
}

#[test]
fn a_load_keeps_each_message_group_and_in_an_ordered_topic_each_key_in_order() {
    let server = Server::start();
    server.done("topic create Fifo -q 8 --type fifo");
    server.done("topic create Mixed -q 8");
    let load = |topic: &str, more: Value| {
        let line = |number: u32| {
            let mut line = more.clone();
            line["body"] = number.to_string().into();
            format!("{line}\n")
        };
        let ran = server.run_with(&format!("send {topic} --input json -q"), (0..100).map(line).collect::<String>());
        assert_eq!(ran.code, Some(0), "{ran:?}");
        let copies = lines(&server.done(&format!("tail {topic} --from begin --json")));
        assert_eq!(copies.len(), 100);
        for copy in &copies {
            assert_eq!((&copy["queue"], &copy["body"]), (&copies[0]["queue"], &json!(copy["offset"].to_string())));
        }
        copies[0]["queue"].clone()
    };
    load("Fifo", json!({ "keys": ["order-1"] }));
    // Of eight queues, a gRPC send gives this message group the same one.
    assert_eq!(load("Mixed", json!({ "properties": { "__SHARDINGKEY": "order-1" } })), 3);
}

#[test]
fn each_dead_letter_is_redriven_once_and_all_can_be_paged_exported_and_discarded() {
    let server = Server::start();
    server.done("group create g");
    server.done("topic create %DLQ%g -q 1");
    server.run_with("send %DLQ%g --ordered -k k", (0..270).map(|n| format!("letter {n:03}\n")).collect::<String>());
    let counts = || server.rows("dlq list", "{messages} {new} {discarded}");
    assert_eq!(server.json("dlq redrive g --contains 005 --yes")["redriven"], 1);
    assert_eq!(server.json("dlq discard g --contains 26 --yes")["discarded"], 13);
    assert_eq!(counts(), "270 256 13");
    let mut listed = Vec::new();
    let mut after = String::new();
    while let Some(page) = server.json(&format!("dlq show g {after}")).as_array().filter(|page| !page.is_empty()) {
        after = format!("--after {}", page.last().unwrap()["cursor"].as_str().unwrap());
        listed.extend(page.clone());
    }
    assert_eq!(
        (listed.len(), &listed[256]["body"], &listed[256]["state"]),
        (257, &json!("letter 005"), &json!("redriven"))
    );
    let exported = server.done("dlq export g --state discarded");
    assert!(server.run_with("send Kept --input json", exported).says("sent 13 messages"));

    assert_eq!(server.json("dlq redrive g --yes")["redriven"], 256);
    server.exits("dlq redrive g --contains 005 --yes", 0, "nothing to redrive");
    assert_eq!(server.json("dlq redrive g --discarded --yes")["redriven"], 13);
    assert_eq!((counts().as_str(), &server.json("topic show %RETRY%g")["messages"]), ("270 0 0", &json!(270)));

    // The marks of a deleted topic say nothing about its successor.
    server.done("topic delete %DLQ%g --yes");
    server.done("topic create %DLQ%g -q 1");
    server.done("send %DLQ%g again");
    assert_eq!(counts(), "1 1 0");
}

#[test]
fn the_api_stores_what_was_written_and_says_what_is_wrong() {
    let server = Server::with_http(&[]);
    let http = server.http();
    let route = "/topics/T/messages";
    server.done("topic create T -q 1");
    http.data("POST", route, "\u{feff}{\"body\":19.90,\"key\":202612271234567890123}");
    http.data("POST", route, r#"{"body":["text",{"base64":"AP8="}],"properties":{"region":"eu","UNIQ_KEY":"0"}}"#);
    let read = http.data("GET", &format!("{route}?from=begin"), "");
    let stored: Vec<_> =
        read.as_array().unwrap().iter().map(|it| json!([it["body"], it["key"], it["properties"]["region"]])).collect();
    assert_eq!(
        json!(stored),
        json!([["19.90", "202612271234567890123", null], ["text", null, "eu"], [{ "base64": "AP8=" }, null, "eu"]])
    );
    for (body, reason) in [
        (r#"{"body":"x",}"#, "trailing comma at line 1 column 13"),
        (r#"{"body":{"hex":"00"}}"#, "base64"),
        (r#"{"body":"x","tag":{}}"#, "`tag`"),
    ] {
        let response = http.ask(&format!("POST /api/v1{route}"), &[], body);
        assert!(response.status == 400 && response.body.contains(reason), "{response:?}");
    }
    let secure = Server::with_http(&["--secure"]);
    let response = secure.http().get("/api/v1/topics");
    assert!(response.status == 400 && response.body.contains("https://"), "{response:?}");
}

#[test]
fn send_takes_a_body_that_the_broker_takes() {
    let server = Server::with(&["--set", "maxMessageSize=8388608", "--set", "mappedFileSizeCommitLog=33554432"]);
    let ran = server.run_with("send Large --input json -q", json!({ "body": "x".repeat(6 << 20) }).to_string());
    assert_eq!(ran.code, Some(0), "{ran:?}");
    assert_eq!(server.json("topic show Large")["messages"], 1);
}
