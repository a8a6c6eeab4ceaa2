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

/// The exit code if a request was refused, or its object was not found.
pub const EXIT_REFUSED: u8 = 1;
/// The exit code if the command line is wrong. Clap uses the same number.
pub const EXIT_USAGE: u8 = 2;
/// The exit code if a server is unreachable or did not respond in time.
pub const EXIT_UNREACHABLE: u8 = 3;
/// The exit code of an internal error.
pub const EXIT_BUG: u8 = 70;

pub fn exit_code(error: &anyhow::Error) -> u8 {
    match failure::kind(error) {
        Kind::Refused | Kind::NotFound => EXIT_REFUSED,
        Kind::Usage => EXIT_USAGE,
        Kind::Unreachable => EXIT_UNREACHABLE,
    }
}
