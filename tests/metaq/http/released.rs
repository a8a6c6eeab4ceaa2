//! The routes, parameters and JSON keys of the snapshot still work. tests/released/README.md describes its files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use metaq::proto::remoting::{Command, request};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::openapi::Description;
use crate::released::{SETTINGS, unpack};
use crate::support::trio::Trio;
use crate::support::{ANY, Ended, HttpPort, Peer, Process, Server, Tools, eventually_blocking, set_flags};

/// The ends of the paths whose content is data, free text, or depends on the machine.
const FREE: [&str; 6] = ["$.notes", "$.hints", "[].old", "[].new", "[].sentences[].values", "groups[].sentence.values"];

#[test]
#[ignore = "long tier"]
fn released_routes_and_commands_give_their_keys() {
    let folder = unpack("2/stopped.tar.gz");
    let flags = ["--slaves", "1", "--http", ANY, "--set", "traceTopicEnable=true"];
    let server = Server::in_directory(folder.path(), &[&flags[..], &set_flags(&SETTINGS)].concat());
    release_stored_lock(&server);
    let tour = Tour::new(server.http(), &server);
    keeps_parameters(&parameters(&tour.description.0));
    tour.take("keys.txt");
}

#[test]
fn released_routes_of_failover_give_their_keys() {
    let trio = Trio::start(&[]);
    let console = Process::start(&["console", "-n", &trio.nameservers, "--http", ANY]);
    Tour::new(console.http_port("console"), &trio).take("failover-keys.txt");
}

#[test]
fn released_routes_of_a_bucket_and_a_second_broker_give_their_keys() {
    let bucket = TempDir::new().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let server = Server::with_http(&set_flags(&[&format!("tieredStoreUrl={url}")]));
    server.done("topic create Orders -q 2");
    let _second = server.start_broker("new", &set_flags(&["brokerName=new"]));
    server.until("cluster list", |ran| ran.out.contains(" new "));
    Tour { bucket: url, ..Tour::new(server.http(), &server) }.take("two-brokers-keys.txt");
}

/// The store has a queue lock of `billing`, which would keep its dead letters from being redriven for 31 s.
fn release_stored_lock(server: &Server) {
    let queue = json!({ "topic": "Orders", "brokerName": "broker-a", "queueId": 1 });
    let body = json!({ "clientId": "holder", "consumerGroup": "billing", "mqSet": [queue] });
    Peer::connect(server.broker()).get(&Command::request(request::UNLOCK_BATCH_MQ).with_body(body.to_string()));
}

fn snapshot(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/interface").join(file)
}

fn write_if_asked(file: &str, text: &str) {
    if std::env::var_os("METAQ_WRITE_INTERFACE").is_some() {
        std::fs::write(snapshot(file), text).unwrap();
    }
}

fn keeps_parameters(present: &BTreeSet<String>) {
    write_if_asked("parameters.txt", &present.iter().map(|line| format!("{line}\n")).collect::<String>());
    let promised = std::fs::read_to_string(snapshot("parameters.txt")).unwrap();
    assert_eq!(Vec::from_iter(promised.lines().filter(|line| !present.contains(*line))), [""; 0]);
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
    /// The bucket's URL; it replaces `{bucket}`.
    bucket: String,
}

impl Tour<'_> {
    fn new(port: HttpPort, tools: &Tools) -> Tour<'_> {
        Tour { description: Description::of(&port), port, tools, id: String::new(), bucket: String::new() }
    }

    /// Takes the steps of a keys file. Each is a line with the expected status or exit code, followed by its keys.
    fn take(mut self, file: &str) {
        let mut written = String::new();
        for block in std::fs::read_to_string(snapshot(file)).unwrap().split("\n\n") {
            let mut lines = block.lines();
            let step = lines.next().unwrap();
            let present = self.await_keys(step, &lines.map(|key| key.trim().to_owned()).collect());
            let keys: String = present.iter().map(|key| format!("  {key}\n")).collect();
            written += &format!("\n{step}\n{keys}");
        }
        write_if_asked(file, written.trim_start());
    }

    /// Repeats a step until its result has the promised keys, and returns all of its keys.
    fn await_keys(&mut self, line: &str, promised: &BTreeSet<String>) -> BTreeSet<String> {
        let (expected, step) = line.split_once(' ').unwrap();
        // The index, the slaves and traces follow a change a little later.
        eventually_blocking(|| {
            let (status, result) = self.run(step);
            let mut present = BTreeSet::new();
            add_keys(&result, "$", &mut present);
            let has = |key: &str| present.iter().any(|it| it == key || it.starts_with(&format!("{key} ")));
            let missing: Vec<_> = promised.iter().filter(|key| !has(key)).collect();
            if status == expected && missing.is_empty() {
                Ok(present)
            } else {
                Err(format!("{step}: status {status}, lacks {missing:?}: {result}"))
            }
        })
    }

    /// The status or exit code, and the JSON.
    fn run(&mut self, step: &str) -> (String, Value) {
        let step = step.replace("{id}", &self.id).replace("{bucket}", &self.bucket);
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

/// `$.data[].topic string` for each value. A null has no type, so any may take its place.
fn add_keys(value: &Value, path: &str, keys: &mut BTreeSet<String>) {
    let is_free = FREE.iter().any(|end| path.ends_with(end));
    let kind = match value {
        Value::Null => "",
        Value::Bool(_) => " boolean",
        Value::Number(_) => " number",
        Value::String(_) => " string",
        Value::Array(items) => {
            if !is_free {
                items.iter().for_each(|item| add_keys(item, &format!("{path}[]"), keys));
            }
            " array"
        }
        Value::Object(fields) => {
            if !is_free {
                fields.iter().for_each(|(name, field)| add_keys(field, &format!("{path}.{name}"), keys));
            }
            " object"
        }
    };
    keys.extend((path != "$").then(|| format!("{path}{kind}")));
}
