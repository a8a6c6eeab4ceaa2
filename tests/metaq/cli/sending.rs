//! `metaq send` and `metaq tail`.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use tempfile::TempDir;

use crate::support::{Process, Server, metaq, put};

#[test]
fn what_is_sent_is_shown() {
    let server = Server::start();
    let sent =
        server.json(&["send", "Orders", "a book", "-k", "order-1", "-k", "order-2", "-t", "paid", "-p", "region=eu"]);
    assert_eq!((&sent["topic"], &sent["durability"]), (&"Orders".into(), &"stored".into()));
    let listed = server.done(&["send", "Orders", "a pen", "two pens"]);
    assert_eq!(listed.lines().count(), 2);
    assert!(listed.starts_with("broker-a/"), "{listed}");

    let shown = server.done(&["tail", "Orders"]);
    let lines: Vec<_> = shown.lines().collect();
    assert!(lines[0].ends_with("  [paid] order-1 order-2: a book") && lines[2].ends_with("  two pens"), "{shown}");
    let one = server.json(&["tail", "Orders", "--tag", "paid"]);
    assert_eq!((&one["body"], &one["key"], &one["tag"]), (&"a book".into(), &"order-1".into(), &"paid".into()));
    assert_eq!((&one["id"], &one["properties"]["region"]), (&sent["id"], &"eu".into()));
    let none = server.run(&["tail", "Orders", "--tag", "lost"]);
    assert!(
        none.out.is_empty() && none.err.contains("none of the 3 messages in this range matches the tag"),
        "{none:?}"
    );
    let formatted = server.done(&["tail", "Orders", "--from", "begin", "--format", r"{tag}\t{key}\t{body}"]);
    assert_eq!(formatted, "paid\torder-1\ta book\n\t\ta pen\n\t\ttwo pens\n");
    let places = ["tail", "Orders", "--from", "1h", "--max", "2", "--format", "{body}"];
    assert_eq!(server.done(&places), "a book\na pen\n");
    assert_eq!(server.done(&["tail", "Orders", "-l", "1", "--format", "{body}"]), "two pens\n");
    let queue = format!("{}/{}", sent["broker"].as_str().unwrap(), sent["queue"]);
    let offset = sent["offset"].to_string();
    let at = ["tail", "Orders", "--queue", &queue, "--from", &offset, "--max", "1", "--format", "{body}"];
    assert_eq!(server.done(&at), "a book\n");
    assert!(server.done(&["send", "Orders", "a pencil", "--queue", &queue]).starts_with(&format!("{queue}@")));
    server.fails(
        &["send", "Orders", "lost", "--queue", "broker-a/99"],
        1,
        &["has no queue `broker-a/99`", "lists them"],
    );
    let nothing = server.run(&["tail", "Orders", "--from", "end"]);
    assert!(nothing.out.is_empty() && nothing.err.contains("hint: "), "{nothing:?}");
}

#[test]
fn messages_are_chosen_by_their_properties() {
    let server = Server::with(&["--set", "enablePropertyFilter=true"]);
    for n in ["4", "5.5", "12"] {
        server.done(&["send", "Orders", &format!("costs {n}"), "-p", &format!("price={n}")]);
    }
    let bodies = ["tail", "Orders", "--format", "{body}", "--sql"];
    assert_eq!(server.done(&[&bodies[..], &["price > 5 AND price < 10"]].concat()), "costs 5.5\n");
    let grouped = [&bodies[..], &["price > 5", "-g", "billing", "--from", "begin", "--max", "2"]].concat();
    let mut lines: Vec<String> = server.done(&grouped).lines().map(str::to_owned).collect();
    lines.sort();
    assert_eq!(lines, ["costs 12", "costs 5.5"]);
    let none = server.run(&["tail", "Orders", "--sql", "price > 50"]);
    assert!(
        none.out.is_empty() && none.err.contains("none of the 3 messages in this range matches the expression"),
        "{none:?}"
    );
    server.fails(
        &["tail", "Orders", "--sql", "price > 'x'"],
        2,
        &["character 9: only numbers", "price > 'x'\n", "        ^"],
    );

    let without = Server::start();
    without.done(&["send", "Orders", "a"]);
    without.fails(
        &["tail", "Orders", "--sql", "price > 5"],
        1,
        &["filter message by SQL92", "enablePropertyFilter=true"],
    );
}

