//! A confirmed plan does no more than it has shown, and does it once.

use std::thread;

use serde_json::{Value, json};

use super::openapi::Description;
use crate::cli::missed::{jump, listen, seek};
use crate::cluster::transactions::send_half;
use crate::failover::standby::SecondSite;
use crate::support::trio::Trio;
use crate::support::{ANY, HttpPort, Process, Question, Server, commit_offset, set_flags};

/// The plan of a dry run.
struct Shown<'a> {
    port: &'a HttpPort,
    request: String,
    parameters: Value,
    report: Value,
}

fn plan<'a>(port: &'a HttpPort, request: &str, parameters: Value) -> Shown<'a> {
    let mut shown = Shown { port, request: request.replace(" /", " /api/v1/"), parameters, report: Value::Null };
    let (status, report) = shown.ask("dryRun", json!(true));
    assert!(status == 200 && report["confirm"].is_string(), "{request}: {report}");
    shown.report = report;
    shown
}

impl Shown<'_> {
    fn ask(&self, name: &str, value: Value) -> (u16, Value) {
        let mut parameters = self.parameters.clone();
        parameters[name] = value;
        let response = self.port.ask(&self.request, &[], &parameters.to_string());
        (response.status, serde_json::from_str(&response.body).unwrap())
    }

    fn confirm(&self) -> (u16, Value) {
        let confirm = || self.ask("confirm", self.report["confirm"].clone());
        std::iter::repeat_with(confirm).find(|(status, _)| *status != 429).unwrap()
    }

    #[track_caller]
    fn says(self, text: &str) -> Self {
        assert!(self.report.to_string().contains(text), "{}", self.report);
        self
    }

    /// Confirms twice, as after a lost response, and returns the result.
    #[track_caller]
    fn runs(&self) -> Value {
        let (status, mut report) = self.confirm();
        assert_eq!(status, 200, "{}: {report}", self.request);
        assert_eq!(self.confirm().1, report);
        report["data"].take()
    }

    /// Returns the new plan that comes with the refusal.
    #[track_caller]
    fn outdated(self) -> Self {
        let (status, mut problem) = self.confirm();
        assert!(status == 409 && problem["plan"]["confirm"].is_string(), "{}: {problem}", self.request);
        Shown { report: problem["plan"].take(), ..self }
    }

    #[track_caller]
    fn is_refused(&self, says: &str) {
        let (status, problem) = self.confirm();
        assert!(status >= 400 && problem.to_string().contains(says), "{}: {problem}", self.request);
    }
}

/// `Orders` has one queue with three messages, and the group `g` stands at its start.
fn shop() -> (Server, HttpPort) {
    let server = Server::with_http(&[]);
    for line in
        ["topic create Orders -q 1", "group create g", "group reset g Orders --to begin --yes", "send Orders a b c"]
    {
        server.done(line);
    }
    let port = server.http();
    (server, port)
}

fn second_broker(server: &Server) -> Server {
    let second = server.start_broker("new", &set_flags(&["brokerName=new"]));
    server.until("cluster groups --format {broker}:{state}", |ran| ran.out.contains("new:up"));
    second
}

fn lag(server: &Server) -> String {
    server.rows("group lag g --topic Orders", "{lag}")
}

