//! JSON as RocketMQ's servers and clients write it.
//!
//! Apache RocketMQ prints Java beans with fastjson, whose output is not always JSON: integer keys are unquoted
//! (`{0:"a"}`), and a map whose keys are beans has objects for keys (`{{"topic":"T"}:5}`). C++ and Go write numbers as
//! strings and enums as numbers. [`from_slice`] reads all of it into ordinary serde types, [`to_vec`] writes what every
//! client can read: compact, members in the order of the struct (declare them alphabetically, as Java prints them),
//! integer keys quoted, object keys raw (Java reads no other form), and no nulls. [`to_vec_pretty`] writes the form of
//! the files in `config/`.

mod read;
mod scan;
mod write;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Why text is not the JSON that was expected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what} at byte {at}")]
pub struct JsonError {
    /// Where reading stopped.
    pub at: usize,
    /// What was wrong there.
    pub what: String,
}

/// Parses one value. Only whitespace may follow it.
///
/// The target type decides how the input is read. A number may be quoted, a string may be a bare number or boolean, and
/// an enum may be its name or its ordinal. A `null` member or element counts as absent, and unknown members are
/// skipped. Bytes that are not UTF-8 read as U+FFFD.
pub fn from_slice<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    let text = String::from_utf8_lossy(bytes);
    read::read(&text)
}

/// Writes a value in the compact form of requests and responses.
pub fn to_vec<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    write::write(value, write::Form::Compact)
}

/// Writes a value in the form of the configuration files: tabs, one member a line, integer-keyed entries packed.
pub fn to_vec_pretty<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    write::write(value, write::Form::Pretty)
}

/// Deserializes an unknown enum name as the type's default, as Java does, instead of failing the whole body.
pub fn known_or_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::Deserialize<'de> + Default,
{
    Ok(T::deserialize(deserializer).unwrap_or_default())
}

#[cfg(test)]
mod tests;
