//! The log on standard error: one line of bounded length for each event.

use std::fmt;
use std::io::{self, IsTerminal};

use tracing::Metadata;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::EnvFilter;

use super::bounded_line;

/// Logs events of `level` and above, unless `METAQ_LOG` chooses others. Only the first call of a process counts.
pub fn start_logging(level: &str) {
    let filter = EnvFilter::try_from_env("METAQ_LOG").unwrap_or_else(|_| EnvFilter::new(level));
    let _ = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_ansi(std::env::var_os("NO_COLOR").is_none() && io::stderr().is_terminal())
        .fmt_fields(EscapedFields)
        .with_writer(io::stderr)
        // The report of a closed standard error would go there, and panic.
        .log_internal_errors(false)
        .finish()
        .with(filter_fn(|metadata| !is_actor_span(metadata)))
        .try_init();
}

/// ractor runs each actor in a span that would prefix its lines with `Actor{id="0.12"}`, which tells a reader nothing.
fn is_actor_span(metadata: &Metadata<'_>) -> bool {
    metadata.is_span() && metadata.target().starts_with("ractor")
}

/// Formats the message and fields of events and spans, which are the only parts of a line that can hold clients' text.
struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        writer.write_str(&bounded_line(&text))
    }
}
