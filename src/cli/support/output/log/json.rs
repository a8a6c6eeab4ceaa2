//! The log as JSON: one object a line.

use std::fmt::{self, Write as _};

use serde_json::{Map, Value, json};
use tracing::field::{Field, Visit};
use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields};
use tracing_subscriber::registry::LookupSpan;

use crate::admin::text::data_line;

/// The most bytes of text in a line before escaping, for the message and the fields together.
const TEXT_BYTES_MAX: usize = 4096;

/// Formats each log event as a line of JSON.
pub(super) struct JsonLines;

impl<S, N> FormatEvent<S, N> for JsonLines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut record = Record::default();
        event.record(&mut record);
        for span in context.event_scope().into_iter().flat_map(|scope| scope.from_root()) {
            let extensions = span.extensions();
            let fields = extensions.get::<FormattedFields<N>>().map_or("", |fields| fields.as_str());
            record.add_text(span.name(), fields);
        }
        writeln!(writer, "{}", record.line(event.metadata().level().as_str(), event.metadata().target()))
    }
}

/// Formats a diagnostic such as `warning: …` as a JSON log line.
pub(super) fn talk(text: &str) -> String {
    let levels = [("error: ", "ERROR"), ("warning: ", "WARN")];
    let marked = levels.iter().find_map(|(prefix, level)| Some((text.strip_prefix(prefix)?, *level)));
    let (message, level) = marked.unwrap_or((text, "INFO"));
    let mut record = Record::default();
    record.add_text("message", message);
    record.line(level, "metaq::cli")
}

#[derive(Default)]
struct Record {
    fields: Map<String, Value>,
    text_bytes: usize,
}

impl Record {
    fn add_text(&mut self, name: &str, text: &str) {
        let room = TEXT_BYTES_MAX - self.text_bytes;
        let end = (0..=room.min(text.len())).rfind(|end| text.is_char_boundary(*end)).unwrap_or(0);
        let mut kept = text[..end].to_owned();
        if end < text.len() {
            let _ = write!(kept, "… ({} more bytes)", text.len() - end);
        }
        self.text_bytes += end;
        self.add(name, kept);
    }

    fn add(&mut self, name: &str, value: impl Into<Value>) {
        self.fields.insert(name.to_owned(), value.into());
    }

    fn line(mut self, level: &str, target: &str) -> String {
        let mut time = String::new();
        // Writing to a string does not fail.
        let _ = SystemTime.format_time(&mut Writer::new(&mut time));
        let message = self.fields.shift_remove("message").unwrap_or_else(|| "".into());
        let line = json!({ "time": time, "level": level, "target": target, "message": message, "fields": self.fields });
        data_line(&line.to_string())
    }
}

impl Visit for Record {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add_text(field.name(), &format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add_text(field.name(), value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field.name(), value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field.name(), value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field.name(), value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field.name(), value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_json_line_is_bounded_and_keeps_control_characters_escaped() {
        let hostile = "a\"\n\x1b[31m\u{9b}\u{202e}.";
        let mut record = Record::default();
        record.add_text("message", hostile);
        record.add_text("client", &"é".repeat(10_000));
        record.add_text("group", "billing");
        let line = record.line("WARN", "metaq");
        assert!(line.len() < TEXT_BYTES_MAX + 300 && !line.contains(['\n', '\x1b', '\u{9b}', '\u{202e}']), "{line}");
        let value: Value = serde_json::from_str(&line).unwrap();
        assert_eq!(value["message"], hostile);
        assert!(value["fields"]["client"].as_str().unwrap().ends_with("é… (15918 more bytes)"), "{line}");
        assert_eq!(value["fields"]["group"], "… (7 more bytes)");
    }
}
