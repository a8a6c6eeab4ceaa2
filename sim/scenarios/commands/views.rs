//! Reads the state that a command changes, in a form that is the same whichever members are masters.

use anyhow::{Context, Result};
use metaq::proto::body::{BrokerData, from_slice};
use metaq::proto::remoting::{Command, own_request, request};
use serde_json::{Value, json};

use super::servers::master;
use super::testbed::Testbed;
use crate::interruptions::{Source, View};

/// One value for each view.
pub(super) async fn read(testbed: &mut Testbed, views: &[View]) -> Result<Vec<Value>> {
    let brokers = testbed.servers.brokers().await?;
    let mut state = Vec::new();
    for view in views {
        state.push(read_one(testbed, &brokers, view).await?);
    }
    Ok(state)
}

async fn read_one(testbed: &mut Testbed, brokers: &[BrokerData], view: &View) -> Result<Value> {
    let masters = brokers.iter().map(|broker| master(broker).cloned()).collect::<Result<Vec<String>>>()?;
    let mut seen = Vec::new();
    let (addresses, text): (Vec<String>, &String) = match &view.source {
        Source::Masters(text) => (masters, text),
        Source::Members(text) => (brokers.iter().flat_map(|it| it.broker_addrs.values().cloned()).collect(), text),
        Source::Nameservers(text) => (testbed.servers.nameservers.clone(), text),
        Source::Command(line) => return Ok(only(&view.keys, testbed.run(line).await?)),
        Source::Login(login) => {
            for address in &masters {
                let probe = Command::request(request::GET_ALL_DELAY_OFFSET);
                seen.push(Value::from(testbed.servers.call_as(login, address, probe).await?.code));
            }
            return Ok(Value::Array(seen));
        }
    };
    let request = parse_request(text)?;
    for address in &addresses {
        let response = testbed.servers.call(address, request.clone()).await?;
        seen.push(json!([response.code, content(&view.keys, &response)]));
    }
    Ok(Value::Array(seen))
}

fn parse_request(text: &str) -> Result<Command> {
    let mut words = text.split_whitespace();
    let name = words.next();
    let is_named = |code: &i32| request::name(*code).or(own_request::name(*code)) == name;
    let code = (0..=request::BATCH_ACK_MESSAGE).find(is_named).with_context(|| format!("`{text}` is no request"))?;
    let fields = words.filter_map(|field| field.split_once('='));
    Ok(fields.fold(Command::request(code), |request, (key, value)| request.with(key, value)))
}

/// A response has its values in a JSON body, in a body of `key=value` lines, or in its header.
fn content(keys: &[String], response: &Command) -> Value {
    if response.body.starts_with(b"{") {
        return only(keys, from_slice(&response.body).expect("servers write JSON"));
    }
    let lines = String::from_utf8_lossy(&response.body);
    let mut values = Vec::new();
    for key in keys {
        let in_body = lines.lines().find_map(|line| line.strip_prefix(key.as_str())?.strip_prefix('='));
        values.push(json!(in_body.or(response.ext(key))));
    }
    Value::Array(values)
}

fn only(keys: &[String], value: Value) -> Value {
    match value {
        whole if keys.is_empty() => whole,
        Value::Array(rows) => rows.into_iter().map(|row| only(keys, row)).collect(),
        row => keys.iter().map(|key| row[key.as_str()].clone()).collect(),
    }
}