#[test]
fn a_message_without_traces_says_so() {
    let server = Server::with(&["--set", "traceTopicEnable=true"]);
    let sent = server.json(&["send", "Orders", "a", "-k", "order-1"]);
    let id = sent["id"].as_str().unwrap();
    server.fails(&["message", "trace", id], 1, &["no trace found", "need tracing enabled", "gRPC clients write no"]);
    server.fails(
        &["message", "trace", id, "--trace-topic", "Other"],
        1,
        &["there is no trace topic", "traceTopicEnable"],
    );
    // A record as Java's client writes it, and one of a consumer.
    let sent = format!(
        "Pub|1700000000000|DefaultRegion|pg|Orders|{id}|paid|order-1|10.0.0.1:10911|1|3|0|0A00|true|10.0.0.9\u{2}"
    );
    let before = format!("SubBefore|1700000000100|DefaultRegion|cg|r1|{id}|1|order-1\u{2}");
    let after = format!("SubAfter|r1|{id}|25|false|order-1|1|1700000000125|cg\u{2}");
    for record in [after, before, sent] {
        let record = record.replace('|', "\u{1}");
        server.done(&["send", "RMQ_SYS_TRACE_TOPIC", &record, "-k", id]);
    }
    let format = ["--format", "{at} {what} {group} {client} {tookMs} {result} {retries}"];
    let arguments = [&["message", "trace", id][..], &format].concat();
    // The index follows sends within moments.
    let mut stories = (0..200).map(|_| server.run(&arguments)).filter(|ran| ran.out.lines().count() == 2);
    let story = stories.next().expect("a story of two lines").out;
    let lines: Vec<&str> = story.lines().collect();
    assert!(lines[0].ends_with(" sent pg 10.0.0.9 3 stored ") && lines.len() == 2, "{story}");
    assert!(lines[1].contains(" consumed cg 127.0.0.1:") && lines[1].ends_with(" 25 timed out 1"), "{story}");
}

#[test]
fn a_trace_without_a_client_field_names_the_address_that_it_came_from() {
    // As Java's client 5.5.1 writes them, with shorter ids.
    let bodies = [
        "Pub|1799130303348|DefaultRegion|shop-tx|Orders|FD05|paid|order-1|127.0.0.1:23011|5|57|1|7F81|true;\
         EndTransaction|1799130303406|DefaultRegion|shop-tx|Orders|FD05|paid|order-1|127.0.0.1:23011|2|FD05|COMMIT_MESSAGE|false;",
        "SubBefore|1799130303439|DefaultRegion|billing|FD08|FD05|0|order-1;\
         SubAfter|FD08|FD05|0|true|order-1|0|1799130303439|billing;",
    ];
    let server = Server::with_http(&["--set", "traceTopicEnable=true"]);
    let [producer, consumer] = bodies.map(|body| {
        let body = body.replace('|', "\u{1}").replace(';', "\u{2}");
        let sent = server.json(&["send", "RMQ_SYS_TRACE_TOPIC", &body, "-k", "FD05", "-k", "order-1"]);
        let stored = server.json(&["message", "show", sent["offsetId"].as_str().unwrap()]);
        stored["producer"].as_str().unwrap().to_owned()
    });
    let story = format!("half message sent {producer}\ntransaction ended {producer}\nconsumed {consumer}\n");
    server.until(&["message", "trace", "order-1", "--format", "{what} {client}"], |ran| ran.out == story);
    assert_eq!(server.http().data("GET", "/messages/FD05/trace", "")[2]["client"], consumer);
}

