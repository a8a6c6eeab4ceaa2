//! The output formats of commands: tables, JSON and templates.

mod cell;
mod confirm;
mod details;
mod messages;
mod progress;
mod table;
mod template;

use std::io::{self, IsTerminal};
use std::sync::Once;

use anyhow::Result;
use clap::Args;
use serde::Serialize;

pub use self::cell::escaped;
pub use self::confirm::ConfirmArgs;
pub use self::messages::{message_listing, message_table};
pub use self::progress::Progress;
pub use self::template::Template;
use super::output::{tell, write_data};
use crate::admin::cluster::Limits;
use crate::admin::record::{Listing, Record};
use crate::admin::text::{Zone, append_json};

/// The output options of a command that prints a list.
#[derive(Clone, Debug, Default, Args)]
pub struct ListArgs {
    #[command(flatten)]
    pub json: JsonArg,
    /// Print each row with this template: `{name}` is a JSON key of the row; `\t` and `\n` are escapes
    #[arg(long, value_name = "TEMPLATE", conflicts_with = "json")]
    pub format: Option<String>,
}

impl ListArgs {
    /// Whether the output is a table, and not JSON or a template.
    pub fn is_table(&self) -> bool {
        !self.json.json && self.format.is_none()
    }

    /// Sets `limits`, so that the operation can drop the part of a body that will not be printed.
    pub fn limit(&self, limits: &mut Limits) {
        if self.is_table() {
            limits.listed_body_bytes = cell::SHORT_BODY_BYTES;
        }
    }

    /// Prints the records in the chosen format.
    ///
    /// # Errors
    /// If the template names an unknown column.
    pub fn print(&self, records: impl Into<Listing>) -> Result<()> {
        self.print_listing(&records.into())
    }

    fn print_listing(&self, listing: &Listing) -> Result<()> {
        let screen = Screen::new();
        if self.json.json {
            print_json(listing);
        } else if let Some(text) = &self.format {
            let template = Template::parse(text, listing)?;
            for row in &listing.rows {
                write_data(&template.fill(row, &screen));
            }
        } else {
            print_lines(table::lines(listing, screen));
        }
        Ok(())
    }
}

/// The `--json` option.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct JsonArg {
    /// Print JSON; times are milliseconds since 1970
    #[arg(long)]
    pub json: bool,
}

impl JsonArg {
    /// Prints one record. Without `--json`, the fields with the `hidden` keys are left out.
    pub fn print(self, record: impl Record, hidden: &[&str]) {
        if self.json {
            print_json(&record);
        } else {
            let listing = hidden.iter().fold(Listing::from(vec![record]), |listing, key| listing.titled(key, ""));
            print_lines(details::lines(&listing, Screen::new()));
        }
    }
}

/// Prints a value as one line of JSON; `false` if the write failed, as on a closed pipe.
pub fn print_json(value: &impl Serialize) -> bool {
    let mut line = Vec::new();
    append_json(&mut line, value, usize::MAX);
    write_data(&line)
}

fn print_lines(lines: Vec<String>) {
    for line in lines {
        write_data(line.as_bytes());
    }
}

/// The properties of standard output that affect formatting.
#[derive(Clone, Copy, Debug)]
pub struct Screen {
    /// The time zone in which times are shown.
    pub zone: Zone,
    /// Standard output is a terminal that shows bold and colours.
    styled: bool,
    /// Standard output is a terminal.
    pub terminal: bool,
}

impl Screen {
    /// Standard output of this process.
    pub fn new() -> Screen {
        let terminal = io::stdout().is_terminal();
        let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_none_or(|terminal| terminal == "dumb");
        let zone = Zone(|| {
            static CHECKED: Once = Once::new();
            CHECKED.call_once(|| {
                if let Some(problem) = Zone::local_problem() {
                    tell!("warning: {problem}; the times shown may be hours off");
                }
            });
            (Zone::LOCAL.0)()
        });
        Screen { zone, styled: terminal && !plain, terminal }
    }
}

/// Bold on a terminal.
fn bold(text: &str, styled: bool) -> String {
    if styled { format!("\x1b[1m{text}\x1b[0m") } else { text.to_owned() }
}