async fn on_topics_and_groups(operation: &str) -> Option<()> {
    let (server, port) = &shop();
    match operation {
        "topic_delete" => {
            let shown = plan(port, "DELETE /topics/Orders", json!({})).says("with 3 messages");
            server.done("send Orders d");
            let shown = shown.outdated().says("with 4 messages");
            send_half(&server.client().await, "half", "key").await;
            let shown = shown.outdated().says("and 1 open transaction");
            shown.runs();
            server.done("send Orders again");
            shown.runs();
            assert_eq!(server.json("topic show Orders")["messages"], 1);
        }
        "topic_update" => {
            let shown = plan(port, "PATCH /topics/Orders", json!({ "type": "lite" })).says("names no lite topic");
            server.done("topic update Orders --type normal");
            let shown = shown.outdated().says("NORMAL");
            assert_eq!(server.json("topic show Orders")["type"], "normal");
            shown.runs();
            assert_eq!(server.json("topic show Orders")["type"], "lite");
        }
        "cluster_apply" => {
            let definition = "{topics: [], groups: [{name: g}], users: []}";
            let shown = plan(port, "POST /definition", json!({ "definition": definition, "prune": true }));
            let mut shown = shown.says("delete 1 topic");
            for (line, says) in
                [("group create late", "1 group"), ("user create ann", "1 user"), ("send Orders d", "4 messages")]
            {
                server.done(line);
                shown = shown.outdated().says(says);
            }
            assert_eq!(server.json("topic show Orders")["messages"], 4);
            shown.runs();
            server.exits("group show late", 1, "not found");
        }
        "cluster_config_set" => {
            let set = |pair: &str| plan(port, "PATCH /brokers/broker-a/settings", json!({ "settings": [pair] }));
            let shown = set("fileReservedTime=100");
            assert!(shown.report["data"][0]["loss"].is_null());
            server.done("cluster config set broker-a fileReservedTime=240");
            let shown = shown.outdated().says("deleted for good");
            assert_eq!(server.rows("cluster config broker-a -k fileReservedTime", "{value}"), "240|72");
            assert_eq!(shown.runs()[0]["new"], "100");
        }
        "user_delete" => {
            server.done("user create ann");
            let shown = plan(port, "DELETE /users/ann", json!({}));
            server.done("acl grant ann Pub Topic:Orders");
            shown.outdated().says("with 1 right").runs();
        }
        "group_delete" => {
            let shown = plan(port, "DELETE /groups/g", json!({ "withTopics": true }));
            server.done("send %DLQ%g letter --queue 0");
            let shown = shown.outdated().says("it has 1 open dead letter");
            server.done("send Orders d");
            shown.runs();
        }
        "group_forget" => {
            let shown = plan(port, "POST /groups/g/forget", json!({ "topic": "Orders" }));
            server.done("topic update Orders -q 2");
            server.done("group reset g Orders --to begin --yes");
            shown.outdated().runs();
        }
        "group_reset" => {
            let reset = |to| plan(port, "POST /groups/g/reset", json!({ "topic": "Orders", "to": to }));
            let shown = reset("end").says("skip 3 messages");
            server.done("send Orders d e");
            shown.runs();
            assert_eq!(lag(server), "2");

            let shown = reset("end").says("skip 2 messages");
            server.done("group reset g Orders --to begin --yes");
            let shown = shown.outdated().says("skip 5 messages");
            server.done("send Orders f");
            server.done("group reset g Orders --to end --yes");
            shown.runs();
            assert_eq!(lag(server), "0", "a skip replays nothing");

            let shown = reset("begin");
            shown.runs();
            server.done("group reset g Orders --to 4 --yes");
            shown.runs();
            assert_eq!(lag(server), "2");
        }
        "group_skip" => {
            let shown = plan(port, "POST /groups/g/skip", json!({ "queue": "0", "offset": 0 }));
            server.done("group reset g Orders --to 1 --yes");
            assert_eq!((shown.runs(), lag(server)), (json!([]), "2".into()));
        }
        "group_missed_dismiss" => {
            let client = server.client().await;
            seek(server, &client, "puller", 3).await;
            let shown = plan(port, "POST /groups/puller/missed/dismiss", json!({})).says("dismiss 3 missed messages");
            server.done("send Orders d e");
            jump(&client, "puller", 5).await;
            assert_eq!(shown.runs()["dismissed"], 3);
            assert_eq!(server.rows("group missed puller", "{from}..{to}"), "3..5");
        }
        "group_missed_redeliver" => {
            let client = server.client().await;
            seek(server, &client, "puller", 3).await;
            listen(&client, "puller").await;
            let shown = plan(port, "POST /groups/puller/missed/redeliver", json!({})).says("3 missed messages");
            server.done("send Orders d e");
            jump(&client, "puller", 5).await;
            listen(&client, "puller").await;
            assert_eq!(shown.runs()["redelivered"], 3);
            assert_eq!(server.rows("group missed puller", "{from}..{to}"), "3..5");
        }
        "dlq_discard" => {
            server.done("send %DLQ%g a b c --queue 0");
            let shown = plan(port, "POST /dead-letters/g/discard", json!({})).says("discard 3 dead letters");
            server.done("send %DLQ%g d e f g --queue 0");
            assert_eq!((&shown.runs()["discarded"], &server.json("dlq list")[0]["new"]), (&json!(3), &json!(4)));
        }
        "dlq_redrive" => {
            server.done("send %DLQ%g a b c d e --queue 0");
            let redrive = || plan(port, "POST /dead-letters/g/redrive", json!({ "max": 2 })).says("2 dead letters");
            let operators = [redrive(), redrive()];
            thread::scope(|scope| operators.iter().for_each(|shown| drop(scope.spawn(|| shown.runs()))));
            assert_eq!(server.json("dlq list")[0]["new"], 3);
            assert_eq!(server.json("topic show %RETRY%g")["messages"], 2);
        }
        "message_resend" => {
            let id = server.json("send Orders d")["offsetId"].take();
            let shown = plan(port, &format!("POST /messages/{}/resend", id.as_str()?), json!({}));
            server.done("send Orders e");
            shown.runs();
            assert_eq!(server.rows("tail Orders --from begin", "{body}").matches('d').count(), 2);
        }
        "txn_commit" | "txn_rollback" => {
            let client = server.client().await;
            send_half(&client, "first", "key").await;
            let request = format!("POST /transactions/key/{}", &operation[4..]);
            let shown = plan(port, &request, json!({}));
            send_half(&client, "second", "key").await;
            shown.is_refused("2 transactions have the id");

            let [first, second] = [0, 1].map(|row| server.json("txn list")[row]["variant"].take());
            assert_eq!(
                port.data("GET", &format!("/transactions/key?variant={}", second.as_str()?), "")["body"],
                "second"
            );
            plan(port, &request, json!({ "variant": second })).runs();
            server.until("txn list --format {variant}", |ran| first == ran.out.trim());
        }
        "broker_drain" => {
            let _second = second_broker(server);
            let shown = plan(port, "POST /brokers/broker-a/drain", json!({}));
            server.done("topic create Alone -b broker-a");
            shown.outdated().says("Alone").runs();
        }
        "broker_init" => {
            let _second = second_broker(server);
            let shown = plan(port, "POST /brokers/new/init", json!({ "from": "broker-a" }));
            server.done("topic create Late -b broker-a");
            shown.outdated().says("Late").runs();
        }
        "broker_replace" => {
            let _second = second_broker(server);
            let shown = plan(port, "POST /brokers/broker-a/replace", json!({ "with": "new" }));
            server.done("topic create Fifo --type fifo -b broker-a");
            shown.is_refused("these topics are ordered");
        }
        "broker_retire" => {
            let second = second_broker(server);
            server.done("broker drain new");
            let shown = plan(port, "POST /brokers/new/retire", json!({}));
            second.stop();
            server.until("cluster list", |ran| !ran.out.contains(" new "));
            shown.outdated().says("no client can read");
        }
        _ => return None,
    }
    Some(())
}

