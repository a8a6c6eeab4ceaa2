//! Fuzz checks for the files that an operator passes to commands.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;

use crate::admin::definition::Definition;
use crate::admin::messages::saved::{Content, properties_of};
use crate::client::Message;

/// The file of `cluster apply`. An error names the file.
pub fn definition(bytes: &[u8]) -> bool {
    const FILE: &str = "cluster.yaml";
    let parsed = Definition::parse(FILE, bytes);
    if let Err(error) = &parsed {
        assert!(error.to_string().starts_with(FILE), "{error}");
    }
    parsed.is_ok()
}

/// A line of `send --input json`. Its content, written as a line again, is the same content.
pub fn message_line(bytes: &[u8]) -> bool {
    let _ = properties_of(&String::from_utf8_lossy(bytes));
    let Ok(content) = Content::parse(bytes) else { return false };

    let properties: Vec<_> =
        content.properties.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
    let line = json!({
        "body": { "base64": BASE64_STANDARD.encode(&content.body) },
        "tag": content.tag,
        "keys": content.keys,
        "properties": properties,
        "flag": content.flag,
    });
    assert_eq!(Content::parse(line.to_string().as_bytes()).as_ref(), Ok(&content));

    let body = content.body.clone();
    assert_eq!(content.fill(&Message::new("Orders", "")).body(), &body);
    true
}