#[test]
fn nothing_is_said_not_to_exist_while_no_broker_is_registered() {
    let server = Server::start_nameserver(&[]);
    for line in [
        "topic list",
        "send Orders x",
        "tail Orders",
        "topic show Orders",
        "topic update Orders -q 2",
        "topic delete Orders --yes",
        "message find Orders -k k",
        "message show FD05 --topic Orders",
        "message explain Orders --key k",
        "message waiting Orders",
        "message trace k",
        "group show billing",
        "group update billing --consume false",
        "group reset billing Orders --to end --yes",
    ] {
        server.fails(line, 3, &["no broker is registered", "metaq cluster health"]);
    }
}

#[test]
fn a_bad_value_in_a_line_of_json_is_named_with_its_form() {
    let server = Server::start();
    let send = |fields: &str| server.run_with("send Orders --input json", format!(r#"{{"body":"a",{fields}}}"#));
    for (fields, says) in [
        (r#""keys":[1]"#, "`keys` is a string, or a list of strings"),
        (r#""key":1"#, "`key` is a string"),
        (r#""tag":["a"]"#, "`tag` is a string"),
        (r#""flag":"0""#, "`flag` is a whole number"),
        (r#""flag":4294967296"#, "`flag` is a whole number"),
        (r#""bodyTruncated":"no""#, "`bodyTruncated` is true or false"),
    ] {
        let ran = send(fields);
        assert!(ran.code == Some(2) && ran.err.contains(says), "{fields}: {ran:?}");
    }
    assert_eq!(send(r#""keys":"order-1","tag":null"#).code, Some(0));
    assert_eq!(server.json("tail Orders")["keys"], serde_json::json!(["order-1"]));
}

#[test]
fn lines_and_files_become_messages() {
    let server = Server::start();
    let directory = TempDir::new().unwrap();
    let lines: String = (0..500).map(|n| format!("k{}:{n}\n\n", n % 7)).collect();
    let sent = server.run_with(&["send", "Lines", "--split", ":", "--ordered"], &lines);
    assert_eq!((sent.code, sent.out.lines().count()), (Some(0), 10), "{sent:?}");
    assert!(sent.err.contains("sent 500 messages to Lines"), "{sent:?}");
    let shown = server.done(&["tail", "Lines", "--from", "begin", "--format", "{key} {body} {queue}"]);
    let mut last = std::collections::BTreeMap::new();
    assert_eq!(shown.lines().count(), 500);
    for line in shown.lines() {
        let [key, body, queue] = line.split(' ').collect::<Vec<_>>().try_into().unwrap();
        let body: u32 = body.parse().unwrap();
        if let Some((before, at)) = last.insert(key.to_owned(), (body, queue.to_owned())) {
            assert!(before < body && at == queue, "{line}");
        }
    }
    let unordered = server.run_with(&["send", "Lines", "-q"], "x\n".repeat(300));
    assert_eq!((unordered.code, unordered.out.as_str()), (Some(0), ""), "{unordered:?}");

    let binary = put(&directory, "binary", b"\xff\x00line\nline");
    server.done(&["send", "Files", "-f", &binary]);
    let one = server.json(&["tail", "Files"]);
    assert_eq!(one["body"]["base64"], "/wBsaW5lCmxpbmU=");
    assert!(server.done(&["tail", "Files"]).contains(r"\u{0}line\nline"), "nothing moves the cursor");
    let raw = metaq(&["tail", "Files", "-n", server.nameserver(), "--format", "{body}"]).output().unwrap();
    assert_eq!(raw.stdout, b"\xff\x00line\nline\n", "a pipe gets the bytes");
    let piped = server.run_with(&["send", "Files", "-f", "-"], "two\nlines");
    assert_eq!(piped.code, Some(0), "{piped:?}");
    assert_eq!(server.done(&["tail", "Files", "-l", "1", "--format", "{body}"]), "two\nlines\n");
}

#[test]
fn delayed_messages_come_later() {
    let server = Server::start();
    server.done(&["topic", "create", "Later"]);
    server.done(&["send", "Later", "--delay", "1s", "a reminder"]);
    let mut tail = Process::spawn(server.command(&["tail", "Later", "--follow", "--max", "1", "--format", "{body}"]));
    assert_eq!(tail.line("a "), "reminder");
    assert_eq!(tail.ended().code, Some(0));
    // No broker has a level for it.
    server.done(&["send", "Later", "--delay", "1200ms", "in time"]);
    let over = server.json(&["send", "Later", "--at", "1000000000000", "at once"]);
    assert_eq!(over["recallHandle"], serde_json::Value::Null);
    let waits = server.json(&["send", "Later", "--delay", "36h", "tomorrow"]);
    assert!(waits["recallHandle"].as_str().is_some_and(|handle| handle.len() > 20), "{waits}");
    let all = ["tail", "Later", "--from", "begin", "--format", "{body}"];
    let came = server.until(&all, |ran| ran.out.contains("in time"));
    assert!(came.out.contains("at once") && !came.out.contains("tomorrow"), "{came:?}");
}

#[test]
fn a_message_that_waits_is_taken_back() {
    let server = Server::with(&["--set", "recallMessageEnable=true"]);
    server.done(&["topic", "create", "Later"]);
    let waits = server.json(&["send", "Later", "--delay", "36h", "tomorrow"]);
    let taken = server.json(&["message", "recall", waits["recallHandle"].as_str().unwrap()]);
    assert_eq!(taken["id"], waits["id"]);
    let hinted = server.run("send Later --delay 36h again");
    server.done(hinted.err.split('`').nth(1).unwrap().strip_prefix("metaq ").unwrap());
    server.fails(&["message", "recall", waits["id"].as_str().unwrap()], 2, &["is not a recall handle", "--json"]);
}

#[test]
fn a_group_consumes_and_goes_on_where_it_was() {
    let server = Server::start();
    server.done(&["topic", "create", "Orders", "--queues", "1"]);
    server.done(&["send", "Orders", "1", "2", "3"]);
    let consume = ["tail", "Orders", "-g", "billing", "--from", "begin", "--format", "{body}"];
    assert_eq!(server.done(&[&consume[..], &["--max", "2"]].concat()), "1\n2\n");
    assert_eq!(server.done(&consume), "3\n");
    assert_eq!(server.json(&["group", "lag", "billing"])[0]["lag"], 0);
    let mut tail = Process::spawn(server.command(&["tail", "Orders", "-g", "billing", "-f", "--format", "{body}"]));
    server.done(&["send", "Orders", "four"]);
    assert_eq!(tail.line("fo"), "ur");
    assert_eq!(tail.end(libc::SIGINT).code, Some(0));
    assert_eq!(server.json(&["group", "lag", "billing"])[0]["lag"], 0, "it commits when it is stopped");
}

#[test]
fn a_pipe_that_closes_ends_it() {
    let server = Server::start();
    server.run_with(&["send", "Orders", "-q"], "x\n".repeat(2000));
    let args = ["tail", "Orders", "--from", "begin", "-n", server.nameserver()];
    let mut child = metaq(&args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    BufReader::with_capacity(64, child.stdout.take().unwrap()).read_line(&mut line).unwrap();
    assert!(line.ends_with("  x\n"), "{line}");
    let ended = child.wait_with_output().unwrap();
    assert!(ended.status.success() && ended.stderr.is_empty(), "{ended:?}");
    let mut child = metaq(&["topic", "list", "-n", server.nameserver()]).stdout(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    assert!(child.wait().unwrap().success());
}

#[test]
fn mistakes_are_told_with_what_to_do() {
    let server = Server::with(&["--set", "autoCreateTopicEnable=false"]);
    server.done(&["topic", "create", "Orders"]);
    let near = ["error: topic `Ordrs` not found", "hint: did you mean `Orders`? list all with `metaq topic list`"];
    server.fails(&["send", "Ordrs", "x"], 1, &near);
    server.fails(&["tail", "Ordrs"], 1, &near);
    server.fails(&["send", "Orders", ""], 2, &["body is empty"]);
    server.fails(&["send", "Orders"], 2, &["there was nothing to send"]);
    server.fails(
        &["send", "Orders", "x", "--delay", "soon"],
        2,
        &["`soon` is not a valid delay", "hint: write a duration such as `10s`"],
    );
    server.fails(&["send", "Orders", "x", "--ordered"], 2, &["hint: add `--key KEY`"]);
    server.fails(&["send", "Orders", "x", "-p", "novalue"], 2, &["the property `novalue` is not NAME=VALUE"]);
    server.fails(&["send", "Orders", "-f", "/nowhere/x"], 1, &["/nowhere/x cannot be read"]);
    server.fails(&["tail", "Orders", "--format", "{bdy}"], 2, &["`{bdy}` is not a known field", "{body}"]);
    server.fails(&["tail", "Orders", "--queue", "17"], 1, &["has no queue `17`", "metaq topic show Orders"]);
    server.fails(&["tail", "Orders", "--from", "soon"], 2, &["is not a time"]);
    server.fails(&["tail", "Orders", "-g", "cg", "--from", "3"], 2, &["metaq group reset cg Orders"]);
    let elsewhere = ["tail", "Orders", "-n", "127.0.0.1:1"];
    server.fails(&elsewhere, 3, &["no NameServer responded", "hint: is a NameServer running there? `metaq up`"]);
    server.fails(&["topic", "list", "-n", &server.broker().to_string()], 1, &["a NameServer, and not a broker"]);
    let ran = server.run(&["tail", "Ordrs", "-n", server.nameserver()]);
    assert!(ran.err.contains("list all with `metaq topic list`"), "{ran:?}");
}

#[test]
fn long_bodies_are_shown_whatever_they_were_compressed_with() {
    let server = Server::start();
    let body = "a long story, ".repeat(500);
    for how in ["zlib", "lz4", "zstd", "none"] {
        let sent = server.json(&["send", "Orders", &body, "--compress", how]);
        let shown = server.json(&["message", "show", sent["offsetId"].as_str().unwrap()]);
        assert_eq!(shown["body"], body.as_str(), "{how}");
        let size = shown["size"].as_u64().unwrap();
        assert_eq!(size < 1000, how != "none", "{how}: {size}");
    }
    let shown = server.done(&["tail", "Orders", "--format", "{body}"]);
    assert_eq!(shown, format!("{body}\n").repeat(4));
    server.fails(&["send", "Orders", "a", "--compress", "snappy"], 2, &["zstd"]);
}

#[test]
fn a_message_without_send_ok_is_no_success() {
    let server = Server::with_http(&["--set", "recallMessageEnable=true"]);
    server.done("topic create Orders -q 1");
    let text = |sent: serde_json::Value, key: &str| sent[key].as_str().unwrap().to_owned();
    let id = text(server.json("send Orders book"), "offsetId");
    let handle = text(server.json("send Orders pen --at +1h"), "recallHandle");
    server.done("group create billing");
    server.done("group reset billing Orders --to begin --yes");
    server.done("cluster config set broker-a brokerRole=SYNC_MASTER --force");

    for line in [
        "send Orders lamp".to_owned(),
        "send Orders lamp --quiet".to_owned(),
        "mqadmin sendMessage -t Orders -p lamp".to_owned(),
        format!("message resend {id} --yes"),
        format!("message recall {handle}"),
        "group skip billing --topic Orders --queue broker-a/0 --offset 0 --yes".to_owned(),
        "bench produce --topic Orders --seconds 0.1 --warmup 0".to_owned(),
    ] {
        server.exits(line.as_str(), 3, "cluster health");
    }
    let piped = server.run_with("send Orders --json", "one\ntwo\n");
    assert_eq!((piped.code, piped.out.lines().count()), (Some(3), 1), "{piped:?}");
    assert!(piped.out.contains("no replica there"), "{piped:?}");

    let posted = server.http().ask("POST /api/v1/topics/Orders/messages", &[], r#"{"body": "lamp"}"#);
    assert!(posted.status == 502 && posted.body.contains("no replica there"), "{posted:?}");
}
