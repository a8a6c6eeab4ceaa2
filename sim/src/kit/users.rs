//! The requests that change users and their rights.

use metaq::proto::remoting::{Command, request};
use serde_json::{Value, json};

use crate::security::secret_of;

/// A request of this code about a user.
pub fn about(user: &str, code: i32, body: &Value) -> Command {
    Command::request(code).with("username", user).with("subject", &format!("User:{user}")).with_body(body.to_string())
}

/// Creates a user without rights.
pub fn create(user: &str) -> Command {
    about(user, request::AUTH_CREATE_USER, &json!({ "password": secret_of(user) }))
}

/// Sets a user's ACL entries: `decision`, which is `Allow` or `Deny`, applies to `actions` on each of `resources`.
pub fn decide(user: &str, decision: &str, actions: &[&str], resources: &[String]) -> Command {
    let entry = |resource| json!({ "resource": resource, "actions": actions, "decision": decision });
    let entries: Vec<Value> = resources.iter().map(entry).collect();
    about(user, request::AUTH_UPDATE_ACL, &json!({ "policies": [{ "entries": entries }] }))
}