fn on_failover(operation: &str) {
    let mut trio = Trio::start(&[]);
    let console = Process::start(&["console", "-n", &trio.nameservers, "--http", ANY]);
    let port = &console.http_port("console");
    let slave = (trio.master() + 1) % 3;
    match operation {
        "broker_promote" => {
            let shown = plan(port, "POST /brokers/broker-a/promote", json!({}));
            trio.done(&format!("broker promote broker-a --id {} --yes", shown.report["data"][0]["id"]));
            let master = trio.whole().master;
            shown.outdated();
            assert_eq!(trio.whole().master, master);
        }
        "broker_manual" => {
            let shown = plan(port, "POST /brokers/broker-a/manual", json!({}));
            trio.send("a longer log changes no plan");
            shown.runs();
        }
        "broker_forget" => {
            let group = trio.whole();
            let id = group.members.iter().find(|(_, it)| it.address == trio.nodes[slave].broker).unwrap().0;
            trio.stop(slave);
            trio.group_when(|group| !group.set.contains(id));
            let shown = plan(port, "POST /brokers/broker-a/forget", json!({ "id": id }));
            trio.start_node(slave);
            trio.whole();
            shown.is_refused("is running");
        }
        "cluster_controllers_change" => {
            let shown = plan(port, "PATCH /controllers", json!({ "remove": trio.nodes[slave].nameserver }));
            trio.done(&format!("cluster controllers --remove {} --yes", trio.nodes[(slave + 1) % 3].nameserver));
            shown.outdated().says("1 of 1");
        }
        "standby_forget" => {
            let site = SecondSite::of(&trio);
            site.caught_up_standby(&trio).stop();
            trio.until("standby forget d --dry-run", |ran| ran.code == Some(0));
            let shown = plan(port, "DELETE /standbys/d", json!({}));
            let _back = site.caught_up_standby(&trio);
            shown.is_refused("stop it first");
        }
        _ => panic!("no case changes the cluster between the plan of `{operation}` and its confirmation"),
    }
}

