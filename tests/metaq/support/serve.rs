//! The command lines of the three servers: small files, and ports that the system chooses unless `flags` name them.

use std::path::Path;
use std::process::Command;

use super::{ANY, SMALL_FILES, metaq, set_flags, text};

pub fn up(data: &Path, flags: &[&str]) -> Command {
    server("up", data, &["--nameserver", "--broker"], &SMALL_FILES, flags)
}

pub fn broker(data: &Path, flags: &[&str]) -> Command {
    server("broker", data, &["--listen"], &SMALL_FILES, flags)
}

pub fn nameserver(data: &Path, flags: &[&str]) -> Command {
    server("nameserver", data, &["--listen"], &[], flags)
}

fn server(role: &str, data: &Path, address_flags: &[&str], settings: &[&str], flags: &[&str]) -> Command {
    let addresses = address_flags.iter().filter(|flag| !flags.contains(flag)).flat_map(|flag| [*flag, ANY]).collect();
    metaq(&[vec![role, "--data", text(data)], addresses, set_flags(settings), flags.to_vec()].concat())
}
