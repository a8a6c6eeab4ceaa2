//! The record of changes.

use metaq::proto::remoting::{own_request, Command};
use serde_json::Value;

/// A response to [`list`].
pub struct Record(Value);

/// Asks for all of it.
pub fn list() -> Command {
    Command::request(own_request::GET_CHANGES).with_body(r#"{"limit":100000}"#)
}

/// What cannot be read lists nothing.
pub fn read(answer: &Command) -> Record {
    Record(serde_json::from_slice(&answer.body).unwrap_or_default())
}

/// Whether the response to a change promises that the record has it.
pub fn is_recorded(answer: &Command) -> bool {
    answer.ext("unrecorded").is_none()
}

impl Record {
    /// Whether it has dropped nothing.
    pub fn is_whole(&self) -> bool {
        self.0["isWhole"] == true
    }

    /// How often a request has succeeded for a name.
    pub fn count(&self, request: &str, name: &str) -> usize {
        let all = self.0["changes"].as_array().into_iter().flatten();
        all.filter(|it| it["request"] == request && it["name"] == name && it["error"].is_null()).count()
    }
}
