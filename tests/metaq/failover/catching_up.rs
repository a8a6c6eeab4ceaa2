//! Commands while a replica group is down, and what that group catches up on.

use metaq::proto::remoting::{Command, own_request};
use serde_json::json;
use tempfile::TempDir;

use crate::support::trio::Trio;
use crate::support::{Client, Process, Server, Tools, free_address, serve};

const ONE_COPY: &str = "minInSyncReplicas=1";

/// The only controller with `broker-a`, and `broker-b` with failover in a process of its own.
struct Pair {
    node: Server,
    folder: TempDir,
}

impl Pair {
    fn start() -> (Pair, Process) {
        let address = free_address();
        let node = Server::with(&["--nameserver", &address, "--peers", &address, "--set", "enableFailover=false"]);
        let pair = Pair { node, folder: TempDir::new().unwrap() };
        let second = pair.spawn_second();
        pair.node.until("broker promote broker-b --force --yes", |ran| ran.code == Some(0));
        pair.await_second("up:");
        (pair, second)
    }

    fn spawn_second(&self) -> Process {
        let flags = ["-n", &self.node.nameservers, "--failover", "--set", "brokerName=broker-b", "--set", ONE_COPY];
        Process::spawn(serve::broker(self.folder.path(), &flags))
    }

    fn await_second(&self, state: &str) {
        let line = format!("broker-b:{state}\n");
        self.node.until("cluster groups --format {broker}:{state}:{lacks}", |ran| ran.out.contains(&line));
    }

    fn stop(&self, second: Process) {
        second.stop();
        self.await_second("down:");
    }

    fn catch_up(&self) -> Process {
        let second = self.spawn_second();
        self.await_second("up:");
        second
    }
}

#[test]
fn a_returning_group_gets_modes_and_loses_deleted_dead_letters() {
    let (pair, second) = Pair::start();
    let node = &pair.node;
    node.done("group create old");
    node.done("topic create Again -q 1");
    node.done("topic create %DLQ%old -q 1 -b broker-b");
    node.done("send %DLQ%old dead");
    pair.stop(second);
    node.done("topic delete Again --yes");
    node.done("group create g");
    for topic in ["Again", "New"] {
        node.done(&format!("topic create {topic} -q 1"));
        node.done(&format!("group mode g {topic} pop"));
    }
    node.exits("group delete old --with-topics --yes", 0, "and topic %DLQ%old");

    let second = pair.catch_up();
    assert_eq!(node.rows("group mode g -b broker-b", "{topic} {mode}"), "Again pop|New pop");
    assert_eq!(node.rows("dlq list", "{group}"), "");
    assert!(!node.run("cluster health").says("modes differ"));
    node.done("group mode g New pull -b broker-b");
    let health = node.done("cluster health");
    assert!(
        health.contains("consume modes differ between broker-a and broker-b; `metaq group mode g New pop`"),
        "{health}"
    );
    assert!(!second.stop().says("caught up on the deletion of topic %RETRY%old"));
}

#[tokio::test]
async fn a_group_catches_up_on_over_256_changes_and_keeps_the_fields_that_none_named() {
    let (pair, second) = Pair::start();
    let node = &pair.node;
    node.done("topic create OnlyA -q 2 -b broker-a");
    for topic in ["Perm", "Queues"] {
        node.done(&format!("topic create {topic} -q 2"));
        node.done(&format!("topic update {topic} -q 5 --perm r -b broker-b"));
    }
    pair.stop(second);
    let edits = Vec::from_iter((0..256).map(|n| json!([{ "topic": format!("T{n}") }, "update"])));
    let missed = json!({ "edits": edits, "holders": ["broker-a"], "lacking": ["broker-b"] });
    let controller = Client::connect(node.nameserver()).await;
    controller.get(Command::request(own_request::MARK_CHANGE).with_body(missed.to_string().into_bytes())).await;
    node.done("topic update Perm --perm w");
    node.done("topic update Queues -q 3");
    node.done("topic update OnlyA -q 3");

    let second = pair.catch_up();
    assert_eq!(node.rows("topic list -b broker-b", "{topic} {queues} {perm}"), "Perm 5 w|Queues 3 r");
    let log = second.stop();
    assert!(log.says("caught up on a change of topic Perm from broker-a") && !log.says("topic OnlyA"), "{log:?}");
}

#[test]
fn a_group_that_is_down_holds_up_only_commands_about_its_own_topics() {
    let (pair, second) = Pair::start();
    let node = &pair.node;
    node.done("group create g");
    node.done("topic create Both -q 1");
    node.done("topic create %DLQ%g -q 1 -b broker-a");
    node.done("send %DLQ%g a b");
    pair.stop(second);
    node.exits("tail Both --from begin", 3, "broker-b is down");
    node.exits("group reset g Both --to begin --yes", 3, "broker-b is down");
    // The retry topic is missing, and the route of TBW102 is withheld.
    assert_eq!(node.json("dlq redrive g --yes")["redriven"], 2);
    node.until("tail %RETRY%g --from begin --format {body}", |ran| ran.code == Some(0) && ran.out == "a\nb\n");
    node.done("group reset g %RETRY%g --to end --yes");
    assert_eq!(node.json("dlq discard g --yes")["discarded"], 2);
}

#[test]
fn an_undo_finishes_a_partial_undo_of_the_last_reset() {
    let (pair, _second) = Pair::start();
    let node = &pair.node;
    let offsets = || node.rows("group lag g", "{committed}");
    node.done("group create g");
    node.done("topic create T -q 1");
    node.done("group reset g T --to begin --yes");
    for _ in 0..2 {
        node.done("send T x --queue broker-b/0");
        node.done("send T x --queue broker-a/0");
        node.done("group reset g T --to end --yes");
    }
    node.done("group reset g T --undo --yes -b broker-a");
    assert_eq!(offsets(), "1|2");
    node.done("group reset g T --undo --yes");
    assert_eq!(offsets(), "1|1");
    node.done("group reset g T --undo --yes");
    assert_eq!(offsets(), "2|2");
}

#[test]
fn a_reset_waits_until_a_hanging_slave_has_left_the_set() {
    let trio = Trio::start(&["haMaxTimeSlaveNotCatchup=6000"]);
    trio.send("first");
    trio.done("group create g");
    let master = trio.master();
    let slave = trio.nodes[(master + 1) % 3].process.as_ref().unwrap();
    let at_master = Tools::new(&trio.nodes[master].nameserver);
    slave.signal(libc::SIGSTOP);
    let reset = at_master.run("group reset g Orders --to begin --yes");
    slave.signal(libc::SIGCONT);
    assert_eq!(reset.code, Some(0), "{reset:?}");
    assert!(trio.rows("group lag g", "{committed}").split('|').all(|offset| offset == "0"));
}
