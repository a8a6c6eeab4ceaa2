//! Message bodies and properties that are derived from the message's number, so that corruption can be detected.

use metaq::proto::message::properties;
use metaq::proto::message::record::RecordView;

use crate::history::Message;

/// A body of `len` bytes, at least 8: the message's number, then bytes derived from that number.
pub fn body_of(message: Message, len: usize) -> Vec<u8> {
    let mut body = vec![message as u8; len.max(8)];
    body[..8].copy_from_slice(&message.to_be_bytes());
    body
}

/// The number of the message in a record's body.
///
/// # Errors
/// Describes how the body is corrupt.
pub fn message_of(record: &RecordView<'_>) -> Result<Message, String> {
    let body = record.body();
    let message = body.first_chunk().map(|bytes| u64::from_be_bytes(*bytes)).ok_or("a body without number")?;
    let intact = body == body_of(message, body.len());
    intact.then_some(message).ok_or_else(|| format!("the body of {message} is damaged"))
}

/// Properties of about `len` bytes, none for 0: one pair, whose value is derived from the message's number.
pub fn properties_of(message: Message, len: usize) -> String {
    match len {
        0 => String::new(),
        len => format!("{PAD}\u{1}{}\u{2}", padding_of(message, len)),
    }
}

/// Checks that a record has the properties that [`properties_of`] gives for `message`.
///
/// # Errors
/// Reports that the properties are corrupt.
pub fn check_properties(record: &RecordView<'_>, message: Message) -> Result<(), String> {
    let text = record.properties();
    let padding = properties::find(&text, PAD).unwrap_or_default();
    let intact = !text.contains('\0') && padding == padding_of(message, padding.len());
    intact.then_some(()).ok_or_else(|| format!("the properties of {message} are damaged"))
}

const PAD: &str = "PAD";

fn padding_of(message: Message, len: usize) -> String {
    String::from(char::from(b'a' + (message % 26) as u8)).repeat(len)
}
