//! The filters by which the `metaq dlq` commands select dead letters.

use anyhow::Result;
use clap::Args;

use crate::admin::Cluster;
use crate::admin::messages::bodies::contains;
use crate::admin::messages::{refuse_blank_in, refuse_reversed};
use crate::admin::text::{When, Zone, option, zoned_text};
use crate::client::Received;
use crate::env::Millis;

/// Filters of dead letters; all have to fit.
#[derive(Clone, Debug, Default, Args)]
pub struct FilterArgs {
    /// Only messages dead-lettered at or after this time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30`
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub from: Option<When>,
    /// Only messages dead-lettered before this time
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub to: Option<When>,
    /// Only messages originally sent to this topic
    #[arg(long)]
    pub topic: Option<String>,
    /// Only messages with this key
    #[arg(short = 'k', long)]
    pub key: Option<String>,
    /// Only messages with this tag
    #[arg(short = 't', long)]
    pub tag: Option<String>,
    /// Only the message with this msgId or offsetMsgId
    #[arg(long)]
    pub id: Option<String>,
    /// Only messages whose body contains this text
    #[arg(long, value_name = "TEXT")]
    pub contains: Option<String>,
}

/// Dead-letter filters whose times are resolved to timestamps.
pub struct Filter {
    args: FilterArgs,
    from: Millis,
    to: Millis,
}

impl FilterArgs {
    /// The filters as command-line options, without the times. The key and the text are replaced by placeholders,
    /// because all users can read the note of an unfinished command.
    pub fn options_without_times(&self) -> String {
        let options = [
            option("topic", &self.topic),
            option("key", &self.key.as_ref().map(|_| "KEY")),
            option("tag", &self.tag),
            option("id", &self.id),
            option("contains", &self.contains.as_ref().map(|_| "TEXT")),
        ];
        options.concat()
    }

    /// Resolves the times of the filters to timestamps.
    pub fn resolve(&self, cluster: &Cluster) -> Result<Filter> {
        if let Some(key) = &self.key {
            refuse_blank_in(key)?;
        }
        let from = self.from.map_or(Ok(Millis(i64::MIN)), |when| cluster.start_time(when))?;
        let to = self.to.map_or(Ok(Millis(i64::MAX)), |when| cluster.time(when))?;
        refuse_reversed(from, to)?;
        Ok(Filter { from, to, args: self.clone() })
    }
}

impl Filter {
    /// Options that select the same letters at any later time.
    pub fn as_options(&self, now: Millis) -> String {
        let from = self.args.from.map(|_| zoned_text(self.from, Zone::LOCAL));
        let to = zoned_text(self.to.min(now), Zone::LOCAL);
        option("from", &from) + &option("to", &Some(to)) + &self.args.options_without_times()
    }

    /// The message id that `--id` selects.
    pub fn id(&self) -> Option<&str> {
        self.args.id.as_deref()
    }

    /// Whether a message matches all filters.
    pub fn fits(&self, message: &Received) -> bool {
        let args = &self.args;
        (self.from..self.to).contains(&Millis::from(message.stored_at))
            && args.topic.as_ref().is_none_or(|topic| **topic == *message.topic)
            && args.key.as_ref().is_none_or(|key| message.keys().any(|own| own == key))
            && args.tag.as_deref().is_none_or(|tag| message.tag() == Some(tag))
            && args.id.as_ref().is_none_or(|id| *id == message.message_id() || *id == message.offset_message_id())
            && args.contains.as_ref().is_none_or(|text| contains(message, text))
    }
}
