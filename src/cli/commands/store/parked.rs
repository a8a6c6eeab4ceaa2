//! `metaq store parked`: shows the messages that a broker quarantined when it truncated its log.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::Args;

use crate::admin::messages::bodies::{BodyArg, Excerpt, packed_warning};
use crate::admin::messages::records::Message;
use crate::admin::record::Listing;
use crate::cli::support::output::tell;
use crate::cli::support::show::{ListArgs, message_listing};
use crate::client::Received;
use crate::env::real;
use crate::proto::message::record::{BodyCrc, iterate};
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
    let mut messages = Vec::new();
    for path in parked::files(&*env.disk, &args.directory)? {
        let bytes = parked::read(&*env.disk, &path).with_context(|| format!("cannot read {}", path.display()))?;
        for record in iterate(&bytes, BodyCrc::VerifyRecord) {
            match record {
                Ok(record) => {
                    let message = Received::of_record("parked", &record);
                    if let Some(warning) = packed_warning(&message) {
                        tell!("{warning}");
                    }
                    messages.push(Message::of(Excerpt { message, is_truncated: None }));
                }
                Err(error) => tell!("warning: skipped the rest of {}: {error}", path.display()),
            }
        }
    }
    args.list.print(Listing { empty: "no quarantined messages", ..message_listing(messages, BodyArg::default()) })?;
    Ok(ExitCode::SUCCESS)
}