#[test]
#[ignore = "long tier"]
fn every_operation_with_a_plan_runs_no_more_than_it_has_shown() {
    let described = Description::of(&Server::with_http(&[]).http()).0;
    let operations =
        described["paths"].as_object().unwrap().values().flat_map(|path| path.as_object().unwrap().values());
    let planned = Vec::from_iter(operations.filter(|operation| operation.to_string().contains("dryRun")));
    assert!(planned.len() > 20);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for operation in planned.iter().map(|operation| operation["operationId"].as_str().unwrap()) {
        println!("{operation}");
        if runtime.block_on(on_topics_and_groups(operation)).is_none() {
            on_failover(operation);
        }
    }
}

#[test]
fn a_plan_is_confirmed_only_as_it_was_asked_for() {
    let (server, port) = &shop();
    let mut shown = plan(port, "DELETE /topics/Orders", json!({}));
    shown.parameters = json!({ "keepOrder": true });
    let mut shown = shown.outdated();
    shown.report["confirm"] = json!("from before a restart");
    shown.outdated();
    assert_eq!(server.json("topic show Orders")["messages"], 3);
}

#[test]
fn a_deletion_names_a_broker_that_is_down_and_is_refused_once_that_is_back() {
    let (server, port) = &shop();
    let second = second_broker(server);
    server.done("topic create Orders -q 1 -b new");
    server.done("send Orders unseen --queue new/0");
    second.stop();
    server.until("cluster list", |ran| !ran.out.contains(" new "));
    let shown = plan(port, "DELETE /topics/Orders", json!({})).says("3 messages").says("concerned too: new");
    let _second = second_broker(server);
    server.until("topic show Orders", |ran| ran.out.contains("new"));
    shown.outdated().says("4 messages");
}

#[test]
fn a_command_asks_again_if_its_plan_is_out_of_date() {
    let (server, _) = &shop();
    let question = Question::of(server.command("group reset g Orders --to end"), "REWIND");
    server.done("send Orders d");
    assert_eq!((question.confirm().code, lag(server)), (Some(0), "1".into()));

    let mut question = Question::of(server.command("topic delete Orders"), "MESSAGES");
    server.done("send Orders e");
    question.asks_again("out of date");
    assert_eq!(server.json("topic show Orders")["messages"], 5);
    assert!(question.confirm().says("with 5 messages"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_goes_back_to_before_the_last_of_two_equal_resets() {
    let (server, _) = &shop();
    let client = server.client().await;
    for offset in [1, 3] {
        client.pull("g", "Orders", 0, std::time::Duration::ZERO).await;
        client.pull("g", "Orders", 0, std::time::Duration::ZERO).await;
        client.get(commit_offset("g", offset)).await;
        server.done("group reset g Orders --to begin --yes");
    }
    assert_eq!(server.json("group reset g Orders --undo --yes")[0]["then"], 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_names_the_removed_queues_that_it_moves() {
    let (server, port) = &shop();
    server.done("topic update Orders -q 2");
    server.done("send Orders x y --queue 1");
    let client = metaq::client::Client::new(server.nameserver()).unwrap();
    let consumer = client.simple_consumer("g").subscribe("Orders", "*").start().await.unwrap();
    consumer.receive(std::time::Duration::from_secs(20)).await.unwrap();
    server.done("topic update Orders -q 1 --force");
    plan(port, "POST /groups/g/reset", json!({ "topic": "Orders", "to": "end" }))
        .says("queue broker-a/1, which has 2")
        .runs();
    assert_eq!(server.rows("group list", "{lag}"), "0");
}

#[test]
fn a_waiting_message_that_becomes_due_does_not_hold_up_a_deletion() {
    let (server, port) = &shop();
    let attempt = || {
        server.done("send Orders late --delay 1");
        plan(port, "DELETE /topics/Orders", json!({}))
    };
    let shown = std::iter::repeat_with(attempt).find(|it| it.report["data"][0]["waiting"] == 1).unwrap();
    server.until("message waiting Orders --json", |ran| ran.out.trim() == "[]");
    shown.runs();
}
