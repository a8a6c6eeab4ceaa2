//! Serializes an admin operation's result as JSON of bounded size.

use std::marker::PhantomData;
use std::time::Duration;

use anyhow::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::admin::cluster::Limits;
use crate::admin::text::append_json;

pub(super) const LIMITS: Limits =
    Limits { time: Some(Duration::from_secs(20)), result_bytes: 16 << 20, ..Limits::NONE };

/// A result that an API route can return.
pub(super) trait Data {
    /// The type whose JSON schema describes the result.
    type Described: JsonSchema;

    /// Serializes the result. The output is truncated soon after it exceeds the size limit.
    fn into_json(self) -> Vec<u8>;
}

impl<T: Serialize + JsonSchema> Data for T {
    type Described = T;

    fn into_json(self) -> Vec<u8> {
        let mut json = Vec::new();
        append_json(&mut json, &self, LIMITS.result_bytes);
        json
    }
}

/// A JSON array whose records are serialized as they are pushed. As structs they would take several times the memory.
pub(super) struct JsonArray<T>(Vec<u8>, PhantomData<T>);

impl<T: Serialize> JsonArray<T> {
    pub(super) fn new() -> JsonArray<T> {
        JsonArray(b"[".into(), PhantomData)
    }

    pub(super) fn push(&mut self, record: &T) -> Result<()> {
        LIMITS.check(self.0.len())?;
        if self.0.len() > 1 {
            self.0.push(b',');
        }
        append_json(&mut self.0, record, LIMITS.result_bytes);
        Ok(())
    }
}

impl<T: JsonSchema> Data for JsonArray<T> {
    type Described = Vec<T>;

    fn into_json(mut self) -> Vec<u8> {
        self.0.push(b']');
        self.0
    }
}
