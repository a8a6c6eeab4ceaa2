//! Reads a group's attributes and retry policy in the forms that RocketMQ's `mqadmin` takes.

use serde::Deserialize;

use crate::admin::definition::checks::refusal;
use crate::broker::attributes::SETTABLE_GROUP_ATTRIBUTES;
use crate::proto::body::group::{
    CustomizedRetryPolicy, ExponentialRetryPolicy, GroupRetryPolicy, GroupRetryPolicyType,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttributeChange {
    pub key: String,
    /// `None` removes the attribute.
    pub value: Option<String>,
}

/// Parses `KEY=VALUE`, `+KEY=VALUE` or `-KEY`.
pub(super) fn attribute_change(text: &str) -> Result<AttributeChange, String> {
    let text = text.trim();
    if let Some(key) = text.strip_prefix('-').filter(|key| !key.contains('=')) {
        return Ok(AttributeChange { key: key.to_owned(), value: None });
    }
    let (key, value) = text.strip_prefix('+').unwrap_or(text).split_once('=').ok_or("expected KEY=VALUE or -KEY")?;
    match refusal(&SETTABLE_GROUP_ATTRIBUTES, None, key, value) {
        Some(why) => Err(why),
        None => Ok(AttributeChange { key: key.to_owned(), value: Some(value.to_owned()) }),
    }
}

/// A [`GroupRetryPolicy`] that refuses a misspelt key or type, which a broker would take for the default.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct StrictPolicy {
    #[serde(rename = "type")]
    kind: GroupRetryPolicyType,
    customized_retry_policy: Option<CustomizedRetryPolicy>,
    exponential_retry_policy: Option<ExponentialRetryPolicy>,
}

pub(super) fn retry_policy(json: &str) -> Result<GroupRetryPolicy, String> {
    let StrictPolicy { kind, customized_retry_policy, exponential_retry_policy } =
        serde_json::from_str(json).map_err(|error| error.to_string())?;
    let is_exponential = kind == GroupRetryPolicyType::Exponential;
    match (&customized_retry_policy, &exponential_retry_policy) {
        (None, Some(_)) if !is_exponential => return Err(r#"these waits need "type":"EXPONENTIAL""#.to_owned()),
        (Some(_), None) if is_exponential => return Err(r#"these waits need "type":"CUSTOMIZED""#.to_owned()),
        _ => {}
    }
    let listed = customized_retry_policy.iter().flat_map(|it| it.next.iter().copied());
    let growing = exponential_retry_policy.iter().flat_map(|it| [it.initial, it.max, it.multiplier]);
    if listed.chain(growing).any(|number| number < 0) {
        return Err("a wait or multiplier cannot be negative".to_owned());
    }
    Ok(GroupRetryPolicy { customized_retry_policy, exponential_retry_policy, kind })
}
