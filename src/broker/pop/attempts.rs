//! Persists the attempt ids of POP requests. A client repeats its attempt id when it retries a request, so the next
//! master can repeat a response that was lost with its predecessor.
//!
//! The ids are stored as a message property of a record of the POP journal (the log of deliveries and acks), and not in
//! its body. So releases that do not know them can still read the record.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde::{Deserialize, Serialize};

use super::journal::{Run, put, take};
use super::{Number, Token};
use crate::proto::message::properties;

const PROPERTY: &str = "ATTEMPTS";
/// The size limit of the attempt ids and their messages in one record of the POP journal, before base64. Further
/// attempts are left out.
const BYTES_MAX: usize = 16 << 10;

/// The messages that one POP request, identified by its attempt id, got from one queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub number: Number,
    /// The hash of the attempt id.
    pub id: u64,
    pub token: Token,
    pub runs: Vec<Run>,
}

/// The properties of a record with these attempts, or as many as fit into about `bytes_max`.
pub(crate) fn encode(attempts: &[Attempt], bytes_max: usize) -> String {
    let mut bytes = Vec::new();
    for attempt in attempts {
        if bytes.len() < bytes_max.min(BYTES_MAX) {
            put(&mut bytes, attempt);
        }
    }
    let mut text = String::new();
    if !bytes.is_empty() {
        properties::append(&mut text, PROPERTY, &STANDARD_NO_PAD.encode(bytes));
    }
    text
}

/// The attempts in a record's properties, up to the first unreadable one. The response of a lost attempt cannot be
/// repeated, so its messages wait for their invisible time.
pub(crate) fn decode(text: &str) -> Vec<Attempt> {
    let bytes =
        properties::find(text, PROPERTY).and_then(|value| STANDARD_NO_PAD.decode(value).ok()).unwrap_or_default();
    let mut rest = &bytes[..];
    std::iter::from_fn(|| take(&mut rest).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_fit_a_records_properties_and_corruption_only_loses_some() {
        let attempt =
            |number| Attempt { number, id: u64::MAX, token: Token::default(), runs: Run::of([(7, 1), (9, 2)]) };
        let many = Vec::from_iter((0..5_000).map(attempt));
        let text = encode(&many, usize::MAX);
        let kept = decode(&text);
        assert!(text.len() < i16::MAX as usize && kept.len() > 500 && many.starts_with(&kept));
        assert!((0..200).all(|end| many.starts_with(&decode(&text[..end]))));
        assert_eq!(encode(&[], usize::MAX), "");
    }

    /// The data folders kept from earlier releases cannot test this format, because the invisible times of their POP
    /// messages have expired. So the property's value is kept in a file of its own.
    #[test]
    fn the_released_property_is_read() {
        let value = include_str!("../../../tests/released/8/attempts.txt").trim_end();
        let attempts = decode(&format!("ATTEMPTS\u{1}{value}\u{2}"));
        assert_eq!(attempts.len(), 1);
        assert_eq!(attempts[0].number, 0);
        assert_eq!(attempts[0].id, 0x719b_50b9_a4f0_e9f3);
        assert_eq!(attempts[0].runs, [Run { first: 0, count: 2, attempts: 0 }]);
    }
}
