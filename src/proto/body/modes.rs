//! The format of `messageRequestMode.json`: whether each consumer group pulls a topic or receives it by POP.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::SetMessageRequestModeRequestBody;
use super::config_files::ConfigFile;

/// `messageRequestMode.json`, and the response to GET_ALL_MESSAGE_REQUEST_MODE (402).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct RequestModes {
    /// By topic, then by group.
    #[serde(rename = "messageRequestModeMap")]
    pub by_topic: BTreeMap<String, BTreeMap<String, SetMessageRequestModeRequestBody>>,
}

impl ConfigFile for RequestModes {
    const NAME: &'static str = "messageRequestMode.json";
}
