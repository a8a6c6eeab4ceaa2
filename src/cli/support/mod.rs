//! What commands share: connecting, output and exit codes.

pub mod command;
pub mod connect;
pub mod contexts;
pub mod environment;
pub mod layers;
pub mod login;
pub mod output;
pub mod show;
pub mod signals;

use crate::admin::failure::{self, Kind};

/// Something was refused or not found.
pub const EXIT_REFUSED: u8 = 1;
/// The command line is wrong (clap uses the same number).
pub const EXIT_USAGE: u8 = 2;
/// A server is unreachable or did not answer in time.
pub const EXIT_UNREACHABLE: u8 = 3;
/// A bug of ours.
pub const EXIT_BUG: u8 = 70;

pub fn exit_code(error: &anyhow::Error) -> u8 {
    match failure::kind(error) {
        Kind::Refused | Kind::NotFound => EXIT_REFUSED,
        Kind::Usage => EXIT_USAGE,
        Kind::Unreachable => EXIT_UNREACHABLE,
    }
}
