//! Reads a broker's record of changes, which lists the administrative requests that it has executed.

use metaq::proto::remoting::{Command, own_request};
use serde_json::Value;

/// A broker's audit log of the administrative requests that it has executed, from the response to [`list`].
pub struct Record(Value);

/// The request for a broker's whole audit log of administrative requests.
pub fn list() -> Command {
    Command::request(own_request::GET_CHANGES).with_body(r#"{"limit":100000}"#)
}

/// Parses the response to [`list`]. A body that cannot be parsed gives an empty record.
pub fn read(answer: &Command) -> Record {
    Record(serde_json::from_slice(&answer.body).unwrap_or_default())
}

/// Whether the response to an administrative request says that the broker has added the request to its audit log.
pub fn is_recorded(answer: &Command) -> bool {
    answer.ext("unrecorded").is_none()
}

impl Record {
    /// Whether the broker's audit log of administrative requests is complete: it has dropped no entry.
    pub fn is_whole(&self) -> bool {
        self.0["isWhole"] == true
    }

    /// The number of successful changes of the kind `request` to the object called `name`.
    pub fn count(&self, request: &str, name: &str) -> usize {
        let all = self.0["changes"].as_array().into_iter().flatten();
        all.filter(|it| it["request"] == request && it["name"] == name && it["error"].is_null()).count()
    }
}
