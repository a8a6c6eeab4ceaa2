//! The routes, parameters and JSON keys of a release still work.
//! tests/released/README.md describes the files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use metaq::proto::remoting::{request, Command};
use serde_json::{json, Value};
use tempfile::TempDir;

use super::openapi::Description;
use crate::forms::short_or_long;
use crate::released::{unpack, SETTINGS};
use crate::support::trio::Trio;
use crate::support::{eventually_blocking, set_flags, Ended, HttpPort, Peer, Process, Server, Tools, ANY};

/// The folders in tests/released.
const VERSION_0_2: &str = "5";
const VERSION_0_3: &str = "6";
const VERSION_0_4: &str = "7";

/// A release's tour has the steps of the earlier ones, so the short forms take only the last release's.
#[test]
fn released_routes_and_commands_give_their_keys() {
    [VERSION_0_4, VERSION_0_3, VERSION_0_2].into_iter().take(short_or_long(1, 3)).for_each(tour_one_node);
}

#[test]
fn released_routes_of_failover_give_their_keys() {
    for release in [VERSION_0_4, VERSION_0_3, VERSION_0_2].into_iter().take(short_or_long(1, 3)) {
        let trio = Trio::start(&[]);
        let console = Process::start(&["console", "-n", &trio.nameservers, "--http", ANY]);
        Tour::new(console.http_port("console"), &trio).take(release, "failover-keys.txt");
    }
}

#[test]
fn released_routes_of_a_bucket_and_a_second_broker_give_their_keys() {
    [VERSION_0_4, VERSION_0_3].into_iter().take(short_or_long(1, 2)).for_each(tour_two_brokers);
}

fn tour_two_brokers(release: &str) {
    let bucket = TempDir::new().unwrap();
    let url = format!("tieredStoreUrl=file://{}", bucket.path().display());
    let server = Server::with_http(&set_flags(&[&url]));
    server.done("topic create Orders -q 2");
    let _second = server.start_broker("new", &set_flags(&["brokerName=new"]));
    server.until("cluster list", |ran| ran.out.contains(" new "));
    Tour::new(server.http(), &server).take(release, "two-brokers-keys.txt");
}

fn tour_one_node(release: &str) {
    let folder = unpack("2/stopped.tar.gz");
    let flags = ["--slaves", "1", "--http", ANY, "--set", "traceTopicEnable=true"];
    let server = Server::in_directory(folder.path(), &[&flags[..], &set_flags(&SETTINGS)].concat());
    release_stored_lock(&server);
    let tour = Tour::new(server.http(), &server);
    keeps(release, "parameters.txt", parameters(&tour.description.0));
    tour.take(release, "keys.txt");
}

/// The store has a queue lock of `billing`, which would keep its dead letters from being redriven for 31 s.
fn release_stored_lock(server: &Server) {
    let queue = json!({ "topic": "Orders", "brokerName": "broker-a", "queueId": 1 });
    let body = json!({ "clientId": "holder", "consumerGroup": "billing", "mqSet": [queue] });
    Peer::connect(server.broker()).get(&Command::request(request::UNLOCK_BATCH_MQ).with_body(body.to_string()));
}

fn released(release: &str, file: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release);
    std::fs::read_to_string(folder.join(file)).unwrap()
}

/// With `METAQ_WRITE_RELEASED=DIR`, writes a file anew if that is its release's folder.
fn write_if_asked(release: &str, file: &str, text: &str) {
    let folder = std::env::var_os("METAQ_WRITE_RELEASED").map(PathBuf::from);
    if let Some(folder) = folder.filter(|folder| folder.ends_with(release)) {
        std::fs::write(folder.join(file), text).unwrap();
    }
}

fn keeps(release: &str, file: &str, present: BTreeSet<String>) {
    let released = released(release, file);
    assert_eq!(released.lines().filter(|line| !present.contains(*line)).collect::<Vec<_>>(), [""; 0]);
    write_if_asked(release, file, &present.into_iter().map(|line| line + "\n").collect::<String>());
}

