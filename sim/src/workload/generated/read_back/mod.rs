//! [`read_back`] takes a snapshot of a server's tables and queue ends. A [`Modelled`] workload compares one with its
//! model after each restart and election, and at its end.

mod modelled;
mod recorder;

use std::time::Duration;

use metaq::proto::body::{ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper, TopicStatsTable, from_slice};
use metaq::proto::remoting::{Command, own_request, request, response};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub(crate) use self::modelled::{Modelled, master_process};
pub(crate) use self::recorder::Recorder;
use super::model::{Reading, Server, Table, items};
use super::rows::members::MEMBERS;
use super::rows::servers::NAMESPACE;
use crate::client::Remote;

const CALL_LIMIT: Duration = Duration::from_secs(4);
/// The most requests pipelined in one write. They fit the smallest `inFlightBytesPerSession` that a plan can have.
const AT_ONCE: usize = 6;
/// The response codes that mean an empty result and not an error.
const NOTHING: [i32; 3] = [response::TOPIC_NOT_EXIST, response::CONSUMER_NOT_ONLINE, response::QUERY_NOT_FOUND];

/// Takes a snapshot of a server's state, using only read-only requests. The error says which request failed.
pub(crate) async fn read_back(remote: &mut Remote, server: Server) -> Result<Reading, String> {
    let mut reading = Reading::new(server);
    if server.broker().is_some() {
        read_tables(remote, &mut reading).await?;
        read_ends(remote, &mut reading).await?;
    } else {
        let list = Command::request(request::GET_KVLIST_BY_NAMESPACE).with("namespace", NAMESPACE);
        let answers = ask(remote, &mut [list]).await?;
        add(&mut reading, Table::Entries, 1, body::<Value>(&answers[0])?["table"].take());
    }
    Ok(reading)
}

async fn read_tables(remote: &mut Remote, reading: &mut Reading) -> Result<(), String> {
    let mut requests = [
        Command::request(request::GET_ALL_TOPIC_CONFIG),
        Command::request(own_request::GET_DELETED_TOPICS),
        Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG),
        Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE),
        Command::request(request::GET_ALL_CONSUMER_OFFSET),
        Command::request(request::GET_ALL_DELAY_OFFSET),
        Command::request(own_request::GET_QUEUE_LOCKS),
        Command::request(request::GET_CONSUMER_CONNECTION_LIST).with("consumerGroup", MEMBERS),
        Command::request(request::AUTH_LIST_USER),
        Command::request(request::AUTH_LIST_ACL),
        Command::request(request::GET_BROKER_CONFIG),
    ];
    let answers = ask(remote, &mut requests).await?;
    let [topics, deletions, groups, modes, offsets, delays, locks, members, users, acls, settings] = &answers[..]
    else {
        unreachable!("each request has a response");
    };
    let mut groups = body::<Value>(groups)?;
    let mut locks = body::<Value>(locks)?;
    add(reading, Table::Topics, 1, body::<Value>(topics)?["topicConfigTable"].take());
    add(reading, Table::Deletions, 1, body::<Value>(deletions)?["deleted"].take());
    add(reading, Table::Groups, 1, groups["subscriptionGroupTable"].take());
    add(reading, Table::Bans, 2, groups["forbiddenTable"].take());
    add(reading, Table::Modes, 2, body::<Value>(modes)?["messageRequestModeMap"].take());
    add(reading, Table::Offsets, 2, json!(body::<ConsumerOffsetSerializeWrapper>(offsets)?.offset_table));
    add(reading, Table::DelayProgress, 1, json!(body::<DelayOffsetSerializeWrapper>(delays)?.offset_table));
    add(reading, Table::Locks, 3, locks["groups"].take());
    reading.lacks_holders = locks["incomplete"] == true;

    for member in items(&body::<Value>(members)?["connectionSet"]) {
        reading.rows.insert((Table::Members, text(&member["clientId"])), member.clone());
    }
    for user in items(&body(users)?) {
        reading.rows.insert((Table::Users, text(&user["username"])), user.clone());
    }
    for acl in items(&body(acls)?) {
        let name = text(&acl["subject"]).replacen("User:", "", 1);
        reading.rows.entry((Table::Users, name)).or_default()["policies"] = acl["policies"].clone();
    }
    for (key, value) in String::from_utf8_lossy(&settings.body).lines().filter_map(|line| line.split_once('=')) {
        reading.rows.insert((Table::Settings, key.to_owned()), value.into());
    }
    Ok(())
}

/// Adds the end offsets of all queues and lite topics to `reading`, for every topic in it, including system topics.
async fn read_ends(remote: &mut Remote, reading: &mut Reading) -> Result<(), String> {
    let mut requests = Vec::new();
    for (topic, config) in reading.table(Table::Topics) {
        requests.push(Command::request(request::GET_TOPIC_STATS_INFO).with("topic", topic));
        if config["attributes"]["message.type"] == "LITE" {
            requests.push(Command::request(own_request::GET_LITE_TOPICS).with("topic", topic));
        }
    }
    let answers = ask(remote, &mut requests).await?;
    for (request, answer) in requests.iter().zip(&answers) {
        let row = |queue: String| (Table::Ends, format!("{} {queue}", request.ext("topic").unwrap_or_default()));
        if request.code == own_request::GET_LITE_TOPICS {
            let report = body::<Value>(answer)?;
            reading.rows.extend(items(&report["rows"]).map(|it| (row(text(&it["name"])), it["end"].clone())));
        } else {
            let queues = body::<TopicStatsTable>(answer)?.offset_table;
            reading
                .rows
                .extend(queues.iter().map(|(queue, it)| (row(queue.queue_id.to_string()), it.max_offset.into())));
        }
    }
    Ok(())
}

async fn ask(remote: &mut Remote, requests: &mut [Command]) -> Result<Vec<Command>, String> {
    let mut answers = vec![None; requests.len()];
    for (requests, answers) in requests.chunks_mut(AT_ONCE).zip(answers.chunks_mut(AT_ONCE)) {
        remote.call_all(requests, answers, CALL_LIMIT).await.map_err(|error| format!("no response: {error}"))?;
    }
    let check = |(request, answer): (&Command, Command)| match answer.code {
        code if code == response::SUCCESS || NOTHING.contains(&code) => Ok(answer),
        code => Err(format!("request {} gets {code} {:?}", request.code, answer.remark)),
    };
    requests.iter().zip(answers.into_iter().flatten()).map(check).collect()
}

fn body<T: DeserializeOwned + Default>(answer: &Command) -> Result<T, String> {
    match answer.body.is_empty() {
        true => Ok(T::default()),
        false => from_slice(&answer.body).map_err(|error| format!("a response cannot be read: {error}")),
    }
}

/// Flattens `depth` levels of nested JSON objects into entries of `table`. An entry's key is its path, joined by
/// spaces.
fn add(reading: &mut Reading, table: Table, depth: usize, nested: Value) {
    let mut pending = vec![(Vec::new(), nested)];
    while let Some((path, value)) = pending.pop() {
        if path.len() == depth {
            reading.rows.insert((table, path.join(" ")), value);
        } else if let Value::Object(fields) = value {
            pending.extend(fields.into_iter().map(|(key, inner)| ([path.clone(), vec![key]].concat(), inner)));
        }
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
