//! What the product logs, between the events of a replay. The lines are no events: they do not enter the hash.
//!
//! The usual subscribers make hash maps, which shifts the order of all later ones: a replay would be another run.

use std::fmt::{Debug, Write as _};

use madsim::time::TimeHandle;
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use crate::trace::tap::{self, Observed};
use crate::world::current_machine;

/// Passes what is logged from now on, down to `info`, to the reader of the run.
pub fn print() {
    // A process makes one run.
    let _ = tracing::subscriber::set_global_default(Printer);
}

struct Printer;

impl Subscriber for Printer {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        // The trace has no other way to show what a record of the catalog says.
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
        tap::send(|| Observed::Said { at: time.elapsed(), node: current_machine().0, what: "log", text: line });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
