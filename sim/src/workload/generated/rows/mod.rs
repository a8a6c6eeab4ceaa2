//! The operations that steps run. Each describes its request with an [`Intent`](super::intent::Intent), and checks the
//! response against the model.

pub(super) mod commands;
pub(super) mod groups;
pub(super) mod library;
pub(super) mod lite;
pub(super) mod members;
pub(super) mod offsets;
pub(super) mod operator;
pub(super) mod popping;
pub(super) mod reading;
pub(super) mod sending;
pub(super) mod servers;
pub(super) mod throttling;
pub(super) mod topics;

use metaq::proto::body::from_slice;
use metaq::proto::remoting::Command;
use serde::de::DeserializeOwned;

use super::model::{ABSENT, FACTS};
use crate::checkers::Violation;

/// Groups that pull and commit.
pub(super) const PULLERS: [&str; 2] = ["pullers", "copiers"];
/// The groups that receive by POP. The last one is a FIFO group.
pub(super) const POPPERS: [&str; 3] = ["poppers", "helpers", "fifo-poppers"];
pub(super) const GROUPS: [&str; 5] = [PULLERS[0], PULLERS[1], POPPERS[0], POPPERS[1], POPPERS[2]];

/// Parses a numeric header field of a response. Returns `ABSENT` if the field is missing.
fn number(answer: &Command, field: &str) -> i64 {
    answer.ext(field).and_then(|text| text.parse().ok()).unwrap_or(ABSENT)
}

fn body<T: DeserializeOwned>(answer: &Command) -> Result<T, Violation> {
    from_slice(&answer.body).map_err(|error| Violation::new(FACTS, format!("a response cannot be read: {error}")))
}

/// Parses a response's body as untyped JSON, for bodies that have no type in the library's API.
fn json(answer: &Command) -> Result<serde_json::Value, Violation> {
    serde_json::from_slice(&answer.body)
        .map_err(|error| Violation::new(FACTS, format!("a response is no JSON: {error}")))
}
