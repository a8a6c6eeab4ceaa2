//! Reads a request's parameters from its query and from the JSON object in its body. Each value becomes text, as it was written.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::reply::Problem;

/// The values of each parameter, by its name.
pub(super) type Parameters = BTreeMap<String, Vec<String>>;

/// The value name of an argument whose parameter may be any JSON, or text.
pub(super) const JSON: &str = "JSON";

/// Maximum number of values in one request, such as the bodies of a send. Each takes about 400 bytes until its
/// operation ends.
const VALUES_MAX: usize = 100_000;
/// Longer than the name of any parameter.
const NAME_BYTES_MAX: usize = 64;

/// A message body that is not UTF-8, in the form in which reads return it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Binary {
    base64: String,
}

pub(super) fn parse(query: &str, body: &[u8], takes_json: impl Fn(&str) -> bool) -> Result<Parameters, Problem> {
    let mut parameters = Parameters::new();
    for (name, value) in form_urlencoded::parse(query.as_bytes()) {
        parameters.entry(name.into_owned()).or_default().push(value.into_owned());
    }
    let mut count = 0;
    for (name, value) in object(body)? {
        if name.len() > NAME_BYTES_MAX {
            return Err(Problem::bad_request(format!("unknown parameter with a name of {} bytes", name.len())));
        }
        let values = match serde_json::from_str::<Vec<&RawValue>>(value.get()) {
            Ok(values) if !takes_json(&name) => values,
            _ => vec![value],
        };
        count += values.len();
        if count > VALUES_MAX {
            return Err(Problem::bad_request(format!("a request has at most {VALUES_MAX} values; split it")));
        }
        let has_binary = name == "body" && values.iter().any(|value| value.get().starts_with('{'));
        for value in values.into_iter().map(RawValue::get).filter(|value| *value != "null") {
            let wrong = |what: &str| Problem::bad_request(format!("`{name}` {what}"));
            let text = match value.as_bytes()[0] {
                b'"' => serde_json::from_str(value).map_err(|_| wrong("has an invalid escape sequence"))?,
                b'{' if has_binary => {
                    let Binary { base64 } =
                        serde_json::from_str(value).map_err(|_| wrong(r#"is a string, or {"base64": "…"}"#))?;
                    parameters.entry("base64".to_owned()).or_default().push(base64);
                    continue;
                }
                b'{' | b'[' if !takes_json(&name) => return Err(wrong("is not a string, number or boolean")),
                _ => value.to_owned(),
            };
            // One list keeps the order of text and binary bodies.
            let (name, text) =
                if has_binary { ("base64", BASE64_STANDARD.encode(text)) } else { (name.as_str(), text) };
            parameters.entry(name.to_owned()).or_default().push(text);
        }
    }
    Ok(parameters)
}

fn object(body: &[u8]) -> Result<BTreeMap<String, &RawValue>, Problem> {
    let body = body.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(body);
    let text = std::str::from_utf8(body).map_err(|error| {
        let problem = Problem::bad_request(format!("the body is not UTF-8, from byte {} on", error.valid_up_to() + 1));
        problem.hint(r#"convert it, or send a message in another encoding as "body": {"base64": "…"}"#)
    })?;
    serde_json::from_str(if text.is_empty() { "{}" } else { text })
        .map_err(|error| Problem::bad_request(format!("the body is not a JSON object: {error}")))
}
