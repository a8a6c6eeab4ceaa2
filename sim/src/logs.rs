//! Shows the product's log lines between the events of a replay. Log lines are not part of the trace's hash.
//!
//! The usual `tracing` subscribers create hash maps, which changes the iteration order of all later ones. With such a
//! subscriber, a replay would differ from the original run.

use std::fmt::{Debug, Write as _};

use madsim::time::TimeHandle;
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use crate::trace::tap::{self, Observed};
use crate::world::current_machine;

/// Installs a subscriber that passes the product's log lines, at `info` and above, to the thread that prints the trace.
pub fn print() {
    // A process executes only one run, so a global subscriber is enough.
    let _ = tracing::subscriber::set_global_default(Printer);
}

struct Printer;

impl Subscriber for Printer {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        // Show the object storage catalog's logs at every level: the trace has no other way to show its records.
        let is_shown = *metadata.level() <= Level::INFO || metadata.target() == "metaq::catalog";
        metadata.is_event() && is_shown && metadata.target().starts_with("metaq")
    }

    fn event(&self, event: &Event<'_>) {
        let Some(time) = TimeHandle::try_current() else { return };
        let metadata = event.metadata();
        let mut line = metadata.level().to_string();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let _ =
                if field.name() == "message" { write!(line, " {value:?}") } else { write!(line, " {field}={value:?}") };
        });
        if let (Some(file), Some(number)) = (metadata.file(), metadata.line()) {
            let _ = write!(line, " ({file}:{number})");
        }
        tap::send(|| Observed::Logged { at: time.elapsed(), node: current_machine().0, what: "log", text: line });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
