//! `metaq store parked`: the messages that a broker has cut off its log.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{ensure, Context, Result};
use clap::Args;

use super::console::tell;
use super::show::{message_columns, message_row, ListArgs, Screen};
use crate::client::Received;
use crate::env::real;
use crate::proto::message::record::{iterate, BodyCrc};
use crate::store::parked;

/// Show quarantined messages, which a broker truncated from its log because its master did not have them
///
/// They stay in the store's `parked` directory until you delete them. Their
/// producers may have received SEND_OK, or may have sent them again.
///
///   metaq store parked ./metaq-data --json
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub struct ParkedArgs {
    /// The broker's store directory (storePathRootDir); the broker may be running
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    #[command(flatten)]
    list: ListArgs,
}

/// Runs `metaq store parked`.
pub fn run(args: &ParkedArgs) -> Result<ExitCode> {
    let env = real::env();
    ensure!(env.disk.exists(&args.directory.join("config")), "{} is not a broker's store", args.directory.display());
    let mut listing = message_columns("no quarantined messages");
    for path in parked::files(&*env.disk, &args.directory)? {
        let bytes = parked::read(&*env.disk, &path).with_context(|| format!("cannot read {}", path.display()))?;
        for record in iterate(&bytes, BodyCrc::Verify) {
            match record {
                Ok(record) => listing.push(message_row(&Received::of_record("parked", &record))),
                Err(error) => tell!("warning: skipped the rest of {}: {error}", path.display()),
            }
        }
    }
    Screen::new().list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}
