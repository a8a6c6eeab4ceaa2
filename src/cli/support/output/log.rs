//! The log on standard error: one line of bounded length for each event.

mod json;

use std::fmt;
use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Args;
use tracing::Metadata;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::admin::text::bounded_line;

/// Whether standard error gets JSON. Global, as standard error is.
static IS_JSON: AtomicBool = AtomicBool::new(false);

/// The log option of the commands that run until they are stopped.
#[derive(Debug, Args)]
pub struct LogArgs {
    /// Format of the log on standard error
    #[arg(long, value_name = "FORMAT", value_parser = ["text", "json"], default_value = "text")]
    #[arg(env = "METAQ_LOG_FORMAT", hide_env_values = true)]
    log_format: String,
}

impl LogArgs {
    /// Sets the format of all that this process writes to standard error from now on.
    pub fn apply(&self) {
        IS_JSON.store(self.log_format == "json", Ordering::Relaxed);
    }
}

/// Formats an error, warning or hint for standard error, as text or JSON.
pub fn talk_line(text: &str) -> String {
    if IS_JSON.load(Ordering::Relaxed) { json::talk(text) } else { bounded_line(text) }
}

/// Logs events of `level` and above, unless `METAQ_LOG` chooses others. Only the first call of a process counts.
pub fn start_logging(level: &str) {
    let mut filter = EnvFilter::try_from_env("METAQ_LOG").unwrap_or_else(|_| EnvFilter::new(level));
    // openraft logs every failed heartbeat, so its log is off by default. The controller logs the important events
    // once.
    let is_asked_for = std::env::var("METAQ_LOG").is_ok_and(|chosen| chosen.contains("openraft"));
    if !is_asked_for && let Ok(directive) = "openraft=off".parse() {
        filter = filter.add_directive(directive);
    }
    let log = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_ansi(std::env::var_os("NO_COLOR").is_none() && io::stderr().is_terminal())
        .fmt_fields(EscapedFields)
        .with_writer(io::stderr)
        // The report of a failed write to standard error would itself go there, and panic.
        .log_internal_errors(false);
    let without_actors = filter_fn(|metadata| !is_actor_span(metadata));
    let _ = if IS_JSON.load(Ordering::Relaxed) {
        log.event_format(json::JsonLines).finish().with(without_actors).try_init()
    } else {
        log.finish().with(without_actors).try_init()
    };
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
