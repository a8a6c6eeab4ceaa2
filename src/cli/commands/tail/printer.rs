//! Formats and writes the messages that `metaq tail` prints.

use anyhow::Result;

use super::TailArgs;
use crate::admin::Cluster;
use crate::admin::messages::bodies::{BodyArg, Excerpt, unpacked, warn_if_packed};
use crate::admin::messages::read::ReadMessages;
use crate::admin::messages::records::Message;
use crate::admin::record::Record;
use crate::admin::text::{append_json, time_text};
use crate::cli::support::output::write_data;
use crate::cli::support::show::{Screen, Template, escaped, message_listing};
use crate::client::Received;

/// Buffered lines are written once they reach this size.
const PENDING_BYTES_MAX: usize = 64 << 10;

/// The outcome of printing a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Printed {
    /// More messages can be printed.
    Fine,
    /// The limit of `--max` is reached.
    Enough,
    /// The write failed, as when the reader has closed the pipe.
    Unheard,
}

/// Prints messages one by one.
pub struct Printer {
    cluster: Cluster,
    screen: Screen,
    template: Option<Template>,
    json: bool,
    left: u64,
    body: BodyArg,
    /// Lines that are not written yet.
    pending: Vec<u8>,
}

impl Printer {
    pub fn new(cluster: &Cluster, args: &TailArgs) -> Result<Printer> {
        let columns = message_listing(Vec::new(), args.read.body);
        Ok(Printer {
            cluster: cluster.clone(),
            screen: Screen::new(),
            template: args.format.as_deref().map(|text| Template::parse(text, &columns)).transpose()?,
            json: args.json,
            left: args.read.max.unwrap_or(u64::MAX),
            body: args.read.body,
            pending: Vec::new(),
        })
    }

    /// Prints a message without buffering, if it passes the filters in `args`.
    pub fn print_if_wanted(&mut self, args: &ReadMessages, message: &Received) -> Result<Printed> {
        if !args.wants(message) {
            return Ok(Printed::Fine);
        }
        self.add(self.body.excerpt(&self.cluster, message.clone()), false)
    }

    /// Prints a message. With `another_follows`, the line may be buffered and written together with the next.
    pub fn add(&mut self, mut excerpt: Excerpt, another_follows: bool) -> Result<Printed> {
        excerpt.message = unpacked(&self.cluster, excerpt.message)?;
        warn_if_packed(&self.cluster, &excerpt.message);
        match &self.template {
            Some(template) => self.pending.extend(template.fill(&Message::of(excerpt).into_cells(), &self.screen)),
            None if self.json => append_json(&mut self.pending, &Message::of(excerpt), usize::MAX),
            None => self.pending.extend(self.human_line(&excerpt)),
        }
        self.left = self.left.saturating_sub(1);
        if another_follows && self.left > 0 && self.pending.len() < PENDING_BYTES_MAX {
            self.pending.push(b'\n');
            return Ok(Printed::Fine);
        }
        let is_written = write_data(&self.pending);
        self.pending.clear();
        Ok(match (is_written, self.left) {
            (false, _) => Printed::Unheard,
            (true, 0) => Printed::Enough,
            (true, _) => Printed::Fine,
        })
    }

    fn human_line(&self, Excerpt { message, is_truncated }: &Excerpt) -> Vec<u8> {
        let time = time_text(message.stored_at.into(), self.screen.zone);
        let place = format!("{}/{}@{}", message.queue.broker_name, message.queue.queue_id, message.offset);
        let mut line = format!("{time}  {}  ", escaped(place.as_bytes()));
        if let Some(tag) = message.tag() {
            line += &format!("[{}] ", escaped(tag.as_bytes()));
        }
        let keys: Vec<_> = message.keys().collect();
        if !keys.is_empty() {
            line += &format!("{}: ", escaped(keys.join(" ").as_bytes()));
        }
        line += &escaped(&message.body);
        if *is_truncated == Some(true) {
            line.push('…');
        }
        line.into_bytes()
    }
}
