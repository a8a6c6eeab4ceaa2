//! The files in `config/`: the same types as on the wire, printed as fastjson's pretty format prints them.
//!
//! This module only encodes and decodes; the store writes the files. Integer keys are quoted, which RocketMQ reads as
//! well as its own unquoted ones.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::json::{JsonError, from_slice, to_vec_pretty};
use super::{
    ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper, SubscriptionGroupWrapper, TopicConfigSerializeWrapper,
};

/// The content of one of the files.
pub trait ConfigFile: DeserializeOwned + Serialize {
    /// The file's name within `config/`.
    const NAME: &'static str;

    /// Reads the file's bytes. An empty file is an error: RocketMQ goes on to the `.bak` file then.
    fn parse(bytes: &[u8]) -> Result<Self, JsonError> {
        from_file(bytes)
    }

    /// The file's bytes.
    fn print(&self) -> Vec<u8> {
        to_vec_pretty(self)
    }
}

/// Reads JSON as an editor may have saved it: in UTF-8 with or without a byte order mark, or in UTF-16 with one.
pub(crate) fn from_file<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    from_slice(encoding_rs::UTF_8.decode(bytes).0.as_bytes())
}

impl ConfigFile for TopicConfigSerializeWrapper {
    const NAME: &'static str = "topics.json";
}

impl ConfigFile for SubscriptionGroupWrapper {
    const NAME: &'static str = "subscriptionGroup.json";
}

impl ConfigFile for ConsumerOffsetSerializeWrapper {
    const NAME: &'static str = "consumerOffset.json";
}

impl ConfigFile for DelayOffsetSerializeWrapper {
    const NAME: &'static str = "delayOffset.json";
}
