//! Formats the bodies of Raft frames and other requests to controllers. A plain excerpt would show only their long ids.

use metaq::proto::remoting::own_request::{
    CHANGE_CONTROLLERS, CHANGE_GROUP, CONTROLLER_HEARTBEAT, CONTROLLER_RAFT, GET_CONTROLLERS, ORDER_GROUP,
};
use serde_json::Value;

const REQUESTS: [i32; 6] =
    [CONTROLLER_RAFT, CONTROLLER_HEARTBEAT, CHANGE_GROUP, ORDER_GROUP, GET_CONTROLLERS, CHANGE_CONTROLLERS];
/// The JSON fields that are not shown, because the trace line's machines or the plan already give their values.
const HIDDEN: [&str; 5] = ["cluster", "controllers", "members", "peers", "waitMs"];
/// Numbers from this one on are random ids, of which only the last digits are shown.
const ID_MIN: u64 = 10_000_000_000_000;
const ITEMS_SHOWN: usize = 5;

/// Formats the body of a request with this code, or of its response. Returns `None` if it is not a request to a
/// controller.
pub(super) fn describe(code: i32, body: &[u8]) -> Option<String> {
    let body: Value = REQUESTS.contains(&code).then(|| serde_json::from_slice(body).ok())??;
    Some(compact(body.pointer("/call/to/message").unwrap_or(&body)))
}

fn compact(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let shown = fields.iter().filter(|(name, value)| !value.is_null() && !HIDDEN.contains(&name.as_str()));
            let fields = Vec::from_iter(shown.map(|(name, value)| format!("{name}={}", compact(value))));
            format!("{{{}}}", fields.join(" "))
        }
        Value::Array(items) => {
            let mut shown = Vec::from_iter(items.iter().take(ITEMS_SHOWN).map(compact));
            shown.extend((items.len() > ITEMS_SHOWN).then(|| format!("+{} more", items.len() - ITEMS_SHOWN)));
            format!("[{}]", shown.join(", "))
        }
        Value::String(text) => super::excerpt(text.as_bytes()).unwrap_or_default(),
        _ => match value.as_u64() {
            Some(id @ ID_MIN..) => format!("…{:04}", id % 10_000),
            _ => value.to_string(),
        },
    }
}