/// `GET /topics` for each route, and `GET /topics all` for each of its parameters.
fn parameters(described: &Value) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for (path, methods) in described["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let route = format!("{} {path}", method.to_uppercase());
            let in_query = operation["parameters"].as_array().into_iter().flatten().filter(|it| it["in"] == "query");
            let in_body = operation["requestBody"]["content"]["application/json"]["schema"]["properties"].as_object();
            let names = in_query.filter_map(|it| it["name"].as_str());
            let names = names.chain(in_body.into_iter().flatten().map(|(name, _)| name.as_str()));
            lines.extend(names.map(|name| format!("{route} {name}")).chain([route.clone()]));
        }
    }
    lines
}

/// Requests and commands, in their order, on one cluster.
struct Tour<'a> {
    port: HttpPort,
    description: Description,
    tools: &'a Tools,
    /// That of the last message sent; it replaces `{id}`.
    id: String,
}

impl Tour<'_> {
    fn new(port: HttpPort, tools: &Tools) -> Tour<'_> {
        Tour { description: Description::of(&port), port, tools, id: String::new() }
    }

    fn take(mut self, release: &str, file: &str) {
        let mut written = String::new();
        for block in released(release, file).split("\n\n") {
            let mut lines = block.lines();
            let step = lines.next().unwrap();
            let promised: Vec<&str> = lines.map(str::trim).collect();
            let (expected, step) = step.split_once(' ').unwrap();
            // The index, the slaves and traces follow a change a little later.
            let present = eventually_blocking(|| {
                let (status, result) = self.run(step);
                let mut present = BTreeSet::new();
                add_keys(&result, "$", &mut present);
                let has = |key: &str| present.iter().any(|it| it == key || it.starts_with(&format!("{key} ")));
                let missing: Vec<_> = promised.iter().filter(|key| !has(key)).collect();
                match status == expected && missing.is_empty() {
                    true => Ok(present),
                    false => Err(format!("{step}: status {status}, lacks {missing:?}: {result}")),
                }
            });
            let keys: String = present.iter().map(|key| format!("  {key}\n")).collect();
            written += &format!("\n{expected} {step}\n{keys}");
        }
        write_if_asked(release, file, written.trim_start());
    }

    /// The status or exit code, and the JSON.
    fn run(&mut self, step: &str) -> (String, Value) {
        let step = step.replace("{id}", &self.id);
        if let Some(command) = step.strip_prefix("metaq ") {
            let Ended { code, out, err } = self.tools.run(command);
            let first = serde_json::Deserializer::from_str(&out).into_iter().next();
            return (code.unwrap().to_string(), first.and_then(Result::ok).unwrap_or_else(|| err.into()));
        }
        let (request, body) = step.find(" {").map_or((&*step, ""), |at| step.split_at(at));
        let response = self.port.ask(request, &[], body);
        let result: Value = serde_json::from_str(&response.body).unwrap_or_default();
        if request.contains("/api/v1/") {
            self.description.record(request, response.status, &result);
        }
        if let (true, Some(id)) = (request.starts_with("POST"), result["data"][0]["id"].as_str()) {
            self.id = id.to_owned();
        }
        (response.status.to_string(), result)
    }
}

/// `$.data[].topic string` for each value. A null has no type, so any may take its place. Notes and hints are free.
fn add_keys(value: &Value, path: &str, keys: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Null => "",
        Value::Bool(_) => " boolean",
        Value::Number(_) => " number",
        Value::String(_) => " string",
        Value::Array(items) => {
            let items = items.iter().filter(|_| !["$.notes", "$.hints"].contains(&path));
            items.for_each(|item| add_keys(item, &format!("{path}[]"), keys));
            " array"
        }
        Value::Object(fields) => {
            fields.iter().for_each(|(name, field)| add_keys(field, &format!("{path}.{name}"), keys));
            " object"
        }
    };
    keys.extend((path != "$").then(|| format!("{path}{kind}")));
}
