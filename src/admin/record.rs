//! The results of operations. One declaration gives a struct, its JSON, its OpenAPI schema and its table.

use std::borrow::Cow;

use base64::prelude::{BASE64_STANDARD, Engine};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};

use super::text::Sentence;
use crate::env::Millis;

/// Declares a result type. The literal after its name is printed in place of an empty table, and the literal after each
/// field is its column title. A field with an empty title appears only in JSON and templates, where its key is its name
/// in camel case.
macro_rules! record {
    (
        $(#[$outer:meta])* $name:ident, $empty:literal;
        $($(#[$inner:meta])* $field:ident: $type:ty, $title:literal;)+
    ) => {
        $(#[$outer])*
        #[derive(Clone, Debug, PartialEq, serde::Serialize, schemars::JsonSchema)]
        #[serde(rename_all = "camelCase")]
        pub struct $name {
            $($(#[$inner])* pub $field: $type,)+
        }

        impl $crate::admin::record::Record for $name {
            const FIELDS: &[(&str, &str)] = &[$((stringify!($field), $title)),+];
            const EMPTY: &str = $empty;

            fn into_cells(self) -> Vec<$crate::admin::record::Cell> {
                vec![$(self.$field.into()),+]
            }
        }
    };
}

pub(crate) use record;

/// A result type that can be shown as a table row. [`record!`] implements it.
pub trait Record: Serialize {
    /// Each field's Rust name and column title.
    const FIELDS: &[(&str, &str)];
    const EMPTY: &str;

    fn into_cells(self) -> Vec<Cell>;
}

/// A field's value, independent of the output format. It serializes to the same JSON as the field.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Cell {
    None,
    Text(String),
    Number(i64),
    /// A rate per second, or a ratio.
    Rate(f64),
    Time(Millis),
    Flag(bool),
    Texts(Vec<String>),
    Sentences(Vec<Sentence>),
    Body(Body),
    Pairs(Pairs),
    List(Box<Listing>),
}

macro_rules! cells {
    ($($type:ty => $cell:expr,)+) => {$(
        impl From<$type> for Cell {
            fn from(value: $type) -> Cell {
                ($cell)(value)
            }
        }
    )+};
}

cells! {
    String => Cell::Text,
    &str => |text: &str| Cell::Text(text.to_owned()),
    i32 => |number: i32| Cell::Number(number.into()),
    i64 => Cell::Number,
    u64 => |number| Cell::Number(number as i64),
    usize => |number| Cell::Number(number as i64),
    f64 => Cell::Rate,
    Millis => Cell::Time,
    bool => Cell::Flag,
    Vec<String> => Cell::Texts,
    Vec<Sentence> => Cell::Sentences,
    Body => Cell::Body,
    Pairs => Cell::Pairs,
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Cell {
        value.map_or(Cell::None, Into::into)
    }
}

impl<R: Record> From<Vec<R>> for Cell {
    fn from(records: Vec<R>) -> Cell {
        Cell::List(Box::new(records.into()))
    }
}

/// Converts a server's timestamp, where 0 or less means that there is none.
pub fn known_time(millis: i64) -> Option<Millis> {
    (millis > 0).then_some(Millis(millis))
}

/// A message body. In JSON it is a string, or `{"base64": …}` if it is not valid UTF-8.
#[derive(Clone, Debug, PartialEq)]
pub struct Body(pub Vec<u8>);

impl Serialize for Body {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(&self.0) {
            Ok(text) => out.serialize_str(text),
            Err(_) => out.collect_map([("base64", BASE64_STANDARD.encode(&self.0))]),
        }
    }
}

/// Names and values in their order. Its JSON is an object.
#[derive(Clone, Debug, PartialEq)]
pub struct Pairs(pub Vec<(String, String)>);

impl Serialize for Pairs {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

macro_rules! schemas {
    ($($type:ident => $schema:tt,)+) => {$(
        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    )+};
}

schemas! {
    Millis => { "description": "Milliseconds since 1970.", "type": "integer", "format": "int64" },
    Pairs => { "type": "object", "additionalProperties": { "type": "string" } },
    Body => { "description": "A message's body: text if it is UTF-8, otherwise encoded.", "anyOf": [
        { "type": "string" },
        { "type": "object", "properties": { "base64": { "type": "string" } }, "required": ["base64"] },
    ] },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Column {
    /// The field's key in JSON and templates.
    pub key: String,
    /// The column title. A column with an empty title is left out of tables.
    pub title: &'static str,
}

/// A type-erased list of records of one kind. It serializes to the same JSON as the records.
#[derive(Clone, Debug, PartialEq)]
pub struct Listing {
    pub columns: Vec<Column>,
    /// The cells of each record, one for each of `columns`.
    pub rows: Vec<Vec<Cell>>,
    /// What is printed instead of an empty table.
    pub empty: &'static str,
}

impl<R: Record> From<Vec<R>> for Listing {
    fn from(records: Vec<R>) -> Listing {
        Listing::new(R::FIELDS, records.into_iter().map(R::into_cells).collect(), R::EMPTY)
    }
}

impl Listing {
    fn new(fields: &[(&str, &'static str)], rows: Vec<Vec<Cell>>, empty: &'static str) -> Listing {
        let column =
            |(name, title): &(&str, &'static str)| Column { key: camel_case(name.trim_start_matches("r#")), title };
        Listing { columns: fields.iter().map(column).collect(), rows, empty }
    }

    /// Changes a column's title. An empty title hides the column in the table.
    pub fn titled(mut self, key: &str, title: &'static str) -> Listing {
        let at = self.position(key).expect("the record has this field");
        self.columns[at].title = title;
        self
    }

    /// Removes a column, also from JSON and templates.
    pub fn without(mut self, key: &str) -> Listing {
        let at = self.position(key).expect("the record has this field");
        self.columns.remove(at);
        for row in &mut self.rows {
            row.remove(at);
        }
        self
    }

    fn position(&self, key: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.key == key)
    }
}

impl Serialize for Listing {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_seq(self.rows.iter().map(|row| Object(&self.columns, row)))
    }
}

struct Object<'a>(&'a [Column], &'a [Cell]);

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(self.0.iter().map(|column| &column.key).zip(self.1))
    }
}

/// `readQueues` for `read_queues` and for `read-queues`.
pub fn camel_case(name: &str) -> String {
    let mut words = name.split(['_', '-']);
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |name, word| name + &word[..1].to_uppercase() + &word[1..])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    record! {
        Sample, "none";
        r#type: &'static str, "TYPE";
        in_per_second: Option<f64>, "";
        body: Body, "BODY";
    }

    #[test]
    fn a_listing_has_the_json_of_its_records() {
        let records = vec![
            Sample { r#type: "text", in_per_second: Some(1.5), body: Body(b"plain".into()) },
            Sample { r#type: "bytes", in_per_second: None, body: Body(vec![0xff]) },
        ];
        let expected = json!([
            { "type": "text", "inPerSecond": 1.5, "body": "plain" },
            { "type": "bytes", "inPerSecond": null, "body": { "base64": "/w==" } },
        ]);
        assert_eq!([json!(records), json!(Listing::from(records))], [expected.clone(), expected]);
    }
}
