//! `metaq broker replace` and `remaining`. The scenario `replace` has the faults.

use serde_json::{Value, json};

use crate::support::{Process, Server, eventually_blocking, set_flags, text};

fn with_second(settings: &[&str]) -> (Server, Server) {
    let server = Server::with_http(&[]);
    server.done("topic create T -q 2");
    server.done("group create g --retries 3");
    server.done("group reset g T --to begin --yes");
    let second = server.start_broker("new", &set_flags(&[settings, &["brokerName=new"]].concat()));
    server.until("cluster list", |ran| ran.out.contains(" new "));
    (server, second)
}

#[test]
fn a_replacement_gives_all_reasons_before_any_change() {
    let (server, _second) = with_second(&["maxMessageSize=1024", "messageDelayLevel=1s"]);
    server.done("topic create Fifo --type fifo -b broker-a");
    server.done("topic create T -q 3 -b new");
    let plan = server.directory().join("move.json");
    let replace = |rest: &str| format!("broker replace {rest} --plan {} --yes", text(&plan));
    let reasons = ["4 reasons", "maxMessageSize", "messageDelayLevel", "topic T (queues 3, not 2)", "ordered: Fifo"];
    server.fails(&replace("broker-a --with new"), 1, &reasons);
    server.fails(&replace("new --with new"), 2, &["another brokerName"]);
    server.fails(&replace("broker-a --with nev"), 1, &["did you mean `new`"]);
    server.fails(&replace("broker-a --with new --undo"), 2, &["needs the plan"]);
    assert!(!plan.exists());
    for (content, reason) in [("{", "is not a plan"), (r#"{"version":2}"#, "has version 2")] {
        std::fs::write(&plan, content).unwrap();
        server.fails(&replace("broker-a --with new"), 2, &[reason]);
    }
}

#[test]
fn a_broker_is_replaced_and_the_replacement_is_undone() {
    let (server, _second) = with_second(&[]);
    server.done("topic create Fifo -q 2 --order -b broker-a");
    let replace = format!(
        "broker replace broker-a --with new --ordered pause --settle 0.3 --plan {}",
        text(&server.directory().join("move.json"))
    );
    assert_eq!(
        server.rows(&format!("{replace} --dry-run"), "{stage}"),
        "copying|settling|opening|pausing|draining|reopening|watching"
    );
    server.done("topic create ORDER_REPLY_TOPIC -b broker-a");
    server.done("broker drain broker-a");
    server.exits(&format!("{replace} --yes"), 0, "nothing is left at broker-a");
    server.exits(&format!("{replace} --yes"), 0, "watching");
    server.done("send ORDER_REPLY_TOPIC x");
    let homes = || {
        ["T", "Fifo"].map(|topic| {
            server.done(&format!("send {topic} 1 2 3 4")).lines().map(|line| line[..3].to_owned()).collect::<String>()
        })
    };
    assert_eq!(homes(), ["new".repeat(4), "new".repeat(4)]);
    assert_eq!(
        (server.rows("topic order Fifo", "{broker}"), server.json("group show g -b new")["retriesMax"].take()),
        ("new".to_owned(), json!(3))
    );
    server.fails(
        &format!("{} --yes", replace.replace("broker-a --with new", "new --with broker-a")),
        2,
        &["the plan is for replacing broker-a with new"],
    );
    server.exits(&format!("{replace} --undo --yes"), 0, "broker-a takes the sends again");
    eventually_blocking(|| homes() == ["bro".repeat(4), "bro".repeat(4)]);
}

#[test]
fn the_api_takes_one_step_for_each_call() {
    let (server, _second) = with_second(&[]);
    let mut plan = Value::Null;
    let mut stages = Vec::new();
    eventually_blocking(|| {
        let mut state = server.http().data(
            "POST",
            "/brokers/broker-a/replace",
            &json!({ "with": "new", "settle": 0, "plan": plan }).to_string(),
        );
        stages.push(state["stage"].as_str().unwrap().to_owned());
        plan = state["plan"].take();
        state["stage"] == "done"
    });
    stages.dedup();
    assert_eq!(stages.join(" "), "copying settling opening draining reopening watching done");
    let first = server.http().data("GET", "/brokers/broker-a/remaining?settle=0", "");
    let second = server.http().data(
        "GET",
        &format!("/brokers/broker-a/remaining?settle=0&since={}", first["since"].as_str().unwrap()),
        "",
    );
    assert_eq!((&first["isDone"], &second["isDone"]), (&json!(false), &json!(true)));
}

#[test]
fn remaining_counts_all_that_a_broker_owes() {
    let (server, _second) = with_second(&[]);
    server.done("topic create %DLQ%g -q 1 -b broker-a");
    for send in ["Unread x --queue broker-a/0", "T x", "%DLQ%g x"] {
        server.done(&format!("send {send}"));
    }
    let remaining = |flags: &str| {
        server.run(&format!("broker remaining broker-a --settle 0.1 --format {{kind}}:{{messages}} {flags}"))
    };
    assert_eq!(remaining("").out, "sends:\ndead letters:1\nlag:1\nunread:1\n");
    server.exits("broker drain broker-a", 0, "no other broker takes them: T, Unread");
    assert_eq!(
        [remaining("--abandon"), remaining("--ignore-group g"), remaining("--abandon --ignore-group g")]
            .map(|ran| ran.code),
        [1, 1, 0].map(Some)
    );

    server.done("broker undrain broker-a");
    for kind in ["--delay 1h", "--delay 61m", "-p TRAN_MSG=true -p PGROUP=p"] {
        server.until(&format!("send T x {kind}"), |ran| ran.code == Some(0));
    }
    server.done("broker drain broker-a");
    let owed = remaining("--abandon --ignore-group g");
    assert!(owed.code == Some(1) && owed.out.starts_with("delayed:1\ntimed:1\ntransactions:1\n"), "{owed:?}");
    server.until("broker lag broker-a", |ran| {
        ran.says("1 delayed message, until 20") && ran.says("1 timed message, until 20")
    });
}

#[test]
fn remaining_waits_on_while_the_broker_restarts() {
    let (server, second) = with_second(&[]);
    let mut waiting = Process::spawn(server.command("broker remaining new --wait --settle 0.1"));
    waiting.line_with("waiting for");
    second.stop();
    waiting.line_with("trying again");
    let _second = server.start_broker("new", &set_flags(&["brokerName=new"]));
    server.until("broker drain new", |ran| ran.code == Some(0));
    assert_eq!(waiting.ended().code, Some(0));
}

#[test]
fn every_list_names_a_broker_that_does_not_respond() {
    let (server, second) = with_second(&[]);
    server.done("broker init new --from broker-a --yes");
    server.until("topic show T", |ran| ran.out.contains("new"));
    second.end(libc::SIGKILL);
    server.until("cluster list", |ran| !ran.out.contains(" new ") || ran.out.contains("does not answer"));
    let lists = [
        "topic list",
        "topic stats",
        "topic show T",
        "group list",
        "group show g",
        "group lag g",
        "group explain g",
        "dlq list",
        "txn list",
        "user list",
        "acl list",
        "cluster export",
        "cluster list",
        "cluster stats",
        "broker lag all",
        "broker producers all",
        "tail T",
        "message search T --contains x",
        "topic brokers T",
    ];
    let silent: Vec<_> = lists
        .into_iter()
        .filter(|list| !["of new ", "at new:", "new does not", " new "].iter().any(|name| server.run(*list).says(name)))
        .collect();
    assert_eq!(silent, [""; 0]);
}
